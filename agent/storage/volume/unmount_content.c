/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unmount_content.c - unmounts the volumes of an ordinary pod without reading the mount table.
 *
 * The table has several lines for every pod on the node, so reading it for each removal is quadratic. Most pods have
 * only the tmpfs mounts of their tokens and Secrets. A short walk of the pod's directory finds those, and proves that
 * there are no others. It never enters a mount, so a file system that hangs cannot block it.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "kind.h"

enum { ENTRIES_MAX = 256, DEPTH_MAX = 8 }; /* Reading the table is cheaper than walking a large emptyDir. */

static int open_without_crossing(int directory_fd, const char *name, bool is_directory)
{
    const struct open_how how = { .flags = O_NOFOLLOW | O_CLOEXEC | (is_directory ? O_RDONLY | O_DIRECTORY : O_PATH),
                                  .resolve = RESOLVE_NO_XDEV };
    const int fd = (int)syscall(SYS_openat2, directory_fd, name, &how, sizeof(how));

    return fd < 0 ? -errno : fd;
}

/* Containers cannot write to the directories of these kinds, so the agent has mounted whatever is directly in them. */
static bool holds_content_volumes(const char *relative)
{
    const struct volume_kind *const kinds[] = { &volume_secret, &volume_downward_api, &volume_projected };

    for (size_t i = 0; i < ARRAY_LEN(kinds) && str_has_prefix(relative, "/volumes/"); i++)
        if (str_eq(relative + strlen("/volumes/"), kinds[i]->folder))
            return true;
    return false;
}

/* Without MNT_DETACH the call fails if something is mounted inside, which is then left to the mount table. */
static bool unmount_alone(const char *pod_dir, const char *relative, const char *name)
{
    AUTO(free) char *path = xasprintf("%s%s/%s", pod_dir, relative, name);

    effect("umount");
    return umount2(path, UMOUNT_NOFOLLOW) == 0;
}

/* Takes fd, which is the directory pod_dir + relative. Returns true if nothing is mounted below it any more. */
static bool clear_directory(int fd, const char *pod_dir, const char *relative, unsigned depth, size_t *entries)
{
    AUTO(closedir) DIR *directory = fdopendir(fd);

    if (!directory) {
        (void)close(fd);
        return false;
    }
    for (;;) {
        errno = 0;
        const struct dirent *e = readdir(directory);
        if (!e)
            return errno == 0;
        if (!path_is_name(e->d_name))
            continue;
        const bool is_directory = e->d_type == DT_DIR;
        (*entries)++;
        if (*entries > ENTRIES_MAX || depth == DEPTH_MAX || e->d_type == DT_UNKNOWN)
            return false;
        AUTO(close) int child = open_without_crossing(fd, e->d_name, is_directory);
        if (child == -EXDEV && holds_content_volumes(relative)) {
            if (unmount_alone(pod_dir, relative, e->d_name))
                child = open_without_crossing(fd, e->d_name, is_directory);
        }
        if (child < 0)
            return false;
        if (!is_directory)
            continue;
        AUTO(free) char *below = xasprintf("%s/%s", relative, e->d_name);
        if (!clear_directory(TAKE_FD(child), pod_dir, below, depth + 1, entries))
            return false;
    }
}

bool unmount_content_volumes(const char *pods_dir, const char *uid)
{
    AUTO(close) int parent = open(pods_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO(free) char *pod_dir = xasprintf("%s/%s", pods_dir, uid);
    const int fd = parent < 0 ? parent : open_without_crossing(parent, uid, true);
    size_t entries = 0;

    if (fd < 0)
        return false;
    return clear_directory(fd, pod_dir, "", 0, &entries);
}
