/* SPDX-License-Identifier: Apache-2.0 */
/* entry.h - a NetworkPolicy with what is derived from it once, and the policies of a namespace at one time. Pure. */
#pragma once

#include "base/map.h"
#include "budget.h"
#include "k8s/network_policy.h"
#include "pod.h"
#include "selector.h"

/* The keys in the podSelectors of a namespace's policies, at least one for each. Further policies select all pods. */
#define LIMIT_POLICY_SUBJECT_KEYS 8192

struct policy_entry {
    size_t refs;
    struct k8s_object *object;               /* a stored_policy */
    struct k8s_object *decoded;              /* NULL if the policy is too large for that. It then selects all pods. */
    const struct k8s_network_policy *policy; /* the value of decoded */
    char *name;
    struct policy_selector *subjects; /* NULL if the podSelector alone exceeds a limit */
    size_t subject_keys;
    bool has_direction[RT_DIRECTION_NR];
    unsigned needed_peers;
    struct policy_size size; /* an upper bound, without members */
    uint64_t cost;
};

struct policy_entry *policy_entry_new(const char *namespace_, const char *name, struct k8s_object *object);
struct policy_entry *policy_entry_unref(struct policy_entry *entry); /* NULL */

struct policy_rule_list {
    const struct k8s_network_policy_rule *items;
    size_t len;
};
struct policy_peer_list {
    const struct k8s_network_policy_peer *items;
    size_t len;
};
struct policy_rule_list policy_entry_rules(const struct policy_entry *entry, enum rt_policy_direction direction);
struct policy_peer_list policy_rule_peers(const struct k8s_network_policy_rule *rule,
                                          enum rt_policy_direction direction);

struct policy_snapshot {
    struct policy_entry **entries; /* the cheapest first; each with a reference */
    size_t len;
    size_t subject_keys; /* of the entries that are matched */
    size_t matched_len;  /* Later entries select all pods, in these directions: */
    bool selects_all[RT_DIRECTION_NR];
    size_t fitting_len;          /* Later entries allow nothing. It is at most matched_len. */
    struct policy_size size;     /* of the entries that fit */
    enum policy_resource excess; /* what the next entry lacks; POLICY_RESOURCE_NR if it is not matched */
};

/* entries maps names to struct policy_entry. */
struct policy_snapshot policy_snapshot_take(const struct map *entries);
void policy_snapshot_done(struct policy_snapshot *s); /* It is empty afterwards. */
/* Sets the directions in which the pod is selected, and returns the enum policy_peers that its rules need. */
unsigned policy_snapshot_match(const struct policy_snapshot *s, const struct policy_pod *pod,
                               bool ret_is_selected[RT_DIRECTION_NR]);
