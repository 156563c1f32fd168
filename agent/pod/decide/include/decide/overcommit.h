/* SPDX-License-Identifier: Apache-2.0 */
/*
 * overcommit.h - how much the node offers to the scheduler beyond its real allocatable resources. Pure.
 *
 * The scheduler sees one figure, and places a pod if all requests stay below it. The offer never exceeds the requests
 * of the pods that may sleep. So whatever the scheduler places fits into the real resources beside the pods that cannot
 * sleep, and admission has no reason to refuse it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct overcommit_amounts {
    int64_t cpu_milli, memory_bytes;
};

struct overcommit_pod { /* one that may sleep, and is not ending */
    struct overcommit_amounts requests;
    int64_t resident_bytes, swap_bytes; /* when it last slept */
    bool is_asleep;
    int64_t woke_boot_ns; /* 0: It has not slept. */
};

struct overcommit_node {
    int64_t factor;
    struct overcommit_amounts allocatable; /* the real ones */
    int64_t swap_free_bytes;
    double swap_cost; /* the memory that a byte in swap occupies */
    bool is_short;    /* of memory */
    int64_t now_boot_ns;
};

struct overcommit_sums { /* All zero at first. */
    struct overcommit_amounts requested, unused;
    int64_t swap_bytes;
};
void overcommit_add(struct overcommit_sums *sums, const struct overcommit_pod *pod, const struct overcommit_node *node);

struct overcommit_offer { /* All zero at first. */
    struct overcommit_amounts amounts;
    int64_t changed_boot_ns;
};
/* Returns true if the amounts have changed, which costs a write of the Node's status. */
bool overcommit_update(struct overcommit_offer *offer, const struct overcommit_sums *sums,
                       const struct overcommit_node *node);
