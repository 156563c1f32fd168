/* SPDX-License-Identifier: Apache-2.0 */
/*
 * activity.h - the traffic of a pod that may sleep.
 *
 * These structs are also messages to and from a process that outlives an upgrade, so their layout must not change.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/ip.h"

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
