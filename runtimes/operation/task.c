/* SPDX-License-Identifier: Apache-2.0 */
#include "operation/task.h"

#include <errno.h>
#include <limits.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"

/* ---- serialization of tasks ---- */

void rt_lane_init(struct rt_lane *lane, unsigned width, void (*unused)(struct rt_lane *lane))
{
    *lane = (struct rt_lane){ .width = width, .unused = unused };
    list_init(&lane->waiting);
}

void rt_lane_init_shared(struct rt_lane *lane, struct fair_queue *shares, unsigned width)
{
    const unsigned turns = width > 0 ? width : UINT_MAX;

    rt_lane_init(lane, turns, NULL);
    fair_queue_init(shares, (struct fair_limits){
                                .slots = turns, .per_tenant = turns - turns / 4, .per_subject = turns - turns / 2 });
    lane->shares = shares;
}

enum { READY_PAUSE_MAX_MS = 200 };

static void task_run_body(void *user)
{
    struct rt_task *t = user;
    struct err err = ERR_INIT;
    const int r = t->body(t, &err);

    if (r < 0 && err.code == 0) /* A plain wait returns only the code. */
        (void)err_set(&err, r, "%s", strerror(-r));
    rt_task_end(t, r < 0 ? &err : NULL, NULL);
}

static void task_begin(struct rt_task *t)
{
    if (t->is_ready && !t->is_ready(t)) {
        if (t->ready_pause_ms < READY_PAUSE_MAX_MS)
            t->ready_pause_ms++;
        loop_timer_start(&t->ready_timer, t->ready_pause_ms);
        return;
    }
    t->begun = true;
    if (t->body)
        t->fiber = fiber_start_detached(t->later.loop, "operation", task_run_body, t);
    else
        t->run(t);
}

static void task_on_ready_timer(struct loop_timer *timer)
{
    task_begin(container_of(timer, struct rt_task, ready_timer));
}

struct rt_op *rt_op_when_ready(struct rt_op *op, bool (*is_ready)(struct rt_task *t))
{
    container_of(op, struct rt_task, op)->is_ready = is_ready;
    return op;
}

/* Removes the task that gets the next turn from the queue. Returns NULL if there is none. */
static struct rt_task *lane_take_next(struct rt_lane *lane)
{
    if (lane->shares) {
        struct list *node = fair_queue_take(lane->shares);

        return node ? list_entry(node, struct rt_task, node) : NULL;
    }
    struct rt_task *t = list_first(&lane->waiting, struct rt_task, node);

    if (!t || lane->taken >= lane->width)
        return NULL;
    list_remove(&t->node);
    return t;
}

static void lane_dispatch(struct rt_lane *lane)
{
    for (struct rt_task *t = lane_take_next(lane); t; t = lane_take_next(lane)) {
        t->is_queued = false;
        t->has_turn = true;
        lane->taken++;
        if (t->fiber)
            fiber_wake(t->fiber);
        else
            rt_task_later(t, task_begin);
    }
}

static void lane_enqueue(struct rt_lane *lane, struct rt_task *t)
{
    t->lane = lane;
    lane->users++;
    t->is_queued = true;
    if (lane->shares)
        fair_queue_push(lane->shares, t->subject, &t->node);
    else
        list_push_back(&lane->waiting, &t->node);
    lane_dispatch(lane);
}

static void lane_unref(struct rt_lane *lane)
{
    if (!lane)
        return;
    lane->users--;
    if (lane->users == 0 && lane->unused)
        lane->unused(lane);
}

void rt_task_start(struct rt_task *t, struct rt_lane *lane, rt_task_fn run)
{
    if (!lane) {
        rt_task_start_beside(t, NULL, run);
        return;
    }
    t->run = run;
    lane_enqueue(lane, t);
}

void rt_task_start_beside(struct rt_task *t, struct rt_lane *lane, rt_task_fn run)
{
    t->run = run;
    t->lane = lane;
    if (lane)
        lane->users++;
    rt_task_later(t, task_begin);
}

void rt_task_run(struct rt_task *t, struct rt_lane *lane, rt_task_body_fn body)
{
    t->body = body;
    rt_task_start(t, lane, NULL);
}

void rt_task_run_beside(struct rt_task *t, struct rt_lane *lane, rt_task_body_fn body)
{
    t->body = body;
    rt_task_start_beside(t, lane, NULL);
}

