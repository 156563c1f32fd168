/* SPDX-License-Identifier: Apache-2.0 */
/* cgroups.c - the limits of a pod's cgroup and of its parents: their updates, and their restoration after a loss. */
#include <errno.h>

#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "sandbox_internal.h"

/* ---- restoration ---- */

bool sandbox_has_cgroup(const struct sandbox *b)
{
    return b && b->s->cgroups && !str_empty(b->record.cgroup_parent);
}

static void copy_parent_limits(const struct sandboxes *s, const char *cgroup, struct arena *a,
                               struct rt_sandbox_limits *ret)
{
    *ret = (struct rt_sandbox_limits){ .cgroups = s->cgroups };
    for (const char *end = cgroup; *end && ret->parents_len < ARRAY_LEN(ret->parents); end++) {
        const char *path = *end == '/' ? arena_strndup(a, cgroup, (size_t)(end - cgroup)) : NULL;
        const struct rt_resources *limits = path ? map_get(&s->parent_limits, path) : NULL;

        if (limits)
            ret->parents[ret->parents_len++] = (struct rt_limited_cgroup){ path, *limits };
    }
}

void sandbox_copy_limits(const struct sandbox *b, struct arena *a, struct rt_sandbox_limits *ret)
{
    *ret = (struct rt_sandbox_limits){ .cgroups = NULL };
    if (!sandbox_has_cgroup(b))
        return;
    copy_parent_limits(b->s, b->record.cgroup_parent, a, ret);
    ret->pod = (struct rt_limited_cgroup){ arena_strdup(a, b->record.cgroup_parent), b->record.resources };
}

void rt_sandboxes_copy_limits(struct rt_sandboxes *h, const char *id, struct arena *a, struct rt_sandbox_limits *ret)
{
    sandbox_copy_limits(map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id), a, ret);
}

int sandbox_restore_parents(const struct rt_sandbox_limits *l, struct err *err)
{
    size_t intact = l->parents_len;

    while (intact > 0 && rt_cgroup_is_lost(l->cgroups, l->parents[intact - 1].path))
        intact--;
    for (size_t i = intact; i < l->parents_len; i++)
        if (rt_cgroup_restore(l->cgroups, l->parents[i].path, &l->parents[i].limits, err) < 0)
            return err->code;
    return 0;
}

int rt_sandbox_limits_restore(const struct rt_sandbox_limits *l, struct err *err)
{
    if (!l->pod.path || !rt_cgroup_is_lost(l->cgroups, l->pod.path))
        return 0;
    if (sandbox_restore_parents(l, err) < 0)
        return err->code;
    return rt_cgroup_restore(l->cgroups, l->pod.path, &l->pod.limits, err);
}

/* An earlier agent may have created the cgroup again without its limits: one that was killed, or an old release. */
void sandbox_adopt_cgroup(const struct sandbox *b)
{
    const struct sandbox_record *r = &b->record;
    struct err err = ERR_INIT;

    if (!sandbox_has_cgroup(b) || b->object.all->observed || !r->made || r->stopped ||
        rt_cgroup_is_lost(b->s->cgroups, r->cgroup_parent))
        return;
    int rc = rt_cgroup_check_room(b->s->cgroups, r->cgroup_parent, r->resources.memory_bytes, &err);
    if (rc >= 0)
        rc = rt_cgroup_update(b->s->cgroups, r->cgroup_parent, &r->resources, &err);
    if (rc < 0)
        log_warn("sandbox", "cannot rewrite the limits of a pod", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

/* ---- the pod's cgroup ---- */

static void update_pod_run(struct rt_operation *op)
{
    const struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    const struct sandbox *b = op->object;

    effect("update pod group");
    if (rt_sandbox_limits_restore(&o->limits, &op->err) == 0)
        (void)rt_cgroup_update(o->limits.cgroups, o->limits.pod.path, &o->resources, &op->err);
    if (op->err.code == 0 && b->record.is_gvisor)
        (void)sandbox_forbid_gvisor_swap(b, o->resources.memory_bytes, &op->err);
}

static void update_pod_done(struct rt_operation *op)
{
    const struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    struct sandbox *b = op->object;

    if (op->err.code == 0) {
        rt_resources_change(&b->record.resources, &o->resources);
        (void)rt_object_save(b, &op->err);
        sandbox_notify_plugins(op, NRI_POST_UPDATE_POD, NULL);
    }
    rt_operation_end(op);
}

static void update_pod_if_approved(struct rt_operation *op)
{
    if (op->err.code < 0)
        rt_operation_end(op);
    else
        rt_operation_worker(op, WORKER_RUNTIME, update_pod_run, update_pod_done);
}

static void update_pod(struct rt_operation *op)
{
    if (!sandbox_has_cgroup(op->object)) {
        (void)err_set(&op->err, -ENOENT, "no such sandbox, or it has no cgroup");
        rt_operation_end(op);
        return;
    }
    op->arena = arena_new(SIZE_MAX);
    sandbox_copy_limits(op->object, op->arena, &container_of(op, struct sandbox_operation, op)->limits);
    sandbox_notify_plugins(op, NRI_UPDATE_POD, update_pod_if_approved);
}

struct rt_op *sandbox_update_call(struct rt_sandboxes *h, const char *id, const struct rt_resources *r,
                                  const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct sandbox_operation *o = rt_operation_new(&s->objects, id, call, RT_OPERATION_BOUND_MS, update_pod);

    o->resources = *r;
    return sandbox_once_awake(&o->op.task.op);
}

/* ---- its parents ---- */

static void update_parent_run(struct rt_operation *op)
{
    const struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);

    effect("update parent group");
    if (sandbox_restore_parents(&o->limits, &op->err) == 0)
        (void)rt_cgroup_make_parent(o->limits.cgroups, o->parent, &o->resources, &op->err);
}

static void update_parent_done(struct rt_operation *op)
{
    const struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    struct map *known = &container_of(op->all, struct sandboxes, objects)->parent_limits;

    if (op->err.code == 0) {
        if (!map_get(known, o->parent))
            (void)map_put(known, o->parent, NEW(struct rt_resources));
        rt_resources_change(map_get(known, o->parent), &o->resources);
    }
    rt_operation_end(op);
}

static void update_parent(struct rt_operation *op)
{
    struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);

    copy_parent_limits(container_of(op->all, struct sandboxes, objects), o->parent, op->arena, &o->limits);
    if (o->limits.cgroups)
        rt_operation_worker(op, WORKER_RUNTIME, update_parent_run, update_parent_done);
    else
        rt_operation_end(op);
}

struct rt_op *sandbox_update_parent_call(struct rt_sandboxes *h, const char *cgroup, const struct rt_resources *r,
                                         const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct sandbox_operation *o = rt_operation_new(&s->objects, NULL, call, RT_OPERATION_BOUND_MS, update_parent);

    o->op.arena = arena_new(SIZE_MAX);
    o->parent = arena_strdup(o->op.arena, cgroup);
    o->resources = *r;
    return &o->op.task.op;
}
