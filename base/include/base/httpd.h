/* SPDX-License-Identifier: Apache-2.0 */
/*
 * httpd.h - an HTTP/1.1 server on the loop, with any number of listeners: TLS, plain, unix sockets.
 *
 * The owner gets each request once, complete, and answers it at once or later, exactly once. A request that waits for
 * its answer occupies only a connection.
 *
 * The owner authenticates clients. A connection is a stranger's until the owner calls httpd_request_vouch(). A stranger
 * must send the head of its first request within LIMIT_HTTPD_HEAD_S. An address may have LIMIT_HTTPD_STRANGERS such
 * connections. When a listener is full, the server closes the oldest stranger's connection.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/cleanup.h"

struct loop;
struct err;
struct httpd;
struct httpd_request;

struct httpd_opts { /* all on the loop */
    /* The request is complete. */
    void (*serve)(void *user, struct httpd_request *r);
    /* Called before a new connection's handshake, to set a new certificate. Optional. */
    void (*arrive)(void *user);
    void *user;
    size_t body_max_bytes; /* of a request: 413 beyond. 0: bodies are passed over */
};
struct httpd *httpd_new(struct loop *loop, const struct httpd_opts *opts);
struct httpd *httpd_free(struct httpd *h); /* ends all connections, also upgraded ones. NULL */
DEFINE_CLEANUP(struct httpd *, httpd_free)

/* ---- Listeners ---- */

enum { HTTPD_LISTENERS_MAX = 4 };

struct httpd_listen {
    unsigned id;                    /* below HTTPD_LISTENERS_MAX; httpd_request_listener() returns it */
    const char *path;               /* of a unix socket with mode 0600; replaces an old one */
    const char *address;            /* else: "0.0.0.0", "::" */
    uint16_t port;                  /* 0: any free one */
    const char *cert_pem, *key_pem; /* NULL: without TLS */
    const char *priorities;         /* versions and ciphers, in GnuTLS's syntax; NULL: TLS 1.2 and newer */
    unsigned connections_max;
};
int httpd_listen(struct httpd *h, const struct httpd_listen *l, struct err *err);
uint16_t httpd_port(const struct httpd *h, unsigned id);   /* 0: there is none */
int httpd_listener_fd(const struct httpd *h, unsigned id); /* non-blocking, borrowed; -1: there is none */
/* For handshakes that begin from now on. -EINVAL: not a pair in PEM; the old one stays. */
int httpd_set_certificate(struct httpd *h, unsigned id, const char *cert_pem, const char *key_pem, struct err *err);

/* ---- Requests: strings are borrowed and live as long as the request ---- */

unsigned httpd_request_listener(const struct httpd_request *r);
const char *httpd_request_method(const struct httpd_request *r);
const char *httpd_request_path(const struct httpd_request *r);                     /* decoded */
const char *httpd_request_query(const struct httpd_request *r, const char *name);  /* the first; NULL: absent */
char **httpd_request_queries(const struct httpd_request *r, const char *name);     /* all, in order; caller frees */
const char *httpd_request_header(const struct httpd_request *r, const char *name); /* the first; NULL: absent */
char **httpd_request_headers(const struct httpd_request *r, const char *name);     /* all, in order; caller frees */
const struct buf *httpd_request_body(const struct httpd_request *r);
/* The client's address; that of a /64 network for IPv6, whose owner has 2^64 of them. "": a unix socket. */
const char *httpd_request_peer(const struct httpd_request *r);
/* The i-th certificate (DER) of the client's chain, its own first. false: there are no more. */
bool httpd_request_certificate(const struct httpd_request *r, unsigned i, const void **ret, size_t *ret_len);
/* The client is authenticated: its connection is no longer a stranger's. */
void httpd_request_vouch(struct httpd_request *r);
/* The client's credentials were wrong. The mark stays with the connection. */
void httpd_request_doubt(struct httpd_request *r);
bool httpd_request_is_doubted(const struct httpd_request *r);
/* fn is called once when the request is over: answered and sent, or its client has gone. */
void httpd_request_on_end(struct httpd_request *r, void (*fn)(void *user), void *user);

/* ---- Answers ---- */

void httpd_answer_header(struct httpd_request *r, const char *name, const char *value); /* before the answer */
void httpd_answer(struct httpd_request *r, unsigned status, const char *content_type, const char *body, size_t len);
/* The same without a copy, for large bodies. body is empty afterwards. */
void httpd_answer_take(struct httpd_request *r, unsigned status, const char *content_type, struct buf *body);
void httpd_answer_text(struct httpd_request *r, unsigned status, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Answers 101 Switching Protocols, and fn gets a plain stream. fd (taken): a non-blocking stream socket that ends
 * with the client's connection or the server; closing it ends the stream once everything written is sent. The request
 * ends with the call. protocol: the Upgrade header. If the request allows no upgrade, the answer is 400, and fn is not
 * called. */
typedef void (*httpd_upgrade_fn)(void *user, int fd);
void httpd_answer_upgrade(struct httpd_request *r, const char *protocol, httpd_upgrade_fn fn, void *user);

/* A streamed body. read: 0: something was appended; > 0: HTTPD_BODY_*; < 0: the connection is cut. */
enum {
    HTTPD_BODY_END = 1,
    HTTPD_BODY_SOON, /* more follows soon */
    HTTPD_BODY_WAIT, /* more may never follow: a client that has closed its side counts as gone */
};
struct httpd_body {
    int (*read)(struct httpd_body *b, struct buf *out, size_t max_bytes);
    void (*free)(struct httpd_body *b); /* the client has gone, or all is sent */
    struct httpd_request *request;      /* set by httpd_answer_body() */
};
void httpd_answer_body(struct httpd_request *r, const char *content_type, struct httpd_body *body); /* body: taken */
void httpd_body_wake(struct httpd_body *b); /* after SOON and WAIT: read() will be called again */
