/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "run.h"

int run_chown_to_root(const struct oci_config *c, int dir_fd, const char *name)
{
    return c->linux_.uid_mappings.len == 0
               ? 0
               : fchownat(dir_fd, name, oci_host_uid(c, 0), oci_host_gid(c, 0), AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW);
}

/*
 * path is clean and relative to root_fd, which is /dev (in_dev) or the root. An existing file stays, as with runc. The
 * directory may be in a volume, where another container can replace the node with a link at any time. So the node is
 * created with its final mode, because chmod follows links.
 */
static int create_device(const struct oci_config *c, int root_fd, const char *path, const struct oci_device *d,
                         bool in_dev, struct err *err)
{
    const mode_t mode = (mode_t)(d->file_mode.has ? d->file_mode.value & 07777 : 0666);
    mode_t type = 0;
    if (str_eq(d->type, "b"))
        type = S_IFBLK;
    else if (str_eq(d->type, "c") || str_eq(d->type, "u"))
        type = S_IFCHR;
    else if (str_eq(d->type, "p"))
        type = S_IFIFO;
    const char *name = strrchr(path, '/') + 1;
    AUTO(free) char *dir = xstrndup(path, (size_t)(name - 1 - path));
    AUTO(close) int dir_fd = -1; /* -1: the node is in root_fd itself */

    if (!type)
        return err_set(err, -EOPNOTSUPP, "linux.devices: %s has the unsupported type %s", d->path, d->type);
    if (*dir) {
        if (init_open_or_create(root_fd, dir, false, &dir_fd, err) < 0)
            return err_wrap(err, "%s", d->path);
    }
    if (dir_fd >= 0 && in_dev) {
        if (run_chown_to_root(c, dir_fd, "") < 0)
            return err_errno(err, errno, "chown the directory of %s", d->path);
    }
    const int at = dir_fd >= 0 ? dir_fd : root_fd;
    const mode_t mask = umask(0);
    int r = mknodat(at, name, type | mode, makedev((unsigned)d->major, (unsigned)d->minor));

    (void)umask(mask);
    if (r == 0) /* an id without a mapping becomes -1, which leaves the node's root as the owner */
        r = fchownat(at, name, oci_host_uid(c, d->uid.value), oci_host_gid(c, d->gid.value), AT_SYMLINK_NOFOLLOW);
    return r < 0 && errno != EEXIST ? err_errno(err, errno, "create %s", d->path) : 0;
}

/* in_dev: creates the devices below /dev, which root_fd is. Else it creates the others, and root_fd is the root. */
static int create_devices(const struct oci_config *c, const struct oci_device *all, size_t len, int root_fd,
                          bool in_dev, struct err *err)
{
    for (size_t i = 0; i < len; i++) {
        AUTO(free) char *path = path_clean(all[i].path);

        if (path_is_below(path, "/dev") == in_dev) {
            if (create_device(c, root_fd, in_dev ? path + strlen("/dev") : path, &all[i], in_dev, err) < 0)
                return err->code;
        }
    }
    return 0;
}

static bool has_mount_in_dev(const struct oci_config *c, const char *name)
{
    AUTO(free) char *path = xasprintf("/dev/%s", name);

    for (size_t i = 0; i < c->mounts.len; i++)
        if (path_is_within(c->mounts.items[i].destination, path))
            return true;
    return false;
}

int run_fill_dev(const struct oci_config *c, int dev_fd, struct err *err)
{
    static const struct oci_device defaults[] = {
        { .path = "/dev/null", .type = "c", .major = 1, .minor = 3 },
        { .path = "/dev/zero", .type = "c", .major = 1, .minor = 5 },
        { .path = "/dev/full", .type = "c", .major = 1, .minor = 7 },
        { .path = "/dev/random", .type = "c", .major = 1, .minor = 8 },
        { .path = "/dev/urandom", .type = "c", .major = 1, .minor = 9 },
        { .path = "/dev/tty", .type = "c", .major = 5, .minor = 0 },
    };
    static const char *const links[][2] = {
        { "/proc/self/fd", "fd" },       { "/proc/self/fd/0", "stdin" }, { "/proc/self/fd/1", "stdout" },
        { "/proc/self/fd/2", "stderr" }, { "pts/ptmx", "ptmx" },         { "/proc/kcore", "core" },
    };

    /* The first node at a path stays. /dev/null cannot be replaced, because oarsman-run uses it. */
    if (create_devices(c, defaults, 1, dev_fd, true, err) < 0)
        return err->code;
    if (create_devices(c, c->linux_.devices.items, c->linux_.devices.len, dev_fd, true, err) < 0)
        return err->code;
    if (create_devices(c, defaults + 1, ARRAY_LEN(defaults) - 1, dev_fd, true, err) < 0)
        return err->code;
    for (size_t i = 0; i < ARRAY_LEN(links); i++) {
        if (str_eq(links[i][1], "core") && access(links[i][0], F_OK) < 0) /* not every kernel has that file */
            continue;
        if (has_mount_in_dev(c, links[i][1])) /* The mount replaces the link, as with runc. */
            continue;
        if (symlinkat(links[i][0], dev_fd, links[i][1]) < 0 ? errno != EEXIST
                                                            : run_chown_to_root(c, dev_fd, links[i][1]) < 0)
            return err_errno(err, errno, "create /dev/%s", links[i][1]);
    }
    return 0;
}

int run_create_other_devices(const struct oci_config *c, int root_fd, struct err *err)
{
    return create_devices(c, c->linux_.devices.items, c->linux_.devices.len, root_fd, false, err);
}
