/* SPDX-License-Identifier: Apache-2.0 */
#include "services/kernel/elements.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"

enum { FIELD_BYTES = 4 };

static const struct {
    const char *name;
    uint8_t number;
} protocols[] = {
    [RT_TCP] = { "tcp", IPPROTO_TCP }, [RT_UDP] = { "udp", IPPROTO_UDP }, [RT_SCTP] = { "sctp", IPPROTO_SCTP }
};

const char *service_protocol_name(enum rt_protocol protocol)
{
    return protocols[protocol].name;
}

struct service_key service_key_of(const struct rt_frontend *f)
{
    if (f->kind == RT_FRONTEND_BYPASS)
        return (struct service_key){ MATCH_FROM_NODE, f->protocol, f->at };
    if (!f->at.port)
        return (struct service_key){ .match = MATCH_ADDRESS, .at = f->at };
    return (struct service_key){ f->kind == RT_FRONTEND_NODE_PORT ? MATCH_NODE_PORT : MATCH_PORT, f->protocol, f->at };
}

const char *service_key_format(const struct service_key *key, char ret[SERVICE_KEY_TEXT_BYTES])
{
    unsigned char bytes[3 + sizeof(key->at.address.bytes)] = { (uint8_t)(key->match << 4 | key->protocol),
                                                               (uint8_t)(key->at.port >> 8), (uint8_t)key->at.port };

    memcpy(bytes + 3, key->at.address.bytes, key->at.address.len);
    str_hex(bytes, 3U + key->at.address.len, ret);
    return ret;
}

/* Each protocol has its own map of endpoints, because nft 1.0 cannot add a rule for a map with "typeof th dport". */
const char *service_set_name(const struct service_key *key, enum service_role role, uint32_t shard,
                             char ret[SERVICE_NAME_BYTES])
{
    static const char *const matches[] = {
        [MATCH_PORT] = "port", [MATCH_NODE_PORT] = "nodeport", [MATCH_ADDRESS] = "address", [MATCH_FROM_NODE] = "node"
    };
    static const char *const roles[] = { [ROLE_DISPATCH] = "dispatch",
                                         [ROLE_ENDPOINTS] = "endpoints",
                                         [ROLE_UNSERVED] = "unserved",
                                         [ROLE_BYPASS] = "bypass" };
    const bool by_protocol = role == ROLE_ENDPOINTS && key->match != MATCH_ADDRESS;
    const char shard_suffix[] = { '_', (char)('a' + shard - 1), '\0' };
    const char family = key->at.address.len == 4 ? '4' : '6';
    const char *separator = by_protocol ? "_" : "";
    const char *protocol = by_protocol ? protocols[key->protocol].name : "";

    (void)snprintf(ret, SERVICE_NAME_BYTES, "%s%c_%s%s%s%s", matches[key->match], family, roles[role], separator,
                   protocol, shard ? shard_suffix : "");
    return ret;
}

bool service_set_parse(const char *name, struct service_set *ret)
{
    const char *suffix = strrchr(name, '_');
    char candidate[SERVICE_NAME_BYTES];

    *ret = (struct service_set){ .key.at.address.len = strchr(name, '4') ? 4 : 16 };
    if (suffix && suffix[1] >= 'a' && suffix[1] < 'a' + RT_SERVICE_SHARDS && suffix[2] == '\0')
        ret->shard = (uint32_t)(suffix[1] - 'a' + 1);
    for (ret->role = 0; ret->role < SERVICE_ROLE_NR; ret->role++)
        for (ret->key.match = 0; ret->key.match < SERVICE_MATCH_NR; ret->key.match++)
            for (ret->key.protocol = 0; ret->key.protocol < ARRAY_LEN(protocols); ret->key.protocol++)
                if (str_eq(name, service_set_name(&ret->key, ret->role, ret->shard, candidate)))
                    return true;
    return false;
}

/* ---- the kernel's layout: [address] . [protocol . port] . [slot] : address . [port] ---- */

struct fields {
    unsigned char bytes[16 + 3 * FIELD_BYTES];
    size_t len;
};

static void put_field(struct fields *f, const void *data, size_t len)
{
    memcpy(f->bytes + f->len, data, len);
    f->len += len < FIELD_BYTES ? FIELD_BYTES : len;
}

static void take_field(const unsigned char **at, void *ret, size_t len)
{
    memcpy(ret, *at, len);
    *at += len < FIELD_BYTES ? FIELD_BYTES : len;
}

static struct fields element_key(const struct service_key *key, const struct service_element *e)
{
    struct fields f = { .len = 0 };

