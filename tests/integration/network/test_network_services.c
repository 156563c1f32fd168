/* SPDX-License-Identifier: Apache-2.0 */
/* Services in the kernel: who is reached, and that a thousand small changes leave what one large one makes. */
#include <arpa/inet.h>
#include <poll.h>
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

static int syncs;
static struct err sync_error;

static void on_sync(void *user, const struct err *err)
{
    (void)user;
    sync_error = err ? *err : (struct err)ERR_INIT;
    syncs++;
}

static const char *wait_for_sync(void)
{
    for (const int before = syncs; syncs == before;)
        (void)loop_once(loop, -1);
    return sync_error.msg;
}

static void set_services(struct rt_services *s, const struct rt_frontend *frontends, size_t len)
{
    rt_services_set(s, "test", frontends, len);
    rt_services_complete(s);
    assert_string_equal(wait_for_sync(), "");
}

static struct rt_services *services_with(const char *table, const char *nft)
{
    return rt_services_new(
        loop, &(struct rt_services_config){ .table = table, .bridge = "oarsman0", .nft = nft, .on_sync = on_sync });
}

static struct rt_services *services_of(const char *table)
{
    return services_with(table, NULL);
}

#define AT(address, port) ((struct ip_endpoint){ ip_address_parse(address), port })
#define TO(address, port) ((struct rt_endpoints){ &AT(address, port), 1 })
#define FRONTEND(kind_, address, port, ...) \
    ((struct rt_frontend){ .kind = RT_FRONTEND_##kind_, .at = AT(address, port), __VA_ARGS__ })

/* Returns all elements, and the names of all objects but those that may stay while they are unused. */
static char *contents_of(const char *table)
{
    AUTO(free)
    char *command = xasprintf(
        "nft list table inet %s | sed -nE 's/elements = \\{//; s/,/\\n/g; s/ \\}$//; p' | sed -E 's/^\\s+//' | "
        "grep -E '^([0-9]|fd0|(tcp|udp|sctp) \\.|(set|chain) (clients|endpoint|affinity|sources))' | sort",
        table);

    return node_output(command);
}

/* Pods come and go all the time: only the table is made by the program, which is gone then. */
FACT(a_name_follows_its_pod_without_the_nft_program)
{
    const char *program = fact_file("nft", "#!/bin/sh\nrm \"$0\"\nexec nft \"$@\"\n");
    assert_int_equal(chmod(program, 0700), 0);
    struct rt_services *s = services_with("pods", program);

    set_services(s, &FRONTEND(CLUSTER_IP, "198.18.0.2", 0, ), 1);
    set_services(s, &FRONTEND(CLUSTER_IP, "198.18.0.2", 0, .cluster = TO("10.85.0.2", 0)), 1);
    set_services(s, &FRONTEND(CLUSTER_IP, "198.18.0.2", 0, .cluster = TO("10.85.0.3", 0)), 1);
    assert_int_equal(node_shell("nft list table inet pods | grep -q '198.18.0.2 . 0 : 10.85.0.3'"), 0);
    set_services(s, NULL, 0);
    assert_int_not_equal(node_shell("nft list table inet pods | grep -q 198.18.0.2"), 0);
    rt_services_free(s, false);
    assert_int_not_equal(node_shell("nft list table inet pods 2>/dev/null"), 0);
}

enum { RANDOM_FRONTENDS = 10, RANDOM_ENDPOINTS = 4 };

static struct rt_frontend random_frontend(unsigned *seed, struct ip_endpoint endpoints[RANDOM_ENDPOINTS],
                                          struct cidr *source)
{
    const bool ipv6 = rand_r(seed) % 3 == 0;
    struct rt_frontend f = { .kind = 1 + rand_r(seed) % 4,
                             .at = AT(ipv6 ? "fd00::1" : "10.96.0.1", 80),
                             .sources = source };

    f.protocol = rand_r(seed) % 3;
    f.local_policy = rand_r(seed) % 2;
    f.shard = (uint8_t)(rand_r(seed) % 3 * RT_SERVICE_SHARDS / 2);
    f.affinity_s = rand_r(seed) % 4 ? 0 : 60;
    f.sources_len = rand_r(seed) % 4 == 0;
    f.cluster = (struct rt_endpoints){ endpoints, rand_r(seed) % (RANDOM_ENDPOINTS + 1) };
    f.local = (struct rt_endpoints){ endpoints, f.cluster.len / 2 };
    if (f.kind == RT_FRONTEND_NODE_PORT)
        memset(f.at.address.bytes, 0, sizeof(f.at.address.bytes));
    assert_int_equal(cidr_parse(ipv6 ? "::1.2.3.0/120" : "10.0.0.0/8", source), 0);
    for (int i = 0; i < RANDOM_ENDPOINTS; i++)
        endpoints[i] = AT(ipv6 ? "fd01::2" : "10.85.0.2", (uint16_t)(8080 + 2 * i + rand_r(seed) % 2));
    return f;
}

/* A failed change would be repaired silently, so the test counts how often the hooks are defined. */
FACT(changes_and_restarts_have_the_same_result_as_a_new_table)
{
    const char *program = fact_file("counting-nft", "#!/bin/sh\ntee -a /tmp/commands | nft \"$@\"\n");
    struct rt_services *s = NULL;
    unsigned seed = 7;

    assert_int_equal(chmod(program, 0700), 0);
    for (int round = 0; round < 30; round++) {
        struct rt_frontend frontends[RANDOM_FRONTENDS];
        struct ip_endpoint endpoints[RANDOM_FRONTENDS][RANDOM_ENDPOINTS];
        struct cidr sources[RANDOM_FRONTENDS];

        for (int i = 0; i < RANDOM_FRONTENDS; i++)
            frontends[i] = random_frontend(&seed, endpoints[i], &sources[i]);
        if (round % 3 == 0)
            rt_services_free(TAKE(s, services_with("changed", program)), true);
        set_services(s, frontends, RANDOM_FRONTENDS);
        struct rt_services *anew = services_of("anew");
        set_services(anew, frontends, RANDOM_FRONTENDS);
        AUTO(free) char *a = contents_of("changed"), *b = contents_of("anew");
        assert_non_null(strstr(a, "goto policy_"));
        assert_string_equal(a, b);
        rt_services_free(anew, false);
    }
    assert_int_equal(node_shell("[ $(grep -c '^add table' /tmp/commands) = 10 ]"), 0);
    assert_int_equal(node_shell("nft list table inet changed | unshare --net nft -f -"), 0); /* as a saved firewall */
    rt_services_free(s, false);
    assert_int_equal(node_shell("nft list ruleset | grep -q changed"), 1);
}

FACT(affinity_among_very_many_endpoints_needs_no_set_for_each)
{
    static struct ip_endpoint endpoints[3000];
    struct rt_services *s = services_of("many");

    for (size_t i = 0; i < ARRAY_LEN(endpoints); i++)
        endpoints[i] = AT("10.85.0.2", (uint16_t)(i + 1));
    set_services(
        s, &FRONTEND(CLUSTER_IP, "10.96.0.1", 80, .affinity_s = 60, .cluster = { endpoints, ARRAY_LEN(endpoints) }), 1);
    assert_int_equal(node_shell("nft list table inet many | grep -q 'jhash ip saddr mod 16384'"), 0);
    rt_services_free(s, true);
    s = services_of("many");
    set_services(s, NULL, 0);
    assert_int_equal(node_shell("nft list table inet many | grep -q 'jhash\\|10.85.0.2'"), 1);
    rt_services_free(s, false);
}

#define CLIENT_NETWORK   UINT32_C(0xc6120000) /* 198.18.0.0 */
#define ENDPOINT_NETWORK UINT32_C(0xc6130000)

/* Returns the number of the endpoint that gets a datagram of this client. All addresses are the node's own. */
static uint32_t endpoint_of_client(uint32_t client, uint16_t from_port, int server)
{
    const struct sockaddr_in from = { AF_INET, htons(from_port), { htonl(CLIENT_NETWORK + 1 + client) }, { 0 } };
    const struct sockaddr_in to = { AF_INET, htons(53), { inet_addr("10.96.0.1") }, { 0 } };
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in_pktinfo))];
    struct msghdr message = { .msg_control = control, .msg_controllen = sizeof(control) };
    AUTO(close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct in_pktinfo info;

    assert_int_equal(bind(fd, (const struct sockaddr *)&from, sizeof(from)), 0);
    assert_int_equal(sendto(fd, "x", 1, 0, (const struct sockaddr *)&to, sizeof(to)), 1);
    assert_int_equal(poll(&(struct pollfd){ .fd = server, .events = POLLIN }, 1, 10000), 1);
    assert_true(recvmsg(server, &message, 0) >= 0);
    memcpy(&info, CMSG_DATA((struct cmsghdr *)control), sizeof(info));
    return ntohl(info.ipi_addr.s_addr) - ENDPOINT_NETWORK;
}

