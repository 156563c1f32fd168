/* SPDX-License-Identifier: Apache-2.0 */
#include "peer.h"

#include <netinet/ether.h>

#include "base/arena.h"
#include "base/limits.h"

static const char *const condition_kinds[] = { [ROUTE_CONDITION_OTHER] = "", [ROUTE_CONDITION_READY] = "Ready" };
static const char *const condition_statuses[] = { [ROUTE_CONDITION_NOT_TRUE] = "", [ROUTE_CONDITION_TRUE] = "True" };
JSON_WORDS_TYPE(route_condition_kind, condition_kinds);
JSON_WORDS_TYPE(route_condition_status, condition_statuses);

JSON_TYPE(route_condition, ROUTE_CONDITION_FIELDS);
JSON_TYPE(route_announcement, ROUTE_ANNOUNCEMENT_FIELDS);
JSON_TYPE(route_annotations, ROUTE_ANNOTATIONS_FIELDS);
JSON_TYPE(route_node_meta, ROUTE_NODE_META_FIELDS);
JSON_TYPE(route_node_spec, ROUTE_NODE_SPEC_FIELDS);
JSON_TYPE(route_node_status, ROUTE_NODE_STATUS_FIELDS);
JSON_TYPE(route_node, ROUTE_NODE_FIELDS);

#define FLANNEL_VTEP_FIELDS(F)        \
    F(value, uint32_t, vni, "VNI", 0) \
    F(value, const char *, mac, "VtepMAC", 0)
JSON_DEFINE(flannel_vtep, FLANNEL_VTEP_FIELDS);

#define FLANNEL_WIREGUARD_FIELDS(F)             \
    F(value, const char *, key, "PublicKey", 0) \
    F(value, uint32_t, port, "Port", 0)
JSON_DEFINE(flannel_wireguard, FLANNEL_WIREGUARD_FIELDS);

enum { VNI_MAX = 0xffffff };

static enum peer_readiness node_readiness_of(const struct route_node *node)
{
    for (size_t i = 0; i < node->status.conditions.len; i++) {
        const struct route_condition *c = &node->status.conditions.items[i];
        if (c->type == ROUTE_CONDITION_READY)
            return c->status == ROUTE_CONDITION_TRUE ? PEER_READY : PEER_NOT_READY;
    }
    return PEER_UNREPORTED;
}

bool route_node_equal(const struct route_node *a, const struct route_node *b)
{
    struct route_node same_version = *b;

    same_version.metadata.resource_version = a->metadata.resource_version;
    same_version.status.conditions = a->status.conditions;
    return node_readiness_of(a) == node_readiness_of(b) && json_equal(&route_node_type, a, &same_version);
}

int peer_compare_rank(const void *a, const void *b)
{
    const struct peer *first = a, *second = b;
    const struct route_node_meta *x = &first->node->metadata, *y = &second->node->metadata;

    if (first->has_spec_ranges != second->has_spec_ranges)
        return first->has_spec_ranges ? -1 : 1;
    if (x->created.unix_ns != y->created.unix_ns)
        return x->created.unix_ns < y->created.unix_ns ? -1 : 1;
    return strcmp(str_or(x->name, ""), str_or(y->name, ""));
}

/* Excludes unspecified, loopback and multicast addresses, and the link-local ones of IPv6. */
static bool peer_address_is_usable(const struct ip_address *a)
{
    const unsigned first = a->bytes[0];

    if (first == 0)
        return false;
    if (a->len == 4)
        return first != 127 && first >> 4 != 0xe;
    const bool is_link_local = first == 0xfe && a->bytes[1] >> 6 == 2;
    return first != 0xff && !is_link_local;
}

struct ip_address peer_parse_address(const char *text, enum rt_route_family family)
{
    const struct ip_address a = ip_address_parse(text);

    if (!peer_address_is_usable(&a) || rt_route_family_of(a.len) != family)
        return (struct ip_address){ .len = 0 };
    return a;
}

struct ip_address peer_internal_ip(const struct k8s_node_address *addresses, size_t len, enum rt_route_family family)
{
    struct ip_address address = { .len = 0 };

    for (size_t i = 0; i < len && !address.len; i++)
        if (str_eq(addresses[i].type, "InternalIP"))
            address = peer_parse_address(addresses[i].address, family);
    return address;
}

