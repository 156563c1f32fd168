/* SPDX-License-Identifier: Apache-2.0 */
/* reclaim.c - takes a pod's memory. A child does it, because only a signal ends a reclaim early. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "waker_private.h"

#undef fork /* The child continues in this program, which has one thread. */

/* Pages that are being written to a disk can only be freed by a later pass. */
enum { RECLAIM_PASSES = 2, RECLAIM_PAUSE_MS = 1000, RECLAIM_NICE = 10, RECLAIM_URGENT_NICE = -5 };
/* A pod that runs takes back what it uses. Its trim has a time limit, and a further pass only if much has remained. */
enum { TRIM_PASSES = 3, TRIM_PAUSE_MS = 200, TRIM_PASS_S = 15, TRIM_REMAINDER_DIVISOR = 8 };
#define TRIM_REMAINDER_BYTES (4 * MIB)
/* The kernel checks for signals only between the batches of a request, and their size grows with it. */
#define RECLAIM_STEP       "1M"
#define RECLAIM_STEP_BYTES MIB

/* ---- the settings that would prevent it ---- */

struct reclaim_planner {
    const struct waker_pod *pod;
    struct cgroup_changes *changes;
    struct err *err;
};

static int reclaim_plan_value(const struct reclaim_planner *p, const char *cgroup, const char *file, const char *value)
{
    AUTO(buf_done) struct buf old = BUF_INIT(64);
    const int r = waker_read_value(cgroup, file, &old, NULL);

    if (r == 0)
        cgroup_changes_add(p->changes, cgroup, file, buf_str(&old), value);
    return r == 0 || r == -ENOENT ? 0 : err_errno(p->err, -r, "read %s", file);
}

/* A container gets no more swap than its memory limit, or one that leaks would fill the swap a sleep at a time.
 * cgroup v1 limits the sum of both anyway. */
static int reclaim_plan_container(int dirfd, const char *name, void *user)
{
    const struct reclaim_planner *p = user;
    AUTO(buf_done) struct buf limit = BUF_INIT(64);
    struct stat st;

    if (str_has_prefix(name, "memory.") || fstatat(dirfd, name, &st, 0) < 0 || !S_ISDIR(st.st_mode))
        return 0;
    AUTO(free) char *cgroup = xasprintf("%s/%s", p->pod->memory, name);
    if (p->pod->is_v1)
        return reclaim_plan_value(p, cgroup, "memory.swappiness", "60");
    int r = waker_read_value(cgroup, "memory.max", &limit, p->err);
    if (r == 0)
        r = reclaim_plan_value(p, cgroup, "memory.swap.max", buf_str(&limit));
    AUTO(free) char *delegated = xasprintf("%s" RT_CGROUP_DELEGATED, cgroup);
    if (r == 0)
        r = reclaim_plan_value(p, delegated, "memory.swap.max", buf_str(&limit));
    return r < 0 ? r : reclaim_plan_value(p, cgroup, "memory.min", "0");
}

int reclaim_plan(const struct waker_pod *pod, struct cgroup_changes *changes, struct err *err)
{
    return path_each(pod->memory, reclaim_plan_container, &(struct reclaim_planner){ pod, changes, err }, err);
}

int reclaim_allow(const struct waker_pod *pod, struct err *err)
{
    struct cgroup_changes changes = { BUF_TEXT, BUF_TEXT };
    int r = reclaim_plan(pod, &changes, err);

    if (r == 0 && changes.apply.len > 0)
        r = cgroup_changes_apply(&changes, pod->dir, err);
    buf_done(&changes.apply);
    buf_done(&changes.undo);
    return r;
}

/* ---- the child ---- */

static uint64_t reclaim_read_usage(const struct waker_pod *pod)
{
    AUTO(buf_done) struct buf usage = BUF_INIT(64);
    uint64_t bytes = 0;

    if (waker_read_value(pod->memory, pod->is_v1 ? "memory.usage_in_bytes" : "memory.current", &usage, NULL) == 0)
        (void)str_to_u64(buf_str(&usage), INT64_MAX, &bytes);
    return bytes;
}

static void reclaim_v1(const struct waker_pod *pod)
{
    AUTO(free) char *file = xasprintf("%s/memory.force_empty", pod->memory);

    (void)file_write_value(AT_FDCWD, file, "0", NULL);
}

static void reclaim_v2(const struct waker_pod *pod)
{
    AUTO(free) char *file = xasprintf("%s/memory.reclaim", pod->memory);
    const char *request = RECLAIM_STEP " swappiness=60"; /* Since Linux 6.11, this overrides a vm.swappiness of 0. */
    const uint64_t bytes = reclaim_read_usage(pod);
    int r = 0;

    for (uint64_t step = 0; step < bytes / RECLAIM_STEP_BYTES + 2 && (r == 0 || r == -EINVAL); step++) {
        r = file_write_value(AT_FDCWD, file, request, NULL);
        if (r == -EINVAL)
            request = RECLAIM_STEP;
    }
}

/* Pods that fall asleep together take turns, so that their compression leaves processors for those that wake. */
static void reclaim_in_turn(const struct waker_pod *pod, enum rt_sleep_verb verb)
{
    AUTO(free) char *sandboxes = xasprintf("%s/..", pod->dir);
    AUTO(close) int turn = open(sandboxes, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (turn >= 0 && verb != RT_SLEEP_TRIM_URGENT)
        (void)flock(turn, LOCK_EX);
    if (rt_sleep_is_trim(verb))
        (void)alarm(TRIM_PASS_S);
    if (pod->is_v1)
        reclaim_v1(pod);
    else
        reclaim_v2(pod);
    (void)alarm(0);
}

static void reclaim_frozen(const struct waker_pod *pod)
{
    for (int pass = 0; pass < RECLAIM_PASSES; pass++) {
        (void)poll(NULL, 0, pass * RECLAIM_PAUSE_MS);
        reclaim_in_turn(pod, RT_SLEEP_FREEZE);
    }
}

static void reclaim_running(const struct waker_pod *pod, enum rt_sleep_verb verb)
{
    const uint64_t enough_bytes = reclaim_read_usage(pod) / TRIM_REMAINDER_DIVISOR + TRIM_REMAINDER_BYTES;
    sigset_t timeout;

    (void)sigemptyset(&timeout);
    (void)sigaddset(&timeout, SIGALRM);
    (void)sigprocmask(SIG_UNBLOCK, &timeout, NULL);
    for (int pass = 0; pass < TRIM_PASSES; pass++) {
        (void)poll(NULL, 0, pass * TRIM_PAUSE_MS);
        reclaim_in_turn(pod, verb);
        if (reclaim_read_usage(pod) <= enough_bytes)
            return;
    }
}

int reclaim_start(const struct waker_pod *pod, enum rt_sleep_verb verb, bool records_pages)
{
    const pid_t parent = getpid(), child = fork();

    if (child != 0)
        return child < 0 ? -1 : (int)syscall(SYS_pidfd_open, child, 0);
    waker_enter_child("oarsman-reclaim", verb == RT_SLEEP_TRIM_URGENT ? RECLAIM_URGENT_NICE : RECLAIM_NICE);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
        _exit(1);
    if (records_pages)
        prefetch_record(pod);
    if (rt_sleep_is_freeze(verb))
        reclaim_frozen(pod);
    else
        reclaim_running(pod, verb);
    _exit(0);
}
