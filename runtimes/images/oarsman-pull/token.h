/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token.h - requests a bearer token from the server that a challenge names.
 *
 * Spec: distribution specification, token authentication and OAuth 2
 */
#pragma once

#include <stdbool.h>

#include "challenge.h"
#include "puller_protocol.h"

struct endpoint;

struct token {
    char *authorization; /* The caller frees this value of the header. */
    bool is_anonymous;   /* The credential was withheld from an insecure server. */
};

enum { TOKEN_REFUSED = 1 };
/* Requests a token for the endpoint. Returns 0, TOKEN_REFUSED with the reason in *err, or an error if the server has
 * not responded. */
int token_fetch(struct endpoint *e, const struct challenge *challenge, const struct puller_credential *credential,
                struct token *ret, struct err *err);

/* Returns whether this server lacks the TLS that the endpoint's host has. It then gets no credential and no header. */
bool token_server_is_insecure(const struct endpoint *e, const char *realm);

/* Returns "Basic …". The caller frees it. */
char *token_basic_header(const struct puller_credential *credential);
