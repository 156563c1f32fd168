/* SPDX-License-Identifier: Apache-2.0 */
/* image.c - the actions that check and pull an image, with the pod's credentials. */
#include <errno.h>

#include "action.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/pull_progress.h"
#include "images/access.h"
#include "translate/translate.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/pinning.h"

enum { PROGRESS_PERIOD_MS = 10000 };

struct image_credentials {
    struct rt_auths auths;
    /* These are known even if the search fails. */
    const char *missing_secrets; /* the names of the pull secrets that cannot be read, in the arena, or NULL */
    bool is_offline;             /* The Secrets come from the disk, because the API server is unreachable. */
    bool prefers_wasm;           /* by its RuntimeClass */
};

bool action_is_prefetch(const struct action *a)
{
    return act_lane(a->planned.act) == LANE_PREFETCH;
}

struct image_want action_wanted_image(const struct action *a)
{
    const struct container_record *rec = action_container(a);
    struct image_want want = { .image = "" };
    struct container_ref ref;

    if (action_is_prefetch(a))
        return a->planned.image;
    if (rec && containers_find(action_pod(a), a->planned.container, &ref))
        (void)container_image_at(action_pod(a), ref.spec, rec->live.images_present, &want);
    return want;
}

/* ---- Credentials ---- */

/* set is NULL if no Secret could be read. */
static const char *missing_secrets(const struct references *refs, const struct fetched_set *set, struct arena *arena)
{
    const char *names = NULL;

    for (size_t i = 0; i < refs->len; i++)
        if (refs->items[i].kind == REFERENCE_SECRET &&
            (!set || !fetched_get(set, refs->items[i].kind, refs->items[i].name)))
            names = arena_printf(arena, "%s%s%s", str_or(names, ""), names ? ", " : "", refs->items[i].name);
    return names;
}

static void on_credentials(void *user, const struct err *err, const struct rt_auths *auths)
{
    pod_task_on_result(user, err, auths);
}

/* The action needs an arena. ret->auths is borrowed until the next wait. */
static int find_credentials(struct action *a, struct image_credentials *ret, struct err *err)
{
    const struct k8s_pod *pod = action_pod(a);
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    references_of_pull_secrets(&want, pod);
    references_of_sandbox(&want, pod); /* The pod's RuntimeClass says which platform it prefers. */
    const bool known = refs->ops->get(refs, a->task.object, &want, &set, NULL) == 0;

    ret->missing_secrets = missing_secrets(&want, known ? &set : NULL, a->arena);
    ret->is_offline = set.remembered;
    ret->prefers_wasm = known && translate_prefers_wasm(pod, &set, action_providers(a)->runtime);
    if (!known || !refs->ops->auths)
        return 0; /* Without its Secrets, an image may still be public. */

    struct rt_op *op = refs->ops->auths(refs, pod, action_wanted_image(a).image, &set, on_credentials, a);
    const int r = pod_task_wait_op(&a->task, op, err);
    if (r < 0)
        return r;

    ret->auths = *(const struct rt_auths *)a->task.result;
    return 0;
}

/* ---- The result ---- */

/* Returns true if the digest ("docker.io/library/busybox@sha256:…") is in the image's ("busybox:1") repository. */
static bool is_of_repository(const char *digest, const char *image)
{
    const char *slash = strrchr(image, '/');
    size_t len = (size_t)(slash ? slash - image : 0), name_len = strcspn(digest, "@");

    len += strcspn(image + len, ":@");
    if (len > name_len || strncmp(digest + name_len - len, image, len) != 0)
        return false;
    return len == name_len || digest[name_len - len - 1] == '/';
}

/* Returns the status's imageID. The same image may have come from several repositories. */
static const char *image_status_id(const struct action *a, const struct rt_image *image)
{
    const char *wanted = action_wanted_image(a).image;

    for (size_t i = 0; i < image->repo_digests.len; i++)
        if (is_of_repository(image->repo_digests.items[i], wanted))
            return image->repo_digests.items[i];
    return image->repo_digests.len ? image->repo_digests.items[0] : image->id;
}

static void set_image_result(struct action *a, const struct rt_image *image)
{
    if (!image)
        return;
    a->result.image_id = image->id;
    a->result.image_ref = image_status_id(a, image);
    a->result.image_bytes = image->size_bytes;
}

/* ---- The check that an image is present, and that the pod may use it without a pull ---- */

static const struct rt_auth *copy_credentials(struct arena *arena, const struct rt_auth *items, size_t *len)
{
    struct rt_auth *copies = arena_alloc(arena, (*len + 1) * sizeof(*copies));

    if (!copies)
        *len = 0;
    for (size_t i = 0; i < *len; i++)
        copies[i] = rt_auth_copy(arena, &items[i]);
    return copies;
}

/* After a reboot without the API server, a pod has no Secrets to show. A container may therefore always run the image
 * of its last run. The images of its volumes are not recorded, so they are exempt only while the server is away. */
static bool has_used_before(const struct action *a, const struct image_want *want, const struct rt_image *image,
                            bool is_offline)
{
    const struct container_record *rec = action_container(a);

    if (!rec || str_empty(rec->image_ref))
        return false;
    if (want->volume)
        return is_offline;
    return str_eq(rec->image_ref, image->id) ||
           strings_have(image->repo_digests.items, image->repo_digests.len, rec->image_ref);
}

enum { CHECK_NEEDS_CREDENTIALS = 1 };

