/* SPDX-License-Identifier: Apache-2.0 */
#include "toml.h"

#include <ctype.h>
#include <errno.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "base/text.h"

struct toml_parser {
    const char *file_name, *at, *end;
    unsigned line, depth, values;
    struct arena *arena;
    struct buf text; /* This is the string that is being read. */
    struct err *err;
};

static int toml_fail(const struct toml_parser *p, const char *message)
{
    (void)err_set(p->err, -EINVAL, "%s:%u: %s", p->file_name, p->line, message);
    return -EINVAL;
}

static int toml_fail_key(const struct toml_parser *p, const struct toml_value *earlier)
{
    AUTO(free) char *key = redact_url(earlier->key); /* The key of a host is its URL. */
    (void)err_set(p->err, -EINVAL, "%s:%u: \"%s\" is already defined in line %u", p->file_name, p->line, key,
                  earlier->line);
    return -EINVAL;
}

/* ---- characters ---- */

static int toml_peek(const struct toml_parser *p)
{
    return p->at < p->end ? (unsigned char)*p->at : -1;
}

static bool toml_take(struct toml_parser *p, const char *literal)
{
    const size_t len = strlen(literal);
    if ((size_t)(p->end - p->at) < len || memcmp(p->at, literal, len) != 0)
        return false;
    p->at += len;
    return true;
}

static bool toml_at_line_end(const struct toml_parser *p)
{
    return p->at == p->end || *p->at == '\n' || *p->at == '\r';
}

static bool toml_take_newline(struct toml_parser *p)
{
    bool found = toml_take(p, "\r\n");
    if (!found)
        found = toml_take(p, "\n");
    if (!found)
        found = toml_take(p, "\r");
    if (found)
        p->line++;
    return found;
}

static void toml_skip_spaces(struct toml_parser *p)
{
    while (toml_peek(p) == ' ' || toml_peek(p) == '\t')
        p->at++;
}

static void toml_skip_comment(struct toml_parser *p)
{
    toml_skip_spaces(p);
    if (toml_peek(p) == '#')
        while (!toml_at_line_end(p))
            p->at++;
}

static void toml_skip_blank_lines(struct toml_parser *p)
{
    do
        toml_skip_comment(p);
    while (toml_take_newline(p));
}

static int toml_expected(const struct toml_parser *p, const char *expected)
{
    const char *found = "";
    if (toml_peek(p) >= 0x80)
        found = ", but found a non-ASCII character such as a typographic quote or space";
    else if (p->at == p->end)
        found = ", but the file ends";
    else if (toml_at_line_end(p))
        found = ", but the line ends";
    AUTO(free) char *message = xasprintf("expected %s%s", expected, found);
    return toml_fail(p, message);
}

/* ---- strings ---- */

static int toml_read_code_point(struct toml_parser *p, unsigned digits)
{
    uint32_t code = 0;
    for (unsigned i = 0; i < digits; i++, p->at++) {
        const int c = toml_peek(p);
        if (!isxdigit(c))
            return toml_expected(p, "a hexadecimal digit");
        code = code << 4 | (uint32_t)text_hex_digit((char)c);
    }
    const bool is_surrogate = code >= 0xD800 && code <= 0xDFFF;
    if (code == 0 || code > 0x10FFFF || is_surrogate)
        return toml_fail(p, "the escape sequence is not a valid character");
    text_put_character(&p->text, code);
    return 0;
}

static int toml_read_escape(struct toml_parser *p, bool multiline)
{
    static const char names[] = "btnfre\"\\", characters[] = "\b\t\n\f\r\x1b\"\\";
    const int c = toml_peek(p);
    const char *name = c > 0 ? strchr(names, c) : NULL;
    if (name) {
        p->at++;
        buf_putc(&p->text, characters[name - names]);
        return 0;
    }
    if (c == 'x' || c == 'u' || c == 'U') {
        p->at++;
        if (c == 'x')
            return toml_read_code_point(p, 2);
        return toml_read_code_point(p, c == 'u' ? 4 : 8);
    }
    toml_skip_spaces(p);
    if (!multiline || !toml_at_line_end(p))
        return toml_fail(p, "unknown escape sequence; write a backslash as \\\\ or use single quotes");
    while (toml_take_newline(p))
        toml_skip_spaces(p);
    return 0;
}

static int toml_keep_text(struct toml_parser *p, const char *text, size_t len, const char **ret)
{
    *ret = arena_strndup(p->arena, text, len);
    return *ret ? 0 : toml_fail(p, "the file is too large");
}

