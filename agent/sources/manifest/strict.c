/* SPDX-License-Identifier: Apache-2.0 */
#include "create.h"

#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_nul.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "k8s/persistent_volume.h"
#include "k8s/quantity.h"

enum { FIELDS_MAX = 256 };

struct strict {
    const struct json_type *root;
    struct faults *faults, *warnings;
    struct faults *unknown; /* one of the two */
    bool prunes_nulls;      /* kubectl apply drops the null values of maps, but a kubelet does not. */
    struct json_writer json;
};

/* The path of a value; printed only for a fault. */
struct place {
    const struct place *in;  /* NULL: the root */
    const char *field, *key; /* of a record, of a map; NULL both: of a list */
    bool keeps_nul;          /* The field has the flag JSON_KEEP_NUL. */
    size_t index;
};

static void print_place(const struct place *at, struct buf *out)
{
    if (!at->in)
        return;
    print_place(at->in, out);
    if (at->field)
        buf_printf(out, "%s%s", out->len ? "." : "", at->field);
    else if (at->key)
        buf_printf(out, "[%s]", at->key);
    else
        buf_printf(out, "[%zu]", at->index);
}

static char *place_path(const struct place *at)
{
    struct buf path = BUF_TEXT;

    print_place(at, &path);
    char *text = buf_take(&path);
    return text ? text : xstrdup("");
}

/* ---- fields ---- */

/* Includes the fields of inline records. */
static size_t list_fields(const struct json_type *type, const struct json_field **ret, size_t max)
{
    size_t n, len = 0;
    const struct json_field *fields = type->fields(&n);

    for (size_t i = 0; i < n && len < max; i++) {
        if (fields[i].storage == JSON_INLINE || fields[i].storage == JSON_RARE)
            len += list_fields(fields[i].type, ret + len, max - len);
        else
            ret[len++] = &fields[i];
    }
    return len;
}

static const char *field_name(const void *user, size_t i)
{
    return ((const struct json_field *const *)user)[i]->key;
}

struct elsewhere { /* the field of that name that is nearest to the root */
    const char *key;
    char *path;
    size_t steps;
};

static void find_elsewhere(void *user, const char *path, const struct json_field *f)
{
    struct elsewhere *e = user;
    size_t steps = 0;

    if (!str_eq(f->key, e->key) || str_has_prefix(path, "status"))
        return;
    for (const char *s = path; *s; s++)
        steps += *s == '.';
    if (e->path && steps >= e->steps)
        return;
    free(e->path);
    e->path = xstrndup(path, strlen(path) - (str_has_suffix(path, "[]") ? 2 : 0));
    e->steps = steps;
}

