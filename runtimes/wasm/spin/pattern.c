/* SPDX-License-Identifier: Apache-2.0 */
#include "pattern.h"

#include "base/str.h"

/* A later kind takes precedence over an earlier one. */
enum route_token_kind { ROUTE_END, ROUTE_SEPARATOR, ROUTE_WILDCARD, ROUTE_PARAMETER, ROUTE_LITERAL };

struct route_token {
    enum route_token_kind kind;
    struct route_span text;
    const char *next;
};

static struct route_token token_at(const char *at, bool after_slash)
{
    size_t slashes = strspn(at, "/"), len = strcspn(at, "./");
    enum route_token_kind kind = ROUTE_LITERAL;

    if (slashes > 0 || !*at)
        return (struct route_token){ at[slashes] ? ROUTE_SEPARATOR : ROUTE_END, { at, 1 }, at + slashes };
    if (after_slash && str_eq(at, "..."))
        return (struct route_token){ ROUTE_WILDCARD, { at, 1 }, at + strlen(at) };
    if (*at == '.' && !after_slash)
        return (struct route_token){ ROUTE_SEPARATOR, { at, 1 }, at + 1 };
    if (*at == '*')
        kind = ROUTE_WILDCARD;
    else if (*at == ':')
        kind = ROUTE_PARAMETER;
    else
        len += strspn(at + len, ".");
    return (struct route_token){ kind, { at, len }, at + len };
}

static struct route_token first_token(const char *pattern)
{
    return token_at(pattern + strspn(pattern, "/"), true);
}

static struct route_token token_after(struct route_token t)
{
    return token_at(t.next, *t.text.at == '/');
}

const char *route_pattern_defect(const char *pattern)
{
    for (struct route_token t = first_token(pattern); t.kind != ROUTE_END; t = token_after(t)) {
        if (t.kind == ROUTE_PARAMETER && t.text.len == 1)
            return "a parameter has no name";
        if (t.kind == ROUTE_WILDCARD && (t.text.len > 1 || token_after(t).kind != ROUTE_END))
            return "nothing may follow the wildcard";
    }
    return NULL;
}

/* Returns whether the path starts with a match for the token, and the length of that match. */
static bool token_matches(struct route_token t, struct route_span path, size_t *ret_len)
{
    *ret_len = 0;
    if (t.kind == ROUTE_WILDCARD) {
        *ret_len = path.len;
        return true;
    }
    if (path.len == 0)
        return *t.text.at == '/' && token_after(t).kind == ROUTE_WILDCARD;
    if (t.kind == ROUTE_PARAMETER) {
        while (*ret_len < path.len && path.at[*ret_len] != '/' && path.at[*ret_len] != *t.next)
            ++*ret_len;
        return true;
    }
    *ret_len = t.text.len;
    return path.len >= t.text.len && memcmp(path.at, t.text.at, t.text.len) == 0;
}

bool route_pattern_matches(const char *pattern, struct route_span path, route_capture_fn capture, void *user)
{
    while (path.len > 0 && path.at[0] == '/')
        path = (struct route_span){ path.at + 1, path.len - 1 };
    while (path.len > 0 && path.at[path.len - 1] == '/')
        path.len--;
    for (struct route_token t = first_token(pattern); t.kind != ROUTE_END; t = token_after(t)) {
        size_t len;

        if (!token_matches(t, path, &len))
            return false;
        if (capture && (t.kind == ROUTE_PARAMETER || t.kind == ROUTE_WILDCARD))
            capture(user, (struct route_span){ t.text.at + 1, t.text.len - 1 }, (struct route_span){ path.at, len });
        path = (struct route_span){ path.at + len, path.len - len };
    }
    return path.len == 0;
}

static size_t count_dots(const char *pattern)
{
    size_t dots = 0;

    for (struct route_token t = first_token(pattern); t.kind != ROUTE_END; t = token_after(t))
        if (t.kind == ROUTE_SEPARATOR && *t.text.at == '.')
            dots++;
    return dots;
}

/* The first difference in kind decides. Without one, more dots win, and then the shorter pattern. */
bool route_pattern_precedes(const char *pattern, const char *other)
{
    struct route_token a = first_token(pattern), b = first_token(other);

    for (; a.kind != ROUTE_END && b.kind != ROUTE_END; a = token_after(a), b = token_after(b))
        if (a.kind != b.kind)
            return a.kind > b.kind;
    if (count_dots(pattern) != count_dots(other))
        return count_dots(pattern) > count_dots(other);
    return b.kind != ROUTE_END;
}
