/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.c - both directions between two nodes must take the same path, or a strict rp_filter drops the packets.
 *
 * Two built-in nodes therefore decide by the subnets that both announce. flannel tunnels even within a subnet, unless
 * it has the option DirectRouting, which no annotation shows. Where no common path exists, a node on the same link
 * still gets a direct route, and masquerading brings the replies back. With encryption there is no such
 * choice: a node is reached through WireGuard or not at all.
 */
#include "plan.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "senders.h"

enum { USUAL_POD_MTU = 1500, USUAL_KUBELET_PORT = 10250, BRIDGE_ADDRESS_OFFSET = 1 };

struct planner {
    const struct route_plan_input *in;
    struct route_plan plan;
    struct peer self;
    struct peer *peers;
    size_t peers_len;
    enum flannel_backend backend; /* BACKEND_NONE: the overlay is disabled. */
    uint32_t vni;
    bool can_announce[RT_ROUTE_FAMILY_NR], announces[RT_ROUTE_FAMILY_NR];
    bool is_routed[RT_ROUTE_FAMILY_NR]; /* The configuration states that other nodes have a route to our pods. */
    struct path_sample sample;
    enum route_problem last_problem;
};

static bool covers(const struct cidr *range, const struct ip_address *a)
{
    return a->len && cidr_contains(range, a->bytes, a->len);
}

static const struct local_address *find_local(const struct rt_underlay *u, const struct ip_address *a)
{
    if (!a->len)
        return NULL;
    for (size_t i = 0; i < u->addresses.len; i++)
        if ((u->addresses.items[i].family == AF_INET) == (a->len == 4) &&
            memcmp(u->addresses.items[i].bytes, a->bytes, a->len) == 0)
            return &u->addresses.items[i];
    return NULL;
}

static bool is_on_link(const struct rt_underlay *u, const struct ip_address *a)
{
    for (size_t i = 0; i < u->connected_len; i++)
        if (covers(&u->connected[i], a))
            return true;
    return false;
}

static uint16_t kubelet_port_of(const struct peer *peer)
{
    const int32_t port = peer->node ? peer->node->status.daemon_endpoints.kubelet_endpoint.port : 0;

    return port > 0 && port <= UINT16_MAX ? (uint16_t)port : USUAL_KUBELET_PORT;
}

/* Machines behind NAT can share an address, as in Vagrant. A second agent on this machine would have its bridge here,
 * and mostly another port. */
static bool is_other_machine_with_our_address(const struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct local_addresses *own = &p->in->underlay->addresses;
    const struct peer_family *to = &peer->family[f];

    if (peer->kind == PEER_OTHER || !find_local(p->in->underlay, &to->address))
        return false;
    for (size_t i = 0; i < own->len; i++)
        if (cidr_contains(&to->pods, own->items[i].bytes, own->items[i].family == AF_INET ? 4 : 16))
            return false;
    return kubelet_port_of(peer) == kubelet_port_of(&p->self);
}

