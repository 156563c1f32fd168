/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server.h - the kubelet API and its neighbours, on the agent's loop.
 *
 * There are three listeners, and one table of routes (routes.c) that lists for each route where it is served and which
 * rights it needs. On the kubelet API's port (TLS) a request is authenticated (client certificate, else bearer token)
 * and authorized (SubjectAccessReview on nodes/SUBRESOURCE) before its route runs. Each step may wait for the API
 * server without holding up others. Nothing is anonymous. Only root can open the local socket, and the plain port
 * serves nothing secret.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/json.h"
#include "kubelet_api/server.h"

struct loop;
struct err;
struct httpd_body;
struct httpd_request;
struct arena;
struct config;
struct rt_containers;
struct rt_usage;
struct server;

/* An authenticated client. Strings are borrowed during the call. */
struct server_identity {
    const char *user;
    const char *uid;
    const char *const *groups;
    size_t groups_len;
    struct json_multimap extra; /* from authenticators, for authorizers */
};

/* Asks the API server. Each answer comes exactly once, on the loop, never from within the call; none after cancel(). */
struct server_auth_ops {
    /* identity NULL with err NULL: the token is invalid; err: the API server could not be asked */
    void (*review_token)(void *user, const char *token,
                         void (*done)(void *arg, const struct server_identity *identity, const struct err *err),
                         void *arg);
    void (*review_access)(void *user, const struct server_identity *identity, const char *verb, const char *subresource,
                          void (*done)(void *arg, bool allowed, const struct err *err), void *arg);
    void (*cancel)(void *user, void *arg); /* the question that was asked with this arg */
};

enum { SERVER_NOT_FOUND = 1, SERVER_BAD_REQUEST = 2 };

/* Which container is asked about. Strings are borrowed during the call. */
struct server_container {
    const char *namespace_, *pod;
    const char *uid;       /* of the pod; NULL: any */
    const char *container; /* NULL: the pod itself */
};

/* What a stream goes to. Strings are borrowed until the loop turns, so they must not point into the
 * server_container, which is freed earlier. */
struct server_target {
    struct rt_containers *containers;
    const char *id; /* the runtime's, of the running container; of the sandbox for the pod itself */
    const char *pod, *uid;
    bool tty; /* the container's own process has a terminal */
};

/* What there is to measure for the pages about use, and what is known of the machine without measuring. In the arena of
 * the request: a worker goes on with it. */
struct volume_room;
struct server_volume { /* one that a container uses */
    const char *namespace_, *pod_uid, *name, *path;
    const char *claim;              /* NULL: none */
    bool on_node_disk;              /* it takes room on the node's own disk */
    bool external;                  /* its file system can hang, so a child process measures it */
    const struct volume_room *room; /* as its storage driver or that child has it; NULL: its file system is asked */
};
struct server_usage {
    struct rt_usage *pods;
    const struct config *config;
    const char *node_name;
    int64_t cpus, memory_bytes, swap_bytes;
    const struct server_volume *volumes; /* of volumes(); those of one pod are adjacent */
    size_t volumes_len;
};

/* The pods, as the server sees them; all on the loop, none may block. */
struct server_pods {
    void *user;
    /* A PodList as JSON. running: of pods of which something runs, the names and images of that alone. */
    struct httpd_body *(*list)(void *user, bool running);
    void (*waits)(void *user, struct buf *out); /* why pods wait: a line each, its UID and a sentence */
    bool (*timeline)(void *user, const char *uid, struct buf *out); /* of its last start; false: there is no such pod */
    void (*probes)(void *user, struct buf *out);                    /* Prometheus text; NULL: nothing is probed */
    void (*sleeps)(void *user, struct buf *out);                    /* See pods_describe_sleep(). */
    size_t (*volumes)(void *user, struct arena *arena, const struct server_volume **ret);
    /* Where the log is, and of which run of the container; both are the server's to free. The subject is the pod's.
     * 0; SERVER_NOT_FOUND and SERVER_BAD_REQUEST with the text for the client in err. */
    int (*find_log)(void *user, const struct server_container *c, uint32_t back, char **ret_path, char **ret_id,
                    uint64_t *ret_subject, struct err *err);
    bool (*is_running)(void *user, const struct server_container *c, const char *id); /* that run */
    /* 0; SERVER_NOT_FOUND: there is no such pod; SERVER_BAD_REQUEST: nothing of it runs that could be spoken with. */
    int (*find_target)(void *user, const struct server_container *c, struct server_target *ret, struct err *err);
    void (*count_session)(void *user, const char *uid, int change); /* as pods_count_session(); may be NULL */
};

