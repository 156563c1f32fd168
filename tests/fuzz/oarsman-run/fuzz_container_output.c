/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_container_output.c - a container's output, through the supervisor's log and the agent's reader.
 *
 * The bytes 1 and 2 end a write, and select stdout or stderr for the next one. The byte 3 stands for a long run of
 * spaces. Each stream must be read back as it was written, except that CRLF becomes LF. So no output can forge a
 * record.
 */
#include <unistd.h>

#include "base/limits.h"
#include "fuzz.h"
#include "log_reader.h"
#include "logs/log_stream.h"
#include "run.h"
#include "scratch.h"

enum { SELECT_STDOUT = 1, SELECT_STDERR = 2, LONG_RUN = 3 };
enum { LONG_RUN_BYTES = LIMIT_CONTAINER_LOG_RECORD_BYTES / 2 - 1, LONG_RUNS_MAX = 8 };

/* Appends all that each stream has written to its entry of written. */
static void write_log(const char *path, const uint8_t *data, size_t len, struct buf written[RUN_LOG_STREAMS])
{
    struct run_log log = { .path = path, .fd = -1 };
    enum run_log_stream stream = RUN_LOG_STDOUT;
    size_t long_runs = 0;
    size_t start = 0;
    const int r = run_log_open(&log, NULL);

    assert(r == 0);
    for (size_t i = 0; i < len; i++) {
        struct buf *text = &written[stream];

        if (data[i] == SELECT_STDOUT || data[i] == SELECT_STDERR) {
            run_log_write(&log, stream, buf_str(text) + start, text->len - start);
            stream = data[i] == SELECT_STDOUT ? RUN_LOG_STDOUT : RUN_LOG_STDERR;
            start = written[stream].len;
        } else if (data[i] == LONG_RUN && long_runs < LONG_RUNS_MAX) {
            buf_printf(text, "%*s", LONG_RUN_BYTES, "x");
            long_runs++;
        } else {
            buf_putc(text, (char)data[i]);
        }
    }
    run_log_write(&log, stream, buf_str(&written[stream]) + start, written[stream].len - start);
    run_log_flush(&log, RUN_LOG_STDOUT);
    run_log_flush(&log, RUN_LOG_STDERR);
    assert(log.lost == 0);
    (void)close(log.fd);
}

static void read_log(const char *path, int streams, struct buf *out)
{
    struct log_options options;
    struct log_reader reader;

    log_options_init(&options);
    options.streams = streams;
    log_reader_init(&reader, path, &options);
    int r = log_reader_open(&reader, NULL);
    while (r == 0)
        r = log_reader_read(&reader, false, false, out, SIZE_MAX);
    assert(r == LOG_STREAM_END);
    log_reader_done(&reader);
}

static void check_stream(const char *path, int streams, const struct buf *written)
{
    AUTO(buf_done) struct buf expected = BUF_TEXT;
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const char *rest = buf_str(written);
    const char *end = rest + written->len;

    while (rest < end) {
        const char *crlf = memmem(rest, (size_t)(end - rest), "\r\n", 2);

        buf_add(&expected, rest, (size_t)((crlf ? crlf : end) - rest));
        rest = crlf ? crlf + 1 : end;
    }
    read_log(path, streams, &text);
    assert(text.len == expected.len && memcmp(buf_str(&text), buf_str(&expected), text.len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(free) char *path = scratch_path("0.log");
    struct buf written[RUN_LOG_STREAMS] = { BUF_TEXT, BUF_TEXT };

    write_log(path, data, len, written);
    check_stream(path, LOG_STDOUT, &written[RUN_LOG_STDOUT]);
    check_stream(path, LOG_STDERR, &written[RUN_LOG_STDERR]);

    buf_done(&written[RUN_LOG_STDOUT]);
    buf_done(&written[RUN_LOG_STDERR]);
    (void)unlink(path);
    return 0;
}
