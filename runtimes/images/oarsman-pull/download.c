/* SPDX-License-Identifier: Apache-2.0 */
#include "download.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "request.h"
#include "status.h"
#include "url.h"

#define CONNECTIONS   4
#define PIECE         (16 * (uint64_t)DOWNLOAD_CHUNK_BYTES)
#define SPLIT_MIN     (2 * PIECE) /* A smaller rest is not worth new connections. */
#define FAST_PIECE_MS 12          /* A stream that delivers a piece sooner is limited by the CPU, not by the network. */
#define SPLITS_MAX    3           /* After so many failed splits, the download stays one stream. */

#define TRICKLE_BYTES_PER_S 1024
#define TRICKLES_MAX        16

enum { STREAM_IS_SPLIT = 1 };

/* The stream or a piece, with the fiber that requests it. The window always has space for a piece, so only the stream
 * is ever paused. */
struct part {
    struct download *download;
    struct fiber *fiber; /* It is NULL if the part is unused. */
    bool is_piece;
    uint64_t offset, end; /* It still has to deliver these bytes. A stream has an end only if it fills a gap. */
    struct err err;

    /* These describe the current request. */
    struct request request;
    struct sink sink;
    uint64_t first, requested_end;
    uint64_t skip_bytes; /* The host has ignored the range, and sends these bytes again. */
    bool is_ranged, is_checked, is_trickling;
    int status;
    int64_t measured_since_ms; /* It is 0 before the first byte, and while the store is the obstacle. */
    uint64_t measured_bytes;
    struct err rejection; /* of the response, by the sink */
};

struct download {
    struct host *host;
    const struct blob *blob;
    struct fiber *fiber; /* It starts the parts, and waits for them. */
    struct part parts[CONNECTIONS];
    char *target; /* The host has redirected the last request here. */
    bool supports_ranges, rejects_ranges, is_complete;

    uint64_t flowing_from; /* The stream has not paused since this offset and time. */
    int64_t flowing_since_ms;
    bool stream_is_slow;
    unsigned failed_splits;
    bool is_split;
    uint64_t assigned; /* While it is split, the bytes before this offset have arrived or belong to a piece. */
    bool has_news;     /* A part has ended, or the window has moved. */
};

bool download_error_is_transient(int code)
{
    return code == -EAGAIN || code == -ECONNRESET || code == DOWNLOAD_TRICKLES || route_is_unreachable(code);
}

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

static int part_check_response(struct part *p, const struct response *response, struct err *err)
{
    struct download *d = p->download;
    const char *path = d->blob->path;
    const int64_t size = d->blob->size_bytes;
    int64_t length = 0;

    free(d->target);
    d->target = xstrdup(p->request.target);
    d->flowing_from = p->offset;
    d->flowing_since_ms = clock_boot_ms();

    /* Some hosts send a range with the status 200. */
    const char *range = response->content_range;
    const bool has_valid_range = p->is_ranged && p->first > 0 && download_range_is_valid(range, p->first, size);
    d->supports_ranges = response->status == 206 || has_valid_range;
    if (d->supports_ranges) {
        p->skip_bytes = d->rejects_ranges ? p->first : 0;
        if (!download_range_is_valid(range, p->first - p->skip_bytes, size))
            return err_set(err, -EPROTO, "%s: the registry sent a range that was not requested", path);
        return 0;
    }

    if (p->is_piece) {
        d->failed_splits = SPLITS_MAX;
        return err_set(err, -EPROTO, "%s: the registry ignored a range", path);
    }
    p->skip_bytes = p->first;
    p->end = WINDOW_NO_END; /* Each further gap would need the whole blob again. */
    window_rewind(d->blob->window);
    if (size < 0 || str_to_i64(str_or(response->content_length, ""), 0, INT64_MAX, &length) < 0)
        return 0;
    if (length != size)
        return err_set(err, -EBADMSG, "%s: %" PRId64 " bytes received instead of %" PRId64, path, length, size);
    return 0;
}

static int blob_check_size(const struct blob *blob, uint64_t bytes, struct err *err)
{
    const bool has_size = blob->size_bytes >= 0;
    const uint64_t max_bytes = has_size ? (uint64_t)blob->size_bytes : blob->max_bytes;

    if (bytes <= max_bytes)
        return 0;
    return err_set(err, -EBADMSG, "%s: more than %" PRIu64 " bytes received%s", url_path_digest(blob->path), max_bytes,
                   has_size ? "" : " (images.maxLayerSize)");
}

