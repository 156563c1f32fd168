/* SPDX-License-Identifier: Apache-2.0 */
/* The bridge with IPv6, and what Services, policies and the overlay need from it. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <sched.h>
#include <sys/ioctl.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "kernel/netlink.h"
#include "network/services.h"
#include "node.h"

#define CIDR6     "fd00:85::/64"
#define DUAL      NODE_CIDR "," CIDR6
#define NODE6     "2001:db8::1"
#define OUTSIDE6  "2001:db8::2"
#define A         "/tmp/ns/a"
#define B         "/tmp/ns/b"
#define OUTSIDE   "/tmp/ns/outside"
#define IN(netns) "nsenter --net=" netns " "
#define CONF      "/proc/sys/net/ipv6/conf/"

#define RUN(command) assert_int_equal(node_shell(command), 0)
#define ASSERT_SOURCE(from, to, port, listener, source) \
    assert_string_equal(str_or(node_reach(from, SOCK_STREAM, to, port, listener), "nobody"), source)

static struct loop *loop;
static struct rt_network *network;

static void enter(void)
{
    node_enter();
    node_add_outside();
    RUN("ip address add " NODE6 "/64 dev up0 nodad && ip address add fe80::1/64 dev up0 nodad");
    RUN(IN(OUTSIDE) "sh -ec 'ip address add " OUTSIDE6 "/64 dev eth0 nodad; ip route add " CIDR6 " via " NODE6 ";"
                    "ip route add " NODE_CIDR " via " NODE_ADDRESS "'");
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    worker_drain(loop);
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void setup(void)
{
    RUN("echo 0 | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables >/dev/null");
}

static void uninstall(void)
{
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
}

static void teardown(void)
{
    uninstall();
    network = rt_network_free(network);
}
EACH_FACT(setup, teardown);

static void start(const char *cidrs)
{
    network = rt_network_free(network);
    assert_int_equal(node_start(loop, &(struct rt_network_config){ .cidr = cidrs }, &network, NULL), 0);
}

static void attach_with_ports(const char *id, const char *primary_ip, const struct rt_port_mapping *ports, size_t len)
{
    const struct rt_network_pod pod = {
        .sandbox_id = id, .netns_path = node_add_netns(id), .ports = ports, .ports_len = len
    };
    const struct node_result r = node_attach(loop, network, &pod);

    assert_string_equal(r.err.msg, "");
    assert_string_equal(r.ip, primary_ip);
}

static void attach(const char *id, const char *primary_ip)
{
    attach_with_ports(id, primary_ip, NULL, 0);
}

static void wait_for(const char *command)
{
    for (const int64_t end = clock_boot_ms() + 30000; node_shell(command) != 0; (void)loop_once(loop, 20))
        if (clock_boot_ms() > end)
            fail_msg("timed out: %s", command);
}

FACT(ipv6_works_at_once_alone_and_in_either_order)
{
    static const char *const cases[][3] = { { CIDR6, "fd00:85::2", "fd00:85::3" },
                                            { DUAL, "10.85.0.2", "10.85.0.3" },
                                            { CIDR6 "," NODE_CIDR, "fd00:85::2", "fd00:85::3" } };
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        start(cases[i][0]);
        attach("a", cases[i][1]);
        attach("b", cases[i][2]);
        AUTO(close) int b = node_listen_dual_stack(B, SOCK_STREAM, 80);
        RUN(IN(B) "ip -6 address show tentative | wc -l | grep -qx 0");
        ASSERT_SOURCE(OUTSIDE, "fd00:85::3", 80, b, OUTSIDE6);
        ASSERT_SOURCE(A, "fd00:85::3", 80, b, "fd00:85::2");
        ASSERT_SOURCE(NULL, "fd00:85::3", 80, b, "fd00:85::1");
        ASSERT_SOURCE(A, OUTSIDE6, 80, outside, NODE6);
        ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, i ? NODE_ADDRESS : "nobody");
        (void)node_sweep(loop, network, NULL);
        RUN("nft list set bridge oarsman0 sources6 | grep -c fd00 | grep -qx 0");
        uninstall();
    }
}

FACT(host_ports_work_in_both_families)
{
    static const struct rt_port_mapping ports[] = { { RT_TCP, 80, 8080, NULL },
                                                    { RT_TCP, 80, 8081, NODE6 },
                                                    { RT_UDP, 53, 8053, "::" } };
    char byte;

    start(DUAL);
    attach("b", "10.85.0.2");
    AUTO(close) int early = node_connect(OUTSIDE, SOCK_DGRAM, NODE6, 8053);
    AUTO(close) int at_node = node_listen_dual_stack(NULL, SOCK_DGRAM, 8053);
    assert_int_equal(send(early, "x", 1, 0), 1);
    assert_int_equal(recv(at_node, &byte, 1, 0), 1);
    attach_with_ports("a", "10.85.0.3", ports, ARRAY_LEN(ports));
    AUTO(close) int tcp = node_listen_dual_stack(A, SOCK_STREAM, 80);
    AUTO(close) int udp = node_listen_dual_stack(A, SOCK_DGRAM, 53);
    ASSERT_SOURCE(OUTSIDE, NODE6, 8080, tcp, OUTSIDE6);
    ASSERT_SOURCE(OUTSIDE, NODE_ADDRESS, 8080, tcp, NODE_OUTSIDE);
    ASSERT_SOURCE(NULL, NODE6, 8081, tcp, NODE6);
    ASSERT_SOURCE(NULL, "fd00:85::1", 8081, tcp, "nobody");
    ASSERT_SOURCE(B, NODE6, 8080, tcp, "fd00:85::1");
    ASSERT_SOURCE(A, NODE6, 8080, tcp, "fd00:85::1");
    /* Kubernetes' conformance test connects to ::1 from the node's address. */
    RUN("cd / && python3 -c 'import socket; socket.create_connection((\"::1\", 8080), 10, (\"" NODE6 "\", 0))'");
    assert_int_equal(node_connect(NULL, SOCK_STREAM, "::1", 8080), -1);
    assert_int_equal(errno, ECONNREFUSED);
    worker_drain(loop); /* The earlier flow's conntrack entry is deleted. */
    assert_int_equal(send(early, "x", 1, 0), 1);
    assert_int_equal(recv(udp, &byte, 1, 0), 1);
}

