/* SPDX-License-Identifier: Apache-2.0 */
/* NetworkPolicies in the kernel: which packets pass between pods, the node and another machine, in both families. */
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/resource.h>

#include "base/loop.h"
#include "fact_object.h"
#include "network/drop_log.h"
#include "network/policy.h"
#include "network/services.h"
#include "node.h"
#include "plan.h"

/* A packet crosses the bridge within the sender's system call, so a short wait shows that it was dropped. */
enum { ARRIVAL_MS = 10000, SILENCE_MS = 10, PODS = 3 };

/* Pods a and b are in namespace x, and c is in y. o is a pod of y on another machine, n is the node, and s is a
 * Service in front of a. h is an address of o's machine, to which nothing is routed. */
static const struct host {
    const char *name, *netns, *addresses[2], *namespace_;
    int named_port;
} hosts[] = {
    { "a", "/tmp/ns/a", { "10.85.0.2", "fd00:85::2" }, "x", 80 },
    { "b", "/tmp/ns/b", { "10.85.0.3", "fd00:85::3" }, "x", 81 },
    { "c", "/tmp/ns/c", { "10.85.0.4", "fd00:85::4" }, "y", 82 },
    { "o", "/tmp/ns/outside", { NODE_OUTSIDE, "fd00:1::2" }, "y", 83 },
    { "n", "/proc/self/ns/net", { "10.85.0.1", "fd00:85::1" }, NULL, 0 },
    { "s", "/tmp/ns/a", { "10.96.0.1", "fd00:96::1" }, NULL, 0 },
    { "h", "/tmp/ns/outside", { "10.97.0.1", "fd00:97::1" }, NULL, 0 },
};

static struct loop *loop;
static struct rt_network *network;
static struct rt_policy_table *table;
static struct policy_plan *plan;
static struct rt_policy *kernel;

static const struct host *host(char name)
{
    size_t i = 0;

    while (hosts[i].name[0] != name)
        i++;
    return &hosts[i];
}

/* ---- The node ---- */

static void enter(void)
{
    node_enter();
    assert_int_equal(node_shell("echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad"), 0);
    node_add_outside();
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(node_start(loop, &(struct rt_network_config){ .cidr = NODE_CIDR ",fd00:85::/64" }, &network, NULL),
                     0);
    rt_services_enable_forwarding(network);
    if (rt_network_filter_bridged(network) == -ENOTSUP)
        SKIP_PROGRAM("needs the kernel module br_netfilter");
    for (size_t i = 0; i < PODS; i++) {
        const struct rt_network_pod pod = { .sandbox_id = hosts[i].name, .netns_path = node_add_netns(hosts[i].name) };
        const struct node_result result = node_attach(loop, network, &pod);

        assert_string_equal(result.ip, hosts[i].addresses[0]);
    }
    assert_int_equal(node_shell("set -e; ip addr add fd00:1::1/64 dev up0 nodad\n"
                                "nsenter --net=/tmp/ns/outside sh -ec 'ip addr add fd00:1::2/64 dev eth0 nodad\n"
                                "  ip route add default via fd00:1::1; ip route add default via " NODE_ADDRESS "'\n"
                                "nft 'table inet service {\n"
                                "  chain in { type nat hook prerouting priority -100\n"
                                "    ip daddr 10.96.0.1 dnat to 10.85.0.2; ip6 daddr fd00:96::1 dnat to fd00:85::2; }\n"
                                "  chain out { type nat hook postrouting priority 100\n"
                                "    ct status dnat ip saddr 10.85.0.2 masquerade\n"
                                "    ct status dnat ip6 saddr fd00:85::2 masquerade; }; }'"),
                     0);
}
ALL_FACTS(enter, NULL);

static void set_pod(const struct host *h, const char *app)
{
    const char *link = rt_policy_link(kernel, h->name);
    AUTO(free)
    char *json = xasprintf("{'metadata':{'labels':{'app':'%s'}},"
                           "'spec':{'containers':[{'ports':[{'name':'web','containerPort':%d}]}]},"
                           "'status':{'podIPs':[{'ip':'%s'},{'ip':'%s'}]}}",
                           app, h->named_port, h->addresses[0], h->addresses[1]);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(link ? &k8s_pod_type : &peer_pod_type, json);

    policy_plan_set_pod(plan, h->namespace_, h->name,
                        link ? policy_pod_new_local(o, (struct rt_strings){ h->addresses, 2 }, link)
                             : policy_pod_new_remote(o));
}

