/* SPDX-License-Identifier: Apache-2.0 */
/* peer.h - the fields of a Node that routing depends on, and their parsed form. Pure. */
#pragma once

#include "k8s/node_network.h"
#include "network/routes.h"
#include "network/wireguard.h"
#include "routes/pod_ranges.h"

#define FLANNEL_KEY(name) "flannel.alpha.coreos.com/" name

/*
 * The annotations that this component writes. "subnets" has one CIDR for each family, separated by a comma. It means
 * that the node wants a tunnel to nodes outside of them, and lets both ends of a route reach the same decision.
 * The prefix length 0 means that routers know the pod CIDRs, and declines all tunnels from built-in nodes.
 * claim.h explains "pod_cidrs", and fallback.h "tunnel_to".
 */
#define ROUTE_ANNOUNCEMENT_FIELDS(F)                                       \
    F(value, const char *, subnets, "node.oarsman.dev/direct-subnets", 0)  \
    F(value, const char *, pod_cidrs, "node.oarsman.dev/pod-cidrs", 0)     \
    F(value, const char *, tunnel_to, "node.oarsman.dev/tunnel-to", 0)     \
    F(value, const char *, managed, FLANNEL_KEY("kube-subnet-manager"), 0) \
    F(value, const char *, backend, FLANNEL_KEY("backend-type"), 0)        \
    F(value, const char *, public_ip, FLANNEL_KEY("public-ip"), 0)         \
    F(value, const char *, public_ipv6, FLANNEL_KEY("public-ipv6"), 0)     \
    F(value, const char *, data, FLANNEL_KEY("backend-data"), 0)           \
    F(value, const char *, data_v6, FLANNEL_KEY("backend-v6-data"), 0)
JSON_STRUCT(route_announcement, ROUTE_ANNOUNCEMENT_FIELDS);

#define ROUTE_ANNOTATIONS_FIELDS(F)                                             \
    F(inline, route_announcement, announced, "", 0)                             \
    F(value, const char *, pod_routes, NODE_POD_ROUTES, 0)                      \
    F(value, const char *, local_ip, FLANNEL_KEY("node-public-ip"), 0)          \
    F(value, const char *, local_ipv6, FLANNEL_KEY("node-public-ipv6"), 0)      \
    F(value, const char *, overwrite_ip, FLANNEL_KEY("public-ip-overwrite"), 0) \
    F(value, const char *, overwrite_ipv6, FLANNEL_KEY("public-ipv6-overwrite"), 0)
JSON_STRUCT(route_annotations, ROUTE_ANNOTATIONS_FIELDS);

#define ROUTE_NODE_META_FIELDS(F)                                  \
    F(value, const char *, name, "name", 0)                        \
    F(value, const char *, namespace, "namespace", 0)              \
    F(value, const char *, resource_version, "resourceVersion", 0) \
    F(embed, k8s_time, created, "creationTimestamp", 0)            \
    F(embed, route_annotations, annotations, "annotations", 0)
JSON_STRUCT(route_node_meta, ROUTE_NODE_META_FIELDS);

#define ROUTE_NODE_SPEC_FIELDS(F)                  \
    F(value, const char *, pod_cidr, "podCIDR", 0) \
    F(values, const char *, pod_cidrs, "podCIDRs", 0)
JSON_STRUCT(route_node_spec, ROUTE_NODE_SPEC_FIELDS);

/* Words take less memory than strings, in a watch of thousands of Nodes. */
enum route_condition_kind { ROUTE_CONDITION_OTHER, ROUTE_CONDITION_READY };
JSON_WORDS(route_condition_kind);
enum route_condition_status { ROUTE_CONDITION_NOT_TRUE, ROUTE_CONDITION_TRUE };
JSON_WORDS(route_condition_status);

#define ROUTE_CONDITION_FIELDS(F)                  \
    F(word, route_condition_kind, type, "type", 0) \
    F(word, route_condition_status, status, "status", 0)
JSON_STRUCT(route_condition, ROUTE_CONDITION_FIELDS);

#define ROUTE_NODE_STATUS_FIELDS(F)                          \
    F(objects, k8s_node_address, addresses, "addresses", 0)  \
    F(objects, route_condition, conditions, "conditions", 0) \
    F(embed, k8s_node_daemon_endpoints, daemon_endpoints, "daemonEndpoints", 0)
JSON_STRUCT(route_node_status, ROUTE_NODE_STATUS_FIELDS);

#define ROUTE_NODE_FIELDS(F)                           \
    F(embed, route_node_meta, metadata, "metadata", 0) \
    F(embed, route_node_spec, spec, "spec", 0)         \
    F(embed, route_node_status, status, "status", 0)
JSON_STRUCT(route_node, ROUTE_NODE_FIELDS);

/* Ignores the resourceVersion and the conditions other than Ready, so a periodic status report is no change. */
bool route_node_equal(const struct route_node *a, const struct route_node *b);

enum peer_kind {
    PEER_OTHER,   /* Nothing is known about its routes. */
    PEER_BUILTIN, /* It uses the built-in network. */
    PEER_FLANNEL,
};

enum peer_readiness { PEER_UNREPORTED, PEER_READY, PEER_NOT_READY };

enum flannel_backend { BACKEND_NONE, BACKEND_VXLAN, BACKEND_HOST_GW, BACKEND_WIREGUARD, BACKEND_UNSUPPORTED };
enum { FLANNEL_DEFAULT_VNI = 1 };

struct peer {
    const struct route_node *node;
    enum peer_kind kind;
    enum peer_readiness readiness;
    struct pod_ranges ranges; /* from its spec, or else from its announcement */
    bool has_spec_ranges;
    enum flannel_backend backend;
    uint32_t vni;
    struct rt_wireguard_key key;
    bool has_key;
    bool shares_key;     /* encryption_mark_shared_keys() sets it. */
    struct peer_family { /* An absent or invalid value has the length 0. */
        struct cidr pods, subnet;
        struct ip_address address;   /* the first InternalIP */
        struct ip_address public_ip; /* With a tunnel, it is set only together with the MAC address or key. */
        struct rt_mac mac;
        uint16_t port; /* of WireGuard */
    } family[RT_ROUTE_FAMILY_NR];
};
struct peer peer_parse(const struct route_node *node);
/* Orders two nodes by their right to a pod CIDR that both have: one from the spec is first, and then the older node. */
int peer_compare_rank(const void *a, const void *b);
/* Returns an address of length 0 unless the text is an address of this family that a node can have. */
struct ip_address peer_parse_address(const char *text, enum rt_route_family family);
/* Returns the first InternalIP for which that holds. */
struct ip_address peer_internal_ip(const struct k8s_node_address *addresses, size_t len, enum rt_route_family family);
