/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Large packets through the VXLAN tunnel. The far node's tunnel is set up by hand, and knows nothing of MTUs.
 *
 *   pod ── node ── outside (a router) ── far
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/tunnel_table.h"
#include "node.h"

#define BRIDGE     "oarsman0"
#define POD        "/tmp/ns/pod"
#define OUTSIDE    "/tmp/ns/outside"
#define FAR        "/tmp/ns/far"
#define IN(netns)  "nsenter --net=" netns " "
#define RUN(shell) assert_int_equal(node_shell(shell), 0)

static const struct family {
    const char *node, *own_pods, *pod, *far_node, *far_pods, *far_pod;
    int headers; /* of IP and UDP */
} families[RT_ROUTE_FAMILY_NR] = {
    { NODE_ADDRESS, "10.85.0.0", "10.85.0.2", "198.51.100.2", "10.1.0.0/24", "10.1.0.2", 28 },
    { "2001:db8::1", "fd00:85::", "fd00:85::2", "2001:db8:1::2", "fd01::/64", "fd01::2", 48 },
};

static struct loop *loop;
static struct rt_network *network;
static struct rt_tunnel_table *table;
static struct err err;

static void enter(void)
{
    node_enter();
    node_add_outside();
    (void)node_add_netns("far");
    RUN("ip address add 2001:db8::1/64 dev up0 nodad && ip route add default via " NODE_OUTSIDE
        " && ip route add default via 2001:db8::2");
    RUN(IN(OUTSIDE) "sh -ec 'sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1"
                    " net.ipv6.conf.default.accept_dad=0; ip address add 2001:db8::2/64 dev eth0 nodad;"
                    "ip link add far up type veth peer name eth0 netns " FAR ";"
                    "ip address add 198.51.100.1/24 dev far; ip address add 2001:db8:1::1/64 dev far'");
    RUN(IN(FAR) "sh -ec 'sysctl -q net.ipv6.conf.default.accept_dad=0; ip link set lo up; ip link set eth0 up;"
                "ip address add 198.51.100.2/24 dev eth0; ip address add 2001:db8:1::2/64 dev eth0 nodad;"
                "ip route add default via 198.51.100.1; ip route add default via 2001:db8:1::1'");
    if (node_shell(
            IN(FAR) "ip link add four address 02:00:00:00:00:02 up type vxlan id 1 dstport 8472 remote " NODE_ADDRESS))
        SKIP_PROGRAM("this kernel has no VXLAN");
    RUN(IN(FAR) "sh -ec 'ip link add six address 02:00:00:00:00:02 up type vxlan id 1 dstport 8472 remote 2001:db8::1;"
                "ip address add 10.1.0.2/32 dev four; ip address add fd01::2/128 dev six nodad;"
                "ip neighbour add 10.85.0.2 lladdr 02:00:00:00:00:01 dev four; ip route add 10.85.0.2 dev four;"
                "ip neighbour add fd00:85::2 lladdr 02:00:00:00:00:01 dev six; ip route add fd00:85::2 dev six'");
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void start_pod(void)
{
    static const char *const far_pods[] = { "10.1.0.0/24", "fd01::/64" };
    const struct rt_network_config config = { .cidr = NODE_CIDR ",fd00:85::/64",
                                              .non_masquerade_cidrs = { far_pods, ARRAY_LEN(far_pods) } };
    const struct rt_network_pod pod = { .sandbox_id = "pod", .netns_path = node_add_netns("pod") };

    assert_int_equal(node_start(loop, &config, &network, &err), 0);
    const struct node_result r = node_attach(loop, network, &pod);

    assert_string_equal(r.err.msg, "");
    table = rt_tunnel_table_new(loop, BRIDGE, false);
}

static void remove_all(void)
{
    worker_drain(loop);
    table = rt_tunnel_table_free(table);
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, &err), 0);
    network = rt_network_free(network);
    RUN("test -z \"$(nft list tables)\"");
    RUN("ip link set up0 mtu 1500 && ip -6 route flush cache && " IN(OUTSIDE) "ip link set far mtu 1500");
}
EACH_FACT(start_pod, remove_all);

/* Does what a pass of the agent does. */
static struct rt_tunnel_rules open_tunnels(void)
{
    struct rt_route routes[RT_ROUTE_FAMILY_NR];
    struct rt_tunnel_rules rules = { .mtu = { 0 } };

    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct rt_tunnel tunnel = { .local = ip_address_parse(families[f].node),
                                          .address = ip_address_parse(families[f].own_pods),
                                          .mac = { { 2, [5] = 1 } },
                                          .vni = 1,
                                          .port = 8472 };

        assert_int_equal(rt_tunnel_set(BRIDGE, &tunnel, &rules.mtu[f], &err), 0);
        routes[f] = (struct rt_route){ .node = ip_address_parse(families[f].far_node),
                                       .is_tunneled = true,
                                       .mac = { { 2, [5] = 2 } } };
        assert_int_equal(cidr_parse(families[f].far_pods, &routes[f].pods), 0);
    }
    assert_int_equal(rt_routes_set(BRIDGE, routes, ARRAY_LEN(routes), &err), 0);
    rt_network_set_overlay(network, 8472, rules.mtu[RT_ROUTE_IPV6]);
    rt_tunnel_table_set(table, &rules, false);
    while (rt_tunnel_table_is_busy(table))
        (void)loop_once(loop, 100);
    assert_null(rt_tunnel_table_error(table));
    worker_drain(loop);
    return rules;
}

