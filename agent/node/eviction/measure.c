/* SPDX-License-Identifier: Apache-2.0 */
#include "measure.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/disk_use.h"
#include "base/fiber_child.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "cgroups/cgroups.h"
#include "decide/storage.h"
#include "machine_info/swap.h"
#include "machine_info/usage.h"
#include "pod/settings.h"
#include "sandbox/usage.h"
#include "volume/volume.h"

#define IOPRIO_WHO_THREAD 1
#define IOPRIO_IDLE       (3 << 13)

enum {
    WALKING_WORKERS_MAX = 2, /* A walk that hangs occupies a disk worker, and the pods need the remaining ones. */
    WALK_STEP_DEADLINE_MS = 60000,
    DISKS_DEADLINE_MS = 250,
    REPORT_DELAY_MS = 20000, /* The size that a CRI runtime reports of a writable layer can be this much older. */
};

struct notifier {
    struct measurer *measurer;
    struct loop_fd watch;
    int fd;
};

struct measurer {
    struct loop *loop;
    struct rt_runtime *runtime;
    struct node_cgroups *cgroups;
    const struct config *config;
    const struct pod_settings *settings;
    struct fiber_group fibers;
    size_t walking_workers;
    struct list disk_reads;
    struct machine_usage disks; /* the last result; its sizes are -1 before the first one */
    struct notifier stalls, alarm;
    void (*low_memory)(void *user);
    void *low_memory_user;
};

/* ---- the node ---- */

struct disk_read {
    struct list node;
    struct measurer *measurer;
    const struct config *config;
    const char *images_dir;
    struct machine_usage result;
    struct loop_timer deadline; /* It runs until fn has been called. */
    void (*fn)(void *user);
    void *user;
};

static int disk_read_run(void *request, struct err *err)
{
    struct disk_read *r = request;

    (void)err;
    machine_disks_measure(r->config, r->images_dir, &r->result);
    return 0;
}

static void disk_read_on_deadline(struct loop_timer *t)
{
    const struct disk_read *r = container_of(t, struct disk_read, deadline);

    r->fn(r->user);
}

static void disk_read_detach(struct disk_read *r)
{
    loop_timer_stop(&r->deadline);
    list_remove(&r->node);
}

static void read_disks(void *user)
{
    struct disk_read r = *(const struct disk_read *)user;
    struct measurer *m = r.measurer;
    AUTO(free) char *images_dir = xstrdup(rt_backend_of(m->runtime, NULL, "")->images_dir);

    r.images_dir = images_dir;
    loop_timer_init(&r.deadline, m->loop, "eviction disks", disk_read_on_deadline);
    loop_timer_start(&r.deadline, DISKS_DEADLINE_MS);
    list_push_back(&m->disk_reads, &r.node);

    (void)fiber_run_on_worker(WORKER_READ, disk_read_run, &r, NULL);
    const bool is_awaited = loop_timer_running(&r.deadline);
    disk_read_detach(&r);
    if (fiber_is_cancelled())
        return;

    m->disks = r.result;
    if (is_awaited)
        r.fn(r.user);
}

void measure_disks(struct measurer *m, void (*fn)(void *user), void *user)
{
    const struct disk_read *oldest = list_first(&m->disk_reads, struct disk_read, node);
    struct disk_read r = { .measurer = m, .config = m->config, .fn = fn, .user = user };

    if (oldest && !loop_timer_running(&oldest->deadline))
        fn(user);
    else
        fiber_spawn(&m->fibers, m->loop, "eviction disks", read_disks, &r);
}

