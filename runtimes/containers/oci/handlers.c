/* SPDX-License-Identifier: Apache-2.0 */
/*
 * handlers.c - the node's RuntimeClass handlers, and the OCI runtimes behind them.
 *
 * A missing OCI runtime never stops the agent. As with containerd, its handler is offered anyway, and the creation of a
 * container that needs it fails until it is installed.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "backend.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/precreate.h"
#include "sandbox/run_dir.h"

/*
 * ---- crun on a hybrid cgroup hierarchy ----
 *
 * crun refuses such a node ("cgroups in hybrid mode not supported"), although it needs no controller of the v2
 * hierarchy. Its "create" therefore runs in a mount namespace in which /sys/fs/cgroup/unified is a tmpfs. crun creates
 * the container's directory there as if it were a cgroup, so the tmpfs must be writable.
 *
 * Only /sys/fs/cgroup is made private. All other mounts stay in their peer groups, so later mounts propagate both ways.
 */

#define CGROUP_ROOT "/sys/fs/cgroup"
#define UNIFIED     CGROUP_ROOT "/unified"

static int hide_unified_in_child(void *arg)
{
    struct oci_hybrid *hybrid = arg;

    if (unshare(CLONE_NEWNS) < 0)
        return -errno;
    if (mount(NULL, CGROUP_ROOT, NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return -errno;
    if (umount2(UNIFIED, MNT_DETACH) < 0)
        return -errno;
    if (mount("tmpfs", UNIFIED, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755") < 0)
        return -errno;
    cleanup_close(&hybrid->tmpfs_fd); /* An earlier attempt may have failed after this step. */
    hybrid->tmpfs_fd = open(UNIFIED, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (hybrid->tmpfs_fd < 0)
        return -errno;
    hybrid->mount_ns_fd = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    return hybrid->mount_ns_fd < 0 ? -errno : 0;
}

static int hide_unified(struct oci_hybrid *hybrid, struct err *err)
{
    struct statfs root, unified;
    int result = 0;

    if (hybrid->mount_ns_fd >= 0)
        return 0;
    if (statfs(CGROUP_ROOT, &root) < 0 || statfs(UNIFIED, &unified) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "look up " UNIFIED);
    if (root.f_type != TMPFS_MAGIC || unified.f_type != CGROUP2_SUPER_MAGIC)
        return 0;
    effect("mount view");
    if (proc_call(hide_unified_in_child, hybrid, &result, err) < 0)
        return err->code;
    return result < 0 ? err_errno(err, -result, "create a mount namespace without " UNIFIED) : 0;
}

void handlers_remove_hidden_cgroup(struct oci *oci, const char *cgroup_path)
{
    (void)pthread_mutex_lock(&oci->probe_lock);
    const int fd = oci->hybrid.tmpfs_fd;
    (void)pthread_mutex_unlock(&oci->probe_lock);

    if (fd < 0 || str_empty(cgroup_path))
        return;
    const char *relative = cgroup_path[0] == '/' ? cgroup_path + 1 : cgroup_path;
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d/%s", fd, relative);
    (void)path_remove_tree(path, NULL); /* The tmpfs ends with the agent in any case. */
}

/* ---- OCI runtimes ---- */

static int probe_runtime(struct oci *oci, struct oci_runtime *runtime, struct err *err)
{
    AUTO(discovered_done) struct discovered found = { .runtime = NULL };
    AUTO(free) char *path = NULL;
    AUTO(free) char *pinned = NULL;

    if (discover_installed(runtime->program, &path, err) < 0)
        return err->code;
    /* On a writable mount, even "crun --version" mounts itself on a file in /tmp, which stays if it is killed. */
    if (str_has_prefix(basename(path), "crun")) {
        if (rt_run_dir_pin_program(oci->run_dir, runtime->handler, path, &pinned, err) < 0)
            return err->code;
    }
    if (discover(path, str_or(pinned, path), &found, err) < 0)
        return err->code;
    if (str_eq(found.name, "crun")) {
        free(TAKE_PTR(pinned));
        /* The mount comes first, because its read-only flag would not propagate into the new namespace. */
        if (rt_run_dir_pin_program(oci->run_dir, runtime->handler, found.runtime, &pinned, err) < 0)
            return err->code;
        if (hide_unified(&oci->hybrid, err) < 0)
            return err->code;
        runtime->path = TAKE_PTR(pinned);
        runtime->mount_ns_fd = oci->hybrid.mount_ns_fd >= 0 ? oci->hybrid.mount_ns_fd : 0;
    } else {
        runtime->path = xstrdup(found.runtime);
    }
    runtime->found = TAKE(found, (struct discovered){ 0 });
    return 0;
}

int handlers_require_runtime(struct oci *oci, struct oci_runtime *runtime, struct err *err)
{
    int r = 0;

    (void)pthread_mutex_lock(&oci->probe_lock);
    if (!runtime->path)
        r = probe_runtime(oci, runtime, err);
    else if (access(runtime->path, X_OK) < 0)
        r = err_set(err, -ENOENT, "the OCI runtime %s is not installed", runtime->found.runtime);
    (void)pthread_mutex_unlock(&oci->probe_lock);
    return r < 0 && runtime->handler ? err_wrap(err, "RuntimeClass handler \"%s\"", runtime->handler) : r;
}

static struct oci_runtime *add_runtime(struct oci *oci, const char *handler, const char *program)
{
    struct oci_runtime *runtime = &oci->runtimes[oci->runtimes_len++];

    *runtime = (struct oci_runtime){ .handler = NULL };
    if (handler)
        runtime->handler = xstrdup(handler);
    if (program)
        runtime->program = xstrdup(program);
    return runtime;
}

/* Only a new container repeats a probe. Adopted containers need the mount for exec and removal, so it cannot wait. */
static int probe_at_start(struct oci *oci, struct oci_runtime *runtime, struct err *err)
{
    struct err cause = ERR_INIT;

    if (handlers_require_runtime(oci, runtime, &cause) == 0)
        return 0;
    if (errno_is_transient(cause.code) &&
        rt_run_dir_pin_is_lost(oci->run_dir, runtime->handler, str_or(runtime->program, "crun"))) {
        err_copy(err, &cause);
        return cause.code;
    }
    oci_warn(oci, "%s; containers that need it will wait", cause.msg);
    return 0;
}

/* Returns the name that a runtime reports or, before it has been probed, the file name of program. */
static const char *runtime_name(const struct oci_runtime *runtime, const char *program)
{
    if (runtime->path)
        return runtime->found.name;
    const char *slash = strrchr(program, '/');
    return slash ? slash + 1 : program;
}

/* A runtime that the configuration selects is probed at the start, because the Node reports its name and features. So
 * is a crun that adopted containers may use, because that renews its read-only mount after an upgrade of crun. */
static int add_runtimes(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    AUTO(free) char *pinned = xasprintf("%s/bin/crun", config->run_dir);
    const int presence = path_presence(pinned, err);

    if (presence < 0)
        return presence;
    oci->runtimes = xcalloc(config->handlers_len + 1, sizeof(*oci->runtimes));
    for (size_t i = 0; i < config->handlers_len; i++)
        if (probe_at_start(oci, add_runtime(oci, config->handlers[i].name, config->handlers[i].program), err) < 0)
            return err->code;
    for (size_t i = 0; i < config->handlers_len; i++)
        oci->runtimes[i].sandboxed = strv_has(config->sandboxed_handlers, config->handlers[i].name);
    oci->node_runtime = add_runtime(oci, NULL, config->runtime);
    if (config->runtime || !oci->oarsman_run_is_default || presence == PATH_PRESENT)
        return probe_at_start(oci, oci->node_runtime, err);
    return 0;
}

/* ---- oarsman-run ---- */

static int check_oarsman_run(const char *program, struct err *err)
{
    if (access(program, X_OK) < 0)
        return err_errno(err, errno, "%s", program);
    if (mount_setattr(-1, "", 0, NULL, 0) < 0 && errno == ENOSYS)
        return err_set(err, -ENOSYS, "it needs Linux 5.12");
    return 0;
}

static int add_oarsman_run(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    struct err unusable = ERR_INIT;

    if (!config->oarsman_run)
        return 0;
    if (check_oarsman_run(config->oarsman_run, &unusable) < 0) {
        if (err_if_transient(err, &unusable) < 0)
            return unusable.code;
        if (config->oarsman_run_is_default)
            oci_warn(oci, "conmon and an OCI runtime run containers, not oarsman-run: %s", unusable.msg);
        return 0;
    }
    if (rt_run_dir_pin_program(config->run_dir, NULL, config->oarsman_run, &oci->oarsman_run, err) < 0)
        return err->code;
    if (bundle_empty_mount_ns_new(&oci->empty_ns_fd, err) < 0)
        return err->code;
    oci->empty_ns = xasprintf("/proc/%d/fd/%d", (int)getpid(), oci->empty_ns_fd);
    oci->oarsman_run_is_default = config->oarsman_run_is_default;
    return 0;
}

/* ---- handlers ---- */

/* On Linux 6.3 a tmpfs, which holds a pod's secrets, can be idmapped. Earlier kernels support only disks. */
static int try_idmapped_tmpfs(void)
{
    AUTO(close) int users_fd = -1;
    AUTO(close) int context_fd = fsopen("tmpfs", FSOPEN_CLOEXEC);

    if (context_fd < 0)
        return -errno;
    if (fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return -errno;
    struct err err = ERR_INIT;
    if (proc_user_ns(65536, 65536, &users_fd, &err) < 0)
        return err.code == -ENOSPC ? -ENOTSUP : err.code; /* ENOSPC: user.max_user_namespaces is 0 */
    AUTO(close) int mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, 0);
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)users_fd };
    if (mount_fd < 0)
        return -errno;
    if (mount_setattr(mount_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return -errno;
    return 0;
}

/* The first handler of a name wins. */
static void add_handler(struct oci *oci, const char *name, struct rt_handler features, struct oci_target target)
{
    for (size_t i = 0; i < oci->handlers_len; i++)
        if (str_eq(oci->handlers[i].name, name))
            return;
    features.name = xstrdup(name);
    oci->targets[oci->handlers_len] = target;
    oci->handlers[oci->handlers_len++] = features;
}

/* The first handler after "" is the one that the Node reports as its engine. */
static void add_handlers(struct oci *oci, const char *node_name, const struct rt_oci_config *config,
                         bool user_namespaces)
{
    const char *const *wasm_handlers = config->other ? config->other_handlers : NULL;
    char *const *writable = config->writable_cgroup_handlers;
    const struct rt_handler all = { .recursive_readonly_mounts = true, .user_namespaces = user_namespaces };
    const struct rt_handler wasm = { .recursive_readonly_mounts = true, .wasm = true }, none = { .wasm = false };
    const struct oci_target by_default = { .kind = RT_HANDLER_DEFAULT, .runtime = oci->node_runtime };
    const struct oci_target oarsman_run = { .kind = RT_HANDLER_OARSMAN_RUN, .runtime = oci->node_runtime };
    struct oci_target named_like_node = { .kind = RT_HANDLER_OCI, .runtime = oci->node_runtime };
    const size_t capacity =
        3 + oci->runtimes_len + strv_len(writable) + strv_len((char *const *)(uintptr_t)wasm_handlers);

    oci->handlers = xcalloc(capacity, sizeof(*oci->handlers));
    oci->targets = xcalloc(capacity, sizeof(*oci->targets));
    for (struct oci_runtime *runtime = oci->runtimes; runtime != oci->node_runtime; runtime++)
        if (str_eq(runtime->handler, node_name))
            named_like_node.runtime = runtime;
    add_handler(oci, "", all, by_default);
    if (oci->oarsman_run_is_default)
        add_handler(oci, RT_OCI_OWN_HANDLER, all, oarsman_run);
    add_handler(oci, node_name, all, named_like_node);
    if (oci->oarsman_run)
        add_handler(oci, RT_OCI_OWN_HANDLER, all, oarsman_run);
    for (struct oci_runtime *runtime = oci->runtimes; runtime != oci->node_runtime; runtime++) {
        const char *name = runtime_name(runtime, runtime->program);
        const bool known = !runtime->sandboxed && (str_eq(name, "crun") || str_eq(name, "runc"));

        add_handler(oci, runtime->handler, known ? all : none,
                    (struct oci_target){ .kind = RT_HANDLER_OCI, .runtime = runtime });
    }
    if (wasm_handlers) {
        for (size_t i = 0; wasm_handlers[i]; i++)
            add_handler(oci, wasm_handlers[i], wasm, by_default);
    }
    /* With containerd, "runc" is the handler of the default runtime, whatever program that is. */
    add_handler(oci, "runc", all, by_default);
    for (size_t i = 0; i < strv_len(writable); i++)
        add_handler(oci, writable[i], all, by_default);
    for (size_t i = 0; i < oci->handlers_len; i++)
        oci->targets[i].writable_cgroup = strv_has(writable, oci->handlers[i].name);
}

const struct oci_target *handlers_find(const struct oci *oci, const char *handler)
{
    for (size_t i = 0; i < oci->handlers_len; i++)
        if (str_eq(oci->handlers[i].name, handler))
            return &oci->targets[i];
    return NULL;
}

/* A missing program normally fails only the containers. If it looks like gVisor, the pod has to wait for it here. */
static int find_sandbox_runtime(void *user, const char *handler, struct rt_sandbox_runtime *ret, struct err *err)
{
    struct oci *oci = user;
    const struct oci_target *target = handlers_find(oci, handler);

    if (!target || !target->runtime->program || oci->handlers[target - oci->targets].wasm ||
        rt_method_prefers_oarsman_run(&(struct rt_method_input){ .oarsman_run_is_default = oci->oarsman_run_is_default,
                                                                 .handler = target->kind }))
        return 0;
    struct oci_runtime *runtime = target->runtime;
    if (handlers_require_runtime(oci, runtime, err) < 0) {
        if (err->code != -ENOENT || runtime->sandboxed || strstr(runtime->program, "runsc") ||
            str_has_prefix(handler, "runsc") || str_has_prefix(handler, "gvisor"))
            return err->code;
        err_clear(err);
        return 0;
    }
    const bool is_gvisor = str_eq(runtime->found.name, "runsc");
    if (is_gvisor && target->writable_cgroup)
        return err_set(err, -ENOTSUP, "handler \"%s\" is gVisor, which cannot have writable cgroups", handler);
    if (is_gvisor && !oci->oarsman_run)
        return runtime->sandboxed ? err_set(err, -ENOTSUP, "a gVisor sandbox needs oarsman-run and Linux 5.12") : 0;
    if (is_gvisor || runtime->sandboxed)
        *ret = (struct rt_sandbox_runtime){ runtime->path, is_gvisor, runtime->mount_ns_fd };
    return 0;
}

int handlers_init(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    oci->empty_ns_fd = oci->hybrid.mount_ns_fd = oci->hybrid.tmpfs_fd = -1;
    (void)pthread_mutex_init(&oci->probe_lock, NULL);
    if (add_oarsman_run(oci, config, err) < 0)
        return err->code;
    if (add_runtimes(oci, config, err) < 0)
        return err->code;
    const int idmapped = try_idmapped_tmpfs();
    if (errno_is_transient(idmapped))
        return err_errno(err, -idmapped, "check for idmapped mounts");
    AUTO(free) char *installed = NULL;
    const int r = config->runtime ? 0 : discover_program(NULL, &installed, NULL);
    if (errno_is_shortage(r)) /* The result is only a name, so a broken directory must not prevent every start. */
        return err_errno(err, -r, "look up the OCI runtime");
    const char *node_name = runtime_name(oci->node_runtime, str_or(config->runtime, str_or(installed, "crun")));
    add_handlers(oci, node_name, config, idmapped == 0);
    rt_sandboxes_set_runtime_lookup(oci->sandboxes, find_sandbox_runtime, oci);
    return 0;
}

void handlers_done(struct oci *oci)
{
    for (size_t i = 0; i < oci->runtimes_len; i++) {
        discovered_done(&oci->runtimes[i].found);
        free(oci->runtimes[i].handler);
        free(oci->runtimes[i].program);
        free(oci->runtimes[i].path);
    }
    for (size_t i = 0; i < oci->handlers_len; i++)
        free((char *)(uintptr_t)oci->handlers[i].name);
    free(oci->runtimes);
    free(oci->handlers);
    free(oci->targets);
    free(oci->oarsman_run);
    free(oci->empty_ns);
    cleanup_close(&oci->empty_ns_fd);
    cleanup_close(&oci->hybrid.mount_ns_fd);
    cleanup_close(&oci->hybrid.tmpfs_fd);
    (void)pthread_mutex_destroy(&oci->probe_lock);
}
