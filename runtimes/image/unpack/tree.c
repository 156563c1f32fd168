/* SPDX-License-Identifier: Apache-2.0 */
#include "tree.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "tar.h"

#define LINKS_MAX    40          /* as the kernel */
#define REMEMBER_MAX (512 * MIB) /* paths of directories: some 4 million */

void tree_init(struct tree *t, int root_fd, const int *parent_fds, size_t parents_len)
{
    *t = (struct tree){ .root_fd = root_fd, .parent_fds = parent_fds, .parents_len = parents_len, .cached_fd = -1 };
    buf_init(&t->opaque, LIMIT_IMAGE_OPAQUE_BYTES);
    buf_init(&t->dirs, REMEMBER_MAX);
}

/* ---- owner, mode, extended attributes and time ---- */

static bool xattr_wanted(const char *name)
{
    static const char *const exact[] = {
        "security.capability",
        "system.posix_acl_access",
        "system.posix_acl_default",
    };
    for (size_t i = 0; i < ARRAY_LEN(exact); i++)
        if (str_eq(name, exact[i]))
            return true;
    return str_has_prefix(name, "user.");
}

#define XATTR_RECORD "SCHILY.xattr."

static int set_xattrs(int fd, const struct tar_entry *entry, uint64_t *skipped, struct err *err)
{
    for (size_t i = 0; i < entry->records_len; i++) {
        const struct tar_record *r = &entry->records[i];
        const char *name = r->key + strlen(XATTR_RECORD);
        if (!str_has_prefix(r->key, XATTR_RECORD))
            continue;
        if (!xattr_wanted(name)) {
            ++*skipped;
            continue;
        }
        if (r->value_len > LIMIT_IMAGE_XATTR_BYTES)
            return err_set(err, -E2BIG, "attribute %.100s is larger than %llu bytes", name, LIMIT_IMAGE_XATTR_BYTES);
        if (fsetxattr(fd, name, r->value, r->value_len, 0) == 0)
            continue;
        if (errno != ENOTSUP)
            return err_errno(err, errno, "attribute %.100s", name);
        ++*skipped; /* the store's file system has none of that kind */
    }
    return 0;
}

static int owner_of(const struct tar_entry *entry, uid_t *ret_uid, gid_t *ret_gid, struct err *err)
{
    if (entry->uid < 0 || entry->uid >= UINT32_MAX || entry->gid < 0 || entry->gid >= UINT32_MAX)
        return err_set(err, -EINVAL, "owner %lld:%lld is out of range", (long long)entry->uid, (long long)entry->gid);
    *ret_uid = (uid_t)entry->uid;
    *ret_gid = (gid_t)entry->gid;
    return 0;
}

int attributes_set(int fd, const struct tar_entry *entry, uint64_t *skipped, struct err *err)
{
    uid_t uid = 0;
    gid_t gid = 0;
    const struct timespec times[2] = { entry->mtime, entry->mtime };
    int rc = owner_of(entry, &uid, &gid, err);
    if (rc == 0 && fchown(fd, uid, gid) < 0)
        rc = err_errno(err, errno, "setting its owner");
    if (rc == 0)
        rc = set_xattrs(fd, entry, skipped, err);
    if (rc == 0 && fchmod(fd, entry->mode) < 0)
        rc = err_errno(err, errno, "setting its mode");
    if (rc == 0 && futimens(fd, times) < 0)
        rc = err_errno(err, errno, "setting its time");
    return rc;
}

int attributes_set_at(int dir_fd, const char *name, const struct tar_entry *entry, struct err *err)
{
    uid_t uid = 0;
    gid_t gid = 0;
    const struct timespec times[2] = { entry->mtime, entry->mtime };
    int rc = owner_of(entry, &uid, &gid, err);
    if (rc == 0 && fchownat(dir_fd, name, uid, gid, AT_SYMLINK_NOFOLLOW) < 0)
        rc = err_errno(err, errno, "setting its owner");
    if (rc == 0 && entry->kind != TAR_SYMLINK && fchmodat(dir_fd, name, entry->mode, 0) < 0)
        rc = err_errno(err, errno, "setting its mode");
    if (rc == 0 && utimensat(dir_fd, name, times, AT_SYMLINK_NOFOLLOW) < 0)
        rc = err_errno(err, errno, "setting its time");
    return rc;
}

