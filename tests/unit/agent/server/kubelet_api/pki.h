/* SPDX-License-Identifier: Apache-2.0 */
/* pki.h - authorities and certificates made on the spot. All of it asserts. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct pki_pair { /* PEM, owned */
    char *cert, *key;
};
struct pki_attribute {
    const char *oid;
    unsigned char tag; /* of the ASN.1 string type */
    const char *value;
    size_t len; /* 0: strlen(value) */
};
struct pki_wish {
    const char *name;                    /* common name */
    const char *groups[3];               /* organisations */
    const struct pki_attribute *subject; /* further attributes, up to one without an OID */
    const struct pki_pair *issuer;       /* NULL: signs itself */
    bool is_ca;
    const char *purpose;  /* OID; NULL: none is named */
    const char *uris;     /* a critical constraint: names that are URIs lie below this host. NULL: none */
    bool long_exponent;   /* Its key is RSA, with a public exponent as long as the modulus. */
    size_t modulus_bytes; /* It shows an RSA key of this size, for which nobody has the private key. */
    long from_s, until_s; /* relative to now; until_s 0: an hour */
};
struct pki_pair pki_make(const struct pki_wish *o);
void pki_done(struct pki_pair *p);
