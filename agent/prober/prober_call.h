/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prober_call.h - hands a connection to a prober, which sends the request and reads the response.
 *
 * One prober serves the checks of all pods. A second one serves those that name a host, so that an ordinary pod cannot
 * take over a process that gets connections to the node's loopback address. If a prober fails, the pod whose input it
 * read last gets a prober of its own, for as long as that one keeps failing. A response that crashes a prober every
 * time therefore interrupts the checks of other pods only once.
 */
#pragma once

#include "base/list.h"
#include "dial.h"
#include "probe/check.h"
#include "prober_protocol.h"

struct probers;
struct probers *probers_new(struct loop *loop);
struct probers *probers_free(struct probers *all); /* No call may be under way. */
void probers_set_program(struct probers *all, const char *path);

struct prober_call;
/* Called once for each start. CHECK_SHORTAGE also means that the prober has failed. */
typedef void (*prober_call_fn)(struct prober_call *call, enum check_answer answer, const char *text);

struct prober_target {
    uint64_t owner;            /* the subject of the pod */
    const char *host;          /* The call connects to no other one. Borrowed until the call is stopped. */
    bool names_host;           /* The host is from the spec, and not the pod's address. */
    int ttl;                   /* See base/ttl.h. */
    bool keeps_alive;          /* See dial.h. */
    struct check_trace *trace; /* may be NULL */
};

struct prober_call { /* The owner embeds it. */
    struct probers *all;
    struct prober_target target;
    prober_call_fn fn;
    struct prober *prober; /* NULL: not running */
    uint64_t id;
    int connections_left;
    struct dial dial;
    struct loop_timer overdue;
};

/* Also starts the prober, so that it is ready when the connection is. */
void prober_call_init(struct prober_call *call, struct probers *all, const struct prober_target *target,
                      prober_call_fn fn);
/* Takes fd, and sets the command's id and owner. If there is no prober, it fails, and fn is not called. */
int prober_call_start(struct prober_call *call, struct prober_command *command, int fd, struct err *err);
void prober_call_stop(struct prober_call *call); /* also if it is not running, or only zeroed */