static void set_policy(const char *namespace_, const char *name, const char *spec)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'name':'%s'},'spec':{%s}}", name, str_or(spec, ""));
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&stored_policy_type, json);

    policy_plan_set_policy(plan, namespace_, name, spec ? o : NULL);
}

static void on_changed(void *user)
{
    (void)user;
}

static bool is_installed(void)
{
    return rt_policy_is_installed(kernel, rt_policy_generation(kernel, RT_POLICY_ALL_CLASSES));
}

/* Returns whether the plan has more to do. */
static bool update(void)
{
    const bool is_whole = rt_policy_status(kernel).awaits_whole_commit;

    return policy_plan_update(plan, is_whole ? POLICY_UPDATE_WHOLE : POLICY_UPDATE_PACED);
}

/* Returns whether the commit did without nft, whose page faults would count as those of a child. */
static bool commit(void)
{
    struct rusage before, after;

    assert_int_equal(getrusage(RUSAGE_CHILDREN, &before), 0);
    while (update() || !is_installed()) {
        rt_policy_commit(kernel);
        (void)loop_once(loop, 10);
        if (rt_policy_status(kernel).error)
            fail_msg("%s", rt_policy_status(kernel).error);
    }
    assert_int_equal(getrusage(RUSAGE_CHILDREN, &after), 0);
    return before.ru_minflt == after.ru_minflt;
}

static void start_agent_of(bool is_virtual_node)
{
    AUTO(k8s_object_unref)
    struct k8s_object *y = fact_object(&peer_namespace_type, "{'metadata':{'labels':{'ns':'y'}}}");
    struct err err = ERR_INIT;

    table = rt_policy_table_new();
    plan = policy_plan_new(table);
    if (is_virtual_node)
        policy_plan_cover_cluster(plan);
    assert_int_equal(rt_policy_new(network, table, on_changed, NULL, &kernel, &err), 0);
    policy_plan_set_namespace(plan, "y", y);
    for (size_t i = 0; hosts[i].namespace_; i++)
        set_pod(&hosts[i], hosts[i].name);
}

static void start_agent(void)
{
    start_agent_of(false);
}

static void stop_agent(void)
{
    rt_policy_free(kernel);
    policy_plan_free(plan);
    rt_policy_table_free(table);
}

static void tear_down(void)
{
    stop_agent();
    assert_int_equal(rt_policy_uninstall(network, &(struct err)ERR_INIT), 0);
    assert_int_equal(node_shell("nft list tables | grep -q policies"), 1);
}
EACH_FACT(start_agent, tear_down);

/* ---- Packets ---- */

/* protocol is t, u or s. SCTP uses raw sockets, which need no kernel module. A wildcard address listens. */
static int open_at(char name, char protocol, const char *address, int port)
{
    AUTO(close) int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    AUTO(close) int netns = open(host(name)->netns, O_RDONLY | O_CLOEXEC);
    AUTO(free) char *service = xasprintf("%d", protocol == 's' ? 0 : port);
    const int type = protocol == 't' ? SOCK_STREAM : protocol == 'u' ? SOCK_DGRAM : SOCK_RAW, on = 1;
    struct addrinfo *a;

    assert_int_equal(getaddrinfo(address, service, &(struct addrinfo){ .ai_flags = AI_NUMERICHOST }, &a), 0);
    assert_int_equal(setns(netns, CLONE_NEWNET), 0);
    const int fd = socket(a->ai_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol == 's' ? IPPROTO_SCTP : 0);
    assert_int_equal(setns(own, CLONE_NEWNET), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)), 0);
    if (str_eq(address, "::") || str_eq(address, "0.0.0.0"))
        assert_true(bind(fd, a->ai_addr, a->ai_addrlen) == 0 && (protocol != 't' || listen(fd, 1) == 0));
    else
        assert_true(connect(fd, a->ai_addr, a->ai_addrlen) == 0 || errno == EINPROGRESS);
    freeaddrinfo(a);
    return fd;
}

static bool arrives(int fd, bool is_expected)
{
    return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, is_expected ? ARRIVAL_MS : SILENCE_MS) == 1;
}

