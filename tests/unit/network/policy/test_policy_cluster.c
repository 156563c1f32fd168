/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of a virtual node: all pods are subjects, and each address has one owner. */
#include "plan.h"

#include "explain.h"
#include "fact_object.h"
#include "policy_driver.h"

static struct policy_driver *driver;
static struct policy_plan *plan;
static struct buf text = BUF_TEXT;

static void set_up(void)
{
    driver = policy_driver_new();
    plan = driver->plan;
    policy_plan_cover_cluster(plan);
}

static void tear_down(void)
{
    policy_driver_free(driver);
    buf_done(&text);
}
EACH_FACT(set_up, tear_down);

#define LABEL(app)    "{'matchLabels':{'app.kubernetes.io/name':'" app "'}}"
#define PLACEHOLDER   "oarsman-placeholder"
#define DB_FROM(peer) "'podSelector':" LABEL("db") ",'ingress':[{'from':[" peer "]}]"

enum pod_kind { REMOTE, LOCAL, TERMINATING };

static void set_policy(const char *ns, const char *name, const char *spec)
{
    AUTO(free) char *json = xasprintf("{'spec':{%s}}", spec);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&stored_policy_type, json);

    policy_plan_set_policy(plan, ns, name, o);
}

static void set_namespace(const char *name, const char *team)
{
    AUTO(free) char *json = xasprintf("{'metadata':{'labels':{'team':'%s'}}}", team);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&peer_namespace_type, json);

    policy_plan_set_namespace(plan, name, o);
}

/* The pod has the address 10.0.0.HOST. */
static const struct policy_pod *set_pod(const char *ns, const char *name, const char *app, int host, enum pod_kind kind)
{
    AUTO(free) char *address = xasprintf("10.0.0.%d", host);
    AUTO(free)
    char *json = xasprintf("{'metadata':{'namespace':'%s','name':'%s',%s'labels':{'app.kubernetes.io/name':'%s'}},"
                           "'spec':{'containers':[{'ports':[{'name':'web','containerPort':80}]}]},"
                           "'status':{'podIPs':[{'ip':'%s'}]}}",
                           ns, name, kind == TERMINATING ? "'deletionTimestamp':'x'," : "", app, address);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(kind == LOCAL ? &k8s_pod_type : &peer_pod_type, json);
    const struct rt_strings addresses = { (const char *const *)&address, 1 };
    struct policy_pod *pod = kind == LOCAL ? policy_pod_new_local(o, addresses, "oar1") : policy_pod_new_remote(o);

    policy_plan_set_pod(plan, ns, name, pod);
    return pod;
}

static const char *commit(void)
{
    buf_clear(&text);
    policy_driver_commit(driver, &text);
    return buf_str(&text);
}

static struct ip_address address_of(int host)
{
    return (struct ip_address){ .len = 4, .bytes = { 10, 0, 0, (uint8_t)host } };
}

static bool allows(enum rt_policy_direction direction, int client, int server, uint16_t port)
{
    const struct rt_policy_flow flow = { address_of(client), { address_of(server), port }, RT_TCP };
    const struct ip_address subject = address_of(direction == RT_INGRESS ? server : client);
    const struct policy_pod *pod = policy_plan_find_owner(plan, &subject);

    return !pod || policy_plan_decide(plan, pod, direction, &flow).verdict != POLICY_DENIED;
}

FACT(a_pod_of_another_node_is_only_in_the_dispatch_map)
{
    set_policy("shop", "p", "");
    (void)commit();
    set_pod("shop", "db", "db", 1, REMOTE);
    assert_string_equal(commit(), "add element inet t ingress-v4 { 10.0.0.1 : goto ingress/shop }\n");
}

FACT(pods_and_namespaces_are_watched_while_there_is_any_policy)
{
    set_pod("shop", "web", "web", 1, LOCAL);
    assert_false(policy_plan_needs(plan, PEERS_PODS) || policy_plan_needs(plan, PEERS_NAMESPACES));
    set_policy("elsewhere", "p", "");
    assert_true(policy_plan_needs(plan, PEERS_PODS) && policy_plan_needs(plan, PEERS_NAMESPACES));
}

