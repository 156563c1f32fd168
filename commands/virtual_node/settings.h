/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h - derives the agent's configuration from the outer pod. Pure, except for the files of --config. */
#pragma once

#include "config/config.h"

#define SERVICE_ACCOUNT          "/var/run/secrets/kubernetes.io/serviceaccount"
#define VIRTUAL_NODE_KUBECONFIG  "/run/virtual-node/kubeconfig"
#define VIRTUAL_NODE_RESOLV_CONF "/run/virtual-node/resolv.conf"

struct outer_pod {
    const char *resolv_conf;                  /* the file's text */
    const char *api_host, *api_port;          /* from the environment; NULL: not set */
    const char *zone, *region;                /* of the host, from the environment; NULL or "": not known */
    const char *host_client_ca;               /* the path of the host's separate CA for clients; NULL: it has none */
    int64_t memory_bytes;                     /* the container's limit; 0: none */
    int64_t disk_bytes, disk_available_bytes; /* of the host's file system that holds the pod's volumes */
};

/* Applies a virtual node's defaults to config, and then the flags. network_mode is NULL unless they set it. */
int virtual_node_configure(struct config *config, const struct outer_pod *pod, char *const *flags,
                           const struct config_warn *warn, struct err *err);
/* Both return the text of a file above. The caller frees it. */
char *virtual_node_kubeconfig(const struct outer_pod *pod, const char *node_name);
char *virtual_node_resolv_conf(const struct outer_pod *pod);
