/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/worker.h"
#include "digest.h"
#include "fact.h"
#include "partial/partial.h"
#include "registry/fetch_ingest.h"

#define CHUNK      INGEST_CHUNK_BYTES
#define BLOB_BYTES (40 * CHUNK + 17)

struct world {
    struct loop *loop;
    char path[128];
    char *blob, digest[DIGEST_TEXT_MAX];
    int reader_fd;
    struct buf received;
    bool space, finished;
    struct err err;
};
static struct world *w;

static void on_space(void *user)
{
    (void)user;
    w->space = true;
}

static void on_finish(void *user, const struct err *err)
{
    (void)user;
    w->finished = true;
    if (err)
        err_copy(&w->err, err);
}

static void set_up(void)
{
    w = NEW(struct world);
    (void)snprintf(w->path, sizeof(w->path), "%s", fact_path("blob"));
    assert_int_equal(loop_new(&w->loop, NULL), 0);
    w->reader_fd = -1;
    buf_init(&w->received, 2 * BLOB_BYTES);
    w->blob = xmalloc(BLOB_BYTES);
    for (size_t i = 0; i < BLOB_BYTES; i++)
        w->blob[i] = (char)(i * 7 + i / 251);
    digest_of(NULL, w->blob, BLOB_BYTES, w->digest);
}

static void tear_down(void)
{
    worker_drain(w->loop);
    w->loop = loop_free(w->loop);
    cleanup_close(&w->reader_fd);
    buf_done(&w->received);
    free(w->blob);
    free(w);
}
EACH_FACT(set_up, tear_down);

static struct ingest_opts file_opts(const char *digest, int64_t size, uint64_t max)
{
    return (struct ingest_opts){
        .loop = w->loop,
        .path = w->path,
        .digest = digest,
        .size_bytes = size,
        .max_bytes = max,
        .on_space = on_space,
        .on_finish = on_finish,
    };
}

static struct ingest *start_file(const char *digest, int64_t size, uint64_t max)
{
    const struct ingest_opts opts = file_opts(digest, size, max);
    return ingest_new(&opts);
}

static struct ingest *start_pipe(void)
{
    struct ingest_opts opts = file_opts(w->digest, BLOB_BYTES, 0);
    int fds[2];
    assert_int_equal(pipe2(fds, O_NONBLOCK | O_CLOEXEC), 0);
    w->reader_fd = fds[0];
    opts.path = NULL;
    opts.sink_fd = fds[1];
    return ingest_new(&opts);
}

/* Reads an amount that is no multiple of a page, so that writes to the pipe are partial. */
static ssize_t read_some(void)
{
    static char data[100003];
    const ssize_t n = w->reader_fd < 0 ? -1 : read(w->reader_fd, data, sizeof(data));
    if (n > 0)
        buf_add(&w->received, data, (size_t)n);
    return n;
}

static void step(void)
{
    (void)loop_once(w->loop, read_some() > 0 ? 0 : 10);
}

/* Returns the number of bytes that the ring had space for, or an error. */
static ssize_t put_some(struct ingest *in, const void *data, size_t len, struct err *err)
{
    const struct iovec space = ingest_space(in);
    const size_t taken = len < space.iov_len ? len : space.iov_len;
    memcpy(space.iov_base, data, taken);
    const int rc = ingest_commit(in, taken, err);
    return rc < 0 ? rc : (ssize_t)taken;
}

static void put(struct ingest *in, size_t offset, size_t end)
{
    while (offset < end) {
        const size_t len = end - offset < 16381 ? end - offset : 16381;
        const ssize_t n = put_some(in, w->blob + offset, len, NULL);
        assert_true(n >= 0);
        offset += (size_t)n;
        if (n == 0)
            step();
    }
}

static void finish(struct ingest *in)
{
    ingest_finish(in, NULL);
    assert_false(w->finished);
    while (!w->finished)
        step();
    while (read_some() > 0)
        continue;
}

static void assert_received_blob(void)
{
    assert_int_equal(w->err.code, 0);
    assert_int_equal(w->received.len, BLOB_BYTES);
    assert_true(memcmp(w->received.data, w->blob, BLOB_BYTES) == 0);
}

