/* SPDX-License-Identifier: Apache-2.0 */
/* endpoints.h - the addresses in an Endpoints object, v1. Every node may get these, but no EndpointSlices. */
#pragma once

#include "base/json.h"

#define K8S_ENDPOINTS_ADDRESS_FIELDS(F) F(value, const char *, ip, "ip", 0)
JSON_STRUCT(k8s_endpoints_address, K8S_ENDPOINTS_ADDRESS_FIELDS);

#define K8S_ENDPOINTS_PORT_FIELDS(F)        \
    F(value, const char *, name, "name", 0) \
    F(value, int32_t, port, "port", 0)
JSON_STRUCT(k8s_endpoints_port, K8S_ENDPOINTS_PORT_FIELDS);

#define K8S_ENDPOINTS_SUBSET_FIELDS(F)                           \
    F(objects, k8s_endpoints_address, addresses, "addresses", 0) \
    F(objects, k8s_endpoints_port, ports, "ports", 0)
JSON_STRUCT(k8s_endpoints_subset, K8S_ENDPOINTS_SUBSET_FIELDS);

#define K8S_ENDPOINTS_FIELDS(F) F(objects, k8s_endpoints_subset, subsets, "subsets", 0)
JSON_STRUCT(k8s_endpoints, K8S_ENDPOINTS_FIELDS);

struct k8s_call;
struct k8s_client;
/* Gets the endpoints of the Service "kubernetes", as k8s_call_start() would. */
int k8s_call_for_api_servers(struct k8s_call *c, struct k8s_client *client, struct err *err);
