/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login.h - obtains the Authorization header for an endpoint.
 *
 * The credentials are tried in the order of their list, one at a time for all requests:
 *
 *               a credential yields a header                a request succeeds
 *   LOGIN_NONE ─────────────────────────────▶ LOGIN_UNPROVEN ─────────────────▶ LOGIN_ACCEPTED
 *       ▲                                          │ refused:                       │ refused: the token has
 *       │                                          │ next credential                │ expired, same credential
 *       └──────────────────────────────────────────┴────────────────────────────────┘
 *
 * After the last credential, the waiting requests fail, and a later request begins with the first one again. Only the
 * host itself gets credentials. The target of a redirect gets at most an anonymous token.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/fiber.h"
#include "challenge.h"
#include "exchange.h"

struct endpoint;

enum login_state { LOGIN_NONE, LOGIN_UNPROVEN, LOGIN_ACCEPTED };

struct login {
    enum login_state state;
    const int64_t *credentials; /* as in struct puller_host */
    size_t credentials_len;
    size_t current;      /* the index of the credential that is in use, or is tried next */
    char *authorization; /* It is NULL in LOGIN_NONE. */
    uint32_t credential; /* the number of the credential behind that header, or 0 */
    unsigned generation; /* It changes with the header, so a request can tell whether it had the newest. */
    struct challenge challenge;
    bool has_probed;

    /* One request logs in, and the others wait for its outcome. */
    bool is_busy;
    struct fiber_queue waiters;
    struct err outcome;
};

/* Without credentials, the login is anonymous. The list is borrowed. */
void login_init(struct login *l, const int64_t *credentials, size_t credentials_len);
void login_done(struct login *l);

/* Handles the status 401 or 403 for a request that was sent in this generation. *err describes that response. Returns 0
 * if the request should be sent again. Otherwise *err stays, or gets a more exact reason. */
int login_after_refusal(struct endpoint *e, unsigned generation, const struct response *refusal, struct err *err);
/* The same for the status 404. Some registries hide all content from anonymous clients, and have a challenge only at
 * /v2/. */
int login_after_not_found(struct endpoint *e, unsigned generation, struct err *err);
void login_after_success(struct login *l);

bool login_has_next_credential(const struct login *l);
/* Drops the header, and for good all credentials up to the one behind it. */
void login_skip_credential(struct login *l);
