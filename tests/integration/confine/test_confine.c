/* SPDX-License-Identifier: Apache-2.0 */
/* What a process can still do with each part of a profile. Each case runs in a child, which prints what went wrong. */
#include <fcntl.h>
#include <linux/capability.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/capabilities.h"
#include "base/confine.h"
#include "fact.h"

enum { NOBODY = 65534 };

#define EXPECT(condition)         expect(condition, #condition)
#define EXPECT_ERROR(call, error) expect((call) < 0 && errno == (error), #call " fails with " #error)

static pid_t test_pid;

static void expect(bool holds, const char *text)
{
    if (holds)
        return;
    (void)fprintf(stderr, "not true: %s (errno %d)\n", text, errno);
    _exit(1);
}

static void run_confined_below(const char *root, const struct confine_profile *profile, void (*body)(void))
{
    int status = -1;

    test_pid = getpid();
    const pid_t pid = fork();
    if (pid == 0) {
        struct err err = ERR_INIT;

        EXPECT(chdir(fact_folder()) == 0);
        EXPECT(chroot(root) == 0);
        EXPECT(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0);
        const int r = confine_self(profile, &err);
        expect(r == 0, err.msg);
        body();
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void run_confined(const struct confine_profile *profile, void (*body)(void))
{
    run_confined_below("/", profile, body);
}

static void set_up(void)
{
    if (geteuid() != 0)
        SKIP_PROGRAM("needs root");
    (void)fact_file("etc/visible", "text");
    (void)fact_file("etc/hidden", "text");
    assert_int_equal(chmod(fact_path("etc/visible"), 0600), 0);
    assert_int_equal(chmod(fact_path("etc"), 0700), 0);
    assert_int_equal(symlink("etc/visible", fact_path("link")), 0);
    assert_int_equal(symlink("loop", fact_path("loop")), 0);
    (void)umask(077);
}
ALL_FACTS(set_up, NULL);

static void try_everything(void)
{
    EXPECT_ERROR(open("/", O_RDONLY), ENOSYS);
    EXPECT_ERROR(socket(AF_INET, SOCK_STREAM, 0), ENOSYS);
    EXPECT_ERROR(fork(), ENOSYS);
    EXPECT_ERROR(execl("/bin/false", "false", (char *)NULL), ENOSYS);
    EXPECT_ERROR(kill(test_pid, 0), ENOSYS);
    EXPECT_ERROR(syscall(SYS_tgkill, test_pid, test_pid, 0), ENOSYS);
    EXPECT(syscall(SYS_tgkill, getpid(), getpid(), 0) == 0);
}

FACT(the_zeroed_profile_allows_no_file_socket_process_or_signal)
{
    run_confined(&(struct confine_profile){ .calls = NULL }, try_everything);
}

static void check_identity(void)
{
    uint64_t permitted = UINT64_MAX;
    int death_signal = 0;

    EXPECT(getuid() == NOBODY && getgid() == NOBODY && getgroups(0, NULL) == 0);
    EXPECT(capabilities_get_permitted(&permitted) == 0 && permitted == CONFINE_CAPABILITY(CAP_KILL));
    EXPECT(prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN, 0, 0, 0) == 0);
    EXPECT(prctl(PR_GET_DUMPABLE, 0, 0, 0, 0) == 0);
    EXPECT(prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1);
    EXPECT(prctl(PR_GET_PDEATHSIG, &death_signal, 0, 0, 0) == 0 && death_signal == SIGKILL);
}

FACT(the_user_changes_and_the_named_capability_and_the_death_signal_stay)
{
    const struct confine_profile profile = {
        .capabilities = CONFINE_CAPABILITY(CAP_KILL),
        .calls = "getuid getuid32 getgid getgid32 getgroups getgroups32 capget prctl no_such_call",
    };

    run_confined(&profile, check_identity);
}

static void check_paths(void)
{
    char text[8];

    EXPECT(read(open(fact_path("etc/visible"), O_RDONLY), text, sizeof(text)) == 4);
    EXPECT(read(open(fact_path("link"), O_RDONLY), text, sizeof(text)) == 4);
    EXPECT(open(fact_path("etc/visible"), O_WRONLY) < 0);
    EXPECT_ERROR(open(fact_path("etc/hidden"), O_RDONLY), ENOENT);
    EXPECT_ERROR(open("/new", O_WRONLY | O_CREAT, 0600), EROFS);
    EXPECT_ERROR(open("/../proc", O_RDONLY), ENOENT);
}

FACT(the_empty_root_has_only_the_named_paths_read_only)
{
    const char *const paths[] = {
        fact_path("etc/visible"), fact_path("link"), fact_path("missing"), fact_path("loop"), fact_path("etc"), NULL,
    };

    run_confined(&(struct confine_profile){ .paths = paths, .calls = "openat" }, check_paths);
}

static void check_no_paths(void)
{
    EXPECT_ERROR(open("/../etc", O_RDONLY), ENOENT);
    EXPECT_ERROR(open("../etc", O_RDONLY), ENOENT);
    EXPECT_ERROR(open("/new", O_WRONLY | O_CREAT, 0600), EROFS);
}

/* pivot_root() fails in a chroot, as it does on a machine that runs from its initramfs. */
FACT(a_root_without_paths_works_where_pivot_root_does_not)
{
    const struct confine_profile profile = { .calls = "openat" };

    run_confined(&profile, check_no_paths);
    run_confined_below(fact_folder(), &profile, check_no_paths);
}

static void check_cwd_is_root(void)
{
    EXPECT(open("/../etc/hidden", O_WRONLY) >= 0);
}

FACT(the_working_directory_becomes_the_root)
{
    struct confine_profile profile = { .keeps_user = true, .root = CONFINE_ROOT_CWD, .calls = "openat" };

    run_confined(&profile, check_cwd_is_root);
    profile.root = CONFINE_ROOT_CWD_CHROOT;
    run_confined(&profile, check_cwd_is_root);
}

static void check_fds(void)
{
    for (int fd = 20; fd < 25; fd++)
        EXPECT((close(fd) == 0) == (fd == 21 || fd == 23));
}

FACT(only_the_named_descriptors_stay_open)
{
    const int fds[] = { 23, -1, 21 };

    for (int fd = 20; fd < 25; fd++)
        assert_int_equal(dup2(STDERR_FILENO, fd), fd);
    run_confined(&(struct confine_profile){ .fds = fds, .fds_len = ARRAY_LEN(fds) }, check_fds);
}

/* The descriptor is invalid, so an allowed call fails with EBADF. */
static void check_rules(void)
{
    EXPECT_ERROR(syscall(SYS_flock, 1000L, 5L), EBADF);
    EXPECT_ERROR(syscall(SYS_flock, 1000L, 6L), EBADF);
    EXPECT_ERROR(syscall(SYS_flock, 1000L, 1L), ENOSYS);
    if (sizeof(long) == sizeof(uint64_t))
        EXPECT_ERROR(syscall(SYS_flock, 1000L, (long)(INT64_C(1) << 32 | 5)), ENOSYS);
    EXPECT_ERROR(send(1000, "", 0, MSG_NOSIGNAL), EBADF);
    EXPECT_ERROR(send(1000, "", 0, MSG_NOSIGNAL | MSG_MORE), ENOSYS);
}

FACT(a_rule_allows_a_call_only_with_its_argument)
{
    const struct confine_rule rules[] = {
        CONFINE_IF_EQUAL("flock", 1, 5),
        CONFINE_IF_SET("flock", 1, 6),
        CONFINE_IF_CLEAR("sendto", 3, MSG_MORE),
    };

    run_confined(&(struct confine_profile){ .rules = rules, .rules_len = ARRAY_LEN(rules) }, check_rules);
}

static void *do_nothing(void *user)
{
    return user;
}

static void check_threads_and_sockets(void)
{
    pthread_t thread;

    EXPECT(pthread_create(&thread, NULL, do_nothing, NULL) == 0);
    EXPECT(pthread_join(thread, NULL) == 0);
    EXPECT_ERROR(fork(), ENOSYS);
    EXPECT(socket(AF_INET, SOCK_STREAM, 0) >= 0);
    EXPECT_ERROR(socket(AF_UNIX, SOCK_STREAM, 0), ENOSYS);
}

FACT(threads_allow_no_processes_and_ip_sockets_no_other_sockets)
{
    const struct confine_profile profile = {
        .new_namespaces = CLONE_NEWNET,
        .has_threads = true,
        .has_ip_sockets = true,
    };

    run_confined(&profile, check_threads_and_sockets);
}
