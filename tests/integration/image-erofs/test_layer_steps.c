/* SPDX-License-Identifier: Apache-2.0 */
/* unpacker.c with the real helper programs. It needs root. */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/fiber.h"
#include "base/file.h"
#include "digest.h"
#include "fact.h"
#include "store/unpacker.h"

static const enum layer_format formats[] = { LAYER_FORMAT_DIRECTORY, LAYER_FORMAT_EROFS };
static const char empty_tar[1024];
static const char empty_gzip[20] = "\x1f\x8b\x08\0\0\0\0\0\0\x03\x03";

static struct {
    struct loop *loop;
    struct unpacker *unpacker;
    struct unpacker_result result;
    int writer_fd;
    unsigned calls;
    struct err err;
} w;

static void set_up(void)
{
    assert_int_equal(loop_new(&w.loop, NULL), 0);
    w.writer_fd = -1;
}

static void tear_down(void)
{
    worker_drain(w.loop);
    cleanup_close(&w.writer_fd);
    w.loop = loop_free(w.loop);
}
EACH_FACT(set_up, tear_down);

static void run(void *user)
{
    (void)user;
    err_clear(&w.err);
    (void)unpacker_run(w.unpacker, &w.result, &w.err);
    w.calls++;
    cleanup_close(&w.result.held_fd);
}

/* The layer expects the content empty_tar. */
static void start(enum layer_format format, bool use_zlib)
{
    char diff_id[DIGEST_TEXT_MAX];
    int fds[2];
    digest_of(NULL, empty_tar, sizeof(empty_tar), diff_id);
    assert_int_equal(path_remove_tree(fact_path("final"), NULL), 0);
    assert_int_equal(pipe2(fds, O_CLOEXEC | O_NONBLOCK), 0);
    const struct unpacker_opts opts = {
        .unpack_path = UNPACK_PATH,
        .in_fd = fds[0],
        .format = format,
        .use_zlib = use_zlib,
        .temp_dir = fact_path("temp"),
        .final_dir = fact_path("final"),
        .diff_id = diff_id,
        .chain = diff_id,
    };
    w.calls = 0;
    assert_int_equal(unpacker_new(w.loop, &opts, &w.unpacker, NULL), 0);
    fiber_spawn(NULL, w.loop, "layer", run, NULL);
    cleanup_close(&w.writer_fd);
    w.writer_fd = fds[1];
}

static void send_all(const void *data, size_t len)
{
    assert_int_equal(write(w.writer_fd, data, len), len);
    cleanup_close(&w.writer_fd);
}

static int finish(void)
{
    while (!w.calls)
        (void)loop_once(w.loop, -1);
    worker_drain(w.loop);
    w.unpacker = unpacker_free(w.unpacker);
    assert_int_equal(w.calls, 1);
    assert_false(path_exists(fact_path("temp")));
    assert_int_equal(path_exists(fact_path("final/entries")), w.err.code == 0);
    assert_int_equal(path_exists(fact_path("final")), w.err.code == 0);
    return w.err.code;
}

/* The loop has no more work once the helpers have exited. */
static void wait_for_helpers(void)
{
    while (loop_once(w.loop, -1))
        ;
}

FACT(a_layer_is_not_named_before_its_blob_is_verified)
{
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        start(formats[i], false);
        send_all(empty_tar, sizeof(empty_tar));
        unpacker_set_below(w.unpacker, NULL, 0);
        wait_for_helpers();
        assert_int_equal(w.calls, 0);
        assert_false(path_exists(fact_path("final")));
        unpacker_set_verified(w.unpacker);
        assert_int_equal(finish(), 0);
    }
}

FACT(the_verdict_and_the_lower_layers_may_come_before_the_input)
{
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        start(formats[i], false);
        unpacker_set_verified(w.unpacker);
        unpacker_set_below(w.unpacker, NULL, 0);
        send_all(empty_tar, sizeof(empty_tar));
        assert_int_equal(finish(), 0);
    }
}

FACT(a_layer_can_be_cancelled_while_it_reads_and_while_it_waits)
{
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        start(formats[i], false);
        unpacker_cancel(w.unpacker);
        assert_int_equal(finish(), -ECANCELED);
        start(formats[i], false);
        send_all(empty_tar, sizeof(empty_tar));
        unpacker_set_below(w.unpacker, NULL, 0);
        wait_for_helpers();
        unpacker_cancel(w.unpacker);
        assert_int_equal(w.calls, 0);
        assert_int_equal(finish(), -ECANCELED);
    }
}

FACT(zlib_is_requested_only_if_isal_may_be_at_fault)
{
    static const struct {
        const char *data;
        size_t len;
        bool use_zlib, retry;
        int code;
    } cases[] = {
        { empty_gzip, sizeof(empty_gzip), false, true, -EBADMSG },
        { empty_gzip, sizeof(empty_gzip), true, false, -EBADMSG },
        { "\x1f\x8b\x08\0\0\0\0\0\0\x03\x07invalid block", 24, false, true, -EINVAL },
        { "\x1f\x8b\x08\0\0\0\0\0\0\x03\x01\x06\0\xf9\xffno tar\0\0\0\0\0\0\0\0", 29, false, true, -EINVAL },
        { empty_tar, 512, false, false, -EBADMSG },
        { "no archive", 10, false, false, -EINVAL },
    };
    for (size_t i = 0; i < ARRAY_LEN(formats) * ARRAY_LEN(cases); i++) {
        size_t k = i % ARRAY_LEN(cases);
        start(formats[i / ARRAY_LEN(cases)], cases[k].use_zlib);
        send_all(cases[k].data, cases[k].len);
        unpacker_set_below(w.unpacker, NULL, 0);
        unpacker_set_verified(w.unpacker);
        assert_int_equal(finish(), cases[k].code);
        assert_int_equal(w.result.retry_with_zlib, cases[k].retry);
    }
}
