/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crash_log.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/subject.h"
#include "base/worker.h"
#include "fact.h"

enum way { AT_ONCE, IN_TIMER, IN_DEFER, IN_FD, ON_THREAD, AFTER_THREAD, IN_SHARED_TIMER, IN_CHILD };

static void (*crash)(void);

static void write_to_protected_page(void)
{
    *(volatile char *)mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) = 1;
}

static void overflow_stack(void)
{
    for (volatile char *page = NULL; !page || !*page; *page = 0)
        page = __builtin_alloca(1024);
}

static void on_timer(struct loop_timer *t)
{
    (void)t;
    crash();
}

static void on_defer(struct loop_defer *d)
{
    (void)d;
    crash();
}

static void on_fd(struct loop_fd *f, int events)
{
    (void)f;
    (void)events;
    crash();
}

static void job_crash(struct worker_job *job)
{
    (void)job;
    crash();
}

static void job_nothing(struct worker_job *job)
{
    (void)job;
}

static void start_work(struct loop *loop, enum way way)
{
    static struct loop_timer shared, timer;
    static struct loop_defer defer;
    static struct loop_fd writable;
    static struct worker_job job;
    int pipe_fds[2];

    loop_timer_init(&shared, loop, "shared", on_timer);
    SUBJECT_SCOPE(subject_of("pod"));
    loop_timer_init(&timer, loop, "timer", on_timer);
    loop_defer_init(&defer, loop, "defer", on_defer);
    loop_fd_init(&writable, loop, "fd", on_fd);
    if (way == AT_ONCE || (way == IN_CHILD && fork() == 0))
        crash();
    if (way == IN_TIMER || way == IN_SHARED_TIMER)
        loop_timer_start(way == IN_TIMER ? &timer : &shared, 0);
    if (way == IN_DEFER)
        loop_defer_start(&defer);
    if (way == IN_FD && pipe2(pipe_fds, O_CLOEXEC) == 0)
        (void)loop_fd_start(&writable, pipe_fds[1], LOOP_WRITE);
    if (way == ON_THREAD || way == AFTER_THREAD)
        worker_submit(loop, WORKER_DISK, &job, way == ON_THREAD ? job_crash : job_nothing, job_crash);
    if (way == IN_CHILD && wait(NULL) > 0)
        (void)raise(SIGKILL);
}

/* Runs a program that opens the log and crashes. Returns the signal that ended it, or else the number of crashes of
 * "pod" that it has read, negated. A block counts as 21. */
static int run_program(const char *path, enum way way, void (*how)(void))
{
    const pid_t pid = fork();
    struct crash_log log;
    struct loop *loop;
    int status, count = 0;

    assert_true(pid >= 0);
    if (pid > 0) {
        assert_int_equal(waitpid(pid, &status, 0), pid);
        return WIFSIGNALED(status) ? WTERMSIG(status) : -WEXITSTATUS(status);
    }
    (void)signal(SIGSEGV, SIG_DFL); /* instead of cmocka's handler */
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    (void)setrlimit(RLIMIT_STACK, &(struct rlimit){ 1 << 20, 1 << 20 });
    if (crash_log_open(path, &log, NULL) < 0 || loop_new(&loop, NULL) < 0)
        _exit(100);
    for (size_t i = 0; i < log.len; i++)
        count += log.items[i].subject == subject_of("pod") ? 1 : 10;
    count += 20 * (int)crash_log_count(&log, subject_of("pod")).blocks;
    if (!how)
        _exit(count);
    crash = how;
    start_work(loop, way);
    loop_run(loop);
    _exit(101);
}

static int count_crashes(const char *path)
{
    return -run_program(path, AT_ONCE, NULL);
}

FACT(a_crash_is_attributed_to_the_subject_that_started_the_work)
{
    const char *path = fact_path("crashes");
    int count = 0;

    assert_int_equal(count_crashes(path), 0);
    for (enum way way = AT_ONCE; way <= AFTER_THREAD; way++) {
        assert_int_equal(run_program(path, way, abort), SIGABRT);
        assert_int_equal(run_program(path, way, write_to_protected_page), SIGSEGV);
        assert_int_equal(run_program(path, way, overflow_stack), SIGSEGV);
        assert_int_equal(count_crashes(path), count += 3);
    }
}

FACT(shared_work_and_child_processes_have_no_subject)
{
    const char *path = fact_path("crashes");

    assert_int_equal(run_program(path, IN_SHARED_TIMER, abort), SIGABRT);
    assert_int_equal(run_program(path, IN_CHILD, abort), SIGKILL);
    assert_int_equal(count_crashes(path), 0);
}

FACT(other_versions_and_torn_lines_do_not_count)
{
    const char *path = fact_path("crashes");
    FILE *file = fopen(path, "we");

    assert_non_null(file);
    (void)fprintf(file, "\n%020llu 0.0.1\n1234", (unsigned long long)subject_of("pod"));
    assert_int_equal(fclose(file), 0);
    assert_int_equal(run_program(path, AT_ONCE, abort), SIGABRT);
    assert_int_equal(count_crashes(path), 1);
}

static void be_aborted_by_another_process(void)
{
    if (fork() == 0)
        _exit(kill(getppid(), SIGABRT));
    (void)pause();
}

FACT(a_signal_from_a_watchdog_is_not_the_fault_of_the_subject)
{
    const char *path = fact_path("crashes");

    assert_int_equal(run_program(path, IN_TIMER, be_aborted_by_another_process), SIGABRT);
    assert_int_equal(count_crashes(path), 0);
}

static void record_block(void)
{
    _exit(-crash_log_add_block(subject_current(), NULL));
}

FACT(a_subject_gets_at_most_two_blocks_beside_its_crashes)
{
    const char *path = fact_path("crashes");

    assert_int_equal(run_program(path, AT_ONCE, record_block), 0);
    assert_int_equal(run_program(path, AT_ONCE, abort), SIGABRT);
    assert_int_equal(run_program(path, AT_ONCE, record_block), 0);
    assert_int_equal(run_program(path, AT_ONCE, record_block), -EALREADY);
    assert_int_equal(count_crashes(path), 1 + 2 * 21);
    assert_int_equal(run_program(fact_path("absent/crashes"), AT_ONCE, record_block), -ENOENT);
}
