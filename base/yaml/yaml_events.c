/* SPDX-License-Identifier: Apache-2.0 */
/*
 * yaml_events.c - one YAML document to a tree: the only file that knows libyaml.
 */
#include <errno.h>
#include <float.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "yaml_tree.h"

struct yaml_events {
    struct yaml_tree *tree;
    yaml_parser_t parser;
    const char *text;
    size_t len, lines;
    struct map anchors; /* by name: struct yaml_node, complete */
    struct err *err;
};

static size_t line_of(const struct yaml_events *y, const yaml_mark_t *mark)
{
    return y->lines + mark->line + 1;
}

/* ---- scalars ---- */

static int yaml_core_kind(const struct yaml_events *y, const yaml_event_t *e, enum yaml_kind kind)
{
    const char *tag = (const char *)e->data.scalar.tag;
    static const struct {
        const char *tag;
        enum yaml_kind kind, or_kind;
    } core[] = {
        { YAML_NULL_TAG, YAML_NULL, YAML_NULL },
        { YAML_BOOL_TAG, YAML_BOOL, YAML_BOOL },
        { YAML_INT_TAG, YAML_INT, YAML_INT },
        { YAML_FLOAT_TAG, YAML_FLOAT, YAML_INT },
    };

    for (size_t i = 0; i < ARRAY_LEN(core); i++) {
        if (!str_eq(tag, core[i].tag))
            continue;
        if (kind == core[i].kind || kind == core[i].or_kind)
            return 0;
        return yaml_fail(y->tree->name, line_of(y, &e->start_mark), y->err, "\"%.64s\" is not a valid %s",
                         (const char *)e->data.scalar.value, strrchr(tag, ':') + 1);
    }
    return yaml_fail(y->tree->name, line_of(y, &e->start_mark), y->err, "tag %.64s is not supported", tag);
}

static bool is_typed_tag(const char *tag)
{
    return str_eq(tag, YAML_NULL_TAG) || str_eq(tag, YAML_BOOL_TAG) || str_eq(tag, YAML_INT_TAG) ||
           str_eq(tag, YAML_FLOAT_TAG);
}

static int read_binary(struct yaml_events *y, const yaml_event_t *e, struct yaml_node *ret)
{
    AUTO(buf_done) struct buf joined = BUF_TEXT;
    AUTO(free) unsigned char *data = NULL;
    size_t len = 0;

    for (const char *s = (const char *)e->data.scalar.value; *s; s++)
        if (*s != '\n' && *s != '\r')
            buf_putc(&joined, *s);
    if (str_base64_decode(buf_str(&joined), joined.len, &data, &len) < 0)
        return yaml_fail(y->tree->name, line_of(y, &e->start_mark), y->err, "the !!binary value is not base64");
    const char *text = arena_strndup(y->tree->arena, len ? (const char *)data : "", len);
    *ret = (struct yaml_node){ .kind = YAML_STRING, .values = 1, .text = text, .written = text, .len = len };
    return text ? 0 : yaml_fail_full(y->tree->name, y->err);
}

static bool exceeds_double(const char *json)
{
    const char *digits = json + (*json == '-'), *e = strpbrk(digits, "eE");
    int64_t exponent = 0;

    if (!e || e[1] == '-' || strspn(digits, "0.") == (size_t)(e - digits))
        return false;
    return str_to_i64(e + 1 + (e[1] == '+'), 0, INT32_MAX, &exponent) < 0 ||
           exponent + (int64_t)strcspn(digits, ".eE") > DBL_MAX_10_EXP + 1;
}

/* As yaml_scalar(), but a float may contain '_', and one that a double cannot hold (the commit 12e4567) is a string. */
static enum yaml_kind kubectl_scalar(const char *text, size_t len, struct buf *ret_json)
{
    AUTO(buf_done) struct buf digits = BUF_TEXT;
    enum yaml_kind kind = yaml_scalar(text, len, ret_json);

    if (kind == YAML_STRING && strchr("+-0123456789", *text)) {
        for (size_t i = 0; i < len; i++)
            if (text[i] != '_')
                buf_putc(&digits, text[i]);
        kind = yaml_scalar(buf_str(&digits), digits.len, ret_json);
    }
    return kind == YAML_FLOAT && exceeds_double(buf_str(ret_json)) ? YAML_STRING : kind;
}

