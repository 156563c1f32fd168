/* SPDX-License-Identifier: Apache-2.0 */
/* path.c - names, folders, and resolution that stays below a root. */
#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"

#define RACE_RETRIES 64

bool path_exists(const char *path)
{
    return faccessat(AT_FDCWD, path, F_OK, AT_EACCESS) == 0;
}

int path_presence(const char *path, struct err *err)
{
    if (faccessat(AT_FDCWD, path, F_OK, AT_EACCESS) == 0)
        return PATH_PRESENT;
    return errno == ENOENT || errno == ENOTDIR ? PATH_ABSENT : err_errno(err, errno, "look up %s", path);
}

int path_unlink(const char *path, struct err *err)
{
    return unlink(path) == 0 || errno == ENOENT || errno == ENOTDIR ? 0 : err_errno(err, errno, "remove %s", path);
}

bool path_is_name(const char *name)
{
    return name && name[0] && strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && !strchr(name, '/') &&
           strlen(name) <= NAME_MAX;
}

/* The end of the component after at, or NULL when there is none. */
static const char *next_component(const char *at)
{
    at += strspn(at, "/");
    return *at ? at + strcspn(at, "/") : NULL;
}

static int copy_path(const char *path, char copy[LIMIT_PATH_BYTES])
{
    size_t len = strlen(path);

    if (len == 0)
        return -EINVAL;
    if (len >= LIMIT_PATH_BYTES)
        return -ENAMETOOLONG;
    memcpy(copy, path, len + 1);
    return 0;
}

