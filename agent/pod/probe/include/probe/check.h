/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check.h - one check of a container, run once, for probes and hooks.
 *
 * Texts are the kubelet's. Unit tests and the simulator have a check_start() and check_cancel() of their own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "k8s/container.h"

struct loop;
struct rt_containers;

enum check_answer {
    CHECK_GOOD,
    CHECK_WARNING,  /* good, but text should be reported */
    CHECK_BAD,      /* text is the reason */
    CHECK_BROKEN,   /* the answer broke off: text is the reason. It does not count */
    CHECK_UNKNOWN,  /* the check could not run: text is the reason. It does not count */
    CHECK_SHORTAGE, /* The same, but a retry may succeed: the node lacks a resource, or the prober has failed. */
};

struct check_trace { /* what a failed check has cost the server */
    bool has_connected;
    bool is_throttled; /* The response was 429 or RESOURCE_EXHAUSTED, or had Retry-After. */
};

struct check_question { /* exactly one of the first four; a hook that sleeps needs no check */
    const struct k8s_exec_action *exec;
    const struct k8s_http_get_action *http_get;
    const struct k8s_tcp_socket_action *tcp_socket;
    const struct k8s_grpc_action *grpc;
    const struct k8s_container *container; /* its ports have names */
    const char *id;                        /* of the container, the runtime's */
    const char *address;                   /* of its pod; NULL: none */
    uint64_t owner;                        /* the subject of its pod; see base/subject.h */
    bool hook;                             /* any HTTP answer is good */
    bool failure_is_ignored;               /* See early_check.h. This does not change the check. */
    bool fails_fast;                       /* A gRPC check does not retry a connection that has failed. */
    int64_t timeout_ms;                    /* 0: none */
    int64_t listen_wait_ms;                /* An HTTP check retries a refused connection for this long. */
    int64_t response_wait_ms;              /* If not 0, it replaces the timeout once there is a connection. */
    struct check_trace *trace;             /* An HTTP or gRPC check writes to it until it ends. It may be NULL. */
};

struct check; /* under way; gone after done() */
/* Once, on the loop, never from within start(). text is borrowed and never NULL. */
typedef void (*check_done_fn)(void *user, enum check_answer answer, const char *text);

/* Over the network from this node, and through the runtime. Both borrowed until checks_free(). */
struct checks;
struct checks *checks_new(struct loop *loop, struct rt_containers *containers);
struct checks *checks_free(struct checks *c); /* none may be under way. NULL */
DEFINE_CLEANUP(struct checks *, checks_free)
void checks_mark_probes(struct checks *c); /* Their packets then do not keep a pod awake. */
/* For tests: the probers run this program instead of the caller's own (see prober.h). path is borrowed. */
void checks_set_prober_program(struct checks *c, const char *path);

/* question is borrowed during the call. */
struct check *check_start(struct checks *c, const struct check_question *question, check_done_fn done, void *user);
void check_cancel(struct check *check); /* done() does not come any more */
