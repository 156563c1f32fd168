/* SPDX-License-Identifier: Apache-2.0 */
#include "fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "digest.h"

#define CHUNK_BYTES ((size_t)(256 * KIB)) /* written when so much has come */
#define FILL_BYTES  (2 * CHUNK_BYTES)     /* no more is taken while a chunk is being written */

/* ---- content on its way to disk ---- */

struct ingest {
    struct loop *loop;
    char *path, *digest; /* digest NULL: not known */
    int64_t size_bytes;  /* < 0: not known, and no more than max_bytes */
    uint64_t max_bytes;
    void (*on_room)(void *user);
    void (*on_finish)(void *user, const struct err *err);
    void *user;
    int fd;
    uint64_t bytes;
    struct buf fill, chunk; /* fill: the loop's; chunk: the worker's while writing */
    struct digest_state *hash;
    struct worker_job job;
    struct loop_fd sink;
    size_t sent_bytes; /* The part of chunk that the pipe has taken. */
    bool sending;
    struct err err; /* the worker's while writing */
    struct err seen;
    bool writing, finishing, finished, refused, dead;
};

static void ingest_send(struct loop_fd *sink, int events);

int ingest_new(const struct fetch_opts *opts, void (*on_room)(void *user),
               void (*on_finish)(void *user, const struct err *err), void *user, struct ingest **ret, struct err *err)
{
    if (opts->path)
        effect("ingest.create");
    int fd = opts->path ? open(opts->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : opts->sink_fd;
    if (fd < 0)
        return err_errno(err, errno, "create %s", opts->path);
    struct ingest *in = NEW(struct ingest);
    *in = (struct ingest){
        .loop = opts->loop,
        .path = xstrdup(opts->path),
        .digest = xstrdup(opts->digest),
        .size_bytes = opts->size_bytes,
        .max_bytes = opts->max_bytes,
        .on_room = on_room,
        .on_finish = on_finish,
        .user = user,
        .fd = fd,
        .hash = digest_new(opts->digest),
    };
    loop_fd_init(&in->sink, opts->loop, "image pipe", ingest_send);
    buf_init(&in->fill, FILL_BYTES);
    buf_init(&in->chunk, FILL_BYTES);
    *ret = in;
    return 0;
}

static void ingest_destroy(struct ingest *in)
{
    loop_fd_stop(&in->sink);
    if (in->fd >= 0)
        (void)close(in->fd);
    if (!in->finished && in->path)
        (void)unlink(in->path);
    (void)digest_free(in->hash);
    buf_done(&in->fill);
    buf_done(&in->chunk);
    free(in->path);
    free(in->digest);
    free(in);
}

struct ingest *ingest_free(struct ingest *in)
{
    if (in && in->writing && !in->sending)
        in->dead = true;
    else if (in)
        ingest_destroy(in);
    return NULL;
}

static void ingest_run_write(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);
    if (in->err.code || !in->chunk.len)
        return;
    if (!in->path || file_write_all(in->fd, in->chunk.data, in->chunk.len, &in->err) == 0)
        digest_add(in->hash, in->chunk.data, in->chunk.len);
}

static void ingest_end(struct ingest *in)
{
    struct err err = in->err.code ? in->err : in->seen;
    char actual[DIGEST_TEXT_MAX];
    digest_text(in->hash, actual);
    if (!err.code && in->size_bytes >= 0 && in->bytes != (uint64_t)in->size_bytes)
        (void)err_set(&err, -EBADMSG, "%s: %llu bytes came instead of %lld", str_or(in->digest, "content"),
                      (unsigned long long)in->bytes, (long long)in->size_bytes);
    if (!err.code && in->digest && !str_eq(actual, in->digest))
        (void)err_set(&err, -EBADMSG, "unexpected digest %s, expected %s", actual, in->digest);
    if (err.code == -ENOSPC || err.code == -EDQUOT)
        (void)err_set(&err, err.code, "no space left for the image on the disk of %s", in->path);
    in->finished = !err.code;
    in->err = err;
    (void)close(TAKE_FD(in->fd));
    in->on_finish(in->user, err.code ? &err : NULL);
}

static void start_write(struct ingest *in);

static void ingest_write_done(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);
    in->writing = false;
    buf_clear(&in->chunk);
    if (in->dead) {
        ingest_destroy(in);
        return;
    }
    if (in->fill.len >= CHUNK_BYTES || (in->finishing && in->fill.len && !in->err.code)) {
        start_write(in);
    } else if (in->finishing) {
        ingest_end(in);
        return;
    }
    if (TAKE(in->refused, false) || in->err.code)
        in->on_room(in->user);
}

