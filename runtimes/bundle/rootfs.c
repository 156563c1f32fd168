/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount(2) takes all options of overlayfs in one string of at most a page. Layers that do not fit are given one by one,
 * which Linux 6.8 and newer take, or else as /proc/self/fd/N, which is short and which the kernel follows to the
 * folder. In the list of mounts the topmost layer always shows (as the source, where nothing else does): it is how
 * others find out that a layer is in use.
 *
 * "volatile": overlayfs need not sync the writable layer when it is unmounted, which costs tens of milliseconds on
 * a disk. It forbids to mount the same upper layer again after a crash of the machine, and that never happens: a
 * container does not outlive its machine's boot. Kernels before 5.10 do not know it.
 */
#include "bundle/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/counted.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"

#define OPTIONS_MAX_BYTES 4095
#define LINKS_MAX         40 /* as the kernel */

struct layers {
    int fds[LIMIT_IMAGE_LAYERS];
    size_t len;
    uid_t uid; /* owner of "/": from the highest layer in which that is not root */
    gid_t gid;
};

static void layers_done(struct layers *l)
{
    for (size_t i = 0; i < l->len; i++)
        (void)close(l->fds[i]);
}
DEFINE_CLEANUP_DONE(struct layers, layers_done)

/* As many as are to be seen. */
static int open_layers(const struct rt_strings *lowerdirs, struct layers *ret, struct err *err)
{
    struct stat st;
    char opaque;

    if (lowerdirs->len == 0)
        return err_set(err, -EINVAL, "the image has no files, so there is nothing in it to run");
    if (lowerdirs->len > LIMIT_IMAGE_LAYERS)
        return err_set(err, -E2BIG, "the image has %zu layers, %d are possible", lowerdirs->len, LIMIT_IMAGE_LAYERS);
    for (size_t i = 0; i < lowerdirs->len; i++) {
        int r = file_hold(lowerdirs->items[i], false, &ret->fds[ret->len]);

        if (r < 0)
            return err_errno(err, -r, "image layer %s", lowerdirs->items[i]);
        int fd = ret->fds[ret->len++];
        if (!ret->uid && !ret->gid && fstat(fd, &st) == 0) {
            ret->uid = st.st_uid;
            ret->gid = st.st_gid;
        }
        /* A layer whose root is opaque hides all that lie below it: overlayfs looks at that mark in folders alone. */
        if (fgetxattr(fd, "trusted.overlay.opaque", &opaque, 1) == 1 && opaque == 'y')
            break;
    }
    return 0;
}

/* ':' separates layers and ',' options: overlayfs takes a backslash before either. */
static void put_path(struct buf *out, const char *path)
{
    for (; *path; path++) {
        if (*path == ':' || *path == ',' || *path == '\\')
            buf_putc(out, '\\');
        buf_putc(out, *path);
    }
}

/* What is to be mounted where; without a writable layer the target itself is the lowest: one alone overlayfs does not
 * take. */
struct overlay {
    const char *target;
    struct rt_strings lowerdirs;
    char *upper, *work; /* NULL: read-only */
    int users_fd;       /* user namespace of whose the layers' files are to be; -1: the node's */
};

static int put_options(struct buf *out, const struct overlay *o, const struct layers *layers, bool is_volatile)
{
    const struct rt_strings *lowerdirs = &o->lowerdirs;

    buf_clear(out);
    buf_puts(out, is_volatile ? "volatile,lowerdir=" : "lowerdir=");
    for (size_t i = 0; i < lowerdirs->len; i++) {
        if (i > 0)
            buf_putc(out, ':');
        if (layers)
            buf_printf(out, "/proc/self/fd/%d", layers->fds[i]);
        else
            put_path(out, lowerdirs->items[i]);
    }
    buf_puts(out, o->upper ? ",upperdir=" : ":");
    put_path(out, o->upper ? o->upper : o->target);
    if (o->upper) {
        buf_puts(out, ",workdir=");
        put_path(out, o->work);
    }
    return buf_too_large(out) ? -E2BIG : 0;
}

