/* SPDX-License-Identifier: Apache-2.0 */
/* Routes and VXLAN links in the kernel. */
#include <sys/socket.h>

#include "base/loop.h"
#include "fact.h"
#include "network/routes.h"
#include "node.h"

#define BRIDGE "oarsman0"
#define ROUTES "(ip route; ip -6 route) | grep -E '^(10.1.|fd01)' | cut -d' ' -f1-3"

static struct loop *loop;
static struct err err;
static unsigned max_mtu;

static void enter(void)
{
    node_enter();
    node_add_outside();
    assert_int_equal(node_shell("ip address add fd00::1/64 dev up0 nodad"), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
}
ALL_FACTS(enter, NULL);

static void expect_output(const char *command, const char *expected)
{
    AUTO(free) char *joined = xasprintf("%s | xargs -r printf '%%s '", command);
    AUTO(free) char *output = node_output(joined);

    assert_string_equal(output, expected);
}

/* mac: the last byte of the peer's MAC address; 0: the route is direct. */
static struct rt_route route(const char *pods, const char *node, uint8_t mac)
{
    struct rt_route r = { .node = ip_address_parse(node), .is_tunneled = mac, .mac = { { 2, [5] = mac } } };

    assert_int_equal(cidr_parse(pods, &r.pods), 0);
    return r;
}

/* Returns the MTU or an error. */
static int set_tunnel(const char *local, const char *address, uint32_t vni)
{
    const struct rt_tunnel t = { .local = ip_address_parse(local),
                                 .address = ip_address_parse(address),
                                 .mac = { { 2, 1 } },
                                 .vni = vni,
                                 .port = 8472,
                                 .max_mtu = max_mtu };
    unsigned mtu = 0;
    const int r = rt_tunnel_set(BRIDGE, &t, &mtu, &err);

    if (r == -EOPNOTSUPP)
        SKIP("this kernel has no VXLAN");
    return r < 0 ? r : (int)mtu;
}

static void uninstall(bool guest)
{
    AUTO(rt_network_free) struct rt_network *network = NULL;

    assert_int_equal(rt_network_new(loop, &(struct rt_network_config){ .guest = guest }, &network, &err), 0);
    assert_int_equal(rt_network_uninstall(network, &err), 0);
}

FACT(direct_routes_are_replaced_and_foreign_ones_stay)
{
    struct rt_route routes[] = { route("10.1.1.0/24", NODE_OUTSIDE, 0), route("fd01:1::/64", "fd00::2", 0),
                                 route("10.1.9.0/24", NODE_OUTSIDE, 0) };

    assert_int_equal(node_shell("ip route add 10.1.9.0/24 dev up0 metric 32"), 0);
    assert_int_equal(rt_routes_set(BRIDGE, routes, 3, &err), -EEXIST);
    assert_non_null(strstr(err.msg, "another program's route to 10.1.9.0/24"));
    assert_int_equal(node_shell("ip route delete 10.1.1.0/24"), 0);
    routes[1] = route("fd01:1::/64", "fd00::9", 0);
    assert_int_equal(rt_routes_restore(BRIDGE, routes, 2, &err), 0);
    expect_output(ROUTES, "10.1.1.0/24 via " NODE_OUTSIDE " 10.1.9.0/24 dev up0 fd01:1::/64 via fd00::2 ");
    routes[0] = route("10.1.3.0/24", "203.0.113.1", 0);
    routes[1] = route("fd01:1::/64", "fd00::3", 0);
    assert_int_equal(rt_routes_set(BRIDGE, routes, 2, &err), -ENETUNREACH);
    assert_non_null(strstr(err.msg, "10.1.3.0/24 via 203.0.113.1"));
    uninstall(true); /* The routes belong to the agent beside a guest. */
    expect_output(ROUTES, "10.1.9.0/24 dev up0 fd01:1::/64 via fd00::3 ");
    uninstall(false);
    assert_int_equal(node_shell("ip route delete 10.1.9.0/24"), 0);
    expect_output(ROUTES, "");
}

FACT(tunnels_follow_their_peers)
{
    struct rt_route routes[] = { route("10.1.1.0/24", "203.0.113.1", 1), route("fd01:1::/64", "fd09::1", 2),
                                 route("10.1.2.0/24", "203.0.113.2", 1) };

    assert_int_equal(set_tunnel(NODE_ADDRESS, "10.3.0.0", 7), 1450);
    max_mtu = 1300;
    assert_int_equal(set_tunnel(NODE_ADDRESS, "10.3.0.0", 1), 1300);
    max_mtu = 0;
    assert_int_equal(set_tunnel(NODE_ADDRESS, "10.2.0.0", 1), 1450);
    assert_int_equal(set_tunnel("fd00::1", "fd02::", 1), 1430);
    expect_output("ip -o address show scope global | awk '/flannel/ { print $2, $4 }'",
                  "flannel.1 10.2.0.0/32 flannel-v6.1 fd02::/128 ");
    assert_int_equal(rt_routes_set(BRIDGE, routes, 3, &err), -EEXIST);
    assert_non_null(strstr(err.msg, "same VtepMAC"));
    routes[0] = route("10.1.1.0/24", "203.0.113.3", 3);
    assert_int_equal(rt_routes_set(BRIDGE, routes, 2, &err), 0);

    AUTO(rt_underlay_done) struct rt_underlay other = { .connected = NULL };
    assert_int_equal(rt_underlay_read("other", &other, &err), 0);
    assert_true(str_has_prefix(other.foreign_link, "flannel"));
    assert_int_equal(rt_routes_uninstall("other", &err), 0);

    expect_output(ROUTES, "10.1.1.0/24 via 10.1.1.0 fd01:1::/64 via fd01:1:: ");
    expect_output("ip neighbour show nud permanent | cut -d' ' -f1,5",
                  "10.1.1.0 02:00:00:00:00:03 fd01:1:: 02:00:00:00:00:02 ");
    expect_output("bridge fdb | awk '/dst/ { print $1, $5 }'",
                  "02:00:00:00:00:03 203.0.113.3 02:00:00:00:00:02 fd09::1 ");
    uninstall(false);
    expect_output("ip link show type vxlan", "");
}

static void on_change(void *user)
{
    *(bool *)user = true;
}

/* The kernel queues an event before it acknowledges the request. */
static bool take_change(bool *changed)
{
    (void)loop_once(loop, 0);
    return TAKE(*changed, false);
}

FACT(the_monitor_reports_losses_but_no_repeated_pass)
{
    const struct rt_route routes[] = { route("10.1.1.0/24", "203.0.113.1", 1), route("fd01:1::/64", "fd00::2", 0) };
    static const char *const losses[] = { "ip route delete 10.1.1.0/24", "ip route delete fd01:1::/64",
                                          "ip link set flannel.1 down", "ip link delete flannel.1" };
    const int occupant = node_listen(NULL, SOCK_DGRAM, 8472);
    struct rt_route_monitor *monitor = NULL;
    bool changed = false;

    assert_int_equal(set_tunnel(NODE_ADDRESS, "10.2.0.0", 1), -EADDRINUSE);
    assert_int_equal(rt_route_monitor_new(loop, on_change, &changed, &monitor, &err), 0);
    assert_int_equal(set_tunnel(NODE_ADDRESS, "10.2.0.0", 1), -EADDRINUSE);
    assert_int_equal(node_shell("ip link add pod up type veth && ip link delete pod"), 0);
    assert_false(take_change(&changed));
    (void)close(occupant);
    for (size_t i = 0; i < ARRAY_LEN(losses); i++) {
        for (int pass = 0; pass < 2; pass++) {
            (void)take_change(&changed);
            assert_int_equal(set_tunnel(NODE_ADDRESS, "10.2.0.0", 1), 1450);
            assert_int_equal(rt_routes_set(BRIDGE, routes, 2, &err), 0);
        }
        assert_false(take_change(&changed));
        assert_int_equal(node_shell(losses[i]), 0);
        assert_true(take_change(&changed));
    }
    rt_route_monitor_free(monitor);
    uninstall(false);
}