FACT(a_rule_for_the_placeholders_admits_no_pod_that_has_borrowed_an_address)
{
    set_namespace("oarsman", "nodes");
    set_policy("shop", "p", DB_FROM("{'namespaceSelector':{'matchLabels':{'team':'nodes'}}}"));
    set_pod("shop", "db", "db", 1, REMOTE);
    set_pod("oarsman", "here", PLACEHOLDER, 2, REMOTE);
    set_pod("guest", "there", "guest", 3, TERMINATING);
    set_pod("oarsman", "there", PLACEHOLDER, 3, REMOTE);
    (void)commit();
    assert_true(allows(RT_INGRESS, 2, 1, 80));
    assert_false(allows(RT_INGRESS, 3, 1, 80));

    set_pod("guest", "here", PLACEHOLDER, 2, LOCAL);
    assert_string_equal(commit(), "delete element inet t pods-2-v4 { 10.0.0.2 }\n");
    policy_plan_set_pod(plan, "guest", "here", NULL);
    assert_string_equal(commit(), "add element inet t pods-2-v4 { 10.0.0.2 }\n");
}

FACT(a_starting_pod_is_isolated_at_the_address_that_its_plugin_has_published)
{
    static const struct cidr pool = { { 10, 0, 0, 0 }, 4, 16 };
    static const struct cidr other_pool = { { 10, 1, 0, 0 }, 4, 16 };
    AUTO(k8s_object_unref)
    struct k8s_object *starting = fact_object(
        &peer_pod_type,
        "{'metadata':{'namespace':'shop','annotations':{'cni.projectcalico.org/podIPs':'fd00::1/128,10.0.0.1/32'}}}");
    AUTO(k8s_object_unref)
    struct k8s_object *endpoint =
        fact_object(&cilium_endpoint_type, "{'status':{'networking':{'addressing':[{'ipv4':'10.0.0.2'}]}}}");

    set_policy("shop", "p", "");
    (void)commit();
    assert_null(policy_pod_new_with_cilium(starting, NULL));
    assert_null(policy_pod_new_with_calico(starting, &other_pool, 1));
    policy_plan_set_pod(plan, "shop", "a", policy_pod_new_with_calico(starting, &pool, 1));
    policy_plan_set_pod(plan, "shop", "b",
                        policy_pod_new_with_cilium(starting, K8S_OBJECT_AS(endpoint, cilium_endpoint)));
    (void)commit();
    assert_false(allows(RT_INGRESS, 9, 1, 80));
    assert_false(allows(RT_INGRESS, 9, 2, 80));

    set_pod("zoo", "owner", "owner", 1, TERMINATING);
    (void)commit();
    assert_true(allows(RT_INGRESS, 9, 1, 80));
}

/* The pod has the address 10.0.0.HOST, and the host port 81 of 10.9.0.1. */
static void set_pod_with_host_port(const char *ns, const char *name, int host)
{
    AUTO(free)
    char *json =
        xasprintf("{'spec':{'containers':[{'ports':[{'containerPort':80,'hostPort':81},{'containerPort':90}]}]},"
                  "'status':{'hostIPs':[{'ip':'fd00::1'},{'ip':'10.9.0.1'}],'podIPs':[{'ip':'10.0.0.%d'}]}}",
                  host);
    AUTO(k8s_object_unref) struct k8s_object *o = fact_object(&peer_pod_type, json);

    policy_plan_set_pod(plan, ns, name, policy_pod_new_remote(o));
}

#define HOST_PORT(host) " element inet t host-ports-v4 { 10.9.0.1 . tcp . 81 : 10.0.0." host " . 80 }\n"

FACT(a_host_port_leads_to_one_isolated_pod)
{
    set_policy("shop", "p", "");
    set_pod_with_host_port("open", "a", 3);
    assert_null(strstr(commit(), "host-ports"));
    set_pod_with_host_port("shop", "old", 1);
    assert_non_null(strstr(commit(), "add" HOST_PORT("1")));
    set_pod_with_host_port("shop", "new", 2);
    assert_true(str_has_prefix(commit(), "delete" HOST_PORT("1")));
    assert_non_null(strstr(buf_str(&text), "add" HOST_PORT("2")));
    policy_plan_set_pod(plan, "shop", "old", NULL);
    assert_null(strstr(commit(), "host-ports"));
    policy_plan_set_pod(plan, "shop", "new", NULL);
    assert_non_null(strstr(commit(), "delete" HOST_PORT("2")));
}

