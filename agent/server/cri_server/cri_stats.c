/* SPDX-License-Identifier: Apache-2.0 */
/* cri_stats.c - the resource usage of containers, pods and images. Each call measures it once (sandbox/usage.h). */
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/work.h"
#include "cri_private.h"
#include "oci/oci.h"
#include "sandbox/usage.h"

struct container_sample {
    const struct rt_container *container; /* holds a reference */
    const struct rt_usage_container *now; /* NULL: the container is not running */
    char *layer;                          /* the path of the writable layer */
    int64_t layer_bytes;
};
struct stats_call {
    struct cri *cri;
    struct grpc_call *call;
    void (*respond)(struct stats_call *m);
    struct worker_job job;
    struct arena *arena;
    struct rt_usage *usage;
    struct container_sample *items;
    size_t len;
    struct cri_pod_sandbox_attributes *pods; /* NULL: the call is only for containers */
    size_t pods_len;
};

static struct stats_call *stats_call_new(struct cri *c, struct grpc_call *call, void (*respond)(struct stats_call *m))
{
    struct stats_call *m = NEW(struct stats_call);

    *m = (struct stats_call){ .cri = c, .call = call, .respond = respond, .arena = arena_new(SIZE_MAX) };
    m->usage = rt_usage_list(m->arena, c->view->cgroups,
                             &(struct rt_runtime){ .sandboxes = c->sandboxes, .containers = c->containers });
    return m;
}

static void stats_call_free(struct stats_call *m)
{
    for (size_t i = 0; i < m->len; i++) {
        rt_container_unref(m->items[i].container);
        free(m->items[i].layer);
    }
    arena_unref(m->arena);
    free(m->items);
    free(m->pods);
    free(m);
}

/* ---- the statistics of one container ---- */

static struct cri_uint64_value *uint64_value(struct arena *arena, uint64_t value)
{
    struct cri_uint64_value *v = ARENA_NEW(arena, struct cri_uint64_value);

    if (v)
        v->value = value;
    return v;
}

static struct cri_cpu_usage *cpu_usage(struct arena *arena, const struct rt_usage_group *g)
{
    struct cri_cpu_usage *u = ARENA_NEW(arena, struct cri_cpu_usage);

    if (u)
        *u = (struct cri_cpu_usage){ .timestamp = g->wall_ns,
                                     .usage_core_nano_seconds = uint64_value(arena, g->used.cpu_usage_ns) };
    return u;
}

static struct cri_memory_usage *memory_usage(struct arena *arena, const struct rt_usage_group *g)
{
    struct cri_memory_usage *u = ARENA_NEW(arena, struct cri_memory_usage);

    if (u)
        *u = (struct cri_memory_usage){ .timestamp = g->wall_ns,
                                        .working_set_bytes = uint64_value(arena, g->used.memory_working_set_bytes),
                                        .usage_bytes = uint64_value(arena, g->used.memory_usage_bytes),
                                        .rss_bytes = uint64_value(arena, g->used.memory_rss_bytes),
                                        .page_faults = uint64_value(arena, g->used.page_faults),
                                        .major_page_faults = uint64_value(arena, g->used.major_page_faults) };
    return u;
}

static struct cri_filesystem_usage *disk_usage(struct arena *arena, const char *path, int64_t bytes)
{
    struct cri_filesystem_identifier *id = ARENA_NEW(arena, struct cri_filesystem_identifier);
    struct cri_filesystem_usage *u = ARENA_NEW(arena, struct cri_filesystem_usage);

    if (!id || !u || bytes < 0) /* A failed measurement is left out of the response. */
        return NULL;
    id->mountpoint = arena_strdup(arena, path);
    *u = (struct cri_filesystem_usage){ .timestamp = clock_wall_ns(),
                                        .fs_id = id,
                                        .used_bytes = uint64_value(arena, (uint64_t)bytes) };
    return u;
}

