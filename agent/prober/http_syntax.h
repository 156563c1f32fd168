/* SPDX-License-Identifier: Apache-2.0 */
/* http_syntax.h - the character classes of HTTP and URLs. Pure. */
#pragma once

#include <ctype.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define HTTP_TOKEN_MARKS "!#$%&'*+-.^_`|~"

static inline bool http_is_alnum_or(char c, const char *marks)
{
    return isalnum((unsigned char)c) || (c && strchr(marks, c));
}

static inline bool http_all_alnum_or(const char *text, const char *marks)
{
    while (http_is_alnum_or(*text, marks))
        text++;
    return !*text;
}

/* Returns -1 for any other character. */
static inline int http_hex_digit(char c)
{
    if (!isxdigit((unsigned char)c))
        return -1;
    return c <= '9' ? c - '0' : tolower((unsigned char)c) - 'a' + 10;
}

static inline bool http_is_field_value(const char *value, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (iscntrl((unsigned char)value[i]) && value[i] != '\t')
            return false;
    return true;
}

/* Returns text without the spaces and tabs around it, and updates *len. */
static inline const char *http_trim(const char *text, size_t *len)
{
    for (; *len && isblank((unsigned char)*text); --*len)
        text++;
    while (*len && isblank((unsigned char)text[*len - 1]))
        --*len;
    return text;
}

/* Whether a comma-separated list has the token, in any case. */
static inline bool http_has_token(const char *list, const char *token)
{
    for (size_t len; *list; list += len) {
        list += strspn(list, ", \t");
        len = strcspn(list, ", \t");
        if (len == strlen(token) && strncasecmp(list, token, len) == 0)
            return true;
    }
    return false;
}
