/* SPDX-License-Identifier: Apache-2.0 */
/* k3s.c - joins k3s or RKE2. Their servers hand out the CAs, settings and certificates below /v1-k3s or /v1-rke2. */
#include "pki/k3s.h"

#include <errno.h>
#include <stdio.h>
#include <sys/random.h>

#include "base/certificate.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/advice.h"
#include "join/files.h"
#include "join/join.h"

#define AGENT_PASSWORD_PATH "/etc/rancher/node/password"

enum { PASSWORD_BYTES = 16 };

static int k3s_parse(struct join *j, struct err *err)
{
    if (k3s_token_parse(j->token, j->arena, &j->k3s.token, err) < 0)
        return err_wrap(err, "%s", j->token_source);
    if (!j->address)
        return err_set(err, -EINVAL,
                       "expected the server's URL, as an argument or in K3S_URL: https://HOST:6443 for k3s, "
                       "or https://HOST:9345 for RKE2");
    j->target.server = j->address;
    return 0;
}

/* ---- requests ---- */

static int k3s_tls(const struct join *j, struct http_tls **ret, struct err *err)
{
    const char *ca = j->target.authority;
    const struct certificate *identity = &j->k3s.former_identity;
    const struct http_tls_opts opts = { .ca = ca,
                                        .ca_len = ca ? strlen(ca) : 0,
                                        .cert = identity->cert,
                                        .cert_len = identity->cert ? strlen(identity->cert) : 0,
                                        .key = identity->key,
                                        .key_len = identity->key ? strlen(identity->key) : 0,
                                        .insecure = !ca,
                                        .server_name = j->target.server_name };

    return http_tls_new(&opts, ret, err);
}

/* The token is sent only once the CA is known. */
static int k3s_get(struct join *j, const char *base, const char *name, const char **ret_body, struct err *err)
{
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    const int r = k3s_tls(j, &tls, err);

    if (r < 0)
        return r;
    const struct http_request request = { .url = arena_printf(j->arena, "%s/%s", base, name),
                                          .tls = tls,
                                          .authorization = j->target.authority ? j->k3s.token.authorization : NULL };
    return join_http_get(j, &request, ret_body, err);
}

static int k3s_get_once(struct join *j, const char *base, const char *name, struct err *err)
{
    const char *body = NULL;

    j->tries_once = true;
    const int r = k3s_get(j, base, name, &body, err);
    j->tries_once = false;
    return r;
}

struct k3s_signing {
    struct k3s_server server;
    struct pki_subject subject;
    const char *key;
};

static int k3s_send_signing(struct http_call *call, struct http_pool *pool, const void *user, struct err *err)
{
    const struct k3s_signing *s = user;

    return k3s_request_certificate(call, pool, &s->server, &s->subject, s->key, err);
}

static int k3s_issue(struct join *j, enum pki_use use, const char *password, struct certificate *ret, struct err *err)
{
    AUTO(http_tls_unref) struct http_tls *tls = NULL;
    AUTO(certificate_done) struct certificate pending = { 0 };
    const char *body = NULL;
    int r = k3s_tls(j, &tls, err);

    if (r < 0)
        return r;
    r = certificate_key_new(&pending.key, err);
    if (r < 0)
        return r;
    const struct k3s_signing signing = {
        .server = { .url = j->k3s.url,
                    .tls = tls,
                    .authorization = j->k3s.token.authorization,
                    .node_password = password },
        .subject = { .use = use, .node_name = j->facts.name, .addresses = (const char *const *)j->facts.ips },
        .key = pending.key,
    };
    r = join_http(j, k3s_send_signing, &signing, &body, err);
    if (r >= 0)
        r = k3s_parse_certificate(body, pending.key, ret, err);
    if (r < 0)
        (void)err_wrap(err, "request a certificate");
    return r;
}

/* ---- discovery ---- */

