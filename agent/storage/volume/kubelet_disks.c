/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet_disks.c - releases the raw disks that a kubelet has mapped for a pod.
 *
 * A kubelet bind-mounts such a disk on LOCAL_MAPS/PV/UID or CSI_MAPS/PV/dev/UID, outside the pod's directory, and holds
 * it open with a loop device. This agent creates neither.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "kind.h"
#include "volume/mount_point.h"

#define LOCAL_MAPS "plugins/kubernetes.io~local-volume/volumeDevices"
#define CSI_MAPS   "plugins/kubernetes.io/csi/volumeDevices"

struct loop_search {
    const char *backing_file; /* with a newline, as sysfs shows it */
    struct err *err;
};

static int detach_loop_if_backed_by(int dir_fd, const char *name, void *user)
{
    const struct loop_search *search = user;
    AUTO(free) char *attribute = xasprintf("%s/loop/backing_file", name);
    AUTO(free) char *device = xasprintf("/dev/%s", name);
    AUTO(buf_done) struct buf text = BUF_INIT(2 * LIMIT_PATH_BYTES);
    const int presence = file_read_optional(dir_fd, attribute, &text, search->err);

    if (presence != PATH_PRESENT || !str_eq(buf_str(&text), search->backing_file))
        return presence < 0 ? presence : 0;
    effect("detach loop device");
    AUTO(close) int fd = open(device, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(search->err, errno, "detach %s", device);
    if (ioctl(fd, LOOP_CLR_FD, 0) < 0 && errno != ENXIO)
        return err_errno(search->err, errno, "detach %s", device);
    return 0;
}

struct map_search {
    const char *maps_dir, *subdir, *uid;
    bool may_block;
    struct err *err;
};

static int release_disk_map(int dir_fd, const char *name, void *user)
{
    const struct map_search *search = user;
    AUTO(free) char *dir = xasprintf("%s/%s%s", search->maps_dir, name, search->subdir);
    AUTO(free) char *map = xasprintf("%s/%s", dir, search->uid);
    AUTO(free) char *backing_file = xasprintf("%s\n", map);
    struct loop_search loops = { backing_file, search->err };
    struct stat st;

    (void)dir_fd;
    if (*search->subdir && (str_eq(name, "publish") || str_eq(name, "staging"))) /* These belong to the drivers. */
        return 0;
    if (cached_stat(AT_FDCWD, map, AT_SYMLINK_NOFOLLOW, &st) < 0)
        return errno == ENOENT || errno == ENOTDIR ? 0 : err_errno(search->err, errno, "%s", map);
    if (!search->may_block)
        return VOLUMES_EXTERNAL_MOUNTS;
    isolated_set_path(map);
    int r = path_each("/sys/block", detach_loop_if_backed_by, &loops, search->err);
    if (r == 0)
        r = mount_point_remove(map, search->err);
    if (r == 0)
        (void)rmdir(dir); /* Other pods may still have their entries in it. */
    return r;
}

static int release_disk_maps(const char *root_dir, const char *maps, struct map_search search)
{
    AUTO(free) char *maps_dir = xasprintf("%s/%s", root_dir, maps);
    AUTO(free) char *real = realpath(maps_dir, NULL);

    if (!real)
        return errno == ENOENT ? 0 : err_errno(search.err, errno, "%s", maps_dir);
    search.maps_dir = real;
    return path_each(real, release_disk_map, &search, search.err);
}

int kubelet_disks_release(const char *root_dir, const char *uid, bool external, struct err *err)
{
    const int r = release_disk_maps(root_dir, LOCAL_MAPS, (struct map_search){ NULL, "", uid, external, err });

    return r != 0 ? r : release_disk_maps(root_dir, CSI_MAPS, (struct map_search){ NULL, "/dev", uid, external, err });
}
