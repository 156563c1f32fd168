/* SPDX-License-Identifier: Apache-2.0 */
/* Which pod CIDRs a node may use, and the list of nodes that it reaches through the tunnel instead of directly. */
#include "claim.h"

#include "base/arena.h"
#include "fact.h"
#include "fallback.h"

#define POOL "10.244.0.0/16"

struct claim_node {
    const char *ip;
    int age; /* A higher one is older. */
    const char *spec, *announced;
};

struct claim_case {
    const char *name;
    struct claim_node self, peers[2];
    const char *configured, *pool, *in_use;
    bool is_unverified, is_duplicate, is_unrouted;
    const char *announces, *uses, *refusal; /* refusal: a part of the message */
};

static struct peer make_peer(const char *name, const struct claim_node *n, struct arena *arena)
{
    struct route_node *node = ARENA_NEW(arena, struct route_node);
    struct k8s_node_address *address = ARENA_NEW(arena, struct k8s_node_address);

    *address = (struct k8s_node_address){ "InternalIP", str_or(n->ip, "192.0.2.11") };
    *node = (struct route_node){ .metadata = { .name = name,
                                               .created.unix_ns = -n->age,
                                               .annotations = { .pod_routes = "true",
                                                                .announced.pod_cidrs = n->announced } },
                                 .spec.pod_cidr = n->spec,
                                 .status.addresses = { address, 1 } };
    return peer_parse(node);
}

static struct claim decide_case(const struct claim_case *c, struct arena *arena)
{
    struct local_address lan = { AF_INET, 2, 24, { 192, 0, 2, 11 } };
    const struct local_addresses addresses = { .items = &lan, .len = 1 };
    const struct claim_settings settings = { .configured = pod_ranges_parse(c->configured),
                                             .pool = pod_ranges_parse(c->pool),
                                             .in_use = pod_ranges_parse(c->in_use) };
    const struct peer self = make_peer("here", &c->self, arena);
    struct peer peers[ARRAY_LEN(c->peers)];
    size_t len = 0;

    for (; len < ARRAY_LEN(peers) && c->peers[len].ip; len++)
        peers[len] = make_peer(arena_printf(arena, "n%zu", len + 1), &c->peers[len], arena);
    return claim_decide(&(struct claim_input){ .settings = &settings,
                                               .node_name = "here",
                                               .self = &self,
                                               .peers = peers,
                                               .peers_len = len,
                                               .is_unverified = c->is_unverified,
                                               .addresses = &addresses },
                        arena);
}

#define PEER  "192.0.2.12"
#define RANGE "10.85.0.0/24"

static const struct claim_case claim_cases[] = {
    { "the spec needs no announcement", .self.spec = RANGE, .configured = "10.86.0.0/24", .pool = POOL },
    { "an older node has the same spec", .self.spec = RANGE, .peers = { { PEER, 1, .spec = RANGE } },
      .refusal = "overlaps " RANGE " of node n1", .is_duplicate = true },
    { "a younger node has the same spec", .self.spec = RANGE, .peers = { { PEER, -1, .spec = RANGE } } },
    { "an announcement does not displace a spec", .self.spec = RANGE, .peers = { { PEER, 1, NULL, "10.0.0.0/8" } } },
    { "a configured range is announced first", .configured = RANGE, .announces = RANGE },
    { "and used when the watch shows it", .self.announced = RANGE, .configured = RANGE, .announces = RANGE,
      .uses = RANGE },
    { "a younger node has it already", .configured = RANGE, .peers = { { PEER, -1, NULL, "10.85.0.0/16" } },
      .refusal = "remove --pod-cidr" },
    { "both have announced it, and this node is older", .self.announced = RANGE, .configured = RANGE,
      .peers = { { PEER, -1, NULL, RANGE } }, .announces = RANGE, .uses = RANGE },
    { "both have announced it, and this node is younger", .self.announced = RANGE, .configured = RANGE,
      .peers = { { PEER, 1, NULL, RANGE } }, .refusal = "node n1" },
    { "it contains another node", .configured = RANGE, .peers = { { .ip = "10.85.0.7" } },
      .refusal = "address 10.85.0.7" },
    { "the pool's first choice follows the address", .pool = POOL ",fd00::/48", .announces = "10.244.11.0/24" },
    { "IPv6", .self.ip = "fd77::1:2a", .pool = POOL ",fd00::/48", .announces = "fd00:0:0:2a::/64" },
    { "without the permission to watch Nodes", .pool = POOL, .is_unverified = true, .announces = "10.244.11.0/24",
      .uses = "10.244.11.0/24" },
    { "a node keeps its range", .self.announced = "10.244.7.0/24", .pool = POOL, .announces = "10.244.7.0/24",
      .uses = "10.244.7.0/24" },
    { "also if its Node was deleted", .in_use = "10.244.7.0/24", .pool = POOL, .announces = "10.244.7.0/24" },
    { "but not outside of the pool", .self.announced = RANGE, .pool = POOL, .announces = "10.244.11.0/24" },
    { "the younger node moves", .self.announced = "10.244.1.0/24", .in_use = "10.244.1.0/24", .pool = "10.244.0.0/22",
      .peers = { { PEER, 1, NULL, "10.244.0.0/23" }, { .ip = "10.244.3.9" } }, .announces = "10.244.2.0/24" },
    { "the pool is full", .pool = "192.0.2.0/23", .peers = { { PEER, 1, NULL, "192.0.3.128/25" } },
      .refusal = "--pod-cidr-pool" },
    { "the cluster assigns ranges", .pool = POOL, .peers = { { PEER, 1, .spec = RANGE } } },
    { "but none to this Node, which has lost its spec", .in_use = RANGE, .pool = POOL,
      .peers = { { PEER, 1, .spec = "10.86.0.0/24" } }, .is_unrouted = true },
    { "and has given ours to another node", .in_use = RANGE, .pool = POOL, .peers = { { PEER, -1, .spec = RANGE } },
      .refusal = "must assign" },
    { "no pool", .pool = "" },
};

