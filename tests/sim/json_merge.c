/* SPDX-License-Identifier: Apache-2.0 */
#include "json_merge.h"

#include <yajl/yajl_tree.h>

#include "base/json_write.h"
#include "fact.h"

struct merge {
    struct json_writer writer;
    bool strategic;
};

static void merge_value(struct merge *m, yajl_val original, yajl_val patch, const char *name);

static yajl_val member(yajl_val object, const char *key)
{
    for (size_t i = 0; YAJL_IS_OBJECT(object) && i < object->u.object.len; i++)
        if (str_eq(object->u.object.keys[i], key))
            return object->u.object.values[i];
    return NULL;
}

static const char *member_text(yajl_val object, const char *key)
{
    yajl_val value = member(object, key);

    return YAJL_IS_STRING(value) ? value->u.string : NULL;
}

static yajl_val element(yajl_val array, const char *key, const char *value)
{
    for (size_t i = 0; YAJL_IS_ARRAY(array) && i < array->u.array.len; i++)
        if (str_eq(member_text(array->u.array.values[i], key), value))
            return array->u.array.values[i];
    return NULL;
}

static const char *merge_key(const char *list_name)
{
    static const char *const keys[][2] = {
        { "conditions", "type" }, { "addresses", "type" },      { "podIPs", "ip" },
        { "hostIPs", "ip" },      { "ownerReferences", "uid" },
    };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (str_eq(keys[i][0], list_name))
            return keys[i][1];
    return NULL;
}

static void merge_object(struct merge *m, yajl_val original, yajl_val patch)
{
    json_write_object(&m->writer);
    for (size_t i = 0; YAJL_IS_OBJECT(original) && i < original->u.object.len; i++) {
        if (member(patch, original->u.object.keys[i]))
            continue;
        json_write_key(&m->writer, original->u.object.keys[i]);
        merge_value(m, NULL, original->u.object.values[i], NULL);
    }
    for (size_t i = 0; i < patch->u.object.len; i++) {
        const char *key = patch->u.object.keys[i];
        if (YAJL_IS_NULL(patch->u.object.values[i]))
            continue;
        json_write_key(&m->writer, key);
        merge_value(m, member(original, key), patch->u.object.values[i], key);
    }
    json_write_end(&m->writer);
}

static void merge_array(struct merge *m, yajl_val original, yajl_val patch, const char *name)
{
    const char *key = m->strategic && !element(patch, "$patch", "replace") ? merge_key(name) : NULL;

    json_write_array(&m->writer);
    for (size_t i = 0; key && YAJL_IS_ARRAY(original) && i < original->u.array.len; i++) {
        yajl_val item = original->u.array.values[i], change = element(patch, key, member_text(item, key));
        if (!member(change, "$patch"))
            merge_value(m, item, change ? change : item, NULL);
    }
    for (size_t i = 0; i < patch->u.array.len; i++) {
        yajl_val item = patch->u.array.values[i];
        if (!member(item, "$patch") && !(key && element(original, key, member_text(item, key))))
            merge_value(m, NULL, item, NULL);
    }
    json_write_end(&m->writer);
}

static void merge_value(struct merge *m, yajl_val original, yajl_val patch, const char *name)
{
    if (!patch || patch->type == yajl_t_null)
        json_write_null(&m->writer);
    else if (patch->type == yajl_t_object)
        merge_object(m, original, patch);
    else if (patch->type == yajl_t_array)
        merge_array(m, original, patch, name);
    else if (patch->type == yajl_t_string)
        json_write_string(&m->writer, patch->u.string);
    else if (patch->type == yajl_t_number)
        json_write_raw(&m->writer, patch->u.number.r, strlen(patch->u.number.r));
    else
        json_write_bool(&m->writer, patch->type == yajl_t_true);
}

char *json_merge(const char *original, const char *patch, bool strategic)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct merge m = { .writer = JSON_WRITER(&out), .strategic = strategic };
    yajl_val original_tree = yajl_tree_parse(original, NULL, 0), patch_tree = yajl_tree_parse(patch, NULL, 0);

    if (original_tree && patch_tree)
        merge_value(&m, original_tree, patch_tree, NULL);
    else
        fail_msg("not JSON: %s", original_tree ? patch : original);
    yajl_tree_free(original_tree);
    yajl_tree_free(patch_tree);
    return xstrdup(buf_str(&out));
}
