/* SPDX-License-Identifier: Apache-2.0 */
/* terminal.h - colours, and a line for the progress of each pull. A pipe gets neither. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "rt/runtime.h"

struct buf;

bool terminal_has_colour(int fd); /* false if NO_COLOR is set and not empty */

/* A line on stderr. */
void terminal_note(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void terminal_on_warn(void *user, const char *text); /* the same, as struct config_warn calls it. user: unused */

/* Draws the progress on stderr. p NULL: the pull has ended; removes its line. user: unused. */
void terminal_on_pull(void *user, const char *image, const struct rt_pull_progress *p);
/* Removes the lines before other output; the next progress draws them again. */
void terminal_clear(void);

/* "12.3 of 45.6 MB, 5.1 MB/s". Pure. */
void terminal_print_pull(const struct rt_pull_progress *p, int64_t took_ms, struct buf *out);
/* "2.1 MB". Pure. */
void terminal_print_bytes(uint64_t bytes, struct buf *out);
