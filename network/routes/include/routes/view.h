/* SPDX-License-Identifier: Apache-2.0 */
/* view.h - which other node has an address, and how this node reaches that node's pods. It is for a diagnosis. */
#pragma once

#include <stdbool.h>

#include "base/ip.h"

struct arena;
struct routes;
struct routes_view;

enum routes_reach {
    ROUTES_REACHES, /* A test has passed, or there is a route and no evidence against it. */
    ROUTES_UNKNOWN,
    ROUTES_LOSES_LARGE,
    ROUTES_UNREACHABLE,
    ROUTES_LACKS_TUNNEL, /* One of the two nodes encrypts, but they have no tunnel. */
};

struct routes_peer {
    const char *node;     /* NULL if no other node has the address. The rest is then zero. */
    bool is_node_address; /* Otherwise it is one for a pod. */
    bool is_in_pod_cidr;  /* This includes the addresses of the node's bridge and tunnel. */
    /* The rest concerns its pods of the address's family. */
    bool is_tunneled;
    struct ip_address tunnel_address; /* the source of the node's own packets in the tunnel */
    enum routes_reach reach;
    const char *route; /* its kind, in words */
    const char *state; /* what the tests have found, or why there is no route */
};

/* The view and its results lie in the arena, which must have no maximum. They are valid until the loop runs again. */
const struct routes_view *routes_view(const struct routes *r, struct arena *arena);
struct routes_peer routes_view_find(const struct routes_view *view, const struct ip_address *address);

/* With encryption, these return whether the node drops a connection that would pass in clear. The first concerns one
 * from a pod or through a Service, and the second one to a pod's own address. */
bool routes_view_guards_server(const struct routes_view *view, const struct ip_address *server);
bool routes_view_guards_client(const struct routes_view *view, const struct ip_address *client);
/* Returns whether encryption masquerades a pod's connection to this server, whatever nonMasqueradeCIDRs says. */
bool routes_view_masquerades_for(const struct routes_view *view, const struct ip_address *server);
