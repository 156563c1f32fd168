/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fiber.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/fiber_child.h"
#include "base/sanitizer.h"
#include "base/subject.h"
#include "fact.h"

enum { FOR_EVER_MS = 3600 * 1000 };

/* A failed assertion jumps, so the fibers only write down what they saw. */
static struct buf trace;
static struct loop *loop;

static void set_up(void)
{
    trace = (struct buf)BUF_TEXT;
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void tear_down(void)
{
    buf_done(&trace);
    loop = loop_free(loop);
}
EACH_FACT(set_up, tear_down);

static void trace_result(const char *step, int r)
{
    if (r == -ECANCELED)
        buf_printf(&trace, "%s:cancelled ", step);
    else if (r == -ETIMEDOUT)
        buf_printf(&trace, "%s:timeout ", step);
    else
        buf_printf(&trace, "%s:%d ", step, r);
}

static void run_to_end(fiber_fn run, void *user)
{
    AUTO(fiber_free) struct fiber *f = fiber_start(loop, "test", run, user);

    while (!fiber_is_done(f))
        (void)loop_once(loop, -1);
}

static void cancel_at_first_wait(fiber_fn run)
{
    struct fiber *f = fiber_start(loop, "test", run, NULL);

    (void)loop_once(loop, 0);
    (void)fiber_free(f);
}

static int is_another_thread(void *user, struct err *err)
{
    (void)err;
    return !pthread_equal(pthread_self(), *(pthread_t *)user);
}

static int run_job(void)
{
    pthread_t self = pthread_self();

    return fiber_run_on_worker(WORKER_RUNTIME, is_another_thread, &self, NULL);
}

static void two_jobs_and_a_rollback(void *user)
{
    (void)user;
    trace_result("first", run_job());
    trace_result("second", run_job());
    {
        FIBER_UNCANCELLABLE;
        trace_result("rollback", run_job());
        trace_result("pause", fiber_sleep(1));
    }
    trace_result("sleep", fiber_sleep(FOR_EVER_MS));
}

FACT(a_cancellation_lets_a_job_finish_and_starts_only_the_rollback)
{
    cancel_at_first_wait(two_jobs_and_a_rollback);
    assert_string_equal(buf_str(&trace), "first:1 second:cancelled rollback:1 pause:0 sleep:cancelled ");
}

FACT(a_spawned_fiber_finishes_its_first_job_after_its_owner_is_freed)
{
    struct fiber_group *group = NEW(struct fiber_group);

    assert_true(fiber_group_is_empty(group));
    fiber_spawn(group, loop, "test", two_jobs_and_a_rollback, NULL);
    assert_false(fiber_group_is_empty(group));
    fiber_group_cancel(group);
    assert_true(fiber_group_is_empty(group));
    free(group);

    worker_drain(loop);
    assert_true(buf_str(&trace) == strstr(buf_str(&trace), "first:1 second:cancelled rollback:1 "));
    while (!strstr(buf_str(&trace), "sleep:cancelled"))
        (void)loop_once(loop, -1);
}

static void trace_and_run_job(void *user)
{
    trace_result(user, 0);
    trace_result("job", run_job());
}

static void spawn_another(void *user)
{
    const struct fiber *self = fiber_current();
    char name[] = "inner";

    fiber_spawn(user, loop, "test", trace_and_run_job, name);
    trace_result("outer", fiber_current() == self);
}

FACT(a_spawned_fiber_returns_to_the_fiber_that_spawned_it)
{
    struct fiber_group group = { 0 };

    fiber_spawn(&group, loop, "test", spawn_another, &group);
    assert_string_equal(buf_str(&trace), "inner:0 outer:1 ");
    worker_drain(loop);
    assert_string_equal(buf_str(&trace), "inner:0 outer:1 job:1 ");
    assert_true(fiber_group_is_empty(&group));
}

static void sleep_for_ever(void *user)
{
    (void)user;
    trace_result("child", fiber_sleep(FOR_EVER_MS));
}

static void wait_for_a_child_fiber(void *user)
{
    struct fiber *child = fiber_start(fiber_loop(), "child", sleep_for_ever, user);

    trace_result("join", fiber_join(child));
    (void)fiber_free(child);
    trace_result("parent", 0);
}

FACT(a_cancelled_parent_ends_after_its_child)
{
    cancel_at_first_wait(wait_for_a_child_fiber);
    assert_string_equal(buf_str(&trace), "join:cancelled child:cancelled parent:0 ");
}

static void wait_for_a_pipe(void *user)
{
    const int *ends = user;

    fiber_wake(fiber_current()); /* This must not count as the event. */
    trace_result("empty", fiber_wait_fd(ends[0], LOOP_READ, 1));
    trace_result("write", (int)write(ends[1], "a", 1));
    trace_result("filled", fiber_wait_fd(ends[0], LOOP_READ, -1));
}

FACT(a_descriptor_is_ready_or_times_out)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    run_to_end(wait_for_a_pipe, ends);
    assert_string_equal(buf_str(&trace), "empty:timeout write:1 filled:0 ");
    cleanup_close(&ends[0]);
    cleanup_close(&ends[1]);
}

