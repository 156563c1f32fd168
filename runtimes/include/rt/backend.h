/* SPDX-License-Identifier: Apache-2.0 */
/* backend.h - definitions that only the backends share. struct rt_op is opaque to their callers. */
#pragma once

#include "base/map.h"

struct rt_op {
    /* Requests cancellation, and may be called twice. done() is still called later, exactly once. This is NULL if
     * the operation cannot be cancelled. */
    void (*cancel)(struct rt_op *op);
    const char *waiting; /* This names the activity during a long wait, and is NULL otherwise. */
};

/* struct rt_by_pod indexes sandboxes or containers by pod. This comparison gives the order that list() promises. */
typedef bool (*rt_before_fn)(const void *a, const void *b);

struct rt_of_pod {
    void **items;
    size_t len, cap;
};
struct rt_by_pod {
    struct map pods; /* UID → struct rt_of_pod */
    rt_before_fn before;
};

void rt_by_pod_add(struct rt_by_pod *x, const char *pod_uid, void *item);
void rt_by_pod_remove(struct rt_by_pod *x, const char *pod_uid, const void *item); /* The item may be absent. */
/* Calls f for each item of the pod. If pod_uid is NULL, it does so for one pod after another. */
void rt_by_pod_each(const struct rt_by_pod *x, const char *pod_uid, void (*f)(void *user, void *item), void *user);
void rt_by_pod_done(struct rt_by_pod *x);
