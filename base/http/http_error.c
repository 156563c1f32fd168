/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_error.c - the errors of transfers: one table from libcurl's codes to errno. libcurl does not report why a
 * certificate is wrong, but it keeps the chain, so we check that again.
 */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <string.h>

#include "base/certificate.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "http_private.h"

static const struct {
    CURLcode result;
    int code;
} codes[] = {
    { CURLE_URL_MALFORMAT, -EINVAL },
    { CURLE_UNSUPPORTED_PROTOCOL, -EINVAL },
    { CURLE_COULDNT_RESOLVE_HOST, -EHOSTUNREACH },
    { CURLE_COULDNT_RESOLVE_PROXY, -EHOSTUNREACH },
    { CURLE_COULDNT_CONNECT, -ECONNREFUSED },
    { CURLE_PROXY, -ECONNREFUSED }, /* A SOCKS proxy has not connected. */
    { CURLE_OPERATION_TIMEDOUT, -ETIMEDOUT },
    { CURLE_TOO_MANY_REDIRECTS, -ELOOP },
    { CURLE_FILESIZE_EXCEEDED, -E2BIG },
    { CURLE_PEER_FAILED_VERIFICATION, -EKEYREJECTED },
    { CURLE_SSL_CONNECT_ERROR, -EPROTO },
    { CURLE_SSL_CERTPROBLEM, -EKEYREJECTED },
    { CURLE_SSL_CACERT_BADFILE, -EKEYREJECTED },
    { CURLE_SSL_ISSUER_ERROR, -EKEYREJECTED },
    { CURLE_GOT_NOTHING, -ECONNRESET },
    { CURLE_PARTIAL_FILE, -ECONNRESET },
    { CURLE_RECV_ERROR, -ECONNRESET },
    { CURLE_SEND_ERROR, -ECONNRESET },
    { CURLE_HTTP2, -ECONNRESET },
    { CURLE_HTTP2_STREAM, -ECONNRESET },
    { CURLE_OUT_OF_MEMORY, -ENOMEM },
};

/* libcurl has one code for all failed handshakes, but its message has that of GnuTLS. */
static bool is_cut_handshake(const struct transfer *t, CURLcode result)
{
    static const int causes[] = { GNUTLS_E_PREMATURE_TERMINATION, GNUTLS_E_PULL_ERROR, GNUTLS_E_PUSH_ERROR };

    for (size_t i = 0; result == CURLE_SSL_CONNECT_ERROR && i < ARRAY_LEN(causes); i++) {
        if (strstr(t->message, gnutls_strerror(causes[i])))
            return true;
    }
    return false;
}

static int code_of(const struct transfer *t, CURLcode result)
{
    long system = 0;
    if (is_cut_handshake(t, result))
        return -ECONNRESET;
    if (result == CURLE_COULDNT_CONNECT || result == CURLE_RECV_ERROR || result == CURLE_SEND_ERROR)
        (void)curl_easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &system);
    switch (system) {
    case ETIMEDOUT:
        return -ETIMEDOUT;
    case ENOENT:
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
        return -(int)system;
    case EHOSTUNREACH:
    case ENETUNREACH:
        return -EHOSTUNREACH;
    default:
        break;
    }
    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        if (codes[i].result == result)
            return codes[i].code;
    }
    return -EIO;
}

/* Whom the certificate has to name. */
static char *wanted_host(const struct transfer *t)
{
    char *url = NULL, *host = NULL, *ret = NULL;

    if (t->tls && t->tls->server_name)
        return xstrdup(t->tls->server_name);
    CURLU *parsed = curl_url();
    if (curl_easy_getinfo(t->easy, CURLINFO_EFFECTIVE_URL, &url) == CURLE_OK &&
        curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_get(parsed, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
        size_t bracket = host[0] == '[';
        ret = xstrndup(host + bracket, strlen(host) - 2 * bracket);
    }
    curl_free(host);
    curl_url_cleanup(parsed);
    return ret;
}

static int explain_certificate(const struct transfer *t, struct err *err)
{
    static const char field[] = "Cert:";
    struct curl_certinfo *info = NULL;
    const char *chain[16];
    size_t len = 0;

    if (curl_easy_getinfo(t->easy, CURLINFO_CERTINFO, &info) != CURLE_OK || !info)
        return 0;
    for (int i = 0; i < info->num_of_certs && len < ARRAY_LEN(chain); i++)
        for (const struct curl_slist *s = info->certinfo[i]; s; s = s->next)
            if (str_has_prefix(s->data, field) && len < ARRAY_LEN(chain))
                chain[len++] = s->data + strlen(field);
    AUTO(free) char *host = wanted_host(t);
    if (!len || !host)
        return 0;
    return certificate_verify(chain, len, t->tls ? t->tls->ca_path : NULL, host, clock_wall_ns() / NS_PER_S, err);
}

void transfer_error(const struct transfer *t, CURLcode result, struct err *err)
{
    if (t->failure) {
        err_copy(err, t->failure);
    } else if (result == CURLE_OK) {
        err_clear(err);
        return;
    } else if (code_of(t, result) == -EKEYREJECTED && explain_certificate(t, err) < 0) {
        err_wrap(err, "tls: failed to verify certificate");
    } else {
        err_set(err, code_of(t, result), "%s", t->message[0] ? t->message : curl_easy_strerror(result));
    }
    AUTO(free) char *shown = redact_url(t->url);
    err_wrap(err, "%s %s", t->method, shown);
}
