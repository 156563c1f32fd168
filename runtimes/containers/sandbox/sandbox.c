/* SPDX-License-Identifier: Apache-2.0 */
/* All sandboxes: the table of calls, the start and the end of the component, list. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/state_file.h"
#include "base/str.h"
#include "sandbox_internal.h"

/* ---- one sandbox ---- */

#define SANDBOX_SIZE_FIELDS(F)                          \
    F(value, uint64_t, cpu_shares, "cpuShares", 0)      \
    F(value, uint64_t, cpu_period_us, "cpuPeriodUs", 0) \
    F(value, int64_t, cpu_quota_us, "cpuQuotaUs", 0)    \
    F(value, int64_t, memory_bytes, "memoryBytes", 0)
JSON_TYPE(rt_sandbox_size, SANDBOX_SIZE_FIELDS);
JSON_TYPE(sandbox_record, SANDBOX_RECORD_FIELDS);

static char *sandbox_identity(const void *record)
{
    const struct sandbox_record *r = record;

    return r->uid ? xasprintf("%s#%lld", r->uid, (long long)r->attempt) : NULL;
}

static const char *sandbox_pod_uid(const void *record)
{
    return ((const struct sandbox_record *)record)->uid;
}

static bool sandbox_comes_before(const void *a, const void *b)
{
    return ((const struct sandbox *)a)->record.attempt > ((const struct sandbox *)b)->record.attempt;
}

void sandbox_fill_place(struct sandbox *b)
{
    const struct sandbox_record *r = &b->record;

    b->place = (struct rt_sandbox_place){
        .id = r->id,
        .namespace_ = str_or(r->namespace_, ""),
        .hostname = str_or(r->hostname, ""),
        .log_directory = str_or(r->log_directory, "/"),
        .cgroup_parent = str_or(r->cgroup_parent, ""),
        .runtime_handler = str_or(r->runtime_handler, ""),
        .net_ns = r->own_network ? b->net_path : NULL,
        .ipc_ns = r->own_ipc ? b->ipc_path : NULL,
        .uts_ns = r->own_network ? b->uts_path : NULL, /* the node's network goes with the node's name */
        .user_ns = r->users.len ? b->user_path : NULL,
        .users = r->users,
        .pid_ns = r->shared_pid ? b->pid_path : NULL,
        .pid = r->shared_pid ? RT_NS_POD
               : r->host_pid ? RT_NS_NODE
                             : RT_NS_CONTAINER,
        .shm_dir = r->own_ipc ? b->shm_path : "/dev/shm",
        .resolv_conf = b->resolv_path,
        .hostname_file = b->hostname_path,
        .selinux_level = r->selinux_level,
        .runtime = r->runtime,
        .gvisor_pid = r->is_gvisor ? r->pause_pid : 0,
    };
}

enum { PAUSE_RETRY_MS = 1000 };

static void sandbox_on_pause_retry(struct loop_timer *t)
{
    sandbox_watch_pause(container_of(t, struct sandbox, pause_retry), false);
}

static void sandbox_init(void *object)
{
    struct sandbox *b = object;
    const char *dir = b->object.dir;
    struct arena *a = b->object.arena;

    b->s = container_of(b->object.all, struct sandboxes, objects);
    loop_timer_init(&b->pause_retry, b->object.all->loop, "oarsman-pause", sandbox_on_pause_retry);
    b->net_path = arena_printf(a, "%s/ns/net", dir);
    b->ipc_path = arena_printf(a, "%s/ns/ipc", dir);
    b->uts_path = arena_printf(a, "%s/ns/uts", dir);
    b->user_path = arena_printf(a, "%s/ns/user", dir);
    b->pid_path = arena_printf(a, "%s/ns/pid", dir);
    b->shm_path = arena_printf(a, "%s/shm", dir);
    b->files_path = arena_printf(a, "%s/files", dir);
    b->resolv_path = arena_printf(a, "%s/resolv.conf", b->files_path);
    b->hostname_path = arena_printf(a, "%s/hostname", b->files_path);
    b->pause_fd = -1;
    b->nri_phase = !b->record.made ? NRI_UNANNOUNCED : b->record.stopped ? NRI_STOPPED : NRI_ANNOUNCED;
    standby_init(b);
    sleeper_init(b);
    sandbox_fill_place(b);
}

static void sandbox_unwatch_pause(struct sandbox *b)
{
    loop_timer_stop(&b->pause_retry);
    if (b->pause_fd < 0)
        return;
    loop_fd_stop(&b->pause_watch);
    (void)close(b->pause_fd);
    b->pause_fd = -1;
}

static void sandbox_unwatch(void *object)
{
    sandbox_unwatch_pause(object);
    standby_disable(object);
    sleeper_done(&((struct sandbox *)object)->sleeper);
}

