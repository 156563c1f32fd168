/* SPDX-License-Identifier: Apache-2.0 */
/* prepare.c - adds pods to their resource claims, and carries out claim_plan(). */
#include "base/array.h"
#include "devices_private.h"
#include "k8s/rest.h"

static const struct rpc claim_rpcs[] = {
    [CLAIM_PREPARE] = { "NodePrepareResources", &dra_request_message, &prepare_response_message, 45 * 1000 },
    [CLAIM_UNPREPARE] = { "NodeUnprepareResources", &dra_request_message, &unprepare_response_message, 45 * 1000 },
};
enum { AUTHORIZER_LAG_MS = 1000, AUTHORIZER_RETRY_MS = 50 }; /* The Node authorizer sees a new pod a little later. */

struct claim_request { /* one pod's use of a claim */
    struct devices *d;
    char *pod_uid, *pod_name, *namespace_, *name;
    bool generated;
    int64_t created_boot_ms;
    struct k8s_call get;
    struct k8s_object *object; /* the fetched claim, which the pod may use */
    uint64_t revision;         /* at which the pod was added to the claim's record */
    struct failure failure;
    struct outcome outcome;
};

struct dra_claim_state *dra_claims_find(const struct devices *d, const char *namespace_, const char *name)
{
    AUTO(free) char *key = xasprintf("%s/%s", namespace_, name);

    return map_get(&d->claims, key);
}

static void claim_update(struct dra_claim_state *c, const struct claim_record *r)
{
    c->record = record_replace(&c->arena, &claim_record_type, r);
    c->revision = checkpoint_change(c->d);
}

/* A loaded record is written again, because the last agent may have been killed before its fsync. */
struct dra_claim_state *dra_claims_add(struct devices *d, const struct claim_record *record)
{
    AUTO(free) char *key = xasprintf("%s/%s", record->namespace_, record->name);
    struct dra_claim_state *c = map_get(&d->claims, key);

    if (c)
        return c;
    c = NEW(struct dra_claim_state);
    c->d = d;
    claim_update(c, record);
    (void)map_put(&d->claims, key, c);
    return c;
}

static void claim_state_free(struct dra_claim_state *c)
{
    grpc_ask_cancel(&c->call);
    failure_clear(&c->failure);
    arena_unref(c->arena);
    free(c->why);
    free(c);
}

static void claim_wake_pods(const struct dra_claim_state *c)
{
    for (size_t i = 0; c->d->pods.wake && i < c->record->pods.len; i++)
        c->d->pods.wake(c->d->pods.user, c->record->pods.items[i]);
}

/* ---- calls ---- */

static void claim_note_prepared(struct dra_claim_state *c, const struct prepare_result *result)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct claim_record r = *c->record;
    const char *driver = r.drivers.items[c->responses++];
    struct claim_device *all = arena_alloc(arena, (r.devices.len + result->devices.len + 1) * sizeof(*all));
    size_t len = 0;

    for (size_t i = 0; i < r.devices.len; i++)
        if (!str_eq(r.devices.items[i].driver, driver))
            all[len++] = r.devices.items[i];
    for (size_t i = 0; i < result->devices.len; i++) {
        const struct dra_device *x = &result->devices.items[i];
        all[len++] = (struct claim_device){ driver,
                                            x->pool_name,
                                            x->device_name,
                                            x->share_id,
                                            { x->request_names.items, x->request_names.len },
                                            { x->cdi_device_ids.items, x->cdi_device_ids.len } };
    }
    r.devices.items = all;
    r.devices.len = len;
    claim_update(c, &r);
}

