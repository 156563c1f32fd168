/* SPDX-License-Identifier: Apache-2.0 */
/* image_pull.c - pulls an image with the pod's credentials, and reports the progress in events. */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/pull_progress.h"
#include "image.h"
#include "translate/translate.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/pinning.h"

enum { PROGRESS_PERIOD_MS = 10000 };

struct pull_action {
    struct action base;
    struct image_lookup lookup;
    struct rt_pull_progress progress;
    uint64_t reported_bytes; /* in the last event */
    struct loop_timer progress_event;
};

/* Without these events, a stuck pull looks like a slow one. */
static void on_progress_event(struct loop_timer *t)
{
    struct pull_action *p = container_of(t, struct pull_action, progress_event);
    struct pod_worker *w = p->base.task.worker;
    const char *container = p->base.planned.container;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct pod_events events = { .arena = arena };
    struct container_ref ref;

    if (!w || !worker_pod(w) || !containers_find(worker_pod(w), container, &ref))
        return;
    pod_events_add(&events, container, container_traits(ref.kind)->list, REASON_PULLING,
                   action_wanted_image(&p->base).image);
    struct pod_event *e = &events.items[0];

    e->earlier = e->message;
    e->message = arena_printf(arena, "%s: %s", e->earlier,
                              pull_progress_text(p->progress.bytes_done, p->progress.bytes_total, p->reported_bytes,
                                                 PROGRESS_PERIOD_MS, arena));
    worker_send_events(w, &events);
    pod_events_done(&events);
    p->reported_bytes = p->progress.bytes_done;
    loop_timer_start(t, PROGRESS_PERIOD_MS);
}

static void on_pull_progress(void *user, const struct rt_pull_progress *progress)
{
    ((struct pull_action *)user)->progress = *progress;
}

static void on_image_pulled(void *user, const struct err *err, const void *result)
{
    struct pull_action *p = user;
    const bool reports_failure = err && err->code != -ECANCELED && !action_is_prefetch(&p->base);

    if (reports_failure && p->base.task.worker && !str_empty(p->lookup.missing_secrets))
        worker_event(p->base.task.worker, REASON_PULL_SECRETS, p->lookup.missing_secrets);
    action_end_with_image(&p->base, err, err ? NULL : result);
}

static void on_credentials_to_pull(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct action *a = user;
    struct pull_action *p = container_of(a, struct pull_action, base);

    if (!a->task.worker || err) {
        action_end(a, err);
        return;
    }
    const struct image_want want = action_wanted_image(a);
    struct rt_images *images = a->task.worker->backend.runtime->images;
    struct pod_settings settings = *a->task.pods->settings;
    struct rt_sandbox_config sandbox;

    settings.compute = worker_compute_facts(a->task.worker);
    /* The creation of the sandbox reports a failure. The signature policy of the pod's namespace applies anyway. */
    (void)translate_sandbox(&settings, action_pod(a), 0, a->arena, &sandbox, NULL);
    const struct rt_pull_request request = {
        .image = want.image,
        .auths = *auths,
        .for_files = want.volume != NULL,
        .for_pod = true,
        .is_provisional = action_is_prefetch(a) && str_eq(want.pull_policy, "Always"),
        .wasm_first = p->lookup.prefers_wasm,
        .progress = on_pull_progress,
        .runtime_handler = worker_handler(a->task.worker, a->arena),
        .sandbox = &sandbox,
    };

    if (!action_is_prefetch(a))
        loop_timer_start(&p->progress_event, PROGRESS_PERIOD_MS);
    a->request_boot_ns = clock_boot_ns();
    effect("image pull");
    a->op = images->ops->pull(images, &request, &(struct rt_call){ .done = on_image_pulled, .user = p });
}

static void pull_action_start(struct action *a)
{
    struct pull_action *p = container_of(a, struct pull_action, base);

    a->arena = arena_new(MIB + TRANSLATE_SANDBOX_BYTES);
    loop_timer_init(&p->progress_event, action_providers(a)->loop, "progress of a pull", on_progress_event);
    action_find_credentials(a, &p->lookup, on_credentials_to_pull);
}

static void pull_release(struct action *a)
{
    loop_timer_stop(&container_of(a, struct pull_action, base)->progress_event);
}

const struct action_kind action_image_pull = {
    .size = sizeof(struct pull_action),
    .operation = "pull_image",
    .start = pull_action_start,
    .cancel = action_cancel_operation,
    .release = pull_release,
};
