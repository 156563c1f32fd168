/* SPDX-License-Identifier: Apache-2.0 */
/* mount_hints.c - finds the volumes that a pod's annotations ask gVisor to keep inside its sandbox. Pure. */
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "k8s/pod_index.h"
#include "pod/volumes.h"
#include "rt/gvisor.h"
#include "translate/translate.h"

enum { HINTS_MAX = 64 };

/* A subPath is resolved on the node, where the files of such a volume do not exist. */
static bool is_mounted_with_sub_path(const struct k8s_pod *pod, const char *volume)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->volume_mounts.len; k++) {
            const struct k8s_volume_mount *m = &c->volume_mounts.items[k];

            if (str_eq(m->name, volume) && (!str_empty(m->sub_path) || !str_empty(m->sub_path_expr)))
                return true;
        }
    }
    return false;
}

struct json_map translate_sandbox_volumes(const struct pod_settings *settings, const struct k8s_pod *pod,
                                          struct arena *arena)
{
    const struct json_map *annotations = &pod->metadata.annotations;
    struct json_map volumes = { .len = 0 };
    size_t hints = 0;

    for (size_t i = 0; i < annotations->len && hints < HINTS_MAX; i++) {
        const struct json_pair *a = &annotations->items[i];

        if (!str_has_prefix(a->key, RT_GVISOR_MOUNT_HINT))
            continue;
        const char *rest = a->key + strlen(RT_GVISOR_MOUNT_HINT);
        const size_t name_len = strcspn(rest, ".");
        if (!str_eq(rest + name_len, ".share"))
            continue;
        if (!str_eq(a->value, "pod") && !str_eq(a->value, "container"))
            continue;
        hints++;
        AUTO(free) char *name = xstrndup(rest, name_len);
        const struct k8s_volume *volume = k8s_pod_find_volume(pod, name);
        if (!volume || !volume->empty_dir || is_mounted_with_sub_path(pod, name))
            continue;
        json_map_set(&volumes, volume->name, pod_volume_path(settings->root_dir, pod, name, arena), arena);
    }
    return volumes;
}
