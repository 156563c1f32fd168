/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_private.h - what the files of server/ share.
 */
#pragma once

#include <gnutls/x509.h>

#include "base/arena.h"
#include "base/fiber.h"
#include "base/httpd.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "cpu_rate.h"
#include "kubelet_api/server.h"
#include "sandbox/usage.h"
#include "streams/streams.h"

/* ---- auth.c: client certificates, tokens and reviews, with caches ---- */

struct auth_identity { /* owned; user NULL: not authenticated */
    char *user, *uid;
    char **groups;
    struct json_multimap extra; /* in the arena, which copies share */
    struct arena *arena;        /* NULL: nothing extra */
};
void identity_done(struct auth_identity *i); /* empty afterwards */
DEFINE_CLEANUP_DONE(struct auth_identity, identity_done)

struct auth {
    gnutls_x509_trust_list_t clients; /* NULL: no certificate is accepted */
    const struct server_auth_ops *ops;
    void *user;
    bool always_allow;
    int64_t token_ttl_ms, allow_ttl_ms, deny_ttl_ms;
    struct list waits;   /* reviews under way */
    struct map tokens;   /* digest of the token → struct auth_entry */
    struct map accesses; /* digest of user, groups, verb and subresource → struct auth_entry */
};

enum auth_outcome {
    AUTH_YES,
    AUTH_NO,
    AUTH_ERROR, /* of auth_may() alone: the API server could not be asked */
    AUTH_BUSY,  /* of auth_who() alone: too many reviews are under way */
    AUTH_WAIT,
};

/* One request's way through the gates. The owner embeds it; on_done is called once for each AUTH_WAIT. */
struct auth_call {
    struct auth *auth;
    struct httpd_request *request;
    void (*on_done)(struct auth_call *c);
    struct auth_identity identity;
    enum auth_outcome answer;
    bool answered;
    struct auth_wait *wait; /* a review under way */
    size_t subresource;     /* which of the route's is asked about */
};

void auth_done(struct auth *a); /* no call waits any more */

void auth_call_done(struct auth_call *c); /* a review under way is cancelled */
/* By the client's certificate, else by the bearer token. */
enum auth_outcome auth_who(struct auth_call *c);
enum auth_outcome auth_may(struct auth_call *c, const char *verb, const char *subresources);

/* client_certificate.c. false: the client has shown no certificate that counts. As in Kubernetes, the last common
 * name is the user, and the organizations are the groups. These texts can contain JSON_NUL. */
bool client_certificate_identity(gnutls_x509_trust_list_t trusted, const struct httpd_request *r,
                                 struct auth_identity *ret);

/* ---- server.c ---- */

enum health_check { HEALTH_PING, HEALTH_LOG, HEALTH_SYNCLOOP, HEALTH_DEVICE_PLUGIN, HEALTH_CHECK_NR };

struct server {
    struct loop *loop;
    struct httpd *httpd;
    struct server_deps deps;
    const struct server_route *routes;
    size_t routes_len;
    bool no_debugging;
    int64_t stream_idle_ms;
    char *system_logs; /* without links; NULL: not served */
    int64_t started_wall_ns;
    uint64_t health_checks[HEALTH_CHECK_NR][2]; /* how often each has failed, and passed */
    struct volume_stats *volume_stats;
    struct fiber_group pages;
    struct cpu_sampler cpu_sampler;
    struct auth auth;
    struct list logs; /* being sent: container_logs.c */
    struct streams streams;
};

/* ---- routes.c ---- */

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8" /* as Prometheus reads it */

/* ---- pages.c: pages that a worker measures and writes ---- */

struct page {
    struct arena *arena;           /* It holds the page too. */
    struct httpd_request *request; /* NULL: the client has gone */
    struct server *server;         /* valid until the worker gets the page */
    struct server_usage usage;
    int64_t server_started_wall_ns;
    bool brief; /* of a summary: cpu and memory alone */
    bool zip;   /* the client understands it */
    const char *type;
    void (*write)(struct page *p); /* on a worker, to out */
    struct buf out;
};
struct page *page_new(struct server *s, struct httpd_request *r, const char *type, void (*write)(struct page *p));
/* With what there is to measure. NULL: this server knows nothing of pods, and has answered so. */
struct page *page_of_usage(struct server *s, struct httpd_request *r, const char *type, void (*write)(struct page *p));
void page_list_volumes(struct server *s, struct page *p);
/* How full it is. An external volume is not accessed: page_start() has had it measured, or the result is -ENODATA. */
int page_measure_volume(const struct server_volume *v, struct volume_room *ret);
void page_start(struct server *s, struct page *p); /* the loop has put in what it knows */

/* usage.c. What all processes of the machine use, in the shape of a group. */
/* ret_available_bytes receives the eviction signal memory.available, or -1. It may be NULL. */
struct rt_usage_group usage_machine(const struct page *p, int64_t *ret_available_bytes);
size_t usage_machine_interfaces(struct arena *arena, const struct rt_usage_interface **ret);

/* summary.c, for the cpu_sampler */
void summary_sample_cpu(const struct page *p);
void summary_start(struct server *s, struct httpd_request *r);

/* ---- routes ---- */

void put_process_start(const struct server *s, struct buf *out); /* a series of several pages */
/* Returns "" and the components of the request's path, without a trailing slash. The caller frees. */
char **route_split_path(const struct httpd_request *r);
/* listener: an enum server_listener. *ret_other_method: there is the path, but not for this method. */
const struct server_route *route_find(const struct server *s, unsigned listener, const char *method, const char *path,
                                      bool *ret_other_method);

void serve_container_logs(struct server *s, struct httpd_request *r); /* /containerLogs/NAMESPACE/POD/CONTAINER */
void serve_run(struct server *s, struct httpd_request *r);            /* streaming.c, with those in server.h */
void serve_system_logs(struct server *s, struct httpd_request *r);    /* /logs/ */
void serve_healthz(struct server *s, struct httpd_request *r);
void serve_health_check(struct server *s, struct httpd_request *r);   /* /healthz/NAME */
void serve_slis(struct server *s, struct httpd_request *r);           /* /metrics/slis */
void serve_metrics(struct server *s, struct httpd_request *r);        /* /metrics */
void serve_summary(struct server *s, struct httpd_request *r);        /* /stats/summary */
void serve_usage_resource(struct server *s, struct httpd_request *r); /* /metrics/resource */
void serve_usage_cadvisor(struct server *s, struct httpd_request *r); /* /metrics/cadvisor */
