/* SPDX-License-Identifier: Apache-2.0 */
/* Which policy the owner must add, so that other nodes let the connections of a virtual node's pods pass. */
#include "stand_in.h"

#include "fact_object.h"
#include "policy_driver.h"

static struct policy_driver *driver;
static struct policy_stand_ins stand_ins;
static struct buf remedies = BUF_TEXT;

#define APP(name) "{'matchLabels':{'app.kubernetes.io/name':'" name "'}}"
#define FRONT     "[{'podSelector':" APP("front") "}]"
#define STAND_IN(name) \
    "[{'podSelector':" APP(name) ",'namespaceSelector':{'matchLabels':{'kubernetes.io/metadata.name':'nodes'}}}]"
#define PLACEHOLDERS         STAND_IN("oarsman-placeholder")
#define DB                   "'podSelector':" APP("db")
#define INGRESS(ports, from) "'ingress':[{" ports "'from':" from "}],'policyTypes':['Ingress']"
#define EGRESS(ports, to)    "'egress':[{" ports "'to':" to "}],'policyTypes':['Egress']"
#define PORT(port)           "'ports':[{'port':" port "}],"

static void apply(const char *json)
{
    const char *text = fact_json(json);

    assert_int_equal(policy_driver_apply(driver, text, strlen(text)), 0);
}

static void add_pod(const char *ns, const char *app, const char *node, const char *address)
{
    AUTO(free)
    char *json =
        xasprintf("{'kind':'Pod','metadata':{'namespace':'%s','name':'%s-%s','labels':{'app.kubernetes.io/name':"
                  "'%s'}},'spec':{'nodeName':'%s','containers':[{'ports':[{'name':'%s','containerPort':80}]}]},"
                  "'status':{'podIPs':[{'ip':'%s'}]}}",
                  ns, app, address, app, node, app, address);

    apply(json);
}

static void set_policy(const char *name, const char *spec)
{
    AUTO(free)
    char *json =
        xasprintf("{'kind':'NetworkPolicy','metadata':{'namespace':'shop','name':'%s'},'spec':{%s}}", name, spec);

    apply(json);
}

static void set_up(void)
{
    driver = policy_driver_new();
    policy_plan_cover_cluster(driver->plan);
    stand_ins = (struct policy_stand_ins){ .are_placeholders = true };
    apply("{'kind':'Namespace','metadata':{'name':'shop'}}");
    apply("{'kind':'Namespace','metadata':{'name':'nodes','labels':{'kubernetes.io/metadata.name':'nodes'}}}");
    add_pod("nodes", "oarsman-virtual-node", "host", "10.0.0.9");
    add_pod("nodes", "oarsman-placeholder", "host", "10.0.0.2");
    add_pod("shop", "front", "local", "10.0.0.2");
    add_pod("shop", "db", "host", "10.0.0.1");
}

static void tear_down(void)
{
    policy_driver_free(driver);
    buf_done(&remedies);
}
EACH_FACT(set_up, tear_down);

static void collect(void *user, const struct policy_remedy *remedy)
{
    (void)user;
    assert_true(remedy->pod->is_local);
    buf_puts(&remedies, remedy->json);
}

static const char *find_remedies(void)
{
    policy_driver_commit(driver, NULL);
    buf_clear(&remedies);
    assert_int_equal(policy_plan_find_remedies(driver->plan, &stand_ins, 0, collect, NULL), 0);
    return buf_str(&remedies);
}

/* There is one remedy with this spec, and none after it has been applied. */
static void assert_remedy(const char *spec)
{
    AUTO(free) char *json = xstrdup(find_remedies());
    AUTO(free) char *end = xasprintf("','namespace':'shop'},'spec':{%s}}", spec);

    assert_true(str_has_prefix(json, fact_json("{'kind':'NetworkPolicy','apiVersion':'networking.k8s.io/v1',")));
    assert_string_equal(strstr(json, "\",\"namespace\":"), fact_json(end));
    apply(json);
    assert_string_equal(find_remedies(), "");
}

FACT(the_remedy_has_the_subjects_and_ports_of_the_rule)
{
    set_policy("p", DB "," INGRESS(PORT("'db'"), FRONT));
    assert_remedy(DB "," INGRESS(PORT("'db'"), PLACEHOLDERS));
}

