/* SPDX-License-Identifier: Apache-2.0 */
/* The frontends of a Service, and their endpoints. */
#include "plan.h"

#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"

static const struct proxy_node node = { .name = "here", .zone = "east", .ips = { { 4, { 192, 0, 2, 1 } } } };

static struct k8s_object *object(const struct json_type *type, const char *yaml)
{
    AUTO(buf_done) struct buf json = BUF_TEXT;
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;

    if (yaml_to_json("test", yaml, strlen(yaml), &json, &err) < 0 ||
        k8s_decode(type, json.data, json.len, &o, &err) < 0)
        fail_msg("%s", err.msg);
    return o;
}

static struct proxy_plan plan_on(const struct proxy_node *on, const char *service_yaml, const char *slice_yaml,
                                 struct arena *arena)
{
    AUTO(k8s_object_unref) struct k8s_object *service = object(&k8s_service_brief_type, service_yaml);
    AUTO(k8s_object_unref) struct k8s_object *slice = object(&k8s_slice_brief_type, slice_yaml);
    const struct k8s_slice_brief *twice[] = { k8s_object_get(slice), k8s_object_get(slice) };

    return proxy_plan(k8s_object_get(service), &(struct proxy_slices){ twice, 2, 2 }, on, &proxy_service_max, arena);
}

static struct proxy_plan plan_of(const char *service_yaml, const char *slice_yaml, struct arena *arena)
{
    return plan_on(&node, service_yaml, slice_yaml, arena);
}

/* Only the last byte of each address is shown. */
static void describe_endpoints(const char *name, struct rt_endpoints e, struct buf *out)
{
    for (size_t i = 0; i < e.len; i++) {
        assert_int_equal(e.items[i].port, 8080);
        buf_printf(out, "%s%d", i ? "," : name, e.items[i].address.bytes[e.items[i].address.len - 1]);
    }
}

static void assert_plan_on(const struct proxy_node *on, const char *service, const char *slice, const char *expected)
{
    static const char *const kinds[] = { "", "", "; node ", "; balancer ", "; external " };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf out = BUF_TEXT;
    const struct proxy_plan plan = plan_on(on, service, slice, arena);

    for (size_t i = 0; i < plan.len; i++) {
        const struct rt_frontend *f = &plan.frontends[i];

        if (!f->at.port) { /* the other ports of a cluster IP */
            buf_putc(&out, '.');
            continue;
        }
        buf_printf(&out, "%s%s:%u", kinds[f->kind], IP_ADDRESS_TEXT(&f->at.address), f->at.port);
        describe_endpoints(" to ", f->cluster, &out);
        buf_puts(&out, f->local_policy ? " local" : "");
        describe_endpoints(" ", f->local, &out);
        describe_endpoints(" serving ", f->serving, &out);
        for (size_t k = 0; k < f->sources_len; k++)
            buf_printf(&out, " from /%u", f->sources[k].prefix_len);
        if (f->affinity_s)
            buf_printf(&out, " for %d s", f->affinity_s);
    }
    if (plan.health_port)
        buf_printf(&out, " %zu at %u", plan.healthy_local, plan.health_port);
    assert_string_equal(buf_str(&out), expected);
}

static void assert_plan(const char *service, const char *slice, const char *expected)
{
    assert_plan_on(&node, service, slice, expected);
}

#define SERVICE(spec)    "spec: {clusterIP: 10.96.0.9, ports: [{port: 80, name: http}], " spec "}\n"
#define PORTS            "ports: [{name: http, port: 8080}, {name: dns, port: 8080, protocol: UDP}]\n"
#define SLICE(endpoints) "addressType: IPv4\n" PORTS "endpoints: [" endpoints "]\n"
#define POD(n, more)     "{addresses: [10.1.0." #n "], " more "}, "
#define HERE             "nodeName: here, "
#define ENDING           "conditions: {ready: false, terminating: true}, "
#define ZONE(name)       "hints: {forZones: [{name: " name "}]}"
#define NODE(name)       "hints: {forZones: [{name: east}], forNodes: [{name: " name "}]}"
#define USUAL            SLICE(POD(2, HERE) POD(3, "") POD(4, HERE ENDING))
#define BALANCER         "status: {loadBalancer: {ingress: [{ip: 192.0.2.6}, {hostname: a}, {ip: 192.0.2.7, ipMode: Proxy}]}}"

