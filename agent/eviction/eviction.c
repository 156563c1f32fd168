/* SPDX-License-Identifier: Apache-2.0 */
/*
 * eviction.c - measures what pods use, and evicts those that have to go.
 *
 * Every ten seconds the disk use of pods with a limit of local storage is compared with that limit. When the node is
 * short of something (agent/node/pressure.c), what all pods use of it is measured, one pod is chosen
 * (decide/eviction.h), and the answer comes when it has gone. Only what is needed is measured, on a worker.
 */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "base/worker.h"
#include "decide/admission.h"
#include "decide/containers.h"
#include "decide/eviction.h"
#include "decide/storage.h"
#include "eviction/eviction.h"
#include "host/host.h"
#include "k8s/object.h"
#include "node/facts.h"
#include "oci/oci.h"
#include "pod/pods.h"
#include "sandbox/usage.h"
#include "volume/volume.h"

enum {
    PERIOD_MS = 10000, /* as a kubelet */
    REST_FACTOR = 20,  /* a long walk is repeated after so many times its length */
    HARD_GRACE_MS = 1000,
    GOES_POLL_MS = 50,
    GOES_MS = 30000, /* then the next one goes, too */
};

static const char *const signals[] = {
    "memory.available",  "allocatableMemory.available", "nodefs.available", "nodefs.inodesFree",
    "imagefs.available", "imagefs.inodesFree",          "pid.available",    STORAGE_VOLUME_SIGNAL,
    STORAGE_POD_SIGNAL,  STORAGE_CONTAINER_SIGNAL,
};

struct measured {
    const char *uid;
    struct storage_use use;
};

struct eviction {
    struct loop *loop;
    struct pods *pods; /* NULL: nobody wants to know any more */
    struct host *host;
    const struct config *config;
    struct loop_timer timer;
    struct worker_job job;
    bool busy;
    atomic_bool interrupted; /* the round is about limits, and the node has become short of something */
    uint64_t counts[ARRAY_LEN(signals)];
    /* one round */
    struct arena *arena;
    struct measured *items;
    size_t len, cap;
    int64_t took_ms;
    struct rt_usage *usage; /* of groups; NULL: they are not asked about */
    bool relieves;          /* it is about what the node is short of, not about limits */
    /* what the node is short of; relieved NULL: nothing */
    struct node_shortage shortage;
    eviction_done_fn relieved;
    void *relieved_user;
    char *victim; /* that is on its way out; NULL: none */
    int64_t victim_until_ms;
    struct loop_timer goes;
};

/* ---- in a worker ---- */

#define IOPRIO_WHO_THREAD 1
#define IOPRIO_IDLE       (3 << 13)

static void eviction_run(struct worker_job *job)
{
    struct eviction *e = container_of(job, struct eviction, job);
    int64_t began_ms = clock_boot_ms();

    if (!e->relieves) /* others' work comes first: nobody waits for this */
        (void)syscall(SYS_ioprio_set, IOPRIO_WHO_THREAD, 0, IOPRIO_IDLE);
    if (e->usage)
        rt_usage_measure(e->usage, RT_USAGE_PODS | RT_USAGE_CONTAINERS);
    for (size_t i = 0; i < e->len && !atomic_load(&e->interrupted); i++)
        e->items[i].use.bytes = path_disk_use(e->items[i].use.path, &e->items[i].use.inodes);
    if (!e->relieves)
        (void)syscall(SYS_ioprio_set, IOPRIO_WHO_THREAD, 0, 0);
    e->took_ms = clock_boot_ms() - began_ms;
}

/* ---- what there is to measure ---- */

static void eviction_add(struct eviction *e, const struct pod_view *pod, struct storage_use use)
{
    if (!use.path)
        return;
    e->items = xgrow(e->items, &e->cap, e->len + 1, sizeof(*e->items));
    use.volume = arena_strdup(e->arena, use.volume);
    use.container = arena_strdup(e->arena, use.container);
    e->items[e->len++] = (struct measured){ arena_strdup(e->arena, pod->uid), use };
}

static void eviction_add_volumes(struct eviction *e, const struct pod_view *pod)
{
    const struct volume_request request = { .root_dir = e->config->root_dir, .pod = pod->pod };
    AUTO(volume_paths_done) struct volume_paths paths = { .len = 0 };

    volumes_paths(&request, &paths);
    for (size_t i = 0; i < pod->pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->pod->spec.volumes.items[i];
        if (v->empty_dir && str_empty(v->empty_dir->medium))
            eviction_add(e, pod,
                         (struct storage_use){ .volume = v->name,
                                               .path = arena_strdup(e->arena, volume_paths_get(&paths, v->name)) });
    }
}

