/* SPDX-License-Identifier: Apache-2.0 */
/* The bridge mode against the kernel: who reaches whom, and what is left afterwards. */
#include <fcntl.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/services.h"
#include "node.h"

static struct loop *loop;
static struct rt_network *network;

static struct rt_network *start(const char *cidr)
{
    struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE, .cidr = cidr };
    struct rt_network *n = NULL;
    struct err err = ERR_INIT;
    if (node_start(loop, &config, &n, &err) < 0)
        fail_msg("%s", err.msg);
    return n;
}

static void enter(void)
{
    node_enter();
    node_add_outside();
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
    network = start(NODE_CIDR);
}

static int count(const char *command)
{
    AUTO(free) char *text = node_output(command);
    return atoi(text);
}

/* Nothing of a pod is left in the kernel or on tmpfs; the bridge and the table stay. */
static void assert_clean(void)
{
    assert_int_equal(count("ip -o link show type veth | grep -c oar"), 0);
    assert_int_equal(count("ls " NODE_RUN_DIR "/attachments | wc -l"), 0);
    assert_int_equal(count("nft list ruleset inet | grep -v expires | grep -c elements"), 0);
}

static void teardown(void)
{
    (void)node_sweep(loop, network, NULL);
    network = rt_network_free(network);
}
EACH_FACT(setup, teardown);

static struct rt_network_pod pod_of(const char *id)
{
    return (struct rt_network_pod){ .sandbox_id = id, .uid = id, .name = id, .namespace_ = "default" };
}

static void attach_pod(const char *id, struct rt_port_mapping *ports, size_t len, char ip[64])
{
    struct rt_network_pod pod = pod_of(id);
    pod.netns_path = node_add_netns(id);
    pod.ports = ports;
    pod.ports_len = len;
    struct node_result r = node_attach(loop, network, &pod);
    if (r.err.code)
        fail_msg("%s", r.err.msg);
    assert_int_equal(r.calls, 1);
    (void)snprintf(ip, 64, "%s", r.ip);
}

static void detach_pod(const char *id)
{
    struct node_result r = node_detach(loop, network, id, NULL);
    if (r.err.code)
        fail_msg("%s", r.err.msg);
    node_drop_netns(id);
}

static void assert_reached(const char *from, int type, const char *address, uint16_t port, int listener,
                           const char *seen_as)
{
    const char *who = node_reach(from, type, address, port, listener);
    print_message("    %s → %s:%d %s: seen as %s\n", from ? from : "node", address, port,
                  type == SOCK_STREAM ? "tcp" : "udp", who ? who : "nobody");
    assert_non_null(who);
    assert_string_equal(who, seen_as);
}

FACT(pods_reach_each_other_the_node_and_themselves)
{
    char a[64], b[64];
    attach_pod("a", NULL, 0, a);
    attach_pod("b", NULL, 0, b);
    int at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 80), at_node = node_listen(NULL, SOCK_STREAM, 81);
    assert_reached("/tmp/ns/a", SOCK_STREAM, b, 80, at_b, a);
    assert_reached("/tmp/ns/b", SOCK_STREAM, b, 80, at_b, b);
    assert_reached("/tmp/ns/b", SOCK_STREAM, "127.0.0.1", 80, at_b, "127.0.0.1");
    assert_reached(NULL, SOCK_STREAM, b, 80, at_b, "10.85.0.1");
    assert_reached("/tmp/ns/a", SOCK_STREAM, "10.85.0.1", 81, at_node, a);
    (void)close(at_b);
    (void)close(at_node);
    detach_pod("a");
    detach_pod("b");
    assert_clean();
}

static void say(const char *pod, const char *address, char word)
{
    int fd = node_connect(pod, SOCK_DGRAM, address, 80);
    assert_int_equal(send(fd, &word, 1, 0), 1);
    (void)close(fd);
}

/* Somebody who may do as he likes in pod a wants to be pod b: by its IP address alone, and by both of its addresses.
 * What he says is lost, so that what b says after it is the first to be heard. */
