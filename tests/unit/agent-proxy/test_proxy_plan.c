/* SPDX-License-Identifier: Apache-2.0 */
/* Who is behind a Service's addresses, and which routes lead to other nodes' pods. */
#include "plan.h"

#include <sys/socket.h>

#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"

static struct k8s_object *object(const struct json_type *type, const char *yaml)
{
    AUTO(buf_done) struct buf json = BUF_INIT(10000);
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;
    if (yaml_to_json("test", yaml, strlen(yaml), &json, &err) < 0 ||
        k8s_decode(type, json.data, json.len, &o, &err) < 0)
        fail_msg("%s", err.msg);
    return o;
}

/* "ADDRESS:PORT target,target" a line; "*" before what keeps the caller's address, "~" before what is sticky,
 * "+" before an external address. */
static void say(const struct rt_service *s, size_t len, struct buf *out)
{
    for (size_t i = 0; i < len; i++) {
        buf_printf(out, "%s%s%s%s:%d", s[i].address && s[i].external ? "+" : "", s[i].keep_source ? "*" : "",
                   s[i].sticky_s ? "~" : "", str_or(s[i].address, "node"), s[i].port);
        for (size_t k = 0; k < s[i].targets_len; k++)
            buf_printf(out, " %s:%d", s[i].targets[k].address, s[i].targets[k].port);
        buf_putc(out, '\n');
    }
}

#define META "metadata: {name: web, namespace: a}\n"
#define ENDPOINTS                                                                          \
    "[{addresses: [10.1.0.2], nodeName: here}, {addresses: [10.1.0.3], nodeName: there}, " \
    "{addresses: [10.1.0.4], nodeName: here, conditions: {ready: false, serving: true, terminating: true}}]"

