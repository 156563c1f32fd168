/* SPDX-License-Identifier: Apache-2.0 */
/* How namespaces with large policies share a node with small ones. */
#include "base/limits.h"
#include "base/str.h"
#include "fact.h"
#include "policy_driver.h"

static struct policy_driver *driver;
static struct buf text = BUF_TEXT;
static int pods;

static void set_up(void)
{
    driver = policy_driver_new();
    pods = 0;
}

static void tear_down(void)
{
    policy_driver_free(driver);
    buf_done(&text);
}
EACH_FACT(set_up, tear_down);

/* Takes the JSON, which is written with single quotes. */
static void apply(char *json)
{
    for (char *quote = strchr(json, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    assert_int_equal(policy_driver_apply(driver, json, strlen(json)), 0);
    free(json);
}

static void add_pod(const char *ns, const char *node)
{
    pods++;
    apply(xasprintf("{'kind':'Pod','metadata':{'namespace':'%s','name':'p%d'},'spec':{'nodeName':'%s'},"
                    "'status':{'podIPs':[{'ip':'10.0.%d.%d'}]}}",
                    ns, pods, node, pods / 256, pods % 256));
}

static void remove_pod(const char *ns, int number)
{
    apply(xasprintf("{'kind':'Pod','metadata':{'namespace':'%s','name':'p%d','deletionTimestamp':'x'}}", ns, number));
}

enum shape { RULES, EXCEPTIONS, PORTS, NAMED_PORTS, SELECTORS, VALUES, SUBJECT_KEYS };

/* Each # in an item becomes the item's number, as two parts of an address in one with a dot before it. */
static const struct {
    const char *start, *item, *end;
} shapes[] = {
    [RULES] = { "'ingress':[", "{'from':[{'ipBlock':{'cidr':'172.16.#/32'}}]}", "]" },
    [EXCEPTIONS] = { "'ingress':[{'from':[{'ipBlock':{'cidr':'172.0.0.0/8','except':[", "'172.#.1/32'", "]}}]}]" },
    [PORTS] = { "'ingress':[{'ports':[", "{'port':1#}", "]}]" },
    [NAMED_PORTS] = { "'ingress':[{'ports':[", "{'port':'p#'}", "]}]" },
    [SELECTORS] = { "'ingress':[{'from':[",
                    "{'podSelector':{'matchExpressions':[{'key':'k#','operator':'DoesNotExist'}]}}", "]}]" },
    [VALUES] = { "'ingress':[{'from':[{'podSelector':{'matchExpressions':[{'key':'k','operator':'NotIn','values':[",
                 "'v#'", "]}]}}]}]" },
    [SUBJECT_KEYS] = { "'ingress':[{}],'podSelector':{'matchExpressions':[", "{'key':'k#','operator':'Exists'}", "]}" },
};

static void set_policy(const char *ns, const char *name, enum shape shape, int count)
{
    const char *item = shapes[shape].item;
    const char *mark = strchr(item, '#');
    struct buf json = BUF_TEXT;

    buf_printf(&json, "{'kind':'NetworkPolicy','metadata':{'namespace':'%s','name':'%s'},'spec':{%s", ns, name,
               shapes[shape].start);
    for (int i = 0; i < count; i++) {
        buf_printf(&json, "%s%.*s", i ? "," : "", (int)(mark - item), item);
        if (mark[-1] == '.')
            buf_printf(&json, "%d.%d%s", i / 256, i % 256, mark + 1);
        else
            buf_printf(&json, "%d%s", i, mark + 1);
    }
    buf_printf(&json, "%s}}", shapes[shape].end);
    apply(buf_take(&json));
}

static void add_tenant(const char *ns, enum shape shape, int count)
{
    set_policy(ns, ns, shape, count);
    add_pod(ns, "local");
}

/* Returns the whole table. */
static const char *commit(void)
{
    policy_driver_commit(driver, NULL);
    buf_clear(&text);
    policy_driver_write_table(driver, &text);
    return buf_str(&text);
}

static size_t count_in_table(const char *part)
{
    const size_t len = strlen(part);
    size_t count = 0;

    for (size_t i = 0; i + len <= text.len; i++)
        count += text.data[i] == part[0] && memcmp(text.data + i, part, len) == 0;
    return count;
}

static bool has_rules_of(const char *policy)
{
    AUTO(free) char *comment = xasprintf("comment \"%s\"", policy);

    return strstr(buf_str(&text), comment);
}

/* Returns the namespaces that have a new warning. The caller frees it. */
static char *take_warnings(void)
{
    AUTO(strv_free) char **names = strv_new();
    struct buf all = BUF_TEXT;
    struct policy_warning warning;

    while (policy_plan_next_warning(driver->plan, &warning))
        strv_push(&names, warning.namespace_);
    strv_sort(names);
    for (char **name = names; *name; name++)
        buf_printf(&all, "%s%s", all.len ? " " : "", *name);
    return buf_take(&all);
}

static void expect_warnings(const char *expected)
{
    AUTO(free) char *actual = take_warnings();

    assert_string_equal(actual, expected);
}

FACT(an_oversized_policy_isolates_and_allows_nothing_but_leaves_the_others_alone)
{
    static const int counts[] = { [RULES] = 12500,    [EXCEPTIONS] = 33000, [PORTS] = 12500,      [NAMED_PORTS] = 4100,
                                  [SELECTORS] = 4100, [VALUES] = 66000,     [SUBJECT_KEYS] = 8200 };

    add_tenant("x", RULES, 1);
    for (enum shape shape = 0; shape < ARRAY_LEN(counts); shape++) {
        set_policy("x", "big", shape, counts[shape]);
        assert_non_null(strstr(commit(), "10.0.0.1 : goto ingress/x"));
        assert_false(has_rules_of("big"));
        assert_true(has_rules_of("x"));
        assert_string_equal(policy_plan_oversized(driver->plan), "x");
        expect_warnings("x");
    }
    set_policy("x", "big", RULES, 1);
    (void)commit();
    assert_true(has_rules_of("big"));
    assert_null(policy_plan_oversized(driver->plan));
}

static void set_peers_and_ports(const char *ns, int peers, int ports)
{
    struct buf json = BUF_TEXT;

    buf_printf(&json, "{'kind':'NetworkPolicy','metadata':{'namespace':'%s','name':'%s'},", ns, ns);
    buf_puts(&json, "'spec':{'ingress':[{'from':[");
    for (int i = 0; i < peers; i++)
        buf_printf(&json, "%s{'podSelector':{}}", i ? "," : "");
    buf_puts(&json, "],'ports':[");
    for (int i = 0; i < ports; i++)
        buf_printf(&json, "%s{'port':%d}", i ? "," : "", 1000 + i);
    buf_puts(&json, "]}]}}");
    apply(buf_take(&json));
    add_pod(ns, "local");
}

FACT(a_rule_cannot_lead_a_packet_through_millions_of_pairs_of_peers_and_ports)
{
    set_peers_and_ports("x", 2000, 2000);
    set_peers_and_ports("y", 200, 200);
    assert_non_null(strstr(commit(), "10.0.0.1 : goto ingress/x"));
    assert_false(has_rules_of("x"));
    assert_true(has_rules_of("y"));
    expect_warnings("x");
}

FACT(a_policy_whose_selector_is_too_large_isolates_all_pods_of_its_namespace)
{
    add_tenant("x", SUBJECT_KEYS, 8000);
    assert_null(strstr(commit(), "10.0.0.1 : goto"));
    set_policy("x", "x", SUBJECT_KEYS, 8200);
    assert_non_null(strstr(commit(), "10.0.0.1 : goto ingress/x"));
}

/* The API server stores it, but it needs more memory than the decoder grants to one object. */
FACT(a_policy_that_is_too_large_to_decode_isolates_only_its_own_namespace)
{
    struct buf json = BUF_TEXT;

    buf_puts(&json, "{'kind':'NetworkPolicy','metadata':{'namespace':'x','name':'big'},'spec':{'ingress':[{}");
    for (int i = 0; i < 750000; i++)
        buf_puts(&json, ",{}");
    buf_puts(&json, "]}}");
    apply(buf_take(&json));
    add_pod("x", "local");
    add_tenant("y", RULES, 1);
    assert_non_null(strstr(commit(), "10.0.0.1 : goto ingress/x"));
    assert_false(has_rules_of("big"));
    assert_true(has_rules_of("y"));
    expect_warnings("x");
}

FACT(an_unknown_field_of_a_policy_is_named)
{
    set_policy("x", "known", RULES, 1);
    apply(xstrdup("{'kind':'NetworkPolicy','metadata':{'namespace':'x','name':'new'},'spec':{'priority':1}}"));
    assert_null(policy_plan_unknown_field(driver->plan, "x", "known"));
    assert_string_equal(policy_plan_unknown_field(driver->plan, "x", "new"), "spec.priority");
}

FACT(a_large_namespace_has_rules_only_while_it_has_a_pod)
{
    set_policy("x", "x", RULES, 200);
    (void)commit();
    assert_true(policy_table_is_empty(driver->table));
    add_pod("x", "local");
    assert_non_null(strstr(commit(), "10.0.0.1 : goto medium-ingress/x"));
    remove_pod("x", 1);
    (void)commit();
    assert_true(policy_table_is_empty(driver->table));
}

FACT(many_small_namespaces_without_pods_get_a_limited_number_of_rules)
{
    for (int i = 0; i < 100; i++) {
        AUTO(free) char *ns = xasprintf("n%d", i);

        set_policy(ns, ns, RULES, 120);
    }
    set_policy("tiny", "tiny", RULES, 1);
    (void)commit();
    assert_true(has_rules_of("tiny"));
    assert_in_range(count_in_table("comment"), 1, 2048);
    expect_warnings("");
}

FACT(the_most_expensive_namespaces_lose_when_the_node_is_full)
{
    add_tenant("a", RULES, 12000);
    add_tenant("b", RULES, 11000);
    add_tenant("c", RULES, 9700);
    (void)commit();
    expect_warnings("");
    add_tenant("small", RULES, 100);
    assert_non_null(strstr(commit(), "10.0.0.1 : goto ingress/a"));
    expect_warnings("a");
    assert_true(!has_rules_of("a") && has_rules_of("b") && has_rules_of("c") && has_rules_of("small"));
    add_pod("a", "local");
    expect_warnings("a");
    remove_pod("c", 3);
    (void)commit();
    assert_true(has_rules_of("a"));
    assert_null(policy_plan_oversized(driver->plan));
}

FACT(the_namespaces_with_the_most_selectors_lose_some_when_the_node_has_too_many)
{
    add_tenant("a", SELECTORS, 2000);
    add_tenant("b", SELECTORS, 2000);
    (void)commit();
    expect_warnings("");
    add_tenant("small", SELECTORS, 200);
    (void)commit();
    expect_warnings("a b");
    assert_in_range(count_in_table("set pods-"), 2 * 200, 2 * LIMIT_POLICY_NODE_GROUPS);
    remove_pod("b", 2);
    (void)commit();
    assert_null(policy_plan_oversized(driver->plan));
}

FACT(the_selectors_of_a_namespace_match_a_limited_number_of_addresses)
{
    enum { COUNT = 200, PODS = 600 };

    add_tenant("x", SELECTORS, COUNT);
    (void)commit();
    for (int i = 0; i < PODS; i++)
        add_pod("x", "other");
    (void)commit();
    assert_in_range(count_in_table("10.0.1.1,"), COUNT / 2, 100000 / PODS);
    expect_warnings("x");
    for (int i = 0; i < PODS; i++)
        remove_pod("x", 2 + i);
    (void)commit();
    assert_null(policy_plan_oversized(driver->plan));
    assert_int_equal(count_in_table("set pods-"), 2 * (COUNT + 1));
}

FACT(no_rule_has_an_anonymous_set_and_no_transaction_is_large)
{
    add_tenant("a", RULES, 4000);
    add_tenant("b", EXCEPTIONS, 30000);
    add_tenant("c", PORTS, 4000);
    (void)commit();
    expect_warnings("");
    assert_int_equal(count_in_table("addr {"), 0);
    assert_in_range(count_in_table("flags interval"), 1, 16);
    assert_in_range(driver->max_step_bytes, 1, 256 * KIB);
}

FACT(an_edit_writes_only_the_parts_that_have_changed)
{
    AUTO(buf_done) struct buf log = BUF_TEXT;

    add_tenant("a", RULES, 4000);
    add_tenant("b", RULES, 4000);
    const size_t whole = strlen(commit());

    set_policy("a", "a", RULES, 4001);
    policy_driver_commit(driver, &log);
    assert_in_range(log.len, 1, whole / 50);
    assert_null(strstr(buf_str(&log), "ingress/b"));
}

FACT(a_small_namespace_is_in_the_next_commit_while_others_keep_editing)
{
    AUTO(buf_done) struct buf log = BUF_TEXT;

    for (int i = 0; i < 600; i++)
        add_pod("large", "other");
    add_pod("large", "local");
    for (int round = 0; round < 30; round++) {
        AUTO(free) char *name = xasprintf("v%d", round);

        set_policy("large", "large", SELECTORS, 100 + round);
        for (int i = 0; i < 8; i++) {
            AUTO(free) char *ns = xasprintf("n%d", i);

            set_policy(ns, ns, RULES, 90 + round);
        }
        set_policy("victim", name, RULES, 1);
        buf_clear(&log);
        (void)policy_driver_pass(driver, &log);
        assert_non_null(strstr(buf_str(&log), name));
    }
    policy_driver_write_table(driver, &text);
    assert_true(has_rules_of("large") && has_rules_of("n0") && has_rules_of("n7"));
}

FACT(a_new_pod_is_committed_between_two_edits_of_another_namespace)
{
    AUTO(buf_done) struct buf log = BUF_TEXT;

    add_tenant("victim", RULES, 1);
    add_tenant("editor", RULES, 50);
    (void)commit();
    add_pod("victim", "local");
    set_policy("editor", "editor", RULES, 51);
    (void)policy_driver_pass(driver, &log);
    assert_non_null(strstr(buf_str(&log), "10.0.0.3 : goto ingress/victim"));
    assert_null(strstr(buf_str(&log), "editor"));
    (void)policy_driver_pass(driver, &log);
    assert_non_null(strstr(buf_str(&log), "editor"));
}

FACT(the_plan_is_incomplete_until_the_listed_policies_are_compiled)
{
    for (int i = 0; i < 600; i++)
        add_pod("x", "other");
    add_tenant("x", RULES, 1);
    (void)commit();
    set_policy("x", "x", SELECTORS, 100);
    policy_plan_mark_listed(driver->plan);
    assert_true(policy_plan_update(driver->plan, POLICY_UPDATE_WHOLE));
    assert_true(policy_plan_is_incomplete(driver->plan));
    while (policy_plan_update(driver->plan, POLICY_UPDATE_WHOLE))
        continue;
    assert_false(policy_plan_is_incomplete(driver->plan));
}

FACT(failures_of_nft_close_the_largest_namespaces_first_and_never_a_small_one)
{
    add_tenant("small", RULES, 100);
    add_tenant("a", RULES, 200);
    add_tenant("b", RULES, 300);
    (void)commit();
    assert_true(policy_plan_suspend_largest(driver->plan));
    (void)policy_plan_update(driver->plan, POLICY_UPDATE_WHOLE);
    buf_clear(&text);
    policy_driver_write_table(driver, &text);
    assert_true(has_rules_of("a") && !has_rules_of("b"));
    assert_non_null(strstr(commit(), "10.0.0.3 : goto ingress/b"));
    expect_warnings("b");
    assert_true(policy_plan_suspend_largest(driver->plan));
    assert_false(policy_plan_suspend_largest(driver->plan));
    set_policy("a", "a", RULES, 1);
    (void)commit();
    assert_true(has_rules_of("small") && has_rules_of("a") && !has_rules_of("b"));
    policy_plan_resume_all(driver->plan);
    (void)commit();
    assert_true(has_rules_of("b"));
}