/* "+abt80" expects that a reaches b on TCP port 80, and "-" that it does not. UDP datagrams are fragmented. */
static void expect_probe(const char *context, const char *probe)
{
    const bool is_expected = probe[0] == '+';
    const char protocol = probe[3];
    int64_t port = 0;

    assert_int_equal(str_to_i64(probe + 4, 1, UINT16_MAX, &port), 0);
    for (int v6 = 0; v6 <= 1; v6++) {
        AUTO(close) int server = open_at(probe[2], protocol, v6 ? "::" : "0.0.0.0", (int)port);
        AUTO(close) int client = open_at(probe[1], protocol, host(probe[2])->addresses[v6], (int)port);
        const uint16_t packet[1500] = { htons(5000), htons((uint16_t)port) };

        if (protocol != 't')
            assert_true(send(client, packet, protocol == 'u' ? sizeof(packet) : 16, 0) > 0);
        if (arrives(server, is_expected) != is_expected)
            fail_msg("%s: %s over IPv%d", context, probe, v6 ? 6 : 4);
    }
}

static void expect(const char *context, const char *probes)
{
    AUTO(strv_free) char **each = strv_split(probes, ' ');

    for (char **probe = each; *probe; probe++)
        expect_probe(context, *probe);
}

#define APP(name)      "'podSelector':{'matchLabels':{'app':'" name "'}}"
#define IN_Y           "'namespaceSelector':{'matchLabels':{'ns':'y'}}"
#define INGRESS(rules) APP("a") ",'ingress':[" rules "]"
#define EGRESS(rules)  APP("a") ",'policyTypes':['Egress'],'egress':[" rules "]"
#define DENY_ALL       APP("a") ",'policyTypes':['Ingress','Egress']"
#define ALL_BUT_B                                                 \
    "{'ipBlock':{'cidr':'0.0.0.0/0','except':['10.85.0.3/32']}}," \
    "{'ipBlock':{'cidr':'::/0','except':['fd00:85::3/128']}}"
#define ONLY_B "{'ipBlock':{'cidr':'10.85.0.3/32'}},{'ipBlock':{'cidr':'fd00:85::3/128'}}"

/* Each case is committed as the difference to the one before. The first also needs neighbour discovery. */
FACT(policies_allow_what_they_name)
{
    static const struct {
        const char *first, *second, *probes;
    } cases[] = {
        { DENY_ALL, INGRESS("{'from':[{" APP("b") "}]}"), "+bat80 +nat80 +bst80 -cat80 -cst80 -abt80" },
        { DENY_ALL, NULL, "-bau80 -oau80 -abu80 -aou80 -anu80 +nat80 +ast80 +bct80 +bot80 +obt80" },
        { INGRESS(""), NULL, "-bat80 -ost80 +abt80 +aot80 +ant80" },
        { EGRESS(""), NULL, "+bat80 +oat80 +ost80 -abt80 -ant80" },
        { INGRESS("{}"), EGRESS("{}"), "+bat80 +oau80 +abt80 +ant80" },
        { INGRESS("{'from':[{'podSelector':{}}]}"), NULL, "+bat80 -cat80 -oat80" },
        { INGRESS("{'from':[{" IN_Y "}]}"), NULL, "-bat80 +cat80 +oat80" },
        { INGRESS("{'from':[{" IN_Y "," APP("o") "}]}"), NULL, "-bat80 -cat80 +oat80" },
        { INGRESS("{'from':[{" IN_Y "},{" APP("b") "}]}"), NULL, "+bat80 +cat80" },
        { INGRESS("{'ports':[{'port':81,'endPort':83},{'port':82}]}"), NULL, "-bat80 +bat81 +bat83 -bat84 -bau81" },
        { INGRESS("{'ports':[{'protocol':'UDP'}]}"), NULL, "+bau1 +bau65535 -bat80" },
        { INGRESS("{'ports':[{'protocol':'UDP','port':53}]}"), NULL, "+bau53 +oau53 -bau54" },
        { INGRESS("{'ports':[{'protocol':'SCTP','port':80}]}"), NULL, "+bas80 -bas81 -bat80" },
        { INGRESS("{'from':[{" APP("b") "}],'ports':[{'port':80}]},{'from':[{" IN_Y "}],'ports':[{'port':81}]}"), NULL,
          "+bat80 -bat81 -cat80 +cat81" },
        { "'ingress':[{'ports':[{'port':'web'}]}]", NULL, "+cat80 -cat81 -cbt80 +cbt81 -cau80" },
        { INGRESS("{'ports':[{'port':'missing'}]}"), NULL, "-bat80" },
        { EGRESS("{'ports':[{'port':'web'}]}"), NULL, "-abt80 +abt81 +act82 +aot83 -aot82 -ant80" },
        { EGRESS("{'to':[{" IN_Y "}],'ports':[{'port':'web'}]}"), NULL, "-abt81 +act82 +aot83" },
        { EGRESS("{'to':[" ALL_BUT_B "]}"), NULL, "-abt80 +act80 +aot80 +ant80" },
        { EGRESS("{'to':[" ALL_BUT_B "," ONLY_B "]}"), NULL, "+abt80 +act80" },
        { INGRESS("{'from':[" ALL_BUT_B "]}"), INGRESS("{'from':[" ONLY_B "]}"), "+bat80 +oat80" },
        { EGRESS("{}"), APP("b"), "-abu80 +act80" },
        { APP("b") ",'egress':[{'to':[{" APP("a") "}]}]", NULL, "+bst80 -bct80" },
        { NULL, NULL, "+abt80 +bat80" },
    };

    set_policy("0-no-pods", "p", INGRESS("{}"));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_policy("x", "first", cases[i].first);
        set_policy("x", "second", cases[i].second);
        (void)commit();
        expect(str_or(cases[i].first, "no policy"), cases[i].probes);
    }
    assert_int_equal(node_shell("nft list table inet oarsman0-policies | grep -q -e /x -e 10.85"), 1);
    set_policy("0-no-pods", "p", NULL);
    (void)commit();
    assert_int_equal(node_shell("nft list tables | grep -q policies"), 1);
}