static void download_notify(struct download *d)
{
    d->has_news = true;
    fiber_wake(d->fiber);
}

/* The stream is slow if it has been the bottleneck for a whole piece. */
static void download_measure_stream(struct download *d, uint64_t offset)
{
    if (offset - d->flowing_from < PIECE)
        return;

    const int64_t now_ms = clock_boot_ms();
    if (now_ms - d->flowing_since_ms >= FAST_PIECE_MS) {
        d->stream_is_slow = true;
        download_notify(d);
    }
    d->flowing_from = offset;
    d->flowing_since_ms = now_ms;
}

/* Each replaced connection doubles the time for the next one, so a link that is slow itself still finishes. */
static void part_measure_trickle(struct part *p, size_t len)
{
    struct host *h = p->download->host;
    const int64_t now_ms = clock_boot_ms();
    const int64_t elapsed_ms = now_ms - p->measured_since_ms;

    if (p->measured_since_ms) {
        p->measured_bytes += len;
        if (elapsed_ms < (h->registry->config->progress_timeout_ms / 10) << h->trickles)
            return;
        p->is_trickling = p->measured_bytes < (uint64_t)elapsed_ms * TRICKLE_BYTES_PER_S / 1000;
        if (!p->is_trickling)
            h->trickles = 0;
        else if (h->trickles < TRICKLES_MAX)
            h->trickles++;
    }
    p->measured_since_ms = now_ms;
    p->measured_bytes = 0;
}

static enum sink_result part_write(struct sink *sink, const struct response *response, const void *data, size_t len)
{
    struct part *p = container_of(sink, struct part, sink);
    struct download *d = p->download;

    if (!p->is_checked) {
        p->is_checked = true;
        if (part_check_response(p, response, &p->rejection) < 0)
            return SINK_STOP;
    }

    const size_t skip = p->skip_bytes < len ? (size_t)p->skip_bytes : len;
    const size_t wanted = p->end - p->offset < len - skip ? (size_t)(p->end - p->offset) : len - skip;
    if (blob_check_size(d->blob, p->offset + wanted, &p->rejection) < 0)
        return SINK_STOP;
    if (!window_put(d->blob->window, p->offset, (const char *)data + skip, wanted)) {
        d->flowing_from = p->offset;
        p->measured_since_ms = 0;
        return SINK_FULL;
    }
    p->skip_bytes -= skip;
    p->offset += wanted;
    d->host->registry->layer_bytes += wanted;

    /* A request for exactly these bytes ends by itself, which keeps its connection. */
    if (p->offset == p->end && (p->requested_end != p->end || skip + wanted < len))
        return SINK_STOP;
    if (p->end == WINDOW_NO_END)
        download_measure_stream(d, p->offset);
    part_measure_trickle(p, len);
    return p->is_trickling ? SINK_STOP : SINK_TAKEN;
}

/* ---- one part ---- */

/* The first request for a large blob has a range, because the response then shows whether the host supports them. */
static int part_request(struct part *p, struct response *response, struct err *err)
{
    const struct download *d = p->download;
    const bool is_large = d->blob->size_bytes >= (int64_t)(SPLIT_MIN + PIECE);
    char range[64];

    if (p->end == WINDOW_NO_END)
        (void)snprintf(range, sizeof(range), "bytes=%" PRIu64 "-", p->offset);
    else
        (void)snprintf(range, sizeof(range), "bytes=%" PRIu64 "-%" PRIu64, p->offset, p->end - 1);
    p->first = p->offset;
    p->requested_end = p->end;
    p->skip_bytes = 0;
    p->is_ranged = !d->rejects_ranges && (p->offset > 0 || is_large);
    p->is_checked = false;
    p->is_trickling = false;
    p->measured_since_ms = 0;
    p->request = (struct request){
        .host = d->host,
        .path = d->blob->path,
        .accept = "*/*",
        .range = p->is_ranged ? range : NULL,
        .has_no_retries = p->is_piece,
        .sink = &p->sink,
        .target = xstrdup(d->target),
    };

    const int r = request_run(&p->request, response, err);
    p->status = response->status;
    free(p->request.target);
    p->request = (struct request){ .host = NULL };
    return r;
}