static int k3s_read_authority(struct join *j, struct err *err)
{
    AUTO(free) char *pinned = NULL;
    const char *bundle = NULL;
    const int r = k3s_get(j, j->address, "cacerts", &bundle, err);

    if (r == -ECOMM || r == -EAGAIN)
        return r;
    if (r < 0 || certificate_check_authorities(bundle, err) < 0)
        return err_wrap(err, "this is not a server of k3s (port 6443) or RKE2 (port 9345), and kubeadm needs "
                             "--discovery-token-ca-cert-hash: GET /cacerts");
    if (j->k3s.token.ca_hash) {
        if (k3s_pinned_authorities(bundle, j->k3s.token.ca_hash, &pinned, err) < 0)
            return err->code;
    }
    j->target.authority = arena_strdup(j->arena, str_or(pinned, bundle));
    return 0;
}

/* k3s's agent connects through a proxy on loopback, so its users need not put the URL's host into the server's
 * certificate. That always has the name "kubernetes". The host goes first, because a load balancer may route by it. */
static void k3s_choose_server_name(struct join *j)
{
    const char *body = NULL;

    if (j->target.server_name)
        return;
    if (k3s_get(j, j->target.server, "ping", &body, &(struct err)ERR_INIT) == -ECOMM)
        j->target.server_name = "kubernetes";
}

/* A short token has no hash, so the server's certificate decides. A server that cannot be reached proves nothing. */
static bool k3s_is_other_cluster(struct join *j, const char *authority)
{
    AUTO(free) char *pinned = NULL;
    struct err cause = ERR_INIT;

    if (j->k3s.token.ca_hash)
        return k3s_pinned_authorities(authority, j->k3s.token.ca_hash, &pinned, &cause) == -EKEYREJECTED;
    j->target.authority = authority;
    if (k3s_get_once(j, j->address, "ping", &cause) != -ECOMM)
        return false;
    j->target.server_name = "kubernetes";
    return k3s_get_once(j, j->address, "ping", &cause) == -ECOMM;
}

static int k3s_try_program(struct join *j, bool is_rke2, struct err *err)
{
    const char *body = NULL;

    j->k3s.url = arena_printf(j->arena, "%s/v1-%s", j->address, is_rke2 ? "rke2" : "k3s");
    if (k3s_get(j, j->k3s.url, "config", &body, err) < 0)
        return err_wrap(err, "read the cluster's settings");
    if (k3s_config_parse(body, strlen(body), j->arena, &j->k3s.config, err) < 0)
        return err_wrap(err, "read the cluster's settings");
    return 0;
}

/* Some versions respond under either program's name, but grant permissions only to their own. The likelier name
 * therefore goes first. */
static int k3s_read_config(struct join *j, struct err *err)
{
    const char *program = k3s_program_of_authority(j->target.authority);
    const bool is_rke2 = program ? str_eq(program, "rke2") : str_has_suffix(j->address, ":9345");
    int r = k3s_try_program(j, is_rke2, err);
    const bool is_rejected = r == -EKEYREJECTED || r == -EACCES;

    if (is_rejected || r == -ENOENT)
        r = k3s_try_program(j, !is_rke2, err);
    if (r == 0 || !(is_rejected || r == -EKEYREJECTED || r == -EACCES))
        return r;
    program = is_rke2 ? "rke2" : "k3s";
    if (j->k3s.token.can_expire)
        return err_set(err, -EKEYREJECTED,
                       "the server rejects the token: it has expired, has been deleted, or is wrong "
                       "(%s token create prints a new one)",
                       program);
    return err_set(err, -EKEYREJECTED,
                   "the server rejects the token: its password is wrong, incomplete or outdated "
                   "(the server has the current one in /var/lib/rancher/%s/server/agent-token)",
                   program);
}

/* k3s's agent needs its token only for its first start, so the token may have expired or been rotated since. */
static int k3s_authenticate(struct join *j, struct err *err)
{
    struct err cause = ERR_INIT;
    const int r = k3s_read_config(j, err);

    if (r != -EKEYREJECTED || replace_load_k3s_identity(j, &j->k3s.former_identity, &cause) < 0)
        return r;
    j->k3s.token.authorization = NULL;
    if (k3s_read_config(j, &cause) < 0)
        return r;
    err_clear(err);
    (void)puts("note: the server rejects the token, so the former agent's certificate takes its place");
    return 0;
}

