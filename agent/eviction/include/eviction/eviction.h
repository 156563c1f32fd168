/* SPDX-License-Identifier: Apache-2.0 */
/* eviction.h - evicts pods that exceed their local storage limits, and pods on a node under pressure. */
#pragma once

#include <stdbool.h>

struct buf;
struct config;
struct eviction;
struct host;
struct loop;
struct node_shortage;
struct pods;

/* The arguments are borrowed until eviction_free(). */
struct eviction *eviction_new(struct loop *loop, struct pods *pods, struct host *host, const struct config *config);
/* May wait for a worker. e may be NULL. */
struct eviction *eviction_free(struct eviction *e);

/* Evicts one pod and calls done when it has ended or its time is over. any is false if no pod may be evicted. */
typedef void (*eviction_done_fn)(void *user, bool any);
void eviction_relieve(struct eviction *e, const struct node_shortage *s, eviction_done_fn done, void *user);
/* Appends the metrics in the Prometheus text format. */
void eviction_metrics(const struct eviction *e, struct buf *out);