static bool part_may_retry(const struct part *p, int code)
{
    /* After EAGAIN, request_run() has already retried. */
    static const int permanent[] = { ENOENT, EACCES, EPROTO, EINVAL, EKEYREJECTED, ELOOP, E2BIG, EAGAIN, ECANCELED };
    const struct download *d = p->download;

    for (size_t i = 0; i < ARRAY_LEN(permanent); i++) {
        if (code == -permanent[i])
            return false;
    }
    if (p->offset > p->first)
        return true;
    if (code == -ETIMEDOUT && d->host->has_given_up)
        return false;
    return !p->is_piece && !host_next(d->host, d->blob->path);
}

static int part_transfer(struct part *p, struct err *err)
{
    AUTO(response_done) struct response response = { .status = 0 };
    const struct blob *blob = p->download->blob;
    unsigned failures = 0;

    for (;;) {
        int r = part_request(p, &response, err);
        const bool has_progressed = p->offset > p->first;

        if (p->rejection.code) {
            err_copy(err, &p->rejection);
            return err->code;
        }
        /* A failure after the last byte does not matter. */
        if (p->offset == p->end || (blob->size_bytes > 0 && p->offset == (uint64_t)blob->size_bytes))
            return 0;
        if (r == 0 && p->is_trickling) {
            if (p->download->host->trickles > 1 && host_next(p->download->host, blob->path))
                return err_set(err, DOWNLOAD_TRICKLES, "%s: less than 1 KiB arrives each second", blob->path);
            continue;
        }
        if (r == 0 && blob->size_bytes <= 0)
            return 0;

        if (has_progressed)
            failures = 0;
        if (r == 0 && response.status == 206 && has_progressed) /* The host limits the length of a range. */
            continue;
        if (r == 0)
            r = err_set(err, -ECONNRESET, "%s: only %" PRIu64 " of %" PRId64 " bytes received", blob->path, p->offset,
                        blob->size_bytes);
        if (!part_may_retry(p, r))
            return r;
        if (!status_pause(&response, &failures))
            return r;
    }
}

static void part_run(void *user)
{
    struct part *p = user;

    if (part_transfer(p, &p->err) == 0)
        err_clear(&p->err);
    download_notify(p->download);
}

static void part_start(struct part *p, struct download *d, uint64_t offset, uint64_t end)
{
    *p = (struct part){
        .download = d,
        .is_piece = d->is_split,
        .offset = offset,
        .end = end,
        .sink = { .write = part_write },
    };
    p->fiber = fiber_start(d->host->registry->loop, "download", part_run, p);
}

/* Returns the result of a part that is done. */
static int part_finish(struct part *p, struct err *err)
{
    p->fiber = fiber_free(p->fiber);
    if (p->err.code)
        err_copy(err, &p->err);
    return p->err.code;
}

/* ---- all parts ---- */

static uint64_t download_rest(const struct download *d, uint64_t from)
{
    const int64_t size = d->blob->size_bytes;

    return size > 0 && from < (uint64_t)size ? (uint64_t)size - from : 0;
}

static int download_wait_for_news(struct download *d, struct err *err)
{
    while (!d->has_news) {
        if (fiber_wait() < 0)
            return err_set(err, -ECANCELED, "cancelled");
    }
    d->has_news = false;
    return 0;
}

static void download_on_space(void *user)
{
    struct download *d = user;
    struct sink *stream = &d->parts[0].sink;

    if (d->is_split)
        download_notify(d);
    /* A paused stream resumes only when it can run for a while. */
    if (stream->paused && !window_has_backlog(d->blob->window)) {
        d->flowing_since_ms = clock_boot_ms();
        sink_resume(stream);
    }
}

/* Turns the stream into the first piece, if the budget allows it and one more. */
static bool download_split(struct download *d, struct part *stream)
{
    const uint64_t end = stream->offset / DOWNLOAD_CHUNK_BYTES * DOWNLOAD_CHUNK_BYTES + PIECE;

    if (!d->supports_ranges || d->rejects_ranges || d->failed_splits >= SPLITS_MAX)
        return false;
    if (download_rest(d, stream->offset) < SPLIT_MIN + PIECE / 2)
        return false;
    if (!window_resize(d->blob->window, end + PIECE))
        return false;
    if (fiber_is_done(stream->fiber) || stream->offset >= end) /* It has run on during the reservation. */
        return false;

    stream->is_piece = true;
    stream->end = end;
    d->assigned = end;
    return true;
}

