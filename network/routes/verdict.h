/* SPDX-License-Identifier: Apache-2.0 */
/*
 * verdict.h - what the tests of the paths mean: which ones have failed, whether to try the tunnel instead of a direct
 * route, and whether this node is cut off. Pure: time is a parameter.
 *
 * A wrong alarm stops scheduling, so each decision needs evidence that the other node is not simply down.
 */
#pragma once

#include "fallback.h"
#include "sample.h"

enum path_state {
    PATH_UNTESTED,
    PATH_WORKS,
    PATH_LOSES_LARGE, /* Only small packets get a response. */
    PATH_BROKEN,      /* The machine responds, but its pod network does not. */
    PATH_SILENT,      /* Nothing responds. */
    PATH_UNTESTABLE,  /* This machine cannot send the probes. */
};

struct path_health {
    struct route_path path; /* It owns the name. */
    enum path_state state;
    struct rt_probe_result evidence; /* of the last test that had that result */
    enum path_kind tested_kind;      /* The route may have changed since that test. */
    enum path_state last_result;
    unsigned repeats;    /* of the last result, on the current route */
    unsigned failures;   /* in a row, on the current route */
    int64_t failed_ms;   /* when the path stopped carrying packets */
    int64_t excused_ms;  /* when the state of the other Node was last in doubt */
    int64_t switched_ms; /* when is_fallback last changed */
    unsigned failed_fallbacks;
    unsigned offload_failures; /* tests in a row that have lost only the packets with an offloaded checksum */
    unsigned offload_pause;    /* tests until the next one that checks for that */
};

struct path_table {
    struct path_health items[SAMPLE_PATHS];
    size_t len;
};

bool path_has_same_route(const struct route_path *a, const struct route_path *b);
/* Replaces the paths, and keeps what is known of those that stay. Returns whether a path is new or has a new route. */
bool path_table_set(struct path_table *t, const struct route_path *paths, size_t len, int64_t now_ms);
void path_table_done(struct path_table *t);

/* Returns whether an echo reply is not enough for this test. Some drivers corrupt only TCP and UDP in VXLAN. */
bool path_tests_offload(const struct path_health *h);
/* Returns whether further responses cannot change the result. */
bool path_test_is_complete(const struct path_health *h, const struct rt_probe_result *result);
void path_record_test(struct path_health *h, const struct rt_probe_result *result, int64_t now_ms);
/* Returns whether the next tests are about to change the state. */
bool path_is_in_doubt(const struct path_health *h);
/* Appends a sentence about a state other than PATH_UNTESTED and PATH_WORKS. */
void path_describe_problem(const struct path_health *h, struct buf *ret);

enum { PATH_SAFE_MTU = RT_IPV6_MTU_MIN };

enum path_reach {
    REACH_UNKNOWN, /* Tests or a change of a route are under way. */
    REACH_SOME,    /* A peer is reachable, or there is no evidence against this node. */
    REACH_NONE,
};

struct path_verdict {
    enum path_reach reach;
    bool is_settled; /* Each path has a state, and no first attempt with the tunnel is under way. */
    size_t unreachable_peers;
    bool needs_safe_mtu;                        /* A tunnel loses packets that are larger than PATH_SAFE_MTU. */
    bool offload_is_broken[RT_ROUTE_FAMILY_NR]; /* of the checksums in this node's VXLAN link */
    struct fallback_change changes[SAMPLE_PATHS];
    size_t changes_len;
};
void path_table_evaluate(const struct path_table *t, int64_t now_ms, struct path_verdict *ret);
