/* SPDX-License-Identifier: Apache-2.0 */
/* backend.c - finds the backend of a pod. Each backend has its own images and its own health. */
#include "base/str.h"
#include "translate/translate.h"
#include "worker/observe.h"

const char *worker_handler(const struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);
    struct pod_refs *refs = w->pods->providers->refs;
    AUTO(references_done) struct references class = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    struct err ignored = ERR_INIT;
    const char *handler = NULL;

    if (!pod || str_empty(pod->spec.runtime_class_name))
        return NULL;
    /* A lookup starts the watches of the pod, so it is only for a pod that may still run. */
    if (w->record->verdict != VERDICT_ADMITTED || w->record->stop != STOP_NONE || w->has_ended ||
        phase_is_terminal(w->record->phase))
        return NULL;
    references_of_sandbox(&class, pod);
    if (refs->ops->get(refs, w->object, &class, &set, &ignored) == 0)
        (void)translate_handler(pod, &set, w->pods->providers->runtime, &handler, &ignored);
    return arena_strdup(arena, handler);
}

/* Returns false if an image action is in flight, whose result will have to be discarded too. */
static bool worker_forget_images(struct pod_worker *w)
{
    bool is_complete = true;

    for (size_t i = 0; i < w->record->containers_len; i++) {
        struct container_live *live = &w->record->containers[i].live;

        if (live->in_flight == ACT_IMAGE_CHECK || live->in_flight == ACT_IMAGE_PULL ||
            live->in_flight == ACT_CONTAINER_CREATE) {
            is_complete = false;
            continue;
        }
        live->image = IMAGE_UNKNOWN;
        live->images_present = 0;
        retry_clear(&live->pull);
    }
    return is_complete;
}

/* The failures during an outage were not the pod's, so it does not wait for their back-off. */
static void worker_end_backoffs(struct pod_worker *w)
{
    struct pod_record *r = w->record;

    for (size_t i = 0; i < r->containers_len; i++) {
        retry_clear(&r->containers[i].live.pull);
        r->containers[i].live.create.not_before_boot_ns = 0;
        r->containers[i].live.stop.not_before_boot_ns = 0;
    }
    r->live.sandbox.not_before_boot_ns = r->live.sandbox_teardown.not_before_boot_ns = 0;
}

struct rt_health worker_update_backend(struct pod_worker *w, struct arena *arena)
{
    struct rt_runtime *runtime = w->pods->providers->runtime;
    struct rt_runtime *owner = rt_backend_of(runtime, w->record->uid, NULL);
    struct rt_runtime *backend = owner ? owner : rt_backend_of(runtime, NULL, str_or(worker_handler(w, arena), ""));
    struct rt_health health = backend->health(backend);

    if ((w->backend.runtime && w->backend.runtime != backend) || w->backend.has_foreign_images)
        w->backend.has_foreign_images = !worker_forget_images(w);
    w->backend.runtime = backend;

    const bool has_recovered = w->backend.is_unreachable && !health.lists_are_stale;
    w->backend.is_unreachable = health.lists_are_stale;
    if (has_recovered)
        worker_end_backoffs(w);
    if (!owner)
        health.lists_are_stale = false; /* No backend has a part of the pod. */
    return health;
}
