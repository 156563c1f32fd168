/* SPDX-License-Identifier: Apache-2.0 */
/*
 * offline_dns.h - stands in for the cluster's DNS Service after a reboot without the API server, when a restarted
 * CoreDNS has no data. The program oarsman-dns answers the queries; the agent never reads one.
 */
#pragma once

#include "k8s/watch.h"

struct offline_dns_config {
    const char *program; /* the path of oarsman-dns */
    const char *bridge, *node_name;
    const char *domain;
    char *const *addresses;  /* clusterDNS; only the cluster IPs of Services are served */
    const char *resolv_conf; /* the node's; NULL or "": none */
};

/*
 * Serves the objects that the watches have now, which are of the types in k8s/service_brief.h. config is borrowed until
 * the stop. Failures are logged and retried. Returns NULL if the cluster has no DNS Service or domain.
 */
struct offline_dns *offline_dns_start(struct loop *loop, const struct offline_dns_config *config,
                                      const struct k8s_watch *services, const struct k8s_watch *slices);
/* Replaces the objects. For some milliseconds, queries go to the DNS Service. */
void offline_dns_update(struct offline_dns *dns, const struct k8s_watch *services, const struct k8s_watch *slices);
/* Accepts and returns NULL. The rules and the program are removed in the background. */
struct offline_dns *offline_dns_stop(struct offline_dns *dns);