static const char *describe_problem(struct planner *p, enum route_problem problem, const struct peer *peer)
{
    static const char *const messages[ROUTE_PROBLEM_NR] = {
        [ROUTE_OTHER_BACKEND] = "has a different flannel backend or VNI than most nodes",
        [ROUTE_INVALID_ANNOTATIONS] = "has an invalid flannel annotation public-ip or backend-data",
        [ROUTE_MISSING_FAMILY] =
            "runs flannel, which ignores this node until it has a pod CIDR and a local InternalIP in each of flannel's IP families",
        [ROUTE_MISSING_ADDRESS] = "cannot route to a pod CIDR of this node, which has no InternalIP of that family: "
                                  "pass both addresses to --node-ip",
        [ROUTE_CIDR_CONFLICT] = "gets no route, because its pod CIDR overlaps another one, or the address of that "
                                "node, this node or the API server",
        [ROUTE_OTHER_OWN_CIDR] = "routes to this Node's spec.podCIDR, but the pods here have other addresses: remove "
                                 "network.bridge.cidr",
        [ROUTE_PEER_WITHOUT_TUNNEL] = "has not announced its end of the VXLAN tunnel",
        [ROUTE_PEER_ENCRYPTS] =
            "encrypts the traffic of pods, but this node does not: set network.encryption to wireguard",
        [ROUTE_PEER_WITHOUT_KEY] =
            "has announced no WireGuard key, so its pods are unreachable: turn encryption on there",
        [ROUTE_SHARED_KEY] = "has the WireGuard key of another Node: delete the Node if it is stale, or on a cloned "
                             "machine delete " RT_WIREGUARD_KEY_FILE " and restart the agent",
        [ROUTE_NO_WIREGUARD_ADDRESS] =
            "has announced no WireGuard address in an IP family that its pods or network.wireguard.mode need",
        [ROUTE_OFF_LINK] = "gets no route, because it is not on the same link and there is no tunnel to it",
    };
    const char *backend = str_or(peer->node->metadata.annotations.announced.backend, "");
    const size_t printable = strspn(backend, "abcdefghijklmnopqrstuvwxyz0123456789-");

    if (problem == ROUTE_UNSUPPORTED_BACKEND)
        return arena_printf(
            p->plan.arena,
            "uses the flannel backend \"%.*s\", but the built-in network supports only vxlan, host-gw and wireguard: use network.mode cni",
            printable < 32 ? (int)printable : 32, backend);
    if (problem == ROUTE_FOREIGN_LINK)
        return arena_printf(
            p->plan.arena,
            "needs the overlay, but the link %s belongs to flanneld or another agent: stop that program and delete the link",
            p->in->underlay->foreign_link);
    return messages[problem];
}

static void report_problem(struct planner *p, enum route_problem problem, const struct peer *peer)
{
    p->last_problem = problem;
    if (!p->plan.problems[problem])
        p->plan.problems[problem] = arena_printf(p->plan.arena, "node %s %s", str_or(peer->node->metadata.name, ""),
                                                 describe_problem(p, problem, peer));
}

/* ---- the cluster ---- */

static void parse_nodes(struct planner *p)
{
    p->peers = xcalloc(p->in->nodes_len + 1, sizeof(*p->peers));
    for (size_t i = 0; i < p->in->nodes_len; i++) {
        const struct peer peer = peer_parse(p->in->nodes[i]);
        if (str_eq(peer.node->metadata.name, p->in->node_name))
            p->self = peer;
        else
            p->peers[p->peers_len++] = peer;
    }
    qsort(p->peers, p->peers_len, sizeof(*p->peers), peer_compare_rank);
}

static bool has_public_ip(const struct peer *peer)
{
    return peer->family[RT_ROUTE_IPV4].public_ip.len || peer->family[RT_ROUTE_IPV6].public_ip.len;
}

static bool has_our_backend(const struct planner *p, const struct peer *peer)
{
    return peer->backend == p->backend && peer->vni == p->vni;
}

/* Nodes may not read flannel's ConfigMap, so its nodes elect the backend (Boyer-Moore majority vote). */
static void choose_backend(struct planner *p)
{
    size_t lead = 0;

    p->backend = BACKEND_VXLAN;
    p->vni = FLANNEL_DEFAULT_VNI;
    for (size_t i = 0; i < p->peers_len; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer->kind != PEER_FLANNEL || (!has_public_ip(peer) && peer->backend != BACKEND_UNSUPPORTED))
            continue;
        if (lead == 0) {
            p->backend = peer->backend;
            p->vni = peer->vni;
        }
        lead = has_our_backend(p, peer) ? lead + 1 : lead - 1;
    }
}

/* ---- this node ---- */

/* DHCPv6 assigns a /128, and the router announces the link's prefix as a route. */
static unsigned subnet_prefix_len(const struct rt_underlay *u, const struct ip_address *a, unsigned assigned)
{
    unsigned longest = 0;

    for (size_t i = 0; assigned == 128 && i < u->connected_len; i++)
        if (covers(&u->connected[i], a) && u->connected[i].prefix_len < assigned &&
            u->connected[i].prefix_len > longest)
            longest = u->connected[i].prefix_len;
    return longest ? longest : assigned;
}