static int copy_xattrs(int fd, int like_fd, struct err *err)
{
    char names[4096], value[4096]; /* a directory's: ACLs and notes; larger ones are not worth failing for */
    ssize_t len = flistxattr(like_fd, names, sizeof(names));
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1) {
        ssize_t n = xattr_wanted(names + at) ? fgetxattr(like_fd, names + at, value, sizeof(value)) : -1;
        if (n >= 0 && fsetxattr(fd, names + at, value, (size_t)n, 0) < 0 && errno != ENOTSUP)
            return err_errno(err, errno, "attribute %.100s", names + at);
    }
    return 0;
}

int attributes_copy(int fd, int like_fd, struct stat *ret_stat, struct err *err)
{
    AUTO(close) int like = openat(like_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (like < 0 || fstat(like, ret_stat) < 0)
        return err_errno(err, errno, "reading the directory below");
    if (fchown(fd, ret_stat->st_uid, ret_stat->st_gid) < 0)
        return err_errno(err, errno, "setting its owner");
    int rc = copy_xattrs(fd, like, err);
    if (rc == 0 && fchmod(fd, ret_stat->st_mode & 07777) < 0)
        return err_errno(err, errno, "setting its mode");
    return rc;
}

/* ---- paths ---- */

static void pop_name(char path[LIMIT_PATH_BYTES])
{
    char *slash = strrchr(path, '/');
    *(slash ? slash : path) = '\0';
}

static void forget_cached(struct tree *t)
{
    if (t->cached_fd >= 0)
        (void)close(t->cached_fd);
    t->cached_fd = -1;
    t->cached_stale = false;
}

void tree_done(struct tree *t)
{
    forget_cached(t);
    buf_done(&t->opaque);
    buf_done(&t->dirs);
}

int tree_clean_path(const char *path, char ret[LIMIT_PATH_BYTES], struct err *err)
{
    size_t len = 0;
    unsigned depth = 0;
    for (const char *s = path; *s;) {
        size_t part = strcspn(s, "/");
        if (part == 2 && memcmp(s, "..", 2) == 0) {
            if (depth-- == 0)
                return err_set(err, -EINVAL, "'%.200s': it leaves the layer", path);
            ret[len] = '\0';
            pop_name(ret);
            len = strlen(ret);
            s += part + strspn(s + part, "/");
            continue;
        }
        if (part > NAME_MAX)
            return err_set(err, -ENAMETOOLONG, "'%.200s': a name is longer than 255 bytes", path);
        if (part && !(part == 1 && *s == '.')) {
            if (++depth > LIMIT_IMAGE_PATH_DEPTH || len + part + 2 > LIMIT_PATH_BYTES)
                return err_set(err, -ENAMETOOLONG, "'%.200s': the path is too long", path);
            if (len)
                ret[len++] = '/';
            memcpy(ret + len, s, part);
            len += part;
        }
        s += part;
        s += strspn(s, "/");
    }
    ret[len] = '\0';
    return 0;
}

static int tree_open_beneath(int root_fd, const char *path, uint64_t flags)
{
    struct open_how how = {
        .flags = flags | O_CLOEXEC,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS,
    };
    return (int)syscall(SYS_openat2, root_fd, path[0] ? path : ".", &how, sizeof(how));
}

int tree_open_dir(const struct tree *t, const char *path, int flags)
{
    return tree_open_beneath(t->root_fd, path, (uint64_t)(flags | O_DIRECTORY));
}

static enum tree_kind tree_kind_of(const struct stat *st)
{
    if (S_ISDIR(st->st_mode))
        return TREE_DIR;
    if (S_ISLNK(st->st_mode))
        return TREE_LINK;
    return S_ISCHR(st->st_mode) && st->st_rdev == 0 ? TREE_WHITEOUT : TREE_OTHER;
}

enum tree_kind tree_kind_at(int dir_fd, const char *name)
{
    struct stat st;
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno_is_transient(-errno) ? TREE_ERROR : TREE_NONE;
    return tree_kind_of(&st);
}

/* A lookup that fails for a transient reason may cost the layer a whiteout, so tree_finish() rejects the layer. */
static void tree_note_failed_lookup(struct tree *t)
{
    if (errno_is_transient(-errno))
        t->lookup_errno = errno;
}

/*
 * A layer whose own part of the path ends early hides those under it (ENOTDIR: a file or a whiteout
 * stands there). That a directory is opaque cannot be seen without CAP_SYS_ADMIN; what is lost is
 * that a directory implied below one takes its attributes from a hidden namesake.
 */
enum tree_kind tree_kind_below(struct tree *t, const char *dir, const char *name, int *ret_fd)
{
    char path[LIMIT_PATH_BYTES];
    int len = snprintf(path, sizeof(path), "%s%s%s", dir, dir[0] ? "/" : "", name);
    if (len < 0 || (size_t)len >= sizeof(path))
        return TREE_NONE;
    for (size_t i = 0; i < t->parents_len; i++) {
        struct stat st;
        AUTO(close) int fd = tree_open_beneath(t->parent_fds[i], path, O_PATH | O_NOFOLLOW);
        if (fd < 0 && errno == ENOENT)
            continue;
        if (fd < 0 || fstat(fd, &st) < 0) {
            tree_note_failed_lookup(t);
            return TREE_NONE;
        }
        if (tree_kind_of(&st) == TREE_WHITEOUT)
            return TREE_NONE;
        if (ret_fd)
            *ret_fd = TAKE_FD(fd);
        return tree_kind_of(&st);
    }
    return TREE_NONE;
}

static int append_name(char path[LIMIT_PATH_BYTES], const char *name)
{
    size_t len = strlen(path), add = strlen(name);
    unsigned depth = 1;
    for (const char *c = path; *c; c++)
        depth += *c == '/';
    if (len + add + 2 > LIMIT_PATH_BYTES || depth >= LIMIT_IMAGE_PATH_DEPTH)
        return -ENAMETOOLONG;
    if (len)
        path[len++] = '/';
    memcpy(path + len, name, add + 1);
    return 0;
}

/* A walk: what is resolved, what is still to come. */
struct walk {
    struct tree *t;
    bool make, own_link;
    const char *whole; /* for messages */
    unsigned links;
    char done[LIMIT_PATH_BYTES];
    char todo[2 * LIMIT_PATH_BYTES];
};

static int tree_make_dir(struct walk *w, int dir_fd, const char *name, int like_fd, struct err *err)
{
    if (mkdirat(dir_fd, name, 0755) < 0)
        return err_errno(err, errno, "'%.200s': mkdir %.100s", w->whole, name);
    AUTO(close) int fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "'%.200s': open %.100s", w->whole, name);
    if (like_fd < 0)
        return 0;
    struct stat st;
    int rc = attributes_copy(fd, like_fd, &st, err);
    return rc < 0 ? rc : tree_note_time(w->t, w->done, name, &st.st_mtim, err);
}

