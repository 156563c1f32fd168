/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A pod can learn the address of a pod whose Node this agent has not seen, for example while the agent is down. So the
 * whole range of the cluster's pods is guarded. No object that a node may read has that range. Unless it is configured,
 * each known pod CIDR is widened to the usual size of a cluster's, as far as that takes in no known machine.
 */
#include "encryption.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"

static const unsigned usual_cluster_prefix_len[RT_ROUTE_FAMILY_NR] = { [RT_ROUTE_IPV4] = 16, [RT_ROUTE_IPV6] = 56 };

enum rt_route_family encryption_link_of(const struct encryption_settings *s, enum rt_route_family f)
{
    return s->mode == WIREGUARD_SEPARATE ? f : RT_ROUTE_IPV4;
}

uint16_t encryption_own_port(const struct encryption_settings *s, enum rt_route_family f)
{
    return encryption_link_of(s, f) == RT_ROUTE_IPV6 ? (uint16_t)(s->port + 1) : s->port;
}

const char *encryption_format_data(const struct encryption_settings *s, enum rt_route_family f, struct arena *arena)
{
    AUTO(free) char *key = rt_wireguard_key_format(&s->public_key);

    return arena_printf(arena, "{\"PublicKey\":\"%s\",\"Port\":%u}", key, encryption_own_port(s, f));
}

/* ---- keys ---- */

static int compare_key_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct rt_wireguard_key));
}

static int compare_key_holders(const void *a, const void *b)
{
    const struct peer *x = *(struct peer *const *)a, *y = *(struct peer *const *)b;
    const int r = compare_key_bytes(&x->key, &y->key);

    if (r != 0)
        return r;
    if ((x->readiness == PEER_READY) != (y->readiness == PEER_READY))
        return x->readiness == PEER_READY ? -1 : 1;
    return (x > y) - (x < y);
}

/* A cloned machine has the key of its original, and a renamed one that of its former Node. */
void encryption_mark_shared_keys(const struct encryption_settings *s, struct peer *peers, size_t len)
{
    AUTO(free) struct peer **holders = xcalloc(len + 1, sizeof(*holders));
    size_t holders_len = 0;

    for (size_t i = 0; i < len; i++)
        if (peers[i].has_key)
            holders[holders_len++] = &peers[i];
    qsort(holders, holders_len, sizeof(*holders), compare_key_holders);
    for (size_t i = 0; i < holders_len; i++) {
        const bool is_ours = s->has_key && compare_key_bytes(&holders[i]->key, &s->public_key) == 0;
        const bool is_taken = i > 0 && compare_key_bytes(&holders[i]->key, &holders[i - 1]->key) == 0;

        holders[i]->shares_key = is_ours || is_taken;
    }
}

/* ---- links and peers ---- */

void encryption_plan_init(struct encryption_plan *plan, size_t peers_len, struct arena *arena)
{
    const size_t most = RT_ROUTE_FAMILY_NR * peers_len + 1;

    *plan = (struct encryption_plan){ .peers.items = arena_alloc(arena, most * sizeof(struct cidr)) };
    for (size_t i = 0; i < ARRAY_LEN(plan->links); i++)
        plan->links[i].peers = arena_alloc(arena, most * sizeof(struct rt_wireguard_peer));
}

void encryption_add_own(struct encryption_plan *plan, const struct encryption_settings *s, const struct rt_tunnel *own)
{
    const enum rt_route_family f = rt_route_family_of(own->address.len);
    struct rt_wireguard_link *link = &plan->links[encryption_link_of(s, f)];

    link->port = encryption_own_port(s, f);
    link->addresses[f] = own->address;
    link->max_mtu = own->max_mtu;
    if (!link->local.len || s->mode == WIREGUARD_IPV6)
        link->local = own->local;
}

void encryption_guard_peer(struct encryption_plan *plan, const struct cidr *pods)
{
    plan->peers.items[plan->peers.len++] = *pods;
}

static bool is_global_address(const struct ip_address *a)
{
    static const struct cidr private_ranges[] = {
        { { 10 }, 4, 8 }, { { 172, 16 }, 4, 12 }, { { 192, 168 }, 4, 16 }, { { 0xfc }, 16, 7 }
    };

    for (size_t i = 0; i < ARRAY_LEN(private_ranges); i++)
        if (cidr_contains(&private_ranges[i], a->bytes, a->len))
            return false;
    return a->len > 0;
}

