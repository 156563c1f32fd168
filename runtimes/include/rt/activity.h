/* SPDX-License-Identifier: Apache-2.0 */
/*
 * activity.h - the requests of a pod's sleep, and the traffic of a pod that may sleep.
 *
 * The verbs and structs are also messages to and from a process that outlives an upgrade, so their numbers and their
 * layout must not change.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/ip.h"

/* A verb goes unchanged from the agent's decision, through struct rt_sandboxes_ops, to the waker. An *asleep* pod is
 * either *reclaimed*, by a trim, or *frozen*. */
enum rt_sleep_verb {
    RT_SLEEP_NONE = 0,
    RT_SLEEP_SAMPLE = 6, /* activity() */
    /* For sleep(): a trim moves the pod's memory to swap while it runs. */
    RT_SLEEP_TRIM = 8,         /* -EBUSY if the pod has been streaming data within idle_ms, or a user arrives. */
    RT_SLEEP_TRIM_AGAIN = 9,   /* -EBUSY if a user arrives. */
    RT_SLEEP_TRIM_URGENT = 10, /* It does not wait for other pods' trims, and traffic does not end it. */
    /* For sleep(): a freeze is -EBUSY if a packet has come since the last activity(), or a thread is running. */
    RT_SLEEP_FREEZE = 7,           /* -EBUSY if a connection is open. */
    RT_SLEEP_FREEZE_CONNECTED = 2, /* -EBUSY if one awaits a response, or has sent data within twice idle_ms. */
    RT_SLEEP_THAW = 4,             /* thaw() */
    RT_SLEEP_WAKE = 5,             /* wake() */
    /* Only a backend uses these two, with its waker. */
    RT_SLEEP_AWAIT_THAW = 3,
    RT_SLEEP_AWAIT_USER = 11,
};
static inline bool rt_sleep_is_trim(enum rt_sleep_verb verb)
{
    return verb == RT_SLEEP_TRIM || verb == RT_SLEEP_TRIM_AGAIN || verb == RT_SLEEP_TRIM_URGENT;
}
static inline bool rt_sleep_is_freeze(enum rt_sleep_verb verb)
{
    return verb == RT_SLEEP_FREEZE || verb == RT_SLEEP_FREEZE_CONNECTED;
}

enum { RT_MONITORING_ITEMS = 16, RT_MONITORING_PATH_BYTES = 48, RT_ACTIVITY_FLOWS = 4 };

/* The traffic that does not come from users. A list that is not full ends with an item that is all zero. */
struct rt_monitoring {
    uint16_t ports[RT_MONITORING_ITEMS]; /* of the pod */
    struct rt_monitoring_source {
        struct ip_address network;
        uint16_t prefix_len;
    } sources[RT_MONITORING_ITEMS];
    char paths[RT_MONITORING_ITEMS][RT_MONITORING_PATH_BYTES]; /* of GET and HEAD requests in plain HTTP/1 */
};

/* What a pod has received since the previous sample, apart from its own probes. */
struct rt_activity {
    struct ip_endpoint flows[RT_ACTIVITY_FLOWS]; /* a user's address, and the pod's port or 0 */
    uint8_t flows_len;
    bool has_more;      /* There was more traffic than has been examined. */
    bool had_packets;   /* of any kind, including monitoring */
    bool is_incomplete; /* The pod has not been observed for all of that time. */
};
