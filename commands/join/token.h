/* SPDX-License-Identifier: Apache-2.0 */
/* token.h - parses the join tokens of kubeadm, k0s and k3s. Pure. Results are in the arena,
 * and no error quotes a token. */
#pragma once

#include <stdbool.h>

#include "join/target.h"

enum { LIMIT_JOIN_TOKEN_BYTES = 256 * 1024 };

/* Removes what editors and shells add: a byte order mark, the UTF-16 encoding, and surrounding whitespace. */
int join_token_normalize(const char *data, size_t len, struct arena *arena, const char **ret, struct err *err);

int kubeadm_token_check(const char *token, struct err *err);

/* These recognize a token by its start, so they also accept a truncated one. token may be NULL. */
bool k0s_token_has_prefix(const char *token);
bool k3s_token_has_prefix(const char *token);

/* The token is the base64 form of a gzipped kubeconfig. */
int k0s_token_parse(const char *token, struct arena *arena, struct join_target *ret, struct err *err);

struct k3s_token {
    const char *ca_hash;       /* hexadecimal; NULL for a short token */
    const char *authorization; /* the value of the HTTP header */
    bool can_expire;           /* It is from "k3s token create", and not a password. */
};
/* The forms are K10HASH::USER:PASSWORD, K10HASH::ID.SECRET, PASSWORD and ID.SECRET. */
int k3s_token_parse(const char *token, struct arena *arena, struct k3s_token *ret, struct err *err);
