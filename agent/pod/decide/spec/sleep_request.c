/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/sleep_request.h"

#include <errno.h>

#include "base/cidr.h"
#include "base/duration.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "decide/containers.h"

#define PROMETHEUS_PORT_ANNOTATION "prometheus.io/port"
#define PROMETHEUS_PATH_ANNOTATION "prometheus.io/path"

struct sleep_annotation {
    const char *name;
    const char *value; /* NULL if there is none */
    const char *owner;
};

static struct sleep_annotation sleep_annotation_get(const struct k8s_object_meta *pod,
                                                    const struct k8s_object_meta *class, const char *name)
{
    const char *own = json_map_get(&pod->annotations, name);

    if (own || !class)
        return (struct sleep_annotation){ name, own, "pod" };
    return (struct sleep_annotation){ name, json_map_get(&class->annotations, name), "RuntimeClass" };
}

static int sleep_annotation_refuse(const struct sleep_annotation *a, const char *expected, const char *got,
                                   struct err *err)
{
    return err_set(err, -EINVAL, "annotation %s of the %s: expected %s, got \"%.64s\"", a->name, a->owner, expected,
                   got);
}

bool sleep_annotations_are_equal(const struct k8s_object_meta *a, const struct k8s_object_meta *b)
{
    static const char *const names[] = { SLEEP_ANNOTATION, SLEEP_FREEZE_ANNOTATION, SLEEP_IGNORE_ANNOTATION,
                                         PROMETHEUS_PORT_ANNOTATION, PROMETHEUS_PATH_ANNOTATION };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (!str_eq(json_map_get(&a->annotations, names[i]), json_map_get(&b->annotations, names[i])))
            return false;
    return true;
}

int64_t sleep_after_ms(const struct k8s_object_meta *pod, const struct k8s_object_meta *class, struct err *err)
{
    const struct sleep_annotation a = sleep_annotation_get(pod, class, SLEEP_ANNOTATION);
    int64_t ns;

    if (!a.value)
        return 0;
    if (duration_parse(a.value, &ns) < 0 || ns < 0 || ns > NS_PER_S * 3600 * 1000)
        return sleep_annotation_refuse(&a, "a duration such as \"60s\", up to 1000h", a.value, err);
    return (ns + NS_PER_MS - 1) / NS_PER_MS;
}

/* ---- The lists. Each function returns false if the item does not fit. ---- */

static bool monitoring_add_port(struct rt_monitoring *m, int64_t port)
{
    for (size_t i = 0; i < RT_MONITORING_ITEMS; i++) {
        if (m->ports[i] == 0)
            m->ports[i] = (uint16_t)port;
        if (m->ports[i] == port)
            return true;
    }
    return false;
}

static bool monitoring_add_source(struct rt_monitoring *m, const struct cidr *range)
{
    for (size_t i = 0; i < RT_MONITORING_ITEMS; i++) {
        if (m->sources[i].network.len != 0)
            continue;
        m->sources[i].network = ip_address_from_bytes(range->address, range->address_len);
        m->sources[i].prefix_len = (uint16_t)range->prefix_len;
        return true;
    }
    return false;
}

static bool monitoring_add_path(struct rt_monitoring *m, const char *path)
{
    if (strlen(path) >= RT_MONITORING_PATH_BYTES)
        return false;
    for (size_t i = 0; i < RT_MONITORING_ITEMS; i++) {
        if (m->paths[i][0] == '\0')
            memcpy(m->paths[i], path, strlen(path) + 1);
        if (str_eq(m->paths[i], path))
            return true;
    }
    return false;
}

/* ---- The annotation ---- */

static int64_t pod_port_by_name(const struct k8s_pod *pod, const char *name)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t n = 0; n < c->ports.len; n++)
            if (str_eq(c->ports.items[n].name, name))
                return c->ports.items[n].container_port;
    }
    return 0;
}

static bool item_is_port_name(const char *text)
{
    return text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0' && text[strspn(text, "0123456789-")];
}

static int monitoring_add_item(struct rt_monitoring *m, const struct k8s_pod *pod, const struct sleep_annotation *a,
                               const char *item, struct err *err)
{
    const struct ip_address address = ip_address_parse(item);
    struct cidr range = cidr_of_address(&address);
    int64_t port;
    bool fits;

    if (item[0] == '/') {
        fits = monitoring_add_path(m, item);
    } else if (address.len > 0 || cidr_parse_network(item, &range) == 0) {
        fits = monitoring_add_source(m, &range);
    } else if (str_to_i64(item, 1, UINT16_MAX, &port) == 0) {
        fits = monitoring_add_port(m, port);
    } else if (item_is_port_name(item)) {
        port = pod_port_by_name(pod, item);
        if (port == 0 && str_eq(a->owner, "pod")) /* A RuntimeClass names the ports of many different pods. */
            return sleep_annotation_refuse(a, "the name of one of the pod's ports", item, err);
        fits = port == 0 || monitoring_add_port(m, port);
    } else {
        return sleep_annotation_refuse(a, "a port, an address, a CIDR or a path", item, err);
    }
    if (!fits)
        return sleep_annotation_refuse(a, "at most 16 items of a kind, and paths below 48 bytes", item, err);
    return 0;
}