/* An image that the pod may not use is reported as absent, so that its presence is not revealed. auths is NULL before
 * the search for credentials. */
static int check_image(struct action *a, const struct rt_auths *auths, bool is_offline, struct err *err)
{
    struct rt_images *images = a->task.worker->backend.runtime->images;
    AUTO(strv_free) char **new_grants = strv_new();
    enum rt_access_verdict verdict = RT_ACCESS_ALLOWED;

    struct rt_op *op = images->ops->status(images, action_wanted_image(a).image, &a->task.call);
    const int r = pod_task_wait_op(&a->task, op, err);
    if (r < 0)
        return r;

    const struct rt_image *image = a->task.result;
    const struct image_want want = action_wanted_image(a);
    if (!image || str_eq(want.pull_policy, "Always"))
        return 0;

    if (!has_used_before(a, &want, image, is_offline))
        verdict =
            rt_access_decide(&a->task.pods->settings->image_access, &image->grants, want.image, auths, &new_grants);
    if (verdict == RT_ACCESS_NEEDS_CREDENTIALS)
        return CHECK_NEEDS_CREDENTIALS;

    if (new_grants[0] && images->ops->grant)
        images->ops->grant(images, image->id,
                           &(struct rt_strings){ (const char *const *)new_grants, strv_len(new_grants) });
    if (verdict == RT_ACCESS_ALLOWED)
        set_image_result(a, image);
    return 0;
}

int action_check_image(struct action *a, struct err *err)
{
    struct image_credentials credentials = { .missing_secrets = NULL };
    struct rt_auths *auths = &credentials.auths;

    int r = check_image(a, NULL, false, err);
    if (r != CHECK_NEEDS_CREDENTIALS)
        return r;

    /* After another error, the pod has no credentials here, and its pull reports that error. */
    a->arena = arena_new(MIB + 3 * LIMIT_IMAGE_AUTH_BYTES);
    r = find_credentials(a, &credentials, err);
    if (r == -ECANCELED)
        return r;
    auths->items = copy_credentials(a->arena, auths->items, &auths->len);
    auths->others = copy_credentials(a->arena, auths->others, &auths->others_len);

    /* The image may have changed during the search. */
    r = check_image(a, auths, credentials.is_offline, err);
    return r < 0 ? r : 0;
}

/* ---- The pull ---- */

struct pull {
    struct action *action;
    struct rt_pull_progress progress;
    uint64_t reported_bytes; /* in the last event */
    struct loop_timer progress_event;
};

/* Without these events, a stuck pull looks like a slow one. */
static void on_progress_event(struct loop_timer *t)
{
    struct pull *p = container_of(t, struct pull, progress_event);
    struct pod_worker *w = p->action->task.worker;
    const char *container = p->action->planned.container;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct pod_events events = { .arena = arena };
    struct container_ref ref;

    if (!w || !worker_pod(w) || !containers_find(worker_pod(w), container, &ref))
        return;
    pod_events_add(&events, container, container_traits(ref.kind)->list, REASON_PULLING,
                   action_wanted_image(p->action).image);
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
    ((struct pull *)user)->progress = *progress;
}

static void on_pulled(void *user, const struct err *err, const void *result)
{
    pod_task_on_result(((struct pull *)user)->action, err, result);
}

static int pull_with_progress(struct action *a, const struct rt_pull_request *request, struct err *err)
{
    struct rt_images *images = a->task.worker->backend.runtime->images;
    struct pull pull = { .action = a };
    const struct rt_call call = { .done = on_pulled, .user = &pull };

    loop_timer_init(&pull.progress_event, fiber_loop(), "progress of a pull", on_progress_event);
    if (!action_is_prefetch(a))
        loop_timer_start(&pull.progress_event, PROGRESS_PERIOD_MS);

    a->request_boot_ns = clock_boot_ns();
    effect("image pull");
    const int r = pod_task_wait_op(&a->task, images->ops->pull(images, request, &call), err);

    loop_timer_stop(&pull.progress_event);
    return r;
}

int action_pull_image(struct action *a, struct err *err)
{
    struct pod_worker *w = a->task.worker;
    struct image_credentials credentials = { .missing_secrets = NULL };
    struct rt_sandbox_config sandbox;

    a->arena = arena_new(MIB + TRANSLATE_SANDBOX_BYTES);
    int r = find_credentials(a, &credentials, err);
    if (r < 0)
        return r;

    /* The creation of the sandbox reports a failure. The signature policy of the pod's namespace applies anyway. */
    struct pod_settings settings = *a->task.pods->settings;
    settings.compute = worker_compute_facts(w);
    (void)translate_sandbox(&settings, action_pod(a), 0, a->arena, &sandbox, NULL);

    const struct image_want want = action_wanted_image(a);
    const struct rt_pull_request request = {
        .image = want.image,
        .auths = credentials.auths,
        .for_files = want.volume != NULL,
        .for_pod = true,
        .is_provisional = action_is_prefetch(a) && str_eq(want.pull_policy, "Always"),
        .wasm_first = credentials.prefers_wasm,
        .progress = on_pull_progress,
        .runtime_handler = worker_handler(w, a->arena),
        .sandbox = &sandbox,
    };
    r = pull_with_progress(a, &request, err);

    if (r == 0)
        set_image_result(a, a->task.result);
    else if (r != -ECANCELED && !action_is_prefetch(a) && !str_empty(credentials.missing_secrets))
        worker_event(w, REASON_PULL_SECRETS, credentials.missing_secrets);
    return r;
}