FACT(an_egress_remedy_has_the_number_of_a_named_port)
{
    set_policy("p", DB "," EGRESS("'ports':[{'port':'front'},{'port':'absent'}],", FRONT));
    assert_remedy(DB "," EGRESS(PORT("80"), PLACEHOLDERS));
}

FACT(on_the_private_bridge_it_admits_the_outer_pod)
{
    stand_ins = (struct policy_stand_ins){ .outer_address = ip_address_parse("10.0.0.9") };
    set_policy("out", DB "," EGRESS("", FRONT));
    set_policy("p", "'podSelector':{}," INGRESS("", FRONT));
    set_policy("block", INGRESS("", "[{'ipBlock':{'cidr':'10.0.0.0/24'}}]"));
    assert_string_equal(find_remedies(), "");
    set_policy("block", INGRESS("", "[{'ipBlock':{'cidr':'10.0.0.0/24','except':['10.0.0.8/30']}}]"));
    assert_remedy("'podSelector':{}," INGRESS("", STAND_IN("oarsman-virtual-node")));
}

FACT(another_policy_is_enough_if_it_covers_the_subjects_and_the_ports)
{
    static const struct {
        const char *spec;
        bool is_enough;
    } cases[] = {
        { INGRESS("", "[]"), true },
        { INGRESS(PORT("'db'"), "[{'namespaceSelector':{}}]"), true },
        { DB "," INGRESS(PORT("70,'endPort':90"), PLACEHOLDERS), true },
        { DB "," INGRESS(PORT("81"), PLACEHOLDERS), false },
        { DB "," INGRESS(PORT("80,'protocol':'UDP'"), PLACEHOLDERS), false },
        { DB "," EGRESS("", PLACEHOLDERS), false },
        { DB "," INGRESS("", "[{'ipBlock':{'cidr':'0.0.0.0/0'}}]"), false },
        { DB "," INGRESS("", "[{'podSelector':" APP("oarsman-placeholder") "}]"), false },
        { "'podSelector':" APP("other") "," INGRESS("", PLACEHOLDERS), false },
    };

    set_policy("p", DB "," INGRESS(PORT("80"), FRONT));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        set_policy("other", cases[i].spec);
        if (str_empty(find_remedies()) != cases[i].is_enough)
            fail_msg("%s", cases[i].spec);
    }
}

FACT(only_an_admitted_pod_with_a_subject_behind_cilium_gets_one)
{
    set_policy("p", DB "," INGRESS("", "[{'podSelector':" APP("other") "}]"));
    assert_string_equal(find_remedies(), "");
    set_policy("p", "'podSelector':" APP("cache") "," INGRESS("", FRONT));
    add_pod("shop", "cache", "local", "10.0.0.3");
    add_pod("shop", "cache", "other-virtual-node", "10.0.0.4");
    add_pod("nodes", "oarsman-placeholder", "host", "10.0.0.4");
    assert_string_equal(find_remedies(), "");
    add_pod("shop", "cache", "host", "10.0.0.5");
    assert_string_not_equal(find_remedies(), "");
}

FACT(a_diagnosis_gives_the_same_remedy)
{
    const struct rt_policy_flow flow = { ip_address_parse("10.0.0.2"), { ip_address_parse("10.0.0.1"), 80 }, RT_TCP };
    const struct policy_reason reason = { .policy = "p" };
    const struct policy_stand_ins none = { .are_placeholders = false };

    set_policy("p", DB "," INGRESS(PORT("80"), FRONT));
    (void)find_remedies();
    AUTO(free) char *json = policy_plan_remedy_for_flow(driver->plan, &stand_ins, RT_INGRESS, &flow, &reason);

    assert_string_equal(json, buf_str(&remedies));
    assert_null(policy_plan_remedy_for_flow(driver->plan, &none, RT_INGRESS, &flow, &reason));
    apply(json);
    policy_driver_commit(driver, NULL);
    assert_null(policy_plan_remedy_for_flow(driver->plan, &stand_ins, RT_INGRESS, &flow, &reason));
}