void measure_signals(struct measurer *m, struct observations *ret)
{
    const int64_t limit = m->settings->all_pods.memory_bytes;
    const int64_t used = node_cgroups_working_set(m->cgroups, m->runtime, m->settings->cgroup_root);
    struct machine_usage u = m->disks;

    machine_load_measure(m->config, &u);
    *ret = (struct observations){
        .of = { [SIGNAL_MEMORY] = { u.memory_available_bytes, u.memory_bytes },
                [SIGNAL_PODS_MEMORY] = { -1, -1 },
                [SIGNAL_NODEFS] = { u.nodefs_available_bytes, u.nodefs_bytes },
                [SIGNAL_NODEFS_INODES] = { u.nodefs_inodes_free, u.nodefs_inodes },
                [SIGNAL_IMAGEFS] = { u.imagefs_available_bytes, u.imagefs_bytes },
                [SIGNAL_IMAGEFS_INODES] = { u.imagefs_inodes_free, u.imagefs_inodes },
                [SIGNAL_PIDS] = { u.pids_available, u.pids } },
        .dedicated_imagefs = u.dedicated_imagefs,
        .boot_ms = clock_boot_ms(),
    };
    if (used >= 0)
        ret->of[SIGNAL_PODS_MEMORY] = (struct observation){ limit > used ? limit - used : 0, limit };
    if (m->config->pod_sleep) {
        ret->swap_free_bytes = machine_swap_free_bytes("/proc");
        ret->swap_cost = machine_swap_cost("/proc");
    }
    /* A Wasm compiler can use up a small virtual node. The kernel then kills it, and no pod needs to be evicted. */
    if (m->config->virtual_node)
        ret->of[SIGNAL_MEMORY] = ret->of[SIGNAL_PODS_MEMORY];
}

/* ---- pods ---- */

struct measurement {
    struct measurer *measurer; /* only for the loop */
    struct arena *arena;
    struct pod_usage *pods;
    size_t len;
    struct rt_usage *cgroups;
    const struct config *config;
    const char *images_dir;
    bool background;
    bool lacks_report; /* The size of a crashed container's writable layer is not known yet. */
    bool has_running;
    measure_done_fn done;
    void *user;
};

static void measurement_done(struct measurement *job)
{
    arena_unref(job->arena);
}
DEFINE_CLEANUP_DONE(struct measurement, measurement_done)

static int measurement_read_cgroups(void *request, struct err *err)
{
    struct measurement *job = request;
    struct arena *arena = job->arena;
    const double swap_cost = job->config->pod_sleep && !job->config->virtual_node ? machine_swap_cost("/proc") : 0;

    (void)err;
    rt_usage_measure(job->cgroups, RT_USAGE_PODS | RT_USAGE_CONTAINERS);
    job->pods = arena_alloc(arena, (job->cgroups->len + 1) * sizeof(*job->pods));
    for (; job->len < job->cgroups->len; job->len++) {
        const struct rt_usage_pod *pod = &job->cgroups->pods[job->len];
        struct container_usage *containers = arena_alloc(arena, (pod->containers_len + 1) * sizeof(*containers));

        for (size_t i = 0; i < pod->containers_len; i++) {
            containers[i].name = pod->containers[i].name;
            containers[i].working_set_bytes = (int64_t)pod->containers[i].group.used.memory_working_set_bytes;
        }
        job->pods[job->len] = (struct pod_usage){
            .arena = arena,
            .uid = pod->uid,
            .complete = pod->group.known,
            .working_set_bytes = (int64_t)pod->group.used.memory_working_set_bytes,
            .swap_pool_bytes = (int64_t)((double)pod->group.used.memory_swap_bytes * swap_cost),
            .pids = (int64_t)pod->group.used.pids,
            .containers = containers,
            .containers_len = pod->containers_len,
        };
    }
    return 0;
}

static void read_cgroups(void *user)
{
    AUTO(measurement_done) struct measurement job = *(const struct measurement *)user;

    (void)fiber_run_on_worker(WORKER_RUNTIME, measurement_read_cgroups, &job, NULL);
    if (!fiber_is_cancelled())
        job.done(job.user, job.pods, job.len);
}

void measure_pod_cgroups(struct measurer *m, measure_done_fn done, void *user)
{
    struct measurement job = { .arena = arena_new(SIZE_MAX), .config = m->config, .done = done, .user = user };

    job.cgroups = node_cgroups_list_usage(m->cgroups, m->runtime, job.arena);
    fiber_spawn(&m->fibers, m->loop, "eviction cgroups", read_cgroups, &job);
}

