/* SPDX-License-Identifier: Apache-2.0 */
/* network_policy.h - the interface between the pods and the enforcement of NetworkPolicies (network/policy). */
#pragma once

#include "k8s/object.h"
#include "rt/runtime.h"

struct pod_network_policy {
    /* Reports a pod's object and its newest sandbox. Each is NULL if there is none. Repeating a report is cheap. */
    void (*set_pod)(struct pod_network_policy *p, const char *uid, struct k8s_object *object,
                    const struct rt_sandbox *sandbox);
    /* Returns whether the sandbox's first container may start. If not, pods_wake() follows, and *ret_warning may be set
     * to a borrowed reason. arrival_boot_ns is 0 for a static pod, and for one that an earlier agent has admitted. */
    bool (*may_start)(struct pod_network_policy *p, const char *uid, int64_t arrival_boot_ns, const char **ret_warning);
    /* Reports the pod of a network add-on that cannot work here. No pod starts until set_pod() reports it
     * without an object and a sandbox. The message is copied. */
    void (*set_add_on)(struct pod_network_policy *p, const char *uid, const char *message);
    /* Returns true if a policy in the cluster may admit the pod's connections by a selector. */
    bool (*is_selected_as_client)(struct pod_network_policy *p, const char *uid);
};
