/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/service.h"
#include "manifest/manifest.h"
#include "network/services.h"
#include "pod/pods.h"
#include "terminal.h"

enum {
    NAMES_MAX = 0xfffe,         /* the number of virtual IPs */
    NAME_FORMS = 5,             /* "db", "db.shop", … */
    AFFINITY_TIMEOUT_S = 10800, /* the default session affinity timeout of Kubernetes */
    FIRST_NODE_PORT = 30000,
    LAST_NODE_PORT = 32767 /* The range is the API server's default. */
};

/* Returns whether the Service selects a pod with this metadata. */
static bool service_selects(const struct k8s_service *s, const struct k8s_object_meta *pod)
{
    for (size_t i = 0; i < s->spec.selector.len; i++)
        if (!str_eq(json_map_get(&pod->labels, s->spec.selector.items[i].key), s->spec.selector.items[i].value))
            return false;
    return s->spec.selector.len && str_eq(pod->namespace, s->metadata.namespace);
}

static bool service_needs_host_port(const struct k8s_service *s)
{
    return str_eq(s->spec.type, "NodePort") || str_eq(s->spec.type, "LoadBalancer");
}

/* Resolves the targetPort of a Service port. Returns 0 if the pod has no port of that name. */
static int target_port(const struct k8s_service_port *port, const struct k8s_pod *pod)
{
    if (port->target_port.is_int)
        return port->target_port.i;
    for (size_t i = 0; i < pod->spec.containers.len; i++) {
        const struct k8s_container *c = &pod->spec.containers.items[i];
        for (size_t k = 0; k < c->ports.len; k++)
            if (str_eq(c->ports.items[k].name, port->target_port.s))
                return c->ports.items[k].container_port;
    }
    return 0;
}

/* ---- names ---- */

static void services_add_name(struct play_services *s, const struct k8s_object_meta *meta,
                              const struct k8s_service *service, const char *subdomain)
{
    size_t number = s->len + 1;

    for (size_t i = 0; i < s->len; i++)
        if (str_eq(s->names[i].name, meta->name) && str_eq(s->names[i].namespace_, meta->namespace))
            return;
    if (number > NAMES_MAX)
        return;
    s->names = xrealloc(s->names, number * sizeof(*s->names));
    struct play_name *name = &s->names[s->len++];
    *name = (struct play_name){ .service = service,
                                .namespace_ = xstrdup(meta->namespace),
                                .name = xstrdup(meta->name),
                                .subdomain = xstrdup(subdomain) };
    (void)snprintf(name->address, sizeof(name->address), "198.18.%u.%u", (unsigned)(number >> 8) & 0xff,
                   (unsigned)number & 0xff);
}

static void services_add_notices(struct play_services *s, const struct k8s_service *service,
                                 struct k8s_object *const *pods, size_t len)
{
    const char *name = service->metadata.name;
    const struct json_map *selector = &service->spec.selector;
    const struct k8s_session_affinity_config *affinity = service->spec.session_affinity_config;
    size_t i = 0;

    while (i < len && !service_selects(service, k8s_object_metadata(pods[i])))
        i++;
    if (str_eq(service->spec.type, "ExternalName"))
        strv_pushf(&s->notes, "%s: this name does not resolve: ExternalName needs a cluster's DNS; it is %s", name,
                   str_or(service->spec.external_name, "(none)"));
    else if (i == len && selector->len)
        strv_pushf(&s->notes, "%s: this Service has no endpoints: no pod here has %s=%s%s", name,
                   selector->items[0].key, selector->items[0].value,
                   selector->len > 1 ? " and the other labels that it selects" : "");
    if (service->spec.external_ips.len || !str_empty(service->spec.load_balancer_ip))
        strv_pushf(&s->notes, "%s: externalIPs and loadBalancerIP need a cluster", name);
    if (affinity && affinity->client_ip && affinity->client_ip->timeout_seconds.has &&
        affinity->client_ip->timeout_seconds.value != AFFINITY_TIMEOUT_S)
        strv_pushf(&s->notes, "%s: sessionAffinityConfig is ignored: a client stays with its pod", name);
}

