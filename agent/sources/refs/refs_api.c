/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refs_api.c - what pods refer to, from the API server.
 *
 * For each pod on the node all that it names is watched or asked for (held), from its first pass on. A pass asks how
 * much has been answered; what is made for the pod then takes the objects from memory, as they are at that moment.
 *
 * What a pod was given is also written to its folder. If the API server has not answered since the agent started, as
 * after a reboot without a network, the pod gets that (kept) until the server answers.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/str.h"
#include "credentials/credentials.h"
#include "decide/containers.h"
#include "empty_projections.h"
#include "io/store.h"
#include "k8s/client.h"
#include "k8s/interest.h"
#include "k8s/label_selector.h"
#include "k8s/service_brief.h"
#include "k8s/token_request.h"
#include "k8s/watch.h"
#include "late_objects.h"
#include "pod_certificates.h"
#include "refs/accounts.h"
#include "refs/refs.h"
#include "refs_private.h"
#include "trust_bundles.h"

enum { ANSWER_TIMEOUT_MS = 10000, KEEP_DELAY_MS = 2000 };
enum { REMEMBERED = 2 }; /* an answer, but the node's own */

struct refs_api {
    struct pod_refs port;
    struct k8s_client *client;
    struct k8s_interests *interests;
    struct k8s_watch services;
    struct refs_events events;
    struct map held; /* uid → struct held */
    struct credentials *credentials;
    struct pod_store *store; /* NULL: nothing is kept */
    bool keep_secrets;
    bool awaits_services;        /* A new pod has asked for a list, because they may be stale. */
    bool silent;                 /* the server has not answered since the start */
    struct k8s_object *no_token; /* an empty one */
    /* These two are created for the first pod that needs them. */
    struct trust_bundles *bundles;
    struct pod_certificates *certificates;
    struct accounts *accounts;
    struct list token_questions;
    struct recent_templates templates;
};

struct held_object {
    struct list node;
    struct held *held;
    struct k8s_interest interest;
};
struct held { /* for one pod */
    struct refs_api *refs;
    struct k8s_object *pod;
    struct references all; /* of pod, which they borrow from */
    struct list objects, tokens, claims, bundles, certificates;
    struct map holders;        /* the elements of those lists, by reference_key() */
    struct loop_timer timeout; /* runs: answers are waited for */
    struct loop_timer keep;    /* runs: what the pod was given is to be written */
    bool has_container;        /* One has been created since the agent started. */
    uint64_t kept_hash;        /* of what was written last */
    enum { KEPT_UNREAD, KEPT_BEING_READ, KEPT_READ } kept_state;
    struct arena *kept_arena; /* NULL: nothing was kept */
    struct fetched_set kept;
    struct map omitted_secrets; /* by name: those that existed, but were not kept */
    /* While these timers run, an object may still be created or updated; see late_objects.h. */
    struct loop_timer late_creation, late_update;
    struct map named_services;
    uint64_t template_hash;
};

static void held_changed(void *user)
{
    const struct held *h = user;

    h->refs->events.changed(h->refs->events.user, k8s_object_metadata(h->pod)->uid);
}

static void on_interest(struct k8s_interest *i)
{
    held_changed(container_of(i, struct held_object, interest)->held);
}

static void refs_on_timeout(struct loop_timer *t)
{
    held_changed(container_of(t, struct held, timeout));
}

static void on_creation_overdue(struct loop_timer *t)
{
    held_changed(container_of(t, struct held, late_creation));
}

static void on_update_overdue(struct loop_timer *t)
{
    held_changed(container_of(t, struct held, late_update));
}

static void on_keep(struct loop_timer *t);

/* ---- what is held for a pod ---- */

/* The reference's kind decides the type of the result, which is NULL if the object is not held. */
static const void *held_find(const struct held *h, const struct reference *ref)
{
    AUTO(free) char *key = reference_key(ref);

    return map_get(&h->holders, key);
}

static struct held_object *hold_object(struct held *h, enum k8s_kind_id kind, const struct reference *ref)
{
    const char *namespace_ = k8s_kinds[kind].namespaced ? k8s_object_metadata(h->pod)->namespace : NULL;
    struct held_object *o = NEW(struct held_object);