static void ingest_send(struct loop_fd *sink, int events)
{
    struct ingest *in = container_of(sink, struct ingest, sink);
    (void)events;
    while (!in->dead && !in->err.code && in->sent_bytes < in->chunk.len) {
        ssize_t n = write(in->fd, in->chunk.data + in->sent_bytes, in->chunk.len - in->sent_bytes);
        if (n < 0 && errno == EAGAIN && loop_fd_start(sink, in->fd, LOOP_WRITE) == 0)
            return;
        if (n < 0)
            (void)err_errno(&in->err, errno, "write to the unpacker");
        else
            in->sent_bytes += (size_t)n;
    }
    loop_fd_stop(sink);
    in->sending = false;
    ingest_write_done(&in->job);
}

static void ingest_hashed(struct worker_job *job)
{
    struct ingest *in = container_of(job, struct ingest, job);
    in->sending = true;
    in->sent_bytes = 0;
    ingest_send(&in->sink, LOOP_WRITE);
}

static void start_write(struct ingest *in)
{
    struct buf empty = in->chunk;
    in->chunk = in->fill;
    in->fill = empty;
    in->writing = true;
    worker_submit(in->loop, WORKER_DISK, &in->job, ingest_run_write, in->path ? ingest_write_done : ingest_hashed);
}

bool ingest_add(struct ingest *in, const void *data, size_t len)
{
    uint64_t max = in->size_bytes >= 0 ? (uint64_t)in->size_bytes : in->max_bytes;
    if (!in->writing && in->err.code)
        return true; /* dropped */
    if (in->fill.len + len > FILL_BYTES) {
        in->refused = true;
        return false;
    }
    in->bytes += len;
    if (in->bytes > max) {
        if (!in->seen.code)
            (void)err_set(&in->seen, -EBADMSG, "%s: more than %llu bytes came", str_or(in->digest, "content"),
                          (unsigned long long)max);
        return true;
    }
    buf_add(&in->fill, data, len);
    if (!in->writing && in->fill.len >= CHUNK_BYTES)
        start_write(in);
    return true;
}

uint64_t ingest_bytes(const struct ingest *in)
{
    return in->bytes;
}

const struct err *ingest_error(const struct ingest *in)
{
    if (in->seen.code)
        return &in->seen;
    return !in->writing && in->err.code ? &in->err : NULL;
}

void ingest_finish(struct ingest *in)
{
    in->finishing = true;
    if (!in->writing)
        start_write(in); /* of what is left, or of nothing: the answer never comes from within */
}

/* ---- blobs ---- */

/* 206 goes on where we asked; 200 is the whole again; anything else in a 206 is not what we asked
 * for. */
static int check_range(struct fetch *f, struct err *err)
{
    unsigned long long first = 0;
    const char *range = http_call_header(&f->get.call, "Content-Range");
    if (http_call_status(&f->get.call) != 206) {
        f->skip_bytes = f->start_bytes;
        return 0;
    }
    f->skip_bytes = 0;
    if (!f->start_bytes || !range || sscanf(range, "bytes %llu-", &first) != 1 || first != f->start_bytes)
        return err_set(err, -EPROTO, "%s: the registry sent a range that was not asked for", f->opts.source);
    return 0;
}

static void fetch_give_up(struct fetch *f, const struct err *err)
{
    struct err copy = *err;
    registry_get_cancel(&f->get);
    f->on_done(f, &copy);
}

static enum http_data fetch_on_data(struct registry_get *g, const void *data, size_t len)
{
    struct fetch *f = container_of(g, struct fetch, get);
    struct err err = ERR_INIT;
    if (f->skip_bytes == UINT64_MAX && check_range(f, &err) < 0) {
        fetch_give_up(f, &err);
        return HTTP_DATA_OK;
    }
    if (f->skip_bytes >= len) {
        f->skip_bytes -= len;
        return HTTP_DATA_OK;
    }
    if (!ingest_add(f->ingest, (const char *)data + f->skip_bytes, len - (size_t)f->skip_bytes))
        return HTTP_DATA_PAUSE;
    f->skip_bytes = 0;
    if (ingest_error(f->ingest)) {
        fetch_give_up(f, ingest_error(f->ingest));
        return HTTP_DATA_OK;
    }
    if (f->on_progress)
        f->on_progress(f, ingest_bytes(f->ingest));
    return HTTP_DATA_OK;
}

static void retry_later(struct fetch *f, const struct err *err)
{
    /* EAGAIN: the registry has been asked again and again */
    static const int no_use[] = { ENOENT, EACCES, EPROTO, EINVAL, EKEYREJECTED, ELOOP, E2BIG, EAGAIN };
    bool retry = true;
    for (size_t i = 0; i < ARRAY_LEN(no_use); i++)
        retry = retry && err->code != -no_use[i];
    if (ingest_bytes(f->ingest) > f->start_bytes)
        f->failures = 0;
    if (!retry || !registry_pause(&f->get.call, &f->failures, &f->retry))
        fetch_give_up(f, err);
}