static int toml_read_string(struct toml_parser *p, bool is_key, const char **ret)
{
    const bool basic = *p->at == '"';
    const char *quote = basic ? "\"" : "'";
    const char *triple = basic ? "\"\"\"" : "'''";
    bool multiline = false;
    if (!is_key)
        multiline = toml_take(p, triple);
    const unsigned first_line = p->line;
    buf_clear(&p->text);
    if (multiline)
        (void)toml_take_newline(p);
    else
        (void)toml_take(p, quote);
    while (!toml_take(p, multiline ? triple : quote)) {
        const int c = toml_peek(p);
        if (multiline) {
            if (toml_take_newline(p)) {
                buf_putc(&p->text, '\n');
                continue;
            }
        }
        if (toml_at_line_end(p)) {
            p->line = first_line;
            return toml_fail(p, "the string has no closing quote");
        } else if ((c < ' ' && c != '\t') || c == 0x7F) {
            return toml_fail(p, "the string contains a control character");
        } else if (basic && c == '\\') {
            p->at++;
            if (toml_read_escape(p, multiline) < 0)
                return -EINVAL;
        } else {
            buf_putc(&p->text, *p->at++);
        }
    }
    /* Up to two quotes directly before the closing three belong to the string. */
    if (multiline) {
        for (int i = 0; i < 2; i++) {
            if (!toml_take(p, quote))
                break;
            buf_puts(&p->text, quote);
        }
    }
    return toml_keep_text(p, buf_str(&p->text), p->text.len, ret);
}

/* ---- keys ---- */

static int toml_read_key_part(struct toml_parser *p, const char **ret)
{
    toml_skip_spaces(p);
    const char *begin = p->at;
    if (toml_peek(p) == '"' || toml_peek(p) == '\'')
        return toml_read_string(p, true, ret);
    while (isalnum(toml_peek(p)) || toml_peek(p) == '_' || toml_peek(p) == '-')
        p->at++;
    return p->at == begin ? toml_expected(p, "a key") : toml_keep_text(p, begin, (size_t)(p->at - begin), ret);
}

static struct toml_value *toml_find(const struct toml_value *table, const char *key)
{
    struct toml_value *v = table->first;
    while (v && !str_eq(v->key, key))
        v = v->next;
    return v;
}

/* Appends an empty table, which the caller may turn into another type. Returns NULL after an error. */
static struct toml_value *toml_append(struct toml_parser *p, struct toml_value *parent, const char *key,
                                      enum toml_origin origin)
{
    struct toml_value *v = ++p->values > LIMIT_TOML_VALUES ? NULL : ARENA_NEW(p->arena, struct toml_value);
    if (!v) {
        (void)toml_fail(p, "the file has too many values");
        return NULL;
    }
    *v = (struct toml_value){ .type = TOML_TABLE, .line = p->line, .key = key, .origin = origin };
    *(parent->last ? &parent->last->next : &parent->first) = v;
    parent->last = v;
    return v;
}

/* Reads a dotted key and moves *table to the table that holds its last part. Missing tables get the given origin. */
static int toml_read_key(struct toml_parser *p, struct toml_value **table, enum toml_origin origin, const char **ret)
{
    while (toml_read_key_part(p, ret) == 0) {
        toml_skip_spaces(p);
        if (!toml_take(p, "."))
            return 0;
        struct toml_value *v = toml_find(*table, *ret);
        if (v && v->origin == TOML_INLINE)
            return toml_fail_key(p, v);
        if (v && v->origin == TOML_HEADER && origin == TOML_DOTTED_KEY)
            return toml_fail_key(p, v);
        v = v ? v : toml_append(p, *table, *ret, origin);
        if (!v)
            break;
        *table = v->type == TOML_ARRAY ? v->last : v;
    }
    return -EINVAL;
}

/* ---- values ---- */

static int toml_read_value(struct toml_parser *p, struct toml_value *v);

static int toml_read_pair(struct toml_parser *p, struct toml_value *table)
{
    const char *key = NULL;
    if (toml_read_key(p, &table, TOML_DOTTED_KEY, &key) < 0)
        return -EINVAL;
    if (!toml_take(p, "="))
        return toml_expected(p, "\"=\" after the key");
    const struct toml_value *earlier = toml_find(table, key);
    if (earlier)
        return toml_fail_key(p, earlier);
    toml_skip_spaces(p);
    return toml_read_value(p, toml_append(p, table, key, TOML_INLINE));
}

/* Reads an array or an inline table after its opening bracket. */
static int toml_read_members(struct toml_parser *p, struct toml_value *v)
{
    const bool array = v->type == TOML_ARRAY;
    const char *closing = array ? "]" : "}";
    p->depth++;
    if (p->depth > LIMIT_TOML_DEPTH)
        return toml_fail(p, "the values are nested too deeply");
    toml_skip_blank_lines(p);
    while (!toml_take(p, closing)) {
        if ((array ? toml_read_value(p, toml_append(p, v, NULL, TOML_INLINE)) : toml_read_pair(p, v)) < 0)
            return -EINVAL;
        toml_skip_blank_lines(p);
        if (!toml_take(p, ",") && toml_peek(p) != *closing) {
            AUTO(free) char *expected = xasprintf("\",\" or \"%s\" in the value from line %u", closing, v->line);
            return toml_expected(p, expected);
        }
        toml_skip_blank_lines(p);
    }
    p->depth--;
    return 0;
}

