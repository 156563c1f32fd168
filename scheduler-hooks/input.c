/* SPDX-License-Identifier: Apache-2.0 */
/* input.c - reads the configuration, and the few fields of nodes and pods that are kept. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "images/ref.h"
#include "world.h"

/* ---- strings that are stored as hashes ---- */

static int hash_decode(const struct json_token *t, struct arena *arena, void *dest, struct err *err)
{
    (void)arena, (void)err;
    if (t->kind != JSON_TOKEN_STRING)
        return -EINVAL;
    *(uint64_t *)dest = str_hash(t->text, t->len);
    return 0;
}

static int image_decode(const struct json_token *t, struct arena *arena, void *dest, struct err *err)
{
    char text[LIMIT_IMAGE_REF_BYTES + 1], whole[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;
    (void)arena, (void)err;
    if (t->kind != JSON_TOKEN_STRING)
        return -EINVAL;
    if (t->len >= sizeof text)
        return hash_decode(t, arena, dest, err);
    memcpy(text, t->text, t->len);
    text[t->len] = '\0';
    if (rt_image_ref_parse(text, &ref, NULL) < 0)
        return hash_decode(t, arena, dest, err); /* A local file or an invalid reference is hashed unchanged. */
    rt_image_ref_text(&ref, whole);
    *(uint64_t *)dest = str_hash(whole, strlen(whole));
    return 0;
}

/* These types have no encoder, because they are only read. */
static const struct json_scalar hash_scalar = { .expected = "string", .decode = hash_decode };
static const struct json_scalar image_scalar = { .expected = "string", .decode = image_decode };
const struct json_type hook_hash_type = {
    .name = "hook_hash", .shape = JSON_SCALAR, .size = sizeof(struct hook_hash), .scalar = &hash_scalar
};
const struct json_type hook_image_type = {
    .name = "hook_image", .shape = JSON_SCALAR, .size = sizeof(struct hook_image), .scalar = &image_scalar
};

JSON_TYPE(hook_amounts, HOOK_AMOUNTS_FIELDS);
JSON_TYPE(hook_pod_annotations, HOOK_POD_ANNOTATIONS_FIELDS);
JSON_TYPE(hook_labels, HOOK_LABELS_FIELDS);
JSON_TYPE(hook_owner, HOOK_OWNER_FIELDS);
JSON_TYPE(hook_pod_meta, HOOK_POD_META_FIELDS);
JSON_TYPE(hook_resources, HOOK_RESOURCES_FIELDS);
JSON_TYPE(hook_container, HOOK_CONTAINER_FIELDS);
JSON_TYPE(hook_gate, HOOK_GATE_FIELDS);
JSON_TYPE(hook_pod_spec, HOOK_POD_SPEC_FIELDS);
JSON_TYPE(hook_pod_status, HOOK_POD_STATUS_FIELDS);
JSON_TYPE(hook_pod, HOOK_POD_FIELDS);
JSON_TYPE(hook_node_annotations, HOOK_NODE_ANNOTATIONS_FIELDS);
JSON_TYPE(hook_node_meta, HOOK_NODE_META_FIELDS);
JSON_TYPE(hook_node_image, HOOK_NODE_IMAGE_FIELDS);
JSON_TYPE(hook_handler, HOOK_HANDLER_FIELDS);
JSON_TYPE(hook_node_status, HOOK_NODE_STATUS_FIELDS);
JSON_TYPE(hook_node_spec, HOOK_NODE_SPEC_FIELDS);
JSON_TYPE(hook_node, HOOK_NODE_FIELDS);

/* ---- the configuration ---- */

JSON_TYPE(hook_weights, HOOK_WEIGHTS_FIELDS);
JSON_TYPE(hook_settings, HOOK_SETTINGS_FIELDS);

static double setting_or(const struct k8s_quantity *q, double otherwise)
{
    return q->has ? (double)q->whole + q->nano / 1e9 : otherwise;
}

/* "eu-1/eu-2": "1.5" */
static int round_trip_read(const struct json_pair *pair, struct round_trip *ret, struct err *err)
{
    const char *slash = strchr(pair->key, '/');
    struct k8s_quantity ms;
    if (!slash || k8s_quantity_parse(pair->value, strlen(pair->value), &ms) < 0)
        return err_set(err, -EINVAL, "roundTripMilliseconds[%s]: expected ZONE/ZONE: \"MILLISECONDS\"", pair->key);
    *ret = (struct round_trip){ .from = str_hash(pair->key, (size_t)(slash - pair->key)),
                                .to = str_hash(slash + 1, strlen(slash + 1)),
                                .us = k8s_quantity_milli(&ms) };
    return 0;
}

static int hook_config_from_settings(const struct hook_settings *s, struct hook_config *ret, struct err *err)
{
#define WEIGHT(F, name, default_weight, of_pod, of_node) \
    ret->weight[HOOK_##name] = setting_or(&s->weights.name, default_weight);
    HOOKS(WEIGHT, )
    ret->bytes_per_second = setting_or(&s->bytes_per_second, 50e6);
    ret->compiled_per_second = setting_or(&s->compiled_per_second, 2e6);
    ret->slowest_start_s = setting_or(&s->slowest_start, 30);
    ret->worst_pressure_percent = setting_or(&s->worst_pressure, 40);
    ret->cheap_by_energy = str_eq(s->cheap_by, "energy");
    if (ret->bytes_per_second <= 0 || ret->compiled_per_second <= 0 || ret->slowest_start_s <= 0 ||
        ret->worst_pressure_percent <= 0)
        return err_set(err, -EINVAL, "rates, slowestStartSeconds and worstPressurePercent must be above 0");
    if (!ret->cheap_by_energy && !str_eq(str_or(s->cheap_by, "cost"), "cost"))
        return err_set(err, -EINVAL, "cheapBy: expected cost or energy");
    for (unsigned i = 0; i < HOOK_NR; i++)
        if (ret->weight[i] < 0)
            return err_set(err, -EINVAL, "weights: must not be negative");
    ret->diverse_by = xstrdup(str_or(s->diverse_by, "node.oarsman.dev/engine"));
    ret->round_trips = xcalloc(s->round_trip_ms.len + 1, sizeof *ret->round_trips);
    for (; ret->round_trips_len < s->round_trip_ms.len; ret->round_trips_len++)
        if (round_trip_read(&s->round_trip_ms.items[ret->round_trips_len], &ret->round_trips[ret->round_trips_len],
                            err) < 0)
            return -EINVAL;
    return 0;
}

int hook_config_load(const char *path, struct hook_config *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), json = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct json_paths unknown = { .len = 0 };
    struct json_decode_opts opts = { .unknown_below = "", .ret_unknown = &unknown };
    struct hook_settings settings = { .diverse_by = NULL };
    *ret = (struct hook_config){ .diverse_by = NULL };
    if (path) {
        int r = file_read(AT_FDCWD, path, &text, err);
        if (r == 0)
            r = yaml_to_json(path, text.data, text.len, &json, err);
        if (r == 0)
            r = json_decode(&hook_settings_type, json.data, json.len, &opts, arena, &settings, err);
        if (r < 0)
            return r;
        if (unknown.len)
            return err_set(err, -EINVAL, "%s: %s: unknown field", path, unknown.items[0]);
    }
    int r = hook_config_from_settings(&settings, ret, err);
    if (r < 0)
        hook_config_done(ret);
    return r < 0 ? err_wrap(err, "%s", path) : 0;
}

void hook_config_done(struct hook_config *c)
{
    free(c->diverse_by);
    free(c->round_trips);
    *c = (struct hook_config){ .diverse_by = NULL };
}

/* ---- files of objects ---- */

struct loading {
    struct arena *arena;
    struct world *world; /* If it is NULL, only the first pod is loaded. */
    objects_pod_fn on_pod;
    void *user;
    const struct hook_pod *pod; /* the first one */
};

static int object_decode(struct loading *l, const struct yaml_node *root, const struct json_type *type, void **ret,
                         struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    if (yaml_write_json(root, &json) < 0)
        return err_set(err, -E2BIG, "the object is too large");
    *ret = arena_alloc(l->arena, type->size);
    return json_decode(type, json.data, json.len, NULL, l->arena, *ret, err);
}

static int load_yaml_object(struct loading *l, const struct yaml_node *root, struct err *err)
{
    const struct yaml_node *kind = yaml_get(root, "kind"), *items = yaml_get(root, "items");
    const struct yaml_node *job = yaml_get(yaml_get(root, "spec"), "jobTemplate"); /* of a CronJob */
    const struct yaml_node *template = yaml_get(yaml_get(job ? job : root, "spec"), "template");
    void *value = NULL;
    int r = 0;
    if (items) {
        for (const struct yaml_node *i = items->first; i && r == 0; i = i->next)
            r = load_yaml_object(l, i, err);
        return r;
    }
    if (l->world && kind && str_eq(kind->text, "Node")) {
        r = object_decode(l, root, &hook_node_type, &value, err);
        const struct hook_node *node = value;
        if (r == 0 && node->metadata.name)
            world_node(l->world, node->metadata.name, node);
        return r;
    }
    const bool is_pod = kind && str_eq(kind->text, "Pod");
    if (!is_pod && (l->world || !template))
        return 0;
    r = object_decode(l, template && !l->world ? template : root, &hook_pod_type, &value, err);
    if (r == 0 && l->world)
        world_pod(l->world, NULL, value);
    if (r == 0 && l->on_pod)
        l->on_pod(l->user, value);
    if (r == 0 && !l->pod)
        l->pod = value;
    return r;
}

static int load_objects_file(const char *path, struct loading *l, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_K8S_LIST_BYTES);
    const struct yaml_node *root;
    int r = file_read(AT_FDCWD, path, &text, err);
    if (r < 0)
        return r;
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(path, text.data, text.len);
    while ((r = yaml_next_tree(reader, &root, err)) == 0) {
        r = load_yaml_object(l, root, err);
        if (r < 0)
            return err_wrap(err, "%s:%zu", path, root->line);
    }
    return r < 0 ? r : 0;
}

int objects_load(const char *path, struct arena *arena, struct world *world, objects_pod_fn on_pod, void *user,
                 struct err *err)
{
    return load_objects_file(path, &(struct loading){ .arena = arena, .world = world, .on_pod = on_pod, .user = user },
                             err);
}

int objects_load_pod(const char *path, struct arena *arena, const struct hook_pod **ret, struct err *err)
{
    struct loading l = { .arena = arena };
    int r = load_objects_file(path, &l, err);
    if (r == 0 && !l.pod)
        return err_set(err, -EINVAL, "%s: the file contains no pod", path);
    *ret = l.pod;
    return r;
}
