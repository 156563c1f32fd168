/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stop_hold.h - how long a ready endpoint of a Service keeps serving before it gets its hook and its signal. Pure.
 *
 * The cluster learns of a pod's end at the same time as its node, so proxies still send it connections for a moment. A
 * server that has closed its port refuses those.
 *
 * No proxy acknowledges a change. The hold therefore lasts until this node's rules have dropped the pod, and then until
 * no connection has arrived for half a second, which covers other nodes and ingress controllers. The grace period
 * begins afterwards. A shutdown of the machine does not wait, so a hold takes at most half of the time that is left,
 * and the grace period ends with that time.
 *
 * On a virtual node, a hold also precedes the restart of a pod whose placeholder ends. An upgrade or a drain ends the
 * placeholders together with the node, and they keep their addresses until their pods have stopped.
 *
 * The removal of a virtual node deletes its permissions together with its outer pod. The node cannot report that its
 * pods end, so they stay in their Services until the control plane collects the pods of the missing Node. They serve
 * until then.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "decide/observed.h"

enum {
    STOP_HOLD_MAX_MS = 3000,
    STOP_HOLD_REPORT_MS = 5000,  /* On a virtual node, it may first wait this long for the response to its status. */
    STOP_HOLD_DENIED_MS = 80000, /* The pod collector runs every 20 s, and waits 40 s for a missing Node. */
};

enum service_rules {
    SERVICE_RULES_UNKNOWN, /* Another program implements Services. */
    SERVICE_RULES_HAVE_POD,
    SERVICE_RULES_LACK_POD,
};

struct stop_hold { /* All zero: the stop is not held. */
    int64_t since_boot_ns;
    int64_t until_boot_ns;
    int64_t limit_boot_ns;
    int64_t grace_ms;        /* A request to end with less than this ends the hold. */
    bool is_withdrawn;       /* This node's rules have dropped the pod. */
    int64_t counted_boot_ns; /* the time of the last count; 0 before the first one */
    uint64_t connections;    /* that the pod had accepted by then */
};

/* Returns true if the stop of this pod must be held, provided that a Service selects it. */
bool stop_hold_applies(const struct pod_record *r, const struct now *now);
/* The same for a pod of a virtual node that has not been asked to end, but loses its address. */
bool stop_hold_applies_to_lost_address(const struct pod_record *r, const struct pod_observed *observed);
/* A pod with a preStop hook has planned its own time. Returns true if a shutdown has none to spare for a hold. */
bool stop_hold_would_shorten_hook(const struct k8s_pod *pod, const struct pod_record *r, const struct now *now);
struct stop_hold stop_hold_begin(const struct pod_record *r, const struct now *now);

/* Both are called repeatedly during the hold. connections is the pod's total, or 0 if that is unknown. */
void stop_hold_record_rules(struct stop_hold *hold, enum service_rules rules, const struct now *now);
void stop_hold_record_connections(struct stop_hold *hold, uint64_t connections, const struct now *now);
/* Is called during a hold on a virtual node. is_denied: the API server has refused the pod's last status. */
void stop_hold_record_report(struct stop_hold *hold, const struct k8s_pod *pod, struct pod_record *r,
                             const struct pod_observed *observed, bool is_denied, const struct now *now);

/* Returns false once the hold is over. Its duration is then added to the pod's grace period, so stop calling. */
bool stop_hold_continues(const struct stop_hold *hold, struct pod_record *r, const struct now *now);
