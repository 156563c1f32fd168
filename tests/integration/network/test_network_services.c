/* SPDX-License-Identifier: Apache-2.0 */
/* Services in the kernel: who is reached, and that a thousand small changes leave what one large one makes. */
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/loop.h"
#include "base/worker.h"
#include "fact.h"
#include "network/services.h"
#include "node.h"

static struct loop *loop;

static void enter(void)
{
    node_enter();
    assert_int_equal(loop_new(&loop, NULL), 0);
}
ALL_FACTS(enter, NULL);

static void on_set(void *user, const struct err *err)
{
    if (err)
        fail_msg("%s", err->msg);
    *(bool *)user = true;
}

static void set_services(struct rt_services *s, const struct rt_service *services, size_t len)
{
    bool done = false;

    rt_services_set(s, services, len, on_set, &done);
    while (!done)
        (void)loop_once(loop, -1);
}

static struct rt_services *services_of(const char *table)
{
    return rt_services_new(loop, &(struct rt_services_config){ .table = table, .bridge = "oarsman0" });
}

static char *rules_of(const char *table)
{
    AUTO(free) char *command = xasprintf("nft -s list table inet %s | sed 's/table inet %s/T/' | sort", table, table);

    return node_output(command);
}

/* Pods come and go all the time: only the table is made by the program, which is gone then. */
FACT(a_name_follows_its_pod_without_the_nft_program)
{
    static const struct rt_service_target targets[] = { { "10.85.0.2", 0 }, { "10.85.0.3", 0 } };
    const char *program = fact_file("nft", "#!/bin/sh\nrm \"$0\"\nexec nft \"$@\"\n");
    assert_int_equal(chmod(program, 0700), 0);
    struct rt_services *s =
        rt_services_new(loop, &(struct rt_services_config){ .table = "pods", .bridge = "oarsman0", .nft = program });
    struct rt_service names[] = { { .address = "198.18.0.1" }, { .address = "198.18.0.2" } };

    set_services(s, names, 2);
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        names[0].targets = &targets[0];
        names[1].targets = &targets[i];
        names[0].targets_len = names[1].targets_len = 1;
        set_services(s, names, 2);
        AUTO(free) char *map = node_output("nft list map inet pods names | grep -o '198.18.0.2 : [0-9.]*'");
        assert_true(str_has_prefix(map, i ? "198.18.0.2 : 10.85.0.3" : "198.18.0.2 : 10.85.0.2"));
    }
    names[1].targets_len = 0;
    set_services(s, names, 2);
    assert_int_not_equal(node_shell("nft list map inet pods names | grep -q 198.18.0.2"), 0);
    rt_services_free(s, false);
    assert_int_not_equal(node_shell("nft list table inet pods 2>/dev/null"), 0);
}

FACT(changes_and_a_new_table_have_the_same_result)
{
    enum { SERVICES = 8, TARGETS = 5, ROUNDS = 40 };
    static const char *const addresses[] = { "10.96.0.1", "10.96.0.2", NULL, "10.96.0.3" };
    struct rt_services *s = services_of("changed");
    unsigned seed = 7;

    for (int round = 0; round < ROUNDS; round++) {
        struct rt_service services[SERVICES];
        struct rt_service_target targets[SERVICES][TARGETS];
        char text[SERVICES][TARGETS][16];
        size_t len = 0;
        for (int i = 0; i < SERVICES; i++) {
            if (rand_r(&seed) % 3 == 0)
                continue;
            struct rt_service *v = &services[len++];
            *v = (struct rt_service){ .address = addresses[i % 4],
                                      .port = 80 + i / 4,
                                      .sticky_s = rand_r(&seed) % 3 ? 0 : 60 + rand_r(&seed) % 2,
                                      .targets = targets[i],
                                      .targets_len = rand_r(&seed) % (TARGETS + 1) };
            for (size_t k = 0; k < v->targets_len; k++) {
                (void)snprintf(text[i][k], sizeof(text[i][k]), "10.85.0.%d", (int)k + 2 + rand_r(&seed) % 2 * 50);
                targets[i][k] = (struct rt_service_target){ text[i][k], 8080 };
            }
        }
        set_services(s, services, len);
        struct rt_services *anew = services_of("anew");
        set_services(anew, services, len);
        AUTO(free) char *a = rules_of("changed"), *b = rules_of("anew");
        assert_string_equal(a, b);
        rt_services_free(anew, false);
    }
    rt_services_free(s, false);
    assert_int_equal(node_shell("nft list ruleset | grep -q changed"), 1);
}

