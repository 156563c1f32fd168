/* SPDX-License-Identifier: Apache-2.0 */
/* resolve.c - turns an operand into addresses and ports. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "k8s/pod.h"
#include "k8s/watch.h"
#include "pod/pods.h"
#include "trace.h"

enum { PARTY_ITEMS_MAX = 256 }; /* more than a report has room for */
enum { RESOLVED, NAME_NOT_FOUND };

struct resolver {
    struct tracer *tracer;
    const struct operand *operand;
    const char *namespace_;
    bool is_client;
    bool lacks_remote_pods;
    struct party party;
};

/* ---- Addresses and ports ---- */

static void resolver_add_address(struct resolver *r, struct ip_address address)
{
    struct party *party = &r->party;

    if (!address.len || party->addresses_len == PARTY_ITEMS_MAX)
        return;
    for (size_t i = 0; i < party->addresses_len; i++)
        if (ip_address_compare(&party->addresses[i], &address) == 0)
            return;
    party->addresses[party->addresses_len++] = address;
}

static void resolver_add_this_node(struct resolver *r)
{
    resolver_add_address(r, (struct ip_address){ .len = 4 });
    resolver_add_address(r, (struct ip_address){ .len = 16 });
}

/* Adds a port that the pod or Service declares, unless the operand asks for another. */
static void resolver_offer_port(struct resolver *r, const char *name, const char *protocol, int32_t number)
{
    const struct operand *operand = r->operand;
    struct party *party = &r->party;
    struct party_port port = { .number = (uint16_t)number };

    if (number < 1 || number > UINT16_MAX || !connection_protocol_parse(str_or(protocol, "TCP"), &port.protocol))
        return;
    if (operand->port && operand->port != number)
        return;
    if (operand->port_name[0] && !str_eq(operand->port_name, name))
        return;
    if (operand->has_protocol && operand->protocol != port.protocol)
        return;
    for (size_t i = 0; i < party->ports_len; i++)
        if (party->ports[i].number == port.number && party->ports[i].protocol == port.protocol)
            return;
    if (party->ports_len < PARTY_ITEMS_MAX)
        party->ports[party->ports_len++] = port;
}

static void resolver_offer_container_ports(struct resolver *r, const struct k8s_container_port *ports, size_t len)
{
    for (size_t i = 0; i < len; i++)
        resolver_offer_port(r, ports[i].name, ports[i].protocol, ports[i].container_port);
}

/* ---- Pods ---- */

static int resolve_local_pod(struct resolver *r, const struct pod_view *view, struct err *err)
{
    const struct k8s_pod_spec *spec = &view->pod->spec;
    struct policy_known_pod known;

    for (size_t i = 0; i < spec->containers.len; i++)
        resolver_offer_container_ports(r, spec->containers.items[i].ports.items, spec->containers.items[i].ports.len);
    for (size_t i = 0; i < spec->init_containers.len; i++) {
        const struct k8s_container *init = &spec->init_containers.items[i];

        if (str_eq(init->restart_policy, "Always"))
            resolver_offer_container_ports(r, init->ports.items, init->ports.len);
    }
    if (spec->host_network && r->is_client) {
        resolver_add_this_node(r);
        return RESOLVED;
    }
    for (size_t i = 0; view->status && i < view->status->pod_ips.len; i++)
        resolver_add_address(r, ip_address_parse(view->status->pod_ips.items[i].ip));
    if (!view->sandbox_id || !r->party.addresses_len)
        return err_set(err, -EINVAL, "pod %s/%s does not run, so it has no address", view->namespace_, view->name);
    if (!spec->host_network && !policy_inquiry_find_local(r->tracer->policies, &r->party.addresses[0], &known))
        return err_set(err, -ENOTSUP, "pod %s/%s does not use the built-in bridge", view->namespace_, view->name);
    return RESOLVED;
}

