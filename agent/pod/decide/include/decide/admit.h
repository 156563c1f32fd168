/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admit.h - the order of the checks that a new pod must pass. Pure.
 *
 * A check can have side effects: it preempts pods, or reserves CPUs or devices. It therefore runs only after all
 * checks before it have passed. The caller runs the check that admit_next() names, stores the result, and calls again.
 */
#pragma once

#include <stdbool.h>

#include "k8s/pod.h"

enum admit_check {
    ADMIT_CHECK_NODE,    /* the node's labels, taints, ports and free resources (admission.h) */
    ADMIT_CHECK_PINNING, /* exclusive CPUs and NUMA nodes */
    ADMIT_CHECK_DEVICES, /* device plugins and resource claims */
    ADMIT_CHECK_NR,
};

enum admit_result { ADMIT_UNCHECKED, ADMIT_PASSED, ADMIT_WAITS, ADMIT_REFUSED };

struct admit_step {
    enum admit_result result; /* of the whole admission; ADMIT_UNCHECKED: the check below must run */
    enum admit_check check;   /* the check that must run, waits or has refused; ADMIT_CHECK_NR if the pod passes */
};

/* is_exempt: the runtime has containers of the pod, or the node has evicted it while it waited. */
struct admit_step admit_next(const struct k8s_pod *pod, bool is_exempt,
                             const enum admit_result results[static ADMIT_CHECK_NR]);
