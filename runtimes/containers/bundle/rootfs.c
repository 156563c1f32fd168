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
 *
 * "xino=off": with layers on several file systems, as EROFS layers are, xino puts the number of the layer into the top
 * bits of each inode number. JavaScript rounds such numbers and then mistakes different files for hard links, and a
 * 32-bit stat() fails. Without xino, a file reports the device of its layer, and directories that of the overlay. The
 * option is always given, because a kernel may default to "auto".
 *
 * EROFS layers and idmapped layers are not mounted on the node. An overlay of such layers is built in a stage
 * (layer_ns.h), and then moved to its target.
 */
#include "bundle/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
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
#include "base/transient.h"
#include "layer_mount.h"
#include "selinux_labels/policy.h"

#define OPTIONS_MAX_BYTES 4095
#define LINKS_MAX         40 /* as the kernel */

struct layers {
    int fds[LIMIT_IMAGE_LAYERS];
    struct layer_mount *mounts[LIMIT_IMAGE_LAYERS]; /* An entry is NULL if its layer is a directory. */
    size_t len;
    bool has_erofs;
    uid_t uid; /* owner of "/": from the highest layer in which that is not root */
    gid_t gid;
};

static void layers_done(struct layers *l)
{
    for (size_t i = 0; i < l->len; i++) {
        (void)layer_mount_unref(l->mounts[i]);
        (void)close(l->fds[i]);
    }
}
DEFINE_CLEANUP_DONE(struct layers, layers_done)

/* Returns 1 if the layer hides all layers below it. overlayfs ignores the opaque mark on the root of a layer. */
static int add_layer(struct layers *l, const char *path, struct err *err)
{
    const size_t i = l->len;
    AUTO(close) int root_fd = -1;
    struct stat st;
    char opaque;
    int r = file_hold(path, false, &l->fds[i]);

    if (r < 0)
        return err_errno(err, -r, "image layer %s", path);
    l->len++;
    if (fstat(l->fds[i], &st) < 0)
        return err_errno(err, errno, "image layer %s", path);
    if (!S_ISDIR(st.st_mode)) {
        l->has_erofs = true;
        r = layer_mount_get(path, &l->mounts[i], err);
        if (r == 0)
            r = layer_ns_open(layer_mount_slot(l->mounts[i]), O_RDONLY, &root_fd, err);
        if (r < 0)
            return r;
        if (fstat(root_fd, &st) < 0)
            return err_errno(err, errno, "image layer %s", path);
    }
    if (!l->uid && !l->gid) {
        l->uid = st.st_uid;
        l->gid = st.st_gid;
    }
    const ssize_t len = fgetxattr(root_fd >= 0 ? root_fd : l->fds[i], "trusted.overlay.opaque", &opaque, 1);
    return len < 0 && errno_is_transient(-errno) ? err_errno(err, errno, "image layer %s", path)
                                                 : len == 1 && opaque == 'y';
}

/* As many as are to be seen. */
static int open_layers(const struct rt_strings *lowerdirs, struct layers *ret, struct err *err)
{
    int r = 0;

    if (lowerdirs->len == 0)
        return err_set(err, -EINVAL, "the image has no files, so there is nothing in it to run");
    if (lowerdirs->len > LIMIT_IMAGE_LAYERS)
        return err_set(err, -E2BIG, "the image has %zu layers, but at most %d are supported", lowerdirs->len,
                       LIMIT_IMAGE_LAYERS);
    for (size_t i = 0; r == 0 && i < lowerdirs->len; i++)
        r = add_layer(ret, lowerdirs->items[i], err);
    return r < 0 ? r : 0;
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
    const struct layers *layers;
    const char *layer_dir; /* It contains upper and work. */
    char *upper, *work;    /* NULL: read-only */
    int users_fd;          /* user namespace of whose the layers' files are to be; -1: the node's */
    const char *label;     /* the SELinux label of all files; NULL: none */
    bool is_trial;         /* The overlay is built, but not attached. */
};

static bool needs_stage(const struct overlay *o)
{
    return o->layers->has_erofs || o->users_fd >= 0 || o->is_trial;
}