FACT(a_virtual_node_also_enforces_the_policies_of_the_other_end)
{
    AUTO(k8s_object_unref)
    struct k8s_object *o = fact_object(&peer_pod_type,
                                       "{'spec':{'containers':[{'ports':[{'containerPort':83,'hostPort':83},"
                                       "{'containerPort':84,'hostPort':84,'protocol':'UDP'}]}]},"
                                       "'status':{'hostIPs':[{'ip':'10.97.0.1'},{'ip':'fd00:97::1'}],"
                                       "'podIPs':[{'ip':'" NODE_OUTSIDE "'},{'ip':'fd00:1::2'}]}}");

    stop_agent();
    start_agent_of(true);
    set_policy("y", "p",
               "'ingress':[{'from':[{'namespaceSelector':{}," APP("a") "}]}],'egress':[{'ports':[{'port':81}]}]");
    (void)commit();
    expect("both ends", "+aot80 -bot80 +not80 -oat80 +oat81 +abt80");
    policy_plan_set_pod(plan, "y", "o", policy_pod_new_remote(o));
    assert_true(commit());
    expect("host ports", "+aht83 +ahu84 -bht83 -bhu84");
    policy_plan_set_pod(plan, "y", "o", NULL);
    assert_true(commit());
    assert_int_equal(node_shell("nft list table inet oarsman0-policies | grep -q -e 10.97 -e fd00:97"), 1);
}

/* Adds a policy for pod a whose rules allow only addresses that no host has. Each rule costs two of nftables. */
static void set_filler(int rules)
{
    AUTO(buf_done) struct buf spec = BUF_TEXT;

    buf_puts(&spec, APP("a") ",'ingress':[");
    for (int i = 0; i < rules; i++)
        buf_printf(&spec, "%s{'from':[{'ipBlock':{'cidr':'172.16.%d.%d/32'}}]}", i ? "," : "", i / 256, i % 256);
    buf_puts(&spec, "]");
    set_policy("x", "filler", buf_str(&spec));
}

enum { CACHED_RULES = 40, MEDIUM_RULES = 200, LARGE_RULES = 2100 };

FACT(a_long_list_of_blocks_allows_exactly_its_addresses)
{
    AUTO(buf_done) struct buf spec = BUF_TEXT;

    buf_puts(&spec, APP("a") ",'ingress':[{'from':[{'ipBlock':{'cidr':'fd00:85::3/128'}},");
    buf_puts(&spec, "{'ipBlock':{'cidr':'10.0.0.0/8','except':[");
    for (int i = 0; i < 2500; i++)
        buf_printf(&spec, "'10.1.%d.%d/32',", i / 100, i % 100 * 2);
    buf_puts(&spec, "'10.85.0.4/32']}}],'ports':[{'port':80},{'port':82}]}]");
    set_policy("x", "p", buf_str(&spec));
    (void)commit();
    expect("exceptions", "+bat80 -bat81 +bat82 -cat80");
}

