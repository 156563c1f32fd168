/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tree_walk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/str.h"

struct pending_directory {
    char *name;
    size_t parent_depth;
    dev_t parent_device;
    ino_t parent_inode;
};

struct tree_cursor {
    const struct tree_visitor *visitor;
    int fd; /* the current directory */
    size_t depth;
    struct pending_directory *pending; /* a stack of the directories that have not been listed yet */
    size_t pending_len, pending_cap;
};

static void tree_cursor_done(struct tree_cursor *w)
{
    cleanup_close(&w->fd);
    for (size_t i = 0; i < w->pending_len; i++)
        free(w->pending[i].name);
    free(w->pending);
}
DEFINE_CLEANUP_DONE(struct tree_cursor, tree_cursor_done)

static int handle_open_error(struct tree_cursor *w, int errnum, const char *name, struct err *err)
{
    if (errnum == ENOENT || errnum == ENOTDIR || errnum == ESTALE) /* The entry was removed or replaced. */
        return 0;
    return w->visitor->denied && (errnum == EACCES || errnum == EPERM)
               ? w->visitor->denied(w->visitor->user, errnum, name, err)
               : err_errno(err, errnum, "open %s", name);
}

static int visit_tree_entry(struct tree_cursor *w, int parent_fd, struct pending_directory parent, const char *name,
                            struct err *err)
{
    AUTO(close) int fd = openat(parent_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return handle_open_error(w, errno, name, err);
    const int r = w->visitor->visit(w->visitor->user, fd, &st, name, err);
    if (r == 0 && S_ISDIR(st.st_mode)) {
        parent.name = xstrdup(name);
        w->pending = xgrow(w->pending, &w->pending_cap, w->pending_len + 1, sizeof(*w->pending));
        w->pending[w->pending_len++] = parent;
    }
    return r;
}

/* Visits the entries of a directory in the current one. If it has subdirectories, it becomes the current one. */
static int visit_directory_entries(struct tree_cursor *w, const char *name, struct err *err)
{
    AUTO(close) int fd = openat(w->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const size_t pending_before = w->pending_len;
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return handle_open_error(w, errno, name, err);
    AUTO(closedir) DIR *directory = fdopendir(fd);
    if (!directory)
        return err_errno(err, errno, "list %s", name);
    const int directory_fd = TAKE_FD(fd);
    const struct pending_directory parent = { NULL, w->depth + 1, st.st_dev, st.st_ino };

    for (;;) {
        isolated_progress();
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (!entry)
            break;
        if (!str_eq(entry->d_name, ".") && !str_eq(entry->d_name, "..")) {
            if (visit_tree_entry(w, directory_fd, parent, entry->d_name, err) < 0)
                return err->code;
        }
    }
    if (errno != 0) {
        if (handle_open_error(w, errno, name, err) < 0)
            return err->code;
    }
    if (w->pending_len == pending_before)
        return 0;
    cleanup_close(&w->fd);
    w->fd = fcntl(directory_fd, F_DUPFD_CLOEXEC, 0);
    w->depth++;
    return w->fd < 0 ? err_errno(err, errno, "open %s", name) : 0;
}

static int return_to_parent(struct tree_cursor *w, const struct pending_directory *next, struct err *err)
{
    struct stat st;

    if (w->depth == next->parent_depth)
        return 0;
    for (; w->depth > next->parent_depth; w->depth--) {
        AUTO(close) int below = w->fd;

        isolated_progress();
        w->fd = openat(below, "..", O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (w->fd < 0)
            return err_errno(err, errno, "open the parent of %s", next->name);
    }
    if (fstat(w->fd, &st) < 0)
        return err_errno(err, errno, "stat the parent of %s", next->name);
    if (st.st_dev != next->parent_device || st.st_ino != next->parent_inode)
        return err_set(err, -EAGAIN, "a directory next to %s was moved during the walk", next->name);
    return 0;
}

int tree_walk(int root_fd, const struct tree_visitor *visitor, struct err *err)
{
    AUTO(tree_cursor_done) struct tree_cursor w = { .visitor = visitor, .fd = fcntl(root_fd, F_DUPFD_CLOEXEC, 0) };

    if (w.fd < 0)
        return err_errno(err, errno, "open the root of the tree");
    if (visit_directory_entries(&w, ".", err) < 0)
        return err->code;
    while (w.pending_len > 0) {
        const struct pending_directory next = w.pending[--w.pending_len];
        AUTO(free) char *name = next.name;

        if (return_to_parent(&w, &next, err) < 0)
            return err->code;
        if (visit_directory_entries(&w, name, err) < 0)
            return err->code;
    }
    return 0;
}
