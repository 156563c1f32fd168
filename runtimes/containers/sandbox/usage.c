/* SPDX-License-Identifier: Apache-2.0 */
#include "sandbox/usage.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "cgroup/slice.h"
#include "network/network.h"

enum { INTERFACES_MAX = 64 }; /* per pod; a CNI plugin rarely creates more than one */
enum {
    INSPECTED_PROCESSES_MAX = 1024, /* per container */
    LINKS_PER_CONTAINER = 32,       /* Each container may need this many links in /proc to find its sockets, */
    SHARED_LINKS = 2048,            /* and an equal part of those that the earlier ones have left of these. */
};

/* ---- on the loop ---- */

static void list_containers(struct rt_usage_pod *pod, const struct rt_runtime *backend, struct arena *arena)
{
    struct rt_containers *containers = backend->containers;
    const struct rt_container_list list = containers->ops->list(containers, pod->uid);

    pod->containers = arena_alloc(arena, (list.len + 1) * sizeof(*pod->containers));
    pod->inactive = arena_alloc(arena, (list.len + 1) * sizeof(*pod->inactive));
    if (!pod->containers || !pod->inactive)
        return;
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_container *c = list.items[i];
        const char *id = arena_strdup(arena, c->id);
        struct rt_container_usage usage = { .cgroup = NULL };
        if (containers->ops->usage)
            usage = containers->ops->usage(containers, id);
        const char *layer_dir = backend->layers_dir ? arena_printf(arena, "%s/%s", backend->layers_dir, id) : NULL;
        if (c->state != RT_CONTAINER_RUNNING || !str_eq(c->sandbox_id, pod->sandbox_id)) {
            const bool is_newest = i == 0 || !str_eq(list.items[i - 1]->name, c->name);
            pod->inactive[pod->inactive_len++] =
                (struct rt_usage_inactive){ .layer_dir = layer_dir,
                                            .log_path = is_newest ? arena_strdup(arena, c->log_path) : NULL,
                                            .reported = usage.reported };
            continue;
        }
        pod->containers[pod->containers_len++] = (struct rt_usage_container){
            .id = id,
            .name = arena_strdup(arena, c->name),
            .image = arena_strdup(arena, str_or(c->image, "")),
            .log_path = arena_strdup(arena, str_or(c->log_path, "")),
            .attempt = c->attempt,
            .started_wall_ns = c->started_wall_ns,
            .pid = c->pid,
            .resources = rt_resources_copy(arena, &c->resources),
            .group.path = usage.cgroup ? arena_strdup(arena, usage.cgroup)
                                       : arena_printf(arena, "%s/%s", pod->group.path, id),
            .layer_dir = layer_dir,
            .reported = usage.reported,
            .reported_wall_ns = usage.reported_wall_ns,
        };
    }
}

bool rt_usage_has_slices(struct rt_runtime *runtime)
{
    const struct rt_runtime *backend;

    for (size_t i = 0; (backend = rt_backend_at(runtime, i)); i++)
        if (backend->uses_slices)
            return true;
    return false;
}

struct rt_usage *rt_usage_list(struct arena *arena, const struct rt_cgroups *cgroups, struct rt_runtime *runtime)
{
    const struct rt_runtime *by_default = rt_backend_of(runtime, NULL, "");
    struct rt_sandbox_list list = runtime->sandboxes->ops->list(runtime->sandboxes, NULL);
    struct rt_usage *u = ARENA_NEW(arena, struct rt_usage);

    u->arena = arena;
    u->cgroups = cgroups;
    u->has_slices = rt_usage_has_slices(runtime);
    u->images_dir = arena_strdup(arena, by_default->images_dir);
    u->layers_dir = arena_strdup(arena, by_default->layers_dir);
    u->images_bytes = by_default->images_bytes;
    u->images_inodes = by_default->images_inodes;
    u->pods = arena_alloc(arena, (list.len + 1) * sizeof(*u->pods));
    for (size_t i = 0; i < list.len; i++) {
        const struct rt_sandbox *s = &list.items[i];
        if (s->state != RT_SANDBOX_READY)
            continue;
        struct rt_usage_pod *pod = &u->pods[u->len++];
        *pod = (struct rt_usage_pod){
            .uid = arena_strdup(arena, s->uid),
            .name = arena_strdup(arena, s->name),
            .namespace_ = arena_strdup(arena, s->namespace_),
            .sandbox_id = arena_strdup(arena, s->id),
            .created_wall_ns = s->created_wall_ns,
            .own_network = s->own_network,
            .cgroup_is_absolute = s->cgroup_is_absolute,
            .resources = s->resources,
            .group.path = arena_strdup(arena, str_or(s->cgroup, "")),
        };
    }
    for (size_t i = 0; i < u->len; i++)
        list_containers(&u->pods[i], rt_backend_of(runtime, u->pods[i].uid, ""), arena);
    return u;
}