FACT(ready_endpoints_come_before_terminating_ones)
{
    assert_plan(SERVICE(""), USUAL, "10.96.0.9:80 to 2,3.");
    assert_plan(SERVICE(""), SLICE(POD(2, ENDING) POD(3, "conditions: {ready: false}")), "10.96.0.9:80 to 2.");
    assert_plan(SERVICE(""), SLICE(POD(2, "conditions: {ready: false, serving: false, terminating: true}")),
                "10.96.0.9:80.");
    assert_plan(SERVICE(""), SLICE(POD(2, ENDING) POD(2, "") POD(3, "")), "10.96.0.9:80 to 2,3.");
    assert_plan(SERVICE("internalTrafficPolicy: Local"), USUAL, "10.96.0.9:80 to 2,3 local 2.");
    assert_plan(SERVICE("internalTrafficPolicy: Local"), SLICE(POD(3, "") POD(4, HERE ENDING)),
                "10.96.0.9:80 to 3 local 4.");
    assert_plan("spec: {clusterIP: 10.96.0.9, ports: [{port: 53, name: dns, protocol: UDP}]}", USUAL,
                "10.96.0.9:53 to 2,3 serving 2,3,4.");
    assert_plan("spec: {clusterIP: 10.96.0.9, ports: [{port: 53, name: dns}]}", USUAL, "10.96.0.9:53.");
}

FACT(hints_count_if_all_ready_endpoints_have_them_and_one_is_for_this_node)
{
    assert_plan(SERVICE(""), SLICE(POD(2, ZONE("east")) POD(3, ZONE("west")) POD(4, ENDING)), "10.96.0.9:80 to 2.");
    assert_plan(SERVICE(""), SLICE(POD(2, ZONE("east")) POD(3, "")), "10.96.0.9:80 to 2,3.");
    assert_plan(SERVICE(""), SLICE(POD(2, ZONE("west")) POD(3, ZONE("west"))), "10.96.0.9:80 to 2,3.");
    assert_plan(SERVICE(""), SLICE(POD(2, NODE("there")) POD(3, NODE("here"))), "10.96.0.9:80 to 3.");
    assert_plan(SERVICE(""), SLICE(POD(2, NODE("there")) POD(3, NODE("here")) POD(4, ZONE("west"))),
                "10.96.0.9:80 to 2,3.");
}

FACT(each_address_is_a_frontend_of_its_family)
{
    assert_plan(
        "spec: {clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9, 'fd00::9'], ports: [{port: 80, name: http, nodePort: 30000}]}",
        "addressType: IPv6\n" PORTS "endpoints: [{addresses: ['fd01::5']}]",
        "10.96.0.9:80; node 0.0.0.0:30000.fd00::9:80 to 5; node :::30000 to 5.");
    assert_plan(SERVICE("externalIPs: [192.000.002.010, 'fd00::1', 0.0.0.0], sessionAffinity: ClientIP"),
                SLICE(POD(010, "")), "10.96.0.9:80 to 10 for 10800 s; external 192.0.2.10:80 to 10 for 10800 s.");
    assert_plan(SERVICE("type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30001") BALANCER, USUAL,
                "10.96.0.9:80 to 2,3; balancer 192.0.2.6:80 to 2,3 local 2. 1 at 30001");
}

FACT(source_ranges_apply_to_the_balancer)
{
    assert_plan(SERVICE("loadBalancerSourceRanges: [' 10.0.0.0/8', 'fd00::/8']") BALANCER, SLICE(""),
                "10.96.0.9:80; balancer 192.0.2.6:80 from /8.");
    assert_plan(SERVICE("loadBalancerSourceRanges: [192.0.2.0/30]") BALANCER, SLICE(""),
                "10.96.0.9:80; balancer 192.0.2.6:80 from /30 from /32.");
    assert_plan(SERVICE("loadBalancerSourceRanges: [10.0.0.0/8, 0.0.0.0/0]") BALANCER, SLICE(""),
                "10.96.0.9:80; balancer 192.0.2.6:80.");
}

FACT(some_services_are_not_for_the_proxy)
{
    assert_plan("spec: {clusterIP: None, externalIPs: [192.0.2.5], ports: [{port: 80}]}", USUAL, "");
    assert_plan(SERVICE("type: ExternalName"), USUAL, "");
    assert_plan(SERVICE("") "metadata: {labels: {service.kubernetes.io/service-proxy-name: ''}}", USUAL, "");
    assert_plan(SERVICE(""), USUAL "metadata: {labels: {service.kubernetes.io/headless: ''}}", "10.96.0.9:80.");
}

