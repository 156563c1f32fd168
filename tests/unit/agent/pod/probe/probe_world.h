/* SPDX-License-Identifier: Apache-2.0 */
/* probe_world.h - probes in virtual time, with answers from a script. */
#pragma once

#include "base/buf.h"
#include "k8s/object.h"
#include "probe/probes.h"

struct world {
    struct pod_cluster cluster;
    struct loop *loop;
    struct probes *probes;
    struct k8s_object *pod;
    /* one a question: + - ! (a warning) ? (it could not be asked) ~ (it broke off); the last one for ever */
    const char *answers;
    int64_t answer_ms;
    size_t under_way;
    size_t checks;
    size_t other_checks;
    int64_t
        good_from_ms; /* if not 0: checks fail before this time and succeed from then on, without "ask" in the story */
    /* The server listens from the start. Its one worker serves from serves_from_ms on, and takes answer_ms for
     * each request, also for an abandoned one. */
    struct {
        bool listens;
        int64_t serves_from_ms;
        bool ignores_first_connection;
        size_t rate_limit; /* 0: none */
    } server;
    struct buf story; /* "1000 ask; 1000 passed readiness a#0" */
};
extern struct world w;

#define EXEC "'exec':{'command':['true']},"
#define GRPC "'grpc':{'port':80},"
#define HTTP "'httpGet':{'port':80},"

void setup(void);
void teardown(void);
/* A pod with one container "a" and this probe, which is a TCP probe unless it begins with EXEC, GRPC or HTTP. */
struct k8s_object *pod_new(const char *uid, const char *probe);
void make_pod(const char *probe);
/* Sets the probes of a container that runs since started_ms (of the test's time), for the attempt-th time. */
void set(enum probe_kind kind, uint32_t attempt, int64_t started_ms, enum probe_verdict verdict);
void expect(const char *story);
