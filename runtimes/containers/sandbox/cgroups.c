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

struct pod_update {
    const struct sandbox *sandbox;
    const struct rt_resources *resources;
    struct rt_sandbox_limits limits; /* those in force before */
};

static int update_pod_on_worker(void *user, struct err *err)
{
    const struct pod_update *u = user;

    effect("update pod group");
    int r = rt_sandbox_limits_restore(&u->limits, err);
    if (r < 0)
        return r;
    r = rt_cgroup_update(u->limits.cgroups, u->limits.pod.path, u->resources, err);
    if (r < 0)
        return r;
    if (!u->sandbox->record.is_gvisor)
        return 0;
    return sandbox_forbid_gvisor_swap(u->sandbox, u->resources->memory_bytes, err);
}

static int update_pod(struct rt_operation *o, struct err *err)
{
    FIBER_UNCANCELLABLE; /* The cgroup, the record and the plugins must agree. */
    struct sandbox *b = o->object;
    struct pod_update u = { .sandbox = b, .resources = o->request };

    if (!sandbox_has_cgroup(b))
        return err_set(err, -ENOENT, "no such sandbox, or it has no cgroup");
    sandbox_copy_limits(b, o->arena, &u.limits);

    int r = sandbox_call_plugins(b, NRI_UPDATE_POD, u.resources, err);
    if (r < 0)
        return r;
    r = fiber_run_on_worker(WORKER_RUNTIME, update_pod_on_worker, &u, err);
    if (r < 0)
        return r;

    rt_resources_change(&b->record.resources, u.resources);
    r = rt_object_save(b, err);
    sandbox_notify_plugins(b, NRI_POST_UPDATE_POD); /* The limits are in force, even without the record. */
    return r;
}

struct rt_op *sandbox_update_call(struct rt_sandboxes *h, const char *id, const struct rt_resources *r,
                                  const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct rt_operation *o = rt_operation_start(&s->objects, id, call, RT_OPERATION_BOUND_MS, update_pod);

    o->request = arena_copy(o->arena, r, sizeof(*r));
    return sandbox_once_awake(o);
}

/* ---- its parents ---- */

struct parent_update {
    const struct rt_limited_cgroup *parent;
    struct rt_sandbox_limits above;
};

static int update_parent_on_worker(void *user, struct err *err)
{
    const struct parent_update *u = user;

    effect("update parent group");
    const int r = sandbox_restore_parents(&u->above, err);
    if (r < 0)
        return r;
    return rt_cgroup_make_parent(u->above.cgroups, u->parent->path, &u->parent->limits, err);
}

static int update_parent(struct rt_operation *o, struct err *err)
{
    struct sandboxes *s = container_of(o->all, struct sandboxes, objects);
    const struct rt_limited_cgroup *parent = o->request;
    struct parent_update u = { .parent = parent };

    if (!s->cgroups)
        return 0;
    copy_parent_limits(s, parent->path, o->arena, &u.above);
    const int r = fiber_run_on_worker(WORKER_RUNTIME, update_parent_on_worker, &u, err);
    if (r < 0)
        return r;

    if (!map_get(&s->parent_limits, parent->path))
        (void)map_put(&s->parent_limits, parent->path, NEW(struct rt_resources));
    rt_resources_change(map_get(&s->parent_limits, parent->path), &parent->limits);
    return 0;
}

struct rt_op *sandbox_update_parent_call(struct rt_sandboxes *h, const char *cgroup, const struct rt_resources *r,
                                         const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);
    struct rt_operation *o = rt_operation_start(&s->objects, NULL, call, RT_OPERATION_BOUND_MS, update_parent);
    const struct rt_limited_cgroup parent = { arena_strdup(o->arena, cgroup), *r };

    o->request = arena_copy(o->arena, &parent, sizeof(parent));
    return &o->task.op;
}
