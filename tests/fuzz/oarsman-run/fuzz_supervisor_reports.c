/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_supervisor_reports.c - a file that a supervisor has written, read as an exit code and as a message.
 *
 * No content may be an error, which the agent would retry for ever. The message must fit into a record that can be read
 * again.
 */
#include <fcntl.h>

#include "base/json.h"
#include "base/limits.h"
#include "base/presence.h"
#include "fuzz.h"
#include "reports.h"
#include "scratch.h"

#define RECORD_FIELDS(F) F(value, const char *, refused, "refused", 0)
JSON_DEFINE(record, RECORD_FIELDS);

static void check_exit_code(const char *path)
{
    int64_t wall_ns = 0;
    int code = -1;
    const int r = report_read_exit_code(path, &code, &wall_ns);

    assert(r == PATH_PRESENT || r == PATH_ABSENT);
    if (r == PATH_PRESENT)
        assert(code >= 0 && code <= UINT8_MAX && wall_ns > 0);
}

static void check_message(const char *path, const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    char message[ERR_MSG_MAX];
    struct record record = { .refused = message };

    int r = report_read_message(path, message);
    assert(r == PATH_PRESENT);
    assert(strlen(message) <= len && memcmp(message, data, strlen(message)) == 0);

    r = json_encode(&record_type, &record, &text);
    assert(r == 0);
    r = json_decode(&record_type, text.data, text.len, NULL, arena, &record, NULL);
    assert(r == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(free) char *path = scratch_path("report");
    const int r = file_write_atomic(AT_FDCWD, path, data, len, 0600, 0, NULL);

    assert(r == 0);
    check_exit_code(path);
    check_message(path, data, len);
    return 0;
}
