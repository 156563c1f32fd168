/* SPDX-License-Identifier: Apache-2.0 */
/* adjust.c - offers a complete bundle to NRI plugins, and applies their adjustments before the runtime reads it. */
#include <assert.h>
#include <errno.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/str.h"
#include "bundle/config.h"
#include "container_private.h"
#include "nri/adjustment.h"
#include "sandbox/plugins.h"

static void sort_adjusted_mounts(struct nri_container *spec, struct arena *arena)
{
    struct oci_mount *sorted = arena_alloc(arena, (spec->mounts.len + 1) * sizeof(*sorted));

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

static int adjust_bundle(struct container_creation *creation, const struct nri_merge *m, struct err *err)
{
    const struct container *c = creation->container;
    struct nri_adjustment adjustment = m->adjustment;
    struct nri_container spec;
    struct oci_config config;

    if (container_read_spec(c, m->arena, &config, &spec, err) < 0)
        return err->code;
    nri_container_adjust(&spec, &adjustment, m->arena);
    if (creation->bundler->adjust) {
        if (creation->bundler->adjust(&creation->bundle, &spec, &adjustment, m->arena, err) < 0)
            return err->code;
    }
    if (container_prepare_overrides(c, &adjustment.linux_.resources, &spec.linux_.resources, m->arena, err) < 0)
        return err->code;
    sort_adjusted_mounts(&spec, m->arena);
    if (oci_hooks_len(&spec.hooks) > 0) {
        annotate_for_hooks(&spec, m);
        creation->bundle.method = rt_method_with_hooks(creation->bundle.method);
    }
    const bool own_cgroup = creation->bundle.method->cgroup == RT_CGROUP_BY_AGENT;
    if (nri_spec_write(&config, &spec, &adjustment, own_cgroup, m->arena, err) < 0)
        return err->code;
    effect("adjusted config.json");
    return bundle_config_write(c->object.dir, &config, err);
}

struct adjust_job {
    struct container_creation *creation;
    const struct nri_merge *merge;
};

static int adjust_bundle_on_worker(void *user, struct err *err)
{
    const struct adjust_job *job = user;

    if (adjust_bundle(job->creation, job->merge, err) < 0)
        return err_wrap(err, "NRI: apply the adjustments of %s", job->merge->adjusted_by);
    return 0;
}

static int record_adjustment(struct container *c, const struct rt_method *method, const struct nri_linux_adjustment *a,
                             struct err *err)
{
    container_record_resources(c, &a->resources);
    for (size_t i = 0; i < a->namespaces.len; i++)
        c->record.shares_pids |= str_has_suffix(a->namespaces.items[i].type, "pid");
    if (container_method(c) == method)
        return 0;
    c->record.method = method->name;
    return rt_object_save(c, err);
}

static int offer_to_plugins(const struct container_creation *creation, struct arena *arena,
                            const struct nri_merge **ret, struct err *err)
{
    const struct container *c = creation->container;
    struct nri_event event = { .type = NRI_CREATE_CONTAINER, .arena = arena };
    const char *policy = creation->bundle.seccomp_policy;
    const int r = container_fill_event(c, &event, err);

    if (r < 0)
        return r;
    if (policy) {
        struct nri_seccomp *seccomp = ARENA_NEW(arena, struct nri_seccomp);

        if (json_decode(&nri_seccomp_type, policy, strlen(policy), NULL, arena, seccomp, err) < 0)
            return err_wrap(err, "seccomp profile");
        event.container->linux_.seccomp_policy = seccomp;
    }
    return rt_plugins_call(c->s->nri, &event, ret, err);
}

int container_adjust(struct container_creation *creation, struct err *err)
{
    struct container *c = creation->container;
    struct adjust_job job = { .creation = creation };

    int r = fiber_check_cancelled(err);
    if (r < 0)
        return r;
    c->nri_phase = NRI_ANNOUNCED;
    if (!rt_sandboxes_need_adjustments(c->s->sandboxes, c->record.sandbox_id))
        return 0;

    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    r = offer_to_plugins(creation, arena, &job.merge, err);
    if (r < 0)
        return r;
    assert(job.merge);
    if (!job.merge->adjusted_by)
        return 0;

    r = fiber_run_on_worker(WORKER_RUNTIME, adjust_bundle_on_worker, &job, err);
    if (r < 0)
        return r;
    return record_adjustment(c, creation->bundle.method, &job.merge->adjustment.linux_, err);
}