static void fetch_on_get_done(struct registry_get *g, const struct err *err)
{
    struct fetch *f = container_of(g, struct fetch, get);
    struct err cut = ERR_INIT;
    bool whole = f->opts.size_bytes > 0 && ingest_bytes(f->ingest) == (uint64_t)f->opts.size_bytes;
    if (err && !whole) { /* what breaks after the last byte has done its work */
        if (http_call_status(&g->call) == 416 && f->start_bytes && !TAKE(f->from_start, true))
            loop_timer_start(&f->retry, 0); /* it gives no parts: the whole again */
        else
            retry_later(f, err);
        return;
    }
    if (f->opts.size_bytes > 0 && ingest_bytes(f->ingest) < (uint64_t)f->opts.size_bytes) {
        (void)err_set(&cut, -ECONNRESET, "%s: only %llu of %lld bytes came", f->opts.source,
                      (unsigned long long)ingest_bytes(f->ingest), (long long)f->opts.size_bytes);
        retry_later(f, &cut);
        return;
    }
    ingest_finish(f->ingest);
}

static void fetch_on_retry(struct loop_timer *t)
{
    struct fetch *f = container_of(t, struct fetch, retry);
    struct err err = ERR_INIT;
    f->start_bytes = ingest_bytes(f->ingest);
    f->skip_bytes = UINT64_MAX; /* not known before the head */
    if (registry_get_start(&f->get, f->opts.source, "*/*", f->from_start ? 0 : f->start_bytes, &err) < 0)
        f->on_done(f, &err);
}

struct fetch_copy {      /* a reader on a worker, a chunk at a time */
    struct fetch *fetch; /* NULL: cancelled */
    struct worker_job job;
    bool reading;
    int fd;
    struct err err;
    ssize_t len;
    char data[64 * KIB];
};

static void copy_free(struct fetch_copy *c)
{
    if (c->fd >= 0)
        (void)close(c->fd);
    free(c);
}

static void copy_run(struct worker_job *job)
{
    struct fetch_copy *c = container_of(job, struct fetch_copy, job);
    c->len = read(c->fd, c->data, sizeof(c->data));
    if (c->len < 0)
        (void)err_errno(&c->err, errno, "read");
}

static void copy_next(struct fetch_copy *c);

static void copy_done(struct worker_job *job)
{
    struct fetch_copy *c = container_of(job, struct fetch_copy, job);
    struct fetch *f = c->fetch;
    c->reading = false;
    if (!f) {
        copy_free(c);
        return;
    }
    if (c->err.code) {
        struct err err = c->err;
        (void)err_wrap(&err, "%s", f->opts.source);
        f->on_done(f, &err);
        return;
    }
    if (c->len == 0) {
        ingest_finish(f->ingest);
        return;
    }
    if (ingest_add(f->ingest, c->data, (size_t)c->len)) {
        struct err err = ERR_INIT;
        if (ingest_error(f->ingest)) {
            err_copy(&err, ingest_error(f->ingest));
            f->on_done(f, &err);
        } else {
            copy_next(c);
        }
    }
}

static void copy_next(struct fetch_copy *c)
{
    if (c->fetch->on_progress)
        c->fetch->on_progress(c->fetch, ingest_bytes(c->fetch->ingest));
    c->reading = true;
    worker_submit(c->fetch->opts.loop, WORKER_DISK, &c->job, copy_run, copy_done);
}

static int copy_start(struct fetch *f, struct err *err)
{
    int fd = -1;
    int rc = path_open_beneath(f->opts.dir_fd, f->opts.source, O_RDONLY | O_NONBLOCK, 0, &fd, err);
    if (rc < 0)
        return rc;
    f->copy = NEW(struct fetch_copy);
    f->copy->fetch = f;
    f->copy->fd = fd;
    copy_next(f->copy);
    return 0;
}

static void on_room(void *user)
{
    struct fetch *f = user;
    if (f->opts.registry)
        http_call_resume(&f->get.call);
    else if (f->copy && ingest_add(f->ingest, f->copy->data, (size_t)f->copy->len))
        copy_next(f->copy);
}

static void on_finish(void *user, const struct err *err)
{
    struct fetch *f = user;
    f->on_done(f, err);
}

