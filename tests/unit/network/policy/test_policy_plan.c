/* SPDX-License-Identifier: Apache-2.0 */
/* What a change of a policy, a namespace or a pod changes in the table. test_network_policy.c tests the packets. */
#include "plan.h"

#include "fact_object.h"
#include "k8s/network_policy.h"
#include "policy_driver.h"

static struct policy_driver *driver;
static struct rt_policy_table *table;
static struct policy_plan *plan;
static struct buf text = BUF_TEXT;

static void set_up(void)
{
    driver = policy_driver_new();
    table = driver->table;
    plan = driver->plan;
}

static void tear_down(void)
{
    policy_driver_free(driver);
    buf_done(&text);
}
EACH_FACT(set_up, tear_down);

static void set_policy(const char *ns, const char *spec)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'name':'p'},'spec':{%s}}", spec);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&stored_policy_type, json);

    policy_plan_set_policy(plan, ns, "p", o);
}

static void set_peer(const char *ns, const char *name, const char *app, const char *spec)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'labels':{'app':'%s'}},'spec':{%s},'status':{'podIPs':[{'ip':'10.2.0.2'}]}}",
                           app, spec);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&peer_pod_type, json);

    policy_plan_set_pod(plan, ns, name, policy_pod_new_remote(o));
}

static const struct policy_pod *local;

static void set_local_as(const char *ns, const char *json)
{
    static const char *const address = "fd00::2";
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&k8s_pod_type, json);
    struct policy_pod *pod = policy_pod_new_local(o, (struct rt_strings){ &address, 1 }, "oar1");

    policy_plan_set_pod(plan, ns, "local", pod);
    local = pod;
}

/* Returns the state of the last local pod. */
static enum policy_pod_state local_state(const char *ns)
{
    return policy_plan_pod_state(plan, ns, local, policy_plan_revision(plan, ns));
}

static void set_local(const char *ns)
{
    set_local_as(ns, "{}");
}

static void set_namespace(const char *name, const char *team)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'labels':{'team':'%s'}}}", team);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&peer_namespace_type, json);

    policy_plan_set_namespace(plan, name, o);
}

/* Returns the changes as input for nft. */
static const char *commit(void)
{
    buf_clear(&text);
    policy_driver_commit(driver, &text);
    return buf_str(&text);
}

#define FROM_WEB "'ingress':[{'from':[{'podSelector':{'matchLabels':{'app':'web'}}}]}]"
#define PEER     " element inet t pods-2-v4 { 10.2.0.2 }\n"

FACT(there_is_a_table_only_while_there_are_policies)
{
    set_local("x");
    assert_string_equal(commit(), "");
    assert_true(policy_table_is_empty(table));
    set_policy("x", FROM_WEB);
    (void)commit();
    assert_false(policy_table_is_empty(table));
    policy_plan_set_policy(plan, "x", "p", NULL);
    (void)commit();
    assert_true(policy_table_is_empty(table));
    assert_false(policy_plan_needs(plan, PEERS_PODS));
}

FACT(pods_and_namespaces_are_watched_only_when_needed)
{
    static const struct {
        const char *spec;
        bool pods, namespaces;
    } cases[] = {
        { "'ingress':[{'from':[{'namespaceSelector':{'matchLabels':{'a':'b'}}}]}]", true, true },
        { "'ingress':[{'from':[{'namespaceSelector':{}}]}]", true, false },
        { "'ingress':[{'from':[{'ipBlock':{'cidr':'10.0.0.0/8'}}],'ports':[{'port':'http'}]}]", false, false },
        { "'egress':[{'ports':[{'port':'http'}]}]", true, false },
        { "'policyTypes':['Egress']," FROM_WEB, false, false },
        { "'podSelector':{'matchLabels':{'a':'b'}}," FROM_WEB, false, false },
    };

    set_local("x");
    set_policy("elsewhere", cases[0].spec);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_policy("x", cases[i].spec);
        (void)commit();
        if (policy_plan_needs(plan, PEERS_PODS) != cases[i].pods ||
            policy_plan_needs(plan, PEERS_NAMESPACES) != cases[i].namespaces)
            fail_msg("%s", cases[i].spec);
    }
}