/* ---- A pod's start ---- */

/* Returns the partitions for which the pod waits, or -1 while it waits for the plan. */
static int awaited_classes(const struct policy_pod *pod, uint64_t checkpoint)
{
    unsigned classes = 0;

    return policy_plan_has_reached(plan, checkpoint, pod, &classes) ? (int)classes : -1;
}

static void set_large_policy(const char *ns, const char *team, int first_port)
{
    AUTO(buf_done) struct buf spec = BUF_TEXT;

    buf_printf(&spec, "'ingress':[{'from':[{'namespaceSelector':{'matchLabels':{'team':'%s'}}}]}", team);
    for (int i = 0; i < 1100; i++)
        buf_printf(&spec, ",{'ports':[{'port':%d}]}", first_port + i);
    buf_putc(&spec, ']');
    set_policy(ns, "large", buf_str(&spec));
}

FACT(an_unselected_pod_waits_for_the_rules_of_other_namespaces_but_not_for_later_edits)
{
    const struct policy_pod *pod = set_pod("guest", "g", "guest", 2, LOCAL);

    set_pod("shop", "db", "db", 1, REMOTE);
    set_policy("shop", "p", "");
    policy_plan_set_missing_peers(plan, PEERS_NAMESPACES);
    const uint64_t checkpoint = policy_plan_checkpoint(plan);

    assert_string_equal(commit(), "");
    assert_int_equal(awaited_classes(pod, checkpoint), -1);
    policy_plan_set_missing_peers(plan, 0);
    (void)commit();
    set_policy("shop", "q", "");
    assert_int_equal(awaited_classes(pod, checkpoint), 1 << RT_POLICY_SMALL);
    assert_int_equal(awaited_classes(pod, policy_plan_checkpoint(plan)), -1);
}

FACT(a_large_namespace_delays_only_its_peers_once_it_has_rules)
{
    set_namespace("oarsman", "nodes");
    set_pod("oarsman", "p", PLACEHOLDER, 3, REMOTE);
    set_pod("large", "db", "db", 1, REMOTE);
    set_large_policy("large", "nodes", 1000);
    const struct policy_pod *stranger = set_pod("guest", "stranger", "guest", 2, LOCAL);

    while (policy_plan_update(plan, POLICY_UPDATE_PACED))
        continue;
    assert_int_equal(awaited_classes(stranger, policy_plan_checkpoint(plan)), 1 << RT_POLICY_LARGE);
    (void)commit();
    set_large_policy("large", "nodes", 2000);
    assert_int_equal(awaited_classes(stranger, policy_plan_checkpoint(plan)), 0);

    /* The placeholder must leave the large namespace's peers first. */
    const struct policy_pod *borrower = set_pod("guest", "borrower", "guest", 3, LOCAL);

    assert_int_equal(awaited_classes(borrower, policy_plan_checkpoint(plan)), 1 << RT_POLICY_LARGE);
}

FACT(the_pods_of_a_huge_namespace_are_matched_in_several_updates)
{
    for (int i = 0; i < 2000; i++) {
        AUTO(free) char *name = xasprintf("n%d", i);

        set_pod("huge", name, "db", 1 + i % 250, REMOTE);
    }
    for (int i = 0; i < 500; i++) {
        AUTO(free) char *name = xasprintf("n%d", i);

        set_policy("huge", name, "'podSelector':" LABEL("db"));
    }
    assert_true(policy_plan_update(plan, POLICY_UPDATE_PACED));
    assert_true(allows(RT_INGRESS, 251, 250, 80));
    (void)commit();
    assert_false(allows(RT_INGRESS, 251, 250, 80));
}

/* ---- Random histories, beside a model that knows only the API's definition ---- */