/* ---- frames that a pod may not send ---- */

struct frame {
    const char *source, *destination, *target;
    uint8_t type;
    bool tagged, passes;
};

static int packet_socket(const char *netns)
{
    const int fd = node_socket(netns, AF_PACKET, SOCK_DGRAM);
    struct ifreq eth = { .ifr_name = "eth0" };

    assert_int_equal(ioctl(fd, SIOCGIFINDEX, &eth), 0);
    const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                    .sll_protocol = htons(ETH_P_ALL),
                                    .sll_ifindex = eth.ifr_ifindex };
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = 20 }, sizeof(struct timeval)),
                     0);
    return fd;
}

static void broadcast(int fd, uint16_t ether_type, const void *bytes, size_t len)
{
    struct sockaddr_ll to;

    assert_int_equal(getsockname(fd, (struct sockaddr *)&to, &(socklen_t){ sizeof(to) }), 0);
    to.sll_protocol = htons(ether_type);
    memset(to.sll_addr, 0xff, ETH_ALEN);
    assert_int_equal(sendto(fd, bytes, len, 0, (struct sockaddr *)&to, sizeof(to)), len);
}

/* Sends an ICMPv6 message from pod a, and then an ARP probe, which always passes. One CPU keeps them in order. */
static bool reaches_b(const struct frame *f)
{
    static const char probe[32] = { 0, 1, 8, 0, 6, 4, 0, 1, [28] = 'l', 'a', 's', 't' };
    struct {
        uint16_t tag[2];
        struct ip6_hdr ip;
        struct nd_neighbor_advert icmp;
        char mark[8];
    } p = { .tag = { 0, htons(ETH_P_IPV6) }, .icmp.nd_na_type = f->type, .mark = "frame" };
    AUTO(close) int from = packet_socket(A);
    AUTO(close) int to = packet_socket(B);
    const size_t skip = f->tagged ? 0 : sizeof(p.tag);
    char got[256];
    cpu_set_t cpu;

    CPU_ZERO(&cpu);
    CPU_SET((size_t)sched_getcpu(), &cpu);
    assert_int_equal(sched_setaffinity(0, sizeof(cpu), &cpu), 0);
    p.ip.ip6_ctlun.ip6_un1 =
        (struct ip6_hdrctl){ htonl(6 << 28), htons(sizeof(p.icmp) + sizeof(p.mark)), IPPROTO_ICMPV6, 255 };
    assert_int_equal(inet_pton(AF_INET6, f->source, &p.ip.ip6_src), 1);
    assert_int_equal(inet_pton(AF_INET6, f->destination, &p.ip.ip6_dst), 1);
    assert_int_equal(inet_pton(AF_INET6, str_or(f->target, f->source), &p.icmp.nd_na_target), 1);
    broadcast(from, f->tagged ? ETH_P_8021Q : ETH_P_IPV6, (char *)&p + skip, sizeof(p) - skip);
    broadcast(from, ETH_P_ARP, probe, sizeof(probe));
    for (;;) {
        const ssize_t n = recv(to, got, sizeof(got), 0);
        assert_true(n > 0);
        if (memmem(got, (size_t)n, "frame", 5))
            return true;
        if (memmem(got, (size_t)n, "last", 4))
            return false;
    }
}

