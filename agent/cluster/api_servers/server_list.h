/* SPDX-License-Identifier: Apache-2.0 */
/* server_list.h - the API servers that a node knows. Pure. */
#pragma once

#include "base/host_port.h"
#include "k8s/endpoints.h"

enum {
    LIMIT_DISCOVERED_SERVERS = 32,
    /* A server leaves the endpoints while it restarts. Keeping it brings its tunnel back before the next discovery. */
    SERVER_RETENTION_MS = 10 * 60 * 1000,
};

enum server_source {
    SERVER_FROM_KUBECONFIG = 1,
    SERVER_FROM_SETTINGS = 2,
    SERVER_FROM_ENDPOINTS = 4,
    SERVER_RETAINED = 8, /* It was in the endpoints until left_ms. */
    SERVER_FORMER = 16,  /* Its retention is over. Only failover still tries it. */
};

struct known_server {
    struct host_port at;
    unsigned sources;
    int64_t left_ms;
};

struct server_list {
    struct known_server *items;
    size_t len, cap;
};

void server_list_add(struct server_list *l, const struct host_port *at, enum server_source source);
size_t server_list_index(const struct server_list *l, const struct host_port *at); /* l->len: it is unknown */
size_t server_list_count(const struct server_list *l, enum server_source source);
/* Returns a random discovered server to start with, unless the first one may be a load balancer or a NAT address. */
const struct host_port *server_list_pick(const struct server_list *l, uint64_t chance);
/* Endpoints without a usable address change nothing. */
void server_list_update(struct server_list *l, const struct k8s_endpoints *endpoints, int64_t now_ms);

/* The state file holds the discovered servers. They are valid only for the same URL in the kubeconfig. */
enum { SERVER_LIST_VERSION = 1 };
char *server_list_encode(const struct server_list *l, const char *url);
int server_list_decode(struct server_list *l, const char *url, const char *text, size_t len, struct err *err);

/* Returns where `server` offers what the kubeconfig's server `first` offers on `port`. k3s's tunnel shares the API's
 * port, which a load balancer may have changed. RKE2's has a port of its own. */
struct host_port server_sibling_port(const struct host_port *first, uint16_t port, const struct host_port *server);