/* Returns STREAM_IS_SPLIT, 0 if the stream has reached the end of the blob or of a gap, or an error. */
static int download_as_stream(struct download *d, struct err *err)
{
    struct window *window = d->blob->window;
    struct part *stream = &d->parts[0];
    const uint64_t gap_end = window_gap_end(window);

    if (gap_end == WINDOW_NO_END)
        (void)window_resize(window, window_bytes(window)); /* This returns the memory of an earlier split. */
    d->stream_is_slow = false;
    part_start(stream, d, window_bytes(window), gap_end);

    while (!fiber_is_done(stream->fiber)) {
        if (d->stream_is_slow) {
            d->stream_is_slow = false;
            if (download_split(d, stream))
                return STREAM_IS_SPLIT;
        }
        if (download_wait_for_news(d, err) < 0)
            return err->code;
    }

    const int r = part_finish(stream, err);
    d->is_complete = r == 0 && stream->end == WINDOW_NO_END;
    return r;
}

/* Returns whether a piece is running. */
static bool download_start_pieces(struct download *d)
{
    bool may_start = d->supports_ranges;
    bool is_running = false;

    for (size_t i = 0; i < ARRAY_LEN(d->parts); i++) {
        const uint64_t rest = download_rest(d, d->assigned);
        const uint64_t end = d->assigned + (rest < PIECE ? rest : PIECE);
        struct part *p = &d->parts[i];

        if (!p->fiber && may_start && rest > 0) {
            may_start = window_resize(d->blob->window, end);
            if (may_start) {
                part_start(p, d, d->assigned, end);
                d->assigned = end;
            }
        }
        is_running = is_running || p->fiber;
    }
    return is_running;
}

/* Returns 0 at the end of the blob, or if the budget allows no further piece. */
static int download_as_pieces(struct download *d, struct err *err)
{
    for (;;) {
        for (size_t i = 0; i < ARRAY_LEN(d->parts); i++) {
            struct part *p = &d->parts[i];

            if (!p->fiber || !fiber_is_done(p->fiber))
                continue;
            if (part_finish(p, err) < 0)
                return err->code;
        }

        const bool is_running = download_start_pieces(d);
        if (!is_running && download_rest(d, d->assigned) == 0)
            return 0;
        /* Unless the store is the obstacle, the budget is, and one stream needs none. */
        const bool waits_for_store = d->supports_ranges && window_has_backlog(d->blob->window);
        if (!is_running && !waits_for_store && !d->has_news)
            return 0;
        if (download_wait_for_news(d, err) < 0)
            return err->code;
    }
}

static void download_stop_parts(struct download *d)
{
    for (size_t i = 0; i < ARRAY_LEN(d->parts); i++)
        d->parts[i].fiber = fiber_free(d->parts[i].fiber);
    d->is_split = false;
}

/* A piece that fails only ends the split. After an outage, the other pieces' bytes stay in the window, and the stream
 * fills the gaps. After any other failure, the host may dislike ranges that have an end. */
static void download_run_split(struct download *d)
{
    struct err err = ERR_INIT;

    d->is_split = true;
    const int r = download_as_pieces(d, &err);
    download_stop_parts(d);
    if (r == 0)
        return;

    d->failed_splits++;
    if (!download_error_is_transient(r))
        window_rewind(d->blob->window);
}

/* Hosts and proxies reject a range with any client error, with "Not Implemented", or with another range. */
static bool part_range_is_refused(const struct part *p, int code)
{
    return p->is_ranged && p->status != 0 && (code == -EPROTO || code == -EACCES);
}

static int download_run(struct download *d, struct err *err)
{
    struct window *window = d->blob->window;

    while (!d->is_complete) {
        const int r = download_as_stream(d, err);
        const struct part *stream = &d->parts[0];

        if (r == STREAM_IS_SPLIT) {
            download_run_split(d);
        } else if (part_range_is_refused(stream, r)) {
            d->rejects_ranges = true;
            window_rewind(window);
        } else if (r == -EAGAIN && stream->end != WINDOW_NO_END) { /* It may be the end of the range that fails. */
            window_rewind(window);
        } else if (r < 0) {
            return r;
        }

        if (fiber_is_cancelled())
            return err_set(err, -ECANCELED, "cancelled");
        if (d->blob->size_bytes > 0 && download_rest(d, window_bytes(window)) == 0)
            d->is_complete = true;
    }
    return 0;
}

int download_blob(struct host *h, const struct blob *blob, struct err *err)
{
    struct download d = { .host = h, .blob = blob, .fiber = fiber_current() };

    window_on_space(blob->window, download_on_space, &d);
    const int r = download_run(&d, err);
    download_stop_parts(&d);
    window_on_space(blob->window, NULL, NULL);
    free(d.target);
    return r;
}
