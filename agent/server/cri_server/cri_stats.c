/* SPDX-License-Identifier: Apache-2.0 */
/* cri_stats.c - the resource usage of containers, pods and images. Each call measures it once (sandbox/usage.h). */
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "cri_private.h"
#include "oci/oci.h"
#include "sandbox/usage.h"

struct container_sample {
    const struct rt_container *container; /* holds a reference */
    const struct rt_usage_container *now; /* NULL: the container is not running */
    char *layer;                          /* the path of the writable layer */
    int64_t layer_bytes;
};
struct cri_measurement {
    struct arena *arena;
    struct rt_usage *usage;
    struct container_sample *items;
    size_t len;
    bool includes_pods;
};

static void cri_measurement_done(struct cri_measurement *m)
{
    for (size_t i = 0; i < m->len; i++) {
        rt_container_unref(m->items[i].container);
        free(m->items[i].layer);
    }
    arena_unref(m->arena);
    free(m->items);
}
DEFINE_CLEANUP_DONE(struct cri_measurement, cri_measurement_done)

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

static int measure_on_worker(void *user, struct err *err)
{
    struct cri_measurement *m = user;

    (void)err;
    rt_usage_measure(m->usage, RT_USAGE_CONTAINERS | (m->includes_pods ? RT_USAGE_PODS | RT_USAGE_NETWORK : 0));
    for (size_t i = 0; i < m->len; i++)
        m->items[i].layer_bytes = path_disk_use(m->items[i].layer, NULL);
    return 0;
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
static int measure(struct cri *c, const struct cri_container_stats_filter *f, struct cri_measurement *m,
                   struct err *err)
{
    m->arena = arena_new(SIZE_MAX);
    m->usage = rt_usage_list(m->arena, c->view->cgroups,
                             &(struct rt_runtime){ .sandboxes = c->sandboxes, .containers = c->containers });

    struct rt_usage *usage = m->usage;
    size_t pods = 0;
    for (size_t i = 0; i < usage->len; i++)
        if (cri_id_matches(usage->pods[i].sandbox_id, f->pod_sandbox_id))
            usage->pods[pods++] = usage->pods[i];
    usage->len = pods;

    const struct rt_container_list list = c->containers->ops->list(c->containers, NULL);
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
            .layer = xasprintf("%s/" RT_OCI_LAYER "/upper", c->opts.config->state_dir, x->id),
        };
    }
    return fiber_run_on_worker(WORKER_DISK, measure_on_worker, m, err);
}

/* ---- containers ---- */

static int serve_container_stats(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_container_stats_request *q = request;
    AUTO(cri_measurement_done) struct cri_measurement m = { .includes_pods = false };

    const struct rt_container *x = cri_find_container(c, q->container_id, err);
    if (!x)
        return err->code;

    const int r =
        measure(c, &(struct cri_container_stats_filter){ .id = x->id, .pod_sandbox_id = x->sandbox_id }, &m, err);
    if (r < 0)
        return r;

    const struct cri_container_stats stats = stats_of(&m.items[0], grpc_call_arena(call));
    grpc_respond(call, &(struct cri_container_stats_response){ .stats = &stats });
    return 0;
}

void cri_container_stats(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_container_stats);
}

static int serve_container_stats_list(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    static const struct cri_container_stats_filter all;
    const struct cri_list_container_stats_request *q = request;
    struct arena *arena = grpc_call_arena(call);
    AUTO(cri_measurement_done) struct cri_measurement m = { .includes_pods = false };

    int r = cri_refresh(c, err);
    if (r == 0)
        r = measure(c, q->filter ? q->filter : &all, &m, err);
    if (r < 0)
        return r;

    struct cri_container_stats *items = arena_alloc(arena, (m.len + 1) * sizeof(*items));
    const struct cri_list_container_stats_response response = { .stats = { items, items ? m.len : 0 } };
    for (size_t i = 0; i < response.stats.len; i++)
        items[i] = stats_of(&m.items[i], arena);
    grpc_respond(call, &response);
    return 0;
}

