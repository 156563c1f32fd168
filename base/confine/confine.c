/* SPDX-License-Identifier: Apache-2.0 */
/* confine.c - the steps of confinement. Each one comes before the step that takes away the privilege for it. */
#include "base/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/capabilities.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/sanitizer.h"
#include "filter.h"
#include "root.h"

enum { NOBODY = 65534 };

/* This runs before the sanitizer's own exit handler, whose leak check needs /proc. */
static void exit_without_leak_check(int code, void *unused)
{
    (void)unused;
    (void)fflush(NULL);
    _exit(code);
}

/* Returns the lowest descriptor from first on that is in fds, or UINT_MAX. */
static unsigned next_retained_fd(const int *fds, size_t fds_len, unsigned first)
{
    unsigned next = UINT_MAX;

    for (size_t i = 0; i < fds_len; i++) {
        const int fd = fds[i];

        if (fd >= (int)first && (unsigned)fd < next)
            next = (unsigned)fd;
    }
    return next;
}

int confine_close_other_fds(const int *fds, size_t fds_len, struct err *err)
{
    for (unsigned first = STDERR_FILENO + 1;;) {
        const unsigned next = next_retained_fd(fds, fds_len, first);

        if (next > first) {
            if (syscall(SYS_close_range, first, next - 1, 0) < 0)
                return err_errno(err, errno, "close inherited descriptors");
        }
        if (next == UINT_MAX)
            return 0;
        first = next + 1;
    }
}

static void confine_set_limits(const struct confine_profile *profile)
{
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
    for (size_t i = 0; i < profile->limits_len; i++) {
        const struct confine_limit *limit = &profile->limits[i];

        if (SANITIZED && (limit->resource == RLIMIT_AS || limit->resource == RLIMIT_DATA))
            continue;
        /* If this fails, a lower hard limit applies already. */
        (void)setrlimit(limit->resource, &(struct rlimit){ limit->max, limit->max });
    }
}

/* The score is only a hint to the kernel, so a failure is ignored. */
static void set_oom_score(int score)
{
    AUTO(close) int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd >= 0)
        (void)dprintf(fd, "%d", score);
}

/* A change of user clears the parent death signal, so it is set again. */
static int become_nobody(bool keeps_capabilities, struct err *err)
{
    const pid_t parent = getppid();
    int death_signal = 0;

    if (prctl(PR_GET_PDEATHSIG, &death_signal, 0, 0, 0) < 0)
        return err_errno(err, errno, "get the parent death signal");
    if (prctl(PR_SET_KEEPCAPS, keeps_capabilities, 0, 0, 0) < 0)
        return err_errno(err, errno, "keep the capabilities over the change of user");
    if (setgroups(0, NULL) < 0)
        return err_errno(err, errno, "drop the supplementary groups");
    if (setresgid(NOBODY, NOBODY, NOBODY) < 0)
        return err_errno(err, errno, "switch to the group %d", NOBODY);
    if (setresuid(NOBODY, NOBODY, NOBODY) < 0)
        return err_errno(err, errno, "switch to the user %d", NOBODY);

    if (!death_signal)
        return 0;
    if (prctl(PR_SET_PDEATHSIG, death_signal, 0, 0, 0) < 0)
        return err_errno(err, errno, "set the parent death signal");
    if (getppid() != parent)
        return err_set(err, -ESRCH, "the parent process has exited");
    return 0;
}

static int drop_root(const struct confine_profile *profile, struct err *err)
{
    if (profile->new_namespaces) {
        if (unshare(profile->new_namespaces) < 0)
            return err_errno(err, errno, "create namespaces");
    }
    if (capabilities_limit_bounding_set(profile->capabilities) < 0)
        return err_errno(err, errno, "reduce the bounding set");
    if (profile->keeps_user)
        return 0;
    return become_nobody(profile->capabilities != 0, err);
}

int confine_self(const struct confine_profile *profile, struct err *err)
{
    if (SANITIZED)
        (void)on_exit(exit_without_leak_check, NULL);
    if (!profile->keeps_all_fds) {
        if (confine_close_other_fds(profile->fds, profile->fds_len, err) < 0)
            return err->code;
    }
    if (profile->oom_score_adj)
        set_oom_score(profile->oom_score_adj);
    if (confine_enter_root(profile, err) < 0)
        return err->code;
    confine_set_limits(profile);
    if (geteuid() == 0) {
        if (drop_root(profile, err) < 0)
            return err->code;
    }

    if (capabilities_set(profile->capabilities, profile->capabilities) < 0)
        return err_errno(err, errno, "reduce the capabilities");
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
        return err_errno(err, errno, "clear the dumpable flag");
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_errno(err, errno, "set no_new_privs");
    return SANITIZED ? 0 : confine_load_filter(profile, err);
}