#define LINK_LOCAL_A "fe80::24f:a55:2"

FACT(a_port_passes_only_its_pods_own_ipv6_packets)
{
    static const struct frame frames[] = {
        { "fd00:85::2", "fd00:85::3", .type = ICMP6_ECHO_REQUEST, .passes = true },
        { "fd00:85::2", "fd00:85::3", .type = ICMP6_ECHO_REQUEST, .tagged = true },
        { "fd00:85::3", "ff02::1", .type = ICMP6_ECHO_REQUEST },
        { "fd00:86::2", "fd00:85::3", .type = ICMP6_ECHO_REQUEST },
        { LINK_LOCAL_A, "fd00:85::3", .type = ICMP6_ECHO_REQUEST },
        { "fd00:85::2", "fe80::24f:a55:3", .type = ICMP6_ECHO_REQUEST },
        { LINK_LOCAL_A, "fd00:85::3", "fd00:85::3", ND_NEIGHBOR_SOLICIT, .passes = true },
        { "fe80::1", "fd00:85::3", .type = ND_NEIGHBOR_SOLICIT },
        { LINK_LOCAL_A, "ff02::1", .type = ND_NEIGHBOR_ADVERT, .passes = true },
        { "fd00:85::2", "ff02::1", "fd00:85::1", .type = ND_NEIGHBOR_ADVERT },
        { LINK_LOCAL_A, "ff02::1", .type = ND_ROUTER_ADVERT },
        { "fd00:85::2", "ff02::1", .type = ND_ROUTER_ADVERT },
        { "fd00:85::2", "fd00:85::3", .type = ND_REDIRECT },
    };

    for (int dual = 0; dual < 2; dual++) {
        start(dual ? DUAL : NODE_CIDR);
        attach("a", "10.85.0.2");
        attach("b", "10.85.0.3");
        for (size_t i = 0; i < ARRAY_LEN(frames); i++)
            if (reaches_b(&frames[i]) != (dual && frames[i].passes))
                fail_msg("frame %zu, dual stack: %d", i, dual);
        uninstall();
    }
}

/* ---- the machine ---- */

FACT(the_machine_keeps_its_advertised_default_route_and_gets_its_settings_back)
{
    AUTO(close) int router = packet_socket(OUTSIDE);
    /* A router advertisement from fe80::2 to ff02::1, with a lifetime of 1,024 seconds */
    static const uint8_t advertisement[56] = { 0x60, [5] = 16, IPPROTO_ICMPV6,   255, 0xfe, 0x80, [23] = 2, 0xff,
                                               2,    [39] = 1, ND_ROUTER_ADVERT, 0,   0x78, 0x2e, 0,        0,
                                               4 };

    broadcast(router, ETH_P_IPV6, advertisement, sizeof(advertisement));
    wait_for("ip -6 route show default | grep -q 'proto ra'");
    RUN("echo 2 >" CONF "lo/accept_ra && grep . " CONF "*/accept_ra " CONF "*/forwarding >/tmp/before");
    RUN("grep -qx 0 " CONF "all/forwarding && grep -qx 1 " CONF "up0/accept_ra");
    start(DUAL);
    attach("a", "10.85.0.2");
    RUN("grep -qx 1 " CONF "all/forwarding && grep -qx 0 " CONF "oarsman0/accept_ra");
    RUN("ip -6 route show default | grep -q 'proto ra'");
    start(DUAL);
    uninstall();
    RUN("grep . " CONF "*/accept_ra " CONF "*/forwarding | diff /tmp/before - && ip -6 route delete default");
}

