/* SPDX-License-Identifier: Apache-2.0 */
/* addresses.h - reads the addresses that a cloud controller has given a Node. Pure. The caller frees the vectors. */
#pragma once

#include "k8s/node.h"

/* Returns the pods' hostIPs: the first IP address of each family, internal ones first. The vector may be empty. */
char **node_host_ips(const struct k8s_node_status *status);
/* Returns each IP address and DNS name once, sorted, for the serving certificate. */
char **node_serving_names(const struct k8s_node_status *status);
