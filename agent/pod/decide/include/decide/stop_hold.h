/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stop_hold.h - how long a ready endpoint of a Service keeps serving before it gets its hook and its signal. Pure.
 *
 * The cluster learns of a pod's end at the same time as its node, so proxies still send it connections for a moment. A
 * server that has closed its port refuses those.
 *
 * No proxy acknowledges a change. The hold therefore lasts until this node's rules have dropped the pod, and then until
 * no connection has arrived for half a second, which covers other nodes and ingress controllers. The grace period
 * begins afterwards.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "decide/record.h"

enum { STOP_HOLD_MAX_MS = 3000 };

enum service_rules {
    SERVICE_RULES_UNKNOWN, /* Another program implements Services. */
    SERVICE_RULES_HAVE_POD,
    SERVICE_RULES_LACK_POD,
};

struct stop_hold { /* All zero: the stop is not held. */
    int64_t since_boot_ns;
    int64_t until_boot_ns;
    int64_t grace_ms;        /* of the stop, when the hold began */
    bool is_withdrawn;       /* This node's rules have dropped the pod. */
    int64_t counted_boot_ns; /* the time of the last count; 0 before the first one */
    uint64_t connections;    /* that the pod had accepted by then */
};

/* Returns true if the stop of this pod must be held, provided that a Service selects it. */
bool stop_hold_applies(const struct pod_record *r, const struct now *now);
struct stop_hold stop_hold_begin(const struct pod_record *r, const struct now *now);

/* Both are called repeatedly during the hold. connections is the pod's total, or 0 if that is unknown. */
void stop_hold_record_rules(struct stop_hold *hold, enum service_rules rules, const struct now *now);
void stop_hold_record_connections(struct stop_hold *hold, uint64_t connections, const struct now *now);

/* Returns false once the hold is over. Its duration is then added to the pod's grace period, so stop calling. */
bool stop_hold_continues(const struct stop_hold *hold, struct pod_record *r, const struct now *now);