    o->held = h;
    list_push_back(&h->objects, &o->node);
    k8s_interest_init(&o->interest, on_interest);
    k8s_interest_start(&o->interest, h->refs->interests, kind, namespace_, ref->name);
    return o;
}

static bool is_held(const struct held *h, const struct reference *ref)
{
    return ref->kind == REFERENCE_SERVICES /* they are watched for all */ || held_find(h, ref);
}

static void *holder_new(struct held *h, const struct reference *ref)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(h->pod, k8s_pod);
    struct refs_api *r = h->refs;

    switch (ref->kind) {
    case REFERENCE_TRUST_BUNDLE:
        if (!r->bundles)
            r->bundles = trust_bundles_new(r->client);
        return trust_bundle_user_new(r->bundles, &h->bundles, ref, held_changed, h);
    case REFERENCE_POD_CERTIFICATE:
        if (!r->certificates)
            r->certificates = pod_certificates_new(r->client, &r->events);
        return pod_certificate_new(r->certificates, &h->certificates, h->pod, ref);
    case REFERENCE_CONFIG_MAP:
        return hold_object(h, K8S_KIND_CONFIG_MAP, ref);
    case REFERENCE_SECRET:
        return hold_object(h, K8S_KIND_SECRET, ref);
    case REFERENCE_RUNTIME_CLASS:
        return hold_object(h, K8S_KIND_RUNTIME_CLASS, ref);
    case REFERENCE_TOKEN:
        return token_new(&h->tokens, r->client, pod, ref, held_changed, h);
    default:
        return claim_new(&h->claims, r->client, pod, ref, held_changed, h);
    }
}

static void hold(struct held *h, const struct reference *ref)
{
    AUTO(free) char *key = reference_key(ref);

    (void)map_put(&h->holders, key, holder_new(h, ref));
}

static bool pod_is_new(const struct k8s_pod *pod)
{
    return pod->metadata.creation_timestamp.has && !pod->status.start_time.has && !pod_is_static(pod);
}

static bool template_has_pods(const struct refs_api *r, uint64_t hash)
{
    const struct held *other;

    map_each(other, &r->held) {
        if (other->template_hash == hash)
            return true;
    }
    return false;
}

static void expect_late_objects(struct held *h, const struct k8s_pod *pod)
{
    const bool has_pods = template_has_pods(h->refs, h->template_hash);
    const int64_t age_ms = template_age_ms(&h->refs->templates, h->template_hash, has_pods, clock_boot_ms());

    if (age_ms >= LATE_CREATION_MS)
        return;
    pod_find_named_services(pod, &h->named_services);
    loop_timer_start(&h->late_creation, LATE_CREATION_MS - age_ms);
    if (age_ms < LATE_UPDATE_MS)
        loop_timer_start(&h->late_update, LATE_UPDATE_MS - age_ms);
}

static struct held *held_of(struct refs_api *r, struct k8s_object *pod)
{
    const char *uid = k8s_object_metadata(pod)->uid;
    struct held *h = map_get(&r->held, uid);

    if (!h) {
        h = NEW(struct held);
        h->refs = r;
        r->awaits_services |= k8s_watch_hurry(&r->services);
        list_init(&h->objects);
        list_init(&h->tokens);
        list_init(&h->claims);
        list_init(&h->bundles);
        list_init(&h->certificates);
        report_empty_projections(&r->events, K8S_OBJECT_AS(pod, k8s_pod));
        loop_timer_init(&h->timeout, k8s_client_loop(r->client), "references", refs_on_timeout);
        loop_timer_start(&h->timeout, ANSWER_TIMEOUT_MS);
        loop_timer_init(&h->keep, k8s_client_loop(r->client), "saved references", on_keep);
        loop_timer_init(&h->late_creation, k8s_client_loop(r->client), "late objects", on_creation_overdue);
        loop_timer_init(&h->late_update, k8s_client_loop(r->client), "late updates", on_update_overdue);
        h->template_hash = template_hash(K8S_OBJECT_AS(pod, k8s_pod));
        if (pod_is_new(K8S_OBJECT_AS(pod, k8s_pod)))
            expect_late_objects(h, K8S_OBJECT_AS(pod, k8s_pod));
        (void)map_put(&r->held, uid, h);
    }
    if (h->pod == pod)
        return h;
    references_done(&h->all);
    k8s_object_unref(h->pod);
    h->pod = k8s_object_ref(pod);
    references_of_pod(&h->all, K8S_OBJECT_AS(pod, k8s_pod));
    for (size_t i = 0; i < h->all.len; i++) {
        if (is_held(h, &h->all.items[i]))
            continue;
        hold(h, &h->all.items[i]);
        loop_timer_start(&h->timeout, ANSWER_TIMEOUT_MS);
    }
    return h;
}