FACT(affinity_among_very_many_endpoints_survives_their_changes)
{
    enum { CLIENTS = 500, ENDPOINTS = 1210, REMOVED = 5, ADDED = 10 };
    static struct ip_endpoint endpoints[ENDPOINTS];
    struct rt_frontend f = FRONTEND(CLUSTER_IP, "10.96.0.1", 53, .protocol = RT_UDP, .affinity_s = 60);
    struct rt_services *s = services_of("steady");
    AUTO(close) int server = node_listen(NULL, SOCK_DGRAM, 5353);
    bool is_used[ENDPOINTS] = { false };
    uint32_t before[CLIENTS];
    size_t moved = 0, used = 0;

    assert_int_equal(setsockopt(server, IPPROTO_IP, IP_PKTINFO, &(int){ 1 }, sizeof(int)), 0);
    assert_int_equal(node_shell("ip address add 198.18.0.0/15 dev lo && ip route add 10.96.0.1 dev lo"), 0);
    for (uint32_t i = 0; i < ENDPOINTS; i++) {
        const uint32_t address = htonl(ENDPOINT_NETWORK + i);

        endpoints[i] = (struct ip_endpoint){ ip_address_from_bytes(&address, sizeof(address)), 5353 };
    }
    f.cluster = (struct rt_endpoints){ endpoints, ENDPOINTS - ADDED };
    set_services(s, &f, 1);
    for (uint32_t i = 0; i < CLIENTS; i++)
        before[i] = endpoint_of_client(i, 4001, server);
    f.cluster = (struct rt_endpoints){ endpoints + REMOVED, ENDPOINTS - REMOVED };
    set_services(s, &f, 1);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        const uint32_t after = endpoint_of_client(i, 4002, server);

        assert_in_range(after, REMOVED, ENDPOINTS - 1);
        moved += before[i] != after;
        used += !is_used[after];
        is_used[after] = true;
    }
    print_message("%zu of %d clients moved, and %zu endpoints are in use\n", moved, CLIENTS, used);
    assert_in_range(moved, 1, CLIENTS / 25);
    assert_in_range(used, CLIENTS * 3 / 4, CLIENTS);
    rt_services_free(s, false);
    assert_int_equal(node_shell("ip address delete 198.18.0.0/15 dev lo && ip route flush 10.96.0.1"), 0);
}