FACT(content_is_written_and_verified)
{
    struct ingest *in = start_file(w->digest, BLOB_BYTES, MIB);
    put(in, 0, BLOB_BYTES);
    finish(in);
    (void)ingest_free(in);
    assert_int_equal(file_read(AT_FDCWD, w->path, &w->received, NULL), 0);
    assert_received_blob();
}

FACT(a_slow_reader_of_the_pipe_gets_the_bytes_that_were_hashed)
{
    struct ingest *in = start_pipe();
    put(in, 0, BLOB_BYTES);
    finish(in);
    assert_int_equal(read_some(), 0);
    (void)ingest_free(in);
    assert_received_blob();
}

FACT(content_is_verified_after_the_reader_has_gone)
{
    struct ingest *in = start_pipe();
    put(in, 0, 9 * CHUNK);
    cleanup_close(&w->reader_fd);
    w->blob[BLOB_BYTES - 1] ^= 1;
    put(in, 9 * CHUNK, BLOB_BYTES);
    finish(in);
    (void)ingest_free(in);
    assert_int_equal(w->err.code, -EBADMSG);
    assert_non_null(strstr(w->err.msg, "unexpected digest"));
}

FACT(wrong_content_is_refused_and_leaves_nothing)
{
    static const struct {
        const char *data;
        int64_t size;
        uint64_t max;
        const char *why;
    } cases[] = {
        { "abd", 3, 10, "unexpected digest sha256:" },
        { "ab", 3, 10, "2 bytes received instead of 3" },
        { "abcd", 3, 10, "more than 3 bytes received" },
        { "", 3, 10, "0 bytes received instead of 3" },
        { "abcdefghijk", -1, 10, "more than 10 bytes received" },
        { "abx", -1, 10, "unexpected digest sha256:" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char digest[DIGEST_TEXT_MAX];
        digest_of(NULL, "abc", 3, digest);
        struct ingest *in = start_file(digest, cases[i].size, cases[i].max);
        if (put_some(in, cases[i].data, strlen(cases[i].data), &w->err) >= 0)
            finish(in);
        if (w->err.code != -EBADMSG || !strstr(w->err.msg, cases[i].why))
            fail_msg("'%s': %s", cases[i].data, w->err.msg);
        (void)ingest_free(in);
        worker_drain(w->loop);
        assert_false(path_exists(w->path));
        w->finished = false;
        err_clear(&w->err);
    }
}

FACT(freeing_in_the_middle_of_a_write_leaves_nothing)
{
    struct ingest *in = start_file(NULL, -1, GIB);
    put(in, 0, 3 * CHUNK);
    (void)loop_once(w->loop, 0);
    (void)ingest_free(in);
    worker_drain(w->loop);
    assert_false(w->finished);
    assert_false(path_exists(w->path));
}

FACT(more_than_fits_is_asked_to_wait)
{
    struct ingest *in = start_file(NULL, -1, GIB);
    put(in, 0, INGEST_RING_BYTES - 1);
    assert_int_equal(put_some(in, "ab", 2, NULL), 1);
    assert_int_equal(put_some(in, "b", 1, NULL), 0);
    while (!w->space)
        step();
    assert_int_equal(put_some(in, "b", 1, NULL), 1);
    assert_int_equal(ingest_bytes(in), INGEST_RING_BYTES + 1);
    (void)ingest_free(in);
}

FACT(a_file_that_is_there_is_not_used)
{
    assert_int_equal(symlink("/dev/full", w->path), 0);
    struct ingest *in = start_file(NULL, -1, GIB);
    put(in, 0, 1);
    finish(in);
    (void)ingest_free(in);
    assert_int_equal(w->err.code, -EEXIST);
    assert_true(path_exists(w->path));
}

FACT(an_empty_blob_gets_a_file)
{
    struct ingest *in = start_file(NULL, 0, GIB);
    finish(in);
    (void)ingest_free(in);
    assert_int_equal(w->err.code, 0);
    assert_true(path_exists(w->path));
}

FACT(a_download_is_kept_if_the_network_is_slow_or_the_layer_takes_long)
{
    assert_false(partial_is_worth_keeping(500 * MIB, 30, 30));
    assert_false(partial_is_worth_keeping(50 * MIB, 200, 10));
    assert_true(partial_is_worth_keeping(50 * MIB, 200, 190));
    assert_true(partial_is_worth_keeping(5 * GIB, 30, 30));
    assert_false(partial_is_worth_keeping(5 * MIB, 0, 0));
}