void cri_list_container_stats(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_container_stats_list);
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
stats_of_pod(const struct cri_measurement *m, const struct cri_pod_sandbox_attributes *attributes, struct arena *arena)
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

static int serve_pod_stats(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_pod_sandbox_stats_request *q = request;
    struct arena *arena = grpc_call_arena(call);
    AUTO(cri_measurement_done) struct cri_measurement m = { .includes_pods = true };

    const struct rt_sandbox *s = cri_find_sandbox(c, q->pod_sandbox_id, err);
    if (!s)
        return err->code;

    const struct cri_pod_sandbox_attributes pod = copy_attributes(s, arena);
    const int r = measure(c, &(struct cri_container_stats_filter){ .pod_sandbox_id = pod.id }, &m, err);
    if (r < 0)
        return r;

    const struct cri_pod_sandbox_stats stats = stats_of_pod(&m, &pod, arena);
    grpc_respond(call, &(struct cri_pod_sandbox_stats_response){ .stats = &stats });
    return 0;
}

void cri_sandbox_stats(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_pod_stats);
}

static int serve_pod_stats_list(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    static const struct cri_pod_sandbox_stats_filter all;
    const struct cri_list_pod_sandbox_stats_request *q = request;
    const struct cri_pod_sandbox_stats_filter *f = q->filter ? q->filter : &all;
    struct arena *arena = grpc_call_arena(call);
    AUTO(cri_measurement_done) struct cri_measurement m = { .includes_pods = true };

    int r = cri_refresh(c, err);
    if (r < 0)
        return r;

    const struct rt_sandbox_list list = c->sandboxes->ops->list(c->sandboxes, NULL);
    AUTO(free) struct cri_pod_sandbox_stats *pods = xcalloc(list.len + 1, sizeof(*pods));
    size_t len = 0;
    for (size_t i = 0; i < list.len; i++)
        if (list.items[i].state == RT_SANDBOX_READY && cri_id_matches(list.items[i].id, f->id) &&
            cri_labels_match(&list.items[i].labels, &f->label_selector))
            pods[len++].attributes = copy_attributes(&list.items[i], arena);

    r = measure(c, &(struct cri_container_stats_filter){ .pod_sandbox_id = f->id }, &m, err);
    if (r < 0)
        return r;

    for (size_t i = 0; i < len; i++)
        pods[i] = stats_of_pod(&m, &pods[i].attributes, arena);
    grpc_respond(call, &(struct cri_list_pod_sandbox_stats_response){ .stats = { pods, len } });
    return 0;
}

void cri_list_sandbox_stats(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_pod_stats_list);
}

/* ---- images ---- */

struct image_filesystems {
    const char *images_dir, *layers_dir;
    int64_t images_bytes, layers_bytes;
};

static int measure_images_on_worker(void *user, struct err *err)
{
    struct image_filesystems *fs = user;
    AUTO(free) char *images = xasprintf("%s/.", fs->images_dir);
    AUTO(free) char *layers = xasprintf("%s/.", fs->layers_dir);

    (void)err;
    fs->images_bytes = path_disk_use(images, NULL);
    fs->layers_bytes = path_disk_use(layers, NULL);
    return 0;
}

static int serve_image_fs_info(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    AUTO(free) char *images_dir = xasprintf("%s/images", c->opts.config->state_dir);
    AUTO(free) char *layers_dir = xasprintf("%s/containers", c->opts.config->state_dir);
    struct image_filesystems fs = { .images_dir = images_dir, .layers_dir = layers_dir };

    (void)request;
    const int r = fiber_run_on_worker(WORKER_DISK, measure_images_on_worker, &fs, err);
    if (r < 0)
        return r;

    const struct cri_filesystem_usage *images = disk_usage(grpc_call_arena(call), images_dir, fs.images_bytes);
    const struct cri_filesystem_usage *layers = disk_usage(grpc_call_arena(call), layers_dir, fs.layers_bytes);
    grpc_respond(call, &(struct cri_image_fs_info_response){ .image_filesystems = { images, images != NULL },
                                                             .container_filesystems = { layers, layers != NULL } });
    return 0;
}

void cri_image_fs_info(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_image_fs_info);
}