enum { NAMESPACES = 2, PODS = 10, POLICIES = 4, HOSTS = 6, ANY = -1, OWN = -2 };
static const char *const namespace_names[NAMESPACES] = { "a", "b" };
static const char *const apps[] = { "db", "web", PLACEHOLDER };
static const char *const teams[] = { "red", "blue" };

struct model_pod {
    int host; /* 0: it does not exist */
    int app;
    enum pod_kind kind;
};

struct model_policy {
    bool exists, has_named_port;
    enum rt_policy_direction direction;
    int subject_app, peer_app, peer_team;
};

/* Pods and policies are in the namespace with their index modulo NAMESPACES. */
struct model {
    struct model_pod pods[PODS];
    struct model_policy policies[POLICIES];
    int teams[NAMESPACES];
    struct map dispatch; /* "MAP ADDRESS" for each element that the commits have left in the kernel */
    uint64_t random;
};

static int choose(struct model *m, int count)
{
    m->random = m->random * 6364136223846793005U + 1442695040888963407U;
    return (int)((m->random >> 33) % (uint64_t)count);
}

static int model_rank(const struct model *m, int i)
{
    const struct model_pod *pod = &m->pods[i];
    const int class_ = pod->kind == LOCAL ? 0 : 1 + 2 * (pod->app == 2) + (pod->kind == TERMINATING);

    return (class_ * NAMESPACES + i % NAMESPACES) * PODS + i;
}

/* Returns -1 if no pod has the address. */
static int model_owner(const struct model *m, int host)
{
    int owner = -1;

    for (int i = 0; i < PODS; i++)
        if (m->pods[i].host == host && (owner < 0 || model_rank(m, i) < model_rank(m, owner)))
            owner = i;
    return owner;
}

static bool model_selects(const struct model *m, int policy, enum rt_policy_direction direction, int subject)
{
    const struct model_policy *p = &m->policies[policy];

    if (!p->exists || p->direction != direction || subject < 0 || policy % NAMESPACES != subject % NAMESPACES)
        return false;
    return p->subject_app == ANY || p->subject_app == m->pods[subject].app;
}

static bool model_admits(const struct model *m, int policy, int peer)
{
    const struct model_policy *p = &m->policies[policy];

    if (peer < 0 || (p->peer_app != ANY && p->peer_app != m->pods[peer].app))
        return false;
    if (p->peer_team == OWN)
        return policy % NAMESPACES == peer % NAMESPACES;
    return p->peer_team == ANY || p->peer_team == m->teams[peer % NAMESPACES];
}

static bool model_allows(const struct model *m, enum rt_policy_direction direction, int client, int server, int port)
{
    const int subject = model_owner(m, direction == RT_INGRESS ? server : client);
    const int peer = model_owner(m, direction == RT_INGRESS ? client : server);
    bool is_isolated = false;

    for (int i = 0; i < POLICIES; i++) {
        if (!model_selects(m, i, direction, subject))
            continue;
        is_isolated = true;
        if (model_admits(m, i, peer) && (port == 80 || !m->policies[i].has_named_port))
            return true;
    }
    return !is_isolated;
}

static void put_selector(const char *field, const char *key, const char *value, struct buf *out)
{
    buf_printf(out, "'%s':{", field);
    if (value)
        buf_printf(out, "'matchLabels':{'%s':'%s'}", key, value);
    buf_putc(out, '}');
}