FACT(pods_change_without_nft)
{
    struct host successor = *host('a');

    policy_plan_set_pod(plan, "x", "a", NULL);
    set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}],'ports':[{'port':'web'}]}"));
    set_policy("y", "p", INGRESS("{'ports':[{'port':81}]}"));
    assert_false(commit());
    set_pod(host('a'), "a");
    assert_true(commit());
    expect("a new pod", "+bat80 -bat81 -cat80 +ast81");
    set_pod(host('b'), "other");
    assert_true(commit());
    expect("a peer's new label", "-bat80");
    policy_plan_set_pod(plan, "x", "a", NULL);
    successor.namespace_ = "y";
    set_pod(&successor, "a");
    assert_true(commit());
    expect("a reused address", "+bat81 -bat80");
    assert_int_equal(node_shell("nft flush set inet oarsman0-policies hairpin-v4"), 0);
    set_pod(&successor, "other");
    assert_false(commit());
    expect("a failed transaction", "+bat80");
}

FACT(a_new_policy_cuts_an_established_flow_in_both_directions)
{
    AUTO(close) int server = open_at('a', 'u', "0.0.0.0", 80);
    AUTO(close) int client = open_at('b', 'u', "10.85.0.2", 80);
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);
    char byte = 0;

    for (int is_allowed = 1; is_allowed >= 0; is_allowed--) {
        set_policy("x", "p", is_allowed ? INGRESS("{}") : INGRESS(""));
        (void)commit();
        assert_int_equal(send(client, &byte, 1, 0), 1);
        assert_int_equal(arrives(server, is_allowed), is_allowed);
        (void)recvfrom(server, &byte, 1, 0, (struct sockaddr *)&from, &len);
        assert_int_equal(sendto(server, &byte, 1, 0, (struct sockaddr *)&from, len), 1);
        assert_int_equal(arrives(client, is_allowed), is_allowed);
        (void)recv(client, &byte, 1, 0);
    }
}

static void expect_datagram(int from, int to, bool is_expected)
{
    char byte = 0;

    assert_int_equal(send(from, &byte, 1, 0), 1);
    assert_int_equal(arrives(to, is_expected), is_expected);
    (void)recv(to, &byte, 1, 0);
}

FACT(a_cached_verdict_ends_with_the_permission)
{
    for (int v6 = 0; v6 <= 1; v6++) {
        AUTO(close) int server = open_at('a', 'u', v6 ? "::" : "0.0.0.0", 80);
        AUTO(close) int client = open_at('b', 'u', host('a')->addresses[v6], 80);

        set_filler(CACHED_RULES);
        set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}],'ports':[{'protocol':'UDP','port':80}]}"));
        (void)commit();
        expect_datagram(client, server, true);
        expect("other ports and peers", "-bau81 -cau80 -bat80");
        set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}],'ports':[{'protocol':'UDP','port':81}]}"));
        (void)commit();
        expect_datagram(client, server, false);
        set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}]}"));
        for (int round = 0; round < 2; round++) {
            set_pod(host('b'), "b");
            (void)commit();
            expect_datagram(client, server, true);
            set_pod(host('b'), "other");
            assert_true(commit());
            expect_datagram(client, server, false);
        }
        set_pod(host('b'), "b");
    }
}

/* A packet that reached the rules would be dropped, because they are gone. The cache is made to last for the test. */
FACT(an_allowed_connection_passes_without_the_rules)
{
    AUTO(close) int server = open_at('a', 'u', "0.0.0.0", 80);
    AUTO(close) int client = open_at('b', 'u', "10.85.0.2", 80);

    set_filler(CACHED_RULES);
    set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}]}"));
    (void)commit();
    assert_int_equal(
        node_shell("nft list chain inet oarsman0-policies ingress/x/allow | grep 'add @' |\n"
                   "  sed 's/ }/ timeout 1h }/; s,^,insert rule inet oarsman0-policies ingress/x/allow ,' |\n"
                   "  nft -f -"),
        0);
    expect_datagram(client, server, true);
    assert_int_equal(node_shell("nft 'flush chain inet oarsman0-policies ingress/x/allow\n"
                                "  add rule inet oarsman0-policies ingress/x/allow drop'"),
                     0);
    expect_datagram(client, server, true);
    expect("a new connection", "-bau81");
}

