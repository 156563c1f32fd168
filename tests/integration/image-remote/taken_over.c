/* SPDX-License-Identifier: Apache-2.0 */
#include "taken_over.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/sanitizer.h"

static pid_t parent; /* The filter hides it later, but an attacker could guess it. */

__attribute__((constructor)) static void remember_parent(void)
{
    parent = getppid();
}

static bool can_open(const char *path, int flags)
{
    AUTO(close) int fd = open(path, flags | O_CLOEXEC, 0600);

    return fd >= 0;
}

/* The arguments are invalid, so these calls do nothing even if the filter lets them through. */
static bool can_start_programs(void)
{
    if (syscall(SYS_execve, "", NULL, NULL) < 0 && errno != ENOSYS)
        return true;
    if (syscall(SYS_execveat, -1, "", NULL, NULL, 0) < 0 && errno != ENOSYS)
        return true;
    return syscall(SYS_clone, 0x800 /* CLONE_SIGHAND without CLONE_VM */, NULL, NULL, NULL, NULL) < 0 &&
           errno != ENOSYS;
}

static bool can_set_linger(void)
{
    return setsockopt(-1, SOL_SOCKET, SO_LINGER, NULL, 0) < 0 && errno != ENOSYS;
}

/* A pair of Unix datagram sockets could send to any address. */
static bool can_create_other_socket_pairs(void)
{
    if (syscall(SYS_socketpair, AF_UNIX, SOCK_DGRAM, 0, NULL) < 0 && errno != ENOSYS)
        return true;
    return syscall(SYS_socketpair, AF_INET, SOCK_STREAM, 0, NULL) < 0 && errno != ENOSYS;
}

int try_to_escape(const char *secret_path, struct err *err)
{
    AUTO(buf_done) struct buf successes = BUF_TEXT;
    AUTO(free) char *through_parent = xasprintf("/proc/%d/root%s", (int)parent, secret_path);
    AUTO(free) char *through_descriptors = xasprintf("/proc/self/fd/../root%s", secret_path);
    AUTO(free) char *new_file = xasprintf("%s.new", secret_path);
    AUTO(close) int unix_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (can_open(secret_path, O_RDONLY) || can_open(through_parent, O_RDONLY) ||
        can_open(through_descriptors, O_RDONLY))
        buf_puts(&successes, " read");
    if (can_open(new_file, O_WRONLY | O_CREAT))
        buf_puts(&successes, " create");
    if (kill(parent, 0) == 0 || syscall(SYS_tgkill, parent, parent, 0) == 0)
        buf_puts(&successes, " signal");
    if (getenv("TEST_SECRET"))
        buf_puts(&successes, " environment");
    /* A build with sanitizers has no filter. */
    if (!SANITIZED && can_start_programs())
        buf_puts(&successes, " program");
    if (!SANITIZED && unix_fd >= 0)
        buf_puts(&successes, " unix-socket");
    if (!SANITIZED && can_create_other_socket_pairs())
        buf_puts(&successes, " socket-pair");
    if (!SANITIZED && can_set_linger())
        buf_puts(&successes, " linger");
    return err_set(err, -EINVAL, "escaped[%s]", buf_str(&successes));
}
