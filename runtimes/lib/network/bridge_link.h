/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge_link.h - the netlink part of the bridge mode, as worker jobs: the bridge itself, a pod's
 * pair of interfaces, its address and routes.
 */
#pragma once

#include "address.h"
#include "base/worker.h"

struct bridge_link { /* filled by the owner, who keeps it and its strings until done */
    struct worker_job job;
    const char *bridge;
    unsigned mtu;                       /* 0: 1500, or that of the link with the address host, if it is less */
    bool finds_mtu;                     /* mtu is 0 at first, and the job sets it. */
    const char *host;                   /* NULL: not known */
    uint64_t ingress_bits, egress_bits; /* as in struct rt_network_pod */
    struct address_range range;
    bool prepare;     /* check and complete the bridge even if it is there */
    bool strays;      /* pods with addresses of an older range live on: the bridge keeps its own there */
    const char *name; /* of the pod's interface outside; NULL: only the bridge */
    const char *netns_path;
    uint32_t address;
    uint32_t group; /* of the bridge, when it was prepared */
    struct err err; /* code 0: done */
};

/* The link group of our bridges: whether the machine forwarded packets before the first of them. */
enum { BRIDGE_GROUP_OF_HOST = 0x4f415230, BRIDGE_GROUP_OF_ROUTER = 0x4f415231 };
static inline bool bridge_group_is_ours(uint32_t group)
{
    return group == BRIDGE_GROUP_OF_HOST || group == BRIDGE_GROUP_OF_ROUTER;
}
/* After a bridge of this group has gone: turns forwarding off again if it was the last, and no other program has a
 * bridge. */
struct netlink;
int bridge_link_restore_forwarding(struct netlink *nl, uint32_t group, struct err *err);

#define BRIDGE_LINK_NAME_BYTES 16
void bridge_link_name(const char *sandbox_id, char out[BRIDGE_LINK_NAME_BYTES]); /* pure */
void bridge_link_submit(struct bridge_link *l, struct loop *loop, worker_fn done);
