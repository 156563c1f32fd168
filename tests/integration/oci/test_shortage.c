/* SPDX-License-Identifier: Apache-2.0 */
/* A shortage of disk space or descriptors changes no container's result, and loses no signal. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/utsname.h>

#include "base/clock.h"
#include "base/file.h"
#include "fact.h"
#include "world.h"

enum { WAIT_MS = 20000, SHORTAGE_MS = 300 };

static struct world w;
static struct rlimit descriptors;

static void setup(void)
{
    world_need();
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &descriptors), 0);
    world_begin(&w, "shortage");
}

static void teardown(void)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &descriptors), 0);
    world_done(&w);
}
EACH_FACT(setup, teardown);

static bool uses_conmon(void)
{
    return getenv("OARSMAN_TEST_RUNTIME");
}

static void run_loop_for(int64_t ms)
{
    for (const int64_t end_ms = clock_boot_ms() + ms; clock_boot_ms() < end_ms;)
        (void)loop_once(w.loop, 10);
}

/* The container runs the script when it gets SIGTERM. */
static struct answer start_waiting(const char *script)
{
    AUTO(free) char *text = xasprintf("trap '%s' TERM; echo ready; while :; do sleep 0.05; done", script);
    struct rt_container_config c = world_shell(&w, "c", text);
    struct answer a = world_create(&w, &c);

    assert_int_equal(a.code, 0);
    assert_int_equal(world_start(&w, a.id).code, 0);
    assert_true(world_log_holds(&w, a.log_path, "ready"));
    return world_status(&w, a.id);
}

static int open_supervisor(const char *id)
{
    AUTO(free) char *path = xasprintf("%s/containers/%s/conmon.pid", w.run_dir, id);
    AUTO(free) char *text = world_read(path);
    int64_t pid = 0;

    assert_int_equal(str_to_i64(text, 1, INT32_MAX, &pid), 0);
    return (int)syscall(SYS_pidfd_open, (pid_t)pid, 0);
}

/* The loop does not run meanwhile. */
static void end_container_and_supervisor(const struct answer *a)
{
    AUTO(close) int supervisor = open_supervisor(a->id);

    assert_int_equal(kill((pid_t)a->pid, SIGTERM), 0);
    assert_int_equal(poll(&(struct pollfd){ .fd = supervisor, .events = POLLIN }, 1, WAIT_MS), 1);
}

static void take_descriptors(void)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, descriptors.rlim_max }), 0);
}

static void return_descriptors(void)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &descriptors), 0);
}

static void assert_exits_with(const char *id, int exit_code)
{
    const struct answer a = world_wait_exit(&w, id);

    assert_int_equal(a.exit_code, exit_code);
    assert_string_equal(a.end_reason, "Error");
}

FACT(an_exit_file_that_cannot_be_opened_is_read_later)
{
    const struct answer a = start_waiting("exit 7");

    end_container_and_supervisor(&a);
    take_descriptors();
    run_loop_for(SHORTAGE_MS);
    return_descriptors();
    assert_exits_with(a.id, 7);
}

static void stop_without_descriptors(const char *id, int64_t grace_ms)
{
    struct answer stop;
    const struct rt_call call = world_call(&stop, world_on_nothing);

    take_descriptors();
    (void)w.rt->containers->ops->stop(w.rt->containers, id, grace_ms, &call);
    run_loop_for(SHORTAGE_MS);
    return_descriptors();
    world_wait(&w, &stop);
    assert_int_equal(stop.code, 0);
}

FACT(a_stop_signal_that_could_not_be_sent_is_retried)
{
    const struct answer a = start_waiting("exit 7");

    stop_without_descriptors(a.id, 10 * WAIT_MS);
    assert_exits_with(a.id, 7);
}

FACT(a_kill_that_could_not_be_sent_is_retried)
{
    const struct answer a = start_waiting("exit 7");

    stop_without_descriptors(a.id, 0);
    assert_exits_with(a.id, 128 + SIGKILL);
}

/* Only the test's own mounts are resized. */
static void resize_tmpfs(const char *path, const char *options)
{
    assert_int_equal(mount(NULL, path, NULL, MS_REMOUNT, options), 0);
}

/* Replaces the run directory, which may be a part of the machine's /run, with a tmpfs of its own. */
static void use_own_run_dir(void)
{
    struct rt_sandbox_config pod = world_pod(&w, "own");

    world_remove_all(&w);
    world_close(&w);
    assert_int_equal(mount("test", w.run_dir, "tmpfs", 0, "size=8m,nr_inodes=500,mode=711"), 0);
    assert_int_equal(mount(NULL, w.run_dir, NULL, MS_SHARED, NULL), 0);
    world_open(&w);
    (void)snprintf(w.pod_id, sizeof(w.pod_id), "%s", world_make_pod(&w, &pod).id);
}

