/* SPDX-License-Identifier: Apache-2.0 */
/*
 * destination.h - corrects the destination MAC address of the frames that a placeholder passes on. Blocking: workers.
 *
 * Calico's eBPF data plane delivers the packets of established connections with bpf_redirect_peer(), and leaves their
 * Ethernet header as the host received it. An ordinary pod accepts them, because the kernel has already classified them
 * as its own. Our veth pair classifies them again, so the pod would drop them as those of another machine.
 */
#pragma once

#include "kernel/netlink.h"

/* It must follow netlink_redirect() for this link. It does nothing on a host that does not allow such BPF programs. */
int placeholder_correct_destinations(struct netlink *nl, const struct netlink_link *uplink, struct err *err);