static int monitoring_add_annotation(struct rt_monitoring *m, const struct k8s_pod *pod,
                                     const struct sleep_annotation *a, struct err *err)
{
    static const char separators[] = ", \t\n";
    const char *rest = str_or(a->value, "");

    for (int items = 0; items <= 3 * RT_MONITORING_ITEMS; items++) {
        rest += strspn(rest, separators);
        if (*rest == '\0')
            return 0;
        AUTO(free) char *item = xstrndup(rest, strcspn(rest, separators));
        const int r = monitoring_add_item(m, pod, a, item, err);
        if (r < 0)
            return r;
        rest += strlen(item);
    }
    return sleep_annotation_refuse(a, "at most 16 items of a kind", rest, err);
}

/* ---- The conventions. What does not fit only counts as a user's traffic. ---- */

static bool is_metrics_port_name(const char *name)
{
    if (str_empty(name))
        return false;
    return strstr(name, "metrics") || strstr(name, "prometheus") || str_has_suffix(name, "-prom");
}

/* Balancers usually check the same path as a probe. Users request "/" too. */
static void monitoring_add_probe(struct rt_monitoring *m, const struct k8s_probe *probe)
{
    const char *path = probe && probe->http_get ? probe->http_get->path : NULL;

    if (path && path[0] == '/' && path[1] != '\0')
        (void)monitoring_add_path(m, path);
}

/* If the pod serves its metrics on its main port, only the path tells a scrape from a user's request. */
static void monitoring_add_conventions(struct rt_monitoring *m, const struct k8s_pod *pod)
{
    const char *scraped_port = json_map_get(&pod->metadata.annotations, PROMETHEUS_PORT_ANNOTATION);
    const char *scraped_path = json_map_get(&pod->metadata.annotations, PROMETHEUS_PATH_ANNOTATION);
    int64_t main_port = 0, port;

    (void)monitoring_add_path(m, "/metrics");
    if (scraped_path && scraped_path[0] == '/' && scraped_path[1] != '\0')
        (void)monitoring_add_path(m, scraped_path);
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);

        monitoring_add_probe(m, c.spec->readiness_probe);
        monitoring_add_probe(m, c.spec->liveness_probe);
        for (size_t n = 0; n < c.spec->ports.len; n++) {
            const struct k8s_container_port *p = &c.spec->ports.items[n];

            if (is_metrics_port_name(p->name))
                (void)monitoring_add_port(m, p->container_port);
            else if (main_port == 0 && c.kind == CONTAINER_MAIN)
                main_port = p->container_port;
        }
    }
    if (!scraped_port || str_to_i64(scraped_port, 1, UINT16_MAX, &port) < 0)
        return;
    if (main_port != 0 && port != main_port)
        (void)monitoring_add_port(m, port);
}

/* ---- The whole request ---- */

static int sleep_parse_freezing(const struct sleep_annotation *a, enum sleep_freezing *ret, struct err *err)
{
    if (!a->value || str_eq(a->value, "auto"))
        *ret = FREEZE_AUTO;
    else if (str_eq(a->value, "always"))
        *ret = FREEZE_ALWAYS;
    else if (str_eq(a->value, "never"))
        *ret = FREEZE_NEVER;
    else
        return sleep_annotation_refuse(a, "auto, always or never", a->value, err);
    return 0;
}

int sleep_request_parse(const struct k8s_pod *pod, const struct k8s_object_meta *class, struct sleep_request *ret,
                        struct err *err)
{
    const struct sleep_annotation freeze = sleep_annotation_get(&pod->metadata, class, SLEEP_FREEZE_ANNOTATION);
    const struct sleep_annotation ignore = sleep_annotation_get(&pod->metadata, class, SLEEP_IGNORE_ANNOTATION);
    struct sleep_request request = { .after_ms = sleep_after_ms(&pod->metadata, class, err) };

    if (request.after_ms < 0)
        return (int)request.after_ms;
    if (request.after_ms == 0) {
        *ret = request;
        return 0;
    }
    if (sleep_parse_freezing(&freeze, &request.freezing, err) < 0)
        return -EINVAL;
    if (monitoring_add_annotation(&request.monitoring, pod, &ignore, err) < 0)
        return -EINVAL;
    monitoring_add_conventions(&request.monitoring, pod);
    if (!str_eq(str_or(pod->spec.restart_policy, "Always"), "Always")) /* The pod is meant to finish. */
        request.freezing = FREEZE_NEVER;
    *ret = request;
    return 0;
}
