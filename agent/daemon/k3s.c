/* SPDX-License-Identifier: Apache-2.0 */
/*
 * k3s.c - the identities of a node of k3s or RKE2.
 *
 * Their agents contain kube-proxy and a policy controller, so the server issues a certificate for each. The built-in
 * network uses those, and therefore needs no RBAC objects of its own.
 */
#include "pki/k3s.h"

#include <errno.h>

#include "api_servers/api_servers.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "daemon_private.h"
#include "k8s/identity_file.h"

struct k3s_identity {
    struct daemon *daemon;
    char *path;
    struct k8s_client *client;
    struct pki *pki;
};

struct daemon_k3s {
    struct http_pool *pool;
    struct k3s_identity proxy, controller;
};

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
    if (!d->cluster.k3s->pool)
        d->cluster.k3s->pool = http_pool_new(
            d->loop, &(struct http_pool_opts){ .name = "k3s", .proxy = access->proxy, .single_use = true });
    const struct k3s_server server = { .url = url, .tls = access->tls, .node_password = password };
    return k3s_request_certificate(call, d->cluster.k3s->pool, &server, subject, key, err);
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