#define NODE_PORT(policy) \
    "spec: {clusterIP: 10.96.0.9, externalTrafficPolicy: " policy ", ports: [{port: 80, name: http, nodePort: 30000}]}"
#define ON(name) "nodeName: " name ", "

FACT(a_virtual_node_serves_the_local_node_ports_of_other_nodes)
{
    struct ip_address items[] = {
        { 4, { 192, 0, 2, 2 } }, { 16, { 0xfd } }, { 4, { 10, 1, 0, 1 } }, { 4, { 192, 0, 2, 3 } }
    };
    struct proxy_addresses of_a = { items, 3 };
    struct proxy_addresses of_b = { items + 3, 1 };
    AUTO(map_done) struct map others = { 0 };
    const struct proxy_node virtual_node = { .name = "here", .is_virtual = true, .other_nodes = &others };
    const char *slice = SLICE(POD(2, ON("a")) POD(3, ON("b") ENDING) POD(4, ON("a")) POD(5, HERE) POD(6, ON("a") ENDING)
                                  POD(7, "") POD(8, ON("gone")));

    (void)map_put(&others, "a", &of_a);
    (void)map_put(&others, "b", &of_b);
    (void)map_put(&others, "here", &of_b);
    assert_plan_on(
        &virtual_node, NODE_PORT("Local"), slice,
        "10.96.0.9:80 to 2,4,5,7,8; node 0.0.0.0:30000 to 2,4,5,7,8 local 5; external 192.0.2.2:30000 to 2,4; "
        "external 10.1.0.1:30000 to 2,4; external 192.0.2.3:30000 to 3.");
    assert_plan_on(&virtual_node, NODE_PORT("Cluster"), slice,
                   "10.96.0.9:80 to 2,4,5,7,8; node 0.0.0.0:30000 to 2,4,5,7,8.");
}

FACT(a_virtual_node_serves_the_service_of_another_proxy_if_it_has_endpoints)
{
    const struct proxy_node virtual_node = { .name = "here", .is_virtual = true };
    const char *service = SERVICE("") "metadata: {labels: {service.kubernetes.io/service-proxy-name: other}}";

    assert_plan_on(&virtual_node, service, USUAL, "10.96.0.9:80 to 2,3.");
    assert_plan_on(&virtual_node, service, SLICE(""), ".");
}

FACT(a_service_has_a_limited_size)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf addresses = BUF_TEXT, endpoints = BUF_TEXT;

    for (int i = 0; i < 1100; i++) {
        buf_printf(&addresses, "10.2.%d.%d, ", i / 256, i % 256);
        buf_printf(&endpoints, "{addresses: [10.1.%d.%d]}, ", i / 256, i % 256);
    }
    AUTO(free) char *service = xasprintf(SERVICE("externalIPs: [%s]"), buf_str(&addresses));
    AUTO(free) char *slice = xasprintf(SLICE("%s"), buf_str(&endpoints));
    const struct proxy_plan plan = plan_of(service, slice, arena);

    assert_int_equal(plan.omitted, OMITTED_PORTS);
    assert_in_range(plan.len, 1, 1000);
    assert_int_equal(plan.frontends[0].cluster.len, 1100);
}

FACT(one_address_can_serve_a_port_at_several_target_ports)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(k8s_object_unref) struct k8s_object *service = object(&k8s_service_brief_type, SERVICE(""));
    AUTO(k8s_object_unref) struct k8s_object *high = object(&k8s_slice_brief_type, SLICE(POD(2, "") POD(3, "")));
    AUTO(k8s_object_unref)
    struct k8s_object *low = object(&k8s_slice_brief_type,
                                    "addressType: IPv4\nports: [{name: http, port: 80}]\nendpoints: [" POD(2, "") "]");
    const struct k8s_slice_brief *slices[] = { k8s_object_get(high), k8s_object_get(low), k8s_object_get(high) };
    const struct proxy_plan plan =
        proxy_plan(k8s_object_get(service), &(struct proxy_slices){ slices, 3, 3 }, &node, &proxy_service_max, arena);
    const struct ip_endpoint expected[] = { { { 4, { 10, 1, 0, 2 } }, 80 },
                                            { { 4, { 10, 1, 0, 2 } }, 8080 },
                                            { { 4, { 10, 1, 0, 3 } }, 8080 } };

    assert_int_equal(plan.frontends[0].cluster.len, ARRAY_LEN(expected));
    assert_memory_equal(plan.frontends[0].cluster.items, expected, sizeof(expected));
}
