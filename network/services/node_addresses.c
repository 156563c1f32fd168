/* SPDX-License-Identifier: Apache-2.0 */
/* node_addresses.c - a CiliumNode has the name of its Node, and adds that node's address in the pod network. */
#include "node_addresses.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"

#define LIMIT_NODE_ADDRESSES 64

/* One type reads both kinds. A Node has the addresses in its status, and a CiliumNode in its spec. */
#define LISTED_ADDRESS_FIELDS(F)                  \
    F(value, const char *, address, "address", 0) \
    F(value, const char *, ip, "ip", 0)
JSON_DEFINE(listed_address, LISTED_ADDRESS_FIELDS);
#define ADDRESS_LIST_FIELDS(F) F(objects, listed_address, addresses, "addresses", 0)
JSON_DEFINE(address_list, ADDRESS_LIST_FIELDS);
#define ADDRESSED_NODE_FIELDS(F)                        \
    F(embed, k8s_service_meta, metadata, "metadata", 0) \
    F(embed, address_list, spec, "spec", 0)             \
    F(embed, address_list, status, "status", 0)
JSON_DEFINE(addressed_node, ADDRESSED_NODE_FIELDS);

static const struct k8s_kind source_kinds[NODE_ADDRESS_SOURCES] = {
    { .api_version = "v1", .kind = "Node", .plural = "nodes", .type = &addressed_node_type },
    { .api_version = "cilium.io/v2", .kind = "CiliumNode", .plural = "ciliumnodes", .type = &addressed_node_type },
};

static void add_new_address(struct proxy_addresses *all, const struct ip_address *address)
{
    for (size_t i = 0; i < all->len; i++)
        if (ip_address_compare(&all->items[i], address) == 0)
            return;
    all->items = xrealloc(all->items, (all->len + 1) * sizeof(*all->items));
    all->items[all->len++] = *address;
}

static void add_listed_addresses(struct proxy_addresses *all, const struct address_list *list)
{
    for (size_t i = 0; i < list->addresses.len && all->len < LIMIT_NODE_ADDRESSES; i++) {
        const struct listed_address *listed = &list->addresses.items[i];
        const struct ip_address address = ip_address_parse(str_or(listed->address, listed->ip));

        if (address.len)
            add_new_address(all, &address);
    }
}

static struct proxy_addresses *proxy_addresses_free(struct proxy_addresses *addresses)
{
    if (addresses)
        free(addresses->items);
    free(addresses);
    return NULL;
}

/* Returns NULL if the node has none. */
static struct proxy_addresses *collect_addresses(const struct node_addresses *nodes, const char *name)
{
    struct proxy_addresses *all = NEW(struct proxy_addresses);

    for (size_t i = 0; i < NODE_ADDRESS_SOURCES; i++) {
        const struct addressed_node *node =
            K8S_OBJECT_AS(k8s_watch_get(&nodes->sources[i].watch, NULL, name), addressed_node);

        if (!node)
            continue;
        add_listed_addresses(all, &node->status);
        add_listed_addresses(all, &node->spec);
    }
    return all->len ? all : proxy_addresses_free(all);
}

static bool proxy_addresses_are_equal(const struct proxy_addresses *a, const struct proxy_addresses *b)
{
    if (!a || !b)
        return a == b;
    for (size_t i = 0; a->len == b->len && i < a->len; i++)
        if (ip_address_compare(&a->items[i], &b->items[i]) != 0)
            return false;
    return a->len == b->len;
}

static void address_source_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                     struct k8s_object *last)
{
    struct node_addresses *nodes = container_of(w, struct node_address_source, watch)->owner;
    const char *name = str_or(k8s_object_id(after ? after : before).name, "");
    struct proxy_addresses *now = collect_addresses(nodes, name);
    struct proxy_addresses *old = now ? map_put(&nodes->by_name, name, now) : map_remove(&nodes->by_name, name);
    const bool has_changed = !proxy_addresses_are_equal(old, now);

    (void)last;
    proxy_addresses_free(old);
    if (has_changed && node_addresses_have_settled(nodes))
        nodes->on_change(nodes);
}

static void address_source_on_listed(struct k8s_watch *w, bool first)
{
    struct node_address_source *source = container_of(w, struct node_address_source, watch);

    (void)first;
    if (source->has_settled)
        return;
    source->has_settled = true;
    source->owner->on_change(source->owner);
}

static void address_source_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                      int64_t retry_ms)
{
    (void)retry_ms;
    if (k8s_watch_lacks_permission(w) && log_is_news(clock_boot_ms(), "watch node addresses"))
        log_warn("proxy", "cannot watch the addresses of nodes: upgrade the chart or the manifest", "error=" LOG_Q,
                 LOG_QUOTE(err->msg));
    if (outcome == K8S_NOT_FOUND && !k8s_watch_listed(w))
        k8s_watch_stop(w); /* The cluster has no Cilium. */
    address_source_on_listed(w, true);
}

void node_addresses_start(struct node_addresses *nodes, struct k8s_client *client, node_addresses_fn on_change)
{
    nodes->on_change = on_change;
    for (size_t i = 0; i < NODE_ADDRESS_SOURCES; i++) {
        struct node_address_source *source = &nodes->sources[i];

        source->owner = nodes;
        k8s_watch_init(&source->watch, address_source_on_change, address_source_on_listed, address_source_on_trouble);
        k8s_watch_start(&source->watch, client, &(struct k8s_watch_opts){ .custom_kind = &source_kinds[i] });
    }
}

bool node_addresses_have_settled(const struct node_addresses *nodes)
{
    for (size_t i = 0; i < NODE_ADDRESS_SOURCES; i++)
        if (!nodes->sources[i].has_settled)
            return false;
    return true;
}
