/* SPDX-License-Identifier: Apache-2.0 */
#include "window.h"

#include <errno.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "pipe_lend.h"

#define CHUNK      DOWNLOAD_CHUNK_BYTES
#define PIPE_BYTES (PULLER_PIPE_CHUNKS * CHUNK)
#define RING_LEN   (DOWNLOAD_MAX_CHUNKS + PULLER_PIPE_CHUNKS)
#define LINGER_MS  50 /* A chunk that is not full waits this long for more bytes, which saves wakeups. */

struct chunk {
    char *data;
    size_t len;
};

/* The offsets are always in the order begin <= sent <= sendable <= bytes. The chunks that the pipe may still refer to
 * stay in the window, in addition to those that the store has granted. */
struct window {
    const struct registry *registry;
    uint32_t call_id;
    struct chunk ring[RING_LEN];
    size_t granted_chunks, mapped_chunks;
    char *spare[RING_LEN]; /* The chunk that was used last is on top, because it is most likely in the CPU's cache. */
    size_t spare_len;
    uint64_t begin, sent, sendable, bytes;

    int pipe_fd;
    int pipe_errno; /* After an error, the bytes are dropped. */
    bool pipe_is_full;
    struct loop_fd pipe;
    struct loop_defer send;
    struct loop_timer linger;
    struct fiber_queue flushers;
    void (*on_space)(void *user);
    void *user;
};

/* ---- chunks ---- */

static size_t ring_index(uint64_t offset)
{
    return (size_t)(offset / CHUNK % RING_LEN);
}

static size_t window_capacity(const struct window *w)
{
    return w->granted_chunks + PULLER_PIPE_CHUNKS;
}

static size_t window_chunks_up_to(const struct window *w, uint64_t end)
{
    return end > w->begin ? (size_t)((end - w->begin + CHUNK - 1) / CHUNK) : 0;
}

