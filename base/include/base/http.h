/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http.h - HTTP requests on the loop.
 *
 * A pool is one set of connections for one purpose (a heartbeat never waits behind a watch): HTTP/2 is used and
 * multiplexed where the server offers it. A call is one request in flight, embedded in its owner and found again
 * with container_of(). Callbacks run on the loop, never inside http_call_start() or http_call_cancel(); on_done
 * comes exactly once for each started call, and never after http_call_cancel(). A callback may start and cancel
 * any call, also its own, and free its owner after cancelling or in on_done.
 *
 * A connection whose peer has fallen silent (no answer to data or to keep-alive probes) fails after
 * HTTP_SILENCE_MS; after a failure the pool opens a new connection instead of trusting an old one. An HTTP/2
 * connection survives one slow response, but not two in a row.
 *
 * The transport (libcurl) is hidden here: a simulator links another implementation of this header.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/loop.h"

#define HTTP_SILENCE_MS 10000

/* Certificates and trust of a connection. Immutable, counted references, loop thread only. */
struct http_tls;
struct http_tls_opts {
    const void *ca; /* PEM; these alone are trusted. NULL: the system's */
    size_t ca_len;
    const void *cert, *key; /* PEM, client certificate (with its chain) and key; NULL: none */
    size_t cert_len, key_len;
    bool insecure;           /* the server's certificate is not verified */
    const char *server_name; /* name the server's certificate must have, sent as SNI; NULL: the URL's host */
};
/* Bytes are copied. -EINVAL: not PEM, or the key does not belong to the certificate. */
int http_tls_new(const struct http_tls_opts *opts, struct http_tls **ret_tls, struct err *err);
struct http_tls *http_tls_ref(struct http_tls *tls);
struct http_tls *http_tls_unref(struct http_tls *tls); /* NULL */
DEFINE_CLEANUP(struct http_tls *, http_tls_unref)

struct http_pool;
struct ip_endpoint;
struct http_pool_opts {
    const char *name;         /* static, for logs */
    const char *user_agent;   /* copied; NULL: none is sent */
    const char *proxy;        /* URL; "": none; NULL: by HTTPS_PROXY, HTTP_PROXY and NO_PROXY, as kubelets read them:
                                 loopback is never asked through one */
    unsigned connections_max; /* to one host at a time, further calls wait; 0: no bound of our own */
    bool http1_only;          /* calls whose data is paused need a connection of their own */
    bool http2_only;          /* without asking first, also where nothing is secured: gRPC */
    bool single_use;          /* each call makes a connection of its own and closes it, as probes need */
    /* Called before each connection attempt to a server or proxy. It must not start or cancel a call. Optional. */
    void (*on_connect)(void *user, const struct ip_endpoint *peer);
    void *user;
};
struct http_pool *http_pool_new(struct loop *loop, const struct http_pool_opts *opts);
/* Calls still in flight are cancelled. NULL is fine. Not from within a callback of its own calls. */
struct http_pool *http_pool_free(struct http_pool *pool); /* NULL */
DEFINE_CLEANUP(struct http_pool *, http_pool_free)
/* Connections made until now take no new calls, and close when the last call on them has ended. */
void http_pool_retire(struct http_pool *pool);

struct http_header {
    const char *name, *value; /* value NULL: the library's own header of this name is left out */
};

/* One request. All of it is borrowed during http_call_start() only. */
struct http_request {
    const char *method; /* "GET", … */
    const char *url;    /* http or https, absolute */
    const char *socket; /* path of the unix socket behind which the URL's host is; NULL: it is asked over TCP */
    const struct http_header *headers;
    size_t headers_len;
    const char *authorization; /* value of that header; NULL: none. Never sent on to another host */
    const void *body;
    size_t body_len;
    struct http_tls *tls; /* NULL: the system's trust, no client certificate */

