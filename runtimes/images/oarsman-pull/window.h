/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window.h - puts a blob's bytes in order, and writes them to the store's pipe.
 *
 * The bytes wait in a window that moves along the blob. Several writers may fill it at once, if each begins at a
 * multiple of DOWNLOAD_CHUNK_BYTES or where another has stopped. The window is small, unless the store grants more.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "registry.h"

#define WINDOW_NO_END UINT64_MAX

struct window;
/* The first byte to be written is at this offset of the blob. The pipe is borrowed, and must not block. */
struct window *window_new(const struct registry *r, uint32_t call_id, int pipe_fd, uint64_t offset);
struct window *window_free(struct window *w); /* Accepts and returns NULL. */
DEFINE_CLEANUP(struct window *, window_free)

/* The function is called whenever bytes have left the window. It may be NULL. */
void window_on_space(struct window *w, void (*fn)(void *user), void *user);

/* Takes all of the data, or returns false and takes none. len is at most DOWNLOAD_CHUNK_BYTES. */
bool window_put(struct window *w, uint64_t offset, const void *data, size_t len);
uint64_t window_bytes(const struct window *w); /* Returns the offset of the first gap. */
/* Returns where that gap ends, or WINDOW_NO_END if the window holds nothing behind it. */
uint64_t window_gap_end(const struct window *w);
void window_rewind(struct window *w); /* Drops the bytes behind the first gap. */
/* Returns whether so many bytes wait for the store that a writer should stay paused. */
bool window_has_backlog(const struct window *w);

/* ---- These wait. ---- */

/* Grows or shrinks the window, so that it reaches this offset. It holds nothing behind that. Returns false if the
 * store's budget does not allow it. */
bool window_resize(struct window *w, uint64_t end);
/* Writes all bytes before the first gap to the pipe. */
int window_flush(struct window *w, struct err *err);
