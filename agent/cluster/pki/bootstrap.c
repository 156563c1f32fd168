/* SPDX-License-Identifier: Apache-2.0 */
/* bootstrap.c - a node's first identity, and the verification of the cluster that signs it. */
#include "pki/pki.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <libgen.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/pem.h"
#include "base/str.h"
#include "base/transient.h"
#include "k8s/client.h"
#include "request.h"

enum { ID_LEN = 6, SECRET_LEN = 16, HASH_BYTES = 32 };

bool discovery_is_token(const char *token)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789";

    return strlen(token) == ID_LEN + 1 + SECRET_LEN && strspn(token, letters) == ID_LEN && token[ID_LEN] == '.' &&
           strspn(token + ID_LEN + 1, letters) == SECRET_LEN;
}

/* RFC 7515: base64 for URLs, without padding. */
static char *base64url(const void *data, size_t len)
{
    char *text = str_base64_encode(data, len);

    for (char *c = text; *c; c++)
        *c = *c == '+' ? '-' : *c == '/' ? '_' : *c == '=' ? '\0' : *c;
    return text;
}

int discovery_check_signature(const char *token, const char *text, size_t len, const char *jws, struct err *err)
{
    /* The header could name another algorithm; this one uses the token. */
    AUTO(free) char *json = xasprintf("{\"alg\":\"HS256\",\"kid\":\"%.*s\"}", ID_LEN, token);
    AUTO(free) char *header = base64url(json, strlen(json)), *payload = base64url(text, len);
    AUTO(free) char *message = xasprintf("%s.%s", header, payload);
    unsigned char mac[HASH_BYTES];

    if (gnutls_hmac_fast(GNUTLS_MAC_SHA256, token + ID_LEN + 1, SECRET_LEN, message, strlen(message), mac) < 0)
        return err_set(err, -EIO, "cannot verify the signature");
    AUTO(free) char *signature = base64url(mac, sizeof(mac));
    AUTO(free) char *expected = xasprintf("%s..%s", header, signature);
    if (strlen(jws) != strlen(expected) || gnutls_memcmp(jws, expected, strlen(expected)) != 0)
        return err_set(err, -EKEYREJECTED, "the signature does not match the bootstrap token");
    return 0;
}

int discovery_check_hash(const char *hash, struct err *err)
{
    size_t len = strcspn(hash, ":"), digits = hash[len] ? strlen(hash + len + 1) : 0;

    if (!hash[len])
        return err_set(err, -EINVAL, "\"%s\": expected the prefix \"sha256:\"", hash);
    if (len != strlen("sha256") || strncasecmp(hash, "sha256", len) != 0)
        return err_set(err, -EINVAL, "\"%s\": unknown hash format \"%.*s\": expected sha256", hash, (int)len, hash);
    if (digits != 2 * HASH_BYTES || strspn(hash + len + 1, "0123456789abcdefABCDEF") != digits)
        return err_set(err, -EINVAL, "\"%s\": expected %d hexadecimal digits after sha256:, got %zu characters", hash,
                       2 * HASH_BYTES, digits);
    return 0;
}

int discovery_check_authority(const char *pem, const char *const *hashes, struct err *err)
{
    const gnutls_datum_t text = pem_datum(pem);
    gnutls_x509_crt_t *list = NULL;
    unsigned len = 0;
    bool known = false;

    if (gnutls_x509_crt_list_import2(&list, &len, &text, GNUTLS_X509_FMT_PEM, 0) < 0)
        return err_set(err, -EINVAL, "no certificate in PEM format");
    for (unsigned i = 0; i < len; i++) {
        unsigned char id[HASH_BYTES];
        char hex[2 * sizeof(id) + 1];
        size_t id_len = sizeof(id);
        bool has_id = gnutls_x509_crt_get_key_id(list[i], GNUTLS_KEYID_USE_SHA256, id, &id_len) >= 0;
        if (has_id)
            str_hex(id, id_len, hex);
        for (const char *const *h = hashes; has_id && *h; h++)
            known |= !strncasecmp(*h, "sha256:", strlen("sha256:")) && !strcasecmp(*h + strlen("sha256:"), hex);
        gnutls_x509_crt_deinit(list[i]);
    }
    gnutls_free(list);
    return known ? 0 : err_set(err, -EKEYREJECTED, "the CA certificate matches none of the given hashes");
}

/* ---- the first identity ---- */

static const char mod[] = "pki";

