/* SPDX-License-Identifier: Apache-2.0 */
/* request.h - certificate requests, and when a certificate is renewed. No I/O. Private to pki/. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/certificate.h"
#include "pki/pki.h"

struct backoff;
struct err;

/* PKCS #10 as PEM, and its name, "node-csr-…", which follows from the key and the addresses. Caller owns both. */
int pki_request_new(const char *key_pem, const struct pki_subject *subject, char **ret_pem, char **ret_name,
                    struct err *err);

/* All times follow the cluster's clock, which certificates are made by. */
struct certificate_facts {
    int64_t from_s, until_s;
    int64_t came_s;     /* when it was received: some signers set an earlier start; 0: not known */
    bool fits;          /* it belongs to its key, and has our subject and use */
    bool lacks_address; /* It is still served, but another one is requested at once. */
    uint64_t hash;      /* of its text: chance that is the same at each check */
};
/* -EINVAL: c->cert is no certificate. */
int certificate_facts(const struct certificate *c, const struct pki_subject *subject, struct certificate_facts *ret,
                      struct err *err);

enum { CERTIFICATE_PAUSE_MS = 10000 }; /* between two requests, however short certificates live */

struct certificate_plan {
    bool usable;     /* now */
    int64_t renew_s; /* when another one is requested */
};
/* facts NULL: there is none. Pure. */
struct certificate_plan certificate_plan(const struct certificate_facts *facts, int64_t now_s);
/* Returns the minimum delay of the next request, given the plan for a certificate that has just been stored. The delay
 * grows for as long as each new certificate is unusable or due at once. Pure. */
int64_t certificate_pause_ms(const struct certificate_plan *plan, int64_t now_s, struct backoff *backoff,
                             uint64_t chance);
