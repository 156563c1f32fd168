/* SPDX-License-Identifier: Apache-2.0 */
#include "pki/k3s.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <strings.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/pem.h"
#include "base/presence.h"
#include "base/str.h"
#include "k8s/status.h"
#include "request.h"

enum { REQUEST_MS = 30000, SHA256_BYTES = 32, LIMIT_AUTHORITIES = 32, LIMIT_MESSAGE_BYTES = 200 };

const char *k3s_program(const char *url)
{
    if (!url || !str_has_prefix(url, "https://"))
        return NULL;
    if (str_has_suffix(url, "/v1-k3s"))
        return "k3s";
    if (str_has_suffix(url, "/v1-rke2"))
        return "rke2";
    return NULL;
}

int k3s_password_read(const char *path, char **ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);
    const int r = file_read_optional(AT_FDCWD, path, &text, err);
    const char *start = buf_str(&text) + strspn(buf_str(&text), " \t\r\n");

    if (r != 0 || !*start)
        return r < 0 ? r : PATH_ABSENT;
    *ret = xstrndup(start, strcspn(start, "\r\n"));
    return 0;
}

/* ---- certificates ---- */

static char *k3s_certificate_url(const char *url, enum pki_use use)
{
    static const char *const names[] = {
        [PKI_CLIENT] = "client-kubelet", [PKI_SERVING] = "serving-kubelet", [PKI_K3S_PROXY] = "client-kube-proxy"
    };

    return use == PKI_K3S_CONTROLLER ? xasprintf("%s/client-%s-controller.crt", url, k3s_program(url))
                                     : xasprintf("%s/%s.crt", url, names[use]);
}

int k3s_request_certificate(struct http_call *call, struct http_pool *pool, const struct k3s_server *server,
                            const struct pki_subject *subject, const char *key, struct err *err)
{
    const char *program = k3s_program(server->url);
    AUTO(free) char *url = k3s_certificate_url(server->url, subject->use);
    AUTO(free) char *name_header = xasprintf("%s-Node-Name", program), *ip_header = xasprintf("%s-Node-IP", program);
    AUTO(free) char *password_header = xasprintf("%s-Node-Password", program);
    AUTO(free) char *pem = NULL, *request_name = NULL;
    AUTO(buf_done) struct buf ips = BUF_TEXT;
    gnutls_datum_t der;

    for (const char *const *a = subject->addresses; a && *a; a++)
        if (ip_address_parse(*a).len)
            buf_printf(&ips, "%s%s", ips.len ? "," : "", *a);
    if (pki_request_new(key, subject, &pem, &request_name, err) < 0)
        return err->code;
    const gnutls_datum_t text = pem_datum(pem);
    if (gnutls_pem_base64_decode2(NULL, &text, &der) < 0)
        return err_set(err, -ENOMEM, "cannot encode the certificate request");
    const struct http_header headers[] = { { name_header, subject->node_name },
                                           { password_header, server->node_password },
                                           { ip_header, ips.data } };
    const struct http_request request = { .method = "POST",
                                          .url = url,
                                          .headers = headers,
                                          .headers_len = ARRAY_LEN(headers),
                                          .authorization = server->authorization,
                                          .body = der.data,
                                          .body_len = der.size,
                                          .tls = server->tls,
                                          .total_timeout_ms = REQUEST_MS };
    const int r = http_call_start(call, pool, &request, err);
    gnutls_free(der.data);
    return r;
}

static int k3s_status_code(int status)
{
    switch (status) {
    case 401:
        return -EKEYREJECTED;
    case 403:
        return -EACCES;
    case 404:
        return -ENOENT;
    case 429:
    case 503:
        return -EAGAIN;
    default:
        return -EPROTO;
    }
}

int k3s_check_status(int status, const char *body, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_CONFIG_BYTES);
    struct k8s_status decoded = { .message = NULL };
    int len = 0;

    if (status == 200)
        return 0;
    (void)json_decode(&k8s_status_type, body, strlen(body), NULL, arena, &decoded, NULL);
    const char *message = str_or(decoded.message, body);
    while (len < LIMIT_MESSAGE_BYTES && isprint((unsigned char)message[len]))
        len++;
    return err_set(err, k3s_status_code(status), "HTTP %d%s%.*s", status, len ? ": " : "", len, message);
}

int k3s_parse_certificate(const char *body, const char *key, struct certificate *ret, struct err *err)
{
    const char *sent_key = strstr(body, "-----BEGIN ");

    while (sent_key && str_has_prefix(sent_key, "-----BEGIN CERTIFICATE-"))
        sent_key = strstr(sent_key + 1, "-----BEGIN ");
    struct certificate c = { .cert = xstrndup(body, sent_key ? (size_t)(sent_key - body) : strlen(body)),
                             .key = xstrdup(str_or(sent_key, key)) };
    if (!certificate_is_pair(&c)) {
        certificate_done(&c);
        return err_set(err, -EPROTO, "the response is not a certificate for the requested key");
    }
    *ret = c;
    return 0;
}

