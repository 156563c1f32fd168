/* SPDX-License-Identifier: Apache-2.0 */
/* storage.h - what a pod's spec says about the node's storage. agent/node/eviction enforces the limits. Pure. */
#pragma once

#include "decide/containers.h"
#include "k8s/pod.h"

/* Returns whether the files of the volume count as the pod's ephemeral storage. */
bool storage_is_ephemeral(const struct k8s_volume *v);
/* Returns the sizeLimit of an emptyDir on disk, or NULL. The kernel enforces the size of an emptyDir in memory. */
const struct k8s_quantity *storage_volume_limit(const struct k8s_volume *v);
/* Returns the limit of a main container or a sidecar, if it has one. Init containers have only the pod's limit. */
struct k8s_quantity storage_container_limit(const struct k8s_pod *pod, const struct container_ref *c);
/*
 * Returns the largest sum of the limits of containers that run at the same time, plus the pod's overhead. A container
 * without a limit adds nothing. The result is absent if no container has a limit.
 */
struct k8s_quantity storage_pod_limit(const struct k8s_pod *pod);
/* Returns whether the pod has any of these limits. */
bool storage_is_limited(const struct k8s_pod *pod);

/* Returns whether the pod may contain a CSI or DRA driver, because it has the directory in which those register. */
bool pod_may_be_driver(const struct k8s_pod *pod, const char *root_dir);