static void change_policy(struct model *m, int i)
{
    struct model_policy *p = &m->policies[i];
    const char name[] = { (char)('0' + i), '\0' };
    AUTO(buf_done) struct buf spec = BUF_TEXT;

    p->exists = choose(m, 4) > 0;
    p->has_named_port = choose(m, 2) > 0;
    p->direction = choose(m, 2) ? RT_INGRESS : RT_EGRESS;
    p->subject_app = choose(m, 4) - 1;
    p->peer_app = choose(m, 4) - 1;
    p->peer_team = choose(m, 4) - 2;
    if (!p->exists) {
        policy_plan_set_policy(plan, namespace_names[i % NAMESPACES], name, NULL);
        return;
    }
    put_selector("podSelector", POLICY_NAME_LABEL, p->subject_app == ANY ? NULL : apps[p->subject_app], &spec);
    buf_puts(&spec,
             p->direction == RT_INGRESS ? ",'ingress':[{'from':[{" : ",'policyTypes':['Egress'],'egress':[{'to':[{");
    put_selector("podSelector", POLICY_NAME_LABEL, p->peer_app == ANY ? NULL : apps[p->peer_app], &spec);
    if (p->peer_team != OWN) {
        buf_putc(&spec, ',');
        put_selector("namespaceSelector", "team", p->peer_team == ANY ? NULL : teams[p->peer_team], &spec);
    }
    buf_puts(&spec, p->has_named_port ? "}],'ports':[{'port':'web'}]}]" : "}]}]");
    set_policy(namespace_names[i % NAMESPACES], name, buf_str(&spec));
}

static void change_pod(struct model *m, int i)
{
    struct model_pod *pod = &m->pods[i];
    const char name[] = { (char)('0' + i), '\0' };

    pod->host = choose(m, HOSTS + 1);
    pod->app = choose(m, 3);
    pod->kind = choose(m, 3) ? REMOTE : TERMINATING;
    if (i < 3)
        pod->kind = LOCAL;
    if (pod->host)
        set_pod(namespace_names[i % NAMESPACES], name, apps[pod->app], pod->host, pod->kind);
    else
        policy_plan_set_pod(plan, namespace_names[i % NAMESPACES], name, NULL);
}

static void change_namespace(struct model *m, int i)
{
    m->teams[i] = choose(m, 2);
    set_namespace(namespace_names[i], teams[m->teams[i]]);
}

/* The kernel refuses a second verdict for an address. */
static void replay_dispatch(struct model *m, const char *commands)
{
    AUTO(strv_free) char **lines = strv_split(commands, '\n');

    for (char **line = lines; *line; line++) {
        if (!strstr(*line, " element ") || !strstr(*line, " : goto "))
            continue;
        AUTO(strv_free) char **words = strv_split(*line, ' ');
        AUTO(free) char *key = xasprintf("%s %s", words[4], words[6]);

        if (str_eq(words[0], "add"))
            assert_null(map_put(&m->dispatch, key, m));
        else
            assert_non_null(map_remove(&m->dispatch, key));
    }
}

static void compare_direction(const struct model *m, enum rt_policy_direction direction, int step)
{
    for (int subject = 1; subject <= HOSTS; subject++) {
        AUTO(free) char *key = xasprintf("%s-v4 10.0.0.%d", direction == RT_INGRESS ? "ingress" : "egress", subject);
        bool is_isolated = false;

        for (int i = 0; i < POLICIES; i++)
            is_isolated |= model_selects(m, i, direction, model_owner(m, subject));
        if (is_isolated != (map_get(&m->dispatch, key) != NULL))
            fail_msg("step %d: %s", step, key);
    }
    for (int i = 0; i < HOSTS * HOSTS * 2; i++) {
        const int client = 1 + i % HOSTS;
        const int server = 1 + i / HOSTS % HOSTS;
        const int port = 80 + i / HOSTS / HOSTS;

        if (allows(direction, client, server, (uint16_t)port) != model_allows(m, direction, client, server, port))
            fail_msg("step %d: direction %d from %d to %d:%d", step, (int)direction, client, server, port);
    }
}

FACT(any_history_gives_the_verdicts_of_the_api)
{
    struct model m = { .random = 1 };

    for (int i = 0; i < NAMESPACES; i++)
        change_namespace(&m, i);
    for (int step = 0; step < 6000; step++) {
        const int kind = choose(&m, 8);

        if (kind == 0)
            change_namespace(&m, choose(&m, NAMESPACES));
        else if (kind < 3)
            change_policy(&m, choose(&m, POLICIES));
        else
            change_pod(&m, choose(&m, PODS));
        if (choose(&m, 3))
            continue;
        replay_dispatch(&m, commit());
        compare_direction(&m, RT_INGRESS, step);
        compare_direction(&m, RT_EGRESS, step);
    }
    map_done(&m.dispatch);
}
