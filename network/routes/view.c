/* SPDX-License-Identifier: Apache-2.0 */
/* view.c - reads the last plan and the tests of the paths. Pure. */
#include "base/arena.h"
#include "base/buf.h"
#include "base/str.h"
#include "view_private.h"

struct routes_view {
    struct routes_view_input input;
    struct arena *arena;
    struct peer *peers;
    size_t peers_len;
};

const struct routes_view *routes_view_new(const struct routes_view_input *input, struct arena *arena)
{
    struct routes_view *view = ARENA_NEW(arena, struct routes_view);

    view->input = *input;
    view->arena = arena;
    view->peers = arena_alloc(arena, (input->nodes_len + 1) * sizeof(*view->peers));
    for (size_t i = 0; i < input->nodes_len; i++)
        if (!str_eq(input->nodes[i]->metadata.name, input->node_name))
            view->peers[view->peers_len++] = peer_parse(input->nodes[i]);
    return view;
}

/* The first address of a pod CIDR belongs to the tunnel, and the second to the bridge. */
static bool peer_has_node_address(const struct peer_family *family, const struct ip_address *address)
{
    struct ip_address network = *address;

    if (ip_address_compare(&family->address, address) == 0 || ip_address_compare(&family->public_ip, address) == 0)
        return true;
    network.bytes[network.len - 1] &= 0xfe;
    return family->pods.address_len == network.len && memcmp(family->pods.address, network.bytes, network.len) == 0;
}

static bool range_has_address(const struct cidr *range, const struct ip_address *address)
{
    return cidr_contains(range, address->bytes, address->len);
}

/* Of two nodes whose pod CIDRs overlap, the first in rank has the route. Returns NULL if no node has the address. */
static const struct peer *view_find_owner(const struct routes_view *view, const struct ip_address *address)
{
    const enum rt_route_family f = rt_route_family_of(address->len);
    const struct peer *owner = NULL;

    for (const struct peer *peer = view->peers; peer < view->peers + view->peers_len; peer++) {
        if (ip_address_compare(&peer->family[f].address, address) == 0)
            return peer;
        if (!peer_has_node_address(&peer->family[f], address) && !range_has_address(&peer->family[f].pods, address))
            continue;
        if (!owner || peer_compare_rank(peer, owner) < 0)
            owner = peer;
    }
    return owner;
}

/* ---- The path to a pod CIDR. The lookups return NULL if there is no such entry. ---- */

static const struct rt_route *view_find_route(const struct route_plan *plan, const struct cidr *pods)
{
    for (size_t i = 0; i < plan->routes_len; i++)
        if (cidr_equal(&plan->routes[i].pods, pods))
            return &plan->routes[i];
    return NULL;
}

static const struct route_omission *view_find_omission(const struct route_plan *plan, const struct cidr *pods)
{
    for (size_t i = 0; i < plan->omissions_len; i++)
        if (cidr_equal(&plan->omissions[i].pods, pods))
            return &plan->omissions[i];
    return NULL;
}

static const struct path_health *view_find_health(const struct path_table *paths, const struct cidr *pods)
{
    for (size_t i = 0; i < paths->len; i++)
        if (cidr_equal(&paths->items[i].path.ends.pods, pods))
            return &paths->items[i];
    return NULL;
}

static const char *route_kind_text(const struct rt_route *route)
{
    if (!route)
        return "no route";
    if (route->is_encrypted)
        return "WireGuard tunnel";
    return route->is_tunneled ? "VXLAN tunnel" : "direct route";
}

static enum routes_reach reach_of_failure(const struct path_health *h)
{
    if (h->state == PATH_LOSES_LARGE)
        return ROUTES_LOSES_LARGE;
    /* Without a route back, masqueraded connections still work. A new route may have repaired the path. */
    if (h->state == PATH_UNTESTABLE || h->path.is_one_way || h->tested_kind != h->path.kind)
        return ROUTES_UNKNOWN;
    return ROUTES_UNREACHABLE;
}

static void view_apply_tests(const struct routes_view *view, const struct path_health *h, struct routes_peer *peer)
{
    AUTO(buf_done) struct buf problem = BUF_TEXT;

    if (h->state == PATH_UNTESTED) {
        peer->state = "its first test is under way";
    } else if (h->state == PATH_WORKS && h->last_result == PATH_WORKS) {
        peer->state = "its last test has passed";
        peer->reach = ROUTES_REACHES;
    } else if (h->state == PATH_WORKS) {
        peer->state = "its last test has failed, and is being repeated";
        peer->reach = ROUTES_UNKNOWN;
    } else {
        path_describe_problem(h, &problem);
        peer->state = arena_strdup(view->arena, buf_str(&problem));
        peer->reach = reach_of_failure(h);
    }
}

static void view_describe_path(const struct routes_view *view, const struct cidr *pods, struct routes_peer *peer)
{
    const struct routes_view_input *in = &view->input;
    const struct rt_route *route = view_find_route(in->plan, pods);
    const struct route_omission *omission = view_find_omission(in->plan, pods);
    const struct path_health *health = view_find_health(in->paths, pods);

    peer->route = route_kind_text(route);
    peer->is_tunneled = route && route->is_tunneled;
    if (peer->is_tunneled)
        peer->tunnel_address = ip_address_from_bytes(pods->address, pods->address_len);

    peer->reach = route && !in->routes_error ? ROUTES_REACHES : ROUTES_UNKNOWN;
    if (omission)
        peer->state = arena_printf(view->arena, "node %s %s", peer->node, omission->reason);
    else if (route)
        peer->state = str_or(in->routes_error, "this node does not test it");
    else
        peer->state = str_or(in->tunnel_error, "oarsman diagnose node may know the reason");

    if (!route && (in->encrypts || (omission && omission->problem == ROUTE_PEER_ENCRYPTS)))
        peer->reach = ROUTES_LACKS_TUNNEL;
    else if (health)
        view_apply_tests(view, health, peer);
}

struct routes_peer routes_view_find(const struct routes_view *view, const struct ip_address *address)
{
    const struct peer *owner = view_find_owner(view, address);

    if (!owner)
        return (struct routes_peer){ .node = NULL };
    const struct peer_family *family = &owner->family[rt_route_family_of(address->len)];
    struct routes_peer peer = { .node = str_or(owner->node->metadata.name, ""),
                                .is_node_address = peer_has_node_address(family, address),
                                .is_in_pod_cidr = range_has_address(&family->pods, address) };

    view_describe_path(view, &family->pods, &peer);
    return peer;
}

/* ---- The guard of network/routes/kernel/tunnel_rules.c ---- */

static bool ranges_have_address(const struct rt_cidrs *ranges, const struct ip_address *address)
{
    for (size_t i = 0; i < ranges->len; i++)
        if (range_has_address(&ranges->items[i], address))
            return true;
    return false;
}

bool routes_view_masquerades_for(const struct routes_view *view, const struct ip_address *server)
{
    return ranges_have_address(&view->input.plan->encryption.machines, server);
}

bool routes_view_guards_server(const struct routes_view *view, const struct ip_address *server)
{
    if (!view->input.plan->arena) /* Until the first plan, the guard covers all addresses. */
        return view->input.encrypts;
    return ranges_have_address(&view->input.plan->encryption.cluster, server);
}

bool routes_view_guards_client(const struct routes_view *view, const struct ip_address *client)
{
    struct cidr range;

    for (char *const *text = view->input.routed_cidrs; text && *text; text++)
        if (cidr_parse_network(*text, &range) == 0 && range_has_address(&range, client))
            return false;
    return view->input.encrypts;
}
