/* SPDX-License-Identifier: Apache-2.0 */
/* Whatever another program does to our nftables tables is undone, and our own commits cause no repair. */
#include <arpa/inet.h> /* It must precede the kernel's headers. */
#include <fcntl.h>
#include <linux/netfilter.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/loop.h"
#include "fact.h"
#include "fact_object.h"
#include "k8s/pod.h"
#include "kernel/nft.h"
#include "kernel/nft_transaction.h"
#include "network/policy.h"
#include "network/services.h"
#include "node.h"
#include "plan.h"

#define RUN(command) assert_int_equal(node_shell(command), 0)
#define NFT          "/tmp/wrapped-nft"
#define SAVED        "/tmp/saved.nft"

enum { GIVE_UP_MS = 60000, QUIET_ROUNDS = 10 };

/* It gives nft another pid than the one that was started. After the first input that matches /tmp/trigger, it loads the
 * saved firewall before it exits. */
static const char wrapper[] = "#!/bin/sh -e\n"
                              "input=$(cat)\n"
                              "echo \"$input\" | nft \"$@\"\n"
                              "echo \"$input\" | grep -qsf /tmp/trigger || exit 0\n"
                              "rm /tmp/trigger\n"
                              "(echo flush ruleset; cat " SAVED ") | nft -f -\n"
                              "sleep 0.1\n";

static struct loop *loop;
static struct rt_network *network;
static struct rt_services *services;
static struct rt_policy_table *table;
static struct policy_plan *plan;
static struct rt_policy *policy;
static bool services_are_synced;

static void enter(void)
{
    node_enter();
    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, NFT, wrapper, strlen(wrapper), 0700, 0, NULL), 0);
    (void)node_add_netns("a");
    (void)node_add_netns("b");
}
ALL_FACTS(enter, NULL);

static void on_sync(void *user, const struct err *err)
{
    (void)user;
    services_are_synced = !err;
}

static void on_policy_changed(void *user)
{
    const enum policy_update_mode mode = rt_policy_status(policy).awaits_whole_commit ? POLICY_UPDATE_WHOLE
                                                                                      : POLICY_UPDATE_PACED;

    (void)user;
    while (policy_plan_update(plan, mode))
        ;
    rt_policy_commit(policy);
}

static void start_agent(void)
{
    const struct rt_network_config config = { .cidr = NODE_CIDR ",fd00:85::/64", .nft = NFT };

    assert_int_equal(node_start(loop, &config, &network, NULL), 0);
    rt_services_enable_forwarding(network);
    services = rt_services_new(
        loop, &(struct rt_services_config){
                  .table = "oarsman0" RT_SERVICES_TABLE, .bridge = "oarsman0", .nft = NFT, .on_sync = on_sync });
    table = rt_policy_table_new();
    plan = policy_plan_new(table);
    assert_int_equal(rt_policy_new(network, table, on_policy_changed, NULL, &policy, &(struct err)ERR_INIT), 0);
}

static void stop_agent(void)
{
    rt_policy_free(policy);
    policy_plan_free(plan);
    rt_policy_table_free(table);
    rt_services_free(services, true);
    rt_network_drain(network);
    rt_network_free(network);
}

static void tear_down(void)
{
    (void)node_sweep(loop, network, NULL);
    stop_agent();
    RUN("nft flush ruleset");
}

static void set_policy(const char *json)
{
    AUTO(k8s_object_unref) struct k8s_object *o = json ? fact_object(&stored_policy_type, json) : NULL;

    policy_plan_set_policy(plan, "x", "p", o);
    on_policy_changed(NULL);
}

/* Each version has another Service, and a policy for another port. */
static void begin_version(int version)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'p'},'spec':{'ingress':[{'ports':[{'port':%d}]}]}}", version);
    AUTO(k8s_object_unref) struct k8s_object *pod = fact_object(&k8s_pod_type, "{}");
    const char *address = "10.85.0.2";
    const struct ip_endpoint endpoint = { ip_address_parse(address), 80 };
    const struct rt_frontend frontend = { .kind = RT_FRONTEND_CLUSTER_IP,
                                          .at = { ip_address_parse("10.96.0.1"), (uint16_t)version },
                                          .cluster = { &endpoint, 1 },
                                          .affinity_s = version == 1 ? 60 : 0 };

    services_are_synced = false;
    rt_services_set(services, "test", &frontend, 1);
    rt_services_set_ranges(services, NULL, 0);
    rt_services_complete(services);
    policy_plan_set_pod(plan, "x", "a", policy_pod_new_local(pod, (struct rt_strings){ &address, 1 }, "oarsmana"));
    set_policy(json);
}

