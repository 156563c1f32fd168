/* SPDX-License-Identifier: Apache-2.0 */
/* Connections to the address of a pod that is gone are refused, whichever way they come. */
#include <errno.h>
#include <sys/socket.h>

#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/services.h"
#include "node.h"

#define CLIENT  "/tmp/ns/client"
#define OUTSIDE "/tmp/ns/outside"
#define SERVER  "10.85.0.2"
#define SERVER6 "fd00:85::2"
#define SERVICE "10.96.0.1"

enum { MORE_THAN_ICMP_BURST = 50 };

static struct loop *loop;
static struct rt_network *network;

static void enter(void)
{
    node_enter();
    node_add_outside();
    assert_int_equal(node_shell("nsenter --net=" OUTSIDE " ip route add default via " NODE_ADDRESS), 0);
    assert_int_equal(node_shell("ip route add default via " NODE_OUTSIDE), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    worker_drain(loop);
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void attach_pod(const char *id)
{
    struct rt_network_pod pod = { .sandbox_id = id, .uid = id, .name = id, .namespace_ = "default" };

    pod.netns_path = node_add_netns(id);
    const struct node_result result = node_attach(loop, network, &pod);
    if (result.err.code)
        fail_msg("%s", result.err.msg);
}

static void detach_pod(const char *id)
{
    const struct node_result result = node_detach(loop, network, id, NULL);

    if (result.err.code)
        fail_msg("%s", result.err.msg);
    node_drop_netns(id);
}

static void setup(void)
{
    const struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE, .cidr = "10.85.0.0/29,fd00:85::/64" };

    assert_int_equal(node_start(loop, &config, &network, NULL), 0);
    attach_pod("server");
    attach_pod("client");
}

static void teardown(void)
{
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    network = rt_network_free(network);
    (void)node_shell("nft flush ruleset");
}
EACH_FACT(setup, teardown);

static void assert_refused(const char *from, const char *address)
{
    for (int i = 0; i < MORE_THAN_ICMP_BURST; i++) {
        assert_int_equal(node_connect(from, SOCK_STREAM, address, 80), -1);
        if (errno != ECONNREFUSED)
            fail_msg("connection %d from %s to %s: %s", i, from ? from : "the node", address, strerror(errno));
    }
}

static void assert_reaches(const char *pod, const char *address)
{
    AUTO(close) int listener = node_listen_dual_stack(pod, SOCK_STREAM, 80);

    assert_non_null(node_reach(CLIENT, SOCK_STREAM, address, 80, listener));
}

/* Rules that are out of date, as those of any proxy can be. */
static void add_service(void)
{
    assert_int_equal(node_shell("for hook in prerouting output; do "
                                "echo \"table ip proxy { chain $hook { type nat hook $hook priority -100; "
                                "ip daddr " SERVICE " tcp dport 80 dnat to " SERVER ":8080; }; }\"; done | nft -f -"),
                     0);
}

static void assert_refused_everywhere(void)
{
    const char *const clients[] = { CLIENT, OUTSIDE, NULL };

    add_service();
    detach_pod("server");
    for (size_t i = 0; i < ARRAY_LEN(clients); i++) {
        assert_refused(clients[i], SERVER);
        assert_refused(clients[i], SERVICE);
    }
    assert_refused(NULL, SERVER6);
}

FACT(clients_that_have_never_met_the_pod_are_refused)
{
    assert_refused_everywhere();
}

FACT(a_neighbour_that_knows_the_mac_address_is_refused)
{
    assert_reaches("/tmp/ns/server", SERVER);
    assert_reaches("/tmp/ns/server", SERVER6);
    assert_refused_everywhere();
    assert_refused(CLIENT, SERVER6);
}

FACT(clients_are_refused_if_bridged_packets_are_filtered)
{
    rt_services_enable_forwarding(network);
    while (rt_network_filter_bridged(network) == -EINPROGRESS)
        (void)loop_once(loop, 10);
    if (rt_network_filter_bridged(network) == -ENOTSUP)
        SKIP("the kernel lacks br_netfilter");
    assert_reaches("/tmp/ns/server", SERVER6);
    assert_refused_everywhere();
    assert_refused(CLIENT, SERVER6);
}

FACT(a_request_on_an_open_connection_is_reset)
{
    AUTO(close) int listener = node_listen("/tmp/ns/server", SOCK_STREAM, 80);
    AUTO(close) int connection = node_connect(CLIENT, SOCK_STREAM, SERVER, 80);
    const struct timeval limit = { .tv_sec = 10 };
    char byte;

    assert_true(listener >= 0);
    assert_int_equal(setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
    detach_pod("server");
    assert_int_equal(send(connection, "x", 1, MSG_NOSIGNAL), 1);
    assert_int_equal(recv(connection, &byte, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
}

FACT(the_next_owner_of_the_address_is_reachable)
{
    detach_pod("server");
    assert_refused(CLIENT, SERVER);
    attach_pod("third");
    attach_pod("fourth");
    attach_pod("fifth");
    assert_refused(CLIENT, SERVER);
    attach_pod("successor");
    assert_reaches("/tmp/ns/successor", SERVER);
}

FACT(a_saved_firewall_with_these_rules_loads)
{
    detach_pod("server");
    assert_int_equal(node_shell("nft list ruleset | unshare --net nft -f -"), 0);
}
