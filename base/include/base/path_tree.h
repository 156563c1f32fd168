/* SPDX-License-Identifier: Apache-2.0 */
/*
 * path_tree.h - values by clean, absolute path. It finds the paths above a path in time linear in that path's length,
 * however many others there are. Pure.
 */
#pragma once

#include <stddef.h>

#include "base/cleanup.h"
#include "base/map.h"

struct path_node {
    struct path_node *parent; /* NULL for "/" */
    const void *value;        /* the caller's; NULL at first */
};

struct path_tree { /* All zero is an empty tree. It must not be moved once it has nodes. */
    struct path_node root;
    struct map nodes; /* by the parent's address and the name */
};

void path_tree_done(struct path_tree *t);
DEFINE_CLEANUP_DONE(struct path_tree, path_tree_done)

/* Returns the path's node. It and those above it are created if they are missing. */
struct path_node *path_tree_add(struct path_tree *t, const char *path);
/* Returns NULL if there is no such node, or if parent is NULL. */
const struct path_node *path_tree_child(const struct path_tree *t, const struct path_node *parent, const char *name,
                                        size_t name_len);
/* Returns the nearest node above this one that has a value, or NULL. */
const struct path_node *path_node_above(const struct path_node *node);
