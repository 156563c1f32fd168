/* SPDX-License-Identifier: Apache-2.0 */
/*
 * view.c - the guest's mounts and preopened directories.
 *
 * The files and grants of a Spin component are separate bind mounts, so they do not include the volumes that the
 * container has mounted inside them.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "host.h"
#include "init/selinux.h"
#include "wasm/wasm.h"

#define TMPFS_SIZE   "64m" /* of a root that no image brings; charged to the container */
#define TMPFS_MODE   "0755"
#define TMPFS_INODES "65536"
#define DEV_MODE     0555 /* Even user 0 cannot create files there, because a guest has no capabilities. */

/* ---- detached mounts ---- */

static int set_attributes(int fd, const struct mount_options *o)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC,
                               .propagation = o->propagation };
    struct mount_attr readonly = { .attr_set = MOUNT_ATTR_RDONLY };

    if (mount_setattr(fd, "", AT_EMPTY_PATH | (o->recursive ? AT_RECURSIVE : 0), &attr, sizeof(attr)) < 0)
        return -errno;
    if (o->readonly && mount_setattr(fd, "", AT_EMPTY_PATH | (o->recursive_readonly ? AT_RECURSIVE : 0), &readonly,
                                     sizeof(readonly)) < 0)
        return -errno;
    return 0;
}