FACT(without_ipv6_only_the_ipv4_range_is_used)
{
    RUN("mount -t tmpfs none /proc/sys/net/ipv6");
    start(CIDR6);
    assert_non_null(strstr(rt_network_health(network).message, "no IPv6"));
    assert_int_equal(rt_network_set_cidr(network, CIDR6 "," NODE_CIDR, NULL), 0);
    assert_non_null(rt_network_ipv6_error(network));
    attach("a", "10.85.0.2");
    RUN("umount /proc/sys/net/ipv6");
}

FACT(pods_keep_their_network_when_ranges_come_and_go)
{
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);

    start(NODE_CIDR);
    attach("a", "10.85.0.2");
    start(CIDR6 "," NODE_CIDR);
    attach("b", "fd00:85::3");
    assert_true(rt_network_has_address(network, "10.85.0.2"));
    assert_int_equal(rt_network_set_cidr(network, "fd00:86::/112", NULL), 0);
    assert_false(rt_network_has_address(network, "fd00:85::3"));
    attach("c", "fd00:86::2");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, NODE_ADDRESS);
    ASSERT_SOURCE(B, OUTSIDE6, 80, outside, NODE6);
    ASSERT_SOURCE("/tmp/ns/c", OUTSIDE6, 80, outside, NODE6);
    (void)node_sweep(loop, network, "c");
    wait_for("nft list table inet oarsman0 | grep -c fd00:85 | grep -qx 0");
    RUN("ip -brief address show oarsman0 | grep -q 'UP  *fd00:86::1/112 fe80::1/64 $'");
    ASSERT_SOURCE("/tmp/ns/c", OUTSIDE6, 80, outside, NODE6);
}

/* ---- Services, policies and the overlay ---- */

FACT(a_service_keeps_the_callers_address_on_the_bridge)
{
    start(DUAL);
    attach("a", "10.85.0.2");
    rt_services_enable_forwarding(network);
    while (rt_network_filter_bridged(network) == -EINPROGRESS)
        (void)loop_once(loop, -1);
    attach("b", "10.85.0.3");
    AUTO(close) int b = node_listen_dual_stack(B, SOCK_STREAM, 80);
    RUN("nft 'table inet test { chain c { type nat hook prerouting priority -99;"
        " tcp dport 81 dnat ip to 10.85.0.3:80; tcp dport 81 dnat ip6 to [fd00:85::3]:80; }; }'");
    ASSERT_SOURCE(A, "10.96.0.1", 81, b, "10.85.0.2");
    ASSERT_SOURCE(A, NODE_ADDRESS, 81, b, "10.85.0.2");
    ASSERT_SOURCE(A, "fd00:96::1", 81, b, "fd00:85::2");
    ASSERT_SOURCE(A, NODE6, 81, b, "fd00:85::2");
    RUN("nft delete table inet test");
}

/* No two of the peers' ranges touch, which is the worst case. The last two are those of the machine outside. */
static void set_many_peers(size_t own_len)
{
    enum { RANGES = 10000 };
    static const struct cidr own[] = { { { 10, 85 }, 4, 16 }, { { 0xfd, 0, 0, 0x85 }, 16, 64 } };
    static struct cidr cidrs[RANGES + 2] = { [RANGES] = { { 192, 0, 2 }, 4, 24 }, { { 0x20, 1, 0xd, 0xb8 }, 16, 64 } };

    for (size_t i = 0; i < RANGES; i++)
        cidrs[i] = (struct cidr){ { i % 2 ? 0xfc : 10, (uint8_t)(i >> 8), (uint8_t)i }, i % 2 ? 16 : 4, 24 };
    rt_network_set_routed_peers(network, &(struct rt_network_peers){ own, own_len, cidrs, ARRAY_LEN(cidrs) });
}

