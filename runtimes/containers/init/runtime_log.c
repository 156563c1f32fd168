/* SPDX-License-Identifier: Apache-2.0 */
#include "init/runtime_log.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/str.h"

#define LOG_ENTRY_FIELDS(F) F(value, const char *, message, "msg", JSON_REQUIRED)
JSON_DEFINE(runtime_log_entry, LOG_ENTRY_FIELDS);

int init_runtime_result(const char *verb, const struct proc_exit *exit, const char *log_path, struct err *err)
{
    if (exit->timed_out)
        return err_set(err, -ETIMEDOUT, "the runtime's %s has timed out", verb);
    if (exit->code == 0)
        return 0;
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_PROC_CAPTURE_BYTES);
    AUTO(buf_done) struct buf log = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(buf_done) struct buf messages = BUF_TEXT;
    struct runtime_log_entry entry;

    (void)file_read(AT_FDCWD, log_path, &log, NULL);
    /* runsc does not separate its entries. The first ones come from its children, and name the cause. */
    for (const char *at = buf_str(&log), *end; (end = strstr(at, "\"}")); at = end + 2)
        if (json_decode(&runtime_log_entry_type, at, (size_t)(end + 2 - at), NULL, arena, &entry, NULL) == 0)
            buf_printf(&messages, "%s%s", messages.len ? "; " : "", entry.message);
    return messages.len ? err_set(err, -EIO, "%s", buf_str(&messages))
                        : err_set(err, -EIO, "the runtime's %s failed with exit code %d", verb, exit->code);
}
