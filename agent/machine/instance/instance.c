/* SPDX-License-Identifier: Apache-2.0 */
#include "instance/instance.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "sandbox/run_dir.h"

#define SHARED_ROOT_FILE "root-is-shared" /* in the run directory */

enum { LOCK_TRIES = 100 };

struct instance {
    const struct config *config;
    struct write_retry registration;
    int registration_fd, run_dir_fd; /* Both hold a lock. */
    bool owns_root_mount;            /* The root directory is a shared mount that this instance must remove. */
};

/* ---- opening and closing ---- */

static int write_registration(struct write_retry *retry, struct err *err)
{
    struct instance *instance = container_of(retry, struct instance, registration);

    return instance_register(INSTANCE_REGISTRY, instance->config, &instance->registration_fd, err);
}

/* The lock on the registration keeps other processes away, but a full disk may not have allowed creating that file.
 * A child between fork and exec holds its parent's lock for a moment longer than the parent lives. */
static int lock_run_dir(struct instance *instance, struct err *err)
{
    static const struct timespec pause = { .tv_nsec = 10 * 1000 * 1000L };
    int r = file_hold(instance->config->run_dir, true, &instance->run_dir_fd);

    for (int i = 0; i < LOCK_TRIES && r == -EBUSY; i++) {
        (void)nanosleep(&pause, NULL);
        r = file_hold(instance->config->run_dir, true, &instance->run_dir_fd);
    }
    if (r == -EBUSY)
        return err_set(err, r, "--run-dir %s: another process runs pods there", instance->config->run_dir);
    return r < 0 ? err_errno(err, -r, "lock %s", instance->config->run_dir) : 0;
}

static int open_run_dir(struct instance *instance, struct err *err)
{
    if (rt_run_dir_prepare(instance->config->run_dir, err) < 0)
        return err->code;
    AUTO(free) char *first_file = xasprintf("%s/" INSTANCE_CGROUPS_DIR, instance->config->run_dir);
    if (path_presence(first_file, NULL) == PATH_ABSENT) {
        if (rt_run_dir_cover_if_full(instance->config->run_dir, err) < 0)
            return err->code;
    }
    return lock_run_dir(instance, err);
}

int instance_open(struct loop *loop, const struct config *config, struct instance **ret, struct err *err)
{
    AUTO(instance_close) struct instance *instance = NEW(struct instance);

    *instance = (struct instance){ .config = config, .registration_fd = -1, .run_dir_fd = -1 };
    if (write_retry_start(&instance->registration, loop, "registration in " INSTANCE_REGISTRY, write_registration,
                          err) < 0)
        return err->code;
    if (open_run_dir(instance, err) < 0) {
        if (err->code != -EBUSY && !instance_has_pods(config))
            instance_unregister(INSTANCE_REGISTRY, config->run_dir);
        return err->code;
    }
    *ret = TAKE_PTR(instance);
    return 0;
}

struct instance *instance_close(struct instance *instance)
{
    if (!instance)
        return NULL;
    write_retry_stop(&instance->registration);
    cleanup_close(&instance->registration_fd);
    cleanup_close(&instance->run_dir_fd);
    free(instance);
    return NULL;
}

/* ---- the root directory ---- */

int instance_remove_stale_root(const struct instance *instance, struct err *err)
{
    const struct config *config = instance->config;

    if (!config->guest || instance_has_pods(config))
        return 0;
    rt_run_dir_unshare(config->root_dir);
    return path_remove_tree(config->root_dir, err);
}

int instance_record_shared_root(const struct instance *instance, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" SHARED_ROOT_FILE, instance->config->run_dir);

    if (!instance->owns_root_mount || path_presence(path, NULL) == PATH_PRESENT)
        return 0;
    return file_write_atomic(AT_FDCWD, path, "", 0, 0600, 0, err);
}