/* Returns the pod's i-th path, or NULL after the last one. */
static struct path_usage *pod_path_at(struct pod_usage *pod, size_t i)
{
    if (i < 3 * pod->containers_len) {
        struct container_usage *c = &pod->containers[i / 3];
        struct path_usage *const paths[] = { &c->logs, &c->layer, &c->termination_message };

        return paths[i % 3];
    }
    i -= 3 * pod->containers_len;
    if (i < pod->volumes_len)
        return &pod->volumes[i].files;
    return i == pod->volumes_len ? &pod->hosts : NULL;
}

/* err keeps the first error. In a child process, the output is the usage of each path. */
static int measurement_read_files(void *request, struct err *err)
{
    struct measurement *job = request;
    struct pod_usage *pod = job->pods;
    struct path_usage *usage;

    if (job->background)
        (void)syscall(SYS_ioprio_set, IOPRIO_WHO_THREAD, 0, IOPRIO_IDLE);
    for (size_t i = 0; (usage = pod_path_at(pod, i)); i++) {
        if (usage->path && isolated_enter(usage->path, err->code ? NULL : err) == 0)
            (void)path_measure(usage->path, &usage->bytes, &usage->inodes, err->code ? NULL : err);
        isolated_write(usage, sizeof(*usage));
    }
    if (job->background)
        (void)syscall(SYS_ioprio_set, IOPRIO_WHO_THREAD, 0, 0);
    pod->dedicated_imagefs = machine_has_dedicated_imagefs(job->config, job->images_dir, err->code ? NULL : err) > 0;
    isolated_write(&pod->dedicated_imagefs, sizeof(pod->dedicated_imagefs));
    pod->complete = err->code == 0;
    return err->code;
}

static int walk_on_worker(struct measurement *job, struct err *err)
{
    job->measurer->walking_workers++;
    const int r = fiber_run_on_worker(WORKER_DISK, measurement_read_files, job, err);
    if (!fiber_is_cancelled())
        job->measurer->walking_workers--;
    return r;
}

static int walk_in_child(struct measurement *job, struct err *err)
{
    AUTO(buf_done) struct buf output = BUF_TEXT;
    const int r = fiber_run_isolated(WALK_STEP_DEADLINE_MS, measurement_read_files, job, &output, err);
    const size_t len = output.len / sizeof(struct path_usage);

    for (size_t i = 0; i < len; i++)
        memcpy(pod_path_at(job->pods, i), output.data + i * sizeof(struct path_usage), sizeof(struct path_usage));
    if (output.len > len * sizeof(struct path_usage))
        memcpy(&job->pods->dedicated_imagefs, output.data + len * sizeof(struct path_usage), sizeof(bool));
    job->pods->complete = r >= 0;
    if (r < 0)
        (void)fiber_sleep(0); /* If the child has not started, the caller of measure_pod_files() has yet to return. */
    return r;
}

/* A worker is cheaper than a child process. Children take over only while earlier walks are slow or hang. */
static void walk_files(void *user)
{
    AUTO(measurement_done) struct measurement job = *(const struct measurement *)user;
    struct err err = ERR_INIT;
    int r;

    if (job.measurer->walking_workers < WALKING_WORKERS_MAX)
        r = walk_on_worker(&job, &err);
    else
        r = walk_in_child(&job, &err);
    if (fiber_is_cancelled())
        return;

    if (r < 0 && log_is_news(clock_boot_ms(), "eviction measurement %s", err.msg))
        log_warn("eviction", "cannot measure the usage of a pod", "error=" LOG_Q, LOG_QUOTE(err.msg));
    if (job.lacks_report && !job.has_running) /* As on a kubelet, only a pod without statistics ranks first. */
        job.pods->complete = false;
    job.done(job.user, job.pods, job.len);
}

