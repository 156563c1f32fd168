/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_grace.c - removes the logs of a deleted pod only after a grace period. Log collectors search for new files as
 * rarely as once a minute, and would miss a short Job.
 *
 *   create the marker ─▶ wait ─▶ remove the links and the marker ─▶ retain or remove the directory
 *
 * The marker (logs/deleted_logs.h) is created before the pod's record is removed. A directory that has neither is found
 * by agent/daemon/leftovers, which is also how a release without grace periods removes all of it.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "io/local.h"
#include "logs/deleted_logs.h"
#include "pod/providers.h"

enum { GRACE_PODS_MAX = 5000 };  /* Further pods get no grace period. */
enum { GRACE_REMOVALS_MAX = 2 }; /* Pods that are starting need the same workers. */
enum { GRACE_RETRY_MS = 1000 };

struct log_grace {
    struct pod_log_grace port;
    const struct pod_providers *providers;
    const struct pod_settings *settings;
    int64_t period_ms;
    struct map dirs; /* path → struct grace_dir */
    struct list due; /* the directories that wait for their removal */
    struct fiber_group fibers;
};

struct grace_waiter {
    struct grace_waiter *next;
    pod_done_fn done;
    void *user;
};

struct grace_dir {
    struct log_grace *owner;
    char *path, *marker, **links; /* Workers read these. */
    int64_t deleted_wall_ns;
    struct loop_timer timer; /* runs unless the directory is due or a step is in flight */
    struct list due_node;
    struct grace_waiter *waiters;
};

/* Ends the wait for the timer or in the queue. Returns false if a step is in flight instead. */
static bool grace_stop_waiting(struct grace_dir *d)
{
    const bool was_waiting = loop_timer_running(&d->timer) || list_linked(&d->due_node);

    loop_timer_stop(&d->timer);
    list_remove(&d->due_node);
    return was_waiting;
}

static void grace_dir_free(struct grace_dir *d)
{
    (void)map_remove(&d->owner->dirs, d->path);
    (void)grace_stop_waiting(d);
    while (d->waiters) {
        struct grace_waiter *w = d->waiters;

        d->waiters = w->next;
        free(w);
    }
    strv_free(d->links);
    free(d->marker);
    free(d->path);
    free(d);
}

static void grace_add_waiter(struct grace_dir *d, pod_done_fn done, void *user)
{
    struct grace_waiter *w = NEW(struct grace_waiter);

    *w = (struct grace_waiter){ .next = d->waiters, .done = done, .user = user };
    d->waiters = w;
}

static void grace_wake_waiters(struct grace_waiter *next)
{
    while (next) {
        AUTO(free) struct grace_waiter *w = next;

        next = w->next;
        w->done(w->user, NULL);
    }
}

/* Returns the directory POD of a link to POD/CONTAINER/N.log, or "" for anything else. */
static int read_linked_pod_dir(const char *link, char ret[LIMIT_PATH_BYTES], struct err *err)
{
    const ssize_t len = readlink(link, ret, LIMIT_PATH_BYTES - 1);

    ret[len < 0 ? 0 : len] = '\0';
    if (len < 0 && errno_is_transient(-errno))
        return err_errno(err, errno, "read the link %s", link);
    for (int i = 0; i < 2; i++) {
        char *slash = strrchr(ret, '/');

        *(slash ? slash : ret) = '\0';
    }
    return 0;
}

/* ---- The end of a grace period ---- */

static void grace_remove_due(struct log_grace *g);

/* A link whose name was too long may belong to a later pod by now. */
static int grace_run_unlink(void *user, struct err *err)
{
    const struct grace_dir *d = user;
    char dir[LIMIT_PATH_BYTES];

    for (char **link = d->links; *link; link++) {
        if (read_linked_pod_dir(*link, dir, err) < 0)
            return err->code;
        AUTO(free) char *path = path_clean(dir);

        if (!str_eq(path, d->path))
            continue;
        effect("unlink");
        if (path_unlink(*link, err) < 0)
            return err->code;
    }
    effect("unlink");
    return path_unlink(d->marker, err);
}