static void held_free(struct held *h)
{
    struct held_object *o;

    list_each(o, &h->objects, struct held_object, node) {
        k8s_interest_stop(&o->interest);
        free(o);
    }
    map_done(&h->holders);
    tokens_free(&h->tokens);
    claims_free(&h->claims);
    trust_bundle_users_free(&h->bundles);
    pod_certificate_list_free(&h->certificates);
    loop_timer_stop(&h->timeout);
    loop_timer_stop(&h->late_creation);
    loop_timer_stop(&h->late_update);
    loop_timer_stop(&h->keep);
    map_done(&h->named_services);
    fetched_done(&h->kept);
    map_done(&h->omitted_secrets);
    arena_unref(h->kept_arena);
    references_done(&h->all);
    k8s_object_unref(h->pod);
    free(h);
}

static void refs_api_release(struct pod_refs *port, const char *uid)
{
    struct held *h = map_remove(&container_of(port, struct refs_api, port)->held, uid);

    if (h)
        held_free(h);
}

static void refs_api_reread_claims(struct pod_refs *port, const char *uid)
{
    struct held *h = map_get(&container_of(port, struct refs_api, port)->held, uid);

    if (h)
        claims_reread(&h->claims);
}

/* ---- what is known ---- */

/* 1: ret_object, NULL: it does not exist; 0: not answered yet; else why it cannot be had. */
static int server_answer(const struct held *h, const struct reference *ref, struct k8s_object **ret_object,
                         struct err *err)
{
    const struct held_object *o;
    const struct token *t;
    const struct claim *c;
    const struct err *why = NULL;

    *ret_object = NULL;
    if (ref->kind == REFERENCE_TOKEN) {
        t = held_find(h, ref);
        *ret_object = t ? token_object(t) : NULL;
        why = t && !*ret_object ? token_error(t) : NULL;
    } else if (ref->kind == REFERENCE_CLAIM || ref->kind == REFERENCE_OWN_CLAIM) {
        c = held_find(h, ref);
        *ret_object = c ? claim_volume(c) : NULL;
        why = c && !*ret_object ? claim_error(c) : NULL;
    } else if (ref->kind == REFERENCE_TRUST_BUNDLE) {
        const struct trust_bundle_user *user = held_find(h, ref);
        *ret_object = user ? trust_bundle_content(user) : NULL;
        why = user && !*ret_object ? trust_bundle_error(user) : NULL;
    } else if (ref->kind == REFERENCE_POD_CERTIFICATE) {
        const struct pod_certificate *certificate = held_find(h, ref);
        *ret_object = certificate ? pod_certificate_content(certificate) : NULL;
    } else if (ref->kind == REFERENCE_SERVICES) { /* a static pod takes those that are known: it may be the server */
        return (k8s_watch_listed(&h->refs->services) &&
                (!h->refs->awaits_services || !loop_timer_running(&h->timeout))) ||
               pod_is_static(K8S_OBJECT_AS(h->pod, k8s_pod));
    } else {
        o = held_find(h, ref);
        enum k8s_interest_state state = o ? k8s_interest_state(&o->interest) : K8S_INTEREST_PENDING;
        if (state == K8S_INTEREST_ABSENT)
            return 1;
        *ret_object = state == K8S_INTEREST_PRESENT ? k8s_interest_object(&o->interest) : NULL;
        why = state == K8S_INTEREST_FAILED ? k8s_interest_error(&o->interest) : NULL;
    }
    if (!why)
        return *ret_object != NULL;
    err_copy(err, why);
    return ref->kind == REFERENCE_TOKEN ? err_wrap(err, "failed to fetch token") : why->code;
}

