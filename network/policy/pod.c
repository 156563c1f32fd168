/* SPDX-License-Identifier: Apache-2.0 */
#include "pod.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"

JSON_TYPE(peer_annotations, PEER_ANNOTATIONS_FIELDS);
JSON_TYPE(peer_metadata, PEER_METADATA_FIELDS);
JSON_TYPE(peer_container, PEER_CONTAINER_FIELDS);
JSON_TYPE(peer_spec, PEER_SPEC_FIELDS);
JSON_TYPE(peer_status, PEER_STATUS_FIELDS);
JSON_TYPE(peer_pod, PEER_POD_FIELDS);
JSON_TYPE(cilium_address, CILIUM_ADDRESS_FIELDS);
JSON_TYPE(cilium_networking, CILIUM_NETWORKING_FIELDS);
JSON_TYPE(cilium_status, CILIUM_STATUS_FIELDS);
JSON_TYPE(cilium_metadata, CILIUM_METADATA_FIELDS);
JSON_TYPE(cilium_endpoint, CILIUM_ENDPOINT_FIELDS);
JSON_TYPE(calico_pool_spec, CALICO_POOL_SPEC_FIELDS);
JSON_TYPE(calico_pool, CALICO_POOL_FIELDS);
JSON_TYPE(peer_namespace, PEER_NAMESPACE_FIELDS);

static int label_compare(const void *a, const void *b)
{
    return strcmp(((const struct json_pair *)a)->key, ((const struct json_pair *)b)->key);
}

/* Decoded labels are sorted, but those of a sandbox need not be. */
static void policy_pod_set_labels(struct policy_pod *pod, const struct json_map *labels)
{
    bool is_sorted = true;

    pod->labels = *labels;
    for (size_t i = 1; is_sorted && i < labels->len; i++)
        is_sorted = label_compare(&labels->items[i - 1], &labels->items[i]) <= 0;
    if (is_sorted)
        return;
    pod->sorted_labels = xcalloc(labels->len, sizeof(struct json_pair));
    memcpy(pod->sorted_labels, labels->items, labels->len * sizeof(struct json_pair));
    qsort(pod->sorted_labels, labels->len, sizeof(struct json_pair), label_compare);
    pod->labels.items = pod->sorted_labels;
}

static struct policy_pod *policy_pod_new(struct k8s_object *object, const char *namespace_, const char *name,
                                         const struct json_map *labels)
{
    struct policy_pod *pod = NEW(struct policy_pod);

    pod->object = k8s_object_ref(object);
    pod->namespace_ = str_or(namespace_, "default");
    pod->name = str_or(name, "");
    policy_pod_set_labels(pod, labels);
    return pod;
}

