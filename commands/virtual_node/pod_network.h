/* SPDX-License-Identifier: Apache-2.0 */
/* pod_network.h - chooses the network of a virtual node's pods when the outer container starts. */
#pragma once

#include "config/config.h"
#include "virtual_node/virtual_node.h"

struct pod_network_choice {
    enum virtual_network network;
    char *reason; /* why the host's CNI plugins are not used; NULL: they are. The caller frees it. */
};

/* Sets config->network_mode unless the user has, and the CNI directories if the host keeps them elsewhere.
 * own_address is that of the outer pod. */
int pod_network_choose(struct config *config, const char *host_process, const char *own_address,
                       enum placeholder_use placeholders, struct pod_network_choice *ret, struct err *err);
