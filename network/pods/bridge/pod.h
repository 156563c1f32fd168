/* SPDX-License-Identifier: Apache-2.0 */
/* pod.h - a pod's addresses and host ports, as the bridge's rules need them. Pure. */
#pragma once

#include "pods/bridge/range.h"
#include "pods/network_record.h"

struct bridge_pod {
    const struct network_record *record; /* borrowed */
    struct bridge_addresses addresses;
};
struct bridge_pod bridge_pod_of(const struct network_record *r);

struct bridge_mapping { /* a host port in one IP family */
    int family;
    int protocol;  /* enum rt_protocol */
    bool wildcard; /* host.address is 0.0.0.0 or ::, which stands for all of the node's addresses. */
    struct ip_endpoint host, pod;
};
/* for (size_t i = 0; bridge_pod_next_mapping(pod, &i, &m);) … */
bool bridge_pod_next_mapping(const struct bridge_pod *pod, size_t *i, struct bridge_mapping *ret);
/* -ENOTSUP: a hostIP is not an address of one of the pod's families. */
int bridge_pod_check_ports(const struct bridge_pod *pod, struct err *err);
/* Returns a host port that both pods want, or 0. */
int bridge_pod_conflict(const struct bridge_pod *a, const struct bridge_pod *b);
