/* SPDX-License-Identifier: Apache-2.0 */
/* netlink_copy.h - gives an interface the configuration of an interface in another network namespace. Blocking. */
#pragma once

#include "kernel/netlink.h"

struct netlink_copy {
    struct netlink *from, *to;
    int from_index, to_index; /* The second interface must be up. */
    bool with_ipv6;
};

/* Copies the addresses, the routes of the main table, and the permanent neighbours. */
int netlink_copy_configuration(const struct netlink_copy *copy, struct err *err);