FACT(a_pod_cannot_spoof_addresses)
{
    static const char *const tries[] = { "true", "ip link set eth0 address $(mac b eth0)" };
    char a[64], b[64], c[64], word = 0;
    attach_pod("a", NULL, 0, a);
    attach_pod("b", NULL, 0, b);
    attach_pod("c", NULL, 0, c);
    const char *const to[] = { c, "10.85.0.1" };
    int heard[] = { node_listen("/tmp/ns/c", SOCK_DGRAM, 80), node_listen(NULL, SOCK_DGRAM, 80) };
    assert_reached("/tmp/ns/a", SOCK_DGRAM, c, 80, heard[0], a);
    for (size_t i = 0; i < ARRAY_LEN(tries); i++) {
        AUTO(free)
        char *command = xasprintf("mac() { nsenter ${1:+--net=/tmp/ns/$1} ip -br link show $2 | awk '{print $3}'; }\n"
                                  "in_a() { nsenter --net=/tmp/ns/a \"$@\"; }\n"
                                  "in_a %s && in_a ip address flush dev eth0 && in_a ip address add %s/16 dev eth0 && "
                                  "in_a ip neigh replace %s lladdr $(mac c eth0) dev eth0 && "
                                  "in_a ip neigh replace 10.85.0.1 lladdr $(mac '' oarsman0) dev eth0",
                                  tries[i], b, c);
        assert_int_equal(node_shell(command), 0);
        for (size_t k = 0; k < ARRAY_LEN(to); k++) {
            say("/tmp/ns/a", to[k], 'a');
            say("/tmp/ns/b", to[k], 'b');
            assert_int_equal(recv(heard[k], &word, 1, 0), 1);
            assert_int_equal(word, 'b');
        }
    }
    for (size_t k = 0; k < ARRAY_LEN(heard); k++)
        (void)close(heard[k]);
    detach_pod("a");
    detach_pod("b");
    detach_pod("c");
    assert_clean();
}

/* As it answers there: the transaction fails as a whole. */
#define NFT_WITHOUT_BRIDGES                                                                               \
    "#!/bin/sh\n[ \"$1\" = -f ] && text=$(cat) || text=$1\ncase $text in *\"table bridge\"*)\n"           \
    "echo 'Error: Could not process rule: Operation not supported' >&2; exit 1;; esac\necho \"$text\" | " \
    "exec nft -f -\n"

