/* SPDX-License-Identifier: Apache-2.0 */
/* fetch.c - tries the sources of a blob in order. */
#include "fetch.h"

#include <errno.h>
#include <fcntl.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "download.h"
#include "fetch_file.h"
#include "fetch_ingest.h"

#define OUTAGE_MIN_BYTES (1 * MIB) /* Less is cheap to download again, so an early error is more useful. */
#define OUTAGE_PAUSE_MS  1000

static void fetch_try_source(struct fetch *f);

static void fetch_stop_source(struct fetch *f)
{
    registry_wait_cancel(&f->hosts_ready);
    loop_timer_stop(&f->next_round);
    f->file = file_source_free(f->file);
    f->download = download_free(f->download);
}

static void fetch_end(struct fetch *f, const struct err *err)
{
    fetch_stop_source(f);
    f->ingest = ingest_free(f->ingest);
    f->on_done(f, err);
}

static void fetch_record_failure(const struct fetch *f, size_t source, const struct err *err)
{
    const char *name = source == 0 ? f->registry->content_dir : registry_host_name(f->registry, source - 1);
    registry_record_failure(f->registry, f->path, name, err);
}

/* Wrong content is blamed on this source. If a later one has sent the wrong part, it then gets a try of its own. */
static size_t fetch_suspect(const struct fetch *f)
{
    return ingest_bytes(f->ingest) == 0 ? f->source : f->first_sender;
}

/* ---- callbacks ---- */

static void fetch_on_verified(void *user, const struct err *failed)
{
    struct fetch *f = user;
    struct err all = ERR_INIT;
    size_t host = fetch_suspect(f); /* As a host's index, this number means the source behind the suspect. */
    if (failed && failed->code == -EBADMSG && f->registry) {
        fetch_record_failure(f, host, failed);
        if (registry_next_host(f->registry, f->path, &host, &all) == 0)
            f->next_source = host + 1;
        else
            all.code = -EBADMSG; /* The owner must know that the bytes which it has received are wrong. */
    }
    fetch_end(f, all.code ? &all : failed);
}

static void fetch_on_space(void *user)
{
    struct fetch *f = user;
    if (f->download)
        download_on_space(f->download);
    else if (f->file)
        file_source_on_space(f->file);
}

static void fetch_on_source_progress(void *user)
{
    struct fetch *f = user;
    if (f->on_progress)
        f->on_progress(f, ingest_bytes(f->ingest));
}

static void fetch_on_source_done(void *user, const struct err *err)
{
    struct fetch *f = user;
    fetch_stop_source(f);
    if (!err) {
        ingest_finish(f->ingest);
    } else if (!f->registry || (err->code == -EBADMSG && ingest_bytes(f->ingest) > 0 && f->source == f->first_sender)) {
        fetch_on_verified(f, err);
    } else {
        if (f->source > 0 || err->code != -ENOENT)
            fetch_record_failure(f, f->source, err);
        f->saw_outage |= f->source > 0 && registry_is_outage(f->registry, f->source - 1, err);
        f->source++;
        fetch_try_source(f);
    }
}

/* ---- sources ---- */

static int fetch_start_file(struct fetch *f, int dir_fd, const char *path, struct err *err)
{
    const struct file_source_opts opts = {
        .loop = f->loop,
        .dir_fd = dir_fd,
        .path = path,
        .size_bytes = f->size_bytes,
        .ingest = f->ingest,
        .on_progress = fetch_on_source_progress,
        .on_done = fetch_on_source_done,
        .user = f,
    };
    return file_source_start(&opts, &f->file, err);
}

static bool fetch_start_content_store(struct fetch *f)
{
    if (!f->registry->content_dir || !f->to_pipe || !f->digest || digest_check(f->digest, NULL) < 0)
        return false;
    AUTO(free) char *path = xasprintf("%s/blobs/%.6s/%s", f->registry->content_dir, f->digest, digest_hex(f->digest));
    return fetch_start_file(f, AT_FDCWD, path, NULL) == 0;
}

/* All hosts have failed. Returns true if another round follows. */
static bool fetch_wait_out_outage(struct fetch *f, struct err *err)
{
    const struct registry *r = f->registry;
    if (!TAKE(f->saw_outage, false) || r->unfinished_bytes < OUTAGE_MIN_BYTES)
        return false;
    if (!f->outage_since_ms || f->outage_bytes != ingest_bytes(f->ingest)) {
        AUTO(free)
        char *message = xasprintf("the download of %s is interrupted and will resume: %s", r->text, err->msg);
        f->outage_since_ms = clock_boot_ms();
        f->outage_bytes = ingest_bytes(f->ingest);
        if (r->warn)
            r->warn(message);
    }
    if (clock_boot_ms() - f->outage_since_ms >= r->progress_timeout_ms) {
        (void)err_wrap(err, "no progress within images.progressTimeout");
        return false;
    }
    loop_timer_start(&f->next_round, OUTAGE_PAUSE_MS);
    return true;
}

static void fetch_on_next_round(struct loop_timer *t)
{
    struct fetch *f = container_of(t, struct fetch, next_round);
    f->source = f->first_source > 0 ? f->first_source : 1;
    fetch_try_source(f);
}

static void fetch_try_source(struct fetch *f)
{
    struct err err = ERR_INIT;
    if (f->source == 0 && fetch_start_content_store(f))
        return;
    struct download_opts opts = {
        .registry = f->registry,
        .host = f->source > 0 ? f->source - 1 : 0,
        .path = f->path,
        .size_bytes = f->size_bytes,
        .ingest = f->ingest,
        .on_progress = fetch_on_source_progress,
        .on_done = fetch_on_source_done,
        .user = f,
    };
    if (registry_next_host(f->registry, f->path, &opts.host, &err) < 0) {
        if (!fetch_wait_out_outage(f, &err))
            fetch_end(f, &err);
        return;
    }
    f->source = opts.host + 1;
    f->first_sender = fetch_suspect(f);
    f->download = download_start(&opts);
}

static void fetch_on_hosts_ready(struct loop_defer *d)
{
    fetch_try_source(container_of(d, struct fetch, hosts_ready.defer));
}

int fetch_start(struct fetch *f, const struct fetch_opts *opts, fetch_progress_fn on_progress, fetch_done_fn on_done,
                struct err *err)
{
    const struct ingest_opts ingest = {
        .loop = opts->loop,
        .budget = opts->registry ? opts->registry->budget : NULL,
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
    *f = (struct fetch){
        .on_progress = on_progress,
        .on_done = on_done,
        .loop = opts->loop,
        .registry = opts->registry,
        .path = xstrdup(opts->source),
        .digest = xstrdup(opts->digest),
        .size_bytes = opts->size_bytes,
        .to_pipe = !opts->path,
        .source = opts->first_source,
        .first_sender = opts->first_source,
        .first_source = opts->first_source,
    };
    loop_timer_init(&f->next_round, f->loop, "image outage", fetch_on_next_round);
    int rc = ingest_new(&ingest, &f->ingest, err);
    if (rc == 0 && f->registry)
        registry_wait(f->registry, &f->hosts_ready, fetch_on_hosts_ready);
    else if (rc == 0)
        rc = fetch_start_file(f, opts->dir_fd, f->path, err);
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
    *f = (struct fetch){ .on_done = NULL };
}
