/* SPDX-License-Identifier: Apache-2.0 */
/* trust_anchors.h - selects and merges ClusterTrustBundles for a clusterTrustBundle projection. Pure. */
#pragma once

#include "base/limits.h"
#include "k8s/cluster_trust_bundle.h"
#include "k8s/volume.h"

#define LIMIT_TRUST_ANCHORS_BYTES (8 * MIB) /* The limit applies to the file of one projection. */

struct k8s_object;

bool trust_anchors_selects(const struct k8s_cluster_trust_bundle_projection *source,
                           const struct k8s_cluster_trust_bundle *bundle);
/* Two projections with the same key always have the same content. The caller frees the key. */
char *trust_anchors_key(const struct k8s_cluster_trust_bundle_projection *source);
/* Returns a new projected_pem with each certificate of the selected bundles once. The order of the certificates does
 * not depend on the order of the bundles. */
struct k8s_object *trust_anchors_merge(const struct k8s_cluster_trust_bundle_projection *source,
                                       const struct k8s_cluster_trust_bundle *const *selected, size_t len);
