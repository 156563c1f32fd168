/* SPDX-License-Identifier: Apache-2.0 */
/* gate.h - decides when rules may be committed, when a pod may start, and what the Node reports. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "network/policy.h"

enum policy_source_id { WATCH_POLICIES, WATCH_PEER_PODS, WATCH_NAMESPACES, POLICY_SOURCE_NR };

enum policy_data {
    DATA_UNNEEDED,
    DATA_AWAITED,
    DATA_OLD_SNAPSHOT, /* An inherited table may be newer. */
    DATA_SNAPSHOT,
    DATA_LISTED,
};

struct policy_source_state {
    enum policy_data data;
    int64_t failed_boot_ns; /* when the watch began to fail; 0 while it works */
    bool is_forbidden;
    bool stays_forbidden; /* for longer than an API server that is starting refuses requests */
};

struct policy_state {
    struct policy_source_state sources[POLICY_SOURCE_NR];
    struct rt_policy_status kernel;
    const char *missing_module; /* a kernel module without which pods can evade the rules, or NULL */
    const char *oversized;      /* see policy_plan_oversized() */
    const char *add_on;         /* why pods would lack the protection of a service mesh, or NULL */
    bool awaits_filter;         /* Packets between local pods may still bypass the rules. */
    bool is_incomplete;         /* see policy_plan_is_incomplete() */
    bool has_policies;
    bool had_policies; /* according to the marker file */
    bool is_disabled;  /* by the configuration */
    bool is_virtual_node;
};

struct policy_start {
    int64_t arrival_boot_ns; /* as in pod/network_policy.h */
    bool is_isolated, is_on_bridge;
    bool has_unsaved_policies; /* The policies come from a snapshot that lacks a change in its namespace. */
    bool reuses_address;       /* The kernel may still have the elements of its last owner. */
    bool is_new_to_inherited;  /* The inherited table is known to have none of its addresses. */
    bool is_installed;         /* The kernel has the rules that applied when the pod was about to start. */
};

bool policy_knows_policies(const struct policy_state *s);
bool policy_awaits_list(const struct policy_source_state *source);
bool policy_has_failing_watch(const struct policy_state *s);
bool policy_may_commit(const struct policy_state *s);
/* Returns whether the node's rules check both ends of each connection, so that they concern every local pod. */
bool policy_checks_both_ends(const struct policy_state *s);
/* Returns whether the known policies are recent enough for a pod that arrived at this time. */
bool policy_is_current_for(const struct policy_state *s, int64_t arrival_boot_ns);
/* If the pod waits because of a failure, *ret_warning is set to a borrowed message. */
bool policy_may_start(const struct policy_state *s, const struct policy_start *pod, const char **ret_warning);

/* What to do about failures of nft. If closing every large namespace does not end them, those are not the cause. */
struct policy_blame {
    unsigned handled;     /* the failures in a row that have been evaluated */
    unsigned quiet_until; /* Up to this many, no namespace is blamed. */
};
/* Returns true once for each failure after which the most expensive namespace should be closed. */
bool policy_blame_is_due(struct policy_blame *blame, const struct rt_policy_status *kernel);
/* Call it if there was none left to close. */
void policy_blame_acquit(struct policy_blame *blame);

struct policy_condition {
    bool is_unavailable;
    const char *reason; /* static; NULL if nothing is known yet */
    char *message;      /* The caller frees it. */
};
struct policy_condition policy_condition_of(const struct policy_state *s);
