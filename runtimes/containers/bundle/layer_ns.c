/* SPDX-License-Identifier: Apache-2.0 */
#include "layer_ns.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "bundle/precreate.h"

#define REMOVE_TRIES 3 /* Any remaining mount is released with the namespace. */

/* The descriptors do not change while a slot exists, so the owner of a slot reads them without the lock. */
static struct {
    pthread_mutex_t lock;
    size_t slots;
    unsigned long long serial;
    int ns_fd, root_fd;
} ns = { .lock = PTHREAD_MUTEX_INITIALIZER, .ns_fd = -1, .root_fd = -1 };

/* ---- calls in the namespace ---- */

struct ns_call {
    int (*fn)(struct ns_call *call);
    const struct layer_slot *slot;
    const struct layer_stage *stage;
    const int *fds;
    int result_fd;
    const char *step; /* It names the step that is running, for an error message. */
};

static int call_in_child(void *arg)
{
    struct ns_call *call = arg;

    return setns(ns.ns_fd, CLONE_NEWNS) < 0 ? -errno : call->fn(call);
}

static int ns_call(struct ns_call *call, struct err *err)
{
    int result = 0;

    call->result_fd = -1;
    call->step = "enter the mount namespace of the image layers";
    const int rc = proc_call(call_in_child, call, &result, err);
    return rc == 0 && result < 0 ? err_errno(err, -result, "%s", call->step) : rc;
}

/* ---- slots ---- */

static int open_root_in_child(struct ns_call *call)
{
    call->result_fd = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return call->result_fd < 0 ? -errno : 0;
}

static int ns_create(struct err *err)
{
    struct ns_call call = { .fn = open_root_in_child };
    int rc = bundle_empty_mount_ns_new(&ns.ns_fd, err);

    if (rc < 0)
        return rc;
    rc = ns_call(&call, err);
    if (rc < 0)
        (void)close(TAKE_FD(ns.ns_fd));
    ns.root_fd = call.result_fd;
    return rc;
}

/* Removing a mount point from outside its namespace also detaches all mounts on and below it. */
void layer_ns_detach(const struct layer_slot *slot)
{
    for (int i = 0; i < REMOVE_TRIES; i++)
        if (unlinkat(ns.root_fd, slot->name, AT_REMOVEDIR) == 0 || errno == ENOENT)
            break;
    (void)pthread_mutex_lock(&ns.lock);
    ns.slots--;
    if (ns.slots == 0) {
        (void)close(TAKE_FD(ns.root_fd));
        (void)close(TAKE_FD(ns.ns_fd));
    }
    (void)pthread_mutex_unlock(&ns.lock);
}

static int slot_create(struct layer_slot *ret, struct err *err)
{
    (void)pthread_mutex_lock(&ns.lock);
    int rc = ns.slots ? 0 : ns_create(err);
    if (rc == 0)
        ns.slots++;
    (void)snprintf(ret->name, sizeof(ret->name), "%llu", ++ns.serial);
    (void)pthread_mutex_unlock(&ns.lock);
    if (rc == 0) {
        if (mkdirat(ns.root_fd, ret->name, 0700) < 0) {
            rc = err_errno(err, errno, "create a mount point for an image layer");
            layer_ns_detach(ret);
        }
    }
    return rc;
}

static int attach_slot_in_child(struct ns_call *call)
{
    call->step = "attach the mount";
    return move_mount(call->fds[0], "", ns.root_fd, call->slot->name, MOVE_MOUNT_F_EMPTY_PATH) < 0 ? -errno : 0;
}

int layer_ns_attach(int mount_fd, struct layer_slot *ret, struct err *err)
{
    struct ns_call call = { .fn = attach_slot_in_child, .slot = ret, .fds = &mount_fd };
    int rc = slot_create(ret, err);

    if (rc < 0)
        return rc;
    rc = ns_call(&call, err);
    if (rc < 0)
        layer_ns_detach(ret);
    return rc;
}

int layer_ns_open(const struct layer_slot *slot, int flags, int *ret_fd, struct err *err)
{
    *ret_fd = openat(ns.root_fd, slot->name, flags | O_DIRECTORY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "open the mount") : 0;
}

