/* SPDX-License-Identifier: Apache-2.0 */
/* host.c - finds out who has an address. */
#include <sys/socket.h>

#include "base/host_port.h"
#include "network/lookup.h"
#include "trace.h"

enum { DISCARD_PORT = 9 };

bool host_is_pod(const struct host *host)
{
    return host->kind == HOST_LOCAL_POD || host->kind == HOST_REMOTE_POD;
}

bool host_is_on_this_node(const struct host *host)
{
    return host->kind == HOST_LOCAL_POD || host->kind == HOST_THIS_NODE;
}

bool tracer_is_node_address(const struct tracer *t, const struct ip_address *address)
{
    for (size_t i = 0; i < t->node_addresses.len; i++) {
        const struct local_address *own = &t->node_addresses.items[i];
        const struct ip_address candidate = ip_address_from_bytes(own->bytes, own->family == AF_INET ? 4 : 16);

        if (ip_address_compare(&candidate, address) == 0)
            return true;
    }
    return false;
}

/* Connecting a UDP socket looks up the route, and sends nothing. */
struct ip_address node_source_address(const struct ip_address *destination)
{
    const struct ip_address none = { .len = 0 };
    const struct host_port target = host_port_from_ip(destination, DISCARD_PORT);
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr_storage storage;
    } address = { .storage = { 0 } };
    socklen_t len = host_port_to_sockaddr(&target, &address.storage);
    AUTO(close) int fd = socket(address.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return none;
    if (connect(fd, &address.any, len) < 0)
        return none;
    if (getsockname(fd, &address.any, &len) < 0)
        return none;
    if (destination->len == 4)
        return ip_address_from_bytes(&address.v4.sin_addr, 4);
    return ip_address_from_bytes(&address.v6.sin6_addr, 16);
}

static void host_set_pod(struct tracer *t, struct host *host, const struct policy_known_pod *pod)
{
    host->kind = pod->is_local ? HOST_LOCAL_POD : HOST_REMOTE_POD;
    host->name = arena_printf(t->arena, "pod %s/%s", pod->namespace_, pod->name);
}

static void host_identify_elsewhere(struct tracer *t, struct host *host)
{
    struct policy_known_pod pod;

    if (t->routes)
        host->peer = routes_view_find(t->routes, &host->address);
    if (host->peer.is_node_address) {
        host->kind = HOST_OTHER_NODE;
        host->name = arena_printf(t->arena, "node %s", host->peer.node);
        return;
    }
    const enum policy_lookup lookup = policy_inquiry_find_remote(t->policies, &host->address, &pod);

    if (lookup == POLICY_POD_FOUND) {
        host_set_pod(t, host, &pod);
    } else if (!host->peer.node) {
        host->kind = HOST_OUTSIDE;
    } else if (lookup == POLICY_POD_ABSENT) {
        host->kind = HOST_UNASSIGNED;
    } else {
        host->kind = HOST_REMOTE_POD;
        host->name = arena_printf(t->arena, "a pod of node %s", host->peer.node);
    }
}

struct host host_identify(struct tracer *t, const struct ip_address *address)
{
    const char *text = arena_strdup(t->arena, IP_ADDRESS_TEXT(address));
    struct host host = { .address = *address };
    struct policy_known_pod pod;

    if (tracer_is_node_address(t, address)) {
        host.kind = HOST_THIS_NODE;
        host.name = arena_printf(t->arena, "node %s", t->opts->node_name);
    } else if (policy_inquiry_find_local(t->policies, address, &pod)) {
        host_set_pod(t, &host, &pod);
    } else if (rt_network_is_pod_address(t->opts->network, address)) {
        host.kind = HOST_UNASSIGNED;
    } else {
        host_identify_elsewhere(t, &host);
    }
    host.label = host.name ? arena_printf(t->arena, "%s (%s)", host.name, text) : text;
    if (!host.name)
        host.name = text;
    return host;
}
