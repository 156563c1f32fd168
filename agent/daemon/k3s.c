/* SPDX-License-Identifier: Apache-2.0 */
/*
 * k3s.c - the identities of a node of k3s or RKE2.
 *
 * Their agents contain kube-proxy and a policy controller, so the server issues a certificate for each. The built-in
 * network uses those, and therefore needs no RBAC objects of its own.
 *
 * After "k3s certificate rotate-ca", the old CAs still vouch for the new ones. The agent downloads those while that
 * holds, and has its certificates signed again.
 */
#include "pki/k3s.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>

#include "api_servers/api_servers.h"
#include "base/certificate.h"
#include "base/clock.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "daemon_private.h"
#include "k8s/identity_file.h"

enum { CA_FIRST_MS = 5000, CA_PERIOD_MS = 600000, CA_RETRY_MS = 60000, CA_REQUEST_MS = 30000 };

struct k3s_identity {
    struct daemon *daemon;
    char *path;
    struct k8s_client *client;
    struct pki *pki;
};

struct daemon_k3s {
    struct http_pool *pool;
    struct k3s_identity proxy, controller;
    struct daemon *daemon;
    struct loop_timer ca_timer;
};

static struct http_pool *k3s_pool(struct daemon *d, const struct k8s_access *access)
{
    if (!d->cluster.k3s->pool)
        d->cluster.k3s->pool = http_pool_new(
            d->loop, &(struct http_pool_opts){ .name = "k3s", .proxy = access->proxy, .single_use = true });
    return d->cluster.k3s->pool;
}

int daemon_send_to_k3s(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                       struct err *err)
{
    struct daemon *d = user;
    AUTO(free) char *dir = config_cert_dir(d->config), *password = NULL;
    AUTO(free) char *password_path = xasprintf("%s/" K3S_PASSWORD_FILE, dir);
    AUTO(free) char *url = api_servers_url_in_use(d->cluster.api_servers, d->config->k3s_url);
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    const int r = k3s_password_read(password_path, &password, err);

    if (r == PATH_ABSENT)
        return err_set(err, -ENOENT, "%s is missing: delete the Node, run oarsman reset, and join again",
                       password_path);
    if (r < 0)
        return err->code;
    if (k8s_kubeconfig_load(d->config->kubeconfig, NULL, &access, err) < 0)
        return err->code;
    const struct k3s_server server = { .url = url, .tls = access->tls, .node_password = password };
    return k3s_request_certificate(call, k3s_pool(d, access), &server, subject, key, err);
}

static int k3s_identity_send(void *user, struct http_call *call, const struct pki_subject *subject, const char *key,
                             struct err *err)
{
    const struct k3s_identity *identity = user;

    return daemon_send_to_k3s(identity->daemon, call, subject, key, err);
}

