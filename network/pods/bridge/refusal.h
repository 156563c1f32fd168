/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refusal.h - the rules that refuse connections to the address of a pod that is gone. Pure.
 *
 * Without them, a client with outdated endpoints waits for its own timeout instead of trying another server. Both of
 * the bridge's tables have sets of such addresses, whose elements expire.
 */
#pragma once

#include "base/buf.h"
#include "kernel/nft_transaction.h"
#include "pods/bridge/rules.h"

enum refusal_change { REFUSAL_UNCHANGED, REFUSAL_BEGIN, REFUSAL_END };

/* Appends the rules, with empty sets, to the text that replaces the tables. */
void bridge_refusal_rules(const struct bridge_rules *t, struct buf *ret);

/* These two append the same change, for the nft program and for netlink. Ending a refusal that has expired is fine. */
void bridge_refusal_format(const struct bridge_rules *t, const struct bridge_addresses *addresses,
                           enum refusal_change change, struct buf *ret);
void bridge_refusal_elements(const struct bridge_rules *t, const struct bridge_addresses *addresses,
                             enum refusal_change change, struct nft_transaction *ret);
