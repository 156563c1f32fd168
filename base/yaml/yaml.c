/* SPDX-License-Identifier: Apache-2.0 */
/*
 * yaml.c - a file as documents, and documents as JSON.
 *
 * Documents are separated before they are parsed, by lines that begin with "---" or "...", which YAML allows nowhere
 * else: so a mistake in one does not hide the others.
 */
#include "base/yaml.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/text.h"
#include "yaml_tree.h"

struct yaml_reader {
    char *name;
    struct buf converted; /* the text, where it was no UTF-8 */
    const char *text;
    size_t len, at;
    size_t line; /* lines before at */
    bool last_counts, like_kubectl;
    struct arena *arena;
    struct yaml_tree tree;
};

/* Returns the text of ret: UTF-8 without a byte order mark, in which each line ends with a line feed. */
static const char *yaml_text_utf8(const char *data, size_t *len, struct buf *ret)
{
    text_decode(data, *len, ret);
    *len = ret->len;
    if (strchr(buf_str(ret), '\n'))
        return buf_str(ret);
    for (size_t i = 0; i < ret->len; i++) /* lines that end as on a Macintosh */
        if (ret->data[i] == '\r')
            ret->data[i] = '\n';
    return buf_str(ret);
}

/* ---- documents ---- */

static size_t line_bytes(const char *s, size_t len)
{
    const char *newline = memchr(s, '\n', len);

    return newline ? (size_t)(newline - s) + 1 : len;
}

static bool is_marker(const char *s, size_t len, const char *marker)
{
    return len >= 3 && memcmp(s, marker, 3) == 0 && (len == 3 || strchr(" \t\r\n", s[3]));
}

/* A line with content, not a comment or an empty one. */
static bool has_content(const char *s, size_t len)
{
    size_t blank = 0;

    while (blank < len && strchr(" \t\r\n", s[blank]))
        blank++;
    return blank < len && s[blank] != '#';
}

/* From at to the end of the document there. "---" ends it, but where only directives (%YAML) are in front. */
static size_t document_bytes(const struct yaml_reader *r)
{
    bool directives = false, content = false;
    size_t end = r->at;

    while (end < r->len) {
        const char *s = r->text + end;
        size_t n = line_bytes(s, r->len - end);
        bool starts = is_marker(s, n, "---");
        if (starts && end > r->at && !(directives && !content))
            break;
        end += n;
        if (is_marker(s, n, "..."))
            break;
        directives = directives || (!content && *s == '%');
        content = content || starts || (*s != '%' && has_content(s, n));
    }
    return end - r->at;
}

static void skip(struct yaml_reader *r, size_t bytes)
{
    for (size_t end = r->at + bytes; r->at < end; r->at++)
        r->line += r->text[r->at] == '\n';
}

/* Blank text, comments and the marker in front of a document. */
static size_t before_content(const char *s, size_t len)
{
    size_t at = 0;

    while (at < len) {
        size_t n = line_bytes(s + at, len - at);
        if (is_marker(s + at, n, "---"))
            at += 3;
        else if (!has_content(s + at, n))
            at += n;
        else
            break;
    }
    while (at < len && strchr(" \t", s[at]))
        at++;
    return at;
}

static void start_tree(struct yaml_reader *r)
{
    yaml_tree_done(&r->tree);
    arena_unref(r->arena);
    r->arena = arena_new(LIMIT_YAML_TREE_BYTES);
    yaml_tree_init(&r->tree, r->name, r->arena);
    r->tree.last_counts = r->last_counts;
    r->tree.like_kubectl = r->like_kubectl;
}

/* JSON values may follow one another without a marker. Text that looks like JSON but is not may still be YAML. */
static bool next_is_json(struct yaml_reader *r, size_t bytes)
{
    const char *s = r->text + r->at;
    size_t before = before_content(s, bytes), used;
    struct err err = ERR_INIT;

    if (before == bytes || s[before] != '{')
        return false;
    size_t line = r->line;
    for (size_t i = 0; i < before; i++)
        line += s[i] == '\n';
    if (yaml_parse_json(&r->tree, s + before, bytes - before, line, &used, &err) < 0)
        return false;
    size_t end = before + used, next = end + before_content(s + end, bytes - end);
    if (end < bytes && has_content(s + end, bytes - end) && (next == bytes || s[next] != '{'))
        return false;
    skip(r, end);
    return true;
}

static bool is_nothing(const struct yaml_node *root)
{
    return !root || (root->kind == YAML_NULL && !*root->written);
}