FACT(the_table_of_another_version_is_replaced)
{
    static const char *const tables[] = {
        "chain old_a { }; chain old_b { numgen random mod 1 vmap { 0 : goto old_a }; }; "
        "map old_ports { type ipv4_addr : verdict; elements = { 10.96.0.1 : goto old_b }; }; "
        "chain old_output { type nat hook output priority -101; ip daddr vmap @old_ports; }",
        "set port4_dispatch { type mark; elements = { 1 }; }; chain old_c { }",
    };

    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        AUTO(free) char *command = xasprintf("echo 'table inet other { %s; }' | nft -f -", tables[i]);
        struct rt_services *s = services_of("other");

        assert_int_equal(node_shell(command), 0);
        set_services(s, &FRONTEND(CLUSTER_IP, "10.96.0.1", 80, .cluster = TO("10.85.0.2", 80)), 1);
        assert_int_equal(node_shell("nft list table inet other | grep -q old_"), 1);
        rt_services_free(s, false);
    }
}

FACT(a_lasting_failure_is_reported_and_retried)
{
    const char *program =
        fact_file("failing-nft", "#!/bin/sh\n[ -e /tmp/repaired ] && exec nft \"$@\"\necho broken >&2; exit 1\n");
    assert_int_equal(chmod(program, 0700), 0);
    struct rt_services *s = services_with("failing", program);

    rt_services_complete(s);
    assert_non_null(strstr(wait_for_sync(), "broken"));
    assert_int_equal(node_shell("touch /tmp/repaired"), 0);
    assert_string_equal(wait_for_sync(), "");
    rt_services_free(s, false);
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
    const struct rt_endpoints b = TO(r[1].ip, 8080);
    const struct rt_frontend services[] = {
        FRONTEND(CLUSTER_IP, "10.96.0.1", 80, .cluster = b),
        FRONTEND(CLUSTER_IP, "10.96.0.2", 80, .cluster = b, .affinity_s = 60),
        FRONTEND(CLUSTER_IP, "10.96.0.3", 80, ),
        FRONTEND(EXTERNAL_IP, "10.96.0.3", 80, .cluster = b), /* It cannot take over a cluster IP. */
        FRONTEND(NODE_PORT, "0.0.0.0", 30080, .cluster = b),
        FRONTEND(NODE_PORT, "0.0.0.0", 30081, .cluster = b, .local = b, .local_policy = true),
        FRONTEND(LOAD_BALANCER, "198.51.100.1", 80, .cluster = b, .shard = 1),
        FRONTEND(EXTERNAL_IP, NODE_ADDRESS, 80, .cluster = b),
        FRONTEND(EXTERNAL_IP, NODE_ADDRESS, 81, .cluster = b, .local = b, .local_policy = true),
    };
    assert_int_equal(node_shell("nsenter --net=/tmp/ns/outside ip route replace 198.51.100.1 via " NODE_ADDRESS), 0);
    set_services(s, services, ARRAY_LEN(services));
    static const struct {
        const char *from, *address;
        uint16_t port;
        const char *seen_as;
    } cases[] = {
        { "/tmp/ns/a", "10.96.0.1", 80, NULL }, /* With br_netfilter, it keeps its address. */
        { "/tmp/ns/a", "10.96.0.2", 80, NULL },
        { "/tmp/ns/b", "10.96.0.1", 80, "10.85.0.1" }, /* itself */
        { NULL, "10.96.0.1", 80, "10.85.0.1" },        /* the node */
        { "/tmp/ns/outside", NODE_ADDRESS, 30080, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 30081, NODE_OUTSIDE }, /* externalTrafficPolicy Local */
        { "/tmp/ns/outside", "198.51.100.1", 80, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 80, "10.85.0.1" },
        { "/tmp/ns/outside", NODE_ADDRESS, 81, NODE_OUTSIDE },
    };
    for (int round = 0; round < 2; round++) {
        AUTO(free) char *command = xasprintf("sysctl -qw net.bridge.bridge-nf-call-iptables=%d", round);
        const bool filtered = node_shell(command) == 0 && round;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
            const char *who = node_reach(cases[i].from, SOCK_STREAM, cases[i].address, cases[i].port, at_b);
            if (!str_eq(who, str_or(cases[i].seen_as, filtered ? r[0].ip : "10.85.0.1")))
                fail_msg("%s:%d from %s is seen as %s", cases[i].address, cases[i].port,
                         str_or(cases[i].from, "the node"), str_or(who, "nobody"));
        }
        assert_int_equal(node_connect("/tmp/ns/a", SOCK_STREAM, "10.96.0.3", 80), -1);
        assert_int_equal(errno, ECONNREFUSED); /* nobody serves there: no silence */
        /* somebody reloads the firewall: the table comes back by itself */
        assert_int_equal(node_shell(round ? "nft flush table inet services" : "nft delete table inet services"), 0);
        while (node_shell("nft list table inet services 2>/dev/null | grep -qz '30081 : goto.*goto one_of'"))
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
    const struct rt_frontend services[] = { FRONTEND(EXTERNAL_IP, NODE_OUTSIDE, 80, ),
                                            FRONTEND(EXTERNAL_IP, NODE_OUTSIDE, 81, .protocol = RT_UDP),
                                            FRONTEND(EXTERNAL_IP, NODE_ADDRESS, 80, ) };
    struct rt_services *s = services_of("external");

    if (node_shell("ip link show up0 >/dev/null 2>&1") != 0)
        node_add_outside();
    AUTO(close)
    int there_80 = node_listen("/tmp/ns/outside", SOCK_STREAM, 80), here_80 = node_listen(NULL, SOCK_STREAM, 80);
    AUTO(close)
    int there_81 = node_listen("/tmp/ns/outside", SOCK_STREAM, 81), here_81 = node_listen(NULL, SOCK_STREAM, 81);
    set_services(s, services, ARRAY_LEN(services));
    assert_refused(NULL, NODE_OUTSIDE, 80);
    assert_refused("/tmp/ns/outside", NODE_ADDRESS, 80);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 81, there_81));
    assert_non_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 81, here_81));

    rt_services_free(s, true);
    s = services_of("external");
    /* A bypass takes effect before the Services are known, and the other rules stay until then. */
    rt_services_set(s, "server", &FRONTEND(BYPASS, NODE_OUTSIDE, 80, ), 1);
    while (node_shell("nft list set inet external node4_bypass | grep -q " NODE_OUTSIDE) != 0)
        (void)loop_once(loop, 20);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 80, there_80));
    assert_refused("/tmp/ns/outside", NODE_ADDRESS, 80);
    set_services(s, services, 1);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 80, there_80));
    assert_non_null(node_reach("/tmp/ns/outside", SOCK_STREAM, NODE_ADDRESS, 80, here_80));

    rt_services_set(s, "server", &FRONTEND(BYPASS, "0.0.0.0", 80, ), 1);
    set_services(s, services, 1);
    assert_non_null(node_reach(NULL, SOCK_STREAM, NODE_OUTSIDE, 80, there_80));
    set_services(s, &FRONTEND(CLUSTER_IP, NODE_OUTSIDE, 0, ), 1);
    assert_refused(NULL, NODE_OUTSIDE, 80);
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
    struct cidr own, other;

    assert_int_equal(cidr_parse(routed_cidr, &own), 0);
    assert_int_equal(cidr_parse(peer, &other), 0);
    rt_network_set_routed_peers(network, &(struct rt_network_peers){ &own, 1, &other, 1 });
    while (node_shell("nft list table inet oarsman0 | grep -q 10.86.0.0") != !str_eq(routed_cidr, NODE_CIDR))
        (void)loop_once(loop, 20);
}

FACT(only_destinations_with_a_route_back_see_the_address_of_a_pod)
{
    static const char *const configured[] = { "10.87.0.0/16", "10.87.0.0/24" };
    const struct rt_network_config config = { .mode = RT_NETWORK_BRIDGE,
                                              .cidr = NODE_CIDR,
                                              .non_masquerade_cidrs = { configured, ARRAY_LEN(configured) } };
    const struct rt_frontend services[] = { FRONTEND(CLUSTER_IP, "10.96.0.1", 80, .cluster = TO(PEER_POD, 8080)),
                                            FRONTEND(CLUSTER_IP, "10.96.0.2", 80, .cluster = TO("10.87.0.2", 8080)),
                                            FRONTEND(CLUSTER_IP, "10.96.0.3", 80, .cluster = TO(NODE_OUTSIDE, 8080)) };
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
        const struct rt_frontend both[] = {
            FRONTEND(CLUSTER_IP, "10.96.0.9", 53, .protocol = RT_UDP, .cluster = TO(addresses[i % 2], i < 2 ? 90 : 91)),
            FRONTEND(CLUSTER_IP, "10.96.0.8", 53, .protocol = RT_UDP, .cluster = TO(addresses[i % 2], 92)),
        };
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