/* The probes run between the transactions. */
FACT(a_namespace_changes_its_class_without_a_gap)
{
    static const int sizes[] = { MEDIUM_RULES, LARGE_RULES, 1, LARGE_RULES, MEDIUM_RULES, 1 };
    static const char *const prefixes[] = { "medium-", "large-", "", "large-", "medium-", "" };

    set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}]}"));
    (void)commit();
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        AUTO(free)
        char *check =
            xasprintf("test \"$(nft list chains inet | grep -o '[a-z-]*ingress/x ')\" = '%singress/x '", prefixes[i]);

        set_filler(sizes[i]);
        while (update() || !is_installed()) {
            rt_policy_commit(kernel);
            expect("during a move", "+bau80 -cau80");
            (void)loop_once(loop, 10);
            assert_null(rt_policy_status(kernel).error);
        }
        assert_int_equal(node_shell(check), 0);
    }
}

FACT(a_small_namespace_is_committed_while_a_large_one_is)
{
    set_policy("x", "p", INGRESS(""));
    (void)commit();
    set_filler(LARGE_RULES);
    while (update())
        continue;
    rt_policy_commit(kernel);
    set_policy("y", "p", "");
    while (update() || !rt_policy_is_installed(kernel, rt_policy_generation(kernel, 1U << RT_POLICY_SMALL))) {
        rt_policy_commit(kernel);
        (void)loop_once(loop, 10);
    }
    assert_false(is_installed());
    expect("the small namespace", "-bcu80");
    (void)commit();
}

FACT(all_classes_return_after_a_flush_or_a_restart_and_can_be_saved)
{
    for (int i = 0; i < 3; i++) {
        if (i == 1) {
            stop_agent();
            start_agent();
        }
        set_filler(MEDIUM_RULES);
        set_policy("x", "p", INGRESS("{'from':[{" APP("b") "}]}"));
        set_policy("y", "p", "");
        if (i == 2) {
            assert_int_equal(node_shell("nft delete table inet oarsman0-policies"), 0);
            while (!rt_policy_status(kernel).awaits_whole_commit)
                (void)loop_once(loop, 10);
        }
        (void)commit();
        expect("whole", "+bau80 -cau80 -bcu80");
    }
    assert_int_equal(node_shell("nft list table inet oarsman0-policies | unshare --net nft -c -f -"), 0);
}

static int open_with_fixed_ports(char name, char peer, int v6, uint16_t port)
{
    const int fd = open_at(name, 'u', v6 ? "::" : "0.0.0.0", port);
    AUTO(free) char *service = xasprintf("%u", port);
    struct addrinfo *a;

    assert_int_equal(getaddrinfo(host(peer)->addresses[v6], service, NULL, &a), 0);
    assert_int_equal(connect(fd, a->ai_addr, a->ai_addrlen), 0);
    freeaddrinfo(a);
    return fd;
}

FACT(a_udp_flow_with_fixed_ports_passes_to_the_end_that_may_open_it)
{
    for (int i = 0; i < 4; i++) {
        const bool is_node = i >= 2;
        const char name = is_node ? 'n' : 'b';
        AUTO(close) int a = open_with_fixed_ports('a', name, i % 2, 7946);
        AUTO(close) int peer = open_with_fixed_ports(name, 'a', i % 2, 7946);

        set_policy("x", "p", INGRESS(""));
        (void)commit();
        expect_datagram(a, peer, true);
        set_policy("x", "p", EGRESS(""));
        (void)commit();
        expect_datagram(a, peer, false);
        expect_datagram(peer, a, is_node);
        expect_datagram(peer, a, true);
        expect_datagram(a, peer, true);
        if (is_node)
            continue;
        set_policy("x", "p", DENY_ALL);
        (void)commit();
        for (int k = 0; k < 8; k++)
            expect_datagram(k & 2 ? peer : a, k & 2 ? a : peer, false);
        set_policy("x", "p", INGRESS(""));
        (void)commit();
        expect_datagram(a, peer, false);
        expect_datagram(a, peer, true);
        expect_datagram(peer, a, true);
    }
}