/* The address survives a reboot without being stored, so other nodes need no update from the API server. */
static struct rt_mac derive_mac(const char *node_name, enum rt_route_family f)
{
    const uint64_t hash = str_hash(node_name, strlen(node_name)), folded = hash ^ hash >> 40;
    struct rt_mac mac = { { (uint8_t)((hash >> 56 & 0xf8) | f << 2 | 2) } }; /* unicast, locally administered */

    for (size_t i = 1; i < sizeof(mac.bytes); i++)
        mac.bytes[i] = (uint8_t)(folded >> 8 * (i - 1));
    return mac;
}

static struct ip_address address_or(const char *text, enum rt_route_family f, struct ip_address fallback)
{
    const struct ip_address address = peer_parse_address(text, f);

    return address.len ? address : fallback;
}

static bool is_routed_by_network(const struct route_plan_input *in, const struct cidr *pods)
{
    struct cidr range;

    for (char *const *text = in->routed_cidrs; text && *text; text++)
        if (cidr_parse_network(*text, &range) == 0 && cidr_overlaps(&range, pods))
            return in->mode == OVERLAY_AUTO;
    return false;
}

/* Replaces what this node has announced with what is true now. */
static void plan_self(struct planner *p, enum rt_route_family f)
{
    const struct route_annotations *a = &p->self.node->metadata.annotations;
    const struct rt_underlay *u = p->in->underlay;
    struct peer_family *own = &p->self.family[f];
    const struct local_address *assigned = find_local(u, &own->address);
    const struct ip_address local = address_or(f == RT_ROUTE_IPV4 ? a->local_ip : a->local_ipv6, f, own->address);

    own->subnet = (struct cidr){ .address_len = 0 };
    if (covers(&own->pods, &own->address)) /* The range is refused, so no tunnel may take an address from it. */
        own->pods = (struct cidr){ .address_len = 0 };
    if (!own->pods.address_len)
        return;
    p->plan.own[p->plan.own_len++] = own->pods;
    p->is_routed[f] = is_routed_by_network(p->in, &own->pods);
    if (assigned) {
        own->subnet.address_len = own->address.len;
        own->subnet.prefix_len = subnet_prefix_len(u, &own->address, assigned->prefix_len);
        memcpy(own->subnet.address, own->address.bytes, own->address.len);
    }
    own->public_ip = address_or(f == RT_ROUTE_IPV4 ? a->overwrite_ip : a->overwrite_ipv6, f, local);
    const bool has_backend = p->backend == BACKEND_VXLAN || p->backend == BACKEND_HOST_GW || p->in->encryption.is_on;
    p->can_announce[f] = find_local(u, &local) && !*u->foreign_link && has_backend;
    p->plan.tunnels[f] = (struct rt_tunnel){ .local = local,
                                             .address = ip_address_from_bytes(own->pods.address, own->pods.address_len),
                                             .mac = derive_mac(p->in->node_name, f),
                                             .vni = p->vni,
                                             .port = p->in->port,
                                             .max_mtu = p->in->max_tunnel_mtu };
    if (!p->in->encryption.is_on || !find_local(u, &local))
        return;
    encryption_add_own(&p->plan.encryption, &p->in->encryption, &p->plan.tunnels[f]);
    p->announces[f] = p->can_announce[f] && p->in->encryption.has_key;
}

/* ---- routes ---- */

static void add_peer_route(struct planner *p, const struct peer_family *to, struct ip_address node, bool is_tunneled)
{
    p->plan.routes[p->plan.routes_len++] = (struct rt_route){ to->pods, node, is_tunneled, to->mac, false };
}

static void keep_source(struct planner *p, const struct peer_family *to)
{
    p->plan.unmasqueraded[p->plan.unmasqueraded_len++] = to->pods;
}

