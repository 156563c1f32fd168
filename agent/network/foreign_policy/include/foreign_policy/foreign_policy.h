/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_policy.h - finds the pods that a network policy of a foreign kind may select.
 *
 * The plugin of a virtual node's host does not see that node's pods, and the node itself enforces only NetworkPolicies.
 * It therefore runs no pod that one of Cilium's, Calico's or the cluster-wide kinds may select. Only the selectors of
 * those policies are read, and not their rules.
 */
#pragma once

#include "k8s/client.h"
#include "pod/foreign_policies.h"

struct foreign_policies_opts {
    struct k8s_client *client; /* borrowed */
    void (*wake_pod)(void *user, const char *uid);
    void *user;
};

/* Starts the watches, which run until the process ends. */
struct pod_foreign_policies *foreign_policies_start(const struct foreign_policies_opts *opts);
