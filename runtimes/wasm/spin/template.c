/* SPDX-License-Identifier: Apache-2.0 */
/* template.c - the variables of an application, and the templates that use them. */
#include <ctype.h>
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "spin_private.h"

#define VARIABLE_PREFIX "SPIN_VARIABLE_"

static char *environment_name(const char *variable)
{
    char *name = xasprintf(VARIABLE_PREFIX "%s", variable);

    for (char *c = name; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return name;
}

int spin_list_variables(const struct spin_description *d, const struct rt_strings *env, struct arena *arena,
                        struct wasm_application *app, struct err *err)
{
    const char **declared = arena_alloc(arena, (d->variables_len + 1) * sizeof(*declared));
    const char **assigned = arena_alloc(arena, (d->variables_len + 1) * sizeof(*assigned));

    app->variables.items = declared;
    app->assigned.items = assigned;
    for (size_t i = 0; !arena_failed(arena) && i < d->variables_len; i++) {
        const char *key = d->variables[i].key, *fallback = d->variables[i].value.fallback;
        AUTO(free) char *name = environment_name(key);
        const char *value = wasm_env_get(env->items, env->len, name);

        if (!value)
            value = wasm_env_get(env->items, env->len, name + strlen(VARIABLE_PREFIX));
        if (value)
            assigned[app->assigned.len++] = arena_printf(arena, "%s=%s", key, value);
        declared[app->variables.len++] = fallback ? arena_printf(arena, "%s=%s", key, fallback) : key;
    }
    return arena_failed(arena) ? spin_too_large(err) : 0;
}

static bool declares_variable(const struct spin_description *d, const char *name)
{
    for (size_t i = 0; i < d->variables_len; i++)
        if (str_eq(d->variables[i].key, name))
            return true;
    return false;
}

static char *copy_trimmed(const char *start, const char *end)
{
    while (start < end && isspace((unsigned char)*start))
        start++;
    while (start < end && isspace((unsigned char)end[-1]))
        end--;
    return xstrndup(start, (size_t)(end - start));
}

int spin_check_template(const char *text, const struct spin_description *d, struct err *err)
{
    for (const char *open, *rest = text; (open = strstr(rest, "{{"));) {
        rest = strstr(open, "}}");
        if (!rest)
            return err_set(err, -EINVAL, "it has \"{{\" without \"}}\"");
        AUTO(free) char *name = copy_trimmed(open + 2, rest);
        if (!declares_variable(d, name))
            return err_set(err, -EINVAL, "the application declares no variable \"%s\"", name);
    }
    return 0;
}
