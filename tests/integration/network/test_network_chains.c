/* SPDX-License-Identifier: Apache-2.0 */
/* The kubelet's iptables chains, with the machine's iptables in a network namespace of the test. */
#include "base/clock.h"
#include "base/loop.h"
#include "fact.h"
#include "network/util_chains.h"
#include "node.h"

#define HAS_ALL                                                                                 \
    "iptables -t mangle -S KUBE-IPTABLES-HINT && ip6tables -t mangle -S KUBE-IPTABLES-HINT && " \
    "iptables -S KUBE-FIREWALL | grep -e '! -s 127.0.0.0/8 -d 127.0.0.0/8 .* -j DROP'"

static struct loop *loop;
static struct rt_util_chains *chains;
static int reports, last_code;

static void on_changed(void *user, const char *program, const struct err *err)
{
    (void)user;
    print_message("    %s: %s\n", program, err ? err->msg : "ok");
    reports++;
    last_code = err ? err->code : 0;
}

static void start_chains(void)
{
    const int64_t end_ms = clock_boot_ms() + 60000;

    reports = 0;
    chains = rt_util_chains_new(loop, &(struct rt_util_chains_opts){ .check_ms = 50, .changed = on_changed });
    while (reports < 2 && clock_boot_ms() < end_ms)
        (void)loop_once(loop, 100);
    assert_int_equal(reports, 2);
}

static void enter(void)
{
    node_enter();
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void leave(void)
{
    loop = loop_free(loop);
}
ALL_FACTS(enter, leave);

static void stop_chains(void)
{
    chains = rt_util_chains_free(chains);
}
EACH_FACT(NULL, stop_chains);

FACT(a_restart_adds_no_rule_twice)
{
    start_chains();
    stop_chains();
    start_chains();
    assert_int_equal(last_code, 0);
    assert_int_equal(node_shell(HAS_ALL), 0);
    AUTO(free) char *count = node_output("iptables -S | grep -c '^-A .*KUBE-FIREWALL'");
    assert_string_equal(count, "3\n");
}

FACT(the_chains_return_after_a_firewall_reload)
{
    start_chains();
    assert_int_equal(node_shell("printf '*%s\\nCOMMIT\\n' filter mangle | iptables-restore"), 0);
    const int64_t end_ms = clock_boot_ms() + 60000;
    while (node_shell("{ " HAS_ALL "; } >/dev/null 2>&1") != 0 && clock_boot_ms() < end_ms)
        for (int i = 0; i < 10; i++)
            (void)loop_once(loop, 50);
    assert_int_equal(node_shell(HAS_ALL), 0);
}

FACT(a_machine_without_iptables_is_reported)
{
    AUTO(free) char *path = xstrdup(getenv("PATH"));

    assert_int_equal(setenv("PATH", "/nonexistent", 1), 0);
    start_chains();
    assert_int_equal(setenv("PATH", path, 1), 0);
    assert_int_equal(last_code, -ENOENT);
}