static int put_options(struct buf *out, const struct overlay *o, bool short_paths, bool is_volatile)
{
    const struct rt_strings *lowerdirs = &o->lowerdirs;

    buf_clear(out);
    if (o->label) { /* The quotes protect the comma in a level. */
        buf_puts(out, "context=\"");
        buf_printf(out, "%s\",", o->label);
    }
    buf_printf(out, "%sxino=off,lowerdir=", is_volatile ? "volatile," : "");
    for (size_t i = 0; i < lowerdirs->len; i++) {
        if (i > 0)
            buf_putc(out, ':');
        if (!short_paths)
            put_path(out, lowerdirs->items[i]);
        else if (needs_stage(o))
            buf_printf(out, LAYER_STAGE_DIR, i);
        else
            buf_printf(out, "/proc/self/fd/%d", o->layers->fds[i]);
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
static int mount_one_by_one(const struct overlay *o, const char *mount_point)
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
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "xino", "off", 0);
    if (r == 0 && o->label)
        r = fsconfig(context_fd, FSCONFIG_SET_STRING, "context", o->label, 0);
    if (r == 0)
        r = fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    if (r == 0)
        r = mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, o->upper ? 0 : MOUNT_ATTR_RDONLY);
    if (r >= 0)
        r = move_mount(mount_fd, "", AT_FDCWD, mount_point, MOVE_MOUNT_F_EMPTY_PATH);
    return r < 0 ? -errno : 0;
}

/* One way to pass an overlay's options to the kernel. */
struct attempt {
    const struct overlay *o;
    const char *source;
    const char *options; /* NULL passes the layers one by one. */
};

static int attempt_on(const struct attempt *a, const char *mount_point)
{
    if (!a->options)
        return mount_one_by_one(a->o, mount_point);
    return mount(a->source, mount_point, "overlay", a->o->upper ? 0 : MS_RDONLY, a->options) < 0 ? -errno : 0;
}

static int attempt_in_stage(const void *arg)
{
    return attempt_on(arg, LAYER_STAGE_TARGET);
}

