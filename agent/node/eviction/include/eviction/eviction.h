/* SPDX-License-Identifier: Apache-2.0 */
/*
 * eviction.h - evicts pods that exceed their local storage limits, and pods on a node that is short of a resource.
 *
 * Eviction owns the node's pressure conditions. It writes them into the pods' settings, where admission uses them, and
 * the Node reads them with eviction_conditions().
 */
#pragma once

#include <stdbool.h>

struct buf;
struct config;
struct events;
struct eviction;
struct image_gc;
struct loop;
struct machine_facts;
struct node;
struct node_cgroups;
struct pod_settings;
struct pods;
struct rt_runtime;

/* Starts to enforce the local storage limits. The arguments are borrowed until eviction_free(). */
struct eviction *eviction_new(struct loop *loop, struct pods *pods, struct pod_settings *settings,
                              struct rt_runtime *runtime, struct node_cgroups *cgroups, const struct config *config);
/* Call node_cgroups_cancel_alarms() first, because an alarm may still be outstanding. e may be NULL. */
struct eviction *eviction_free(struct eviction *e);

/* Starts to enforce the eviction thresholds too. The arguments are borrowed until eviction_unwatch_node(). */
void eviction_watch_node(struct eviction *e, struct node *node, struct image_gc *image_gc,
                         const struct machine_facts *facts, struct events *events);
void eviction_unwatch_node(struct eviction *e);
/* Must be called when the cgroup of all pods has received a new memory limit. */
void eviction_pods_limit_changed(struct eviction *e);

/* The array is indexed by enum node_pressure. It stays valid and current until eviction_free(). */
const bool *eviction_conditions(const struct eviction *e);
/* Appends the metrics in the Prometheus text format. */
void eviction_metrics(const struct eviction *e, struct buf *out);
