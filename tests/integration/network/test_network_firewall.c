/* SPDX-License-Identifier: Apache-2.0 */
/* The bridge beside an iptables firewall, and beside programs that change its link or turn forwarding off. */
#include <sys/socket.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/services.h"
#include "node.h"

#define RUN(command) assert_int_equal(node_shell(command), 0)
#define NODE6        "2001:db8::1"
#define OUTSIDE6     "2001:db8::2"
#define POD          "/tmp/ns/a"
#define OUTSIDE      "/tmp/ns/outside"
#define PROGRAMS     "iptables-nft ip6tables-nft iptables-legacy ip6tables-legacy"
#define OUR_RULES    "$(for p in " PROGRAMS "; do $p -S 2>/dev/null; done | grep -c oarsman:)"

enum { GIVE_UP_MS = 30000, SERVER_PORT = 90 };

static struct loop *loop;
static struct rt_network *network;

static void enter(void)
{
    node_enter();
    if (node_shell("command -v iptables-legacy && ! unshare -n sh -c 'iptables-legacy -S && ip6tables-legacy -S'") == 0)
        SKIP_PROGRAM("the kernel has no iptables-legacy");
    node_add_outside();
    RUN("ip address add " NODE6 "/64 dev up0 nodad && ip address add fe80::1/64 dev up0 nodad");
    RUN("nsenter --net=" OUTSIDE " ip address add " OUTSIDE6 "/64 dev eth0 nodad");
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    worker_drain(loop);
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void start(enum rt_forward_rules mode)
{
    const struct rt_network_config config = { .cidr = NODE_CIDR ",fd00:85::/64", .forward_rules = mode };

    assert_int_equal(node_start(loop, &config, &network, NULL), 0);
    rt_services_enable_forwarding(network);
}

static void attach(void)
{
    const struct rt_network_pod pod = { .sandbox_id = "a", .netns_path = node_add_netns("a") };
    const struct node_result result = node_attach(loop, network, &pod);

    assert_string_equal(result.err.msg, "");
}

static void uninstall(void)
{
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    network = rt_network_free(network);
}

static void tear_down(void)
{
    if (network)
        uninstall();
    RUN("nft flush ruleset; for p in iptables-legacy ip6tables-legacy; do $p -F; $p -X; $p -P FORWARD ACCEPT; done");
}
EACH_FACT(NULL, tear_down);

static void wait_for(const char *command)
{
    for (const int64_t end = clock_boot_ms() + GIVE_UP_MS; node_shell(command) != 0;) {
        if (clock_boot_ms() > end)
            fail_msg("still false: %s", command);
        for (int i = 0; i < 5; i++)
            (void)loop_once(loop, 40);
    }
}

/* A connection that was established too late would stay in the queue of a shared listener. */
static bool reaches_server(const char *from, const char *address, uint16_t port)
{
    AUTO(close) int server = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, SERVER_PORT);

    assert_true(server >= 0);
    return node_reach(from, SOCK_STREAM, address, port, server) != NULL;
}

static void wait_until_pod_gets_out(const char *after)
{
    for (const int64_t end = clock_boot_ms() + GIVE_UP_MS; clock_boot_ms() < end;) {
        for (int i = 0; i < 20; i++)
            (void)loop_once(loop, 20);
        if (reaches_server(POD, NODE_OUTSIDE, SERVER_PORT) && reaches_server(POD, OUTSIDE6, SERVER_PORT))
            return;
    }
    fail_msg("the pod has no network after: %s", after);
}

static void assert_metric(const char *line)
{
    AUTO(buf_done) struct buf page = BUF_TEXT;

    rt_network_write_metrics(network, &page);
    if (!strstr(buf_str(&page), line))
        fail_msg("no %s in\n%s", line, buf_str(&page));
}

FACT(a_machine_without_a_firewall_gets_no_iptables_table)
{
    start(RT_FORWARD_RULES_AUTO);
    attach();
    uninstall();
    RUN("! nft list tables | grep filter && ! grep filter /proc/net/ip_tables_names /proc/net/ip6_tables_names");
}

FACT(the_first_pod_passes_both_backends_and_uninstalling_leaves_only_the_firewalls_rules)
{
    RUN("for p in " PROGRAMS "; do $p -P FORWARD DROP; $p -A FORWARD -i oarsman0 -p tcp --dport 91 -j REJECT; done");
    RUN("for p in " PROGRAMS "; do $p -S; done >/tmp/before");
    AUTO(close) int forbidden = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, 91);

    start(RT_FORWARD_RULES_AUTO);
    attach();
    assert_true(reaches_server(POD, NODE_OUTSIDE, SERVER_PORT));
    assert_null(node_reach(POD, SOCK_STREAM, NODE_OUTSIDE, 91, forbidden));
    wait_until_pod_gets_out("the start");
    RUN("[ " OUR_RULES " = 12 ]");
    uninstall();
    RUN("for p in " PROGRAMS "; do $p -S; done | diff /tmp/before -");
}