static void on_kept(void *user, const char *uid, const char *text)
{
    struct held *h = map_get(&((struct refs_api *)user)->held, uid);
    struct err err = ERR_INIT;

    if (!h)
        return;
    h->kept_state = KEPT_READ;
    h->kept_arena = text ? arena_new(4 * LIMIT_POD_RECORD_BYTES) : NULL;
    if (text && saved_refs_decode(text, h->kept_arena, &h->kept, &h->omitted_secrets, &err) < 0) {
        log_warn("pod", "cannot read the saved objects of a pod, ignoring them", "uid=%s error=" LOG_Q, uid,
                 LOG_QUOTE(err.msg));
        fetched_done(&h->kept);
        h->kept_arena = arena_unref(h->kept_arena);
    }
    held_changed(h);
}

/* What was missing when the pod started may be missing again. A Secret that was merely not stored must not be. */
static bool may_be_missing(const struct held *h, const struct reference *ref)
{
    if (ref->kind == REFERENCE_SECRET && map_get(&h->omitted_secrets, ref->name))
        return ref->best_effort;
    return ref->optional || ref->kind == REFERENCE_SERVICES;
}

/* REMEMBERED, or why not. */
static int kept_answer(const struct held *h, const struct reference *ref, struct k8s_object **ret_object,
                       struct err *err)
{
    const struct fetched *kept = fetched_find(&h->kept, ref);

    if (!*ret_object && kept)
        *ret_object = kept->object;
    if (ref->kind == REFERENCE_TOKEN && !*ret_object)
        *ret_object = h->refs->no_token;
    if (*ret_object || may_be_missing(h, ref))
        return REMEMBERED;
    if (ref->kind == REFERENCE_SECRET && !h->refs->keep_secrets)
        return err_set(err, -EAGAIN,
                       "secret \"%s\" is not stored on this node (keepSecrets), and the API server is not responding",
                       ref->name);
    return err_set(err, -EAGAIN, "\"%s\" is not stored on this node, and the API server is not responding", ref->name);
}

static int held_answer(struct held *h, const struct reference *ref, struct k8s_object **ret_object, struct err *err)
{
    struct refs_api *r = h->refs;
    struct err why = ERR_INIT;
    int answer = server_answer(h, ref, ret_object, &why);

    if (answer > 0 || why.code == -ENOENT || !r->store)
        goto out;
    if (!r->silent && !k8s_watch_listed(&r->services)) /* it is not known yet whether there is a server */
        return 0;
    if (r->silent && h->kept_state == KEPT_UNREAD) {
        h->kept_state = KEPT_BEING_READ;
        pod_store_read_refs(r->store, k8s_object_metadata(h->pod)->uid, on_kept, r);
    }
    if (h->kept_state == KEPT_BEING_READ)
        return 0;
    if (h->kept_arena) /* also while a server that has just started forbids it: it does not know the node's pods yet */
        return kept_answer(h, ref, ret_object, err);
out:
    /* An error does not mean that an optional object is absent. A static pod, however, can never read one. */
    if (answer < 0 && (ref->best_effort || (ref->optional && pod_is_static(K8S_OBJECT_AS(h->pod, k8s_pod)))))
        return 1;
    if (answer < 0)
        err_copy(err, &why);
    return answer;
}

static bool names_service(const struct held *h, struct k8s_object *object)
{
    const struct k8s_service_meta *service = &K8S_OBJECT_AS(object, k8s_service_brief)->metadata;

    return str_eq(service->namespace, k8s_object_metadata(h->pod)->namespace) &&
           map_get(&h->named_services, service->name);
}

static bool lacks_named_service(const struct held *h)
{
    size_t missing = map_len(&h->named_services);
    struct k8s_object *service;

    for (size_t i = 0; missing > 0 && k8s_watch_next(&h->refs->services, &i, &service);)
        if (names_service(h, service))
            missing--;
    return missing > 0;
}

/* A required object is waited for anyway, and a pull secret delays only a pull. */
static bool may_still_be_created(const struct held *h, const struct reference *ref)
{
    const bool has_settings = ref->kind == REFERENCE_CONFIG_MAP || ref->kind == REFERENCE_SECRET;

    if (!loop_timer_running(&h->late_creation))
        return false;
    if (ref->kind == REFERENCE_SERVICES)
        return lacks_named_service(h);
    return has_settings && ref->optional && !ref->best_effort;
}

