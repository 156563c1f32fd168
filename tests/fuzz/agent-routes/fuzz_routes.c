/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The first byte has the settings, and each further line is a Node in JSON. Whatever the other nodes claim:
 *
 *   - No route overlaps another one or this node's pods, or covers the API server or its own gateway.
 *   - A tunneled route has a tunnel, and a unicast MAC address.
 *   - With encryption, each route is encrypted and guarded, a key has one peer, and the API server is not guarded.
 *   - The plan does not depend on the order of the Nodes.
 */
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "fuzz.h"
#include "routes_driver.h"

enum { NODES_MAX = 64 };

static bool overlap(const struct cidr *a, const struct cidr *b)
{
    return cidr_contains(a, b->address, b->address_len) || cidr_contains(b, a->address, a->address_len);
}

static void check_route(const struct route_plan *plan, size_t index)
{
    const struct rt_route *route = &plan->routes[index];
    const struct ip_address *server = &routes_driver_api_server.address;

    assert(route->pods.address_len && route->node.len == route->pods.address_len);
    assert(!cidr_contains(&route->pods, server->bytes, server->len));
    assert(!cidr_contains(&route->pods, route->node.bytes, route->node.len));
    for (size_t i = 0; i < index; i++)
        assert(!overlap(&route->pods, &plan->routes[i].pods));
    for (size_t i = 0; i < plan->own_len; i++)
        assert(!overlap(&route->pods, &plan->own[i]));
    if (route->is_tunneled && !route->is_encrypted)
        assert(plan->needs_tunnel[rt_route_family_of(route->node.len)] && !(route->mac.bytes[0] & 1));
}

static bool any_range_contains(const struct rt_cidrs *ranges, const unsigned char *address, size_t len)
{
    for (size_t i = 0; i < ranges->len; i++)
        if (cidr_contains(&ranges->items[i], address, len))
            return true;
    return false;
}

static void check_encrypted_plan(const struct route_plan *plan)
{
    const struct ip_address *server = &routes_driver_api_server.address;
    const struct encryption_plan *e = &plan->encryption;

    assert(!plan->needs_tunnel[RT_ROUTE_IPV4] && !plan->needs_tunnel[RT_ROUTE_IPV6]);
    assert(!any_range_contains(&e->peers, server->bytes, server->len));
    for (size_t i = 0; i < plan->routes_len; i++) {
        const struct rt_route *route = &plan->routes[i];

        assert(route->is_tunneled && route->is_encrypted);
        assert(any_range_contains(&e->peers, route->pods.address, route->pods.address_len));
    }
    for (const struct rt_wireguard_link *link = e->links; link < e->links + ARRAY_LEN(e->links); link++) {
        assert(link->port || link->peers_len == 0);
        for (size_t i = 1; i < link->peers_len; i++)
            assert(memcmp(&link->peers[i - 1].key, &link->peers[i].key, sizeof(link->peers[i].key)) < 0);
    }
}

static void check_same_plan(const struct route_plan *a, const struct route_plan *b)
{
    assert(a->routes_len == b->routes_len && a->unmasqueraded_len == b->unmasqueraded_len);
    for (size_t i = 0; i < a->routes_len; i++) {
        assert(overlap(&a->routes[i].pods, &b->routes[i].pods));
        assert(ip_address_compare(&a->routes[i].node, &b->routes[i].node) == 0);
        assert(a->routes[i].is_tunneled == b->routes[i].is_tunneled);
    }
    for (size_t i = 0; i < ROUTE_PROBLEM_NR; i++)
        assert(str_eq(str_or(a->problems[i], ""), str_or(b->problems[i], "")));
    assert(!a->announcement == !b->announcement);
    assert(!a->announcement || json_equal(&route_announcement_type, a->announcement, b->announcement));
}

/* As in a watch, a Node replaces an earlier one of its name. */
static void decode_nodes(char *text, struct map *ret)
{
    while (text && map_len(ret) < NODES_MAX) {
        const char *line = strsep(&text, "\n");
        struct k8s_object *node = routes_driver_decode(line, strlen(line));

        if (node)
            k8s_object_unref(map_put(ret, str_or(k8s_object_id(node).name, ""), node));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct k8s_object *nodes[NODES_MAX], *reversed[NODES_MAX], *node;
    struct map by_name = MAP_INIT;
    size_t count = 0;

    if (len == 0)
        return 0;
    const struct routes_setting setting = { .mode = data[0] % OVERLAY_MODE_NR,
                                            .has_foreign_link = data[0] & 4,
                                            .tunnel_failed = data[0] & 8,
                                            .is_routed = data[0] & 16,
                                            .encrypts = data[0] & 32 };
    AUTO(free) char *text = xstrndup((const char *)data + 1, len - 1);

    decode_nodes(text, &by_name);
    map_each(node, &by_name) {
        nodes[count++] = node;
        reversed[map_len(&by_name) - count] = node;
    }
    AUTO(route_plan_done) struct route_plan plan = routes_driver_plan(nodes, count, &setting);
    AUTO(route_plan_done) struct route_plan other = routes_driver_plan(reversed, count, &setting);

    map_destroy(&by_name, k8s_object_unref); /* A plan does not refer to its input. */
    for (size_t i = 0; i < plan.routes_len; i++)
        check_route(&plan, i);
    if (setting.encrypts)
        check_encrypted_plan(&plan);
    check_same_plan(&plan, &other);
    return 0;
}
