/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/storage.h"

#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "decide/extra.h"

static const char resource[] = "ephemeral-storage";

static bool is_empty_dir_on_disk(const struct k8s_volume *v)
{
    return v->empty_dir && str_empty(v->empty_dir->medium);
}

bool storage_is_ephemeral(const struct k8s_volume *v)
{
    return is_empty_dir_on_disk(v) || v->config_map;
}

const struct k8s_quantity *storage_volume_limit(const struct k8s_volume *v)
{
    const struct k8s_quantity *limit = is_empty_dir_on_disk(v) ? &v->empty_dir->size_limit : NULL;

    return limit && limit->has && k8s_quantity_value(limit) > 0 ? limit : NULL;
}

/* Nothing is added to a limit that is absent or zero. */
static struct k8s_quantity raise_storage_limit(struct k8s_quantity limit, const struct k8s_resource_list *by)
{
    const struct k8s_quantity *more = k8s_resource_list_get(by, resource);

    return limit.has && more && !k8s_quantity_is_zero(&limit) ? k8s_quantity_add(&limit, more) : limit;
}

struct k8s_quantity storage_container_limit(const struct k8s_pod *pod, const struct container_ref *c)
{
    const struct k8s_quantity *limit = k8s_resource_list_get(&c->spec->resources.limits, resource);
    const bool applies = c->kind == CONTAINER_MAIN || c->kind == CONTAINER_SIDECAR;

    if (!applies || !limit || k8s_quantity_is_zero(limit))
        return (struct k8s_quantity){ .has = false };
    return raise_storage_limit(*limit, &extra_of_container(pod, c->spec)->limits);
}

struct k8s_quantity storage_pod_limit(const struct k8s_pod *pod)
{
    struct k8s_quantity running = { .has = false }, peak = { .has = false };

    /* The containers come in start order. Each one but an init container keeps running beside those after it. */
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct k8s_quantity *limit = k8s_resource_list_get(&c.spec->resources.limits, resource);

        if (!limit || c.kind == CONTAINER_EPHEMERAL)
            continue;
        const struct k8s_quantity sum = k8s_quantity_add(&running, limit);
        if (!peak.has || k8s_quantity_compare(&sum, &peak) >= 0)
            peak = sum;
        if (c.kind != CONTAINER_INIT)
            running = sum;
    }
    peak = raise_storage_limit(peak, &extra_of_pod(pod)->limits);
    return raise_storage_limit(peak, &pod->spec.overhead);
}

bool storage_is_limited(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (storage_volume_limit(&pod->spec.volumes.items[i]))
            return true;
    return storage_pod_limit(pod).has;
}

static char *without_last_slashes(const char *path)
{
    size_t len = strlen(path);

    while (len > 0 && path[len - 1] == '/')
        len--;
    return xstrndup(path, len);
}

/* The name is enough for the registry, because a pod may reach it through a symbolic link to the root directory. */
bool pod_may_be_driver(const struct k8s_pod *pod, const char *root_dir)
{
    AUTO(free) char *root = without_last_slashes(root_dir);

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];

        if (!v->host_path || !v->host_path->path)
            continue;
        AUTO(free) char *path = without_last_slashes(v->host_path->path);
        if (str_eq(path, root) || str_has_suffix(path, "/plugins_registry"))
            return true;
    }
    return false;
}
