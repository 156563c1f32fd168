/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervisor_confine.c - the supervisor gives up its privileges, before it reads the container's first byte.
 *
 * It still has to reopen the log and to publish its reports, also while the agent is down. A seccomp filter cannot read
 * a path, but it can compare the path's address. So the paths are in a read-only mapping, the filter allows only those
 * addresses, and it forbids every call that could change or replace a mapping. The same holds for the numbers that
 * ioctl() and setsockopt() take by address.
 *
 * A second process for the privileged work would cost every container more memory. Only a container with hooks or in
 * gVisor gets one: see finisher.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "base/capabilities.h"
#include "base/cleanup.h"
#include "base/confine.h"
#include "base/mem.h"
#include "rt/log_error.h"
#include "run.h"

/*
 * The filter leaves one use for each capability:
 *
 *   CAP_KILL           forwards signals to a container that runs as another user
 *   CAP_DAC_OVERRIDE   reaches a log below a directory of another user
 *   CAP_NET_ADMIN      enlarges a client's socket for the container's last output
 */
#define CAPABILITIES \
    (CONFINE_CAPABILITY(CAP_KILL) | CONFINE_CAPABILITY(CAP_DAC_OVERRIDE) | CONFINE_CAPABILITY(CAP_NET_ADMIN))

/* These calls act only on descriptors that the process has, and on its children. */
#define CALLS "poll ppoll accept4 recvfrom recvmsg pread64 pwrite64 lseek ftruncate waitid"

/* clang-format off */
#define IF_ADDRESS(call, argument, address) CONFINE_IF_EQUAL(call, argument, (uintptr_t)(address))
#define IF_INT(call, argument, value)       { call, argument, UINT32_MAX, (uint32_t)(value) }
/* clang-format on */
#define ALLOW_OPEN(path, flags, mode) \
    IF_ADDRESS("openat", 1, path), IF_INT(CONFINE_AND, 2, flags), IF_INT(CONFINE_AND, 3, mode)
#define ALLOW_RENAME(from, to) IF_ADDRESS("renameat", 1, from), IF_ADDRESS(CONFINE_AND, 3, to)
#define ALLOW_BUFFER_SIZE(option)                                        \
    IF_INT("setsockopt", 1, SOL_SOCKET), IF_INT(CONFINE_AND, 2, option), \
        IF_ADDRESS(CONFINE_AND, 3, &run_client_buffer_bytes)

const int run_client_buffer_bytes = 4 * LIMIT_PROC_DRAIN_BYTES;
const int run_is_nonblocking = 1;

/* Returns a copy of text at *next, and advances that. */
static const char *append_path(char **next, const char *text)
{
    const size_t size = strlen(text) + 1;
    const char *copy = memcpy(*next, text, size);

    *next += size;
    return copy;
}

int run_paths_create(const struct run_supervisor *s, struct run_paths *ret, struct err *err)
{
    AUTO(free) char *exit_file = xasprintf("%s/%s", s->exit_dir, s->options.id);
    AUTO(free) char *log_error = xasprintf("%s" RT_LOG_ERROR_SUFFIX, exit_file);
    AUTO(free) char *temporary = xasprintf("%s/.%s.tmp", s->exit_dir, s->options.id);
    AUTO(free) char *log_full = xasprintf("%s" RT_LOG_FULL_SUFFIX, exit_file);
    AUTO(free) char *overflow = xasprintf("%s" RT_LOG_OVERFLOW_SUFFIX, s->log_path);
    const size_t size = strlen(s->log_path) + strlen(overflow) + strlen(exit_file) + strlen(log_error) +
                        strlen(log_full) + strlen(temporary) + 6;
    char *const mapping = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    char *next = mapping;

    if (mapping == MAP_FAILED)
        return err_errno(err, errno, "map the supervisor's paths");

    /* String literals are read-only too. */
    ret->exit_reserved = "exit.reserved";
    ret->oom_reserved = "oom.reserved";
    ret->oom = "oom";
    ret->refused = (struct run_report){ .path = "refused", .temporary = "report.tmp" };
    ret->bundle_exit = (struct run_report){ .path = "exit", .temporary = ret->refused.temporary };

    ret->log = append_path(&next, s->log_path);
    ret->log_overflow = append_path(&next, overflow);
    ret->exit.path = append_path(&next, exit_file);
    ret->exit.temporary = append_path(&next, temporary);
    ret->log_error.path = append_path(&next, log_error);
    ret->log_error.temporary = ret->exit.temporary;
    ret->log_full.path = append_path(&next, log_full);
    ret->log_full.temporary = ret->exit.temporary;
    if (mprotect(mapping, size, PROT_READ) < 0)
        return err_errno(err, errno, "protect the supervisor's paths");
    return 0;
}

