/* SPDX-License-Identifier: Apache-2.0 */
#include "erofs.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "init/selinux.h"
#include "selinux_labels/policy.h"

#define LOOP_TRIES 64 /* Another process can take a free device before this one has configured it. */

/* The source is named by its descriptor, because the kernel limits the name to 255 bytes. */
static int mount_source(int source_fd, bool directio, int *ret_mount_fd, struct err *err)
{
    AUTO(free) char *source = xasprintf("/proc/self/fd/%d", source_fd);
    AUTO(close) int context_fd = fsopen("erofs", FSOPEN_CLOEXEC);

    if (context_fd < 0)
        return errno == ENODEV ? err_set(err, -ENODEV, "this kernel has no EROFS")
                               : err_errno(err, errno, "fsopen erofs");
    if (directio) /* The first kernels that mount files do not know this option. */
        (void)fsconfig(context_fd, FSCONFIG_SET_FLAG, "directio", NULL, 0);
    if (init_selinux_set_mount_context(context_fd, selinux_readonly_label(), err) < 0)
        return err->code;
    effect("mount layer");
    if (fsconfig(context_fd, FSCONFIG_SET_FLAG, "ro", NULL, 0) < 0)
        return err_errno(err, errno, "mount EROFS");
    if (fsconfig(context_fd, FSCONFIG_SET_STRING, "source", source, 0) < 0)
        return err_errno(err, errno, "mount EROFS");
    if (fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return err_errno(err, errno, "mount EROFS");
    /* Set-ID programs still work in a container, because the flags of its overlay count and not those of a layer. */
    *ret_mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, MOUNT_ATTR_RDONLY | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID);
    return *ret_mount_fd < 0 ? err_errno(err, errno, "mount EROFS") : 0;
}

int erofs_mount_file(int file_fd, bool direct, int *ret_mount_fd, struct err *err)
{
    return mount_source(file_fd, direct, ret_mount_fd, err);
}

/* ---- loop devices ---- */

/* In a node that is a container, /dev lacks the devices that the kernel has added since its start. The device node is
 * then created on a detached tmpfs. */
static int loop_open_by_number(int loop, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("/sys/block/loop%d/dev", loop);
    AUTO(buf_done) struct buf text = BUF_INIT(64);
    AUTO(close) int context_fd = -1, mount_fd = -1;
    uint64_t major_nr = 0, minor_nr = 0;
    const int rc = file_read(AT_FDCWD, path, &text, err);

    if (rc < 0)
        return rc;
    AUTO(free) char *line = xstrndup(buf_str(&text), strcspn(buf_str(&text), "\n"));
    AUTO(strv_free) char **parts = strv_split(line, ':');
    if (strv_len(parts) != 2 || str_to_u64(parts[0], UINT32_MAX, &major_nr) < 0 ||
        str_to_u64(parts[1], UINT32_MAX, &minor_nr) < 0)
        return err_set(err, -EINVAL, "%s does not contain a device number", path);
    context_fd = fsopen("tmpfs", FSOPEN_CLOEXEC);
    if (context_fd >= 0) {
        if (fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
            mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, 0);
    }
    if (mount_fd < 0)
        return err_errno(err, errno, "create a device node for loop%d", loop);
    if (mknodat(mount_fd, "loop", S_IFBLK | 0400, makedev((unsigned)major_nr, (unsigned)minor_nr)) < 0)
        return err_errno(err, errno, "create a device node for loop%d", loop);
    *ret_fd = openat(mount_fd, "loop", O_RDONLY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "open the device loop%d", loop) : 0;
}

static int loop_open(int loop, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("/dev/loop%d", loop);

    *ret_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*ret_fd < 0 && errno == ENOENT)
        return loop_open_by_number(loop, ret_fd, err);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
}

static int loop_attach(int file_fd, bool direct, int *ret_fd, int *ret_loop, struct err *err)
{
    const struct loop_config config = {
        .fd = (uint32_t)file_fd,
        .block_size = (uint32_t)sysconf(_SC_PAGESIZE),
        .info.lo_flags = LO_FLAGS_READ_ONLY | LO_FLAGS_AUTOCLEAR | (direct ? LO_FLAGS_DIRECT_IO : 0),
    };
    AUTO(close) int control_fd = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

    if (control_fd < 0)
        return err_errno(err, errno, "open /dev/loop-control");
    for (int i = 0; i < LOOP_TRIES; i++) {
        AUTO(close) int fd = -1;
        const int loop = ioctl(control_fd, LOOP_CTL_GET_FREE);

        if (loop < 0)
            return err_errno(err, errno, "find a free loop device");
        const int rc = loop_open(loop, &fd, err);
        if (rc == -ENXIO) { /* Another process has used the device meanwhile, and the kernel is freeing it. */
            err_clear(err);
            continue;
        }
        if (rc < 0)
            return rc;
        effect("loop device");
        if (ioctl(fd, LOOP_CONFIGURE, &config) == 0) {
            *ret_fd = TAKE_FD(fd);
            *ret_loop = loop;
            return 0;
        }
        if (errno != EBUSY)
            return err_errno(err, errno, "configure the device loop%d", loop);
    }
    return err_set(err, -EBUSY, "other processes have taken each of %d free loop devices", LOOP_TRIES);
}

int erofs_mount_loop(int file_fd, bool direct, int *ret_mount_fd, int *ret_loop, struct err *err)
{
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d", file_fd);
    /* The device keeps the open file that it gets, and would keep the caller's lock with it. */
    AUTO(close) int backing_fd = open(path, O_RDONLY | O_CLOEXEC);
    AUTO(close) int device_fd = -1;

    if (backing_fd < 0)
        return err_errno(err, errno, "reopen the file");
    const int rc = loop_attach(backing_fd, direct, &device_fd, ret_loop, err);
    return rc < 0 ? rc : mount_source(device_fd, false, ret_mount_fd, err);
}

void erofs_use_direct_io(int mount_fd, int loop)
{
    AUTO(close) int fd = -1;

    if (loop != EROFS_NO_LOOP) {
        if (loop_open(loop, &fd, NULL) == 0)
            (void)ioctl(fd, LOOP_SET_DIRECT_IO, 1UL);
        return;
    }
    fd = fspick(mount_fd, "", FSPICK_CLOEXEC | FSPICK_EMPTY_PATH);
    if (fd >= 0) {
        if (fsconfig(fd, FSCONFIG_SET_FLAG, "directio", NULL, 0) == 0)
            (void)fsconfig(fd, FSCONFIG_CMD_RECONFIGURE, NULL, NULL, 0);
    }
}
