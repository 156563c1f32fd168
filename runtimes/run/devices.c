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
    return c->linux_.uid_mappings.len == 0 ? 0
                                           : fchownat(dir_fd, name, oci_uid_outside(c, 0), oci_gid_outside(c, 0),
                                                      AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW);
}

/* One name after the other: each may be a link that leads nowhere yet. path: a clean one. */
static int make_folder_of(int root_fd, const char *path, int *ret_fd, struct err *err)
{
    for (const char *slash = path; (slash = strchr(slash + 1, '/'));) {
        AUTO(free) char *folder = xstrndup(path, (size_t)(slash - path));

        if (*ret_fd >= 0)
            (void)close(TAKE_FD(*ret_fd));
        if (launch_place(root_fd, folder, false, ret_fd, err) < 0)
            return err->code;
    }
    return 0;
}

/*
 * path: clean, as seen from root_fd, which is /dev (of_dev) or the root. What is there already stays, as with runc. The
 * folder may lie in a volume, where another container can put a link in the node's place at any time: so the node is
 * born with its mode, because chmod follows links.
 */
static int make_device(const struct oci_config *c, int root_fd, const char *path, const struct oci_device *d,
                       bool of_dev, struct err *err)
{
    const mode_t mode = (mode_t)(d->file_mode.has ? d->file_mode.value & 07777 : 0666);
    const char *name = strrchr(path, '/') + 1;
    AUTO(close) int folder_fd = -1; /* -1: it lies in root_fd itself */

    if (!str_eq(d->type, "b") && !str_eq(d->type, "c"))
        return err_set(err, -EOPNOTSUPP, "linux.devices: %s of type %s", d->path, d->type);
    if (make_folder_of(root_fd, path, &folder_fd, err) < 0)
        return err_wrap(err, "%s", d->path);
    if (folder_fd >= 0 && of_dev)
        (void)run_chown_to_root(c, folder_fd, "");
    const int at = folder_fd >= 0 ? folder_fd : root_fd;
    const mode_t mask = umask(0);
    int r = mknodat(at, name, (str_eq(d->type, "b") ? S_IFBLK : S_IFCHR) | mode,
                    makedev((unsigned)d->major, (unsigned)d->minor));

    (void)umask(mask);
    if (r == 0)
        r = fchownat(at, name, oci_uid_outside(c, d->uid), oci_gid_outside(c, d->gid), AT_SYMLINK_NOFOLLOW);
    return r < 0 && errno != EEXIST ? err_errno(err, errno, "make %s", d->path) : 0;
}

/* Those below /dev, with root_fd as that; or the others, with root_fd as "/". */
static int make_devices(const struct oci_config *c, const struct oci_device *all, size_t len, int root_fd, bool of_dev,
                        struct err *err)
{
    for (size_t i = 0; i < len; i++) {
        AUTO(free) char *path = path_clean(all[i].path);

        if (path_is_below(path, "/dev") == of_dev &&
            make_device(c, root_fd, of_dev ? path + strlen("/dev") : path, &all[i], of_dev, err) < 0)
            return err->code;
    }
    return 0;
}

int run_fill_dev(const struct oci_config *c, int dev_fd, struct err *err)
{
    static const struct oci_device usual[] = {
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

    if (make_devices(c, usual, ARRAY_LEN(usual), dev_fd, true, err) < 0 ||
        make_devices(c, c->linux_.devices.items, c->linux_.devices.len, dev_fd, true, err) < 0)
        return err->code;
    for (size_t i = 0; i < ARRAY_LEN(links); i++)
        if (symlinkat(links[i][0], dev_fd, links[i][1]) < 0 || run_chown_to_root(c, dev_fd, links[i][1]) < 0)
            return err_errno(err, errno, "make /dev/%s", links[i][1]);
    return 0;
}

int run_make_other_devices(const struct oci_config *c, int root_fd, struct err *err)
{
    return make_devices(c, c->linux_.devices.items, c->linux_.devices.len, root_fd, false, err);
}
