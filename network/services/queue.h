/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue.h - the Services that have to be planned again, and each namespace's share of the rules. Pure.
 *
 * Namespaces take turns, so the changes of one do not wait for those of another.
 */
#pragma once

#include "base/list.h"
#include "base/map.h"
#include "plan.h"

/* What the Services of one namespace may have together. */
#define LIMIT_NAMESPACE_FRONTENDS     150000
#define LIMIT_NAMESPACE_ELEMENTS      1250000
#define LIMIT_NAMESPACE_SOURCE_RULES  100000
#define LIMIT_NAMESPACE_AFFINITY_SETS 5000

struct proxy_queue {        /* Its members are private. */
    struct map services;    /* "namespace/name" → struct queued_service */
    struct map namespaces;  /* name → struct queued_namespace */
    struct list with_dirty; /* namespaces */
    bool has_run;
    size_t initial; /* the Services that came before the first run, and have not been planned yet */
};
void proxy_queue_init(struct proxy_queue *q);
void proxy_queue_done(struct proxy_queue *q);

/* These pass on a watch's change. Either object may be NULL. The new one is borrowed until its next change. */
void proxy_queue_change_service(struct proxy_queue *q, const struct k8s_service_brief *before,
                                const struct k8s_service_brief *after);
void proxy_queue_change_slice(struct proxy_queue *q, const struct k8s_slice_brief *before,
                              const struct k8s_slice_brief *after);
void proxy_queue_change_all(struct proxy_queue *q);

/* service is "namespace/name". The plan is valid during the call. */
typedef void (*proxy_plan_fn)(void *user, const char *service, const struct proxy_plan *plan);
/* Plans as many Services as suit one callback of the loop. Returns true if more are waiting. */
bool proxy_queue_run(struct proxy_queue *q, const struct proxy_node *node, proxy_plan_fn fn, void *user);
/* Returns true once each Service that came before the first run has been planned. Later changes may be waiting. */
bool proxy_queue_has_caught_up(const struct proxy_queue *q);
