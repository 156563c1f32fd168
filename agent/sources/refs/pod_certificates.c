/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_certificates.c - the I/O around pod_certificate_plan.c.
 *
 *   generate a key -> get the ServiceAccount -> create the PodCertificateRequest -> watch for the signer's decision
 */
#include "pod_certificates.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/map.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/worker.h"
#include "certificates_watch.h"
#include "pem_certificates.h"
#include "pod_certificate_plan.h"
#include "pod_key.h"

#define NOT_ISSUED "credential bundle is not issued yet"

enum { CLOCK_CHECK_MS = 60000 }; /* Timers do not notice a suspended machine or a changed wall clock. */

struct pod_certificates {
    struct k8s_client *client;
    const struct refs_events *events;
    struct certificates_watch watch;
    struct list certificates;
    struct key_job *slow_job; /* Only one RSA key is generated at a time, so the other workers stay free. */
    bool beta_needs_proof;    /* The server's v1beta1 is that of 1.35, which has no stubPKCS10Request. */
};

struct pod_certificate {
    struct list in_node, in_pod;
    struct pod_certificates *all;
    struct k8s_object *pod;
    size_t position; /* in its pod's list */
    struct reference ref;
    struct pod_certificate_state state;
    struct k8s_object *content;
    struct pod_key *key; /* the key of the next certificate, or NULL */
    struct key_job *job;
    char *request_name; /* It is set from the creation of a request until its decision. */
    struct k8s_call get_account, create;
    struct loop_timer timer;
};

/* A job cannot be cancelled, so it can outlive its certificate and the manager. */
struct key_job {
    struct worker_job job;
    struct pod_certificates *all;        /* It is set only for a slow job whose manager exists. */
    struct pod_certificate *certificate; /* It is NULL if the certificate was freed. */
    char *key_type, *pod_uid;
    struct pod_key *key;
    struct err err;
};

static const struct k8s_pod *certificate_pod(const struct pod_certificate *c)
{
    return K8S_OBJECT_AS(c->pod, k8s_pod);
}

static struct now pod_certificates_now(const struct pod_certificates *all)
{
    return (struct now){ .wall_ns = k8s_client_wall_ns(all->client), .boot_ns = clock_boot_ns() };
}

static uint64_t pod_certificate_chance(const struct pod_certificate *c)
{
    return backoff_chance(certificate_pod(c)->metadata.uid);
}

static void pod_certificate_sync_soon(struct pod_certificate *c)
{
    loop_timer_start(&c->timer, 0);
}

static void pod_certificate_warn(const struct pod_certificate *c, const char *reason, const char *message)
{
    c->all->events->warning(c->all->events->user, certificate_pod(c), reason, message);
}

/* It takes the content. */
static void pod_certificate_publish(struct pod_certificate *c, struct k8s_object *content)
{
    AUTO(k8s_object_unref) struct k8s_object *before = TAKE(c->content, content);

    if (!str_eq(k8s_object_id(before).resource_version, k8s_object_id(content).resource_version))
        c->all->events->changed(c->all->events->user, certificate_pod(c)->metadata.uid);
}

/* The pod's FailedMount event names the cause. A certificate that has been issued stays in use. */
static void pod_certificate_report_delay(struct pod_certificate *c, const char *cause)
{
    const struct k8s_object_meta *pod = &certificate_pod(c)->metadata;
    const bool may_be_lag = c->state.call_errors.failures > 0 && c->state.call_errors.failures < 4;

    if (!may_be_lag && log_is_news(clock_boot_ms(), "pod certificate %s", pod->uid))
        log_warn("pod", "a pod certificate cannot be requested", "pod=%s/%s volume=%s error=" LOG_Q, pod->namespace,
                 pod->name, c->ref.name, LOG_QUOTE(cause));
    if (c->state.phase == POD_CERTIFICATE_NOT_ISSUED)
        pod_certificate_publish(c, projected_pem_failed(NOT_ISSUED ": %s", cause));
}

static void pod_certificate_retry(struct pod_certificate *c, const char *step, const struct err *err)
{
    const struct now now = pod_certificates_now(c->all);
    AUTO(free) char *cause = xasprintf("%s: %s", step, err->msg);

    pod_certificate_record_call_error(&c->state, &now, pod_certificate_chance(c));
    pod_certificate_report_delay(c, cause);
    pod_certificate_sync_soon(c);
}