static int tree_follow(struct walk *w, int link_dir_fd, const char *name, struct err *err)
{
    char target[LIMIT_PATH_BYTES];
    ssize_t len = readlinkat(link_dir_fd, name, target, sizeof(target) - 1);
    if (len < 0)
        return err_errno(err, errno, "'%.200s': readlink %.100s", w->whole, name);
    target[len] = '\0';
    if (++w->links > LINKS_MAX)
        return err_set(err, -ELOOP, "'%.200s': too many symbolic links", w->whole);
    if (target[0] == '/')
        w->done[0] = '\0';
    char rest[sizeof(w->todo)];
    int n = snprintf(rest, sizeof(rest), "%s/%s", target, w->todo);
    if (n < 0 || (size_t)n >= sizeof(rest))
        return err_set(err, -ENAMETOOLONG, "'%.200s': its links make the path too long", w->whole);
    memcpy(w->todo, rest, (size_t)n + 1);
    return 0;
}

/* One component that this layer does not hold: as the layers below have it. */
static int step_missing(struct walk *w, int dir_fd, const char *name, struct err *err)
{
    AUTO(close) int below_fd = -1;
    enum tree_kind below = tree_kind_below(w->t, w->done, name, &below_fd);
    if (below == TREE_LINK)
        return tree_follow(w, below_fd, "", err);
    if (!w->make)
        return err_set(err, -ENOENT, "'%.200s' is not in this layer", w->whole);
    int rc = tree_make_dir(w, dir_fd, name, below == TREE_DIR ? below_fd : -1, err);
    return rc < 0 ? rc : append_name(w->done, name);
}