/* ---- on a worker ---- */

static struct rt_usage_group measure_cgroup(const struct rt_cgroups *cgroups, struct rt_cgroup_reader *reader,
                                            const char *path, struct arena *arena, unsigned details, bool io)
{
    AUTO(free) char *name = rt_cgroup_name(cgroups, path);
    struct rt_usage_group g = { .path = arena_strdup(arena, name), .wall_ns = clock_wall_ns() };

    g.known = rt_cgroup_read_usage(reader, path, details, &g.used, NULL) == 0;
    if (g.known && io)
        g.io_len = rt_cgroup_read_io(reader, path, arena, &g.io);
    return g;
}

struct rt_usage_group rt_usage_group(const struct rt_cgroups *cgroups, const char *path, struct arena *arena, bool io)
{
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *reader = rt_cgroup_reader_new(cgroups);

    return measure_cgroup(cgroups, reader, path, arena, RT_CGROUP_EVERYTHING, io);
}

struct rt_usage_group rt_usage_parent(const struct rt_cgroups *cgroups, bool has_slices, const char *path,
                                      struct arena *arena, bool io)
{
    struct rt_usage_group sum = rt_usage_group(cgroups, path, arena, io);

    AUTO(free) char *slice_path = has_slices ? rt_slice_cgroup(path) : NULL;
    if (!slice_path || str_eq(slice_path, sum.path))
        return sum;
    const struct rt_usage_group slice =
        rt_usage_group(rt_cgroups_without_prefix(cgroups, arena), slice_path, arena, io);
    if (!sum.known)
        return slice;
    sum.used.cpu_usage_ns += slice.used.cpu_usage_ns;
    sum.used.cpu_user_ns += slice.used.cpu_user_ns;
    sum.used.cpu_system_ns += slice.used.cpu_system_ns;
    sum.used.memory_usage_bytes += slice.used.memory_usage_bytes;
    sum.used.memory_working_set_bytes += slice.used.memory_working_set_bytes;
    sum.used.memory_rss_bytes += slice.used.memory_rss_bytes;
    sum.used.memory_cache_bytes += slice.used.memory_cache_bytes;
    sum.used.memory_active_file_bytes += slice.used.memory_active_file_bytes;
    sum.used.memory_inactive_file_bytes += slice.used.memory_inactive_file_bytes;
    sum.used.memory_kernel_bytes += slice.used.memory_kernel_bytes;
    sum.used.memory_swap_bytes += slice.used.memory_swap_bytes;
    sum.used.page_faults += slice.used.page_faults;
    sum.used.major_page_faults += slice.used.major_page_faults;
    return sum;
}

size_t rt_usage_interfaces(const char *text, struct arena *arena, const struct rt_usage_interface **ret)
{
    struct rt_usage_interface items[INTERFACES_MAX];
    size_t len = 0;

    for (const char *line = text; *line && len < INTERFACES_MAX; line += strcspn(line, "\n"), line += *line == '\n') {
        struct rt_usage_interface now;
        char name[32], copy[512]; /* sscanf() measures all of its input, and the node's file has a line for each pod. */
        (void)snprintf(copy, sizeof(copy), "%.*s", (int)strcspn(line, "\n"), line);
        if (sscanf(copy,
                   " %31[^: ]: %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %*u %*u %*u %*u %" SCNu64 " %" SCNu64
                   " %" SCNu64 " %" SCNu64,
                   name, &now.rx_bytes, &now.rx_packets, &now.rx_errors, &now.rx_dropped, &now.tx_bytes,
                   &now.tx_packets, &now.tx_errors, &now.tx_dropped) != 9 ||
            str_eq(name, "lo") || str_has_prefix(name, "veth") || str_has_prefix(name, RT_NETWORK_LINK_PREFIX))
            continue;
        now.name = arena_strdup(arena, name);
        items[len++] = now;
    }
    *ret = arena_copy(arena, items, len * sizeof(*items));
    return *ret ? len : 0;
}

/* The counters are read through a container's process. A pod without one has no traffic to report. */
static void measure_network(struct rt_usage_pod *pod, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);

    for (size_t i = 0; i < pod->containers_len && pod->own_network; i++) {
        AUTO(free) char *path = xasprintf("/proc/%lld/net/dev", (long long)pod->containers[i].pid);
        if (file_read(AT_FDCWD, path, &text, NULL) < 0)
            continue;
        pod->interfaces_len = rt_usage_interfaces(buf_str(&text), arena, &pod->interfaces);
        return;
    }
}