static int rootfs_make_folders(const char *layer_dir, const struct overlay *o, uid_t uid, gid_t gid, struct err *err)
{
    AUTO(free) char *all_layers = xstrndup(layer_dir, (size_t)(strrchr(layer_dir, '/') - layer_dir));

    effect("writable layer");
    int r = path_mkdirs(all_layers, 0700, err); /* It is missing if the disk was full at the agent's first start. */
    if (r == 0)
        r = path_mkdirs(layer_dir, 0755, err);
    if (r == 0) {
        path_count(layer_dir); /* as a whole: overlayfs moves files from one folder to the other */
        r = path_mkdirs(o->upper, 0755, err);
    }
    if (r == 0 && chown(o->upper, uid, gid) < 0)
        r = err_errno(err, errno, "chown %s", o->upper);
    if (r == 0)
        r = path_mkdirs(o->work, 0700, err);
    if (r == 0)
        r = path_mkdirs(o->target, 0700, err);
    return r;
}

/* -EINVAL: this kernel does not take them so. System calls alone. */
static int mount_one_by_one(const struct overlay *o)
{
    AUTO(close) int context_fd = fsopen("overlay", FSOPEN_CLOEXEC);
    AUTO(close) int mount_fd = -1;
    int r = context_fd < 0 ? -1 : fsconfig(context_fd, FSCONFIG_SET_STRING, "source", "overlay", 0);

    for (size_t i = 0; r == 0 && i < o->lowerdirs.len; i++)
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "lowerdir+", o->lowerdirs.items[i], 0);
    if (r == 0 && !o->upper)
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "lowerdir+", o->target, 0);
    if (r == 0 && o->upper)
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "upperdir", o->upper, 0);
    if (r == 0 && o->upper)
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "workdir", o->work, 0);
    if (r == 0 && o->upper)
        r = fsconfig(context_fd, FSCONFIG_SET_FLAG, "volatile", NULL, 0);
    if (r == 0)
        r = fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r == 0)
        r = mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, o->upper ? 0 : MOUNT_ATTR_RDONLY);
    if (r >= 0)
        r = move_mount(mount_fd, "", AT_FDCWD, o->target, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? -errno : 0;
}

/*
 * Of other users. An overlay cannot be mapped to them, but its layers can: in a mount namespace of its own a child
 * covers each layer with a mapped mount of itself, mounts the overlay, and hands it over. The rest ends with the child.
 */

struct mapping {
    const struct overlay *o;
    const char *options; /* NULL: one by one */
    const char *step;    /* what failed */
    int tree_fd;         /* the overlay */
};

static int rootfs_mapping_fail(struct mapping *m, const char *step)
{
    m->step = step;
    return -errno;
}

