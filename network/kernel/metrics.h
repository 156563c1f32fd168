/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.h - what the parts of this library count for rt_network_write_metrics(). */
#pragma once

#include <stdbool.h>

#include "base/metrics.h"

/* Its label is what another program has changed: "bridge", "forward_rules" or "nftables". */
extern struct metric network_repairs;

void network_count_nftables_sync(const char *table, bool has_failed); /* any thread */
void network_write_counters(struct buf *out);
