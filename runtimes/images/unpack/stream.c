/* SPDX-License-Identifier: Apache-2.0 */
#include "stream.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "memory_budget.h"
#include "source.h"

/* ISA-L copies 64 KiB of history in each call, so small chunks are expensive. Large ones do not fit into the cache. */
#define CHUNK_BYTES ((size_t)(512 * KIB))
#define CHUNKS      3
#define STACK_BYTES ((size_t)(512 * KIB))

struct stream_queue {
    struct unpack_request request;
    pthread_t thread;
    int stop_fd;
    bool running, holding; /* Only the reader uses these. While it is holding, it reads the oldest chunk. */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    /* The lock protects the following members. */
    uint64_t produced, hashed, released; /* They count chunks, and each is at most the one before it. */
    bool finished, stopped;
    bool is_hashing; /* The thread that has set it owns the digest. */
    struct digest_state *digest;
    /* The decompressor hands these over by raising produced or by setting finished. */
    uint8_t *chunks;
    size_t chunk_len[CHUNKS];
    bool used_isal;
    struct err err;
};

/* Hashes the next chunk if that is possible, and otherwise waits for the other thread. The caller holds the lock. */
static void hash_or_wait(struct stream_queue *q)
{
    if (q->is_hashing || q->hashed == q->produced) {
        (void)pthread_cond_wait(&q->changed, &q->lock);
        return;
    }
    const size_t slot = q->hashed % CHUNKS;
    q->is_hashing = true;
    (void)pthread_mutex_unlock(&q->lock);
    digest_add(q->digest, q->chunks + slot * CHUNK_BYTES, q->chunk_len[slot]);
    (void)pthread_mutex_lock(&q->lock);
    q->is_hashing = false;
    q->hashed++;
    (void)pthread_cond_signal(&q->changed);
}

/* ---- the decompressor's thread ---- */

static bool wait_for_free_chunk(struct stream_queue *q)
{
    (void)pthread_mutex_lock(&q->lock);
    while (q->produced - q->released == CHUNKS && !q->stopped)
        hash_or_wait(q);
    bool stopped = q->stopped;
    (void)pthread_mutex_unlock(&q->lock);
    return !stopped;
}

static void announce(struct stream_queue *q, unsigned chunks, bool finished)
{
    (void)pthread_mutex_lock(&q->lock);
    q->produced += chunks;
    q->finished = finished;
    (void)pthread_mutex_unlock(&q->lock);
    (void)pthread_cond_signal(&q->changed);
}

static int produce_chunks(struct stream_queue *q, struct source *source, struct err *err)
{
    uint64_t bytes = 0;
    for (size_t slot = 0; wait_for_free_chunk(q); slot = (slot + 1) % CHUNKS) {
        size_t *len = &q->chunk_len[slot];
        int rc = source_read(source, q->chunks + slot * CHUNK_BYTES, CHUNK_BYTES, len, err);
        bytes += *len;
        if (bytes > q->request.limits.bytes)
            return err_set(err, -E2BIG, "the unpacked layer is larger than %llu bytes (images.maxLayerSize)",
                           (unsigned long long)q->request.limits.bytes);
        bool last = *len < CHUNK_BYTES;
        announce(q, *len > 0, false);
        if (rc < 0 || last)
            return rc < 0 ? rc : source_drain(source, err);
    }
    return 0;
}

static void *decompress(void *arg)
{
    struct stream_queue *q = arg;
    struct source *source = source_new(q->request.in_fd, q->stop_fd);
    if (source_decompress(&source, q->request.use_zlib, &q->err) == 0)
        (void)produce_chunks(q, source, &q->err);
    q->used_isal = source_uses(source, &source_gzip_isal);
    (void)source_free(source);
    memory_budget_return();
    announce(q, 0, true);
    return NULL;
}

/* ---- the reader's thread ---- */

int stream_open(struct stream *s, const struct unpack_request *request, struct err *err)
{
    struct stream_queue *q = NEW(struct stream_queue);
    pthread_attr_t attributes;
    *q = (struct stream_queue){
        .request = *request,
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .changed = PTHREAD_COND_INITIALIZER,
        .digest = digest_new(request->digest_like),
        .chunks = xmalloc(CHUNKS * CHUNK_BYTES),
    };
    *s = (struct stream){ .queue = q };
    q->stop_fd = eventfd(0, EFD_CLOEXEC);
    if (q->stop_fd < 0)
        return err_errno(err, errno, "eventfd");
    (void)pthread_attr_init(&attributes);
    (void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
    int error = pthread_create(&q->thread, &attributes, decompress, q);
    (void)pthread_attr_destroy(&attributes);
    q->running = error == 0;
    return error ? err_errno(err, error, "start the decompressor's thread") : 0;
}

static int next_chunk(struct stream *s, struct err *err)
{
    struct stream_queue *q = s->queue;
    (void)pthread_mutex_lock(&q->lock);
    q->released += q->holding;
    (void)pthread_cond_signal(&q->changed);
    while (q->hashed == q->released && (q->produced > q->released || !q->finished))
        hash_or_wait(q);
    q->holding = q->produced > q->released;
    size_t slot = q->released % CHUNKS;
    (void)pthread_mutex_unlock(&q->lock);
    if (q->holding) {
        s->at = (const char *)q->chunks + slot * CHUNK_BYTES;
        s->left = q->chunk_len[slot];
        return 0;
    }
    s->ended = !q->err.code;
    return q->err.code ? err_set(err, q->err.code, "%s", q->err.msg) : 0;
}

int stream_take(struct stream *s, size_t max, const char **ret_data, size_t *ret_len, struct err *err)
{
    int rc = s->left || s->ended ? 0 : next_chunk(s, err);
    size_t len = s->left < max ? s->left : max;
    *ret_data = s->at;
    *ret_len = len;
    if (rc < 0 || !len)
        return rc;
    s->at += len;
    s->left -= len;
    return 1;
}

int stream_read(struct stream *s, char *dst, size_t len, size_t *ret_len, struct err *err)
{
    int rc = 1;
    *ret_len = 0;
    while (*ret_len < len) {
        const char *data;
        size_t n;
        rc = stream_take(s, len - *ret_len, &data, &n, err);
        if (rc <= 0)
            break;
        memcpy(dst + *ret_len, data, n);
        *ret_len += n;
    }
    return rc < 0 ? rc : 0;
}

int stream_finish(struct stream *s, char ret_digest[DIGEST_TEXT_MAX], struct err *err)
{
    const char *data;
    size_t len;
    int rc;
    while ((rc = stream_take(s, SIZE_MAX, &data, &len, err)) > 0)
        ;
    if (rc == 0)
        digest_text(s->queue->digest, ret_digest);
    return rc;
}

void stream_done(struct stream *s)
{
    struct stream_queue *q = TAKE_PTR(s->queue);
    if (!q)
        return;
    if (q->running) {
        (void)pthread_mutex_lock(&q->lock);
        q->stopped = true;
        (void)pthread_mutex_unlock(&q->lock);
        (void)pthread_cond_signal(&q->changed);
        (void)eventfd_write(q->stop_fd, 1);
        (void)pthread_join(q->thread, NULL);
    }
    s->used_isal = q->used_isal;
    (void)digest_free(q->digest);
    cleanup_close(&q->stop_fd);
    free(q->chunks);
    free(q);
}