/* If both share a port, the given one stays, because a load balancer may have mapped it. */
static bool k3s_has_own_api_port(const struct join *j)
{
    return j->k3s.config.supervisor_port && j->k3s.config.supervisor_port != j->k3s.config.api_port;
}

/* A server that runs only etcd says so on k3s, and does not listen on the API's port on RKE2. */
static bool k3s_lacks_api_server(struct join *j, struct err *cause)
{
    if (k3s_get_once(j, j->target.server, "version", cause) != -EAGAIN)
        return false;
    if (str_has_prefix(cause->msg, "HTTP "))
        return strstr(cause->msg, "apiserver disabled");
    return k3s_has_own_api_port(j);
}

static void k3s_move_to_server(struct join *j, const char *server)
{
    const int supervisor_port = j->k3s.config.supervisor_port;
    const char *supervisor = k3s_has_own_api_port(j) ? join_server_with_port(server, supervisor_port, j->arena)
                                                     : server;

    (void)printf("%s has no API server, so the node uses %s\n", j->address, server);
    buf_printf(&j->settings.own, "# The join was given %s\n", j->k3s.url); /* --skip-if-joined looks for it. */
    j->k3s.url = arena_printf(j->arena, "%s/v1-%s", supervisor, k3s_program(j->k3s.url));
    j->target.server = server;
}

static int k3s_find_api_server(struct join *j, struct err *err)
{
    struct err cause = ERR_INIT;

    while (k3s_lacks_api_server(j, &cause)) {
        const char *body = NULL;

        if (k3s_get(j, j->k3s.url, "apiservers", &body, err) < 0)
            return err_wrap(err, "list the API servers");
        AUTO(strv_free) char **addresses = k3s_api_servers_parse(body);
        for (char **address = addresses; *address; address++) {
            const char *server = join_server_url(*address, j->arena);

            if (server && k3s_get_once(j, server, "version", &(struct err)ERR_INIT) != -EAGAIN) {
                k3s_move_to_server(j, server);
                return 0;
            }
        }
        if (!join_wait_for_server(j, &cause))
            return err_set(err, -EAGAIN, "%s, and none of the cluster's other API servers responds", cause.msg);
    }
    return 0;
}

/* The API server does not accept the token. kube-proxy's certificate can check the node's name instead, and leaves no
 * trace in the cluster. */
static int k3s_discover(struct join *j, struct err *err)
{
    AUTO(certificate_done) struct certificate c = { 0 };
    const struct k3s_config *config = &j->k3s.config;

    if (k3s_read_authority(j, err) < 0)
        return err->code;
    k3s_choose_server_name(j);
    if (k3s_authenticate(j, err) < 0)
        return err->code;
    if (k3s_issue(j, PKI_K3S_PROXY, NULL, &c, err) < 0)
        return err->code;
    if (!j->k3s.token.ca_hash)
        (void)fputs("warning: a short token cannot verify the server; the full one starts with K10 and a hash\n",
                    stderr);
    if (k3s_has_own_api_port(j))
        j->target.server = join_server_with_port(j->address, config->api_port, j->arena);
    if (k3s_find_api_server(j, err) < 0)
        return err->code;
    if (j->target.server != j->address)
        k3s_choose_server_name(j);
    AUTO(free) char *cert = str_base64_encode(c.cert, strlen(c.cert)), *key = str_base64_encode(c.key, strlen(c.key));
    j->target.user =
        arena_printf(j->arena, "{\"client-certificate-data\":\"%s\",\"client-key-data\":\"%s\"}", cert, key);
    return 0;
}

static bool has_wasmtime_program(const struct join *j)
{
    for (char **flag = j->line.settings; *flag; flag++)
        if (str_has_prefix(*flag, "--runtime-handlers=") && strstr(*flag, "wasmtime="))
            return true;
    return false;
}

static void k3s_avoid_upgrade_plans(struct join *j);