void services_init(struct play_services *s, const struct manifest *m, struct k8s_object *const *pods, size_t pods_len)
{
    for (size_t i = 0; i < m->len; i++) {
        const struct k8s_service *service = K8S_OBJECT_AS(m->objects[i], k8s_service);
        if (service)
            services_add_notices(s, service, pods, pods_len);
        if (service && !str_eq(service->spec.type, "ExternalName"))
            services_add_name(s, &service->metadata, service, NULL);
    }
    for (size_t i = 0; i < pods_len && (s->len || pods_len > 1); i++) {
        const struct k8s_pod *pod = K8S_OBJECT_AS(pods[i], k8s_pod);
        services_add_name(s, &pod->metadata, NULL, pod->spec.subdomain);
    }
}

void services_done(struct play_services *s)
{
    for (size_t i = 0; i < s->len; i++) {
        free(s->names[i].namespace_);
        free(s->names[i].name);
        free(s->names[i].subdomain);
    }
    free(s->names);
    strv_free(s->notes);
    *s = (struct play_services){ .names = NULL };
}

/* Builds the names "db", "db.shop", "db.shop.svc" and "db.shop.svc.cluster.local". The first applies only in the
 * same namespace. */
static void build_host_alias(const struct play_name *name, const char *namespace_, const char *domain,
                             struct arena *arena, struct k8s_host_alias *ret)
{
    const char **forms = (const char **)arena_alloc(arena, (NAME_FORMS + 1) * sizeof(*forms));
    const char *dot = str_empty(name->subdomain) ? "" : ".";
    size_t len = 0;

    if (!forms)
        return;
    const char *base = arena_printf(arena, "%s%s%s", name->name, dot, str_or(name->subdomain, ""));
    if (str_eq(name->namespace_, namespace_))
        forms[len++] = arena_strdup(arena, name->name);
    if (str_eq(name->namespace_, namespace_) && *dot)
        forms[len++] = base;
    if (name->service || *dot) {
        forms[len++] = arena_printf(arena, "%s.%s.svc", base, name->namespace_);
        forms[len++] = arena_printf(arena, "%s.%s.svc.%s", base, name->namespace_, domain);
    }
    if (name->service)
        forms[len++] = arena_printf(arena, "%s.%s", base, name->namespace_);
    ret->ip = arena_strdup(arena, name->address);
    ret->hostnames.items = forms;
    ret->hostnames.len = len;
}

void services_add_hosts(const struct play_services *s, struct k8s_pod *pod, const char *cluster_domain,
                        struct arena *arena)
{
    struct k8s_host_alias *aliases = arena_alloc(arena, (pod->spec.host_aliases.len + s->len + 1) * sizeof(*aliases));
    size_t len = pod->spec.host_aliases.len;

    if (!aliases)
        return;
    for (size_t i = 0; i < len; i++)
        aliases[i] = pod->spec.host_aliases.items[i];
    for (size_t i = 0; i < s->len; i++) {
        const struct play_name *name = &s->names[i];
        build_host_alias(name, pod->metadata.namespace, cluster_domain, arena, &aliases[len]);
        if (!name->service && str_eq(name->name, pod->metadata.name) &&
            str_eq(name->namespace_, pod->metadata.namespace)) { /* The pod's own IP already has the first form. */
            aliases[len].ip = NULL;
            aliases[len].hostnames.items++;
            aliases[len].hostnames.len--;
        }
        if (aliases[len].hostnames.len > 0)
            len++;
    }
    pod->spec.host_aliases.items = aliases;
    pod->spec.host_aliases.len = len;
}

/* ---- host ports ---- */

static bool pod_has_host_port(const struct k8s_pod *pod, int port)
{
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        for (size_t k = 0; k < pod->spec.containers.items[i].ports.len; k++)
            if (pod->spec.containers.items[i].ports.items[k].host_port == port)
                return true;
    return false;
}

static bool is_same_port(const struct k8s_container_port *a, const struct k8s_container_port *b)
{
    return a->container_port == b->container_port && str_eq(a->protocol, b->protocol);
}

/* Adds the host port to the container that declares the port. Declaring ports is optional, so the default is the
 * first container. */
static void add_host_port(struct k8s_pod *pod, const struct k8s_container_port *port, struct arena *arena)
{
    struct k8s_container *containers =
        arena_copy(arena, pod->spec.containers.items, pod->spec.containers.len * sizeof(*containers));
    struct k8s_container *c = containers;

    if (!containers)
        return;
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        for (size_t k = 0; k < containers[i].ports.len; k++)
            if (is_same_port(&containers[i].ports.items[k], port))
                c = &containers[i];
    struct k8s_container_port *ports = arena_alloc(arena, (c->ports.len + 1) * sizeof(*ports));
    size_t len = 0;
    if (!ports)
        return;
    for (size_t k = 0; k < c->ports.len; k++)
        if (c->ports.items[k].host_port || !is_same_port(&c->ports.items[k], port))
            ports[len++] = c->ports.items[k];
    ports[len++] = *port;
    c->ports.items = ports;
    c->ports.len = len;
    pod->spec.containers.items = containers;
}

