/* SPDX-License-Identifier: Apache-2.0 */
/* target.h - the API server that a join connects to, and its credentials. Pure. All results are in the arena. */
#pragma once

#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct join_target {
    const char *server;    /* a URL */
    const char *authority; /* PEM; with NULL, the server is not verified */
    const char *user;      /* the "user" object of a kubeconfig, as JSON; NULL is anonymous */
    /* Only a kubeconfig supplies the rest. */
    const char *authority_file, *server_name, *proxy;
    const char *user_name, *token;
};

/* Unlike the API client, it accepts a kubeconfig without a context, such as the one in cluster-info. */
int join_target_parse(const char *name, const char *text, size_t len, struct arena *arena, struct join_target *ret,
                      struct err *err);
void join_target_write_kubeconfig(const struct join_target *target, struct buf *out);
const char *join_token_user(const char *token, struct arena *arena);

/* Returns "https://HOST[:PORT]" for that URL or for "HOST[:PORT]", and otherwise NULL. */
const char *join_server_url(const char *address, struct arena *arena);
const char *join_server_with_port(const char *url, int port, struct arena *arena);

/* Returns whether two PEM bundles have a certificate in common. */
bool join_authorities_overlap(const char *a, const char *b);