FACT(pods_run_on_a_kernel_without_bridge_tables)
{
    struct rt_network_config config = { .cidr = NODE_CIDR, .nft = "/tmp/nft" };
    const char *pods[] = { "a", "b" };
    char ips[ARRAY_LEN(pods)][64];
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    network = rt_network_free(network);
    assert_int_equal(
        file_write_atomic(AT_FDCWD, config.nft, NFT_WITHOUT_BRIDGES, strlen(NFT_WITHOUT_BRIDGES), 0755, 0, NULL), 0);
    assert_int_equal(rt_network_new(loop, &config, &network, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(pods); i++)
        attach_pod(pods[i], NULL, 0, ips[i]);
    assert_true(rt_network_is_trusting(network));
    int at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/a", SOCK_STREAM, ips[1], 80, at_b, ips[0]);
    (void)close(at_b);
    for (size_t i = 0; i < ARRAY_LEN(pods); i++)
        detach_pod(pods[i]);
    assert_clean();
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
}

FACT(a_pod_leaves_under_the_nodes_address)
{
    char a[64];
    attach_pod("a", NULL, 0, a);
    int outside = node_listen("/tmp/ns/outside", SOCK_STREAM, 90);
    assert_reached("/tmp/ns/a", SOCK_STREAM, NODE_OUTSIDE, 90, outside, NODE_ADDRESS);
    (void)close(outside);
    detach_pod("a");
    assert_clean();
}

static void wait_for(const char *command)
{
    int64_t end = clock_boot_ms() + 20000;
    while (node_shell(command) != 0) {
        if (clock_boot_ms() > end)
            fail_msg("not within 20 s: %s", command);
        (void)loop_once(loop, 20);
    }
}

static void assert_out(const char *address)
{
    int outside = node_listen("/tmp/ns/outside", SOCK_STREAM, 90);
    assert_reached(address, SOCK_STREAM, NODE_OUTSIDE, 90, outside, NODE_ADDRESS);
    (void)close(outside);
}

/* As its engine leaves a machine. */
#define START_DOCKER                                                                                       \
    "ip link add docker0 type bridge && iptables -N DOCKER-USER && iptables -A FORWARD -j DOCKER-USER && " \
    "iptables -P FORWARD DROP"
#define STOP_DOCKER                                                                                               \
    "iptables -P FORWARD ACCEPT && iptables -F FORWARD && iptables -F DOCKER-USER && iptables -X DOCKER-USER && " \
    "ip link del docker0"

FACT(pods_get_out_when_docker_comes_later)
{
    char a[64];
    attach_pod("a", NULL, 0, a);
    assert_out("/tmp/ns/a");
    assert_int_equal(node_shell(START_DOCKER), 0);
    wait_for("[ $(iptables -S | grep -c oarsman:) = 2 ]");
    assert_out("/tmp/ns/a");
    assert_int_equal(node_shell("iptables -F FORWARD"), 0);
    wait_for("[ $(iptables -S | grep -c oarsman:) = 2 ]");
    detach_pod("a");
    assert_int_equal(node_shell(STOP_DOCKER), 0);
}

FACT(pods_get_out_beside_docker)
{
    char a[64];
    assert_int_equal(node_shell(START_DOCKER), 0);
    for (int again = 0; again < 2; again++) {
        attach_pod("a", NULL, 0, a);
        assert_out("/tmp/ns/a");
        detach_pod("a");
        network = rt_network_free(network);
        network = start(NODE_CIDR);
    }
    assert_int_equal(count("iptables -S | grep -c oarsman:"), 2);
    attach_pod("a", NULL, 0, a);
    detach_pod("a");
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    assert_int_equal(count("iptables -S | grep -c oarsman:"), 0);
    assert_int_equal(node_shell(STOP_DOCKER), 0);
}

static void on_services_synced(void *is_synced, const struct err *err)
{
    assert_null(err);
    *(bool *)is_synced = true;
}

/* The machine outside is both the client and the other node. Port 30081 is another program's, and stays blocked. */
FACT(a_node_port_leads_to_another_node_beside_docker_and_a_guest)
{
    const struct ip_endpoint backend = { ip_address_parse(NODE_OUTSIDE), 91 };
    const struct rt_frontend port = { .kind = RT_FRONTEND_NODE_PORT,
                                      .at = { { .len = 4 }, 30080 },
                                      .cluster = { &backend, 1 } };
    AUTO(close) int listener = node_listen("/tmp/ns/outside", SOCK_STREAM, backend.port);
    bool is_synced = false;
    char ip[64];

    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    network = rt_network_free(network);
    assert_int_equal(node_shell("echo 0 >/proc/sys/net/ipv4/ip_forward && " START_DOCKER " && "
                                "iptables -t nat -A PREROUTING -p tcp --dport 30081 -j DNAT --to " NODE_OUTSIDE
                                ":91 && "
                                "iptables -t nat -A POSTROUTING -p tcp --dport 91 -j MASQUERADE"),
                     0);
    assert_int_equal(node_start(loop, &(struct rt_network_config){ .cidr = NODE_CIDR, .guest = true }, &network, NULL),
                     0);
    attach_pod("a", NULL, 0, ip);
    rt_services_enable_forwarding(network);
    wait_for("iptables -S FORWARD | grep -q connmark && nft list table inet oarsman0 | grep -q 'nfproto ipv4 drop'");
    struct rt_services *s = rt_services_new(
        loop, &(struct rt_services_config){
                  .table = "services", .bridge = "oarsman0", .on_sync = on_services_synced, .user = &is_synced });
    rt_services_set(s, "test", &port, 1);
    rt_services_complete(s);
    while (!is_synced)
        (void)loop_once(loop, -1);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 30080, listener, NODE_ADDRESS);
    assert_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 30081, listener));
    rt_services_free(s, false);
    detach_pod("a");
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    assert_int_equal(count("iptables -S | grep -c oarsman:"), 0);
    assert_int_equal(node_shell("iptables -t nat -F && " STOP_DOCKER), 0);
}