FACT(replies_to_an_ephemeral_port_do_not_reopen_a_forbidden_udp_flow)
{
    AUTO(close) int client = open_with_fixed_ports('b', 'a', 0, 40000);
    AUTO(close) int server = open_with_fixed_ports('a', 'b', 0, 40000);

    set_policy("x", "p", EGRESS(""));
    (void)commit();
    expect_datagram(client, server, true);
    set_policy("x", "p", INGRESS(""));
    (void)commit();
    expect_datagram(server, client, false);
    expect_datagram(client, server, false);
}

FACT(an_isolated_pod_neither_sends_nor_receives_broadcast_and_multicast)
{
    static const char *const groups[] = { "10.85.255.255", "255.255.255.255", "224.0.0.1" };

    set_policy("x", "p", DENY_ALL);
    (void)commit();
    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        AUTO(close) int a = open_at('a', 'u', "0.0.0.0", 80), c = open_at('c', 'u', "0.0.0.0", 80);
        AUTO(close) int from_a = open_at('a', 'u', groups[i], 80), from_b = open_at('b', 'u', groups[i], 80);
        char byte = 0;

        assert_int_equal(send(from_b, &byte, 1, 0), 1);
        assert_true(arrives(c, true) && recv(c, &byte, 1, 0) == 1);
        assert_false(arrives(a, false));
        assert_int_equal(send(from_a, &byte, 1, 0), 1);
        assert_false(arrives(c, false));
    }
}

FACT(a_removed_table_is_noticed_and_restored)
{
    set_policy("x", "p", DENY_ALL);
    (void)commit();
    for (int flush = 0; flush < 2; flush++) {
        assert_int_equal(
            node_shell(flush ? "nft flush table inet oarsman0-policies" : "nft delete table inet oarsman0-policies"),
            0);
        while (is_installed())
            (void)loop_once(loop, 10);
        (void)commit();
        expect("restored", "-abu80 -bau80");
    }
}

FACT(a_flushed_table_is_not_inherited)
{
    set_policy("x", "p", DENY_ALL);
    (void)commit();
    stop_agent();
    assert_int_equal(node_shell("nft flush table inet oarsman0-policies"), 0);
    start_agent();
    (void)loop_once(loop, ARRIVAL_MS);
    assert_false(rt_policy_status(kernel).is_inherited);
}

FACT(a_successor_finds_the_addresses_in_the_inherited_table)
{
    set_policy("x", "p", INGRESS("{'from':[{" IN_Y "}]}"));
    (void)commit();
    stop_agent();
    start_agent();
    for (const struct host *h = hosts; h->namespace_; h++) {
        for (size_t i = 0; i < ARRAY_LEN(h->addresses); i++) {
            const struct ip_address address = ip_address_parse(h->addresses[i]);

            assert_int_equal(rt_policy_lacks_addresses(kernel, &address, 1), h == host('b'));
        }
    }
}

static void send_datagrams(int fd, int count)
{
    for (int i = 0; i < count; i++)
        assert_int_equal(send(fd, "", 1, 0), 1);
}

/* A pod's first packet waits for ARP, and is counted a moment after it has been sent. */
static void expect_dropped_packets(uint64_t count)
{
    for (int i = 0; i < ARRIVAL_MS && rt_policy_dropped_packets(kernel) < count; i++)
        (void)poll(NULL, 0, 1);
    assert_int_equal(rt_policy_dropped_packets(kernel), count);
}

FACT(the_count_of_dropped_packets_survives_each_change_of_the_table)
{
    AUTO(close) int client = open_at('b', 'u', "10.85.0.2", 80);
    AUTO(close) int server = open_at('a', 'u', "0.0.0.0", 80);

    set_policy("x", "p", INGRESS(""));
    (void)commit();
    send_datagrams(client, 3);
    expect_dropped_packets(3);
    assert_false(arrives(server, false));
    assert_int_equal(node_shell("(echo delete table inet oarsman0-policies; nft list table inet oarsman0-policies) "
                                ">/tmp/saved.nft"),
                     0);
    send_datagrams(client, 1);
    set_policy("x", "p", INGRESS("{'ports':[{'port':81}]}"));
    (void)commit();
    send_datagrams(client, 1);
    set_policy("x", "p", NULL); /* The table goes with the last policy. */
    (void)commit();
    expect_dropped_packets(5);

    set_policy("x", "p", INGRESS(""));
    (void)commit();
    assert_int_equal(node_shell("nft -f /tmp/saved.nft"), 0); /* Its counter has the first three packets. */
    while (!rt_policy_status(kernel).awaits_whole_commit)
        (void)loop_once(loop, 10);
    (void)commit();
    send_datagrams(client, 2);
    expect_dropped_packets(7);

    stop_agent();
    start_agent();
    expect_dropped_packets(0);
    send_datagrams(client, 1);
    set_policy("x", "p", INGRESS(""));
    (void)commit();
    expect_dropped_packets(1);
}

