/* SPDX-License-Identifier: Apache-2.0 */
#include "base/dir_watch.h"

#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"

enum {
    POLL_MS = 2000,
    POSTPONEMENTS_MAX = 100, /* A directory that never settles is scanned nevertheless. */
};

static void dir_watch_on_events(struct loop_fd *f, int events)
{
    struct dir_watch *w = container_of(f, struct dir_watch, events);
    _Alignas(struct inotify_event) char batch[4096];
    bool changed = false;

    (void)events;
    for (ssize_t len; (len = read(w->fd, batch, sizeof(batch))) > 0;)
        for (size_t at = 0; at < (size_t)len && !changed;) {
            const struct inotify_event *e = (const void *)(batch + at);

            changed = !w->kind->ignores || !w->kind->ignores(w, e);
            at += sizeof(*e) + e->len;
        }
    if (!changed || w->changes == POSTPONEMENTS_MAX)
        return;
    w->changes++;
    if (!w->scanning)
        loop_timer_start(&w->timer, w->kind->settle_ms);
}

/* Each scan retries a failed inotify_init1(), because the shortage may be over. */
static void dir_watch_begin_scan(struct dir_watch *w)
{
    w->scanning = true;
    w->changes = 0;
    w->errnum = 0;
    if (w->fd >= 0)
        return;
    w->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    w->errnum = w->fd < 0 ? errno : -loop_fd_start(&w->events, w->fd, LOOP_READ);
    if (w->errnum)
        cleanup_close(&w->fd);
}

static void dir_watch_on_timer(struct loop_timer *t)
{
    struct dir_watch *w = container_of(t, struct dir_watch, timer);

    dir_watch_begin_scan(w);
    w->kind->scan(w);
}

void dir_watch_init(struct dir_watch *w, struct loop *loop, const struct dir_watch_kind *kind, const char *dir)
{
    *w = (struct dir_watch){ .kind = kind, .dir = dir, .fd = -1 };
    loop_fd_init(&w->events, loop, kind->name, dir_watch_on_events);
    loop_timer_init(&w->timer, loop, kind->name, dir_watch_on_timer);
    dir_watch_begin_scan(w);
}

bool dir_watch_add(struct dir_watch *w, const char *path)
{
    if (w->fd < 0)
        return false;
    if (inotify_add_watch(w->fd, path, w->kind->events) >= 0)
        return true;
    if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP) /* After those, there is no directory to watch. */
        w->errnum = errno;
    return false;
}

void dir_watch_wait(struct dir_watch *w, int64_t max_ms)
{
    struct err err = ERR_INIT;

    w->scanning = false;
    if (w->errnum && !w->warned) {
        w->warned = true;
        (void)err_errno(&err, w->errnum, "inotify");
        log_warn(w->kind->name, "cannot watch a directory, polling instead", "dir=" LOG_Q " error=" LOG_Q,
                 LOG_QUOTE(w->dir), LOG_QUOTE(err.msg));
    }
    if (w->errnum && max_ms > POLL_MS)
        max_ms = POLL_MS;
    if (w->changes && max_ms > w->kind->settle_ms)
        max_ms = w->kind->settle_ms;
    if (max_ms != DIR_WATCH_UNTIL_CHANGE)
        loop_timer_start(&w->timer, max_ms);
}

void dir_watch_done(struct dir_watch *w)
{
    if (!w->kind)
        return;
    loop_fd_stop(&w->events);
    loop_timer_stop(&w->timer);
    cleanup_close(&w->fd);
}