static int resolve_pod(struct resolver *r, struct err *err)
{
    struct policy_known_pod known;
    struct pod_view view;

    if (pods_find(r->tracer->opts->pods, r->namespace_, r->operand->name, &view) && view.pod)
        return resolve_local_pod(r, &view, err);
    const enum policy_lookup lookup =
        policy_inquiry_find_named(r->tracer->policies, r->namespace_, r->operand->name, &known);

    r->lacks_remote_pods = lookup == POLICY_PODS_UNAVAILABLE;
    if (lookup != POLICY_POD_FOUND)
        return NAME_NOT_FOUND;
    if (!known.addresses_len)
        return err_set(err, -EINVAL, "pod %s/%s has no address yet", known.namespace_, known.name);
    for (size_t i = 0; i < known.addresses_len; i++)
        resolver_add_address(r, known.addresses[i]);
    resolver_offer_container_ports(r, known.ports, known.ports_len);
    return RESOLVED;
}

/* ---- Services ---- */

struct service_slices tracer_find_slices(struct tracer *t, const char *namespace_, const char *name)
{
    struct service_slices slices = { .len = 0 };
    const size_t capacity = k8s_watch_len(t->proxy.slices) + 1;
    struct k8s_object *object;

    slices.items = (const struct k8s_slice_brief **)arena_alloc(t->arena, capacity * sizeof(struct k8s_slice_brief *));
    for (size_t position = 0; k8s_watch_next(t->proxy.slices, &position, &object);) {
        const struct k8s_slice_brief *slice = k8s_object_get(object);

        if (str_eq(slice->metadata.namespace, namespace_) && str_eq(slice->metadata.labels.service_name, name))
            slices.items[slices.len++] = slice;
    }
    return slices;
}

bool endpoint_is_ready(const struct k8s_endpoint_brief *endpoint)
{
    return !endpoint->conditions.ready.has || endpoint->conditions.ready.value;
}

static int resolve_endpoints(struct resolver *r, const struct k8s_service_meta *service, struct err *err)
{
    const struct service_slices slices = tracer_find_slices(r->tracer, service->namespace, service->name);

    for (size_t s = 0; s < slices.len; s++) {
        const struct k8s_slice_brief *slice = slices.items[s];

        for (size_t i = 0; i < slice->ports.len; i++) {
            const struct k8s_endpoint_port *port = &slice->ports.items[i];

            resolver_offer_port(r, port->name, port->protocol, port->port.value);
        }
        for (size_t i = 0; i < slice->endpoints.len; i++) {
            const struct k8s_endpoint_brief *endpoint = &slice->endpoints.items[i];

            if (endpoint_is_ready(endpoint) && endpoint->addresses.len)
                resolver_add_address(r, ip_address_parse(endpoint->addresses.items[0]));
        }
    }
    if (!r->party.addresses_len)
        return err_set(err, -EINVAL, "Service %s/%s stands for its ready endpoints here, but has none",
                       service->namespace, service->name);
    return RESOLVED;
}

/* A Service's name has no dot, so a name with one is read as in DNS: NAME.NAMESPACE.svc and so on. */
static const struct k8s_service_brief *resolver_find_service(const struct resolver *r)
{
    AUTO(strv_free) char **labels = strv_split(r->operand->name, '.');
    const bool has_namespace = labels[1] != NULL;

    if (has_namespace && (r->operand->namespace_[0] || (labels[2] && !str_eq(labels[2], "svc"))))
        return NULL;
    const char *namespace_ = has_namespace ? labels[1] : r->namespace_;

    return K8S_OBJECT_AS(k8s_watch_get(r->tracer->proxy.services, namespace_, labels[0]), k8s_service_brief);
}

