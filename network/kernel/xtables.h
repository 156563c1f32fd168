/* SPDX-License-Identifier: Apache-2.0 */
/*
 * xtables.h - the tables "filter" and "raw" of iptables, in both of its backends. A machine can use both at once.
 *
 * Only the iptables programs change them, because they cannot read most rules that another program has encoded.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

struct xtables_filter {
    bool is_legacy; /* iptables-legacy, as opposed to iptables-nft */
    bool is_ipv6;
    bool is_raw; /* the table "raw", whose chain PREROUTING takes the place of FORWARD below */
};

enum xtables_forward { XTABLES_FORWARD_ABSENT, XTABLES_FORWARD_PRESENT, XTABLES_FORWARD_DROPS };
/* Asks the kernel for the chain FORWARD, without creating it. Only iptables-nft reveals the policy DROP. It blocks. */
enum xtables_forward xtables_find_forward(struct xtables_filter table);

/* Appends the output of "iptables -S". It blocks. -ENOENT: the backend's program is not installed. */
int xtables_list(struct xtables_filter table, struct buf *ret, struct err *err);
/* Applies lines such as "-A FORWARD -j ACCEPT" in one transaction. It blocks. */
int xtables_apply(struct xtables_filter table, const char *commands, struct err *err);

/* iptables-legacy sends no notifications. This value changes with the rules of its two tables, and is 0 without them.
 * It takes microseconds, because only the size of a large table is read. */
uint64_t xtables_legacy_fingerprint(void);
#define XTABLES_FINGERPRINT_UNKNOWN UINT64_MAX
