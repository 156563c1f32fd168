/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/transient.h"
#include "mount_resolve.h"

static const char *const last[] = { "/sys", "/proc", "/dev" };

/* Nodes, links and files that runtimes make in /dev, or open there. */
static const char *const of_runtime[] = {
    "/dev/console", "/dev/core",   "/dev/fd",    "/dev/full",   "/dev/null", "/dev/ptmx",    "/dev/pts",
    "/dev/random",  "/dev/stderr", "/dev/stdin", "/dev/stdout", "/dev/tty",  "/dev/urandom", "/dev/zero",
};

/* Files of /proc that are commonly replaced, so that a program sees its container's limits (lxcfs). */
static const char *const replaceable[] = {
    "/proc/cpuinfo",
    "/proc/diskstats",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/slabinfo",
    "/proc/stat",
    "/proc/swaps",
    "/proc/uptime",
    "/proc/sys/crypto/fips_enabled",
    "/proc/sys/kernel/ns_last_pid",
};

bool mount_is_of_runtime(const char *path)
{
    for (size_t i = 0; i < ARRAY_LEN(of_runtime); i++)
        if (path_is_within(path, of_runtime[i]))
            return true;
    return false;
}

size_t mount_rank(const char *path)
{
    for (size_t i = 0; i < ARRAY_LEN(last); i++)
        if (path_is_within(path, last[i]))
            return i + 1;
    return 0;
}

static size_t mount_depth(const char *path)
{
    size_t n = 0;

    for (const char *p = path; *p; p++)
        n += *p == '/' && p[1];
    return n;
}

bool mount_comes_after(const char *a, const char *b)
{
    size_t rank_a = mount_rank(a), rank_b = mount_rank(b);

    return rank_a != rank_b ? rank_a > rank_b : mount_depth(a) > mount_depth(b);
}

struct ordered_line {
    size_t rank, depth, position;
    struct mount_line line;
    const struct rt_mount *own;
};

static int compare_lines(const void *a, const void *b)
{
    const struct ordered_line *x = a;
    const struct ordered_line *y = b;

    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    if (x->depth != y->depth)
        return x->depth < y->depth ? -1 : 1;
    return x->position < y->position ? -1 : 1;
}

/* The order is that of mount_comes_after(), and equal lines keep theirs. */
static void sort_lines(struct mount_plan *p)
{
    AUTO(free) struct ordered_line *ordered = xcalloc(p->len, sizeof(*ordered));

    for (size_t i = 0; i < p->len; i++) {
        const char *path = p->lines[i].destination;

        ordered[i] = (struct ordered_line){ mount_rank(path), mount_depth(path), i, p->lines[i], p->own[i] };
    }
    qsort(ordered, p->len, sizeof(*ordered), compare_lines);
    for (size_t i = 0; i < p->len; i++) {
        p->lines[i] = ordered[i].line;
        p->own[i] = ordered[i].own;
    }
}

/* ---- refusals ---- */

static int refuse_mount(const char *path, const char *why, struct err *err)
{
    return err_set_reason(err, -EINVAL, "CreateContainerConfigError", "mountPath %s: %s", path, why);
}

/* Whether the mount gives the container the node's directory dir at the same path. */
static bool is_nodes_own(const struct rt_mount *m, const char *path, const char *dir)
{
    AUTO(free) char *source = str_eq(path, dir) ? path_clean(m->host_path) : NULL;

    return str_eq(source, dir);
}

/* The refusals of every runtime, which are also runc's. path is the mount's clean path. */
static int mount_check(const struct rt_mount *m, const char *path, bool privileged, struct err *err)
{
    bool in_proc = path_is_within(path, "/proc") && !is_nodes_own(m, path, "/proc");

    for (size_t i = 0; i < ARRAY_LEN(replaceable); i++)
        in_proc = in_proc && !str_eq(path, replaceable[i]);
    if (str_eq(path, "/"))
        return refuse_mount(path, "a volume cannot replace the container's root", err);
    if (in_proc && !privileged)
        return refuse_mount(path, "only a privileged container can mount a volume at this path in /proc", err);
    return 0;
}