static void eviction_add_pod(struct eviction *e, const struct pod_view *pod, bool layers, bool volumes)
{
    struct pod_log log;

    if (volumes)
        eviction_add_volumes(e, pod);
    for (size_t i = 0; i < containers_len(pod->pod); i++) {
        const char *name = containers_at(pod->pod, i).spec->name;
        if (!pods_log(e->pods, pod->namespace_, pod->name, name, false, &log) || !log.running)
            continue;
        *strrchr(log.path, '/') = '\0'; /* the folder: also of what was rotated */
        if (volumes)
            eviction_add(e, pod, (struct storage_use){ .container = name, .path = arena_strdup(e->arena, log.path) });
        if (layers)
            eviction_add(e, pod,
                         (struct storage_use){ .container = name,
                                               .path = arena_printf(e->arena, "%s/" RT_OCI_LAYER, e->config->state_dir,
                                                                    log.container_id) });
    }
}

/* ---- limits of local storage ---- */

static void eviction_count(struct eviction *e, const char *signal)
{
    for (size_t i = 0; i < ARRAY_LEN(signals); i++)
        e->counts[i] += str_eq(signals[i], signal);
}

static void storage_judge(struct eviction *e, size_t first, size_t len)
{
    struct storage_use *use = xcalloc(len, sizeof(*use));
    struct pod_view pod;
    const char *uid = e->items[first].uid, *signal;

    for (size_t i = 0; i < len; i++)
        use[i] = e->items[first + i].use;
    if (pods_find_uid(e->pods, uid, &pod) && pod.pod && !pod.is_evicted && !pod_is_critical(pod.pod)) {
        const char *message = storage_excess(pod.pod, use, len, e->arena, &signal);
        if (message) {
            eviction_count(e, signal);
            (void)pods_evict(e->pods, uid, "Evicted", message, NULL, HARD_GRACE_MS);
        }
    }
    free(use);
}

static void judge_limits(struct eviction *e)
{
    size_t len;

    for (size_t i = 0; i < e->len; i += len) {
        for (len = 1; i + len < e->len && str_eq(e->items[i + len].uid, e->items[i].uid);)
            len++;
        storage_judge(e, i, len);
    }
}

/* ---- what the node is short of ---- */

static void eviction_end(struct eviction *e, bool any)
{
    free(TAKE_PTR(e->victim));
    TAKE(e->relieved, NULL)(e->relieved_user, any);
}

static void on_goes(struct loop_timer *t)
{
    struct eviction *e = container_of(t, struct eviction, goes);
    struct pod_view pod;

    if (pods_find_uid(e->pods, e->victim, &pod) && !pod.is_cleaned && clock_boot_ms() < e->victim_until_ms)
        loop_timer_start(t, GOES_POLL_MS);
    else
        eviction_end(e, true);
}

static void use_of_groups(const struct eviction *e, const char *uid, struct eviction_use *ret)
{
    const struct rt_usage *u = e->usage;
    const struct rt_usage_pod *pod = NULL;

    for (size_t i = 0; i < u->len && !pod; i++)
        if (str_eq(u->pods[i].uid, uid) && u->pods[i].group.known)
            pod = &u->pods[i];
    if (!pod)
        return;
    bool pids = str_eq(e->shortage.resource, "pids");
    struct eviction_part *parts = arena_alloc(e->arena, (pod->containers_len + 1) * sizeof(*parts));
    ret->used = (int64_t)(pids ? pod->group.used.pids : pod->group.used.memory_working_set_bytes);
    for (size_t i = 0; parts && i < pod->containers_len; i++)
        parts[ret->parts_len++] =
            (struct eviction_part){ pod->containers[i].name,
                                    (int64_t)pod->containers[i].group.used.memory_working_set_bytes };
    ret->parts = parts;
}

static void use_of_disk(const struct eviction *e, const char *uid, struct eviction_use *ret)
{
    bool inodes = str_eq(e->shortage.resource, "inodes");
    struct eviction_part *parts = arena_alloc(e->arena, (e->len + 1) * sizeof(*parts));

    ret->used = 0;
    for (size_t i = 0; parts && i < e->len; i++) {
        const struct storage_use *use = &e->items[i].use;
        const int64_t amount = inodes ? use->inodes : use->bytes;
        if (!str_eq(e->items[i].uid, uid))
            continue;
        ret->used += amount;
        if (use->container && ret->parts_len && str_eq(parts[ret->parts_len - 1].container, use->container))
            parts[ret->parts_len - 1].used += amount;
        else if (use->container)
            parts[ret->parts_len++] = (struct eviction_part){ use->container, amount };
    }
    ret->parts = parts;
}

static int64_t grace_of(const struct eviction *e, const struct k8s_pod *pod)
{
    int64_t own_s = pod->spec.termination_grace_period_seconds.has ? pod->spec.termination_grace_period_seconds.value
                                                                   : 30,
            most_s = e->config->eviction_max_grace_s;
    return e->shortage.hard ? HARD_GRACE_MS : (most_s < 0 || own_s < most_s ? own_s : most_s) * 1000;
}