/* Packets for one of its addresses go elsewhere. */
static bool sandbox_is_astray(const struct sandbox *b)
{
    const struct sandbox_record *r = &b->record;

    if (b->s->network && rt_network_is_lost(b->s->network, r->id))
        return true;
    for (size_t i = 0; b->s->has_cidr && i < r->ips.len; i++)
        if (!rt_network_has_address(b->s->network, r->ips.items[i]))
            return true;
    return false;
}

static enum rt_sandbox_state sandbox_state(const struct sandbox *b)
{
    const struct sandbox_record *r = &b->record;

    return r->made && !r->stopped && !b->pause_dead && !sandbox_is_astray(b) ? RT_SANDBOX_READY : RT_SANDBOX_NOTREADY;
}

static struct rt_sandbox sandbox_show(const struct sandbox *b)
{
    const struct sandbox_record *r = &b->record;

    return (struct rt_sandbox){
        .id = r->id,
        .uid = r->uid,
        .name = str_or(r->name, ""),
        .namespace_ = str_or(r->namespace_, ""),
        .attempt = (uint32_t)r->attempt,
        .state = sandbox_state(b),
        .created_wall_ns = r->created_wall_ns,
        .ips = { r->ips.items, r->ips.len },
        .resources = r->resources,
        .labels = r->labels,
        .annotations = r->annotations,
        .users = r->users,
        .cgroup = r->cgroup_parent,
        .own_network = r->own_network,
        .shows_sockets = !r->runtime,
        .is_frozen = b->sleeper.is_frozen,
    };
}

static int sandbox_report(const void *object, struct rt_task *t)
{
    const struct rt_sandbox view = sandbox_show(object);

    return rt_task_succeed(t, &view);
}

static void sandbox_report_change(const struct sandbox *b)
{
    const struct rt_event event = { .kind = RT_EVENT_SANDBOX_CHANGED,
                                    .pod_uid = b->record.uid,
                                    .sandbox_id = b->record.id };

    if (!b->record.stopped && b->s->event_fn)
        b->s->event_fn(b->s->event_user, &event);
}

static void sandbox_on_network_lost(void *user, const char *id)
{
    const struct sandboxes *s = user;
    const struct sandbox *b = map_get(&s->objects.by_id, id);

    if (b)
        sandbox_report_change(b);
}

static void sandbox_pause_ended(struct sandbox *b, bool quiet)
{
    sandbox_unwatch_pause(b);
    b->pause_dead = true;
    if (!quiet)
        sandbox_report_change(b);
}

static void sandbox_on_pause_end(struct loop_fd *f, int events)
{
    (void)events;
    sandbox_pause_ended(container_of(f, struct sandbox, pause_watch), false);
}

void sandbox_watch_pause(struct sandbox *b, bool quiet)
{
    if (!(b->record.shared_pid || b->record.runtime) || !b->record.made || b->record.stopped)
        return;
    int r = proc_open((pid_t)b->record.pause_pid, b->record.pause_start_ticks, &b->pause_fd);
    loop_fd_init(&b->pause_watch, b->object.all->loop, "oarsman-pause", sandbox_on_pause_end);
    if (r == 0)
        r = loop_fd_start(&b->pause_watch, b->pause_fd, LOOP_READ);
    if (r == -ESRCH) {
        sandbox_pause_ended(b, quiet);
    } else if (r < 0) {
        sandbox_unwatch_pause(b);
        loop_timer_start(&b->pause_retry, PAUSE_RETRY_MS);
    }
}

static int sandbox_parse_old_network(void *user, const char *text, size_t len, struct err *err)
{
    struct sandbox *b = user;

    return json_decode(&json_raw_type, text, len, NULL, b->object.arena, &b->record.network, err);
}

/* Records of version 1 had the network's part in a file of its own, and the group's. If that file is damaged, the
 * sandbox is replaced, because its address could be given to another pod. */
static int sandbox_take_old_network(struct sandbox *b, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/network/attachments/%s", b->s->run_dir, b->record.id);
    const struct state_file file = { .path = path,
                                     .max_bytes = LIMIT_NETWORK_RECORD_BYTES,
                                     .flags = b->object.all->observed ? STATE_FILE_READ_ONLY : 0,
                                     .parse = sandbox_parse_old_network,
                                     .user = b };
    const int r = state_file_load(&file, err);

    if (r == STATE_FILE_DAMAGED)
        b->record.made = false;
    return r < 0 ? r : 0;
}

/* A sandbox of the first release has its files elsewhere, so it cannot take new containers. */
static bool sandbox_is_outdated(const struct sandbox *b)
{
    AUTO(free) char *path = xasprintf("%s/resolv.conf", b->object.dir);

    return path_presence(path, NULL) == PATH_PRESENT;
}