static char *window_allocate_chunk(struct window *w)
{
    if (w->spare_len > 0)
        return w->spare[--w->spare_len];

    char *data = mmap(NULL, CHUNK, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (data == MAP_FAILED)
        abort(); /* as in mem.h */
    w->mapped_chunks++;
    return data;
}

static void window_drop_chunk(struct window *w, struct chunk *c)
{
    if (c->data)
        w->spare[w->spare_len++] = c->data;
    *c = (struct chunk){ .data = NULL };
}

static void window_unmap_spares(struct window *w, size_t keep_chunks)
{
    while (w->spare_len > 0 && w->mapped_chunks > keep_chunks) {
        (void)munmap(w->spare[--w->spare_len], CHUNK);
        w->mapped_chunks--;
    }
}

/* Returns the bytes from the offset to the end of its chunk, or to end. */
static struct iovec window_span(const struct window *w, uint64_t offset, uint64_t end)
{
    const size_t skip = (size_t)(offset % CHUNK);
    const size_t len = end - offset < CHUNK - skip ? (size_t)(end - offset) : CHUNK - skip;

    return (struct iovec){ w->ring[ring_index(offset)].data + skip, len };
}

/* ---- the pipe ---- */

static void window_write_pipe(struct window *w)
{
    struct iovec spans[PULLER_PIPE_CHUNKS + 1];
    size_t len = 0;

    for (uint64_t offset = w->sent; offset < w->sendable && len < ARRAY_LEN(spans); len++) {
        spans[len] = window_span(w, offset, w->sendable);
        offset += spans[len].iov_len;
    }

    const ssize_t n = pipe_lend(w->pipe_fd, spans, len);
    if (n >= 0)
        w->sent += (uint64_t)n;
    else if (errno != EAGAIN && errno != EINTR)
        w->pipe_errno = errno;
}

static void window_send(struct window *w)
{
    if (!w->pipe_errno && w->sent < w->sendable)
        window_write_pipe(w);

    const bool is_full = !w->pipe_errno && w->sent < w->sendable;
    if (is_full != w->pipe_is_full) {
        const int r = loop_fd_start(&w->pipe, w->pipe_fd, is_full ? LOOP_WRITE : 0);

        if (r < 0)
            w->pipe_errno = -r;
        w->pipe_is_full = is_full;
    }
    if (w->pipe_errno)
        w->sent = w->sendable;

    for (; w->begin + CHUNK + PIPE_BYTES <= w->sent; w->begin += CHUNK)
        window_drop_chunk(w, &w->ring[ring_index(w->begin)]);
    fiber_queue_wake_all(&w->flushers);
    if (w->on_space)
        w->on_space(w->user);
}

static void window_on_writable(struct loop_fd *f, int events)
{
    (void)events;
    window_send(container_of(f, struct window, pipe));
}

static void window_on_send(struct loop_defer *d)
{
    window_send(container_of(d, struct window, send));
}

static void window_send_up_to(struct window *w, uint64_t end)
{
    if (end <= w->sendable)
        return;
    w->sendable = end;
    if (!w->pipe_is_full || w->pipe_errno)
        loop_defer_start(&w->send);
}

static void window_on_linger(struct loop_timer *t)
{
    struct window *w = container_of(t, struct window, linger);

    window_send_up_to(w, w->bytes);
}

int window_flush(struct window *w, struct err *err)
{
    window_send_up_to(w, w->bytes);
    while (w->sent < w->bytes) {
        if (fiber_queue_wait(&w->flushers) < 0)
            return err_set(err, -ECANCELED, "cancelled");
    }
    return w->pipe_errno ? err_errno(err, w->pipe_errno, "write to the image store") : 0;
}

/* ---- the writers ---- */

struct window *window_new(const struct registry *r, uint32_t call_id, int pipe_fd, uint64_t offset)
{
    struct window *w = NEW(struct window);

    w->registry = r;
    w->call_id = call_id;
    w->granted_chunks = DOWNLOAD_MIN_CHUNKS;
    w->begin = offset / CHUNK * CHUNK;
    w->sent = offset;
    w->sendable = offset;
    w->bytes = offset;
    w->ring[ring_index(offset)].len = (size_t)(offset % CHUNK);
    w->pipe_fd = pipe_fd;
    loop_fd_init(&w->pipe, r->loop, "window", window_on_writable);
    loop_defer_init(&w->send, r->loop, "window", window_on_send);
    loop_timer_init(&w->linger, r->loop, "window", window_on_linger);
    fiber_queue_init(&w->flushers);
    return w;
}

struct window *window_free(struct window *w)
{
    if (!w)
        return NULL;
    loop_fd_stop(&w->pipe);
    loop_defer_stop(&w->send);
    loop_timer_stop(&w->linger);
    for (size_t i = 0; i < RING_LEN; i++)
        window_drop_chunk(w, &w->ring[i]);
    window_unmap_spares(w, 0);
    free(w);
    return NULL;
}

void window_on_space(struct window *w, void (*fn)(void *user), void *user)
{
    w->on_space = fn;
    w->user = user;
}

static void window_close_gaps(struct window *w)
{
    const uint64_t window_end = w->begin + window_capacity(w) * CHUNK;

    while (w->bytes < window_end) {
        const uint64_t filled_end = w->bytes / CHUNK * CHUNK + w->ring[ring_index(w->bytes)].len;

        if (filled_end == w->bytes)
            return;
        w->bytes = filled_end;
    }
}

bool window_put(struct window *w, uint64_t offset, const void *data, size_t len)
{
    const uint64_t end = offset + len;
    const char *from = data;

    if (window_chunks_up_to(w, end) > window_capacity(w))
        return false;

    while (offset < end) {
        struct chunk *c = &w->ring[ring_index(offset)];

        if (!c->data)
            c->data = window_allocate_chunk(w);
        const struct iovec span = window_span(w, offset, end);
        memcpy(span.iov_base, from, span.iov_len);
        c->len += span.iov_len;
        from += span.iov_len;
        offset += span.iov_len;
    }

    window_close_gaps(w);
    window_send_up_to(w, w->bytes / CHUNK * CHUNK);
    if (!loop_timer_running(&w->linger))
        loop_timer_start(&w->linger, LINGER_MS);
    return true;
}

uint64_t window_bytes(const struct window *w)
{
    return w->bytes;
}

uint64_t window_gap_end(const struct window *w)
{
    for (size_t i = window_chunks_up_to(w, w->bytes); i < window_capacity(w); i++) {
        const uint64_t offset = w->begin + i * CHUNK;

        if (w->ring[ring_index(offset)].len > 0)
            return offset;
    }
    return WINDOW_NO_END;
}

void window_rewind(struct window *w)
{
    for (size_t i = window_chunks_up_to(w, w->bytes); i < window_capacity(w); i++)
        window_drop_chunk(w, &w->ring[ring_index(w->begin + i * CHUNK)]);
}

bool window_has_backlog(const struct window *w)
{
    return w->bytes - w->sent > DOWNLOAD_MIN_CHUNKS / 2 * CHUNK;
}

bool window_resize(struct window *w, uint64_t end)
{
    size_t chunks = window_chunks_up_to(w, end);

    chunks = chunks > DOWNLOAD_MIN_CHUNKS + PULLER_PIPE_CHUNKS ? chunks - PULLER_PIPE_CHUNKS : DOWNLOAD_MIN_CHUNKS;
    if (chunks == w->granted_chunks)
        return true;
    if (chunks > DOWNLOAD_MAX_CHUNKS)
        return false;
    if (w->registry->store->reserve(w->call_id, chunks) < 0)
        return false;

    w->granted_chunks = chunks;
    window_unmap_spares(w, window_capacity(w));
    return true;
}
