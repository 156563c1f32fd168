/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admission.h - decides whether the node accepts a new pod, or the new resources of a running one. Pure.
 *
 * A new pod passes three checks in order: the node's rules, which are here, the CPU and memory managers, and the device
 * manager. Each check returns a struct admission_result. agent/pod/manager/admission.c runs them, and stops at the
 * first that does not admit the pod. A rejected pod is Failed for good, with the result's reason and message.
 *
 * The kubelet's equivalents are canAdmitPod(), its PodAdmitHandlers and PodAdmitResult. It differs in two ways: it
 * allocates CPUs and devices before it checks resources, affinity and taints, and its result cannot make a pod wait.
 */
#pragma once

#include "decide/containers.h"
#include "decide/ledger.h"
#include "decide/reasons.h"
#include "k8s/node.h"

struct admission_node {
    const char *name;
    const struct json_map *labels;               /* as the API has them; NULL: none known */
    const struct k8s_resource_list *allocatable; /* NULL: nothing is measured */
    const struct k8s_taint *taints;              /* as the API has them */
    size_t taints_len;
    const char *const *features;       /* declared; NULL-terminated; NULL: none */
    const char *const *unsafe_sysctls; /* allowed; NULL-terminated; NULL: none */
    bool supplemental_groups_policy;   /* Strict is supported. */
    bool app_armor;                    /* The kernel has AppArmor enabled. */
    bool app_armor_optional;           /* RuntimeDefault is not enforced, because no other node could run the pod. */
    bool lacks_selinux_module;         /* SELinux is enabled, but containers get no labels. */
    bool memory_pressure, disk_pressure, pid_pressure; /* the node's conditions */
    bool shuts_down;                                   /* A graceful shutdown has begun. */
    bool may_be_old;                                   /* The labels and taints were read before the pod arrived. */
};

enum admission_outcome {
    ADMISSION_ADMITTED,
    ADMISSION_REJECTED,
    /* With all other outcomes the pod waits, and a later pass checks it again. */
    ADMISSION_NEEDS_FRESH_NODE,      /* Only labels or taints are against the pod, and they may be out of date. */
    ADMISSION_NEEDS_PREEMPTION,      /* The pod is critical, and lacks only resources that other pods hold. */
    ADMISSION_QUEUED,                /* It competes for resources with pods that are decided first. */
    ADMISSION_WAITS_FOR_TERMINATION, /* It fits once the pods that are stopping have ended. */
    ADMISSION_WAITS_FOR_ALLOCATION,  /* Its exclusive CPUs, NUMA nodes or devices are not available yet. */
};

struct admission_result {
    enum admission_outcome outcome;
    /* Why the pod is rejected or waits, in the kubelet's terms (reasons.h). The strings are static or in the arena of
     * the check. A pod that waits may have neither. */
    const char *reason;
    const char *message;
};

static inline struct admission_result admission_admitted(void)
{
    return (struct admission_result){ .outcome = ADMISSION_ADMITTED };
}

static inline struct admission_result admission_rejected(const char *reason, const char *message)
{
    return (struct admission_result){ .outcome = ADMISSION_REJECTED, .reason = reason, .message = message };
}

static inline bool admission_is_pending(const struct admission_result *result)
{
    return result->outcome != ADMISSION_ADMITTED && result->outcome != ADMISSION_REJECTED;
}

/* Returns false if the pod is admitted without any check, because it has run on this node or only needs a cleanup. */
bool admission_is_needed(const struct k8s_pod *pod);

/* Checks the pod against the node and against what the other pods hold. */
struct admission_result admission_check_node(const struct k8s_pod *pod, const struct admission_node *node,
                                             const struct pod_ledger *ledger, struct arena *arena);

/* Rejects a resized pod that would not fit even on an empty node. Only recent API servers do that themselves. */
struct admission_result admission_check_capacity(const struct k8s_pod *desired, const struct admission_node *node,
                                                 struct arena *arena);
