/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys, and the rules and routes that keep pod packets from leaving in clear. Neither needs WireGuard in the
 * kernel. The node's default route leads to "outside", which has the addresses of the other nodes' pods.
 */
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/tunnel_table.h"
#include "network/wireguard.h"
#include "node.h"

#define BRIDGE     "oarsman0"
#define TABLE      "inet " BRIDGE RT_TUNNEL_TABLE
#define POD        "/tmp/ns/pod"
#define OUTSIDE    "/tmp/ns/outside"
#define CLIENT     "/tmp/ns/client"
#define STATE_DIR  "/tmp/state"
#define KEY_PATH   STATE_DIR "/" RT_WIREGUARD_KEY_FILE
#define IN(netns)  "nsenter --net=" netns " "
#define RUN(shell) assert_int_equal(node_shell(shell), 0)

static const struct family {
    const char *pod, *peer_pod, *unknown_pod, *internet, *service;
} families[RT_ROUTE_FAMILY_NR] = {
    { "10.85.0.2", "10.1.1.2", "10.1.9.2", "203.0.113.2", "10.96.0.1" },
    { "fd00:85::2", "fd01:0:0:1::2", "fd01:0:0:9::2", "2001:db8:9::2", "fd00:96::1" },
};
static struct cidr peers[] = { { { 10, 1, 1 }, 4, 24 }, { { 0xfd, 1, [7] = 1 }, 16, 64 } };
static struct cidr cluster[] = { { { 10, 1 }, 4, 16 }, { { 10, 1, 1 }, 4, 24 }, { { 0xfd, 1 }, 16, 56 } };
static struct cidr routed[] = { { { 192, 0, 2 }, 4, 24 }, { { 0x20, 1, 0xd, 0xb8 }, 16, 64 } };
static const struct rt_tunnel_rules rules = { .peers = { peers, ARRAY_LEN(peers) },
                                              .cluster = { cluster, ARRAY_LEN(cluster) } };

static struct loop *loop;
static struct rt_network *network;
static struct rt_tunnel_table *table;
static struct err err;

static void enter(void)
{
    node_enter();
    node_add_outside();
    (void)node_add_netns("client");
    RUN("set -e; sysctl -q net.ipv6.conf.default.accept_dad=0; ip address add 2001:db8::1/64 dev up0 nodad;"
        "ip route add default via " NODE_OUTSIDE "; ip route add default via 2001:db8::2;"
        "ip link add client up type veth peer name eth0 netns " CLIENT ";"
        "ip address add 198.51.100.1/24 dev client; ip address add 2001:db8:1::1/64 dev client");
    RUN(IN(CLIENT) "sh -ec 'ip link set eth0 up; ip address add 198.51.100.2/24 dev eth0;"
                   "ip address add 2001:db8:1::2/64 dev eth0 nodad;"
                   "ip route add default via 198.51.100.1; ip route add default via 2001:db8:1::1'");
    RUN(IN(OUTSIDE) "sh -ec 'ip address add 2001:db8::2/64 dev eth0 nodad;"
                    "for a in 10.1.1.2 10.1.9.2 203.0.113.2 fd01:0:0:1::2 fd01:0:0:9::2 2001:db8:9::2; do"
                    " ip address add $a dev lo; done;"
                    "ip route add default via " NODE_ADDRESS "; ip route add default via 2001:db8::1'");
    /* These stand in for a Service whose endpoint is on a node that is not known yet. */
    RUN("nft 'table inet service { chain dnat_ { ip daddr 10.96.0.1 dnat ip to 10.1.9.2;"
        " ip6 daddr fd00:96::1 dnat ip6 to fd01:0:0:9::2; };"
        " chain in { type nat hook prerouting priority -101; goto dnat_; };"
        " chain out { type nat hook output priority -101; goto dnat_; }; }'");
    assert_int_equal(loop_new(&loop, NULL), 0);
    static const char *const unmasqueraded[] = { "192.0.2.0/24", "2001:db8::/64" };
    const struct rt_network_config config = { .cidr = NODE_CIDR ",fd00:85::/64",
                                              .non_masquerade_cidrs = { unmasqueraded, ARRAY_LEN(unmasqueraded) } };

    assert_int_equal(node_start(loop, &config, &network, NULL), 0);
    const struct node_result r = node_attach(
        loop, network, &(struct rt_network_pod){ .sandbox_id = "pod", .netns_path = node_add_netns("pod") });

    assert_string_equal(r.err.msg, "");
}