    int64_t connect_timeout_ms; /* 0: 10 s */
    int64_t dial_timeout_ms;    /* It limits name resolution and the TCP handshake, but not TLS. 0 means no limit. */
    int64_t total_timeout_ms;   /* from start to done; 0: none */
    int64_t idle_timeout_ms;    /* without any byte received (a paused call is not idle); 0: none */
    unsigned redirects_max;     /* so many are followed, but not from https to http; 0: a redirect is an answer like
                                   any other. Not together with a client certificate: -EINVAL */
    size_t body_max_bytes;      /* of the answer: -E2BIG beyond it. 0: 64 KiB. SIZE_MAX: streamed without bound */
    size_t receive_bytes;       /* libcurl's buffer, at least 16 KiB; 0: that, or more for HTTP/2 (http_ping.c) */
    bool gzip; /* The response may be compressed. It is delivered inflated, and body_max_bytes limits that size. */
    bool is_event_stream; /* Pauses in the response are normal, as in a watch, and so cause no ping (http_ping.c). */
    /* A starting server answers all queued TLS handshakes at once. To space its clients out again, a call that
     * has waited for the first byte waits as long again, but less than this. The timeouts keep running. */
    int64_t stagger_max_ms;
};

enum http_data { HTTP_DATA_OK, HTTP_DATA_PAUSE };

struct http_call;
/* The head of the final answer (after redirects); http_call_status() is set. Optional. */
typedef void (*http_head_fn)(struct http_call *c);
/*
 * A part of the body, borrowed. HTTP_DATA_PAUSE: this part was NOT taken and comes again after http_call_resume();
 * allowed only in a pool with http1_only.
 */
typedef enum http_data (*http_data_fn)(struct http_call *c, const void *data, size_t len);
/* err->code 0: an answer arrived completely, whatever its status. Else the transport failed: -ETIMEDOUT, -ECONNREFUSED,
 * -ENOENT (no such socket), -EHOSTUNREACH (name or route), -ECONNRESET, -EKEYREJECTED (certificates), -EPROTO (no TLS
 * where it was expected), -E2BIG, -ELOOP (redirects), -EINVAL (URL), -EIO. The message names method, URL (without its
 * query) and cause. */
typedef void (*http_done_fn)(struct http_call *c, const struct err *err);

struct http_call {
    http_head_fn on_head; /* NULL: none */
    http_data_fn on_data; /* NULL: the body is collected for http_call_body() */
    http_done_fn on_done;
    void *impl; /* private; NULL: not in flight */
};
void http_call_init(struct http_call *c, http_head_fn on_head, http_data_fn on_data, http_done_fn on_done);
/* 0: on_done will come. < 0: the request is not valid (URL, method, combination), nothing will come. */
int http_call_start(struct http_call *c, struct http_pool *pool, const struct http_request *request, struct err *err);
void http_call_cancel(struct http_call *c); /* also when not in flight; afterwards the owner may be freed */
void http_call_resume(struct http_call *c); /* after HTTP_DATA_PAUSE */
/* The collected body, complete in on_done and freed after it unless buf_take()n. */
struct buf *http_call_body(const struct http_call *c);
/* From on_head until on_done returns. */
int http_call_status(const struct http_call *c); /* 200, …; 0: no head yet */
/* In on_done: how far a failed call got. HTTP_CONNECTING includes the TLS handshake. */
enum http_stage { HTTP_RESOLVING, HTTP_CONNECTING, HTTP_CONNECTED };
enum http_stage http_call_stage(const struct http_call *c);
/* Last of that name, trailers included; NULL: absent. */
const char *http_call_header(const struct http_call *c, const char *name);
char *http_call_header_all(const struct http_call *c,
                           const char *name); /* joined with ", "; caller frees; NULL: absent */
/* The Date of the answer, in seconds since 1970; -1: absent. */
int64_t http_call_date_s(const struct http_call *c);
const char *http_call_url(const struct http_call *c); /* the last one, after redirects */
/* The URL that location means in an answer from url; caller owns; NULL: none. Pure */
char *http_url_resolve(const char *url, const char *location);
