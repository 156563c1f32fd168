/* SPDX-License-Identifier: Apache-2.0 */
#include "metrics.h"

#include <string.h>

#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "k8s/time.h"

#define PREFIX "kubeproxy_sync_proxy_rules_"

enum { TRIGGERS_MAX = 4096 }; /* Further changes before the end of a sync are not measured. */

static const char *const family_names[] = { "IPv4", "IPv6" };

static const struct metric_bound sync_bounds[] = {
    LE(0.001), LE(0.002), LE(0.004), LE(0.008), LE(0.016), LE(0.032), LE(0.064),  LE(0.128),
    LE(0.256), LE(0.512), LE(1.024), LE(2.048), LE(4.096), LE(8.192), LE(16.384), { .text = NULL },
};

static const struct metric_bound programming_bounds[] = {
    LE(0.25), LE(0.5), LE(1),   LE(2),   LE(3),   LE(4),   LE(5),   LE(6),   LE(7),
    LE(8),    LE(9),   LE(10),  LE(11),  LE(12),  LE(13),  LE(14),  LE(15),  LE(16),
    LE(17),   LE(18),  LE(19),  LE(20),  LE(21),  LE(22),  LE(23),  LE(24),  LE(25),
    LE(26),   LE(27),  LE(28),  LE(29),  LE(30),  LE(31),  LE(32),  LE(33),  LE(34),
    LE(35),   LE(36),  LE(37),  LE(38),  LE(39),  LE(40),  LE(41),  LE(42),  LE(43),
    LE(44),   LE(45),  LE(46),  LE(47),  LE(48),  LE(49),  LE(50),  LE(51),  LE(52),
    LE(53),   LE(54),  LE(55),  LE(56),  LE(57),  LE(58),  LE(59),  LE(60),  LE(65),
    LE(70),   LE(75),  LE(80),  LE(85),  LE(90),  LE(95),  LE(100), LE(105), LE(110),
    LE(115),  LE(120), LE(150), LE(180), LE(210), LE(240), LE(270), LE(300), { .text = NULL },
};

static double seconds_of_ns(int64_t ns)
{
    return (double)ns / (double)NS_PER_S;
}

/* A node whose addresses are not known yet counts as IPv4. */
static bool serves_family(const struct proxy_metrics *m, size_t family)
{
    return m->has_family[family] || (family == 0 && !m->has_family[1]);
}

static void observe_in_families(const struct proxy_metrics *m, struct metric *histogram, int64_t ns)
{
    for (size_t f = 0; f < ARRAY_LEN(family_names); f++)
        if (serves_family(m, f))
            metric_observe(histogram, seconds_of_ns(ns), family_names[f]);
}

/* ---- events ---- */

void proxy_metrics_init(struct proxy_metrics *m, struct now now)
{
    *m = (struct proxy_metrics){ .start_wall_ns = now.wall_ns,
                                 .queued_wall_ns = now.wall_ns,
                                 .sync_seconds = METRIC_HISTOGRAM("ip_family", sync_bounds),
                                 .programming_seconds = METRIC_HISTOGRAM("ip_family", programming_bounds) };
}

void proxy_metrics_queue_service(struct proxy_metrics *m, struct now now)
{
    m->services.total++;
    m->services.pending++;
    m->queued_wall_ns = now.wall_ns;
}

void proxy_metrics_queue_slice(struct proxy_metrics *m, const struct k8s_slice_brief *before,
                               const struct k8s_slice_brief *after, struct now now)
{
    const char *trigger = after ? after->metadata.annotations.trigger_time : NULL;
    int64_t trigger_ns = 0;

    m->endpoints.total++;
    m->endpoints.pending++;
    m->queued_wall_ns = now.wall_ns;
    if (!trigger || m->triggers.len == TRIGGERS_MAX)
        return;
    if (before && str_eq(trigger, before->metadata.annotations.trigger_time))
        return;
    if (k8s_time_parse(trigger, strlen(trigger), &trigger_ns) < 0)
        return;
    if (trigger_ns < m->start_wall_ns) /* The first list has the times of old changes. */
        return;
    m->triggers.wall_ns = xgrow(m->triggers.wall_ns, &m->triggers.cap, m->triggers.len + 1, sizeof(trigger_ns));
    m->triggers.wall_ns[m->triggers.len++] = trigger_ns;
}

