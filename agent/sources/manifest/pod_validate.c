/* SPDX-License-Identifier: Apache-2.0 */
/* pod_validate.c - the rules for a pod or a pod template as a whole. */
#include <string.h>

#include "base/map.h"
#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"
#include "k8s/workload.h"
#include "validate.h"

enum { HOSTNAME_MAX = 64, SEARCH_LIST_MAX = 2048 };

size_t pod_containers_len(const struct k8s_pod_spec *spec)
{
    return spec->init_containers.len + spec->containers.len;
}

const struct k8s_container *pod_container_at(const struct k8s_pod_spec *spec, size_t i)
{
    return i < spec->init_containers.len ? &spec->init_containers.items[i]
                                         : &spec->containers.items[i - spec->init_containers.len];
}

bool pod_has_container(const struct k8s_pod_spec *spec, const char *name)
{
    for (size_t i = 0; i < pod_containers_len(spec); i++)
        if (str_eq(pod_container_at(spec, i)->name, name))
            return true;
    return false;
}

static void check_host_ports(const struct validation *v, const char *container, const struct k8s_container *c,
                             struct map *used)
{
    const bool by_default = ENCLOSING(v, k8s_pod) && ENCLOSING(v, k8s_pod_spec)->host_network;

    for (size_t i = 0; i < c->ports.len; i++) {
        const struct k8s_container_port *p = &c->ports.items[i];
        const int32_t port = !p->host_port && by_default ? p->container_port : p->host_port;
        const char *key = FIELD("%s/%s/%d", str_or(p->protocol, "TCP"), str_or(p->host_ip, ""), port);
        if (port && map_put(used, key, used))
            refuse(v, FIELD("%s.ports[%zu].hostPort", container, i), "Duplicate value: \"%s\"", key);
    }
}

static void check_containers(const struct validation *v)
{
    const struct k8s_pod_spec *spec = v->value;
    const size_t init = spec->init_containers.len;
    AUTO(map_done) struct map names = { 0 };
    AUTO(map_done) struct map ports = { 0 };

    for (size_t i = 0; i < pod_containers_len(spec); i++) {
        const struct k8s_container *c = pod_container_at(spec, i);
        const char *field = i < init ? FIELD("initContainers[%zu]", i) : FIELD("containers[%zu]", i - init);
        AUTO(map_done) struct map own_ports = { 0 };
        if (!str_empty(c->name) && map_put(&names, c->name, &names))
            refuse(v, FIELD("%s.name", field), "Duplicate value: \"%s\"", c->name);
        check_host_ports(v, field, c, i < init ? &own_ports : &ports);
    }
}

static void check_dns_config(const struct validation *v)
{
    const struct k8s_pod_dns_config *config = v->value;
    size_t len = 0;

    for (size_t i = 0; i < config->searches.len; i++)
        len += strlen(config->searches.items[i]) + (i > 0);
    if (len > SEARCH_LIST_MAX)
        refuse(v, "searches", "Too long: may not be more than %d bytes", SEARCH_LIST_MAX);
}

static void check_pod_spec(const struct validation *v)
{
    const struct k8s_pod_spec *spec = v->value;

    forbid_fields(v, "ephemeralContainers", "cannot be set on create");
    require_if(str_eq(spec->dns_policy, "None") && (!spec->dns_config || !spec->dns_config->nameservers.len), v,
               "dnsConfig", "must provide `dnsConfig` when `dnsPolicy` is None");
    if (str_empty(spec->service_account_name))
        check_format(v, "serviceAccount", str_or(spec->service_account, NULL), &dns_subdomain_format);
    check_overhead(v, "overhead", &spec->overhead);
    if (!spec->hostname_override)
        return;
    forbid_if(opt_is_true(spec->set_hostname_as_fqdn), v, "hostnameOverride",
              "may not be specified when setHostnameAsFQDN is true");
    forbid_if(spec->host_network, v, "hostnameOverride", "may not be specified when hostNetwork is true");
    if (strlen(spec->hostname_override) > HOSTNAME_MAX)
        refuse(v, "hostnameOverride", "Too long: may not be more than %d bytes", HOSTNAME_MAX);
}