/* The mount is recorded before it is created, so that it can be removed after a kill. A guest always owns its root. */
int instance_share_root(struct instance *instance, struct err *err)
{
    const struct config *config = instance->config;
    AUTO(free) char *path = xasprintf("%s/" SHARED_ROOT_FILE, config->run_dir);
    const int presence = path_presence(path, err);
    const int shared = presence < 0 ? presence : rt_run_dir_check_shared(config->root_dir, err);
    bool created;

    if (shared < 0)
        return shared;
    instance->owns_root_mount = presence == PATH_PRESENT || !shared || config->guest;
    if (instance_record_shared_root(instance, err) < 0 && !state_file_disk_refuses(err->code))
        return err->code;
    err_clear(err);
    return shared ? 0 : rt_run_dir_share(config->root_dir, &created, err);
}

/* ---- removal ---- */

static int remove_root(const struct config *config, struct err *err)
{
    if (!config->guest) {
        rt_run_dir_unshare(config->root_dir);
        return 0;
    }
    /* No other process uses a guest's root, so it is removed even if its mount is still busy. */
    return rt_run_dir_remove(config->root_dir, err) < 0 ? err->code : path_remove_tree(config->root_dir, err);
}

/* Programs are pinned there by mounts (rt_run_dir_pin_program()), which outlive a run directory that is not a mount of
 * ours. Those of named handlers are in subdirectories. */
static int unpin_program(int dirfd, const char *name, void *user)
{
    AUTO(free) char *path = xasprintf("%s/%s", (const char *)user, name);

    (void)dirfd;
    (void)rt_run_dir_remove(path, NULL);
    if (str_has_suffix(name, ".handler"))
        (void)path_each(path, unpin_program, path, NULL);
    return 0;
}

/* Removes only known names, because the user may have chosen a directory that holds other files. */
static int remove_run_dir(const char *run_dir, struct err *err)
{
    static const char *const parts[] = { "apparmor",
                                         "bin",
                                         "containers",
                                         "exits",
                                         "network",
                                         "pods",
                                         "sandboxes",
                                         "state",
                                         "oarsman.sock",
                                         SHARED_ROOT_FILE,
                                         INSTANCE_ROUTES_DIR,
                                         INSTANCE_BACKENDS_DIR,
                                         INSTANCE_SNAPSHOTS_DIR };
    AUTO(free) char *bin = xasprintf("%s/bin", run_dir);
    int r = rt_run_dir_remove(run_dir, err);

    (void)path_each(bin, unpin_program, bin, NULL);
    for (size_t i = 0; i < ARRAY_LEN(parts) && r == 0; i++) {
        AUTO(free) char *path = xasprintf("%s/%s", run_dir, parts[i]);
        r = path_remove_tree(path, err);
    }
    /* A record stays as long as its cgroup does, so that the next start or a reset removes that. */
    AUTO(free) char *records = xasprintf("%s/" INSTANCE_CGROUPS_DIR, run_dir);
    AUTO(free) char *cgroup_root = xasprintf("%s/" INSTANCE_CGROUP_ROOT_FILE, run_dir);
    if (rmdir(records) == 0 || errno == ENOENT)
        state_file_remove(cgroup_root);
    (void)rmdir(run_dir);
    return r;
}

struct instance *instance_remove(struct instance *instance, bool has_leftovers, const struct config_warn *warn)
{
    const struct config *config = instance->config;
    AUTO(free) char *attachments = instance_attachments_dir(config);
    struct err err = ERR_INIT;

    /* The open run directory would keep its mount busy. The registration's lock excludes others until the end. */
    cleanup_close(&instance->run_dir_fd);
    if (instance->owns_root_mount) {
        if (remove_root(config, &err) < 0)
            warn->fn(warn->user, err.msg);
    }
    if (remove_run_dir(config->run_dir, &err) < 0)
        warn->fn(warn->user, err.msg);
    const bool has_attachments = rmdir(attachments) < 0 && errno == ENOTEMPTY;
    if (!has_attachments && !has_leftovers && !err.code)
        instance_unregister(INSTANCE_REGISTRY, config->run_dir);
    return instance_close(instance);
}