/* The field that docker-compose has under another name. NULL: none, or it is not valid here. */
static const char *compose_word(const char *word, const struct json_field *const *fields, size_t len)
{
    static const char *const words[][2] = {
        { "container_name", "name" },        { "environment", "env" },
        { "restart", "restartPolicy" },      { "entrypoint", "command" },
        { "privileged", "securityContext" }, { "user", "securityContext" },
        { "mem_limit", "resources" },        { "cpus", "resources" },
        { "healthcheck", "livenessProbe" },
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        for (size_t k = 0; k < len && str_eq(words[i][0], word); k++)
            if (str_eq(fields[k]->key, words[i][1]))
                return words[i][1];
    return NULL;
}

static void unknown_field(struct strict *s, const struct place *at, const struct json_field *const *fields, size_t len)
{
    struct elsewhere e = { .key = at->field };
    const char *compose = compose_word(at->field, fields, len);
    const char *near = compose ? compose : str_nearest(at->field, len, field_name, fields);
    AUTO(free) char *path = place_path(at);

    if (strstr(at->field, "\u00a0")) {
        faults_take(s->unknown, path,
                    xasprintf("unknown field \"%s\": there are no-break spaces before or in it, as in text "
                              "copied from a web page: use ordinary spaces",
                              path),
                    false);
        return;
    }
    if (!near)
        json_type_walk(s->root, find_elsewhere, &e);
    char *text = near     ? xasprintf("unknown field \"%s\": did you mean \"%s\"?", path, near)
                 : e.path ? xasprintf("unknown field \"%s\": there is a %s; is the indent right?", path, e.path)
                          : xasprintf("unknown field \"%s\"", path);
    free(e.path);
    faults_take(s->unknown, path, text, false);
}

/* ---- values ---- */

enum expected { EXPECT_TEXT, EXPECT_BOOL, EXPECT_NUMBER, EXPECT_LIST, EXPECT_MAP, EXPECT_ANY };

static enum expected expected_of(const struct json_type *type, enum json_storage storage)
{
    static const enum expected by_shape[] = {
        [JSON_RECORD] = EXPECT_MAP,    [JSON_MAPPING] = EXPECT_MAP,    [JSON_SEQUENCE] = EXPECT_LIST,
        [JSON_SCALAR] = EXPECT_ANY,    [JSON_STRING] = EXPECT_TEXT,    [JSON_BOOL] = EXPECT_BOOL,
        [JSON_I32] = EXPECT_NUMBER,    [JSON_I64] = EXPECT_NUMBER,     [JSON_U64] = EXPECT_NUMBER,
        [JSON_OPT_BOOL] = EXPECT_BOOL, [JSON_OPT_I32] = EXPECT_NUMBER, [JSON_OPT_I64] = EXPECT_NUMBER,
        [JSON_BYTES] = EXPECT_TEXT,    [JSON_RAW] = EXPECT_MAP,        [JSON_U32] = EXPECT_NUMBER,
        [JSON_WORD] = EXPECT_TEXT,
    };

    return storage == JSON_LIST ? EXPECT_LIST : by_shape[type->shape];
}

/* Advice for values in the form of docker-compose. */
static const char *compose_habit(const struct json_type *type)
{
    static const struct {
        const char *type, *advice;
    } habits[] = {
        { "k8s_env_var", "write each as \"- name: …\" and below it \"value: …\"" },
        { "k8s_container_port", "write each as \"- containerPort: …\", with \"hostPort: …\" for a port of the host" },
        { "k8s_volume_mount", "write each as \"- name: …\" and below it \"mountPath: …\"" },
        { "k8s_volume", "write each as \"- name: …\" and below it the source, such as \"emptyDir: {}\"" },
    };

    for (size_t i = 0; i < ARRAY_LEN(habits); i++)
        if (str_eq(type->name, habits[i].type))
            return habits[i].advice;
    return NULL;
}

/* How to write the value that was probably meant; NULL: unknown. */
static char *advice(enum expected expected, const struct json_type *type, const struct yaml_node *n)
{
    const char *habit = expected == EXPECT_LIST || expected == EXPECT_MAP ? compose_habit(type) : NULL;

    if (habit)
        return xstrdup(habit);
    if (expected == EXPECT_TEXT && n->kind == YAML_BOOL && !str_eq(n->text, n->written))
        return xasprintf("%s means %s in YAML; write \"%s\" in quotes", n->written, n->text, n->written);
    if (expected == EXPECT_TEXT && n->text)
        return xasprintf("write \"%s\" in quotes", n->written);
    if ((expected == EXPECT_NUMBER || expected == EXPECT_BOOL) && n->kind == YAML_STRING)
        return xasprintf(expected == EXPECT_NUMBER ? "write a number, without quotes"
                                                   : "write true or false, without quotes");
    if (expected == EXPECT_LIST && n->text && !strchr(n->written, ' '))
        return xasprintf("write a list: [\"%s\"]", n->written);
    if (expected == EXPECT_LIST && n->text)
        return xasprintf("write a list, one item per word: [\"%.*s\", …]", (int)strcspn(n->written, " "), n->written);
    if (expected == EXPECT_LIST)
        return xstrdup("each entry of a list begins with \"- \"");
    return NULL;
}

static void wrong_kind(struct strict *s, const struct place *at, const struct json_type *type, enum expected expected,
                       const struct yaml_node *n)
{
    static const char *const expected_words[] = { "string", "boolean", "integer", "list", "map", "value" };
    static const char *const kinds[] = {
        [YAML_STRING] = "string", [YAML_NULL] = "null",         [YAML_BOOL] = "boolean", [YAML_INT] = "number",
        [YAML_FLOAT] = "number",  [YAML_NOT_FINITE] = "number", [YAML_LIST] = "list",    [YAML_MAP] = "map",
    };
    AUTO(free) char *why = advice(expected, type, n);
    AUTO(free) char *path = place_path(at);

    faults_take(s->faults, path,
                xasprintf("%s%sexpected %s, got %s%s%s", path, *path ? ": " : "", expected_words[expected],
                          kinds[n->kind], why ? ": " : "", why ? why : ""),
                true);
    json_write_null(&s->json);
}

static void warn_at(struct strict *s, const struct place *at, const char *text)
{
    AUTO(free) char *path = place_path(at);

    faults_add(s->warnings, path, "%s", text);
}

/* Whether text is a quantity only for Go, which reads "Mi" as 0. A template with an unset value produces that. */
static bool lacks_digits(const char *text)
{
    const char *suffix = text + (*text == '-' || *text == '+');
    AUTO(free) char *zero = xasprintf("0%s", suffix);
    struct k8s_quantity q;

    return *text && k8s_quantity_parse(text, strlen(text), &q) < 0 && k8s_quantity_parse(zero, strlen(zero), &q) == 0;
}

/* The JSON text of a scalar for a field that is no string. */
static void write_scalar_json(struct strict *s, const struct place *at, const struct json_type *type,
                              const struct yaml_node *n, struct buf *out)
{
    struct k8s_quantity number;

    if (type == &k8s_quantity_type && n->kind == YAML_STRING && lacks_digits(n->text)) {
        warn_at(s, at, "the quantity has no number, and is read as 0");
        buf_puts(out, "0");
    } else if (type != &k8s_quantity_type && n->kind == YAML_FLOAT &&
               k8s_quantity_parse(n->text, n->len, &number) == 0 && !number.nano && number.whole > -INT64_MAX &&
               number.whole < INT64_MAX) {
        buf_printf(out, "%lld", (long long)number.whole); /* kubectl sends 1.0 and 10e-1 as 1. */
    } else {
        (void)yaml_write_json(n, out);
    }
}

/* Decodes a scalar value as the API server will. */
static void check_leaf(struct strict *s, const struct place *at, const struct json_type *type,
                       const struct yaml_node *n)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    struct err err = ERR_INIT;
    void *value = arena_alloc(arena, type->size);

    write_scalar_json(s, at, type, n, &json);
    if (value && json_decode(type, buf_str(&json), json.len, NULL, arena, value, &err) == 0) {
        json_write_raw(&s->json, buf_str(&json), json.len);
        return;
    }
    AUTO(free) char *path = place_path(at);
    const char *why = type->shape == JSON_BYTES ? "not base64: plain text is written under stringData" : err.msg;
    faults_take(s->faults, path, xasprintf("%s: %s", path, buf_too_large(&json) ? "the value is too large" : why),
                true);
    json_write_null(&s->json);
}

