/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/worker.h"
#include "digest.h"
#include "fact.h"
#include "fetch.h"

struct world {
    struct loop *loop;
    char path[128];
    bool room, finished;
    struct err err;
};
static struct world *w;

static void on_room(void *user)
{
    (void)user;
    w->room = true;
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
    (void)snprintf(w->path, sizeof(w->path), "%s/blob", fact_folder());
    assert_int_equal(loop_new(&w->loop, NULL), 0);
}

static void tear_down(void)
{
    worker_drain(w->loop);
    w->loop = loop_free(w->loop);
    free(w);
}
EACH_FACT(set_up, tear_down);

static struct ingest *start(const char *digest, int64_t size, uint64_t max)
{
    struct ingest *in = NULL;
    const struct fetch_opts opts = {
        .loop = w->loop,
        .path = w->path,
        .digest = digest,
        .size_bytes = size,
        .max_bytes = max,
    };
    assert_int_equal(ingest_new(&opts, on_room, on_finish, w, &in, NULL), 0);
    return in;
}

static void finish(struct ingest *in)
{
    ingest_finish(in);
    assert_false(w->finished);
    while (!w->finished)
        (void)loop_once(w->loop, 1000);
}

FACT(content_is_written_and_verified)
{
    size_t len = 3 * MIB + 17;
    AUTO(free) char *data = xmalloc(len);
    char digest[DIGEST_TEXT_MAX];
    for (size_t i = 0; i < len; i++)
        data[i] = (char)(i * 7 + i / 251);
    digest_of(NULL, data, len, digest);
    struct ingest *in = start(digest, (int64_t)len, MIB);
    for (size_t at = 0; at < len;) {
        size_t n = len - at < 65536 ? len - at : 65536;
        if (ingest_add(in, data + at, n))
            at += n;
        else
            (void)loop_once(w->loop, 1000);
    }
    finish(in);
    assert_int_equal(w->err.code, 0);
    in = ingest_free(in);
    struct buf back = BUF_INIT(4 * MIB);
    assert_int_equal(file_read(AT_FDCWD, w->path, &back, NULL), 0);
    assert_int_equal(back.len, len);
    assert_memory_equal(back.data, data, len);
    buf_done(&back);
}

FACT(wrong_content_is_refused_and_leaves_nothing)
{
    static const struct {
        const char *data;
        int64_t size;
        uint64_t max;
        const char *why;
    } cases[] = {
        { "abd", 3, 10, "unexpected digest sha256:" },        { "ab", 3, 10, "2 bytes came instead of 3" },
        { "abcd", 3, 10, "more than 3 bytes came" },          { "", 3, 10, "0 bytes came instead of 3" },
        { "abcdefghijk", -1, 10, "more than 10 bytes came" }, { "abx", -1, 10, "unexpected digest sha256:" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char digest[DIGEST_TEXT_MAX];
        digest_of(NULL, "abc", 3, digest);
        struct ingest *in = start(digest, cases[i].size, cases[i].max);
        assert_true(ingest_add(in, cases[i].data, strlen(cases[i].data)));
        finish(in);
        if (!strstr(w->err.msg, cases[i].why))
            fail_msg("'%s': %s", cases[i].data, w->err.msg);
        in = ingest_free(in);
        assert_false(path_exists(w->path));
        w->finished = false;
        err_clear(&w->err);
    }
}

FACT(freeing_in_the_middle_of_a_write_leaves_nothing)
{
    AUTO(free) char *data = xcalloc(1, 300 * KIB);
    struct ingest *in = start(NULL, -1, GIB);
    assert_true(ingest_add(in, data, 300 * KIB));
    in = ingest_free(in);
    worker_drain(w->loop);
    assert_false(w->finished);
    assert_false(path_exists(w->path));
}

FACT(more_than_fits_is_asked_to_wait)
{
    AUTO(free) char *data = xcalloc(1, 300 * KIB);
    struct ingest *in = start(NULL, -1, GIB);
    assert_true(ingest_add(in, data, 300 * KIB)); /* being written */
    assert_true(ingest_add(in, data, 300 * KIB));
    assert_false(ingest_add(in, data, 300 * KIB));
    while (!w->room)
        (void)loop_once(w->loop, 1000);
    assert_int_equal(ingest_bytes(in), 600 * KIB);
    in = ingest_free(in);
}

FACT(a_file_that_is_there_is_not_used)
{
    struct ingest *in = NULL;
    const struct fetch_opts opts = {
        .loop = w->loop,
        .path = w->path,
        .size_bytes = -1,
        .max_bytes = GIB,
    };
    assert_int_equal(symlink("/dev/full", w->path), 0);
    assert_int_equal(ingest_new(&opts, on_room, on_finish, w, &in, NULL), -EEXIST);
    assert_null(in);
}

FACT(a_fetch_whose_file_cannot_be_created_does_not_free_the_source)
{
    const struct fetch_opts opts = { .loop = w->loop, .source = "blob", .path = fact_path("missing/blob") };
    struct fetch f;
    assert_int_equal(fetch_start(&f, &opts, NULL, NULL, NULL), -ENOENT);
    fetch_cancel(&f);
}