static void wait_for_commits(void)
{
    for (const int64_t end = clock_boot_ms() + GIVE_UP_MS; clock_boot_ms() < end; (void)loop_once(loop, 20))
        if (services_are_synced && rt_policy_is_installed(policy, rt_policy_generation(policy, RT_POLICY_ALL_CLASSES)))
            return;
    fail_msg("the commits do not end");
}

static void attach(const char *name, uint16_t host_port)
{
    AUTO(free) char *netns = xasprintf("/tmp/ns/%s", name);
    const struct rt_port_mapping port = { RT_TCP, 80, host_port, NULL };
    const struct rt_network_pod pod = { .sandbox_id = name, .netns_path = netns, .ports = &port, .ports_len = 1 };
    const struct node_result result = node_attach(loop, network, &pod);

    assert_string_equal(result.err.msg, "");
}

/* Writes the rule set without what depends on history: the order, and the chains of Services that may stay unused. */
#define LIST_RULES                                                                                  \
    "nft -s list ruleset | sed -E '/chain (one_of|policy)_/,/}/d; /map .*_endpoints/,/typeof/d' | " \
    "sed -E '/set gone/,/^\\t}/d' | "                                                               \
    "sed -E 's/elements = //; s/[,{}]/\\n/g' | sed -E 's/^\\s+|\\s+$//g' | grep . | LC_ALL=C sort"

static void wait_for_rules(const char *after)
{
    for (const int64_t end = clock_boot_ms() + GIVE_UP_MS; clock_boot_ms() < end;) {
        for (int i = 0; i < QUIET_ROUNDS; i++)
            (void)loop_once(loop, 5);
        if (nft_own_commits().started != nft_own_commits().ended)
            continue;
        if (node_shell(LIST_RULES " | diff /tmp/expected - >/dev/null") == 0)
            return;
    }
    (void)node_shell(LIST_RULES " | diff /tmp/expected -");
    fail_msg("not repaired after: %s", after);
}

/* Saves a first version of all tables, and then installs a second one. */
static void set_up(void)
{
    start_agent();
    attach("a", 8080);
    begin_version(1);
    wait_for_commits();
    RUN("nft list ruleset >" SAVED);
    attach("b", 8081);
    begin_version(2);
    wait_for_commits();
    RUN(LIST_RULES " >/tmp/expected");
}
EACH_FACT(set_up, tear_down);

FACT(each_kind_of_change_is_undone)
{
    static const char *const changes[] = {
        "(echo flush ruleset; cat " SAVED ") | nft -f -",
        "nft -f " SAVED,
        "nft 'delete table bridge oarsman0; flush table bridge oarsman0-policies'",
        "nft 'flush chain inet oarsman0 postrouting; flush chain inet oarsman0-services masquerading'",
        "nft 'delete element inet oarsman0 hostports { tcp . 8081 }; flush map inet oarsman0-services port4_dispatch'",
        "nft 'add element inet oarsman0-services port4_dispatch { 10.96.0.1 . icmp . 1 : drop }'",
        "for t in '' -services -policies; do nft \"add table inet oarsman0$t { flags dormant; }\"; done",
        "for t in '' -services -policies; do\n"
        "  nft \"add chain inet oarsman0$t c { type filter hook input priority 0; policy drop; }\"\n"
        "done",
        "nft 'add chain inet oarsman0-services check_input { policy drop; }; add table inet oarsman0-policies-standby'",
    };

    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        RUN(changes[i]);
        RUN("! " LIST_RULES " | diff /tmp/expected - >/dev/null");
        wait_for_rules(changes[i]);
    }
}

FACT(a_saved_firewall_does_not_bring_back_deleted_policies)
{
    set_policy(NULL);
    wait_for_commits();
    RUN(LIST_RULES " >/tmp/expected && ! grep -q policies /tmp/expected");
    RUN("nft -f " SAVED);
    wait_for_rules("a reload");
}

