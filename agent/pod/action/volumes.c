/* SPDX-License-Identifier: Apache-2.0 */
/* volumes.c - the actions that prepare, refresh and tear down a pod's volumes. agent/volume does the work. */
#include <errno.h>

#include "action.h"
#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/plan.h"
#include "worker/events.h"

enum { OWNERSHIP_WARNING_MS = 30000 };

/* ---- Preparing ---- */

struct prepare_action {
    struct action base;
    struct loop_timer ownership_warning; /* for an fsGroup change that takes long */
};

static void on_ownership_warning(struct loop_timer *t)
{
    struct action *a = &container_of(t, struct prepare_action, ownership_warning)->base;

    if (!a->task.worker)
        return;
    const int64_t left_ms =
        OWNERSHIP_WARNING_MS - pod_volumes_owning_ms(action_ports(a)->volumes, a->task.worker->record->uid);

    if (left_ms > 0) /* A disk was checked or formatted first. */
        loop_timer_start(t, left_ms);
    else
        worker_event(a->task.worker, WORD_OWNERSHIP_SLOW, pod_volume_to_own(action_pod(a)));
}

/* The owner of a PersistentVolume may have corrected it since it was read. */
static void on_volumes_prepared(void *user, const struct err *err)
{
    struct action *a = user;
    struct pod_refs *refs = action_ports(a)->refs;

    if (a->task.worker && err && err->code != -ECANCELED && refs->ops->reread_claims)
        refs->ops->reread_claims(refs, a->task.worker->record->uid);
    action_end(a, err);
}

static void prepare_start(struct action *a)
{
    struct loop_timer *warning = &container_of(a, struct prepare_action, base)->ownership_warning;
    const bool tokens_follow = a->planned.act == ACT_VOLUMES_PREPARE_EARLY;
    struct pod_refs *refs = action_ports(a)->refs;
    AUTO(references_done) struct references wanted = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    loop_timer_init(warning, action_ports(a)->loop, "ownership of volumes", on_ownership_warning);
    references_of_volumes(&wanted, action_pod(a));
    for (size_t i = wanted.len; tokens_follow && i-- > 0;)
        if (wanted.items[i].kind == REFERENCE_TOKEN)
            wanted.items[i] = wanted.items[--wanted.len];
    if (refs->ops->get(refs, a->task.object, &wanted, &set, &a->err) < 0) {
        (void)err_reason_default(&a->err, "FailedMount");
        action_end(a, &a->err);
        return;
    }
    if (pod_volume_to_own(action_pod(a)))
        loop_timer_start(warning, OWNERSHIP_WARNING_MS);
    pod_volumes_prepare(action_ports(a)->volumes, a->task.object, &set, tokens_follow, on_volumes_prepared, a);
}

static void prepare_cancel(struct action *a)
{
    pod_volumes_cancel(action_ports(a)->volumes, a->task.worker->record->uid);
}

static void prepare_release(struct action *a)
{
    loop_timer_stop(&container_of(a, struct prepare_action, base)->ownership_warning);
}

const struct action_kind action_volumes_prepare = {
    .size = sizeof(struct prepare_action),
    .start = prepare_start,
    .cancel = prepare_cancel,
    .release = prepare_release,
};

/* ---- Refreshing ---- */

/* The objects are requested for each volume separately, so that an unavailable one holds back only its own volume. */
static void refresh_start(struct action *a)
{
    const struct k8s_pod *pod = action_pod(a);
    struct pod_refs *refs = action_ports(a)->refs;
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    char **names = strv_new();

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        AUTO(references_done) struct references wanted = { .len = 0 };
        struct err ignored = ERR_INIT;

        references_of_volume(&wanted, v);
        if (pod_refreshes_volume(pod, a->task.worker->record, v) &&
            refs->ops->get(refs, a->task.object, &wanted, &set, &ignored) == 0)
            strv_push(&names, v->name);
    }
    pod_volumes_refresh(action_ports(a)->volumes, a->task.object, &set, names, action_on_result, a);
}

const struct action_kind action_volumes_refresh = { .size = sizeof(struct action), .start = refresh_start };

/* ---- Tearing down ---- */

static void teardown_start(struct action *a)
{
    effect("volumes teardown");
    pod_volumes_teardown(action_ports(a)->volumes, a->task.worker->record->uid, action_on_result, a);
}

const struct action_kind action_volumes_teardown = { .size = sizeof(struct action), .start = teardown_start };
