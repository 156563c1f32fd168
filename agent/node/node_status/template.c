/* SPDX-License-Identifier: Apache-2.0 */
/*
 * template.c - restores what the manifest had put into the Node of a virtual node.
 *
 * A cloud controller deletes a Node that is not Ready and is no machine, often before the outer pod has started. The
 * manifest therefore repeats the Node in a ConfigMap. Flags would not do: a change of a label would replace the pod.
 */
#include "node_private.h"

#include <fcntl.h>

#include "base/err.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/str.h"
#include "config/labels.h"

#define TEMPLATE_PATH "/etc/virtual-node/node.json"

/* Earlier manifests have no template. Without the first label, the outer pod could be scheduled to its own node. */
static const struct json_pair required_labels[] = {
    { "node.oarsman.dev/virtual", "true" },
    { "node.kubernetes.io/exclude-from-external-load-balancers", "true" },
};

/* Adds the pairs whose keys the map lacks. Returns false if the arena is full. */
static bool add_missing_pairs(struct json_map *map, const struct json_pair *pairs, size_t pairs_len,
                              struct arena *arena)
{
    struct json_pair *items = arena_alloc(arena, (map->len + pairs_len + 1) * sizeof(*items));
    size_t len = 0;

    if (!items)
        return false;
    for (size_t i = 0; i < map->len; i++)
        items[len++] = map->items[i];
    for (size_t i = 0; i < pairs_len; i++)
        if (!json_map_get(map, pairs[i].key))
            items[len++] = pairs[i];
    qsort(items, len, sizeof(*items), node_by_name);
    *map = (struct json_map){ items, len };
    return true;
}

/* The API server would refuse the whole Node for one restricted label. */
static bool add_allowed_labels(struct json_map *map, const struct json_map *labels, struct arena *arena)
{
    struct json_pair *allowed = arena_alloc(arena, (labels->len + 1) * sizeof(*allowed));
    size_t len = 0;

    if (!allowed)
        return false;
    for (size_t i = 0; i < labels->len; i++) {
        const char *key = labels->items[i].key;

        if (config_label_is_restricted(key))
            log_warn("node", "a node may not restore this label: apply the manifest or upgrade the release",
                     "label=" LOG_Q, LOG_QUOTE(key));
        else
            allowed[len++] = labels->items[i];
    }
    return add_missing_pairs(map, allowed, len, arena);
}

static bool has_taint(const struct k8s_node_spec *spec, const struct k8s_taint *taint)
{
    for (size_t i = 0; i < spec->taints.len; i++)
        if (str_eq(spec->taints.items[i].key, taint->key) && str_eq(spec->taints.items[i].effect, taint->effect))
            return true;
    return false;
}

/* The template alone decides whether the Node has oarsman's own taint. */
static bool merge_taints(struct k8s_node_spec *spec, const struct k8s_node_spec *template, struct arena *arena)
{
    struct k8s_taint *items = arena_alloc(arena, (spec->taints.len + template->taints.len + 1) * sizeof(*items));
    size_t len = 0;

    if (!items)
        return false;
    for (size_t i = 0; i < template->taints.len; i++)
        items[len++] = template->taints.items[i];
    for (size_t i = 0; i < spec->taints.len; i++) {
        const struct k8s_taint *taint = &spec->taints.items[i];

        if (!str_eq(taint->key, NODE_TAINT) && !has_taint(template, taint))
            items[len++] = *taint;
    }
    spec->taints.items = items;
    spec->taints.len = len;
    return true;
}

int node_template_apply(struct k8s_node *node, const char *text, struct arena *arena, struct err *err)
{
    struct k8s_object_meta *meta = &node->metadata;
    struct k8s_node template;

    if (!add_missing_pairs(&meta->labels, required_labels, ARRAY_LEN(required_labels), arena))
        return err_set(err, -E2BIG, "the Node has too many labels");
    if (!text)
        return 0;
    if (json_decode(&k8s_node_type, text, strlen(text), NULL, arena, &template, err) < 0)
        return err->code;

    const struct json_map *annotations = &template.metadata.annotations;
    if (!add_allowed_labels(&meta->labels, &template.metadata.labels, arena))
        return err_set(err, -E2BIG, "the Node has too many labels");
    if (!add_missing_pairs(&meta->annotations, annotations->items, annotations->len, arena))
        return err_set(err, -E2BIG, "the Node has too many annotations");
    if (!merge_taints(&node->spec, &template.spec, arena))
        return err_set(err, -E2BIG, "the Node has too many taints");
    if (!node->spec.provider_id)
        node->spec.provider_id = template.spec.provider_id;
    return 0;
}

int node_template_load(struct k8s_node *node, struct arena *arena, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    const int presence = file_read_optional(AT_FDCWD, TEMPLATE_PATH, &text, err);

    if (presence < 0)
        return presence;
    if (node_template_apply(node, presence == PATH_ABSENT ? NULL : buf_str(&text), arena, err) < 0)
        return err_wrap(err, TEMPLATE_PATH);
    return 0;
}