FACT(each_source_of_a_range_gets_its_decision)
{
    for (const struct claim_case *c = claim_cases; c < claim_cases + ARRAY_LEN(claim_cases); c++) {
        AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
        const struct claim claim = decide_case(c, arena);
        const char *message = c->is_duplicate ? claim.duplicate : claim.refusal;
        const bool refusal_fits = c->refusal ? strstr(str_or(message, ""), c->refusal) != NULL : !message;

        assert_int_equal(claim.unrouted != NULL, c->is_unrouted);
        assert_null(c->is_duplicate ? claim.refusal : claim.duplicate);
        if (!str_eq(claim.announced, c->announces) || !str_eq(claim.usable, c->uses) || !refusal_fits)
            fail_msg("%s: %s; %s; %s", c->name, str_or(claim.announced, "-"), str_or(claim.usable, "-"),
                     str_or(claim.refusal, "-"));
    }
}

/* All addresses end alike, so all nodes have the same first choice. In each step, they decide at the same moment. */
FACT(nodes_that_join_together_end_with_different_ranges)
{
    enum { NODES = 16 };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct claim_settings settings = { .pool = pod_ranges_parse("10.244.0.0/20") };
    const struct local_addresses addresses = { .len = 0 };
    struct claim claims[NODES] = { { .announced = NULL } };

    for (int step = 0; step <= NODES; step++) {
        struct peer ring[2 * NODES];

        for (int i = 0; i < NODES; i++) {
            const struct claim_node node = { arena_printf(arena, "192.0.%d.5", i), .announced = claims[i].announced };
            ring[i] = ring[NODES + i] = make_peer(arena_printf(arena, "n%d", i), &node, arena);
        }
        for (int i = 0; i < NODES; i++) {
            const struct claim_input in = { .settings = &settings,
                                            .node_name = ring[i].node->metadata.name,
                                            .self = &ring[i],
                                            .peers = &ring[i + 1],
                                            .peers_len = NODES - 1,
                                            .addresses = &addresses };
            claims[i] = claim_decide(&in, arena);
            for (int k = 0; k < i; k++)
                assert_false(claims[i].usable && str_eq(claims[i].usable, claims[k].usable));
        }
    }
    for (int i = 0; i < NODES; i++)
        assert_non_null(claims[i].usable);
}

FACT(the_list_of_fallbacks_stays_short_and_current)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct peer peers[20];
    struct fallback_change changes[ARRAY_LEN(peers)];

    for (size_t i = 0; i < ARRAY_LEN(peers); i++) {
        peers[i] = make_peer("n", &(struct claim_node){ .ip = arena_printf(arena, "192.0.2.%zu", i + 1) }, arena);
        changes[i] = (struct fallback_change){ cidr_of_address(&peers[i].family[RT_ROUTE_IPV4].address), true };
    }
    const char *list = fallback_update("192.0.2.99/32,nonsense,::/0", changes, 2, peers, ARRAY_LEN(peers), arena);
    assert_string_equal(list, "::/0,192.0.2.1/32,192.0.2.2/32");
    assert_true(fallback_lists(list, &peers[1].family[RT_ROUTE_IPV4].address));
    assert_false(fallback_lists(list, &peers[2].family[RT_ROUTE_IPV4].address));

    list = fallback_update(list, changes, ARRAY_LEN(changes), peers, ARRAY_LEN(peers), arena);
    assert_string_equal(list, "::/0,0.0.0.0/0");
    changes[0].is_added = false;
    assert_string_equal(fallback_update(list, changes, 1, peers, ARRAY_LEN(peers), arena), "::/0");
}
