/* SPDX-License-Identifier: Apache-2.0 */
/* backend.h - for backends alone: what they share. To their callers struct rt_op is opaque. */
#pragma once

#include "base/map.h"

struct rt_op {
    /* Asks for an early end; done() still comes, later, exactly once. May be called twice. NULL: cannot be hurried. */
    void (*cancel)(struct rt_op *op);
    const char *waiting; /* This names the activity during a long wait, and is NULL otherwise. */
};

/* Which sandboxes or containers belong to a pod, in the order that list() promises. */
typedef bool (*rt_before_fn)(const void *a, const void *b);

struct rt_of_pod {
    void **items;
    size_t len, cap;
};
struct rt_by_pod {
    struct map pods; /* UID → struct rt_of_pod */
    rt_before_fn before;
};

void rt_by_pod_add(struct rt_by_pod *x, const char *pod_uid, void *thing);
void rt_by_pod_remove(struct rt_by_pod *x, const char *pod_uid, const void *thing); /* nothing if it is not there */
/* NULL: of all pods, one after the other. f: called for each. */
void rt_by_pod_each(const struct rt_by_pod *x, const char *pod_uid, void (*f)(void *user, void *thing), void *user);
void rt_by_pod_done(struct rt_by_pod *x);
