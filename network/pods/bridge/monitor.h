/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.h - notices when another program has changed what the bridge needs outside its nftables tables: its link and
 * addresses, IP forwarding, and the iptables firewall.
 */
#pragma once

#include <stdint.h>

#include "base/loop.h"

struct bridge_monitor;
struct mnl_socket;

typedef void (*bridge_monitor_fn)(struct bridge_monitor *m);

struct bridge_monitor { /* Its members are private. It is zeroed while it is stopped. */
    bridge_monitor_fn on_change;
    struct mnl_socket *socket; /* NULL if it could not be opened */
    struct loop_fd fd;
    struct loop_timer settling, poll;
    int bridge_index; /* 0: not known yet */
    bool watches_firewall;
    uint64_t legacy_fingerprint;
};

/* on_change is called at most once a second. Only later changes are reported. A running monitor stays as it is. */
void bridge_monitor_start(struct bridge_monitor *m, struct loop *loop, bool watches_firewall,
                          bridge_monitor_fn on_change);
void bridge_monitor_stop(struct bridge_monitor *m);
/* The following do nothing while the monitor is stopped. */
void bridge_monitor_set_bridge(struct bridge_monitor *m, int index);
void bridge_monitor_set_checked_rules(struct bridge_monitor *m, uint64_t legacy_fingerprint); /* Others are reported. */
void bridge_monitor_report_firewall(struct bridge_monitor *m); /* for the notifications of iptables-nft */
