/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_stream.c - the loop's side of a log_reader: a worker reads one piece at a time, on demand.
 *
 *   read() ──▶ worker reads a piece ──▶ on_change ──▶ read() returns it ──▶ …      the folder changes ──▶ on_change
 *
 * Whether the writer still runs is determined before a piece is read, so that the end of the file is the end of the
 * log. A follower gets a line when it has ended. One that stays unfinished for OPEN_LINE_MS, such as a prompt, is shown
 * as it is.
 */
#include "logs/log_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/worker.h"
#include "log_reader.h"

enum {
    READY_BYTES = 4 << 20,
    OPEN_LINE_MS = 100,
    POLL_MS = 250, /* without inotify */
};

struct log_stream {
    struct loop *loop;
    struct log_stream_events events;
    struct log_watcher *watcher; /* of the log's folder; NULL: none */
    struct list node;            /* of the watcher's streams */
    int wd;
    struct loop_timer poll;     /* It runs while the directory cannot be watched. */
    bool touched;               /* the folder has changed, and on_change was not called yet */
    struct loop_timer patience; /* for the end of a line */
    bool impatient;             /* it has run out */
    bool changed;               /* since the last piece was started */
    bool freed;                 /* while a worker reads */
    /* owned by a worker while busy: */
    uint64_t subject; /* under which the stream was opened */
    struct worker_job job;
    bool busy, opened, running, flush;
    struct log_reader reader;
    int dir_fd; /* of a followed log; -1: none */
    size_t max_bytes;
    struct buf ready;
    int outcome; /* of the last piece, not returned yet; 0: none */
    struct err err;
};

/* ---- changes of folders: one inotify instance for all followers of a loop ----
 *
 * By default the kernel gives a user 128 instances for all programs, so one for each follower could run out. The
 * watcher exists from the first watch to the last. */

struct log_watcher {
    struct list node; /* of watchers */
    struct loop *loop;
    struct loop_fd source;
    struct list streams;
    int fd;
    bool calling; /* streams, which may stop: the watcher must stay */
};

static struct list watchers = LIST_INIT(watchers);

static void watcher_release(struct log_watcher *w)
{
    if (w->calling || !list_empty(&w->streams))
        return;
    loop_fd_stop(&w->source);
    (void)close(w->fd);
    list_remove(&w->node);
    free(w);
}

static void watcher_on_inotify(struct loop_fd *f, int events)
{
    struct log_watcher *w = container_of(f, struct log_watcher, source);
    _Alignas(struct inotify_event) char batch[4096];
    struct log_stream *s, *next;
    ssize_t len;

    (void)events;
    while ((len = read(w->fd, batch, sizeof(batch))) > 0)
        for (const char *at = batch; at < batch + len;) {
            const struct inotify_event *e = (const void *)at;
            list_each(s, &w->streams, struct log_stream, node) /* after a loss of events, all of them check */
                s->touched = s->touched || e->mask & IN_Q_OVERFLOW || s->wd == e->wd;
            at += sizeof(*e) + e->len;
        }
    w->calling = true;
    do { /* a call may free any stream, so the search starts again each time */
        next = NULL;
        list_each(s, &w->streams, struct log_stream, node)
            if (s->touched && !next)
                next = s;
        if (next) {
            next->touched = false;
            list_remove(&next->node); /* to the end, so that the search is short */
            list_push_back(&w->streams, &next->node);
            log_stream_wake(next);
        }
    } while (next);
    w->calling = false;
    watcher_release(w);
}

/* Returns NULL if inotify is unavailable. */
static struct log_watcher *watcher_get(struct loop *loop)
{
    struct log_watcher *w;

    list_each(w, &watchers, struct log_watcher, node)
        if (w->loop == loop)
            return w;
    int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd < 0)
        return NULL;
    w = NEW(struct log_watcher);
    w->loop = loop;
    w->fd = fd;
    list_init(&w->streams);
    list_push_back(&watchers, &w->node);
    loop_fd_init(&w->source, loop, "logs", watcher_on_inotify);
    if (loop_fd_start(&w->source, fd, LOOP_READ) < 0) {
        watcher_release(w);
        return NULL;
    }
    return w;
}

/* Watches the directory, not the file: rotation renames one and creates another. A worker has opened it, because the
 * lookup of a path can block. */
static bool watch_folder(struct log_stream *s)
{
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d", s->dir_fd);
    struct log_watcher *watcher = watcher_get(s->loop);

    if (!watcher)
        return false;
    /* the same folder has the same wd, and the first mask counts for all */
    s->wd = inotify_add_watch(watcher->fd, path, IN_MODIFY | IN_CREATE | IN_MOVED_TO | IN_ONLYDIR);
    if (s->wd < 0) {
        watcher_release(watcher);
        return false;
    }
    s->watcher = watcher;
    list_push_back(&watcher->streams, &s->node);
    return true;
}

static void unwatch_folder(struct log_stream *s)
{
    struct log_watcher *watcher = TAKE_PTR(s->watcher);
    struct log_stream *other;
    bool shared = false;

    if (!watcher)
        return;
    list_remove(&s->node);
    list_each(other, &watcher->streams, struct log_stream, node)
        shared = shared || other->wd == s->wd;
    if (!shared)
        (void)inotify_rm_watch(watcher->fd, s->wd); /* a removed folder has lost its watch already */
    watcher_release(watcher);
}

