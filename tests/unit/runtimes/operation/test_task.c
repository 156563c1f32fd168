/* SPDX-License-Identifier: Apache-2.0 */
#include "base/subject.h"
#include "fact.h"
#include "operation/task.h"

static struct loop *loop;

struct work {
    struct rt_task task; /* first */
    int times, code;     /* of done() */
    uint64_t subject;
    const void *result;
    struct err err;
    int runs, early, frees;
};

static void on_done(void *user, const struct err *err, const void *result)
{
    struct work *w = user;
    w->times++;
    w->subject = subject_current();
    w->code = err ? err->code : 0;
    w->result = result;
    if (err)
        err_copy(&w->err, err);
}

static void on_run(struct rt_task *t)
{
    ((struct work *)t)->runs++;
}

static void on_early(struct rt_task *t)
{
    ((struct work *)t)->early++;
}

static void on_free(struct rt_task *t)
{
    ((struct work *)t)->frees++;
}

static void begin(struct work *w, struct rt_lane *lane, int64_t deadline_ms, int64_t bound_ms)
{
    struct rt_call call = { .deadline_ms = deadline_ms, .done = on_done, .user = w };
    *w = (struct work){ .times = 0 };
    (void)rt_task_init(&w->task, loop, &call, bound_ms, on_free);
    w->task.early = on_early;
    rt_task_start(&w->task, lane, on_run);
}

static void turn(int rounds)
{
    for (int i = 0; i < rounds; i++)
        (void)loop_once(loop, 10);
}

