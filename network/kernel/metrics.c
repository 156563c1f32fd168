/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/metrics.h"

struct metric network_repairs = METRIC_COUNTER("object");
static struct metric nftables_syncs = METRIC_COUNTER("table");
static struct metric nftables_failures = METRIC_COUNTER("table");

void network_count_nftables_sync(const char *table, bool has_failed)
{
    metric_count(&nftables_syncs, table);
    metric_observe(&nftables_failures, has_failed ? 1 : 0, table);
}

void network_write_counters(struct buf *out)
{
    metric_expect(&network_repairs, "bridge");
    metric_expect(&network_repairs, "forward_rules");
    metric_expect(&network_repairs, "nftables");
    metric_write(&network_repairs, "oarsman_network_repairs_total", "Changes by other programs that the agent undid.",
                 out);
    metric_write(&nftables_syncs, "oarsman_network_nftables_syncs_total", "Transactions on an nftables table.", out);
    metric_write(&nftables_failures, "oarsman_network_nftables_sync_failures_total",
                 "Transactions on an nftables table that failed.", out);
}
