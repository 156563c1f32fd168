/* SPDX-License-Identifier: Apache-2.0 */
#include "terminal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"

enum { PULLS_MAX = 8 /* more have no line */, USUAL_WIDTH = 80 };

static struct terminal_pull {
    char *image; /* NULL: free */
    struct rt_pull_progress progress;
    int64_t begun_ms;
} pulls[PULLS_MAX];
static int drawn; /* lines above the cursor */

static bool is_terminal(int fd)
{
    return isatty(fd) && !str_eq(getenv("TERM"), "dumb");
}

bool terminal_has_colour(int fd)
{
    return is_terminal(fd) && str_empty(getenv("NO_COLOR"));
}

void terminal_print_bytes(uint64_t bytes, struct buf *out)
{
    static const char *const units[] = { "B", "kB", "MB", "GB", "TB" };
    double value = (double)bytes;
    size_t unit = 0;

    for (; value >= 1000 && unit + 1 < ARRAY_LEN(units); unit++)
        value /= 1000;
    buf_printf(out, "%.*f %s", unit && value < 10 ? 1 : 0, value, units[unit]);
}

void terminal_print_pull(const struct rt_pull_progress *p, int64_t took_ms, struct buf *out)
{
    terminal_print_bytes(p->bytes_done, out);
    if (p->bytes_total) {
        buf_puts(out, " of ");
        terminal_print_bytes(p->bytes_total, out);
    }
    if (took_ms > 0) {
        buf_puts(out, ", ");
        terminal_print_bytes(p->bytes_done * 1000 / (uint64_t)took_ms, out);
        buf_puts(out, "/s");
    }
}

void terminal_clear(void)
{
    for (; drawn; drawn--)
        (void)fputs("\033[A\033[K", stderr);
}

void terminal_note(const char *fmt, ...)
{
    va_list ap;

    terminal_clear();
    va_start(ap, fmt);
    (void)fputs(terminal_has_colour(STDERR_FILENO) ? "\033[2m" : "", stderr);
    (void)vfprintf(stderr, fmt, ap);
    (void)fputs(terminal_has_colour(STDERR_FILENO) ? "\033[0m\n" : "\n", stderr);
    va_end(ap);
}

void terminal_on_warn(void *user, const char *text)
{
    (void)user;
    terminal_note("%s", text);
}

static void draw_pulls(void)
{
    struct winsize size;
    /* A longer line would take two rows, and only one of them would be cleared. */
    int width = (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : USUAL_WIDTH) - 1;

    for (size_t i = 0; i < PULLS_MAX; i++) {
        AUTO(buf_done) struct buf line = BUF_TEXT;
        if (!pulls[i].image)
            continue;
        buf_printf(&line, "%s: ", pulls[i].image);
        terminal_print_pull(&pulls[i].progress, clock_boot_ms() - pulls[i].begun_ms, &line);
        (void)fprintf(stderr, "%.*s\n", width, buf_str(&line));
        drawn++;
    }
    (void)fflush(stderr);
}

static struct terminal_pull *line_of_pull(const char *image)
{
    for (size_t i = 0; i < PULLS_MAX; i++)
        if (str_eq(pulls[i].image, image))
            return &pulls[i];
    for (size_t i = 0; i < PULLS_MAX; i++)
        if (!pulls[i].image) {
            pulls[i] = (struct terminal_pull){ .image = xstrdup(image), .begun_ms = clock_boot_ms() };
            return &pulls[i];
        }
    return NULL;
}

void terminal_on_pull(void *user, const char *image, const struct rt_pull_progress *p)
{
    struct terminal_pull *pull = is_terminal(STDERR_FILENO) ? line_of_pull(image) : NULL;

    (void)user;

    if (!pull)
        return;
    if (p) {
        pull->progress = *p;
    } else {
        free(pull->image);
        pull->image = NULL;
    }
    terminal_clear();
    draw_pulls();
}