static int map_layer(const char *path, int users_fd)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)users_fd };
    AUTO(close) int fd = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (fd < 0 || mount_setattr(fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return -1;
    return move_mount(fd, "", AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH);
}

static int mount_mapped_in_child(void *arg)
{
    struct mapping *m = arg;
    const struct overlay *o = m->o;
    int r = 0;

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return rootfs_mapping_fail(m, "make a mount namespace");
    for (size_t i = 0; i < o->lowerdirs.len; i++)
        if (map_layer(o->lowerdirs.items[i], o->users_fd) < 0)
            return rootfs_mapping_fail(m, o->lowerdirs.items[i]);
    if (!m->options)
        r = mount_one_by_one(o);
    else if (mount("overlay", o->target, "overlay", o->upper ? 0 : MS_RDONLY, m->options) < 0)
        r = -errno;
    if (r < 0)
        return r;
    m->tree_fd = open_tree(AT_FDCWD, o->target, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    return m->tree_fd < 0 ? rootfs_mapping_fail(m, "take the mount over") : 0;
}

static int mount_mapped(const struct overlay *o, struct err *err)
{
    AUTO(buf_done) struct buf options = BUF_INIT(OPTIONS_MAX_BYTES);
    struct mapping m = { .o = o, .tree_fd = -1 };
    int result = 0;

    if (put_options(&options, o, NULL, o->upper != NULL) == 0)
        m.options = buf_str(&options);
    if (proc_call(mount_mapped_in_child, &m, &result, err) < 0)
        return err->code;
    AUTO(close) int tree_fd = m.tree_fd;
    if (result < 0)
        return err_errno(err, -result, "mount %s%s%s", o->target, m.step ? ": " : "", m.step ? m.step : "");
    effect("mount root");
    return move_mount(tree_fd, "", AT_FDCWD, o->target, MOVE_MOUNT_F_EMPTY_PATH) < 0
               ? err_errno(err, errno, "mount %s", o->target)
               : 0;
}

static int mount_at_once(const struct overlay *o, const struct layers *layers, struct err *err)
{
    const char *source = layers ? o->lowerdirs.items[0] : "overlay";
    AUTO(buf_done) struct buf options = BUF_INIT(OPTIONS_MAX_BYTES);

    for (int is_volatile = o->upper != NULL; is_volatile >= 0; is_volatile--) {
        if (put_options(&options, o, layers, is_volatile) < 0)
            return err_set(err, -E2BIG, "the image has %zu layers, which are more than this kernel can mount",
                           o->lowerdirs.len);
        effect("mount root");
        if (mount(source, o->target, "overlay", o->upper ? 0 : MS_RDONLY, buf_str(&options)) == 0)
            return 0;
        if (errno != EINVAL)
            break;
    }
    return err_errno(err, errno, "mount %s", o->target);
}

static int mount_overlay(const struct overlay *o, const struct layers *layers, struct err *err)
{
    if (o->users_fd >= 0)
        return mount_mapped(o, err);
    if (mount_at_once(o, NULL, err) != -E2BIG)
        return err->code;
    err_clear(err);
    effect("mount root");
    int r = mount_one_by_one(o);
    return r == -EINVAL ? mount_at_once(o, layers, err) : r < 0 ? err_errno(err, -r, "mount %s", o->target) : 0;
}

int rootfs_mount(const char *target, const struct rt_strings *lowerdirs, const char *layer_dir,
                 const struct rt_ids *users, struct err *err)
{
    AUTO(layers_done) struct layers layers = { .len = 0 };
    AUTO(free) char *upper = xasprintf("%s/upper", layer_dir);
    AUTO(free) char *work = xasprintf("%s/work", layer_dir);
    AUTO(close) int users_fd = -1;
    struct overlay o = { .target = target, .upper = upper, .work = work };
    int r = open_layers(lowerdirs, &layers, err);

    if (r == 0)
        r = rootfs_make_folders(layer_dir, &o, users->first + layers.uid, users->first + layers.gid, err);
    if (r == 0 && users->len)
        r = proc_user_ns(users->first, users->len, &users_fd, err);
    o.lowerdirs = (struct rt_strings){ lowerdirs->items, layers.len };
    o.users_fd = users_fd;
    return r < 0 ? r : mount_overlay(&o, &layers, err);
}

int rootfs_mount_readonly(const char *target, const struct rt_strings *lowerdirs, const struct rt_ids *users,
                          struct err *err)
{
    AUTO(layers_done) struct layers layers = { .len = 0 };
    AUTO(free) char *parent = xasprintf("%s/..", target);
    AUTO(close) int users_fd = -1;
    struct stat here, above;

    if (stat(target, &here) < 0 || stat(parent, &above) < 0)
        return err_errno(err, errno, "%s", target);
    if (here.st_dev != above.st_dev)
        return 0;
    if (open_layers(lowerdirs, &layers, err) < 0 ||
        (users->len && proc_user_ns(users->first, users->len, &users_fd, err) < 0))
        return err->code;
    const struct overlay o = { .target = target, .lowerdirs = { lowerdirs->items, layers.len }, .users_fd = users_fd };
    return mount_overlay(&o, &layers, err);
}

int rootfs_unmount(const char *target, const char *layer_dir, struct err *err)
{
    effect("unmount root");
    if (umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
        return err_errno(err, errno, "unmount %s", target);
    effect("remove writable layer");
    return path_remove_tree(layer_dir, err);
}

/* ---- folders that have to be there ---- */

/* The first link on the way to path that leads nowhere: *ret is path with the link's target in its place. -ENOENT:
 * there is none. */
static int follow_first_link(int root_fd, const char *path, char **ret)
{
    for (size_t end = strspn(path, "/"); path[end]; end += strspn(path + end, "/")) {
        size_t start = end;
        char target[LIMIT_PATH_BYTES];
        AUTO(close) int fd = -1, followed_fd = -1;

        end += strcspn(path + end, "/");
        AUTO(free) char *head = xstrndup(path, end);
        if (path_open_beneath(root_fd, head, O_PATH, 0, &followed_fd, NULL) == 0)
            continue;
        if (path_open_beneath(root_fd, head, O_PATH | O_NOFOLLOW, 0, &fd, NULL) < 0)
            return -ENOENT;
        ssize_t len = readlinkat(fd, "", target, sizeof(target) - 1);
        if (len <= 0)
            return -ENOENT;
        target[len] = '\0';
        *ret = xasprintf("%.*s%s%s", target[0] == '/' ? 0 : (int)start, path, target, path + end);
        return 0;
    }
    return -ENOENT;
}

int folder_make(int root_fd, const char *path, int *ret_fd, struct err *err)
{
    AUTO(free) char *place = xstrdup(path);

    for (int links = 0; links < LINKS_MAX; links++) {
        char *next = NULL;
        int r = path_open_beneath(root_fd, place, O_PATH, 0, ret_fd, err);

        if (r != -ENOENT)
            return r;
        err_clear(err);
        if (follow_first_link(root_fd, place, &next) < 0)
            return path_mkdirs_beneath(root_fd, place, 0755, ret_fd, err);
        free(place);
        place = next;
    }
    return err_errno(err, ELOOP, "make folder %s", path);
}

int folder_give(int root_fd, const char *path, const struct rt_ids *users, struct err *err)
{
    for (size_t end = strspn(path, "/"); users->len && path[end]; end += strspn(path + end, "/")) {
        AUTO(close) int fd = -1;
        struct stat st;

        end += strcspn(path + end, "/");
        AUTO(free) char *head = xstrndup(path, end);
        if (path_open_beneath(root_fd, head, O_PATH, 0, &fd, err) < 0)
            return err->code;
        if (fstat(fd, &st) == 0 && st.st_uid == 0 && fchownat(fd, "", users->first, users->first, AT_EMPTY_PATH) < 0)
            return err_errno(err, errno, "chown %s", head);
    }
    return 0;
}

/* ---- volumes of the image ---- */

/* "data//x/" is "/data/x"; NULL: it does not fit, or leaves the root. */
static const char *clean_place(const char *volume, struct arena *arena)
{
    struct buf path = BUF_INIT(LIMIT_PATH_BYTES);
    AUTO(strv_free) char **parts = strv_split(volume, '/');
    bool inside = true;

    for (char **part = parts; *part; part++) {
        inside = inside && !str_eq(*part, "..");
        if (!str_empty(*part) && !str_eq(*part, "."))
            buf_printf(&path, "/%s", *part);
    }
    const char *ret = inside && !buf_too_large(&path) ? arena_strdup(arena, buf_str(&path)) : NULL;
    buf_done(&path);
    return ret;
}

static bool pod_mounts_at(const struct rt_container_config *config, const char *path, struct arena *arena)
{
    for (size_t i = 0; i < config->mounts_len; i++)
        if (str_eq(clean_place(config->mounts[i].container_path, arena), path))
            return true;
    return false;
}

/* Where the place really is: a later mount must meet no link of the image. */
static int find_place(int root_fd, const char *path, struct arena *arena, const char **ret, struct err *err)
{
    char link[32], real[LIMIT_PATH_BYTES];
    struct stat root, st;
    AUTO(close) int fd = -1;
    int r = folder_make(root_fd, path, &fd, err);

    if (r < 0)
        return r;
    if (fstat(root_fd, &root) < 0 || fstat(fd, &st) < 0)
        return err_errno(err, errno, "stat");
    if (file_is_same(&st, &root))
        return err_set(err, -EINVAL, "a symbolic link leads to /, and a volume cannot replace the container's root");
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, real, sizeof(real));
    if (len < 0)
        return err_errno(err, errno, "readlink %s", link);
    *ret = arena_strndup(arena, real, (size_t)len);
    return *ret && len < (ssize_t)sizeof(real) ? 0 : err_set(err, -E2BIG, "the path is too long");
}

int volumes_add(int root_fd, const struct rt_names *volumes, const struct rt_container_config *config,
                struct arena *arena, struct rt_container_config *ret, struct err *err)
{
    struct rt_mount *mounts = arena_alloc(arena, (config->mounts_len + volumes->len + 1) * sizeof(*mounts));

    if (!mounts)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    *ret = *config;
    if (config->mounts_len)
        memcpy(mounts, config->mounts, config->mounts_len * sizeof(*mounts));
    ret->mounts = mounts;
    for (size_t i = 0; i < volumes->len; i++) {
        const char *path = clean_place(volumes->items[i], arena), *real = NULL;

        if (!path)
            return err_set(err, -EINVAL, "the image's volume %s is no place in it", volumes->items[i]);
        if (!*path || path_is_within(path, "/dev") || path_is_within(path, "/proc") || path_is_within(path, "/sys") ||
            pod_mounts_at(ret, path, arena))
            continue;
        if (find_place(root_fd, path, arena, &real, err) < 0)
            return err_wrap(err, "the image's volume %s", path);
        mounts[ret->mounts_len++] = (struct rt_mount){ .container_path = path, .host_path = real, .mapped = true };
    }
    return 0;
}
