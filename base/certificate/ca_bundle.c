/* SPDX-License-Identifier: Apache-2.0 */
/* ca_bundle.c - finds the machine's CA certificates in the same order as Go programs such as the kubelet. */
#include "base/ca_bundle.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"

const char *ca_bundle_find(void)
{
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Flatcar */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, Amazon Linux */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/cert.pem",                                 /* Alpine */
    };
    const char *configured = getenv("SSL_CERT_FILE");

    if (!str_empty(configured))
        return configured;
    for (size_t i = 0; i < ARRAY_LEN(bundles); i++)
        if (access(bundles[i], R_OK) == 0)
            return bundles[i];
    return NULL;
}
