/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "fact.h"
#include "window.h"

#define CHUNK      DOWNLOAD_CHUNK_BYTES
#define BLOB_BYTES (40 * CHUNK + 17)

static struct registry registry;
static struct window *window;
static char *blob;
static struct buf received;
static int pipe_fds[2];

static int grant_all(uint32_t call_id, size_t chunks)
{
    (void)call_id;
    (void)chunks;
    return 0;
}

static void set_up(void)
{
    static const struct store_services store = { .reserve = grant_all };

    registry.store = &store;
    assert_int_equal(loop_new(&registry.loop, NULL), 0);
    assert_int_equal(pipe2(pipe_fds, O_NONBLOCK | O_CLOEXEC), 0);
    (void)fcntl(pipe_fds[0], F_SETPIPE_SZ, (int)(PULLER_PIPE_CHUNKS * CHUNK));
    buf_init(&received, SIZE_MAX);
    blob = xmalloc(BLOB_BYTES);
    for (size_t i = 0; i < BLOB_BYTES; i++)
        blob[i] = (char)(i * 7 + i / 251);
}

static void tear_down(void)
{
    window = window_free(window);
    registry.loop = loop_free(registry.loop);
    cleanup_close(&pipe_fds[0]);
    cleanup_close(&pipe_fds[1]);
    buf_done(&received);
    free(blob);
}
EACH_FACT(set_up, tear_down);

/* It reads an amount that is no multiple of a page, so that writes to the pipe are partial. */
static void step(void)
{
    static char data[100003];
    const ssize_t n = read(pipe_fds[0], data, sizeof(data));

    if (n > 0)
        buf_add(&received, data, (size_t)n);
    (void)loop_once(registry.loop, n > 0 ? 0 : 10);
}

static void put(size_t offset, size_t end)
{
    while (offset < end) {
        const size_t len = end - offset < 16381 ? end - offset : 16381;

        if (window_put(window, offset, blob + offset, len))
            offset += len;
        else
            step();
    }
}

static void assert_received_from(size_t offset)
{
    while (received.len < BLOB_BYTES - offset)
        step();
    assert_true(memcmp(received.data, blob + offset, BLOB_BYTES - offset) == 0);
}

FACT(a_small_window_resumes_anywhere_and_reuses_no_chunk_that_is_in_the_pipe)
{
    window = window_new(&registry, 1, pipe_fds[1], CHUNK + 5);
    put(CHUNK + 5, BLOB_BYTES);
    assert_received_from(CHUNK + 5);
}

FACT(pieces_are_put_in_order)
{
    window = window_new(&registry, 1, pipe_fds[1], 0);
    assert_true(window_resize(window, BLOB_BYTES));
    put(32 * CHUNK, BLOB_BYTES);
    put(16 * CHUNK, 20 * CHUNK + 5);
    assert_int_equal(window_bytes(window), 0);
    assert_int_equal(window_gap_end(window), 16 * CHUNK);

    put(0, 16 * CHUNK);
    assert_int_equal(window_bytes(window), 20 * CHUNK + 5);
    assert_int_equal(window_gap_end(window), 32 * CHUNK);

    put(20 * CHUNK + 5, 32 * CHUNK);
    assert_true(window_gap_end(window) == WINDOW_NO_END);
    assert_received_from(0);
}

FACT(rewinding_drops_the_bytes_behind_the_first_gap)
{
    window = window_new(&registry, 1, pipe_fds[1], 0);
    assert_true(window_resize(window, BLOB_BYTES));
    put(0, 6 * CHUNK + 9);
    put(7 * CHUNK, 12 * CHUNK + 1);
    window_rewind(window);

    put(6 * CHUNK + 9, 7 * CHUNK);
    assert_int_equal(window_bytes(window), 7 * CHUNK);
    put(7 * CHUNK, BLOB_BYTES);
    assert_received_from(0);
}
