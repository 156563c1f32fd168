/* SPDX-License-Identifier: Apache-2.0 */
/* pem_certificates.h - reads certificates from PEM text, and writes them in one canonical form. Pure. */
#pragma once

#include <stddef.h>

#include "base/buf.h"

struct err;
struct k8s_object;

/*
 * Finds the next CERTIFICATE block at *cursor, and advances the cursor past it. As in Go's encoding/pem, which the API
 * server validates with, text between blocks, block headers and malformed blocks are skipped.
 *
 * Returns the DER bytes, which the caller frees, or NULL at the end of the text.
 */
unsigned char *pem_next_certificate(const char **cursor, size_t *ret_len);
void pem_write_certificate(struct buf *out, const unsigned char *der, size_t len);

/* These return a new projected_pem object. private_key may be NULL. */
struct k8s_object *projected_pem_new(const char *private_key, const char *certificates);
struct k8s_object *projected_pem_failed(const char *format, ...) __attribute__((format(printf, 1, 2)));
