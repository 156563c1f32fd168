/* SPDX-License-Identifier: Apache-2.0 */
/* webhook.c - checks the configuration whenever it has changed: does it name our host, and trust our certificate? */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/webhook.h"
#include "service.h"

#define DAY_MS   (24 * 3600 * INT64_C(1000))
#define RENEW_MS (180 * DAY_MS) /* a certificate holds for a year */
#define RETRY_MS 10000

/* "https://HOST:PORT/PATH", or a Service. NULL: neither. Caller owns it. */
static char *webhook_host(const struct k8s_webhook_client *c)
{
    const char *host = c->url ? strstr(c->url, "//") : NULL;
    if (host && host[2] == '[') /* an IPv6 address */
        return xstrndup(host + 3, strcspn(host + 3, "]"));
    if (host)
        return xstrndup(host + 2, strcspn(host + 2, ":/"));
    return c->service ? xasprintf("%s.%s.svc", str_or(c->service->name, ""), str_or(c->service->namespace, "")) : NULL;
}

static int webhook_certify(struct webhook *w, const char *host, struct err *err)
{
    const char *const addresses[] = { host, NULL };
    struct httpd_listen listen = w->listen;
    struct certificate made;
    int r = certificate_make(host, addresses, clock_wall_ns() / NS_PER_S, &made, err);
    if (r < 0)
        return r;
    listen.cert_pem = made.cert;
    listen.key_pem = made.key;
    r = httpd_port(w->httpd, listen.id) ? httpd_set_certificate(w->httpd, listen.id, made.cert, made.key, err)
                                        : httpd_listen(w->httpd, &listen, err);
    if (r < 0) {
        certificate_done(&made);
        return r;
    }
    certificate_done(&w->certificate);
    free(w->host);
    w->certificate = made;
    w->host = xstrdup(host);
    w->made_ms = clock_boot_ms();
    log_info("hooks", "serving the admission webhook", "host=%s port=%u", host, httpd_port(w->httpd, listen.id));
    return 0;
}

/* Returns the delay before the next check. */
static int64_t webhook_publish(struct webhook *w, const struct k8s_mutating_webhook_configuration *c, struct err *err)
{
    const struct json_bytes *before = &c->webhooks.items[0].client.ca_bundle;
    AUTO(buf_done) struct buf bundle = BUF_TEXT, body = BUF_TEXT;
    struct json_writer j = JSON_WRITER(&body);
    if (before->len && memmem(before->data, before->len, w->certificate.cert, strlen(w->certificate.cert)))
        return DAY_MS;
    const uint64_t desired = json_hash_string(w->certificate.cert);
    const int64_t now_ms = clock_boot_ms(), due_ms = k8s_writer_due_ms(&w->writer, desired, 0);
    if (due_ms > now_ms)
        return due_ms - now_ms;
    k8s_writer_sent(&w->writer, desired, 0, now_ms);
    gate_authorities(w->certificate.cert, (const char *)before->data, before->len, &bundle);
    json_write_object(&j);
    json_write_key_object(&j, "metadata");
    json_write_key_string(&j, "resourceVersion", c->metadata.resource_version); /* another service may write, too */
    json_write_end(&j);
    json_write_key_array(&j, "webhooks");
    json_write_object(&j);
    json_write_key_string(&j, "name", c->webhooks.items[0].name);
    json_write_key_object(&j, "clientConfig");
    json_write_key(&j, "caBundle");
    json_write_base64(&j, bundle.data, bundle.len);
    for (int i = 0; i < 4; i++)
        json_write_end(&j);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .kind = K8S_KIND_MUTATING_WEBHOOK_CONFIGURATION,
                                         .name = WEBHOOK_CONFIGURATION,
                                         .body = buf_str(&body),
                                         .body_len = body.len };
    effect("certificate for the API server");
    return k8s_call_start(&w->call, w->client, &request, err) < 0 ? RETRY_MS : DAY_MS;
}

static void webhook_check(struct webhook *w)
{
    const struct k8s_mutating_webhook_configuration *c =
        K8S_OBJECT_AS(k8s_watch_get(&w->watch, NULL, WEBHOOK_CONFIGURATION), k8s_mutating_webhook_configuration);
    struct err err = ERR_INIT;
    if (!c || c->webhooks.len == 0 || k8s_call_running(&w->call))
        return; /* there will be no requests; or the answer calls this again */
    AUTO(free) char *host = webhook_host(&c->webhooks.items[0].client);
    bool fits = str_eq(host, w->host) && clock_boot_ms() - w->made_ms < RENEW_MS;
    int64_t wait_ms = DAY_MS;
    if (host && (fits || webhook_certify(w, host, &err) == 0))
        wait_ms = webhook_publish(w, c, &err);
    if (err.code)
        log_warn("hooks", "the API server cannot reach this webhook", "error=" LOG_Q, LOG_QUOTE(err.msg));
    loop_timer_start(&w->again, err.code ? RETRY_MS : wait_ms);
}

static void webhook_on_change(struct k8s_watch *watch, struct k8s_object *before, struct k8s_object *after,
                              struct k8s_object *last)
{
    (void)before, (void)after, (void)last;
    webhook_check(container_of(watch, struct webhook, watch));
}

static void webhook_on_trouble(struct k8s_watch *watch, enum k8s_outcome outcome, const struct err *err,
                               int64_t retry_ms)
{
    (void)watch, (void)retry_ms;
    if (outcome != K8S_UNREACHABLE) /* which is reported for nodes and pods already */
        log_warn("hooks", "the API server cannot reach this webhook", "error=" LOG_Q, LOG_QUOTE(err->msg));
}

static void webhook_on_timer(struct loop_timer *t)
{
    webhook_check(container_of(t, struct webhook, again));
}

static void webhook_on_published(struct k8s_call *c, const struct k8s_result *result)
{
    struct webhook *w = container_of(c, struct webhook, call);
    if (result->outcome != K8S_OK && result->outcome != K8S_CONFLICT)
        log_warn("hooks", "the API server does not trust this webhook yet", "error=" LOG_Q, LOG_QUOTE(result->err.msg));
    if (result->outcome != K8S_OK)
        k8s_writer_forget(&w->writer);
    /* A check also follows a success, because the watch may have shown another change during the request. */
    loop_timer_start(&w->again, result->outcome == K8S_CONFLICT ? 100 : RETRY_MS);
}

void webhook_start(struct webhook *w, struct k8s_client *client, struct httpd *httpd, const struct httpd_listen *listen)
{
    *w = (struct webhook){ .client = client, .httpd = httpd, .listen = *listen, .address = xstrdup(listen->address) };
    w->listen.address = w->address;
    k8s_call_init(&w->call, webhook_on_published);
    loop_timer_init(&w->again, k8s_client_loop(client), "webhook", webhook_on_timer);
    k8s_watch_init(&w->watch, webhook_on_change, NULL, webhook_on_trouble);
    k8s_watch_start(&w->watch, client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_MUTATING_WEBHOOK_CONFIGURATION,
                                              .field_selector = "metadata.name=" WEBHOOK_CONFIGURATION });
}

void webhook_stop(struct webhook *w)
{
    if (!w->client)
        return;
    k8s_watch_stop(&w->watch);
    k8s_call_cancel(&w->call);
    loop_timer_stop(&w->again);
    certificate_done(&w->certificate);
    free(w->host);
    free(w->address);
}
