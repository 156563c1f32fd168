/* SPDX-License-Identifier: Apache-2.0 */
/*
 * update.c - changes the limits of a container, for the agent and for NRI plugins.
 *
 * The record has the agent's limits, and separately the overrides of plugins. The agent sees only its own, so it has no
 * reason to undo an override. One ends when the agent changes that very limit, unless a plugin then sets it again.
 */
#include <errno.h>

#include "base/effect.h"
#include "base/str.h"
#include "cgroup/files.h"
#include "container_private.h"
#include "nri/adjustment.h"
#include "sandbox/plugins.h"

struct nri_resources container_overrides(const struct container *c, struct arena *arena)
{
    struct nri_resources r = { .pids = NULL };

    if (c->record.overrides.len)
        (void)nri_decode(&nri_resources_message, c->record.overrides, arena, &r, NULL); /* Damage loses only these. */
    return r;
}

void container_record_resources(struct container *c, const struct nri_resources *overrides)
{
    AUTO(arena_unref) struct arena *old = TAKE(c->resources_arena, arena_new(SIZE_MAX));

    (void)old; /* It may hold the strings that are copied. */
    c->record.resources = rt_resources_copy(c->resources_arena, &c->record.resources);
    c->record.overrides = nri_resources_are_set(overrides)
                              ? nri_encode(&nri_resources_message, overrides, c->resources_arena)
                              : (struct json_bytes){ .len = 0 };
}

/* ---- on a worker ---- */

struct limit_change {
    struct rt_resources limits;
    struct json_map files;
};

/* All overrides are written each time, because a write of the limits also resets the swap limit. */
static int plan_limit_change(const struct container *c, const struct nri_resources *overrides, struct arena *arena,
                             struct limit_change *change, struct err *err)
{
    struct rt_resources *limits = &change->limits, all = c->record.resources;

    nri_resources_to_limits(overrides, limits);
    rt_resources_change(&all, limits);
    if (limits->cpu_quota_us || limits->cpu_period_us) { /* Cgroup v2 has both in one file. */
        limits->cpu_quota_us = all.cpu_quota_us;
        limits->cpu_period_us = all.cpu_period_us;
    }
    return nri_resources_to_files(overrides, rt_cgroups_version(c->s->cgroups), all.memory_bytes, arena, &change->files,
                                  err);
}

static int write_limit_change(const struct container *c, const struct limit_change *change, struct err *err)
{
    const struct container_record *r = &c->record;

    effect("update resources");
    if (rt_cgroup_update_container(c->s->cgroups, r->cgroup_path, &r->resources, &change->limits, c->s->weights, err) <
        0)
        return err->code;
    return rt_cgroup_write_files(c->s->cgroups, r->cgroup_path, &change->files, err);
}

static int check_own_cgroup(const struct container *c, struct err *err)
{
    return container_is_in_gvisor(c)
               ? err_set(err, -ENOTSUP, "resources are not supported in a gVisor pod, which has only one cgroup")
               : 0;
}

int container_prepare_overrides(const struct container *c, const struct nri_resources *overrides,
                                struct nri_resources *spec, struct arena *arena, struct err *err)
{
    const struct rt_cgroups *cgroups = c->s->cgroups;
    struct limit_change change = { .files.len = 0 };

    if (!nri_resources_are_set(overrides))
        return 0;
    if (check_own_cgroup(c, err) < 0)
        return err->code;
    if (plan_limit_change(c, overrides, arena, &change, err) < 0)
        return err->code;
    const bool is_v2 = rt_cgroups_version(cgroups) == 2;
    if (is_v2) {
        for (size_t i = 0; i < change.files.len; i++) /* A runtime writes these files last. */
            if (json_map_get(&spec->unified, change.files.items[i].key))
                json_map_set(&spec->unified, change.files.items[i].key, change.files.items[i].value, arena);
    }
    if (!is_v2 && !spec->memory.swap && rt_cgroup_counts_swap(cgroups, RT_CGROUP_PODS))
        spec->memory.swap = spec->memory.limit;
    if (container_method(c)->cgroup == RT_CGROUP_BY_AGENT ||
        (is_v2 && rt_cgroup_check(cgroups, c->record.cgroup_path, NULL) != -ENOENT))
        return write_limit_change(c, &change, err);
    return rt_cgroup_prepare_hugepages(cgroups, c->record.cgroup_path, &change.limits.hugepages, err);
}

struct container_update {
    struct container *container;
    struct arena *arena;
    struct rt_resources limits;              /* the agent's changes */
    const struct nri_resources *from_plugin; /* NULL: the update is the agent's */
    struct nri_resources overrides;          /* after the update */
};

