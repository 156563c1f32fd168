/* SPDX-License-Identifier: Apache-2.0 */
/* adjust.c - offers a complete bundle to NRI plugins, and applies their adjustments before the runtime reads it. */
#include <errno.h>
#include <fcntl.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/str.h"
#include "bundle/mounts.h"
#include "container_private.h"
#include "nri/adjustment.h"
#include "sandbox/plugins.h"

static void sort_adjusted_mounts(struct nri_container *spec, struct arena *arena)
{
    struct nri_mount *sorted = arena_alloc(arena, (spec->mounts.len + 1) * sizeof(*sorted));

    for (size_t i = 0; i < spec->mounts.len; i++) {
        AUTO(free) char *path = path_clean(spec->mounts.items[i].destination);
        size_t at = i;

        for (; at > 0 && mount_comes_after(sorted[at - 1].destination, path); at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = spec->mounts.items[i];
        sorted[at].destination = arena_strdup(arena, path);
    }
    spec->mounts.items = sorted;
}

/* Hooks identify the pod by containerd's annotations. A sandboxed runtime would act on the container's type. */
static void annotate_for_hooks(struct nri_container *spec, const struct nri_merge *m)
{
    for (size_t i = 0; i < m->created->annotations.len; i++) {
        const struct json_pair *p = &m->created->annotations.items[i];

        if (str_has_prefix(p->key, NRI_CRI_ANNOTATION) &&
            (m->target == NRI_TARGET_OARSMAN_RUN || !str_eq(p->key, NRI_CRI_ANNOTATION "container-type")))
            json_map_set(&spec->annotations, p->key, p->value, m->arena);
    }
}

static int adjust_bundle(struct container_operation *o, struct err *err)
{
    const struct container *c = o->op.object;
    const struct nri_merge *m = o->nri.result;
    struct nri_adjustment adjustment = m->adjustment;
    AUTO(free) char *path = xasprintf("%s/config.json", c->object.dir);
    struct nri_container spec;
    struct json_raw text;

    if (container_read_spec(c, m->arena, &text, &spec, err) < 0)
        return err->code;
    nri_container_adjust(&spec, &adjustment, m->arena);
    if (o->bundler->adjust) {
        if (o->bundler->adjust(&o->bundle, &spec, &adjustment, m->arena, err) < 0)
            return err->code;
    }
    if (container_prepare_overrides(c, &adjustment.linux_.resources, &spec.linux_.resources, m->arena, err) < 0)
        return err->code;
    sort_adjusted_mounts(&spec, m->arena);
    const bool has_hooks = nri_hooks_len(&spec.hooks) > 0;
    if (has_hooks) {
        annotate_for_hooks(&spec, m);
        o->bundle.method = rt_method_with_hooks(o->bundle.method);
    }
    if (nri_spec_write(&text, &spec, &adjustment, o->bundle.method->cgroup == RT_CGROUP_BY_AGENT, m->arena, err) < 0)
        return err->code;
    effect("adjusted config.json");
    return file_write_atomic(AT_FDCWD, path, text.text, text.len, has_hooks ? 0644 : 0600, 0, err);
}

static void adjust_bundle_run(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);

    if (adjust_bundle(o, &op->err) < 0)
        (void)err_wrap(&op->err, "NRI: apply the adjustments of %s", o->nri.result->adjusted_by);
}

static void adjust_bundle_done(struct rt_operation *op)
{
    struct container_operation *o = container_of(op, struct container_operation, op);
    const struct nri_linux_adjustment *a = &o->nri.result->adjustment.linux_;
    struct container *c = op->object;

    container_record_resources(c, &a->resources);
    for (size_t i = 0; i < a->namespaces.len; i++)
        c->record.shares_pids |= str_has_suffix(a->namespaces.items[i].type, "pid");
    if (op->err.code == 0 && container_method(c) != o->bundle.method) {
        c->record.method = o->bundle.method->name;
        (void)rt_object_save(c, &op->err);
    }
    arena_unref(o->nri.result->arena);
    o->nri.next(op);
}

static void adjust_on_plugins_done(void *user, const struct err *err, const struct nri_merge *result)
{
    struct container_operation *o = user;

    err_copy(&o->op.err, err);
    if (err || !result->adjusted_by) {
        o->nri.next(&o->op);
        return;
    }
    o->nri.result = result;
    (void)arena_ref(result->arena);
    rt_operation_worker(&o->op, WORKER_RUNTIME, adjust_bundle_run, adjust_bundle_done);
}

static int send_creation_event(struct container_operation *o, struct err *err)
{
    const struct container *c = o->op.object;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_event event = { NRI_CREATE_CONTAINER, arena, .done = adjust_on_plugins_done, .user = o };
    const char *policy = o->bundle.seccomp_policy;

    if (container_fill_event(c, &event, err) < 0)
        return err->code;
    if (policy) {
        struct nri_seccomp *seccomp = ARENA_NEW(arena, struct nri_seccomp);

        if (json_decode(&nri_seccomp_type, policy, strlen(policy), NULL, arena, seccomp, err) < 0)
            return err_wrap(err, "seccomp profile");
        event.container->linux_.seccomp_policy = seccomp;
    }
    nri_send(c->s->nri, &event);
    return 0;
}

void container_adjust(struct container_operation *o, rt_operation_fn next)
{
    struct container *c = o->op.object;

    o->nri.next = next;
    if (o->op.err.code == 0 && !o->op.task.reported) {
        c->nri_phase = NRI_ANNOUNCED;
        if (rt_sandboxes_need_adjustments(c->s->sandboxes, c->record.sandbox_id)) {
            if (send_creation_event(o, &o->op.err) == 0)
                return;
        }
    }
    next(&o->op);
}