/* A bridge with two pods, and what is behind an address. */
FACT(pods_and_node_reach_services)
{
    const struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE, .cidr = NODE_CIDR };
    struct rt_network *network = NULL;
    struct rt_services *s = services_of("services");
    struct node_result r[2];
    struct err err = ERR_INIT;

    assert_int_equal(node_start(loop, &config, &network, &err), 0);
    for (int i = 0; i < 2; i++) {
        const char *id = i ? "b" : "a";
        r[i] = node_attach(
            loop, network,
            &(struct rt_network_pod){
                .sandbox_id = id, .uid = id, .name = id, .namespace_ = "default", .netns_path = node_add_netns(id) });
        assert_int_equal(r[i].err.code, 0);
    }
    node_add_outside();
    (void)node_shell("ip route add default via " NODE_OUTSIDE ""); /* as a default route would */
    int at_b = node_listen("/tmp/ns/b", SOCK_STREAM, 8080);
    const struct rt_service_target b = { r[1].ip, 8080 };
    const struct rt_service services[] = {
        { "10.96.0.1", RT_TCP, 80, 0, false, &b, 1, false },
        { "10.96.0.2", RT_TCP, 80, 60, false, &b, 1, false },
        { NULL, RT_TCP, 30080, 0, false, &b, 1, false },
        { NULL, RT_TCP, 30081, 0, true, &b, 1, false },
        { "10.96.0.3", RT_TCP, 80, 0, false, NULL, 0, false },
        { "198.51.100.1", RT_TCP, 80, .targets = &b, .targets_len = 1, .external = true },
        { NODE_ADDRESS, RT_TCP, 80, .targets = &b, .targets_len = 1, .external = true },
        { NODE_ADDRESS, RT_TCP, 81, .keep_source = true, .targets = &b, .targets_len = 1, .external = true }
    };
    assert_int_equal(node_shell("nsenter --net=/tmp/ns/outside ip route replace 198.51.100.1 via " NODE_ADDRESS), 0);
    set_services(s, services, ARRAY_LEN(services));
    static const struct {
        const char *from, *address;
        uint16_t port;
        const char *seen_as;
    } cases[] = {
        { "/tmp/ns/a", "10.96.0.1", 80, "10.85.0.1" },
        { "/tmp/ns/a", "10.96.0.2", 80, "10.85.0.1" },
        { "/tmp/ns/b", "10.96.0.1", 80, "10.85.0.1" }, /* itself */
        { NULL, "10.96.0.1", 80, NODE_ADDRESS },       /* the node */
        { "/tmp/ns/outside", NODE_ADDRESS, 30080, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 30081, NODE_OUTSIDE }, /* externalTrafficPolicy Local */
        { "/tmp/ns/outside", "198.51.100.1", 80, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 80, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 81, NODE_OUTSIDE },
    };
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
            const char *who = node_reach(cases[i].from, SOCK_STREAM, cases[i].address, cases[i].port, at_b);
            if (!str_eq(who, cases[i].seen_as))
                fail_msg("%s:%d from %s is seen as %s", cases[i].address, cases[i].port,
                         str_or(cases[i].from, "the node"), str_or(who, "nobody"));
        }
        assert_int_equal(node_connect("/tmp/ns/a", SOCK_STREAM, "10.96.0.3", 80), -1);
        assert_int_equal(errno, ECONNREFUSED); /* nobody serves there: no silence */
        /* somebody reloads the firewall: the table comes back by itself */
        assert_int_equal(node_shell("nft delete table inet services"), 0);
        while (node_shell("nft list table inet services 2>/dev/null | grep -q '30081 : goto'"))
            (void)loop_once(loop, 20);
    }
    (void)close(at_b);
    rt_services_free(s, false);
    (void)node_sweep(loop, network, NULL);
    rt_network_free(network);
}

static void assert_refused(const char *from, const char *address, uint16_t port)
{
    assert_int_equal(node_connect(from, SOCK_STREAM, address, port), -1);
    assert_int_equal(errno, ECONNREFUSED);
}

FACT(a_machine_with_an_external_address_loses_only_the_ports_of_the_service)
{
    static const struct rt_service services[] = { { NODE_OUTSIDE, RT_TCP, 80, .external = true },
                                                  { NODE_OUTSIDE, RT_UDP, 81, .external = true },
                                                  { NODE_ADDRESS, RT_TCP, 80, .external = true } };
    struct rt_services *s = services_of("external");

    if (node_shell("ip link show up0 >/dev/null 2>&1") != 0)
        node_add_outside();
    AUTO(close)
    int there_80 = node_listen("/tmp/ns/outside", SOCK_STREAM, 80), here_80 = node_listen(NULL, SOCK_STREAM, 80);
    AUTO(close)
    int there_81 = node_listen("/tmp/ns/outside", SOCK_STREAM, 81), here_81 = node_listen(NULL, SOCK_STREAM, 81);
    set_services(s, services, ARRAY_LEN(services));
    assert_int_equal(rt_services_unblock(s, NULL), 0); /* The rules are its own by now. */
    assert_refused(NULL, NODE_OUTSIDE, 80);
    assert_refused("/tmp/ns/outside", NODE_ADDRESS, 80);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 81, there_81));
    assert_non_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 81, here_81));

    rt_services_free(s, true);
    s = services_of("external");
    assert_int_equal(rt_services_unblock(s, NULL), 0);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 80, there_80));
    assert_non_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 80, here_80));
    rt_services_free(s, false);
}

#define PEER_POD "10.86.0.2"

