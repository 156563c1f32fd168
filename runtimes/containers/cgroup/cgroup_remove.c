/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Removing a group with all below it, in every hierarchy: ours, those that an OCI runtime has made beside them, and the
 * hybrid's version 2. A directory goes away when its last process is gone, which the kernel may notice a little later
 * than we do: so kill, try, wait, again, until the time is over.
 *
 * libcgroup has no call that kills exactly the members. Version 2 has a file for it. In version 1 the members are
 * listed by pid, and a pid may be given to another process between reading and killing. So: read the list, open a
 * pidfd, read the list again, and send through the pidfd only if the pid is still listed. If the process we opened has
 * ended in between, the signal goes nowhere; if it lives, the second list says that it is a member.
 *
 * A frozen process dies only when thawed: groups in the freezer hierarchy are thawed first.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroup_internal.h"

#define PROCS_BYTES (1 * MIB) /* some 130,000 pids; the next round takes the rest */
enum { DEPTH_MAX = 64 };

static int walk(const struct cgroup_hierarchy *h, const char *group, int depth, cgroup_walk_fn fn, void *user)
{
    AUTO(free) char *path = xasprintf("%s%s", h->mount, group);
    AUTO(closedir) DIR *dir = opendir(path);
    int r = 0;
    if (!dir)
        return errno == ENOENT ? 0 : -errno;
    if (depth >= DEPTH_MAX)
        return -ELOOP;
    for (struct dirent *e; r == 0 && (errno = 0, e = readdir(dir));) {
        if (e->d_type != DT_DIR || !path_is_name(e->d_name))
            continue;
        AUTO(free) char *child = xasprintf("%s/%s", group, e->d_name);
        r = walk(h, child, depth + 1, fn, user);
    }
    if (r == 0 && errno_is_transient(-errno)) /* readdir() has failed. */
        r = -errno;
    return r == 0 ? fn(h, group, user) : r;
}

int cgroup_walk(const struct cgroup_hierarchy *h, const char *group, cgroup_walk_fn fn, void *user)
{
    return walk(h, group, 0, fn, user);
}

static bool lists(const char *procs, const char *pid)
{
    size_t len = strlen(pid);
    for (const char *p = procs; (p = strstr(p, pid)); p += len)
        if ((p == procs || p[-1] == '\n') && (p[len] == '\n' || p[len] == '\0'))
            return true;
    return false;
}

static void kill_member(const struct cgroup_hierarchy *h, const char *group, const char *text, struct buf *again)
{
    int64_t pid;
    if (str_to_i64(text, 1, INT32_MAX, &pid) < 0 || pid == 1 || pid == getpid())
        return;
    AUTO(close) int pidfd = (int)syscall(SYS_pidfd_open, (pid_t)pid, 0);
    buf_clear(again);
    if (pidfd < 0 || h->access->read(h, group, "cgroup.procs", again) < 0 || !lists(buf_str(again), text))
        return;
    effect("cgroup kill");
    (void)syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0); /* ended already is fine */
}

static int kill_members(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    size_t *found = user;
    AUTO(buf_done) struct buf procs = BUF_INIT(PROCS_BYTES);
    AUTO(buf_done) struct buf again = BUF_INIT(PROCS_BYTES);
    int r = h->access->read(h, group, "cgroup.procs", &procs);
    if (r < 0 && r != -E2BIG)
        return errno_is_transient(r) ? r : 0; /* The cgroup is gone, or has only threads. */
    AUTO(strv_free) char **pids = strv_split(buf_str(&procs), '\n');
    for (size_t i = 0; pids && pids[i]; i++) {
        if (str_empty(pids[i]))
            continue;
        (*found)++;
        kill_member(h, group, pids[i], &again);
    }
    return 0;
}

static int thaw(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    (void)user;
    (void)h->access->write(h, group, "freezer.state", "THAWED"); /* not there: nothing is frozen */
    return 0;
}

/* Children are visited before their parents; a parent's own state is what freezes it, so both get
 * thawed. */
