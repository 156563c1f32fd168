/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubeadm.c - joins with the arguments of "kubeadm join".
 *
 * The CA comes from a discovery file, or from the public ConfigMap cluster-info. That is trusted if the token has
 * signed it and the CA has one of the given hashes.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>

#include "base/file.h"
#include "base/str.h"
#include "join/join.h"
#include "pki/pki.h"

#define TOKEN_COMMAND "kubeadm token create --print-join-command"

enum { REDIRECTS_MAX = 10, SIGNATURE_RETRIES = 5, SIGNATURE_RETRY_MS = 1000 };

/* ---- arguments ---- */

static int kubeadm_read_file(struct join *j, const char *path, struct buf *out, struct err *err)
{
    const char *body = NULL;

    if (!str_has_prefix(path, "https://")) {
        j->target_dir = dirname(arena_strdup(j->arena, path));
        return file_read(AT_FDCWD, path, out, err);
    }
    if (join_http_get(j, &(struct http_request){ .url = path, .redirects_max = REDIRECTS_MAX }, &body, err) < 0)
        return err->code;
    buf_puts(out, body);
    return 0;
}

static int kubeadm_parse_file(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_KUBECONFIG_BYTES), ca = BUF_INIT(LIMIT_CERTIFICATE_BYTES);
    struct join_target *t = &j->target;

    if (j->hashes || j->any_authority || j->discovery_token)
        return err_set(err, -EINVAL, "it cannot be combined with the options --discovery-token*");
    if (kubeadm_read_file(j, j->discovery_file, &text, err) < 0)
        return err->code;
    if (join_target_parse(j->discovery_file, buf_str(&text), text.len, j->arena, t, err) < 0)
        return err->code;
    if (!t->authority && t->authority_file) {
        const char *path = t->authority_file[0] == '/'
                               ? t->authority_file
                               : arena_printf(j->arena, "%s/%s", str_or(j->target_dir, "."), t->authority_file);
        if (file_read(AT_FDCWD, path, &ca, err) < 0)
            return err->code;
        t->authority = arena_strdup(j->arena, buf_str(&ca));
    }
    t->server = str_or(j->address, t->server);
    if (str_empty(t->authority) || !str_has_prefix(t->server, "https://"))
        return err_set(err, -EINVAL, "%s must name an HTTPS server and its certificate authority", j->discovery_file);
    if (!t->user && !j->bootstrap_token)
        return err_set(err, -EINVAL, "%s has no credentials: add --tls-bootstrap-token or --token-file",
                       j->discovery_file);
    return 0;
}

/* The option can be repeated, and each value can be a list. */
static int kubeadm_parse_hashes(struct join *j, struct err *err)
{
    AUTO(strv_free) char **lists = TAKE_PTR(j->hashes);

    j->hashes = strv_new();
    for (char **list = lists; list && *list; list++) {
        AUTO(strv_free) char **hashes = strv_split(*list, ',');
        for (char **hash = hashes; *hash; hash++) {
            if (str_empty(*hash))
                continue;
            if (discovery_check_hash(*hash, err) < 0)
                return err->code;
            strv_push(&j->hashes, *hash);
        }
    }
    if (!*j->hashes && !j->any_authority)
        return err_set(err, -EINVAL, "expected sha256:HEX (" TOKEN_COMMAND " prints it)");
    return 0;
}

static int kubeadm_check_tokens(const struct join *j, struct err *err)
{
    const bool may_be_other_kind = !j->hashes && !j->any_authority && !j->discovery_file;

    if (j->token && may_be_other_kind && !strchr(j->token, '.'))
        return err_set(err, -EINVAL,
                       "%s: the token is incomplete or of an unknown kind: those of k0s start with H4sI, "
                       "and those of k3s and RKE2 start with K10 or need the address https://HOST:PORT",
                       j->token_source);
    if (j->token && kubeadm_token_check(j->token, err) < 0)
        return err_wrap(err, "%s", j->token_source);
    if (j->discovery_token && kubeadm_token_check(j->discovery_token, err) < 0)
        return err_wrap(err, "--discovery-token");
    if (j->bootstrap_token && kubeadm_token_check(j->bootstrap_token, err) < 0)
        return err_wrap(err, "--tls-bootstrap-token");
    return 0;
}

static int kubeadm_parse(struct join *j, struct err *err)
{
    if (kubeadm_check_tokens(j, err) < 0)
        return err->code;
    j->bootstrap_token = str_or(j->bootstrap_token, str_or(j->token, j->discovery_token));
    if (j->discovery_file)
        return kubeadm_parse_file(j, err) < 0 ? err_wrap(err, "--discovery-file") : 0;
    j->discovery_token = str_or(j->discovery_token, j->token);
    j->target.server = j->address;
    if (!j->address)
        return err_set(err, -EINVAL, "expected the API server's address, such as 10.0.0.1:6443");
    if (!j->discovery_token)
        return err_set(err, -EINVAL, "--token: expected a token such as abcdef.0123456789abcdef");
    return kubeadm_parse_hashes(j, err) < 0 ? err_wrap(err, "--discovery-token-ca-cert-hash") : 0;
}

/* ---- the cluster ---- */