static int tree_step(struct walk *w, const char *name, struct err *err)
{
    if (strcmp(name, "..") == 0) { /* of a link: it ends at the root */
        pop_name(w->done);
        return 0;
    }
    AUTO(close) int dir_fd = tree_open_beneath(w->t->root_fd, w->done, O_PATH | O_DIRECTORY);
    if (dir_fd < 0)
        return err_errno(err, errno, "'%.200s': open", w->whole);
    switch (tree_kind_at(dir_fd, name)) {
    case TREE_DIR:
        return append_name(w->done, name);
    case TREE_LINK:
        w->own_link = true;
        return tree_follow(w, dir_fd, name, err);
    case TREE_NONE:
        return step_missing(w, dir_fd, name, err);
    case TREE_OTHER:
        return err_set(err, -ENOTDIR, "'%.200s': '%.100s' is not a directory", w->whole, name);
    case TREE_ERROR:
        return err_errno(err, errno, "'%.200s': look up %.100s", w->whole, name);
    case TREE_WHITEOUT:
        break;
    }
    if (!w->make)
        return err_set(err, -ENOENT, "'%.200s' is not in this layer", w->whole);
    if (unlinkat(dir_fd, name, 0) < 0)
        return err_errno(err, errno, "'%.200s': unlink %.100s", w->whole, name);
    int rc = tree_make_dir(w, dir_fd, name, -1, err);
    if (rc == 0)
        rc = tree_mark_opaque(w->t, w->done, name, err);
    return rc < 0 ? rc : append_name(w->done, name);
}

static int walk_run(struct walk *w, struct err *err)
{
    for (;;) {
        char name[NAME_MAX + 1];
        char *s = w->todo + strspn(w->todo, "/");
        size_t len = strcspn(s, "/");
        if (len == 0)
            return 0;
        if (len > NAME_MAX)
            return err_set(err, -ENAMETOOLONG, "'%.200s': a link holds a name longer than 255 bytes", w->whole);
        memcpy(name, s, len);
        name[len] = '\0';
        memmove(w->todo, s + len, strlen(s + len) + 1);
        if (strcmp(name, ".") == 0)
            continue;
        int rc = tree_step(w, name, err);
        if (rc < 0)
            return err && err->code ? rc : err_set(err, rc, "'%.200s': the path is too long", w->whole);
    }
}

static int tree_resolve(struct tree *t, const char *path, bool make, struct place *ret, int *ret_fd, struct err *err)
{
    AUTO(free) struct walk *w = NEW(struct walk); /* too large for a stack */
    *w = (struct walk){ .t = t, .make = make, .whole = path };
    const char *slash = strrchr(path, '/');
    (void)snprintf(ret->name, sizeof(ret->name), "%s", slash ? slash + 1 : path);
    (void)snprintf(w->todo, sizeof(w->todo), "%.*s", slash ? (int)(slash - path) : 0, path);
    int rc = walk_run(w, err);
    if (rc < 0)
        return rc;
    int fd = tree_open_beneath(t->root_fd, w->done, O_PATH | O_DIRECTORY);
    if (fd < 0)
        return err_errno(err, errno, "'%.200s': open", path);
    memcpy(ret->dir, w->done, sizeof(ret->dir));
    ret->by_own_link = w->own_link;
    *ret_fd = fd;
    return 0;
}

int tree_find(struct tree *t, const char *path, struct place *ret, struct err *err)
{
    return tree_resolve(t, path, false, ret, &ret->dir_fd, err);
}

int tree_place(struct tree *t, const char *path, struct place *ret, struct err *err)
{
    const char *slash = strrchr(path, '/');
    size_t head = slash ? (size_t)(slash - path) : 0;
    bool hit = t->cached_fd >= 0 && !t->cached_stale && strlen(t->cached_path) == head &&
               memcmp(t->cached_path, path, head) == 0;
    if (!hit) {
        forget_cached(t);
        int fd = -1;
        int rc = tree_resolve(t, path, true, ret, &fd, err);
        if (rc < 0)
            return rc;
        forget_cached(t); /* making a directory may have used the cache */
        t->cached_fd = fd;
        memcpy(t->cached_path, path, head);
        t->cached_path[head] = '\0';
        memcpy(t->cached_dir, ret->dir, sizeof(ret->dir));
        t->cached_by_own_link = ret->by_own_link;
    } else {
        memcpy(ret->dir, t->cached_dir, sizeof(ret->dir));
        ret->by_own_link = t->cached_by_own_link;
        (void)snprintf(ret->name, sizeof(ret->name), "%s", slash ? slash + 1 : path);
    }
    ret->dir_fd = t->cached_fd;
    return 0;
}

/* ---- at a place that was found: taking away, hiding, remembering times ---- */

typedef int (*each_fn)(int dir_fd, const char *name, struct err *err);

static int each_name(int dir_fd, const char *name, each_fn fn, struct err *err)
{
    int fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    AUTO(closedir) DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    if (!dir) {
        int rc = err_errno(err, errno, "open %.100s", name);
        if (fd >= 0)
            (void)close(fd);
        return rc;
    }
    struct dirent *e;
    int rc = 0;
    while (rc == 0 && (errno = 0, e = readdir(dir)))
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            rc = fn(dirfd(dir), e->d_name, err);
    return rc == 0 && errno ? err_errno(err, errno, "list %.100s", name) : rc;
}