int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err)
{
    *f = (struct fetch){ .opts = *opts, .on_progress = on_progress, .on_done = on_done };
    f->opts.source = xstrdup(opts->source);
    int rc = ingest_new(opts, on_room, on_finish, f, &f->ingest, err);
    if (rc < 0) {
        fetch_cancel(f);
        return rc;
    }
    loop_timer_init(&f->retry, opts->loop, "image fetch retry", fetch_on_retry);
    if (opts->registry) {
        registry_get_init(&f->get, opts->registry, fetch_on_data, fetch_on_get_done, 0);
        f->skip_bytes = UINT64_MAX;
        rc = registry_get_start(&f->get, f->opts.source, "*/*", 0, err);
    } else {
        rc = copy_start(f, err);
    }
    if (rc < 0)
        fetch_cancel(f);
    return rc;
}

void fetch_cancel(struct fetch *f)
{
    if (f->retry.loop)
        loop_timer_stop(&f->retry);
    registry_get_cancel(&f->get);
    f->ingest = ingest_free(f->ingest);
    if (f->copy && f->copy->reading)
        f->copy->fetch = NULL;
    else if (f->copy)
        copy_free(f->copy);
    free((char *)(uintptr_t)f->opts.source);
    *f = (struct fetch){ .on_done = NULL };
}

/* ---- documents ---- */

static void doc_finish(struct doc *d, const struct err *failed)
{
    struct err err = ERR_INIT;
    if (failed)
        err_copy(&err, failed);
    if (!err.code) {
        digest_of(d->wanted, d->data.data ? d->data.data : "", d->data.len, d->digest);
        if (d->wanted && !str_eq(d->wanted, d->digest))
            (void)err_set(&err, -EBADMSG, "unexpected digest %s, expected %s", d->digest, d->wanted);
    }
    d->on_done(d, err.code ? &err : NULL);
}

static void doc_on_get_done(struct registry_get *g, const struct err *err)
{
    struct doc *d = container_of(g, struct doc, get);
    const char *digest = err ? NULL : registry_get_digest(g);
    if (digest) {
        d->digest_only = true;
        (void)snprintf(d->digest, sizeof(d->digest), "%s", digest);
        d->on_done(d, NULL);
        return;
    }
    if (!err) {
        struct buf *body = http_call_body(&g->call);
        buf_done(&d->data);
        d->data = *body;
        *body = (struct buf)BUF_INIT(0);
    }
    doc_finish(d, err);
}

struct doc_read {
    struct work work;
    struct doc *doc; /* NULL: cancelled */
    int dir_fd;
    const char *source;
    struct buf data;
};

static int run_read(void *request, struct err *err)
{
    struct doc_read *r = request;
    AUTO(close) int fd = -1;
    int rc = path_open_beneath(r->dir_fd, r->source, O_RDONLY | O_NONBLOCK, 0, &fd, err);
    while (rc == 0) {
        char *room = buf_reserve(&r->data, 16384);
        ssize_t n = room ? read(fd, room, 16384) : -1;
        if (!room)
            rc = err_set(err, -E2BIG, "%s is larger than %zu bytes", r->source, r->data.max_bytes);
        else if (n < 0)
            rc = err_errno(err, errno, "read %s", r->source);
        else if (n == 0)
            break;
        else
            buf_commit(&r->data, (size_t)n);
    }
    return rc;
}

static void read_done(void *user, const struct err *err)
{
    struct doc_read *r = user;
    struct doc *d = r->doc;
    (void)close(r->dir_fd);
    if (d) {
        d->read = NULL;
        buf_done(&d->data);
        d->data = TAKE(r->data, (struct buf)BUF_INIT(0));
        doc_finish(d, err);
    }
    buf_done(&r->data);
}

static int start_read(struct doc *d, const struct doc_opts *opts, struct err *err)
{
    int fd = fcntl(opts->dir_fd, F_DUPFD_CLOEXEC, 3);
    if (fd < 0)
        return err_errno(err, errno, "dup");
    struct doc_read *r = d->read = work_new(sizeof(*r));
    r->doc = d;
    r->dir_fd = fd;
    r->source = arena_strdup(r->work.arena, opts->source);
    buf_init(&r->data, opts->max_bytes + 16384);
    work_start(&r->work, opts->loop, WORKER_DISK, run_read, read_done, r);
    return 0;
}

int doc_start(struct doc *d, const struct doc_opts *opts, doc_done_fn on_done, struct err *err)
{
    doc_done(d);
    *d = (struct doc){ .on_done = on_done, .data = BUF_INIT(opts->max_bytes), .wanted = xstrdup(opts->digest) };
    if (!opts->registry)
        return start_read(d, opts, err);
    registry_get_init(&d->get, opts->registry, NULL, doc_on_get_done, opts->max_bytes);
    d->get.head = opts->digest_only;
    return registry_get_start(&d->get, opts->source, opts->accept, 0, err);
}

void doc_done(struct doc *d)
{
    registry_get_cancel(&d->get);
    if (d->read)
        d->read->doc = NULL;
    d->read = NULL;
    buf_done(&d->data);
    free(TAKE_PTR(d->wanted));
}