static bool held_awaits_pull_secret(struct held *h)
{
    struct k8s_object *object;

    for (size_t i = 0; i < h->all.len && loop_timer_running(&h->late_creation); i++) {
        const struct reference *ref = &h->all.items[i];

        if (ref->kind != REFERENCE_SECRET || !ref->best_effort)
            continue;
        (void)held_answer(h, ref, &object, NULL);
        if (!object)
            return true;
    }
    return false;
}

static bool refs_api_awaits_pull_secret(struct pod_refs *port, struct k8s_object *pod)
{
    return held_awaits_pull_secret(held_of(container_of(port, struct refs_api, port), pod));
}

/* A pod certificate always has content, but until it is issued that content is an error. */
static bool is_awaited(struct held *h, const struct reference *ref)
{
    struct k8s_object *object;

    if (ref->kind == REFERENCE_POD_CERTIFICATE)
        return pod_certificate_is_pending(held_find(h, ref));
    if (held_answer(h, ref, &object, NULL) == 0)
        return true;
    if (!object)
        return may_still_be_created(h, ref);
    if (!loop_timer_running(&h->late_update) || ref->best_effort)
        return false;
    return object_may_be_reapplied(object, K8S_OBJECT_AS(h->pod, k8s_pod));
}

/* A burst of requests is written once. */
static void keep_later(struct held *h)
{
    if (h->refs->store && !loop_timer_running(&h->keep))
        loop_timer_start(&h->keep, KEEP_DELAY_MS);
}

static enum refs_known refs_api_known(struct pod_refs *port, struct k8s_object *pod)
{
    struct held *h = held_of(container_of(port, struct refs_api, port), pod);
    enum refs_known known = REFS_ALL;

    for (size_t i = 0; i < h->all.len && loop_timer_running(&h->timeout); i++) {
        enum reference_kind kind = h->all.items[i].kind;
        enum refs_known without = kind == REFERENCE_TOKEN           ? REFS_OBJECTS
                                  : kind == REFERENCE_RUNTIME_CLASS ? REFS_NONE
                                                                    : REFS_CLASS;
        if (without < known && is_awaited(h, &h->all.items[i]))
            known = without;
    }
    /* A container that was created before the tokens came could not save the objects yet. */
    if (known == REFS_ALL && h->has_container && !h->kept_hash && loop_timer_running(&h->timeout))
        loop_timer_start(&h->keep, 0);
    if (known == REFS_ALL) {
        loop_timer_stop(&h->timeout);
        loop_timer_stop(&h->late_update);
        if (!held_awaits_pull_secret(h))
            loop_timer_stop(&h->late_creation);
    }
    /* A running pod requests nothing, and the previous agent may have been killed before it had saved. */
    if (known == REFS_ALL && !h->kept_hash && k8s_watch_listed(&h->refs->services))
        keep_later(h);
    return known;
}

static int held_collect(struct held *h, const struct references *want, struct fetched_set *ret, struct err *err)
{
    const struct refs_api *r = h->refs;
    struct k8s_object *object;

    for (size_t i = 0; i < want->len; i++) {
        const struct reference *ref = &want->items[i];
        int answer = held_answer(h, ref, &object, err);
        if (answer == 0)
            return err_set(err, -ETIMEDOUT,
                           "failed to sync objects the pod refers to: timed out waiting for the condition");
        if (answer < 0)
            return answer;
        ret->remembered = ret->remembered || answer == REMEMBERED;
        if (object)
            (answer == REMEMBERED ? fetched_add : fetched_add_current)(ret, ref, object);
        if (ref->kind != REFERENCE_SERVICES)
            continue;
        for (size_t n = 0; k8s_watch_listed(&r->services) && k8s_watch_next(&r->services, &n, &object);)
            fetched_add_service(ret, object);
        for (size_t n = 0; n < h->kept.services_len && !k8s_watch_listed(&r->services); n++)
            fetched_add_service(ret, h->kept.services[n]);
    }
    return 0;
}

