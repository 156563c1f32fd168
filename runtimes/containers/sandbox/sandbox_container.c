/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sandbox_container.c - the first container of a pod with a sandboxed runtime, which the others join.
 *
 * It runs oarsman-pause, has the sandbox's ID, and uses the sandbox's directory as its bundle. Nobody needs its output
 * or its exit code, so it has no supervisor. Its process is recorded and watched like any oarsman-pause; with gVisor,
 * that process is the kernel. The runtime is spawned in the pod's cgroup, where a teardown finds all that it has left.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>

#include "base/array.h"
#include "base/effect.h"
#include "base/fiber_child.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/config.h"
#include "init/runtime_log.h"
#include "sandbox_internal.h"

enum { RUN_DEADLINE_MS = 100 * 1000, REMOVE_DEADLINE_MS = 10 * 1000, PAUSE_USER = 65535 };

struct sandbox_container_job {
    const struct sandbox *sandbox;
    const struct rt_sandbox_config *config;
    struct pause_process process;
};

void rt_sandboxes_set_runtime_lookup(struct rt_sandboxes *h, rt_sandbox_runtime_fn fn, void *user)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);

    s->find_runtime = fn;
    s->find_runtime_user = user;
}

/* On cgroup v1, runsc takes the size of the sandbox only from its own cgroup. v2 allows processes only in leaves. */
char *rt_sandbox_gvisor_cgroup(const struct rt_cgroups *cgroups, const struct rt_sandbox_place *place)
{
    return rt_cgroups_version(cgroups) == 1 ? xstrdup(place->cgroup_parent)
                                            : xasprintf("%s/%s", place->cgroup_parent, place->id);
}

/* ---- the bundle ---- */

static struct json_map sandbox_annotations(const struct sandbox *b, const struct rt_sandbox_config *config,
                                           struct arena *arena)
{
    const struct rt_sandbox_size *size = &config->size;
    const struct json_pair pod[] = {
        { "io.kubernetes.cri.container-type", "sandbox" },
        { "io.kubernetes.cri.sandbox-id", b->record.id },
        { "io.kubernetes.cri.sandbox-uid", b->record.uid },
        { "io.kubernetes.cri.sandbox-name", b->record.name },
        { "io.kubernetes.cri.sandbox-namespace", b->place.namespace_ },
        { "io.kubernetes.cri.sandbox-cpu-period", arena_printf(arena, "%" PRIu64, size->cpu_period_us) },
        { "io.kubernetes.cri.sandbox-cpu-quota", arena_printf(arena, "%" PRId64, size->cpu_quota_us) },
        { "io.kubernetes.cri.sandbox-cpu-shares", arena_printf(arena, "%" PRIu64, size->cpu_shares) },
        { "io.kubernetes.cri.sandbox-memory", arena_printf(arena, "%" PRId64, size->memory_bytes) },
    };
    struct json_map more = { .len = 0 };

    if (b->record.is_gvisor) {
        AUTO(free) char *cgroup = rt_cgroup_name(b->s->cgroups, b->record.cgroup_parent);

        more = mount_hints_as_annotations(config, b->place.shm_dir, arena);
        /* It sizes the kernel's memory. */
        json_map_set(&more, "dev.gvisor.spec.cgroup-parent", arena_strdup(arena, cgroup), arena);
    }
    return (struct json_map){ array_join(arena, pod, ARRAY_LEN(pod), more.items, more.len, sizeof(*pod)),
                              ARRAY_LEN(pod) + more.len };
}

static struct json_map sandbox_sysctls(const struct rt_sandbox_config *config, struct arena *arena)
{
    struct json_pair *items = arena_alloc(arena, (config->sysctls_len + 1) * sizeof(*items));

    for (size_t i = 0; i < config->sysctls_len; i++)
        items[i] = (struct json_pair){ config->sysctls[i].name, config->sysctls[i].value };
    return (struct json_map){ items, config->sysctls_len };
}

