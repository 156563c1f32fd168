/* SPDX-License-Identifier: Apache-2.0 */
/* template.c - the variables of an application, and the templates that use them. */
#include <ctype.h>
#include <errno.h>

#include "base/buf.h"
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

int spin_variables_resolve(const struct spin_description *d, const struct rt_strings *env, struct arena *arena,
                           struct json_map *ret, struct err *err)
{
    AUTO(buf_done) struct buf missing = BUF_TEXT;
    struct json_pair *pairs = arena_alloc(arena, (d->variables_len + 1) * sizeof(*pairs));

    if (d->variables_len > LIMIT_SPIN_VARIABLES)
        return err_set(err, -E2BIG, "the application has more than %d variables", LIMIT_SPIN_VARIABLES);
    if (!pairs)
        return spin_too_large(err);
    for (size_t i = 0; i < d->variables_len; i++) {
        AUTO(free) char *name = environment_name(d->variables[i].key);
        const char *value = wasm_env_get(env->items, env->len, name);

        if (!value)
            value = wasm_env_get(env->items, env->len, name + strlen(VARIABLE_PREFIX));
        if (!value)
            value = d->variables[i].value.fallback;
        if (!value)
            buf_printf(&missing, "%s%s", missing.len ? ", " : "", name);
        pairs[i] = (struct json_pair){ d->variables[i].key, value };
    }
    if (missing.len > 0)
        return err_set(err, -EINVAL, "required variables have no value: set %s", buf_str(&missing));
    *ret = (struct json_map){ pairs, d->variables_len };
    return 0;
}

static char *copy_trimmed(const char *start, const char *end)
{
    while (start < end && isspace((unsigned char)*start))
        start++;
    while (start < end && isspace((unsigned char)end[-1]))
        end--;
    return xstrndup(start, (size_t)(end - start));
}

int spin_expand(const char *text, const struct json_map *variables, struct arena *arena, const char **ret,
                struct err *err)
{
    AUTO(buf_done) struct buf out = BUF_INIT(LIMIT_SPIN_DESCRIPTION_BYTES);
    const char *open, *rest = text;

    while (!buf_too_large(&out) && (open = strstr(rest, "{{"))) {
        const char *close = strstr(open, "}}");
        AUTO(free) char *name = close ? copy_trimmed(open + 2, close) : NULL;
        const char *value = name ? json_map_get(variables, name) : NULL;

        if (!close)
            return err_set(err, -EINVAL, "\"%s\" has \"{{\" without \"}}\"", text);
        if (!value)
            return err_set(err, -EINVAL, "the application declares no variable \"%s\"", name);
        buf_add(&out, rest, (size_t)(open - rest));
        buf_puts(&out, value);
        rest = close + 2;
    }
    buf_puts(&out, rest);
    *ret = buf_too_large(&out) ? NULL : arena_strdup(arena, buf_str(&out));
    return *ret ? 0 : spin_too_large(err);
}
