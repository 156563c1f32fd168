/* SPDX-License-Identifier: Apache-2.0 */
/* sources.h - a watch that feeds the plan with policies, other nodes' pods or namespaces. */
#pragma once

#include "base/pass.h"
#include "gate.h"
#include "k8s/watch.h"
#include "plan.h"

struct policy_source {
    /* The owner sets these. All are borrowed. */
    enum policy_source_id id;
    struct k8s_client *client;
    const char *node_name;
    struct policy_plan *plan;
    struct pass *pass; /* scheduled after each change */

    struct policy_source_state state;
    int64_t forbidden_boot_ms;
    bool is_idle;
    int64_t idle_end_boot_ms; /* a deadline of the pass */
    struct k8s_watch watch;
};

/* Starts the watch, or stops it and removes its objects from the plan and from the disk. It may be repeated. */
void policy_source_set_needed(struct policy_source *s, bool is_needed);
/* Runs the watch of these peers while a local pod needs them, and for a while longer if any rule uses them. */
void policy_source_follow_plan(struct policy_source *s, enum policy_peers peers);
