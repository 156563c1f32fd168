/* SPDX-License-Identifier: Apache-2.0 */
/*
 * env_file.c - parses the file of a fileKeyRef, which an init container has written.
 *
 * Each line is NAME='value'. A value may span lines, and a comment begins with '#' after a blank. Any other line before
 * the requested key is an error, so that half of a value is never taken for an assignment.
 */
#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "environment/environment.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static const char *after_blanks(const char *s)
{
    while (is_blank(*s))
        s++;
    return s;
}

/* One assignment. Sets *value to what is within the quotes (NULL: nothing is assigned) and *rest behind it; false: it
 * is none. */
static bool read_value(const char *s, const char **value, size_t *len, const char **rest)
{
    *value = NULL;
    *len = 0;
    *rest = s + strcspn(s, "\n");
    if (*s == ' ' || *s == '\t') { /* A shell assigns nothing, and would run what follows as a command. */
        s = after_blanks(s);
        return *s == '#' || s == *rest;
    }
    const char *end = *s == '\'' ? strchr(s + 1, '\'') : NULL;
    if (!end)
        return false;
    *value = s + 1;
    *len = (size_t)(end - *value);
    *rest = end + strcspn(end, "\n");

    const char *next = after_blanks(end + 1);
    const bool is_comment = *next == '#' && next > end + 1;
    return is_comment || next == *rest;
}

/* The lines of a value end in LF, also in a file with CRLF. */
static const char *copy_file_value(const char *value, size_t len, struct arena *arena)
{
    char *copy = arena_alloc(arena, len + 1), *end = copy;

    if (!copy)
        return NULL;
    for (size_t i = 0; i < len; i++)
        if (value[i] != '\r' || value[i + 1] != '\n')
            *end++ = value[i];
    *end = '\0';
    return copy;
}

int env_file_get(const char *text, const char *key, struct arena *arena, const char **ret)
{
    for (const char *s = text, *rest; *s; s = *rest ? rest + 1 : rest) {
        const char *value;
        size_t len;
        s = after_blanks(s);
        size_t name = strcspn(s, "=\n");
        rest = s + strcspn(s, "\n");
        if (*s == '#' || s == rest)
            continue;
        if (s[name] != '=' || name == 0 || is_blank(s[name - 1]) || !read_value(s + name + 1, &value, &len, &rest))
            return -EINVAL;
        if (strlen(key) == name && strncmp(s, key, name) == 0) {
            *ret = copy_file_value(value, len, arena);
            return *ret ? 0 : -E2BIG;
        }
    }
    *ret = NULL;
    return 0;
}
