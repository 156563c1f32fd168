/* SPDX-License-Identifier: Apache-2.0 */
/*
 * httpd_private.h - shared by the files of httpd/.
 *
 *   network ──▶ connection (TLS or not) ──▶ parser ──▶ request ──▶ owner
 *   network ◀── connection              ◀────────── response  ◀── owner
 *
 * A connection has one request at a time, and one buffer for each direction. A buffer is filled only when it is empty,
 * so neither side can outrun the other.
 */
#pragma once

#include <gnutls/gnutls.h>
#include <llhttp.h>
#include <netinet/in.h>

#include "base/fair_queue.h"
#include "base/httpd.h"
#include "base/list.h"
#include "base/loop.h"

/* ---- listener.c ---- */

/* A serving certificate and its key, for as long as a session may look at them. */
struct httpd_credentials {
    unsigned refs;
    gnutls_certificate_credentials_t pair;
};
struct httpd_credentials *httpd_credentials_ref(struct httpd_credentials *c);
struct httpd_credentials *httpd_credentials_unref(struct httpd_credentials *c); /* NULL */
DEFINE_CLEANUP(struct httpd_credentials *, httpd_credentials_unref)

struct httpd_listener {
    struct httpd *httpd;
    unsigned id;
    int fd;
    uint16_t port;
    char *path; /* NULL: not a unix socket */
    struct loop_fd source;
    struct loop_timer pause;               /* out of descriptors: accepting goes on a little later */
    struct httpd_credentials *credentials; /* of the next handshake; NULL: without TLS */
    char *priorities;
    struct list connections; /* the oldest first */
    size_t connections_len, connections_max;
};
struct httpd_listener *httpd_listener_free(struct httpd_listener *l); /* cuts all its connections. NULL */
DEFINE_CLEANUP(struct httpd_listener *, httpd_listener_free)
void httpd_listener_watch(struct httpd_listener *l); /* for new connections, while there is room */

/* ---- connection.c ---- */

enum { HTTPD_PEER_BYTES = INET6_ADDRSTRLEN, HTTPD_READ_BYTES = 16 * 1024 };
enum httpd_standing { HTTPD_STRANGER, HTTPD_DOUBTED, HTTPD_VOUCHED };
enum httpd_stage { HTTPD_HANDSHAKE, HTTPD_REQUESTS, HTTPD_UPGRADED, HTTPD_DRAIN };

struct httpd_input {
    char data[HTTPD_READ_BYTES];
    size_t at, len; /* not passed on yet: data[at .. at + len) */
};

struct httpd_connection {
    struct httpd_listener *listener;
    struct list node;
    struct list turn; /* in the strangers' queue */
    enum httpd_stage stage;
    char peer[HTTPD_PEER_BYTES];
    enum httpd_standing standing;
    bool greeted; /* the head of a request has come */
    struct httpd_request *request;
    gnutls_session_t session;              /* NULL: without TLS */
    struct httpd_credentials *credentials; /* that the session points to */
    int net_fd;
    struct loop_fd net;
    struct loop_timer deadline; /* of the first head, then of a client that makes no progress, then of the farewell */
    struct loop_defer more;     /* work without an event of a descriptor */
    struct httpd_input in;
    bool in_ended; /* The client sends no more, and "in" is empty. */
    struct buf out;
    size_t out_sent;
    bool out_ended; /* Nothing follows what is in "out". */
    /* after an upgrade */
    int owner_fd;
    struct loop_fd owner;
    bool in_end_is_passed;
};

