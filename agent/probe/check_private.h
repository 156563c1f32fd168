/* SPDX-License-Identifier: Apache-2.0 */
/* check_private.h - what the kinds of check share. */
#pragma once

#include "base/buf.h"
#include "base/http.h"
#include "base/loop.h"
#include "probe/check.h"

struct checks {
    struct loop *loop;
    struct rt_containers *containers;
    struct http_pool *http, *grpc;
    struct http_tls *tls; /* trusts every server: the address identifies it */
};

struct check { /* first in the struct of each kind */
    struct checks *all;
    check_done_fn done;
    void *user;
    void (*free)(struct check *c); /* ends what is under way */
    struct loop_defer later;       /* for a result that is known at once */
    enum check_answer answer;
    char *text;
};

typedef struct check *(*check_start_fn)(struct checks *all, const struct check_question *q);
struct check *check_http_start(struct checks *all, const struct check_question *q);
struct check *check_grpc_start(struct checks *all, const struct check_question *q);

void check_init(struct check *c, struct checks *all, void (*free)(struct check *c));
void check_end(struct check *c, enum check_answer answer, const char *text); /* reports the result, frees */
/* The same in the next round, from within start(). text: taken. */
void check_end_later(struct check *c, enum check_answer answer, char *text);
/* Returns output as a message, without the NUL bytes that would truncate it. The caller frees it. Pure. */
char *check_message(const char *output, size_t len);
/* Returns the result for a connection error. A shortage on the node says nothing about the container. Pure. */
enum check_answer check_failure(int code);

/* "10.0.0.1:80", "[::1]:80"; host NULL or "": the pod's address. Caller owns. Pure */
char *check_authority(const struct check_question *q, const char *host, int port);
/* 0, or -EINVAL: `port "web" not found`. Pure */
int check_port(const struct check_question *q, const struct k8s_int_or_string *port, int *ret, struct err *err);
/* The reason why there is no connection, in the words of Go's net package: "dial tcp 10.0.0.1:80: connect:
 * connection refused". NULL: it was something else. Caller owns. Pure */
char *check_dial_error(const char *authority, const struct err *err);

/*
 * ---- plain.c: one request over plain TCP to an address ----
 *
 * There are hundreds of probes a second, each on a connection of its own. A library that can do all of HTTP costs more
 * than the kernel does there; it is used for every answer that plain.c does not understand.
 */

struct plain_call;
/* 0: there is more in answer, or over is set; of a call without a question: the connection was accepted. Else the
 * reason why there is no answer: -ECONNREFUSED, -ETIMEDOUT … The call goes on until plain_stop(). */
typedef void (*plain_fn)(struct plain_call *c, int code);

struct plain_call { /* all zero: none */
    struct loop_fd socket;
    struct loop_timer end;
    plain_fn fn;
    struct buf question, answer; /* the owner begins them, and may leave the first empty */
    bool connected, over;        /* over: the server has closed its side */
    int code;
};

/* false: address is a name, and nothing was begun. Timeout in milliseconds; 0: none. */
bool plain_start(struct plain_call *c, struct loop *loop, const char *address, int port, int64_t timeout_ms,
                 plain_fn fn);
void plain_stop(struct plain_call *c); /* again is fine; the buffers stay */

/* The status of the answer, once all of it is here, or max_bytes of its body; 0: it is not yet, -1: that is no simple
 * answer. *ret_body: where the body begins. Pure */
int plain_http_status(const struct plain_call *c, size_t max_bytes, const char **ret_body);
/* Of an answer that is here; caller owns; NULL: there is none. Pure */
char *plain_http_header(const struct plain_call *c, const char *name);
