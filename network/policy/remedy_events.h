/* SPDX-License-Identifier: Apache-2.0 */
/* remedy_events.h - tells each pod of a virtual node which policies other nodes lack for its connections. */
#pragma once

#include "base/loop.h"
#include "base/map.h"
#include "stand_in.h"

struct events;

struct policy_remedy_events {
    /* The owner sets these. The pointers are borrowed. */
    const struct policy_plan *plan;
    struct events *events;
    struct policy_stand_ins stand_ins;

    struct loop_timer timer;
    size_t position;     /* of the search in progress */
    bool is_outdated;    /* The plan has changed since that search began. */
    struct map reported; /* a pod's UID → the remedies that it has got */
};

void policy_remedy_events_init(struct policy_remedy_events *r, struct loop *loop);
/* Call it when the plan may have changed. */
void policy_remedy_events_schedule(struct policy_remedy_events *r);
void policy_remedy_events_forget(struct policy_remedy_events *r, const char *uid);
void policy_remedy_events_done(struct policy_remedy_events *r);
