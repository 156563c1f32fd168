/* SPDX-License-Identifier: Apache-2.0 */
#include "log_json.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"

#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define CUT_STRING_END "...\""
#define OBJECT_END     "}"
#define LINE_END       "}\n"

enum { KEY_MAX = 40 };

struct json_line {
    char *text;
    size_t len, limit; /* Beyond the limit there is space to end a string, an object and the line. */
    bool full;
};

static bool line_append(struct json_line *l, const char *data, size_t len)
{
    l->full = l->full || len > l->limit - l->len;
    if (l->full)
        return false;
    memcpy(l->text + l->len, data, len);
    l->len += len;
    return true;
}

static void line_append_reserved(struct json_line *l, const char *text)
{
    for (; *text; text++)
        l->text[l->len++] = *text;
}

/* Appends the character at s, and returns its length in the input. */
static size_t line_append_character(struct json_line *l, const char *s, size_t len)
{
    const unsigned char c = (unsigned char)*s;
    const size_t valid = utf8_length((const unsigned char *)s, len);
    char escaped[8];

    if (!valid)
        (void)line_append(l, UTF8_REPLACEMENT, strlen(UTF8_REPLACEMENT));
    else if (c == '"' || c == '\\')
        (void)line_append(l, escaped, (size_t)snprintf(escaped, sizeof(escaped), "\\%c", c));
    else if (c < 0x20 || c == 0x7f)
        (void)line_append(l, escaped, (size_t)snprintf(escaped, sizeof(escaped), "\\u%04x", c));
    else
        (void)line_append(l, s, valid);
    return valid ? valid : 1;
}

/* Appends the character of an escape sequence of log_quote(), and returns the sequence's length. len >= 2. */
static size_t line_append_escape(struct json_line *l, const char *s, size_t len)
{
    const bool is_hex = s[1] == 'x' && len >= 4;
    char c = s[1];

    if (is_hex)
        c = (char)(text_hex_digit(s[2]) * 16 + text_hex_digit(s[3]));
    else if (c == 'n')
        c = '\n';
    else if (c == 't')
        c = '\t';
    else if (c == 'r')
        c = '\r';
    (void)line_append_character(l, &c, 1);
    return is_hex ? 4 : 2;
}

/* Appends the rest of a string whose opening quote is already in the line. */
static void line_finish_string(struct json_line *l, const char *value, size_t len, bool has_escapes)
{
    for (size_t at = 0; at < len && !l->full;) {
        if (has_escapes && value[at] == '\\' && at + 1 < len)
            at += line_append_escape(l, value + at, len - at);
        else
            at += line_append_character(l, value + at, len - at);
    }
    if (!line_append(l, "\"", 1))
        line_append_reserved(l, CUT_STRING_END);
}

static void line_append_member(struct json_line *l, const char *key, const char *value, size_t len, bool has_escapes)
{
    char start[KEY_MAX + 8];

    if (line_append(l, start, (size_t)snprintf(start, sizeof(start), ",\"%s\":\"", key)))
        line_finish_string(l, value, len, has_escapes);
}

/* value is "NAMESPACE/NAME" or "NAME". A kubelet logs it as an object, and an index cannot hold two types for a key. */
static void line_append_reference(struct json_line *l, const char *key, const char *value, size_t len, bool has_escapes)
{
    const char *slash = memchr(value, '/', len), *name = slash ? slash + 1 : value;
    char start[KEY_MAX + 16];

    if (!line_append(l, start, (size_t)snprintf(start, sizeof(start), ",\"%s\":{\"name\":\"", key)))
        return;
    line_finish_string(l, name, len - (size_t)(name - value), has_escapes);
    if (slash)
        line_append_member(l, "namespace", value, (size_t)(slash - value), has_escapes);
    if (!line_append(l, OBJECT_END, strlen(OBJECT_END)))
        line_append_reserved(l, OBJECT_END);
}

/* Returns the length of the key if s begins with "key=", and 0 otherwise. */
static size_t key_length(const char *s)
{
    const size_t len = strspn(s, KEY_CHARACTERS);

    return len < KEY_MAX && s[len] == '=' ? len : 0;
}

/* A name gets a suffix if every line has such a member, or if it is a list of objects in a kubelet's log. */
static void member_name(const char *key, size_t len, char ret[KEY_MAX + 1])
{
    static const char *const reserved[] = { "ts", "caller", "level", "msg", "v", "pods" };

    (void)snprintf(ret, KEY_MAX + 1, "%.*s", (int)len, key);
    if (strcmp(ret, "error") == 0)
        ret[strlen("err")] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(reserved); i++)
        if (strcmp(ret, reserved[i]) == 0)
            (void)snprintf(ret + len, 2, "_");
}

static size_t quoted_length(const char *s)
{
    size_t len = 0;

    while (s[len] && s[len] != '"')
        len += s[len] == '\\' && s[len + 1] ? 2 : 1;
    return len;
}

/* A value without quotes may contain spaces, and ends before the next key. */
static size_t unquoted_length(const char *s)
{
    size_t len = 0;

    while (s[len] && !(s[len] == ' ' && key_length(s + len + 1)))
        len++;
    return len;
}

/* Appends the field at s, and returns the start of the next one. */
static const char *line_append_field(struct json_line *l, const char *s)
{
    const size_t key_len = key_length(s);
    char name[KEY_MAX + 1] = "text";

    if (key_len) {
        member_name(s, key_len, name);
        s += key_len + 1;
    }
    const bool quoted = *s == '"';
    const char *value = quoted ? s + 1 : s;
    const size_t len = quoted ? quoted_length(value) : unquoted_length(value);

    if (strcmp(name, "pod") == 0 || strcmp(name, "node") == 0)
        line_append_reference(l, name, value, len, quoted);
    else
        line_append_member(l, name, value, len, quoted);
    s = value + len + (quoted && value[len]);
    return s + strspn(s, " ");
}

size_t log_json_format(const struct log_entry *entry, char *line, size_t size)
{
    struct json_line l = { .text = line, .limit = size - strlen(CUT_STRING_END OBJECT_END LINE_END) };
    const long long us = entry->wall_ns > 0 ? entry->wall_ns / 1000 : 0;
    char number[48];

    (void)line_append(&l, number,
                      (size_t)snprintf(number, sizeof(number), "{\"ts\":%lld.%03lld", us / 1000, us % 1000));
    line_append_member(&l, "caller", entry->mod, strlen(entry->mod), false);
    line_append_member(&l, "level", entry->level, strlen(entry->level), false);
    line_append_member(&l, "msg", entry->msg, strlen(entry->msg), false);
    if (entry->verbosity >= 0)
        (void)line_append(&l, number, (size_t)snprintf(number, sizeof(number), ",\"v\":%d", entry->verbosity));
    for (const char *s = entry->fields; *s && !l.full;)
        s = line_append_field(&l, s);
    line_append_reserved(&l, LINE_END);
    return l.len;
}
