/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ownership.c - gives the files of a volume to the pod's fsGroup.
 *
 * The group gets read access, and write access if the volume is writable. Directories get the setgid bit. The root is
 * changed last, because the policy OnRootMismatch takes a correct root as proof that the walk was completed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/tree_walk.h"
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

struct ownership_walk {
    gid_t gid;
    bool readonly;
    struct ownership_refusals *refusals; /* NULL: a refusal is an error */
};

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

static int count_denied_open(void *user, int errnum, const char *name, struct err *err)
{
    return count_refusal(user, errnum, "open", name, err);
}

static bool is_owned(const struct ownership_walk *w, const struct stat *st)
{
    return st->st_gid == w->gid && (S_ISLNK(st->st_mode) || volume_group_mode(st->st_mode, w->readonly) == st->st_mode);
}

static int own_file(void *user, int fd, const struct stat *st, const char *name, struct err *err)
{
    struct ownership_walk *w = user;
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

static int own_tree(struct ownership_walk *w, int root_fd, bool on_root_mismatch, struct err *err)
{
    const struct tree_visitor visitor = { .visit = own_file, .denied = count_denied_open, .user = w };
    struct stat root;

    if (fstat(root_fd, &root) < 0)
        return err_errno(err, errno, "stat the volume");
    if (on_root_mismatch && is_owned(w, &root))
        return 0;
    effect("own volume");
    if (S_ISDIR(root.st_mode) && tree_walk(root_fd, &visitor, err) < 0)
        return err->code;
    return own_file(w, root_fd, &root, ".", err);
}

int volume_own(const char *dir, gid_t gid, bool readonly, bool on_root_mismatch, struct err *err)
{
    struct ownership_walk w = { .gid = gid, .readonly = readonly };
    AUTO(close) int fd = open(dir, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    return fd < 0 ? err_errno(err, errno, "open %s", dir) : own_tree(&w, fd, on_root_mismatch, err);
}

int volume_apply_fs_group(const struct volume_request *req, int root_fd, struct err *err)
{
    struct ownership_refusals ignored = { .len = 0 };
    struct ownership_walk w = { .refusals = req->refusals ? req->refusals : &ignored };

    if (!volume_group_of(req->pod, &w.gid))
        return 0;
    const bool on_root_mismatch = str_eq(req->pod->spec.security_context->fs_group_change_policy, "OnRootMismatch");
    return own_tree(&w, root_fd, on_root_mismatch, err) < 0 ? err_wrap(err, "applyFSGroup failed") : 0;
}