FACT(a_host_port_is_reached_from_everywhere)
{
    char a[64], b[64];
    struct rt_port_mapping ports[] = {
        { RT_TCP, 80, 8080, NULL }, { RT_UDP, 53, 8053, NULL }, { RT_TCP, 80, 8081, NODE_ADDRESS },
        { RT_TCP, 99, 0, NULL },    { RT_SCTP, 7, 8007, NULL }, { RT_TCP, 80, 8082, "127.0.0.1" },
    };
    attach_pod("a", ports, ARRAY_LEN(ports), a);
    attach_pod("b", NULL, 0, b);
    int tcp = node_listen("/tmp/ns/a", SOCK_STREAM, 80), udp = node_listen("/tmp/ns/a", SOCK_DGRAM, 53);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, tcp, NODE_OUTSIDE);
    assert_reached("/tmp/ns/outside", SOCK_DGRAM, NODE_ADDRESS, 8053, udp, NODE_OUTSIDE);
    assert_reached(NULL, SOCK_STREAM, "127.0.0.1", 8080, tcp, "10.85.0.1");
    assert_reached(NULL, SOCK_DGRAM, "127.0.0.1", 8053, udp, "10.85.0.1");
    assert_reached(NULL, SOCK_STREAM, NODE_ADDRESS, 8080, tcp, NODE_ADDRESS);
    assert_reached("/tmp/ns/b", SOCK_STREAM, NODE_ADDRESS, 8080, tcp, "10.85.0.1");
    assert_reached("/tmp/ns/a", SOCK_STREAM, NODE_ADDRESS, 8080, tcp, "10.85.0.1"); /* hairpin */
    assert_reached("/tmp/ns/a", SOCK_DGRAM, "10.85.0.1", 8053, udp, "10.85.0.1");
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8081, tcp, NODE_OUTSIDE); /* hostIP */
    assert_null(node_reach(NULL, SOCK_STREAM, "127.0.0.1", 8081, tcp));
    assert_reached(NULL, SOCK_STREAM, "127.0.0.1", 8082, tcp, "10.85.0.1");
    assert_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8082, tcp));
    (void)close(tcp);
    (void)close(udp);
    detach_pod("a");
    assert_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, -1));
    detach_pod("b");
    assert_clean();
}

/* What a sender that never falls silent says, until somebody hears it. */
static void assert_heard(int sender, int listener)
{
    int64_t end = clock_boot_ms() + 20000;
    char word;
    while (recv(listener, &word, 1, MSG_DONTWAIT) != 1) {
        if (clock_boot_ms() > end)
            fail_msg("nobody hears it");
        (void)send(sender, "", 1, 0); /* refused, while nobody is there */
        (void)loop_once(loop, 20);
    }
}

FACT(a_udp_sender_reaches_the_current_pod_of_a_host_port)
{
    static const char *const pods[] = { "a", "b" }, *const from[] = { "/tmp/ns/outside", NULL };
    struct rt_port_mapping port = { RT_UDP, 90, 8125, NULL };
    int senders[ARRAY_LEN(from)];
    for (size_t k = 0; k < ARRAY_LEN(from); k++) {
        senders[k] = node_connect(from[k], SOCK_DGRAM, NODE_ADDRESS, 8125);
        (void)send(senders[k], "", 1, 0); /* before there is one */
    }
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        char ip[64];
        attach_pod(pods[i], &port, 1, ip);
        AUTO(free) char *netns = xasprintf("/tmp/ns/%s", pods[i]);
        int listener = node_listen(netns, SOCK_DGRAM, 90);
        for (size_t k = 0; k < ARRAY_LEN(from); k++)
            assert_heard(senders[k], listener);
        (void)close(listener);
        detach_pod(pods[i]);
    }
    for (size_t k = 0; k < ARRAY_LEN(from); k++)
        (void)close(senders[k]);
    assert_clean();
}

FACT(pods_have_the_mtu_of_the_machines_link)
{
    static const struct {
        const char *host;
        unsigned set, link;
        const char *wanted;
    } cases[] = { { NODE_ADDRESS, 0, 1400, "1400" },
                  { NODE_ADDRESS, 0, 9000, "1500" },
                  { NULL, 0, 1400, "1500" },
                  { NODE_ADDRESS, 1300, 1400, "1300" } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rt_network_config config = { .cidr = NODE_CIDR, .mtu = cases[i].set };
        char ip[64];
        AUTO(free)
        char *command = xasprintf("ip link set mtu %u dev $(ip -o address show to " NODE_ADDRESS " | awk '{print $2}')",
                                  cases[i].link);
        assert_int_equal(node_shell(command), 0);
        network = rt_network_free(network);
        assert_int_equal(rt_network_new(loop, &config, &network, NULL), 0);
        rt_network_set_host(network, cases[i].host);
        attach_pod("a", NULL, 0, ip);
        AUTO(free)
        char *mtu = node_output("nsenter --net=/tmp/ns/a ip -o link show eth0 | sed 's/.* mtu \\([0-9]*\\).*/\\1/'");
        if (atoi(mtu) != atoi(cases[i].wanted))
            fail_msg("row %zu: %s", i, mtu);
        detach_pod("a");
    }
    assert_int_equal(
        node_shell("ip link set mtu 1500 dev $(ip -o address show to " NODE_ADDRESS " | awk '{print $2}')"), 0);
    assert_clean();
}

