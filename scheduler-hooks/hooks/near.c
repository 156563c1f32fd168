/* SPDX-License-Identifier: Apache-2.0 */
/*
 * near.c - close to the applications that the pod calls: hooks.oarsman.dev/calls names them, each with a weight
 * ("db=3, cache"). An application is the pods with that label app.kubernetes.io/name, or app.
 *
 * Calls go to all pods of an application alike, so the mean round trip to them counts. It is summed up for
 * every zone as the pods come and go.
 */
#include <string.h>

#include "base/str.h"
#include "hook.h"

enum {
    TRIPS, /* microseconds to all pods of an application together, from a zone */
    PODS,  /* of an application */
};

static void near_count(struct hook_world *w, struct place *at, const struct hook_pod *pod, int sign)
{
    if (!pod) {
        const char *zone = json_map_get(&at->node->metadata.labels, "topology.kubernetes.io/zone");
        at->fact[HOOK_near] = zone ? (int64_t)str_hash(zone, strlen(zone)) : 0;
        return;
    }
    const struct hook_labels *labels = &pod->metadata.labels;
    uint64_t app = labels->name.value ? labels->name.value : labels->app.value, zone = (uint64_t)at->fact[HOOK_near];
    if (!app || !zone || w->config->round_trips_len == 0)
        return;
    tally_add(&w->tally, hook_key(HOOK_near, PODS, app, 0), sign);
    for (size_t i = 0; i < w->config->round_trips_len; i++) {
        const struct round_trip *r = &w->config->round_trips[i];
        if (r->from == zone)
            tally_add(&w->tally, hook_key(HOOK_near, TRIPS, app, r->to), sign * r->us);
        if (r->to == zone && r->from != zone)
            tally_add(&w->tally, hook_key(HOOK_near, TRIPS, app, r->from), sign * r->us);
    }
}

static double near_score(const struct hook_world *w, const struct place *at, const struct hook_request *q,
                         struct buf *why)
{
    const char *calls = q->pod->metadata.annotations.near;
    double weights = 0, us = 0;
    for (struct hook_item callee; at->fact[HOOK_near] && hook_item_next(&calls, &callee);) {
        int64_t pods = tally_get(&w->tally, hook_key(HOOK_near, PODS, callee.name, 0));
        if (pods <= 0)
            continue;
        us += callee.amount / (double)pods *
              (double)tally_get(&w->tally, hook_key(HOOK_near, TRIPS, callee.name, (uint64_t)at->fact[HOOK_near]));
        weights += callee.amount;
    }
    if (weights <= 0)
        return HOOK_ABSTAINS;
    if (why)
        buf_printf(why, "%.1f ms to the applications it calls", us / weights / 1000);
    return -us / weights;
}

const struct hook hook_near = { .relative = true, .count = near_count, .score = near_score };