static void leave(void)
{
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    network = rt_network_free(network);
    worker_drain(loop);
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void setup(void)
{
    RUN("rm -rf " STATE_DIR " && mkdir " STATE_DIR);
}

static void teardown(void)
{
    table = rt_tunnel_table_free(table);
    assert_int_equal(rt_routes_uninstall(BRIDGE, &err), 0);
    RUN("! (nft list tables; ip link; ip route; ip -6 route) | grep -e " RT_TUNNEL_TABLE " -e flannel -e 'proto 79'");
}
EACH_FACT(setup, teardown);

/* ---- packets ---- */

static bool datagram_arrives(const char *from, const char *to, const char *address, int timeout_ms)
{
    AUTO(close) int server = node_listen_dual_stack(to, SOCK_DGRAM, 53);
    AUTO(close) int client = node_connect(from, SOCK_DGRAM, address, 53);

    assert_true(server >= 0);
    if (client < 0 || send(client, "x", 1, 0) < 0)
        return false;
    return poll(&(struct pollfd){ .fd = server, .events = POLLIN }, 1, timeout_ms) == 1;
}
#define ASSERT_LEAVES(from, address) assert_true(datagram_arrives(from, OUTSIDE, address, 10000))
#define ASSERT_STAYS(from, address)  assert_false(datagram_arrives(from, OUTSIDE, address, 50))
#define EACH_FAMILY(f)               for (const struct family *f = families; f < families + ARRAY_LEN(families); f++)

/* It also resolves all neighbours, so a packet that is not dropped arrives at once. */
static void expect_all_to_leave(void)
{
    EACH_FAMILY(f)
    {
        ASSERT_LEAVES(POD, f->peer_pod);
        ASSERT_LEAVES(POD, f->unknown_pod);
        ASSERT_LEAVES(NULL, f->service);
        ASSERT_LEAVES(CLIENT, f->service);
        assert_true(datagram_arrives(OUTSIDE, POD, f->pod, 10000));
    }
}

static void expect_pod_packets_to_stay(void)
{
    EACH_FAMILY(f)
    {
        ASSERT_LEAVES(POD, f->internet);
        ASSERT_STAYS(POD, f->peer_pod);
        ASSERT_STAYS(POD, f->unknown_pod);
        ASSERT_STAYS(NULL, f->peer_pod);
        ASSERT_STAYS(POD, f->service);
        ASSERT_STAYS(NULL, f->service);
        ASSERT_STAYS(CLIENT, f->service);
        ASSERT_LEAVES(NULL, f->unknown_pod); /* The cluster's range may be a wrong guess. */
    }
}

static void set_rules(const struct rt_tunnel_rules *r, bool may_be_stale)
{
    rt_tunnel_table_set(table, r, may_be_stale);
    while (rt_tunnel_table_is_busy(table))
        (void)loop_once(loop, 100);
    assert_string_equal(str_or(rt_tunnel_table_error(table), ""), "");
}

static void restart(bool encrypts)
{
    rt_tunnel_table_free(table);
    table = rt_tunnel_table_new(loop, BRIDGE, encrypts);
}

FACT(nothing_leaves_before_the_nodes_are_known)
{
    expect_all_to_leave();
    restart(true);
    EACH_FAMILY(f)
    {
        ASSERT_LEAVES(NULL, f->internet);
        ASSERT_STAYS(POD, f->internet);
        ASSERT_STAYS(CLIENT, f->service);
        assert_true(datagram_arrives(NULL, POD, f->pod, 10000));
    }
    set_rules(&rules, true);
    expect_pod_packets_to_stay();
}

FACT(the_rules_outlive_the_agent_until_encryption_is_turned_off)
{
    restart(true);
    set_rules(&rules, false);
    restart(true);
    set_rules(&(struct rt_tunnel_rules){ .mtu = { 0 } }, true);
    expect_pod_packets_to_stay();
    restart(false);
    set_rules(&rules, false);
    expect_all_to_leave();
}

FACT(deleted_rules_come_back)
{
    const int64_t end_ms = clock_boot_ms() + 30000;

    restart(true);
    set_rules(&rules, false);
    RUN("nft delete table " TABLE);
    while (node_shell("nft list tables | grep -qe " RT_TUNNEL_TABLE) != 0) {
        assert_true(clock_boot_ms() < end_ms);
        (void)loop_once(loop, 20);
    }
    expect_pod_packets_to_stay();
}

FACT(pods_take_connections_in_clear_only_from_routed_networks)
{
    struct rt_tunnel_rules changed = rules;

    restart(true);
    set_rules(&changed, false);
    EACH_FAMILY(f)
    assert_false(datagram_arrives(OUTSIDE, POD, f->pod, 50));
    changed.routed = (struct rt_cidrs){ routed, ARRAY_LEN(routed) };
    set_rules(&changed, false);
    EACH_FAMILY(f)
    assert_true(datagram_arrives(OUTSIDE, POD, f->pod, 10000));
    changed.peers = changed.routed; /* The sender now claims to be a pod. */
    set_rules(&changed, false);
    EACH_FAMILY(f)
    assert_false(datagram_arrives(OUTSIDE, POD, f->pod, 50));
}

static void expect_outside_to_see(const char *address, const char *client)
{
    AUTO(close) int server = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);

    assert_string_equal(str_or(node_reach(POD, SOCK_STREAM, address, 80, server), "nobody"), client);
}