FACT(peers_and_the_tunnel_port_outlast_a_restart)
{
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);
    AUTO(close) int far_tunnel = node_listen_dual_stack(OUTSIDE, SOCK_DGRAM, 8472);
    AUTO(close) int own_tunnel = node_listen_dual_stack(NULL, SOCK_DGRAM, 8472);

    start(DUAL);
    rt_services_enable_forwarding(network);
    attach("a", "10.85.0.2");
    RUN("nft -a list table inet oarsman0 | head -1 >/tmp/handle");
    set_many_peers(2);
    rt_network_set_overlay(network, 8472, 1430);
    attach("b", "10.85.0.3");
    wait_for("nft list set inet oarsman0 tunnel_ports | grep -q 8472");
    RUN("nft -a list table inet oarsman0 | head -1 | cmp - /tmp/handle"); /* The table was not replaced. */
    RUN(IN(B) "ip route show table all | grep -c '^default.* mtu 1430' | grep -qx 2");
    start(DUAL);
    rt_services_enable_forwarding(network);
    attach("c", "10.85.0.4");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, "10.85.0.2");
    ASSERT_SOURCE(A, OUTSIDE6, 80, outside, "fd00:85::2");
    assert_null(node_reach(A, SOCK_DGRAM, OUTSIDE6, 8472, far_tunnel));
    assert_null(node_reach(A, SOCK_DGRAM, "10.85.0.1", 8472, own_tunnel));
    set_many_peers(1);
    rt_network_set_overlay(network, 0, 0);
    wait_for("nft list set inet oarsman0 tunnel_ports | grep -c 8472 | grep -qx 0");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, "10.85.0.2");
    ASSERT_SOURCE(A, OUTSIDE6, 80, outside, NODE6);
    assert_non_null(node_reach(A, SOCK_DGRAM, OUTSIDE6, 8472, far_tunnel));
    assert_non_null(node_reach(A, SOCK_DGRAM, "10.85.0.1", 8472, own_tunnel));
}

static const struct rt_network_peers *outside_as_peer(void)
{
    static const struct cidr own = { { 10, 85 }, 4, 16 }, outside = { { 192, 0, 2 }, 4, 24 };
    static const struct rt_network_peers peers = { &own, 1, &outside, 1 };

    return &peers;
}

#define OUTSIDE_IS_PEER "nft list table inet oarsman0 2>&1 | grep -qF 192.0.2.0/24"

FACT(stored_peers_apply_only_to_a_lost_table)
{
    start(NODE_CIDR);
    attach("a", "10.85.0.2");
    start(NODE_CIDR);
    rt_services_enable_forwarding(network);
    rt_network_set_stored_peers(network, outside_as_peer());
    attach("b", "10.85.0.3");
    rt_network_drain(network);
    RUN("! " OUTSIDE_IS_PEER " && nft delete table inet oarsman0");
    wait_for(OUTSIDE_IS_PEER);
    rt_network_drain(network);
    start(NODE_CIDR);
    RUN("nft delete table inet oarsman0");
    rt_services_enable_forwarding(network);
    rt_network_set_stored_peers(network, outside_as_peer());
    wait_for(OUTSIDE_IS_PEER);
}

FACT(a_network_that_is_freed_during_a_repair_leaves_no_event_source)
{
    start(NODE_CIDR);
    attach_with_ports("a", "10.85.0.2", &(struct rt_port_mapping){ RT_TCP, 80, 8080, "127.0.0.1" }, 1);
    rt_network_set_routed_peers(network, outside_as_peer());
    network = rt_network_free(network);
    for (const int64_t end = clock_boot_ms() + 30000; loop_once(loop, 20);)
        if (clock_boot_ms() > end)
            fail_msg("the loop still has a source");
    RUN(OUTSIDE_IS_PEER " && grep -qx 1 /proc/sys/net/ipv4/conf/oarsman0/route_localnet");
    start(NODE_CIDR);
}

static void send_until_seen_as(int sender, int listener, const char *source)
{
    struct sockaddr_in from = { .sin_port = 0 };

    for (const int64_t end = clock_boot_ms() + 30000; from.sin_addr.s_addr != inet_addr(source);) {
        if (clock_boot_ms() > end)
            fail_msg("no packet from %s", source);
        (void)send(sender, "", 1, 0);
        (void)loop_once(loop, 20);
        (void)recvfrom(listener, NULL, 0, MSG_DONTWAIT, (struct sockaddr *)&from, &(socklen_t){ sizeof(from) });
    }
}

