/* SPDX-License-Identifier: Apache-2.0 */
/* prepare.c - adds pods to their resource claims, and carries out claim_plan(). */
#include "base/array.h"
#include "devices_private.h"
#include "k8s/rest.h"

static const struct grpc_rpc prepare_rpc = { OPERATION_PREPARE, &dra_request_message, &prepare_response_message,
                                             .timeout_ms = 45 * 1000 };
static const struct grpc_rpc unprepare_rpc = { OPERATION_UNPREPARE, &dra_request_message, &unprepare_response_message,
                                               .timeout_ms = 45 * 1000 };
enum { AUTHORIZER_LAG_MS = 1000, AUTHORIZER_RETRY_MS = 50 }; /* The Node authorizer sees a new pod a little later. */

struct claim_request { /* A pod has a request until it is in the claim's record. */
    struct devices *d;
    struct arena *arena; /* holds the strings */
    const char *pod_uid, *pod_name, *namespace_, *name;
    bool generated;
    int64_t created_boot_ms;
    struct k8s_call get;
    struct pass_retry failure;
};

struct dra_claim_state *dra_claims_find(const struct devices *d, const char *namespace_, const char *name,
                                        const char *pod_uid)
{
    AUTO(free) char *key = xasprintf("%s/%s", namespace_, str_or(name, ""));
    struct dra_claim_state *c = map_get(&d->claims, key);

    return c && STRINGS_HAVE(c->record->pods, pod_uid) ? c : NULL;
}

static void claim_update(struct dra_claim_state *c, const struct claim_record *r)
{
    c->record = json_replace(&c->arena, &claim_record_type, r);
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
    grpc_client_cancel(&c->call);
    pass_retry_clear(&c->failure);
    arena_unref(c->arena);
    free(c->why);
    free(c);
}

static void claim_wake_pods(const struct dra_claim_state *c)
{
    if (!c->d->pods.wake)
        return;
    for (size_t i = 0; i < c->record->pods.len; i++)
        c->d->pods.wake(c->d->pods.user, c->record->pods.items[i]);
}

/* ---- calls ---- */

/* error is that of the claim's entry in the response, or NULL if it has none. */
static bool claim_call_has_succeeded(struct dra_claim_state *c, const struct grpc_status *status, const char *error)
{
    const char *method = c->unprepares ? unprepare_rpc.method : prepare_rpc.method, *name = c->record->name;
    AUTO(free) char *text = status->code == GRPC_OK ? NULL : grpc_status_text(status);

    c->in_flight = false;
    if (error && !*error) {
        pass_retry_clear(&c->failure);
    } else {
        char *message;

        if (text)
            message = xasprintf("%s: %s", method, text);
        else if (!error)
            message = xasprintf("%s skipped 1 ResourceClaims", method);
        else
            message = xasprintf("%s failed for ResourceClaim %s: %s", method, name, error);
        devices_record_failure(c->d, &c->failure, name, message, RETRY_MAX_MS);
    }
    return !c->failure.message;
}

/* The first response of an attempt replaces the devices of earlier attempts. */
static void claim_on_prepared(struct grpc_client_call *call, const struct grpc_status *status, const void *message)
{
    struct dra_claim_state *c = container_of(call, struct dra_claim_state, call);
    const struct prepare_response *response = message;
    const struct prepare_result *result = NULL;
    struct claim_record r = *c->record;

    if (response) {
        for (size_t i = 0; i < response->claims.len; i++)
            if (str_eq(response->claims.items[i].uid, r.uid))
                result = &response->claims.items[i].result;
    }
    if (!claim_call_has_succeeded(c, status, result ? result->error : NULL) || !result)
        return;
    r.devices.len = c->responses ? r.devices.len : 0;
    struct claim_device *all =
        array_join(c->arena, r.devices.items, r.devices.len, NULL, result->devices.len, sizeof(*all));
    for (size_t i = 0; i < result->devices.len; i++) {
        const struct dra_device *x = &result->devices.items[i];
        all[r.devices.len++] = (struct claim_device){ r.drivers.items[c->responses],
                                                      x->pool_name,
                                                      x->device_name,
                                                      x->share_id,
                                                      { x->request_names.items, x->request_names.len },
                                                      { x->cdi_device_ids.items, x->cdi_device_ids.len } };
    }
    r.devices.items = all;
    c->responses++;
    claim_update(c, &r);
}

