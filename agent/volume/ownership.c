/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ownership.c - gives the files of a volume to the pod's fsGroup.
 *
 * The group gets read access, and write access if the volume is writable. Directories get the setgid bit. The root is
 * changed last, because the policy OnRootMismatch takes a correct root as proof that the walk was completed.
 *
 * Containers can change the tree during the walk, so each entry is changed by descriptor and no link is followed. They
 * also choose its depth, so the walk keeps only the current directory open. It goes up through "..", and checks that
 * it has arrived in the directory that it came from.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/mem.h"
#include "base/str.h"
#include "kind.h"

bool volume_group_of(const struct k8s_pod *pod, gid_t *ret)
{
    const struct k8s_pod_security_context *psc = pod->spec.security_context;

    if (!psc || !psc->fs_group.has)
        return false;
    *ret = (gid_t)psc->fs_group.value;
    return true;
}

mode_t volume_group_mode(mode_t mode, bool readonly)
{
    mode_t bits = readonly ? 0440 : 0660;

    return S_ISDIR(mode) ? mode | bits | 0110 | S_ISGID : mode | bits;
}

struct pending_directory {
    char *name;
    size_t parent_depth;
    dev_t parent_device;
    ino_t parent_inode;
};

struct ownership_walk {
    gid_t gid;
    bool readonly;
    struct ownership_refusals *refusals; /* NULL: a refusal is an error */
    int fd;                              /* the current directory */
    size_t depth;
    struct pending_directory *pending; /* a stack of the directories that have not been listed yet */
    size_t pending_len, pending_cap;
};

static void ownership_walk_done(struct ownership_walk *w)
{
    cleanup_close(&w->fd);
    for (size_t i = 0; i < w->pending_len; i++)
        free(w->pending[i].name);
    free(w->pending);
}
DEFINE_CLEANUP_DONE(struct ownership_walk, ownership_walk_done)

/* File systems refuse with many different codes, so only a lack of memory is left as an error. */
static int count_refusal(struct ownership_walk *w, int errnum, const char *call, const char *name, struct err *err)
{
    if (!w->refusals || errnum == ENOMEM)
        return err_errno(err, errnum, "%s %s", call, name);
    if (w->refusals->len++ == 0) {
        w->refusals->first_errnum = errnum;
        (void)snprintf(w->refusals->first_call, sizeof(w->refusals->first_call), "%s %s", call, name);
    }
    return 0;
}

static int handle_open_error(struct ownership_walk *w, int errnum, const char *name, struct err *err)
{
    if (errnum == ENOENT || errnum == ENOTDIR || errnum == ESTALE) /* The entry was removed or replaced. */
        return 0;
    return errnum == EACCES || errnum == EPERM ? count_refusal(w, errnum, "open", name, err)
                                               : err_errno(err, errnum, "open %s", name);
}

static bool is_owned(const struct ownership_walk *w, const struct stat *st)
{
    return st->st_gid == w->gid && (S_ISLNK(st->st_mode) || volume_group_mode(st->st_mode, w->readonly) == st->st_mode);
}

static int own_file(struct ownership_walk *w, int fd, const struct stat *st, const char *name, struct err *err)
{
    char self[32];

    if (is_owned(w, st)) /* Each change is a write to the disk, and these take most of the time. */
        return 0;
    if (fchownat(fd, "", (uid_t)-1, w->gid, AT_EMPTY_PATH) < 0 && count_refusal(w, errno, "chown", name, err) < 0)
        return err->code;
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    if (!S_ISLNK(st->st_mode) && chmod(self, volume_group_mode(st->st_mode, w->readonly) & 07777) < 0)
        return count_refusal(w, errno, "chmod", name, err);
    return 0;
}

static int own_entry(struct ownership_walk *w, int parent_fd, struct pending_directory parent, const char *name,
                     struct err *err)
{
    AUTO(close) int fd = openat(parent_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return handle_open_error(w, errno, name, err);
    if (S_ISDIR(st.st_mode)) {
        parent.name = xstrdup(name);
        w->pending = xgrow(w->pending, &w->pending_cap, w->pending_len + 1, sizeof(*w->pending));
        w->pending[w->pending_len++] = parent;
    }
    return own_file(w, fd, &st, name, err);
}

/* Changes the entries of a directory in the current one. If it has subdirectories, it becomes the current one. */
static int own_directory_entries(struct ownership_walk *w, const char *name, struct err *err)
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
        if (!str_eq(entry->d_name, ".") && !str_eq(entry->d_name, "..") &&
            own_entry(w, directory_fd, parent, entry->d_name, err) < 0)
            return err->code;
    }
    if (errno != 0 && handle_open_error(w, errno, name, err) < 0)
        return err->code;
    if (w->pending_len == pending_before)
        return 0;
    cleanup_close(&w->fd);
    w->fd = fcntl(directory_fd, F_DUPFD_CLOEXEC, 0);
    w->depth++;
    return w->fd < 0 ? err_errno(err, errno, "open %s", name) : 0;
}

static int return_to_parent(struct ownership_walk *w, const struct pending_directory *next, struct err *err)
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
        return err_set(err, -EAGAIN, "a directory next to %s was moved while its group was being changed", next->name);
    return 0;
}

static int own_tree(struct ownership_walk *w, int root_fd, bool on_root_mismatch, struct err *err)
{
    struct stat root;

    if (fstat(root_fd, &root) < 0)
        return err_errno(err, errno, "stat the volume");
    if (on_root_mismatch && is_owned(w, &root))
        return 0;
    effect("own volume");
    w->fd = fcntl(root_fd, F_DUPFD_CLOEXEC, 0);
    if (w->fd < 0)
        return err_errno(err, errno, "open the volume");
    if (S_ISDIR(root.st_mode) && own_directory_entries(w, ".", err) < 0)
        return err->code;
    while (w->pending_len > 0) {
        const struct pending_directory next = w->pending[--w->pending_len];
        AUTO(free) char *name = next.name;

        if (return_to_parent(w, &next, err) < 0 || own_directory_entries(w, name, err) < 0)
            return err->code;
    }
    return own_file(w, root_fd, &root, ".", err);
}

int volume_own(const char *dir, gid_t gid, bool readonly, bool on_root_mismatch, struct err *err)
{
    AUTO(ownership_walk_done) struct ownership_walk w = { .gid = gid, .readonly = readonly, .fd = -1 };
    AUTO(close) int fd = open(dir, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    return fd < 0 ? err_errno(err, errno, "open %s", dir) : own_tree(&w, fd, on_root_mismatch, err);
}

int volume_apply_fs_group(const struct volume_request *req, int root_fd, struct err *err)
{
    struct ownership_refusals ignored = { .len = 0 };
    AUTO(ownership_walk_done)
    struct ownership_walk w = { .refusals = req->refusals ? req->refusals : &ignored, .fd = -1 };

    if (!volume_group_of(req->pod, &w.gid))
        return 0;
    const bool on_root_mismatch = str_eq(req->pod->spec.security_context->fs_group_change_policy, "OnRootMismatch");
    return own_tree(&w, root_fd, on_root_mismatch, err) < 0 ? err_wrap(err, "applyFSGroup failed") : 0;
}