/* The run directory outlives its mounts in a restarted container, and across systemd's soft reboot. */
static bool sandbox_has_lost_mounts(const struct sandbox *b)
{
    const char *const namespaces[] = { b->place.net_ns, b->place.ipc_ns, b->place.uts_ns, b->place.user_ns,
                                       b->place.pid_ns };
    const char *const dirs[] = { b->shm_path, b->files_path };
    struct statfs fs;
    bool is_mounted;

    for (size_t i = 0; i < ARRAY_LEN(namespaces); i++)
        if (namespaces[i] && statfs(namespaces[i], &fs) == 0 && fs.f_type != NSFS_MAGIC)
            return true;
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        if (run_dir_is_mount_point(dirs[i], &is_mounted, NULL) == 0 && !is_mounted)
            return true;
    return false;
}

static int sandbox_adopt(void *object, struct err *err)
{
    struct sandbox *b = object;
    const bool old = b->record.version < sandbox_kind.record_version;
    int r = old ? sandbox_take_old_network(b, err) : 0;

    if (r == 0 && b->s->network && b->record.network.len > 0)
        r = rt_network_adopt(b->s->network, b->record.id, &b->record.network, err);
    if (r < 0)
        return r;
    if (!str_eq(b->record.boot_id, clock_boot_id()))
        b->record.made = false; /* not on a tmpfs, and the machine has been restarted: only remains are left */
    if (!b->object.all->observed && !b->record.stopped && (sandbox_has_lost_mounts(b) || sandbox_is_outdated(b)))
        b->record.made = false;
    sandbox_watch_pause(b, true);
    sandbox_adopt_cgroup(b);
    standby_adopt(b);
    sleeper_adopt(b);
    b->record.version = sandbox_kind.record_version;
    if (old && rt_object_save(b, NULL) < 0)
        b->s->needs_old_files = true;
    return 0;
}

/* The record comes first and goes with the directory. So there are mounts and an interface only if it was damaged. */
static int sandbox_clean(struct rt_objects *all, const char *id, struct err *err)
{
    static const char *const mounts[] = { "ns/net", "ns/ipc", "ns/uts", "ns/user", "ns/pid", "shm", "files" };
    const struct sandboxes *s = container_of(all, struct sandboxes, objects);
    AUTO(free) char *dir = xasprintf("%s/%s", all->dir, id);
    bool had_mounts = false;

    effect("remove sandbox remains");
    if (waker_undo(dir, err) < 0 || sandbox_container_remove_files(s, id, err) < 0)
        return err->code;
    for (size_t i = 0; i < ARRAY_LEN(mounts); i++) {
        AUTO(free) char *path = xasprintf("%s/%s", dir, mounts[i]);
        had_mounts |= umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0;
    }
    if (had_mounts && s->network)
        rt_network_delete_bridge_port(id);
    return path_remove_tree(dir, err);
}

const struct rt_kind sandbox_kind = {
    .name = "sandbox",
    .folder_effect = "sandbox folder",
    .record_effect = "sandbox record",
    .create_reason = "FailedCreatePodSandBox",
    .object_bytes = sizeof(struct sandbox),
    .record_offset = offsetof(struct sandbox, record),
    .record_type = &sandbox_record_type,
    .record_version = 2,
    .dir_mode = 0711,
    .identity = sandbox_identity,
    .pod_uid = sandbox_pod_uid,
    .before = sandbox_comes_before,
    .init = sandbox_init,
    .unwatch = sandbox_unwatch,
    .adopt = sandbox_adopt,
    .clean = sandbox_clean,
    .copy = sandbox_copy_config,
    .describe = sandbox_describe,
    .create = rt_sandbox_create,
    .destroy = rt_sandbox_destroy,
    .report = sandbox_report,
};

/* ---- what there is ---- */

static void sandboxes_put(void *user, void *thing)
{
    struct sandboxes *s = user;

    s->listed = xgrow(s->listed, &s->listed_cap, s->listed_len + 1, sizeof(*s->listed));
    s->listed[s->listed_len++] = sandbox_show(thing);
}

static struct rt_sandbox_list sandboxes_list(struct rt_sandboxes *h, const char *pod_uid)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);

    s->listed_len = 0;
    rt_by_pod_each(&s->objects.by_pod, pod_uid, sandboxes_put, s);
    return (struct rt_sandbox_list){ s->listed, s->listed_len };
}

void rt_sandbox_place_copy(struct arena *a, const struct rt_sandbox_place *from, struct rt_sandbox_place *ret)
{
    const char **const texts[] = {
        &ret->id,          &ret->hostname,      &ret->log_directory, &ret->cgroup_parent, &ret->runtime_handler,
        &ret->net_ns,      &ret->ipc_ns,        &ret->uts_ns,        &ret->pid_ns,        &ret->shm_dir,
        &ret->resolv_conf, &ret->hostname_file, &ret->namespace_,    &ret->user_ns,       &ret->selinux_level,
        &ret->runtime,
    };

    *ret = *from;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        *texts[i] = arena_strdup(a, *texts[i]);
}