static bool flannel_accepts_us(struct planner *p, const struct peer *peer)
{
    enum route_problem problem = ROUTE_PROBLEM_NR;

    if (peer->backend == BACKEND_UNSUPPORTED)
        problem = ROUTE_UNSUPPORTED_BACKEND;
    else if (peer->backend == BACKEND_WIREGUARD && !p->in->encryption.is_on)
        problem = ROUTE_PEER_ENCRYPTS;
    else if (!has_public_ip(peer))
        problem = ROUTE_INVALID_ANNOTATIONS;
    else if (!has_our_backend(p, peer))
        problem = ROUTE_OTHER_BACKEND;
    else if (*p->in->underlay->foreign_link)
        problem = ROUTE_FOREIGN_LINK;
    for (size_t f = 0; problem == ROUTE_PROBLEM_NR && f < RT_ROUTE_FAMILY_NR; f++) {
        if (peer->family[f].public_ip.len && p->in->tunnel_failed[f])
            return false;
        if (peer->family[f].public_ip.len && !p->can_announce[f])
            problem = ROUTE_MISSING_FAMILY;
    }
    if (problem != ROUTE_PROBLEM_NR)
        report_problem(p, problem, peer);
    return problem == ROUTE_PROBLEM_NR;
}

static bool route_to_flannel(struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f];

    if (p->backend == BACKEND_NONE || !flannel_accepts_us(p, peer) || !to->public_ip.len)
        return false;
    const bool is_direct = (p->backend == BACKEND_HOST_GW || p->in->mode == OVERLAY_CROSS_SUBNET) &&
                           is_on_link(p->in->underlay, &to->public_ip);
    if (!is_direct && p->backend == BACKEND_HOST_GW)
        return false;
    p->announces[f] = true;
    if (!is_direct)
        p->plan.needs_tunnel[f] = true;
    add_peer_route(p, to, to->public_ip, !is_direct);
    keep_source(p, to);
    return true;
}

static bool both_accept_tunnel(const struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f], *own = &p->self.family[f];

    return p->backend == BACKEND_VXLAN && to->subnet.prefix_len && !p->is_routed[f] && own->subnet.address_len;
}

static bool has_fallen_back(const struct peer *from, const struct peer *to, enum rt_route_family f)
{
    return fallback_lists(from->node->metadata.annotations.announced.tunnel_to, &to->family[f].address);
}

static bool prefers_direct_route(const struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f], *own = &p->self.family[f];

    if (p->in->mode == OVERLAY_ALWAYS || !covers(&own->subnet, &to->address) || !covers(&to->subnet, &own->address))
        return false;
    if (find_local(p->in->underlay, &to->address))
        return false;
    return !has_fallen_back(&p->self, peer, f) && !has_fallen_back(peer, &p->self, f);
}

static bool tunnel_to_builtin(struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f];

    if (!both_accept_tunnel(p, peer, f) || prefers_direct_route(p, peer, f))
        return false;
    if (*p->in->underlay->foreign_link)
        report_problem(p, ROUTE_FOREIGN_LINK, peer);
    if (!p->can_announce[f] || p->in->tunnel_failed[f])
        return false;
    p->plan.needs_tunnel[f] = p->announces[f] = true;
    if (!to->public_ip.len || !has_our_backend(p, peer)) {
        if (peer->readiness != PEER_NOT_READY)
            report_problem(p, ROUTE_PEER_WITHOUT_TUNNEL, peer);
        return !is_on_link(p->in->underlay, &to->address); /* A direct route can serve meanwhile. */
    }
    add_peer_route(p, to, to->public_ip, true);
    keep_source(p, to);
    return true;
}