FACT(a_firewall_that_was_loaded_while_the_agent_was_down_is_replaced)
{
    stop_agent();
    RUN("nft -f " SAVED
        " && for t in '' -services -policies; do nft \"add table inet oarsman0$t { flags dormant; }\"; done");
    start_agent();
    begin_version(2);
    wait_for_rules("a restart");
    assert_false(rt_network_is_trusting(network));
}

FACT(a_reload_before_the_end_of_our_own_commit_is_noticed)
{
    static const char *const suffixes[] = { "", RT_SERVICES_TABLE, RT_NETWORK_POLICIES_TABLE };

    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        AUTO(free)
        char *command = xasprintf(
            "table=oarsman0%s; echo \"table inet $table\\$\" >/tmp/trigger; nft flush table inet $table", suffixes[i]);

        RUN(command);
        wait_for_rules(command);
        RUN("[ ! -e /tmp/trigger ]");
    }
}

/* ---- the watch alone ---- */

static struct nft_watch watch;
static struct nft_runner runner;
static int reports;
static bool has_run;

static void on_report(struct nft_watch *w)
{
    (void)w;
    reports++;
}

static void on_run(struct nft_batch *b, const struct err *err)
{
    (void)b;
    assert_null(err);
    has_run = true;
}

static void start_watch(void)
{
    reports = 0;
    RUN("nft 'table inet ours { set s { type mark; }; }; table inet other { set s { type mark; }; }; table ip ours'");
    nft_runner_init(&runner, loop, NFT, &watch);
    assert_int_equal(nft_watch_start(&watch, loop, &(struct nft_watch_opts){ { "ours" }, on_report, NULL }, NULL), 0);
}

static void stop_watch(void)
{
    nft_runner_done(&runner);
    nft_watch_stop(&watch);
    RUN("nft flush ruleset");
}
EACH_FACT(start_watch, stop_watch);

static int count_reports(void)
{
    for (int i = 0; i < QUIET_ROUNDS; i++)
        (void)loop_once(loop, 15);
    return TAKE(reports, 0);
}

#define MANY_ELEMENTS(table) "echo \"flush set inet " table " s; add element inet " table " s { $(seq -s, 3000) }\""

/* concurrent is a command that runs after nft has been started. */
static void run_own(char *text, const char *concurrent)
{
    struct nft_batch batch = { .whole = false };

    has_run = false;
    nft_run(&runner, &batch, text, on_run);
    while (list_empty(&runner.running) && !has_run)
        (void)loop_once(loop, 0);
    RUN(concurrent);
    while (!has_run)
        (void)loop_once(loop, 20);
}

static void commit_own_elements(uint32_t len)
{
    AUTO(nft_transaction_done) struct nft_transaction t = NFT_TRANSACTION_INIT(NFPROTO_INET, "ours");
    AUTO(close) int fd = nft_socket_open(NULL);

    for (uint32_t i = 0; i < len; i++)
        nft_transaction_add_element(&t, "s", &(struct nft_set_element){ .key = &i, .key_len = sizeof(i) });
    assert_int_equal(nft_transaction_commit(&t, fd, NULL), 0);
}

FACT(only_foreign_changes_of_the_watched_table_are_reported)
{
    commit_own_elements(10);
    run_own(xstrdup("add chain inet ours a\n"), "nft 'add chain inet other a; add chain ip ours a'");
    assert_int_equal(count_reports(), 0);
    run_own(xstrdup("add chain inet ours b\n"), "nft add chain inet ours c");
    assert_int_equal(count_reports(), 1);
    RUN("nft add element inet ours s { 10 }");
    commit_own_elements(11); /* This changes nothing, and so is no transaction. */
    assert_int_equal(count_reports(), 1);
}

FACT(lost_notifications_are_reported_unless_they_were_ours)
{
    assert_int_equal(setsockopt(watch.fd.fd, SOL_SOCKET, SO_RCVBUF, &(int){ 8192 }, sizeof(int)), 0);
    commit_own_elements(3000);
    run_own(node_output(MANY_ELEMENTS("ours")), "true");
    assert_int_equal(count_reports(), 0);
    RUN("(" MANY_ELEMENTS("other") "; echo flush set inet ours s) | nft -f -");
    assert_int_equal(count_reports(), 1);
    /* Another agent's repair could look like this one, so the next guess has to wait. */
    RUN(MANY_ELEMENTS("other") " | nft -f -");
    assert_int_equal(count_reports(), 0);
    RUN("nft add chain inet ours a");
    assert_int_equal(count_reports(), 1);
}