static bool toml_take_number_or_date(struct toml_parser *p)
{
    const char *begin = p->at;
    if (!toml_take(p, "+"))
        (void)toml_take(p, "-");
    if (toml_take(p, "inf"))
        return true;
    if (toml_take(p, "nan"))
        return true;
    if (!isdigit(toml_peek(p))) {
        p->at = begin;
        return false;
    }
    for (int c; (c = toml_peek(p)) > 0; p->at++) {
        const bool separates_date_and_time = c == ' ' && p->at - begin == 10 && begin[4] == '-';
        if (!isalnum(c) && !strchr("_+-.:", c) && !separates_date_and_time)
            break;
    }
    return true;
}

/* v is NULL if toml_append() has failed. */
static int toml_read_value(struct toml_parser *p, struct toml_value *v)
{
    if (!v)
        return -EINVAL;
    if (toml_peek(p) == '"' || toml_peek(p) == '\'') {
        v->type = TOML_STRING;
        return toml_read_string(p, false, &v->string);
    }
    if (toml_peek(p) == '[' || toml_peek(p) == '{') {
        v->type = *p->at++ == '[' ? TOML_ARRAY : TOML_TABLE;
        return toml_read_members(p, v);
    }
    v->boolean = toml_take(p, "true");
    if (v->boolean) {
        v->type = TOML_BOOLEAN;
        return 0;
    }
    if (toml_take(p, "false"))
        v->type = TOML_BOOLEAN;
    else if (toml_take_number_or_date(p))
        v->type = TOML_NUMBER_OR_DATE;
    else
        return toml_expected(p, "a value (a string in quotes, true, false, an array or a table)");
    return 0;
}

/* ---- the document ---- */

/* Reads [table] or [[array of tables]] after the first bracket. */
static int toml_read_header(struct toml_parser *p, struct toml_value *parent, struct toml_value **ret_table)
{
    const bool array = toml_take(p, "[");
    const char *key = NULL;
    if (toml_read_key(p, &parent, TOML_HEADER_PARENT, &key) < 0)
        return -EINVAL;
    if (!toml_take(p, array ? "]]" : "]"))
        return toml_expected(p, toml_peek(p) == ':' ? "quotes around the URL" : "\"]\" after the table's name");
    struct toml_value *v = toml_find(parent, key);
    if (v && !(array ? v->type == TOML_ARRAY && v->origin == TOML_HEADER : v->origin == TOML_HEADER_PARENT))
        return toml_fail_key(p, v);
    v = v ? v : toml_append(p, parent, key, TOML_HEADER);
    if (!v)
        return -EINVAL;
    v->origin = TOML_HEADER;
    v->type = array ? TOML_ARRAY : TOML_TABLE;
    *ret_table = array ? toml_append(p, v, NULL, TOML_HEADER) : v;
    return *ret_table ? 0 : -EINVAL;
}

static int toml_read_document(struct toml_parser *p, struct toml_value *root)
{
    struct toml_value *table = root;
    if (memchr(p->at, '\0', (size_t)(p->end - p->at)))
        return toml_fail(p, "the file is binary; save it as UTF-8");
    for (toml_skip_blank_lines(p); p->at < p->end; toml_skip_blank_lines(p)) {
        if ((toml_take(p, "[") ? toml_read_header(p, root, &table) : toml_read_pair(p, table)) < 0)
            return -EINVAL;
        toml_skip_comment(p);
        if (!toml_at_line_end(p))
            return toml_expected(p, "the end of the line");
    }
    return 0;
}

int toml_parse(const char *file_name, const char *text, size_t len, struct arena *arena, const struct toml_value **ret,
               struct err *err)
{
    AUTO(buf_done) struct buf decoded = BUF_TEXT;
    text_decode(text, len, &decoded);
    struct toml_parser p = { .file_name = file_name,
                             .at = buf_str(&decoded),
                             .end = buf_str(&decoded) + decoded.len,
                             .line = 1,
                             .arena = arena,
                             .text = BUF_TEXT,
                             .err = err };
    struct toml_value holder = { .first = NULL };
    struct toml_value *root = toml_append(&p, &holder, NULL, TOML_HEADER);
    const int rc = root ? toml_read_document(&p, root) : -EINVAL;
    buf_done(&p.text);
    if (rc == 0)
        *ret = root;
    return rc;
}