static enum rt_route_family choose_endpoint_family(enum wireguard_mode mode, const struct peer *self,
                                                   const struct peer *peer, enum rt_route_family pods)
{
    const struct ip_address *ipv4 = &peer->family[RT_ROUTE_IPV4].public_ip;
    const struct ip_address *ipv6 = &peer->family[RT_ROUTE_IPV6].public_ip;

    if (mode == WIREGUARD_SEPARATE)
        return pods;
    if (mode != WIREGUARD_AUTO)
        return mode == WIREGUARD_IPV4 ? RT_ROUTE_IPV4 : RT_ROUTE_IPV6;
    if (!ipv4->len || !self->family[RT_ROUTE_IPV4].public_ip.len)
        return RT_ROUTE_IPV6;
    if (is_global_address(ipv4))
        return RT_ROUTE_IPV4;
    const bool both_are_global = is_global_address(ipv6) && is_global_address(&self->family[RT_ROUTE_IPV6].public_ip);

    return both_are_global ? RT_ROUTE_IPV6 : RT_ROUTE_IPV4;
}

/* With one link, flannel still announces the port of a second one for IPv6. Its older versions announce no port. */
static uint16_t peer_wireguard_port(const struct encryption_settings *s, const struct peer *peer,
                                    enum rt_route_family f)
{
    const uint16_t of_link = peer->family[encryption_link_of(s, f)].port;

    if (of_link)
        return of_link;
    return peer->family[f].port ? peer->family[f].port : encryption_own_port(s, f);
}

bool encryption_add_peer(struct encryption_plan *plan, const struct encryption_settings *s, const struct peer *self,
                         const struct peer *peer, enum rt_route_family f)
{
    const enum rt_route_family outer = choose_endpoint_family(s->mode, self, peer, f);
    struct rt_wireguard_link *link = &plan->links[encryption_link_of(s, f)];
    struct rt_wireguard_peer entry = {
        .key = peer->key, .endpoint = { peer->family[outer].public_ip, peer_wireguard_port(s, peer, outer) }
    };

    if (!entry.endpoint.address.len || !peer->family[f].public_ip.len)
        return false;
    entry.pods[f] = peer->family[f].pods;
    link->peers[link->peers_len++] = entry;
    return true;
}

/* A link for both families has an entry for each of a peer's pod CIDRs so far. */
static void merge_wireguard_peers(struct rt_wireguard_link *link)
{
    size_t len = 0;

    qsort(link->peers, link->peers_len, sizeof(*link->peers), compare_key_bytes);
    for (size_t i = 0; i < link->peers_len; i++) {
        const struct rt_wireguard_peer entry = link->peers[i];

        if (len == 0 || compare_key_bytes(&link->peers[len - 1].key, &entry.key) != 0)
            link->peers[len++] = entry;
        for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
            if (entry.pods[f].address_len)
                link->peers[len - 1].pods[f] = entry.pods[f];
    }
    link->peers_len = len;
}

/* ---- the cluster's range ---- */

struct machines {
    struct ip_address *addresses; /* sorted */
    size_t len;
};

static void add_node_addresses(struct machines *m, const struct peer *node)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        m->addresses[m->len++] = node->family[f].address;
        m->addresses[m->len++] = node->family[f].public_ip;
    }
}

static struct machines list_machines(const struct encryption_input *in)
{
    const size_t most = (in->peers_len + 1) * 2 * RT_ROUTE_FAMILY_NR + in->api_servers_len;
    struct machines m = { .addresses = xcalloc(most, sizeof(*m.addresses)) };

    add_node_addresses(&m, in->self);
    for (size_t i = 0; i < in->peers_len; i++)
        add_node_addresses(&m, &in->peers[i]);
    for (size_t i = 0; i < in->api_servers_len; i++)
        m.addresses[m.len++] = in->api_servers[i].address;
    qsort(m.addresses, m.len, sizeof(*m.addresses), ip_address_compare);
    return m;
}

static int compare_range_to_address(const void *range, const void *address)
{
    const struct cidr *c = range;
    const struct ip_address *a = address, network = ip_address_from_bytes(c->address, c->address_len);

    return cidr_contains(c, a->bytes, a->len) ? 0 : ip_address_compare(&network, a);
}

static bool has_machine(const struct machines *m, const struct cidr *range)
{
    return bsearch(range, m->addresses, m->len, sizeof(*m->addresses), compare_range_to_address) != NULL;
}