    if (key->match != MATCH_NODE_PORT)
        put_field(&f, key->at.address.bytes, key->at.address.len);
    if (key->match != MATCH_ADDRESS) {
        put_field(&f, &protocols[key->protocol].number, 1);
        put_field(&f, &(uint16_t){ htons(key->at.port) }, 2);
    }
    if (e->role == ROLE_ENDPOINTS)
        put_field(&f, &e->slot, sizeof(e->slot));
    return f;
}

static struct fields element_value(const struct service_key *key, const struct service_element *e)
{
    struct fields f = { .len = 0 };

    if (e->role != ROLE_ENDPOINTS)
        return f;
    put_field(&f, e->endpoint.address.bytes, key->at.address.len);
    if (key->match != MATCH_ADDRESS)
        put_field(&f, &(uint16_t){ htons(e->endpoint.port) }, 2);
    return f;
}

bool service_element_parse(const struct service_set *set, const struct nft_set_element *e, struct service_key *ret_key,
                           struct service_element *ret)
{
    const uint16_t address_len = set->key.at.address.len;
    const unsigned char *key = e->key, *value = e->value;

    *ret_key = set->key;
    *ret = (struct service_element){ .role = set->role, .shard = set->shard };
    if (e->key_len != element_key(ret_key, ret).len || e->value_len != element_value(ret_key, ret).len)
        return false;
    if (set->key.match != MATCH_NODE_PORT)
        take_field(&key, ret_key->at.address.bytes, address_len);
    if (set->key.match != MATCH_ADDRESS) {
        uint8_t number;

        take_field(&key, &number, 1);
        take_field(&key, &ret_key->at.port, 2);
        ret_key->at.port = ntohs(ret_key->at.port);
        if (number == IPPROTO_UDP)
            ret_key->protocol = RT_UDP;
        else if (number == IPPROTO_SCTP)
            ret_key->protocol = RT_SCTP;
        else
            ret_key->protocol = RT_TCP;
        if (protocols[ret_key->protocol].number != number)
            return false;
    }
    if (set->role != ROLE_ENDPOINTS) {
        (void)snprintf(ret->chain, sizeof(ret->chain), "%s", str_or(e->chain, ""));
        return true;
    }
    take_field(&key, &ret->slot, sizeof(ret->slot));
    ret->endpoint.address.len = address_len;
    take_field(&value, ret->endpoint.address.bytes, address_len);
    if (set->key.match != MATCH_ADDRESS)
        take_field(&value, &ret->endpoint.port, 2);
    ret->endpoint.port = ntohs(ret->endpoint.port);
    return ret_key->protocol == set->key.protocol;
}

/* ---- differences ---- */

void service_elements_add(struct service_elements *e, const struct service_element *one)
{
    if (e->len == e->cap) { /* Half of all frontends have one element, for which xgrow() would allocate several. */
        e->cap += e->cap / 2 + 1;
        e->items = xrealloc(e->items, e->cap * sizeof(*e->items));
    }
    e->items[e->len++] = *one;
}

static int compare_elements(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct service_element));
}

/* Passes the elements of some that others lacks to change(). */
static void change_missing(const struct service_key *key, const struct service_elements *some,
                           const struct service_elements *others, struct nft_transaction *t,
                           void (*change)(struct nft_transaction *, const char *, const struct nft_set_element *))
{
    for (size_t i = 0; i < some->len; i++) {
        const struct service_element *e = &some->items[i];
        char set[SERVICE_NAME_BYTES];

        if (i && compare_elements(e - 1, e) == 0) /* a duplicate */
            continue;
        if (others->len && bsearch(e, others->items, others->len, sizeof(*e), compare_elements))
            continue;
        const struct fields k = element_key(key, e), v = element_value(key, e);
        struct nft_set_element element = { .key = k.bytes, .key_len = k.len, .value_len = v.len };
        if (v.len)
            element.value = v.bytes;
        if (e->role == ROLE_DISPATCH)
            element.chain = e->chain;
        change(t, service_set_name(key, e->role, e->shard, set), &element);
    }
}

void service_elements_diff(const struct service_key *key, struct service_elements *before,
                           struct service_elements *after, struct nft_transaction *ret)
{
    if (before->len)
        qsort(before->items, before->len, sizeof(*before->items), compare_elements);
    if (after->len)
        qsort(after->items, after->len, sizeof(*after->items), compare_elements);
    change_missing(key, before, after, ret, nft_transaction_delete_element);
    change_missing(key, after, before, ret, nft_transaction_add_element);
}