FACT(a_pods_bandwidth_is_limited)
{
    struct rt_network_pod pod = pod_of("a");
    pod.netns_path = node_add_netns("a");
    pod.ingress_bits = 10000000;
    pod.egress_bits = 2000000;
    assert_int_equal(node_attach(loop, network, &pod).err.code, 0);
    assert_int_equal(count("tc qdisc show | grep -c 'tbf .*rate 10Mbit'"), 1);
    assert_int_equal(count("nsenter --net=/tmp/ns/a tc qdisc show dev eth0 | grep -c 'tbf .*rate 2Mbit'"), 1);
    assert_out("/tmp/ns/a");
    detach_pod("a");
    assert_clean();
}

#define LOCALNET "/proc/sys/net/ipv4/conf/oarsman0/route_localnet"

FACT(pods_cannot_reach_the_nodes_loopback_after_a_flush)
{
    char a[64];
    struct rt_port_mapping port = { RT_TCP, 80, 8080, NULL };
    attach_pod("a", &port, 1, a);
    int secret = node_listen(NULL, SOCK_STREAM, 9999);
    assert_int_equal(node_shell("nsenter --net=/tmp/ns/a sh -ec 'ip link set lo down; ip addr flush dev lo;"
                                "echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet;"
                                "ip route add 127.0.0.0/8 via 10.85.0.1 dev eth0'"),
                     0);
    assert_int_equal(count("cat " LOCALNET), 1);
    assert_null(node_reach("/tmp/ns/a", SOCK_STREAM, "127.0.0.1", 9999, secret));
    assert_int_equal(node_shell("nft delete chain inet oarsman0 guard"), 0);
    wait_for("nft list chain inet oarsman0 guard >/dev/null 2>&1 && grep -q 1 " LOCALNET);
    assert_int_equal(node_shell("nft flush ruleset"), 0);
    wait_for("nft list chain inet oarsman0 guard >/dev/null 2>&1 && grep -q 1 " LOCALNET);
    assert_null(node_reach("/tmp/ns/a", SOCK_STREAM, "127.0.0.1", 9999, secret));
    (void)close(secret);
    detach_pod("a");
    assert_int_equal(count("cat " LOCALNET), 0); /* no host port, no need of it */
    assert_clean();
}

FACT(no_pod_becomes_the_nodes_ipv6_router)
{
    char a[64];
    attach_pod("a", NULL, 0, a);
    assert_int_equal(count("cat /proc/sys/net/ipv6/conf/oarsman0/disable_ipv6"), 1);
    assert_int_equal(count("cat /proc/sys/net/ipv6/conf/oar[0-9a-f]*/accept_ra | grep -vc 0"), 0);
    detach_pod("a");
    assert_clean();
}

/* Each of these would make the kernel do more work for every later pod. */
FACT(a_port_has_no_ipv6_address_no_spare_queues_and_no_multicast_timers)
{
    char a[64];
    attach_pod("a", NULL, 0, a);
    assert_int_equal(count("ip -o -6 address show | grep -c oar"), 0);
    assert_int_equal(count("ip -d link show master oarsman0 | grep -c 'numtxqueues 1 numrxqueues 1 '"), 1);
    assert_int_equal(count("nsenter --net=/tmp/ns/a ip -d link show eth0 | grep -c 'numtxqueues 1 numrxqueues 1 '"), 1);
    assert_int_equal(count("ip -d link show oarsman0 | grep -c 'mcast_snooping 0 '"), 1);
    detach_pod("a");
    assert_clean();
}

FACT(snooping_is_turned_off_on_an_existing_bridge)
{
    char ip[64];
    attach_pod("a", NULL, 0, ip);
    detach_pod("a");
    network = rt_network_free(network);
    assert_int_equal(node_shell("ip link set oarsman0 type bridge mcast_snooping 1"), 0);
    network = start("10.86.0.0/29");
    attach_pod("b", NULL, 0, ip);
    assert_int_equal(count("ip -d link show oarsman0 | grep -c 'mcast_snooping 0 '"), 1);
    detach_pod("b");
    assert_clean();
}

