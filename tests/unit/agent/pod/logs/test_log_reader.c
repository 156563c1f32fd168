/* SPDX-License-Identifier: Apache-2.0 */
#include "log_reader.h"

#include <fcntl.h>
#include <stdio.h>

#include "base/file.h"
#include "fact.h"
#include "logs/log_stream.h"

static void put(const char *path, const char *text)
{
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL), 0);
}

FACT(a_partial_line_continues_in_the_next_file)
{
    AUTO(free) char *path = xasprintf("%s/0.log", fact_folder());
    AUTO(free) char *rotated = xasprintf("%s.1", path);
    AUTO(buf_done) struct buf out = BUF_INIT(8u << 20);
    struct log_options options;
    struct log_reader r;

    log_options_init(&options);
    options.follow = options.timestamps = true;
    put(path, "1Z stdout P on\n");
    log_reader_init(&r, path, &options);
    assert_int_equal(log_reader_open(&r, NULL), 0);
    assert_int_equal(log_reader_read(&r, true, false, &out, 4096), LOG_STREAM_WAIT);
    assert_int_equal(rename(path, rotated), 0);
    put(path, "2Z stderr F x\n3Z stdout P e,\n");
    assert_int_equal(log_reader_read(&r, true, false, &out, 4096), 0);
    assert_string_equal(buf_str(&out), "2Z x\n");
    assert_int_equal(log_reader_read(&r, true, true, &out, 4096), 0); /* This read flushes the partial line. */
    assert_string_equal(buf_str(&out), "2Z x\n1Z one,");
    log_reader_done(&r);
}

FACT(a_follower_starts_again_in_a_truncated_file)
{
    const char *path = fact_path("0.log");
    AUTO(buf_done) struct buf out = BUF_INIT(8u << 20);
    struct log_options options;
    struct log_reader r;

    log_options_init(&options);
    options.follow = options.has_tail = true;
    options.tail_lines = 1;
    put(path, "1Z stdout F one\n2Z stdout F two\n");
    log_reader_init(&r, path, &options);
    assert_int_equal(log_reader_open(&r, NULL), 0);
    assert_int_equal(log_reader_read(&r, true, false, &out, 4096), 0);

    AUTO(close) int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    assert_int_equal(file_write_all(fd, "3Z stdout F three\n", 18, NULL), 0);
    assert_int_equal(log_reader_read(&r, true, false, &out, 4096), 0);
    assert_string_equal(buf_str(&out), "two\nthree\n");
    assert_int_equal(log_reader_read(&r, true, false, &out, 4096), LOG_STREAM_WAIT);
    log_reader_done(&r);
}