FACT(each_address_of_a_service_leads_to_its_endpoints)
{
    static const struct {
        const char *spec, *endpoints, *reported;
    } cases[] = {
        { "{clusterIP: 10.96.0.9, ports: [{port: 80, name: http}]}", ENDPOINTS,
          "10.96.0.9:80 10.1.0.2:8080 10.1.0.3:8080\n" },
        { "{clusterIP: 10.96.0.9, internalTrafficPolicy: Local, ports: [{port: 80, name: http}]}", ENDPOINTS,
          "10.96.0.9:80 10.1.0.2:8080\n" },
        { "{clusterIP: 10.96.0.9, type: NodePort, ports: [{port: 80, name: http, nodePort: 30000}]}", ENDPOINTS,
          "10.96.0.9:80 10.1.0.2:8080 10.1.0.3:8080\nnode:30000 10.1.0.2:8080 10.1.0.3:8080\n" },
        { "{clusterIP: 10.96.0.9, externalTrafficPolicy: Local, ports: [{port: 80, name: http, nodePort: 30000}]}",
          ENDPOINTS, "10.96.0.9:80 10.1.0.2:8080 10.1.0.3:8080\n*node:30000 10.1.0.2:8080\n" },
        { "{clusterIP: 10.96.0.9, sessionAffinity: ClientIP, externalIPs: [192.0.2.5], ports: [{port: 80, name: http}]}",
          ENDPOINTS, "~10.96.0.9:80 10.1.0.2:8080 10.1.0.3:8080\n+~192.0.2.5:80 10.1.0.2:8080 10.1.0.3:8080\n" },
        { "{clusterIP: 10.96.0.9, ports: [{port: 80, name: http}]}\nstatus: {loadBalancer: {ingress: [{ip: 192.0.2.6}]}}",
          "[]", "10.96.0.9:80\n+192.0.2.6:80\n" },
        { "{clusterIP: 10.96.0.9, externalIPs: [192.000.002.010, '::ffff:192.0.2.7', 'fd00::1'], ports: [{port: 80, name: http}]}",
          "[{addresses: [010.1.0.100]}]",
          "10.96.0.9:80 10.1.0.100:8080\n+192.0.2.10:80 10.1.0.100:8080\n+192.0.2.7:80 10.1.0.100:8080\n" },
        /* without a ready endpoint, terminating ones that still serve are used */
        { "{clusterIP: 10.96.0.9, ports: [{port: 80, name: http}]}",
          "[{addresses: [10.1.0.4], conditions: {ready: false, serving: true, terminating: true}}, "
          "{addresses: [10.1.0.5], conditions: {ready: false, serving: false}}]",
          "10.96.0.9:80 10.1.0.4:8080\n" },
        { "{clusterIP: 10.96.0.9, ports: [{port: 81, name: other}]}", ENDPOINTS, "10.96.0.9:81\n" },
        { "{clusterIP: None, ports: [{port: 80, name: http}]}", ENDPOINTS, "" },
        { "{clusterIP: 'fd00::9', ports: [{port: 80, name: http}]}", ENDPOINTS, "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *service_text = xasprintf(META "spec: %s\n", cases[i].spec);
        AUTO(free)
        char *slice_text = xasprintf(
            "metadata: {name: web-1, namespace: a, labels: {kubernetes.io/service-name: web}}\naddressType: IPv4\n"
            "ports: [{name: http, port: 8080, protocol: TCP}]\nendpoints: %s\n",
            cases[i].endpoints);
        AUTO(k8s_object_unref) struct k8s_object *service = object(&k8s_service_type, service_text);
        AUTO(k8s_object_unref) struct k8s_object *slice = object(&k8s_endpoint_slice_type, slice_text);
        AUTO(k8s_object_unref)
        struct k8s_object *foreign = object(
            &k8s_endpoint_slice_type, "metadata: {name: w, namespace: b, labels: {kubernetes.io/service-name: web}}\n"
                                      "addressType: IPv4\nports: [{name: http, port: 1}]\n"
                                      "endpoints: [{addresses: [10.9.9.9]}]\n");
        const struct k8s_service *services[] = { K8S_OBJECT_AS(service, k8s_service) };
        const struct k8s_endpoint_slice *slices[] = { K8S_OBJECT_AS(foreign, k8s_endpoint_slice),
                                                      K8S_OBJECT_AS(slice, k8s_endpoint_slice) };
        AUTO(arena_unref) struct arena *arena = arena_new(100000);
        AUTO(buf_done) struct buf reported = BUF_INIT(10000);
        size_t len = 0;
        const struct rt_service *wanted = proxy_services(services, 1, slices, 2, "here", arena, &len);
        assert_non_null(wanted);
        say(wanted, len, &reported);
        assert_string_equal(buf_str(&reported), cases[i].reported);
    }
}

FACT(labels_exclude_services_of_other_proxies)
{
    static const struct {
        const char *service, *slice;
        size_t services, targets;
    } cases[] = { { "", "", 1, 1 },
                  { "service.kubernetes.io/service-proxy-name: other", "", 0, 0 },
                  { "service.kubernetes.io/headless: ''", "", 1, 1 }, /* means something of slices alone */
                  { "", ", service.kubernetes.io/headless: ''", 1, 0 } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *service_text = xasprintf("metadata: {name: web, namespace: a, labels: {%s}}\n"
                                       "spec: {clusterIP: 10.96.0.9, ports: [{port: 80}]}\n",
                                       cases[i].service);
        AUTO(free)
        char *slice_text = xasprintf("metadata: {name: s, namespace: a, labels: {kubernetes.io/service-name: web%s}}\n"
                                     "addressType: IPv4\nports: [{port: 8080}]\nendpoints: [{addresses: [10.1.0.2]}]\n",
                                     cases[i].slice);
        AUTO(k8s_object_unref) struct k8s_object *service = object(&k8s_service_type, service_text);
        AUTO(k8s_object_unref) struct k8s_object *slice = object(&k8s_endpoint_slice_type, slice_text);
        const struct k8s_service *services[] = { K8S_OBJECT_AS(service, k8s_service) };
        const struct k8s_endpoint_slice *slices[] = { K8S_OBJECT_AS(slice, k8s_endpoint_slice) };
        AUTO(arena_unref) struct arena *arena = arena_new(100000);
        size_t len = 9;
        const struct rt_service *wanted = proxy_services(services, 1, slices, 1, "here", arena, &len);
        assert_non_null(wanted);
        assert_int_equal(len, cases[i].services);
        assert_int_equal(len ? wanted->targets_len : 0, cases[i].targets);
    }
}