FACT(addresses_in_use_are_skipped_in_every_round)
{
    static const struct {
        const char *id, *address;
        bool stays;
    } pods[] = { { "a", "10.86.0.2", false }, { "b", "10.86.0.3", false }, { "c", "10.86.0.4", true },
                 { "d", "10.86.0.5", false }, { "e", "10.86.0.6", true },  { "f", "10.86.0.2", false },
                 { "g", "10.86.0.3", false }, { "h", "10.86.0.5", false }, { "i", "10.86.0.2", false } };
    char ip[64];
    network = rt_network_free(network);
    network = start("10.86.0.0/29");
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        attach_pod(pods[i].id, NULL, 0, ip);
        assert_string_equal(ip, pods[i].address);
        if (!pods[i].stays)
            detach_pod(pods[i].id);
    }
    detach_pod("c");
    detach_pod("e");
    assert_clean();
}

FACT(a_host_port_is_given_once)
{
    char a[64];
    struct rt_port_mapping port = { RT_TCP, 80, 8080, NULL }, same = { RT_TCP, 81, 8080, NODE_ADDRESS };
    attach_pod("a", &port, 1, a);
    struct rt_network_pod pod = pod_of("b");
    pod.netns_path = node_add_netns("b");
    pod.ports = &same;
    pod.ports_len = 1;
    struct node_result r = node_attach(loop, network, &pod);
    assert_int_equal(r.err.code, -EADDRINUSE);
    assert_non_null(strstr(r.err.msg, "host port 8080 is taken by pod default/a"));
    node_drop_netns("b");
    detach_pod("a");
    assert_clean();
}

FACT(an_address_is_not_reused_at_once)
{
    char a[64], again[64], b[64];
    attach_pod("a", NULL, 0, a);
    detach_pod("a");
    assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
    assert_int_equal(node_detach(loop, network, "never", NULL).err.code, 0);
    attach_pod("a", NULL, 0, again);
    attach_pod("b", NULL, 0, b);
    assert_string_not_equal(again, a);
    assert_string_not_equal(again, b);
    detach_pod("a");
    detach_pod("b");
    assert_clean();
}

/* The request that has deleted the interface usually still waits in the kernel when the next round begins. */
FACT(a_detached_pods_name_and_address_can_be_used_at_once)
{
    AUTO(close) int at_node = node_listen(NULL, SOCK_STREAM, 81);
    char ip[64];
    for (int i = 0; i < 20; i++) {
        attach_pod("a", NULL, 0, ip);
        assert_reached("/tmp/ns/a", SOCK_STREAM, "10.85.0.1", 81, at_node, ip);
        assert_int_equal(node_detach(loop, network, "a", NULL).err.code, 0);
        assert_int_equal(count("ip -o link show type veth | grep -c oar"), 0);
        node_drop_netns("a");
        network = rt_network_free(network);
        network = start(NODE_CIDR);
    }
    assert_clean();
}

FACT(a_failed_attachment_leaves_nothing)
{
    struct rt_network_pod pod = pod_of("a");
    pod.netns_path = "/tmp/ns/absent";
    struct node_result r = node_attach(loop, network, &pod);
    assert_int_equal(r.err.code, -ENOENT);
    assert_non_null(strstr(r.err.msg, "/tmp/ns/absent"));
    pod.sandbox_id = "../a";
    assert_int_equal(node_attach(loop, network, &pod).err.code, -EINVAL);
    assert_clean();
}

FACT(removed_rules_come_back)
{
    char a[64], b[64];
    struct rt_port_mapping one = { RT_TCP, 80, 8080, NULL }, two = { RT_TCP, 80, 8081, NULL };
    attach_pod("a", &one, 1, a);
    assert_int_equal(node_shell("nft flush ruleset"), 0);
    attach_pod("b", &two, 1, b);
    int tcp = node_listen("/tmp/ns/a", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, tcp, NODE_OUTSIDE);
    (void)close(tcp);
    assert_int_equal(node_shell("nft flush ruleset"), 0);
    detach_pod("a");
    detach_pod("b");
    assert_clean();
}

FACT(a_restart_keeps_living_pods_and_removes_dead_ones)
{
    char a[64], b[64], c[64];
    struct rt_port_mapping one = { RT_TCP, 80, 8080, NULL }, two = { RT_TCP, 80, 8081, NULL };
    attach_pod("a", &one, 1, a);
    attach_pod("b", &two, 1, b);
    network = rt_network_free(network);
    network = start(NODE_CIDR);
    struct node_result r = node_sweep(loop, network, "a");
    if (r.err.code)
        fail_msg("%s", r.err.msg);
    attach_pod("c", NULL, 0, c);
    assert_string_not_equal(c, a);
    assert_int_equal(count("ip -o link show type veth | grep -c oar"), 2);
    assert_int_equal(count("nft list ruleset | grep -c 8081"), 0);
    int tcp = node_listen("/tmp/ns/a", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, tcp, NODE_OUTSIDE);
    (void)close(tcp);
    node_drop_netns("b");
    detach_pod("c");
    detach_pod("a");
    assert_clean();
}

