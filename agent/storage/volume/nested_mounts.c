/* SPDX-License-Identifier: Apache-2.0 */
#include "volume/nested_mounts.h"

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/path_tree.h"
#include "base/str.h"
#include "decide/containers.h"

struct container_mount {
    const char *volume;
    char *path;
    struct path_node *node; /* NULL if the path is too long. The container's creation reports that. */
};

static void add_mount_point(struct nested_mounts *n, const struct container_mount *outer, const char *path)
{
    char **paths = map_get(&n->by_volume, outer->volume);

    strv_push(&paths, path + strlen(outer->path));
    (void)map_put(&n->by_volume, outer->volume, paths);
}

static void add_container(struct nested_mounts *n, const struct k8s_container *c)
{
    AUTO(free) struct container_mount *mounts = xcalloc(c->volume_mounts.len, sizeof(*mounts));
    AUTO(path_tree_done) struct path_tree tree = { .nodes = MAP_INIT };
    const struct container_mount *end = mounts + c->volume_mounts.len;

    for (struct container_mount *m = mounts; m < end; m++) {
        const struct k8s_volume_mount *spec = &c->volume_mounts.items[m - mounts];

        m->volume = str_or(spec->name, "");
        m->path = path_clean(str_or(spec->mount_path, ""));
        if (strlen(m->path) >= LIMIT_PATH_BYTES)
            continue;
        m->node = path_tree_add(&tree, m->path);
        m->node->value = m;
    }
    for (const struct container_mount *m = mounts; m < end; m++) {
        const struct path_node *above = m->node ? path_node_above(m->node) : NULL;

        if (above)
            add_mount_point(n, above->value, m->path);
    }
    for (const struct container_mount *m = mounts; m < end; m++)
        free(m->path);
}

void nested_mounts_find(const struct k8s_pod *pod, struct nested_mounts *ret)
{
    *ret = (struct nested_mounts){ .by_volume = MAP_INIT };
    for (size_t i = 0; i < pod->spec.init_containers.len + pod->spec.containers.len; i++)
        add_container(ret, containers_at(pod, i).spec);
}

void nested_mounts_done(struct nested_mounts *n)
{
    map_destroy(&n->by_volume, strv_free);
}

char *const *nested_mounts_get(const struct nested_mounts *n, const char *volume)
{
    return map_get(&n->by_volume, volume);
}