/* The scalar's type and value, with its text in the arena. */
static int read_scalar(struct yaml_events *y, const yaml_event_t *e, struct yaml_node *ret)
{
    const char *text = (const char *)e->data.scalar.value, *tag = (const char *)e->data.scalar.tag;
    size_t len = e->data.scalar.length;
    const bool like_kubectl = y->tree->like_kubectl;

    if (like_kubectl && str_eq(tag, "tag:yaml.org,2002:binary"))
        return read_binary(y, e, ret);
    bool is_text = tag ? str_eq(tag, YAML_STR_TAG) || str_eq(tag, "!") || (like_kubectl && !is_typed_tag(tag))
                       : e->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
    AUTO(buf_done) struct buf json = BUF_TEXT;
    enum yaml_kind kind = is_text ? YAML_STRING : (like_kubectl ? kubectl_scalar : yaml_scalar)(text, len, &json);

    if (tag && !is_text && yaml_core_kind(y, e, kind) < 0)
        return -EINVAL;
    if (kind == YAML_NOT_FINITE)
        return yaml_fail(y->tree->name, line_of(y, &e->start_mark), y->err, "%.64s is not a number that JSON can hold",
                         text);
    *ret = (struct yaml_node){ .kind = kind, .values = 1, .written = arena_strndup(y->tree->arena, text, len) };
    ret->text = kind == YAML_STRING ? ret->written : arena_strndup(y->tree->arena, buf_str(&json), json.len);
    ret->len = kind == YAML_STRING ? len : json.len;
    return ret->written && ret->text ? 0 : yaml_fail_full(y->tree->name, y->err);
}

/* Later aliases mean the latest anchor of a name. */
static int set_anchor(struct yaml_events *y, const char *anchor, const struct yaml_node *node)
{
    struct yaml_node *kept = anchor ? arena_copy(y->tree->arena, node, sizeof(*node)) : NULL;

    if (anchor && !kept)
        return yaml_fail_full(y->tree->name, y->err);
    if (anchor)
        (void)map_put(&y->anchors, anchor, kept);
    return 0;
}

/* ---- events ---- */

/* A line of the text, from 0. */
static const char *line_text(const struct yaml_events *y, size_t line, size_t *ret_len)
{
    const char *s = y->text, *end = y->text + y->len, *newline;

    for (; line > 0 && (newline = memchr(s, '\n', (size_t)(end - s))); line--)
        s = newline + 1;
    newline = memchr(s, '\n', (size_t)(end - s));
    *ret_len = (size_t)((newline ? newline : end) - s);
    return s;
}

/* In this line, or in the one before, which is often to blame. */
static bool is_near(const struct yaml_events *y, size_t at, const char *what)
{
    for (size_t line = at ? at - 1 : 0; line <= at; line++) {
        size_t len;
        const char *text = line_text(y, line, &len);
        if (memmem(text, len, what, strlen(what)))
            return true;
    }
    return false;
}

#define TEMPLATE ": this is a template, which has to be rendered first (helm template)"

static int put_value(struct yaml_events *y, size_t line, const struct yaml_node *node)
{
    if (!yaml_tree_wants_key(y->tree))
        return yaml_tree_add(y->tree, line, node, y->err);
    if (!node->text)
        return yaml_fail(y->tree->name, line, y->err, "a key must be a scalar");
    if (y->tree->like_kubectl ? node->kind == YAML_NULL : node->len == 0)
        return yaml_fail(y->tree->name, line, y->err, "a key is missing");
    if (!yaml_tree_count_key(y->tree, node->len))
        return yaml_fail(y->tree->name, line, y->err, "aliases as keys expand the document more than a hundredfold");
    return yaml_tree_key(y->tree, line, node->text, node->len, y->err);
}

static int on_yaml_scalar(struct yaml_events *y, const yaml_event_t *e)
{
    struct yaml_node node;
    bool plain = e->data.scalar.plain_implicit && !e->data.scalar.tag;

    if (yaml_tree_wants_key(y->tree) && plain && str_eq((const char *)e->data.scalar.value, "<<")) {
        yaml_tree_merge_next(y->tree);
        return 0;
    }
    if (read_scalar(y, e, &node) < 0 || set_anchor(y, (const char *)e->data.scalar.anchor, &node) < 0)
        return y->err->code;
    return put_value(y, line_of(y, &e->start_mark), &node);
}

static int on_yaml_alias(struct yaml_events *y, const yaml_event_t *e)
{
    const char *name = (const char *)e->data.alias.anchor;
    const struct yaml_node *node = map_get(&y->anchors, name);
    size_t line = line_of(y, &e->start_mark);

    for (size_t i = 0; !node && i < y->tree->depth; i++)
        if (str_eq(y->tree->levels[i].anchor, name))
            return yaml_fail(y->tree->name, line, y->err, "the value of anchor %.64s contains itself", name);
    if (!node)
        return yaml_fail(y->tree->name, line, y->err, "there is no anchor %.64s in this document", name);
    return put_value(y, line, node);
}