static void change_the_subject(void *user)
{
    trace_result("inherited", (int)subject_current());
    SUBJECT_SCOPE(8);
    (void)fiber_sleep(1);
    trace_result("own", (int)subject_current());
    *(bool *)user = true;
}

FACT(a_subject_stays_with_its_fiber)
{
    const uint64_t outer = subject_swap(7);
    bool is_done = false;

    (void)fiber_start_detached(loop, "test", change_the_subject, &is_done);
    (void)subject_swap(outer);
    while (!is_done) {
        (void)loop_once(loop, -1);
        assert_int_equal(subject_current(), outer);
    }
    assert_string_equal(buf_str(&trace), "inherited:7 own:8 ");
}

static void run_a_script(void *user)
{
    const char *const argv[] = { "sh", "-c", user ? user : "exec sleep 3600", NULL };
    const struct proc_spec spec = { .path = "sh", .argv = argv };
    const struct proc_opts opts = { .capture_out = true };
    AUTO(fiber_child_done) struct fiber_child child = { 0 };

    trace_result("run", fiber_child_run(&child, "test", &spec, &opts, NULL));
    trace_result(buf_str(&child.proc.out), child.exit.code);
}

FACT(a_program_gives_its_output_and_exit_code)
{
    char script[] = "printf text; exit 3";

    run_to_end(run_a_script, script);
    assert_string_equal(buf_str(&trace), "run:0 text:3 ");
}

FACT(a_cancellation_ends_the_wait_for_a_program)
{
    cancel_at_first_wait(run_a_script);
    assert_string_equal(buf_str(&trace), "run:cancelled :0 ");
}

static int write_and_fail(void *user, struct err *err)
{
    (void)user;
    isolated_write("output ", strlen("output "));
    return err_set(err, -ETIMEDOUT, "failed");
}

static void run_a_fork(void *user)
{
    struct err err = ERR_INIT;
    const int r = fiber_run_isolated(ISOLATED_DEADLINE_MS, write_and_fail, user, &trace, &err);

    trace_result(err.msg, r);
}

FACT(a_fork_gives_its_output_and_error)
{
    run_to_end(run_a_fork, NULL);
    assert_string_equal(buf_str(&trace), "output failed:timeout ");
}

static void wait_and_sleep(void *user)
{
    *(struct fiber **)user = fiber_current();
    fiber_wake_now(fiber_current());
    trace_result("wait", fiber_wait());
    trace_result("sleep", fiber_sleep(FOR_EVER_MS));
}

FACT(a_fiber_can_be_woken_and_ended_without_the_loop)
{
    struct fiber_group group = { .fibers.next = NULL };
    struct fiber *f = NULL;

    fiber_spawn(&group, loop, "test", wait_and_sleep, &f);
    assert_string_equal(buf_str(&trace), "");
    fiber_wake_now(f);
    assert_string_equal(buf_str(&trace), "wait:0 ");
    fiber_group_cancel_now(&group);
    assert_string_equal(buf_str(&trace), "wait:0 sleep:cancelled ");
}

static void count_and_wait(void *user)
{
    ++*(size_t *)user;
    (void)fiber_wait();
}

FACT(the_number_of_mappings_does_not_limit_the_fibers)
{
    enum { FIBERS = ADDRESS_SANITIZED ? 100 : 34000 }; /* The sanitizer is slow with many stacks. */
    struct fiber_group group = { .fibers.next = NULL };
    size_t started = 0;

    for (size_t i = 0; i < FIBERS; i++)
        fiber_spawn(&group, loop, "test", count_and_wait, &started);
    assert_int_equal(started, FIBERS);
    fiber_group_cancel_now(&group);
}

/* Its stack is 1 MiB. Without the guard, it would write into whatever is mapped below. */
static void write_below_the_stack(void *user)
{
    volatile char *frame = __builtin_frame_address(0);

    (void)user;
    frame[-(1024 + 16) * 1024] = 1;
}

FACT(a_stack_overflow_is_a_crash)
{
    const pid_t pid = fork();
    int status;

    if (pid == 0) {
        (void)signal(SIGSEGV, SIG_DFL);
        assert_int_equal(loop_new(&loop, NULL), 0);
        run_to_end(write_below_the_stack, NULL);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(WTERMSIG(status), SIGSEGV);
}