static int sandbox_write_spec(const struct sandbox *b, const struct rt_sandbox_config *config, struct err *err)
{
    static const char *const args[] = { "/pause", "stay" };
    static const struct rt_container_config no_volumes;
    const struct mount_line mounts[] = {
        { "/pause", "bind", b->s->pause, "bind,ro,nosuid,nodev" },
        { "/proc", "proc", "proc", "ro,nosuid,noexec,nodev" },
        { "/dev", "tmpfs", "tmpfs", "nosuid,mode=755,size=64k" },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free)
    char *path = b->record.is_gvisor ? rt_sandbox_gvisor_cgroup(b->s->cgroups, &b->place)
                                     : xasprintf("%s/%s", b->record.cgroup_parent, b->record.id);
    AUTO(free) char *cgroup = rt_cgroup_name(b->s->cgroups, path);
    struct oci_config spec = {
        .oci_version = OCI_VERSION,
        .process = { .user = { .uid = PAUSE_USER, .gid = PAUSE_USER },
                     .args = { args, ARRAY_LEN(args) },
                     .cwd = "/",
                     .no_new_privileges = true },
        .root = { .path = "rootfs", .readonly = true },
        .hostname = b->place.uts_ns || b->record.is_gvisor ? b->place.hostname : NULL,
        .linux_ = { .cgroups_path = cgroup, .sysctl = sandbox_sysctls(config, arena) },
        .annotations = sandbox_annotations(b, config, arena),
    };

    bundle_add_namespace(&spec, "mount", NULL, arena);
    bundle_add_namespace(&spec, "pid", NULL, arena);
    bundle_add_pod_namespaces(&spec, b->place.net_ns, b->place.ipc_ns, b->place.uts_ns, arena);
    if (bundle_set_mounts(&spec, mounts, ARRAY_LEN(mounts), &no_volumes, arena, err) < 0)
        return err->code;
    effect("sandbox bundle");
    return bundle_config_write(b->object.dir, &spec, err);
}

/* The root is a mount of its own, because runsc cannot remount one with the run directory's flags. */
static int sandbox_container_write_bundle(void *user, struct err *err)
{
    const struct sandbox_container_job *job = user;
    const struct sandbox *b = job->sandbox;
    AUTO(free) char *root = xasprintf("%s/rootfs", b->object.dir);
    AUTO(strv_free) char **procs = NULL;

    if (sandbox_write_spec(b, job->config, err) < 0)
        return err->code;
    if (b->record.is_gvisor && mount_hints_remove_old_storage(job->config, err) < 0)
        return err->code;
    if (pause_create_cgroup(b, &procs, err) < 0)
        return err->code;
    if (path_mkdirs(root, 0755, err) < 0)
        return err->code;
    if (mount("oarsman", root, "tmpfs", 0, "mode=755,size=64k") < 0)
        return err_errno(err, errno, "mount %s", root);
    return 0;
}

/* ---- start ---- */

int sandbox_forbid_gvisor_swap(const struct sandbox *b, int64_t pod_memory_bytes, struct err *err)
{
    AUTO(free) char *cgroup = rt_sandbox_gvisor_cgroup(b->s->cgroups, &b->place);
    const bool is_pod_cgroup = str_eq(cgroup, b->record.cgroup_parent);
    const struct rt_resources limits = { .memory_bytes = is_pod_cgroup ? pod_memory_bytes : 0 };

    if (rt_cgroup_check(b->s->cgroups, cgroup, NULL) == -ENOENT) /* runsc has the flag --ignore-cgroups. */
        return 0;
    return rt_cgroup_update_container(b->s->cgroups, cgroup, &limits, &limits, RT_CGROUP_WEIGHTS_LINEAR, err);
}