static void claim_on_response(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct dra_claim_state *c = container_of(call, struct dra_claim_state, call);
    const struct prepare_response *prepared = c->last_call == CLAIM_PREPARE ? response : NULL;
    const struct unprepare_response *unprepared = c->last_call == CLAIM_PREPARE ? NULL : response;
    const char *method = claim_rpcs[c->last_call].method, *error = NULL;
    const struct prepare_result *result = NULL;
    AUTO(free) char *text = response ? NULL : grpc_status_text(status);
    struct claim_record r = *c->record;

    c->in_flight = false;
    for (size_t i = 0; prepared && i < prepared->claims.len; i++)
        if (str_eq(prepared->claims.items[i].uid, r.uid)) {
            result = &prepared->claims.items[i].result;
            error = result->error;
        }
    for (size_t i = 0; unprepared && i < unprepared->claims.len; i++)
        if (str_eq(unprepared->claims.items[i].uid, r.uid))
            error = unprepared->claims.items[i].result.error;
    if (!error || *error) {
        failure_note(c->d, &c->failure, r.name,
                     text     ? xasprintf("%s: %s", method, text)
                     : !error ? xasprintf("%s skipped 1 ResourceClaims", method)
                              : xasprintf("%s failed for ResourceClaim %s: %s", method, r.name, error),
                     RETRY_MAX_MS);
        return;
    }
    failure_clear(&c->failure);
    if (result) {
        claim_note_prepared(c, result);
        return;
    }
    r.called--;
    claim_update(c, &r);
}

static void claim_call(struct dra_claim_state *c, enum claim_step step)
{
    const struct claim_record *r = c->record;
    const bool prepares = step == CLAIM_PREPARE;
    const struct dra_claim claim = { r->namespace_, r->uid, r->name };
    const char *driver = r->drivers.items[prepares ? c->responses : r->called - 1];
    struct err err = ERR_INIT;

    if (TAKE(c->last_call, step) != step)
        failure_clear(&c->failure);
    if (devices_is_before(c->d, c->failure.retry_boot_ms))
        return;
    c->responses = prepares ? c->responses : 0;
    grpc_ask_init(&c->call, NULL, claim_on_response);
    c->in_flight =
        dra_driver_call(c->d, driver, claim_rpcs[step], &(struct dra_request){ { &claim, 1 } }, &c->call, &err) == 0;
    if (!c->in_flight)
        failure_note(c->d, &c->failure, r->name, xstrdup(err.msg), RETRY_MAX_MS);
}

/* ---- the pass over the claims ---- */

static struct claim_facts claim_observe(const struct dra_claim_state *c)
{
    const struct devices *d = c->d;
    const struct claim_record *r = c->record;
    struct claim_facts f = { .responses = c->responses,
                             .synced = c->revision <= d->checkpoint.synced,
                             .in_flight = c->in_flight };

    for (size_t i = 0; i < r->pods.len; i++) {
        const enum pod_liveness pod = d->pods.liveness(d->pods.user, r->pods.items[i]);
        AUTO(free) char *key = r->prepared ? NULL : xasprintf("%s/%s", r->pods.items[i], r->name);

        f.active += pod == POD_ACTIVE;
        f.ended += pod == POD_ENDED;
        f.requested = f.requested || (key && map_get(&d->requests, key));
    }
    return f;
}

static void claim_detach_ended_pods(struct dra_claim_state *c)
{
    struct claim_record r = *c->record;
    AUTO(free) const char **pods = xcalloc(r.pods.len, sizeof(*pods));

    r.pods.items = pods;
    r.pods.len = 0;
    for (size_t i = 0; i < c->record->pods.len; i++)
        if (c->d->pods.liveness(c->d->pods.user, c->record->pods.items[i]) != POD_ENDED)
            pods[r.pods.len++] = c->record->pods.items[i];
    claim_wake_pods(c);
    claim_update(c, &r);
}

static void claim_reconcile(struct dra_claim_state *c, const char *key)
{
    const struct claim_facts facts = claim_observe(c);
    const enum claim_step step = claim_plan(c->record, &facts);
    struct claim_record r = *c->record;

    if (step == CLAIM_FORGET) {
        log_info(LOG_MODULE, "a resource claim is unprepared", "claim=%s", key);
        claim_wake_pods(c);
        (void)checkpoint_change(c->d);
        claim_state_free(map_remove(&c->d->claims, key));
        return;
    }
    if (step == CLAIM_PREPARE || step == CLAIM_UNPREPARE) {
        claim_call(c, step);
    } else if (step == CLAIM_DETACH_ENDED_PODS) {
        claim_detach_ended_pods(c);
    } else if (step == CLAIM_MARK_CALLED || step == CLAIM_MARK_PREPARED || step == CLAIM_MARK_UNPREPARED) {
        r.called += step == CLAIM_MARK_CALLED;
        r.prepared = step == CLAIM_MARK_PREPARED;
        c->responses = r.prepared ? 0 : c->responses;
        claim_update(c, &r);
    }
    const char *why = step == CLAIM_AWAIT_CHECKPOINT ? c->d->checkpoint.failure.message : c->failure.message;
    if (!str_eq(why, c->why)) {
        free(TAKE(c->why, xstrdup(why)));
        claim_wake_pods(c);
    }
}