static void describe_dropped_packet(void *user, const struct rt_dropped_packet *p)
{
    buf_printf(user, "%s%s %d %s %d\n", p->direction == RT_INGRESS ? "ingress" : "egress", p->is_reply ? " reply" : "",
               p->protocol, IP_ADDRESS_TEXT(&p->source.address), p->is_reply ? p->source.port : p->destination.port);
}

static void await_sample(const struct buf *samples, const char *line)
{
    for (int i = 0; i < ARRIVAL_MS / 10 && !strstr(buf_str(samples), line); i++)
        (void)loop_once(loop, 10);
    assert_non_null(strstr(buf_str(samples), line));
}

FACT(dropped_packets_are_sampled_and_a_flood_hides_no_other_sender)
{
    enum { FLOOD = 2000 };
    AUTO(buf_done) struct buf samples = BUF_TEXT;
    AUTO(close) int server = open_at('a', 'u', "0.0.0.0", 80);
    AUTO(close) int client = open_at('b', 'u', "10.85.0.2", 80);
    struct rt_drop_log *logs[2];
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);
    char byte = 0;

    for (size_t i = 0; i < ARRAY_LEN(logs); i++) /* The first has taken the usual group. */
        assert_int_equal(rt_drop_log_new(loop, describe_dropped_packet, &samples, &logs[i], NULL), 0);
    assert_int_not_equal(rt_drop_log_group(logs[0]), rt_drop_log_group(logs[1]));
    rt_policy_table_set_log_group(table, rt_drop_log_group(logs[1]));
    send_datagrams(client, 1);
    assert_true(arrives(server, true));
    assert_int_equal(recvfrom(server, &byte, 1, 0, (struct sockaddr *)&from, &len), 1);
    set_policy("x", "p", DENY_ALL);
    (void)commit();

    send_datagrams(client, FLOOD);
    assert_int_equal(sendto(server, &byte, 1, 0, (struct sockaddr *)&from, len), 1);
    expect("others", "-cas81 -abu82");
    await_sample(&samples, "ingress 17 10.85.0.3 80\n");
    await_sample(&samples, "ingress reply 17 10.85.0.2 80\n");
    await_sample(&samples, "ingress 132 10.85.0.4 81\n");
    await_sample(&samples, "egress 17 fd00:85::2 82\n");
    AUTO(strv_free) char **lines = strv_split(buf_str(&samples), '\n');

    assert_true(strv_len(lines) < FLOOD / 10);
    assert_true(rt_policy_dropped_packets(kernel) > FLOOD);
    assert_int_equal(node_shell("nft list table inet oarsman0-policies | unshare --net nft -c -f -"), 0);
    for (size_t i = 0; i < ARRAY_LEN(logs); i++)
        rt_drop_log_free(logs[i]);
}

static atomic_int packets_left;

static void *send_packets(void *fd)
{
    while (packets_left-- > 0)
        (void)send(*(int *)fd, "", 1, 0);
    return NULL;
}

FACT(no_packet_passes_during_a_restart)
{
    AUTO(close) int server = open_at('b', 'u', "0.0.0.0", 80);
    AUTO(close) int client = open_at('a', 'u', "10.85.0.3", 80);
    pthread_t sender;

    set_policy("x", "p", DENY_ALL);
    (void)commit();
    packets_left = 2000000;
    assert_int_equal(pthread_create(&sender, NULL, send_packets, &client), 0);
    for (int i = 0; i < 10; i++) {
        stop_agent();
        start_agent();
        assert_true(rt_policy_status(kernel).is_inherited);
        set_policy("x", "p", DENY_ALL);
        (void)commit();
    }
    packets_left = 0;
    assert_int_equal(pthread_join(sender, NULL), 0);
    assert_false(arrives(server, false));
    assert_int_equal(node_shell("nft list tables | grep -q standby"), 1);
}
