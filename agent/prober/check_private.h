/* SPDX-License-Identifier: Apache-2.0 */
/* check_private.h - what the kinds of check share. */
#pragma once

#include "base/buf.h"
#include "base/loop.h"
#include "check_result.h"
#include "probe/check.h"

struct checks {
    struct loop *loop;
    struct rt_containers *containers;
    struct probers *probers;
    int probe_ttl;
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

/* "10.0.0.1:80", "[::1]:80"; host NULL or "": the pod's address. Caller owns. Pure */
char *check_authority(const struct check_question *q, const char *host, int port);
/* 0, or -EINVAL: `port "web" not found`. Pure */
int check_port(const struct check_question *q, const struct k8s_int_or_string *port, int *ret, struct err *err);
