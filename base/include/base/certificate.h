/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificate.h - certificates and their keys: loading, checking, making.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"

struct err;

struct certificate { /* PEM, owned */
    char *cert, *key;
};
void certificate_done(struct certificate *c); /* the key is wiped */
DEFINE_CLEANUP_DONE(struct certificate, certificate_done)

bool certificate_life(const char *pem, int64_t *ret_from_s, int64_t *ret_until_s); /* false: not a certificate */
bool certificate_is_pair(const struct certificate *c); /* the key belongs to the certificate */

/* Reads both files (which may be one) and checks that they belong together. err names the file. */
int certificate_load(const char *cert_path, const char *key_path, struct certificate *ret, struct err *err);

/* pem must have at least one certificate, and nothing else. -EINVAL: the message names the reason, not the file. */
int certificate_check_authorities(const char *pem, struct err *err);

/*
 * Checks that a server with this chain is host: the name, the authority, the dates … chain: PEM, the server's own
 * first. authorities: a file of PEM; NULL: the system's. -EKEYREJECTED: the message names the reason. Blocking.
 */
int certificate_verify(const char *const *chain, size_t len, const char *authorities, const char *host, int64_t now_s,
                       struct err *err);

int certificate_check_key(const char *pem, struct err *err); /* -EINVAL: pem has no private key. */
int certificate_key_new(char **ret_pem, struct err *err);    /* P-256; caller owns it */
/* A new pair, self-signed for a year. name: of a host. addresses: NULL-terminated, or NULL. */
int certificate_make(const char *name, const char *const *addresses, int64_t now_s, struct certificate *ret,
                     struct err *err);
/* Loads DIR/oarsman.crt and DIR/oarsman.key. Makes a new pair if there is none, or if the old one has another name,
 * expires within a month, or is not valid yet. addresses: NULL-terminated. On a full or read-only disk, the new pair
 * is returned with CERTIFICATE_NOT_STORED. */
enum { CERTIFICATE_NOT_STORED = 1 };
int certificate_self_signed(const char *dir, const char *name, const char *const *addresses, int64_t now_s,
                            struct certificate *ret, struct err *err);
/* Removes the files, and the directory if it is empty. */
int certificate_forget_self_signed(const char *dir, struct err *err);
