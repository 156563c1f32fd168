/* SPDX-License-Identifier: Apache-2.0 */
/*
 * httpd_private.h - shared by the files of httpd/.
 *
 *   network ◀─▶ connection (TLS or not) ◀─socket pair─▶ libmicrohttpd ◀─▶ request ◀─▶ owner
 *
 * The HTTP library can do TLS itself, but not on a loop of ours: it polls without end during a handshake, and
 * it forwards a stream that was switched to another protocol four bytes at a time. So all it sees is a socket pair, and
 * a connection is a relay with one buffer for each direction: a side that does not take is not read from the other.
 */
#pragma once

#include <gnutls/gnutls.h>
#include <microhttpd.h>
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

enum { HTTPD_PEER_BYTES = INET6_ADDRSTRLEN, RELAY_BYTES = 16 * 1024 };
enum httpd_standing { HTTPD_STRANGER, HTTPD_DOUBTED, HTTPD_VOUCHED };
enum httpd_stage { HTTPD_HANDSHAKE, HTTPD_FIRST_LINE, HTTPD_OPEN, HTTPD_DRAIN, HTTPD_CUT };

struct relay_buffer {
    char data[RELAY_BYTES];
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
    int net_fd, plain_fd;
    struct loop_fd net, plain;
    struct loop_timer deadline;  /* of the first head, then of a client that takes nothing, then of the farewell */
    struct loop_defer more;      /* work without an event of a descriptor */
    int64_t stall_s;             /* a client that takes nothing is cut off after this time */
    struct relay_buffer in, out; /* from and to the client */
    bool in_ended, in_passed;    /* the client has ended; the plain side knows */
    bool out_ended;              /* the plain side has ended */
    bool shared;                 /* the HTTP library holds it too */
    uint64_t number;             /* by which the library's connection is found to be this one */
};

/* fd: taken. peer: as httpd_request_peer() returns it. */
void httpd_connection_start(struct httpd_listener *l, int fd, const char *peer);
void httpd_connection_advance(struct httpd_connection *c); /* It may free the connection. */
void httpd_connection_cut(struct httpd_connection *c);
/* Sends as much of the queued output as the network takes now, and then cuts the connection. */
void httpd_connection_close(struct httpd_connection *c);
/* Whether the HTTP library holds it, too: then it outlives its network. */
void httpd_connection_share(struct httpd_connection *c, bool shared);
/* The request that it carries now. NULL: none. The first one ends the time that a stranger has. */
void httpd_connection_carry(struct httpd_connection *c, struct httpd_request *r);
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

struct httpd_daemon {
    struct httpd *httpd;
    struct MHD_Daemon *mhd; /* without threads: its epoll descriptor and its timeout are sources of our loop */
    struct loop_fd epoll;
    struct loop_timer timeout;
};

struct httpd {
    struct loop *loop;
    struct httpd_opts opts;
    struct httpd_daemon ordinary, long_heads; /* The second is started when it is first needed. */
    struct httpd_strangers strangers;
    struct loop_defer soon;
    bool running, stopped;
    struct httpd_listener *listeners[HTTPD_LISTENERS_MAX];
    uint64_t connections; /* given to the library, ever */
    struct list requests;
};
void httpd_run_soon(struct httpd *h); /* after MHD_resume_connection() */
/* A connection is ready for HTTP. fd: taken. */
void httpd_take(struct httpd *h, struct httpd_connection *c, int fd, bool long_head);

/* ---- request.c ---- */

struct httpd_request {
    struct httpd *httpd;
    struct list node;
    struct MHD_Connection *mhd;
    struct httpd_connection *connection;
    unsigned listener;
    char *method, *path;
    struct buf body;
    bool too_large;                /* refused: body is not complete */
    bool served;                   /* the owner has it */
    bool suspended;                /* the library waits for us */
    bool gone;                     /* the client has closed its connection */
    struct MHD_Response *response; /* to be queued when the library calls next */
    unsigned status;
    char **headers; /* of the answer: name, value, … */
    void (*on_end)(void *user);
    void *on_end_user;
    /* of an answer that comes by and by */
    struct httpd_body *stream;
    struct buf ready; /* read from the stream, not yet taken */
    bool idle;        /* the stream waits for something that may never come */
    /* of an upgrade */
    httpd_upgrade_fn upgrade;
    void *upgrade_user;
};

/* NULL: its client has gone. */
struct httpd_request *httpd_request_new(struct httpd *h, struct MHD_Connection *connection, const char *method,
                                        const char *path);
enum MHD_Result httpd_request_advance(struct httpd_request *r, const char *upload, size_t *upload_len);
void httpd_request_free(struct httpd_request *r);
void httpd_request_leave(struct httpd_request *r); /* its client has gone, or the server goes */
void httpd_request_client_ended(struct httpd_request *r);
