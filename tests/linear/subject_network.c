/* SPDX-License-Identifier: Apache-2.0 */
/* subject_network.c - Services, EndpointSlices, Nodes and NetworkPolicies, up to rules, DNS records and routes. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"
#include "counter.h"
#include "fake_api.h"
#include "k8s/network_policy.h"
#include "policy_driver.h"
#include "routes_driver.h"
#include "services_driver.h"
#include "subject.h"

/* ---- Services and EndpointSlices ---- */

static const struct fill_hint service_hints[] = {
    { "k8s_service_meta", "name", "'service'", .use = FILL_ALWAYS },
    { "k8s_service_meta", "namespace", "'default'", .use = FILL_ALWAYS },
    { "k8s_service_spec", "type", "'LoadBalancer'", .use = FILL_ALWAYS },
    { "k8s_service_spec", "ports", .use = FILL_ALWAYS },
    { "k8s_service_spec", "sessionAffinity", .value = "'ClientIP'" },
    { "k8s_service_spec", "externalTrafficPolicy", .value = "'Local'" },
    { "k8s_service_spec", "internalTrafficPolicy", .value = "'Local'" },
    { "k8s_service_spec", "loadBalancerSourceRanges", .value = "'@/32'" },
    { "k8s_service_spec", "ipFamilies", .value = "'IPv4'" },
    { .key = "metadata", .use = FILL_ALWAYS },
    { .key = "spec", .use = FILL_ALWAYS },
    { .key = "clusterIP", .value = "'10.96.0.10'", .use = FILL_ALWAYS },
    { .key = "clusterIPs", .value = "'@'" },
    { .key = "externalIPs", .value = "'@'" },
    { .key = "ip", .value = "'@'", .use = FILL_ALWAYS },
    { .key = "name", .use = FILL_ALWAYS },
    { .key = "port", .value = "1#", .use = FILL_ALWAYS },
    { .key = "nodePort", .value = "3#" },
    { .key = "protocol", .value = "'TCP'" },
    { .key = NULL },
};

static const struct fill_hint slice_hints[] = {
    { "k8s_service_meta", "name", "'slice'", .use = FILL_ALWAYS },
    { "k8s_service_meta", "namespace", "'default'", .use = FILL_ALWAYS },
    { "k8s_service_meta", "labels", .use = FILL_ALWAYS },
    { "k8s_endpoint_port", "name", .use = FILL_ALWAYS },
    { .key = "kubernetes.io/service-name", .value = "'service'", .use = FILL_ALWAYS },
    { .key = "metadata", .use = FILL_ALWAYS },
    { .key = "addressType", .value = "'IPv4'", .use = FILL_ALWAYS },
    { .key = "endpoints", .use = FILL_ALWAYS },
    { .key = "addresses", .value = "'@'", .use = FILL_ALWAYS },
    { .key = "ports", .use = FILL_ALWAYS },
    { .key = "port", .value = "1#", .use = FILL_ALWAYS },
    { .key = "protocol", .value = "'TCP'" },
    { .key = "nodeName", .value = "'here'" },
    { .key = NULL },
};

#define SERVICE(spec) "{'metadata':{'name':'service','namespace':'default'},'spec':{" spec "}}"
#define SERVICE_PORTS "'ports':[{'name':'n1','port':53,'nodePort':30053}]"

static const struct shape service_shapes[] = {
    { "many addresses with many source ranges",
      "{'metadata':{'name':'service','namespace':'default'},'spec':{'type':'LoadBalancer','clusterIP':'10.96.0.10'," SERVICE_PORTS
      ",'loadBalancerSourceRanges':[<<<'@/32',>>>'1.1.1.1/32']},"
      "'status':{'loadBalancer':{'ingress':[<<<{'ip':'@'},>>>{'ip':'1.1.1.1'}]}}}" },
    { .name = NULL },
};

static void end_step(void *user)
{
    (void)user;
    counter_end_step();
}