/* A layer without a path is not walked, and keeps the figures that its backend has reported. */
static void list_writable_layer(struct measurement *job, const struct rt_runtime *backend, const struct rt_container *c,
                                struct container_usage *usage)
{
    if (backend->layers_dir) {
        usage->layer.path = arena_printf(job->arena, "%s/%s", backend->layers_dir, c->id);
        return;
    }
    const struct rt_container_usage cached = backend->containers->ops->usage(backend->containers, c->id);

    usage->layer.bytes = (int64_t)cached.reported.rootfs_bytes;
    usage->layer.inodes = (int64_t)cached.reported.rootfs_inodes;
    if (c->state == RT_CONTAINER_RUNNING)
        job->has_running = true;
    if (c->state == RT_CONTAINER_EXITED && !usage->is_history &&
        elapsed_ns_between(c->finished_wall_ns, clock_wall_ns()) / NS_PER_MS < 2 * (int64_t)REPORT_DELAY_MS &&
        elapsed_ns_between(c->finished_wall_ns, cached.reported_wall_ns) / NS_PER_MS < REPORT_DELAY_MS)
        job->lacks_report = true;
}

/* A user cannot remove the files of a debug container that has exited, whatever its exit code was. */
static bool has_completed(const struct k8s_pod *pod, const struct rt_container *c)
{
    struct container_ref ref;

    if (c->state != RT_CONTAINER_EXITED)
        return false;
    if (c->exit_code == 0)
        return true;
    return containers_find(pod, c->name, &ref) && ref.kind == CONTAINER_EPHEMERAL;
}

static void list_container_paths(const struct measurer *m, const struct k8s_pod *object,
                                 const struct rt_runtime *backend, struct measurement *job)
{
    struct pod_usage *pod = job->pods;
    const struct rt_container_list list = backend->containers->ops->list(backend->containers, pod->uid);

    pod->containers = arena_alloc(pod->arena, (list.len + 1) * sizeof(*pod->containers));
    for (; pod->containers_len < list.len; pod->containers_len++) {
        const struct rt_container *c = list.items[pod->containers_len];
        struct container_usage *usage = &pod->containers[pod->containers_len];
        const bool is_newest = pod->containers_len == 0 || !str_eq(usage[-1].name, c->name); /* The list is sorted. */
        const char *log_name = is_newest && c->log_path ? strrchr(c->log_path, '/') : NULL;

        *usage = (struct container_usage){
            .name = arena_strdup(pod->arena, c->name),
            .is_history = !is_newest || has_completed(object, c),
            .termination_message.path = arena_printf(pod->arena, "%s/pods/%s/containers/%s/%u", m->config->root_dir,
                                                     pod->uid, c->name, c->attempt),
            /* The directory of the log also holds the rotated files, and the logs of earlier runs. */
            .logs.path = log_name ? arena_strndup(pod->arena, c->log_path, (size_t)(log_name - c->log_path)) : NULL,
        };
        list_writable_layer(job, backend, c, usage);
    }
}

static void list_volume_paths(const struct measurer *m, const struct k8s_pod *pod, struct pod_usage *usage)
{
    const struct volume_request request = { .root_dir = m->config->root_dir, .pod = pod };

    usage->volumes = arena_alloc(usage->arena, (pod->spec.volumes.len + 1) * sizeof(*usage->volumes));
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];

        if (!storage_is_ephemeral(volume))
            continue;
        AUTO(free) char *path = volume_mount_source(&request, volume);

        usage->volumes[usage->volumes_len++] = (struct volume_usage){
            .name = arena_strdup(usage->arena, volume->name),
            .files.path = arena_strdup(usage->arena, path),
        };
    }
}

void measure_pod_files(struct measurer *m, const struct k8s_pod *pod, bool background, measure_done_fn done, void *user)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct pod_usage *usage = ARENA_NEW(arena, struct pod_usage);
    const struct rt_runtime *backend = rt_backend_of(m->runtime, pod->metadata.uid, "");
    struct measurement job = { .measurer = m,
                               .arena = arena,
                               .pods = usage,
                               .len = 1,
                               .config = m->config,
                               .images_dir = arena_strdup(arena, backend->images_dir),
                               .background = background,
                               .done = done,
                               .user = user };

    usage->arena = arena;
    usage->uid = arena_strdup(arena, pod->metadata.uid);
    usage->hosts.path = arena_printf(arena, "%s/pods/%s/etc-hosts", m->config->root_dir, usage->uid);
    list_volume_paths(m, pod, usage);
    list_container_paths(m, pod, backend, &job);
    fiber_spawn(&m->fibers, m->loop, "eviction files", walk_files, &job);
}

