/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pki.c - keeps one certificate valid.
 *
 *   check ─▶ valid ─▶ check again when it is to be renewed
 *     └────▶ else: key ─▶ PATH.next ─▶ request ─▶ signed ─▶ PATH ─▶ check
 *
 * Each check reads the certificate again; a failed or refused request leads to another check, later. Checks go on while
 * a request is pending, and may abandon it. Workers access the files.
 */
#include "pki/pki.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/minmax.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "k8s/backoff.h"
#include "k8s/certificate_signing_request.h"
#include "k8s/watch.h"
#include "pki/k3s.h"
#include "request.h"

#define APPROVAL_PATCH                            \
    "{\"metadata\":{\"resourceVersion\":\"%s\"}," \
    "\"status\":{\"conditions\":[{\"type\":\"Approved\",\"status\":\"True\",\"reason\":\"SelfApproved\"}]}}"

static const char mod[] = "pki";

enum {
    CHECK_S = 3600, /* the longest pause: timers do not count the time that a machine sleeps */
    PENDING_S = 60, /* while a request is pending: the clock may have been set, or the file replaced */
};

struct pki {
    struct k8s_client *client;
    struct pki_subject subject;
    char *path, *next_path;
    void (*usable)(void *user, const struct certificate *c);
    void *user;
    bool reported;              /* usable() was called for what is in the file */
    int64_t came_s;             /* when it was received; 0: before this start */
    bool renew_at_once;         /* It is cleared when a certificate is received. */
    bool sends_no_request;      /* as in struct pki_opts */
    bool tries_approval;        /* likewise */
    int64_t not_before_boot_ms; /* No request is sent before this time. */
    struct loop_timer timer;
    struct fiber_group check, renewal;
    struct fiber *waiter;      /* the renewal, while it waits for the signature; NULL at other times */
    struct certificate issued; /* what that wait returns */
    bool key_is_bad;           /* The next request must not use PATH.next. */
    struct backoff backoff;
    char *key, *request, *name; /* PEM and name of the pending request; NULL: there is none */
    struct k8s_watch watch;     /* of that request */
    struct k8s_call create, approve;
    int (*send_to_k3s)(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                       struct err *err);
    struct http_call k3s_call;
};

static const struct {
    const char *word, *signer, *usage;
} uses[] = {
    [PKI_CLIENT] = { "client", "kubernetes.io/kube-apiserver-client-kubelet", "client auth" },
    [PKI_SERVING] = { "serving", "kubernetes.io/kubelet-serving", "server auth" },
    [PKI_K3S_PROXY] = { .word = "kube-proxy" },
    [PKI_K3S_CONTROLLER] = { .word = "k3s-controller" },
};

static void pki_stop_calls(struct pki *p)
{
    k8s_call_cancel(&p->create);
    k8s_call_cancel(&p->approve);
    http_call_cancel(&p->k3s_call);
    k8s_watch_stop(&p->watch);
}

static void pki_forget_request(struct pki *p)
{
    pki_stop_calls(p);
    fiber_group_cancel(&p->renewal);
    p->waiter = NULL;
    certificate_done(&p->issued);
    if (p->key)
        explicit_bzero(p->key, strlen(p->key));
    free(p->key);
    free(p->request);
    free(p->name);
    p->key = p->request = p->name = NULL;
}

struct metric pki_failures[] = { [PKI_CLIENT] = METRIC_COUNTER(""), [PKI_SERVING] = METRIC_COUNTER("") };

/* key_is_bad: the next request gets another key, and so another name. */
static void pki_try_later(struct pki *p, bool key_is_bad, const char *why)
{
    int64_t wait_ms = backoff_next_ms(&p->backoff, backoff_chance(p->path));
    metric_count(&pki_failures[p->subject.use == PKI_SERVING ? PKI_SERVING : PKI_CLIENT], "");

    log_warn(mod, "no certificate yet", "use=%s request=%s retry_ms=%lld error=" LOG_Q, uses[p->subject.use].word,
             str_or(p->name, "none"), (long long)wait_ms, LOG_QUOTE(why));
    p->key_is_bad |= key_is_bad;
    pki_forget_request(p);
    loop_timer_start(&p->timer, wait_ms);
}