static unsigned details_to_read(unsigned what, const struct rt_resources *resources, bool is_pod)
{
    const unsigned limit = resources->memory_bytes < 0 ? 0 : RT_CGROUP_MEMORY_LIMIT;

    if (what & RT_USAGE_ONLY_TOTALS)
        return RT_CGROUP_TOTALS;
    if (what & RT_USAGE_ONLY_SUMMARY)
        return limit | RT_CGROUP_PRESSURES | (is_pod ? RT_CGROUP_PIDS : 0);
    return limit | RT_CGROUP_PRESSURES | RT_CGROUP_PIDS | RT_CGROUP_DETAILS |
           (resources->cpu_quota_us > 0 ? RT_CGROUP_THROTTLING : 0);
}

struct usage_source {
    const struct rt_cgroups *cgroups;
    struct rt_cgroup_reader *reader;
};

static void measure_member(const struct rt_usage *u, const struct usage_source *source, unsigned what,
                           const struct rt_resources *resources, bool is_pod, struct rt_usage_group *g)
{
    *g = measure_cgroup(source->cgroups, source->reader, g->path, u->arena, details_to_read(what, resources, is_pod),
                        what & RT_USAGE_IO);
    if (resources->memory_bytes < 0)
        g->used.memory_limit_bytes = UINT64_MAX;
}

/* A container in a virtual machine has no cgroup on the node. */
static void use_reported_usage(struct rt_usage_container *c)
{
    if (c->group.known || !c->reported_wall_ns)
        return;
    c->group.known = true;
    c->processes = c->reported.pids;
    c->group.wall_ns = c->reported_wall_ns;
    c->group.used = (struct rt_cgroup_usage){
        .cpu_usage_ns = c->reported.cpu_usage_ns,
        .memory_usage_bytes = c->reported.memory_usage_bytes,
        .memory_working_set_bytes = c->reported.memory_working_set_bytes,
        .memory_rss_bytes = c->reported.memory_rss_bytes,
        .page_faults = c->reported.page_faults,
        .major_page_faults = c->reported.major_page_faults,
        .pids = c->reported.pids,
        .memory_limit_bytes = c->resources.memory_bytes > 0 ? (uint64_t)c->resources.memory_bytes : UINT64_MAX,
    };
}

struct link_budget {
    size_t shared_links, containers; /* Both count what is left. */
};

static void measure_processes(const struct usage_source *source, const char *cgroup, struct link_budget *budget,
                              struct rt_usage_container *c)
{
    pid_t pids[INSPECTED_PROCESSES_MAX];
    const size_t part = budget->shared_links / budget->containers;
    size_t links_left = LINKS_PER_CONTAINER + part;

    c->processes = rt_cgroup_read_processes(source->reader, cgroup, pids, ARRAY_LEN(pids));
    const size_t inspected = c->processes < ARRAY_LEN(pids) ? c->processes : ARRAY_LEN(pids);
    c->files = rt_usage_files_of(pids, inspected, c->pid, &links_left);
    budget->shared_links = budget->shared_links - part + links_left;
    budget->containers--;
}

void rt_usage_measure(struct rt_usage *u, unsigned what)
{
    const struct rt_cgroups *top = rt_cgroups_without_prefix(u->cgroups, u->arena);
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *reader = rt_cgroup_reader_new(u->cgroups);
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *top_reader = rt_cgroup_reader_new(top);
    const struct usage_source relative = { u->cgroups, reader }, absolute = { top, top_reader };
    struct link_budget budget = { .shared_links = SHARED_LINKS };

    for (size_t i = 0; i < u->len; i++)
        budget.containers += u->pods[i].containers_len;
    for (size_t i = 0; i < u->len; i++) {
        struct rt_usage_pod *pod = &u->pods[i];
        const struct usage_source *source = pod->cgroup_is_absolute ? &absolute : &relative;
        if (what & RT_USAGE_PODS)
            measure_member(u, source, what, &pod->resources, true, &pod->group);
        if (what & RT_USAGE_NETWORK)
            measure_network(pod, u->arena);
        for (size_t k = 0; (what & RT_USAGE_CONTAINERS) && k < pod->containers_len; k++) {
            struct rt_usage_container *c = &pod->containers[k];
            if (what & RT_USAGE_PROCESSES)
                measure_processes(source, c->group.path, &budget, c);
            measure_member(u, source, what, &c->resources, false, &c->group);
            use_reported_usage(c);
        }
    }
}