void dra_claims_driver_changed(struct devices *d, const char *driver, bool retry)
{
    struct dra_claim_state *c;

    for (size_t i = 0; (c = map_next_value(&d->claims, &i));) {
        for (size_t k = 0; k < c->record->drivers.len; k++)
            if (str_eq(c->record->drivers.items[k], driver)) {
                c->failure.retry_boot_ms = retry ? 0 : c->failure.retry_boot_ms;
                claim_wake_pods(c);
            }
    }
    devices_schedule(d);
}

bool pod_devices_has_claims(const struct devices *d, const char *uid, const char **why)
{
    bool found = false;
    const struct dra_claim_state *c;

    *why = NULL;
    for (size_t i = 0; d && !*why && (c = map_next_value(&d->claims, &i));)
        if (claim_has_pod(c->record, uid)) {
            *why = c->why;
            found = true;
        }
    return found;
}

/* ---- requests of pods ---- */

static void claim_request_free(struct claim_request *q)
{
    k8s_call_cancel(&q->get);
    k8s_object_unref(q->object);
    failure_clear(&q->failure);
    free(q->outcome.why);
    free(q->pod_uid);
    free(q->pod_name);
    free(q->namespace_);
    free(q->name);
    free(q);
}

static void claim_request_on_fetched(struct k8s_call *call, const struct k8s_result *result)
{
    struct claim_request *q = container_of(call, struct claim_request, get);
    const struct k8s_resource_claim_object *claim =
        result->object ? K8S_OBJECT_AS(result->object, k8s_resource_claim_object) : NULL;

    devices_schedule(q->d);
    if (result->outcome == K8S_FORBIDDEN && clock_boot_ms() - q->created_boot_ms < AUTHORIZER_LAG_MS) {
        q->failure.retry_boot_ms = clock_boot_ms() + AUTHORIZER_RETRY_MS;
        return;
    }
    char *why = claim ? claim_refusal(claim, q->pod_uid, q->pod_name, q->generated)
                      : xasprintf("fetch ResourceClaim %s: %s", q->name, result->err.msg);
    if (why)
        failure_note(q->d, &q->failure, q->name, why, RETRY_MAX_MS);
    else
        q->object = k8s_object_ref(result->object);
}

static void claim_request_fetch(struct claim_request *q)
{
    const struct k8s_request get = {
        .verb = K8S_GET, .kind = K8S_KIND_RESOURCE_CLAIM, .namespace = q->namespace_, .name = q->name
    };
    struct err err = ERR_INIT;

    if (!k8s_call_running(&q->get) && !devices_is_before(q->d, q->failure.retry_boot_ms) &&
        k8s_call_start(&q->get, q->d->opts.client, &get, &err) < 0)
        failure_note(q->d, &q->failure, q->name, xstrdup(err.msg), RETRY_MAX_MS);
}

/* Adds the pod to the claim's record, or returns why it must wait. The caller frees the result. */
static char *claim_request_join(struct claim_request *q)
{
    const struct k8s_resource_claim_object *object = K8S_OBJECT_AS(q->object, k8s_resource_claim_object);
    const struct k8s_device_allocation *devices = &object->status.allocation->devices;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(strv_free) char **drivers = strv_new();
    void *value;

    for (size_t i = 0; map_next(&q->d->claims, &i, NULL, &value);) {
        const struct claim_facts facts = claim_observe(value);
        char *why = claim_conflict(object, ((struct dra_claim_state *)value)->record, &facts);
        if (why)
            return why;
    }
    for (size_t i = 0; i < devices->results.len; i++)
        if (!strv_has(drivers, str_or(devices->results.items[i].driver, "")))
            strv_push(&drivers, str_or(devices->results.items[i].driver, ""));
    struct claim_record r = { q->namespace_, q->name, object->metadata.uid,
                              .drivers = { (const char *const *)drivers, strv_len(drivers) },
                              .results = { devices->results.items, devices->results.len } };
    struct dra_claim_state *c = dra_claims_add(q->d, &r);
    r = *c->record;
    r.pods.items = array_join(arena, r.pods.items, r.pods.len, &q->pod_uid, 1, sizeof(q->pod_uid));
    r.pods.len++;
    claim_update(c, &r);
    q->revision = c->revision;
    q->object = k8s_object_unref(q->object);
    failure_clear(&q->failure);
    return NULL;
}