/* ---- the signer's decision ---- */

/* Each request has its own key. */
static void pod_certificate_end_request(struct pod_certificate *c)
{
    c->key = pod_key_free(c->key);
    free(TAKE_PTR(c->request_name));
    pod_certificate_sync_soon(c);
}

static void pod_certificate_lose_request(struct pod_certificate *c, const char *reason)
{
    AUTO(free)
    char *cause =
        xasprintf("PodCertificateRequest %s/%s: %s", certificate_pod(c)->metadata.namespace, c->request_name, reason);

    pod_certificate_record_lost(&c->state, pod_certificate_chance(c));
    pod_certificate_report_delay(c, cause);
    pod_certificate_end_request(c);
}

static void pod_certificate_accept(struct pod_certificate *c, const struct k8s_pod_certificate_request_status *status)
{
    const struct now now = pod_certificates_now(c->all);
    AUTO(buf_done) struct buf chain = BUF_TEXT;
    struct err err = ERR_INIT;

    if (pod_certificate_clean_chain(status->certificate_chain, &c->key->public_key, &chain, &err) < 0) {
        pod_certificate_lose_request(c, err.msg);
        return;
    }
    pod_certificate_record_issued(&c->state, status, &now, pod_certificate_chance(c));
    pod_certificate_publish(c, projected_pem_new(c->key->pem, buf_str(&chain)));
    pod_certificate_end_request(c);
}

static void pod_certificate_reject(struct pod_certificate *c, enum pod_certificate_phase phase,
                                   const struct k8s_condition *condition)
{
    const bool denied = phase == POD_CERTIFICATE_DENIED;
    AUTO(free) char *for_event = pod_certificate_describe_condition(condition, ", ");
    AUTO(free) char *for_volume = pod_certificate_describe_condition(condition, " ");
    AUTO(free)
    char *event = xasprintf("PodCertificateRequest %s/%s %s, %s", certificate_pod(c)->metadata.namespace,
                            c->request_name, denied ? "was denied" : "failed", for_event);

    c->state.phase = phase;
    c->state.request = POD_REQUEST_NONE;
    pod_certificate_warn(c, denied ? "Denied" : "Failed", event);
    pod_certificate_publish(c, projected_pem_failed("PodCertificateRequest was permanently %s: %s",
                                                    denied ? "denied" : "failed", for_volume));
    pod_certificate_end_request(c);
}

/* request is the current state of the certificate's request, or its last state if it was deleted. */
static void pod_certificate_observe(struct pod_certificate *c, const struct k8s_object *request, bool deleted)
{
    const struct k8s_pod_certificate_request_status *status =
        &K8S_OBJECT_AS(request, k8s_pod_certificate_request)->status;
    const struct k8s_condition *condition = NULL;
    const enum pod_certificate_phase decision = pod_certificate_decision(status, &condition);

    if (decision == POD_CERTIFICATE_ISSUED)
        pod_certificate_accept(c, status);
    else if (decision != POD_CERTIFICATE_NOT_ISSUED)
        pod_certificate_reject(c, decision, condition);
    else if (deleted)
        pod_certificate_lose_request(c, "it was deleted before a signer decided on it");
    else
        c->state.request = POD_REQUEST_SEEN;
}

/* The watch can deliver a request before the response to its creation, and it misses deletions while it restarts. */
static void pod_certificate_check_cache(struct pod_certificate *c)
{
    const struct k8s_watch *watch = &c->all->watch.watch;

    if (!c->request_name || !k8s_watch_listed(watch))
        return;
    const struct k8s_object *request = k8s_watch_get(watch, certificate_pod(c)->metadata.namespace, c->request_name);
    if (request)
        pod_certificate_observe(c, request, false);
    else
        c->state.request = POD_REQUEST_CREATED;
}

static void pod_certificates_on_change(struct certificates_watch *w, struct k8s_object *before,
                                       struct k8s_object *after)
{
    struct pod_certificates *all = container_of(w, struct pod_certificates, watch);
    const struct k8s_object *request = after ? after : before;
    const struct k8s_object_meta *meta = request ? k8s_object_metadata(request) : NULL;
    struct pod_certificate *c;

