/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wait.h - lets a fiber wait for an operation of rt/runtime.h:
 *
 *     struct rt_wait wait;
 *
 *     rt_wait_init(&wait, deadline_ms, NULL, NULL);
 *     r = rt_wait(&wait, images->ops->remove(images, name, &wait.call), err);
 *
 * The functions are inline, because the program chooses its loop and with it the library that has the fibers.
 */
#pragma once

#include "base/fiber.h"
#include "rt/runtime.h"

/* Gets the result of a successful operation, which is valid only during this call. */
typedef void (*rt_copy_result_fn)(void *user, const void *result);

struct rt_wait {
    struct rt_call call;
    rt_copy_result_fn copy_result;
    void *user;
    struct fiber_event end;
    struct err err;
};

static inline void rt_wait_on_done(void *user, const struct err *err, const void *result)
{
    struct rt_wait *w = user;

    if (err)
        err_copy(&w->err, err);
    else if (w->copy_result)
        w->copy_result(w->user, result);
    fiber_event_set(&w->end);
}

/* copy_result may be NULL. */
static inline void rt_wait_init(struct rt_wait *w, int64_t deadline_ms, rt_copy_result_fn copy_result, void *user)
{
    *w = (struct rt_wait){
        .call = { .deadline_ms = deadline_ms, .done = rt_wait_on_done, .user = w },
        .copy_result = copy_result,
        .user = user,
    };
}

/* The fiber's cancellation is passed on to the operation, which may still succeed. */
static inline int rt_wait(struct rt_wait *w, struct rt_op *op, struct err *err)
{
    if (fiber_event_wait(&w->end) < 0) {
        FIBER_UNCANCELLABLE;

        rt_op_cancel(op);
        (void)fiber_event_wait(&w->end);
    }
    if (w->err.code < 0)
        err_copy(err, &w->err);
    return w->err.code;
}