FACT(a_udp_flow_follows_the_masquerading_rules)
{
    start(NODE_CIDR);
    attach("a", "10.85.0.2");
    AUTO(close) int outside = node_listen(OUTSIDE, SOCK_DGRAM, 7946);
    AUTO(close) int sender = node_connect(A, SOCK_DGRAM, NODE_OUTSIDE, 7946);
    RUN("nft flush chain inet oarsman0 postrouting");
    assert_int_equal(send(sender, "", 1, 0), 1); /* The loop has not run, so this flow begins without the rules. */
    send_until_seen_as(sender, outside, NODE_ADDRESS);
    rt_network_set_routed_peers(network, outside_as_peer());
    send_until_seen_as(sender, outside, "10.85.0.2");
}

FACT(changes_of_peers_and_of_ipv6_pods_do_not_run_nft)
{
    static const struct cidr own[] = { { { 10, 85 }, 4, 16 }, { { 0xfd, 0, 0, 0x85 }, 16, 64 } };
    static const struct cidr peers[] = {
        { { 192, 0, 1 }, 4, 24 }, { { 192, 0, 3 }, 4, 24 }, { { 192, 0, 2 }, 4, 24 }, { { 0x20, 1, 0xd, 0xb8 }, 16, 64 }
    };
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);

    RUN("ln -s $(command -v nft) /tmp/nft");
    assert_int_equal(node_start(loop, &(struct rt_network_config){ .cidr = DUAL, .nft = "/tmp/nft" }, &network, NULL),
                     0);
    rt_network_set_routed_peers(network, &(struct rt_network_peers){ own, 2, peers, 2 });
    attach("b", "10.85.0.2");
    RUN("rm /tmp/nft");
    attach("a", "10.85.0.3");
    assert_true(reaches_b(&(struct frame){ "fd00:85::3", "ff02::1", .type = ICMP6_ECHO_REQUEST }));
    assert_false(reaches_b(&(struct frame){ "fd00:85::2", "ff02::1", .type = ICMP6_ECHO_REQUEST }));
    rt_network_set_routed_peers(network, &(struct rt_network_peers){ own, 2, peers, 4 });
    wait_for("nft list set inet oarsman0 unmasqueraded | grep -qF '{ 192.0.1.0-192.0.3.255 }'");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, "10.85.0.3");
    ASSERT_SOURCE(A, OUTSIDE6, 80, outside, "fd00:85::3");
    rt_network_set_routed_peers(network, &(struct rt_network_peers){ own, 2, peers, 2 });
    wait_for("nft list set inet oarsman0 unmasqueraded | grep -qF '{ 192.0.1.0/24, 192.0.3.0/24 }'");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, NODE_ADDRESS);
    ASSERT_SOURCE(A, OUTSIDE6, 80, outside, NODE6);
}

FACT(host_ports_for_both_families_are_accepted_on_an_ipv4_node)
{
    static const struct rt_port_mapping ports[] = { { RT_TCP, 80, 8080, "0.0.0.0" },
                                                    { RT_TCP, 81, 8080, "::" },
                                                    { RT_TCP, 80, 8081, NODE6 } };

    start(NODE_CIDR);
    attach_with_ports("a", "10.85.0.2", ports, ARRAY_LEN(ports));
    AUTO(close) int a = node_listen(A, SOCK_STREAM, 80);
    ASSERT_SOURCE(OUTSIDE, NODE_ADDRESS, 8080, a, NODE_OUTSIDE);
}

FACT(a_failing_repair_is_reported_and_retried)
{
    RUN("ln -sf /bin/false /tmp/nft");
    assert_int_equal(node_start(loop, &(struct rt_network_config){ .cidr = DUAL, .nft = "/tmp/nft" }, &network, NULL),
                     0);
    rt_services_enable_forwarding(network);
    while (rt_network_health(network).ready)
        assert_true(loop_once(loop, 100));
    assert_non_null(strstr(rt_network_health(network).message, "/tmp/nft"));
    RUN("ln -sf $(command -v nft) /tmp/nft");
    while (!rt_network_health(network).ready)
        assert_true(loop_once(loop, 100));
    RUN("nft list table inet oarsman0 >/dev/null");
}

