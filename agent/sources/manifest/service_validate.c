/* SPDX-License-Identifier: Apache-2.0 */
/* service_validate.c - the rules for Services. */
#include <string.h>

#include "base/map.h"
#include "base/str.h"
#include "k8s/service.h"
#include "validate.h"

static void check_ports(const struct validation *v)
{
    const struct k8s_service_spec *spec = v->value;
    AUTO(map_done) struct map used = { 0 };

    require_if(!spec->ports.len && !str_eq(spec->type, "ExternalName") && !str_eq(spec->cluster_ip, "None"), v, "ports",
               "");
    for (size_t i = 0; i < spec->ports.len; i++) {
        const struct k8s_service_port *p = &spec->ports.items[i];
        const char *protocol = str_or(p->protocol, "TCP");
        require_if(spec->ports.len > 1 && str_empty(p->name), v, FIELD("ports[%zu].name", i), "");
        check_format(v, FIELD("ports[%zu].targetPort", i), str_or(p->target_port.s, NULL), &port_name_format);
        forbid_if(p->node_port && str_eq(str_or(spec->type, "ClusterIP"), "ClusterIP"), v,
                  FIELD("ports[%zu].nodePort", i), "may not be used when `type` is 'ClusterIP'");
        if (map_put(&used, FIELD("%d/%s", p->port, protocol), &used))
            refuse(v, FIELD("ports[%zu].port", i), "Duplicate value: %d/%s", p->port, protocol);
        if (!p->node_port)
            continue;
        if (map_put(&used, FIELD("node %d/%s", p->node_port, protocol), &used))
            refuse(v, FIELD("ports[%zu].nodePort", i), "Duplicate value: %d/%s", p->node_port, protocol);
    }
}

static void check_cluster_ips(const struct validation *v)
{
    const struct k8s_service_spec *spec = v->value;
    const char *const *ips = spec->cluster_ips.items;

    if (str_eq(spec->cluster_ip, "None"))
        invalid_if(is_in_choices(spec->type, "NodePort|LoadBalancer"), v, "clusterIP",
                   "may not be set to 'None' for NodePort and LoadBalancer services");
    else
        check_format(v, "clusterIP", str_or(spec->cluster_ip, NULL), &any_ip_format);
    invalid_if(spec->cluster_ips.len && (!str_eq(ips[0], spec->cluster_ip) || !*ips[0]), v, "clusterIPs",
               "first value must match `clusterIP`");
    invalid_if(str_eq(spec->ip_family_policy, "SingleStack") &&
                   (spec->cluster_ips.len > 1 || spec->ip_families.len > 1),
               v, "ipFamilyPolicy", "must be 'RequireDualStack' or 'PreferDualStack' for two IP families");
    if (spec->cluster_ips.len < 2)
        return;
    check_format(v, "clusterIPs[1]", ips[1], &any_ip_format);
    invalid_if(str_eq(ips[0], "None") || !strchr(ips[0], ':') == !strchr(ips[1], ':'), v, "clusterIPs",
               "may specify no more than one IP for each IP family");
}

static void check_type(const struct validation *v)
{
    const struct k8s_service_spec *spec = v->value;
    const char *type = str_or(spec->type, "ClusterIP"), *name = str_or(spec->external_name, "");
    const struct k8s_client_ip_config *affinity =
        spec->session_affinity_config ? spec->session_affinity_config->client_ip : NULL;

    if (str_eq(type, "ExternalName")) {
        const size_t name_len = str_has_suffix(name, ".") ? strlen(name) - 1 : strlen(name);

        forbid_fields(v, "clusterIP|clusterIPs|ipFamilies|ipFamilyPolicy", "may not be set for ExternalName services");
        require_if(!*name, v, "externalName", "");
        check_format(v, "externalName", FIELD("%.*s", (int)name_len, name), &dns_subdomain_format);
    }
    if (!str_eq(type, "LoadBalancer"))
        forbid_fields(v, "loadBalancerSourceRanges|allocateLoadBalancerNodePorts|loadBalancerClass",
                      "may only be used when `type` is 'LoadBalancer'");
    if (!str_eq(type, "LoadBalancer") || !str_eq(spec->external_traffic_policy, "Local"))
        forbid_fields(v, "healthCheckNodePort",
                      "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
    if (str_eq(type, "ExternalName") || (str_eq(type, "ClusterIP") && !spec->external_ips.len))
        forbid_fields(v, "externalTrafficPolicy", "may only be set for externally-accessible services");
    if (str_eq(spec->session_affinity, "ClientIP") && affinity && affinity->timeout_seconds.has)
        check_range(v, "sessionAffinityConfig.clientIP.timeoutSeconds", affinity->timeout_seconds.value, 1, 86400);
}

const struct rule service_rules[] = {
    CHOICE(k8s_service_spec, "type", OPTIONAL, "ClusterIP|NodePort|LoadBalancer|ExternalName"),
    CHOICE(k8s_service_spec, "sessionAffinity", OPTIONAL, "ClientIP|None"),
    CHOICE(k8s_service_spec, "externalTrafficPolicy", OPTIONAL, "Cluster|Local"),
    CHOICE(k8s_service_spec, "internalTrafficPolicy", NULLABLE, "Cluster|Local"),
    CHOICE(k8s_service_spec, "trafficDistribution", NULLABLE, "PreferClose|PreferSameZone|PreferSameNode"),
    CHOICE(k8s_service_spec, "ipFamilyPolicy", NULLABLE, "PreferDualStack|RequireDualStack|SingleStack"),
    CHOICE(k8s_service_spec, "ipFamilies", OPTIONAL, "IPv4|IPv6"),
    UNIQUE(k8s_service_spec, "ipFamilies", ""),
    UNIQUE(k8s_service_spec, "ports", "name"),
    MAX_ITEMS(k8s_service_spec, "clusterIPs", 2),
    LABELS(k8s_service_spec, "selector"),
    FORMAT(k8s_service_spec, "externalIPs", OPTIONAL, external_ip),
    FORMAT(k8s_service_spec, "loadBalancerSourceRanges", OPTIONAL, cidr),
    FORMAT(k8s_service_spec, "loadBalancerClass", NULLABLE, qualified_name),
    RANGE(k8s_service_spec, "healthCheckNodePort", OPTIONAL, 1, 65535),
    CHECK(k8s_service_spec, check_type),
    CHECK(k8s_service_spec, check_ports),
    CHECK(k8s_service_spec, check_cluster_ips),
    FORMAT(k8s_service_port, "name", OPTIONAL, dns_label),
    RANGE(k8s_service_port, "port", NULLABLE, 1, 65535),
    RANGE(k8s_service_port, "targetPort|nodePort", OPTIONAL, 1, 65535),
    CHOICE(k8s_service_port, "protocol", OPTIONAL, PROTOCOLS),
    FORMAT(k8s_service_port, "appProtocol", NULLABLE, qualified_name),
    { .type = NULL },
};
