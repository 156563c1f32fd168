/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "init/selinux.h"
#include "run.h"

#define KERNEL_FS_ATTRIBUTES (MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC)

/* Returns as openat2(2). */
static int open_no_symlinks(int dir_fd, const char *path, int flags, uint64_t resolve)
{
    struct open_how how = { .flags = (uint64_t)flags | O_CLOEXEC, .resolve = resolve | RESOLVE_NO_SYMLINKS };

    return (int)syscall(SYS_openat2, dir_fd, path, &how, sizeof(how));
}

/* ---- detached mounts ---- */

static int clone_tree_with(int dir_fd, const char *path, bool recursive, struct mount_attr attr)
{
    const unsigned flags = AT_EMPTY_PATH | (recursive ? AT_RECURSIVE : 0);
    AUTO(close) int fd = open_tree(dir_fd, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | flags);

    if (fd < 0)
        return -1;
    if (mount_setattr(fd, "", flags, &attr, sizeof(attr)) < 0)
        return -1;
    return TAKE_FD(fd);
}

static int clone_tree(int dir_fd, const char *path, bool recursive, uint64_t attributes)
{
    return clone_tree_with(dir_fd, path, recursive,
                           (struct mount_attr){ .attr_set = attributes, .propagation = MS_PRIVATE });
}