FACT(a_firewall_that_starts_or_reloads_later_is_noticed)
{
    static const char *const changes[] = {
        "iptables-nft -P FORWARD DROP; ip6tables-nft -P FORWARD DROP",
        "printf '*filter\\n:FORWARD ACCEPT\\n-A FORWARD -j REJECT\\nCOMMIT\\n' | iptables-nft-restore",
        "nft 'flush ruleset; table ip filter { chain FORWARD { type filter hook forward priority 0; policy drop; }; }'",
        "ip6tables-legacy -P FORWARD DROP",
        "ip6tables-legacy -F FORWARD", /* The table is again as it was at the last poll. */
    };

    RUN("ip6tables-legacy -P FORWARD ACCEPT"); /* Later only its policy changes. */
    start(RT_FORWARD_RULES_AUTO);
    attach();
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        wait_until_pod_gets_out("the start");
        RUN(changes[i]);
        wait_until_pod_gets_out(changes[i]);
    }
    assert_metric("oarsman_network_forward_rules_error 0\n");
}

static void on_sync(void *is_synced, const struct err *err)
{
    assert_null(err);
    *(bool *)is_synced = true;
}

/* The machine outside is both the client and the other node. */
FACT(a_node_port_leads_to_another_node_and_refusals_are_counted)
{
    const struct ip_endpoint backends[] = { { ip_address_parse(NODE_OUTSIDE), SERVER_PORT },
                                            { ip_address_parse(OUTSIDE6), SERVER_PORT } };
    const struct rt_frontend ports[] = {
        { .kind = RT_FRONTEND_NODE_PORT, .at = { { .len = 4 }, 30080 }, .cluster = { &backends[0], 1 } },
        { .kind = RT_FRONTEND_NODE_PORT, .at = { { .len = 16 }, 30080 }, .cluster = { &backends[1], 1 } },
        { .kind = RT_FRONTEND_NODE_PORT, .at = { { .len = 4 }, 30081 } },
        { .kind = RT_FRONTEND_NODE_PORT,
          .at = { { .len = 4 }, 30082 },
          .cluster = { &backends[0], 1 },
          .local_policy = true },
    };
    AUTO(buf_done) struct buf page = BUF_TEXT;
    bool is_synced = false;

    RUN("for p in " PROGRAMS "; do $p -P FORWARD DROP; done");
    start(RT_FORWARD_RULES_AUTO);
    attach();
    struct rt_services *services =
        rt_services_new(loop, &(struct rt_services_config){
                                  .table = "services", .bridge = "oarsman0", .on_sync = on_sync, .user = &is_synced });

    rt_services_set(services, "test", ports, ARRAY_LEN(ports));
    rt_services_complete(services);
    while (!is_synced)
        (void)loop_once(loop, -1);
    wait_until_pod_gets_out("the start");
    assert_true(reaches_server(OUTSIDE, NODE_ADDRESS, 30080));
    assert_true(reaches_server(OUTSIDE, NODE6, 30080));
    assert_false(reaches_server(OUTSIDE, NODE_ADDRESS, 30081));
    assert_false(reaches_server(OUTSIDE, NODE_ADDRESS, 30082));
    rt_services_write_metrics(services, &page);
    buf_clear(&page);
    rt_services_write_metrics(services, &page); /* This one reuses the socket. */
    assert_non_null(strstr(buf_str(&page), "{reason=\"no_endpoints\"} 1\n"));
    assert_non_null(strstr(buf_str(&page), "{reason=\"source_range\"} 0\n"));
    assert_null(strstr(buf_str(&page), "{reason=\"no_local_endpoints\"} 0\n"));
    assert_metric("oarsman_network_nftables_sync_failures_total{table=\"services\"} 0\n");
    rt_services_free(services, false);
}

