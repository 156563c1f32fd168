/* SPDX-License-Identifier: Apache-2.0 */
#include "empty_projections.h"

#include "base/mem.h"

void report_empty_projections(const struct refs_events *sink, const struct k8s_pod *pod)
{
    enum { EVENTS_MAX = 8 }; /* A pod can have hundreds of thousands of them. */
    size_t events = 0;

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_projected_volume_source *projected = pod->spec.volumes.items[i].projected;

        for (size_t k = 0; projected && k < projected->sources.len; k++) {
            const struct k8s_volume_projection *p = &projected->sources.items[k];

            if (p->config_map || p->secret || p->downward_api || p->service_account_token || p->cluster_trust_bundle ||
                p->pod_certificate)
                continue;
            AUTO(free)
            char *message = xasprintf(
                "spec.volumes[%zu].projected.sources[%zu] is empty or of an unknown type, and adds no files. An API "
                "server removes podCertificate and clusterTrustBundle sources if it lacks those features.",
                i, k);
            sink->warning(sink->user, pod, "EmptyProjection", message);
            events++;
            if (events == EVENTS_MAX)
                return;
        }
    }
}