static struct cri_container_stats stats_of(const struct container_sample *u, struct arena *arena)
{
    const struct rt_container *x = u->container;
    struct cri_container_stats stats = {
        .attributes = { .id = x->id,
                        .metadata = { .name = x->name, .attempt = x->attempt },
                        .labels = x->labels,
                        .annotations = x->annotations },
    };

    if (u->now && u->now->group.known) {
        stats.cpu = cpu_usage(arena, &u->now->group);
        stats.memory = memory_usage(arena, &u->now->group);
    }
    stats.writable_layer = disk_usage(arena, u->layer, u->layer_bytes);
    return stats;
}

/* ---- measuring ---- */

static void cri_measure(struct worker_job *job)
{
    struct stats_call *m = container_of(job, struct stats_call, job);

    rt_usage_measure(m->usage, RT_USAGE_CONTAINERS | (m->pods ? RT_USAGE_PODS | RT_USAGE_NETWORK : 0));
    for (size_t i = 0; i < m->len; i++)
        m->items[i].layer_bytes = path_disk_use(m->items[i].layer, NULL);
}

static void cri_measured(struct worker_job *job)
{
    struct stats_call *m = container_of(job, struct stats_call, job);

    m->respond(m);
    stats_call_free(m);
}

static const struct rt_usage_container *find_container_usage(const struct rt_usage *u, const char *id)
{
    for (size_t i = 0; i < u->len; i++)
        for (size_t k = 0; k < u->pods[i].containers_len; k++)
            if (str_eq(u->pods[i].containers[k].id, id))
                return &u->pods[i].containers[k];
    return NULL;
}

/* Measures the running containers. A container that the filter selects by ID is included even if it has exited. */
static void stats_call_start(struct stats_call *m, const struct cri_container_stats_filter *f)
{
    struct rt_containers *containers = m->cri->containers;
    struct rt_container_list list = containers->ops->list(containers, NULL);
    struct rt_usage *usage = m->usage;
    size_t pods = 0;

    for (size_t i = 0; i < usage->len; i++)
        if (cri_id_matches(usage->pods[i].sandbox_id, f->pod_sandbox_id))
            usage->pods[pods++] = usage->pods[i];
    usage->len = pods;
    m->items = xcalloc(list.len + 1, sizeof(*m->items));
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_container *x = list.items[i];
        if (!cri_id_matches(x->id, f->id) || !cri_id_matches(x->sandbox_id, f->pod_sandbox_id) ||
            !cri_labels_match(&x->labels, &f->label_selector))
            continue;
        if (x->state != RT_CONTAINER_RUNNING && str_empty(f->id))
            continue;
        m->items[m->len++] = (struct container_sample){
            .container = rt_container_ref(x),
            .now = find_container_usage(usage, x->id),
            .layer = xasprintf("%s/" RT_OCI_LAYER "/upper", m->cri->opts.config->state_dir, x->id),
        };
    }
    worker_submit(m->cri->loop, WORKER_DISK, &m->job, cri_measure, cri_measured);
}

/* ---- containers ---- */

static void send_container_stats(struct stats_call *m)
{
    const struct cri_container_stats stats = stats_of(&m->items[0], grpc_call_arena(m->call));

    grpc_respond(m->call, &(struct cri_container_stats_response){ .stats = &stats });
}

void cri_container_stats(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_container_stats_request *q = request;
    struct err err = ERR_INIT;
    const struct rt_container *x = cri_find_container(user, q->container_id, &err);

    if (x)
        stats_call_start(stats_call_new(user, call, send_container_stats),
                         &(struct cri_container_stats_filter){ .id = x->id, .pod_sandbox_id = x->sandbox_id });
    else
        cri_fail(call, &err);
}

static void send_container_stats_list(struct stats_call *m)
{
    struct arena *arena = grpc_call_arena(m->call);
    struct cri_container_stats *items = arena_alloc(arena, (m->len + 1) * sizeof(*items));
    struct cri_list_container_stats_response response = { .stats = { items, items ? m->len : 0 } };

    for (size_t i = 0; i < response.stats.len; i++)
        items[i] = stats_of(&m->items[i], arena);
    grpc_respond(m->call, &response);
}

