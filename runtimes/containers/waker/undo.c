/* SPDX-License-Identifier: Apache-2.0 */
/* undo.c - changes cgroup files for the time of a sleep. The record lets any process restore them. */
#include <errno.h>
#include <fcntl.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "waker_private.h"

#define LIMIT_UNDO_BYTES (4 * MIB)

void cgroup_changes_add(struct cgroup_changes *c, const char *cgroup, const char *file, const char *from,
                        const char *to)
{
    if (str_eq(from, to))
        return;
    buf_printf(&c->apply, "%s %s/%s\n", to, cgroup, file);
    buf_printf(&c->undo, "%s %s/%s\n", from, cgroup, file);
}

/* A restoration skips what can never succeed, such as a write to the cgroup of a removed container. */
static int write_cgroup_lines(const char *text, bool restores, struct err *err)
{
    AUTO(strv_free) char **lines = strv_split(text, '\n');

    for (char **line = lines; *line; line++) {
        char *file = strstr(*line, " /");

        if (!file)
            continue;
        *file++ = '\0';
        const int r = file_write_value(AT_FDCWD, file, *line, NULL);
        if (r < 0 && (!restores || errno_is_transient(r)))
            return err_errno(err, -r, "set %s to %s", strrchr(file, '/') + 1, *line);
    }
    return 0;
}

int cgroup_changes_apply(const struct cgroup_changes *c, const char *dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" WAKER_UNDO_FILE, dir);

    if (buf_too_large(&c->apply) || buf_too_large(&c->undo) || c->undo.len >= LIMIT_UNDO_BYTES)
        return err_set(err, -E2BIG, "the pod has too many cgroups");
    const int r = file_write_atomic(AT_FDCWD, path, c->undo.data, c->undo.len, 0600, 0, err);
    return r < 0 ? r : write_cgroup_lines(buf_str(&c->apply), false, err);
}

int waker_undo(const char *dir, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" WAKER_UNDO_FILE, dir);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_UNDO_BYTES);
    int r = file_read_optional(AT_FDCWD, path, &text, err);

    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;
    r = write_cgroup_lines(buf_str(&text), true, err);
    return r < 0 ? r : path_unlink(path, err);
}