static void k3s_identity_on_usable(void *user, const struct certificate *c)
{
    struct k3s_identity *identity = user;
    struct err err = ERR_INIT;

    (void)c;
    if (k8s_client_use_identity_file(identity->client, identity->path, &err) < 0)
        log_warn("agent", "a certificate from k3s cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

/* If the certificate has been lost, the client has the node's identity until the server has issued another. */
static int k3s_identity_open(struct k3s_identity *identity, struct daemon *d, enum pki_use use,
                             const struct k8s_client_opts *opts, struct err *err)
{
    AUTO(free) char *dir = config_cert_dir(d->config);
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    struct err cause = ERR_INIT;

    *identity = (struct k3s_identity){ .daemon = d, .path = pki_store_path(dir, use) };
    if (pki_store_check(identity->path, err) < 0)
        return err->code;
    if (k8s_kubeconfig_load(d->config->kubeconfig, NULL, &access, err) < 0)
        return err->code;
    if (k8s_access_use_identity_file(access, identity->path, &cause) < 0) {
        if (err_if_transient(err, &cause) < 0)
            return err->code;
    }
    identity->client = k8s_client_new(d->loop, TAKE_PTR(access), opts);
    daemon_enable_snapshots(d, identity->client);
    api_servers_attach(d->cluster.api_servers, identity->client);
    identity->pki = pki_new(&(struct pki_opts){
        .client = d->cluster.client,
        .subject = { .use = use, .node_name = d->machine.facts.name, .k3s_program = k3s_program(d->config->k3s_url) },
        .path = identity->path,
        .send_to_k3s = k3s_identity_send,
        .usable = k3s_identity_on_usable,
        .user = identity });
    return 0;
}

/* ---- the CAs ---- */

/* Returns 1 if the file has changed, 0 or an error. */
static int k3s_store_authority(const char *path, const char *pem, struct err *err)
{
    AUTO(buf_done) struct buf stored = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (file_read_optional(AT_FDCWD, path, &stored, err) < 0)
        return err->code;
    if (str_eq(buf_str(&stored), pem))
        return 0;
    if (file_write_atomic(AT_FDCWD, path, pem, strlen(pem), 0600, FILE_SYNC, err) < 0)
        return err->code;
    log_info("agent", "stored the cluster's new CA", "path=" LOG_Q, LOG_QUOTE(path));
    return 1;
}

/* The kubeconfig of an earlier release embeds the CA. The client follows the file from its next start on. */
static int k3s_store_server_authority(const struct config *c, const char *pem, struct err *err)
{
    AUTO(free) char *copy = xstrdup(c->kubeconfig);
    AUTO(free) char *path = xasprintf("%s/pki/ca.crt", dirname(copy));
    AUTO(buf_done) struct buf kubeconfig = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    const int r = k3s_store_authority(path, pem, err);

    if (r < 0)
        return r;
    if (file_read(AT_FDCWD, c->kubeconfig, &kubeconfig, err) < 0)
        return err->code;
    AUTO(free) char *text = k3s_kubeconfig_name_authority(buf_str(&kubeconfig), path);
    return text ? file_write_atomic(AT_FDCWD, c->kubeconfig, text, strlen(text), 0600, FILE_SYNC, err) : 0;
}

struct authority_update {
    struct daemon *daemon; /* A worker uses only its configuration. */
    struct k8s_access *access;
    struct http_call call;
    struct fiber_event response;
    struct err failure;
    char *pem;
};

static void authority_update_done(struct authority_update *u)
{
    k8s_access_free(u->access);
    free(u->pem);
}
DEFINE_CLEANUP_DONE(struct authority_update, authority_update_done)

static int k3s_run_load_kubeconfig(void *user, struct err *err)
{
    struct authority_update *u = user;

    return k8s_kubeconfig_load(u->daemon->config->kubeconfig, NULL, &u->access, err);
}

static int k3s_run_store_server_authority(void *user, struct err *err)
{
    const struct authority_update *u = user;

    return k3s_store_server_authority(u->daemon->config, u->pem, err);
}

static int k3s_run_store_client_authority(void *user, struct err *err)
{
    const struct authority_update *u = user;

    return k3s_store_authority(u->daemon->config->client_ca_file, u->pem, err);
}

static void k3s_on_authority(struct http_call *call, const struct err *failure)
{
    struct authority_update *u = container_of(call, struct authority_update, call);

    u->pem = xstrdup(buf_str(http_call_body(call)));
    u->failure = *failure;
    if (!failure->code)
        (void)k3s_check_status(http_call_status(call), u->pem, &u->failure);
    fiber_event_set(&u->response);
}

static int k3s_download_authority(struct authority_update *u, const char *name, struct err *err)
{
    struct daemon *d = u->daemon;
    AUTO(free) char *base = api_servers_url_in_use(d->cluster.api_servers, d->config->k3s_url);
    AUTO(free) char *url = xasprintf("%s/%s", base, name);
    const struct http_request request = {
        .method = "GET", .url = url, .tls = u->access->tls, .total_timeout_ms = CA_REQUEST_MS
    };

    http_call_init(&u->call, NULL, NULL, k3s_on_authority);
    if (http_call_start(&u->call, k3s_pool(d, u->access), &request, err) < 0)
        return err->code;
    (void)fiber_event_wait(&u->response); /* The daemon never cancels its fibers. */
    if (u->failure.code) {
        err_copy(err, &u->failure);
        return err->code;
    }
    return certificate_check_authorities(u->pem, err);
}

/* Returns the result of store(). */
static int k3s_update_authority(struct daemon *d, const char *name, fiber_worker_fn store, struct err *err)
{
    AUTO(authority_update_done) struct authority_update u = { .daemon = d };
    int r = fiber_run_on_worker(WORKER_READ, k3s_run_load_kubeconfig, &u, err);

    if (r < 0)
        return r;
    r = k3s_download_authority(&u, name, err);
    if (r < 0)
        return r;
    return fiber_run_on_worker(WORKER_DISK, store, &u, err);
}

static int k3s_update_authorities(struct daemon *d, struct err *err)
{
    int r = k3s_update_authority(d, "server-ca.crt", k3s_run_store_server_authority, err);

    if (r < 0)
        return r;
    r = k3s_update_authority(d, "client-ca.crt", k3s_run_store_client_authority, err);
    if (r <= 0)
        return r;

    pki_renew_now(d->cluster.certificates.client);
    pki_renew_now(d->cluster.certificates.serving);
    pki_renew_now(d->cluster.k3s->proxy.pki);
    pki_renew_now(d->cluster.k3s->controller.pki);
    return 0;
}

static void k3s_check_authorities(void *user)
{
    struct daemon_k3s *k3s = user;
    struct err err = ERR_INIT;

    if (k3s_update_authorities(k3s->daemon, &err) == 0) {
        loop_timer_start(&k3s->ca_timer, CA_PERIOD_MS);
        return;
    }
    if (log_is_news(clock_boot_ms(), "k3s CAs %d", err.code))
        log_info("agent", "cannot check for new CAs of the cluster, retrying", "error=" LOG_Q, LOG_QUOTE(err.msg));
    loop_timer_start(&k3s->ca_timer, CA_RETRY_MS);
}

static void k3s_on_ca_timer(struct loop_timer *timer)
{
    fiber_spawn(NULL, timer->loop, "k3s CAs", k3s_check_authorities, container_of(timer, struct daemon_k3s, ca_timer));
}

/* Only the files that "oarsman join" has written are replaced. */
static void k3s_follow_authorities(struct daemon *d)
{
    struct daemon_k3s *k3s = d->cluster.k3s;

    if (!str_has_suffix(str_or(d->config->client_ca_file, ""), "/" K3S_CLIENT_CA_FILE))
        return;
    k3s->daemon = d;
    loop_timer_init(&k3s->ca_timer, d->loop, "k3s CAs", k3s_on_ca_timer);
    loop_timer_start(&k3s->ca_timer, CA_FIRST_MS);
}

int daemon_open_k3s(struct daemon *d, const struct k8s_client_opts *opts, struct err *err)
{
    d->cluster.proxy_client = d->cluster.policy_client = d->cluster.client;
    if (str_empty(d->config->k3s_url))
        return 0;
    if (!k3s_program(d->config->k3s_url))
        return err_set(err, -EINVAL,
                       "k3sURL: expected https://HOST:PORT/v1-k3s or https://HOST:PORT/v1-rke2, got \"%s\"",
                       d->config->k3s_url);
    d->cluster.k3s = NEW(struct daemon_k3s);
    k3s_follow_authorities(d);
    if (!str_eq(d->config->network_services, "builtin"))
        return 0;
    if (k3s_identity_open(&d->cluster.k3s->proxy, d, PKI_K3S_PROXY, opts, err) < 0)
        return err->code;
    if (k3s_identity_open(&d->cluster.k3s->controller, d, PKI_K3S_CONTROLLER, opts, err) < 0)
        return err->code;
    d->cluster.proxy_client = d->cluster.k3s->proxy.client;
    d->cluster.policy_client = d->cluster.k3s->controller.client;
    return 0;
}

void daemon_flush_k3s(struct daemon *d)
{
    if (d->cluster.proxy_client == d->cluster.client)
        return;
    k8s_watch_flush_snapshots(d->cluster.proxy_client);
    k8s_watch_flush_snapshots(d->cluster.policy_client);
}
