/* SPDX-License-Identifier: Apache-2.0 */
#include "metrics.h"

#include "base/mem.h"
#include "fact.h"

static struct proxy_metrics metrics; /* It lasts as long as its process. */

static struct now at_second(int64_t seconds)
{
    return (struct now){ .wall_ns = seconds * NS_PER_S, .boot_ns = seconds * NS_PER_S };
}

static void queue_slice(const char *trigger_before, const char *trigger_after, int64_t seconds)
{
    const struct k8s_slice_brief before = { .metadata.annotations.trigger_time = trigger_before };
    const struct k8s_slice_brief after = { .metadata.annotations.trigger_time = trigger_after };

    proxy_metrics_queue_slice(&metrics, &before, &after, at_second(seconds));
}

static void assert_series(const char *series)
{
    AUTO(buf_done) struct buf page = BUF_TEXT;
    AUTO(free) char *line = xasprintf("\nkubeproxy_%s\n", series);

    proxy_metrics_write(&metrics, 0, &page);
    if (!strstr(buf_str(&page), line))
        fail_msg("no %s in\n%s", series, buf_str(&page));
}

FACT(a_change_is_measured_when_its_own_sync_ends)
{
    proxy_metrics_init(&metrics, at_second(10));
    metrics.has_family[1] = true;
    queue_slice(NULL, "1970-01-01T00:00:05Z", 11); /* before the start */
    queue_slice("1970-01-01T00:00:11Z", "1970-01-01T00:00:11Z", 12);
    queue_slice(NULL, "no time", 12);
    queue_slice(NULL, "1970-01-01T00:00:12Z", 13);
    assert_series("sync_proxy_rules_endpoint_changes_pending 4");
    proxy_metrics_begin_sync(&metrics, at_second(14));
    proxy_metrics_all_planned(&metrics);
    queue_slice(NULL, "1970-01-01T00:00:14Z", 15);
    proxy_metrics_end_sync(&metrics, at_second(16));
    assert_series("sync_proxy_rules_endpoint_changes_pending 1");
    assert_series("sync_proxy_rules_endpoint_changes_total 5");
    assert_series("sync_proxy_rules_duration_seconds_sum{ip_family=\"IPv6\"} 2");
    assert_series("sync_proxy_rules_last_queued_timestamp_seconds{ip_family=\"IPv6\"} 15");
    assert_series("sync_proxy_rules_last_timestamp_seconds{ip_family=\"IPv6\"} 16");
    assert_series("network_programming_duration_seconds_sum{ip_family=\"IPv6\"} 4");
    proxy_metrics_begin_sync(&metrics, at_second(17));
    proxy_metrics_all_planned(&metrics);
    proxy_metrics_end_sync(&metrics, at_second(17));
    assert_series("network_programming_duration_seconds_sum{ip_family=\"IPv6\"} 7");
    assert_series("network_programming_duration_seconds_count{ip_family=\"IPv6\"} 2");
}