/* A kubeconfig with a token or inline data is the administrator's matter. */
int pki_is_bootstrapped(const char *kubeconfig, const char *node_name, struct err *err)
{
    const struct pki_subject subject = { .use = PKI_CLIENT, .node_name = node_name };
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    AUTO(certificate_done) struct certificate c = { 0 };
    struct certificate_facts facts;
    struct err cause = ERR_INIT;

    if (k8s_kubeconfig_load(kubeconfig, NULL, &access, &cause) < 0)
        return err_if_transient(err, &cause);
    const char *pem_path = k8s_access_identity_file(access);
    if (!pem_path)
        return true;
    if (certificate_load(pem_path, pem_path, &c, &cause) < 0)
        return err_if_transient(err, &cause);
    return certificate_facts(&c, &subject, &facts, NULL) == 0 &&
           certificate_plan(&facts, clock_wall_ns() / NS_PER_S).usable;
}

struct pki_bootstrapper {
    struct k8s_client *client;
    struct pki *pki;
    char *kubeconfig;
    struct buf text; /* of the kubeconfig */
    void (*done)(void *user, const struct err *err);
    void *user;
};

static void bootstrap_on_usable(void *user, const struct certificate *c)
{
    struct pki_bootstrapper *b = user;
    struct err err = ERR_INIT;

    (void)c;
    b->pki = pki_free(b->pki);
    const int r = file_write_atomic(AT_FDCWD, b->kubeconfig, b->text.data, b->text.len, 0600, FILE_SYNC, &err);
    b->done(b->user, r < 0 ? &err : NULL);
}

struct pki_bootstrapper *pki_bootstrapper_free(struct pki_bootstrapper *b)
{
    if (!b)
        return NULL;
    pki_free(b->pki);
    k8s_client_free(b->client);
    buf_done(&b->text);
    free(b->kubeconfig);
    free(b);
    return NULL;
}

int pki_bootstrapper_new(struct loop *loop, const struct pki_bootstrap_opts *opts, struct pki_bootstrapper **ret,
                         struct err *err)
{
    AUTO(free) char *pem_dir = xstrdup(opts->pem_path), *config_dir = xstrdup(opts->kubeconfig);
    struct pki_bootstrapper *b = NEW(struct pki_bootstrapper);

    log_info(mod, "this node has no certificate yet and requests one", "node=%s server=%s", opts->node_name,
             opts->credentials->server);
    *b = (struct pki_bootstrapper){ .kubeconfig = xstrdup(opts->kubeconfig),
                                    .text = BUF_INIT(LIMIT_KUBECONFIG_BYTES),
                                    .done = opts->done,
                                    .user = opts->user };
    k8s_kubeconfig_write(opts->credentials, opts->pem_path, &b->text);
    b->client = k8s_client_new(loop, opts->credentials, NULL);
    const int r = buf_too_large(&b->text) ? err_set(err, -E2BIG, "%s would be too large", opts->kubeconfig) : 0;
    if (r < 0 || path_mkdirs(dirname(pem_dir), 0755, err) < 0 || path_mkdirs(dirname(config_dir), 0755, err) < 0) {
        pki_bootstrapper_free(b);
        return err->code;
    }
    b->pki = pki_new(&(struct pki_opts){ .client = b->client,
                                         .subject = { .use = PKI_CLIENT, .node_name = opts->node_name },
                                         .path = opts->pem_path,
                                         .ignore_stored = opts->ignore_stored,
                                         .usable = bootstrap_on_usable,
                                         .user = b });
    *ret = b;
    return 0;
}

struct blocking_bootstrap {
    struct loop *loop;
    struct err *err;
    int result;
};

static void bootstrap_on_done(void *user, const struct err *err)
{
    struct blocking_bootstrap *blocking = user;

    if (err) {
        err_copy(blocking->err, err);
        blocking->result = err->code;
    }
    loop_stop(blocking->loop);
}

int pki_bootstrap(struct k8s_access *credentials, const char *kubeconfig, const char *pem_path, const char *node_name,
                  struct err *err)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct pki_bootstrapper *b = NULL;

    if (loop_new(&loop, err) < 0) {
        k8s_access_free(credentials);
        return err->code;
    }
    struct blocking_bootstrap blocking = { .loop = loop, .err = err };
    const struct pki_bootstrap_opts opts = { .credentials = credentials,
                                             .kubeconfig = kubeconfig,
                                             .pem_path = pem_path,
                                             .node_name = node_name,
                                             .ignore_stored = true,
                                             .done = bootstrap_on_done,
                                             .user = &blocking };
    if (pki_bootstrapper_new(loop, &opts, &b, err) < 0)
        return err->code;
    loop_run(loop);
    pki_bootstrapper_free(b);
    return blocking.result;
}
