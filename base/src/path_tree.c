/* SPDX-License-Identifier: Apache-2.0 */
#include "base/path_tree.h"

#include <string.h>

#include "base/mem.h"

static char *path_node_key(const struct path_node *parent, const char *name, size_t name_len)
{
    return xasprintf("%p/%.*s", (const void *)parent, (int)name_len, name);
}

void path_tree_done(struct path_tree *t)
{
    map_destroy(&t->nodes, free);
}

struct path_node *path_tree_add(struct path_tree *t, const char *path)
{
    struct path_node *node = &t->root;
    const char *name = path + strspn(path, "/");

    while (*name) {
        const size_t name_len = strcspn(name, "/");
        AUTO(free) char *key = path_node_key(node, name, name_len);
        struct path_node *child = map_get(&t->nodes, key);

        if (!child) {
            child = NEW(struct path_node);
            child->parent = node;
            (void)map_put(&t->nodes, key, child);
        }
        node = child;
        name += name_len;
        name += strspn(name, "/");
    }
    return node;
}

const struct path_node *path_tree_child(const struct path_tree *t, const struct path_node *parent, const char *name,
                                        size_t name_len)
{
    if (!parent)
        return NULL;
    AUTO(free) char *key = path_node_key(parent, name, name_len);

    return map_get(&t->nodes, key);
}

const struct path_node *path_node_above(const struct path_node *node)
{
    const struct path_node *above = node->parent;

    while (above && !above->value)
        above = above->parent;
    return above;
}
