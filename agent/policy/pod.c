/* SPDX-License-Identifier: Apache-2.0 */
#include "pod.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"

JSON_TYPE(peer_metadata, PEER_METADATA_FIELDS);
JSON_TYPE(peer_container, PEER_CONTAINER_FIELDS);
JSON_TYPE(peer_spec, PEER_SPEC_FIELDS);
JSON_TYPE(peer_status, PEER_STATUS_FIELDS);
JSON_TYPE(peer_pod, PEER_POD_FIELDS);
JSON_TYPE(peer_namespace, PEER_NAMESPACE_FIELDS);

static struct policy_pod *policy_pod_new(struct k8s_object *object, const char *namespace_,
                                         const struct json_map *labels)
{
    struct policy_pod *pod = NEW(struct policy_pod);

    pod->object = k8s_object_ref(object);
    pod->namespace_ = str_or(namespace_, "default");
    pod->labels = labels;
    return pod;
}

static void policy_pod_add_address(struct policy_pod *pod, const char *text)
{
    const struct ip_address address = ip_address_parse(text);

    if (address.len && pod->addresses_len < ARRAY_LEN(pod->addresses))
        pod->addresses[pod->addresses_len++] = address;
}

static void policy_pod_add_ports(struct policy_pod *pod, const struct k8s_container_port *ports, size_t len)
{
    if (len)
        pod->named_ports =
            xrealloc(pod->named_ports, (pod->named_ports_len + len) * sizeof(struct k8s_container_port *));
    for (size_t i = 0; i < len; i++)
        if (!str_empty(ports[i].name) && ports[i].container_port > 0 && ports[i].container_port <= UINT16_MAX)
            pod->named_ports[pod->named_ports_len++] = &ports[i];
}

struct policy_pod *policy_pod_new_remote(struct k8s_object *object)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(object, peer_pod);

    if (!peer || peer->spec.host_network || !peer->status.pod_ips.len)
        return NULL;
    struct policy_pod *pod = policy_pod_new(object, peer->metadata.namespace, &peer->metadata.labels);
    const struct peer_container *containers = peer->spec.containers.items, *init = peer->spec.init_containers.items;

    for (size_t i = 0; i < peer->status.pod_ips.len; i++)
        policy_pod_add_address(pod, peer->status.pod_ips.items[i].ip);
    for (size_t i = 0; i < peer->spec.containers.len; i++)
        policy_pod_add_ports(pod, containers[i].ports.items, containers[i].ports.len);
    for (size_t i = 0; i < peer->spec.init_containers.len; i++)
        if (str_eq(init[i].restart_policy, "Always"))
            policy_pod_add_ports(pod, init[i].ports.items, init[i].ports.len);
    return pod;
}

struct policy_pod *policy_pod_new_local(struct k8s_object *object, struct rt_strings addresses, const char *link)
{
    const struct k8s_pod *local = K8S_OBJECT_AS(object, k8s_pod);
    struct policy_pod *pod = policy_pod_new(object, local->metadata.namespace, &local->metadata.labels);
    const struct k8s_container *containers = local->spec.containers.items, *init = local->spec.init_containers.items;

    pod->is_local = true;
    pod->link = xstrdup(link);
    for (size_t i = 0; i < addresses.len; i++)
        policy_pod_add_address(pod, addresses.items[i]);
    for (size_t i = 0; i < local->spec.containers.len; i++)
        policy_pod_add_ports(pod, containers[i].ports.items, containers[i].ports.len);
    for (size_t i = 0; i < local->spec.init_containers.len; i++)
        if (str_eq(init[i].restart_policy, "Always"))
            policy_pod_add_ports(pod, init[i].ports.items, init[i].ports.len);
    return pod;
}

struct policy_pod *policy_pod_free(struct policy_pod *pod)
{
    if (!pod)
        return NULL;
    k8s_object_unref(pod->object);
    free(pod->named_ports);
    free(pod->link);
    free(pod);
    return NULL;
}
