/* SPDX-License-Identifier: Apache-2.0 */
/*
 * endpoints.c - reads each slice once, sorts all addresses once, and then deals them out to the ports. The work is
 * therefore that of the input plus that of the output, and both are limited.
 */
#include "endpoints.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"

/* The endpoints plus the ports of a Service's slices in one family. */
#define LIMIT_SLICE_ENTRIES 65536

struct port_name {
    const char *name, *protocol;
    size_t index; /* in spec.ports */
};

/* A slice serves a port of the Service at this target port. */
struct binding {
    size_t port_index;
    uint16_t target;
};

struct slice_bindings {
    struct binding *items;
    size_t len;
};

struct slice_endpoint {
    struct candidate candidate; /* without a port */
    const struct slice_bindings *bindings;
};

struct finder {
    const struct endpoints_query *query;
    struct arena *arena;
    struct port_name *names; /* sorted */
    size_t *counts;          /* the number of candidates of each port, with duplicates */
    struct slice_bindings *slices;
    size_t slices_len;
    struct slice_endpoint *endpoints;
    size_t endpoints_len, endpoints_cap;
    struct service_endpoints result;
};

/* ---- reading the slices ---- */

static unsigned hint_flags(const struct k8s_endpoint_hints *hints, const struct proxy_node *node)
{
    unsigned flags = 0;

    for (size_t i = 0; i < hints->for_nodes.len; i++) {
        flags |= ENDPOINT_HAS_NODE_HINTS;
        if (str_eq(hints->for_nodes.items[i].name, node->name))
            flags |= ENDPOINT_FOR_THIS_NODE;
    }
    for (size_t i = 0; i < hints->for_zones.len; i++) {
        flags |= ENDPOINT_HAS_ZONE_HINTS;
        if (str_eq(hints->for_zones.items[i].name, node->zone))
            flags |= ENDPOINT_FOR_THIS_ZONE;
    }
    return flags;
}

static unsigned endpoint_flags(const struct k8s_endpoint_brief *e, const struct proxy_node *node)
{
    const struct k8s_endpoint_conditions *c = &e->conditions;
    unsigned flags = e->hints ? hint_flags(e->hints, node) : 0;

    if (!c->ready.has || c->ready.value)
        flags |= ENDPOINT_READY;
    if (!c->serving.has || c->serving.value)
        flags |= ENDPOINT_SERVING;
    if (c->terminating.value)
        flags |= ENDPOINT_TERMINATING;
    if (str_eq(e->node_name, node->name))
        flags |= ENDPOINT_LOCAL;
    return flags;
}

static struct port_name port_name_of(const char *name, const char *protocol, size_t index)
{
    return (struct port_name){ str_or(name, ""), str_or(protocol, "TCP"), index };
}

static int compare_port_names(const void *a, const void *b)
{
    const struct port_name *x = a, *y = b;
    const int r = strcmp(x->name, y->name);

    return r ? r : strcmp(x->protocol, y->protocol);
}

static void index_port_names(struct finder *f)
{
    const struct k8s_service_spec *spec = f->query->spec;

    f->names = arena_alloc(f->arena, (spec->ports.len + 1) * sizeof(*f->names));
    for (size_t i = 0; i < spec->ports.len; i++)
        f->names[i] = port_name_of(spec->ports.items[i].name, spec->ports.items[i].protocol, i);
    qsort(f->names, spec->ports.len, sizeof(*f->names), compare_port_names);
}

static void read_slice(struct finder *f, const struct k8s_slice_brief *slice)
{
    struct slice_bindings *bindings = &f->slices[f->slices_len++];
    const size_t first_endpoint = f->endpoints_len;

    f->endpoints = xgrow(f->endpoints, &f->endpoints_cap, first_endpoint + slice->endpoints.len, sizeof(*f->endpoints));
    for (size_t i = 0; i < slice->endpoints.len; i++) {
        const struct k8s_endpoint_brief *e = &slice->endpoints.items[i];
        const struct ip_address address = ip_address_parse(e->addresses.len ? e->addresses.items[0] : NULL);
        const struct candidate candidate = { .at.address = address,
                                             .flags = endpoint_flags(e, f->query->node),
                                             .node_name = e->node_name };

        if (address.len == f->query->address_len)
            f->endpoints[f->endpoints_len++] = (struct slice_endpoint){ candidate, bindings };
    }
    bindings->items = arena_alloc(f->arena, (slice->ports.len + 1) * sizeof(*bindings->items));
    for (size_t i = 0; i < slice->ports.len; i++) {
        const struct k8s_endpoint_port *port = &slice->ports.items[i];
        const struct port_name wanted = port_name_of(port->name, port->protocol, 0);
        const struct port_name *found =
            bsearch(&wanted, f->names, f->query->spec->ports.len, sizeof(*f->names), compare_port_names);

        if (!found || !is_port_number(port->port.value))
            continue;
        bindings->items[bindings->len++] = (struct binding){ found->index, (uint16_t)port->port.value };
        f->counts[found->index] += f->endpoints_len - first_endpoint;
    }
}