static void parse_pod_cidrs(struct peer *p)
{
    const struct route_node_spec *spec = &p->node->spec;
    const struct route_annotations *a = &p->node->metadata.annotations;

    pod_ranges_add(&p->ranges, spec->pod_cidr);
    for (size_t i = 0; i < spec->pod_cidrs.len; i++)
        pod_ranges_add(&p->ranges, spec->pod_cidrs.items[i]);
    p->has_spec_ranges = !str_empty(spec->pod_cidr) || spec->pod_cidrs.len > 0;
    if (!p->has_spec_ranges && str_eq(a->pod_routes, "true"))
        p->ranges = pod_ranges_parse(a->announced.pod_cidrs);
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        p->family[f].pods = p->ranges.of[f];
}

static void parse_subnets(struct peer *p, const char *text)
{
    AUTO(strv_free) char **subnets = strv_split(text, ',');
    struct cidr cidr;

    for (char **subnet = subnets; *subnet; subnet++)
        if (cidr_parse_network(*subnet, &cidr) == 0)
            p->family[rt_route_family_of(cidr.address_len)].subnet = cidr;
}

static bool parse_vtep(const char *data, uint32_t *ret_vni, struct rt_mac *ret_mac)
{
    static const struct ether_addr zero;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct flannel_vtep vtep;
    struct ether_addr mac;
    struct err err = ERR_INIT;

    if (!data)
        return false;
    if (json_decode(&flannel_vtep_type, data, strlen(data), JSON_LIKE_GO, arena, &vtep, &err) < 0)
        return false;
    if (vtep.vni > VNI_MAX || !vtep.mac)
        return false;
    if (!ether_aton_r(vtep.mac, &mac))
        return false;
    /* An FDB entry for a multicast or zero address would receive frames for other nodes. */
    if ((mac.ether_addr_octet[0] & 1) || memcmp(&mac, &zero, sizeof(mac)) == 0)
        return false;
    *ret_vni = vtep.vni ? vtep.vni : FLANNEL_DEFAULT_VNI;
    memcpy(ret_mac, &mac, sizeof(*ret_mac));
    return true;
}

/* flannel uses one key for both families. */
static bool parse_wireguard_data(struct peer *p, const char *data, enum rt_route_family f)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct flannel_wireguard announced;
    struct rt_wireguard_key key;
    struct err err = ERR_INIT;

    if (!data)
        return false;
    if (json_decode(&flannel_wireguard_type, data, strlen(data), JSON_LIKE_GO, arena, &announced, &err) < 0)
        return false;
    if (announced.port > UINT16_MAX || rt_wireguard_key_parse(announced.key, &key) < 0)
        return false;
    if (p->has_key && memcmp(&key, &p->key, sizeof(key)) != 0)
        return false;
    p->key = key;
    p->has_key = true;
    p->family[f].port = (uint16_t)announced.port;
    return true;
}

static void parse_flannel(struct peer *p, const struct route_announcement *a)
{
    const char *const addresses[] = { a->public_ip, a->public_ipv6 }, *const data[] = { a->data, a->data_v6 };

    p->kind = PEER_FLANNEL;
    if (str_eq(a->backend, "vxlan"))
        p->backend = BACKEND_VXLAN;
    else if (str_eq(a->backend, "host-gw"))
        p->backend = BACKEND_HOST_GW;
    else if (str_eq(a->backend, "wireguard"))
        p->backend = BACKEND_WIREGUARD;
    else
        p->backend = BACKEND_UNSUPPORTED;
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct ip_address address = peer_parse_address(addresses[f], f);

        if (!address.len || !p->family[f].pods.address_len || p->backend == BACKEND_UNSUPPORTED)
            continue;
        if (p->backend == BACKEND_VXLAN) {
            if (!parse_vtep(data[f], &p->vni, &p->family[f].mac))
                continue;
        }
        if (p->backend == BACKEND_WIREGUARD) {
            if (!parse_wireguard_data(p, data[f], f))
                continue;
        }
        p->family[f].public_ip = address;
    }
}

struct peer peer_parse(const struct route_node *node)
{
    const struct route_annotations *a = &node->metadata.annotations;
    struct peer p = { .node = node, .readiness = node_readiness_of(node) };

    parse_pod_cidrs(&p);
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        p.family[f].address = peer_internal_ip(node->status.addresses.items, node->status.addresses.len, f);
    if (str_eq(a->announced.managed, "true"))
        parse_flannel(&p, &a->announced);
    if (str_eq(a->pod_routes, "true")) {
        p.kind = PEER_BUILTIN;
        parse_subnets(&p, str_or(a->announced.subnets, ""));
    }
    return p;
}