static int64_t pki_now_s(const struct pki *p)
{
    return k8s_client_wall_ns(p->client) / NS_PER_S;
}

static struct certificate_plan pki_plan(const struct pki *p, const struct certificate *stored)
{
    struct certificate_facts facts;
    bool there = stored->cert && certificate_facts(stored, &p->subject, &facts, NULL) == 0;

    facts.came_s = p->came_s;
    const int64_t now_s = pki_now_s(p);
    struct certificate_plan plan = certificate_plan(there ? &facts : NULL, now_s);
    if (p->renew_at_once)
        plan.renew_s = now_s;
    return plan;
}

/* ---- the server's responses to a pending request ---- */

static void pki_accept(struct pki *p, const struct certificate *c)
{
    pki_stop_calls(p);
    fiber_group_cancel(&p->check);
    p->issued = (struct certificate){ .cert = xstrdup(c->cert), .key = xstrdup(c->key) };
    fiber_wake(TAKE_PTR(p->waiter));
}

static void pki_on_created(struct k8s_call *c, const struct k8s_result *result)
{
    struct pki *p = container_of(c, struct pki, create);

    if (result->outcome == K8S_OK)
        log_info(
            mod,
            "requested a certificate; if the cluster does not approve it by itself: kubectl certificate approve NAME",
            "use=%s name=%s", uses[p->subject.use].word, p->name);
    else if (result->outcome != K8S_ALREADY_EXISTS)
        pki_try_later(p, false, result->err.msg);
}

static void pki_create(struct pki *p)
{
    const char *const usages[] = { "digital signature", uses[p->subject.use].usage };
    const struct k8s_certificate_signing_request csr = {
        .api_version = "certificates.k8s.io/v1",
        .kind = "CertificateSigningRequest",
        .metadata = { .name = p->name },
        .spec = { .request = { .data = (unsigned char *)p->request, .len = strlen(p->request) },
                  .signer_name = uses[p->subject.use].signer,
                  .usages = { .items = usages, .len = ARRAY_LEN(usages) } },
    };
    const struct k8s_request request = { .verb = K8S_CREATE,
                                         .kind = K8S_KIND_CERTIFICATE_SIGNING_REQUEST,
                                         .object = &csr };
    struct err err = ERR_INIT;

    if (k8s_call_running(&p->create))
        return;
    effect("ask for certificate");
    if (k8s_call_start(&p->create, p->client, &request, &err) < 0)
        pki_try_later(p, true, err.msg);
}

static void pki_on_approved(struct k8s_call *c, const struct k8s_result *result)
{
    struct pki *p = container_of(c, struct pki, approve);

    if (result->outcome == K8S_OK)
        log_info(mod, "approved its own request", "name=%s", p->name);
    else if (result->outcome != K8S_FORBIDDEN) /* Without the permission, the approval is somebody else's job. */
        pki_try_later(p, false, result->err.msg);
}

/* Another node could have created a request of this name, so only the very text that we have sent is approved. After a
 * restart the text differs, and another key gives another name. The resource version pins the checked object. */
static void pki_approve(struct pki *p, const struct k8s_certificate_signing_request *stored)
{
    const struct json_bytes *pem = &stored->spec.request;
    struct err err = ERR_INIT;

    if (k8s_call_running(&p->approve))
        return;
    if (pem->len != strlen(p->request) || memcmp(pem->data, p->request, pem->len) != 0) {
        pki_try_later(p, true, "the pending request is not from this agent");
        return;
    }
    AUTO(free) char *patch = xasprintf(APPROVAL_PATCH, stored->metadata.resource_version);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .kind = K8S_KIND_CERTIFICATE_SIGNING_REQUEST,
                                         .name = p->name,
                                         .subresource = "approval",
                                         .patch_type = K8S_MERGE_PATCH,
                                         .body = patch,
                                         .body_len = strlen(patch) };
    if (k8s_call_start(&p->approve, p->client, &request, &err) < 0)
        pki_try_later(p, false, err.msg);
}

