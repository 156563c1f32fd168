/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_tls.c - certificates and keys for libcurl.
 *
 * libcurl's GnuTLS build takes certificates as files only (the *_BLOB options are for other TLS libraries), and
 * keys shall not lie on a disk: each is a memfd, named by /proc/self/fd/N.
 *
 * libcurl identifies connections and TLS sessions by these path strings. A number is reused after close,
 * so a path alone could match a connection that was opened with somebody else's key. Each path therefore also
 * carries a serial number that is never reused, written in binary as "./" and "/" which mean nothing to the kernel.
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <sys/mman.h>

#include "base/ca_bundle.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/tls_peer_key.h"
#include "http_private.h"

static char *unique_path(int fd)
{
    static uint64_t serial;
    struct buf path = BUF_TEXT;
    buf_puts(&path, "/proc/self/fd/");
    for (uint64_t bits = ++serial; bits; bits >>= 1)
        buf_puts(&path, bits & 1 ? "./" : "/");
    buf_printf(&path, "%d", fd);
    return buf_take(&path);
}

static int http_tls_keep(const char *what, const void *data, size_t len, int *ret_fd, char **ret_path, struct err *err)
{
    AUTO(close) int fd = memfd_create(what, MFD_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "memfd for %s", what);
    if (file_write_all(fd, data, len, err) < 0)
        return err_wrap(err, "memfd for %s", what);
    *ret_path = unique_path(fd);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static gnutls_datum_t datum(const void *data, size_t len)
{
    return (gnutls_datum_t){ .data = (unsigned char *)(uintptr_t)data, .size = (unsigned)len };
}

/* Checked here, so that the error names the part, not only at the first connection. */
static int http_tls_check(const struct http_tls_opts *o, struct err *err)
{
    gnutls_certificate_credentials_t cred = NULL;
    if (gnutls_certificate_allocate_credentials(&cred) < 0)
        return err_set(err, -ENOMEM, "TLS credentials");
    gnutls_datum_t ca = datum(o->ca, o->ca_len), cert = datum(o->cert, o->cert_len), key = datum(o->key, o->key_len);
    int ret = 0;
    if (o->ca) {
        int n = gnutls_certificate_set_x509_trust_mem(cred, &ca, GNUTLS_X509_FMT_PEM);
        if (n <= 0)
            ret = err_set(err, -EINVAL, "certificate authority: %s",
                          n == 0 ? "no PEM certificate found" : gnutls_strerror(n));
    }
    if (ret == 0 && o->cert) {
        int n = gnutls_certificate_set_x509_key_mem(cred, &cert, &key, GNUTLS_X509_FMT_PEM);
        if (n < 0)
            ret = err_set(err, -EINVAL, "client certificate and key: %s", gnutls_strerror(n));
    }
    gnutls_certificate_free_credentials(cred);
    return ret;
}

int http_tls_new(const struct http_tls_opts *o, struct http_tls **ret_tls, struct err *err)
{
    if (!o->cert != !o->key)
        return err_set(err, -EINVAL, "client certificate and key: both must be set, or neither");
    if (http_tls_check(o, err) < 0)
        return err->code;
    struct http_tls *tls = NEW(struct http_tls);
    *tls = (struct http_tls){ .refs = 1, .ca_fd = -1, .cert_fd = -1, .key_fd = -1, .insecure = o->insecure };
    tls->server_name = xstrdup(str_empty(o->server_name) ? NULL : o->server_name);
    int ret = 0;
    if (o->ca)
        ret = http_tls_keep("ca", o->ca, o->ca_len, &tls->ca_fd, &tls->ca_path, err);
    if (ret == 0 && o->cert)
        ret = http_tls_keep("cert", o->cert, o->cert_len, &tls->cert_fd, &tls->cert_path, err);
    if (ret == 0 && o->key)
        ret = http_tls_keep("key", o->key, o->key_len, &tls->key_fd, &tls->key_path, err);
    if (ret < 0) {
        http_tls_unref(tls);
        return ret;
    }
    *ret_tls = tls;
    return 0;
}

struct http_tls *http_tls_of_valid_cas(const struct buf *pem)
{
    struct http_tls *tls = NEW(struct http_tls);
    struct err ignored = ERR_INIT;

    *tls = (struct http_tls){ .refs = 1, .ca_fd = -1, .cert_fd = -1, .key_fd = -1 };
    if (http_tls_keep("ca", pem->data, pem->len, &tls->ca_fd, &tls->ca_path, &ignored) < 0)
        return http_tls_unref(tls);
    return tls;
}

struct http_tls *http_tls_ref(struct http_tls *tls)
{
    if (tls)
        tls->refs++;
    return tls;
}

struct http_tls *http_tls_unref(struct http_tls *tls)
{
    if (!tls || --tls->refs > 0)
        return NULL;
    cleanup_close(&tls->ca_fd);
    cleanup_close(&tls->cert_fd);
    cleanup_close(&tls->key_fd);
    free(tls->ca_path);
    free(tls->cert_path);
    free(tls->key_path);
    free(tls->server_name);
    free(tls);
    return NULL;
}

/* If its default file is missing, libcurl fails before the handshake, and the error does not name the server's CA. */
static const char *system_cas_find_file(CURL *easy)
{
    const char *found = ca_bundle_find();
    char *default_file = NULL;

    if (found)
        return found;
    (void)curl_easy_getinfo(easy, CURLINFO_CAINFO, &default_file);
    return default_file && access(default_file, R_OK) == 0 ? default_file : NULL;
}

/* Every request needs the path, so the disk is searched only once. The paths are static strings. */
static const char *system_cas_file(CURL *easy)
{
    static _Thread_local const char *path;
    static _Thread_local bool is_known;
    const char *configured = getenv("SSL_CERT_FILE");

    if (!str_empty(configured))
        return configured;
    if (!is_known)
        path = system_cas_find_file(easy);
    is_known = true;
    return path;
}

static bool tls_peer_may_sign(gnutls_session_t session)
{
    unsigned chain_len = 0, usage = 0;
    const gnutls_datum_t *chain = gnutls_certificate_get_peers(session, &chain_len);
    gnutls_x509_crt_t leaf = NULL;
    if (!chain || !chain_len || gnutls_x509_crt_init(&leaf) < 0)
        return true;
    const bool has_usage = gnutls_x509_crt_import(leaf, chain, GNUTLS_X509_FMT_DER) >= 0 &&
                           gnutls_x509_crt_get_key_usage(leaf, &usage, NULL) >= 0;
    gnutls_x509_crt_deinit(leaf);
    return !has_usage || usage & GNUTLS_KEY_DIGITAL_SIGNATURE;
}

/*
 * Go ignores the key usage of a server's certificate, and many private certificates lack digitalSignature. GnuTLS
 * ignores it only in its compatibility mode. That mode also turns off the extended master secret of TLS 1.2, so it must
 * not start before the ServerHello, and it breaks a later renegotiation. These two callbacks run between that message
 * and the server's signature: the first in TLS 1.2, the second in TLS 1.3. libcurl verifies the certificate afterwards.
 */
static int tls_ignore_key_usage(gnutls_session_t session)
{
    if (!tls_peer_may_sign(session))
        gnutls_session_enable_compatibility_mode(session);
    return 0;
}

static int tls_on_secret(gnutls_session_t session, const char *label, const gnutls_datum_t *secret)
{
    (void)secret;
    if (str_eq(label, "SERVER_HANDSHAKE_TRAFFIC_SECRET"))
        gnutls_session_enable_compatibility_mode(session);
    return 0;
}

/* With GnuTLS, the trace is the only callback of libcurl between the creation of a session and its handshake. */
static int tls_on_trace(CURL *easy, curl_infotype type, char *data, size_t len, void *user)
{
    const struct curl_tlssessioninfo *info = NULL;
    (void)data;
    (void)len;
    (void)user;
    if (type != CURLINFO_TEXT || curl_easy_getinfo(easy, CURLINFO_TLS_SSL_PTR, &info) != CURLE_OK ||
        info->backend != CURLSSLBACKEND_GNUTLS || !info->internals)
        return 0;
    gnutls_session_set_verify_function(info->internals, tls_ignore_key_usage);
    gnutls_session_set_keylog_function(info->internals, tls_on_secret);
    gnutls_handshake_set_hook_function(info->internals, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_PRE, tls_limit_peer_key);
    return 0;
}

int tls_apply(const struct http_tls *tls, CURL *easy)
{
    CURLcode r = curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    const char *system_bundle = system_cas_file(easy);
    r = r ? r : curl_easy_setopt(easy, CURLOPT_DEBUGFUNCTION, tls_on_trace);
    r = r ? r : curl_easy_setopt(easy, CURLOPT_VERBOSE, 1L);
    r = r ? r : curl_easy_setopt(easy, CURLOPT_CAINFO, system_bundle);
    r = r ? r : curl_easy_setopt(easy, CURLOPT_PROXY_CAINFO, system_bundle);
    if (tls && tls->ca_path) {
        r = r ? r : curl_easy_setopt(easy, CURLOPT_CAINFO, tls->ca_path);
        r = r ? r : curl_easy_setopt(easy, CURLOPT_CAPATH, NULL); /* the given ones alone */
    }
    if (tls && tls->cert_path) {
        r = r ? r : curl_easy_setopt(easy, CURLOPT_SSLCERT, tls->cert_path);
        r = r ? r : curl_easy_setopt(easy, CURLOPT_SSLKEY, tls->key_path);
    }
    if (tls && tls->insecure) { /* nor are the authorities of the system read, which takes longer than all else */
        r = r ? r : curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
        r = r ? r : curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
        r = r ? r : curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        r = r ? r : curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    } else {
        r = r ? r : curl_easy_setopt(easy, CURLOPT_CERTINFO, 1L); /* for transfer_error() */
    }
    return r == CURLE_OK ? 0 : -EIO;
}