static void policy_pod_add_address(struct policy_pod *pod, const char *text)
{
    const struct ip_address address = ip_address_parse(text);

    if (pod->addresses_len && ip_address_compare(&address, &pod->addresses[0]) == 0)
        return;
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

static int port_compare(const void *a, const void *b)
{
    return strcmp((*(const struct k8s_container_port *const *)a)->name,
                  (*(const struct k8s_container_port *const *)b)->name);
}

static void policy_pod_sort_ports(struct policy_pod *pod)
{
    if (pod->named_ports_len)
        qsort((void *)pod->named_ports, pod->named_ports_len, sizeof(struct k8s_container_port *), port_compare);
}

size_t policy_pod_find_port(const struct policy_pod *pod, const char *name)
{
    size_t low = 0;
    size_t high = pod->named_ports_len;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(pod->named_ports[middle]->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool peer_pod_is_placeholder(const struct peer_pod *pod)
{
    return str_eq(json_sorted_map_get(&pod->metadata.labels, POLICY_NAME_LABEL), "oarsman-placeholder");
}

static struct policy_pod *policy_pod_new_peer(struct k8s_object *object)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(object, peer_pod);
    struct policy_pod *pod =
        policy_pod_new(object, peer->metadata.namespace, peer->metadata.name, &peer->metadata.labels);
    const struct peer_container *containers = peer->spec.containers.items, *init = peer->spec.init_containers.items;

    pod->is_placeholder = peer_pod_is_placeholder(peer);
    pod->is_terminating = peer->metadata.deletion_timestamp != NULL;
    for (size_t i = 0; i < peer->status.pod_ips.len; i++)
        policy_pod_add_address(pod, peer->status.pod_ips.items[i].ip);
    for (size_t i = 0; i < peer->spec.containers.len; i++)
        policy_pod_add_ports(pod, containers[i].ports.items, containers[i].ports.len);
    for (size_t i = 0; i < peer->spec.init_containers.len; i++)
        if (str_eq(init[i].restart_policy, "Always"))
            policy_pod_add_ports(pod, init[i].ports.items, init[i].ports.len);
    policy_pod_sort_ports(pod);
    return pod;
}

struct policy_pod *policy_pod_new_remote(struct k8s_object *object)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(object, peer_pod);

    if (!peer || peer->spec.host_network || !peer->status.pod_ips.len)
        return NULL;
    return policy_pod_new_peer(object);
}

static bool peer_pod_awaits_address(const struct peer_pod *peer)
{
    return peer && !peer->spec.host_network && !peer->status.pod_ips.len;
}

static struct policy_pod *policy_pod_finish_early(struct policy_pod *pod)
{
    pod->is_early = true;
    return pod->addresses_len ? pod : policy_pod_free(pod);
}

static bool pools_contain(const struct cidr *pools, size_t len, const char *text)
{
    const struct ip_address address = ip_address_parse(text);

    for (size_t i = 0; i < len; i++)
        if (cidr_contains(&pools[i], address.bytes, address.len))
            return true;
    return false;
}

struct policy_pod *policy_pod_new_with_calico(struct k8s_object *object, const struct cidr *pools, size_t pools_len)
{
    const struct peer_pod *peer = K8S_OBJECT_AS(object, peer_pod);

    if (!peer_pod_awaits_address(peer))
        return policy_pod_new_remote(object);
    struct policy_pod *pod = policy_pod_new_peer(object);
    const char *rest = peer->metadata.annotations.calico_addresses; /* "10.0.0.1/32,fd00::1/128" */

    for (size_t i = 0; rest && i < ARRAY_LEN(pod->addresses); i++) {
        AUTO(free) char *address = xstrndup(rest, strcspn(rest, "/,"));
        const char *comma = strchr(rest, ',');

        if (pools_contain(pools, pools_len, address))
            policy_pod_add_address(pod, address);
        rest = comma ? comma + 1 : NULL;
    }
    return policy_pod_finish_early(pod);
}

struct policy_pod *policy_pod_new_with_cilium(struct k8s_object *object, const struct cilium_endpoint *endpoint)
{
    if (!endpoint || !peer_pod_awaits_address(K8S_OBJECT_AS(object, peer_pod)))
        return policy_pod_new_remote(object);
    struct policy_pod *pod = policy_pod_new_peer(object);
    const struct cilium_networking *networking = &endpoint->status.networking;

    for (size_t i = 0; i < networking->addressing.len; i++) {
        policy_pod_add_address(pod, networking->addressing.items[i].ipv4);
        policy_pod_add_address(pod, networking->addressing.items[i].ipv6);
    }
    return policy_pod_finish_early(pod);
}

struct policy_pod *policy_pod_new_local(struct k8s_object *object, struct rt_strings addresses, const char *link)
{
    const struct k8s_pod *local = K8S_OBJECT_AS(object, k8s_pod);
    struct policy_pod *pod =
        policy_pod_new(object, local->metadata.namespace, local->metadata.name, &local->metadata.labels);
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
    policy_pod_sort_ports(pod);
    return pod;
}

struct policy_pod *policy_pod_copy(const struct policy_pod *pod)
{
    struct policy_pod *copy = policy_pod_new(pod->object, pod->namespace_, pod->name, &pod->labels);

    memcpy(copy->addresses, pod->addresses, sizeof(copy->addresses));
    copy->addresses_len = pod->addresses_len;
    copy->named_ports =
        (const struct k8s_container_port **)xcalloc(pod->named_ports_len + 1, sizeof(struct k8s_container_port *));
    copy->named_ports_len = pod->named_ports_len;
    for (size_t i = 0; i < pod->named_ports_len; i++)
        copy->named_ports[i] = pod->named_ports[i];
    return copy;
}

struct policy_pod *policy_pod_free(struct policy_pod *pod)
{
    if (!pod)
        return NULL;
    k8s_object_unref(pod->object);
    free(pod->named_ports);
    free(pod->sorted_labels);
    free(pod->link);
    free(pod);
    return NULL;
}
