/* SPDX-License-Identifier: Apache-2.0 */
/* What a supervisor can still do once it is confined. It is built with taken_over.c, so its container commands it. */
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/sanitizer.h"
#include "fact.h"
#include "world.h"

enum { OTHER_USER = 1000 };

static struct world w;

static void setup(void)
{
    world_need();
    assert_int_equal(setenv("OARSMAN_RUN", TAKEN_OVER_PATH, 1), 0);
    world_begin(&w, "supervisor");
}

static void teardown(void)
{
    world_done(&w);
}
EACH_FACT(setup, teardown);

static void require_filter(void)
{
    if (SANITIZED)
        SKIP("a build with sanitizers has no seccomp filter");
}

static struct answer start_and_await(const struct rt_container_config *config, const char *output)
{
    const struct answer a = world_create(&w, config);

    assert_int_equal(a.code, 0);
    assert_int_equal(world_start(&w, a.id).code, 0);
    assert_true(world_log_holds(&w, a.log_path, output));
    return a;
}

static pid_t supervisor_of(const char *id)
{
    AUTO(free) char *path = xasprintf("%s/containers/%s/conmon.pid", w.run_dir, id);
    AUTO(free) char *text = world_read(path);
    int64_t pid = 0;

    assert_int_equal(str_to_i64(text, 2, INT32_MAX, &pid), 0);
    return (pid_t)pid;
}

FACT(a_supervisor_that_is_taken_over_reaches_no_file_process_or_socket)
{
    require_filter();
    AUTO(free) char *key = xasprintf("%s/key", w.volumes_dir);
    AUTO(free) char *script = xasprintf("echo escape %s %d", w.volumes_dir, (int)getpid());
    const struct rt_container_config config = world_shell(&w, "c", script);

    assert_int_equal(file_write_atomic(AT_FDCWD, key, "secret", 6, 0600, 0, NULL), 0);
    AUTO(free) char *output = world_output(&w, &config);
    assert_string_equal(output, "all attempts have ended\n");
}

/* The descriptor of a cgroup would move any process into the container's cgroup, where it can be killed. */
static int check_descriptor(int dir_fd, const char *name, void *user)
{
    static const char *const allowed[] = { "/dev/null", "pipe:", "socket:", "anon_inode:[pidfd]", "pidfd:" };
    static const char *const files[] = { "/0.log", "/ctl", "/exit.reserved", "/memory.oom_control", "/memory.events" };
    char target[512] = "";

    (void)user;
    assert_true(readlinkat(dir_fd, name, target, sizeof(target) - 1) > 0);
    for (size_t i = 0; i < ARRAY_LEN(allowed); i++) {
        if (str_has_prefix(target, allowed[i]))
            return 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (str_has_suffix(target, files[i]))
            return 0;
    }
    fail_msg("the supervisor has %s open", target);
    return 0;
}

FACT(a_supervisor_keeps_three_capabilities_and_only_its_own_descriptors)
{
    const struct rt_container_config config = world_shell(&w, "c", "echo ready; sleep 1000");
    const pid_t pid = supervisor_of(start_and_await(&config, "ready").id);
    AUTO(free) char *status_path = xasprintf("/proc/%d/status", (int)pid);
    AUTO(free) char *fds_path = xasprintf("/proc/%d/fd", (int)pid);
    AUTO(free) char *status = world_read(status_path);

    assert_non_null(strstr(status, "CapPrm:\t0000000000001022\n"));
    assert_non_null(strstr(status, "CapBnd:\t0000000000001022\n"));
    assert_non_null(strstr(status, "NoNewPrivs:\t1\n"));
    assert_int_equal(path_each(fds_path, check_descriptor, NULL, NULL), 0);
}

FACT(false_reports_end_the_container_and_its_removal_leaves_nothing)
{
    const struct rt_container_config config = world_shell(&w, "c", "echo lie; sleep 1000");
    const struct answer end = world_run(&w, &config);
    size_t log_errors = 0;

    assert_string_equal(end.end_reason, "StartError");
    for (size_t i = 0; i < w.events_len; i++)
        log_errors += w.events[i].kind == RT_EVENT_LOG_ERROR;
    assert_int_equal(log_errors, 1);
    assert_int_equal(world_remove(&w, end.id).code, 0); /* world_done() looks for the container and the supervisor. */
}

FACT(a_container_ends_if_its_supervisor_cannot_be_confined)
{
    const struct rt_container_config config = world_shell(&w, "unconfinable", "echo output; sleep 1000");
    const struct answer a = world_create(&w, &config);

    assert_int_equal(a.code, 0);
    (void)world_start(&w, a.id); /* The start may come first. */
    const struct answer end = world_wait_exit(&w, a.id);
    AUTO(free) char *log = world_read(a.log_path);
    assert_string_equal(end.end_reason, "StartError");
    assert_string_equal(log, "");
}

FACT(a_signal_to_the_supervisor_reaches_a_container_of_another_user)
{
    struct rt_container_config config =
        world_shell(&w, "c", "trap 'exit 7' TERM; echo ready; while :; do sleep 0.05; done");

    config.security.username = "alice";
    const struct answer a = start_and_await(&config, "ready");
    assert_int_equal(kill(supervisor_of(a.id), SIGTERM), 0);
    assert_int_equal(world_wait_exit(&w, a.id).exit_code, 7);
}

FACT(a_log_is_reopened_below_a_directory_of_another_user)
{
    const struct rt_container_config config = world_shell(&w, "c", "while :; do echo line; sleep 0.02; done");
    const struct answer a = start_and_await(&config, "line");
    struct answer reopened;
    const struct rt_call call = world_call(&reopened, world_on_nothing);

    assert_int_equal(chown(w.log_dir, OTHER_USER, OTHER_USER), 0);
    assert_int_equal(chmod(w.log_dir, 0700), 0);
    assert_int_equal(unlink(a.log_path), 0);
    (void)w.rt->containers->ops->reopen_log(w.rt->containers, a.id, &call);
    world_wait(&w, &reopened);
    assert_true(world_log_holds(&w, a.log_path, "line"));
}