static void add_link_once(void *user, const struct netlink_link *bridge)
{
    (void)bridge;
    if (++*(int *)user == 1)
        RUN(IN(A) "ip link add late type bridge");
}

FACT(an_interrupted_dump_is_repeated)
{
    AUTO(close) int netns = open(node_add_netns("a"), O_RDONLY | O_CLOEXEC);
    AUTO(netlink_close) struct netlink *nl = NULL;
    int calls = 0;

    start(NODE_CIDR);
    RUN("seq -f 'link add b%g type bridge' 50 | " IN(A) "ip -batch -");
    assert_int_equal(netlink_open_in(netns, &nl, NULL), 0);
    assert_int_equal(netlink_each_bridge(nl, add_link_once, &calls, NULL), 0);
    assert_true(calls > 51);
}

FACT(a_table_with_conflicting_objects_is_recreated)
{
    RUN("nft 'table inet oarsman0 { chain guard { type filter hook input priority 0; }; }'");
    start(DUAL);
    rt_services_enable_forwarding(network);
    attach("a", "10.85.0.2");
    RUN("nft list chain inet oarsman0 guard | grep -q prerouting");
}

FACT(a_packet_without_a_connection_does_not_leave_with_the_pods_address)
{
    start(NODE_CIDR);
    attach("a", "10.85.0.2");
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);
    RUN(IN(
        OUTSIDE) "nft 'table ip leaks { chain c { type filter hook input priority 0; ip saddr 10.85.0.2 counter; }; }'");
    RUN(IN(
        A) "nft 'table ip fin { chain c { type filter hook output priority 0; tcp dport 81 @th,104,8 set 0x11; }; }'");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 81, outside, "nobody");
    ASSERT_SOURCE(A, NODE_OUTSIDE, 80, outside, NODE_ADDRESS);
    RUN(IN(OUTSIDE) "nft list table ip leaks | grep -q 'packets 0 '");
}

FACT(a_host_port_on_loopback_is_closed_to_other_machines)
{
    start(NODE_CIDR);
    attach_with_ports("a", "10.85.0.2", &(struct rt_port_mapping){ RT_TCP, 80, 8080, "127.0.0.1" }, 1);
    AUTO(close) int a = node_listen(A, SOCK_STREAM, 80);
    RUN(IN(
        OUTSIDE) "sh -ec 'ip link set lo up; ip -4 address flush lo; echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet;"
                 "ip route add 127.0.0.1 via " NODE_ADDRESS "'");
    ASSERT_SOURCE(OUTSIDE, "127.0.0.1", 8080, a, "nobody");
    ASSERT_SOURCE(NULL, "127.0.0.1", 8080, a, "10.85.0.1");
}

FACT(a_new_pod_repairs_the_bridge)
{
    static const char *const damages[] = { "ip link set oarsman0 down", "ip address flush oarsman0",
                                           "echo 0 >/proc/sys/net/ipv4/ip_forward", "ip link delete oarsman0" };
    AUTO(close) int outside = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 80);

    for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
        start(NODE_CIDR);
        attach_with_ports("a", "10.85.0.2", &(struct rt_port_mapping){ RT_TCP, 80, 8080, NULL }, 1);
        RUN(damages[i]);
        attach("b", "10.85.0.3");
        ASSERT_SOURCE(B, NODE_OUTSIDE, 80, outside, NODE_ADDRESS);
        RUN("grep -q 1 /proc/sys/net/ipv4/conf/oarsman0/route_localnet");
        uninstall();
    }
}

FACT(a_reservation_ends_with_its_pod)
{
    static const char *const addresses[] = { "10.85.0.2", "fd00:85::2" };

    start(DUAL);
    rt_network_reserve(network, "deleted", (struct rt_strings){ addresses, ARRAY_LEN(addresses) });
    rt_network_unreserve(network, "deleted");
    attach("a", addresses[0]);
}

FACT(a_restart_does_not_reuse_the_last_address)
{
    const struct rt_network_config config = { .cidr = DUAL, .cursor_path = fact_file("cursor", "damaged") };

    for (int restarts = 0; restarts <= 1; restarts++) {
        network = rt_network_free(network);
        assert_int_equal(node_start(loop, &config, &network, NULL), 0);
        attach("a", restarts ? "10.85.0.3" : "10.85.0.2");
        (void)node_sweep(loop, network, NULL);
    }
}