static int grace_remove_files(struct grace_dir *d, struct err *err)
{
    const struct pod_providers *providers = d->owner->providers;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, grace_run_unlink, d, err);

    if (errno_is_transient(r) || fiber_is_cancelled())
        return r;

    err_clear(err);
    if (providers->log_retention)
        return providers->log_retention->add(providers->log_retention, d->path, d->deleted_wall_ns, err);
    return pod_files_remove_tree(providers->files, d->path, err);
}

static void grace_run_removal(void *user)
{
    struct grace_dir *d = user;
    struct err err = ERR_INIT;

    d->owner->port.removals++;
    const int r = grace_remove_files(d, &err);
    if (fiber_is_cancelled())
        return;
    d->owner->port.removals--;
    grace_remove_due(d->owner);

    if (r < 0 && log_is_news(clock_boot_ms(), "remove deleted logs %d", r))
        log_warn("pod", "cannot remove the logs of a deleted pod", "error=" LOG_Q, LOG_QUOTE(err.msg));
    if (errno_is_transient(r)) {
        loop_timer_start(&d->timer, GRACE_RETRY_MS);
        return;
    }

    struct grace_waiter *waiters = TAKE_PTR(d->waiters);
    grace_dir_free(d);
    grace_wake_waiters(waiters);
}

static void grace_remove(struct grace_dir *d)
{
    (void)grace_stop_waiting(d);
    fiber_spawn(&d->owner->fibers, d->timer.loop, "removal of logs", grace_run_removal, d);
}

static void grace_remove_due(struct log_grace *g)
{
    while (g->port.removals < GRACE_REMOVALS_MAX && !list_empty(&g->due))
        grace_remove(list_entry(g->due.next, struct grace_dir, due_node));
}

static void grace_expire(struct grace_dir *d)
{
    loop_timer_stop(&d->timer);
    list_push_back(&d->owner->due, &d->due_node);
    grace_remove_due(d->owner);
}

static void grace_on_timer(struct loop_timer *t)
{
    grace_expire(container_of(t, struct grace_dir, timer));
}

static struct grace_dir *grace_find(struct pod_log_grace *port, const char *pod_dir)
{
    AUTO(free) char *path = path_clean(pod_dir);

    return map_get(&container_of(port, struct log_grace, port)->dirs, path);
}

static bool grace_has(struct pod_log_grace *port, const char *pod_dir)
{
    return grace_find(port, pod_dir);
}

/* A step in flight is a removal, because a pod cannot return before its marker has been created. */
static void grace_end(struct pod_log_grace *port, const char *pod_dir, pod_done_fn done, void *user)
{
    struct grace_dir *d = grace_find(port, pod_dir);

    grace_add_waiter(d, done, user);
    if (grace_stop_waiting(d))
        grace_remove(d);
}

static void grace_reclaim(struct pod_log_grace *port)
{
    struct grace_dir *d;

    map_each(d, &container_of(port, struct log_grace, port)->dirs)
        if (loop_timer_running(&d->timer))
            grace_expire(d);
}

/* ---- The beginning ---- */

static struct grace_dir *grace_dir_new(struct log_grace *g, const char *path, int64_t deleted_wall_ns)
{
    struct grace_dir *d = NEW(struct grace_dir);

    *d = (struct grace_dir){ .owner = g,
                             .path = path_clean(path),
                             .marker = xasprintf("%s/" DELETED_LOGS_MARKER, path),
                             .links = strv_new(),
                             .deleted_wall_ns = deleted_wall_ns };
    loop_timer_init(&d->timer, g->providers->loop, "grace period of logs", grace_on_timer);
    (void)map_put(&g->dirs, d->path, d);
    return d;
}

static int grace_run_mark(void *user, struct err *err)
{
    const char *marker = ((const struct grace_dir *)user)->marker;

    effect("mark logs");
    AUTO(close) int fd = open(marker, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

    return fd < 0 ? err_errno(err, errno, "create %s", marker) : 0;
}

static void grace_mark(void *user)
{
    struct grace_dir *d = user;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, grace_run_mark, d, NULL);

    if (fiber_is_cancelled())
        return;

    /* The usual errors mean that the pod has no logs, or that the disk is full. */
    if (r < 0 || d->owner->settings->policy.disk_is_short) {
        grace_remove(d);
        return;
    }
    loop_timer_start(&d->timer, d->owner->period_ms);
    grace_wake_waiters(TAKE_PTR(d->waiters));
}

