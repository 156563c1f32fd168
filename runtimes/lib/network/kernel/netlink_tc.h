/* SPDX-License-Identifier: Apache-2.0 */
/* netlink_tc.h - limits and redirects traffic with the kernel's traffic control. All functions block. */
#pragma once

#include "kernel/netlink.h"

/* Limits the packets that leave by this link, in bits a second: the rest waits for a moment, or is dropped. */
int netlink_limit_rate(struct netlink *nl, int index, uint64_t bits, struct err *err);

/* Sends all frames that arrive at this link out through another one. */
int netlink_redirect(struct netlink *nl, int index, int to_index, struct err *err);
/* Runs a program of the type BPF_PROG_TYPE_SCHED_CLS on the frames that arrive at this link, before their redirect.
 * It must follow netlink_redirect(). -ENOENT: the kernel lacks cls_bpf. */
int netlink_add_arrival_program(struct netlink *nl, int index, int program_fd, struct err *err);
/* Undoes the functions above. Queueing disciplines of other kinds stay. */
int netlink_reset_traffic_control(struct netlink *nl, int index, struct err *err);

/* Limits the packets that arrive at this link. Only leaving packets can be queued, so they pass a new ifb
 * interface with the name queue. The caller deletes it, also after a failure. -EOPNOTSUPP: a module is missing. */
int netlink_limit_arrival_rate(struct netlink *nl, int index, const char *queue, uint64_t bits, struct err *err);
