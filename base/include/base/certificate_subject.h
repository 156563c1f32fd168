/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificate_subject.h - the names in a certificate's subject, as Kubernetes reads them. Pure.
 *
 * GnuTLS escapes names for display, and converts string types differently from Go. Either would change a user's name.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/cleanup.h"

/* All texts are UTF-8, with JSON_NUL (base/json_nul.h) for a NUL character. */
struct certificate_subject {
    char *common_name;    /* the last one; NULL: there is none */
    char **organizations; /* in the certificate's order */
    char **uids;          /* the values of Kubernetes' attribute 1.3.6.1.4.1.57683.2 */
};
void certificate_subject_done(struct certificate_subject *s);
DEFINE_CLEANUP_DONE(struct certificate_subject, certificate_subject_done)

/* Parses a DER-encoded Name (RFC 5280). Returns false if Go's crypto/x509 would reject it. */
bool certificate_subject_parse(const void *der, size_t len, struct certificate_subject *ret);