/* ---- the server's CA ---- */

struct ca_bundle {
    gnutls_x509_crt_t items[LIMIT_AUTHORITIES];
    bool is_trusted[LIMIT_AUTHORITIES];
    unsigned len;
};

static void ca_bundle_done(struct ca_bundle *b)
{
    for (unsigned i = 0; i < b->len; i++)
        gnutls_x509_crt_deinit(b->items[i]);
}
DEFINE_CLEANUP_DONE(struct ca_bundle, ca_bundle_done)

static struct ca_bundle ca_bundle_parse(const char *pem)
{
    const gnutls_datum_t text = pem_datum(pem);
    struct ca_bundle b = { .len = 0 };
    unsigned max = LIMIT_AUTHORITIES;
    const int len = gnutls_x509_crt_list_import(b.items, &max, &text, GNUTLS_X509_FMT_PEM, 0);

    b.len = len > 0 ? (unsigned)len : 0;
    return b;
}

static bool datum_has_hash(gnutls_datum_t datum, const char *hash)
{
    unsigned char digest[SHA256_BYTES];
    char hex[2 * SHA256_BYTES + 1];

    if (gnutls_hash_fast(GNUTLS_DIG_SHA256, datum.data, datum.size, digest) < 0)
        return false;
    str_hex(digest, sizeof(digest), hex);
    return !strcasecmp(hex, hash);
}

/* Trusts one certificate and all that descend from it. The TLS handshake checks the dates. */
static void ca_bundle_trust(struct ca_bundle *b, unsigned issuer)
{
    const unsigned flags = GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;

    b->is_trusted[issuer] = true;
    for (unsigned i = 0, status = 0; i < b->len; i++)
        if (!b->is_trusted[i] && gnutls_x509_crt_verify(b->items[i], &b->items[issuer], 1, flags, &status) == 0 &&
            status == 0)
            ca_bundle_trust(b, i);
}

/* The hash covers either the whole text, or only the root of the first certificate. The bundle arrives over an
 * unverified connection, so in the second case anyone could have appended a CA. */
int k3s_pinned_authorities(const char *bundle, const char *hash, char **ret, struct err *err)
{
    AUTO(ca_bundle_done) struct ca_bundle b = ca_bundle_parse(bundle);
    AUTO(buf_done) struct buf trusted = BUF_TEXT;
    gnutls_datum_t encoded;

    if (datum_has_hash(pem_datum(bundle), hash)) {
        *ret = xstrdup(bundle);
        return 0;
    }
    for (unsigned i = 0; i < b.len; i++) {
        if (gnutls_x509_crt_export2(b.items[i], GNUTLS_X509_FMT_DER, &encoded) != 0)
            break;
        if (datum_has_hash(encoded, hash))
            ca_bundle_trust(&b, i);
        gnutls_free(encoded.data);
    }
    if (!b.is_trusted[0])
        return err_set(err, -EKEYREJECTED,
                       "the server's CA does not match the hash in the token, so the token is for another cluster");
    for (unsigned i = 0; i < b.len; i++) {
        if (!b.is_trusted[i])
            continue;
        if (gnutls_x509_crt_export2(b.items[i], GNUTLS_X509_FMT_PEM, &encoded) < 0)
            return err_set(err, -ENOMEM, "cannot encode the server's CA");
        buf_add(&trusted, encoded.data, encoded.size);
        gnutls_free(encoded.data);
    }
    *ret = buf_take(&trusted);
    return 0;
}

const char *k3s_program_of_authority(const char *bundle)
{
    AUTO(ca_bundle_done) struct ca_bundle b = ca_bundle_parse(bundle);
    char name[256] = "";
    size_t len = sizeof(name) - 1;

    if (!b.len || gnutls_x509_crt_get_dn_by_oid(b.items[0], GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &len) < 0)
        return NULL;
    if (str_has_prefix(name, "k3s-"))
        return "k3s";
    if (str_has_prefix(name, "rke2-"))
        return "rke2";
    return NULL;
}

char *k3s_kubeconfig_name_authority(const char *kubeconfig, const char *path)
{
    const char *line = strstr(kubeconfig, "\n    certificate-authority-data: ");
    struct buf out = BUF_TEXT;

    if (!line)
        return NULL;
    buf_add(&out, kubeconfig, (size_t)(line - kubeconfig));
    buf_puts(&out, "\n    certificate-authority: ");
    json_write_string(&(struct json_writer)JSON_WRITER(&out), path);
    buf_puts(&out, line + 1 + strcspn(line + 1, "\n"));
    return buf_take(&out);
}