static void encrypt_to_peer(struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f];

    encryption_guard_peer(&p->plan.encryption, &to->pods);
    if (!peer->has_key || peer->shares_key) {
        report_problem(p, peer->has_key ? ROUTE_SHARED_KEY : ROUTE_PEER_WITHOUT_KEY, peer);
        return;
    }
    if (peer->kind == PEER_FLANNEL && !flannel_accepts_us(p, peer))
        return;
    if (*p->in->underlay->foreign_link)
        report_problem(p, ROUTE_FOREIGN_LINK, peer);
    if (!p->can_announce[f] || p->in->tunnel_failed[f])
        return;
    if (!encryption_add_peer(&p->plan.encryption, &p->in->encryption, &p->self, peer, f)) {
        report_problem(p, ROUTE_NO_WIREGUARD_ADDRESS, peer);
        return;
    }
    p->plan.routes[p->plan.routes_len++] =
        (struct rt_route){ .pods = to->pods, .node = to->public_ip, .is_tunneled = true, .is_encrypted = true };
    keep_source(p, to);
}

static void route_to_peer(struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f];
    const bool has_local_address = find_local(p->in->underlay, &to->address) != NULL;
    const bool has_remote_public_ip = to->public_ip.len && !find_local(p->in->underlay, &to->public_ip);

    if (is_other_machine_with_our_address(p, peer, f)) {
        if (!has_remote_public_ip) {
            if (p->in->encryption.is_on)
                encryption_guard_peer(&p->plan.encryption, &to->pods);
            return;
        }
    } else if (has_local_address && !(has_remote_public_ip && peer->kind == PEER_FLANNEL)) {
        if (peer->kind == PEER_BUILTIN) /* Two bridges on one machine need no route. */
            keep_source(p, to);
        return;
    }
    if (p->in->encryption.is_on) {
        encrypt_to_peer(p, peer, f);
        return;
    }
    if (peer->kind == PEER_BUILTIN && peer->backend == BACKEND_WIREGUARD) { /* It would drop our packets. */
        report_problem(p, ROUTE_PEER_ENCRYPTS, peer);
        return;
    }
    if (peer->kind == PEER_FLANNEL) {
        if (route_to_flannel(p, peer, f))
            return;
    }
    if (!to->address.len)
        return;
    if (peer->kind == PEER_BUILTIN) {
        if (tunnel_to_builtin(p, peer, f))
            return;
    }
    if (has_local_address || !is_on_link(p->in->underlay, &to->address)) {
        report_problem(p, ROUTE_OFF_LINK, peer);
        return;
    }
    add_peer_route(p, to, to->address, false);
    if (peer->kind == PEER_BUILTIN && covers(&p->self.family[f].subnet, &to->address))
        keep_source(p, to);
}

/* ---- paths to test ---- */

static struct ip_address address_in_range(const struct cidr *range, unsigned char offset)
{
    struct ip_address address = ip_address_from_bytes(range->address, range->address_len);

    address.bytes[address.len - 1] |= offset;
    return address;
}

/* route is NULL if there is none. */
static struct route_path describe_path(const struct planner *p, const struct peer *peer, enum rt_route_family f,
                                       const struct rt_route *route)
{
    const struct peer_family *to = &peer->family[f], *own = &p->self.family[f];
    const bool has_local_address = find_local(p->in->underlay, &to->address) != NULL;
    struct route_path path = {
        .name = str_or(peer->node->metadata.name, ""),
        .ends = { .source = address_in_range(&own->pods, BRIDGE_ADDRESS_OFFSET),
                  .pods = to->pods,
                  .target = address_in_range(&to->pods, BRIDGE_ADDRESS_OFFSET),
                  .node = to->address,
                  .port = kubelet_port_of(peer),
                  .max_size = p->in->pod_mtu ? p->in->pod_mtu : USUAL_POD_MTU },
        .kind = PATH_UNROUTED,
        .tunnel_port = p->in->encryption.is_on ? encryption_own_port(&p->in->encryption, f) : p->in->port,
        .is_on_link = is_on_link(p->in->underlay, &to->address),
        .lacks_wireguard = !route && (p->in->encryption.is_on || peer->backend == BACKEND_WIREGUARD),
        .has_our_address = !route && has_local_address,
        .is_primary = f == p->self.ranges.primary,
        .is_ready = peer->readiness == PEER_READY,
        .is_known = peer->kind == PEER_BUILTIN || (peer->kind == PEER_FLANNEL && p->backend != BACKEND_NONE),
    };

    if (route)
        path.kind = route->is_tunneled ? PATH_TUNNEL : PATH_DIRECT;
    path.is_vxlan = path.kind == PATH_TUNNEL && !p->in->encryption.is_on;
    if (peer->kind == PEER_BUILTIN && both_accept_tunnel(p, peer, f) && !has_local_address) {
        path.can_fall_back = p->can_announce[f] && p->in->mode != OVERLAY_ALWAYS && covers(&own->subnet, &to->address);
        path.is_fallback = path.can_fall_back && has_fallen_back(&p->self, peer, f);
        path.lacks_its_tunnel = !route && p->announces[f];
    }
    if (route && !path.can_fall_back)
        path.ends.node = route->node;
    /* flannel has no bridge before its first pod, but its tunnel always has an address. */
    if (peer->kind == PEER_FLANNEL && path.kind == PATH_TUNNEL)
        path.ends.target = address_in_range(&to->pods, 0);
    return path;
}