    list_each(c, &all->certificates, struct pod_certificate, in_node) {
        if (!meta)
            pod_certificate_sync_soon(c);
        else if (c->request_name && str_eq(meta->name, c->request_name) &&
                 str_eq(meta->namespace, certificate_pod(c)->metadata.namespace))
            pod_certificate_observe(c, request, !after);
    }
}

/* ---- the request ---- */

static void pod_certificate_on_created(struct k8s_call *call, const struct k8s_result *result)
{
    struct pod_certificate *c = container_of(call, struct pod_certificate, create);
    const char *name = result->object ? k8s_object_id(result->object).name : NULL;
    struct err err = result->err;

    if (result->outcome == K8S_INVALID && c->all->watch.version == CERTIFICATES_V1BETA1 &&
        strstr(err.msg, "spec.pkixPublicKey"))
        c->all->beta_needs_proof = true;
    if (result->outcome == K8S_OK && str_empty(name))
        err_set(&err, -EBADMSG, "the response has no name");
    if (result->outcome != K8S_OK || str_empty(name)) {
        pod_certificate_retry(c, "while creating PodCertificateRequest", &err);
        return;
    }
    c->request_name = xstrdup(name);
    c->state.request = POD_REQUEST_CREATED;
    c->state.created_boot_ms = clock_boot_ms();
    backoff_reset(&c->state.call_errors);
    if (c->state.phase == POD_CERTIFICATE_NOT_ISSUED)
        pod_certificate_publish(c, projected_pem_failed(NOT_ISSUED));
    pod_certificate_sync_soon(c);
}

static int pod_certificate_create(struct pod_certificate *c, const char *account_uid, struct err *err)
{
    const struct pod_certificates *all = c->all;
    const struct k8s_pod *pod = certificate_pod(c);
    const struct k8s_pod_certificate_projection *source = c->ref.projection->pod_certificate;
    const struct k8s_owner_reference owner = {
        .api_version = "v1", .kind = "Pod", .name = pod->metadata.name, .uid = pod->metadata.uid
    };
    struct k8s_pod_certificate_request object = {
        .api_version = certificates_watch_api_version(&all->watch),
        .kind = "PodCertificateRequest",
        .metadata = { .generate_name = "req-",
                      .namespace = pod->metadata.namespace,
                      .owner_references = { &owner, 1 } },
        .spec = { .signer_name = source->signer_name,
                  .pod_name = pod->metadata.name,
                  .pod_uid = pod->metadata.uid,
                  .service_account_name = pod->spec.service_account_name,
                  .service_account_uid = account_uid,
                  .node_name = all->events->node_name,
                  .node_uid = all->events->node_uid(all->events->user),
                  .max_expiration_seconds = source->max_expiration_seconds,
                  .unverified_user_annotations = source->user_annotations },
    };
    const struct k8s_request request = { .verb = K8S_CREATE,
                                         .kind = K8S_KIND_POD_CERTIFICATE_REQUEST,
                                         .api_version = object.api_version,
                                         .namespace = pod->metadata.namespace,
                                         .object = &object };

    if (!object.spec.node_uid)
        return err_set(err, -EAGAIN, "the node is not registered yet");
    if (all->watch.version == CERTIFICATES_V1ALPHA1 ||
        (all->watch.version == CERTIFICATES_V1BETA1 && all->beta_needs_proof)) {
        object.spec.pkix_public_key = c->key->public_key;
        object.spec.proof_of_possession = c->key->proof;
    } else {
        object.spec.stub_pkcs10_request = c->key->request;
    }
    effect("create pod certificate request");
    return k8s_call_start(&c->create, all->client, &request, err);
}

static void pod_certificate_on_account(struct k8s_call *call, const struct k8s_result *result)
{
    struct pod_certificate *c = container_of(call, struct pod_certificate, get_account);
    struct err err = ERR_INIT;

    if (result->outcome != K8S_OK)
        pod_certificate_retry(c, "while fetching service account", &result->err);
    else if (pod_certificate_create(c, k8s_object_id(result->object).uid, &err) < 0)
        pod_certificate_retry(c, "while creating PodCertificateRequest", &err);
}