FACT(missing_peers_delay_only_the_namespaces_that_need_them)
{
    policy_plan_set_missing_peers(plan, PEERS_PODS);
    set_policy("x", "'policyTypes':['Egress']");
    set_local("x");
    (void)commit();
    set_policy("x", FROM_WEB);
    set_local("x");
    assert_string_equal(commit(), "");
    assert_int_equal(local_state("x"), POLICY_POD_WAITING);
    set_policy("y", FROM_WEB);
    assert_non_null(strstr(commit(), "chain ingress/y {"));
    set_local("y");
    assert_null(strstr(commit(), "goto ingress/y"));
    assert_int_equal(local_state("y"), POLICY_POD_WAITING);
    policy_plan_set_pod(plan, "y", "local", NULL);
    policy_plan_set_missing_peers(plan, 0);
    assert_non_null(strstr(commit(), "fd00::2 : goto ingress/x"));
    policy_plan_set_pod(plan, "x", "local", NULL);
    assert_false(policy_plan_needs(plan, PEERS_PODS));
    assert_true(policy_plan_uses(plan, PEERS_PODS));
}

FACT(a_new_label_isolates_a_running_pod_before_the_peers_are_listed)
{
    policy_plan_set_missing_peers(plan, PEERS_PODS);
    set_policy("x", "'podSelector':{'matchLabels':{'closed':'yes'}}," FROM_WEB);
    set_local("x");
    assert_null(strstr(commit(), "fd00::2 : goto ingress/x"));
    set_local_as("x", "{'metadata':{'labels':{'closed':'yes'}}}");
    assert_non_null(strstr(commit(), "fd00::2 : goto ingress/x"));
}

FACT(a_pods_start_adds_only_elements)
{
    set_policy("x", "'policyTypes':['Egress'],'egress':[{}]");
    (void)commit();
    set_local("x");
    assert_string_equal(commit(), "add element inet t pods-1-v6 { fd00::2 }\n"
                                  "add element inet t egress-v6 { fd00::2 : goto egress/x }\n"
                                  "add element inet t hairpin-v6 { fd00::2 . fd00::2 }\n");
    set_local("x");
    assert_string_equal(commit(), "");
}

FACT(an_address_is_a_peer_while_any_matching_pod_has_it)
{
    set_policy("x", FROM_WEB);
    (void)commit();
    set_peer("y", "elsewhere", "web", "");
    set_peer("x", "host", "web", "'hostNetwork':true");
    assert_string_equal(commit(), "");
    set_peer("x", "old", "web", "");
    assert_string_equal(commit(), "add" PEER);
    set_peer("x", "new", "web", "");
    policy_plan_set_pod(plan, "x", "old", NULL);
    assert_string_equal(commit(), "");
    set_peer("x", "new", "db", "");
    assert_string_equal(commit(), "delete" PEER);
}

FACT(a_namespace_matches_only_with_known_labels)
{
    set_policy("x", "'ingress':[{'from':[{'namespaceSelector':{'matchExpressions':"
                    "[{'key':'team','operator':'NotIn','values':['red']}]}}]}]");
    (void)commit();
    set_peer("y", "a", "web", "");
    assert_string_equal(commit(), "");
    set_namespace("y", "blue");
    assert_string_equal(commit(), "add" PEER);
    set_namespace("y", "red");
    assert_string_equal(commit(), "delete" PEER);
}

FACT(a_named_port_is_that_of_a_container_or_sidecar_with_the_same_protocol)
{
    set_policy("x", "'egress':[{'ports':[{'port':'p'}]}]");
    (void)commit();
    set_peer("y", "a", "web",
             "'containers':[{'ports':[{'name':'p','containerPort':1,'protocol':'UDP'}]}],"
             "'initContainers':[{'ports':[{'name':'p','containerPort':2}]},"
             "{'restartPolicy':'Always','ports':[{'name':'p','containerPort':3}]}]");
    assert_string_equal(commit(), "add element inet t ports-2-v4 { 10.2.0.2 . 3 }\n");
}