static int path_make_dir(const char *path, mode_t mode)
{
    struct stat st;

    if (mkdir(path, mode) == 0)
        return 0;
    if (errno != EEXIST)
        return -errno;
    if (stat(path, &st) < 0)
        return -errno;
    return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

/* The whole at once first: nearly always it is there, or its last folder alone is missing. */
int path_mkdirs(const char *path, mode_t mode, struct err *err)
{
    char copy[LIMIT_PATH_BYTES];
    int r = copy_path(path, copy);

    if (r == 0)
        r = path_make_dir(copy, mode);
    /* Up to the first that can be made, and down again: mostly few are missing. */
    for (size_t len = strlen(path); r == -ENOENT;) {
        char *slash = memrchr(copy, '/', len);

        if (!slash || slash == copy)
            break;
        len = (size_t)(slash - copy);
        *slash = '\0';
        r = path_make_dir(copy, mode);
    }
    for (size_t len = r == 0 ? strlen(copy) : 0; r == 0 && path[len]; len += strlen(copy + len)) {
        copy[len] = '/';
        r = path_make_dir(copy, mode);
    }
    return r < 0 ? err_errno(err, -r, "create directory %s", path) : 0;
}

static int open_beneath(int root_fd, const char *path, int flags, mode_t mode)
{
    struct open_how how = {
        .flags = (uint64_t)(unsigned)(flags | O_CLOEXEC),
        .mode = flags & (O_CREAT | __O_TMPFILE) ? mode : 0,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS,
    };

    /* EAGAIN: something on the way was renamed meanwhile, and the kernel does not guess */
    for (int i = 0;; i++) {
        long fd = syscall(SYS_openat2, root_fd, path, &how, sizeof(how));

        if (fd >= 0)
            return (int)fd;
        if ((errno != EAGAIN && errno != EINTR) || i == RACE_RETRIES)
            return -errno;
    }
}

int path_open_beneath(int root_fd, const char *path, int flags, mode_t mode, int *ret_fd, struct err *err)
{
    int fd = open_beneath(root_fd, path, flags, mode);

    if (fd < 0)
        return err_errno(err, -fd, "open %s", path);
    *ret_fd = fd;
    return 0;
}

/* Opens copy[0..len), making its last component when it is absent. parent_len: where that
 * component's parent ends. */
static int open_or_make(int root_fd, char *copy, size_t parent_len, size_t len, mode_t mode)
{
    AUTO(close) int parent_fd = -1;
    char after = copy[len], after_parent = copy[parent_len];
    const char *name;
    int fd;

    copy[len] = '\0';
    fd = open_beneath(root_fd, copy, O_RDONLY | O_DIRECTORY, 0);
    if (fd == -ENOENT) {
        copy[parent_len] = '\0';
        parent_fd = open_beneath(root_fd, parent_len ? copy : ".", O_PATH | O_DIRECTORY, 0);
        copy[parent_len] = after_parent;
        name = copy + parent_len + strspn(copy + parent_len, "/");
        if (parent_fd < 0)
            fd = parent_fd;
        else if (mkdirat(parent_fd, name, mode) < 0 && errno != EEXIST)
            fd = -errno;
        else
            fd = open_beneath(root_fd, copy, O_RDONLY | O_DIRECTORY, 0);
    }
    copy[len] = after;
    return fd;
}

/* Does the same for a name in the open parent, without resolving the whole path again. Returns -ELOOP for a name that
 * has to be resolved from the root, because it may lead elsewhere. */
static int open_or_make_child(int parent_fd, const char *name, size_t name_len, mode_t mode)
{
    const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    AUTO(free) char *copy = xstrndup(name, name_len);
    int fd;

    if (!path_is_name(copy))
        return -ELOOP;
    fd = openat(parent_fd, copy, flags);
    if (fd < 0 && errno == ENOENT) {
        if (mkdirat(parent_fd, copy, mode) < 0 && errno != EEXIST)
            return -errno;
        fd = openat(parent_fd, copy, flags);
    }
    if (fd < 0)
        return errno == ENOTDIR ? -ELOOP : -errno;
    return fd;
}

int path_mkdirs_beneath(int root_fd, const char *path, mode_t mode, int *ret_fd, struct err *err)
{
    AUTO(close) int fd = -1;
    char copy[LIMIT_PATH_BYTES];
    const char *end = copy;
    size_t parent_len = 0;
    int r = copy_path(path, copy);

    while (r == 0 && (end = next_component(end))) {
        size_t len = (size_t)(end - copy);
        const char *name = copy + parent_len + strspn(copy + parent_len, "/");

        r = open_or_make_child(fd >= 0 ? fd : root_fd, name, (size_t)(end - name), mode);
        if (r == -ELOOP)
            r = open_or_make(root_fd, copy, parent_len, len, mode);
        if (r < 0)
            break;
        if (fd >= 0)
            (void)close(fd);
        fd = r;
        r = 0;
        parent_len = len;
    }
    if (r == 0 && fd < 0) { /* "/" */
        fd = open_beneath(root_fd, ".", O_RDONLY | O_DIRECTORY, 0);
        r = fd < 0 ? fd : 0;
    }
    if (r < 0)
        return err_errno(err, -r, "create directory %s", path);
    if (ret_fd)
        *ret_fd = TAKE_FD(fd);
    return 0;
}

int path_each(const char *path, path_each_fn fn, void *user, struct err *err)
{
    AUTO(closedir) DIR *dir = opendir(path);
    const struct dirent *entry;
    int r = 0;

    if (!dir)
        return errno == ENOENT ? 0 : err_errno(err, errno, "list %s", path);
    for (;;) {
        errno = 0;
        entry = readdir(dir);
        if (!entry)
            return errno ? err_errno(err, errno, "list %s", path) : 0;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        r = fn(dirfd(dir), entry->d_name, user);
        if (r != 0)
            return r;
    }
}

char *path_absolute(const char *path)
{
    AUTO(free) char *cwd = str_empty(path) || path[0] == '/' ? NULL : getcwd(NULL, 0);

    return cwd ? xasprintf("%s/%s", cwd[1] ? cwd : "", path) : xstrdup(path);
}

/* The rest of path behind folder, "" or from a slash on; NULL: path lies elsewhere. */
static const char *path_after(const char *path, const char *folder)
{
    size_t len = strlen(folder);

    while (len && folder[len - 1] == '/')
        len--;
    return !strncmp(path, folder, len) && (!path[len] || path[len] == '/') ? path + len : NULL;
}

bool path_is_within(const char *path, const char *folder)
{
    return path_after(path, folder);
}

bool path_is_below(const char *path, const char *folder)
{
    const char *rest = path_after(path, folder);

    return rest && rest[strspn(rest, "/")];
}

/*
 * ---- rm -r that follows no link and enters no mount ----
 *
 * The owner of a tree chooses its depth, but our descriptors are limited: folders deeper than LIMIT_TREE_OPEN_DIRS are
 * moved up to the top under a fresh name, and the top is scanned again. Every folder is opened by name from its parent
 * with openat2(): a mount on it, even on the tree's own root or of the same file system, is refused (-EBUSY), so that a
 * volume still mounted never loses its contents.
 */

#define SCANS_MAX 16 /* of one folder: a file system may skip entries while others are removed */

struct removal {
    int top_fd;
    unsigned moved; /* folders moved to the top; the counter makes their names */
    char failed[NAME_MAX + 1];
};

static int open_folder(int dirfd, const char *name)
{
    const struct open_how how = {
        .flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
        .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS,
    };
    long fd = syscall(SYS_openat2, dirfd, name, &how, sizeof(how));

    if (fd < 0)
        return errno == EXDEV ? -EBUSY : -errno;
    return (int)fd;
}

static int removal_fail(struct removal *rm, const char *name, int code)
{
    if (!rm->failed[0])
        (void)snprintf(rm->failed, sizeof(rm->failed), "%s", name);
    return code;
}

static int empty_and_remove(struct removal *rm, int parent_fd, const char *name, int fd, int depth);

static int move_to_top(struct removal *rm, int dirfd, const char *name)
{
    char fresh[32];

    do {
        (void)snprintf(fresh, sizeof(fresh), ".removed.%u", rm->moved++);
        if (syscall(SYS_renameat2, dirfd, name, rm->top_fd, fresh, 1 /* RENAME_NOREPLACE */) == 0)
            return 0;
    } while (errno == EEXIST);
    return removal_fail(rm, name, -errno);
}

static int remove_folder(struct removal *rm, int dirfd, const char *name, int depth)
{
    int fd, r;

    if (unlinkat(dirfd, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
        return 0;
    if (errno != ENOTEMPTY && errno != EEXIST)
        return removal_fail(rm, name, -errno);
    if (depth >= LIMIT_TREE_OPEN_DIRS)
        return move_to_top(rm, dirfd, name);
    fd = open_folder(dirfd, name);
    if (fd < 0)
        return removal_fail(rm, name, fd);
    r = empty_and_remove(rm, dirfd, name, fd, depth + 1);
    return r < 0 ? removal_fail(rm, name, r) : 0;
}

static int remove_entry(struct removal *rm, int dirfd, const struct dirent *entry, int depth)
{
    if (entry->d_type != DT_DIR) {
        if (unlinkat(dirfd, entry->d_name, 0) == 0 || errno == ENOENT)
            return 0;
        if (errno != EISDIR)
            return removal_fail(rm, entry->d_name, -errno);
    }
    return remove_folder(rm, dirfd, entry->d_name, depth);
}

/* One pass over a folder; the number of entries seen, or an error. */
static int scan(struct removal *rm, DIR *dir, int depth)
{
    const struct dirent *entry;
    int seen = 0, r;

    for (;;) {
        errno = 0;
        entry = readdir(dir);
        if (!entry)
            return errno ? -errno : seen;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        seen = 1;
        r = remove_entry(rm, dirfd(dir), entry, depth);
        if (r < 0)
            return r;
    }
}

/* Closes fd, which is the directory's. */
static int empty_and_remove(struct removal *rm, int parent_fd, const char *name, int fd, int depth)
{
    AUTO(closedir) DIR *dir = fdopendir(fd);
    unsigned moved;
    int r, errnum = ENOTEMPTY;

    if (!dir) {
        r = -errno;
        (void)close(fd);
        return r;
    }
    for (int scans = 0; scans < SCANS_MAX; scans++) {
        moved = rm->moved;
        r = scan(rm, dir, depth);
        if (r < 0)
            return r;
        if (unlinkat(parent_fd, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
            return 0;
        errnum = errno;
        if (r == 0)
            break;
        if (depth == 0 && rm->moved != moved)
            scans = -1; /* there is new work, and each move has made the tree less deep */
        rewinddir(dir);
    }
    return -errnum;
}

static int remove_below(struct removal *rm, int parent_fd, const char *name)
{
    int fd;

    if (unlinkat(parent_fd, name, 0) == 0 || errno == ENOENT)
        return 0;
    if (errno != EISDIR)
        return -errno;
    fd = open_folder(parent_fd, name);
    if (fd < 0)
        return fd;
    rm->top_fd = fd;
    return empty_and_remove(rm, parent_fd, name, fd, 0);
}

int path_remove_tree(const char *path, struct err *err)
{
    AUTO(close) int parent_fd = -1;
    struct removal rm = { .top_fd = -1 };
    char folder[LIMIT_PATH_BYTES];
    size_t len = path ? strlen(path) : 0;
    char *name;
    int r;

    while (len > 1 && path[len - 1] == '/')
        len--;
    if (len < 2 || path[0] != '/')
        return err_set(err, -EINVAL, "remove \"%s\": not an absolute path below /", path ? path : "");
    if (len >= sizeof(folder))
        return err_set(err, -ENAMETOOLONG, "remove: path of more than %d bytes", LIMIT_PATH_BYTES);
    memcpy(folder, path, len);
    folder[len] = '\0';
    name = strrchr(folder, '/') + 1;
    if (!path_is_name(name))
        return err_set(err, -EINVAL, "remove \"%s\": the last path component is not a plain name", path);
    if (name - folder == 1) {
        parent_fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    } else {
        name[-1] = '\0';
        parent_fd = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    }
    if (parent_fd < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "remove %s", path);
    r = remove_below(&rm, parent_fd, name);
    if (r < 0 && rm.failed[0])
        return err_errno(err, -r, "remove %s: %s", path, rm.failed);
    return r < 0 ? err_errno(err, -r, "remove %s", path) : 0;
}
