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

static void container_update_run(struct rt_operation *op)
{
    const struct container_operation *o = container_of(op, struct container_operation, op);
    struct limit_change change = { .limits = o->resources };

    if (container_is_in_gvisor(op->object)) /* Only the pod's cgroup has limits. */
        return;
    if (plan_limit_change(op->object, &o->nri.overrides, op->arena, &change, &op->err) < 0)
        return;
    /* Rewriting the memory limit briefly forbids swap, which cgroup v1 refuses while the container uses some. */
    if (o->nri.update && !o->nri.update->memory.limit)
        change.limits.memory_bytes = 0;
    (void)write_limit_change(op->object, &change, &op->err);
}

/* ---- on the loop ---- */

static void container_update_done(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    struct container *c = op->object;

    if (op->err.code == 0) {
        rt_resources_change(&c->record.resources, &o->resources);
        json_map_set(&o->nri.overrides.unified, "memory.reclaim", NULL, op->arena); /* It is a command. */
        container_record_resources(c, &o->nri.overrides);
        (void)rt_object_save(c, &op->err);
        if (!o->nri.update)
            container_notify_plugins(c, NRI_POST_UPDATE_CONTAINER);
    }
    if (container_is_in_gvisor(c))
        gvisor_pin(op, rt_operation_end);
    else
        rt_operation_end(op);
}

/* The container's own update is also queued like any other, which puts it behind older ones that are waiting. */
static void container_update_on_plugins(void *user, const struct err *err, const struct nri_merge *result)
{
    struct container_operation *o = user;
    const struct container *c = o->op.object;

    if (err) {
        rt_task_end(&o->op.task, err, NULL);
        return;
    }
    for (size_t i = 0; i < result->changes.updates.len; i++) {
        const struct nri_update *u = &result->changes.updates.items[i];

        if (str_eq(u->container_id, c->record.id))
            nri_resources_overlay(&o->nri.overrides, &u->linux_.resources, o->op.arena);
    }
    rt_operation_worker(&o->op, WORKER_RUNTIME, container_update_run, container_update_done);
}

static void container_update(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct container *c = op->object;
    struct nri_event event = { NRI_UPDATE_CONTAINER, op->arena, .done = container_update_on_plugins, .user = o };

    if (container_refuse_unless_alive(op))
        return;
    o->nri.overrides = container_overrides(c, op->arena);
    nri_resources_unset_changed(&o->nri.overrides, &c->record.resources, &o->resources, op->arena);
    if (!nri_wants(c->s->nri, event.type)) {
        rt_operation_worker(op, WORKER_RUNTIME, container_update_run, container_update_done);
        return;
    }
    struct rt_resources requested = c->record.resources;
    rt_resources_change(&requested, &o->resources);
    event.resources = ARENA_NEW(op->arena, struct nri_resources);
    *event.resources = nri_resources_from(&requested, op->arena);
    (void)container_fill_event(c, &event, &(struct err)ERR_INIT);
    nri_send(c->s->nri, &event);
}

struct rt_op *container_update_call(struct rt_containers *cs, const char *id, const struct rt_resources *r,
                                    const struct rt_call *call)
{
    struct container_operation *o =
        rt_operation_new(&manager_of(cs)->objects, id, call, RT_OPERATION_BOUND_MS, container_update);

    o->op.arena = arena_new(SIZE_MAX);
    o->resources = rt_resources_copy(o->op.arena, r);
    /* A change of the shared CPUs reaches every pod at once, and works on frozen processes. */
    const struct rt_resources cpuset = { .cpuset_cpus = r->cpuset_cpus, .cpuset_mems = r->cpuset_mems };
    return json_equal(&rt_resources_type, r, &cpuset) ? &o->op.task.op : container_once_awake(&o->op.task.op);
}

static void container_override(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct container *c = op->object;

    if (!c || !container_is_alive(c)) {
        rt_operation_end(op);
        return;
    }
    if (check_own_cgroup(c, &op->err) < 0) {
        rt_operation_end(op);
        return;
    }
    op->arena = arena_new(SIZE_MAX);
    o->nri.overrides = container_overrides(c, op->arena);
    nri_resources_overlay(&o->nri.overrides, o->nri.update, op->arena);
    rt_operation_worker(op, WORKER_RUNTIME, container_update_run, container_update_done);
}

void container_override_call(void *manager, const char *id, const struct nri_resources *r, const struct rt_call *call)
{
    struct rt_container_manager *s = manager;
    struct container_operation *o = rt_operation_new(&s->objects, id, call, 0, container_override);
    struct nri_resources beyond_cpu = *r;

    o->nri.update = r;
    beyond_cpu.cpu = (struct nri_cpu){ .cpus = NULL };
    if (nri_resources_are_set(&beyond_cpu))
        (void)container_once_awake(&o->op.task.op);
}