const struct rt_sandbox_place *rt_sandboxes_place(struct rt_sandboxes *h, const char *id)
{
    struct sandbox *b = map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id);

    if (!b)
        return NULL;
    b->place.state = sandbox_state(b);
    return &b->place;
}

/* ---- all of it ---- */

static struct rt_op *sandbox_create_call(struct rt_sandboxes *h, const struct rt_sandbox_config *config,
                                         const struct rt_call *call)
{
    return &rt_object_create(&container_of(h, struct sandboxes, handle)->objects, config, call)->task.op;
}

static struct rt_op *sandbox_remove_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call)
{
    return sandbox_once_awake(rt_object_remove(&container_of(h, struct sandboxes, handle)->objects, id, call));
}

static int sandbox_open_network(struct rt_sandboxes *h, const char *id)
{
    const struct rt_sandbox_place *place = rt_sandboxes_place(h, id);

    if (!place || place->state != RT_SANDBOX_READY)
        return -ENOENT;

    const int fd = open(str_or(place->net_ns, "/proc/self/ns/net"), O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static const struct rt_sandboxes_ops sandboxes_ops = {
    .create = sandbox_create_call,
    .stop = sandbox_stop_call,
    .remove = sandbox_remove_call,
    .list = sandboxes_list,
    .update_resources = sandbox_update_call,
    .update_parent = sandbox_update_parent_call,
    .open_network = sandbox_open_network,
    .activity = sandbox_activity_call,
    .sleep = sandbox_sleep_call,
    .wake = sandbox_wake_call,
    .thaw = sandbox_thaw_call,
};

int rt_sandboxes_new(struct loop *loop, const struct rt_sandboxes_config *config, struct rt_sandboxes **ret,
                     struct err *err)
{
    struct sandboxes *s = NEW(struct sandboxes);
    int r;

    s->ops = sandboxes_ops;
    s->arena = arena_new(SIZE_MAX);
    s->ops.name = arena_strdup(s->arena, config->name);
    s->handle.ops = &s->ops;
    s->run_dir = arena_strdup(s->arena, config->run_dir);
    s->pause = arena_strdup(s->arena, config->pause);
    s->waker = arena_strdup(s->arena, config->waker);
    s->waker_cgroup = arena_strdup(s->arena, config->waker_cgroup);
    s->network = config->network;
    s->cgroups = config->cgroups;
    r = rt_objects_init(&s->objects, &sandbox_kind, loop, xasprintf("%s/sandboxes", config->run_dir), err);
    s->objects.observed = config->observes;
    if (r == 0)
        r = rt_objects_adopt(&s->objects, err);
    /* of records of version 1: every sandbox has taken its part */
    if (r == 0 && !config->observes && !s->needs_old_files) {
        AUTO(free) char *old = xasprintf("%s/network", s->run_dir);
        r = path_remove_tree(old, err);
    }
    if (r < 0) {
        rt_sandboxes_free(&s->handle);
        return r;
    }
    if (s->network) {
        rt_network_adopted(s->network);
        rt_network_on_loss(s->network, sandbox_on_network_lost, s);
    }
    *ret = &s->handle;
    return 0;
}

int rt_sandboxes_look(struct rt_sandboxes *h, struct err *err)
{
    return rt_objects_reload(&container_of(h, struct sandboxes, handle)->objects, err);
}

bool rt_sandboxes_are_busy(struct rt_sandboxes *h)
{
    return rt_objects_are_busy(&container_of(h, struct sandboxes, handle)->objects);
}

struct rt_sandboxes *rt_sandboxes_free(struct rt_sandboxes *h)
{
    struct sandboxes *s = h ? container_of(h, struct sandboxes, handle) : NULL;

    if (!s)
        return NULL;
    if (s->network)
        rt_network_on_loss(s->network, NULL, NULL);
    standby_disable_all(s);
    rt_objects_done(&s->objects);
    map_destroy(&s->parent_limits, free);
    free(s->listed);
    arena_unref(s->arena);
    free(s);
    return NULL;
}

void rt_sandboxes_set_events(struct rt_sandboxes *h, rt_event_fn fn, void *user)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);

    s->event_fn = fn;
    s->event_user = user;
}

int rt_sandboxes_set_cidr(struct rt_sandboxes *h, const char *cidr, struct err *err)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    int r = rt_network_set_cidr(s->network, cidr, err);
    const char *id;
    void *value;

    if (r < 0)
        return r;
    s->has_cidr = true;
    for (size_t i = 0; map_next(&s->objects.by_id, &i, &id, &value);)
        if (sandbox_is_astray(value))
            sandbox_report_change(value);
    return 0;
}