static void plan_path(struct planner *p, const struct peer *peer, enum rt_route_family f)
{
    const struct peer_family *to = &peer->family[f], *own = &p->self.family[f];
    const size_t routes_len = p->plan.routes_len, unmasqueraded_len = p->plan.unmasqueraded_len;

    p->last_problem = ROUTE_PROBLEM_NR;
    route_to_peer(p, peer, f);
    const struct rt_route *route = p->plan.routes_len > routes_len ? &p->plan.routes[routes_len] : NULL;
    if (!route && p->last_problem != ROUTE_PROBLEM_NR)
        p->plan.omissions[p->plan.omissions_len++] =
            (struct route_omission){ to->pods, p->last_problem, describe_problem(p, p->last_problem, peer) };
    if (!own->pods.address_len)
        return;
    if (!route && !to->address.len)
        return;
    if (!route && find_local(p->in->underlay, &to->address) && !is_other_machine_with_our_address(p, peer, f))
        return;
    struct route_path path = describe_path(p, peer, f, route);
    const bool is_masqueraded = p->plan.unmasqueraded_len == unmasqueraded_len;
    path.is_one_way = route && is_masqueraded && peer->kind == PEER_FLANNEL && path.is_known;
    const bool counts = path.is_primary && path.is_known && peer->readiness != PEER_NOT_READY;
    if (p->in->tunnel_failed[f] && counts && (!route || path.is_one_way))
        p->plan.lacks_tunnel = true;
    if (!cidr_equal(&own->pods, &p->in->ranges.in_use.of[f])) {
        if (p->in->ranges.overrides_spec && p->self.has_spec_ranges && path.is_primary)
            report_problem(p, ROUTE_OTHER_OWN_CIDR, peer);
        return;
    }
    /* The configuration says that routers know the way, and another plugin's node need not respond. */
    if (!route && !path.is_known && (p->in->mode == OVERLAY_NEVER || p->is_routed[f]))
        return;
    if (peer->readiness != PEER_NOT_READY)
        path_sample_offer(&p->sample, p->in->node_name, &path);
}

/* ---- all nodes ---- */

struct destination {
    const struct cidr *pods;
    const struct peer *peer; /* The peers are in the order of their rank. */
};

static int compare_destinations(const void *a, const void *b)
{
    const struct destination *x = a, *y = b;
    const int r = memcmp(x->pods->address, y->pods->address, x->pods->address_len);

    return r ? r : (x->peer > y->peer) - (x->peer < y->peer);
}

static bool conflicts_with_ends(const struct peer_family *own, const struct peer_family *to)
{
    return cidr_overlaps(&to->pods, &own->pods) || covers(&to->pods, &own->address) ||
           covers(&to->pods, &to->address) || covers(&to->pods, &to->public_ip);
}