void cri_list_container_stats(void *user, struct grpc_call *call, const void *request)
{
    static const struct cri_container_stats_filter all;
    const struct cri_list_container_stats_request *q = request;
    struct err err = ERR_INIT;

    if (cri_refresh(user, &err) == 0)
        stats_call_start(stats_call_new(user, call, send_container_stats_list), q->filter ? q->filter : &all);
    else
        cri_fail(call, &err);
}

/* ---- pods ---- */

static struct cri_pod_sandbox_attributes copy_attributes(const struct rt_sandbox *s, struct arena *arena)
{
    return (struct cri_pod_sandbox_attributes){
        .id = arena_strdup(arena, s->id),
        .metadata = { .name = arena_strdup(arena, s->name),
                      .uid = arena_strdup(arena, s->uid),
                      .namespace_ = arena_strdup(arena, s->namespace_),
                      .attempt = s->attempt },
        .labels = rt_labels_copy(arena, &s->labels),
        .annotations = rt_labels_copy(arena, &s->annotations),
    };
}

static struct cri_network_usage *network_usage(struct arena *arena, const struct rt_usage_pod *pod)
{
    struct cri_network_usage *n = ARENA_NEW(arena, struct cri_network_usage);
    struct cri_network_interface_usage *items = arena_alloc(arena, (pod->interfaces_len + 1) * sizeof(*items));

    if (!n || !items || !pod->interfaces_len)
        return NULL;
    for (size_t i = 0; i < pod->interfaces_len; i++) {
        const struct rt_usage_interface *x = &pod->interfaces[i];
        items[i] = (struct cri_network_interface_usage){ .name = arena_strdup(arena, x->name),
                                                         .rx_bytes = uint64_value(arena, x->rx_bytes),
                                                         .rx_errors = uint64_value(arena, x->rx_errors),
                                                         .tx_bytes = uint64_value(arena, x->tx_bytes),
                                                         .tx_errors = uint64_value(arena, x->tx_errors) };
    }
    *n = (struct cri_network_usage){ .timestamp = pod->group.wall_ns,
                                     .default_interface = items,
                                     .interfaces = { items, pod->interfaces_len } };
    return n;
}

static struct cri_pod_sandbox_stats
stats_of_pod(const struct stats_call *m, const struct cri_pod_sandbox_attributes *attributes, struct arena *arena)
{
    struct cri_linux_pod_sandbox_stats *stats = ARENA_NEW(arena, struct cri_linux_pod_sandbox_stats);
    struct cri_container_stats *items = arena_alloc(arena, (m->len + 1) * sizeof(*items));
    struct cri_process_usage *processes = ARENA_NEW(arena, struct cri_process_usage);

    if (!stats || !items || !processes)
        return (struct cri_pod_sandbox_stats){ .attributes = *attributes };
    stats->containers.items = items;
    for (size_t i = 0; i < m->len; i++)
        if (str_eq(m->items[i].container->sandbox_id, attributes->id))
            items[stats->containers.len++] = stats_of(&m->items[i], arena);
    for (size_t i = 0; i < m->usage->len; i++) {
        const struct rt_usage_pod *pod = &m->usage->pods[i];
        if (!str_eq(pod->sandbox_id, attributes->id) || !pod->group.known)
            continue;
        stats->cpu = cpu_usage(arena, &pod->group);
        stats->memory = memory_usage(arena, &pod->group);
        stats->network = network_usage(arena, pod);
        *processes = (struct cri_process_usage){ .timestamp = pod->group.wall_ns,
                                                 .process_count = uint64_value(arena, pod->group.used.pids) };
        stats->process = processes;
    }
    return (struct cri_pod_sandbox_stats){ .attributes = *attributes, .linux_ = stats };
}

static void send_pod_stats(struct stats_call *m)
{
    const struct cri_pod_sandbox_stats stats = stats_of_pod(m, m->pods, grpc_call_arena(m->call));

    grpc_respond(m->call, &(struct cri_pod_sandbox_stats_response){ .stats = &stats });
}