/* The account is read for each request, because it may have been recreated with another UID. */
static void pod_certificate_get_account(struct pod_certificate *c)
{
    const struct k8s_request request = { .verb = K8S_GET,
                                         .kind = K8S_KIND_SERVICE_ACCOUNT,
                                         .namespace = certificate_pod(c)->metadata.namespace,
                                         .name = certificate_pod(c)->spec.service_account_name };
    struct err err = ERR_INIT;

    c->state.request = POD_REQUEST_SENDING;
    if (k8s_call_start(&c->get_account, c->all->client, &request, &err) < 0)
        pod_certificate_retry(c, "while fetching service account", &err);
}

/* ---- the key ---- */

static void key_job_run(struct worker_job *worker_job)
{
    struct key_job *job = container_of(worker_job, struct key_job, job);

    (void)pod_key_generate(job->key_type, job->pod_uid, &job->key, &job->err);
}

static void pod_certificate_sync(struct pod_certificate *c);

/* The certificates that wait for an RSA key get theirs in the order of their arrival. */
static void pod_certificates_next_slow_job(struct pod_certificates *all)
{
    struct pod_certificate *c;

    all->slow_job = NULL;
    list_each(c, &all->certificates, struct pod_certificate, in_node) {
        if (!all->slow_job)
            pod_certificate_sync(c);
    }
}

static void key_job_done(struct worker_job *worker_job)
{
    AUTO(free) struct key_job *job = container_of(worker_job, struct key_job, job);
    struct pod_certificate *c = job->certificate;

    if (c) {
        c->job = NULL;
        c->key = TAKE_PTR(job->key);
        c->state.request = POD_REQUEST_NONE;
        if (c->key)
            pod_certificate_sync_soon(c);
        else
            pod_certificate_retry(c, "while generating keypair", &job->err);
    }
    if (job->all)
        pod_certificates_next_slow_job(job->all);
    pod_key_free(job->key);
    free(job->key_type);
    free(job->pod_uid);
}

static void pod_certificate_generate_key(struct pod_certificate *c)
{
    const char *key_type = c->ref.projection->pod_certificate->key_type;
    const bool slow = pod_key_is_slow(key_type);

    if (slow && c->all->slow_job)
        return;
    c->job = NEW(struct key_job);
    c->job->certificate = c;
    c->job->key_type = xstrdup(key_type);
    c->job->pod_uid = xstrdup(certificate_pod(c)->metadata.uid);
    if (slow) {
        c->job->all = c->all;
        c->all->slow_job = c->job;
    }
    c->state.request = POD_REQUEST_SENDING;
    SUBJECT_SCOPE(subject_of(c->job->pod_uid)); /* The end of another pod's job may have started this one. */
    worker_submit(k8s_client_loop(c->all->client), slow ? WORKER_DISK : WORKER_RUNTIME, &c->job->job, key_job_run,
                  key_job_done);
}

/* ---- the plan ---- */

/* The request waits for the watch's list, which determines the API version. */
static void pod_certificate_send(struct pod_certificate *c)
{
    const struct certificates_watch *w = &c->all->watch;

    if (w->error)
        pod_certificate_report_delay(c, w->error->msg);
    else if (!c->key)
        pod_certificate_generate_key(c);
    else if (k8s_watch_listed(&w->watch))
        pod_certificate_get_account(c);
}

static void pod_certificate_sync(struct pod_certificate *c)
{
    const struct now now = pod_certificates_now(c->all);

    pod_certificate_check_cache(c);
    const struct pod_certificate_plan plan = pod_certificate_plan(&c->state, &now);
    if (plan.wake_ms != INT64_MAX)
        loop_timer_start(&c->timer, plan.wake_ms < CLOCK_CHECK_MS ? plan.wake_ms : CLOCK_CHECK_MS);
    if (plan.report_overdue) {
        c->state.reported_overdue = true;
        pod_certificate_warn(c, "CertificateOverdueForRefresh", "PodCertificate refresh overdue");
    }
    if (plan.report_expiry) {
        c->state.reported_expiry = true;
        pod_certificate_warn(c, "CertificateExpired", "PodCertificate expired");
    }
    if (plan.abandon_request)
        pod_certificate_lose_request(c, "it appears to have been deleted");
    if (plan.send_request)
        pod_certificate_send(c);
}

