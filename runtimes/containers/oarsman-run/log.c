/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "run.h"

enum { HEAD_BYTES = 64, LINES_AT_ONCE = 64 };

static const char *const stream_names[RUN_LOG_STREAMS] = { "stdout", "stderr" };
/* These pages take no memory until a read ends within a line. */
static char pending[RUN_LOG_STREAMS][LIMIT_CONTAINER_LOG_RECORD_BYTES];

int run_log_open(struct run_log *log, struct err *err)
{
    int fd = open(log->path, RUN_LOG_FLAGS, RUN_LOG_MODE);

    if (fd < 0)
        return err_errno(err, errno, "%s", log->path);
    if (log->fd >= 0)
        (void)close(log->fd);
    log->fd = fd;
    return 0;
}

/* A short write is undone, because half a record would corrupt the next one as well. */
static void write_lines(struct run_log *log, struct iovec *parts, int len)
{
    size_t want = 0;
    ssize_t n;

    for (int i = 0; i < len; i++)
        want += parts[i].iov_len;
    do
        n = writev(log->fd, parts, len);
    while (n < 0 && errno == EINTR);
    if (n == (ssize_t)want)
        return;
    log->lost += want;
    log->error = n < 0 ? errno : ENOSPC;
    if (n <= 0)
        return;
    const off_t size = lseek(log->fd, 0, SEEK_END);
    if (size >= n)
        (void)!ftruncate(log->fd, size - n);
}

/* "2026-01-02T03:04:05.000000006Z stdout F " */
static size_t write_line_head(char *to, const char *stream, char tag)
{
    int64_t now_ns = clock_wall_ns();
    const time_t seconds = (time_t)(now_ns / NS_PER_S);
    char date[32];
    struct tm tm;

    (void)gmtime_r(&seconds, &tm);
    (void)strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &tm);
    return (size_t)snprintf(to, HEAD_BYTES, "%s.%09dZ %s %c ", date, (int)(now_ns % NS_PER_S), stream, tag);
}

static void report_lost_bytes(struct run_log *log)
{
    char line[160];
    size_t len = write_line_head(line, "stderr", 'F');
    uint64_t lost = log->lost;

    len += (size_t)snprintf(line + len, sizeof(line) - len, "oarsman-run: %llu bytes of output could not be written\n",
                            (unsigned long long)lost);
    log->lost = 0;
    write_lines(log, &(struct iovec){ line, len }, 1);
    if (log->lost > 0)
        log->lost = lost;
}

static struct iovec iovec_of(const char *data, size_t len)
{
    return (struct iovec){ (char *)(uintptr_t)data, len };
}

/* Writes the pending bytes and then data as one record. */
static void write_pending(struct run_log *log, enum run_log_stream stream, char tag, const char *data, size_t len)
{
    char head[HEAD_BYTES];
    struct iovec parts[] = {
        { head, write_line_head(head, stream_names[stream], tag) },
        { pending[stream], log->pending_len[stream] },
        iovec_of(data, len),
        iovec_of("\n", 1),
    };

    write_lines(log, parts, (int)ARRAY_LEN(parts));
    log->pending_len[stream] = 0;
}

/* Returns the length of a line whose LF follows at len. As with containerd, the CR of a CRLF is not part of it. */
static size_t without_cr(const char *line, size_t len)
{
    return len > 0 && line[len - 1] == '\r' ? len - 1 : len;
}

static size_t record_bytes(const struct run_log *log)
{
    const bool is_lowered = log->record_bytes > 0 && log->record_bytes < LIMIT_CONTAINER_LOG_RECORD_BYTES;

    return is_lowered ? log->record_bytes : LIMIT_CONTAINER_LOG_RECORD_BYTES;
}

/* Writes the lines at the start of data that fit into one record each, and returns their length. */
static size_t write_short_lines(struct run_log *log, enum run_log_stream stream, const char *data, size_t len)
{
    UNINITIALIZED struct iovec parts[3 * LINES_AT_ONCE];
    char head[HEAD_BYTES];
    const size_t head_len = write_line_head(head, stream_names[stream], 'F');
    const char *at = data;
    int n = 0;

    for (int lines = 0; lines < LINES_AT_ONCE; lines++) {
        const char *end = memchr(at, '\n', len - (size_t)(at - data));

        if (!end)
            break;
        const size_t line = without_cr(at, (size_t)(end - at));
        if (line > record_bytes(log))
            break;
        parts[n++] = iovec_of(head, head_len);
        if (at + line < end) {
            parts[n++] = iovec_of(at, line);
            parts[n++] = iovec_of(end, 1);
        } else {
            parts[n++] = iovec_of(at, line + 1);
        }
        at = end + 1;
    }
    write_lines(log, parts, n);
    return (size_t)(at - data);
}

void run_log_write(struct run_log *log, enum run_log_stream stream, const char *data, size_t len)
{
    if (log->lost > 0)
        report_lost_bytes(log);
    if (log->pending_len[stream] > record_bytes(log)) /* The limit has been lowered. */
        write_pending(log, stream, 'P', "", 0);
    for (size_t used; len > 0; data += used, len -= used) {
        const size_t space = record_bytes(log) - log->pending_len[stream];
        const char *end = memchr(data, '\n', len);
        const size_t line = end ? without_cr(data, (size_t)(end - data)) : len;

        if (line > space) {
            used = space;
            write_pending(log, stream, 'P', data, used);
        } else if (!end) {
            used = len;
            memcpy(pending[stream] + log->pending_len[stream], data, used);
            log->pending_len[stream] += used;
        } else if (log->pending_len[stream] > 0) {
            used = (size_t)(end - data) + 1;
            if (end == data) /* The last read may have ended between CR and LF. */
                log->pending_len[stream] = without_cr(pending[stream], log->pending_len[stream]);
            write_pending(log, stream, 'F', data, line);
        } else {
            used = write_short_lines(log, stream, data, len);
        }
    }
}

void run_log_flush(struct run_log *log, enum run_log_stream stream)
{
    if (log->lost > 0)
        report_lost_bytes(log);
    if (log->pending_len[stream] > 0)
        write_pending(log, stream, 'P', "", 0);
}
