/* SPDX-License-Identifier: Apache-2.0 */
/*
 * yaml_tree.c - values to a tree.
 *
 * An alias costs one node: it shares the children of its target, which is complete by then, so the tree has no cycle.
 * Each node counts its values and its height. Both are limited, and so is all work that is done for each value.
 */
#include "yaml_tree.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/str.h"

int yaml_fail(const char *name, size_t line, struct err *err, const char *fmt, ...)
{
    char what[ERR_MSG_MAX / 2];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(what, sizeof(what), fmt, ap);
    va_end(ap);
    return err_set(err, -EINVAL, "%s:%zu: %s", name, line, what);
}

int yaml_fail_full(const char *name, struct err *err)
{
    return err_set(err, -E2BIG, "%s: one document needs more than %llu MiB of memory", name,
                   LIMIT_YAML_TREE_BYTES / MIB);
}

void yaml_tree_init(struct yaml_tree *t, const char *name, struct arena *arena)
{
    t->name = name;
    t->arena = arena;
    t->root = NULL;
    t->merged = t->key_bytes = t->source_bytes = t->depth = 0;
}

void yaml_tree_done(struct yaml_tree *t)
{
    while (t->depth > 0)
        map_done(&t->levels[--t->depth].keys);
}

static struct yaml_level *yaml_top(struct yaml_tree *t)
{
    return t->depth ? &t->levels[t->depth - 1] : NULL;
}

bool yaml_tree_wants_key(const struct yaml_tree *t)
{
    const struct yaml_level *l = t->depth ? &t->levels[t->depth - 1] : NULL;

    return l && l->node->kind == YAML_MAP && !l->key && !l->merging;
}

int yaml_tree_key(struct yaml_tree *t, size_t line, const char *key, size_t len, struct err *err)
{
    struct yaml_level *l = yaml_top(t);

    l->key = arena_strndup(t->arena, key, len);
    l->key_line = line;
    if (!l->key)
        return yaml_fail_full(t->name, err);
    if (!t->last_counts && map_get(&l->keys, l->key))
        return yaml_fail(t->name, line, err, "duplicate key \"%.200s\"", l->key);
    return 0;
}

void yaml_tree_merge_next(struct yaml_tree *t)
{
    yaml_top(t)->merging = true;
}

/* Takes the place of an earlier value under the same key. */
static struct yaml_node *yaml_replace(struct yaml_level *l, struct yaml_node *earlier, struct yaml_node *node)
{
    node->replaced = earlier->line;
    node->next = earlier->next;
    *earlier = *node;
    (void)map_put(&l->keys, node->key, earlier);
    return earlier;
}

/* The node's place in the list or map that is open; it may still grow there. */
static struct yaml_node *yaml_link(struct yaml_tree *t, struct yaml_node *node, size_t line)
{
    struct yaml_level *l = yaml_top(t);

    node->line = line;
    node->key = NULL;
    node->next = NULL;
    node->replaced = 0;
    if (!l) {
        t->root = node;
        return node;
    }
    if (l->merging && t->like_kubectl) { /* The last merge key wins. */
        node->next = l->merges;
        l->merges = node;
        return node;
    }
    if (l->merging) {
        if (l->merges_last)
            l->merges_last->next = node;
        else
            l->merges = node;
        l->merges_last = node;
        return node;
    }
    if (l->key) {
        node->key = TAKE_PTR(l->key);
        node->line = l->key_line;
        struct yaml_node *earlier = map_put(&l->keys, node->key, node);
        if (earlier)
            return yaml_replace(l, earlier, node);
    }
    if (l->last)
        l->last->next = node;
    else
        l->node->first = node;
    l->last = node;
    return node;
}

/* Go's parser, too, lets aliases expand a document only a hundredfold. */
bool yaml_tree_count_key(struct yaml_tree *t, size_t len)
{
    enum { ENTRY_BYTES = 8, EXPANSION_MAX = 100, FREE_BYTES = 16 * KIB };

    t->key_bytes += ENTRY_BYTES + len;
    return t->key_bytes <= FREE_BYTES + EXPANSION_MAX * t->source_bytes;
}

/* Counts an entry of a merged map, and returns false beyond a limit. */
static bool yaml_may_merge(struct yaml_tree *t, const struct yaml_node *entry)
{
    t->merged++;
    return t->merged <= LIMIT_YAML_VALUES && yaml_tree_count_key(t, strlen(entry->key));
}

