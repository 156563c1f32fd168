/* SPDX-License-Identifier: Apache-2.0 */
/* image.c - the two image actions: checking that a present image may be used, and pulling one. */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/pull_progress.h"
#include "image/access.h"
#include "translate.h"
#include "worker.h"

enum { PROGRESS_PERIOD_MS = 10000 };

typedef void (*credentials_fn)(void *user, const struct err *err, const struct rt_auths *auths);

struct image_want call_wanted_image(const struct pod_call *call)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    const struct container_record *rec = call->worker ? pod_record_container(call->worker->record, call->container)
                                                      : NULL;
    struct image_want want = { .image = "" };
    struct container_ref ref;

    if (rec && containers_find(pod, call->container, &ref))
        (void)container_image_at(pod, ref.spec, rec->live.images_here, &want);
    return want;
}

/* Returns true if the digest ("docker.io/library/busybox@sha256:…") is in the image's ("busybox:1") repository. */
static bool is_of_repository(const char *digest, const char *image)
{
    const char *slash = strrchr(image, '/');
    size_t len = (size_t)(slash ? slash - image : 0), name_len = strcspn(digest, "@");

    len += strcspn(image + len, ":@");
    return len <= name_len && strncmp(digest + name_len - len, image, len) == 0 &&
           (len == name_len || digest[name_len - len - 1] == '/');
}

