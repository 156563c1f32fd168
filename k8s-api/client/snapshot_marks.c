/* SPDX-License-Identifier: Apache-2.0 */
#include "snapshot_marks.h"

#include <errno.h>
#include <fcntl.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

#define MARK_INFIX ".unsaved."

int snapshot_marks_add(const char *path, const char *namespace_, struct err *err)
{
    AUTO(free) char *mark = xasprintf("%s" MARK_INFIX "%s", path, namespace_);

    if (path_mkdirs_parent(mark, 0700, err) < 0)
        return err->code;
    AUTO(close) int fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    return fd < 0 ? err_errno(err, errno, "create %s", mark) : 0;
}

struct mark_search {
    const char *prefix;
    char ***namespaces;
};

static int collect_mark(int dir_fd, const char *name, void *user)
{
    const struct mark_search *search = user;

    (void)dir_fd;
    if (str_has_prefix(name, search->prefix))
        strv_push(search->namespaces, name + strlen(search->prefix));
    return 0;
}

int snapshot_marks_list(const char *path, char ***namespaces, struct err *err)
{
    const char *slash = strrchr(path, '/');
    AUTO(free) char *dir = xstrndup(path, (size_t)(slash - path));
    AUTO(free) char *prefix = xasprintf("%s" MARK_INFIX, slash + 1);
    struct mark_search search = { .prefix = prefix, .namespaces = namespaces };

    return path_each(dir, collect_mark, &search, err);
}

int snapshot_marks_clear(const char *path, struct err *err)
{
    AUTO(strv_free) char **namespaces = strv_new();

    if (snapshot_marks_list(path, &namespaces, err) < 0)
        return err->code;
    for (char **name = namespaces; *name; name++) {
        AUTO(free) char *mark = xasprintf("%s" MARK_INFIX "%s", path, *name);

        if (path_unlink(mark, err) < 0)
            return err->code;
    }
    return 0;
}

bool snapshot_marks_cover(char *const *marks, const char *namespace_)
{
    return marks && (strv_has(marks, SNAPSHOT_MARK_ALL) || strv_has(marks, namespace_));
}
