/* SPDX-License-Identifier: Apache-2.0 */
#include "download.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"

#define PIECE         DOWNLOAD_PIECE_BYTES
#define OPEN_END      UINT64_MAX
#define SPLIT_MIN     (2 * PIECE) /* A smaller rest is not worth new connections. */
#define FAST_PIECE_MS 12          /* A stream that delivers a piece sooner is limited by the CPU, not by the network. */
#define SPLITS_MAX    3           /* After so many failed splits, the download stays one stream. */

/* One request: the open-ended stream, or a piece. The window always has space for a piece, so only a stream pauses. */
struct download_part {
    struct download *download;
    struct registry_get get;
    struct loop_timer retry;
    unsigned failures;
    uint64_t offset, end; /* The part still has to deliver these bytes. */
    uint64_t first;       /* The current request began at this offset. */
    uint64_t skip_bytes;  /* The host ignored the range, and sends these bytes again. */
    bool active, checked, paused;
    bool ranged; /* The request has a Range header. */
    bool cut;    /* The request is open-ended, but the part has got an end since. */
};

struct download {
    struct download_opts opts;
    struct download_part parts[DOWNLOAD_CONNECTIONS];
    struct loop_defer advance;
    uint64_t assigned; /* The bytes before this offset have arrived or belong to a part. A stream takes all. */
    char *location;    /* The host has redirected the last request here. */
    bool supports_ranges, rejects_ranges, complete;
    unsigned failed_splits;
    uint64_t flowing_from; /* The stream has not paused since this offset and time. */
    int64_t flowing_since_ms;
    struct err err;
};

/* ---- responses ---- */

/* Reads a decimal number. Returns false if there is none, or if it is too large. */
static bool download_read_number(const char **s, uint64_t *ret)
{
    const size_t len = strspn(*s, "0123456789");
    AUTO(free) char *digits = xstrndup(*s, len);
    *s += len;
    return str_to_u64(digits, INT64_MAX, ret) == 0;
}

bool download_range_is_valid(const char *content_range, uint64_t first, int64_t size_bytes)
{
    uint64_t got_first = 0, last = first, total = 0;
    if (!content_range || strncasecmp(content_range, "bytes ", strlen("bytes ")) != 0)
        return false;
    const char *s = content_range + strlen("bytes ");
    if (!download_read_number(&s, &got_first) || got_first != first || *s != '-')
        return false;
    s++;
    if (*s != '/') {
        if (!download_read_number(&s, &last))
            return false;
    }
    if (last < first || *s != '/')
        return false;
    s++;
    if (size_bytes >= 0 && last >= (uint64_t)size_bytes)
        return false;
    if (str_eq(s, "*"))
        return true;
    if (!download_read_number(&s, &total) || *s || last >= total)
        return false;
    return size_bytes < 0 || total == (uint64_t)size_bytes;
}

static int download_check_response(struct download_part *p, struct err *err)
{
    struct download *d = p->download;
    const int64_t size = d->opts.size_bytes;
    const char *range = http_call_header(&p->get.call, "Content-Range");
    int64_t length = 0;
    p->checked = true;
    free(d->location);
    d->location = xstrdup(registry_get_location(&p->get));
    /* Some hosts send a range with status 200. */
    const bool has_valid_range = p->ranged && p->first > 0 && download_range_is_valid(range, p->first, size);
    d->supports_ranges = http_call_status(&p->get.call) == 206 || has_valid_range;
    d->flowing_from = p->offset;
    d->flowing_since_ms = clock_boot_ms();
    if (d->supports_ranges) {
        if (download_range_is_valid(range, d->rejects_ranges ? 0 : p->first, size)) {
            p->skip_bytes = d->rejects_ranges ? p->first : 0;
            return 0;
        }
        return err_set(err, -EPROTO, "%s: the registry sent a range that was not requested", d->opts.path);
    }
    if (p->end != OPEN_END) {
        d->failed_splits = SPLITS_MAX;
        return err_set(err, -EPROTO, "%s: the registry ignored a range", d->opts.path);
    }
    p->skip_bytes = p->first;
    if (size >= 0 &&
        str_to_i64(str_or(http_call_header(&p->get.call, "Content-Length"), ""), 0, INT64_MAX, &length) == 0 &&
        length != size)
        return err_set(err, -EBADMSG, "%s: %lld bytes received instead of %lld", d->opts.path, (long long)length,
                       (long long)size);
    return 0;
}

/* ---- one part ---- */

static void download_part_stop(struct download_part *p)
{
    registry_get_cancel(&p->get);
    loop_timer_stop(&p->retry);
    p->active = p->paused = false;
    loop_defer_start(&p->download->advance);
}

static void download_stop_parts(struct download *d)
{
    for (size_t i = 0; i < ARRAY_LEN(d->parts); i++)
        download_part_stop(&d->parts[i]);
}