/* crun opens and chowns files in /dev as root and by path, so the pod must not control them. The path is resolved. */
static int check_for_other_runtime(const struct rt_mount *m, struct err *err)
{
    static const char *const never_opened[] = { "/dev/full", "/dev/random", "/dev/tty", "/dev/urandom", "/dev/zero" };
    const char *path = m->container_path;
    bool opened = mount_is_of_runtime(path) || (str_eq(path, "/dev") && !is_nodes_own(m, path, "/dev"));

    for (size_t i = 0; i < ARRAY_LEN(never_opened); i++)
        opened = opened && !str_eq(path, never_opened[i]);
    return opened ? refuse_mount(
                        path, "with a runtime other than oarsman-run, only a privileged container can replace it", err)
                  : 0;
}

/* ---- the plan ---- */

/* A volume replaces the common mount at its path, and hides the kernel file systems below it. It replaces all common
 * mounts below it if they would propagate to the node. */
static bool is_replaced(const struct mount_line *common, const struct rt_container_config *config, char *const *paths)
{
    for (size_t i = 0; i < config->mounts_len; i++) {
        const bool propagates = config->mounts[i].propagation == RT_PROPAGATION_BIDIRECTIONAL;

        if (str_eq(common->destination, paths[i]) ||
            (path_is_below(common->destination, paths[i]) && (propagates || !str_eq(common->type, "bind"))))
            return true;
    }
    return false;
}

static const char *flag_option(const struct rt_mount *m, unsigned flag, const char *denied, const char *allowed)
{
    return m->denied & flag ? denied : m->allowed & flag ? allowed : "";
}

const char *mount_propagation_option(enum rt_mount_propagation propagation)
{
    static const char *const options[] = {
        [RT_PROPAGATION_PRIVATE] = "rprivate",
        [RT_PROPAGATION_HOST_TO_CONTAINER] = "rslave",
        [RT_PROPAGATION_BIDIRECTIONAL] = "rshared",
    };

    return options[propagation];
}

int mount_plan(const struct mount_line *common, size_t common_len, const struct rt_container_config *config,
               struct mount_plan *ret, struct err *err)
{
    AUTO(mount_plan_done) struct mount_plan p = { .paths = strv_new(), .options = strv_new() };
    char *const *paths;

    for (size_t i = 0; i < config->mounts_len; i++) {
        AUTO(free) char *path = path_clean(config->mounts[i].container_path);
        strv_push(&p.paths, path);
    }
    paths = p.paths;
    p.lines = xcalloc(common_len + config->mounts_len + 1, sizeof(*p.lines));
    p.own = xcalloc(common_len + config->mounts_len + 1, sizeof(const struct rt_mount *));
    for (size_t i = 0; i < common_len; i++)
        if (common[i].source && !is_replaced(&common[i], config, paths))
            p.lines[p.len++] = common[i];
    for (size_t i = 0; i < config->mounts_len; i++) {
        const struct rt_mount *m = &config->mounts[i];

        if (mount_check(m, paths[i], config->security.privileged, err) < 0)
            return err->code;
        /* runc takes "rw" as a request to clear the flag, which fails for a locked mount in a user namespace. */
        const char *writable = m->mapped ? "" : ",rw";

        strv_pushf(&p.options, "rbind,%s%s%s%s%s", mount_propagation_option(m->propagation),
                   !m->readonly            ? writable
                   : m->recursive_readonly ? ",rro"
                                           : ",ro",
                   flag_option(m, RT_MOUNT_NOEXEC, ",noexec", ",exec"),
                   flag_option(m, RT_MOUNT_NOSUID, ",nosuid", ",suid"),
                   flag_option(m, RT_MOUNT_NODEV, ",nodev", ",dev"));
        p.own[p.len] = m;
        p.lines[p.len++] = (struct mount_line){ paths[i], "bind", m->host_path, p.options[i] };
    }
    sort_lines(&p);
    *ret = TAKE(p, (struct mount_plan){ .len = 0 });
    return 0;
}

void mount_plan_done(struct mount_plan *p)
{
    free(p->lines);
    free(p->own);
    strv_free(p->paths);
    strv_free(p->options);
    *p = (struct mount_plan){ .len = 0 };
}

/* ---- before a runtime is given them ---- */