static int on_yaml_begin(struct yaml_events *y, const yaml_event_t *e)
{
    bool map = e->type == YAML_MAPPING_START_EVENT;
    const char *tag = (const char *)(map ? e->data.mapping_start.tag : e->data.sequence_start.tag);
    const char *anchor = (const char *)(map ? e->data.mapping_start.anchor : e->data.sequence_start.anchor);
    size_t line = line_of(y, &e->start_mark);

    if (tag && !y->tree->like_kubectl && !str_eq(tag, map ? YAML_MAP_TAG : YAML_SEQ_TAG) && !str_eq(tag, "!"))
        return yaml_fail(y->tree->name, line, y->err, "tag %.64s is not supported", tag);
    if (yaml_tree_wants_key(y->tree))
        return yaml_fail(y->tree->name, line, y->err, "a key must be a scalar%s",
                         is_near(y, e->start_mark.line, "{{") ? TEMPLATE : "");
    if (yaml_tree_begin(y->tree, line, map ? YAML_MAP : YAML_LIST, y->err) < 0)
        return y->err->code;
    char *kept = anchor ? arena_strdup(y->tree->arena, anchor) : NULL;
    y->tree->levels[y->tree->depth - 1].anchor = kept;
    return anchor && !kept ? yaml_fail_full(y->tree->name, y->err) : 0;
}

static int on_yaml_end(struct yaml_events *y)
{
    const char *anchor = y->tree->levels[y->tree->depth - 1].anchor;
    const struct yaml_node *node;

    if (yaml_tree_end(y->tree, &node, y->err) < 0)
        return y->err->code;
    return set_anchor(y, anchor, node);
}

static int on_yaml_event(struct yaml_events *y, const yaml_event_t *e)
{
    switch (e->type) {
    case YAML_SCALAR_EVENT:
        return on_yaml_scalar(y, e);
    case YAML_ALIAS_EVENT:
        return on_yaml_alias(y, e);
    case YAML_SEQUENCE_START_EVENT:
    case YAML_MAPPING_START_EVENT:
        return on_yaml_begin(y, e);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return on_yaml_end(y);
    default:
        return 0;
    }
}

/* ---- errors ---- */

static size_t line_of_byte(const struct yaml_events *y, size_t at)
{
    size_t line = y->lines + 1;

    for (size_t i = 0; i < at && i < y->len; i++)
        line += y->text[i] == '\n';
    return line;
}

/* Usual mistakes that libyaml's messages do not name. "": none of them. */
static const char *usual_cause(const struct yaml_events *y)
{
    const char *problem = str_or(y->parser.problem, "");
    size_t at = y->parser.problem_mark.line, len;
    const char *line = line_text(y, at, &len);

    if (is_near(y, at, "{{"))
        return TEMPLATE;
    if (is_near(y, at, "\u00a0"))
        return ": there is a no-break space, perhaps copied from a web page; use an ordinary space";
    if (len >= 3 && memcmp(line, "```", 3) == 0)
        return ": this line is Markdown, not YAML";
    if (strstr(problem, "cannot start any token") && memchr(line, '\t', len))
        return ": there is a tab; YAML is indented with spaces";
    if (strstr(problem, "cannot start any token"))
        return ": a string that begins with @, ` or % must be quoted";
    if (strstr(problem, "mapping values are not allowed"))
        return ": check the indentation against the line above, and quote strings that contain \": \"";
    if (strstr(problem, "did not find expected key"))
        return ": check the indentation against the lines above";
    return "";
}

static int no_yaml(struct yaml_events *y)
{
    const char *problem = str_or(y->parser.problem, "not valid YAML");

    if (y->parser.error != YAML_READER_ERROR)
        return yaml_fail(y->tree->name, line_of(y, &y->parser.problem_mark), y->err, "%s%s", problem, usual_cause(y));
    bool control = strstr(problem, "control characters") != NULL;
    return yaml_fail(y->tree->name, line_of_byte(y, y->parser.problem_offset), y->err, "%s%s", problem,
                     control ? "" : ": this is not valid UTF-8; save the file as UTF-8");
}

int yaml_parse_events(struct yaml_tree *t, const char *text, size_t len, size_t lines, struct err *err)
{
    struct yaml_events y = { .tree = t, .text = text, .len = len, .lines = lines, .err = err };
    yaml_event_type_t type = YAML_NO_EVENT;
    int r = 0;

    if (!yaml_parser_initialize(&y.parser))
        abort(); /* out of memory */
    yaml_parser_set_encoding(&y.parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&y.parser, (const unsigned char *)text, len);
    while (r == 0 && type != YAML_STREAM_END_EVENT) {
        yaml_event_t e;
        if (!yaml_parser_parse(&y.parser, &e)) {
            r = no_yaml(&y);
            break;
        }
        type = e.type;
        r = on_yaml_event(&y, &e);
        yaml_event_delete(&e);
    }
    yaml_parser_delete(&y.parser);
    map_done(&y.anchors);
    return r;
}
