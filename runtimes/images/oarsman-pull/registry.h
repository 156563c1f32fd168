/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.h - what a pull learns about the hosts of its repository: how to connect to them, how to log in, how long
 * to wait for them, and how they have failed.
 *
 * A host is a mirror or the server from the configuration. An endpoint is one address that is contacted for a host:
 * the host itself, a token server, or the target of a redirect.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/http.h"
#include "base/limits.h"
#include "base/list.h"
#include "login.h"
#include "puller_protocol.h"
#include "route.h"

struct endpoint {
    struct endpoint *next;
    struct host *host;
    char *authority; /* the host name, and the port unless it is the default */
    struct route route;
    bool has_responded; /* on that route */
    struct login login;
};

struct host {
    struct registry *registry;
    const struct puller_host *config;
    bool is_slow;      /* A request has timed out without a response. */
    bool is_patient;   /* Requests get the full timeout; see host_timeout_ms(). */
    bool has_given_up; /* It has outlasted the full timeout, or demands a long pause. */
    unsigned trickles; /* So many connections in a row have been replaced, because they were too slow. */
    /* The first index is route.system_cas. The second is the client certificate, and the last column has none. */
    struct http_tls *tls[2][LIMIT_HOSTS_CLIENTS + 1];
    struct endpoint own; /* The list of its other endpoints follows. They get no credentials. */
    size_t endpoints_len;
};

/* What the puller needs from the store. The last two wait, and return 0 or a negative errno. */
struct store_services {
    void (*warn)(const char *message);
    int (*load_system_cas)(void);
    int (*reserve)(uint32_t call_id, size_t chunks);
};

struct registry {
    const struct puller_config *config;
    const struct store_services *store;
    struct loop *loop;
    struct http_pool *pool;
    struct host *hosts;
    size_t hosts_len;
    struct err config_err;        /* If it is set, no host is used. */
    struct list failures;         /* struct failure */
    uint32_t accepted_credential; /* the first with which a manifest was served, or 0 */
    uint64_t layer_bytes;         /* that have arrived, in this pull or before it */
};

/* The arguments are borrowed. The pool has http1_only. */
struct registry *registry_new(struct loop *loop, struct http_pool *pool, const struct puller_config *config,
                              const struct store_services *store);
struct registry *registry_free(struct registry *r); /* No request may be running. Accepts and returns NULL. */

/* Returns whether a failed pull can succeed in another attempt: a host has a credential left after the one in use, or
 * it was silent and has not had the full timeout. */
bool registry_may_retry(const struct registry *r);
/* Moves on to those credentials and timeouts. No request may be running. */
void registry_prepare_retry(struct registry *r);

/* Returns the first host from this index on that can serve the path ("manifests/latest", "blobs/sha256:…"), or NULL. */
struct host *registry_find_host(const struct registry *r, const char *path, size_t from);
/* Returns the next such host after this one, or NULL. */
struct host *host_next(const struct host *h, const char *path);
size_t host_index(const struct host *h);
/* Returns whether an earlier host serves content by digest but may not resolve tags. */
bool host_follows_pull_only_host(const struct host *h);

/* A host first gets a tenth of the progress timeout, so that a stalled connection or mirror is soon replaced. A host
 * that has never responded is probably dead, and gets at most a fifth. */
int64_t host_timeout_ms(const struct host *h);
/* Returns the endpoint for a URL, or NULL if the host has too many. */
struct endpoint *host_endpoint_for(struct host *h, const char *url, struct err *err);

static inline bool endpoint_is_own(const struct endpoint *e)
{
    return e == &e->host->own;
}