/* Go also reads bytes from a list of numbers. false: n is no such list. */
static bool write_byte_list(struct strict *s, const struct yaml_node *n)
{
    AUTO(buf_done) struct buf bytes = BUF_TEXT;
    uint64_t byte;

    for (const struct yaml_node *child = n->first; child; child = child->next) {
        if (child->kind == YAML_STRING || !child->text ||
            str_to_u64(child->kind == YAML_NULL ? "0" : child->text, UINT8_MAX, &byte) < 0)
            return false;
        buf_putc(&bytes, (char)byte);
    }
    json_write_base64(&s->json, buf_str(&bytes), bytes.len);
    return true;
}

static void write_string(struct strict *s, const struct place *at, const struct yaml_node *n)
{
    if (strlen(n->text) != n->len && !(at->in && at->in->keeps_nul))
        warn_at(s, at, "the string contains a NUL character");
    json_write_string_n(&s->json, n->text, n->len);
}

static void write_unchanged(struct strict *s, const struct yaml_node *n)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_MANIFEST_BYTES); /* If it is full, so is the object's. */

    (void)yaml_write_json(n, &json);
    json_write_raw(&s->json, buf_str(&json), json.len);
}

static void write_node_key(struct strict *s, const struct place *at, const struct yaml_node *n)
{
    AUTO(free)
    char *text = n->replaced ? xasprintf("duplicate key; the value in line %zu is ignored", n->replaced) : NULL;

    if (text)
        warn_at(s, at, text);
    json_write_key(&s->json, n->key);
}

