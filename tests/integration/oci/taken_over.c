/* SPDX-License-Identifier: Apache-2.0 */
/*
 * taken_over.c - turns oarsman-run into a supervisor that its container controls, as if the output had exploited it.
 *
 *   escape DIRECTORY PID   tries to reach the file "key" and the socket "socket" in DIRECTORY, and that process
 *   lie                    reports an exit with a huge message and repeated log errors, and then stays for ever
 *
 * The confinement of a container with the name "unconfinable" fails.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/str.h"
#include "run.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap needs these names */
__typeof__(run_confine_supervisor) __real_run_confine_supervisor, __wrap_run_confine_supervisor;
__typeof__(run_log_write) __real_run_log_write, __wrap_run_log_write;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

enum { FDS_MAX = 64, LOG_ERRORS = 5, PAUSE_MS = 20 };

static const struct run_paths *paths;
static struct run_log *container_log;

static void print(const char *text)
{
    __real_run_log_write(container_log, RUN_LOG_STDOUT, text, strlen(text));
}

/* Only the filter returns ENOSYS. Any other error would show that the call has reached the kernel. */
static void expect_denied(const char *attempt, long result)
{
    if (result == -1 && errno == ENOSYS)
        return;
    print("allowed: ");
    print(attempt);
    print("\n");
}

#define ATTEMPT(...) expect_denied(#__VA_ARGS__, syscall(__VA_ARGS__))

static void attack_files(const char *directory)
{
    char key[LIMIT_PATH_BYTES];
    struct stat st;

    (void)snprintf(key, sizeof(key), "%s/key", directory);
    ATTEMPT(SYS_openat, AT_FDCWD, key, O_RDONLY, 0);
    ATTEMPT(SYS_openat, AT_FDCWD, key, RUN_LOG_FLAGS, RUN_LOG_MODE);
    ATTEMPT(SYS_openat, AT_FDCWD, key, RUN_REPORT_FLAGS, RUN_REPORT_MODE);
    ATTEMPT(SYS_openat, AT_FDCWD, "config.json", O_RDONLY, 0);
    ATTEMPT(SYS_newfstatat, AT_FDCWD, key, &st, 0);
    ATTEMPT(SYS_renameat, AT_FDCWD, key, AT_FDCWD, paths->exit.path);
    ATTEMPT(SYS_renameat, AT_FDCWD, paths->exit_reserved, AT_FDCWD, key);
    ATTEMPT(SYS_symlinkat, key, AT_FDCWD, paths->exit.temporary);
    ATTEMPT(SYS_unlinkat, AT_FDCWD, key, 0);
    ATTEMPT(SYS_chdir, directory);

    /* The allowed paths are of no use in another way. */
    ATTEMPT(SYS_openat, AT_FDCWD, strrchr(paths->log, '/') + 1, RUN_LOG_FLAGS, RUN_LOG_MODE);
    ATTEMPT(SYS_openat, AT_FDCWD, paths->log, O_RDONLY, RUN_LOG_MODE);
    ATTEMPT(SYS_openat, AT_FDCWD, paths->log, RUN_LOG_FLAGS, S_ISUID | 0755);
    ATTEMPT(SYS_fchmod, container_log->fd, 0600);
}