int cgroup_kill_v1(const struct rt_cgroups *c, const char *path)
{
    AUTO(free) char *group = rt_cgroup_name(c, path);
    size_t found = 0;
    int failure = 0;
    for (size_t i = 0; i < c->len; i++) {
        if (c->items[i].controllers & CGROUP_FREEZER)
            (void)cgroup_walk(&c->items[i], group, thaw, NULL);
        const int r = cgroup_walk(&c->items[i], group, kill_members, &found);
        failure = errno_is_transient(r) ? r : failure;
    }
    return found > 0 ? 1 : failure;
}

int rt_cgroup_is_populated(const struct rt_cgroups *c, const char *path)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *group = rt_cgroup_name(c, path);
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    uint64_t populated = 0;
    const int r = h->access->read(h, group, "cgroup.events", &text);
    if (errno_is_transient(r))
        return r;
    if (r == 0)
        (void)cgroup_usage_number(buf_str(&text), "populated", &populated);
    return populated > 0;
}

int cgroup_kill_v2(const struct rt_cgroups *c, const char *path)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *group = rt_cgroup_name(c, path);
    size_t found = 0;
    const int populated = rt_cgroup_is_populated(c, path);
    if (populated <= 0)
        return populated;
    effect("cgroup kill");
    if (h->access->write(h, group, "cgroup.kill", "1") < 0) /* kernels before 5.14 */
        (void)cgroup_walk(h, group, kill_members, &found);
    return 1;
}

/* ---- removing ---- */

enum { PAUSE_FIRST_US = 200, PAUSE_MAX_US = 20000, BLOCKED_ROUNDS_MAX = 25 };

static int remove_group(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    bool *busy = user;
    effect("cgroup rmdir");
    int r = h->access->remove(h, group);
    *busy = *busy || r == -EBUSY;
    return r == -EBUSY ? 0 : r;
}

static int remove_everywhere(const struct rt_cgroups *c, const char *path, bool *ret_busy)
{
    AUTO(free) char *group = rt_cgroup_name(c, path);
    int first = 0;
    *ret_busy = false;
    for (size_t i = 0; i < c->len; i++) {
        bool has_more = false; /* members, or groups below it: mostly neither, and to list it costs more */
        int r = remove_group(&c->items[i], group, &has_more);
        if (has_more && c->version->number == 2) {
            AUTO(free) char *dir = cgroup_path_in(c, &c->items[i], path, NULL);
            cgroup_remove_children(AT_FDCWD, dir, DEPTH_MAX);
            r = remove_group(&c->items[i], group, ret_busy);
        } else if (r < 0 || has_more) {
            r = cgroup_walk(&c->items[i], group, remove_group, ret_busy);
        }
        if (r < 0 && first == 0)
            first = r;
    }
    return first;
}

struct thread_states {
    size_t blocked, others;
};

static int count_thread_states(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    struct thread_states *states = user;
    AUTO(buf_done) struct buf list = BUF_INIT(PROCS_BYTES);

    if (h->access->read(h, group, "cgroup.threads", &list) < 0 && h->access->read(h, group, "tasks", &list) < 0)
        return 0;
    AUTO(strv_free) char **ids = strv_split(buf_str(&list), '\n');
    for (char **id = ids; *id && **id && !states->others; id++) {
        AUTO(free) char *path = xasprintf("/proc/%s/stat", *id);
        AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
        const char *state = file_read(AT_FDCWD, path, &text, NULL) == 0 ? strrchr(buf_str(&text), ')') : NULL;

        states->blocked += str_has_prefix(state, ") D");
        states->others += !str_has_prefix(state, ") D") && !str_has_prefix(state, ") S");
    }
    return 0;
}

/* Whether the killed members only sleep, as they do on a hung mount. An init process sleeps until its children end. */
static bool members_are_blocked(const struct rt_cgroups *c, const char *path)
{
    AUTO(free) char *group = rt_cgroup_name(c, path);
    struct thread_states states = { .blocked = 0 };

    for (size_t i = 0; i < c->len && !states.blocked && !states.others; i++)
        (void)cgroup_walk(&c->items[i], group, count_thread_states, &states);
    return states.blocked && !states.others;
}