static void pki_on_listed(struct k8s_watch *w, bool first)
{
    struct pki *p = container_of(w, struct pki, watch);

    (void)first;
    if (k8s_watch_get(w, NULL, p->name))
        return;
    AUTO(certificate_done) struct certificate c = { 0 };
    if (pki_plan(p, &c).renew_s > pki_now_s(p)) /* the server has answered, so its clock is known now */
        loop_timer_start(&p->timer, 0);
    else
        pki_create(p);
}

static void pki_on_request(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    struct pki *p = container_of(w, struct pki, watch);
    const struct k8s_certificate_signing_request *r = K8S_OBJECT_AS(after, k8s_certificate_signing_request);

    (void)before;
    (void)last;
    if (!r) { /* The cluster removes a request after a day, but another controller may remove each one at once. */
        pki_try_later(p, false, "the request was deleted");
        return;
    }
    for (size_t i = 0; i < r->status.conditions.len; i++) {
        const struct k8s_certificate_signing_request_condition *c = &r->status.conditions.items[i];
        if (str_eq(c->type, "Denied") || str_eq(c->type, "Failed")) {
            pki_try_later(p, true, str_or(c->message, str_or(c->reason, c->type)));
            return;
        }
    }
    if (p->tries_approval && r->status.conditions.len == 0) {
        pki_approve(p, r);
        return;
    }
    if (r->status.certificate.len == 0)
        return;
    AUTO(free) char *cert = xstrndup((const char *)r->status.certificate.data, r->status.certificate.len);
    pki_accept(p, &(struct certificate){ .cert = cert, .key = p->key });
}

static void pki_on_k3s_response(struct http_call *call, const struct err *failure)
{
    struct pki *p = container_of(call, struct pki, k3s_call);
    const char *body = buf_str(http_call_body(call));
    AUTO(certificate_done) struct certificate c = { 0 };
    struct err err = *failure;

    if (err.code || k3s_check_status(http_call_status(call), body, &err) < 0 ||
        k3s_parse_certificate(body, p->key, &c, &err) < 0)
        pki_try_later(p, false, err.msg);
    else
        pki_accept(p, &c);
}

static void pki_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    const struct pki *p = container_of(w, struct pki, watch);

    if (log_is_news(clock_boot_ms(), "watch request %d %d %d", p->subject.use, outcome, err->code))
        log_warn(mod, "cannot watch the certificate signing request", "use=%s outcome=%s retry_ms=%lld error=" LOG_Q,
                 uses[p->subject.use].word, k8s_outcome_str(outcome), (long long)retry_ms, LOG_QUOTE(err->msg));
}

/* ---- on a worker ---- */

struct pki_files { /* They are copies, because pki_free() does not wait for a worker. */
    char *path, *next_path;
    struct certificate current, next;
    bool needs_new_key;
};

static void pki_files_done(struct pki_files *f)
{
    free(f->path);
    free(f->next_path);
    certificate_done(&f->current);
    certificate_done(&f->next);
}
DEFINE_CLEANUP_DONE(struct pki_files, pki_files_done)

/* An unusable file counts as absent. */
static int pki_run_read(void *user, struct err *err)
{
    struct pki_files *f = user;

    (void)err;
    if (certificate_load(f->path, f->path, &f->current, NULL) < 0)
        certificate_done(&f->current);
    return 0;
}

static int pki_parse_next_key(void *user, const char *text, size_t len, struct err *err)
{
    const int r = certificate_check_key(text, err);

    if (r == 0)
        buf_add(user, text, len);
    return r;
}