/* Reserves the host port, or the first free node port if the Service specifies none. */
static bool reserve_port(struct play_services *s, struct k8s_container_port *port)
{
    if (port->host_port)
        return s->take_port(s->take_port_user, port);
    while (s->last_node_port < LAST_NODE_PORT) {
        s->last_node_port = s->last_node_port ? s->last_node_port + 1 : FIRST_NODE_PORT;
        port->host_port = s->last_node_port;
        if (s->take_port(s->take_port_user, port))
            return true;
    }
    return false;
}

static void add_service_ports(struct play_services *s, const struct k8s_service *service, struct k8s_pod *pod,
                              struct arena *arena)
{
    for (size_t i = 0; i < service->spec.ports.len; i++) {
        const struct k8s_service_port *p = &service->spec.ports.items[i];
        struct k8s_container_port port = {
            .protocol = str_or(p->protocol, "TCP"),
            .container_port = target_port(p, pod),
            .host_port = str_eq(service->spec.type, "LoadBalancer") ? p->port : p->node_port,
        };
        /* Only a cluster can admit other source ranges, so the port is restricted to loopback. */
        if (service->spec.load_balancer_source_ranges.len)
            port.host_ip = "127.0.0.1";
        if (!port.container_port || (port.host_port && pod_has_host_port(pod, port.host_port)))
            continue;
        if (!reserve_port(s, &port))
            strv_pushf(&s->notes, "%s: port %d of this machine is in use, so this Service has no host port",
                       service->metadata.name, port.host_port);
        else
            add_host_port(pod, &port, arena);
    }
}

void services_add_ports(struct play_services *s, const struct manifest *m, struct k8s_object *const *pods, size_t i,
                        struct k8s_pod *pod, struct arena *arena)
{
    if (pod->spec.host_network)
        return;
    for (size_t n = 0; n < m->len; n++) {
        const struct k8s_service *service = K8S_OBJECT_AS(m->objects[n], k8s_service);
        size_t first = 0;
        if (!service || !service_needs_host_port(service))
            continue;
        while (first < i && !service_selects(service, k8s_object_metadata(pods[first])))
            first++;
        if (first == i && service_selects(service, k8s_object_metadata(pods[i])))
            add_service_ports(s, service, pod, arena);
    }
}

/* ---- nftables rules ---- */

struct endpoint { /* a pod with its current status */
    const struct k8s_pod *pod;
    const struct k8s_pod_status *status;
};

static bool endpoint_is_target(const struct endpoint *e, const struct play_name *name)
{
    const struct k8s_service *s = name->service;
    bool ready = s && s->spec.publish_not_ready_addresses;

    if (!str_eq(e->pod->metadata.namespace, name->namespace_) || str_empty(e->status->pod_ip) ||
        !str_eq(e->status->phase, "Running"))
        return false;
    if (!s)
        return str_eq(e->pod->metadata.name, name->name);
    for (size_t i = 0; i < e->status->conditions.len; i++) {
        const struct k8s_pod_condition *condition = &e->status->conditions.items[i];

        if (str_eq(condition->type, "Ready") && str_eq(condition->status, "True"))
            ready = true;
    }
    return ready && service_selects(s, &e->pod->metadata);
}

static enum rt_protocol play_port_protocol(const struct k8s_service_port *port)
{
    if (!port || str_eq(port->protocol, "TCP"))
        return RT_TCP;
    return str_eq(port->protocol, "UDP") ? RT_UDP : RT_SCTP;
}

/* If port is NULL, the rule forwards all ports unchanged. */
static bool build_service_rule(const struct play_name *name, const struct k8s_service_port *port,
                               const struct endpoint *endpoints, size_t len, struct arena *arena,
                               struct rt_frontend *ret)
{
    struct ip_endpoint *targets = arena_alloc(arena, (len + 1) * sizeof(*targets));
    size_t n = 0;

