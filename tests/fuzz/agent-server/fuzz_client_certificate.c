/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_client_certificate.c - the certificate chain of a client of the kubelet API.
 *
 * An input is a series of DER certificates, each preceded by its length in two big-endian bytes. The authority's key
 * no longer exists, and "alice" is the only client in the corpus with a valid chain, so no other may be accepted.
 *
 * A mutation breaks the signature, and then the subject is never read. So the input is also parsed as a bare subject,
 * whose names must be valid UTF-8.
 */
#include <stdlib.h>

#include "base/certificate_subject.h"
#include "base/json_nul.h"
#include "base/str.h"
#include "base/utf8.h"
#include "fuzz.h"
#include "server_private.h"

static const char authority[] = "-----BEGIN CERTIFICATE-----\n"
                                "MIIBHTCB0KADAgECAhRAhb+KX8srH4m+or3XWLrh4E1j/zAFBgMrZXAwDTELMAkG\n"
                                "A1UEAwwCY2EwHhcNMjYxMjI2MDcxODE4WhcNMzYxMjIzMDcxODE4WjANMQswCQYD\n"
                                "VQQDDAJjYTAqMAUGAytlcAMhAIl0qwmW1hrkfINlT/xJ0+M4UPZOvsG0Nt/Pw2vE\n"
                                "EQVAo0IwQDAPBgNVHRMBAf8EBTADAQH/MA4GA1UdDwEB/wQEAwICBDAdBgNVHQ4E\n"
                                "FgQUxa6BTMwHES/Xdt8QTw1BVNEvucwwBQYDK2VwA0EAI10MxPJH0fiOwMful2bD\n"
                                "9eQXBoCpFtoFLEKig6dlm44dGyXc3CQ0T6NkTiJzQHQz+Yl92ghBKOOLVuqz+/s2\n"
                                "Aw==\n"
                                "-----END CERTIFICATE-----\n";

struct input {
    const uint8_t *data;
    size_t len;
};

/* The linker substitutes this function for the server's, and the "request" is the input. */
bool __wrap_httpd_request_certificate(const struct httpd_request *r, unsigned index, const void **ret, size_t *ret_len);
bool __wrap_httpd_request_certificate(const struct httpd_request *r, unsigned index, const void **ret, size_t *ret_len)
{
    const struct input *input = (const void *)r;

    for (size_t at = 0; input->len - at >= 2; at += 2 + *ret_len) {
        *ret = input->data + at + 2;
        *ret_len = (size_t)input->data[at] << 8 | input->data[at + 1];
        if (*ret_len > input->len - at - 2)
            return false;
        if (index-- == 0)
            return true;
    }
    return false;
}

/* The certificates of the corpus are valid on 1 January 2030. */
static time_t fixed_time(time_t *ret)
{
    const time_t now = 1893456000;

    if (ret)
        *ret = now;
    return now;
}

static void check_name(const char *name)
{
    AUTO(buf_done) struct buf bytes = BUF_TEXT;

    json_text_to_bytes(name, &bytes);
    assert(utf8_is_valid((const unsigned char *)bytes.data, bytes.len));
}

static void fuzz_subject(const uint8_t *data, size_t len)
{
    AUTO(certificate_subject_done) struct certificate_subject subject = { .common_name = NULL };

    if (!certificate_subject_parse(data, len, &subject))
        return;
    check_name(str_or(subject.common_name, ""));
    for (char **name = subject.organizations; *name; name++)
        check_name(*name);
    for (char **name = subject.uids; *name; name++)
        check_name(*name);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static gnutls_x509_trust_list_t trusted;
    const gnutls_datum_t pem = { (unsigned char *)(uintptr_t)authority, sizeof(authority) - 1 };
    const struct input input = { data, len };
    AUTO(identity_done) struct auth_identity identity = { .user = NULL };

    gnutls_global_set_time_function(fixed_time);
    if (!trusted && (gnutls_x509_trust_list_init(&trusted, 0) < 0 ||
                     gnutls_x509_trust_list_add_trust_mem(trusted, &pem, NULL, GNUTLS_X509_FMT_PEM, 0, 0) != 1))
        abort();
    if (client_certificate_identity(trusted, (const void *)&input, &identity))
        assert(str_eq(identity.user, "alice") && strv_len(identity.groups) == 2 &&
               str_eq(identity.groups[0], "admins"));
    fuzz_subject(data, len);
    return 0;
}