static void read_slices(struct finder *f)
{
    const struct proxy_slices *all = f->query->slices;
    const char *address_type = f->query->address_len == 4 ? "IPv4" : "IPv6";
    size_t entries = 0;

    f->slices = arena_alloc(f->arena, (all->len + 1) * sizeof(*f->slices));
    for (size_t i = 0; i < all->len; i++) {
        const struct k8s_slice_brief *slice = all->items[i];
        const size_t size = slice->endpoints.len + slice->ports.len;

        if (!slice->endpoints.len || slice->metadata.labels.headless || !str_eq(slice->address_type, address_type))
            continue;
        if (size > LIMIT_SLICE_ENTRIES - entries) {
            f->result.is_partial = true;
            continue;
        }
        entries += size;
        read_slice(f, slice);
    }
    f->result.work += all->len + entries;
}

/* ---- the ports ---- */

/* Of two entries for one endpoint, the one that is not terminating comes first, and then the ready one. */
static int candidate_precedence(const struct candidate *c)
{
    int preference = 0;

    if (c->flags & ENDPOINT_TERMINATING)
        preference += 2;
    if (!(c->flags & ENDPOINT_READY))
        preference += 1;
    return preference << 16 | (int)c->flags; /* The order of the slices must not matter. */
}

/* It also compares two struct slice_endpoint. */
static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;
    const int r = ip_endpoint_compare(&x->at, &y->at);

    return r ? r : candidate_precedence(x) - candidate_precedence(y);
}

/* Allocates the candidates of the first ports, as far as they fit, and drops the bindings of the others. */
static void admit_ports(struct finder *f)
{
    struct service_endpoints *r = &f->result;
    size_t available = f->query->candidates_max;

    while (r->ports_len < f->query->spec->ports.len && f->counts[r->ports_len] <= available) {
        const size_t count = f->counts[r->ports_len];

        r->of_port[r->ports_len++].items = arena_alloc(f->arena, (count + 1) * sizeof(struct candidate));
        r->work += count;
        available -= count;
    }
    for (size_t i = 0; i < f->slices_len; i++) {
        struct slice_bindings *bindings = &f->slices[i];
        size_t len = 0;

        for (size_t k = 0; k < bindings->len; k++)
            if (bindings->items[k].port_index < r->ports_len)
                bindings->items[len++] = bindings->items[k];
        bindings->len = len;
    }
}

/* Returns true if an address has occurred more than once. */
static bool deal_out_endpoints(struct finder *f)
{
    const unsigned ready_local = ENDPOINT_READY | ENDPOINT_LOCAL;
    bool has_repetition = false;

    for (size_t i = 0; i < f->endpoints_len; i++) {
        const struct slice_endpoint *e = &f->endpoints[i];

        if (i > 0 && ip_endpoint_compare(&e[-1].candidate.at, &e->candidate.at) == 0)
            has_repetition = true;
        else if ((e->candidate.flags & ready_local) == ready_local)
            f->result.ready_local++;
        for (size_t k = 0; k < e->bindings->len; k++) {
            const struct binding *binding = &e->bindings->items[k];
            struct candidates *to = &f->result.of_port[binding->port_index];

            to->items[to->len] = e->candidate;
            to->items[to->len++].at.port = binding->target;
        }
    }
    return has_repetition;
}

static bool candidates_are_sorted(const struct candidates *all)
{
    for (size_t i = 1; i < all->len; i++)
        if (compare_candidates(&all->items[i - 1], &all->items[i]) > 0)
            return false;
    return true;
}

static void remove_duplicates(struct candidates *all)
{
    size_t len = 0;

    for (size_t i = 0; i < all->len; i++)
        if (len == 0 || ip_endpoint_compare(&all->items[len - 1].at, &all->items[i].at) != 0)
            all->items[len++] = all->items[i];
    all->len = len;
}

/* A port is out of order only if one address serves it at several target ports. Sorting has its own limit. */
static void order_repeated_addresses(struct service_endpoints *r)
{
    size_t sorted = 0;

    for (size_t i = 0; i < r->ports_len; i++) {
        struct candidates *all = &r->of_port[i];

        if (!candidates_are_sorted(all)) {
            sorted += all->len;
            if (sorted > LIMIT_SLICE_ENTRIES) {
                r->ports_len = i;
                return;
            }
            qsort(all->items, all->len, sizeof(*all->items), compare_candidates);
        }
        remove_duplicates(all);
    }
}

struct service_endpoints service_endpoints_find(const struct endpoints_query *query, struct arena *arena)
{
    const size_t ports_len = query->spec->ports.len;
    struct finder f = { .query = query, .arena = arena, .result.work = ports_len };

    f.counts = arena_alloc(arena, (ports_len + 1) * sizeof(*f.counts));
    f.result.of_port = arena_alloc(arena, (ports_len + 1) * sizeof(*f.result.of_port));
    index_port_names(&f);
    read_slices(&f);
    if (f.endpoints_len)
        qsort(f.endpoints, f.endpoints_len, sizeof(*f.endpoints), compare_candidates);
    admit_ports(&f);
    if (deal_out_endpoints(&f))
        order_repeated_addresses(&f.result);
    free(f.endpoints);
    return f.result;
}
