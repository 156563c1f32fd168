/* SPDX-License-Identifier: Apache-2.0 */
/* fetch.c - feeds the sources of a blob to an ingest, one after the other. */
#include "fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "fetch_file.h"
#include "fetch_ingest.h"
#include "partial/partial.h"

struct partial_opening {
    struct work work;
    struct fetch *fetch; /* It is NULL after a cancellation. */
    struct loop *loop;
    struct partial_opts opts;
    struct partial *partial;
};

static void fetch_start_partial(struct fetch *f);
static void fetch_start_puller(struct fetch *f);

static void fetch_stop_source(struct fetch *f)
{
    if (f->opening)
        f->opening->fetch = NULL;
    f->opening = NULL;
    f->file = file_source_free(f->file);
    puller_call_cancel(&f->call);
}

static void fetch_set_source(struct fetch *f, enum fetch_source source)
{
    f->source = source;
    if (ingest_bytes(f->ingest) == 0)
        f->first_sender = source;
}

static void fetch_report_progress(void *user)
{
    struct fetch *f = user;

    if (f->on_progress)
        f->on_progress(f, ingest_bytes(f->ingest));
}

/* ---- the end ---- */

static struct puller_command fetch_blame_command(const struct fetch *f, uint32_t host, const struct err *err)
{
    struct puller_command command = { .type = PULLER_BLAME, .host = host, .code = err->code };

    (void)snprintf(command.path, sizeof(command.path), "%s", f->path);
    (void)snprintf(command.text, sizeof(command.text), "%s", err->msg);
    return command;
}

static void fetch_on_blamed(struct puller_call *call)
{
    struct fetch *f = container_of(call, struct fetch, call);
    struct err err = f->wrong_content;
    char nothing;

    if (puller_call_read(call, &nothing, 1) != 0)
        return;
    puller_call_cancel(call);

    if (call->result.err.code) /* The code stays, because the owner must know that its bytes are wrong. */
        (void)err_set(&err, -EBADMSG, "%s", call->result.err.msg);
    else
        f->next_source = call->result.host + 1;
    f->on_done(f, &err);
}

/* If a later source has sent the wrong part, it gets a try of its own when the first one is out. */
static void fetch_on_verified(void *user, const struct err *failed)
{
    struct fetch *f = user;
    const bool is_wrong = failed && failed->code == -EBADMSG && f->opts.puller && !f->has_tried_all_hosts;

    fetch_stop_source(f);
    f->ingest = ingest_free(f->ingest);
    if (is_wrong && f->first_sender == FETCH_PARTIAL)
        f->next_source = 1;
    if (!is_wrong || f->next_source) {
        f->on_done(f, failed);
        return;
    }

    const uint32_t host = f->first_sender == FETCH_PULLER ? (uint32_t)f->call.result.host : PULLER_HOST_IS_A_FILE;
    const struct puller_command command = fetch_blame_command(f, host, failed);
    f->wrong_content = *failed;
    puller_call_start(&f->call, f->opts.puller, &command, fetch_on_blamed);
}

static void fetch_on_space(void *user)
{
    struct fetch *f = user;

    if (f->file)
        file_source_on_space(f->file);
    else
        puller_call_resume(&f->call);
}

/* ---- files ---- */

static void fetch_after_content_store(struct fetch *f, const struct err *err)
{
    if (!err || (err->code == -EBADMSG && ingest_bytes(f->ingest) > 0)) {
        ingest_finish(f->ingest, err);
        return;
    }

    if (err->code != -ENOENT) {
        const struct puller_command command = fetch_blame_command(f, PULLER_HOST_IS_A_FILE, err);

        puller_blame(f->opts.puller, &command);
    }
    fetch_start_partial(f);
}

static void fetch_on_file_done(void *user, const struct err *err)
{
    struct fetch *f = user;

    fetch_stop_source(f);
    if (f->source == FETCH_CONTENT_STORE)
        fetch_after_content_store(f, err);
    else if (f->source == FETCH_PARTIAL)
        fetch_start_puller(f);
    else
        ingest_finish(f->ingest, err);
}

static int fetch_start_file(struct fetch *f, enum fetch_source source, const char *path, struct err *err)
{
    const struct file_source_opts opts = {
        .loop = f->opts.loop,
        .dir_fd = source == FETCH_DIRECTORY ? f->opts.dir_fd : AT_FDCWD,
        .path = path,
        .size_bytes = source == FETCH_PARTIAL ? -1 : f->opts.size_bytes,
        .ingest = f->ingest,
        .on_progress = fetch_report_progress,
        .on_done = fetch_on_file_done,
        .user = f,
    };

    fetch_set_source(f, source);
    return file_source_start(&opts, &f->file, err);
}

static void fetch_start_content_store(struct fetch *f, bool may_use_it)
{
    const char *directory = puller_content_dir(f->opts.puller);

    if (may_use_it && directory && digest_check(f->digest, NULL) == 0) {
        AUTO(free) char *path = xasprintf("%s/blobs/%.6s/%s", directory, f->digest, digest_hex(f->digest));

        if (fetch_start_file(f, FETCH_CONTENT_STORE, path, NULL) == 0)
            return;
    }
    fetch_start_partial(f);
}