/* Functions of its owner, likewise. NULL: not available. */
struct server_deps {
    struct server_pods pods;
    void *user;                                   /* of what follows */
    void (*metrics)(void *user, struct buf *out); /* Prometheus text */
    void (*usage)(void *user, struct arena *arena, struct server_usage *ret);
    bool (*node)(void *user, struct buf *out); /* the Node as JSON; false: not known yet */
    const char *(*stall)(void *user);          /* why the agent makes no progress; NULL: it is healthy */
    /* Called when a connection arrives and before a client is authenticated: the moment for server_set_client_ca() and
     * server_set_certificate() if the files have changed. */
    void (*refresh)(void *user);
};

enum server_listener { SERVER_TLS, SERVER_PLAIN, SERVER_LOCAL };

struct server_opts {
    const char *address; /* of the kubelet API: "0.0.0.0", "::"; NULL: it is not served */
    uint16_t port;       /* 0: any free one, for tests: server_port() */
    const char *cert_pem, *key_pem;
    const char *priorities;    /* as httpd.h has them */
    bool no_debugging;         /* enableDebuggingHandlers is false: see ROUTE_DEBUGGING. */
    int64_t stream_idle_ms;    /* as streams.h has it */
    const char *system_logs;   /* the folder at /logs/; NULL: it is not served */
    const char *plain_address; /* of /healthz for supervisors; NULL: it is not served */
    uint16_t plain_port;
    const char *socket_path;   /* for people on this machine; NULL: it is not served */
    const char *client_ca_pem; /* NULL: no client certificate is accepted */
    const struct server_auth_ops
        *auth; /* NULL: clients with a certificate may do everything, and there are no others */
    void *auth_user;
    int64_t token_ttl_ms, allow_ttl_ms, deny_ttl_ms;
    bool always_allow; /* authorization.mode AlwaysAllow: all authenticated clients may do everything */
    const struct server_deps *deps;
    const struct server_route *routes; /* beside those of the table; static */
    size_t routes_len;
};

int server_new(struct loop *loop, const struct server_opts *opts, struct server **ret, struct err *err);
/* Opens the local socket of a server that was created without a socket_path. */
int server_listen_local(struct server *s, const char *path, struct err *err);
struct server *server_free(struct server *s); /* ends all connections. NULL */
DEFINE_CLEANUP(struct server *, server_free)
uint16_t server_port(const struct server *s, enum server_listener listener);
int server_listener_fd(const struct server *s, enum server_listener listener); /* borrowed; -1: it is not served */

/* Clients signed by these are known from now on. -EINVAL: not PEM; the old ones stay. */
int server_set_client_ca(struct server *s, const char *pem, struct err *err);
/* Served on connections that come from now on. -EINVAL: not a pair in PEM; the old one stays. */
int server_set_certificate(struct server *s, const char *cert_pem, const char *key_pem, struct err *err);
/* A container of this pod may have ended: requests that follow its logs check again. */
void server_wake_logs(struct server *s, const char *namespace_, const char *pod);

/* ---- Routes ---- */

enum {
    ON_TLS = 1 << SERVER_TLS,
    ON_PLAIN = 1 << SERVER_PLAIN,
    ON_LOCAL = 1 << SERVER_LOCAL,
    ROUTE_DEBUGGING = ON_LOCAL << 1, /* server_opts.no_debugging disables the route on the kubelet API. */
    ON_TLS_IF_DEBUGGING = ON_TLS | ROUTE_DEBUGGING,
};

struct server_route {
    const char *method;       /* "GET": HEAD, too */
    const char *path;         /* "/containerLogs/", matched by prefix when it ends in '/' */
    int listeners;            /* ON_*: elsewhere it does not exist */
    const char *subresources; /* of nodes, tried in this order: "pods|proxy"; NULL: none needed, but a known client */
    const char *verb;         /* NULL: from the method */
    /* Answers exactly once, now or later (base/httpd.h). */
    void (*serve)(struct server *s, struct httpd_request *r);
};
const struct server_deps *server_deps(const struct server *s);
/* The paths that are served on the kubelet API, with a space before each. */
void server_put_paths(const struct server *s, struct buf *out);
int64_t server_started_wall_ns(const struct server *s);
/* For an owner's own rows: /VERB/NAMESPACE/POD[/CONTAINER], and the kubelet API's parameters. */
void serve_exec(struct server *s, struct httpd_request *r);
void serve_attach(struct server *s, struct httpd_request *r);
void serve_port_forward(struct server *s, struct httpd_request *r);

/* ---- Reviews by the API server: TokenReview and SubjectAccessReview ---- */

struct k8s_client;
struct webhook;

/* client: borrowed until webhook_free(). tokens: false rejects all tokens without asking. */
struct webhook *webhook_new(struct k8s_client *client, const char *node_name, bool tokens);
/* Questions under way are answered with an error first. */
struct webhook *webhook_free(struct webhook *w); /* NULL */
DEFINE_CLEANUP(struct webhook *, webhook_free)
extern const struct server_auth_ops webhook_auth_ops; /* its user is the webhook */