bool join_names_other_authority(struct join *j, const char *authority)
{
    if (j->target.authority)
        return !join_authorities_overlap(j->target.authority, authority);
    if (strv_len(j->hashes) == 0)
        return false;
    return discovery_check_authority(authority, (const char *const *)j->hashes, &(struct err)ERR_INIT) < 0;
}

static int kubeadm_read_cluster_info(struct join *j, struct err *err)
{
    const char *id = arena_strndup(j->arena, j->discovery_token, strcspn(j->discovery_token, "."));
    enum k8s_outcome outcome;
    struct join_target advertised;
    AUTO(k8s_object_unref)
    struct k8s_object *info = join_read(j, &j->target, JOIN_CONFIG_MAP("kube-public", "cluster-info"), &outcome, err);
    const char *kubeconfig = join_config_map_value(info, "kubeconfig");
    const char *signature = join_config_map_value(info, arena_printf(j->arena, "jws-kubeconfig-%s", id));

    if (outcome == K8S_UNAUTHORIZED || outcome == K8S_FORBIDDEN)
        return err_set(err, -EACCES,
                       "the cluster does not show cluster-info to anonymous clients: use --discovery-file, "
                       "or the token that k0s, k3s or RKE2 prints");
    if (!info)
        return err->code ? err->code : err_set(err, -EIO, "no response");
    if (!kubeconfig)
        return err_set(err, -EINVAL, "cluster-info contains no kubeconfig");
    if (!signature)
        return err_set(err, -ENOKEY,
                       "the cluster does not know the token %s: it has expired, or belongs to another cluster", id);
    if (discovery_check_signature(j->discovery_token, kubeconfig, strlen(kubeconfig), signature, err) < 0)
        return err->code;
    if (join_target_parse("cluster-info", kubeconfig, strlen(kubeconfig), j->arena, &advertised, err) < 0)
        return err->code;
    if (!advertised.authority)
        return err_set(err, -EINVAL, "cluster-info contains no certificate authority");
    j->advertised_server = advertised.server;
    j->target.authority = advertised.authority;
    return !*j->hashes ? 0 : discovery_check_authority(advertised.authority, (const char *const *)j->hashes, err);
}

static int kubeadm_discover(struct join *j, struct err *err)
{
    int r = j->discovery_file ? 0 : kubeadm_read_cluster_info(j, err);

    /* A controller adds the signature shortly after the token's creation. */
    for (int i = 0; r == -ENOKEY && i < SIGNATURE_RETRIES; i++) {
        join_pause(j, SIGNATURE_RETRY_MS);
        r = kubeadm_read_cluster_info(j, err);
    }
    if (r < 0)
        return r;
    if (j->bootstrap_token)
        j->target.user = join_token_user(j->bootstrap_token, j->arena);
    return 0;
}

static void say_left_out(void *user, const char *text)
{
    (void)user;
    (void)printf("left out of the cluster's kubelet settings, because oarsman does not support them: %s\n", text);
}

int join_take_kubelet_config(struct join *j, const char *name, const char *text, struct err *err)
{
    /* join writes these itself, or they hold only for the cluster's own machines, as kind's cgroup /kubelet does. */
    static const char *const own[] = { "authentication",     "authorization",        "rotateCertificates",
                                       "staticPodPath",      "cgroupRoot",           "resolvConf",
                                       "kubeReservedCgroup", "systemReservedCgroup", NULL };

    return config_translate(name, text, strlen(text), own, &(struct config_warn){ .fn = say_left_out },
                            &j->settings.kubelet, err);
}

/* Other installers have no kubelet-config. A k0s cluster also accepts these arguments, and then needs its settings. */
static int kubeadm_read_settings(struct join *j, struct err *err)
{
    struct err cause = ERR_INIT;
    enum k8s_outcome outcome;
    AUTO(k8s_object_unref)
    struct k8s_object *o = join_read(j, &j->target, JOIN_CONFIG_MAP("kube-system", "kubelet-config"), &outcome, &cause);
    const char *text = join_config_map_value(o, "kubelet");

    j->network.is_kind = join_is_kind(j->advertised_server, text);
    if (text)
        return join_take_kubelet_config(j, "kubelet-config", text, err);
    if (!o && outcome != K8S_NOT_FOUND && outcome != K8S_FORBIDDEN)
        return err_set(err, -EIO, "read kubelet-config: %s", cause.msg);
    const int r = join_k0s.read_settings(j, err);
    if (r != -ENOENT)
        return r;
    err_clear(err);
    (void)printf(
        "the cluster has no configuration for its nodes (%s): set clusterDNS yourself, and serverTLSBootstrap if "
        "the API server verifies the certificates of nodes\n",
        str_or(cause.msg, "kubelet-config is empty"));
    return 0;
}

int join_enroll_by_request(struct join *j, const char *kubeconfig, struct err *err)
{
    AUTO(free) char *pem = pki_store_path(j->cert_dir, PKI_CLIENT);
    struct k8s_access *access = join_access(j, &j->target, err);

    return access ? pki_bootstrap(access, kubeconfig, pem, j->facts.name, err) : err->code;
}

const struct join_kind join_kubeadm = {
    .token_command = TOKEN_COMMAND,
    .parse = kubeadm_parse,
    .is_other_cluster = join_names_other_authority,
    .discover = kubeadm_discover,
    .read_settings = kubeadm_read_settings,
    .enroll = join_enroll_by_request,
};