/* With such a route, the agent could never learn that the node has been deleted. */
static bool hides_api_server(const struct route_plan_input *in, const struct cidr *pods)
{
    for (size_t i = 0; i < in->api_servers_len; i++)
        if (covers(pods, &in->api_servers[i].address))
            return true;
    return false;
}

static void route_family(struct planner *p, enum rt_route_family f)
{
    AUTO(free) struct destination *all = xcalloc(p->peers_len + 1, sizeof(*all));
    const struct peer_family *own = &p->self.family[f];
    size_t len = 0, kept = 0;

    for (size_t i = 0; i < p->peers_len; i++) {
        const struct peer_family *to = &p->peers[i].family[f];
        if (p->peers[i].kind == PEER_BUILTIN && to->pods.address_len && own->pods.address_len && !own->address.len)
            report_problem(p, ROUTE_MISSING_ADDRESS, &p->peers[i]);
        if (!to->pods.address_len || (!to->address.len && !to->public_ip.len)) /* such as a virtual node */
            continue;
        if (conflicts_with_ends(own, to) || hides_api_server(p->in, &to->pods))
            report_problem(p, ROUTE_CIDR_CONFLICT, &p->peers[i]);
        else
            all[len++] = (struct destination){ &to->pods, &p->peers[i] };
    }
    qsort(all, len, sizeof(*all), compare_destinations);
    for (size_t i = 0; i < len; i++) { /* Of two nodes whose pod CIDRs overlap, the first in rank gets the route. */
        if (kept == 0 || !cidr_overlaps(all[kept - 1].pods, all[i].pods)) {
            all[kept++] = all[i];
        } else if (all[kept - 1].peer < all[i].peer) {
            report_problem(p, ROUTE_CIDR_CONFLICT, all[i].peer);
        } else {
            report_problem(p, ROUTE_CIDR_CONFLICT, all[kept - 1].peer);
            all[kept - 1] = all[i];
        }
    }
    for (size_t i = 0; i < kept; i++)
        plan_path(p, all[i].peer, f);
}

/* ---- annotations ---- */

/* A failed tunnel does not withdraw them. Two such nodes would stop needing a tunnel, and start again without end. */
static const char *format_subnets(const struct planner *p)
{
    const char *text = NULL;

    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct peer_family *own = &p->self.family[f];

        if (!p->can_announce[f] || !own->subnet.address_len)
            continue;
        unsigned prefix_len = p->is_routed[f] ? 0 : own->subnet.prefix_len;
        if (p->in->mode == OVERLAY_ALWAYS)
            prefix_len = 8u * own->address.len;
        text = arena_printf(p->plan.arena, "%s%s%s/%u", str_or(text, ""), text ? "," : "",
                            IP_ADDRESS_TEXT(&own->address), prefix_len);
    }
    return text;
}

static const char *format_backend_data(const struct planner *p, size_t f)
{
    const uint8_t *m = p->plan.tunnels[f].mac.bytes;

    if (p->backend == BACKEND_HOST_GW)
        return "null";
    if (p->backend == BACKEND_WIREGUARD)
        return encryption_format_data(&p->in->encryption, (enum rt_route_family)f, p->plan.arena);
    return arena_printf(p->plan.arena, "{\"VNI\":%u,\"VtepMAC\":\"%02x:%02x:%02x:%02x:%02x:%02x\"}", p->vni, m[0], m[1],
                        m[2], m[3], m[4], m[5]);
}