/* The same image may have come from several repositories. */
const char *call_image_ref(const struct pod_call *call, const struct rt_image *image)
{
    const char *wanted = call_wanted_image(call).image;

    for (size_t i = 0; i < image->repo_digests.len; i++)
        if (is_of_repository(image->repo_digests.items[i], wanted))
            return image->repo_digests.items[i];
    return image->repo_digests.len ? image->repo_digests.items[0] : image->id;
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

/* done may be called before this returns. */
static void find_credentials(struct pod_call *call, credentials_fn done)
{
    static const struct rt_auths none;
    const struct k8s_pod *pod = K8S_OBJECT_AS(call->object, k8s_pod);
    struct pod_refs *refs = call->all->ports->refs;
    AUTO(references_done) struct references want = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    references_of_pull_secrets(&want, pod);
    references_of_sandbox(&want, pod); /* The pod's RuntimeClass says which platform it prefers. */
    const bool known = refs->ops->get(refs, call->object, &want, &set, NULL) == 0;
    call->missing_secrets = missing_secrets(&want, known ? &set : NULL, call->arena);
    call->is_offline = set.remembered;
    call->wasm_first = known && translate_prefers_wasm(pod, &set, call->all->ports->runtime);
    if (known && refs->ops->auths)
        call->op = refs->ops->auths(refs, pod, call_wanted_image(call).image, &set, done, call);
    else /* Without its Secrets, an image may still be public. */
        done(call, NULL, &none);
}

/* ---- The check ---- */

static void on_image_status(void *user, const struct err *err, const void *result);

static void request_image_status(struct pod_call *call)
{
    struct rt_images *images = call->worker->backend->images;

    call->op = images->ops->status(images, call_wanted_image(call).image,
                                   &(struct rt_call){ .done = on_image_status, .user = call });
}

static const struct rt_auth *copy_credentials(struct arena *arena, const struct rt_auth *items, size_t len)
{
    struct rt_auth *copies = arena_alloc(arena, (len + 1) * sizeof(*copies));

    for (size_t i = 0; copies && i < len; i++)
        copies[i] = rt_auth_copy(arena, &items[i]);
    return copies;
}

/* The image may have changed during the search, so its status is requested again. After an error, the pod has no
 * credentials here, and its pull reports that error. */
static void on_credentials_to_check(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct pod_call *call = user;

    call->op = NULL;
    if (!call->worker || (err && err->code == -ECANCELED)) {
        act_end(call, err, NULL);
        return;
    }
    call->has_auths = true;
    if (!err) {
        call->auths.items = copy_credentials(call->arena, auths->items, auths->len);
        call->auths.len = call->auths.items ? auths->len : 0;
        call->auths.others = copy_credentials(call->arena, auths->others, auths->others_len);
        call->auths.others_len = call->auths.others ? auths->others_len : 0;
    }
    request_image_status(call);
}

/* After a reboot without the API server, a pod has no Secrets to show. A container may therefore always run the image
 * of its last run. The images of its volumes are not recorded, so they are exempt only while the server is away. */
static bool has_used_before(const struct pod_call *call, const struct image_want *want, const struct rt_image *image)
{
    const struct container_record *rec = pod_record_container(call->worker->record, call->container);

    if (!rec || str_empty(rec->image_ref))
        return false;
    if (want->volume)
        return call->is_offline;
    return str_eq(rec->image_ref, image->id) ||
           strings_have(image->repo_digests.items, image->repo_digests.len, rec->image_ref);
}

/* An image that the pod may not use is reported as absent, so that its presence is not revealed. */
static void on_image_status(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;
    struct rt_images *images = call->worker ? call->worker->backend->images : NULL;
    const struct rt_image *image = err ? NULL : result;
    const struct image_want want = call_wanted_image(call);
    AUTO(strv_free) char **new_grants = strv_new();
    enum rt_access_verdict verdict = RT_ACCESS_DENIED;

    call->op = NULL;
    if (image && call->worker && !str_eq(want.pull_policy, "Always"))
        verdict = has_used_before(call, &want, image)
                      ? RT_ACCESS_ALLOWED
                      : rt_access_decide(&call->all->settings->image_access, &image->grants, want.image,
                                         call->has_auths ? &call->auths : NULL, &new_grants);
    if (verdict == RT_ACCESS_NEEDS_CREDENTIALS) {
        call->arena = arena_new(MIB + 3 * LIMIT_IMAGE_AUTH_BYTES);
        find_credentials(call, on_credentials_to_check);
        return;
    }
    if (images && image && new_grants[0] && images->ops->grant)
        images->ops->grant(images, image->id,
                           &(struct rt_strings){ (const char *const *)new_grants, strv_len(new_grants) });
    act_end(call, err, verdict == RT_ACCESS_ALLOWED ? image : NULL);
}

void check_pod_image(struct pod_call *call)
{
    request_image_status(call);
}

/* ---- The pull ---- */

/* Without these events, a stuck pull looks like a slow one. */
static void report_progress(struct loop_timer *t)
{
    struct pod_call *call = container_of(t, struct pod_call, grace);
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct pod_events events = { .arena = arena };
    struct container_ref ref;

    if (!call->worker || !worker_pod(call->worker) || !containers_find(worker_pod(call->worker), call->container, &ref))
        return;
    pod_events_add(&events, call->container, container_traits(ref.kind)->list, WORD_PULLING,
                   call_wanted_image(call).image);
    struct pod_event *e = &events.items[0];
    e->earlier = e->message;
    e->message = arena_printf(arena, "%s: %s", e->earlier,
                              pull_progress_text(call->pulled.bytes_done, call->pulled.bytes_total,
                                                 call->pulled_told_bytes, PROGRESS_PERIOD_MS, arena));
    report_events(call->worker, &events);
    pod_events_done(&events);
    call->pulled_told_bytes = call->pulled.bytes_done;
    loop_timer_start(t, PROGRESS_PERIOD_MS);
}

static void on_pull_progress(void *user, const struct rt_pull_progress *progress)
{
    ((struct pod_call *)user)->pulled = *progress;
}

static void on_image_pulled(void *user, const struct err *err, const void *result)
{
    struct pod_call *call = user;

    call->op = NULL;
    if (err && err->code != -ECANCELED && call->worker && !str_empty(call->missing_secrets))
        report_warning(call->worker, WORD_PULL_SECRETS, call->missing_secrets);
    act_end(call, err, err ? NULL : result);
}

static void on_credentials_to_pull(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct pod_call *call = user;

    call->op = NULL;
    if (!call->worker || err) {
        act_end(call, err, NULL);
        return;
    }
    const struct image_want want = call_wanted_image(call);
    struct rt_images *images = call->worker->backend->images;
    const struct rt_pull_request request = {
        .image = want.image,
        .auths = *auths,
        .for_files = want.volume != NULL,
        .for_pod = true,
        .wasm_first = call->wasm_first,
        .progress = on_pull_progress,
        .runtime_handler = worker_handler(call->worker, call->arena),
    };
    loop_timer_init(&call->grace, call->all->ports->loop, "progress of a pull", report_progress);
    loop_timer_start(&call->grace, PROGRESS_PERIOD_MS);
    call->asked_boot_ns = clock_boot_ns();
    effect("image pull");
    call->op = images->ops->pull(images, &request, &(struct rt_call){ .done = on_image_pulled, .user = call });
}

void pull_pod_image(struct pod_call *call)
{
    call->arena = arena_new(MIB);
    find_credentials(call, on_credentials_to_pull);
}
