/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.h - the interface between the pods and the CPU, memory and topology managers (agent/resources/pinning). */
#pragma once

#include "decide/admission.h"
#include "pod/devices.h"

struct pod_pinning {
    const struct pod_pinning_ops *ops;
};
struct pod_pinning_ops {
    /* listener is copied. Without one, nothing is released or updated. */
    void (*listen)(struct pod_pinning *p, const struct pod_devices_listener *listener);
    void (*changed)(struct pod_pinning *p); /* The liveness of a pod has changed. */
    /* Requests the pod's assignment, which lasts until the pod has ended. A pod that is already admitted never waits,
     * and runs in the shared pool while it is rejected. A new pod may wait for a device plugin, or for the resources
     * of a pod that is being stopped. */
    struct admission_result (*request)(struct pod_pinning *p, const struct k8s_pod *pod, bool is_admitted,
                                       struct arena *arena);
    /* Rejects a new pod that would get no assignment even after the ledger's victims and all stopping pods have ended.
     * It assigns nothing. */
    struct admission_result (*check_preemption)(struct pod_pinning *p, const struct k8s_pod *pod,
                                                const struct pod_ledger *l, struct arena *arena);
    bool (*has_exclusive_cpus)(struct pod_pinning *p, const char *uid);
    /* Sets the cpuset of a new container. The strings are in the arena. */
    void (*fill_cpuset)(struct pod_pinning *p, const char *uid, const char *container, struct arena *arena,
                        struct rt_resources *resources);
    /* Returns whether a created container has its current cpuset, and all others have left its exclusive CPUs.
     * *ret_warning is borrowed, and says why one of them cannot. */
    bool (*may_start)(struct pod_pinning *p, const char *uid, const struct rt_container *c, const char **ret_warning);
    /* Returns why the resize is infeasible, or NULL. */
    const char *(*resize_refusal)(struct pod_pinning *p, const struct k8s_pod *from, const struct k8s_pod *to);
};