static int resolve_service(struct resolver *r, struct err *err)
{
    const struct k8s_service_brief *service = resolver_find_service(r);

    if (!service)
        return NAME_NOT_FOUND;
    const struct k8s_service_spec *spec = &service->spec;

    if (str_eq(spec->type, "ExternalName"))
        return err_set(err, -ENOTSUP, "the Service is an alias of %s: name that host's address instead",
                       str_or(spec->external_name, "another host"));
    if (r->is_client || !ip_address_parse(spec->cluster_ip).len)
        return resolve_endpoints(r, &service->metadata, err);
    if (service->metadata.labels.proxy_name)
        return err_set(err, -ENOTSUP,
                       "the Service's label service.kubernetes.io/service-proxy-name leaves it to "
                       "another proxy");
    resolver_add_address(r, ip_address_parse(spec->cluster_ip));
    for (size_t i = 0; i < spec->cluster_ips.len; i++)
        resolver_add_address(r, ip_address_parse(spec->cluster_ips.items[i]));
    for (size_t i = 0; i < spec->ports.len; i++)
        resolver_offer_port(r, spec->ports.items[i].name, spec->ports.items[i].protocol, spec->ports.items[i].port);
    return RESOLVED;
}

/* ---- Operands ---- */

static int fail_unknown_name(const struct resolver *r, struct err *err)
{
    static const char *const kinds[] = {
        [OPERAND_NAME] = "pod or Service", [OPERAND_POD] = "running pod", [OPERAND_SERVICE] = "Service"
    };
    const char *hint = "";

    if (r->operand->kind != OPERAND_POD && !r->tracer->proxy.has_caught_up)
        hint = "; it has not read the Services yet";
    else if (r->lacks_remote_pods)
        hint = "; it cannot read the pods of other nodes, so name such a pod by its address";
    return err_set(err, -ENOENT, "this node knows no %s %s/%s%s", kinds[r->operand->kind], r->namespace_,
                   r->operand->name, hint);
}

/* A server's name means the Service if there is one, as it does in DNS. A client's name means the pod. */
static int resolve_name(struct resolver *r, struct err *err)
{
    const enum operand_kind kind = r->operand->kind;
    int result = NAME_NOT_FOUND;

    if (kind != OPERAND_POD && !r->is_client)
        result = resolve_service(r, err);
    if (result == NAME_NOT_FOUND && kind != OPERAND_SERVICE)
        result = resolve_pod(r, err);
    if (result == NAME_NOT_FOUND && kind != OPERAND_POD && r->is_client)
        result = resolve_service(r, err);
    if (result == NAME_NOT_FOUND)
        return fail_unknown_name(r, err);
    return result;
}

static int resolve_operand(struct resolver *r, struct err *err)
{
    struct arena *arena = r->tracer->arena;

    r->namespace_ = str_or(r->operand->namespace_, r->tracer->opts->namespace_);
    r->party.addresses = arena_alloc(arena, PARTY_ITEMS_MAX * sizeof(*r->party.addresses));
    r->party.ports = arena_alloc(arena, PARTY_ITEMS_MAX * sizeof(*r->party.ports));
    if (r->operand->kind == OPERAND_ADDRESS) {
        resolver_add_address(r, r->operand->address);
        return 0;
    }
    if (r->operand->kind != OPERAND_NODE)
        return resolve_name(r, err);
    if (r->is_client) {
        resolver_add_this_node(r);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(r->tracer->proxy.node_ips); i++)
        resolver_add_address(r, r->tracer->proxy.node_ips[i]);
    if (!r->party.addresses_len)
        return err_set(err, -EAGAIN, "the Node has no address yet");
    return 0;
}

int party_resolve_client(struct tracer *t, const struct operand *operand, struct party *ret, struct err *err)
{
    struct resolver r = { .tracer = t, .operand = operand, .is_client = true };

    if (operand->port || operand->port_name[0])
        return err_set(err, -EINVAL, "the client takes no port");
    if (resolve_operand(&r, err) < 0)
        return err->code;
    *ret = r.party;
    return 0;
}

int party_resolve_server(struct tracer *t, const struct operand *operand, struct party *ret, struct err *err)
{
    struct resolver r = { .tracer = t, .operand = operand };

    if (resolve_operand(&r, err) < 0)
        return err->code;
    if (!r.party.ports_len && operand->port_name[0])
        return err_set(err, -ENOENT, "it declares no such port");
    if (!r.party.ports_len)
        r.party.ports[r.party.ports_len++] = (struct party_port){ operand->protocol, operand->port };
    *ret = r.party;
    return 0;
}
