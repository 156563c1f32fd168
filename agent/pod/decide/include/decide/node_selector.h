/* SPDX-License-Identifier: Apache-2.0 */
/* node_selector.h - matches node selectors and required node affinity against a node's labels and name. Pure. */
#pragma once

#include "k8s/pod.h"

/* Returns true if the node matches the pod's nodeSelector and its required node affinity. */
bool node_selector_matches(const struct k8s_pod *pod, const struct json_map *labels, const char *node_name);
/* Returns true if the node matches one of the terms. A PersistentVolume's node affinity has the same form. */
bool node_terms_match(const struct k8s_node_selector *required, const struct json_map *labels, const char *node_name);