static int k3s_read_settings(struct join *j, struct err *err)
{
    const struct k3s_config *config = &j->k3s.config;
    const char *backend = str_or(config->flannel_backend, "none");
    struct network_evidence *e = &j->network;

    if (k3s_get(j, j->k3s.url, "client-ca.crt", &j->client_authority, err) < 0)
        return err_wrap(err, "read the client CA");
    if (certificate_check_authorities(j->client_authority, err) < 0)
        return err_wrap(err, "read the client CA");
    e->has_permissions = true;
    e->embeds_proxy = !config->disables_kube_proxy;
    e->embeds_flannel = str_eq(backend, "vxlan") || str_eq(backend, "host-gw") ||
                        str_eq(backend, K3S_BACKEND_WIREGUARD);
    if (!e->embeds_flannel && !str_eq(backend, "none") && !e->requested.mode && !e->earlier.mode)
        return err_set(err, -ENOTSUP,
                       "the flannel backend %s is not supported, only vxlan, host-gw and " K3S_BACKEND_WIREGUARD
                       ": with "
                       "--network-mode bridge the node joins, but its pods cannot reach other nodes' pods",
                       backend);
    if (str_eq(backend, K3S_BACKEND_WIREGUARD))
        (void)puts("note: the cluster encrypts the traffic of pods with WireGuard, and so does the built-in network");
    if (e->embeds_flannel && config->disables_policies && !j->renewal.config) {
        (void)puts("note: the cluster disables NetworkPolicies, and so does this node (network.enforcePolicies)");
        buf_puts(&j->settings.builtin, ", enforcePolicies: false");
    }
    if (!j->replaces && !j->renewal.config)
        k3s_avoid_upgrade_plans(j);
    if (e->embeds_flannel && config->flannel_uses_external_ip)
        (void)fprintf(stderr,
                      "warning: flannel uses the nodes' external addresses; if this one's differs from %s, run\n"
                      "    → kubectl annotate node %s flannel.alpha.coreos.com/public-ip-overwrite=ADDRESS\n",
                      j->facts.ips[0], j->facts.name);
    k3s_config_translate(config, j->k3s.url, &j->settings);
    if (!has_wasmtime_program(j)) /* k3s creates a RuntimeClass with that handler. */
        buf_puts(&j->settings.own, "wasm: {handlers: [wasm, spin, wasmtime]}\n");
    return 0;
}

/* With the egress label, the server would send the traffic for the node's pods into its tunnel. */
void join_clear_marks_of_k3s(struct join *j, const struct join_target *node)
{
    const char *program = k3s_program(j->k3s.url);
    const char *patch = arena_printf(j->arena,
                                     "{\"metadata\":{\"annotations\":{\"%s.io/internal-ip\":null},"
                                     "\"labels\":{\"%s.io/internal-ip\":null,\"egress.%s.io/cluster\":null}}}",
                                     program, program, program);
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .kind = K8S_KIND_NODE,
                                         .name = j->facts.name,
                                         .body = patch,
                                         .body_len = strlen(patch),
                                         .patch_type = K8S_MERGE_PATCH };
    enum k8s_outcome outcome;
    struct err err = ERR_INIT;
    AUTO(k8s_object_unref) struct k8s_object *patched = join_read(j, node, &request, &outcome, &err);

    if (!patched && outcome != K8S_NOT_FOUND)
        (void)fprintf(stderr, "warning: cannot remove the former agent's labels from the Node: %s\n", err.msg);
}

/* ---- system-upgrade-controller ---- */

#define LABELLED_METADATA_FIELDS(F)                                \
    F(value, const char *, name, "name", 0)                        \
    F(value, const char *, namespace, "namespace", 0)              \
    F(value, const char *, resource_version, "resourceVersion", 0) \
    F(value, struct json_map, labels, "labels", 0)
JSON_STRUCT(labelled_metadata, LABELLED_METADATA_FIELDS);
JSON_TYPE(labelled_metadata, LABELLED_METADATA_FIELDS);

#define LABELLED_NODE_FIELDS(F) F(embed, labelled_metadata, metadata, "metadata", 0)
JSON_STRUCT(labelled_node, LABELLED_NODE_FIELDS);
JSON_TYPE(labelled_node, LABELLED_NODE_FIELDS);