FACT(health_waits_for_a_range)
{
    char a[64];
    network = rt_network_free(network);
    network = start(NULL);
    struct rt_network_pod pod = pod_of("a");
    pod.netns_path = node_add_netns("a");
    assert_false(rt_network_health(network).ready);
    assert_int_equal(node_attach(loop, network, &pod).err.code, -EAGAIN);
    assert_int_equal(rt_network_set_cidr(network, "10.85.0.0", NULL), -EINVAL);
    assert_int_equal(rt_network_set_cidr(network, NODE_CIDR, NULL), 0);
    assert_true(rt_network_health(network).ready);
    node_drop_netns("a");
    attach_pod("a", NULL, 0, a);
    detach_pod("a");
    assert_clean();
}

enum { MANY = 250 };

static int by_value(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static void report(const char *what, int64_t *ns, size_t len)
{
    qsort(ns, len, sizeof(*ns), by_value);
    print_message("    %s: p50 %.2f ms, p90 %.2f ms, min %.2f ms, n=%zu\n", what, (double)ns[len / 2] / 1e6,
                  (double)ns[len * 9 / 10] / 1e6, (double)ns[0] / 1e6, len);
}

FACT(many_pods_live_on_one_bridge)
{
    static char ips[MANY][64], ids[MANY][16];
    static int64_t took[MANY];
    for (int i = 0; i < MANY; i++) {
        (void)snprintf(ids[i], sizeof(ids[i]), "many%d", i);
        struct rt_network_pod pod = pod_of(ids[i]);
        pod.netns_path = node_add_netns(ids[i]);
        int64_t begin = clock_boot_ns();
        struct node_result r = node_attach(loop, network, &pod);
        took[i] = clock_boot_ns() - begin;
        assert_int_equal(r.err.code, 0);
        (void)snprintf(ips[i], sizeof(ips[i]), "%s", r.ip);
        for (int j = 0; j < i; j++)
            assert_string_not_equal(ips[i], ips[j]);
    }
    report("attach", took, MANY);
    int last = node_listen("/tmp/ns/many249", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/many0", SOCK_STREAM, ips[MANY - 1], 80, last, ips[0]);
    (void)close(last);
    for (int i = 0; i < MANY; i++) {
        int64_t begin = clock_boot_ns();
        assert_int_equal(node_detach(loop, network, ids[i], NULL).err.code, 0);
        took[i] = clock_boot_ns() - begin;
        node_drop_netns(ids[i]);
    }
    report("detach", took, MANY);
    assert_clean();
}

static void count_done(void *user, const struct err *err, const void *result)
{
    (void)result;
    if (!err)
        ++*(int *)user;
}

/* The old one may be another node's by now: its packets must find their way there. */
FACT(a_new_range_replaces_the_old_one_after_its_last_pod)
{
    char a[64], b[64];
    attach_pod("a", NULL, 0, a);
    assert_true(rt_network_has_address(network, a));
    assert_int_equal(rt_network_set_cidr(network, "10.86.0.0/24", NULL), 0);
    assert_false(rt_network_has_address(network, a));
    wait_for("nft list table inet oarsman0 | grep -q 10.86.0.0/24");
    assert_out("/tmp/ns/a"); /* it may have something to say before it ends */
    attach_pod("b", NULL, 0, b);
    assert_out("/tmp/ns/b");
    detach_pod("a");
    wait_for("[ \"$(ip -4 -o address show dev oarsman0 | awk '{print $4}')\" = 10.86.0.1/24 ]");
    wait_for("! nft list table inet oarsman0 | grep -q 10.85");
    assert_int_equal(count("ip route show 10.85.0.0/16 | wc -l"), 0);
    int outside = node_listen("/tmp/ns/outside", SOCK_STREAM, 90), at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/b", SOCK_STREAM, NODE_OUTSIDE, 90, outside, NODE_ADDRESS);
    assert_reached(NULL, SOCK_STREAM, b, 80, at_b, "10.86.0.1");
    (void)close(outside);
    (void)close(at_b);
    detach_pod("b");
    assert_clean();
}

/* The agent and a play on one machine. */
FACT(two_networks_do_not_collide)
{
    char a[64];
    struct rt_network *second = NULL;
    struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE, .bridge = "oar-two0", .cidr = "10.86.0.0/16" };
    struct rt_port_mapping one = { RT_TCP, 80, 8080, NULL }, two = { RT_TCP, 80, 8081, NULL };
    attach_pod("a", &one, 1, a);
    assert_int_equal(rt_network_new(loop, &config, &second, NULL), 0);
    struct rt_network_pod pod = pod_of("b");
    pod.netns_path = node_add_netns("b");
    pod.ports = &two;
    pod.ports_len = 1;
    struct node_result b = node_attach(loop, second, &pod);
    assert_int_equal(b.err.code, 0);
    int at_a = node_listen("/tmp/ns/a", SOCK_STREAM, 80), at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 80);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, at_a, NODE_OUTSIDE);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8081, at_b, NODE_OUTSIDE);
    assert_int_equal(rt_network_uninstall(second, NULL), -EBUSY);
    assert_int_equal(node_detach(loop, second, "b", NULL).err.code, 0);
    second = rt_network_free(second);
    assert_int_equal(rt_network_new(loop, &config, &second, NULL), 0); /* a successor that has attached nobody */
    assert_int_equal(rt_network_uninstall(second, NULL), 0);
    assert_int_equal(rt_network_uninstall(second, NULL), 0);
    assert_int_not_equal(node_shell("ip link show oar-two0 2>/dev/null"), 0);
    assert_int_equal(count("nft list tables | grep -c oar-two0"), 0);
    assert_reached("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 8080, at_a, NODE_OUTSIDE);
    second = rt_network_free(second);
    (void)close(at_a);
    (void)close(at_b);
    node_drop_netns("b");
    detach_pod("a");
    assert_clean();
}

