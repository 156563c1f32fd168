/* SPDX-License-Identifier: Apache-2.0 */
/* volumes.c - the actions that prepare, refresh and tear down a pod's volumes. agent/storage/volume does the work. */
#include <errno.h>

#include "action.h"
#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/plan.h"
#include "decide/volume_readiness.h"
#include "worker/events.h"

enum { OWNERSHIP_WARNING_MS = 30000 };

struct prepare_action { /* also of a refresh */
    struct action base;
    struct pod_volumes_request request;
    struct loop_timer ownership_warning; /* for an fsGroup change that takes long */
};

/* The objects are requested for each volume separately, so that an unavailable one holds back only its own volume. */
static void request_add_volume(struct prepare_action *p, const struct k8s_volume *v)
{
    struct pod_refs *refs = action_providers(&p->base)->refs;
    struct volume_result *result = &p->request.volumes[p->request.volumes_len++];
    AUTO(references_done) struct references wanted = { .len = 0 };

    result->spec = v;
    references_of_volume(&wanted, v);
    if (p->request.tokens_follow) {
        for (size_t i = wanted.len; i-- > 0;) {
            if (wanted.items[i].kind != REFERENCE_TOKEN)
                continue;
            wanted.len--;
            wanted.items[i] = wanted.items[wanted.len];
        }
    }
    if (refs->ops->get(refs, p->request.pod, &wanted, &p->request.objects, &result->err) < 0)
        (void)err_reason_default(&result->err, "FailedMount");
}

/* A volume that no container uses is not set up. */
static struct prepare_action *prepare_action_init(struct action *a)
{
    struct prepare_action *p = container_of(a, struct prepare_action, base);
    const struct k8s_pod *pod = action_pod(a);

    p->request =
        (struct pod_volumes_request){ .pod = a->task.object,
                                      .volumes = xcalloc(pod->spec.volumes.len + 1, sizeof(struct volume_result)),
                                      .tokens_follow = a->planned.act == ACT_VOLUMES_PREPARE_EARLY };
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        if (pod_uses_volume(pod, v->name) &&
            (a->planned.act != ACT_VOLUMES_REFRESH || pod_refreshes_volume(pod, a->task.worker->record, v)))
            request_add_volume(p, v);
    }
    return p;
}

static void volumes_request_release(struct action *a)
{
    struct pod_volumes_request *request = &container_of(a, struct prepare_action, base)->request;

    fetched_done(&request->objects);
    free(request->volumes);
}

/* ---- Preparing ---- */

static void on_ownership_warning(struct loop_timer *t)
{
    struct action *a = &container_of(t, struct prepare_action, ownership_warning)->base;

    if (!a->task.worker)
        return;
    const int64_t left_ms =
        OWNERSHIP_WARNING_MS - pod_volumes_owning_ms(action_providers(a)->volumes, a->task.worker->record->uid);

    if (left_ms > 0) /* A disk was checked or formatted first. */
        loop_timer_start(t, left_ms);
    else
        worker_event(a->task.worker, REASON_OWNERSHIP_SLOW, pod_volume_to_own(action_pod(a)));
}

static void on_volume_warning(void *user, const struct err *warning)
{
    const struct prepare_action *p = user;
    enum pod_reason reason = REASON_MOUNT_FAILED;

    if (str_eq(warning->reason, reason_name(REASON_MAP_FAILED)))
        reason = REASON_MAP_FAILED;
    else if (str_eq(warning->reason, reason_name(REASON_IGNORED)))
        reason = REASON_IGNORED;
    if (p->base.task.worker)
        worker_event(p->base.task.worker, reason, warning->msg);
}

/* A failure comes before a volume that is only waiting. */
static const struct err *first_volume_error(const struct pod_volumes_request *request)
{
    const struct err *waiting = NULL;

    for (size_t i = 0; i < request->volumes_len; i++) {
        const struct err *err = &request->volumes[i].err;

        if (err->code == -EINPROGRESS)
            waiting = err;
        else if (err->code)
            return err;
    }
    return waiting;
}

static void on_volumes_prepared(void *user, const struct err *err)
{
    struct prepare_action *p = user;
    struct action *a = &p->base;
    struct pod_refs *refs = action_providers(a)->refs;

    if (!err)
        err = first_volume_error(&p->request);
    /* The owner of a PersistentVolume may have corrected it since it was read. */
    if (a->task.worker && err && err->code != -ECANCELED && err->code != -EINPROGRESS && refs->ops->reread_claims)
        refs->ops->reread_claims(refs, a->task.worker->record->uid);
    action_end_with(a, err,
                    (struct pod_result){ .volumes = p->request.volumes, .volumes_len = p->request.volumes_len });
}

static void prepare_start(struct action *a)
{
    struct prepare_action *p = prepare_action_init(a);

    p->request.warn = on_volume_warning;
    loop_timer_init(&p->ownership_warning, action_providers(a)->loop, "ownership of volumes", on_ownership_warning);
    if (pod_volume_to_own(action_pod(a)))
        loop_timer_start(&p->ownership_warning, OWNERSHIP_WARNING_MS);
    pod_volumes_prepare(action_providers(a)->volumes, &p->request, on_volumes_prepared, p);
}

static void prepare_cancel(struct action *a)
{
    pod_volumes_cancel(action_providers(a)->volumes, a->task.worker->record->uid);
}

static void prepare_release(struct action *a)
{
    loop_timer_stop(&container_of(a, struct prepare_action, base)->ownership_warning);
    volumes_request_release(a);
}

const struct action_kind action_volumes_prepare = {
    .size = sizeof(struct prepare_action),
    .start = prepare_start,
    .cancel = prepare_cancel,
    .release = prepare_release,
};

/* ---- Refreshing ---- */

static void refresh_start(struct action *a)
{
    pod_volumes_refresh(action_providers(a)->volumes, &prepare_action_init(a)->request, action_on_result, a);
}

const struct action_kind action_volumes_refresh = {
    .size = sizeof(struct prepare_action),
    .start = refresh_start,
    .release = volumes_request_release,
};

/* ---- Tearing down ---- */

static void teardown_start(struct action *a)
{
    effect("volumes teardown");
    pod_volumes_teardown(action_providers(a)->volumes, a->task.worker->record->uid, action_on_result, a);
}

const struct action_kind action_volumes_teardown = { .size = sizeof(struct action), .start = teardown_start };