static bool has_other_network(const struct encryption_input *in, const struct cidr *range)
{
    const struct cidr *own = &in->self->family[rt_route_family_of(range->address_len)].pods;

    for (size_t i = 0; i < in->underlay->connected_len; i++) {
        const struct cidr *c = &in->underlay->connected[i];

        if (cidr_contains(range, c->address, c->address_len) && !cidr_contains(own, c->address, c->address_len))
            return true;
    }
    return false;
}

static struct cidr widen_pod_cidr(const struct encryption_input *in, const struct machines *m, struct cidr range)
{
    while (range.prefix_len > usual_cluster_prefix_len[rt_route_family_of(range.address_len)]) {
        struct cidr wider = range;

        wider.prefix_len--;
        wider.address[wider.prefix_len / 8] &= (unsigned char)~(0x80u >> wider.prefix_len % 8);
        if (has_machine(m, &wider) || has_other_network(in, &wider))
            break;
        range = wider;
    }
    return range;
}

static void add_cluster_ranges(struct rt_cidrs *cluster, const struct encryption_input *in, const struct machines *m,
                               const struct peer *node)
{
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct cidr *pods = &node->family[f].pods;

        if (!pods->address_len || has_machine(m, pods))
            continue;
        cluster->items[cluster->len++] = in->settings->cluster.len ? *pods : widen_pod_cidr(in, m, *pods);
    }
}

static int compare_ranges(const void *a, const void *b)
{
    const struct cidr *x = a, *y = b;

    if (x->address_len != y->address_len)
        return x->address_len < y->address_len ? -1 : 1;
    const int r = memcmp(x->address, y->address, x->address_len);

    return r ? r : (x->prefix_len > y->prefix_len) - (x->prefix_len < y->prefix_len);
}

static void remove_covered_ranges(struct rt_cidrs *ranges)
{
    size_t len = 0;

    qsort(ranges->items, ranges->len, sizeof(*ranges->items), compare_ranges);
    for (size_t i = 0; i < ranges->len; i++) {
        const struct cidr range = ranges->items[i];

        if (len == 0 || !cidr_contains(&ranges->items[len - 1], range.address, range.address_len))
            ranges->items[len++] = range;
    }
    ranges->len = len;
}

static struct rt_cidrs plan_cluster_ranges(const struct encryption_input *in, const struct machines *m,
                                           struct arena *arena)
{
    const struct rt_cidrs *configured = &in->settings->cluster;
    const size_t most = (in->peers_len + 3) * RT_ROUTE_FAMILY_NR + configured->len;
    struct rt_cidrs cluster = { .items = arena_alloc(arena, most * sizeof(*cluster.items)) };

    for (size_t i = 0; i < configured->len; i++)
        cluster.items[cluster.len++] = configured->items[i];
    add_cluster_ranges(&cluster, in, m, in->self);
    if (cluster.len == 0) { /* Pods may start as soon as the node has a range, and it could be anywhere. */
        cluster.items[cluster.len++] = (struct cidr){ .address_len = 4 };
        cluster.items[cluster.len++] = (struct cidr){ .address_len = 16 };
    }
    for (size_t f = 0; !in->self->has_spec_ranges && f < RT_ROUTE_FAMILY_NR; f++) {
        const struct cidr *pool = &in->pool->of[f];

        if (!cidr_overlaps(pool, &in->self->family[f].pods))
            continue;
        if (!has_machine(m, pool) && !has_other_network(in, pool))
            cluster.items[cluster.len++] = *pool;
    }
    for (size_t i = 0; i < in->peers_len; i++)
        add_cluster_ranges(&cluster, in, m, &in->peers[i]);
    remove_covered_ranges(&cluster);
    return cluster;
}

static struct rt_cidrs plan_machine_ranges(const struct machines *m, struct arena *arena)
{
    struct rt_cidrs ranges = { .items = arena_alloc(arena, m->len * sizeof(*ranges.items)) };

    for (const struct ip_address *a = m->addresses; a < m->addresses + m->len; a++) {
        struct cidr range = { .address_len = a->len, .prefix_len = 8u * a->len };

        if (!a->len)
            continue;
        memcpy(range.address, a->bytes, a->len);
        ranges.items[ranges.len++] = range;
    }
    remove_covered_ranges(&ranges);
    return ranges;
}

void encryption_plan_finish(struct encryption_plan *plan, const struct encryption_input *in, struct arena *arena)
{
    const struct machines m = list_machines(in);

    for (size_t i = 0; i < ARRAY_LEN(plan->links); i++)
        merge_wireguard_peers(&plan->links[i]);
    plan->cluster = plan_cluster_ranges(in, &m, arena);
    plan->machines = plan_machine_ranges(&m, arena);
    free(m.addresses);
}