/* A pod that is in the claim's record needs no API server. Any other joins it only while its source wants it. */
static void claim_request_reconcile(struct claim_request *q, enum pod_liveness pod)
{
    const struct dra_claim_state *c = dra_claims_find(q->d, q->namespace_, q->name);
    AUTO(free) char *conflict = NULL;
    const char *why = q->failure.message;
    bool ready = false;

    if (c && claim_has_pod(c->record, q->pod_uid)) {
        const bool synced = q->revision <= q->d->checkpoint.synced;
        ready = synced && c->record->prepared;
        why = ready ? NULL : synced ? c->why : q->d->checkpoint.failure.message;
    } else if (pod == POD_ACTIVE && q->object) {
        why = conflict = claim_request_join(q);
    } else if (pod == POD_ACTIVE) {
        claim_request_fetch(q);
        why = q->failure.message;
    }
    outcome_set(q->d, &q->outcome, q->pod_uid, ready ? DEVICES_GRANTED : DEVICES_UNPREPARED, why);
}

void dra_claims_reconcile(struct devices *d)
{
    const char *key;
    void *value;

    for (size_t i = 0; map_next(&d->claims, &i, &key, &value);)
        claim_reconcile(value, key);
    for (size_t i = 0; map_next(&d->requests, &i, &key, &value);) {
        const enum pod_liveness pod = d->pods.liveness(d->pods.user, ((struct claim_request *)value)->pod_uid);

        if (pod == POD_ENDED)
            claim_request_free(map_remove(&d->requests, key));
        else
            claim_request_reconcile(value, pod);
    }
}

static struct outcome claim_request_ensure(struct devices *d, const struct k8s_pod *pod, const struct claim_ref *ref)
{
    AUTO(free) char *key = xasprintf("%s/%s", pod->metadata.uid, ref->name);
    struct claim_request *q = map_get(&d->requests, key);

    if (q)
        return q->outcome;
    q = NEW(struct claim_request);
    *q = (struct claim_request){ d,
                                 xstrdup(pod->metadata.uid),
                                 xstrdup(pod->metadata.name),
                                 xstrdup(pod->metadata.namespace),
                                 xstrdup(ref->name),
                                 ref->generated,
                                 clock_boot_ms(),
                                 .outcome.answer = DEVICES_UNPREPARED };
    k8s_call_init(&q->get, claim_request_on_fetched);
    (void)map_put(&d->requests, key, q);
    devices_schedule(d);
    return q->outcome;
}

struct outcome dra_claims_request(struct devices *d, const struct k8s_pod *pod)
{
    struct outcome worst = { DEVICES_GRANTED, NULL };
    struct claim_ref ref;

    for (size_t i = 0; claim_ref_at(pod, i, &ref); i++) {
        struct outcome o = { ref.name ? DEVICES_GRANTED : DEVICES_UNPREPARED, NULL };

        if (!str_empty(ref.name))
            o = claim_request_ensure(d, pod, &ref);
        if (o.answer != DEVICES_GRANTED && !worst.why)
            worst = o;
    }
    return worst;
}

void dra_claims_done(struct devices *d)
{
    void *value;

    for (size_t i = 0; map_next(&d->requests, &i, NULL, &value);)
        claim_request_free(value);
    for (size_t i = 0; map_next(&d->claims, &i, NULL, &value);)
        claim_state_free(value);
    map_done(&d->requests);
    map_done(&d->claims);
}