/* merged: the value of a merge key. Marks the keys above it that it has, too. */
static void yaml_override(struct yaml_tree *t, const struct yaml_node *merged)
{
    const bool several = merged->kind == YAML_LIST;

    for (const struct yaml_node *map = several ? merged->first : merged; map; map = several ? map->next : NULL)
        for (const struct yaml_node *e = map->first; e && e->key; e = e->next) {
            if (!yaml_may_merge(t, e)) /* The merge itself then fails. */
                return;
            struct yaml_node *own = map_get(&yaml_top(t)->keys, e->key);
            if (own)
                own->overridden = true;
        }
}

/* The node is complete: adds its size to its parent's. */
static int yaml_count(struct yaml_tree *t, const struct yaml_node *node, struct err *err)
{
    struct yaml_level *l = yaml_top(t);

    if (t->depth + node->height > LIMIT_JSON_DEPTH)
        return yaml_fail(t->name, node->line, err, "nested deeper than %d", (int)LIMIT_JSON_DEPTH);
    if (!l)
        return 0;
    if (l->merging) {
        l->merging = false;
        if (t->like_kubectl)
            yaml_override(t, node);
        return 0;
    }
    l->node->values += node->values;
    if (l->node->height <= node->height)
        l->node->height = node->height + 1;
    if (l->node->values > LIMIT_YAML_VALUES)
        return yaml_fail(t->name, node->line, err, "more than %d values after expanding aliases",
                         (int)LIMIT_YAML_VALUES);
    return 0;
}

int yaml_tree_add(struct yaml_tree *t, size_t line, const struct yaml_node *value, struct err *err)
{
    struct yaml_node *node = arena_copy(t->arena, value, sizeof(*value));

    if (!node)
        return yaml_fail_full(t->name, err);
    return yaml_count(t, yaml_link(t, node, line), err);
}

int yaml_tree_begin(struct yaml_tree *t, size_t line, enum yaml_kind kind, struct err *err)
{
    struct yaml_node *node = ARENA_NEW(t->arena, struct yaml_node);

    if (!node)
        return yaml_fail_full(t->name, err);
    if (t->depth == LIMIT_JSON_DEPTH)
        return yaml_fail(t->name, line, err, "nested deeper than %d", (int)LIMIT_JSON_DEPTH);
    node->kind = kind;
    node->values = 1;
    node = yaml_link(t, node, line);
    t->levels[t->depth++] = (struct yaml_level){ .node = node };
    return 0;
}

/* ---- merge keys ---- */

/* The map's own keys win unless they are overridden; among merged maps the first one does. */
static int yaml_merge_map(struct yaml_tree *t, const struct yaml_node *from, struct err *err)
{
    struct yaml_level *l = yaml_top(t);

    if (from->kind != YAML_MAP)
        return yaml_fail(t->name, from->line, err, "a merge key (<<) requires a map or a list of maps");
    for (const struct yaml_node *e = from->first; e; e = e->next) {
        if (!yaml_may_merge(t, e))
            return yaml_fail(t->name, from->line, err,
                             "merge keys (<<) name more than %d values, or expand the document more than a hundredfold",
                             (int)LIMIT_YAML_VALUES);
        const struct yaml_node *own = map_get(&l->keys, e->key);
        if (own && !own->overridden)
            continue;
        if (yaml_tree_key(t, e->line, e->key, strlen(e->key), err) < 0 || yaml_tree_add(t, e->line, e, err) < 0)
            return err ? err->code : -EINVAL;
    }
    return 0;
}

static int yaml_merge(struct yaml_tree *t, struct err *err)
{
    for (const struct yaml_node *m = yaml_top(t)->merges; m; m = m->next) {
        const struct yaml_node *maps = m->kind == YAML_LIST ? m->first : m;
        for (const struct yaml_node *map = maps; map; map = m->kind == YAML_LIST ? map->next : NULL)
            if (yaml_merge_map(t, map, err) < 0)
                return err ? err->code : -EINVAL;
    }
    return 0;
}

int yaml_tree_end(struct yaml_tree *t, const struct yaml_node **ret, struct err *err)
{
    struct yaml_level *l = yaml_top(t);

    if (yaml_merge(t, err) < 0)
        return err ? err->code : -EINVAL;
    *ret = l->node;
    map_done(&l->keys);
    t->depth--;
    return yaml_count(t, *ret, err);
}
