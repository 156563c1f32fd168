/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inquiry.h - what the NetworkPolicies decide about a connection, for a diagnosis.
 *
 * For a pod of this node, the answer comes from the rules and sets that are written to the kernel. For a pod of another
 * node, the same code compiles that pod's rules from the objects that this node has read. A virtual node has those
 * rules in its kernel too.
 */
#pragma once

#include "k8s/container.h"
#include "network/policy_table.h"

struct policy_agent;
struct policy_inquiry;

enum policy_verdict { POLICY_NOT_ISOLATED, POLICY_ALLOWED, POLICY_DENIED, POLICY_UNKNOWN };

enum { POLICY_REASONS_MAX = 8 };

/* A policy that selects the pod, and its rule that matches best. The index is 0 if no rule matches in any part. */
struct policy_reason {
    const char *policy;
    size_t rule_index;
    struct rt_policy_match match;
};

struct policy_decision { /* The strings are borrowed until the next call. */
    enum policy_verdict verdict;
    /* An allowed connection has one reason. A denied one has the first of the policies that select the pod. */
    struct policy_reason reasons[POLICY_REASONS_MAX];
    size_t reasons_len, omitted_reasons;
    const char *warning; /* why the verdict is unknown, or why policies allow less than they say; may be NULL */
    bool is_pending;     /* A change has not reached the kernel yet. */
    /* Not NULL if the connection is allowed, but the subject's node takes a pod of this virtual node for another and
     * drops it. It is the JSON of the NetworkPolicy to add. */
    const char *remedy;
    bool is_taken_for_placeholder; /* and otherwise for the outer pod */
};

struct policy_known_pod { /* The members are borrowed until the inquiry is freed. */
    const char *namespace_, *name;
    bool is_local, uses_host_network;
    struct ip_address addresses[2];
    size_t addresses_len;
    const struct k8s_container_port *ports; /* only for a pod of another node */
    size_t ports_len;
};

enum policy_lookup { POLICY_POD_FOUND, POLICY_POD_ABSENT, POLICY_PODS_UNAVAILABLE };

/* An inquiry must be freed in the same callback of the loop. */
struct policy_inquiry *policy_agent_inquire(struct policy_agent *a);
struct policy_inquiry *policy_inquiry_free(struct policy_inquiry *q); /* NULL */
DEFINE_CLEANUP(struct policy_inquiry *, policy_inquiry_free)

bool policy_inquiry_find_local(const struct policy_inquiry *q, const struct ip_address *address,
                               struct policy_known_pod *ret);
/* These three search the pods of other nodes. If no rule needs those, they start a watch that lasts for a minute. */
enum policy_lookup policy_inquiry_find_remote(struct policy_inquiry *q, const struct ip_address *address,
                                              struct policy_known_pod *ret);
enum policy_lookup policy_inquiry_find_named(struct policy_inquiry *q, const char *namespace_, const char *name,
                                             struct policy_known_pod *ret);
/* Returns false if no pod of another node has this host port. The protocol is spelled as in a pod. */
bool policy_inquiry_may_be_host_port(struct policy_inquiry *q, const char *protocol, uint16_t port);

/* The flow's server is the pod that decides about ingress, and its client the one that decides about egress. */
struct policy_decision policy_inquiry_decide(struct policy_inquiry *q, enum rt_policy_direction direction,
                                             const struct rt_policy_flow *flow);

/* Returns whether some result has lacked a list that is on its way, so that a later inquiry will know more. */
bool policy_inquiry_awaits_list(const struct policy_inquiry *q);
