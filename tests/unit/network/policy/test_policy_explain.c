/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions in the states of a plan that tests/cluster/connections cannot hold still. */
#include "explain.h"

#include "base/mem.h"
#include "fact.h"
#include "policy_driver.h"

static struct policy_driver *driver;
static const struct policy_pod *server;

static void apply_object(const char *text)
{
    AUTO(free) char *json = xstrdup(text);

    for (char *quote = strchr(json, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    assert_int_equal(policy_driver_apply(driver, json, strlen(json)), 0);
}

static void apply_policy(const char *name, const char *rules)
{
    AUTO(free)
    char *json = xasprintf("{'kind':'NetworkPolicy','metadata':{'name':'%s'},'spec':{'ingress':[%s]}}", name, rules);

    apply_object(json);
}

static void remember_server(void *user, struct policy_pod *pod)
{
    (void)user;
    server = pod;
}

static void create_server(void)
{
    driver = policy_driver_new();
    apply_object("{'kind':'Pod','metadata':{'name':'web'},'spec':{'nodeName':'local'},"
                 "'status':{'podIPs':[{'ip':'10.1.0.2'}]}}");
    policy_plan_each_pod(driver->plan, remember_server, NULL);
}

static void free_driver(void)
{
    policy_driver_free(driver);
}
EACH_FACT(create_server, free_driver);

static struct policy_decision decide_port(uint16_t port)
{
    const struct rt_policy_flow flow = { ip_address_parse("10.2.0.2"), { ip_address_parse("10.1.0.2"), port }, RT_TCP };

    return policy_plan_decide(driver->plan, server, RT_INGRESS, &flow);
}

FACT(the_rules_in_the_table_decide_until_a_change_has_been_compiled)
{
    apply_policy("p", "{'ports':[{'port':81}]},{'ports':[{'port':80}]}");
    assert_int_equal(decide_port(80).verdict, POLICY_NOT_ISOLATED);
    assert_true(decide_port(80).is_pending);
    policy_driver_commit(driver, NULL);
    assert_false(decide_port(80).is_pending);

    apply_policy("p", "");
    const struct policy_decision earlier = decide_port(80);

    assert_int_equal(earlier.verdict, POLICY_ALLOWED);
    assert_string_equal(earlier.reasons[0].policy, "p");
    assert_int_equal(earlier.reasons[0].rule_index, 1);
    assert_true(earlier.is_pending);
    policy_driver_commit(driver, NULL);
    assert_int_equal(decide_port(80).verdict, POLICY_DENIED);
}

FACT(a_policy_that_is_too_large_denies_what_it_names_and_says_so)
{
    AUTO(buf_done) struct buf rules = BUF_TEXT;

    for (int port = 1; port <= 7000; port++)
        buf_printf(&rules, "%s{'ports':[{'port':%d}]}", port > 1 ? "," : "", port);
    apply_policy("large", buf_str(&rules));
    policy_driver_commit(driver, NULL);
    const struct policy_decision decision = decide_port(80);

    assert_int_equal(decision.verdict, POLICY_DENIED);
    assert_string_equal(decision.reasons[0].policy, "large");
    assert_non_null(strstr(decision.warning, "allow nothing"));
}

FACT(only_a_rule_without_ports_allows_a_ping)
{
    apply_policy("p", "{'ports':[{'protocol':'TCP'}]}");
    policy_driver_commit(driver, NULL);
    assert_int_equal(decide_port(0).verdict, POLICY_DENIED);
    apply_policy("p", "{}");
    policy_driver_commit(driver, NULL);
    assert_int_equal(decide_port(0).verdict, POLICY_ALLOWED);
}

FACT(a_denial_names_a_limited_number_of_policies)
{
    for (int i = 0; i < POLICY_REASONS_MAX + 3; i++) {
        AUTO(free) char *name = xasprintf("p%d", i);

        apply_policy(name, "");
    }
    policy_driver_commit(driver, NULL);
    assert_int_equal(decide_port(80).reasons_len, POLICY_REASONS_MAX);
    assert_int_equal(decide_port(80).omitted_reasons, 3);
}
