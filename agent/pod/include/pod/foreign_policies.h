/* SPDX-License-Identifier: Apache-2.0 */
/* foreign_policies.h - the interface between the pods and network/foreign_policy. */
#pragma once

#include "k8s/object.h"

enum foreign_verdict {
    FOREIGN_CLEAR,
    FOREIGN_UNKNOWN,  /* The pod must not start, but may go on running. */
    FOREIGN_SELECTED, /* A policy that the node cannot enforce may select the pod, so it must not run. */
};

struct foreign_check {
    enum foreign_verdict verdict;
    const char *message; /* the cause and the remedy, or NULL; borrowed until the next round of the loop */
};

struct pod_foreign_policies {
    /* Repeating a check is cheap. pods_wake() follows whenever the result may have changed. What was true before
     * arrival_boot_ns does not clear the pod. That time may be 0. */
    struct foreign_check (*check)(struct pod_foreign_policies *p, struct k8s_object *pod, int64_t arrival_boot_ns);
    void (*forget)(struct pod_foreign_policies *p, const char *uid);
};