/*
 * oarsman-run opens every mount point by descriptor inside the root, and checks it. Other runtimes mount where a link
 * leads, and a link of the image or of a volume may lead to "/": the volume would then be the container's root, with a
 * /dev that the pod controls. So they get paths without links.
 *
 * The image does not change after that check. A volume may be changed meanwhile by others that use it, so volumes in
 * volumes are attached to each other here, by descriptors, in a directory of the bundle. The runtime gets the outermost
 * as one tree.
 *
 * In a user namespace of the pod's own a runtime works with its rights alone, and no link helps anybody. There each
 * volume hangs by itself: crun before 1.9 gives such a pod no tree, but the folder at its top.
 */

#define VOLUMES "volumes"

struct own_mount {
    size_t number;
    const char *place; /* in the container */
    struct rt_mount mount;
    struct own_mount *outer; /* NULL: it lies in the image, or is a file outside /dev, /proc and /sys */
    int tree_fd;             /* hung into another, or others into it; -1: the runtime mounts it */
};

struct own_mounts {
    struct own_mount *items; /* outer before inner */
    size_t len;
};

static void own_mounts_done(struct own_mounts *m)
{
    for (size_t i = 0; i < m->len; i++)
        if (m->items[i].tree_fd >= 0)
            (void)close(m->items[i].tree_fd);
    free(m->items);
}
DEFINE_CLEANUP_DONE(struct own_mounts, own_mounts_done)

static bool is_folder(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static void find_own_mounts(const struct mount_plan *plan, struct own_mounts *ret)
{
    AUTO(path_tree_done) struct path_tree earlier = { .nodes = MAP_INIT };

    ret->items = xcalloc(plan->len + 1, sizeof(*ret->items));
    for (; ret->len < plan->len; ret->len++) {
        struct own_mount *m = &ret->items[ret->len];

        *m = (struct own_mount){ .number = ret->len, .place = plan->lines[ret->len].destination, .tree_fd = -1 };
        m->mount = *plan->own[ret->len];

        struct path_node *node = path_tree_add(&earlier, m->place);
        const struct path_node *above = path_node_above(node);

        node->value = m;
        if (above && (is_folder(m->mount.host_path) || mount_rank(m->place)))
            m->outer = (struct own_mount *)(uintptr_t)above->value;
    }
}

static uint64_t mount_attributes(unsigned flags)
{
    return (flags & RT_MOUNT_NOEXEC ? MOUNT_ATTR_NOEXEC : 0) | (flags & RT_MOUNT_NOSUID ? MOUNT_ATTR_NOSUID : 0) |
           (flags & RT_MOUNT_NODEV ? MOUNT_ATTR_NODEV : 0);
}

/* Before it hangs: other mount namespaces get their copy as it is then. */
static int set_access(const struct own_mount *m)
{
    bool follows = m->mount.propagation == RT_PROPAGATION_HOST_TO_CONTAINER;
    struct mount_attr propagation = { .propagation = follows ? MS_SLAVE : MS_PRIVATE };
    struct mount_attr allowed = { .attr_clr = mount_attributes(m->mount.allowed) };
    struct mount_attr access = { .attr_set = mount_attributes(m->mount.denied) |
                                             (m->mount.readonly ? MOUNT_ATTR_RDONLY : 0) };
    unsigned deep = m->mount.recursive_readonly ? AT_RECURSIVE : 0;

    if (mount_setattr(m->tree_fd, "", AT_EMPTY_PATH | AT_RECURSIVE, &propagation, sizeof(propagation)) < 0)
        return -1;
    /* On a node in a user namespace the flags may be locked. */
    if (allowed.attr_clr && mount_setattr(m->tree_fd, "", AT_EMPTY_PATH, &allowed, sizeof(allowed)) < 0 &&
        errno != EPERM)
        return -1;
    return mount_setattr(m->tree_fd, "", AT_EMPTY_PATH | deep, &access, sizeof(access));
}

/* Files on the disk stay whose they are: container's root, for the node's. What is mounted below may not know how. */
static int give_to_users(const struct own_mount *m, int users_fd, struct err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)users_fd };

    if (m->tree_fd < 0 || users_fd < 0 || m->mount.mapped ||
        mount_setattr(m->tree_fd, "", AT_EMPTY_PATH | AT_RECURSIVE, &attr, sizeof(attr)) == 0 ||
        mount_setattr(m->tree_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) == 0)
        return 0;
    err_errno(err, errno, "failed to set MOUNT_ATTR_IDMAP on %s", m->mount.host_path);
    return err->code != -EINVAL
               ? err->code
               : err_set(err, -EINVAL, "%s (maybe the filesystem used doesn't support idmap mounts on this kernel?)",
                         err->msg);
}

