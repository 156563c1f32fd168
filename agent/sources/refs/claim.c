/* SPDX-License-Identifier: Apache-2.0 */
/* claim.c - the PersistentVolume behind a pod's claim: the claim says which one it is. */
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi/csi.h"
#include "k8s/backoff.h"
#include "k8s/persistent_volume.h"
#include "k8s/rest.h"
#include "refs_private.h"

#define PROTECTION "kubernetes.io/pvc-protection"

/* The Node authorizer sees a new pod a little later than we do. */
enum { QUIET_MS = 1000 };

struct claim {
    struct list node;
    struct k8s_client *client;
    enum reference_kind kind;
    char *namespace_, *name, *pod_uid;
    struct k8s_object *claim, *volume;
    bool is_rereading;
    struct err err;
    int64_t since_boot_ms;
    struct backoff backoff;
    struct loop_timer retry;
    struct k8s_call call;
    void (*changed)(void *user);
    void *user;
};

static void claim_fail(struct claim *c, const char *why)
{
    struct err before = c->err;

    err_set(&c->err, -EAGAIN, "error processing PVC %s/%s: %s", c->namespace_, c->name, why);
    loop_timer_start(&c->retry, backoff_next_ms(&c->backoff, backoff_chance(c->pod_uid)));
    if (!str_eq(before.msg, c->err.msg))
        c->changed(c->user);
}

/* NULL: it can be used. */
static const char *why_not_usable(const struct claim *c, const struct k8s_persistent_volume_claim *claim)
{
    const struct k8s_object_meta *meta = &claim->metadata;
    bool is_protected = false, is_own = false;

    for (size_t i = 0; i < meta->finalizers.len; i++)
        is_protected = is_protected || str_eq(meta->finalizers.items[i], PROTECTION);
    for (size_t i = 0; i < meta->owner_references.len; i++)
        is_own = is_own || (str_eq(meta->owner_references.items[i].uid, c->pod_uid) &&
                            meta->owner_references.items[i].controller.value);
    if (c->kind == REFERENCE_OWN_CLAIM && !is_own)
        return "it was not created for the pod (pod is not owner)";
    if (meta->deletion_timestamp.has && !is_protected)
        return "PVC is being deleted";
    if (!str_eq(claim->status.phase, "Bound"))
        return "PVC is not bound";
    return str_empty(claim->spec.volume_name) ? "PVC has empty pvc.Spec.VolumeName" : NULL;
}

static void ask_for_volume(struct claim *c, const char *name)
{
    const struct k8s_request request = { .verb = K8S_GET, .kind = K8S_KIND_PERSISTENT_VOLUME, .name = name };
    struct err err = ERR_INIT;

    if (k8s_call_start(&c->call, c->client, &request, &err) < 0)
        claim_fail(c, err.msg);
}

static bool is_bound_to_claim(const struct claim *c, const struct k8s_object *volume)
{
    const struct k8s_object_reference *bound = K8S_OBJECT_AS(volume, k8s_persistent_volume)->spec.claim_ref;

    return bound && str_eq(bound->uid, k8s_object_metadata(c->claim)->uid);
}

static void take_volume(struct claim *c, struct k8s_object *object)
{
    const char *name = k8s_object_metadata(object)->name;

    if (!is_bound_to_claim(c, object)) {
        AUTO(free)
        char *why = xasprintf("found PV object %s but its pv.Spec.ClaimRef does not point to the claim", name);
        claim_fail(c, why);
        return;
    }
    struct err err = ERR_INIT;
    c->volume = csi_migrated(object, &err);
    if (!c->volume) {
        claim_fail(c, err.msg);
        return;
    }
    err_clear(&c->err);
    c->changed(c->user);
}

/* After any failure the earlier object stays in use, and the pod's next failed mount causes another request. */
static void update_volume(struct claim *c, struct k8s_object *object)
{
    struct err err = ERR_INIT;

    c->is_rereading = false;
    if (!object || !is_bound_to_claim(c, object) ||
        str_eq(k8s_object_metadata(object)->resource_version, k8s_object_metadata(c->volume)->resource_version))
        return;
    struct k8s_object *volume = csi_migrated(object, &err);
    if (!volume)
        return;
    k8s_object_unref(c->volume);
    c->volume = volume;
    c->changed(c->user);
}