static bool is_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, timeout_ms) == 1;
}

static bool full_datagram_arrives(const struct family *f, size_t packet_bytes, int tries, int timeout_ms)
{
    static const char payload[1500];
    AUTO(close) int server = node_listen_dual_stack(FAR, SOCK_DGRAM, 53);
    AUTO(close) int client = node_connect(POD, SOCK_DGRAM, f->far_pod, 53);

    for (int i = 0; i < tries; i++) {
        (void)send(client, payload, packet_bytes - (size_t)f->headers, 0); /* It may report an earlier error. */
        if (is_readable(server, timeout_ms))
            return true;
    }
    return false;
}

static int segment_size(int fd)
{
    int mss = 0;

    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &mss, &(socklen_t){ sizeof(mss) }), 0);
    return mss;
}

static void expect_transfer(int from, int to)
{
    char data[8000] = "";

    assert_int_equal(send(from, data, sizeof(data), 0), sizeof(data));
    for (size_t left = sizeof(data); left > 0;) {
        assert_true(is_readable(to, 10000));
        const ssize_t n = recv(to, data, left, 0);

        assert_true(n > 0);
        left -= (size_t)n;
    }
}

/* Both ends choose segments that fit into the tunnel, so neither needs an ICMP error. */
static void expect_segments_to_fit(const struct family *f, unsigned mtu)
{
    enum { TCP_BEYOND_UDP_BYTES = 12 };
    AUTO(close) int listener = node_listen_dual_stack(POD, SOCK_STREAM, 80);
    AUTO(close) int client = node_connect(FAR, SOCK_STREAM, f->pod, 80);

    assert_true(is_readable(listener, 10000));
    AUTO(close) int server = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    const int most = (int)mtu - f->headers - TCP_BEYOND_UDP_BYTES;

    assert_in_range(segment_size(client), most - 40, most);
    assert_in_range(segment_size(server), most - 40, most);
    expect_transfer(client, server);
    expect_transfer(server, client);
}

FACT(a_pod_that_is_older_than_the_tunnel_loses_no_datagram)
{
    (void)open_tunnels();
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        assert_true(full_datagram_arrives(&families[f], 1500, 1, 10000));
    RUN(IN(POD) "ip link show eth0 | grep -q 'mtu 1500'");
}

FACT(a_pod_keeps_its_own_routes_and_gets_a_smaller_mss)
{
    RUN(IN(POD) "sh -ec 'ip route replace default via 10.85.0.1; ip route replace default via fd00:85::1'");
    RUN(IN(FAR) "sh -ec 'ip link set four mtu 1500; ip link set six mtu 1500'");
    const struct rt_tunnel_rules rules = open_tunnels();

    RUN("! " IN(POD) "ip route show table all default | grep mtu");
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        expect_segments_to_fit(&families[f], rules.mtu[f]);
}

FACT(tcp_passes_a_tunnel_below_the_minimum_of_ipv6)
{
    AUTO(rt_underlay_done) struct rt_underlay underlay = { .connected = NULL };

    RUN("ip link set up0 mtu 1280");
    const struct rt_tunnel_rules rules = open_tunnels();

    assert_int_equal(rules.mtu[RT_ROUTE_IPV6], 1210);
    assert_int_equal(rt_underlay_read(BRIDGE, &underlay, &err), 0);
    assert_memory_equal(underlay.tunnel_mtu, rules.mtu, sizeof(rules.mtu));
    expect_segments_to_fit(&families[RT_ROUTE_IPV6], 1210);
}

FACT(pods_learn_of_a_smaller_link_on_the_way)
{
    RUN(IN(OUTSIDE) "ip link set far mtu 1400");
    (void)open_tunnels();
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        assert_true(full_datagram_arrives(&families[f], 1420, 100, 100));
}

FACT(the_table_is_restored_and_goes_with_the_tunnels)
{
    const int64_t end_ms = clock_boot_ms() + 30000;

    (void)open_tunnels();
    RUN("nft flush chain inet " BRIDGE RT_TUNNEL_TABLE " clamp");
    while (node_shell("nft list table inet " BRIDGE RT_TUNNEL_TABLE " | grep -q maxseg") != 0) {
        assert_true(clock_boot_ms() < end_ms);
        (void)loop_once(loop, 20);
    }
    rt_tunnel_table_free(table);
    table = rt_tunnel_table_new(loop, BRIDGE, false);
    rt_tunnel_table_set(table, &(struct rt_tunnel_rules){ .mtu = { 0 } }, false);
    while (rt_tunnel_table_is_busy(table))
        (void)loop_once(loop, 100);
    RUN("! nft list tables | grep -e " RT_TUNNEL_TABLE);
}