void rt_task_give_turn(struct rt_task *t)
{
    if (!t->has_turn)
        return;
    t->has_turn = false;
    t->lane->taken--;
    if (t->lane->shares)
        fair_queue_release(t->lane->shares, t->subject);
    lane_dispatch(t->lane);
}

int rt_task_change_lane(struct rt_task *t, struct rt_lane *lane, struct err *err)
{
    rt_task_give_turn(t);
    lane_unref(t->lane);
    lane_enqueue(lane, t);

    while (!t->has_turn && !fiber_is_cancelled())
        (void)fiber_wait();
    return fiber_check_cancelled(err);
}

/* ---- completion: each task reports exactly once ---- */

static void task_report(struct rt_task *t, const struct err *err, const void *result)
{
    SUBJECT_SCOPE(t->subject);

    if (t->reported)
        return;
    t->reported = true;
    loop_timer_stop(&t->deadline);
    loop_defer_stop(&t->cancelled);
    if (err && err->code)
        t->call.done(t->call.user, err, NULL);
    else
        t->call.done(t->call.user, NULL, result);
}

int rt_task_succeed(struct rt_task *t, const void *result)
{
    task_report(t, NULL, result);
    return 0;
}

static void task_report_early(struct rt_task *t, int code, const char *text)
{
    struct err err = ERR_INIT;

    (void)err_set(&err, code, "%s%s%s", text, t->op.waiting ? " while " : "", str_or(t->op.waiting, ""));
    if (!t->begun) {
        rt_task_end(t, &err, NULL);
        return;
    }
    task_report(t, &err, NULL);
    fiber_cancel(t->fiber);
    if (t->early)
        t->early(t);
}

static void task_on_deadline(struct loop_timer *timer)
{
    task_report_early(container_of(timer, struct rt_task, deadline), -ETIMEDOUT, "deadline exceeded");
}

static void task_on_cancelled(struct loop_defer *defer)
{
    task_report_early(container_of(defer, struct rt_task, cancelled), -ECANCELED, "cancelled");
}

static void task_on_later(struct loop_defer *defer)
{
    struct rt_task *t = container_of(defer, struct rt_task, later);

    t->step(t);
}

static void task_cancel(struct rt_op *op)
{
    struct rt_task *t = container_of(op, struct rt_task, op);

    if (!t->reported)
        loop_defer_start(&t->cancelled);
}

struct rt_op *rt_task_init(struct rt_task *t, struct loop *loop, const struct rt_call *call, int64_t bound_ms,
                           rt_task_fn free_fn)
{
    int64_t deadline_ms = call->deadline_ms > 0 ? call->deadline_ms : bound_ms;

    *t = (struct rt_task){ .op.cancel = task_cancel, .call = *call, .free = free_fn, .hold_fd = -1 };
    t->subject = subject_current();
    t->bound_ms = call->deadline_ms > 0 ? 0 : bound_ms;
    list_init(&t->node);
    loop_timer_init(&t->deadline, loop, "operation deadline", task_on_deadline);
    loop_timer_init(&t->ready_timer, loop, "operation", task_on_ready_timer);
    loop_defer_init(&t->cancelled, loop, "operation cancel", task_on_cancelled);
    loop_defer_init(&t->later, loop, "operation", task_on_later);
    if (deadline_ms > 0)
        loop_timer_start(&t->deadline, deadline_ms);
    return &t->op;
}

void rt_task_wait_begin(struct rt_task *t, const char *activity)
{
    t->op.waiting = activity;
    if (t->bound_ms > 0)
        loop_timer_stop(&t->deadline);
}

void rt_task_wait_end(struct rt_task *t)
{
    t->op.waiting = NULL;
    if (t->bound_ms > 0 && !t->reported)
        loop_timer_start(&t->deadline, t->bound_ms);
}

void rt_task_later(struct rt_task *t, rt_task_fn step)
{
    t->step = step;
    loop_defer_start(&t->later);
}

void rt_task_end(struct rt_task *t, const struct err *err, const void *result)
{
    struct rt_lane *lane = t->lane;

    task_report(t, err, result);
    loop_defer_stop(&t->later);
    loop_timer_stop(&t->ready_timer);
    cleanup_close(&t->hold_fd);
    if (t->is_queued && lane->shares)
        fair_queue_remove(lane->shares, t->subject, &t->node);
    list_remove(&t->node);
    rt_task_give_turn(t);
    t->free(t);
    lane_unref(lane);
}
