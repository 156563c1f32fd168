/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wake_budget.h - shares the free memory of a node among the pods that may sleep. Pure.
 *
 * Such pods need more memory together than the node has. So one that starts, or that wakes to terminate, waits for its
 * *turn*, which reserves what it is expected to need. If memory runs low, the longest-idle pods are trimmed early.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "k8s/pod.h"

enum budget_role { /* Waiting pods get their turns in this order. */
                   BUDGET_AWAITS_STOP,
                   BUDGET_AWAITS_START,
                   BUDGET_HAS_TURN,
                   BUDGET_TRIMMING,
                   BUDGET_RUNNING, /* It could be trimmed. */
};

struct budget_pod {
    enum budget_role role;
    /* What it needs for its turn; what it has yet to take of that; or else what it has resident. */
    int64_t bytes;
    /* The end of its wait for a stop; the start of its wait for a start; or else its last activity. */
    int64_t rank_boot_ns;
    /* The next three are for BUDGET_RUNNING. */
    int64_t settled_bytes;  /* It would take these back after a trim. */
    int64_t forced_boot_ns; /* its last early trim, or 0 */
    bool is_in_use;
    bool is_chosen; /* the result: It gets its turn, or is trimmed. */
    void *user;
};

struct budget_node {
    int64_t headroom_bytes; /* down to the nearest eviction threshold */
    int64_t allocatable_bytes;
    int64_t swap_free_bytes;
    int64_t granted_boot_ns; /* the last turn, or 0 */
    int64_t now_boot_ns;
};

/* Returns true if the headroom is so low that exact figures of the running pods matter. */
bool budget_is_tight(const struct budget_pod *pods, size_t len, const struct budget_node *node);
/* Sorts the pods and chooses some. Returns true if trims are under way or have been chosen. */
bool budget_choose(struct budget_pod *pods, size_t len, const struct budget_node *node);

/* What a turn reserves. A stop with the result 0 needs no turn. */
int64_t budget_start_bytes(const struct k8s_pod *pod);
int64_t budget_stop_bytes(int64_t swap_bytes);
/* A pod stops without a turn from this time on, so that it still has a part of its grace period. */
int64_t budget_stop_deadline_boot_ns(int64_t ending_boot_ns, int64_t grace_ms);