static int fetch_run_open_partial(void *request, struct err *err)
{
    struct partial_opening *o = request;

    (void)err;
    o->partial = partial_open(&o->opts);
    return 0;
}

static void fetch_on_partial_opened(void *user, const struct err *err)
{
    const struct partial_opening *o = user;
    struct fetch *f = o->fetch;

    (void)err;
    if (!f) {
        partial_close_later(o->partial, o->loop);
        return;
    }
    f->opening = NULL;
    f->has_partial = o->partial != NULL;
    if (o->partial)
        ingest_keep_in(f->ingest, o->partial);
    if (o->partial && partial_bytes(o->partial) > 0) {
        if (fetch_start_file(f, FETCH_PARTIAL, f->partial_path, NULL) == 0)
            return;
    }
    fetch_start_puller(f);
}

static void fetch_start_partial(struct fetch *f)
{
    if (!f->partial_path || ingest_bytes(f->ingest) > 0) {
        fetch_start_puller(f);
        return;
    }

    struct partial_opening *o = f->opening = work_new(sizeof(*o));
    o->fetch = f;
    o->loop = f->opts.loop;
    o->opts = (struct partial_opts){
        .path = arena_strdup(o->work.arena, f->partial_path),
        .size_bytes = (uint64_t)f->opts.size_bytes,
        .min_free_bytes = f->opts.min_free_bytes,
        /* After wrong content, the file starts again, even if it could not be removed. */
        .starts_empty = f->opts.first_source > 0,
    };
    work_start(&o->work, o->loop, WORKER_DISK, fetch_run_open_partial, fetch_on_partial_opened, o);
}

/* ---- the puller ---- */

static void fetch_on_content(struct puller_call *call)
{
    struct fetch *f = container_of(call, struct fetch, call);
    const struct iovec space = ingest_space(f->ingest);
    struct err err = ERR_INIT;

    if (space.iov_len == 0) {
        puller_call_pause(call);
        return;
    }

    const ssize_t n = puller_call_read(call, space.iov_base, space.iov_len);
    if (n < 0)
        return;
    if (n == 0 && call->result.err.code == -ETIME) { /* A new process continues the download. */
        fetch_stop_source(f);
        fetch_start_puller(f);
        return;
    }
    if (n == 0) {
        err = call->result.err;
        f->has_tried_all_hosts = err.code && !call->result.has_wrong_content;
    } else if (ingest_commit(f->ingest, (size_t)n, &err) == 0) {
        fetch_report_progress(f);
        return;
    }
    fetch_stop_source(f);
    ingest_finish(f->ingest, err.code ? &err : NULL);
}

static void fetch_start_puller(struct fetch *f)
{
    struct puller_command command = {
        .type = PULLER_GET_BLOB,
        .host = f->opts.first_source > 0 ? (uint32_t)(f->opts.first_source - 1) : 0,
        .offset = ingest_bytes(f->ingest),
        .size_bytes = f->opts.size_bytes,
        .max_bytes = f->opts.max_bytes,
    };

    if (command.size_bytes > 0 && command.offset == (uint64_t)command.size_bytes) {
        ingest_finish(f->ingest, NULL);
        return;
    }
    (void)snprintf(command.path, sizeof(command.path), "%s", f->path);
    fetch_set_source(f, FETCH_PULLER);
    puller_call_start(&f->call, f->opts.puller, &command, fetch_on_content);
}

/* ---- the interface ---- */

int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err)
{
    const struct ingest_opts ingest = {
        .loop = opts->loop,
        .path = opts->path,
        .sink_fd = opts->sink_fd,
        .digest = opts->digest,
        .size_bytes = opts->size_bytes,
        .max_bytes = opts->max_bytes,
        .min_free_bytes = opts->min_free_bytes,
        .on_space = fetch_on_space,
        .on_finish = fetch_on_verified,
        .user = f,
    };

    *f = (struct fetch){ .on_progress = on_progress, .on_done = on_done, .opts = *opts };
    f->opts.path = NULL;
    f->path = xstrdup(TAKE_PTR(f->opts.source));
    f->digest = xstrdup(TAKE_PTR(f->opts.digest));
    f->partial_path = xstrdup(TAKE_PTR(f->opts.partial_path));

    int rc = 0;
    f->ingest = ingest_new(&ingest);
    if (opts->puller)
        fetch_start_content_store(f, !opts->path && opts->first_source == 0);
    else
        rc = fetch_start_file(f, FETCH_DIRECTORY, f->path, err);
    if (rc < 0)
        fetch_cancel(f);
    return rc;
}

void fetch_cancel(struct fetch *f)
{
    fetch_stop_source(f);
    (void)ingest_free(f->ingest);
    free(f->path);
    free(f->digest);
    free(f->partial_path);
    *f = (struct fetch){ .on_done = NULL };
}