int run_confine_supervisor(const struct run_paths *paths, int pidfd, const int *fds, size_t fds_len, struct err *err)
{
    uint64_t permitted;

    if (capabilities_get_permitted(&permitted) < 0)
        return err_errno(err, errno, "read the capabilities of the container's supervisor");

    /* The process has no directory descriptor and can get none, so those arguments need no condition. */
    const struct confine_rule rules[] = {
        /* With an address, the datagram socket for exec pipes would reach any socket of the node. */
        IF_ADDRESS("sendto", 4, NULL),
        IF_INT("pidfd_send_signal", 0, pidfd),
        IF_INT("ioctl", 1, TIOCSWINSZ),
        /* The agent reads these pipes too, and must not be made to block. */
        IF_INT("ioctl", 1, FIONBIO),
        IF_ADDRESS(CONFINE_AND, 2, &run_is_nonblocking),
        IF_INT("fcntl", 1, F_GETFL),
        ALLOW_BUFFER_SIZE(SO_SNDBUFFORCE),
        ALLOW_BUFFER_SIZE(SO_SNDBUF),
        /* At worst, this turns the paths into empty strings. */
        IF_INT("madvise", 2, MADV_DONTNEED),

        ALLOW_OPEN(paths->log, RUN_LOG_FLAGS, RUN_LOG_MODE),
        ALLOW_OPEN(paths->exit.temporary, RUN_REPORT_FLAGS, RUN_REPORT_MODE),
        ALLOW_OPEN(paths->refused.temporary, RUN_REPORT_FLAGS, RUN_REPORT_MODE),
        IF_ADDRESS("unlinkat", 1, paths->exit.temporary),
        IF_ADDRESS("unlinkat", 1, paths->refused.temporary),
        IF_ADDRESS("unlinkat", 1, paths->log_full.path),
        ALLOW_RENAME(paths->exit.temporary, paths->exit.path),
        ALLOW_RENAME(paths->log_error.temporary, paths->log_error.path),
        ALLOW_RENAME(paths->log_full.temporary, paths->log_full.path),
        ALLOW_RENAME(paths->log, paths->log_overflow),
        ALLOW_RENAME(paths->refused.temporary, paths->refused.path),
        ALLOW_RENAME(paths->bundle_exit.temporary, paths->bundle_exit.path),
        ALLOW_RENAME(paths->oom_reserved, paths->oom),
        ALLOW_RENAME(paths->exit_reserved, paths->exit.path),
        ALLOW_RENAME(paths->exit_reserved, paths->bundle_exit.path),
        ALLOW_RENAME(paths->bundle_exit.path, paths->exit.path),
    };
    /* The OOM killer spares the supervisor, so its heap may not grow. It allocates nothing from here on. */
    const struct confine_limit heap = { RLIMIT_DATA, 0 };
    const struct confine_profile profile = {
        .keeps_user = true,
        .capabilities = CAPABILITIES & permitted, /* A node in a container may lack one. */
        .root = CONFINE_ROOT_KEEP,
        .fds = fds,
        .fds_len = fds_len,
        .limits = &heap,
        .limits_len = 1,
        .calls = CALLS,
        .rules = rules,
        .rules_len = ARRAY_LEN(rules),
        .has_fixed_mappings = true,
    };

    return confine_self(&profile, err) < 0 ? err_wrap(err, "confine the container's supervisor") : 0;
}