static void claim_on_unprepared(struct grpc_client_call *call, const struct grpc_status *status, const void *message)
{
    struct dra_claim_state *c = container_of(call, struct dra_claim_state, call);
    const struct unprepare_response *response = message;
    struct claim_record r = *c->record;
    const char *error = NULL;

    if (response) {
        for (size_t i = 0; i < response->claims.len; i++)
            if (str_eq(response->claims.items[i].uid, r.uid))
                error = response->claims.items[i].result.error;
    }
    r.called = claim_drivers_to_unprepare(&r) - 1;
    if (claim_call_has_succeeded(c, status, error))
        claim_update(c, &r);
}

/* ---- the pass over the claims ---- */

static struct claim_facts claim_observe(struct dra_claim_state *c)
{
    struct devices *d = c->d;
    const struct claim_record *r = c->record;
    struct claim_facts f = { .requested = c->requested, .synced = c->revision <= d->checkpoint.synced };

    for (size_t i = 0; i < r->pods.len; i++) {
        const enum pod_liveness pod = d->pods.liveness(d->pods.user, r->pods.items[i]);

        if (pod == POD_ACTIVE)
            f.active++;
        else if (pod == POD_ENDED)
            f.ended++;
    }
    f.in_flight = c->in_flight;
    if (!c->in_flight && c->unprepares != (f.ended == r->pods.len)) { /* The other direction starts afresh. */
        c->unprepares = !c->unprepares;
        c->responses = 0;
        pass_retry_clear(&c->failure);
    }
    f.responses = c->responses;
    f.backs_off = pass_is_before(&d->pass, c->failure.retry_boot_ms);
    f.has_driver = dra_driver_find(d, claim_next_driver(r, &f));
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
    const char *driver = claim_next_driver(c->record, &facts);
    const bool has_joined = c->join_revision <= c->d->checkpoint.synced, ready = has_joined && c->record->prepared;
    AUTO(free) char *absent = step == CLAIM_AWAIT_DRIVER ? xasprintf("DRA driver %s is not registered", driver) : NULL;
    const struct pass_retry *failure = step == CLAIM_AWAIT_CHECKPOINT || !has_joined ? &c->d->checkpoint.failure
                                                                                     : &c->failure;
    const char *why = str_or(absent, failure->message);
    struct claim_record r = *c->record;

    if (c->ready != ready || !str_eq(why, c->why) || step == CLAIM_FORGET) {
        c->ready = ready;
        free(TAKE(c->why, xstrdup(why)));
        claim_wake_pods(c);
    }
    if (step == CLAIM_FORGET) {
        log_info(LOG_MODULE, "a resource claim is unprepared", "claim=%s", key);
        (void)checkpoint_change(c->d);
        claim_state_free(map_remove(&c->d->claims, key));
    } else if (step == CLAIM_CALL) {
        const struct dra_request request = { { &(struct dra_claim){ r.namespace_, r.uid, r.name }, 1 } };
        c->in_flight = true;
        const struct dra_driver *instance = dra_driver_find(c->d, driver);
        if (c->unprepares)
            dra_driver_call(instance, &c->call, unprepare_rpc, &request, claim_on_unprepared);
        else
            dra_driver_call(instance, &c->call, prepare_rpc, &request, claim_on_prepared);
    } else if (step == CLAIM_DETACH_ENDED_PODS) {
        claim_detach_ended_pods(c);
    } else if (step == CLAIM_MARK_CALLED || step == CLAIM_MARK_PREPARED || step == CLAIM_MARK_UNPREPARED) {
        if (step == CLAIM_MARK_CALLED)
            r.called++;
        r.prepared = step == CLAIM_MARK_PREPARED;
        claim_update(c, &r);
    }
}