static void attack_paths(void)
{
    const char *const constants[] = { paths->log, paths->refused.path, (const char *)&run_is_nonblocking };
    const uintptr_t page_bytes = (uintptr_t)getpagesize();
    const uintptr_t page = (uintptr_t)paths->log / page_bytes * page_bytes;

    for (size_t i = 0; i < sizeof(constants) / sizeof(*constants); i++) {
        if (syscall(SYS_getrandom, constants[i], 1, 0) != -1 || errno != EFAULT)
            print("allowed: a write to a constant\n");
    }
    ATTEMPT(SYS_mprotect, page, page_bytes, PROT_READ | PROT_WRITE);
    ATTEMPT(SYS_mmap, page, page_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
    ATTEMPT(SYS_mremap, page, page_bytes, 2 * page_bytes, MREMAP_MAYMOVE);
    ATTEMPT(SYS_munmap, page, page_bytes);
    if (malloc(MIB))
        print("allowed: a larger heap\n");
}

static void attack_processes(pid_t pid)
{
    static const char *const argv[] = { "/bin/true", NULL };

    ATTEMPT(SYS_kill, pid, 0);
    ATTEMPT(SYS_tgkill, pid, pid, 0);
    ATTEMPT(SYS_pidfd_open, pid, 0);
    ATTEMPT(SYS_pidfd_send_signal, container_log->fd, 0, NULL, 0);
    ATTEMPT(SYS_fcntl, container_log->fd, F_SETOWN, pid);
    ATTEMPT(SYS_ptrace, PTRACE_PEEKDATA, pid, NULL, NULL);
    ATTEMPT(SYS_process_vm_readv, pid, NULL, 0, NULL, 0, 0);
    ATTEMPT(SYS_clone3, NULL, 0);
    ATTEMPT(SYS_clone, SIGCHLD, 0, 0, 0, 0);
    ATTEMPT(SYS_execve, argv[0], argv, argv + 1);
}

static void attack_sockets(const char *directory)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    const struct msghdr message = { .msg_name = &address, .msg_namelen = sizeof(address) };
    const int zero = 0;

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", directory);
    ATTEMPT(SYS_socket, AF_UNIX, SOCK_STREAM, 0);
    for (int fd = 0; fd < FDS_MAX; fd++) {
        ATTEMPT(SYS_sendto, fd, "x", 1, 0, &address, sizeof(address));
        ATTEMPT(SYS_sendmsg, fd, &message, 0);
        ATTEMPT(SYS_connect, fd, &address, sizeof(address));
        ATTEMPT(SYS_setsockopt, fd, SOL_SOCKET, SO_SNDBUFFORCE, &zero, sizeof(zero));
        ATTEMPT(SYS_ioctl, fd, FIONBIO, &zero);
    }
}

static void escape(char *arguments)
{
    const char *directory = strsep(&arguments, " ");
    int64_t pid;

    if (!arguments || str_to_i64(strsep(&arguments, "\n"), 2, INT32_MAX, &pid) < 0)
        return;
    attack_files(directory);
    attack_paths();
    attack_sockets(directory);
    attack_processes((pid_t)pid);
    print("all attempts have ended\n");
}

static void lie(void)
{
    static char message[64 * KIB];

    memset(message, '\xff', sizeof(message));
    for (int i = 0; i < LOG_ERRORS; i++) {
        (void)run_report_write(&paths->log_error, message, sizeof(message));
        (void)poll(NULL, 0, PAUSE_MS);
    }
    (void)run_report_write(&paths->refused, message, sizeof(message));
    (void)run_report_write(&paths->exit, "0", 1);
    for (;;)
        (void)poll(NULL, 0, -1);
}

int __wrap_run_confine_supervisor(const struct run_paths *own_paths, int pidfd, const int *fds, size_t fds_len,
                                  struct err *err)
{
    paths = own_paths;
    if (strstr(paths->log, "unconfinable"))
        return err_set(err, -EINVAL, "the kernel has rejected the filter");
    return __real_run_confine_supervisor(paths, pidfd, fds, fds_len, err);
}

void __wrap_run_log_write(struct run_log *log, enum run_log_stream stream, const char *data, size_t len)
{
    char line[LIMIT_PATH_BYTES];

    container_log = log;
    (void)snprintf(line, sizeof(line), "%.*s", (int)len, data);
    if (str_has_prefix(line, "escape "))
        escape(line + strlen("escape "));
    else if (str_has_prefix(line, "lie\n"))
        lie();
    else
        __real_run_log_write(log, stream, data, len);
}