static void send_pod_stats_list(struct stats_call *m)
{
    struct arena *arena = grpc_call_arena(m->call);
    struct cri_pod_sandbox_stats *items = arena_alloc(arena, (m->pods_len + 1) * sizeof(*items));
    struct cri_list_pod_sandbox_stats_response response = { .stats = { items, items ? m->pods_len : 0 } };

    for (size_t i = 0; i < response.stats.len; i++)
        items[i] = stats_of_pod(m, &m->pods[i], arena);
    grpc_respond(m->call, &response);
}

void cri_sandbox_stats(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_pod_sandbox_stats_request *q = request;
    struct err err = ERR_INIT;
    const struct rt_sandbox *s = cri_find_sandbox(user, q->pod_sandbox_id, &err);

    if (!s) {
        cri_fail(call, &err);
        return;
    }
    struct stats_call *m = stats_call_new(user, call, send_pod_stats);
    m->pods = NEW(struct cri_pod_sandbox_attributes);
    *m->pods = copy_attributes(s, grpc_call_arena(call));
    stats_call_start(m, &(struct cri_container_stats_filter){ .pod_sandbox_id = m->pods->id });
}

void cri_list_sandbox_stats(void *user, struct grpc_call *call, const void *request)
{
    static const struct cri_pod_sandbox_stats_filter all;
    const struct cri_list_pod_sandbox_stats_request *q = request;
    const struct cri_pod_sandbox_stats_filter *f = q->filter ? q->filter : &all;
    struct cri *c = user;
    struct err err = ERR_INIT;

    if (cri_refresh(c, &err) < 0) {
        cri_fail(call, &err);
        return;
    }
    struct rt_sandbox_list list = c->sandboxes->ops->list(c->sandboxes, NULL);
    struct stats_call *m = stats_call_new(c, call, send_pod_stats_list);
    m->pods = xcalloc(list.len + 1, sizeof(*m->pods));
    for (size_t i = 0; i < list.len; i++)
        if (list.items[i].state == RT_SANDBOX_READY && cri_id_matches(list.items[i].id, f->id) &&
            cri_labels_match(&list.items[i].labels, &f->label_selector))
            m->pods[m->pods_len++] = copy_attributes(&list.items[i], grpc_call_arena(call));
    stats_call_start(m, &(struct cri_container_stats_filter){ .pod_sandbox_id = f->id });
}

/* ---- images ---- */

struct image_fs_call {
    struct work work;
    struct grpc_call *call;
    const char *path, *layers;
    int64_t bytes, layers_bytes;
};

static int measure_images(void *request, struct err *err)
{
    struct image_fs_call *m = request;

    (void)err;
    m->bytes = path_disk_use(arena_printf(m->work.arena, "%s/.", m->path), NULL);
    m->layers_bytes = path_disk_use(arena_printf(m->work.arena, "%s/.", m->layers), NULL);
    return 0;
}

static void send_image_fs_info(void *user, const struct err *err)
{
    const struct image_fs_call *m = user;
    struct arena *arena = grpc_call_arena(m->call);
    const struct cri_filesystem_usage *images = disk_usage(arena, m->path, m->bytes),
                                      *containers = disk_usage(arena, m->layers, m->layers_bytes);

    (void)err;
    grpc_respond(m->call,
                 &(struct cri_image_fs_info_response){ .image_filesystems = { images, images != NULL },
                                                       .container_filesystems = { containers, containers != NULL } });
}

void cri_image_fs_info(void *user, struct grpc_call *call, const void *request)
{
    const struct cri *c = user;
    struct image_fs_call *m = work_new(sizeof(*m));

    (void)request;
    m->call = call;
    m->path = arena_printf(m->work.arena, "%s/images", c->opts.config->state_dir);
    m->layers = arena_printf(m->work.arena, "%s/containers", c->opts.config->state_dir);
    work_start(&m->work, c->loop, WORKER_DISK, measure_images, send_image_fs_info, m);
}