/* Runs step until it says that nothing is left (0), fails, or the time is over. It gives up early on blocked
 * members, because the caller's worker is needed for other pods. */
static int repeat(const struct rt_cgroups *c, const char *path, int64_t timeout_ms,
                  int (*step)(const struct rt_cgroups *c, const char *path), struct err *err)
{
    int64_t end_ms = clock_boot_ms() + timeout_ms;
    long us = PAUSE_FIRST_US;
    unsigned blocked_rounds = 0;
    for (;;) {
        int r = step(c, path);
        if (r == 0)
            return 0;
        if (r < 0)
            return err_errno(err, -r, "remove cgroup %s", path);
        blocked_rounds = us == PAUSE_MAX_US && members_are_blocked(c, path) ? blocked_rounds + 1 : 0;
        if (clock_boot_ms() >= end_ms || blocked_rounds >= BLOCKED_ROUNDS_MAX)
            return err_set(err, -ETIMEDOUT, "cgroup %s: timed out waiting for its processes to exit", path);
        (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &(struct timespec){ .tv_nsec = us * 1000 }, NULL);
        us = us * 2 > PAUSE_MAX_US ? PAUSE_MAX_US : us * 2;
    }
}

static int step_kill(const struct rt_cgroups *c, const char *path)
{
    return c->version->kill(c, path);
}

static int step_remove(const struct rt_cgroups *c, const char *path)
{
    bool busy;
    int r = remove_everywhere(c, path, &busy);
    if (r < 0 || !busy)
        return r;
    (void)c->version->kill(c, path);
    return 1;
}

int rt_cgroup_kill(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err)
{
    int r = cgroup_path_check(path, err);
    return r < 0 ? r : repeat(c, path, timeout_ms, step_kill, err);
}

int rt_cgroup_remove_recorded(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err)
{
    const int64_t began_ns = clock_boot_ns();
    int r = cgroup_path_check(path, err);
    if (r == 0)
        r = repeat(c, path, timeout_ms, step_remove, err);
    cgroup_note("destroy", began_ns);
    return r < 0 ? r : cgroup_record_drop(c, path, err);
}

int rt_cgroup_remove(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err)
{
    int r = cgroup_path_check(path, err);
    if (r == 0)
        r = cgroup_record_presence(c, path, err);
    if (r < 0)
        return r;
    if (r == PATH_ABSENT) {
        r = rt_cgroup_check(c, path, NULL);
        if (r < 0)
            return r == -ENOENT ? 0 : err_errno(err, -r, "look up cgroup %s", path);
        return err_set(err, -EPERM, "refusing to remove cgroup %s: it was not created by this node agent", path);
    }
    return rt_cgroup_remove_recorded(c, path, timeout_ms, err);
}

static int step_remove_unused(const struct rt_cgroups *c, const char *path)
{
    int busy = 0;
    for (size_t i = 0; i < c->len; i++) {
        AUTO(free) char *dir = cgroup_path_in(c, &c->items[i], path, NULL);
        effect("cgroup rmdir");
        if (rmdir(dir) < 0 && (errno == EBUSY || errno == ENOTEMPTY || errno_is_transient(-errno)))
            busy = 1;
    }
    return busy;
}

int rt_cgroup_remove_unused(const struct rt_cgroups *c, const char *path, int64_t timeout_ms, struct err *err)
{
    int r = cgroup_path_check(path, err);
    if (r < 0)
        return r;
    (void)repeat(c, path, timeout_ms, step_remove_unused, NULL);
    return cgroup_record_drop(c, path, err);
}

int rt_cgroup_restore(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err)
{
    const int r = rt_cgroup_make_parent(c, path, limits, err);
    if (r < 0 && cgroup_path_check(path, NULL) == 0)
        (void)step_remove_unused(c, path);
    return r;
}