static int hang(struct own_mount *m, int place_fd, int users_fd, struct err *err)
{
    m->tree_fd = open_tree(AT_FDCWD, m->mount.host_path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
    if (give_to_users(m, users_fd, err) < 0)
        return err->code;
    effect("hang volume");
    if (m->tree_fd < 0 || set_access(m) < 0 ||
        move_mount(m->tree_fd, "", place_fd, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount %s", m->place);
    return 0;
}

/* The outermost goes to a place of its own, a folder or a file, from where the runtime mounts it. */
static int hang_outermost(const char *dir, struct own_mount *m, int users_fd, struct arena *arena, struct err *err)
{
    AUTO(free) char *parent = xasprintf("%s/" VOLUMES, dir);
    const char *path = arena_printf(arena, "%s/%zu", parent, m->number);
    bool folder = is_folder(m->mount.host_path);

    if (!path)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (path_mkdirs(folder ? path : parent, 0700, err) < 0)
        return err->code;
    AUTO(close) int fd = open(path, folder ? O_PATH | O_CLOEXEC : O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno(err, errno, "create %s", path);
    if (hang(m, fd, users_fd, err) < 0)
        return err->code;
    m->mount.host_path = path;
    m->mount.recursive_readonly = false; /* is done: what is hung into it may be writable */
    return 0;
}

/* Opens path below tree_fd and creates what is missing. It follows no link: the path had none when it was resolved. */
static int open_nested_mount_point(int tree_fd, const char *path, bool directory, int *ret_fd)
{
    AUTO(strv_free) char **names = strv_split(path + 1, '/');
    AUTO(close) int fd = -1;
    struct stat st;

    for (char **name = names; *name; name++) {
        const int parent_fd = fd >= 0 ? fd : tree_fd;
        const int r = directory || name[1] ? mkdirat(parent_fd, *name, 0755)
                                           : mknodat(parent_fd, *name, S_IFREG | 0644, 0);
        const int create_error = r < 0 ? errno : 0;
        const int next = openat(parent_fd, *name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

        if (next < 0)
            return errno == ENOENT && create_error ? -create_error : -errno;
        cleanup_close(&fd);
        fd = next;
        if (fstat(fd, &st) < 0)
            return -errno;
        if (S_ISLNK(st.st_mode))
            return -ELOOP;
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

/* The mount point is created through the outer mount, so a read-only volume stays unchanged. */
static int hang_inside(const char *dir, struct own_mount *m, struct arena *arena, struct err *err)
{
    struct own_mount *outer = m->outer;
    AUTO(close) int fd = -1;

    if (outer->tree_fd < 0 && hang_outermost(dir, outer, -1, arena, err) < 0)
        return err->code;
    const int r =
        open_nested_mount_point(outer->tree_fd, m->place + strlen(outer->place), is_folder(m->mount.host_path), &fd);
    return r < 0
               ? err_errno(err, -r, "mountPath %s: create the mount point in the volume at %s", m->place, outer->place)
               : hang(m, fd, -1, err);
}

static int mount_prepare_one(const char *dir, struct own_mount *m, int users_fd, struct arena *arena, struct err *err)
{
    if (users_fd < 0)
        return m->outer ? hang_inside(dir, m, arena, err) : 0;
    if (m->mount.propagation == RT_PROPAGATION_BIDIRECTIONAL)
        return refuse_mount(m->place, "mounts cannot propagate to the node from a pod's user namespace", err);
    m->outer = NULL;
    if (hang_outermost(dir, m, users_fd, arena, err) < 0)
        return err->code;
    /* It has them: who has no rights outside may not even say them again, unless with all that the mount has beside. */
    m->mount.readonly = false;
    m->mount.denied = m->mount.allowed = 0;
    m->mount.mapped = true;
    return 0;
}

/* Replaces the mounts of *config with those that remain for the runtime. */
static int assemble_mounts(const struct mount_context *context, struct arena *arena, struct rt_container_config *config,
                           struct err *err)
{
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };
    AUTO(own_mounts_done) struct own_mounts own = { .len = 0 };
    struct rt_mount *mounts = arena_alloc(arena, config->mounts_len * sizeof(*mounts));
    const struct rt_ids *users = context->users;
    AUTO(close) int users_fd = -1;
    int r = 0;

    if (!mounts)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (mount_plan(NULL, 0, config, &plan, err) < 0 ||
        (users->len && proc_user_ns(users->first, users->len, &users_fd, err) < 0))
        return err->code;
    find_own_mounts(&plan, &own);
    for (size_t i = 0; r == 0 && i < own.len; i++)
        r = mount_prepare_one(context->dir, &own.items[i], users_fd, arena, err);
    config->mounts = mounts;
    config->mounts_len = 0;
    for (size_t i = 0; i < own.len; i++)
        if (!own.items[i].outer)
            mounts[config->mounts_len++] = own.items[i].mount;
    return r;
}

/*
 * Rewrites the mounts of *config, whose plan this is, to paths without symbolic links. oarsman-run follows and checks
 * links by itself. For it, a path changes only if it leads into /sys, /proc or /dev, which would cover the volume.
 */
static int resolve_mount_paths(const struct mount_context *context, const struct mount_plan *plan, struct arena *arena,
                               struct rt_container_config *config, struct err *err)
{
    AUTO(path_tree_done) struct path_tree earlier = { .nodes = MAP_INIT };
    struct rt_mount *mounts = arena_alloc(arena, plan->len * sizeof(*mounts));

    for (size_t i = 0; mounts && i < plan->len; i++) {
        const char *path = plan->lines[i].destination;
        AUTO(free) char *resolved = mount_resolve_path(context->root_fd, &earlier, path);

        if (!resolved)
            return refuse_mount(path, "too many levels of symbolic links", err);
        if (str_eq(resolved, "/"))
            return refuse_mount(path, "a symbolic link leads to /, and a volume cannot replace the container's root",
                                err);
        mounts[i] = *plan->own[i];
        mounts[i].container_path = arena_strdup(arena, resolved);
        path_tree_add(&earlier, resolved)->value = &mounts[i];
        if (!mounts[i].container_path)
            mounts = NULL;
    }
    for (size_t i = 0; mounts && context->oarsman_run && i < plan->len; i++)
        if (mount_rank(mounts[i].container_path) <= mount_rank(plan->lines[i].destination))
            mounts[i].container_path = plan->own[i]->container_path;
    config->mounts = mounts;
    return mounts ? 0 : err_set(err, -E2BIG, "the container's configuration is too large");
}

/* As the kubelet does for ConfigMaps, Secrets and the like. A transient error is returned, because the runtime's error
 * would count as a failed start. After any other, the runtime reports the missing mount point. */
static int create_managed_mount_points(const struct rt_container_config *config, char *const *paths, struct err *err)
{
    AUTO(path_tree_done) struct path_tree managed = { .nodes = MAP_INIT };

    for (size_t i = 0; i < config->mounts_len; i++)
        if (config->mounts[i].managed)
            path_tree_add(&managed, paths[i])->value = &config->mounts[i];
    for (size_t i = 0; i < config->mounts_len; i++) {
        const struct path_node *above = path_node_above(path_tree_add(&managed, paths[i]));

        if (!above || !is_folder(config->mounts[i].host_path))
            continue;
        const struct rt_mount *outer = above->value;
        const char *relative = paths[i] + strlen(paths[outer - config->mounts]);
        AUTO(close) int fd = open(outer->host_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        const int r = fd < 0 ? -errno : path_mkdirs_beneath(fd, relative, 0755, NULL, NULL);

        if (errno_is_transient(r))
            return err_errno(err, -r, "create the mount point %s", paths[i]);
    }
    return 0;
}

/* Mounts in a volume reach the node only if its source is on a shared mount. */
static int check_shared(const struct rt_mount *m, struct err *err)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };
    struct statx st;

    if (statx(AT_FDCWD, m->host_path, AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) < 0)
        return err_errno(err, errno, "mountPath %s: %s", m->container_path, m->host_path);
    if (mount_table_read(&table, err) < 0)
        return err->code;
    const struct mount_entry *source = mount_table_find(&table, st.stx_mnt_id);
    if (source && !source->shared)
        return err_set(err, -EINVAL, "path \"%s\" is mounted on \"%s\" but it is not a shared mount", m->host_path,
                       source->point);
    return 0;
}

/* The pod can put links into its /dev/shm, so a volume below it is treated as a volume in a volume. */
static int add_shm_if_outer(const char *shm_dir, struct arena *arena, struct rt_container_config *config,
                            struct err *err)
{
    const struct rt_mount shm = { .container_path = "/dev/shm",
                                  .host_path = shm_dir,
                                  .denied = RT_MOUNT_NOSUID | RT_MOUNT_NODEV,
                                  .allowed = RT_MOUNT_NOEXEC };
    bool is_outer = false;

    for (size_t i = 0; i < config->mounts_len; i++) {
        if (str_eq(config->mounts[i].container_path, shm.container_path))
            return 0;
        is_outer = is_outer || path_is_below(config->mounts[i].container_path, shm.container_path);
    }
    if (!is_outer || !shm_dir)
        return 0;
    config->mounts = array_join(arena, config->mounts, config->mounts_len, &shm, 1, sizeof(shm));
    config->mounts_len++;
    return config->mounts ? 0 : err_set(err, -E2BIG, "the container's configuration is too large");
}

int mount_prepare(const struct mount_context *context, const struct rt_container_config *config, struct arena *arena,
                  struct rt_container_config *ret, struct err *err)
{
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };

    *ret = *config;
    if (config->mounts_len == 0)
        return 0;
    if (mount_plan(NULL, 0, config, &plan, err) < 0)
        return err->code;
    for (size_t i = 0; i < config->mounts_len && !context->users->len; i++)
        if (config->mounts[i].propagation == RT_PROPAGATION_BIDIRECTIONAL && check_shared(&config->mounts[i], err) < 0)
            return err->code;
    if (create_managed_mount_points(config, plan.paths, err) < 0)
        return err->code;
    if (resolve_mount_paths(context, &plan, arena, ret, err) < 0)
        return err->code;
    const bool needs_guard = !context->oarsman_run && !config->security.privileged;
    for (size_t i = 0; needs_guard && i < ret->mounts_len; i++)
        if (check_for_other_runtime(&ret->mounts[i], err) < 0)
            return err->code;
    if (needs_guard && !context->users->len && add_shm_if_outer(context->shm_dir, arena, ret, err) < 0)
        return err->code;
    return needs_guard || context->users->len ? assemble_mounts(context, arena, ret, err) : 0;
}

int mount_check_added(const struct mount_context *context, bool privileged, struct rt_mount *m, struct arena *arena,
                      struct err *err)
{
    struct rt_container_config config = { .mounts = m, .mounts_len = 1, .security.privileged = privileged };
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };

    if (mount_plan(NULL, 0, &config, &plan, err) < 0 ||
        (m->propagation == RT_PROPAGATION_BIDIRECTIONAL && check_shared(m, err) < 0) ||
        resolve_mount_paths(context, &plan, arena, &config, err) < 0)
        return err->code;
    m->container_path = config.mounts[0].container_path;
    return context->oarsman_run || privileged ? 0 : check_for_other_runtime(m, err);
}

int mount_create_tmpfs(const char *dir, size_t number, const char *options, struct arena *arena, const char **ret_path,
                       struct err *err)
{
    const char *path = arena_printf(arena, "%s/" VOLUMES "/tmpfs-%zu", dir, number);

    if (!path)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (path_mkdirs(path, 0700, err) < 0)
        return err->code;
    effect("mount tmpfs");
    if (mount("tmpfs", path, "tmpfs", 0, options) < 0)
        return err_errno(err, errno, "mount a tmpfs with the options \"%s\"", options);
    *ret_path = path;
    return 0;
}

static int release_one(int dir_fd, const char *name, void *user)
{
    AUTO(free) char *path = xasprintf("%s/%s", (const char *)user, name);

    (void)dir_fd;
    (void)umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW); /* one that stays keeps its folder from being removed */
    return 0;
}

bool mount_has_volumes(const char *dir)
{
    AUTO(free) char *volumes = xasprintf("%s/" VOLUMES, dir);

    return path_presence(volumes, NULL) != PATH_ABSENT;
}

int mount_release(const char *dir, struct err *err)
{
    AUTO(free) char *volumes = xasprintf("%s/" VOLUMES, dir);

    effect("let volumes go");
    return path_each(volumes, release_one, volumes, err);
}