static bool grace_begin(struct pod_log_grace *port, const char *pod_dir, char *const *links, pod_done_fn done,
                        void *user)
{
    struct log_grace *g = container_of(port, struct log_grace, port);
    struct grace_dir *d = grace_find(port, pod_dir);

    if (d) { /* The record has outlived an agent, or a static pod has come and gone again without a container. */
        grace_add_waiter(d, done, user);
        if (grace_stop_waiting(d))
            fiber_spawn(&g->fibers, g->providers->loop, "marker of logs", grace_mark, d);
        return true;
    }
    if (g->settings->policy.disk_is_short || map_len(&g->dirs) >= GRACE_PODS_MAX)
        return false;
    d = grace_dir_new(g, pod_dir, clock_wall_ns());
    for (; *links; links++)
        strv_push(&d->links, *links);
    grace_add_waiter(d, done, user);
    fiber_spawn(&g->fibers, g->providers->loop, "marker of logs", grace_mark, d);
    return true;
}

/* ---- Recovery ---- */

struct link_search {
    struct log_grace *grace;
    struct err *err;
};

static int grace_load_link(int dir_fd, const char *name, void *user)
{
    const struct link_search *search = user;
    AUTO(free) char *link = xasprintf("%s/%s", search->grace->settings->links_dir, name);
    char dir[LIMIT_PATH_BYTES];
    const int r = read_linked_pod_dir(link, dir, search->err);
    struct grace_dir *d = grace_find(&search->grace->port, dir);

    (void)dir_fd;
    if (d)
        strv_push(&d->links, link);
    return r;
}

/* A pod may have returned under an agent that had no grace period, and have continued its old logs. Its directory for
 * termination logs shows that: it is created together with a container's log, and removed before a grace period. */
int log_grace_load(struct pod_log_grace *port, struct err *err)
{
    struct log_grace *g = container_of(port, struct log_grace, port);
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };
    struct err cause = ERR_INIT;

    (void)deleted_logs_list_marked(g->settings->logs_dir, &pods, &cause);
    for (size_t i = 0; i < pods.len; i++) {
        struct grace_dir *d = grace_dir_new(g, pods.items[i].path, pods.items[i].deleted_wall_ns);
        AUTO(free)
        char *containers = xasprintf("%s/pods/%s/containers", g->settings->root_dir, strrchr(d->path, '_') + 1);

        loop_timer_start(&d->timer, deleted_logs_grace_left_ms(g->period_ms, d->deleted_wall_ns, clock_wall_ns()));
        if (path_presence(containers, NULL) != PATH_ABSENT) {
            effect("unlink");
            (void)unlink(d->marker); /* The next start tries again. */
            grace_dir_free(d);
        }
    }
    if (map_len(&g->dirs) && g->settings->links_dir)
        (void)path_each(g->settings->links_dir, grace_load_link, &(struct link_search){ g, &cause }, &cause);
    return err_if_transient(err, &cause); /* agent/daemon/leftovers reports a directory that stays unreadable. */
}

/* ---- Lifetime ---- */

struct pod_log_grace *log_grace_new(const struct pod_providers *providers, const struct pod_settings *settings,
                                    int64_t period_ms)
{
    struct log_grace *g = NEW(struct log_grace);

    *g = (struct log_grace){
        .port = { .begin = grace_begin, .has = grace_has, .end = grace_end, .reclaim = grace_reclaim },
        .providers = providers,
        .settings = settings,
        .period_ms = period_ms,
    };
    list_init(&g->due);
    return &g->port;
}

void log_grace_stop(struct pod_log_grace *port)
{
    if (!port)
        return;
    struct log_grace *g = container_of(port, struct log_grace, port);
    struct grace_dir *d;

    fiber_group_cancel(&g->fibers);
    map_each(d, &g->dirs)
        loop_timer_stop(&d->timer);
}

void log_grace_free(struct pod_log_grace *port)
{
    if (!port)
        return;
    struct log_grace *g = container_of(port, struct log_grace, port);

    worker_drain(g->providers->loop);
    map_destroy(&g->dirs, grace_dir_free);
    free(g);
}
