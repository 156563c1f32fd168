/* SPDX-License-Identifier: Apache-2.0 */
/* policy.h - enforces NetworkPolicies for the pods of the built-in bridge, and for those of a virtual node. */
#pragma once

#include "k8s/node.h"
#include "pod/network_policy.h"

struct buf;
struct events;
struct k8s_client;
struct policy_agent;
struct rt_network;

struct policy_agent_opts { /* The strings are copied, and the rest is borrowed. */
    struct k8s_client *client;
    struct events *events;
    struct rt_network *network;
    const char *node_name, *state_dir;
    const char *host_process;  /* of a virtual node, as in struct config_virtual_node; or NULL */
    const char *outer_address; /* of a virtual node with the private bridge, or NULL */
    bool logs_drops;
    bool is_virtual_node;                          /* The cluster's plugin does not know who the node's pods are. */
    bool is_disabled;                              /* The agent acts as if the cluster had no policies. */
    void (*wake_pod)(void *user, const char *uid); /* A pod that had to wait should try again. */
    void (*condition_changed)(void *user);
    void (*blocker_changed)(void *user, const char *message); /* why no pod starts, or NULL */
    void *user;
};

int policy_agent_new(const struct policy_agent_opts *opts, struct policy_agent **ret, struct err *err);
/* All running pods must have been reported to the port, because the first commit replaces the kernel's rules. */
void policy_agent_start(struct policy_agent *a);
struct policy_agent *policy_agent_free(struct policy_agent *a); /* Returns NULL. The rules stay. */

/* Both return NULL if a is NULL, and otherwise a pointer that stays valid. */
struct pod_network_policy *policy_agent_port(struct policy_agent *a);
/* Only the status, the reason and the message are set, and they are NULL until something is known. */
const struct k8s_node_condition *policy_agent_condition(const struct policy_agent *a);

void policy_agent_write_metrics(struct policy_agent *a, struct buf *out); /* a may be NULL. */

/* Removes the rules of an earlier agent from a node that no longer enforces policies. network may be NULL if its tables
 * are already gone. Blocking. */
int policy_agent_uninstall(const struct rt_network *network, const char *state_dir, struct err *err);