int yaml_next_tree(struct yaml_reader *r, const struct yaml_node **ret_root, struct err *err)
{
    struct err why = ERR_INIT;
    int ret = 0;

    do {
        if (r->at >= r->len)
            return YAML_END;
        size_t bytes = document_bytes(r);
        start_tree(r);
        if (next_is_json(r, bytes))
            break;
        start_tree(r);
        r->tree.source_bytes = bytes;
        ret = yaml_parse_events(&r->tree, r->text + r->at, bytes, r->line, &why);
        skip(r, bytes);
    } while (ret == 0 && is_nothing(r->tree.root));
    if (ret < 0) {
        err_copy(err, &why);
        return ret;
    }
    *ret_root = r->tree.root;
    return 0;
}

struct yaml_reader *yaml_reader_new(const char *name, const void *data, size_t len)
{
    struct yaml_reader *r = NEW(struct yaml_reader);

    r->name = xstrdup(name);
    r->converted = (struct buf)BUF_TEXT;
    r->len = len;
    r->text = yaml_text_utf8(data, &r->len, &r->converted);
    return r;
}

struct yaml_reader *yaml_reader_free(struct yaml_reader *r)
{
    if (!r)
        return NULL;
    yaml_tree_done(&r->tree);
    arena_unref(r->arena);
    buf_done(&r->converted);
    free(r->name);
    free(r);
    return NULL;
}

void yaml_reader_last_counts(struct yaml_reader *r)
{
    r->last_counts = true;
}

void yaml_reader_like_kubectl(struct yaml_reader *r)
{
    r->last_counts = r->like_kubectl = true;
}

/* ---- as JSON ---- */

static void put_json(const struct yaml_node *node, struct json_writer *w)
{
    if (node->kind == YAML_STRING) {
        json_write_string_n(w, node->text, node->len);
        return;
    }
    if (node->text) {
        json_write_raw(w, node->text, node->len);
        return;
    }
    if (node->kind == YAML_MAP)
        json_write_object(w);
    else
        json_write_array(w);
    for (const struct yaml_node *child = node->first; child && !buf_too_large(w->out); child = child->next) {
        if (node->kind == YAML_MAP)
            json_write_key(w, child->key);
        put_json(child, w);
    }
    json_write_end(w);
}

int yaml_write_json(const struct yaml_node *node, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    put_json(node, &w);
    return buf_too_large(out) ? -E2BIG : 0;
}

int yaml_next(struct yaml_reader *r, struct buf *ret_json, size_t *ret_line, struct err *err)
{
    const struct yaml_node *root;
    int ret = yaml_next_tree(r, &root, err);

    if (ret != 0)
        return ret;
    if (ret_line)
        *ret_line = root->line;
    if (yaml_write_json(root, ret_json) < 0)
        return err_set(err, -E2BIG, "%s: larger than %zu bytes as JSON", r->name, ret_json->max_bytes);
    return 0;
}

int yaml_only(struct yaml_reader *r, struct buf *ret_json, struct err *err)
{
    const struct yaml_node *second;
    int ret = yaml_next(r, ret_json, NULL, err);

    if (ret != 0)
        return ret;
    ret = yaml_next_tree(r, &second, err);
    if (ret == 0)
        return err_set(err, -EINVAL, "%s:%zu: a second document; only one is expected", r->name, second->line);
    return ret < 0 ? ret : 0;
}

int yaml_to_json(const char *name, const void *data, size_t len, struct buf *ret_json, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *r = yaml_reader_new(name, data, len);

    return yaml_only(r, ret_json, err);
}

/* ---- places ---- */

const struct yaml_node *yaml_get(const struct yaml_node *map, const char *key)
{
    const struct yaml_node *child = map && map->kind == YAML_MAP ? map->first : NULL;

    while (child && !str_eq(child->key, key))
        child = child->next;
    return child;
}

/* The child that the next step of a path names: ".name", "[2]" or "[a.key]". */
static const struct yaml_node *yaml_step(const struct yaml_node *node, const char **path)
{
    const char *s = *path;
    bool bracket = *s == '[';
    size_t len = bracket ? strcspn(++s, "]") : strcspn(s += *s == '.', ".[");
    AUTO(free) char *name = xstrndup(s, len);
    uint64_t index = 0;

    *path = s + len + (bracket && s[len] == ']');
    if (node->kind != YAML_LIST)
        return yaml_get(node, name);
    if (str_to_u64(name, SIZE_MAX, &index) < 0)
        return NULL;
    const struct yaml_node *child = node->first;
    while (child && index-- > 0)
        child = child->next;
    return child;
}

const struct yaml_node *yaml_nearest(const struct yaml_node *root, const char *path)
{
    const struct yaml_node *at = root, *next = root;

    while (next && *path) {
        at = next;
        next = yaml_step(at, &path);
    }
    return next ? next : at;
}
