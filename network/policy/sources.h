/* SPDX-License-Identifier: Apache-2.0 */
/* sources.h - a watch that feeds the plan with policies, other nodes' pods or namespaces. */
#pragma once

#include "base/pass.h"
#include "gate.h"
#include "k8s/watch.h"
#include "plan.h"

/* The plugin that publishes the addresses of new pods. */
enum policy_host_plugin { HOST_PLUGIN_OTHER, HOST_PLUGIN_CALICO, HOST_PLUGIN_CILIUM };

struct policy_source {
    /* The owner sets these. All are borrowed. */
    enum policy_source_id id;
    struct k8s_client *client;
    const char *node_name;
    struct policy_plan *plan;
    enum policy_host_plugin host_plugin; /* only for WATCH_PEER_PODS on a virtual node */
    struct pass *pass;                   /* scheduled after each change */

    struct policy_source_state state;
    int64_t forbidden_boot_ms;
    bool is_idle;
    int64_t idle_end_boot_ms; /* a deadline of the pass */
    struct k8s_watch watch;
    struct k8s_watch
        plugin_watch; /* Cilium's endpoints or Calico's pools. Nothing waits for it: the statuses follow. */

    struct k8s_watch peek; /* It runs for a diagnosis while the other watch has no objects, and feeds nothing. */
    struct loop_timer peek_end;
    bool peek_has_failed;
};

/* Starts the watch, or stops it and removes its objects from the plan and from the disk. It may be repeated. */
void policy_source_set_needed(struct policy_source *s, bool is_needed);
/* Removes the snapshot, and acts as if the server had listed nothing. */
void policy_source_set_empty(struct policy_source *s);
/* Runs the watch of these peers while a local pod needs them, and for a while longer if any rule uses them. */
void policy_source_follow_plan(struct policy_source *s, enum policy_peers peers);
/* Returns a watch with all objects of the source, or NULL while there is none. It starts one if necessary. */
const struct k8s_watch *policy_source_peek(struct policy_source *s);
void policy_source_stop(struct policy_source *s); /* The snapshot stays. */