/* An overlay cannot be idmapped, but its layers can. */
static int attempt_staged(const struct attempt *a, struct err *err)
{
    const struct overlay *o = a->o;
    const size_t len = o->lowerdirs.len;
    AUTO(free) struct layer_stage_dir *dirs = xcalloc(len + 1, sizeof(*dirs));
    const struct layer_stage stage = { dirs, len + 1, o->users_fd, attempt_in_stage, a };
    AUTO(close) int tree_fd = -1;

    for (size_t i = 0; i < len; i++) {
        const struct layer_mount *m = o->layers->mounts[i];

        dirs[i] = (struct layer_stage_dir){ o->lowerdirs.items[i], m ? layer_mount_slot(m) : NULL, o->users_fd >= 0 };
    }
    dirs[len].path = o->upper ? o->layer_dir : o->target;
    const int r = layer_stage_mount(&stage, &tree_fd, err);
    if (r < 0)
        return err_wrap(err, "mount %s", o->target);
    if (!o->is_trial && move_mount(tree_fd, "", AT_FDCWD, o->target, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount %s", o->target);
    return 0;
}

static int attempt_mount(const struct attempt *a, struct err *err)
{
    err_clear(err);
    effect("mount root");
    if (needs_stage(a->o))
        return attempt_staged(a, err);
    const int r = attempt_on(a, a->o->target);
    return r < 0 ? err_errno(err, -r, "mount %s", a->o->target) : 0;
}

static int mount_at_once(const struct overlay *o, bool short_paths, struct err *err)
{
    AUTO(buf_done) struct buf options = BUF_INIT(OPTIONS_MAX_BYTES);
    int r = -EINVAL;

    for (int is_volatile = o->upper != NULL; r == -EINVAL && is_volatile >= 0; is_volatile--) {
        if (put_options(&options, o, short_paths, is_volatile) < 0) {
            err_clear(err);
            return err_set(err, -E2BIG, "the image has %zu layers, more than this kernel can mount", o->lowerdirs.len);
        }
        r = attempt_mount(&(struct attempt){ o, short_paths ? o->lowerdirs.items[0] : "overlay", buf_str(&options) },
                          err);
    }
    return r;
}

static int mount_overlay(const struct overlay *o, struct err *err)
{
    int r = mount_at_once(o, false, err);

    if (r != -E2BIG)
        return r;
    r = attempt_mount(&(struct attempt){ .o = o }, err);
    return r == -EINVAL ? mount_at_once(o, true, err) : r;
}

int rootfs_mount(const char *target, const struct rt_strings *lowerdirs, const char *layer_dir,
                 const struct rt_ids *users, const char *label, struct err *err)
{
    AUTO(layers_done) struct layers layers = { .len = 0 };
    AUTO(free) char *upper = xasprintf("%s/upper", layer_dir);
    AUTO(free) char *work = xasprintf("%s/work", layer_dir);
    AUTO(close) int users_fd = -1;
    struct overlay o = {
        .target = target, .layers = &layers, .layer_dir = layer_dir, .upper = upper, .work = work, .label = label
    };
    int r = open_layers(lowerdirs, &layers, err);

    if (r == 0)
        r = rootfs_make_folders(layer_dir, &o, users->first + layers.uid, users->first + layers.gid, err);
    if (r == 0 && users->len)
        r = proc_user_ns(users->first, users->len, &users_fd, err);
    o.lowerdirs = (struct rt_strings){ lowerdirs->items, layers.len };
    o.users_fd = users_fd;
    return r < 0 ? r : mount_overlay(&o, err);
}

static int mount_readonly_once(const char *target, const struct rt_strings *lowerdirs, const struct rt_ids *users,
                               struct err *err)
{
    AUTO(layers_done) struct layers layers = { .len = 0 };
    AUTO(free) char *parent = xasprintf("%s/..", target);
    AUTO(close) int users_fd = -1;
    struct stat here, above;

    effect("create image mount point");
    if (mkdir(target, 0755) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create the directory %s", target);
    if (stat(target, &here) < 0 || stat(parent, &above) < 0)
        return err_errno(err, errno, "%s", target);
    if (here.st_dev != above.st_dev) /* It is mounted already. */
        return 0;
    if (open_layers(lowerdirs, &layers, err) < 0 ||
        (users->len && proc_user_ns(users->first, users->len, &users_fd, err) < 0))
        return err->code;
    const struct overlay o = { .target = target,
                               .lowerdirs = { lowerdirs->items, layers.len },
                               .layers = &layers,
                               .users_fd = users_fd,
                               .label = selinux_readonly_label() };
    return mount_overlay(&o, err);
}

int rootfs_mount_readonly(const char *target, const struct rt_strings *lowerdirs, const struct rt_ids *users,
                          struct err *err)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* The containers of a pod share their volumes. */

    (void)pthread_mutex_lock(&lock);
    const int r = mount_readonly_once(target, lowerdirs, users, err);
    (void)pthread_mutex_unlock(&lock);
    return r;
}

int rootfs_try_layer(const char *layer, const char *empty_dir, struct err *err)
{
    AUTO(layers_done) struct layers layers = { .len = 0 };
    const struct overlay o = {
        .target = empty_dir, .lowerdirs = { &layer, 1 }, .layers = &layers, .users_fd = -1, .is_trial = true
    };
    const int r = open_layers(&o.lowerdirs, &layers, err);

    return r < 0 ? r : mount_overlay(&o, err);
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
    return err_errno(err, ELOOP, "create the directory %s", path);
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

static bool pod_mounts_at(const struct rt_container_config *config, const char *path)
{
    for (size_t i = 0; i < config->mounts_len; i++) {
        AUTO(free) char *mounted = path_clean(config->mounts[i].container_path);

        if (str_eq(mounted, path))
            return true;
    }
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
        AUTO(free) char *clean = path_clean(volumes->items[i]);
        const char *path = arena_strdup(arena, clean), *real = NULL;

        if (!path)
            return err_set(err, -E2BIG, "the container's configuration is too large");
        if (str_eq(path, "/") || path_is_within(path, "/dev") || path_is_within(path, "/proc") ||
            path_is_within(path, "/sys") || pod_mounts_at(ret, path))
            continue;
        if (find_place(root_fd, path, arena, &real, err) < 0)
            return err_wrap(err, "the image's volume %s", path);
        mounts[ret->mounts_len++] = (struct rt_mount){ .container_path = path, .host_path = real, .mapped = true };
    }
    return 0;
}