/* The key of a pending request; not that of the certificate in use, which a kill can have left there. */
static int pki_run_next_key(void *user, struct err *err)
{
    struct pki_files *f = user;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CERTIFICATE_BYTES);
    const struct state_file file = { .path = f->next_path,
                                     .max_bytes = LIMIT_CERTIFICATE_BYTES,
                                     .flags = STATE_FILE_CACHE,
                                     .parse = pki_parse_next_key,
                                     .user = &text };

    if (!f->needs_new_key) {
        const int loaded = state_file_load(&file, err);

        if (loaded < 0)
            return loaded;
        if (loaded == 0 && !(f->current.key && strstr(f->current.key, buf_str(&text)))) {
            f->next.key = buf_take(&text);
            return 0;
        }
    }
    if (certificate_key_new(&f->next.key, err) < 0)
        return err->code;
    effect("key for a certificate");
    if (path_mkdirs_parent(f->next_path, 0755, err) < 0)
        return err->code;
    return file_write_atomic(AT_FDCWD, f->next_path, f->next.key, strlen(f->next.key), 0600, FILE_SYNC, err);
}

static int pki_run_store(void *user, struct err *err)
{
    const struct pki_files *f = user;

    if (pki_store_keep(f->path, &f->next, err) < 0)
        return err->code;
    (void)unlink(f->next_path);
    return 0;
}

/* ---- a renewal ---- */

struct pki_renewal {
    struct pki *pki;
    const char *current_key;
};

static int pki_prepare_request(struct pki *p, struct pki_files *f, struct err *err)
{
    int r = fiber_run_on_worker(WORKER_DISK, pki_run_next_key, f, err);

    if (fiber_is_cancelled())
        return -ECANCELED;
    if (r >= 0) {
        p->key_is_bad = false;
        p->key = TAKE_PTR(f->next.key);
        r = pki_request_new(p->key, &p->subject, &p->request, &p->name, err);
    }
    if (r < 0 && !errno_is_transient(r))
        p->key_is_bad = true;
    return r;
}

/* The watch's callbacks create the request, unless it exists. */
static int pki_send_request(struct pki *p, struct err *err)
{
    loop_timer_start(&p->timer, PENDING_S * 1000);
    if (p->subject.k3s_program)
        return p->send_to_k3s(p->user, &p->k3s_call, &p->subject, p->key, err);

    AUTO(free) char *selector = xasprintf("metadata.name=%s", p->name);
    k8s_watch_start(
        &p->watch, p->client,
        &(struct k8s_watch_opts){ .kind = K8S_KIND_CERTIFICATE_SIGNING_REQUEST, .field_selector = selector });
    return 0;
}

/* A callback that learns of a failure or a refusal cancels this wait. */
static int pki_await_certificate(struct pki *p, struct certificate *ret)
{
    p->waiter = fiber_current();
    while (p->waiter) {
        const int r = fiber_wait();

        if (r < 0)
            return r;
    }
    *ret = TAKE(p->issued, (struct certificate){ 0 });
    return 0;
}

/* The certificate may be old (the request of an agent that was killed), or differ from the request. */
static int pki_check_issued(const struct pki *p, const struct certificate *c, struct err *err)
{
    struct certificate_facts facts;

    if (certificate_facts(c, &p->subject, &facts, err) < 0)
        return err->code;
    if (facts.lacks_address || !certificate_plan(&facts, pki_now_s(p)).usable)
        return err_set(err, -EINVAL, "the signed certificate has expired, or does not match the request");
    return 0;
}

static int pki_obtain_certificate(struct pki *p, struct pki_files *f, struct err *err)
{
    int r = pki_prepare_request(p, f, err);

    if (r < 0)
        return r;
    r = pki_send_request(p, err);
    if (r < 0)
        return r;
    r = pki_await_certificate(p, &f->next);
    if (r < 0)
        return r;
    r = pki_check_issued(p, &f->next, err);
    if (r < 0) {
        p->key_is_bad = true;
        return r;
    }
    return fiber_run_on_worker(WORKER_DISK, pki_run_store, f, err);
}