static int remove_at(int dir_fd, const char *name, struct err *err) /* as deep as LIMIT_IMAGE_PATH_DEPTH */
{
    if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return err_errno(err, errno, "unlink %.100s", name);
    int rc = each_name(dir_fd, name, remove_at, err);
    if (rc == 0 && unlinkat(dir_fd, name, AT_REMOVEDIR) < 0)
        return err_errno(err, errno, "rmdir %.100s", name);
    return rc;
}

int tree_remove(struct tree *t, const struct place *p, struct err *err)
{
    int rc = remove_at(p->dir_fd, p->name, err);
    t->cached_stale = true; /* the directory that was resolved last may have been in it */
    return rc;
}

int tree_mark_opaque(struct tree *t, const char *dir, const char *name, struct err *err)
{
    if (!t->parents_len) /* there is nothing to hide */
        return 0;
    buf_printf(&t->opaque, "%s%s%s%c", dir, dir[0] && name[0] ? "/" : "", name, '\0');
    return buf_too_large(&t->opaque) ? err_set(err, -E2BIG, "too many opaque directories") : 0;
}

int tree_whiteout(struct tree *t, const struct place *p, struct err *err)
{
    switch (tree_kind_at(p->dir_fd, p->name)) {
    case TREE_DIR: /* put there by this layer: it stays, what is below goes */
        return tree_mark_opaque(t, p->dir, p->name, err);
    case TREE_ERROR:
        return err_errno(err, errno, "look up %.100s", p->name);
    case TREE_NONE:
        break;
    default:
        return 0;
    }
    /* One that hides nothing would show: overlayfs looks for them only where directories are
     * merged. */
    if (tree_kind_below(t, p->dir, p->name, NULL) == TREE_NONE)
        return 0;
    if (mknodat(p->dir_fd, p->name, S_IFCHR, makedev(0, 0)) < 0)
        return err_errno(err, errno,
                         "'%.200s': making a whiteout (character device 0:0) was refused; Linux "
                         "5.8 or newer and a "
                         "file system that holds devices are needed",
                         p->name);
    return 0;
}

int tree_note_time(struct tree *t, const char *dir, const char *name, const struct timespec *mtime, struct err *err)
{
    buf_add(&t->dirs, mtime, sizeof(*mtime));
    buf_printf(&t->dirs, "%s%s%s%c", dir, dir[0] && name[0] ? "/" : "", name, '\0');
    return buf_too_large(&t->dirs) ? err_set(err, -E2BIG, "the layer holds too many directories") : 0;
}

static int drop_whiteouts(int dir_fd, const char *name, struct err *err)
{
    switch (tree_kind_at(dir_fd, name)) {
    case TREE_WHITEOUT:
        return unlinkat(dir_fd, name, 0) < 0 ? err_errno(err, errno, "unlink %.100s", name) : 0;
    case TREE_DIR:
        return each_name(dir_fd, name, drop_whiteouts, err);
    case TREE_ERROR:
        return err_errno(err, errno, "look up %.100s", name);
    default:
        return 0;
    }
}

int tree_finish(struct tree *t, struct err *err)
{
    int rc = 0;
    if (t->lookup_errno)
        return err_errno(err, t->lookup_errno, "look up a name in the lower layers");
    for (size_t at = 0; at < t->opaque.len; at += strlen(t->opaque.data + at) + 1) {
        AUTO(close) int fd = tree_open_dir(t, t->opaque.data + at, O_PATH);
        if (fd < 0 && errno_is_transient(-errno))
            return err_errno(err, errno, "'%.200s': open", t->opaque.data + at);
        /* What is opaque hides all below: whiteouts in it would show. Replaced by something else: fine. */
        if (fd >= 0 && each_name(fd, ".", drop_whiteouts, err) < 0)
            return err_wrap(err, "'%.200s'", t->opaque.data + at);
    }
    for (size_t at = 0; rc == 0 && at < t->dirs.len;) {
        struct timespec times[2];
        const char *path = t->dirs.data + at + sizeof(times[1]);
        memcpy(&times[1], t->dirs.data + at, sizeof(times[1]));
        times[0] = times[1];
        AUTO(close) int fd = tree_open_dir(t, path, O_RDONLY);
        if (fd >= 0 && futimens(fd, times) < 0)
            rc = err_errno(err, errno, "'%.200s': setting its time", path);
        at += sizeof(times[1]) + strlen(path) + 1;
    }
    return rc;
}
