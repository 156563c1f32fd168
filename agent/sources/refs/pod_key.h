/* SPDX-License-Identifier: Apache-2.0 */
/* pod_key.h - generates the private key of a pod certificate, and the proofs that the node possesses it. */
#pragma once

#include <stdbool.h>

#include "base/cleanup.h"
#include "base/json.h"

struct pod_key {
    char *pem;                    /* the private key, as PKCS #8 */
    struct json_bytes public_key; /* SubjectPublicKeyInfo, as DER */
    struct json_bytes request;    /* a PKCS #10 request without a subject, as DER */
    struct json_bytes proof;      /* a signature of the pod's UID, for servers before 1.36 */
};
struct pod_key *pod_key_free(struct pod_key *key); /* It wipes the private key, and returns NULL. */
DEFINE_CLEANUP(struct pod_key *, pod_key_free)

/* Returns true if a key of this type takes seconds to generate. The other types take milliseconds. */
bool pod_key_is_slow(const char *key_type);
/* key_type is the projection's keyType; an unknown one gives -ENOTSUP. The function is for a worker thread. */
int pod_key_generate(const char *key_type, const char *pod_uid, struct pod_key **ret, struct err *err);