/* fd: taken. peer: as httpd_request_peer() returns it. */
void httpd_connection_start(struct httpd_listener *l, int fd, const char *peer);
void httpd_connection_advance(struct httpd_connection *c); /* It may free the connection. */
void httpd_connection_wake(struct httpd_connection *c);    /* It advances the connection soon. */
void httpd_connection_cut(struct httpd_connection *c);     /* It frees the connection, and ends its request. */
/* Sends as much of the queued output as the network takes now, and then cuts the connection. */
void httpd_connection_close(struct httpd_connection *c);
/* The connection to close for a new one of this peer. NULL: none. */
struct httpd_connection *httpd_connection_to_cut(struct httpd_listener *l, const char *peer);
/* Whether a new one can be accepted, if need be by closing a stranger's. */
bool httpd_connection_has_room(const struct httpd_listener *l);

/* ---- strangers.c ---- */

struct httpd_strangers {
    struct fair_queue waiting;
    struct loop_defer step;
    struct loop_timer pause;
    int64_t paid_boot_ns; /* when the past steps will be within their share of the time */
};
void httpd_strangers_init(struct httpd_strangers *s, struct loop *loop);
void httpd_strangers_stop(struct httpd_strangers *s);
/* Calls httpd_connection_advance() in the connection's turn, unless it is removed before. */
void httpd_strangers_add(struct httpd_strangers *s, struct httpd_connection *c);
void httpd_strangers_remove(struct httpd_strangers *s, struct httpd_connection *c);

/* ---- httpd.c ---- */

struct httpd {
    struct loop *loop;
    struct httpd_opts opts;
    struct httpd_strangers strangers;
    struct httpd_listener *listeners[HTTPD_LISTENERS_MAX];
    size_t long_heads; /* the requests whose heads are larger than LIMIT_HTTPD_HEAD_BYTES */
};

/* ---- request.c ---- */

enum httpd_response_stage { RESPONSE_HEAD, RESPONSE_BODY, RESPONSE_DONE }; /* what is formatted next */

struct httpd_request {
    struct httpd_connection *connection;
    void (*on_end)(void *user);
    void *on_end_user;
    bool is_ending; /* It is being freed, and its connection may be gone. */

    /* The parser sets these. */
    llhttp_t parser;
    const char *method;
    struct buf target, path;
    struct buf headers, query; /* Names and values alternate, and each ends with a NUL byte. */
    struct buf body;
    bool has_head, has_long_head;
    bool follows_cr;  /* The last byte of the head so far was a CR. */
    bool is_complete; /* It has arrived whole, or is refused. */
    bool is_http_1_0, expects_continue, keeps_alive, body_is_too_large;
    unsigned refusal_status; /* 0: it is valid */
    const char *refusal_reason;

    /* The response */
    unsigned status; /* 0: the owner has not responded yet */
    enum httpd_response_stage response_stage;
    struct buf response_headers, response_body;
    struct httpd_body *stream;
    int stream_pause; /* HTTPD_BODY_SOON or HTTPD_BODY_WAIT until the stream wakes, and otherwise 0 */
    httpd_upgrade_fn upgrade;
    void *upgrade_user;
};

struct httpd_request *httpd_request_new(struct httpd_connection *c);
/* Passes a complete request to the owner, or responds with its refusal. */
void httpd_request_serve(struct httpd_request *r);
struct httpd_request *httpd_request_free(struct httpd_request *r); /* It tells the owner, and returns NULL. */

/* ---- parser.c ---- */

void httpd_parser_init(struct httpd_request *r);
/* Returns how many of the bytes belong to this request, and sets is_complete at its end. */
size_t httpd_parser_feed(struct httpd_request *r, const char *data, size_t len);

/* ---- response.c ---- */

/* Puts the next piece of the response into the empty buffer. Returns false if there is none now. */
bool httpd_response_fill(struct httpd_request *r, struct buf *out);

/* ---- upgrade.c ---- */

/* Gives the owner of the connection's request its socket. Returns 0 or -errno. */
int httpd_upgrade_begin(struct httpd_connection *c);
/* These two return true if they have made progress. */
bool httpd_upgrade_pass_input(struct httpd_connection *c);
bool httpd_upgrade_fill_output(struct httpd_connection *c);