/* The chains are those of Docker 28. The link to the outside stands in for its bridge in the second half. */
FACT(beside_docker_the_administrators_rules_apply_and_containers_are_reached)
{
    RUN("printf '*filter\\n:FORWARD DROP\\n:DOCKER-USER -\\n:DOCKER -\\n-A FORWARD -j DOCKER-USER\\n"
        "-A FORWARD -j DOCKER\\n-A FORWARD -p tcp --dport 91 -j REJECT\\n-A DOCKER-USER -p tcp --dport 92 -j REJECT\\n"
        "-A DOCKER ! -i docker0 -o docker0 -j DROP\\nCOMMIT\\n' | iptables-nft-restore");
    start(RT_FORWARD_RULES_AUTO);
    attach();
    wait_until_pod_gets_out("the start");
    for (uint16_t port = 91; port <= 92; port++) {
        AUTO(close) int forbidden = node_listen_dual_stack(OUTSIDE, SOCK_STREAM, port);

        assert_null(node_reach(POD, SOCK_STREAM, NODE_OUTSIDE, port, forbidden));
    }
    RUN("iptables-nft -R DOCKER 1 ! -i up0 -o up0 -j DROP");
    RUN("iptables-nft -t raw -A PREROUTING -d " NODE_OUTSIDE " ! -i up0 -j DROP");
    wait_for("iptables-nft -t raw -S | grep -q oarsman:");
    wait_for("[ $(iptables-nft -S DOCKER-USER | grep -c 'up0 .*oarsman:') = 2 ] && [ " OUR_RULES " = 5 ]");
    assert_true(reaches_server(POD, NODE_OUTSIDE, SERVER_PORT));
    uninstall();
    RUN("[ " OUR_RULES " = 0 ] && ! iptables-nft -t raw -S | grep oarsman: && iptables-nft -t raw -F");
}

FACT(the_setting_removes_the_rules_of_the_previous_agent)
{
    RUN("iptables-nft -P FORWARD DROP && iptables-nft -N DOCKER-USER");
    start(RT_FORWARD_RULES_AUTO);
    wait_for("[ " OUR_RULES " = 3 ] && iptables-nft -S FORWARD | grep -q oarsman:");
    rt_network_drain(network);
    rt_network_free(network);
    start(RT_FORWARD_RULES_DOCKER);
    wait_for("[ " OUR_RULES " = 3 ] && iptables-nft -S DOCKER-USER | grep -q oarsman:");
    rt_network_drain(network);
    rt_network_free(network);
    start(RT_FORWARD_RULES_NEVER);
    wait_for("[ " OUR_RULES " = 0 ]");
}

FACT(a_table_that_iptables_cannot_read_is_reported_and_left_alone)
{
    RUN("nft 'table ip filter { chain FORWARD { type filter hook forward priority 0; policy drop; "
        "ct state vmap { established : accept, invalid : drop }; }; }' && nft list table ip filter >/tmp/before");
    start(RT_FORWARD_RULES_AUTO);
    attach();
    assert_metric("oarsman_network_forward_rules_error 1\n");
    RUN("nft list table ip filter | diff /tmp/before -");
}

FACT(forwarding_and_the_bridge_are_repaired_without_a_new_pod)
{
    static const char *const damages[] = {
        "echo 0 >/proc/sys/net/ipv4/ip_forward",
        "echo 0 >/proc/sys/net/ipv6/conf/all/forwarding",
        "echo 0 >/proc/sys/net/ipv4/conf/oarsman0/forwarding",
        "ip link delete oarsman0",
        "ip -4 address flush oarsman0",
        "ip -6 address flush oarsman0",
        "ip link set oarsman0 down",
    };

    start(RT_FORWARD_RULES_NEVER);
    attach();
    wait_until_pod_gets_out("the start");
    for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
        RUN(damages[i]);
        wait_until_pod_gets_out(damages[i]);
    }
}

/* The queue holds 64 KiB more than it sends in 25 ms, so a megabyte at once overflows it. */
FACT(a_pod_cannot_remove_its_egress_limit)
{
    const struct rt_network_pod pod = { .sandbox_id = "a", .netns_path = node_add_netns("a"), .egress_bits = 100000 };
    static const char datagram[1000];

    if (node_shell("unshare -n sh -c 'ip link add i type ifb && tc qdisc add dev lo ingress && tc filter add dev lo "
                   "ingress u32 match u32 0 0 action mirred egress redirect dev i'") != 0)
        SKIP("the kernel has no ifb, u32 or mirred");
    start(RT_FORWARD_RULES_NEVER);
    assert_int_equal(node_attach(loop, network, &pod).err.code, 0);
    wait_until_pod_gets_out("the start");
    RUN("nsenter --net=" POD " tc qdisc delete dev eth0 root");
    AUTO(close) int receiver = node_listen(OUTSIDE, SOCK_DGRAM, SERVER_PORT);
    AUTO(close) int sender = node_connect(POD, SOCK_DGRAM, NODE_OUTSIDE, SERVER_PORT);

    for (int i = 0; i < 1000; i++)
        (void)send(sender, datagram, sizeof(datagram), MSG_DONTWAIT);
    assert_true(recv(receiver, NULL, 0, 0) >= 0);
    wait_for("tc -s qdisc show | grep -A 1 'tbf .* dev oarq.* rate 100Kbit' | grep -q 'overlimits [1-9]'");
    (void)node_sweep(loop, network, NULL);
    RUN("! ip link show type ifb | grep oarq");
}