static int write_limits_on_worker(void *user, struct err *err)
{
    const struct container_update *u = user;
    struct limit_change change = { .limits = u->limits };

    if (container_is_in_gvisor(u->container)) /* Only the pod's cgroup has limits. */
        return 0;
    const int r = plan_limit_change(u->container, &u->overrides, u->arena, &change, err);
    if (r < 0)
        return r;
    /* Rewriting the memory limit briefly forbids swap, which cgroup v1 refuses while the container uses some. */
    if (u->from_plugin && !u->from_plugin->memory.limit)
        change.limits.memory_bytes = 0;
    return write_limit_change(u->container, &change, err);
}

/* ---- in the fiber ---- */

static int record_update(struct container_update *u, struct err *err)
{
    rt_resources_change(&u->container->record.resources, &u->limits);
    json_map_set(&u->overrides.unified, "memory.reclaim", NULL, u->arena); /* It is a command. */
    container_record_resources(u->container, &u->overrides);
    return rt_object_save(u->container, err);
}

/* The container's own update is also queued like any other, which puts it behind older ones that are waiting. */
static int offer_update_to_plugins(struct container_update *u, struct err *err)
{
    const struct container *c = u->container;
    struct nri_event event = { .type = NRI_UPDATE_CONTAINER, .arena = u->arena };
    struct rt_resources requested = c->record.resources;
    const struct nri_merge *result;

    if (!nri_wants(c->s->nri, event.type))
        return 0;
    rt_resources_change(&requested, &u->limits);
    event.resources = ARENA_NEW(u->arena, struct nri_resources);
    *event.resources = nri_resources_from(&requested, u->arena);
    (void)container_fill_event(c, &event, &(struct err)ERR_INIT);

    const int r = rt_plugins_call(c->s->nri, &event, &result, err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < result->changes.updates.len; i++) {
        const struct nri_update *update = &result->changes.updates.items[i];

        if (str_eq(update->container_id, c->record.id))
            nri_resources_overlay(&u->overrides, &update->linux_.resources, u->arena);
    }
    return 0;
}

static int container_update(struct rt_operation *o, struct err *err)
{
    FIBER_UNCANCELLABLE; /* The cgroup, the record and the plugins must agree. */
    struct container *c = o->object;
    const struct rt_resources *limits = o->request;
    struct container_update u = { .container = c, .arena = o->arena, .limits = *limits };

    int r = container_check_alive(c, err);
    if (r < 0)
        return r;
    u.overrides = container_overrides(c, u.arena);
    nri_resources_unset_changed(&u.overrides, &c->record.resources, limits, u.arena);

    r = offer_update_to_plugins(&u, err);
    if (r < 0)
        return r;
    r = fiber_run_on_worker(WORKER_RUNTIME, write_limits_on_worker, &u, err);
    if (r < 0)
        return r;
    r = record_update(&u, err);
    container_notify_plugins(c, NRI_POST_UPDATE_CONTAINER); /* The limits are in force, even without the record. */
    if (r < 0)
        return r;
    return container_is_in_gvisor(c) ? gvisor_pin(c, err) : 0;
}

struct rt_op *container_update_call(struct rt_containers *cs, const char *id, const struct rt_resources *r,
                                    const struct rt_call *call)
{
    struct rt_operation *o =
        rt_operation_start(&manager_of(cs)->objects, id, call, RT_OPERATION_BOUND_MS, container_update);
    const struct rt_resources copy = rt_resources_copy(o->arena, r);
    const struct rt_resources cpuset = { .cpuset_cpus = r->cpuset_cpus, .cpuset_mems = r->cpuset_mems };

    o->request = arena_copy(o->arena, &copy, sizeof(copy));
    /* A change of the shared CPUs reaches every pod at once, and works on frozen processes. */
    if (json_equal(&rt_resources_type, r, &cpuset))
        return &o->task.op;
    return container_once_awake(o);
}

static int container_override(struct rt_operation *o, struct err *err)
{
    struct container *c = o->object;
    struct container_update u = { .container = c, .arena = o->arena, .from_plugin = o->request };

    if (!c || !container_is_alive(c))
        return 0;
    int r = check_own_cgroup(c, err);
    if (r < 0)
        return r;
    u.overrides = container_overrides(c, u.arena);
    nri_resources_overlay(&u.overrides, u.from_plugin, u.arena);

    r = fiber_run_on_worker(WORKER_RUNTIME, write_limits_on_worker, &u, err);
    if (r < 0)
        return r;
    return record_update(&u, err);
}

void container_override_call(void *manager, const char *id, const struct nri_resources *r, const struct rt_call *call)
{
    struct rt_container_manager *s = manager;
    struct rt_operation *o = rt_operation_start(&s->objects, id, call, 0, container_override);
    struct nri_resources beyond_cpu = *r;

    o->request = r;
    beyond_cpu.cpu = (struct nri_cpu){ .cpus = NULL };
    if (nri_resources_are_set(&beyond_cpu))
        (void)container_once_awake(o);
}
