/* SPDX-License-Identifier: Apache-2.0 */
/* tester.h - tests a sample of the paths to other nodes, in rounds. It does nothing while there are no paths. */
#pragma once

#include "base/loop.h"
#include "verdict.h"

struct path_tester {
    struct path_table table;
    struct rt_probe *probes[SAMPLE_PATHS]; /* the tests that are under way, by their index in the table */
    unsigned tick;                         /* of the current round; 0: there is none. */
    int taps[RT_ROUTE_FAMILY_NR];          /* negative: closed */
    bool needs_tap[RT_ROUTE_FAMILY_NR];    /* in the current round */
    struct loop_timer timer;
    void (*on_round)(struct path_tester *t);
};

/* on_round() is called after each round. */
void path_tester_init(struct path_tester *t, struct loop *loop, void (*on_round)(struct path_tester *t));
void path_tester_set_paths(struct path_tester *t, const struct route_path *paths, size_t len);
/* The Nodes may be outdated, so that a Node is still Ready proves nothing up to now. */
void path_tester_distrust_nodes(struct path_tester *t);