static void check_value(struct strict *s, const struct place *at, const struct json_type *type,
                        enum json_storage storage, const struct yaml_node *n);

static void check_record(struct strict *s, const struct place *at, const struct json_type *type,
                         const struct yaml_node *n)
{
    const struct json_field *fields[FIELDS_MAX];
    size_t len = list_fields(type, fields, FIELDS_MAX);

    json_write_object(&s->json);
    for (const struct yaml_node *child = n->first; child; child = child->next) {
        struct place below = { .in = at, .field = child->key };
        size_t i = 0;
        while (i < len && !str_eq(fields[i]->key, child->key))
            i++;
        /* Only a server sets the status. */
        if (i < len ? fields[i]->storage == JSON_IGNORED || (!at->in && str_eq(child->key, "status"))
                    : type == &k8s_persistent_volume_type && str_eq(child->key, "status"))
            continue;
        if (i == len && child->kind == YAML_NULL && s->prunes_nulls) {
            warn_at(s, &below, "unknown field");
            continue;
        }
        write_node_key(s, &below, child);
        if (i == len) {
            unknown_field(s, &below, fields, len);
            json_write_bool(&s->json, true); /* The decoder notes its path. */
            continue;
        }
        below.keeps_nul = fields[i]->flags & JSON_KEEP_NUL;
        const struct json_type *policy = job_policy_type(child->key);
        check_value(s, &below, policy ? policy : fields[i]->type, fields[i]->storage, child);
    }
    json_write_end(&s->json);
}

static void check_elements(struct strict *s, const struct place *at, const struct json_type *type,
                           const struct yaml_node *n)
{
    struct place below = { .in = at };

    (n->kind == YAML_MAP ? json_write_object : json_write_array)(&s->json);
    for (const struct yaml_node *child = n->first; child; child = child->next, below.index++) {
        below.key = child->key;
        if (child->key && child->kind == YAML_NULL && s->prunes_nulls && !str_eq(at->field, "annotations")) {
            warn_at(s, &below, "the key has no value, and is ignored");
            continue;
        }
        if (child->key)
            write_node_key(s, &below, child);
        check_value(s, &below, type, JSON_IN_PLACE, child);
    }
    json_write_end(&s->json);
}

/* null counts as absent, as for an API server. */
static void check_value(struct strict *s, const struct place *at, const struct json_type *type,
                        enum json_storage storage, const struct yaml_node *n)
{
    const enum expected expected = expected_of(type, storage);
    const bool right[] = {
        [EXPECT_TEXT] = n->kind == YAML_STRING,
        [EXPECT_BOOL] = n->kind == YAML_BOOL,
        [EXPECT_NUMBER] = n->kind == YAML_INT || n->kind == YAML_FLOAT,
        [EXPECT_LIST] = n->kind == YAML_LIST,
        [EXPECT_MAP] = n->kind == YAML_MAP,
        [EXPECT_ANY] = true,
    };

    if (type->shape == JSON_BYTES && n->kind == YAML_LIST && write_byte_list(s, n))
        return;
    if (n->kind == YAML_NULL || buf_too_large(s->json.out))
        json_write_null(&s->json);
    else if (!right[expected])
        wrong_kind(s, at, type, expected, n);
    else if (storage == JSON_LIST)
        check_elements(s, at, type, n);
    else if (type->shape == JSON_RECORD)
        check_record(s, at, type, n);
    else if (type->shape == JSON_MAPPING || type->shape == JSON_SEQUENCE)
        check_elements(s, at, type->elem, n);
    else if (type->shape == JSON_STRING)
        write_string(s, at, n);
    else if (type->shape == JSON_RAW)
        write_unchanged(s, n);
    else
        check_leaf(s, at, type, n);
}

void strict_convert(const struct yaml_node *root, const struct creation *c, struct buf *ret_json)
{
    struct strict s = {
        .root = c->type,
        .faults = c->faults,
        .warnings = c->warnings,
        .unknown = c->is_static ? c->warnings : c->faults,
        .prunes_nulls = !c->is_static,
        .json = JSON_WRITER(ret_json),
    };
    const struct place at = { .in = NULL };

    check_value(&s, &at, c->type, JSON_IN_PLACE, root);
}
