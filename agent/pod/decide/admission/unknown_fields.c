/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/unknown_fields.h"

#include <string.h>

#include "base/str.h"
#include "k8s/pod.h"

enum { NAMES_MAX = 8 };

/* Returns the type of a record's field, or of its elements if it is a list. Returns NULL for an unknown field. */
static const struct json_type *type_of_field(const struct json_type *record, const char *key, size_t key_len)
{
    size_t len = 0;
    const struct json_field *f = record->fields(&len);

    for (size_t i = 0; i < len; i++) {
        if (f[i].storage == JSON_INLINE || f[i].storage == JSON_RARE) {
            const struct json_type *type = type_of_field(f[i].type, key, key_len);
            if (type)
                return type;
        } else if (f[i].key_len == key_len && memcmp(f[i].key, key, key_len) == 0) {
            return f[i].type;
        }
    }
    return NULL;
}

/* A path such as "spec.containers[0].args[1]" is known if it leads through the tables to a value that is no record. */
static bool path_is_known(const char *path)
{
    const struct json_type *type = &k8s_pod_type;

    while (type && type->shape == JSON_RECORD) {
        type = type_of_field(type, path, strcspn(path, ".["));
        path += strcspn(path, ".");
        if (*path)
            path++;
    }
    return type;
}

const char *unknown_fields_list(const struct json_paths *paths, struct arena *arena)
{
    const char *names = NULL;
    size_t listed = 0, more = paths->more;

    for (size_t i = 0; i < paths->len; i++) {
        if (path_is_known(paths->items[i]))
            continue;
        if (listed == NAMES_MAX)
            more++;
        else
            names = arena_printf(arena, "%s%s%s", str_or(names, ""), listed++ ? ", " : "", paths->items[i]);
    }
    return names && more ? arena_printf(arena, "%s and %zu more", names, more) : names;
}

const char *unknown_fields_find_nul(const struct json_paths *paths)
{
    if (!paths)
        return NULL;
    for (size_t i = 0; i < paths->len; i++)
        if (path_is_known(paths->items[i]))
            return paths->items[i];
    return NULL;
}
