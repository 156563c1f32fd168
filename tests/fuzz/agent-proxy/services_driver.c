/* SPDX-License-Identifier: Apache-2.0 */
#include "services_driver.h"

#include <assert.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

static const struct rt_services_config config = { .table = "t", .bridge = "b" };
static const struct proxy_node node = { .name = "here",
                                        .zone = "east",
                                        .ips = { { 4, { 192, 0, 2, 1 } }, { 16, { 0xfd, [15] = 1 } } } };

static void end_step(const struct services_driver *d)
{
    if (d->observer.on_step)
        d->observer.on_step(d->observer.user);
}

/* Reports the change and empties it. */
static void apply_change(const struct services_driver *d, struct service_change *change)
{
    if (d->observer.on_change)
        d->observer.on_change(d->observer.user, change);
    buf_done(&change->commands);
    nft_transaction_done(&change->transaction);
    conntrack_flows_done(&change->flows);
    end_step(d);
}

void services_driver_init(struct services_driver *d, const struct services_observer *observer)
{
    struct service_change change = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, config.table) };

    *d = (struct services_driver){ .observer = *observer };
    proxy_queue_init(&d->queue);
    service_table_init(&d->table, &config);
    service_table_reset(&d->table, &change.commands);
    service_table_complete(&d->table);
    apply_change(d, &change);
}

void services_driver_done(struct services_driver *d)
{
    service_table_done(&d->table);
    proxy_queue_done(&d->queue);
    map_destroy(&d->services, k8s_object_unref);
    map_destroy(&d->slices, k8s_object_unref);
}

static void change_object(struct services_driver *d, struct k8s_object *object, bool exists)
{
    const struct k8s_object_id id = k8s_object_id(object);
    const bool is_slice = k8s_object_type(object) == &k8s_slice_brief_type;
    struct map *objects = is_slice ? &d->slices : &d->services;
    AUTO(free) char *key = xasprintf("%s/%s", str_or(id.namespace, ""), str_or(id.name, ""));
    struct k8s_object *after = exists ? k8s_object_ref(object) : NULL;
    AUTO(k8s_object_unref) struct k8s_object *before = exists ? map_put(objects, key, after) : map_remove(objects, key);

    if (is_slice)
        proxy_queue_change_slice(&d->queue, K8S_OBJECT_AS(before, k8s_slice_brief),
                                 K8S_OBJECT_AS(after, k8s_slice_brief));
    else
        proxy_queue_change_service(&d->queue, K8S_OBJECT_AS(before, k8s_service_brief),
                                   K8S_OBJECT_AS(after, k8s_service_brief));
    end_step(d);
}

void services_driver_put(struct services_driver *d, struct k8s_object *object)
{
    change_object(d, object, true);
}

void services_driver_remove(struct services_driver *d, struct k8s_object *object)
{
    change_object(d, object, false);
}

struct k8s_object *services_driver_put_json(struct services_driver *d, const char *json, size_t len)
{
    static const char key[] = "\"addressType\"";
    const struct json_type *type = memmem(json, len, key, strlen(key)) ? &k8s_slice_brief_type
                                                                       : &k8s_service_brief_type;
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(type, json, len, &object, &err) < 0)
        return NULL;
    services_driver_put(d, object);
    return object;
}

static void set_frontends(void *user, const char *service, const struct proxy_plan *plan)
{
    struct services_driver *d = user;

    if (d->observer.on_plan)
        d->observer.on_plan(d->observer.user, service, plan);
    service_table_set(&d->table, service, plan->frontends, plan->len);
}

size_t services_driver_sync(struct services_driver *d)
{
    struct service_change change = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, config.table) };
    size_t elements = 0;

    while (proxy_queue_run(&d->queue, &node, set_frontends, d))
        end_step(d);
    end_step(d);
    while (service_table_next(&d->table, &change)) {
        elements += change.transaction.len;
        apply_change(d, &change);
    }
    buf_done(&change.commands);
    return elements;
}

struct dns_omissions services_driver_write_zone(struct services_driver *d, struct buf *ret)
{
    AUTO(free)
    struct k8s_object **items = xcalloc(map_len(&d->services) + map_len(&d->slices) + 1, sizeof(struct k8s_object *));
    struct dns_objects objects = { .items = items };
    struct rt_dns_service dns;
    struct k8s_object *object;

    map_each(object, &d->services)
        items[objects.len++] = object;
    map_each(object, &d->slices)
        items[objects.len++] = object;
    if (dns_service_find(objects, "10.96.0.10", node.name, &dns))
        assert(!dns.endpoints[RT_DNS_UDP].port || dns.endpoints[RT_DNS_UDP].address.len == dns.address.len);
    end_step(d);
    const struct dns_omissions omissions = dns_records_write(objects, "cluster.local", ret);

    end_step(d);
    return omissions;
}
