/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_policy.h - finds the pods that a network policy of a foreign kind may select.
 *
 * The plugin of a virtual node's host does not see that node's pods, and the node itself enforces only NetworkPolicies.
 * It therefore runs no pod that a plugin's own or a cluster-wide kind may select. Nor does it run one that would gain
 * a connection because other nodes apply such a policy to its stand-in: a placeholder, or the outer pod.
 */
#pragma once

#include "k8s/client.h"
#include "pod/foreign_policies.h"

struct foreign_policies_opts {
    struct k8s_client *client; /* borrowed, as are the strings */
    const char *node_name;
    const char *stand_in_namespace;
    const char *stand_in_name; /* its label app.kubernetes.io/name; NULL: other nodes know the pods */
    void (*wake_pod)(void *user, const char *uid);
    void *user;
};

/* Starts the watches, which run until the process ends. */
struct pod_foreign_policies *foreign_policies_start(const struct foreign_policies_opts *opts);