/* ---- the stream ---- */

static void log_stream_close_files(struct worker_job *job)
{
    struct log_stream *s = container_of(job, struct log_stream, job);

    log_reader_done(&s->reader);
    cleanup_close(&s->dir_fd);
}

static void log_stream_on_closed(struct worker_job *job)
{
    free(container_of(job, struct log_stream, job));
}

/* Closing the last descriptor of a removed log frees its blocks, which is work for the disk. */
static void log_stream_destroy(struct log_stream *s)
{
    SUBJECT_SCOPE(s->subject);

    buf_done(&s->ready);
    worker_submit(s->loop, WORKER_READ, &s->job, log_stream_close_files, log_stream_on_closed);
}

struct log_stream *log_stream_free(struct log_stream *s)
{
    if (!s)
        return NULL;
    unwatch_folder(s);
    loop_timer_stop(&s->patience);
    loop_timer_stop(&s->poll);
    s->freed = true;
    if (!s->busy)
        log_stream_destroy(s);
    return NULL;
}

void log_stream_wake(struct log_stream *s)
{
    s->changed = true;
    if (!s->busy) /* else the end of the piece calls it */
        s->events.on_change(s->events.user);
}

static void log_stream_on_patience(struct loop_timer *t)
{
    struct log_stream *s = container_of(t, struct log_stream, patience);

    s->impatient = true;
    log_stream_wake(s);
}

static void log_stream_on_poll(struct loop_timer *t)
{
    log_stream_wake(container_of(t, struct log_stream, poll));
}

int log_stream_open(struct loop *loop, const char *path, const struct log_options *options,
                    const struct log_stream_events *events, struct log_stream **ret, struct err *err)
{
    if (options->follow && path[0] != '/')
        return err_set(err, -EINVAL, "log path %s is not absolute", path);
    struct log_stream *s = NEW(struct log_stream);

    s->loop = loop;
    s->dir_fd = -1;
    s->subject = subject_current();
    s->events = *events;
    log_reader_init(&s->reader, path, options);
    buf_init(&s->ready, READY_BYTES);
    loop_timer_init(&s->patience, loop, "partial log line", log_stream_on_patience);
    loop_timer_init(&s->poll, loop, "log without inotify", log_stream_on_poll);
    *ret = s;
    return 0;
}

static int log_stream_open_files(struct log_stream *s)
{
    const char *path = s->reader.path;

    if (s->reader.options.follow) {
        AUTO(free) char *dir = xstrndup(path, (size_t)(strrchr(path, '/') - path));

        s->dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (s->dir_fd < 0)
            return err_errno(&s->err, errno, "watch %s", dir);
    }
    return log_reader_open(&s->reader, &s->err);
}

static void log_stream_run(struct worker_job *job)
{
    struct log_stream *s = container_of(job, struct log_stream, job);

    if (!s->opened)
        s->outcome = log_stream_open_files(s);
    s->opened = true;
    if (s->outcome == 0)
        s->outcome = log_reader_read(&s->reader, s->running, s->flush, &s->ready, s->max_bytes);
}

static void log_stream_on_piece(struct worker_job *job)
{
    struct log_stream *s = container_of(job, struct log_stream, job);

    s->busy = false;
    if (s->freed) {
        log_stream_destroy(s);
        return;
    }
    if (s->dir_fd >= 0 && !s->watcher) {
        if (watch_folder(s))
            s->changed = true; /* The log may have grown before the watch began. */
        else
            loop_timer_start(&s->poll, POLL_MS);
    }
    if (s->outcome == LOG_STREAM_WAIT && log_text_waits(&s->reader.text) && !loop_timer_running(&s->patience))
        loop_timer_start(&s->patience, OPEN_LINE_MS);
    s->events.on_change(s->events.user);
}

int log_stream_error(const struct log_stream *s, struct err *err)
{
    if (s->busy || s->outcome >= 0)
        return 0;
    err_copy(err, &s->err);
    return s->outcome;
}

int log_stream_read(struct log_stream *s, struct buf *out, size_t max_bytes, struct err *err)
{
    if (s->busy)
        return LOG_STREAM_SOON;
    if (s->ready.len) {
        buf_add(out, buf_str(&s->ready), s->ready.len);
        buf_clear(&s->ready);
        return 0;
    }
    if (log_stream_error(s, err) < 0 || s->outcome == LOG_STREAM_END || (s->outcome == LOG_STREAM_WAIT && !s->changed))
        return s->outcome;
    s->busy = true;
    s->changed = false;
    s->outcome = 0;
    s->max_bytes = max_bytes;
    s->running = s->events.is_running(s->events.user);
    s->flush = s->impatient;
    s->impatient = false;
    SUBJECT_SCOPE(s->subject); /* The client's connection asks for the next piece. */
    worker_submit(s->loop, WORKER_READ, &s->job, log_stream_run, log_stream_on_piece);
    return LOG_STREAM_SOON;
}