static void judge_shortage(struct eviction *e)
{
    const struct eviction_need need = { e->shortage.resource, e->shortage.threshold, e->shortage.available };
    struct eviction_use *uses = arena_alloc(e->arena, (pods_len(e->pods) + 1) * sizeof(*uses));
    struct json_map annotations;
    struct pod_view pod;
    size_t len = 0;

    for (size_t i = 0; uses && pods_next(e->pods, &i, &pod);) {
        if (!pod.pod || !pod.sandbox_id || pod.is_evicted)
            continue;
        uses[len] = (struct eviction_use){ .pod = pod.pod, .used = -1 };
        (e->usage ? use_of_groups : use_of_disk)(e, pod.uid, &uses[len++]);
    }
    const struct eviction_use *victim = eviction_choose(&need, uses, len);
    if (!victim) {
        log_warn("pod", "no pod may be evicted", "signal=%s pods=%zu", e->shortage.signal, len);
        eviction_end(e, false);
        return;
    }
    const char *message = eviction_message(&need, victim, e->arena, &annotations);
    log_warn("pod", "evicted", "pod=%s/%s signal=%s used=%lld", victim->pod->metadata.namespace,
             victim->pod->metadata.name, e->shortage.signal, (long long)victim->used);
    eviction_count(e, e->shortage.signal);
    e->victim = xstrdup(victim->pod->metadata.uid);
    e->victim_until_ms = clock_boot_ms() + GOES_MS;
    (void)pods_evict(e->pods, e->victim, "Evicted", message, &annotations, grace_of(e, victim->pod));
    loop_timer_start(&e->goes, GOES_POLL_MS);
}

/* ---- rounds ---- */

static void eviction_on_measured(struct worker_job *job)
{
    struct eviction *e = container_of(job, struct eviction, job);
    int64_t rest_ms = e->took_ms * REST_FACTOR;

    e->busy = false;
    if (e->pods && !atomic_load(&e->interrupted))
        (e->relieves ? judge_shortage : judge_limits)(e);
    e->arena = arena_unref(e->arena);
    if (e->pods)
        loop_timer_start(&e->timer, e->relieved && !e->victim ? 0 : rest_ms > PERIOD_MS ? rest_ms : PERIOD_MS);
}

static void eviction_begin(struct eviction *e)
{
    const struct node_shortage *s = &e->shortage;
    bool disk = s->of_layers || s->of_volumes;
    struct pod_view pod;

    loop_timer_stop(&e->timer);
    atomic_store(&e->interrupted, false);
    e->len = 0;
    e->usage = NULL;
    e->relieves = e->relieved && !e->victim;
    e->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    for (size_t i = 0; pods_next(e->pods, &i, &pod);) {
        if (!pod.pod || !pod.sandbox_id || pod.is_evicted)
            continue;
        if (e->relieves && disk)
            eviction_add_pod(e, &pod, s->of_layers, s->of_volumes);
        else if (!e->relieves && storage_is_limited(pod.pod))
            eviction_add_pod(e, &pod, true, true);
    }
    if (e->relieves && !disk)
        e->usage = host_usage(e->host, e->arena);
    e->busy = e->len > 0 || e->relieves;
    if (e->busy) {
        worker_submit(e->loop, WORKER_DISK, &e->job, eviction_run, eviction_on_measured);
        return;
    }
    e->arena = arena_unref(e->arena);
    loop_timer_start(&e->timer, PERIOD_MS);
}

static void eviction_on_timer(struct loop_timer *t)
{
    eviction_begin(container_of(t, struct eviction, timer));
}

void eviction_relieve(struct eviction *e, const struct node_shortage *s, eviction_done_fn done, void *user)
{
    e->shortage = *s;
    e->relieved = done;
    e->relieved_user = user;
    if (e->busy)
        atomic_store(&e->interrupted, true);
    else
        eviction_begin(e);
}

void eviction_metrics(const struct eviction *e, struct buf *out)
{
    buf_puts(out, "# HELP kubelet_evictions Pods that the node has evicted, by what was short or exceeded.\n"
                  "# TYPE kubelet_evictions counter\n");
    for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
        metric_series(out, "kubelet_evictions", "eviction_signal", signals[i]);
        buf_printf(out, " %llu\n", (unsigned long long)e->counts[i]);
    }
}

struct eviction *eviction_new(struct loop *loop, struct pods *pods, struct host *host, const struct config *config)
{
    struct eviction *e = NEW(struct eviction);

    *e = (struct eviction){ .loop = loop, .pods = pods, .host = host, .config = config };
    loop_timer_init(&e->timer, loop, "eviction", eviction_on_timer);
    loop_timer_init(&e->goes, loop, "eviction", on_goes);
    loop_timer_start(&e->timer, PERIOD_MS);
    return e;
}

struct eviction *eviction_free(struct eviction *e)
{
    if (!e)
        return NULL;
    loop_timer_stop(&e->timer);
    loop_timer_stop(&e->goes);
    e->pods = NULL;
    if (e->busy)
        worker_drain(e->loop);
    free(e->victim);
    free(e->items);
    free(e);
    return NULL;
}