void proxy_metrics_begin_sync(struct proxy_metrics *m, struct now now)
{
    if (!m->sync_start_boot_ns)
        m->sync_start_boot_ns = now.boot_ns;
}

void proxy_metrics_all_planned(struct proxy_metrics *m)
{
    m->services.pending = 0;
    m->endpoints.pending = 0;
    m->triggers.planned = m->triggers.len;
}

void proxy_metrics_progress(struct proxy_metrics *m, struct now now)
{
    m->synced_wall_ns = now.wall_ns;
}

void proxy_metrics_end_sync(struct proxy_metrics *m, struct now now)
{
    const size_t planned = TAKE(m->triggers.planned, 0);

    m->synced_wall_ns = now.wall_ns;
    if (m->sync_start_boot_ns)
        observe_in_families(m, &m->sync_seconds, now.boot_ns - m->sync_start_boot_ns);
    m->sync_start_boot_ns = 0;
    if (planned == 0)
        return;
    for (size_t i = 0; i < planned; i++) {
        const int64_t delay_ns = now.wall_ns - m->triggers.wall_ns[i];

        observe_in_families(m, &m->programming_seconds, delay_ns > 0 ? delay_ns : 0); /* The clocks may differ. */
    }
    m->triggers.len -= planned;
    memmove(m->triggers.wall_ns, m->triggers.wall_ns + planned, m->triggers.len * sizeof(*m->triggers.wall_ns));
}

/* ---- the page ---- */

void proxy_metrics_write(struct proxy_metrics *m, uint64_t failures, struct buf *out)
{
    const struct {
        const char *name, *type, *help;
        double value;
        bool has_families;
    } values[] = {
        { PREFIX "last_timestamp_seconds", "gauge", "When the rules of Services were last brought up to date.",
          seconds_of_ns(m->synced_wall_ns), true },
        { PREFIX "last_queued_timestamp_seconds", "gauge", "When the last change of a Service or its endpoints came.",
          seconds_of_ns(m->queued_wall_ns), true },
        { PREFIX "nftables_sync_failures_total", "counter", "Failed attempts to update the rules of Services.",
          (double)failures, true },
        { PREFIX "service_changes_total", "counter", "Changes of Services.", (double)m->services.total, false },
        { PREFIX "service_changes_pending", "gauge", "Changes of Services that wait for a sync.",
          (double)m->services.pending, false },
        { PREFIX "endpoint_changes_total", "counter", "Changes of EndpointSlices.", (double)m->endpoints.total, false },
        { PREFIX "endpoint_changes_pending", "gauge", "Changes of EndpointSlices that wait for a sync.",
          (double)m->endpoints.pending, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        metric_head(out, values[i].name, values[i].type, values[i].help);
        if (!values[i].has_families) {
            buf_printf(out, "%s %.17g\n", values[i].name, values[i].value);
            continue;
        }
        for (size_t f = 0; f < ARRAY_LEN(family_names); f++) {
            if (!serves_family(m, f))
                continue;
            metric_series(out, values[i].name, "ip_family", family_names[f]);
            buf_printf(out, " %.17g\n", values[i].value);
        }
    }
    for (size_t f = 0; f < ARRAY_LEN(family_names); f++) {
        if (!serves_family(m, f))
            continue;
        metric_expect(&m->sync_seconds, family_names[f]);
        metric_expect(&m->programming_seconds, family_names[f]);
    }
    metric_write(&m->sync_seconds, PREFIX "duration_seconds", "The time to put changes of Services into force.", out);
    metric_write(&m->programming_seconds, "kubeproxy_network_programming_duration_seconds",
                 "The time from a change of a pod or Service until this node's rules have it.", out);
}