static const struct route_announcement *plan_announcement(const struct planner *p)
{
    static const char *const backend_names[] = {
        [BACKEND_VXLAN] = "vxlan", [BACKEND_HOST_GW] = "host-gw", [BACKEND_WIREGUARD] = "wireguard"
    };
    const struct route_announcement *stored = &p->self.node->metadata.annotations.announced;
    struct route_announcement a = { .managed = NULL };
    const char **addresses[] = { &a.public_ip, &a.public_ipv6 }, **data[] = { &a.data, &a.data_v6 };
    /* Without the agent's annotations, which follow its start by a moment, peers would take the node for flannel's. */
    const bool is_annotated = p->self.kind == PEER_BUILTIN;

    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        if (!p->announces[f] || !is_annotated)
            continue;
        a.managed = "true";
        a.backend = backend_names[p->backend];
        *addresses[f] = arena_strdup(p->plan.arena, IP_ADDRESS_TEXT(&p->self.family[f].public_ip));
        *data[f] = format_backend_data(p, f);
    }
    /* Annotations that a flanneld on this machine may have written stay. */
    const bool may_be_foreign = !is_annotated || !stored->subnets || *p->in->underlay->foreign_link ||
                                p->self.backend == BACKEND_UNSUPPORTED;
    if (!a.managed && may_be_foreign)
        a = *stored;
    a.pod_cidrs = p->plan.claim.announced;
    a.tunnel_to = fallback_update(stored->tunnel_to, p->in->fallback_changes, p->in->fallback_changes_len, p->peers,
                                  p->peers_len, p->plan.arena);
    a.subnets = format_subnets(p);
    return json_dup(&route_announcement_type, &a, p->plan.arena);
}

static struct claim plan_claim(const struct planner *p)
{
    const struct claim_input in = { .settings = &p->in->ranges,
                                    .node_name = p->in->node_name,
                                    .self = &p->self,
                                    .peers = p->peers,
                                    .peers_len = p->peers_len,
                                    .addresses = &p->in->underlay->addresses,
                                    .api_servers = p->in->api_servers,
                                    .api_servers_len = p->in->api_servers_len };

    return claim_decide(&in, p->plan.arena);
}

static void begin_encryption(struct planner *p)
{
    p->backend = BACKEND_WIREGUARD;
    encryption_mark_shared_keys(&p->in->encryption, p->peers, p->peers_len);
    encryption_plan_init(&p->plan.encryption, p->peers_len, p->plan.arena);
}

static void finish_encryption(struct planner *p)
{
    const struct encryption_input in = { .settings = &p->in->encryption,
                                         .self = &p->self,
                                         .peers = p->peers,
                                         .peers_len = p->peers_len,
                                         .pool = &p->in->ranges.pool,
                                         .underlay = p->in->underlay,
                                         .api_servers = p->in->api_servers,
                                         .api_servers_len = p->in->api_servers_len };

    encryption_plan_finish(&p->plan.encryption, &in, p->plan.arena);
}

struct route_plan route_plan(const struct route_plan_input *in)
{
    struct planner p = { .in = in, .plan.arena = arena_new(SIZE_MAX) };

    parse_nodes(&p);
    p.plan.routes = xcalloc(RT_ROUTE_FAMILY_NR * p.peers_len + 1, sizeof(*p.plan.routes));
    p.plan.omissions = xcalloc(RT_ROUTE_FAMILY_NR * p.peers_len + 1, sizeof(*p.plan.omissions));
    p.plan.unmasqueraded = xcalloc(RT_ROUTE_FAMILY_NR * p.peers_len + 1, sizeof(*p.plan.unmasqueraded));
    if (in->encryption.is_on)
        begin_encryption(&p);
    if (p.self.node) {
        p.plan.claim = plan_claim(&p);
        if (in->mode != OVERLAY_NEVER && !in->encryption.is_on)
            choose_backend(&p);
        for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
            plan_self(&p, f);
    }
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        route_family(&p, f);
    if (in->encryption.is_on)
        finish_encryption(&p);
    p.plan.senders = senders_of_peers(p.peers, p.peers_len, p.plan.arena);
    if (p.self.node)
        p.plan.announcement = plan_announcement(&p);
    p.plan.paths_len = path_sample_list(&p.sample, p.plan.arena, &p.plan.paths);
    p.plan.filters_bridged = p.self.kind == PEER_BUILTIN;
    free(p.peers);
    return p.plan;
}

void route_plan_done(struct route_plan *plan)
{
    arena_unref(plan->arena);
    free(plan->routes);
    free(plan->omissions);
    free(plan->unmasqueraded);
    *plan = (struct route_plan){ .arena = NULL };
}
