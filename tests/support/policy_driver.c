/* SPDX-License-Identifier: Apache-2.0 */
#include "policy_driver.h"

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "base/str.h"

#define DRIVER_METADATA_FIELDS(F)                     \
    F(value, const char *, name, "name", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(value, const char *, deletion_timestamp, "deletionTimestamp", 0)
JSON_STRUCT(driver_metadata, DRIVER_METADATA_FIELDS);
JSON_TYPE(driver_metadata, DRIVER_METADATA_FIELDS);

#define DRIVER_SPEC_FIELDS(F) F(value, const char *, node_name, "nodeName", 0)
JSON_STRUCT(driver_spec, DRIVER_SPEC_FIELDS);
JSON_TYPE(driver_spec, DRIVER_SPEC_FIELDS);

#define DRIVER_HEADER_FIELDS(F)                        \
    F(value, const char *, kind, "kind", 0)            \
    F(embed, driver_metadata, metadata, "metadata", 0) \
    F(embed, driver_spec, spec, "spec", 0)
JSON_STRUCT(driver_header, DRIVER_HEADER_FIELDS);
JSON_TYPE(driver_header, DRIVER_HEADER_FIELDS);

struct policy_driver *policy_driver_new(void)
{
    struct policy_driver *d = NEW(struct policy_driver);

    d->table = rt_policy_table_new();
    d->plan = policy_plan_new(d->table);
    return d;
}

struct policy_driver *policy_driver_free(struct policy_driver *d)
{
    if (!d)
        return NULL;
    policy_plan_free(d->plan);
    rt_policy_table_free(d->table);
    map_destroy(&d->local_addresses, free);
    free(d);
    return NULL;
}

/* The bridge never gives one address to two pods. */
static bool claim_address(struct policy_driver *d, const char *text, const char *owner)
{
    const struct ip_address address = ip_address_parse(text);

    if (!address.len)
        return false;
    const char *earlier = map_get(&d->local_addresses, IP_ADDRESS_TEXT(&address));

    if (earlier)
        return str_eq(earlier, owner);
    (void)map_put(&d->local_addresses, IP_ADDRESS_TEXT(&address), xstrdup(owner));
    return true;
}

static struct policy_pod *local_pod_new(struct policy_driver *d, struct k8s_object *object, const char *namespace_,
                                        const char *name)
{
    const struct k8s_pod *pod = k8s_object_get(object);
    AUTO(free) char *owner = xasprintf("%zu:%s/%s", strlen(namespace_), namespace_, name);
    AUTO(free) char *link = xasprintf("oar%08" PRIx32, (uint32_t)str_hash(owner, strlen(owner)));
    const char *addresses[2];
    size_t len = 0;

    for (size_t i = 0; i < pod->status.pod_ips.len && len < ARRAY_LEN(addresses); i++)
        if (claim_address(d, pod->status.pod_ips.items[i].ip, owner))
            addresses[len++] = pod->status.pod_ips.items[i].ip;
    return policy_pod_new_local(object, (struct rt_strings){ addresses, len }, link);
}

static const struct json_type *type_of(const struct driver_header *header)
{
    if (str_eq(header->kind, "NetworkPolicy"))
        return &stored_policy_type;
    if (str_eq(header->kind, "Namespace"))
        return &peer_namespace_type;
    if (!str_eq(header->kind, "Pod"))
        return NULL;
    return str_eq(header->spec.node_name, "local") ? &k8s_pod_type : &peer_pod_type;
}

int policy_driver_apply(struct policy_driver *d, const char *json, size_t len)
{
    AUTO(k8s_object_unref) struct k8s_object *header_object = NULL;
    AUTO(k8s_object_unref) struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(&driver_header_type, json, len, &header_object, &err) < 0)
        return err.code;
    const struct driver_header *header = k8s_object_get(header_object);
    const char *namespace_ = str_or(header->metadata.namespace, "default");
    const char *name = str_or(header->metadata.name, "");
    const struct json_type *type = type_of(header);

    if (!type)
        return -EINVAL;
    if (!header->metadata.deletion_timestamp && k8s_decode(type, json, len, &object, &err) < 0)
        return err.code;
    if (type == &stored_policy_type)
        policy_plan_set_policy(d->plan, namespace_, name, object);
    else if (type == &peer_namespace_type)
        policy_plan_set_namespace(d->plan, name, object);
    else if (type == &k8s_pod_type && object)
        policy_plan_set_pod(d->plan, namespace_, name, local_pod_new(d, object, namespace_, name));
    else
        policy_plan_set_pod(d->plan, namespace_, name, policy_pod_new_remote(object));
    return 0;
}

static void commit_partition(struct policy_driver *d, struct rt_policy_partition *partition, struct buf *log)
{
    const struct policy_step *step;
    struct policy_steps steps;

    policy_steps_init(&steps, POLICY_DRIVER_TABLE);
    steps.log = log;
    policy_add_changes(partition, &steps);
    list_each(step, &steps.list, struct policy_step, node)
        if (step->text.len > d->max_step_bytes)
            d->max_step_bytes = step->text.len;
    policy_steps_clear(&steps);
    policy_partition_begin_commit(partition);
    policy_partition_end_commit(partition, true);
}

bool policy_driver_pass(struct policy_driver *d, struct buf *log)
{
    bool has_work = policy_plan_update(d->plan, POLICY_UPDATE_PACED);

    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++) {
        struct rt_policy_partition *partition = rt_policy_table_partition(d->table, c);

        if (!policy_partition_has_changes(partition))
            continue;
        commit_partition(d, partition, log);
        has_work = true;
    }
    return has_work;
}

void policy_driver_commit(struct policy_driver *d, struct buf *log)
{
    while (policy_driver_pass(d, log))
        continue;
}

void policy_driver_write_table(const struct policy_driver *d, struct buf *out)
{
    policy_write_base(d->table, POLICY_DRIVER_TABLE, "bridge0", out);
    for (enum rt_policy_class c = 0; c < RT_POLICY_CLASS_NR; c++)
        policy_write_partition(&d->table->partitions[c], POLICY_DRIVER_TABLE, out);
}
