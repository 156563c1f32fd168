/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_private.h - shared by the files of base/http.
 *
 * A call that has been started is a struct transfer of its own: its owner (the struct http_call) may disappear at
 * any time, the transfer lives until libcurl has let go of it.
 *
 *   start ─▶ queued ─(defer)─▶ in libcurl ─▶ ended: on_done, freed
 *                 └──── cancel: owner forgotten, freed by the same defer ────┘
 *
 * libcurl may not be entered from its own callbacks. So starting, resuming and cancelling only put the transfer
 * into the pool's queue, and a deferred call works the queue off.
 *
 * A channel is one libcurl multi handle with its own cache of connections. When a transfer fails in a way that the
 * connection may have caused, its channel is retired: its transfers may end there, new ones go to another channel
 * and so share a new connection, instead of trusting an old one or opening one each. And where connections are
 * multiplexed, a channel takes no more transfers than one connection has streams: libcurl 7.88, asked for more, opens a
 * connection for each of them that is too many at the moment, hundreds if need be.
 */
#pragma once

#include <curl/curl.h>

#include "base/http.h"
#include "base/list.h"

struct system_cas {
    struct http_tls *tls; /* NULL: they have not been collected */
    int64_t file_changed_ns, directory_changed_ns;
};

enum { TLS_PROXY_FLUSHES = 10 }; /* Servers send up to four session tickets. */

struct http_pool {
    struct loop *loop;
    const char *name;
    char *user_agent;
    char *proxy;
    unsigned connections_max;
    bool http1_only, http2_only, single_use;
    bool has_tls_proxy; /* One of its transfers has used an https:// proxy. */
    void (*on_connect)(void *user, const struct ip_endpoint *peer);
    void *user;
    struct system_cas system_cas;
    struct list channels;
    struct loop_defer queue_run;
    struct list queue;     /* transfers by queue_node */
    struct list transfers; /* all of them, by node */
};

struct channel {
    struct list node;
    struct http_pool *pool;
    CURLM *multi;
    struct loop_timer timer; /* libcurl's one timer */
    struct list sockets;
    size_t transfers;
    size_t delivered;        /* bytes, in the current call of libcurl */
    struct loop_timer flush; /* see channel_flush() */
    unsigned flushes;        /* that are still to come */
    unsigned timeouts;       /* since the last response */
    bool retired;
};

struct transfer {
    struct list node;
    struct list queue_node;
    struct http_pool *pool;
    struct http_call *call; /* NULL: cancelled */
    uint64_t subject;       /* of the callbacks; see base/subject.h */
    CURL *easy;
    struct channel *channel; /* NULL: not given to libcurl */
    bool resume;             /* wanted */
    bool paused;
    bool head_seen;
    bool began_lookup, has_connection;
    enum http_stage stage; /* set at its end */
    int64_t stagger_max_ms;
    bool connect_only; /* on_head reports the connection, and the transfer stays (http_stream.c) */
    bool keep_url;     /* the URL given to libcurl is not the caller's (server name) */
    unsigned redirects_max;
    int64_t idle_timeout_ms, active_ms; /* active: when a byte came last, boot time */
    struct loop_timer idle;
    int64_t dial_timeout_ms;
    struct loop_timer dial;
    bool is_event_stream;
    struct loop_timer silence; /* see http_ping.c */
    CURL *ping;                /* the last one, finished or not; NULL: none */
    int sockets[2];            /* These are the newest two connection attempts, which may run in parallel, or -1. */
    size_t body_max, body_seen;
    struct buf body;
    struct http_tls *tls;
    bool needs_system_cas;
    struct cas_refresh *cas_refresh; /* It is NULL unless the transfer waits for it. */
    struct curl_slist *headers, *connect_to;
    char *method, *url;
    struct err *failure; /* our own, which replaces libcurl's; NULL: none */
    char message[CURL_ERROR_SIZE];
};

struct http_tls {
    unsigned refs;
    int ca_fd, cert_fd, key_fd; /* memfds; -1: none */
    char *ca_path, *cert_path, *key_path;
    bool insecure;
    char *server_name;
};

/* http_pool.c */
void pool_queue(struct http_pool *pool, struct transfer *t);
CURLMcode pool_add(struct http_pool *pool, struct transfer *t);
void pool_remove(struct transfer *t);         /* from its channel, if it is in one */
bool channel_is_connected(struct channel *c); /* One of its sockets has completed the TCP handshake. */
void pool_doubt(struct channel *c);           /* NULL: it never got so far */
/* True if the pool may use HTTP/2, and libcurl is one that pauses a connection when a stream's buffer is full. */
bool pool_pauses_http2(const struct http_pool *pool);

/* http_ping.c */
void ping_init(struct transfer *t);     /* before the request's own options are set */
void ping_schedule(struct transfer *t); /* after each part of the body */
void ping_cancel(struct transfer *t);   /* before the transfer leaves its channel */

/* http_call.c */
void transfer_run_queued(struct transfer *t);
void transfer_end(struct transfer *t, CURLcode result); /* calls on_done, frees */
struct transfer *transfer_free(struct transfer *t);

/* http_tls.c */
int tls_apply(const struct http_tls *tls, CURL *easy);
struct http_tls *http_tls_of_valid_cas(const struct buf *pem); /* It returns NULL if descriptors or memory are short. */

/* http_system_cas.c */
/* Lets a worker update the pool's copy of the system's CAs, gives it to the transfer, and queues that again. If they
 * cannot be collected, libcurl has to load them itself. */
void system_cas_refresh(struct transfer *t);
void system_cas_cancel(struct transfer *t);
/* Appends each valid certificate of the file and the directory once. Returns 0 or a negative errno. */
int system_cas_collect(const char *file, const char *directory, struct buf *ret);

/* http_error.c: fills err from how a transfer ended; CURLE_OK clears it. */
void transfer_error(const struct transfer *t, CURLcode result, struct err *err);

/* http_proxy.c: the proxy for a URL, by the variables that kubelets, kubectl and containerd read (HTTPS_PROXY,
 * HTTP_PROXY and NO_PROXY, or in small letters) and by their rules; libcurl has others. "": none. The caller frees
 * *ret. Returns 0 or -EINVAL. */
int http_proxy_for(const char *url, char **ret, struct err *err);