FACT(a_node_in_a_routed_network_does_not_see_the_addresses_of_pods)
{
    struct cidr machines[] = { { { 192, 0, 2, 2 }, 4, 32 }, { { 0x20, 1, 0xd, 0xb8, [15] = 2 }, 16, 128 } };
    struct rt_tunnel_rules changed = rules;

    restart(true);
    changed.routed = (struct rt_cidrs){ routed, ARRAY_LEN(routed) };
    set_rules(&changed, false);
    expect_pod_packets_to_stay();
    expect_outside_to_see(NODE_OUTSIDE, families[RT_ROUTE_IPV4].pod);
    expect_outside_to_see("2001:db8::2", families[RT_ROUTE_IPV6].pod);
    changed.machines = (struct rt_cidrs){ machines, ARRAY_LEN(machines) };
    set_rules(&changed, false);
    expect_outside_to_see(NODE_OUTSIDE, NODE_ADDRESS);
    expect_outside_to_see("2001:db8::2", "2001:db8::1");
}

FACT(unreachable_routes_hold_without_the_rules)
{
    struct rt_route routes[] = { { .pods = peers[0], .node = ip_address_parse(NODE_OUTSIDE) },
                                 { .pods = peers[1], .node = ip_address_parse("2001:db8::2") } };

    assert_int_equal(rt_routes_set_unreachable(peers, ARRAY_LEN(peers), true, &err), 0);
    assert_int_equal(rt_routes_set(BRIDGE, routes, ARRAY_LEN(routes), &err), 0);
    expect_all_to_leave(); /* A real route takes precedence. */
    assert_int_equal(rt_routes_set(BRIDGE, NULL, 0, &err), 0);
    assert_int_equal(rt_routes_set_unreachable(NULL, 0, false, &err), 0);
    EACH_FAMILY(f)
    {
        ASSERT_STAYS(POD, f->peer_pod);
        ASSERT_STAYS(NULL, f->peer_pod);
    }
    assert_int_equal(rt_routes_set_unreachable(&peers[1], 1, true, &err), 0);
    ASSERT_LEAVES(POD, families[RT_ROUTE_IPV4].peer_pod);
    ASSERT_STAYS(POD, families[RT_ROUTE_IPV6].peer_pod);
}

/* ---- keys ---- */

/* Returns the public key, or the error's message. The caller frees it. */
static char *load_keys(const char *preshared_key_file)
{
    const struct rt_wireguard_opts opts = { BRIDGE, STATE_DIR, preshared_key_file };
    AUTO(rt_wireguard_free) struct rt_wireguard *w = rt_wireguard_new(&opts);
    struct rt_wireguard_key key;

    return rt_wireguard_load_keys(w, &key, &err) < 0 ? xstrdup(err.msg) : rt_wireguard_key_format(&key);
}

FACT(the_public_key_is_that_of_rfc_7748)
{
    RUN("echo dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo= >" KEY_PATH);
    AUTO(free) char *key = load_keys(NULL);

    assert_string_equal(key, "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=");
}

FACT(the_private_key_is_secret_and_lasts_unless_it_is_damaged)
{
    AUTO(free) char *first = load_keys(NULL), *second = load_keys(NULL);
    struct rt_wireguard_key key;
    struct stat st;

    assert_int_equal(rt_wireguard_key_parse(first, &key), 0);
    assert_string_equal(first, second);
    assert_int_equal(stat(KEY_PATH, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    RUN("truncate -s 20 " KEY_PATH);
    AUTO(free) char *third = load_keys(NULL);

    assert_int_equal(rt_wireguard_key_parse(third, &key), 0);
    assert_string_not_equal(first, third);
    assert_int_equal(rt_wireguard_remove_key(STATE_DIR, &err), 0);
    RUN("rmdir " STATE_DIR);
}

FACT(a_bad_preshared_key_is_an_error)
{
    static const char *const commands[] = { ":", "echo secret >/tmp/psk", "head -c 32 /dev/zero | base64 >/tmp/psk",
                                            "head -c 33 /dev/urandom | base64 >/tmp/psk" };

    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        RUN(commands[i]);
        AUTO(free) char *message = load_keys("/tmp/psk");

        assert_non_null(strstr(message, "preshared key"));
        assert_non_null(strstr(message, "/tmp/psk"));
    }
}

FACT(a_link_is_created_or_the_missing_module_is_named)
{
    const bool has_wireguard = node_shell("ip link add probe type wireguard 2>/dev/null && ip link delete probe") == 0;
    const struct rt_wireguard_opts opts = { BRIDGE, STATE_DIR, NULL };
    const struct rt_wireguard_link link = { .port = 51820, .local = ip_address_parse(NODE_ADDRESS) };
    AUTO(rt_wireguard_free) struct rt_wireguard *w = rt_wireguard_new(&opts);
    struct rt_wireguard_key key;
    unsigned mtu = 0;

    assert_int_equal(rt_wireguard_load_keys(w, &key, &err), 0);
    assert_int_equal(rt_wireguard_set(w, RT_ROUTE_IPV4, &link, &mtu, &err), has_wireguard ? 0 : -EOPNOTSUPP);
    assert_int_equal(mtu, has_wireguard ? 1420 : 0);
    if (!has_wireguard)
        assert_non_null(strstr(err.msg, "module wireguard"));
}