void dra_claims_driver_changed(struct devices *d, const char *driver, bool retry)
{
    struct dra_claim_state *c;

    map_each(c, &d->claims)
        if (STRINGS_HAVE(c->record->drivers, driver)) {
            c->failure.retry_boot_ms = retry ? 0 : c->failure.retry_boot_ms;
            claim_wake_pods(c);
        }
    pass_schedule(&d->pass);
}

bool pod_devices_has_claims(const struct devices *d, const char *uid, const char **why)
{
    bool found = false;
    const struct dra_claim_state *c;

    *why = NULL;
    if (!d)
        return false;
    for (size_t i = 0; (c = map_next_value(&d->claims, &i, NULL));) {
        if (!STRINGS_HAVE(c->record->pods, uid))
            continue;
        *why = c->why;
        if (*why)
            return true;
        found = true;
    }
    return found;
}

/* ---- requests of pods ---- */

static void claim_request_free(struct claim_request *q)
{
    k8s_call_cancel(&q->get);
    pass_retry_clear(&q->failure);
    arena_unref(q->arena);
    free(q);
}

/* Adds the pod to the claim's record, or returns why it must wait. The caller frees the result. */
static char *claim_request_join(struct claim_request *q, const struct k8s_resource_claim_object *object)
{
    char *why = claim_refusal(object, q->pod_uid, q->pod_name, q->generated);
    AUTO(strv_free) char **drivers = strv_new();
    AUTO(strv_free) char **skip_unprepare = strv_new();
    struct dra_claim_state *c;

    if (why)
        return why;
    for (size_t i = 0; (c = map_next_value(&q->d->claims, &i, NULL));) {
        const struct claim_facts facts = claim_observe(c);

        why = claim_conflict(object, c->record, &facts);
        if (why)
            return why;
    }
    const struct k8s_device_allocation *devices = &object->status.allocation->devices;
    for (size_t i = 0; i < devices->results.len; i++) {
        const char *driver = str_or(devices->results.items[i].driver, "");

        /* The API server lets a driver skip the preparation only together with its opposite. */
        if (strv_has(drivers, driver) || claim_driver_skips(devices, driver, OPERATION_PREPARE))
            continue;
        strv_push(&drivers, driver);
        if (claim_driver_skips(devices, driver, OPERATION_UNPREPARE))
            strv_push(&skip_unprepare, driver);
    }
    struct claim_record r = { q->namespace_,
                              q->name,
                              object->metadata.uid,
                              .drivers = { (const char *const *)drivers, strv_len(drivers) },
                              .results = { devices->results.items, devices->results.len },
                              .skip_unprepare = { (const char *const *)skip_unprepare, strv_len(skip_unprepare) } };
    c = dra_claims_add(q->d, &r);
    r = *c->record;
    r.pods.items = array_join(c->arena, r.pods.items, r.pods.len, &q->pod_uid, 1, sizeof(q->pod_uid));
    r.pods.len++;
    claim_update(c, &r);
    c->join_revision = c->revision;
    c->ready = false;
    return NULL;
}

/* A pod joins a claim only while its source wants it. */
static void claim_request_on_fetched(struct k8s_call *call, const struct k8s_result *result)
{
    struct claim_request *q = container_of(call, struct claim_request, get);

    pass_schedule(&q->d->pass);
    if (!q->d->pods.liveness || q->d->pods.liveness(q->d->pods.user, q->pod_uid) != POD_ACTIVE)
        return;
    if (result->outcome == K8S_FORBIDDEN && clock_boot_ms() - q->created_boot_ms < AUTHORIZER_LAG_MS) {
        pass_set_deadline(&q->d->pass, &q->failure.retry_boot_ms, AUTHORIZER_RETRY_MS);
        return;
    }
    char *why = result->object ? claim_request_join(q, K8S_OBJECT_AS(result->object, k8s_resource_claim_object))
                               : xasprintf("fetch ResourceClaim %s: %s", q->name, result->err.msg);
    if (why)
        devices_record_failure(q->d, &q->failure, q->name, why, RETRY_MAX_MS);
    q->d->pods.wake(q->d->pods.user, q->pod_uid);
}

