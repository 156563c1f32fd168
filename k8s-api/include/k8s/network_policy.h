/* SPDX-License-Identifier: Apache-2.0 */
/* network_policy.h - NetworkPolicy, networking.k8s.io/v1. */
#pragma once

#include "k8s/int_or_string.h"
#include "k8s/meta.h"

#define K8S_NETWORK_POLICY_PORT_FIELDS(F)           \
    F(value, const char *, protocol, "protocol", 0) \
    F(embed, k8s_int_or_string, port, "port", 0)    \
    F(value, struct opt_i32, end_port, "endPort", 0)
JSON_STRUCT(k8s_network_policy_port, K8S_NETWORK_POLICY_PORT_FIELDS);

#define K8S_IP_BLOCK_FIELDS(F)                        \
    F(value, const char *, cidr, "cidr", JSON_ALWAYS) \
    F(values, const char *, except, "except", 0)
JSON_STRUCT(k8s_ip_block, K8S_IP_BLOCK_FIELDS);

#define K8S_NETWORK_POLICY_PEER_FIELDS(F)                                     \
    F(object, k8s_label_selector, pod_selector, "podSelector", 0)             \
    F(object, k8s_label_selector, namespace_selector, "namespaceSelector", 0) \
    F(object, k8s_ip_block, ip_block, "ipBlock", 0)
JSON_STRUCT(k8s_network_policy_peer, K8S_NETWORK_POLICY_PEER_FIELDS);

/* An ingress rule has "from", and an egress rule has "to". */
#define K8S_NETWORK_POLICY_RULE_FIELDS(F)                  \
    F(objects, k8s_network_policy_port, ports, "ports", 0) \
    F(objects, k8s_network_policy_peer, from, "from", 0)   \
    F(objects, k8s_network_policy_peer, to, "to", 0)
JSON_STRUCT(k8s_network_policy_rule, K8S_NETWORK_POLICY_RULE_FIELDS);

#define K8S_NETWORK_POLICY_SPEC_FIELDS(F)                                  \
    F(embed, k8s_label_selector, pod_selector, "podSelector", JSON_ALWAYS) \
    F(objects, k8s_network_policy_rule, ingress, "ingress", 0)             \
    F(objects, k8s_network_policy_rule, egress, "egress", 0)               \
    F(values, const char *, policy_types, "policyTypes", 0)
JSON_STRUCT(k8s_network_policy_spec, K8S_NETWORK_POLICY_SPEC_FIELDS);

#define K8S_NETWORK_POLICY_FIELDS(F)                     \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(embed, k8s_network_policy_spec, spec, "spec", 0)
JSON_STRUCT(k8s_network_policy, K8S_NETWORK_POLICY_FIELDS);
