/* SPDX-License-Identifier: Apache-2.0 */
#include "local_endpoints.h"

#include "base/cleanup.h"
#include "base/mem.h"
#include "base/str.h"

static char *endpoint_key(const char *namespace_, const char *address)
{
    return xasprintf("%s/%s", str_or(namespace_, ""), str_or(address, ""));
}

static void count_endpoint(struct local_endpoints *l, const char *key, int change)
{
    int64_t *count = map_get(&l->counts, key);

    if (!count) {
        count = NEW(int64_t);
        (void)map_put(&l->counts, key, count);
    }
    *count += change;
    if (*count == 0)
        free(map_remove(&l->counts, key));
}

static void count_slice(struct local_endpoints *l, const char *node_name, const struct k8s_slice_brief *slice,
                        int change)
{
    for (size_t i = 0; i < slice->endpoints.len; i++) {
        const struct k8s_endpoint_brief *e = &slice->endpoints.items[i];

        if (!str_eq(e->node_name, node_name) || e->addresses.len == 0)
            continue;
        if (e->conditions.ready.has && !e->conditions.ready.value)
            continue;
        AUTO(free) char *key = endpoint_key(slice->metadata.namespace, e->addresses.items[0]);
        count_endpoint(l, key, change);
    }
}

void local_endpoints_change(struct local_endpoints *l, const char *node_name, const struct k8s_slice_brief *before,
                            const struct k8s_slice_brief *after)
{
    if (after)
        count_slice(l, node_name, after, 1);
    if (before)
        count_slice(l, node_name, before, -1);
}

bool local_endpoints_contain(const struct local_endpoints *l, const char *namespace_, const char *address)
{
    AUTO(free) char *key = endpoint_key(namespace_, address);

    return map_get(&l->counts, key) != NULL;
}