static void claim_on_answer(struct k8s_call *call, const struct k8s_result *result)
{
    struct claim *c = container_of(call, struct claim, call);
    const struct k8s_persistent_volume_claim *claim = K8S_OBJECT_AS(result->object, k8s_persistent_volume_claim);
    const char *why = claim ? why_not_usable(c, claim) : NULL;

    if (c->is_rereading) {
        update_volume(c, result->object);
    } else if (result->outcome == K8S_FORBIDDEN && clock_boot_ms() - c->since_boot_ms < QUIET_MS) {
        loop_timer_start(&c->retry, backoff_catch_up_ms(clock_boot_ms() - c->since_boot_ms));
    } else if (!result->object) {
        AUTO(free)
        char *text = xasprintf("failed to fetch %s from API server: %s", c->claim ? "PV" : "PVC", result->err.msg);
        claim_fail(c, text);
    } else if (!claim) {
        take_volume(c, result->object);
    } else if (why) {
        claim_fail(c, why);
    } else {
        c->claim = k8s_object_ref(result->object);
        ask_for_volume(c, claim->spec.volume_name);
    }
}

static void claim_ask(struct claim *c)
{
    const struct k8s_request request = {
        .verb = K8S_GET, .kind = K8S_KIND_PERSISTENT_VOLUME_CLAIM, .namespace = c->namespace_, .name = c->name
    };

    c->claim = k8s_object_unref(c->claim);
    if (k8s_call_start(&c->call, c->client, &request, &c->err) < 0)
        loop_timer_start(&c->retry, backoff_next_ms(&c->backoff, backoff_chance(c->pod_uid)));
}

static void claim_on_retry(struct loop_timer *t)
{
    claim_ask(container_of(t, struct claim, retry));
}

struct claim *claim_new(struct list *claims, struct k8s_client *client, const struct k8s_pod *pod,
                        const struct reference *ref, void (*changed)(void *user), void *user)
{
    struct claim *c = NEW(struct claim);

    *c = (struct claim){
        .client = client,
        .kind = ref->kind,
        .namespace_ = xstrdup(pod->metadata.namespace),
        .name = ref->kind == REFERENCE_OWN_CLAIM ? xasprintf("%s-%s", pod->metadata.name, ref->name)
                                                 : xstrdup(ref->name),
        .pod_uid = xstrdup(pod->metadata.uid),
        .since_boot_ms = clock_boot_ms(),
        .backoff = { .first_ms = 1000, .max_ms = 60000, .jitter_percent = 20 },
        .changed = changed,
        .user = user,
    };
    k8s_call_init(&c->call, claim_on_answer);
    loop_timer_init(&c->retry, k8s_client_loop(client), "claim", claim_on_retry);
    list_push_back(claims, &c->node);
    claim_ask(c);
    return c;
}

struct k8s_object *claim_volume(const struct claim *c)
{
    return c->volume;
}

const struct err *claim_error(const struct claim *c)
{
    return c->err.code ? &c->err : NULL;
}

void claims_reread(struct list *claims)
{
    struct claim *c;

    list_each(c, claims, struct claim, node) {
        if (!c->volume || c->is_rereading)
            continue;
        const struct k8s_request request = { .verb = K8S_GET,
                                             .kind = K8S_KIND_PERSISTENT_VOLUME,
                                             .name = k8s_object_metadata(c->volume)->name };
        struct err err = ERR_INIT;
        c->is_rereading = k8s_call_start(&c->call, c->client, &request, &err) == 0;
    }
}

void claims_free(struct list *claims)
{
    struct claim *c;

    list_each(c, claims, struct claim, node) {
        k8s_call_cancel(&c->call);
        loop_timer_stop(&c->retry);
        k8s_object_unref(c->claim);
        k8s_object_unref(c->volume);
        list_remove(&c->node);
        free(c->namespace_);
        free(c->name);
        free(c->pod_uid);
        free(c);
    }
}
