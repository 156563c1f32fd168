/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_log_file.c - a file that a pod has written, read as its termination message and as its log.
 *
 * The first line of the input is the query of a log request, and the rest is the file. A log stays within limitBytes. A
 * termination message stays within its limit, and is valid UTF-8 in the pod's status, because the API server would
 * otherwise reject every update of that status.
 */
#include <fcntl.h>
#include <unistd.h>

#include "base/fiber.h"
#include "base/json_write.h"
#include "base/loop.h"
#include "base/now.h"
#include "base/str.h"
#include "base/utf8.h"
#include "fuzz.h"
#include "input.h"
#include "io/local.h"
#include "log_reader.h"
#include "logs/log_stream.h"
#include "pod/termination.h"
#include "scratch.h"

#define NOW_WALL_NS (1767225600 * NS_PER_S)

static void check_message(const char *text, size_t max_bytes)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    struct json_writer writer = JSON_WRITER(&json);

    assert(text && strlen(text) <= max_bytes);
    json_write_string(&writer, text);
    assert(utf8_is_valid((const unsigned char *)json.data, json.len));
}

struct message_file {
    struct pod_files *files;
    const char *path;
    bool is_checked;
};

static void check_message_file(void *user)
{
    struct message_file *m = user;
    AUTO(free) char *text = pod_files_read_tail(m->files, m->path, TERMINATION_FILE_BYTES);

    check_message(text, TERMINATION_FILE_BYTES);
    m->is_checked = true;
}

static void check_termination_messages(const char *path)
{
    static struct loop *loop;
    static struct pod_files *files;
    AUTO(free) char *tail = log_tail(path, TERMINATION_LOG_LINES, TERMINATION_LOG_BYTES);

    check_message(tail, TERMINATION_LOG_BYTES);
    if (!loop && loop_new(&loop, NULL) < 0)
        abort();
    if (!files)
        files = pod_files_new(loop);

    struct message_file m = { .files = files, .path = path };
    fiber_spawn(NULL, loop, "fuzz", check_message_file, &m);
    while (!m.is_checked)
        (void)loop_once(loop, -1);
}

static void check_log(const char *path, struct input query)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct log_options options;
    struct log_reader reader;

    log_options_init(&options);
    while (query.len > 0) {
        struct input parameter = input_take(&query, "&");
        AUTO(free) char *name = input_take_text(&parameter, "=");
        AUTO(free) char *value = xstrndup(parameter.data, parameter.len);

        if (log_options_set(&options, name, value, NOW_WALL_NS, NULL) < 0)
            return;
    }
    log_reader_init(&reader, path, &options);
    int r = log_reader_open(&reader, NULL);
    while (r == 0)
        r = log_reader_read(&reader, false, false, &text, 1);
    log_reader_done(&reader);
    assert(r == LOG_STREAM_END);
    assert(!options.limit_bytes || (int64_t)text.len <= options.limit_bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct input in = { (const char *)data, len };
    const struct input query = input_take(&in, "\n");
    AUTO(free) char *path = scratch_path("0.log");
    AUTO(close) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const int r = file_write_all(fd, in.data, in.len, NULL);

    assert(r == 0);
    check_termination_messages(path);
    check_log(path, query);
    return 0;
}