static void k3s_take_plans(void *plans, const struct k8s_object *object)
{
    const struct labelled_node *node = k8s_object_get(object);

    join_collect_upgrade_plans(&node->metadata.labels, plans);
}

/* If the Nodes cannot be listed, the advice for unknown plans applies. The caller frees the labels' keys. */
static char **k3s_list_upgrade_plans(struct join *j)
{
    const struct k8s_watch_opts nodes = { .kind = K8S_KIND_NODE, .type = &labelled_node_type };
    char **plans = strv_new();

    (void)join_list(j, &j->target, &nodes, k3s_take_plans, &plans, &(struct err)ERR_INIT);
    strv_sort(plans);
    return plans;
}

/* The controller skips a node on which a plan's label is "disabled". A plan has no label before its first upgrade, so
 * the name from k3s's manual is always added. */
static void k3s_avoid_upgrade_plans(struct join *j)
{
    static const char usual[] = JOIN_PLAN_LABEL "agent-plan";
    AUTO(strv_free) char **plans = k3s_list_upgrade_plans(j);

    if (!strv_has(plans, usual))
        strv_push(&plans, usual);
    for (char **plan = plans; *plan; plan++)
        strv_pushf(&j->line.settings, "--node-labels=%s=disabled", *plan);
}

void join_describe_k3s_upgrades(struct join *j, struct buf *out)
{
    AUTO(strv_free) char **plans = j->replaces ? k3s_list_upgrade_plans(j) : strv_new();

    join_describe_upgrade_plans(j->facts.name, plans, out);
}

/* ---- certificates ---- */

/* A machine that ran k3s's agent keeps that password, and with it its name. */
static int k3s_store_password(struct join *j, const char **ret, struct err *err)
{
    const char *path = arena_printf(j->arena, "%s/" K3S_PASSWORD_FILE, j->cert_dir);
    AUTO(free) char *existing = NULL;
    unsigned char bytes[PASSWORD_BYTES];
    char generated[2 * PASSWORD_BYTES + 1];
    int r = k3s_password_read(path, &existing, err);

    if (r == PATH_ABSENT)
        r = k3s_password_read(AGENT_PASSWORD_PATH, &existing, err);
    if (r < 0)
        return r;
    if (getrandom(bytes, sizeof(bytes), 0) < 0)
        return err_errno(err, errno, "create the node's password");
    str_hex(bytes, sizeof(bytes), generated);
    *ret = arena_strdup(j->arena, str_or(existing, generated));
    return join_write_file(path, *ret, err);
}

static int k3s_enroll(struct join *j, const char *kubeconfig, struct err *err)
{
    AUTO(free) char *identity = pki_store_path(j->cert_dir, PKI_CLIENT);
    AUTO(k8s_access_free) struct k8s_access *access = join_access(j, &j->target, err);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const char *password = NULL, *name = j->facts.name;

    if (!access)
        return err->code;
    if (k3s_store_password(j, &password, err) < 0)
        return err->code;
    for (enum pki_use use = 0; use < PKI_USE_NR; use++) {
        AUTO(free) char *path = pki_store_path(j->cert_dir, use);
        AUTO(certificate_done) struct certificate c = { 0 };
        const int r = k3s_issue(j, use, password, &c, err);

        if (r == -EACCES && use == PKI_CLIENT)
            return err_set(err, -ENOTUNIQ,
                           "the name %s has another password, from another machine or from before a reset: "
                           "use --node-name, or run "
                           "kubectl delete -n kube-system node/%s secret/%s.node-password.%s",
                           name, name, name, k3s_program(j->k3s.url));
        if (r < 0)
            return err->code;
        if (pki_store_keep(path, &c, err) < 0)
            return err->code;
    }
    k8s_kubeconfig_write(access, identity, &text);
    return join_write_file(kubeconfig, buf_str(&text), err);
}

const struct join_kind join_k3s = {
    .token_command = "k3s token create",
    .parse = k3s_parse,
    .is_other_cluster = k3s_is_other_cluster,
    .discover = k3s_discover,
    .read_settings = k3s_read_settings,
    .enroll = k3s_enroll,
};