static void on_keep(struct loop_timer *t)
{
    struct held *h = container_of(t, struct held, keep);
    const struct k8s_object_meta *meta = k8s_object_metadata(h->pod);
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_POD_RECORD_BYTES);

    if (held_collect(h, &h->all, &set, NULL) < 0 || set.remembered)
        return;
    const struct opt_bool links = K8S_OBJECT_AS(h->pod, k8s_pod)->spec.enable_service_links;
    saved_refs_encode(&set, !links.has || links.value ? meta->namespace : NULL, h->refs->keep_secrets, &text);
    uint64_t hash = str_hash(buf_str(&text), text.len);
    if (TAKE(h->kept_hash, hash) == hash)
        return;
    if (buf_too_large(&text)) {
        log_warn("pod", "a pod's objects are too large to save: after a reboot it will wait for the API server",
                 "pod=%s/%s", meta->namespace, meta->name);
    } else {
        pod_store_save_refs(h->refs->store, meta->uid, buf_str(&text));
    }
}

static int refs_api_get(struct pod_refs *port, struct k8s_object *pod, const struct references *want,
                        struct fetched_set *ret, struct err *err)
{
    struct refs_api *r = container_of(port, struct refs_api, port);
    struct held *h = held_of(r, pod);

    keep_later(h);
    /* Only a new container needs Services. The objects are saved while the first one is created. */
    for (size_t i = 0; r->store && i < want->len; i++) {
        if (want->items[i].kind != REFERENCE_SERVICES || TAKE(h->has_container, true))
            continue;
        h->kept_hash = 0; /* An earlier write may have found no directory. */
        loop_timer_start(&h->keep, 0);
    }
    return held_collect(h, want, ret, err);
}

static struct rt_op *refs_api_find_auths(struct pod_refs *port, const struct k8s_pod *pod, const char *image,
                                         const struct fetched_set *set, credentials_done_fn done, void *user)
{
    return credentials_find(container_of(port, struct refs_api, port)->credentials, pod, image, set, done, user);
}

struct token_question {
    struct list node;
    struct refs_api *refs;
    const char *uid;
    void (*done)(void *user, const struct err *err, bool is_requested);
    void *user;
};

/* An API server that has issued a token for the pod knows that the pod is on this node. */
static bool has_token(const struct held *h)
{
    for (size_t i = 0; h && i < h->all.len; i++)
        if (h->all.items[i].kind == REFERENCE_TOKEN && token_object(held_find(h, &h->all.items[i])))
            return true;
    return false;
}

static void token_question_free(struct token_question *q)
{
    list_remove(&q->node);
    free(q);
}

static void on_account(void *user, const struct err *err, const struct credentials_account *account)
{
    struct token_question *q = user;
    struct err denied = ERR_INIT;

    if (err && err->code == -EPERM && has_token(map_get(&q->refs->held, q->uid))) {
        (void)err_set(&denied, -EACCES, "%s", err->msg);
        err = &denied;
    }
    q->done(q->user, err, !err && account->requests_automount);
    token_question_free(q);
}

static void refs_api_requests_token(struct pod_refs *port, const struct k8s_pod *pod,
                                    void (*done)(void *user, const struct err *err, bool is_requested), void *user)
{
    struct refs_api *r = container_of(port, struct refs_api, port);
    struct credentials_accounts *accounts = accounts_port(r->accounts);
    struct token_question *q = NEW(struct token_question);

    *q = (struct token_question){ .refs = r, .uid = pod->metadata.uid, .done = done, .user = user };
    list_push_back(&r->token_questions, &q->node);
    accounts->fetch(accounts, pod, NULL, on_account, q);
}

static const struct pod_refs_ops ops = { .known = refs_api_known,
                                         .awaits_pull_secret = refs_api_awaits_pull_secret,
                                         .release = refs_api_release,
                                         .get = refs_api_get,
                                         .reread_claims = refs_api_reread_claims,
                                         .requests_token = refs_api_requests_token,
                                         .auths = refs_api_find_auths };

static const struct json_map *service_selector(struct k8s_object *service)
{
    static const struct json_map none = { .len = 0 };

    return service ? &K8S_OBJECT_AS(service, k8s_service_brief)->spec.selector : &none;
}

static void wake_pods_that_name(const struct refs_api *r, struct k8s_object *service)
{
    struct held *h;

    map_each(h, &r->held)
        if (loop_timer_running(&h->late_creation) && names_service(h, service))
            held_changed(h);
}