    if (!targets)
        return false;
    for (size_t i = 0; i < len; i++) {
        int to = port ? target_port(port, endpoints[i].pod) : 0;
        const struct ip_address address = ip_address_parse(endpoints[i].status->pod_ip);
        if (port && !to) /* The pod has no port of that name. */
            continue;
        if (endpoint_is_target(&endpoints[i], name) && address.len == 4)
            targets[n++] = (struct ip_endpoint){ address, (uint16_t)to };
    }
    *ret = (struct rt_frontend){
        .kind = RT_FRONTEND_CLUSTER_IP,
        .at = { ip_address_parse(name->address), port ? (uint16_t)port->port : 0 },
        .protocol = play_port_protocol(port),
        .affinity_id = str_hash(name->address, strlen(name->address)),
        .cluster = { targets, n },
    };
    if (name->service && str_eq(name->service->spec.session_affinity, "ClientIP"))
        ret->affinity_s = AFFINITY_TIMEOUT_S;
    return true;
}

/* Returns the host port that one of the pods has for the Service, which services_add_ports() appended last. Returns
 * 0 if there is none, or if it is not bound to all addresses. */
static int service_host_port(const struct k8s_service *s, const struct k8s_service_port *port,
                             const struct endpoint *endpoints, size_t len)
{
    int found = 0;

    for (size_t i = 0; i < len && service_needs_host_port(s); i++)
        for (size_t k = 0; service_selects(s, &endpoints[i].pod->metadata) && k < endpoints[i].pod->spec.containers.len;
             k++) {
            const struct k8s_container *c = &endpoints[i].pod->spec.containers.items[k];
            for (size_t n = 0; n < c->ports.len; n++)
                if (c->ports.items[n].host_port && str_empty(c->ports.items[n].host_ip) &&
                    c->ports.items[n].container_port == target_port(port, endpoints[i].pod) &&
                    str_eq(c->ports.items[n].protocol, port->protocol))
                    found = c->ports.items[n].host_port;
        }
    return found;
}

static void services_on_set(void *user, const struct err *err)
{
    (void)user;
    if (err)
        terminal_note("cannot set up Services: %s", err->msg);
}

void services_start(struct play_services *s, struct loop *loop, const char *bridge, const struct pods *pods)
{
    AUTO(free) char *table = xasprintf("%s" RT_SERVICES_TABLE, bridge);
    const struct rt_services_config config = {
        .table = table, .bridge = bridge, .loopback = true, .on_sync = services_on_set
    };

    s->pods = pods;
    if (s->len)
        s->rules = rt_services_new(loop, &config);
}

void services_update(struct play_services *s)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct pod_view view;
    size_t endpoints_len = 0, max_rules = 0, len = 0;

    if (!s->rules)
        return;
    struct endpoint *endpoints = arena_alloc(arena, (pods_len(s->pods) + 1) * sizeof(*endpoints));
    if (!endpoints)
        return;
    for (size_t i = 0; pods_next(s->pods, &i, &view);)
        if (view.pod && view.status)
            endpoints[endpoints_len++] = (struct endpoint){ view.pod, view.status };
    for (size_t i = 0; i < s->len; i++)
        max_rules += s->names[i].service ? 2 * s->names[i].service->spec.ports.len + 1 : 1;
    struct rt_frontend *rules = arena_alloc(arena, (max_rules + 1) * sizeof(*rules));
    if (!rules)
        return;
    for (size_t i = 0; i < s->len; i++) {
        const struct play_name *name = &s->names[i];
        /* A headless Service is only a name for its pods, so all ports are forwarded. */
        bool all_ports = !name->service || str_eq(name->service->spec.cluster_ip, "None");
        for (size_t k = 0; k < (all_ports ? 1 : name->service->spec.ports.len); k++) {
            const struct k8s_service_port *port = all_ports ? NULL : &name->service->spec.ports.items[k];
            int host_port = port ? service_host_port(name->service, port, endpoints, endpoints_len) : 0;
            if (!build_service_rule(name, port, endpoints, endpoints_len, arena, &rules[len]))
                return;
            len++;
            if (host_port) {
                rules[len] = rules[len - 1];
                rules[len].kind = RT_FRONTEND_NODE_PORT;
                rules[len++].at = (struct ip_endpoint){ { .len = 4 }, (uint16_t)host_port };
            }
        }
        if (!all_ports) /* The other ports are refused. */
            rules[len++] =
                (struct rt_frontend){ .kind = RT_FRONTEND_CLUSTER_IP, .at.address = ip_address_parse(name->address) };
    }
    rt_services_set(s->rules, "play", rules, len);
    rt_services_complete(s->rules);
}

void services_stop(struct play_services *s)
{
    s->rules = rt_services_free(s->rules, false);
}
