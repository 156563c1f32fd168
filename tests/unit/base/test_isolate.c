/* SPDX-License-Identifier: Apache-2.0 */
/* test_isolate.c - functions in child processes. tests/integration/hung-mount has children that cannot be killed. */
#include "base/isolate.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>

#include "base/limits.h"
#include "base/loop.h"
#include "base/subject.h"
#include "fact.h"

enum { LONG_MS = 10 * 60 * 1000 };

static struct loop *loop;
static struct isolated child;
static struct err result;
static char output[64];
static int calls, descriptor;

static void setup(void)
{
    calls = 0;
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void teardown(void)
{
    loop = loop_free(loop);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* Every child has been reaped. */
}
EACH_FACT(setup, teardown);

static void keep_result(struct isolated *job, const struct isolated_result *r)
{
    (void)job;
    calls++;
    result = r->err ? *r->err : (struct err)ERR_INIT;
    (void)snprintf(output, sizeof(output), "%.*s", (int)r->output_len, (const char *)r->output);
}

static void run_to_end(isolated_run_fn run, int64_t deadline_ms)
{
    assert_int_equal(isolated_start(&child, loop, deadline_ms, run, keep_result, NULL), 0);
    loop_run(loop);
    assert_int_equal(calls, 1);
    assert_null(child.child);
}

static int write_and_fail(struct isolated *job, struct err *err)
{
    (void)job;
    calls = 100;
    isolated_write("one ", 4);
    isolated_write("two", 3);
    return err_set_reason(err, -EROFS, "Reason", "is child: %d", isolated_is_child());
}

FACT(output_and_error_come_back_and_other_changes_do_not)
{
    run_to_end(write_and_fail, LONG_MS);
    assert_string_equal(output, "one two");
    assert_int_equal(result.code, -EROFS);
    assert_string_equal(result.reason, "Reason");
    assert_string_equal(result.msg, "is child: 1");
    assert_false(isolated_is_child());
}

static int check_descriptor(struct isolated *job, struct err *err)
{
    (void)job;
    return fcntl(descriptor, F_GETFD) < 0 ? 0 : err_set(err, -EEXIST, "the descriptor is open");
}

FACT(the_child_has_none_of_our_descriptors)
{
    descriptor = fcntl(STDERR_FILENO, F_DUPFD, 100);
    run_to_end(check_descriptor, LONG_MS);
    assert_int_equal(close(descriptor), 0);
    assert_int_equal(result.code, 0);
}

static int hang(struct isolated *job, struct err *err)
{
    (void)job;
    isolated_write("before", 6);
    return isolated_enter("/mnt/share", err) < 0 ? err->code : pause();
}

FACT(the_deadline_names_the_path_and_keeps_the_output)
{
    run_to_end(hang, 500);
    assert_int_equal(result.code, -ETIMEDOUT);
    assert_string_equal(result.msg, "the file system of /mnt/share does not respond");
    assert_string_equal(output, "before");
    assert_int_equal(isolated_check_path(loop, "/mnt/share", NULL), 0);
}

static int work_slowly(struct isolated *job, struct err *err)
{
    (void)job, (void)err;
    for (int i = 0; i < 60; i++) {
        (void)poll(NULL, 0, 20);
        isolated_progress();
    }
    return 0;
}

FACT(progress_restarts_the_deadline)
{
    run_to_end(work_slowly, 500);
    assert_int_equal(result.code, 0);
}

static int die(struct isolated *job, struct err *err)
{
    (void)job, (void)err;
    return raise(SIGKILL);
}

FACT(a_child_that_dies_has_failed)
{
    run_to_end(die, LONG_MS);
    assert_string_equal(result.msg, "a child process ended unexpectedly with signal 9");
}

static int write_too_much(struct isolated *job, struct err *err)
{
    (void)job, (void)err;
    for (size_t i = 0; i <= 4 * MIB / sizeof(output); i++)
        isolated_write(output, sizeof(output));
    return 0;
}

FACT(the_output_has_a_limit)
{
    run_to_end(write_too_much, LONG_MS);
    assert_int_equal(result.code, -E2BIG);
}

FACT(a_cancelled_child_is_killed_without_a_callback)
{
    assert_int_equal(isolated_start(&child, loop, LONG_MS, hang, keep_result, NULL), 0);
    isolated_cancel(&child);
    loop_run(loop);
    assert_int_equal(calls, 0);
}

/* An eventfd never becomes readable, like the pidfd of a child that cannot exit. */
static void add_stuck_children(uint64_t subject, size_t len)
{
    SUBJECT_SCOPE(subject);

    for (size_t i = 0; i < len; i++)
        isolated_adopt_stuck(loop, eventfd(0, EFD_CLOEXEC), "/hung");
}

static int check_new_path_for(uint64_t subject)
{
    SUBJECT_SCOPE(subject);

    return isolated_check_path(loop, "/other", &result);
}

FACT(a_pod_and_a_namespace_have_a_share_of_the_stuck_children)
{
    enum { TENANT = 100, NEIGHBOUR = 3, STRANGER = 4 };

    for (uint64_t subject = 1; subject <= NEIGHBOUR; subject++)
        subject_set_tenant(subject, TENANT);
    add_stuck_children(1, 63);
    assert_int_equal(check_new_path_for(1), 0);
    add_stuck_children(1, 1);
    assert_int_equal(check_new_path_for(1), -ETIMEDOUT);
    assert_string_equal(result.msg, "/other: 64 processes for this pod are already blocked on hung mounts");
    assert_int_equal(check_new_path_for(NEIGHBOUR), 0);

    add_stuck_children(2, LIMIT_STUCK_CHILDREN / 2 - 64);
    assert_int_equal(check_new_path_for(NEIGHBOUR), -ETIMEDOUT);
    assert_int_equal(check_new_path_for(STRANGER), 0);
    assert_int_equal(check_new_path_for(0), 0);
}