static void pod_certificate_on_timer(struct loop_timer *t)
{
    pod_certificate_sync(container_of(t, struct pod_certificate, timer));
}

/* ---- the interface ---- */

struct pod_certificate *pod_certificate_new(struct pod_certificates *all, struct list *list, struct k8s_object *pod,
                                            const struct reference *ref)
{
    const struct now now = pod_certificates_now(all);
    const bool was_running = str_eq(K8S_OBJECT_AS(pod, k8s_pod)->status.phase, "Running");
    struct pod_certificate *c = NEW(struct pod_certificate);

    *c = (struct pod_certificate){
        .all = all, .pod = k8s_object_ref(pod), .ref = *ref, .state = pod_certificate_initial(was_running, &now)
    };
    if (!list_empty(list))
        c->position = container_of(list->prev, struct pod_certificate, in_pod)->position + 1;
    if (c->position < LIMIT_POD_CERTIFICATES) {
        c->content = projected_pem_failed(NOT_ISSUED);
    } else {
        c->content = projected_pem_failed("the pod has more than %d podCertificate sources", LIMIT_POD_CERTIFICATES);
        c->state.phase = POD_CERTIFICATE_FAILED;
    }
    k8s_call_init(&c->get_account, pod_certificate_on_account);
    k8s_call_init(&c->create, pod_certificate_on_created);
    loop_timer_init(&c->timer, k8s_client_loop(all->client), "pod certificate", pod_certificate_on_timer);
    list_push_back(list, &c->in_pod);
    list_push_back(&all->certificates, &c->in_node);
    certificates_watch_acquire(&all->watch);
    pod_certificate_sync_soon(c);
    return c;
}

void pod_certificate_list_free(struct list *list)
{
    struct pod_certificate *c;

    list_each(c, list, struct pod_certificate, in_pod) {
        list_remove(&c->in_pod);
        list_remove(&c->in_node);
        certificates_watch_release(&c->all->watch);
        k8s_call_cancel(&c->get_account);
        k8s_call_cancel(&c->create);
        loop_timer_stop(&c->timer);
        if (c->job)
            c->job->certificate = NULL;
        pod_key_free(c->key);
        k8s_object_unref(c->content);
        k8s_object_unref(c->pod);
        free(c->request_name);
        free(c);
    }
}

struct k8s_object *pod_certificate_content(const struct pod_certificate *c)
{
    return c->content;
}

bool pod_certificate_is_pending(const struct pod_certificate *c)
{
    return c->state.phase == POD_CERTIFICATE_NOT_ISSUED && !c->all->watch.error;
}

void pod_certificates_write_states(const struct pod_certificates *all, const char *name, struct buf *out)
{
    const struct now now = pod_certificates_now(all);
    AUTO(map_done) struct map counts = MAP_INIT;
    const struct pod_certificate *c;
    const char *key;
    void *count;

    list_each(c, &all->certificates, struct pod_certificate, in_node) {
        AUTO(buf_done) struct buf series = BUF_TEXT;

        metric_series(&series, name, "signer_name", c->ref.projection->pod_certificate->signer_name, "state",
                      pod_certificate_metric_state(&c->state, &now));
        (void)map_put(&counts, series.data, (void *)((uintptr_t)map_get(&counts, series.data) + 1));
    }
    for (size_t i = 0; map_next(&counts, &i, &key, &count);)
        buf_printf(out, "%s %zu\n", key, (size_t)(uintptr_t)count);
}

struct pod_certificates *pod_certificates_new(struct k8s_client *client, const struct refs_events *events)
{
    /* The Node authorizer permits a list only with this selector. */
    AUTO(free) char *selector = xasprintf("spec.nodeName=%s", events->node_name);
    struct pod_certificates *all = NEW(struct pod_certificates);

    *all = (struct pod_certificates){ .client = client, .events = events };
    list_init(&all->certificates);
    certificates_watch_init(&all->watch, client, K8S_KIND_POD_CERTIFICATE_REQUEST, selector,
                            pod_certificates_on_change);
    return all;
}

struct pod_certificates *pod_certificates_free(struct pod_certificates *all)
{
    if (!all)
        return NULL;
    if (all->slow_job)
        all->slow_job->all = NULL;
    certificates_watch_done(&all->watch);
    free(all);
    return NULL;
}