static void report_ignored_by_gvisor(const struct sandbox *b, const struct rt_sandbox_config *config)
{
    const char *annotation = mount_hints_first_ignored(config);
    AUTO(free)
    char *about_annotation = xasprintf("annotation %.320s: gVisor gets only the mount hints of emptyDir "
                                       "volumes that have share=pod or share=container, and no subPath",
                                       str_or(annotation, ""));
    const struct {
        bool applies;
        const char *message;
    } settings[] = {
        { config->network == RT_NS_NODE, "hostNetwork: the pod has no network unless runsc has --network=host" },
        { config->pid == RT_NS_NODE, "hostPID: a gVisor pod sees only its own processes" },
        { config->ipc == RT_NS_NODE, "hostIPC: a gVisor pod has its own IPC objects" },
        { config->sysctls_len > 0,
          "securityContext.sysctls or defaultPodSysctls: gVisor's kernel ignores most sysctls" },
        { annotation != NULL, about_annotation },
    };
    struct rt_event event = { .kind = RT_EVENT_SETTING_IGNORED, .pod_uid = b->record.uid, .sandbox_id = b->record.id };

    if (!b->s->event_fn)
        return;
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        event.message = settings[i].message;
        if (settings[i].applies)
            b->s->event_fn(b->s->event_user, &event);
    }
}

static int sandbox_container_find_process(void *user, struct err *err)
{
    struct sandbox_container_job *job = user;
    const struct sandbox *b = job->sandbox;
    AUTO(free) char *path = xasprintf("%s/pidfile", b->object.dir);
    AUTO(buf_done) struct buf text = BUF_INIT(32);

    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err->code;
    if (b->record.is_gvisor) {
        if (sandbox_forbid_gvisor_swap(b, b->record.resources.memory_bytes, err) < 0)
            return err->code;
    }

    int r = str_to_i64(buf_str(&text), 2, INT32_MAX, &job->process.pid);
    if (r == 0)
        r = proc_start_time((pid_t)job->process.pid, &job->process.start_ticks);
    if (r < 0)
        return err_errno(err, -r, "find its process");
    return b->record.shared_pid ? pin_pid_namespace(b, job->process.pid, err) : 0;
}

static int sandbox_container_run(const struct sandbox *b, int mount_ns_fd, struct err *err)
{
    AUTO(free) char *root = xasprintf("--root=%s/state", b->s->run_dir), *cgroup = pause_cgroup(b);
    AUTO(free) char *log_path = xasprintf("%s/runtime.log", b->object.dir), *log = xasprintf("--log=%s", log_path);
    AUTO(free) char *pid_file = xasprintf("--pid-file=%s/pidfile", b->object.dir);
    AUTO(strv_free) char **procs = rt_cgroup_join_files(b->s->cgroups, cgroup, RT_CGROUP_JOIN_ALL);
    const char *const argv[] = { b->record.runtime, root,       log,           "--log-format=json", "run", "--detach",
                                 pid_file,          "--bundle", b->object.dir, b->record.id,        NULL };
    const struct proc_spec spec = { .path = argv[0],
                                    .argv = argv,
                                    .death_signal = SIGKILL,
                                    .mount_ns_fd = mount_ns_fd,
                                    .cgroup_procs = (const char *const *)procs };
    const struct proc_opts opts = { .deadline_ms = RUN_DEADLINE_MS };
    AUTO(fiber_child_done) struct fiber_child child = { 0 };

    effect("sandbox container");
    int r = fiber_child_start(&child, "sandbox container", &spec, &opts, err);
    if (r < 0)
        return r;
    r = fiber_child_wait(&child, err);
    if (r < 0) {
        FIBER_UNCANCELLABLE; /* The rollback must not race with the runtime. */

        proc_kill(&child.proc, SIGKILL);
        (void)fiber_child_wait(&child, NULL);
        return r;
    }
    return init_runtime_result("run", &child.exit, log_path, err);
}

static int sandbox_container_record(struct sandbox *b, const struct rt_sandbox_runtime *runtime, struct err *err)
{
    if (!b->s->pause || !sandbox_has_cgroup(b))
        return err_set(err, -ENOTSUP, "it needs oarsman-pause and a cgroup");
    if (b->place.user_ns)
        return err_set(err, -ENOTSUP, "a sandboxed runtime does not support hostUsers: false");
    b->record.runtime = arena_strdup(b->object.arena, runtime->path);
    b->record.is_gvisor = runtime->is_gvisor;
    return b->record.runtime ? rt_object_save(b, err) : err_set(err, -E2BIG, "the pod's configuration is too large");
}