/* A failed piece only ends the split: one stream takes over, and has its own retries. A refused stream is tried
 * once more without a range, because hosts and proxies reject ranges with all kinds of statuses. */
static void download_part_fail(struct download_part *p, const struct err *err)
{
    struct download *d = p->download;
    const bool refused = err->code == -EPROTO || err->code == -EACCES;
    if (p->end == OPEN_END && p->ranged && refused)
        d->rejects_ranges = true;
    else if (p->end == OPEN_END)
        err_copy(&d->err, err);
    d->failed_splits++;
    download_stop_parts(d);
    ingest_rewind(d->opts.ingest);
    d->assigned = ingest_bytes(d->opts.ingest);
    d->supports_ranges = false; /* The next response decides that anew. */
}

/* Returns the number of bytes that no part has taken yet. The size must be known. */
static uint64_t download_rest(const struct download *d, uint64_t from)
{
    return from < (uint64_t)d->opts.size_bytes ? (uint64_t)d->opts.size_bytes - from : 0;
}

/* Gives the stream an end if it has been the bottleneck for a whole piece, and if the budget allows two more. */
static void download_consider_split(struct download_part *p)
{
    struct download *d = p->download;
    if (p->offset - d->flowing_from < PIECE)
        return;
    const int64_t now_ms = clock_boot_ms(), took_ms = now_ms - d->flowing_since_ms;
    const uint64_t end = p->offset / DOWNLOAD_CHUNK_BYTES * DOWNLOAD_CHUNK_BYTES + PIECE;
    d->flowing_from = p->offset;
    d->flowing_since_ms = now_ms;
    if (!d->supports_ranges || d->rejects_ranges || d->failed_splits >= SPLITS_MAX || d->opts.size_bytes < 0 ||
        download_rest(d, p->offset) < SPLIT_MIN + PIECE / 2 || took_ms < FAST_PIECE_MS)
        return;
    if (!ingest_reserve(d->opts.ingest, end + PIECE))
        return;
    p->cut = true;
    p->end = d->assigned = end;
    loop_defer_start(&d->advance);
}

static enum http_data download_on_data(struct registry_get *g, const void *data, size_t len)
{
    struct download_part *p = container_of(g, struct download_part, get);
    struct download *d = p->download;
    struct err err;
    int rc = p->checked ? 0 : download_check_response(p, &err);
    const size_t skip = p->skip_bytes < len ? (size_t)p->skip_bytes : len;
    const size_t wanted = p->end - p->offset < len - skip ? (size_t)(p->end - p->offset) : len - skip;
    if (rc == 0)
        rc = ingest_put(d->opts.ingest, p->offset, (const char *)data + skip, wanted, &err);
    if (rc < 0) {
        download_part_fail(p, &err);
        return HTTP_DATA_OK;
    }
    if (rc == INGEST_FULL) {
        p->paused = true;
        d->flowing_from = p->offset;
        return HTTP_DATA_PAUSE;
    }
    p->skip_bytes -= skip;
    p->offset += wanted;
    d->opts.on_progress(d->opts.user);
    /* A piece's own request ends by itself, which keeps its connection. */
    if (p->offset == p->end && (p->cut || skip + wanted < len))
        download_part_stop(p);
    else if (p->end == OPEN_END)
        download_consider_split(p);
    return HTTP_DATA_OK;
}

static bool download_part_may_retry(const struct download_part *p, const struct err *err)
{
    /* After EAGAIN, the registry code has already retried. */
    static const int permanent[] = { ENOENT, EACCES, EPROTO, EINVAL, EKEYREJECTED, ELOOP, E2BIG, EAGAIN };
    const struct download_opts *o = &p->download->opts;
    for (size_t i = 0; i < ARRAY_LEN(permanent); i++)
        if (err->code == -permanent[i])
            return false;
    if (err->code == -ETIMEDOUT && p->offset == p->first && o->registry->hosts[o->host].given_up)
        return false;
    return p->offset > p->first || (p->end == OPEN_END && !registry_has_host(o->registry, o->path, o->host + 1));
}

static void download_on_response_end(struct registry_get *g, const struct err *failed)
{
    struct download_part *p = container_of(g, struct download_part, get);
    struct download *d = p->download;
    const int64_t size = d->opts.size_bytes;
    const bool progressed = p->offset > p->first, partial = !failed && http_call_status(&g->call) == 206;
    struct err err = ERR_INIT;
    if (failed)
        err_copy(&err, failed);
    else if (size >= 0)
        (void)err_set(&err, -ECONNRESET, "%s: only %llu of %lld bytes received", d->opts.path,
                      (unsigned long long)p->offset, (long long)size);
    if (progressed)
        p->failures = 0;
    /* A failure after the last byte does not matter. */
    const bool has_last_byte = p->offset == p->end || (size > 0 && p->offset == (uint64_t)size);
    const bool is_empty_blob = size == 0 && !failed;
    if (!err.code || has_last_byte || is_empty_blob) {
        d->complete |= p->end == OPEN_END;
        download_part_stop(p);
    } else if (partial && progressed) { /* The host limits the length of a range. */
        loop_timer_start(&p->retry, 0);
    } else {
        bool will_retry = download_part_may_retry(p, &err);
        if (will_retry)
            will_retry = registry_pause(&g->call, &p->failures, &p->retry);
        if (!will_retry)
            download_part_fail(p, &err);
    }
}

