/* SPDX-License-Identifier: Apache-2.0 */
/* pod.h - what NetworkPolicies need to know about a pod. Pure. */
#pragma once

#include "k8s/object.h"
#include "k8s/pod.h"
#include "network/policy_table.h"

/* The watch of other nodes' pods keeps only these fields. */
#define PEER_ANNOTATIONS_FIELDS(F) F(value, const char *, calico_addresses, "cni.projectcalico.org/podIPs", 0)
JSON_STRUCT(peer_annotations, PEER_ANNOTATIONS_FIELDS);

#define PEER_METADATA_FIELDS(F)                                        \
    F(value, const char *, name, "name", 0)                            \
    F(value, const char *, namespace, "namespace", 0)                  \
    F(value, const char *, resource_version, "resourceVersion", 0)     \
    F(value, const char *, deletion_timestamp, "deletionTimestamp", 0) \
    F(value, struct json_map, labels, "labels", 0)                     \
    F(embed, peer_annotations, annotations, "annotations", 0)
JSON_STRUCT(peer_metadata, PEER_METADATA_FIELDS);

#define PEER_CONTAINER_FIELDS(F)                      \
    F(objects, k8s_container_port, ports, "ports", 0) \
    F(value, const char *, restart_policy, "restartPolicy", 0)
JSON_STRUCT(peer_container, PEER_CONTAINER_FIELDS);

#define PEER_SPEC_FIELDS(F)                                          \
    F(objects, peer_container, init_containers, "initContainers", 0) \
    F(objects, peer_container, containers, "containers", 0)          \
    F(value, bool, host_network, "hostNetwork", 0)
JSON_STRUCT(peer_spec, PEER_SPEC_FIELDS);

#define PEER_STATUS_FIELDS(F)                       \
    F(objects, k8s_host_ip, host_ips, "hostIPs", 0) \
    F(objects, k8s_pod_ip, pod_ips, "podIPs", 0)
JSON_STRUCT(peer_status, PEER_STATUS_FIELDS);

#define PEER_POD_FIELDS(F)                           \
    F(embed, peer_metadata, metadata, "metadata", 0) \
    F(embed, peer_spec, spec, "spec", 0)             \
    F(embed, peer_status, status, "status", 0)
JSON_STRUCT(peer_pod, PEER_POD_FIELDS);

#define CILIUM_ADDRESS_FIELDS(F)            \
    F(value, const char *, ipv4, "ipv4", 0) \
    F(value, const char *, ipv6, "ipv6", 0)
JSON_STRUCT(cilium_address, CILIUM_ADDRESS_FIELDS);
#define CILIUM_NETWORKING_FIELDS(F) F(objects, cilium_address, addressing, "addressing", 0)
JSON_STRUCT(cilium_networking, CILIUM_NETWORKING_FIELDS);
#define CILIUM_STATUS_FIELDS(F) F(embed, cilium_networking, networking, "networking", 0)
JSON_STRUCT(cilium_status, CILIUM_STATUS_FIELDS);
#define CILIUM_METADATA_FIELDS(F)                     \
    F(value, const char *, name, "name", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(value, const char *, resource_version, "resourceVersion", 0)
JSON_STRUCT(cilium_metadata, CILIUM_METADATA_FIELDS);
/* It has the name of its pod. */
#define CILIUM_ENDPOINT_FIELDS(F)                      \
    F(embed, cilium_metadata, metadata, "metadata", 0) \
    F(embed, cilium_status, status, "status", 0)
JSON_STRUCT(cilium_endpoint, CILIUM_ENDPOINT_FIELDS);

#define CALICO_POOL_SPEC_FIELDS(F) F(value, const char *, cidr, "cidr", 0)
JSON_STRUCT(calico_pool_spec, CALICO_POOL_SPEC_FIELDS);
#define CALICO_POOL_FIELDS(F)                        \
    F(embed, peer_metadata, metadata, "metadata", 0) \
    F(embed, calico_pool_spec, spec, "spec", 0)
JSON_STRUCT(calico_pool, CALICO_POOL_FIELDS);

#define PEER_NAMESPACE_FIELDS(F) F(embed, peer_metadata, metadata, "metadata", 0)
JSON_STRUCT(peer_namespace, PEER_NAMESPACE_FIELDS);

/* What rules can need to know about the cluster: the pods of other nodes, and the labels of namespaces. */
enum policy_peers { PEERS_PODS = 1, PEERS_NAMESPACES = 2 };

#define POLICY_NAME_LABEL "app.kubernetes.io/name"

/* Returns whether the pod has the label of a virtual node's placeholders. */
bool peer_pod_is_placeholder(const struct peer_pod *pod);

/* A pod's report of an address. See owners.h. */
struct policy_address_claim {
    struct policy_pod *pod;
    struct policy_address_claim *next;
    bool is_displaced; /* Another pod owns the address, so the table does not have it for this one. */
};

struct policy_pod {
    struct k8s_object *object; /* holds the names, the labels and the ports */
    const char *namespace_, *name;
    struct json_map labels;                        /* sorted by key */
    struct json_pair *sorted_labels;               /* a copy, if those of the object are not sorted */
    const struct k8s_container_port **named_ports; /* sorted by name */
    size_t named_ports_len;
    struct ip_address addresses[2];
    size_t addresses_len;
    char *link; /* NULL unless the pod is on this node's bridge */
    bool is_local, is_placeholder, is_terminating;
    bool is_early; /* Its addresses are not in its status yet. */
    /* The plan sets the rest. */
    struct policy_namespace *ns;
    struct policy_address_claim claims[2]; /* for each address; only a plan for the whole cluster uses them */
    /* The rest is only for subjects. */
    uint64_t matched_revision; /* of the policies from which is_selected follows */
    bool is_selected[RT_DIRECTION_NR];
    /* In each partition. It lags behind is_selected while the namespace waits to be compiled. */
    bool is_isolated[RT_POLICY_CLASS_NR][RT_DIRECTION_NR];
    unsigned classes;          /* the bit 1 << CLASS for each partition that has ever isolated it */
    unsigned changed_classes;  /* likewise for those whose elements its arrival and its updates have changed */
    uint64_t planned_revision; /* of the policies according to which it is isolated, or 0 */
    unsigned needed_peers;
};

/* object is a peer_pod or NULL. Returns NULL if the pod has no address of its own. */
struct policy_pod *policy_pod_new_remote(struct k8s_object *object);
/* A kubelet reports an address only after it has started the containers. Calico and Cilium publish it before. These are
 * like the call above, but fall back on that. endpoint may be NULL. A pod can forge Calico's annotation, so only
 * addresses in the pools count. */
struct policy_pod *policy_pod_new_with_calico(struct k8s_object *object, const struct cidr *pools, size_t pools_len);
struct policy_pod *policy_pod_new_with_cilium(struct k8s_object *object, const struct cilium_endpoint *endpoint);
/* object is a k8s_pod. The addresses are those of its sandbox, which are known before its status has them. */
struct policy_pod *policy_pod_new_local(struct k8s_object *object, struct rt_strings addresses, const char *link);
/* Returns the pod as other nodes see it: without its link, and without what the plan has set. The copy must
 * not outlive the pod. */
struct policy_pod *policy_pod_copy(const struct policy_pod *pod);
/* Returns the index of the first port with this name, or of a later one if there is none. */
size_t policy_pod_find_port(const struct policy_pod *pod, const char *name);
struct policy_pod *policy_pod_free(struct policy_pod *pod); /* NULL */