FACT(a_policys_change_leaves_other_namespaces_and_unchanged_sets_alone)
{
    set_peer("x", "a", "web", "");
    set_policy("x", FROM_WEB);
    set_policy("other", FROM_WEB);
    (void)commit();
    set_policy("x", FROM_WEB);
    assert_string_equal(commit(), "");
    set_policy("x", FROM_WEB ",'egress':[{}]");
    const char *changes = commit();
    assert_non_null(strstr(changes, "flush chain inet t egress/x\n"));
    assert_null(strstr(changes, "other"));
    assert_null(strstr(changes, "element"));
}

FACT(with_many_policies_a_namespace_gets_rules_with_its_first_pod)
{
    for (int i = 0; i <= LIMIT_POLICY_EAGER; i++) {
        AUTO(free) char *ns = xasprintf("n%d", i);
        set_policy(ns, FROM_WEB);
    }
    assert_string_equal(commit(), "");
    set_local("n7");
    assert_non_null(strstr(commit(), "chain ingress/n7 {"));
}

FACT(blocks_become_disjoint_ranges)
{
#define BLOCK(cidr, except) "{'ipBlock':{'cidr':'" cidr "','except':[" except "]}}"
    static const struct {
        const char *peers, *ranges;
    } cases[] = {
        { BLOCK("010.1.2.3/16", ""), "10.1.0.0-10.1.255.255" },
        { BLOCK("0.0.0.0/0", "'255.0.0.0/8','0.0.0.0/8'"), "1.0.0.0-254.255.255.255" },
        { BLOCK("1.0.0.0/8", "'1.1.1.0/24','1.1.0.0/16'"), "1.0.0.0-1.0.255.255 1.2.0.0-1.255.255.255" },
        { BLOCK("1.0.0.0/24", "'1.0.0.0/25'") "," BLOCK("1.0.0.7/32", ""), "1.0.0.7 1.0.0.128-1.0.0.255" },
        { BLOCK("1.0.0.8/30", "") "," BLOCK("1.0.0.0/24", ""), "1.0.0.0-1.0.0.255" },
        { BLOCK("fd00::/112", "'fd00::100/120'"), "fd00::-fd00::ff fd00::200-fd00::ffff" },
        { BLOCK("1.0.0.0/24", "'1.0.0.0/25','1.0.0.128/25'"), "" },
        { BLOCK("1.0.0.0/24", "'invalid'"), "" },
        { "{'futureSelector':{}}", "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *spec = xasprintf("'ingress':[{'from':[%s]}]", cases[i].peers), *ns = xasprintf("n%zu", i);
        set_policy(ns, spec);
        AUTO(strv_free) char **words = strv_split(commit(), ' ');
        AUTO(buf_done) struct buf ranges = BUF_TEXT;

        for (size_t k = 2; words[k - 2] && words[k - 1] && words[k]; k++)
            if (str_eq(words[k - 2], "saddr") && words[k - 1][0] != '@')
                buf_printf(&ranges, "%s%s", ranges.len ? " " : "", words[k - 1]);
        assert_string_equal(buf_str(&ranges), cases[i].ranges);
    }
}

/* An empty rule or selector differs from an absent one, and a snapshot stores the encoded policy. */
FACT(a_policy_keeps_its_empty_objects_when_it_is_encoded)
{
    static const char json[] = "{'podSelector':{},'ingress':[{},{'ports':[{'protocol':'UDP'},{'port':80,'endPort':90}],"
                               "'from':[{'podSelector':{},'namespaceSelector':{}}]}]}";
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&k8s_network_policy_spec_type, json);

    assert_int_equal(json_encode(&k8s_network_policy_spec_type, k8s_object_get(o), &text), 0);
    assert_string_equal(buf_str(&text), fact_json(json));
}