/* The object that is tested arrives last, changes to itself, and is removed. */
static bool run_with_partner(struct k8s_object *partner, struct k8s_object *object)
{
    struct services_driver d;
    AUTO(buf_done) struct buf zone = BUF_TEXT;

    services_driver_init(&d, &(struct services_observer){ .on_step = end_step });
    services_driver_put(&d, partner);
    (void)services_driver_sync(&d);
    services_driver_put(&d, object);
    const size_t elements = services_driver_sync(&d);

    (void)services_driver_write_zone(&d, &zone);
    services_driver_put(&d, object);
    (void)services_driver_sync(&d);
    services_driver_remove(&d, object);
    (void)services_driver_sync(&d);
    services_driver_done(&d);
    return elements > 0;
}

static bool run_service(const char *json, size_t len)
{
    static const char slice[] =
        "{'metadata':{'name':'slice','namespace':'default','labels':{'kubernetes.io/service-name':'service'}},"
        "'addressType':'IPv4','ports':[{'name':'n1','port':53}],"
        "'endpoints':[{'addresses':['10.1.0.2'],'nodeName':'here'},{'addresses':['10.1.1.2']}]}";

    return run_with_partner(fake_api_decode(&k8s_slice_brief_type, slice),
                            subject_decode(&k8s_service_brief_type, json, len));
}

static bool run_slice(const char *json, size_t len)
{
    static const char *const services[] = {
        SERVICE("'clusterIP':'None'," SERVICE_PORTS),
        SERVICE("'clusterIP':'10.96.0.10','type':'NodePort','sessionAffinity':'ClientIP'," SERVICE_PORTS),
        SERVICE("'clusterIP':'10.96.0.10','type':'NodePort','externalTrafficPolicy':'Local'," SERVICE_PORTS),
    };
    struct k8s_object *slice = subject_decode(&k8s_slice_brief_type, json, len);
    bool has_taken_effect = false;

    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        has_taken_effect = run_with_partner(fake_api_decode(&k8s_service_brief_type, services[i]), slice);
    return has_taken_effect;
}

const struct subject service_subject = { "Service", &k8s_service_brief_type, service_hints, service_shapes,
                                         run_service };
const struct subject slice_subject = { "EndpointSlice", &k8s_slice_brief_type, slice_hints, NULL, run_slice };

/* ---- Nodes ---- */

static const struct fill_hint node_hints[] = {
    { "route_node_meta", "name", "'peer'", .use = FILL_ALWAYS },
    { .key = "metadata", .use = FILL_ALWAYS },
    { .key = "spec", .use = FILL_ALWAYS },
    { .key = "status", .use = FILL_ALWAYS },
    { .key = "annotations", .use = FILL_ALWAYS },
    { .key = NODE_POD_ROUTES, .value = "'true'", .use = FILL_ALWAYS },
    { .key = "podCIDRs", .value = "'10.1.#.0/24'", .use = FILL_ALWAYS },
    { .key = "addresses", .use = FILL_ALWAYS },
    { .key = "type", .value = "'InternalIP'", .use = FILL_ALWAYS },
    { .key = "address", .value = "'192.0.2.2#'", .use = FILL_ALWAYS },
    { .key = NULL },
};

static const struct shape node_shapes[] = {
    { "many direct subnets",
      "{'metadata':{'name':'peer','annotations':{'node.oarsman.dev/pod-routes':'true',"
      "'node.oarsman.dev/direct-subnets':'<<<@/32,>>>192.0.2.2/24'}},'spec':{'podCIDRs':['10.1.1.0/24']},"
      "'status':{'addresses':[<<<{'type':'InternalIP','address':'@'},>>>{'type':'InternalIP','address':'192.0.2.2'}]}}" },
    { .name = NULL },
};

static bool run_node(const char *json, size_t len)
{
    static const char here[] = "{'metadata':{'name':'here','annotations':{'node.oarsman.dev/pod-routes':'true'}},"
                               "'spec':{'podCIDRs':['10.200.0.0/24']},"
                               "'status':{'addresses':[{'type':'InternalIP','address':'192.0.2.1'}]}}";
    struct k8s_object *const nodes[] = { fake_api_decode(&route_node_type, here),
                                         subject_decode(&route_node_type, json, len) };
    struct route_plan plan =
        routes_driver_plan(nodes, ARRAY_LEN(nodes), &(struct routes_setting){ .is_routed = false });
    const bool has_taken_effect = plan.routes_len > 0 &&
                                  route_node_equal(k8s_object_get(nodes[1]), k8s_object_get(nodes[1]));

    route_plan_done(&plan);
    return has_taken_effect;
}

