/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.h - the proxy's metrics, with kube-proxy's names, labels and buckets. The caller supplies the time.
 *
 *   a change is queued ─▶ the Services are planned, which begins a sync ─▶ the rules are in force, which ends it
 *
 * One sync serves both IP families, so their series have the same values.
 */
#pragma once

#include "base/metrics.h"
#include "base/now.h"
#include "k8s/service_brief.h"

struct proxy_metrics {
    bool has_family[2]; /* IPv4 and IPv6; the owner sets them */
    /* private */
    int64_t start_wall_ns, queued_wall_ns, synced_wall_ns;
    int64_t sync_start_boot_ns; /* 0 between syncs */
    struct proxy_changes {
        uint64_t total, pending;
    } services, endpoints;
    struct {
        int64_t *wall_ns; /* when the cluster made the changes of endpoints that are not in force yet */
        size_t len, cap;
        size_t planned; /* So many of the first ones belong to the current sync. */
    } triggers;
    struct metric sync_seconds, programming_seconds;
};

void proxy_metrics_init(struct proxy_metrics *m, struct now now);
void proxy_metrics_queue_service(struct proxy_metrics *m, struct now now);
/* Either slice may be NULL. */
void proxy_metrics_queue_slice(struct proxy_metrics *m, const struct k8s_slice_brief *before,
                               const struct k8s_slice_brief *after, struct now now);
void proxy_metrics_begin_sync(struct proxy_metrics *m, struct now now); /* A sync in progress goes on. */
void proxy_metrics_all_planned(struct proxy_metrics *m);
void proxy_metrics_progress(struct proxy_metrics *m, struct now now); /* Some of the changes are in force. */
void proxy_metrics_end_sync(struct proxy_metrics *m, struct now now);
void proxy_metrics_write(struct proxy_metrics *m, uint64_t failures, struct buf *out);
