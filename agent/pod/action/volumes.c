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

struct ownership_warning { /* for an fsGroup change that takes long */
    struct loop_timer timer;
    struct action *action;
};

/* The objects are requested for each volume separately, so that an unavailable one holds back only its own volume. */
static void request_add_volume(struct pod_volumes_request *request, struct pod_refs *refs, const struct k8s_volume *v)
{
    struct volume_result *result = &request->volumes[request->volumes_len++];
    AUTO(references_done) struct references wanted = { .len = 0 };

    result->spec = v;
    references_of_volume(&wanted, v);
    if (request->tokens_follow) {
        for (size_t i = wanted.len; i-- > 0;) {
            if (wanted.items[i].kind != REFERENCE_TOKEN)
                continue;
            wanted.len--;
            wanted.items[i] = wanted.items[wanted.len];
        }
    }
    if (refs->ops->get(refs, request->pod, &wanted, &request->objects, &result->err) < 0)
        (void)err_reason_default(&result->err, "FailedMount");
}

/* A volume that no container uses is not set up. The results are in the action's arena. */
static struct pod_volumes_request request_volumes(struct action *a)
{
    const struct k8s_pod *pod = action_pod(a);
    struct pod_volumes_request request = { .pod = a->task.object,
                                           .tokens_follow = a->planned.act == ACT_VOLUMES_PREPARE_EARLY };

    a->arena = arena_new(SIZE_MAX);
    request.volumes = arena_alloc(a->arena, (pod->spec.volumes.len + 1) * sizeof(*request.volumes));
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        if (!pod_uses_volume(pod, v->name))
            continue;
        if (a->planned.act != ACT_VOLUMES_REFRESH || pod_refreshes_volume(pod, a->task.worker->record, v))
            request_add_volume(&request, action_providers(a)->refs, v);
    }
    return request;
}

static void on_ownership_warning(struct loop_timer *t)
{
    struct action *a = container_of(t, struct ownership_warning, timer)->action;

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
    const struct action *a = user;
    enum pod_reason reason = REASON_MOUNT_FAILED;

    if (str_eq(warning->reason, reason_name(REASON_MAP_FAILED)))
        reason = REASON_MAP_FAILED;
    else if (str_eq(warning->reason, reason_name(REASON_IGNORED)))
        reason = REASON_IGNORED;
    if (a->task.worker)
        worker_event(a->task.worker, reason, warning->msg);
}

/* A failure comes before a volume that is only waiting. */
static int first_volume_error(const struct pod_volumes_request *request, struct err *err)
{
    int r = 0;

    for (size_t i = 0; i < request->volumes_len && (r == 0 || r == -EINPROGRESS); i++) {
        if (request->volumes[i].err.code == 0)
            continue;
        err_copy(err, &request->volumes[i].err);
        r = err->code;
    }
    return r;
}

int action_prepare_volumes(struct action *a, struct err *err)
{
    struct pod_refs *refs = action_providers(a)->refs;
    struct pod_volumes_request request = request_volumes(a);
    struct ownership_warning warning = { .action = a };

    loop_timer_init(&warning.timer, fiber_loop(), "ownership of volumes", on_ownership_warning);
    if (pod_volume_to_own(action_pod(a)))
        loop_timer_start(&warning.timer, OWNERSHIP_WARNING_MS);

    request.warn = on_volume_warning;
    pod_volumes_prepare(action_providers(a)->volumes, &request, pod_task_on_done, a);
    int r = pod_task_wait(&a->task, err);
    loop_timer_stop(&warning.timer);
    fetched_done(&request.objects);

    a->result.volumes = request.volumes;
    a->result.volumes_len = request.volumes_len;
    if (r == 0)
        r = first_volume_error(&request, err);

    /* The owner of a PersistentVolume may have corrected it since it was read. */
    if (r < 0 && r != -ECANCELED && r != -EINPROGRESS && refs->ops->reread_claims)
        refs->ops->reread_claims(refs, a->task.worker->record->uid);
    return r;
}

void action_cancel_prepare(struct action *a)
{
    pod_volumes_cancel(action_providers(a)->volumes, a->task.worker->record->uid);
}

int action_refresh_volumes(struct action *a, struct err *err)
{
    struct pod_volumes_request request = request_volumes(a);

    pod_volumes_refresh(action_providers(a)->volumes, &request, pod_task_on_done, a);
    fetched_done(&request.objects);
    return pod_task_wait(&a->task, err);
}

int action_tear_down_volumes(struct action *a, struct err *err)
{
    effect("volumes teardown");
    pod_volumes_teardown(action_providers(a)->volumes, a->task.worker->record->uid, pod_task_on_done, a);
    return pod_task_wait(&a->task, err);
}
