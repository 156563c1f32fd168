/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/confirmation.h"

#include <errno.h>

#include "base/err.h"
#include "base/mem.h"
#include "decide/confirmation.h"
#include "worker/events.h"

/* Returns false while the provider still looks for the PersistentVolumes. One that it cannot find is left out. */
static bool get_claimed_volumes(const struct pod_worker *w, enum refs_known known, struct fetched_set *ret)
{
    AUTO(references_done) struct references claims = { .len = 0 };
    const struct k8s_pod *pod = worker_pod(w);
    struct pod_refs *refs = w->pods->providers->refs;
    struct err err = ERR_INIT;

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        if (v->persistent_volume_claim && pod_uses_volume(pod, v->name))
            references_of_volume(&claims, v);
    }
    if (claims.len == 0)
        return true;
    if (known < REFS_OBJECTS)
        return false;
    return refs->ops->get(refs, w->object, &claims, ret, &err) != -ETIMEDOUT;
}

bool worker_awaits_confirmation(struct pod_worker *w, const struct pod_observed *observed, struct arena *arena)
{
    AUTO(fetched_done) struct fetched_set claimed = { .len = 0 };
    const struct k8s_pod *pod = worker_pod(w);

    /* The queue drops events during a long outage, so this one may be the only trace of the wait. */
    if (observed->in_source && w->warnings.confirmation) {
        w->warnings.confirmation = 0;
        worker_event(w, REASON_CONFIRMED, NULL);
    }
    if (!pod_start_is_unconfirmed(pod, observed))
        return false;
    if (!get_claimed_volumes(w, observed->dependencies.refs, &claimed))
        return true;

    AUTO(free) struct volume_origin *origins = xcalloc(pod->spec.volumes.len + 1, sizeof(*origins));
    pod_volumes_find_origins(w->pods->providers->volumes, pod, &claimed, origins);

    const char *reason = pod_confirmation_reason(pod, origins, arena);
    if (worker_warning_is_new(&w->warnings.confirmation, reason))
        worker_event(w, REASON_CONFIRMATION_AWAITED, reason);
    return reason;
}