static int sandbox_container_create(struct sandbox *b, const struct rt_sandbox_config *config,
                                    const struct rt_sandbox_runtime *runtime, struct err *err)
{
    struct sandbox_container_job job = { .sandbox = b, .config = config };

    int r = sandbox_container_record(b, runtime, err);
    if (r < 0)
        return r;
    r = fiber_run_on_worker(WORKER_RUNTIME, sandbox_container_write_bundle, &job, err);
    if (r < 0)
        return r;
    r = sandbox_container_run(b, runtime->mount_ns_fd, err);
    if (r < 0)
        return r;

    r = fiber_run_on_worker(WORKER_RUNTIME, sandbox_container_find_process, &job, err);
    b->record.pause_pid = job.process.pid;
    b->record.pause_start_ticks = job.process.start_ticks;
    sandbox_fill_place(b);
    return r;
}

int sandbox_container_start(struct sandbox *b, const struct rt_sandbox_config *config,
                            const struct rt_sandbox_runtime *runtime, struct err *err)
{
    if (!runtime->path)
        return 0;
    if (sandbox_container_create(b, config, runtime, err) < 0)
        return err_wrap(err, "start the sandbox container with %s", runtime->path);
    if (b->record.is_gvisor)
        report_ignored_by_gvisor(b, config);
    return 0;
}

/* ---- removal ---- */

struct state_search {
    const char *dir, *id;
    struct err *err;
};

static int remove_state_of_sandbox(int dirfd, const char *name, void *user)
{
    const struct state_search *search = user;
    AUTO(free) char *path = strstr(name, search->id) ? xasprintf("%s/%s", search->dir, name) : NULL;

    (void)dirfd;
    return path ? path_remove_tree(path, search->err) : 0;
}

int rt_sandbox_remove_runtime_state(const char *run_dir, const char *id, struct err *err)
{
    static const char *const socket_dirs[] = { "/var/run", "/run", "/tmp" }; /* if the state's path is too long */
    AUTO(free) char *state = xasprintf("%s/state", run_dir);

    for (size_t i = 0; i < ARRAY_LEN(socket_dirs); i++) {
        AUTO(free) char *path = xasprintf("%s/runsc-%s.sock", socket_dirs[i], id);
        const int r = path_unlink(path, NULL);

        if (errno_is_transient(r))
            return err_errno(err, -r, "remove %s", path);
    }
    return path_each(state, remove_state_of_sandbox, &(struct state_search){ state, id, err }, err);
}

int sandbox_container_remove_files(const struct sandboxes *s, const char *id, struct err *err)
{
    AUTO(free) char *root = xasprintf("%s/%s/rootfs", s->objects.dir, id);
    const int r = path_presence(root, err);

    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;
    if (umount2(root, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL)
        return err_errno(err, errno, "unmount %s", root);
    return rt_sandbox_remove_runtime_state(s->run_dir, id, err);
}

/* runsc's delete is not used. It kills pids that may have been reused, and misses the files of an interrupted run. */
int sandbox_container_remove(const struct sandbox *b, struct err *err)
{
    AUTO(free) char *root = xasprintf("--root=%s/state", b->s->run_dir);
    const char *const argv[] = { b->record.runtime, root, "delete", "--force", b->record.id, NULL };
    const struct proc_spec spec = { .path = argv[0], .argv = argv, .death_signal = SIGKILL };
    struct proc_exit exit;

    effect("remove sandbox container");
    const int r = b->record.is_gvisor ? 0 : proc_run(&spec, REMOVE_DEADLINE_MS, NULL, NULL, &exit, NULL);
    if (errno_is_transient(r)) /* A runtime that is broken or missing must not keep the pod. */
        return err_errno(err, -r, "run %s", argv[0]);
    if (sandbox_has_cgroup(b)) {
        if (rt_cgroup_kill(b->s->cgroups, b->record.cgroup_parent, REMOVE_DEADLINE_MS, err) < 0)
            return err->code;
    }
    return sandbox_container_remove_files(b->s, b->record.id, err);
}