/* The first request for a large blob has a range, because the response then shows whether the host supports them. */
static void download_part_send(struct download_part *p)
{
    const struct download *d = p->download;
    const bool large = d->opts.size_bytes >= (int64_t)(SPLIT_MIN + PIECE);
    char range[64];
    if (p->end == OPEN_END)
        (void)snprintf(range, sizeof(range), "bytes=%llu-", (unsigned long long)p->offset);
    else
        (void)snprintf(range, sizeof(range), "bytes=%llu-%llu", (unsigned long long)p->offset,
                       (unsigned long long)p->end - 1);
    p->ranged = !d->rejects_ranges && (p->offset > 0 || large);
    const struct registry_request request = {
        .host = d->opts.host,
        .path = d->opts.path,
        .accept = "*/*",
        .range = p->ranged ? range : NULL,
        .location = d->location,
    };
    p->first = p->offset;
    p->skip_bytes = 0;
    p->checked = p->paused = p->cut = false;
    p->get.no_retry = p->end != OPEN_END;
    registry_get_start(&p->get, &request);
}

static void download_on_retry(struct loop_timer *t)
{
    download_part_send(container_of(t, struct download_part, retry));
}

static void download_part_start(struct download_part *p, uint64_t end)
{
    struct download *d = p->download;
    p->active = true;
    p->failures = 0;
    p->offset = d->assigned;
    d->assigned = end;
    p->end = end;
    registry_get_init(&p->get, d->opts.registry, download_on_data, download_on_response_end, 0);
    download_part_send(p);
}

/* ---- all parts ---- */

static void download_start_pieces(struct download *d)
{
    for (size_t i = 0; i < ARRAY_LEN(d->parts) && d->supports_ranges; i++) {
        const uint64_t rest = download_rest(d, d->assigned), end = d->assigned + (rest < PIECE ? rest : PIECE);
        if (!d->parts[i].active && rest > 0) {
            if (ingest_reserve(d->opts.ingest, end))
                download_part_start(&d->parts[i], end);
        }
    }
}

static bool download_is_idle(const struct download *d)
{
    for (size_t i = 0; i < ARRAY_LEN(d->parts); i++)
        if (d->parts[i].active)
            return false;
    return true;
}

static void download_advance(struct loop_defer *defer)
{
    struct download *d = container_of(defer, struct download, advance);
    const bool all_arrived = d->opts.size_bytes > 0 && ingest_bytes(d->opts.ingest) == (uint64_t)d->opts.size_bytes;
    const bool is_finished = download_is_idle(d) && (d->complete || all_arrived);
    if (d->err.code || is_finished) {
        const struct err err = d->err;
        d->opts.on_done(d->opts.user, err.code ? &err : NULL);
        return;
    }
    if (d->assigned == OPEN_END)
        return;
    download_start_pieces(d);
    /* A split download without requests waits for its consumer. If that is not the obstacle, the budget is, and one
     * stream needs none. */
    if (download_is_idle(d) && !(d->supports_ranges && ingest_has_backlog(d->opts.ingest)))
        download_part_start(&d->parts[0], OPEN_END);
}

void download_on_space(struct download *d)
{
    if (d->assigned != OPEN_END)
        loop_defer_start(&d->advance);
    /* A paused stream resumes only when it can run for a while. */
    for (size_t i = 0; i < ARRAY_LEN(d->parts) && !ingest_has_backlog(d->opts.ingest); i++) {
        if (!d->parts[i].paused)
            continue;
        d->parts[i].paused = false;
        d->flowing_since_ms = clock_boot_ms();
        http_call_resume(&d->parts[i].get.call);
    }
}

struct download *download_start(const struct download_opts *opts)
{
    struct download *d = NEW(struct download);
    d->opts = *opts;
    d->assigned = ingest_bytes(opts->ingest);
    loop_defer_init(&d->advance, opts->registry->loop, "image download", download_advance);
    for (size_t i = 0; i < ARRAY_LEN(d->parts); i++) {
        d->parts[i].download = d;
        loop_timer_init(&d->parts[i].retry, opts->registry->loop, "image download retry", download_on_retry);
    }
    loop_defer_start(&d->advance);
    return d;
}

struct download *download_free(struct download *d)
{
    if (!d)
        return NULL;
    download_stop_parts(d);
    loop_defer_stop(&d->advance);
    free(d->location);
    free(d);
    return NULL;
}
