/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request.h - gets one path from one host, with all the routes, logins, redirects and retries that this takes.
 *
 * Redirects are followed here and not by the HTTP library, because a host's credentials, headers and client certificate
 * must not reach any other endpoint.
 *
 * Spec: OCI distribution specification
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "exchange.h"
#include "registry.h"

struct request {
    struct host *host;
    const char *path; /* It is relative to the repository. */
    const char *accept;
    const char *range; /* the value of the Range header, or NULL */
    /* The digest is enough, so HEAD is tried first. It is false afterwards if the response has the body instead. */
    bool wants_digest;
    bool has_no_retries; /* A busy host fails the request at once. */
    struct sink *sink;   /* Without it, the response has the body, up to max_bytes. */
    size_t max_bytes;

    /* The URL to which the host has redirected the request, or NULL. The caller frees it. It may preset that of an
     * earlier request. If the request fails there, it goes to the host again. */
    char *target;
    uint32_t credential; /* the number of the one that the host itself was last sent, or 0 */
};

/* Returns 0 after a whole response with a status of 2xx. Otherwise it returns -ENOENT (404), -EACCES (not allowed),
 * -EAGAIN (the host stayed busy), -EPROTO (any other status), or an error of exchange_run(). A connection that breaks
 * is retried only without a sink. */
int request_run(struct request *q, struct response *ret, struct err *err);
