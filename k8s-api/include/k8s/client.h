/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client.h - the connections of one process to one cluster. Purposes have connections and rates of their own, so a
 * heartbeat never waits behind a burst of events, and a watch never delays a request.
 */
#pragma once

#include <stdint.h>

#include "base/cleanup.h"
#include "base/loop.h"
#include "k8s/kubeconfig.h"

struct err;
struct ip_endpoint;

enum k8s_purpose {
    K8S_FOR_ANYTHING,  /* the default: objects that pods refer to, registration */
    K8S_FOR_STATUS,    /* status of pods */
    K8S_FOR_DELETION,  /* of pods that have ended: it and the many statuses do not delay each other */
    K8S_FOR_HEARTBEAT, /* lease and status of the node: a connection of its own, short timeouts */
    K8S_FOR_EVENTS,
    K8S_FOR_TOKEN_REVIEWS,  /* any client can cause them: nothing else may wait behind them */
    K8S_FOR_ACCESS_REVIEWS, /* of authenticated clients */
    K8S_FOR_WATCH,          /* lists and watches: connections of their own */
    K8S_PURPOSE_NR,
};

struct k8s_rate {
    int64_t per_second, burst; /* 0: no limit */
};

struct k8s_client_opts {
    const char *user_agent;                /* "oarsman/0.1.0 (linux/amd64)"; copied */
    struct k8s_rate rates[K8S_PURPOSE_NR]; /* zeroed entries: the default of the table in rest.c */
    /*
     * Called once for each change of a certificate or token file of the kubeconfig. err NULL: new requests use
     * connections with the new certificates; running ones end on the old connections. Else the new file cannot be used,
     * and the old credentials stay. It is called while a request starts, so it must not start or cancel one. Optional.
     */
    void (*on_identity)(void *user, const struct err *err);
    void *user;
    /* A worker checks those files, so that no request waits for a disk. A change takes effect one request later. */
    bool checks_files_in_background;
};

struct k8s_client;
/* access: taken. opts: NULL: defaults. */
struct k8s_client *k8s_client_new(struct loop *loop, struct k8s_access *access, const struct k8s_client_opts *opts);
/* Calls must have been cancelled and watches stopped. */
struct k8s_client *k8s_client_free(struct k8s_client *c); /* NULL */
DEFINE_CLEANUP(struct k8s_client *, k8s_client_free)

struct loop *k8s_client_loop(const struct k8s_client *c);
/* The time by the API server's clock, which is the one of certificates and tokens; by our own clock until the server
 * has answered. */
int64_t k8s_client_wall_ns(const struct k8s_client *c);
/* Returns the last addresses that the client has tried to connect to: those of API servers, or of an HTTP proxy. */
enum { K8S_PEERS_MAX = 16 };
const struct ip_endpoint *k8s_client_peers(const struct k8s_client *c, size_t *ret_len);
int64_t k8s_client_certificate_until_s(const struct k8s_client *c); /* when it expires; 0: there is none */
/* k8s_access_expired() by the API server's clock; NULL before its first answer. */
char *k8s_client_expired(const struct k8s_client *c);
/* Why the last request reached no server, or one that rejected our credentials; NULL: it succeeded. Borrowed until the
 * next answer. */
const char *k8s_client_trouble(const struct k8s_client *c);