static void pki_renew(void *user)
{
    const struct pki_renewal *renewal = user;
    struct pki *p = renewal->pki;
    AUTO(pki_files_done)
    struct pki_files f = { .path = xstrdup(p->path),
                           .next_path = xstrdup(p->next_path),
                           .current.key = xstrdup(renewal->current_key),
                           .needs_new_key = p->key_is_bad };
    struct err err = ERR_INIT;

    const int r = pki_obtain_certificate(p, &f, &err);
    if (fiber_is_cancelled())
        return;
    if (r < 0) {
        pki_try_later(p, false, err.msg);
        return;
    }

    log_info(mod, "stored a new certificate", "use=%s request=%s path=" LOG_Q, uses[p->subject.use].word, p->name,
             LOG_QUOTE(p->path));
    p->reported = p->renew_at_once = false;
    p->came_s = pki_now_s(p);
    const struct certificate_plan plan = pki_plan(p, &f.next);
    pki_forget_request(p);
    p->not_before_boot_ms =
        clock_boot_ms() + certificate_pause_ms(&plan, p->came_s, &p->backoff, backoff_chance(p->path));
    loop_timer_start(&p->timer, 0);
}

/* ---- a check ---- */

static void pki_check(void *user)
{
    struct pki *p = user;
    AUTO(pki_files_done) struct pki_files f = { .path = xstrdup(p->path) };

    (void)fiber_run_on_worker(WORKER_READ, pki_run_read, &f, NULL);
    if (fiber_is_cancelled())
        return;

    const struct certificate_plan plan = pki_plan(p, &f.current);
    const int64_t renew_ms = (plan.renew_s - pki_now_s(p)) * 1000;
    const int64_t left_ms = max_i64(renew_ms, p->not_before_boot_ms - clock_boot_ms());
    if (left_ms > 0) {
        pki_forget_request(p);
        loop_timer_start(&p->timer, min_i64(left_ms, CHECK_S * 1000));
    } else {
        loop_timer_start(&p->timer, PENDING_S * 1000);
        if (!p->name && !p->sends_no_request)
            fiber_spawn(&p->renewal, fiber_loop(), mod, pki_renew, &(struct pki_renewal){ p, f.current.key });
    }

    if (plan.usable && !p->reported) {
        p->reported = true;
        p->usable(p->user, &f.current); /* p may be gone */
    }
}

/* No check begins while a renewal writes a file. The end of that write starts the timer. */
static void pki_on_timer(struct loop_timer *t)
{
    struct pki *p = container_of(t, struct pki, timer);

    if (!fiber_group_is_empty(&p->renewal) && !p->waiter)
        return;
    fiber_group_cancel(&p->check);
    fiber_spawn(&p->check, t->loop, mod, pki_check, p);
}

struct pki *pki_new(const struct pki_opts *opts)
{
    struct pki *p = NEW(struct pki);

    p->client = opts->client;
    p->subject = opts->subject;
    p->path = xstrdup(opts->path);
    p->next_path = xasprintf("%s.next", opts->path);
    p->renew_at_once = opts->renew_at_once || opts->ignore_stored;
    p->reported = opts->ignore_stored;
    p->sends_no_request = opts->sends_no_request;
    p->tries_approval = opts->tries_approval;
    p->send_to_k3s = opts->send_to_k3s;
    p->usable = opts->usable;
    p->user = opts->user;
    p->backoff = (struct backoff){ .first_ms = 1000, .max_ms = 300000, .jitter_percent = 20 };
    k8s_call_init(&p->create, pki_on_created);
    k8s_call_init(&p->approve, pki_on_approved);
    http_call_init(&p->k3s_call, NULL, NULL, pki_on_k3s_response);
    k8s_watch_init(&p->watch, pki_on_request, pki_on_listed, pki_on_trouble);
    loop_timer_init(&p->timer, k8s_client_loop(p->client), "pki", pki_on_timer);
    loop_timer_start(&p->timer, 0);
    return p;
}

bool pki_has_renewed(const struct pki *p)
{
    return p->came_s != 0;
}

void pki_renew_now(struct pki *p)
{
    if (!p)
        return;
    p->renew_at_once = true;
    p->not_before_boot_ms = 0;
    loop_timer_start(&p->timer, 0);
}

struct pki *pki_free(struct pki *p)
{
    if (!p)
        return NULL;
    loop_timer_stop(&p->timer);
    fiber_group_cancel(&p->check);
    pki_forget_request(p);
    free(p->path);
    free(p->next_path);
    free(p);
    return NULL;
}