/* The call goes to the address itself and to a Service, and both must show the same source. */
static void assert_source(const char *address, const char *service, const char *expected, int listener)
{
    assert_string_equal(str_or(node_reach("/tmp/ns/a", SOCK_STREAM, address, 8080, listener), "nobody"), expected);
    assert_string_equal(str_or(node_reach("/tmp/ns/a", SOCK_STREAM, service, 80, listener), "nobody"), expected);
}

static void set_peers(struct rt_network *network, const char *routed_cidr, const char *peer)
{
    rt_network_set_peers(network, routed_cidr, (struct rt_strings){ &peer, 1 });
    while (node_shell("nft list table inet oarsman0 | grep -q 10.86.0.0") != !str_eq(routed_cidr, NODE_CIDR))
        (void)loop_once(loop, 20);
}

FACT(only_destinations_with_a_route_back_see_the_address_of_a_pod)
{
    static const char *const configured[] = { "10.87.0.0/16", "10.87.0.0/24" };
    const struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE,
                                              .cidr = NODE_CIDR,
                                              .non_masquerade_cidrs = { configured, ARRAY_LEN(configured) } };
    static const struct rt_service_target targets[] = { { PEER_POD, 8080 },
                                                        { "10.87.0.2", 8080 },
                                                        { NODE_OUTSIDE, 8080 } };
    static const struct rt_service services[] = { { "10.96.0.1", RT_TCP, 80, 0, false, &targets[0], 1, false },
                                                  { "10.96.0.2", RT_TCP, 80, 0, false, &targets[1], 1, false },
                                                  { "10.96.0.3", RT_TCP, 80, 0, false, &targets[2], 1, false } };
    struct rt_services *s = services_of("services");
    struct rt_network *network = NULL;

    assert_int_equal(node_start(loop, &config, &network, NULL), 0);
    const struct node_result pod =
        node_attach(loop, network, &(struct rt_network_pod){ .sandbox_id = "a", .netns_path = node_add_netns("a") });
    assert_string_equal(pod.err.msg, "");
    if (node_shell("ip link show up0 >/dev/null 2>&1") != 0)
        node_add_outside();
    assert_int_equal(node_shell("ip route replace default via " NODE_OUTSIDE
                                " && nsenter --net=/tmp/ns/outside sh -ec '"
                                "ip addr add " PEER_POD "/32 dev lo; ip addr add 10.87.0.2/32 dev lo;"
                                "ip route add " NODE_CIDR " via " NODE_ADDRESS "'"),
                     0);
    set_services(s, services, ARRAY_LEN(services));
    const int listener = node_listen("/tmp/ns/outside", SOCK_STREAM, 8080);
    assert_source("10.87.0.2", "10.96.0.2", pod.ip, listener);
    assert_source(PEER_POD, "10.96.0.1", NODE_ADDRESS, listener);
    set_peers(network, NODE_CIDR, "10.86.0.0/24");
    assert_source(PEER_POD, "10.96.0.1", pod.ip, listener);
    assert_source(NODE_OUTSIDE, "10.96.0.3", NODE_ADDRESS, listener);
    set_peers(network, "10.99.0.0/24", "10.86.0.0/24");
    assert_source(PEER_POD, "10.96.0.1", NODE_ADDRESS, listener);
    (void)close(listener);
    rt_services_free(s, false);
    (void)node_sweep(loop, network, NULL);
    assert_int_equal(rt_network_uninstall(network, NULL), 0);
    rt_network_free(network);
}

/* Conversations enough for more than one message to the kernel. */
static void a_crowd_calls(const char *address)
{
    for (int i = 0; i < 5000; i++) {
        int fd = node_connect(NULL, SOCK_DGRAM, address, 53);
        (void)send(fd, "", 1, 0);
        (void)close(fd);
    }
}

/* A caller who never falls silent, such as one who sends logs, goes on with who serves now, however many there are. */
FACT(a_udp_flow_follows_its_service)
{
    static const char *const addresses[] = { "127.0.0.2", "127.0.0.3" };
    struct rt_services *s = services_of("talk");
    char word = 0;

    int listener = node_listen(NULL, SOCK_DGRAM, 90), elsewhere = node_listen(NULL, SOCK_DGRAM, 91);
    int caller = node_connect(NULL, SOCK_DGRAM, "10.96.0.9", 53);
    for (int i = 0; i < 4; i++) {
        const struct rt_service_target targets[] = { { addresses[i % 2], i < 2 ? 90 : 91 }, { addresses[i % 2], 92 } };
        const struct rt_service both[] = { { "10.96.0.9", RT_UDP, 53, 0, false, &targets[0], 1, false },
                                           { "10.96.0.8", RT_UDP, 53, 0, false, &targets[1], 1, false } };
        set_services(s, both, 2);
        worker_drain(loop);
        if (i == 1)
            a_crowd_calls("10.96.0.8");
        assert_int_equal(send(caller, &(char){ (char)('a' + i) }, 1, 0), 1);
        assert_int_equal(recv(i < 2 ? listener : elsewhere, &word, 1, 0), 1);
        assert_int_equal(word, 'a' + i);
    }
    (void)close(caller);
    (void)close(listener);
    (void)close(elsewhere);
    rt_services_free(s, false);
}