static void setup(void)
{
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void teardown(void)
{
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

FACT(it_runs_later_and_answers_once)
{
    struct work w;
    begin(&w, NULL, 0, 0);
    assert_int_equal(w.runs, 0);
    turn(2);
    assert_int_equal(w.runs, 1);
    assert_int_equal(w.times, 0);
    rt_task_end(&w.task, NULL, &w);
    assert_int_equal(w.times, 1);
    assert_int_equal(w.code, 0);
    assert_ptr_equal(w.result, &w);
    assert_int_equal(w.frees, 1);
}

FACT(an_empty_error_is_success)
{
    struct err err = ERR_INIT;
    struct work w;
    begin(&w, NULL, 0, 0);
    turn(2);
    rt_task_end(&w.task, &err, &w);
    assert_ptr_equal(w.result, &w);
}

FACT(a_begun_operation_goes_on_after_a_cancel)
{
    struct work w;
    begin(&w, NULL, 0, 0);
    turn(2);
    rt_op_cancel(&w.task.op);
    rt_op_cancel(&w.task.op);
    assert_int_equal(w.times, 0);
    turn(3);
    assert_int_equal(w.times, 1);
    assert_int_equal(w.code, -ECANCELED);
    assert_int_equal(w.early, 1);
    assert_int_equal(w.frees, 0);
    rt_task_end(&w.task, NULL, NULL); /* the steps come to their end */
    assert_int_equal(w.times, 1);
    assert_int_equal(w.frees, 1);
}

FACT(a_result_that_is_there_beats_a_cancel)
{
    struct work w;
    begin(&w, NULL, 0, 0);
    turn(2);
    rt_op_cancel(&w.task.op);
    rt_task_end(&w.task, NULL, &w);
    turn(3);
    assert_int_equal(w.times, 1);
    assert_int_equal(w.code, 0);
}

FACT(past_its_deadline_it_times_out)
{
    struct work own, bound;
    begin(&own, NULL, 1, 100000);
    begin(&bound, NULL, 0, 1);
    turn(10);
    assert_int_equal(own.code, -ETIMEDOUT);
    assert_int_equal(bound.code, -ETIMEDOUT);
    rt_task_end(&own.task, NULL, NULL);
    rt_task_end(&bound.task, NULL, NULL);
}

FACT(a_wait_suspends_the_bound_but_not_the_deadline_of_the_caller)
{
    struct work own, bound;
    begin(&bound, NULL, 0, 100);
    begin(&own, NULL, 200, 1);
    rt_task_wait_begin(&bound.task, "compiling");
    rt_task_wait_begin(&own.task, "compiling");
    while (own.times == 0)
        turn(1);
    assert_string_equal(own.err.msg, "deadline exceeded while compiling");
    assert_int_equal(bound.times, 0);
    assert_true(rt_op_is_waiting(&bound.task.op));
    rt_task_wait_end(&bound.task);
    while (bound.times == 0)
        turn(1);
    assert_string_equal(bound.err.msg, "deadline exceeded");
    if (own.frees == 0)
        rt_task_end(&own.task, NULL, NULL);
    rt_task_end(&bound.task, NULL, NULL);
}

FACT(on_a_lane_they_take_turns_in_order)
{
    struct rt_lane lane;
    struct work w[4];
    rt_lane_init(&lane, 2, NULL);
    for (size_t i = 0; i < ARRAY_LEN(w); i++)
        begin(&w[i], &lane, 0, 0);
    turn(3);
    assert_true(w[0].runs == 1 && w[1].runs == 1 && w[2].runs == 0);
    rt_task_end(&w[1].task, NULL, NULL);
    assert_int_equal(w[2].runs, 0); /* never from within */
    turn(3);
    assert_true(w[2].runs == 1 && w[3].runs == 0);
    rt_task_give_turn(&w[0].task); /* and goes on beside the others */
    turn(3);
    assert_int_equal(w[3].runs, 1);
    rt_task_end(&w[0].task, NULL, NULL);
    rt_task_end(&w[2].task, NULL, NULL);
    rt_task_end(&w[3].task, NULL, NULL);
    assert_true(lane.taken == 0 && lane.users == 0);
}

FACT(an_operation_cancelled_before_its_turn_does_nothing)
{
    struct rt_lane lane;
    struct work holder, cancelled, late, next;
    rt_lane_init(&lane, 1, NULL);
    begin(&holder, &lane, 0, 0);
    begin(&cancelled, &lane, 0, 0);
    begin(&late, &lane, 1, 0);
    begin(&next, &lane, 0, 0);
    rt_op_cancel(&cancelled.task.op);
    turn(10);
    assert_int_equal(cancelled.code, -ECANCELED);
    assert_int_equal(late.code, -ETIMEDOUT);
    assert_true(cancelled.frees == 1 && late.frees == 1);
    rt_task_end(&holder.task, NULL, NULL);
    turn(3);
    assert_true(cancelled.runs == 0 && late.runs == 0 && next.runs == 1);
    rt_task_end(&next.task, NULL, NULL);
}

FACT(a_reading_operation_does_not_wait)
{
    struct rt_call call = { .done = on_done };
    struct rt_lane lane;
    struct work holder, look = { .times = 0 };
    rt_lane_init(&lane, 1, NULL);
    begin(&holder, &lane, 0, 0);
    call.user = &look;
    (void)rt_task_init(&look.task, loop, &call, 0, on_free);
    rt_task_start_beside(&look.task, &lane, on_run);
    turn(3);
    assert_int_equal(look.runs, 1);
    rt_task_end(&look.task, NULL, NULL);
    assert_int_equal(lane.users, 1);
    rt_task_end(&holder.task, NULL, NULL);
}

static int unused_calls;
static void on_unused(struct rt_lane *lane)
{
    assert_int_equal(lane->taken, 0);
    unused_calls++;
}

FACT(a_lane_reports_its_last_user)
{
    struct rt_lane lane;
    struct work first, second;
    unused_calls = 0;
    rt_lane_init(&lane, 1, on_unused);
    begin(&first, &lane, 0, 0);
    begin(&second, &lane, 0, 0);
    turn(2);
    rt_task_end(&first.task, NULL, NULL);
    assert_int_equal(unused_calls, 0);
    rt_op_cancel(&second.task.op);
    turn(3);
    if (second.frees == 0) /* its turn may have come first */
        rt_task_end(&second.task, NULL, NULL);
    assert_int_equal(unused_calls, 1);
}

static void begin_for(uint64_t subject, struct work *w, struct rt_lane *lane)
{
    SUBJECT_SCOPE(subject);

    begin(w, lane, 0, 0);
}

FACT(one_pod_gets_a_share_of_a_shared_lane)
{
    struct work greedy[6], other;
    struct fair_queue shares;
    struct rt_lane lane;

    rt_lane_init_shared(&lane, &shares, 5);
    for (size_t i = 0; i < ARRAY_LEN(greedy); i++)
        begin_for(1, &greedy[i], &lane);
    begin_for(2, &other, &lane);
    rt_op_cancel(&greedy[3].task.op);
    turn(3);
    assert_int_equal(other.runs, 1);
    assert_int_equal(lane.taken, 4);
    assert_int_equal(greedy[3].code, -ECANCELED);

    rt_task_end(&greedy[0].task, NULL, NULL);
    turn(3);
    assert_int_equal(greedy[4].runs, 1);
    assert_int_equal(greedy[5].runs, 0);

    for (size_t i = 0; i < ARRAY_LEN(greedy); i++)
        if (!greedy[i].frees)
            rt_task_end(&greedy[i].task, NULL, NULL);
    rt_task_end(&other.task, NULL, NULL);
    assert_true(fair_queue_is_idle(&shares));
}

FACT(a_task_reports_under_its_own_subject)
{
    struct work w;

    begin_for(1, &w, NULL);
    turn(2);
    SUBJECT_SCOPE(2);
    rt_task_end(&w.task, NULL, NULL);
    assert_int_equal(w.subject, 1);
}