static int attach_tree(int tree_fd, int at_fd)
{
    return move_mount(tree_fd, "", at_fd, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
}

static int set_bind_attributes(int fd, const struct mount_options *o)
{
    const unsigned flags = AT_EMPTY_PATH | (o->recursive_readonly ? AT_RECURSIVE : 0);
    struct mount_attr attr = { .attr_set = o->attributes, .attr_clr = o->cleared };

    if (o->readonly)
        attr.attr_set |= MOUNT_ATTR_RDONLY;
    if (o->attributes & MOUNT_ATTR__ATIME)
        attr.attr_clr |= MOUNT_ATTR__ATIME;
    if (!attr.attr_set && !attr.attr_clr)
        return 0;
    const int r = mount_setattr(fd, "", flags, &attr, sizeof(attr));
    if (r == 0 || errno != EPERM || !o->cleared)
        return r;
    attr.attr_clr &= ~o->cleared; /* on a node in a user namespace the flags may be locked */
    return mount_setattr(fd, "", flags, &attr, sizeof(attr));
}

static int open_bind_mount(const struct oci_mount *m, const struct mount_options *o, int *ret_fd, struct err *err)
{
    const unsigned recursive = o->recursive ? AT_RECURSIVE : 0;
    AUTO(close) int fd = open_tree(AT_FDCWD, m->source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | recursive);
    struct mount_attr propagation = { .propagation = o->propagation };

    if (fd < 0)
        return err_errno(err, errno, "%s", m->source);
    if (mount_setattr(fd, "", AT_EMPTY_PATH | recursive, &propagation, sizeof(propagation)) < 0)
        return err_errno(err, errno, "set the options");
    if (set_bind_attributes(fd, o) < 0)
        return err_errno(err, errno, "set the options");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* The ids in options such as "gid=5" are the container's. */
static int set_option(const struct oci_config *c, int context, const char *option)
{
    const char *value = strchr(option, '=') + 1;
    AUTO(free) char *key = xstrndup(option, (size_t)(value - 1 - option));
    bool is_user = str_eq(key, "uid");
    char number[16];
    int64_t id;

    if ((is_user || str_eq(key, "gid")) && str_to_i64(value, 0, UINT32_MAX - 1, &id) == 0) {
        (void)snprintf(number, sizeof(number), "%u", is_user ? oci_host_uid(c, id) : oci_host_gid(c, id));
        value = number;
    }
    return fsconfig(context, FSCONFIG_SET_STRING, key, value, 0);
}

static int new_file_system(const struct oci_config *c, const char *type, const char *source,
                           const struct mount_options *o, int *ret_fd, struct err *err)
{
    const bool shared_with_node = str_eq(type, "proc") || str_eq(type, "sysfs") || str_eq(type, "cgroup2");
    AUTO(close) int context = fsopen(type, FSOPEN_CLOEXEC);
    AUTO(close) int fd = -1;

    if (context < 0)
        return err_errno(err, errno, "file system %s", type);
    if (str_eq(type, "tmpfs") || str_eq(type, "devpts")) {
        if (init_selinux_set_mount_context(context, c->linux_.mount_label, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < o->data_len; i++)
        if (set_option(c, context, o->data[i]) < 0)
            return err_errno(err, errno, "file system %s: %s", type, o->data[i]);
    int r = fsconfig(context, FSCONFIG_SET_STRING, "source", str_or(source, type), 0);
    if (r == 0)
        r = fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r == 0)
        fd = fsmount(context, FSMOUNT_CLOEXEC, (unsigned)(o->attributes | (o->readonly ? MOUNT_ATTR_RDONLY : 0)));
    if (fd < 0)
        return err_errno(err, errno, "file system %s", type);
    if (!shared_with_node && !o->readonly) {
        if (run_chown_to_root(c, fd, "") < 0)
            return err_errno(err, errno, "file system %s", type);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* ---- /sys/fs/cgroup ---- */

/* With cgroup v1 the container sees its own cgroup of each hierarchy, under the name of the hierarchy. */
static int open_v1_cgroups(const struct init_cgroup *cgroup, bool readonly, struct run_rootfs *f, struct err *err)
{
    for (char **file = cgroup->files; *file; file++) {
        const char *end = strrchr(*file, '/');
        AUTO(free) char *dir = xstrndup(*file, (size_t)(end - *file));

        if (!str_eq(end, "/tasks") || !str_has_prefix(dir, "/sys/fs/cgroup/"))
            continue;
        if (f->cgroups_len == RUN_HIERARCHIES_MAX)
            return err_set(err, -E2BIG, "more than %d cgroup hierarchies", RUN_HIERARCHIES_MAX);
        const char *name = dir + strlen("/sys/fs/cgroup/");
        f->cgroups[f->cgroups_len].name = xstrndup(name, strcspn(name, "/"));
        const int tree_fd = clone_tree(AT_FDCWD, dir, false, KERNEL_FS_ATTRIBUTES | (readonly ? MOUNT_ATTR_RDONLY : 0));
        f->cgroups[f->cgroups_len].tree_fd = tree_fd;
        f->cgroups_len++;
        if (tree_fd < 0)
            return err_errno(err, errno, "clone %s", dir);
    }
    return 0;
}

/* Controllers that are mounted together ("cpu,cpuacct") are found under either name, too. */
static int link_controllers(int dir_fd, const char *name)
{
    AUTO(strv_free) char **parts = strv_split(name, ',');

    for (char **part = parts; *part && parts[1]; part++)
        if (symlinkat(name, dir_fd, *part) < 0)
            return -1;
    return 0;
}

static int attach_v1_cgroups(const struct run_rootfs *f, const struct run_mount *m, struct err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY };

    for (size_t i = 0; i < f->cgroups_len; i++) {
        const char *name = f->cgroups[i].name;

        if (mkdirat(m->tree_fd, name, 0755) < 0)
            return err_errno(err, errno, "create %s", name);
        if (link_controllers(m->tree_fd, name) < 0)
            return err_errno(err, errno, "create %s", name);
        AUTO(close) int at_fd = openat(m->tree_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (at_fd < 0)
            return err_errno(err, errno, "attach %s", name);
        if (attach_tree(f->cgroups[i].tree_fd, at_fd) < 0)
            return err_errno(err, errno, "attach %s", name);
    }
    if (!m->readonly)
        return 0;
    if (mount_setattr(m->tree_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return err_errno(err, errno, "set the mount read-only");
    return 0;
}

/* A new cgroup2 mount in the node's cgroup namespace would reset nsdelegate and other options for the whole node. */
static int clone_cgroup2(const struct mount_options *o, int *ret_fd, struct err *err)
{
    static const char *const paths[] = { "/sys/fs/cgroup", "/sys/fs/cgroup/unified" };
    struct statfs fs;

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (statfs(paths[i], &fs) < 0 || fs.f_type != CGROUP2_SUPER_MAGIC)
            continue;
        *ret_fd = clone_tree(AT_FDCWD, paths[i], false,
                             (o->attributes & KERNEL_FS_ATTRIBUTES) | (o->readonly ? MOUNT_ATTR_RDONLY : 0));
        return *ret_fd < 0 ? err_errno(err, errno, "clone %s", paths[i]) : 0;
    }
    return err_set(err, -ENOENT, "the node has no cgroup2 mount");
}

/* ---- in the node's mount namespace ---- */

/* Sets f->null_fd. dir_fd is the container's /dev or its root. */
static int open_null_device(struct run_rootfs *f, int dir_fd, const char *path, struct err *err)
{
    AUTO(close) int fd = open_no_symlinks(dir_fd, path, O_RDWR | O_NOCTTY, RESOLVE_IN_ROOT);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return err_errno(err, errno, "open /dev/null");
    if (!S_ISCHR(st.st_mode) || st.st_rdev != makedev(1, 3))
        return err_set(err, -EINVAL, "/dev/null is the wrong device");
    f->null_fd = TAKE_FD(fd);
    return 0;
}

static int open_kernel_mount(const struct oci_config *c, const struct init_cgroup *cgroup, struct run_mount *m,
                             const struct mount_options *o, struct run_rootfs *f, struct err *err)
{
    const char *type = m->spec->type;

    if (str_eq(type, "cgroup")) {
        if (open_v1_cgroups(cgroup, o->readonly, f, err) < 0)
            return err->code;
    }
    if (str_eq(type, "cgroup") && f->cgroups_len > 0) {
        const struct mount_options tmpfs = { .attributes = o->attributes, .data = { "mode=755" }, .data_len = 1 };

        f->cgroups_mount = m;
        return new_file_system(c, "tmpfs", NULL, &tmpfs, &m->tree_fd, err);
    }
    if (str_eq(type, "cgroup"))
        type = "cgroup2";
    if (str_eq(type, "cgroup2") && !run_creates_namespace(c, "cgroup"))
        return clone_cgroup2(o, &m->tree_fd, err);
    if (new_file_system(c, type, m->spec->source, o, &m->tree_fd, err) < 0)
        return err->code;
    /* This file system belongs to the IPC namespace and exists already, so it takes no mount option. */
    if (str_eq(type, "mqueue") && !o->readonly && oci_find_namespace(c, "ipc")) {
        if (init_selinux_label_file(m->tree_fd, c->linux_.mount_label, err) < 0)
            return err->code;
    }
    if (str_eq(type, "devpts")) {
        f->pts_fd = m->tree_fd;
        if (!o->readonly) {
            if (run_chown_to_root(c, f->pts_fd, "ptmx") < 0)
                return err_errno(err, errno, "chown ptmx");
        }
    }
    if (!str_eq(m->spec->destination, "/dev"))
        return 0;
    f->dev_fd = m->tree_fd;
    return run_fill_dev(c, f->dev_fd, err) < 0 ? err->code : open_null_device(f, f->dev_fd, "null", err);
}

static int open_mount(const struct oci_config *c, const struct init_cgroup *cgroup, struct run_mount *m,
                      struct run_rootfs *f, struct err *err)
{
    struct mount_options o;
    struct statx st;

    if (mount_options_parse(m->spec, &o, err) < 0)
        return err->code;
    int r;
    if (o.kind == MOUNT_BIND)
        r = open_bind_mount(m->spec, &o, &m->tree_fd, err);
    else if (o.kind == MOUNT_TMPFS)
        r = new_file_system(c, "tmpfs", m->spec->source, &o, &m->tree_fd, err);
    else
        r = open_kernel_mount(c, cgroup, m, &o, f, err);
    if (r < 0)
        return err_wrap(err, "mount %s", m->spec->destination);
    if (init_stat_mount(m->tree_fd, &st) < 0)
        return err_errno(err, errno, "mount %s", m->spec->destination);
    m->directory = S_ISDIR(st.stx_mode);
    m->kernel = o.kind == MOUNT_KERNEL_FS;
    m->readonly = o.readonly;
    if (str_eq(m->spec->destination, "/proc"))
        f->proc_mount_id = st.stx_mnt_id;
    return 0;
}

int run_rootfs_open(const struct run_bundle *b, const struct init_process *init, struct run_rootfs *ret,
                    struct err *err)
{
    const struct oci_config *c = &b->config;

    *ret = (struct run_rootfs){ .mounts = xcalloc(c->mounts.len + 1, sizeof(*ret->mounts)),
                                .len = c->mounts.len,
                                .dev_fd = -1,
                                .pts_fd = -1,
                                .null_fd = -1 };
    const bool has_hooks = run_has_create_hooks(c);
    init_open_empty_mount_ns(has_hooks ? NULL : json_map_get(&c->annotations, RUN_BUNDLE_MOUNT_NS), &ret->namespace_fd);
    /* What a hook mounts into the root on the node must reach the container. */
    ret->root_fd = clone_tree_with(AT_FDCWD, c->root.path, true,
                                   (struct mount_attr){ .propagation = has_hooks ? MS_SLAVE : MS_PRIVATE });
    if (ret->root_fd < 0 || init_stat_mount(ret->root_fd, &ret->root) < 0)
        return err_errno(err, errno, "root %s", c->root.path);
    for (size_t i = 0; i < ret->len; i++) {
        ret->mounts[i].spec = &c->mounts.items[i];
        if (open_mount(c, &init->cgroup, &ret->mounts[i], ret, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- the container's mount namespace ---- */

static bool is_procfs(const struct run_mount *m)
{
    return m->kernel && str_eq(m->spec->type, "proc");
}

/* A procfs shows the pid namespace of the process that created it. */
static int reopen_procfs(const struct run_bundle *b, const struct init_process *init, struct run_rootfs *f,
                         struct err *err)
{
    for (size_t i = 0; i < f->len; i++) {
        if (!is_procfs(&f->mounts[i]))
            continue;
        cleanup_close(&f->mounts[i].tree_fd);
        if (open_mount(&b->config, &init->cgroup, &f->mounts[i], f, err) < 0)
            return err->code;
    }
    return 0;
}

int run_rootfs_unshare(const struct run_bundle *b, struct init_process *init, struct run_rootfs *f, struct err *err)
{
    const char *stage = f->namespace_fd >= 0 ? INIT_STAGING_DIR : b->config.root.path;
    const int user_fd = init->namespaces.user_fd;
    int first_fd = f->root_fd;

    if (user_fd < 0 || !run_creates_namespace(&b->config, "pid"))
        return init_enter_mount_ns(f->namespace_fd, user_fd, f->root_fd, stage, err);
    /* In a user namespace the kernel allows a new procfs only if one is visible already. That one lies below the root
     * on the staging directory, and disappears with the old root. */
    for (size_t i = 0; i < f->len; i++)
        if (is_procfs(&f->mounts[i]))
            first_fd = f->mounts[i].tree_fd;
    const bool root_attached = first_fd == f->root_fd;
    if (init_enter_mount_ns(f->namespace_fd, user_fd, first_fd, stage, err) < 0)
        return err->code;
    if (init_child_enter_new_pid_ns(init, err) < 0)
        return err->code;
    if (reopen_procfs(b, init, f, err) < 0)
        return err->code;
    if (!root_attached) {
        if (move_mount(f->root_fd, "", AT_FDCWD, stage, MOVE_MOUNT_F_EMPTY_PATH) < 0)
            return err_errno(err, errno, "mount the root on %s", stage);
    }
    return 0;
}

static int open_mount_point(const struct run_rootfs *f, const struct run_mount *m, int *ret_fd, struct err *err)
{
    const char *path = m->spec->destination;
    struct statx st;

    if (m->kernel) { /* the masks rely on this mount being at its path */
        *ret_fd = open_no_symlinks(f->root_fd, path, O_PATH | O_DIRECTORY, RESOLVE_IN_ROOT);
        if (*ret_fd >= 0)
            return 0;
        if (errno != ENOENT)
            return err_errno(err, errno, "the mount point in the image is not a directory");
    }
    if (init_open_or_create(f->root_fd, path, !m->directory, ret_fd, err) < 0)
        return err->code;
    if (init_check_mount_point(*ret_fd, &f->root, &st, err) < 0)
        return err->code;
    if (f->proc_mount_id && st.stx_mnt_id == f->proc_mount_id && !path_is_within(path, "/proc"))
        return err_set(err, -EINVAL, "a symbolic link leads into /proc");
    return 0;
}

/* The kernel reports a file on a directory, and the reverse, only as EINVAL. */
static int explain_attach_error(const struct run_mount *m, int mount_point_fd, int error, struct err *err)
{
    const char *source = str_or(m->spec->source, "it");
    struct stat st;

    if (error != EINVAL || fstat(mount_point_fd, &st) < 0 || S_ISDIR(st.st_mode) == m->directory)
        return err_errno(err, error, "attach %s", source);
    if (m->directory)
        return err_set(err, -ENOTDIR, "the mount point is not a directory, but %s is a directory", source);
    return err_set(err, -ENOTDIR, "the mount point is a directory, but %s is not a directory", source);
}

static int attach_mount(struct run_rootfs *f, const struct run_mount *m, struct err *err)
{
    AUTO(close) int fd = -1;

    if (open_mount_point(f, m, &fd, err) < 0)
        return err->code;
    if (attach_tree(m->tree_fd, fd) < 0) {
        f->has_pinned_namespace = errno == ELOOP;
        return explain_attach_error(m, fd, errno, err);
    }
    return m == f->cgroups_mount ? attach_v1_cgroups(f, m, err) : 0;
}

/* Opens a path of the container inside the mount that it belongs to, so that no link can redirect it. *ret_fd is -1 if
 * the path does not exist. */
static int open_in_mounts(const struct run_rootfs *f, const char *path, int *ret_fd, struct err *err)
{
    const char *inside = path;
    int from = f->root_fd;

    for (size_t i = 0, longest = 0; i < f->len; i++) {
        const char *destination = f->mounts[i].spec->destination;
        const size_t len = strlen(destination);

        if (len >= longest && path_is_within(path, destination)) {
            longest = len;
            from = f->mounts[i].tree_fd;
            inside = path + len;
        }
    }
    inside += strspn(inside, "/");
    *ret_fd = *inside ? open_no_symlinks(from, inside, O_PATH, RESOLVE_BENEATH) : fcntl(from, F_DUPFD_CLOEXEC, 0);
    return *ret_fd < 0 && errno != ENOENT && errno != ENOTDIR ? err_errno(err, errno, "open %s", path) : 0;
}

/* If /dev is a volume, its null device is used, after a check. */
static int need_null_device(struct run_rootfs *f, struct err *err)
{
    return f->null_fd >= 0 ? 0 : open_null_device(f, f->root_fd, "/dev/null", err);
}

/* All masked directories share one tmpfs, because a new one is expensive and there may be hundreds. */
static int mask_path(const struct oci_config *c, struct run_rootfs *f, const char *path, int *empty_fd, struct err *err)
{
    static const struct mount_options empty = { .attributes = KERNEL_FS_ATTRIBUTES,
                                                .readonly = true,
                                                .data = { "mode=755", "size=4k", "nr_inodes=2" },
                                                .data_len = 3 };
    AUTO(close) int at_fd = -1;
    AUTO(close) int cover = -1;
    struct stat st;

    if (open_in_mounts(f, path, &at_fd, err) < 0)
        return err->code;
    if (at_fd < 0)
        return 0;
    if (fstat(at_fd, &st) < 0)
        return err_errno(err, errno, "mask %s", path);
    if (!S_ISDIR(st.st_mode)) {
        if (need_null_device(f, err) < 0)
            return err_wrap(err, "mask %s", path);
        cover = clone_tree(f->null_fd, "", false, 0);
    } else if (*empty_fd < 0) {
        if (new_file_system(c, "tmpfs", NULL, &empty, empty_fd, err) < 0)
            return err->code;
        return attach_tree(*empty_fd, at_fd) < 0 ? err_errno(err, errno, "mask %s", path) : 0;
    } else {
        cover = clone_tree(*empty_fd, "", false, 0);
    }
    if (cover < 0)
        return err_errno(err, errno, "mask %s", path);
    if (attach_tree(cover, at_fd) < 0)
        return err_errno(err, errno, "mask %s", path);
    return 0;
}

static int set_path_readonly(const struct run_rootfs *f, const char *path, struct err *err)
{
    AUTO(close) int at_fd = -1;
    AUTO(close) int cover = -1;

    if (open_in_mounts(f, path, &at_fd, err) < 0)
        return err->code;
    if (at_fd < 0)
        return 0;
    cover = clone_tree(at_fd, "", true, MOUNT_ATTR_RDONLY);
    if (cover < 0)
        return err_errno(err, errno, "set %s read-only", path);
    if (attach_tree(cover, at_fd) < 0)
        return err_errno(err, errno, "set %s read-only", path);
    return 0;
}

static int protect_paths(const struct oci_config *c, struct run_rootfs *f, struct err *err)
{
    const struct oci_linux *linux_ = &c->linux_;
    AUTO(close) int empty_fd = -1;

    for (size_t i = 0; i < linux_->masked_paths.len; i++)
        if (mask_path(c, f, linux_->masked_paths.items[i], &empty_fd, err) < 0)
            return err->code;
    for (size_t i = 0; i < linux_->readonly_paths.len; i++)
        if (set_path_readonly(f, linux_->readonly_paths.items[i], err) < 0)
            return err->code;
    return 0;
}

/* ---- the terminal ---- */

int run_open_terminal(int dir_fd, int *ret_master, int *ret_slave, struct err *err)
{
    AUTO(close) int master = -1;
    const int unlock = 0;
    struct statfs fs;

    if (fstatfs(dir_fd, &fs) < 0 || fs.f_type != DEVPTS_SUPER_MAGIC)
        return err_set(err, -EINVAL, "open a terminal: /dev/pts is not a devpts file system");
    master = open_no_symlinks(dir_fd, "ptmx", O_RDWR | O_NOCTTY, RESOLVE_NO_XDEV);
    if (master < 0)
        return err_errno(err, errno, "open a terminal: /dev/pts/ptmx");
    if (ioctl(master, TIOCSPTLCK, &unlock) < 0)
        return err_errno(err, errno, "open a terminal: /dev/pts/ptmx");
    *ret_slave = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (*ret_slave < 0)
        return err_errno(err, errno, "open a terminal");
    *ret_master = TAKE_FD(master);
    return 0;
}

int run_open_devpts(int root_fd)
{
    return open_no_symlinks(root_fd, "/dev/pts", O_PATH | O_DIRECTORY, root_fd == AT_FDCWD ? 0 : RESOLVE_IN_ROOT);
}

/* The terminal also becomes /dev/console, unless /dev is a volume. */
static int create_terminal(const struct run_rootfs *f, int socket_fd, int *ret_slave, struct err *err)
{
    AUTO(close) int pts_fd = f->pts_fd >= 0 ? fcntl(f->pts_fd, F_DUPFD_CLOEXEC, 0) : run_open_devpts(f->root_fd);
    AUTO(close) int master = -1;
    AUTO(close) int console = -1;
    AUTO(close) int cover = -1;

    if (run_open_terminal(pts_fd, &master, ret_slave, err) < 0)
        return err->code;
    if (init_send_terminal(socket_fd, master, err) < 0)
        return err->code;
    if (f->dev_fd < 0)
        return 0;
    if (mknodat(f->dev_fd, "console", S_IFREG | 0600, 0) == 0 || errno == EEXIST)
        console = open_no_symlinks(f->dev_fd, "console", O_PATH, RESOLVE_BENEATH);
    if (console >= 0)
        cover = clone_tree(*ret_slave, "", false, 0);
    if (cover < 0)
        return err_errno(err, errno, "mount /dev/console");
    if (attach_tree(cover, console) < 0)
        return err_errno(err, errno, "mount /dev/console");
    return 0;
}

/* ---- the root ---- */

/* This runs after the mounts, because the directory may be in a volume. run_confine() retries as the user where root
 * has no access. */
static int create_cwd(const struct run_rootfs *f, const char *cwd, struct err *err)
{
    AUTO(close) int fd = -1;
    const int r = str_eq(cwd, "/") ? 0 : init_open_or_create(f->root_fd, cwd, false, &fd, err);

    if (r < 0 && r != -EACCES && r != -EPERM && r != -ELOOP)
        return err_wrap(err, "working directory %s", cwd);
    err_clear(err);
    if (r == -ELOOP)
        return err_set(err, r, "working directory %s: magic link or symlink loop", cwd);
    return 0;
}

static int set_root_options(const struct oci_config *c, struct err *err)
{
    /* The root is private already, and would stay so as a slave. With hooks it is a slave of root.path. */
    static const char *const unchanged[] = { "private", "rprivate", "slave", "rslave" };
    const char *name = str_or(c->linux_.rootfs_propagation, "private");
    struct mount_attr readonly = { .attr_set = MOUNT_ATTR_RDONLY }, shared = { .propagation = MS_SHARED };

    if (c->root.readonly) {
        if (mount_setattr(AT_FDCWD, "/", 0, &readonly, sizeof(readonly)) < 0)
            return err_errno(err, errno, "set the root read-only");
    }
    for (size_t i = 0; i < ARRAY_LEN(unchanged); i++)
        if (str_eq(unchanged[i], name))
            return 0;
    if (!str_eq(name, "shared") && !str_eq(name, "rshared"))
        return err_set(err, -EOPNOTSUPP, "linux.rootfsPropagation: \"%s\" is not supported", name);
    /* Private mounts get new peer groups, so this connects nothing more to the node. */
    if (mount_setattr(AT_FDCWD, "/", name[0] == 'r' ? AT_RECURSIVE : 0, &shared, sizeof(shared)) < 0)
        return err_errno(err, errno, "set the propagation of the root");
    return 0;
}

int run_rootfs_attach(const struct run_bundle *b, struct run_rootfs *f, struct err *err)
{
    for (size_t i = 0; i < f->len; i++)
        if (attach_mount(f, &f->mounts[i], err) < 0)
            return err_wrap(err, "mount %s", f->mounts[i].spec->destination);
    return run_create_other_devices(&b->config, f->root_fd, err);
}

int run_rootfs_enter(const struct run_bundle *b, struct run_rootfs *f, int socket_fd, int *ret_terminal,
                     struct err *err)
{
    const struct oci_config *c = &b->config;

    if (protect_paths(c, f, err) < 0)
        return err->code;
    if (create_cwd(f, c->process.cwd, err) < 0)
        return err->code;
    if ((c->process.terminal ? create_terminal(f, socket_fd, ret_terminal, err) : need_null_device(f, err)) < 0)
        return err->code;
    /* With a user namespace, the old root also carries an unmasked procfs. */
    const bool is_old_root_empty = f->namespace_fd >= 0 && !oci_find_namespace(c, "user");
    /* A container that unmounts its root would reach the old one, which all containers share. */
    const bool can_unmount = (b->privileges.bounding & (UINT64_C(1) << CAP_SYS_ADMIN)) != 0;
    const int r = is_old_root_empty && !can_unmount ? init_stack_root(f->root_fd, err)
                                                    : init_pivot_root(f->root_fd, err);
    return r < 0 ? r : set_root_options(c, err);
}