/* Containers see Services as they were at their start, so only new ones and the selectors matter. */
static void on_service(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                       struct k8s_object *last)
{
    const struct refs_api *r = container_of(w, struct refs_api, services);

    (void)last;
    if (!before && after && k8s_watch_listed(w))
        wake_pods_that_name(r, after);
    if (!r->events.selectors_changed)
        return;
    if (!json_equal(&json_map_type, service_selector(before), service_selector(after)))
        r->events.selectors_changed(r->events.user);
}

static void all_changed(struct refs_api *r)
{
    void *h;

    for (size_t i = 0; map_next(&r->held, &i, NULL, &h);)
        held_changed(h);
}

static void on_services_listed(struct k8s_watch *w, bool first)
{
    struct refs_api *r = container_of(w, struct refs_api, services);

    r->silent = false;
    if (TAKE(r->awaits_services, false) || first)
        all_changed(r);
}

static void on_services_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct refs_api *r = container_of(w, struct refs_api, services);

    (void)retry_ms;
    if (outcome == K8S_INVALID && log_is_news(clock_boot_ms(), "services invalid"))
        log_warn("pod", "cannot list Services, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
    if (TAKE(r->awaits_services, false))
        all_changed(r);
    if (k8s_watch_listed(w) || outcome == K8S_FORBIDDEN || TAKE(r->silent, true))
        return;
    all_changed(r);
}

void refs_api_share_services(struct refs_api *r, struct k8s_watch *services)
{
    k8s_watch_stop(&r->services);
    k8s_watch_share(&r->services, services);
}

bool refs_api_has_services(const struct refs_api *r)
{
    return k8s_watch_listed(&r->services);
}

bool refs_api_service_may_select(const struct refs_api *r, const struct k8s_pod *pod)
{
    struct k8s_object *object;

    if (!k8s_watch_listed(&r->services))
        return true;
    for (size_t i = 0; k8s_watch_next(&r->services, &i, &object);) {
        const struct k8s_service_brief *service = K8S_OBJECT_AS(object, k8s_service_brief);
        const struct k8s_label_selector selector = { .match_labels = service->spec.selector };

        if (!service->spec.selector.len || !str_eq(service->metadata.namespace, pod->metadata.namespace))
            continue;
        if (k8s_label_selector_matches(&selector, &pod->metadata.labels))
            return true;
    }
    return false;
}

void refs_api_keep(struct refs_api *r, struct pod_store *store, bool secrets)
{
    r->store = store;
    r->keep_secrets = secrets;
}

struct refs_api *refs_api_new(struct k8s_client *client, const struct refs_events *events,
                              struct credentials *credentials)
{
    struct refs_api *r = NEW(struct refs_api);

    *r = (struct refs_api){ .port = { .ops = &ops },
                            .client = client,
                            .events = *events,
                            .interests = k8s_interests_new(client),
                            .accounts = accounts_new(client),
                            .credentials = credentials };
    list_init(&r->token_questions);
    (void)k8s_decode(&k8s_token_request_type, "{}", 2, &r->no_token, NULL);
    k8s_watch_init(&r->services, on_service, on_services_listed, on_services_trouble);
    /* Headless Services are included, because they select pods too. */
    k8s_watch_start(&r->services, client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_SERVICE, .type = &k8s_service_brief_type });
    return r;
}

struct refs_api *refs_api_free(struct refs_api *r)
{
    if (!r)
        return NULL;
    map_destroy(&r->held, held_free);
    accounts_free(r->accounts);
    list_destroy(&r->token_questions, struct token_question, node, token_question_free);
    trust_bundles_free(r->bundles);
    pod_certificates_free(r->certificates);
    k8s_watch_stop(&r->services);
    k8s_object_unref(r->no_token);
    k8s_interests_free(r->interests);
    free(r);
    return NULL;
}

struct pod_refs *refs_api_port(struct refs_api *r)
{
    return &r->port;
}

void refs_api_write_metrics(const struct refs_api *r, struct buf *out)
{
    static const char name[] = "kubelet_podcertificate_states";

    metric_head(out, name, "gauge", "The podCertificate sources of projected volumes, by signer and state.");
    if (r->certificates)
        pod_certificates_write_states(r->certificates, name, out);
}
