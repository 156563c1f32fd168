/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admission.h - whether the node takes a pod on. A refused pod is Failed for good, with the reason and message of the
 * first rule that speaks against it (words.h). Pure.
 */
#pragma once

#include "decide/containers.h"
#include "decide/ledger.h"
#include "decide/words.h"
#include "k8s/node.h"

struct admission_node {
    const char *name;
    const struct json_map *labels;               /* as the API has them; NULL: none known */
    const struct k8s_resource_list *allocatable; /* NULL: nothing is measured */
    const struct k8s_taint *taints;              /* as the API has them */
    size_t taints_len;
    const char *const *features;       /* declared; NULL-terminated; NULL: none */
    const char *const *unsafe_sysctls; /* allowed; NULL-terminated; NULL: none */
    bool supplemental_groups_policy;   /* Strict is supported */
    bool app_armor;                    /* the kernel has it enabled */
    bool app_armor_optional;           /* RuntimeDefault is desired, not demanded: nobody else could run the pod */
    bool lacks_selinux_module;         /* SELinux is enabled, but containers get no labels. */
    bool memory_pressure, disk_pressure, pid_pressure; /* the node's conditions */
    bool shuts_down;                                   /* the machine is about to go */
    bool may_be_old;                                   /* labels and taints were read before the pod came */
};

struct refusal {
    const char *reason;
    const char *message;
};

enum admission_answer {
    ADMISSION_ADMITS,
    ADMISSION_REFUSES,
    ADMISSION_ASKS_AGAIN, /* labels or taints alone speak against the pod, and they may be old: read the node anew */
    ADMISSION_PREEMPTS,   /* a critical pod, and resources alone speak against it: others have to go first */
    ADMISSION_QUEUES,     /* It competes with pods whose verdict comes first. */
    ADMISSION_AWAITS_END, /* It fits once the leaving pods have ended. */
};

/* ret: the obstacle, unless the pod is admitted or queues; strings in the arena or static. */
enum admission_answer admission_answer(const struct k8s_pod *pod, const struct admission_node *node,
                                       const struct pod_ledger *ledger, struct arena *arena, struct refusal *ret);

/* Returns true, and the refusal, if a resized pod would not fit even on an empty node. Only recent API servers reject
 * such a resize themselves. */
bool admission_resize_is_infeasible(const struct k8s_pod *desired, const struct admission_node *node,
                                    struct arena *arena, struct refusal *ret);

/* nodeSelector and the required terms of node affinity against labels and name. */
bool node_selector_matches(const struct k8s_pod *pod, const struct json_map *labels, const char *node_name);
/* One of the terms, which is how a PersistentVolume says where it can be had. */
bool node_terms_match(const struct k8s_node_selector *required, const struct json_map *labels, const char *node_name);
