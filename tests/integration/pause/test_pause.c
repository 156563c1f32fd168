/* SPDX-License-Identifier: Apache-2.0 */
/* test_pause.c - oarsman-pause stays without any capability, or does not start. */
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "base/file.h"
#include "fact.h"

static struct buf output, status;

static void setup_all(void)
{
    if (geteuid() != 0)
        SKIP_PROGRAM("needs root");
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0), 0);
}

static void setup(void)
{
    output = status = (struct buf)BUF_TEXT;
    assert_int_equal(path_mkdirs(fact_path("ns"), 0755, NULL), 0);
}

static void teardown(void)
{
    buf_done(&output);
    buf_done(&status);
}

ALL_FACTS(setup_all, NULL);
EACH_FACT(setup, teardown);

static void kill_and_reap(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* Returns the exit code. If a process stays, this reads its /proc/PID/status and ends it. */
static int run_pause(const char *user, bool has_setpcap)
{
    const char *dir = fact_folder(), *path = fact_file("output", "");
    const pid_t child = fork();
    int64_t pid;
    int code;

    assert_true(child >= 0);
    if (child == 0) {
        const int fd = open(path, O_WRONLY | O_CLOEXEC);

        if (dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0 &&
            (has_setpcap || prctl(PR_CAPBSET_DROP, CAP_SETPCAP, 0, 0, 0) == 0))
            (void)execl(OARSMAN_PAUSE_PATH, "oarsman-pause", dir, "-", "-", "-", user, NULL);
        _exit(127);
    }
    assert_int_equal(waitpid(child, &code, 0), child);
    assert_int_equal(file_read(AT_FDCWD, path, &output, NULL), 0);
    if (str_to_i64(buf_str(&output), 2, INT32_MAX, &pid) == 0) {
        AUTO(free) char *status_path = xasprintf("/proc/%d/status", (int)pid);

        (void)file_read(AT_FDCWD, status_path, &status, NULL);
        kill_and_reap((pid_t)pid);
    }
    return WIFEXITED(code) ? WEXITSTATUS(code) : -1;
}

static void assert_no_capabilities(void)
{
    static const char none[] = "CapInh:\t0000000000000000\nCapPrm:\t0000000000000000\nCapEff:\t0000000000000000\n"
                               "CapBnd:\t0000000000000000\nCapAmb:\t0000000000000000\n";

    if (!strstr(buf_str(&status), none))
        fail_msg("%s\n%s", buf_str(&output), buf_str(&status));
}

FACT(the_process_has_no_capability)
{
    assert_int_equal(run_pause("-", true), 0);
    assert_no_capabilities();
}

FACT(the_process_has_no_capability_in_a_user_namespace)
{
    const pid_t holder = fork();
    int code;

    assert_true(holder >= 0);
    if (holder == 0)
        _exit(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) < 0 || unshare(CLONE_NEWUSER) < 0 || raise(SIGSTOP) != 0);
    assert_int_equal(waitpid(holder, &code, WUNTRACED), holder);
    assert_true(WIFSTOPPED(code));
    AUTO(free) char *uids = xasprintf("/proc/%d/uid_map", (int)holder);
    AUTO(free) char *gids = xasprintf("/proc/%d/gid_map", (int)holder);
    AUTO(free) char *ns = xasprintf("/proc/%d/ns/user", (int)holder);
    assert_int_equal(file_write_value(AT_FDCWD, uids, "0 65536 65536", NULL), 0);
    assert_int_equal(file_write_value(AT_FDCWD, gids, "0 65536 65536", NULL), 0);
    assert_int_equal(symlink(ns, fact_path("ns/user")), 0);
    code = run_pause("user", true);
    kill_and_reap(holder);
    assert_no_capabilities();
    assert_int_equal(code, 0);
}

FACT(the_start_fails_if_the_bounding_set_cannot_be_dropped)
{
    assert_int_equal(run_pause("-", false), 1);
    assert_string_equal(buf_str(&output), "drop the bounding set: Operation not permitted\n");
}