static int open_bind(const char *source, const struct mount_options *o, int *ret_fd, struct err *err)
{
    unsigned flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | (o->recursive ? AT_RECURSIVE : 0);
    AUTO(close) int fd = open_tree(AT_FDCWD, source, flags);
    int r;

    if (fd < 0)
        return err_errno(err, errno, "mount %s", source);
    r = set_attributes(fd, o);
    if (r < 0)
        return err_errno(err, -r, "set the options of mount %s", source);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int new_tmpfs(const struct mount_options *o, const char *label, bool for_devices, int *ret_fd, struct err *err)
{
    AUTO(close) int fs = fsopen("tmpfs", FSOPEN_CLOEXEC);
    const char *size = str_or(o->size, TMPFS_SIZE), *mode = str_or(o->mode, TMPFS_MODE);

    if (fs < 0 || fsconfig(fs, FSCONFIG_SET_STRING, "nr_inodes", TMPFS_INODES, 0) < 0 ||
        fsconfig(fs, FSCONFIG_SET_STRING, "size", size, 0) < 0 ||
        fsconfig(fs, FSCONFIG_SET_STRING, "mode", mode, 0) < 0)
        return err_errno(err, errno, "create a tmpfs (size=%s,mode=%s)", size, mode);
    for (size_t i = 0; i < o->data_len; i++) {
        const char *value = strchr(o->data[i], '=') + 1;
        AUTO(free) char *key = xstrndup(o->data[i], (size_t)(value - o->data[i] - 1));

        if (fsconfig(fs, FSCONFIG_SET_STRING, key, value, 0) < 0)
            return err_errno(err, errno, "create a tmpfs (%s)", o->data[i]);
    }
    if (init_selinux_set_mount_context(fs, label, err) < 0)
        return err->code;
    if (fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return err_errno(err, errno, "create a tmpfs");
    *ret_fd =
        fsmount(fs, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC | (for_devices ? 0 : MOUNT_ATTR_NODEV));
    return *ret_fd < 0 ? err_errno(err, errno, "mount a tmpfs") : 0;
}

static int prepare_mount(const struct oci_mount *m, const char *label, struct view *v, struct err *err)
{
    struct view_mount *to = &v->mounts[v->mounts_len];
    struct mount_options o;
    struct stat st;
    int r = 0;

    if (mount_kind_of(m) == MOUNT_KERNEL_FS)
        return 0;
    if (mount_options_parse(m, &o, err) < 0)
        return err->code;
    if (v->mounts_len == VIEW_MOUNTS_MAX)
        return err_set(err, -E2BIG, "more than %d mounts", VIEW_MOUNTS_MAX);
    if (o.kind == MOUNT_BIND && open_bind(m->source, &o, &to->tree_fd, err) < 0)
        return err->code;
    if (o.kind == MOUNT_TMPFS) {
        if (new_tmpfs(&o, label, false, &to->tree_fd, err) < 0)
            return err_wrap(err, "mount %s", m->destination);
        r = set_attributes(to->tree_fd, &o);
    }
    if (r < 0)
        return err_errno(err, -r, "set the options of mount %s", m->destination);
    if (fstat(to->tree_fd, &st) < 0)
        return err_errno(err, errno, "mount %s", m->destination);
    to->destination = m->destination;
    to->file = !S_ISDIR(st.st_mode);
    to->readonly = o.readonly;
    to->system = str_has_prefix(m->destination, "/dev/");
    v->mounts_len++;
    return 0;
}

/* Returns true if the root or a volume supplies some of the stores, which a private file system would hide. */
static bool bundle_has_stores(const struct oci_config *c, int root_fd)
{
    static const char *const paths[] = { WASM_STORES "/key-value", WASM_STORES "/sqlite", WASM_STORES "/blobstore" };

    for (size_t i = 0; i < c->mounts.len; i++)
        if (path_is_within(WASM_STORES, c->mounts.items[i].destination))
            return true;
    for (size_t i = 0; c->root.path && i < ARRAY_LEN(paths); i++) {
        AUTO(close) int fd = -1;

        if (path_open_beneath(root_fd, paths[i], O_PATH | O_CLOEXEC, 0, &fd, NULL) == 0)
            return true;
    }
    return false;
}

/* Many images contain Spin's store files by accident. Where they could not be written, they are hidden. */
static bool uses_spin_files_of_image(const struct oci_config *c, int root_fd)
{
    static const char *const paths[] = { WASM_STORES "/sqlite_db.db", WASM_STORES "/sqlite_key_value.db" };

    for (size_t i = 0; c->root.path && i < ARRAY_LEN(paths); i++) {
        AUTO(close) int fd = -1;
        struct stat st;

        if (path_open_beneath(root_fd, paths[i], O_PATH | O_CLOEXEC, 0, &fd, NULL) < 0 || fstat(fd, &st) < 0)
            continue;
        if (!c->root.readonly && st.st_uid == c->process.user.uid)
            return true;
        (void)fprintf(stderr, "warning: the image's %s is not used, because it is read-only or has another owner\n",
                      paths[i]);
    }
    return false;
}

/* The stores go into the image's writable layer if possible. Otherwise they get a file system in memory, which is the
 * first mount, because others may be below it. */
static int prepare_stores(const struct bundle *b, struct view *v, struct err *err)
{
    const struct oci_config *c = &b->config;
    const uid_t uid = (uid_t)c->process.user.uid;
    const gid_t gid = (gid_t)c->process.user.gid;
    const int64_t limit = c->linux_.resources.memory.limit;
    const uint64_t bytes = limit > 0 ? (uint64_t)limit / 2 : LIMIT_WASM_STORES_BYTES;
    AUTO(free) char *size = xasprintf("%llu", bytes > 64 * MIB ? bytes : 64 * MIB);
    const char *name = &WASM_STORES[1];
    int fd = v->root_fd;

    if (bundle_has_stores(c, v->root_fd) || (b->application && uses_spin_files_of_image(c, v->root_fd)))
        return 0;
    if (!c->root.path || c->root.readonly || mkdirat(fd, name, 0700) < 0) {
        if (new_tmpfs(&(struct mount_options){ .size = size, .mode = "0700" }, c->linux_.mount_label, false, &fd, err) <
            0)
            return err_wrap(err, "mount " WASM_STORES);
        v->mounts[v->mounts_len++] = (struct view_mount){ .destination = WASM_STORES, .tree_fd = fd, .system = true };
        v->private_stores = true;
        for (size_t i = 0; i < c->mounts.len; i++)
            v->private_stores &= !path_is_within(c->mounts.items[i].destination, WASM_STORES "/key-value");
        name = ".";
    }
    return fchownat(fd, name, uid, gid, AT_SYMLINK_NOFOLLOW) < 0 ? err_errno(err, errno, "chown " WASM_STORES) : 0;
}

static int new_empty_root(const char *label, bool has_devices, int *ret_fd, struct err *err)
{
    if (new_tmpfs(&(struct mount_options){ .size = TMPFS_SIZE }, label, has_devices, ret_fd, err) < 0)
        return err->code;
    if (mkdirat(*ret_fd, "tmp", 0700) < 0 || fchmodat(*ret_fd, "tmp", 01777, 0) < 0)
        return err_errno(err, errno, "create /tmp");
    return 0;
}

/* A Spin component sees only its own files, and a volume at /dev replaces the devices. */
static bool bundle_needs_devices(const struct bundle *b)
{
    for (size_t i = 0; i < b->config.mounts.len; i++) {
        const struct oci_mount *m = &b->config.mounts.items[i];

        if (str_eq(m->destination, "/dev") && mount_kind_of(m) != MOUNT_KERNEL_FS)
            return false;
    }
    return !b->application;
}

/* An empty root holds the devices itself, which saves a mount. An image's root must stay "nodev". */
static int prepare_default_devices(const struct oci_config *c, struct view *v, struct err *err)
{
    AUTO(close) int fd = -1;

    if (c->root.path) {
        if (new_tmpfs(&(struct mount_options){ .size = "64k" }, c->linux_.mount_label, true, &fd, err) < 0)
            return err_wrap(err, "mount /dev");
    } else if (mkdirat(v->root_fd, "dev", 0700) < 0 || (fd = openat(v->root_fd, "dev", O_PATH | O_CLOEXEC)) < 0) {
        return err_errno(err, errno, "create /dev");
    }
    if (default_devices_create(fd, err) < 0)
        return err->code;
    if (fchmodat(fd, ".", DEV_MODE, 0) < 0)
        return err_errno(err, errno, "chmod /dev");
    if (c->root.path)
        v->mounts[v->mounts_len++] =
            (struct view_mount){ .destination = "/dev", .tree_fd = TAKE_FD(fd), .readonly = true, .system = true };
    return 0;
}

/* Only directories can be preopened. A granted file outside of them therefore joins its component's own files. */
static int move_granted_files(struct view *v, struct arena *arena, struct err *err)
{
    const struct view_mount *end = v->mounts + v->mounts_len;

    for (struct view_mount *m = v->mounts; m < end; m++) {
        const struct view_mount *dir = v->mounts;

        if (!m->file || !path_is_below(m->destination, WASM_GRANTS))
            continue;
        while (dir < end &&
               !(path_is_below(dir->destination, WASM_GRANTS) && path_is_below(m->destination, dir->destination)))
            dir++;
        if (dir == end)
            m->destination = arena_printf(arena, WASM_FILES "%s", m->destination + strlen(WASM_GRANTS));
        if (!m->destination)
            return err_set(err, -E2BIG, "the application has too many volumes");
    }
    return 0;
}

int view_prepare(const struct bundle *b, bool has_stores, struct view *ret, struct err *err)
{
    static const struct mount_options whole = { .recursive = true, .propagation = MS_PRIVATE };
    const struct oci_root *root = &b->config.root;
    const char *label = b->config.linux_.mount_label;
    const char *small = json_map_get(&b->config.annotations, WASM_BUNDLE_MOUNT_NS);
    int r;

    *ret = (struct view){
        .root_fd = -1, .readonly = root->readonly, .shows_root = !b->application, .has_devices = bundle_needs_devices(b)
    };
    init_open_empty_mount_ns(small, &ret->namespace_fd);
    ret->stage = ret->namespace_fd >= 0 ? INIT_STAGING_DIR : b->dir;
    r = root->path ? open_bind(root->path, &whole, &ret->root_fd, err)
                   : new_empty_root(label, ret->has_devices, &ret->root_fd, err);
    if (r == 0 && ret->has_devices)
        r = prepare_default_devices(&b->config, ret, err);
    if (r == 0 && has_stores)
        r = prepare_stores(b, ret, err);
    for (size_t i = 0; r == 0 && i < b->config.mounts.len; i++)
        r = prepare_mount(&b->config.mounts.items[i], label, ret, err);
    return r < 0 ? r : move_granted_files(ret, b->arena, err);
}

int view_open_mounted(const struct view *v, const char *destination, const struct oci_user *u)
{
    size_t i = v->mounts_len;
    char path[32];
    int fd;

    while (i > 0 && !(v->mounts[i - 1].file && str_eq(v->mounts[i - 1].destination, destination)))
        i--;
    if (i == 0)
        return -1;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", v->mounts[i - 1].tree_fd);
    (void)setfsgid((gid_t)u->gid);
    (void)setfsuid((uid_t)u->uid);
    fd = open(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_CLOEXEC);
    (void)setfsuid(0);
    (void)setfsgid(0);
    return fd;
}

/* ---- in the new namespace ---- */

static int put_mount(int root_fd, const struct statx *root, const struct view_mount *m, struct err *err)
{
    AUTO(close) int place = -1;

    if (init_open_or_create(root_fd, m->destination, m->file, &place, err) < 0 ||
        init_check_mount_point(place, root, NULL, err) < 0)
        return err_wrap(err, "mount %s", m->destination);
    if (move_mount(m->tree_fd, "", place, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount %s", m->destination);
    return 0;
}

/* The volumes among an application's files come last: they are read-only, so nested ones need the mount points that
 * their first mounts have created. The files themselves are writable only until then. */
static int put_mounts(const struct view *v, const struct statx *root, struct err *err)
{
    struct mount_attr readonly = { .attr_set = MOUNT_ATTR_RDONLY };
    const struct view_mount *end = v->mounts + v->mounts_len;

    for (const struct view_mount *m = v->mounts; m < end; m++)
        if (!path_is_below(m->destination, WASM_FILES) && put_mount(v->root_fd, root, m, err) < 0)
            return err->code;
    for (const struct view_mount *m = v->mounts; m < end; m++)
        if (path_is_below(m->destination, WASM_FILES) && put_mount(v->root_fd, root, m, err) < 0)
            return err->code;
    for (const struct view_mount *m = v->mounts; m < end; m++) {
        if (str_eq(m->destination, WASM_FILES) &&
            mount_setattr(m->tree_fd, "", AT_EMPTY_PATH, &readonly, sizeof(readonly)) < 0)
            return err_errno(err, errno, "make " WASM_FILES " read-only");
        (void)close(m->tree_fd);
    }
    return 0;
}

/* A guest finds a volume by its own name, so a volume does not count for the directories above it. */
static bool is_volume(const struct view_mount *m)
{
    return !m->file && !m->system;
}

/* The default is the root, as in runwasi. But a guest whose working directory is in a volume has its data there.
 * If that is read-only, a configuration file directly in "/" shows that it expects the root. */
static bool paths_start_at_cwd(const struct view_dirs_input *in)
{
    bool in_volume = false, root_file = false;

    if (in->paths)
        return str_eq(in->paths, WASM_PATHS_CWD);
    for (size_t i = 0; i < in->mounts_len; i++) {
        const struct view_mount *m = &in->mounts[i];

        root_file |= m->file && m->readonly && !strchr(m->destination + 1, '/');
        if (!is_volume(m) || !path_is_within(in->cwd, m->destination))
            continue;
        if (!m->readonly)
            return true;
        in_volume = true;
    }
    return in_volume && !root_file;
}

/* Without these links in the root, a guest that creates "data/db" would miss the volume at CWD/data, and lose its data
 * at the next restart. A name that exists in the root keeps its meaning. */
static int link_mounts_below_cwd(const struct view *v, const struct view_dirs_input *in, struct err *err)
{
    AUTO(free) char *cwd = path_clean(in->cwd);

    if (!v->shows_root || in->paths || str_eq(cwd, "/") || paths_start_at_cwd(in))
        return 0;
    for (size_t i = 0; i < v->mounts_len; i++) {
        if (!path_is_below(v->mounts[i].destination, cwd))
            continue;
        const char *relative = v->mounts[i].destination + strlen(cwd) + 1;
        AUTO(free) char *name = xstrndup(relative, strcspn(relative, "/"));
        AUTO(free) char *target = xasprintf("%s/%s", cwd + 1, name);
        if (*name && symlinkat(target, v->root_fd, name) < 0 && errno != EEXIST && errno != EROFS)
            return err_errno(err, errno, "create the link /%s", name);
    }
    return 0;
}

static int enter_files(const struct view *v, const struct view_dirs_input *in, struct err *err)
{
    struct mount_attr readonly = { .attr_set = MOUNT_ATTR_RDONLY };
    AUTO(close) int cwd_fd = -1;
    struct statx root;

    if (init_stat_mount(v->root_fd, &root) < 0)
        return err_errno(err, errno, "stat the root");
    if (init_enter_mount_ns(v->namespace_fd, -1, v->root_fd, v->stage, err) < 0)
        return err->code;
    if (put_mounts(v, &root, err) < 0)
        return err->code;
    if (init_open_or_create(v->root_fd, in->cwd, false, &cwd_fd, err) < 0)
        return err_wrap(err, "working directory %s", in->cwd);
    if (link_mounts_below_cwd(v, in, err) < 0)
        return err->code;
    if ((v->namespace_fd >= 0 ? init_stack_root(v->root_fd, err) : init_pivot_root(v->root_fd, err)) < 0)
        return err->code;
    if (v->readonly && mount_setattr(AT_FDCWD, "/", 0, &readonly, sizeof(readonly)) < 0)
        return err_errno(err, errno, "make the root read-only");
    return 0;
}

int view_enter(struct view *v, const struct view_dirs_input *in, struct err *err)
{
    int r = enter_files(v, in, err);

    (void)close(v->root_fd);
    if (v->namespace_fd >= 0)
        (void)close(v->namespace_fd);
    return r;
}

/* ---- preopened directories ---- */

struct choice {
    const struct view_dirs_input *in;
    struct arena *arena;
    struct component_dir *items;
    size_t len;
    struct err *err;
};

static bool is_writable(const struct view_dirs_input *in, const char *path)
{
    const struct view_mount *on = NULL;

    if (in->has_devices && str_eq(path, "/dev"))
        return true;
    for (size_t i = 0; i < in->mounts_len; i++) {
        const struct view_mount *m = &in->mounts[i];

        if (path_is_within(path, m->destination) && (!on || strlen(m->destination) >= strlen(on->destination)))
            on = m;
        else if (!is_volume(m) && !m->readonly && path_is_within(m->destination, path))
            return true;
    }
    return on ? !on->readonly : !in->readonly;
}

static int dirs_add(struct choice *c, const char *path, const char *guest_path)
{
    const char *host_path = arena_printf(c->arena, "%s%s", c->in->root, path);

    for (size_t i = 0; i < c->len; i++)
        if (str_eq(c->items[i].guest_path, guest_path))
            return 0;
    if (c->len == LIMIT_WASM_DIRS || !host_path)
        return -E2BIG;
    c->items[c->len++] = (struct component_dir){ .host_path = host_path,
                                                 .guest_path = guest_path,
                                                 .writable = is_writable(c->in, path) };
    return 0;
}

static int add_entry(int dirfd, const char *name, void *user)
{
    struct choice *c = user;
    const char *path = arena_printf(c->arena, "/%s", name);
    struct stat st;

    if (fstatat(dirfd, name, &st, 0) < 0)
        return errno_is_transient(-errno) ? err_errno(c->err, errno, "stat /%s", name) : 0;
    if (!S_ISDIR(st.st_mode))
        return 0;
    return path ? dirs_add(c, path, path) : -E2BIG;
}

static int add_roots(struct choice *c, struct err *err)
{
    AUTO(free) char *root = xasprintf("%s/", c->in->root);
    AUTO(free) char *cwd = xasprintf("%s%s", c->in->root, c->in->cwd);
    struct stat st;

    if (str_eq(c->in->cwd, "/"))
        return dirs_add(c, "/", "/");
    if (stat(cwd, &st) < 0 || access(cwd, X_OK) < 0)
        return err_errno(err, errno, "working directory %s", c->in->cwd);
    if (!S_ISDIR(st.st_mode))
        return err_errno(err, ENOTDIR, "working directory %s", c->in->cwd);
    /* Zig takes the first directory as its working directory, and Go needs "/". For wasi-libc all three names are the
     * same, and the last one wins. */
    if (dirs_add(c, c->in->cwd, ".") < 0 || dirs_add(c, "/", "/") < 0)
        return -E2BIG;
    if (!paths_start_at_cwd(c->in))
        return 0;
    if (dirs_add(c, c->in->cwd, "./") < 0)
        return -E2BIG;
    c->err = err;
    return path_each(root, add_entry, c, err);
}

int view_dirs(const struct view_dirs_input *in, struct arena *arena, const struct component_dir **ret, size_t *ret_len,
              struct err *err)
{
    struct choice c = { .in = in, .arena = arena, .items = arena_alloc(arena, LIMIT_WASM_DIRS * sizeof(*c.items)) };
    struct err own = ERR_INIT;
    int r = c.items ? add_roots(&c, &own) : -E2BIG;

    if (r == 0 && in->has_devices && !is_writable(in, "/"))
        r = dirs_add(&c, "/dev", "/dev");
    for (size_t i = 0; r == 0 && i < in->mounts_len; i++)
        if (is_volume(&in->mounts[i]))
            r = dirs_add(&c, in->mounts[i].destination, in->mounts[i].destination);
    if (r < 0 && own.code == 0)
        (void)err_set(&own, r, "more than %d directories", LIMIT_WASM_DIRS);
    if (r < 0) {
        if (err)
            err_copy(err, &own);
        return r;
    }
    *ret = c.items;
    *ret_len = c.len;
    return 0;
}

int view_component_dirs(const struct view_dirs_input *in, const struct wasm_part *part, struct arena *arena,
                        const struct component_dir **ret, size_t *ret_len, struct err *err)
{
    AUTO(free) char *files = xasprintf(WASM_FILES "/%s", part->id), *grants = xasprintf(WASM_GRANTS "/%s", part->id);
    struct component_dir *dirs = arena_alloc(arena, (in->mounts_len + 1) * sizeof(*dirs));
    const struct view_mount *end = in->mounts + in->mounts_len;
    bool has_files = part->has_files;
    size_t len = 0;

    for (const struct view_mount *m = in->mounts; m < end; m++)
        has_files |= path_is_below(m->destination, files);
    if (dirs && has_files)
        dirs[len++] =
            (struct component_dir){ .host_path = arena_printf(arena, "%s%s", in->root, files), .guest_path = "/" };
    for (const struct view_mount *m = in->mounts; dirs && m < end; m++)
        if (is_volume(m) && path_is_below(m->destination, grants))
            dirs[len++] = (struct component_dir){ .host_path = arena_printf(arena, "%s%s", in->root, m->destination),
                                                  .guest_path = m->destination + strlen(grants),
                                                  .writable = is_writable(in, m->destination) };
    if (arena_failed(arena))
        return err_set(err, -E2BIG, "the application has too many directories");
    *ret = dirs;
    *ret_len = len;
    return 0;
}