FACT(a_bridge_that_was_there_before_stays)
{
    struct rt_network *n = NULL;
    const struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE, .bridge = "theirs0", .cidr = "10.87.0.0/16" };
    assert_int_equal(node_shell("ip link add theirs0 type bridge"), 0);
    assert_int_equal(rt_network_new(loop, &config, &n, NULL), 0);
    struct rt_network_pod pod = pod_of("c");
    pod.netns_path = node_add_netns("c");
    assert_int_equal(node_attach(loop, n, &pod).err.code, 0);
    assert_int_equal(node_detach(loop, n, "c", NULL).err.code, 0);
    assert_int_equal(rt_network_uninstall(n, NULL), 0);
    assert_int_equal(count("nft list tables | grep -c theirs0"), 0);
    assert_int_equal(node_shell("ip link del theirs0"), 0);
    rt_network_free(n);
    node_drop_netns("c");
    assert_clean();
}

/* A burst: all asked for before the first is done. */
FACT(many_pods_come_and_go_at_once)
{
    static char ids[MANY][16];
    int attached = 0, detached = 0;
    int64_t begin = clock_boot_ns();
    for (int i = 0; i < MANY; i++) {
        struct rt_call call = { .done = count_done, .user = &attached };
        (void)snprintf(ids[i], sizeof(ids[i]), "burst%d", i);
        struct rt_network_pod pod = pod_of(ids[i]);
        pod.netns_path = node_add_netns(ids[i]);
        assert_int_equal(node_plan(network, &pod, NULL), 0);
        (void)rt_network_attach(network, ids[i], &call);
    }
    print_message("    namespaces: %.0f ms\n", (double)(clock_boot_ns() - begin) / 1e6);
    begin = clock_boot_ns();
    while (attached < MANY && clock_boot_ns() - begin < 60 * NS_PER_S)
        (void)loop_once(loop, 100);
    print_message("    %d attached in %.0f ms\n", attached, (double)(clock_boot_ns() - begin) / 1e6);
    assert_int_equal(attached, MANY);
    begin = clock_boot_ns();
    for (int i = 0; i < MANY; i++) {
        struct rt_call call = { .done = count_done, .user = &detached };
        (void)rt_network_detach(network, ids[i], NULL, &call);
    }
    while (detached < MANY && clock_boot_ns() - begin < 60 * NS_PER_S)
        (void)loop_once(loop, 100);
    print_message("    %d detached in %.0f ms\n", detached, (double)(clock_boot_ns() - begin) / 1e6);
    assert_int_equal(detached, MANY);
    for (int i = 0; i < MANY; i++) {
        node_forget(network, ids[i]);
        node_drop_netns(ids[i]);
    }
    assert_clean();
}