static void check_pod_annotations(const struct validation *v, const struct json_map *annotations,
                                  const struct k8s_pod_spec *spec)
{
    static const char cost_key[] = "controller.kubernetes.io/pod-deletion-cost",
                      mirror[] = "kubernetes.io/config.mirror";
    const char *cost = json_map_get(annotations, cost_key);
    int64_t number;

    if (cost && (str_to_i64(cost, INT32_MIN, INT32_MAX, &number) < 0 || (cost[0] == '0' && cost[1])))
        refuse_value(v, FIELD("metadata.annotations[%s]", cost_key), cost, "must be a 32bit integer");
    invalid_if(json_map_get(annotations, mirror) && str_empty(spec->node_name) && !v->creation->is_static, v,
               FIELD("metadata.annotations[%s]", mirror), "must set spec.nodeName if mirror pod annotation is set");
    check_profile_annotations(v, annotations, spec);
}

static void check_pod_object(const struct validation *v)
{
    const struct k8s_pod *pod = v->value;

    check_pod_annotations(v, &pod->metadata.annotations, &pod->spec);
    forbid_if(pod->spec.scheduling_gates.len && !str_empty(pod->spec.node_name), v, "spec.nodeName",
              "cannot be set until all schedulingGates have been cleared");
}

static void check_template(const struct validation *v)
{
    const struct k8s_pod_template *template = v->value;

    check_pod_annotations(v, &template->metadata.annotations, &template->spec);
}

const struct rule pod_rules[] = {
    CHECK(k8s_pod, check_pod_object),
    CHECK(k8s_pod_template, check_template),
    PRESENT(k8s_pod_spec, "containers"),
    CHOICE(k8s_pod_spec, "restartPolicy", OPTIONAL, "Always|OnFailure|Never"),
    CHOICE(k8s_pod_spec, "podNetwork", NULLABLE, "Default|Isolated"),
    CHOICE(k8s_pod_spec, "dnsPolicy", OPTIONAL, "ClusterFirst|ClusterFirstWithHostNet|Default|None"),
    CHOICE(k8s_pod_spec, "preemptionPolicy", NULLABLE, "PreemptLowerPriority|Never"),
    RANGE(k8s_pod_spec, "activeDeadlineSeconds", NULLABLE, 1, INT32_MAX),
    FORMAT(k8s_pod_spec, "hostname|subdomain", OPTIONAL, dns_label),
    FORMAT(k8s_pod_spec, "serviceAccountName|nodeName|priorityClassName", OPTIONAL, dns_subdomain),
    FORMAT(k8s_pod_spec, "hostnameOverride|runtimeClassName", NULLABLE, dns_subdomain),
    LABELS(k8s_pod_spec, "nodeSelector"),
    UNIQUE(k8s_pod_spec, "volumes|schedulingGates|resourceClaims", "name"),
    UNIQUE(k8s_pod_spec, "topologySpreadConstraints", "topologyKey|whenUnsatisfiable"),
    CHECK(k8s_pod_spec, check_pod_spec),
    CHECK(k8s_pod_spec, check_containers),
    CHOICE(k8s_pod_os, "name", REQUIRED, "linux|windows"),
    FORMAT(k8s_pod_readiness_gate, "conditionType", REQUIRED, qualified_name),
    FORMAT(k8s_pod_scheduling_gate, "name", REQUIRED, qualified_name),
    FORMAT(k8s_host_alias, "ip", REQUIRED, any_ip),
    FORMAT(k8s_host_alias, "hostnames", OPTIONAL, dns_subdomain),
    FORMAT(k8s_pod_dns_config, "nameservers", OPTIONAL, any_ip),
    MAX_ITEMS(k8s_pod_dns_config, "nameservers", 3),
    FORMAT(k8s_pod_dns_config, "searches", OPTIONAL, dns_search),
    MAX_ITEMS(k8s_pod_dns_config, "searches", 32),
    CHECK(k8s_pod_dns_config, check_dns_config),
    PRESENT(k8s_pod_dns_config_option, "name"),
    { .type = NULL },
};
