/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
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
#include "run.h"

#define KERNEL_FS_ATTRIBUTES (MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC)

/* As openat2(2): links may lead nowhere, or are no way at all. */
static int open_strictly(int dir_fd, const char *path, int flags, uint64_t resolve)
{
    struct open_how how = { .flags = (uint64_t)flags | O_CLOEXEC, .resolve = resolve | RESOLVE_NO_SYMLINKS };

    return (int)syscall(SYS_openat2, dir_fd, path, &how, sizeof(how));
}

/* ---- detached mounts ---- */

static int clone_tree(int dir_fd, const char *path, bool recursive, uint64_t attributes)
{
    unsigned deep = recursive ? AT_RECURSIVE : 0;
    AUTO(close) int fd = open_tree(dir_fd, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | deep);
    struct mount_attr attr = { .attr_set = attributes, .propagation = MS_PRIVATE };

    if (fd < 0 || mount_setattr(fd, "", AT_EMPTY_PATH | deep, &attr, sizeof(attr)) < 0)
        return -1;
    return TAKE_FD(fd);
}

static int open_bind_mount(const struct oci_mount *m, const struct mount_options *o, int *ret_fd, struct err *err)
{
    unsigned deep = o->recursive ? AT_RECURSIVE : 0;
    AUTO(close) int fd = open_tree(AT_FDCWD, m->source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | deep);
    struct mount_attr propagation = { .propagation = o->propagation };
    struct mount_attr access = { .attr_set = o->attributes | (o->readonly ? MOUNT_ATTR_RDONLY : 0),
                                 .attr_clr = o->attributes & MOUNT_ATTR__ATIME ? MOUNT_ATTR__ATIME : 0 };

    if (fd < 0)
        return err_errno(err, errno, "mount %s: %s", m->destination, m->source);
    if (mount_setattr(fd, "", AT_EMPTY_PATH | deep, &propagation, sizeof(propagation)) < 0 ||
        mount_setattr(fd, "", AT_EMPTY_PATH | (o->recursive_readonly ? AT_RECURSIVE : 0), &access, sizeof(access)) < 0)
        return err_errno(err, errno, "options of mount %s", m->destination);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* "gid=5": ids are the container's. */
static int set_option(const struct oci_config *c, int context, const char *option)
{
    const char *value = strchr(option, '=') + 1;
    AUTO(free) char *key = xstrndup(option, (size_t)(value - 1 - option));
    bool is_user = str_eq(key, "uid");
    char number[16];
    int64_t id;

    if ((is_user || str_eq(key, "gid")) && str_to_i64(value, 0, UINT32_MAX - 1, &id) == 0) {
        (void)snprintf(number, sizeof(number), "%u", is_user ? oci_uid_outside(c, id) : oci_gid_outside(c, id));
        value = number;
    }
    return fsconfig(context, FSCONFIG_SET_STRING, key, value, 0);
}

static int new_file_system(const struct oci_config *c, const char *type, const char *source,
                           const struct mount_options *o, int *ret_fd, struct err *err)
{
    const bool is_shared = str_eq(type, "proc") || str_eq(type, "sysfs") || str_eq(type, "cgroup2"); /* with the node */
    AUTO(close) int context = fsopen(type, FSOPEN_CLOEXEC);
    AUTO(close) int fd = -1;

    for (size_t i = 0; context >= 0 && i < o->data_len; i++)
        if (set_option(c, context, o->data[i]) < 0)
            return err_errno(err, errno, "file system %s: %s", type, o->data[i]);
    if (context >= 0 && fsconfig(context, FSCONFIG_SET_STRING, "source", str_empty(source) ? type : source, 0) == 0 &&
        fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
        fd = fsmount(context, FSMOUNT_CLOEXEC, (unsigned)(o->attributes | (o->readonly ? MOUNT_ATTR_RDONLY : 0)));
    if (fd < 0 || (!is_shared && !o->readonly && run_chown_to_root(c, fd, "") < 0))
        return err_errno(err, errno, "file system %s", type);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* ---- /sys/fs/cgroup ---- */

/* Of version 1: the container's own group of each hierarchy, under the hierarchy's name. */
static int open_groups(const struct launch_group *group, bool readonly, struct run_files *f, struct err *err)
{
    for (char **file = group->files; *file; file++) {
        const char *end = strrchr(*file, '/');
        AUTO(free) char *dir = xstrndup(*file, (size_t)(end - *file));
        const char *name = dir + strlen("/sys/fs/cgroup/");

        if (!str_eq(end, "/tasks") || !str_has_prefix(dir, "/sys/fs/cgroup/"))
            continue;
        if (f->groups_len == RUN_GROUPS_MAX)
            return err_set(err, -E2BIG, "more than %d hierarchies of control groups", RUN_GROUPS_MAX);
        f->groups[f->groups_len].name = xstrndup(name, strcspn(name, "/"));
        f->groups[f->groups_len].tree_fd = clone_tree(
            AT_FDCWD, dir, false, readonly ? KERNEL_FS_ATTRIBUTES | MOUNT_ATTR_RDONLY : KERNEL_FS_ATTRIBUTES);
        if (f->groups[f->groups_len++].tree_fd < 0)
            return err_errno(err, errno, "mount %s", dir);
    }
    f->groups_at = f->len;
    return 0;
}

static int hang_tree(int tree_fd, int at_fd, const char *what, struct err *err)
{
    if (at_fd < 0 || move_mount(tree_fd, "", at_fd, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount %s", what);
    return 0;
}

/* Controllers that are mounted together ("cpu,cpuacct") are found under either name, too. */
static int link_controllers(int dir_fd, const char *name)
{
    AUTO(strv_free) char **parts = strv_split(name, ',');

    for (char **part = parts; strv_len(parts) > 1 && *part; part++)
        if (symlinkat(name, dir_fd, *part) < 0)
            return -1;
    return 0;
}

static int hang_groups(struct run_files *f, int tree_fd, bool readonly, struct err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY };

    for (size_t i = 0; i < f->groups_len; i++) {
        const char *name = f->groups[i].name;

        if (mkdirat(tree_fd, name, 0755) < 0 || link_controllers(tree_fd, name) < 0)
            return err_errno(err, errno, "make /sys/fs/cgroup/%s", name);
        AUTO(close) int at_fd = openat(tree_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (hang_tree(f->groups[i].tree_fd, at_fd, name, err) < 0)
            return err->code;
    }
    return readonly && mount_setattr(tree_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0
               ? err_errno(err, errno, "/sys/fs/cgroup")
               : 0;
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

/* ---- while the node is in sight ---- */

static int open_of_kernel(const struct run_bundle *b, const struct launch_group *group, const struct oci_mount *m,
                          struct mount_options *o, struct run_files *f, struct err *err)
{
    struct run_mount *to = &f->mounts[f->len];
    const char *type = m->type;

    if (str_eq(type, "cgroup") && open_groups(group, o->readonly, f, err) < 0)
        return err->code;
    if (str_eq(type, "cgroup") && f->groups_len > 0) {
        struct mount_options tmpfs = { .attributes = o->attributes, .data = { "mode=755" }, .data_len = 1 };
        return new_file_system(&b->config, "tmpfs", NULL, &tmpfs, &to->tree_fd, err);
    }
    if (str_eq(type, "cgroup"))
        type = "cgroup2";
    if (str_eq(type, "cgroup2") && !run_creates_namespace(&b->config, "cgroup"))
        return clone_cgroup2(o, &to->tree_fd, err);
    if (new_file_system(&b->config, type, m->source, o, &to->tree_fd, err) < 0)
        return err->code;
    if (str_eq(m->destination, "/dev")) {
        f->dev_fd = to->tree_fd;
        return run_fill_dev(&b->config, to->tree_fd, err);
    }
    if (str_eq(type, "devpts"))
        f->pts_fd = to->tree_fd;
    return 0;
}

static int open_mount(const struct run_bundle *b, const struct launch_group *group, const struct oci_mount *m,
                      struct run_files *f, struct err *err)
{
    struct run_mount *to = &f->mounts[f->len];
    struct mount_options o;
    struct stat st;
    int r;

    if (f->len == RUN_MOUNTS_MAX)
        return err_set(err, -E2BIG, "more than %d mounts", RUN_MOUNTS_MAX);
    if (mount_options_parse(m, &o, err) < 0)
        return err->code;
    r = o.kind == MOUNT_BIND    ? open_bind_mount(m, &o, &to->tree_fd, err)
        : o.kind == MOUNT_TMPFS ? new_file_system(&b->config, "tmpfs", m->source, &o, &to->tree_fd, err)
                                : open_of_kernel(b, group, m, &o, f, err);
    if (r < 0)
        return err_wrap(err, "mount %s", m->destination);
    if (fstat(to->tree_fd, &st) < 0)
        return err_errno(err, errno, "mount %s", m->destination);
    to->destination = m->destination;
    to->folder = S_ISDIR(st.st_mode);
    to->own = o.kind == MOUNT_OF_KERNEL;
    f->len++;
    return 0;
}

int run_files_open(const struct run_bundle *b, const struct launch *l, struct run_files *ret, struct err *err)
{
    const struct oci_config *c = &b->config;

    *ret = (struct run_files){ .user_fd = l->namespaces.user_fd, .dev_fd = -1, .pts_fd = -1 };
    launch_open_small_namespace(json_map_get(&c->annotations, RUN_BUNDLE_MOUNT_NS), &ret->namespace_fd);
    ret->root_fd = clone_tree(AT_FDCWD, c->root.path, true, 0);
    if (ret->root_fd < 0 || launch_identify(ret->root_fd, &ret->root) < 0)
        return err_errno(err, errno, "root %s", c->root.path);
    for (size_t i = 0; i < c->mounts.len; i++)
        if (open_mount(b, &l->group, &c->mounts.items[i], ret, err) < 0)
            return err->code;
    return 0;
}

/* ---- in the new namespace ---- */

static int place_mount(const struct run_files *f, const struct run_mount *m, int *ret_fd, struct err *err)
{
    const int root_fd = f->root_fd;
    int r;

    if (m->own) { /* what is masked later is looked for there */
        *ret_fd = open_strictly(root_fd, m->destination, O_PATH | O_DIRECTORY, RESOLVE_IN_ROOT);
        if (*ret_fd >= 0)
            return 0;
        if (errno != ENOENT)
            return err_errno(err, errno, "mount %s: the image has something else there", m->destination);
    }
    r = launch_place(root_fd, m->destination, !m->folder, ret_fd, err);
    if (r == 0)
        r = launch_check_mount_point(*ret_fd, &f->root, NULL, err);
    return r < 0 ? err_wrap(err, "mount %s", m->destination) : 0;
}

static int put_mounts(const struct run_bundle *b, struct run_files *f, struct err *err)
{
    for (size_t i = 0; i < f->len; i++) {
        const struct run_mount *m = &f->mounts[i];
        AUTO(close) int place = -1;

        if (place_mount(f, m, &place, err) < 0 || hang_tree(m->tree_fd, place, m->destination, err) < 0)
            return err->code;
        if (f->groups_len > 0 && f->groups_at == i) {
            struct mount_options o;
            if (mount_options_parse(&b->config.mounts.items[i], &o, err) < 0 ||
                hang_groups(f, m->tree_fd, o.readonly, err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* A path as the container will see it, in the very mount that it belongs to: no link leads past it. *ret_fd is -1 where
 * there is nothing. */
static int find_in_mounts(const struct run_files *f, const char *path, int *ret_fd, struct err *err)
{
    const char *inside = path;
    int from = f->root_fd;

    for (size_t i = 0, longest = 0; i < f->len; i++) {
        size_t len = strlen(f->mounts[i].destination);

        if (len >= longest && path_is_within(path, f->mounts[i].destination)) {
            longest = len;
            from = f->mounts[i].tree_fd;
            inside = path + len;
        }
    }
    inside += strspn(inside, "/");
    *ret_fd = *inside ? open_strictly(from, inside, O_PATH, RESOLVE_BENEATH) : fcntl(from, F_DUPFD_CLOEXEC, 0);
    return *ret_fd < 0 && errno != ENOENT && errno != ENOTDIR ? err_errno(err, errno, "%s", path) : 0;
}

/* All masked folders share one file system: each new one costs as much as all else, and there may be hundreds. */
static int mask(const struct oci_config *c, const struct run_files *f, const char *path, int *empty_fd, struct err *err)
{
    static const struct mount_options nothing = { .attributes = KERNEL_FS_ATTRIBUTES,
                                                  .readonly = true,
                                                  .data = { "mode=755", "size=4k", "nr_inodes=2" },
                                                  .data_len = 3 };
    AUTO(close) int at_fd = -1;
    AUTO(close) int cover = -1;
    struct stat st;

    if (find_in_mounts(f, path, &at_fd, err) < 0)
        return err->code;
    if (at_fd < 0)
        return 0;
    if (fstat(at_fd, &st) == 0 && !S_ISDIR(st.st_mode)) {
        if (f->dev_fd < 0)
            return err_set(err, -EOPNOTSUPP, "linux.maskedPaths: %s needs a /dev of the container's own", path);
        cover = clone_tree(f->dev_fd, "null", false, 0);
    } else if (*empty_fd < 0) {
        if (new_file_system(c, "tmpfs", NULL, &nothing, empty_fd, err) < 0)
            return err->code;
        return hang_tree(*empty_fd, at_fd, path, err);
    } else {
        cover = clone_tree(*empty_fd, "", false, 0);
    }
    return cover < 0 ? err_errno(err, errno, "mask %s", path) : hang_tree(cover, at_fd, path, err);
}

static int make_readonly(const struct run_files *f, const char *path, struct err *err)
{
    AUTO(close) int at_fd = -1;
    AUTO(close) int cover = -1;

    if (find_in_mounts(f, path, &at_fd, err) < 0)
        return err->code;
    if (at_fd < 0)
        return 0;
    cover = clone_tree(at_fd, "", true, MOUNT_ATTR_RDONLY);
    return cover < 0 ? err_errno(err, errno, "make %s read-only", path) : hang_tree(cover, at_fd, path, err);
}

static int guard_paths(const struct run_bundle *b, const struct run_files *f, struct err *err)
{
    const struct oci_linux *l = &b->config.linux_;
    AUTO(close) int empty_fd = -1;

    for (size_t i = 0; i < l->masked_paths.len; i++)
        if (mask(&b->config, f, l->masked_paths.items[i], &empty_fd, err) < 0)
            return err->code;
    for (size_t i = 0; i < l->readonly_paths.len; i++)
        if (make_readonly(f, l->readonly_paths.items[i], err) < 0)
            return err->code;
    return 0;
}

/* ---- the terminal ---- */

int run_open_terminal(int dir_fd, int *ret_master, int *ret_slave, unsigned *ret_number, struct err *err)
{
    AUTO(close) int master = -1;
    const int unlock = 0;
    struct statfs fs;

    if (fstatfs(dir_fd, &fs) < 0 || fs.f_type != DEVPTS_SUPER_MAGIC)
        return err_set(err, -EINVAL, "a terminal: /dev/pts is none of the kernel's");
    master = open_strictly(dir_fd, "ptmx", O_RDWR | O_NOCTTY, RESOLVE_NO_XDEV);
    if (master < 0 || ioctl(master, TIOCSPTLCK, &unlock) < 0 || (ret_number && ioctl(master, TIOCGPTN, ret_number) < 0))
        return err_errno(err, errno, "a terminal");
    *ret_slave = ioctl(master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (*ret_slave < 0)
        return err_errno(err, errno, "a terminal");
    *ret_master = TAKE_FD(master);
    return 0;
}

int run_open_devpts(int root_fd)
{
    return open_strictly(root_fd, "/dev/pts", O_PATH | O_DIRECTORY, root_fd == AT_FDCWD ? 0 : RESOLVE_IN_ROOT);
}

/* Also as /dev/console, where that is ours to make. */
static int make_terminal(const struct run_files *f, int to_fd, int *ret_slave, struct err *err)
{
    AUTO(close)
    int pts_fd = f->pts_fd >= 0 ? fcntl(f->pts_fd, F_DUPFD_CLOEXEC, 0) : run_open_devpts(f->root_fd);
    AUTO(close) int master = -1;
    AUTO(close) int console = -1;
    AUTO(close) int cover = -1;
    unsigned number = 0;
    char name[16];

    if (run_open_terminal(pts_fd, &master, ret_slave, &number, err) < 0 || launch_send_terminal(to_fd, master, err) < 0)
        return err->code;
    if (f->dev_fd < 0 || f->pts_fd < 0)
        return 0;
    (void)snprintf(name, sizeof(name), "%u", number);
    console = openat(f->dev_fd, "console", O_RDONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    cover = clone_tree(f->pts_fd, name, false, 0);
    return cover < 0 ? err_errno(err, errno, "mount /dev/console") : hang_tree(cover, console, "/dev/console", err);
}

/* Its own, or that of the node's /dev where a container has that. */
static int open_own_null(const struct run_files *f, int *ret_fd, struct err *err)
{
    AUTO(close)
    int fd = f->dev_fd >= 0 ? openat(f->dev_fd, "null", O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
                            : open_strictly(f->root_fd, "/dev/null", O_RDONLY, RESOLVE_IN_ROOT);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return err_errno(err, errno, "/dev/null");
    if (!S_ISCHR(st.st_mode) || st.st_rdev != makedev(1, 3))
        return err_set(err, -EINVAL, "/dev/null is another device");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int settle_root(const struct oci_config *c, struct err *err)
{
    static const struct {
        const char *name;
        uint64_t propagation;
    } known[] = { { "private", MS_PRIVATE }, { "rprivate", MS_PRIVATE }, { "slave", MS_SLAVE },
                  { "rslave", MS_SLAVE },    { "shared", MS_SHARED },    { "rshared", MS_SHARED } };
    const char *name = str_or(c->linux_.rootfs_propagation, "private");
    struct mount_attr attr = { .attr_set = c->root.readonly ? MOUNT_ATTR_RDONLY : 0 };
    size_t i = 0;

    while (i < ARRAY_LEN(known) && !str_eq(known[i].name, name))
        i++;
    if (i == ARRAY_LEN(known))
        return err_set(err, -EOPNOTSUPP, "linux.rootfsPropagation: \"%s\"", name);
    attr.propagation = known[i].propagation == MS_PRIVATE ? 0 : known[i].propagation;
    return mount_setattr(AT_FDCWD, "/", 0, &attr, sizeof(attr)) < 0 ? err_errno(err, errno, "options of the root") : 0;
}

int run_files_enter(const struct run_bundle *b, struct run_files *f, int terminal_to, int *ret_terminal, int *ret_null,
                    struct err *err)
{
    const struct oci_config *c = &b->config;
    const char *stage = f->namespace_fd >= 0 ? LAUNCH_STAGE : b->dir;

    if (launch_enter_mounts(f->namespace_fd, f->user_fd, f->root_fd, stage, err) < 0 || put_mounts(b, f, err) < 0 ||
        run_make_other_devices(c, f->root_fd, err) < 0 || guard_paths(b, f, err) < 0)
        return err->code;
    if (c->process.terminal ? make_terminal(f, terminal_to, ret_terminal, err) < 0
                            : open_own_null(f, ret_null, err) < 0)
        return err->code;
    return launch_change_root(f->root_fd, err) < 0 ? err->code : settle_root(c, err);
}