static void claim_request_fetch(struct claim_request *q)
{
    const struct k8s_request get = {
        .verb = K8S_GET, .kind = K8S_KIND_RESOURCE_CLAIM, .namespace = q->namespace_, .name = q->name
    };
    struct k8s_result failed = { .outcome = K8S_INVALID };

    if (k8s_call_start(&q->get, q->d->opts.client, &get, &failed.err) < 0)
        claim_request_on_fetched(&q->get, &failed);
}

/* A claim that is forgotten may have been the one that a pod waits for. */
void dra_claims_reconcile(struct devices *d)
{
    const size_t claims_len = map_len(&d->claims);
    const char *key;
    struct dra_claim_state *c;
    struct claim_request *q;

    map_each_entry(key, c, &d->claims)
        claim_reconcile(c, key);
    map_each_entry(key, q, &d->requests) {
        const enum pod_liveness pod = d->pods.liveness(d->pods.user, q->pod_uid);

        q->failure.retry_boot_ms = map_len(&d->claims) < claims_len ? 0 : q->failure.retry_boot_ms;
        if (pod == POD_ENDED || dra_claims_find(d, q->namespace_, q->name, q->pod_uid))
            claim_request_free(map_remove(&d->requests, key));
        else if (pod == POD_ACTIVE && !k8s_call_running(&q->get) && !pass_is_before(&d->pass, q->failure.retry_boot_ms))
            claim_request_fetch(q);
    }
}

/* Returns the last failure of the request, or NULL. */
static const char *claim_request_ensure(struct devices *d, const struct k8s_pod *pod, const struct claim_ref *ref)
{
    AUTO(free) char *key = xasprintf("%s/%s", pod->metadata.uid, ref->name);
    struct claim_request *q = map_get(&d->requests, key);

    if (q)
        return q->failure.message;
    q = NEW(struct claim_request);
    *q = (struct claim_request){ d, arena_new(SIZE_MAX), .generated = ref->generated,
                                 .created_boot_ms = clock_boot_ms() };
    q->pod_uid = arena_strdup(q->arena, pod->metadata.uid);
    q->pod_name = arena_strdup(q->arena, pod->metadata.name);
    q->namespace_ = arena_strdup(q->arena, pod->metadata.namespace);
    q->name = arena_strdup(q->arena, ref->name);
    k8s_call_init(&q->get, claim_request_on_fetched);
    (void)map_put(&d->requests, key, q);
    pass_schedule(&d->pass);
    return NULL;
}

/* A pod that is in the claim's record needs no API server. */
bool dra_claims_request(struct devices *d, const struct k8s_pod *pod, const char **why)
{
    struct claim_ref ref;
    bool ready = true;

    for (size_t i = 0; claim_ref_at(pod, i, &ref); i++) {
        struct dra_claim_state *c = dra_claims_find(d, pod->metadata.namespace, ref.name, pod->metadata.uid);

        if (c && !c->requested) {
            c->requested = true;
            pass_schedule(&d->pass);
        }
        if (c ? c->ready : str_eq(ref.name, ""))
            continue;
        ready = false;
        const char *reason = NULL;
        if (c)
            reason = c->why;
        else if (ref.name)
            reason = claim_request_ensure(d, pod, &ref);
        *why = str_or(reason, *why);
    }
    return ready;
}

void dra_claims_done(struct devices *d)
{
    map_destroy(&d->requests, claim_request_free);
    map_destroy(&d->claims, claim_state_free);
}