static void drop_own_run_dir(void)
{
    world_remove_all(&w);
    world_close(&w);
    assert_int_equal(umount2(w.run_dir, MNT_DETACH), 0);
    world_open(&w);
}

/* Uses up the blocks or the inodes of a small tmpfs. */
static void fill(const char *dir, bool inodes)
{
    static const char block[4096];

    for (int i = 0; i < 5000; i++) {
        AUTO(free) char *path = xasprintf("%s/filler%d", dir, inodes ? i : 0);
        AUTO(close) int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

        if (fd < 0 || (!inodes && write(fd, block, sizeof(block)) < 0)) {
            assert_int_equal(errno, ENOSPC);
            return;
        }
    }
    fail_msg("%s does not become full", dir);
}

static bool kernel_keeps_exit_codes(void)
{
    struct utsname u;

    return uname(&u) == 0 && strverscmp(u.release, "6.15") >= 0;
}

static void exit_while_full(bool inodes)
{
    if (uses_conmon() && !kernel_keeps_exit_codes())
        SKIP("with conmon, the exit code needs Linux 6.15");
    use_own_run_dir();
    const struct answer a = start_waiting("exit 7");
    fill(w.run_dir, inodes);
    end_container_and_supervisor(&a);
    const struct answer end = world_wait_exit(&w, a.id);
    resize_tmpfs(w.run_dir, "size=16m,nr_inodes=1000");
    drop_own_run_dir();
    assert_int_equal(end.exit_code, 7);
}

FACT(an_exit_code_survives_a_run_directory_without_blocks)
{
    exit_while_full(false);
}

FACT(an_exit_code_survives_a_run_directory_without_inodes)
{
    exit_while_full(true);
}

FACT(lost_output_is_reported_once)
{
    size_t reports = 0;

    if (uses_conmon())
        SKIP("only oarsman-run does this");
    assert_int_equal(path_mkdirs(w.log_dir, 0755, NULL), 0);
    assert_int_equal(mount("test", w.log_dir, "tmpfs", 0, "size=64k"), 0);
    const struct answer a = start_waiting("i=0; while [ $i -lt 2000 ]; do echo line $((i += 1)); done; exit 7");
    fill(w.log_dir, false);
    end_container_and_supervisor(&a);
    const struct answer end = world_wait_exit(&w, a.id);
    run_loop_for(SHORTAGE_MS);
    assert_int_equal(umount2(w.log_dir, MNT_DETACH), 0);
    for (size_t i = 0; i < w.events_len; i++)
        reports += w.events[i].kind == RT_EVENT_LOG_ERROR && str_eq(w.events[i].container_id, a.id);
    assert_int_equal(end.exit_code, 7);
    assert_int_equal(reports, 1);
}

static void on_exec_started(void *user, const struct err *err, const void *result)
{
    const struct rt_streams *streams = result;

    assert_null(err);
    *(int *)user = streams->stdout_fd;
}

/* runc relays the streams, so only the process list shows whether the command is gone. */
FACT(the_command_of_an_exec_ends_with_the_runtime)
{
    static const char *const argv[] = { "sh", "-c", "trap '' TERM; echo; exec sleep 1000" };
    AUTO(close) int out = -1;
    char byte;

    if (uses_conmon()) {
        world_close(&w);
        w.runtime = "runc";
        world_open(&w);
    }
    const struct answer a = start_waiting("exit 7");
    const struct rt_exec_request request = { .container_id = a.id,
                                             .command = { argv, ARRAY_LEN(argv) },
                                             .stdout_open = true };
    (void)w.rt->containers->ops->exec(w.rt->containers, &request,
                                      &(struct rt_call){ .done = on_exec_started, .user = &out });
    while (out < 0)
        (void)loop_once(w.loop, 10);
    assert_int_equal(poll(&(struct pollfd){ .fd = out, .events = POLLIN }, 1, WAIT_MS), 1);
    assert_int_equal(read(out, &byte, 1), 1);
    world_close(&w);
    world_open(&w);
    const struct rt_strings list = { COMMAND("sh", "-c", "while ps | grep -q 'slee[p] 1000'; do sleep 0.05; done") };
    struct answer gone;
    const struct rt_call call = world_call(&gone, world_on_nothing);
    (void)w.rt->containers->ops->exec_sync(w.rt->containers, a.id, &list, &call);
    world_wait(&w, &gone);
    assert_int_equal(gone.code, 0);
}
