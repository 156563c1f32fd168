/* SPDX-License-Identifier: Apache-2.0 */
/* netlink_tc.h - limits traffic with the kernel's traffic control. All functions block. */
#pragma once

#include "kernel/netlink.h"

/* Limits the packets that leave by this link, in bits a second: the rest waits for a moment, or is dropped. */
int netlink_limit_rate(struct netlink *nl, int index, uint64_t bits, struct err *err);

/* Limits the packets that arrive at this link. Only leaving packets can be queued, so they pass a new ifb
 * interface with the name queue. The caller deletes it, also after a failure. -EOPNOTSUPP: a module is missing. */
int netlink_limit_arrival_rate(struct netlink *nl, int index, const char *queue, uint64_t bits, struct err *err);