const struct subject node_subject = { "Node", &route_node_type, node_hints, node_shapes, run_node };

/* ---- NetworkPolicies ---- */

static const struct fill_hint policy_hints[] = {
    { "k8s_network_policy", "kind", "'NetworkPolicy'", .use = FILL_ALWAYS },
    { "k8s_object_meta", "name", "'policy'", .use = FILL_ALWAYS },
    { "k8s_object_meta", "namespace", "'default'", .use = FILL_ALWAYS },
    { "k8s_network_policy_spec", "policyTypes", .value = "'Egress'" },
    { "k8s_label_selector_requirement", "operator", .value = "'NotIn'" },
    { "k8s_label_selector_requirement", "values", .use = FILL_ALWAYS },
    { "k8s_ip_block", "cidr", .value = "'10.0.0.0/8'" },
    { "k8s_ip_block", "except", .value = "'@/32'" },
    { .key = "metadata", .use = FILL_ALWAYS },
    { .key = "spec", .use = FILL_ALWAYS },
    { .key = "port", .value = "1#", .use = FILL_ALWAYS },
    { .key = "endPort", .value = "2#" },
    { .key = "protocol", .value = "'TCP'" },
    { .key = NULL },
};

#define POLICY(spec) "{'kind':'NetworkPolicy','metadata':{'name':'policy','namespace':'default'},'spec':{" spec "}}"

static const struct shape policy_shapes[] = {
    { "many blocks with many ports", POLICY("'ingress':[{'from':[<<<{'ipBlock':{'cidr':'@/32'}},>>>{'podSelector':{}}],"
                                            "'ports':[<<<{'port':1#},>>>{'port':'http'}]}]") },
    { "many selectors with many ports",
      POLICY("'egress':[{'to':[<<<{'podSelector':{'matchLabels':{'n':'n#'}}},>>>{'podSelector':{}}],"
             "'ports':[<<<{'port':1#},>>>{'port':'http'}]}]") },
    { "many rules with a named port",
      POLICY("'egress':[<<<{'to':[{'podSelector':{'matchLabels':{'n':'n#'}}}],'ports':[{'port':'n#'}]},>>>{}]") },
    { .name = NULL },
};

static void apply_and_commit(struct policy_driver *d, const char *json, size_t len, struct buf *log)
{
    (void)policy_driver_apply(d, json, len); /* It refuses the case in which the kind grows. */
    counter_end_step();
    while (policy_driver_pass(d, log))
        counter_end_step();
    counter_end_step();
}

static void apply_text(struct policy_driver *d, const char *text)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;

    fill_write_text(text, 1, "", &json);
    apply_and_commit(d, json.data, json.len, NULL);
}

#define POLICY_POD(name, node, address)                                                                \
    "{'kind':'Pod','metadata':{'namespace':'default','name':'" name "','labels':{'n':'n1'}},'spec':{"  \
    "'nodeName':'" node "','containers':[{'name':'c','ports':[{'name':'http','containerPort':80}]}]}," \
    "'status':{'podIPs':[{'ip':'" address "'}]}}"

static bool run_policy(const char *json, size_t len)
{
    AUTO(policy_driver_free) struct policy_driver *d = policy_driver_new();
    AUTO(buf_done) struct buf log = BUF_TEXT;

    apply_text(d, "{'kind':'Namespace','metadata':{'name':'default'}}");
    apply_text(d, POLICY_POD("a", "local", "192.0.2.1"));
    apply_and_commit(d, json, len, &log);
    apply_text(d, POLICY_POD("b", "remote", "192.0.2.2"));
    apply_text(d, POLICY_POD("c", "local", "192.0.2.3"));
    apply_and_commit(d, json, len, &log);
    return log.len > 0;
}

const struct subject policy_subject = { "NetworkPolicy", &k8s_network_policy_type, policy_hints, policy_shapes,
                                        run_policy };