static int clone_slot(const struct layer_slot *slot)
{
    return open_tree(ns.root_fd, slot->name, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
}

static int clone_in_child(struct ns_call *call)
{
    call->step = "clone the mount";
    call->result_fd = clone_slot(call->slot);
    return call->result_fd < 0 ? -errno : 0;
}

int layer_ns_clone(const struct layer_slot *slot, int *ret_fd, struct err *err)
{
    struct ns_call call = { .fn = clone_in_child, .slot = slot };
    const int rc = ns_call(&call, err);

    *ret_fd = call.result_fd;
    return rc;
}

/* ---- stages ---- */

static int mkdir_prefix(char *path, char *slash)
{
    *slash = '\0';
    const int rc = mkdir(path, 0700) < 0 && errno != EEXIST ? -errno : 0;
    *slash = '/';
    return rc;
}

/* Layers share all but their last directory, so that one is tried first. */
static int create_parents(char *path)
{
    char *last = strrchr(path, '/');
    int rc = last && last != path ? mkdir_prefix(path, last) : 0;

    if (rc != -ENOENT)
        return rc;
    rc = 0;
    for (char *slash = strchr(path + 1, '/'); rc == 0 && slash; slash = strchr(slash + 1, '/'))
        rc = mkdir_prefix(path, slash);
    return rc;
}

/* An overlay shows the paths that it was given in the mount table, and the garbage collector looks for them there. */
static int link_path(const char *path, const char *target)
{
    char name[LIMIT_PATH_BYTES];
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    if (len >= sizeof(name))
        return -ENAMETOOLONG;
    memcpy(name, path, len);
    name[len] = '\0';
    const int rc = create_parents(name);
    if (rc < 0)
        return rc;
    return symlink(target, name) < 0 && errno != EEXIST ? -errno : 0;
}

/* node_fd is a clone of a directory of the node, or -1 if the directory is in a slot. */
static int stage_add(const struct layer_stage *stage, size_t index, int node_fd)
{
    const struct layer_stage_dir *dir = &stage->dirs[index];
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)stage->users_fd };
    AUTO(close) int slot_fd = dir->slot ? clone_slot(dir->slot) : -1;
    const int fd = dir->slot ? slot_fd : node_fd;
    char name[32];

    (void)snprintf(name, sizeof(name), LAYER_STAGE_DIR, index);
    if (fd < 0)
        return -errno;
    if (dir->mapped) {
        if (mount_setattr(fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
            return -errno;
    }
    if (mkdir(name, 0700) < 0)
        return -errno;
    if (move_mount(fd, "", AT_FDCWD, name, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return -errno;
    return link_path(dir->path, name);
}

static int stage_in_child(struct ns_call *call)
{
    const struct layer_stage *stage = call->stage;
    int rc = 0;

    call->step = "create a temporary root directory";
    if (mount("tmpfs", call->slot->name, "tmpfs", 0, "mode=0700") < 0)
        return -errno;
    if (chdir(call->slot->name) < 0)
        return -errno;
    if (chroot(".") < 0)
        return -errno;
    if (mkdir(LAYER_STAGE_TARGET, 0700) < 0)
        return -errno;
    for (size_t i = 0; rc == 0 && i < stage->dirs_len; i++) {
        call->step = stage->dirs[i].path;
        rc = stage_add(stage, i, call->fds[i]);
    }
    if (rc < 0)
        return rc;
    call->step = "overlayfs";
    rc = stage->mount(stage->arg);
    if (rc < 0)
        return rc;
    call->result_fd = open_tree(AT_FDCWD, LAYER_STAGE_TARGET, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    return call->result_fd < 0 ? -errno : 0;
}

int layer_stage_mount(const struct layer_stage *stage, int *ret_fd, struct err *err)
{
    AUTO(free) int *fds = xcalloc(stage->dirs_len + 1, sizeof(*fds));
    struct layer_slot slot;
    struct ns_call call = { .fn = stage_in_child, .slot = &slot, .stage = stage, .fds = fds, .result_fd = -1 };
    size_t len = 0;
    int rc = slot_create(&slot, err);

    if (rc < 0)
        return rc;
    for (; rc == 0 && len < stage->dirs_len; len++) {
        const struct layer_stage_dir *dir = &stage->dirs[len];

        fds[len] = dir->slot ? -1 : open_tree(AT_FDCWD, dir->path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        if (!dir->slot && fds[len] < 0)
            rc = err_errno(err, errno, "%s", dir->path);
    }
    if (rc == 0)
        rc = ns_call(&call, err);
    for (size_t i = len; i > 0; i--)
        if (fds[i - 1] >= 0)
            (void)close(fds[i - 1]);
    layer_ns_detach(&slot);
    *ret_fd = call.result_fd;
    return rc;
}