/* ---- notifications of the kernel ---- */

static void notifier_close(struct notifier *n)
{
    loop_fd_stop(&n->watch);
    cleanup_close(&n->fd);
}

static void notifier_on_event(struct loop_fd *watch, int events)
{
    struct notifier *n = container_of(watch, struct notifier, watch);
    char ignored[4096];

    if (n == &n->measurer->alarm) {
        while (read(n->fd, ignored, sizeof(ignored)) > 0)
            ;
    }
    if (events & LOOP_HANGUP)
        notifier_close(n);
    else if (n->measurer->low_memory)
        n->measurer->low_memory(n->measurer->low_memory_user);
}

static void notifier_init(struct notifier *n, struct measurer *m)
{
    *n = (struct notifier){ .measurer = m, .fd = -1 };
    loop_fd_init(&n->watch, m->loop, "memory pressure", notifier_on_event);
}

void measure_notify_low_memory(struct measurer *m, void (*fn)(void *user), void *user)
{
    /* A trigger is a stall time and a window in microseconds. The first one needs CAP_SYS_RESOURCE. */
    static const char *const triggers[] = { "some 150000 1000000", "some 300000 2000000" };

    m->low_memory = fn;
    m->low_memory_user = user;
    m->stalls.fd = open("/proc/pressure/memory", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (m->stalls.fd >= 0) {
        for (size_t i = 0; i < ARRAY_LEN(triggers); i++) {
            if (write(m->stalls.fd, triggers[i], strlen(triggers[i]) + 1) <= 0)
                continue;
            if (loop_fd_start(&m->stalls.watch, m->stalls.fd, LOOP_URGENT) == 0)
                return;
        }
    }
    notifier_close(&m->stalls);
    log_info("eviction", "the kernel does not report memory stalls; polling only", "path=%s", "/proc/pressure/memory");
}

static void measurer_on_alarm_set(void *user, int fd)
{
    struct measurer *m = user;

    notifier_close(&m->alarm);
    m->alarm.fd = fd;
    if (loop_fd_start(&m->alarm.watch, fd, LOOP_READ) < 0)
        notifier_close(&m->alarm);
}

void measure_set_memory_alarm(struct measurer *m, int64_t bytes)
{
    node_cgroups_set_memory_alarm(m->cgroups, m->settings->cgroup_root, bytes, measurer_on_alarm_set, m);
}

struct measurer *measurer_new(struct loop *loop, struct rt_runtime *runtime, struct node_cgroups *cgroups,
                              const struct config *config, const struct pod_settings *settings)
{
    struct measurer *m = NEW(struct measurer);

    *m = (struct measurer){
        .loop = loop, .runtime = runtime, .cgroups = cgroups, .config = config, .settings = settings
    };
    list_init(&m->disk_reads);
    m->disks.nodefs_available_bytes = m->disks.nodefs_bytes = m->disks.nodefs_inodes_free = m->disks.nodefs_inodes = -1;
    m->disks.imagefs_available_bytes = m->disks.imagefs_bytes = -1;
    m->disks.imagefs_inodes_free = m->disks.imagefs_inodes = -1;
    notifier_init(&m->stalls, m);
    notifier_init(&m->alarm, m);
    return m;
}

struct measurer *measurer_free(struct measurer *m)
{
    if (!m)
        return NULL;
    fiber_group_cancel(&m->fibers);
    list_destroy(&m->disk_reads, struct disk_read, node, disk_read_detach);
    notifier_close(&m->stalls);
    notifier_close(&m->alarm);
    free(m);
    return NULL;
}
