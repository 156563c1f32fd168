/* SPDX-License-Identifier: Apache-2.0 */
/*
 * document.c - reads YAML documents by the table of settings.
 *
 * In a KubeletConfiguration the last of two equal fields counts, and an unknown field is a warning: kubelets decode
 * theirs so, and a file outlives the version that it was written for. Of two such documents in one file a kubelet reads
 * the first. In an OarsmanConfiguration an unknown field is an error.
 */
#include "setting.h"

#include <errno.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "config/config.h"

struct document {
    struct config *config;
    struct findings *findings;
    const char *file;
    const struct source *source;
    enum setting_document kind;
};

static struct place place_of(const struct document *d, const struct yaml_node *n)
{
    return (struct place){ d->file, n->line };
}

/* ---- values ---- */

/* Strings are taken as they are written: "0644" and "on" may be meant as text. */
static const char *setting_text(const struct setting *s, const struct yaml_node *n)
{
    bool typed = s->kind == SETTING_BOOL || s->kind == SETTING_INT || (s->choices && n->kind == YAML_BOOL);

    return typed ? n->text : n->written;
}

static int expected(const char *what, const struct yaml_node *n, struct err *err)
{
    if (n->text)
        return err_set(err, -EINVAL, "expected %s, got \"%s\"", what, n->written);
    return err_set(err, -EINVAL, "expected %s, got %s", what, n->kind == YAML_LIST ? "a list" : "a map");
}

static void set_default(const struct document *d, const struct setting *s)
{
    setting_set_default(s, d->config);
    d->findings->origins[s - settings] = (struct place){ .name = NULL };
}

static int set_scalar(const struct document *d, const struct setting *s, const struct yaml_node *n, struct err *err)
{
    if (!n->text)
        return expected(setting_kind_names[s->kind], n, err);
    const char *text = setting_text(s, n);
    if (setting_is_unset(s, text, false)) {
        set_default(d, s);
        return 0;
    }
    bool relative = s->is_path && d->source->folder && text[0] && text[0] != '/';
    AUTO(free) char *path = relative ? xasprintf("%s/%s", d->source->folder, text) : NULL;
    return setting_set(s, d->config, str_or(path, text), err);
}

static int set_strings(const struct document *d, const struct setting *s, const struct yaml_node *n, struct err *err)
{
    if (n->kind != YAML_LIST)
        return expected(setting_kind_names[s->kind], n, err);
    for (const struct yaml_node *item = n->first; item; item = item->next)
        if (!item->text)
            return expected(setting_kind_names[s->kind], item, err);
    setting_reset(s, d->config);
    for (const struct yaml_node *item = n->first; item; item = item->next)
        if (item->kind != YAML_NULL)
            setting_add_item(s, d->config, item->written);
    return 0;
}

static int set_map(const struct document *d, const struct setting *s, const struct yaml_node *n, struct err *err)
{
    if (n->kind != YAML_MAP && s->of_lists) /* A header may contain a token, so it is not quoted. */
        return err_set(err, -EINVAL, "expected a map of lists");
    if (n->kind != YAML_MAP)
        return expected(setting_kind_names[s->kind], n, err);
    if (!d->source->adds)
        setting_reset(s, d->config);
    for (const struct yaml_node *pair = n->first; pair; pair = pair->next) {
        AUTO(buf_done) struct buf list = BUF_TEXT;
        if (s->of_lists && pair->kind != YAML_LIST)
            return err_set(err, -EINVAL, "%s: expected a list of strings", pair->key);
        if (!s->of_lists && !pair->text)
            return err_set(err, -EINVAL, "%s: expected a single value", pair->key);
        for (const struct yaml_node *item = s->of_lists ? pair->first : NULL; item; item = item->next)
            buf_printf(&list, "%s%s", item == pair->first ? "" : ", ", str_or(item->written, ""));
        const char *value = s->of_lists ? buf_str(&list) : pair->kind == YAML_NULL ? NULL : pair->written;
        if (setting_add_pair(s, d->config, pair->key, value, err) < 0)
            return -EINVAL;
    }
    return 0;
}

static int set_members(const struct document *d, const struct setting *s, const struct yaml_node *n, struct err *err)
{
    size_t index = 0;

    if (n->kind != YAML_LIST)
        return expected(setting_kind_names[s->kind], n, err);
    setting_reset(s, d->config);
    for (const struct yaml_node *item = n->first; item; item = item->next, index++) {
        if (item->kind != YAML_MAP)
            return expected(setting_kind_names[s->kind], item, err);
        for (const struct yaml_node *m = item->first; m; m = m->next) {
            int r = m->kind == YAML_NULL ? 0
                    : m->text            ? setting_add_member(s, d->config, index, m->key, m->written, err)
                                         : expected(setting_kind_names[s->kind], m, err);
            if (r == -ENOENT)
                findings_warn(d->findings, place_of(d, m), "%s[%zu].%s: unknown field", s->path, index, m->key);
            else if (r < 0)
                return err_wrap(err, "[%zu].%s", index, m->key);
        }
    }
    return 0;
}

static int set_numa_memory(const struct document *d, const struct setting *s, const struct yaml_node *n,
                           struct err *err)
{
    return reserved_memory_parse_yaml(s, d->config, n, err);
}

static bool set_value(const struct document *d, const struct setting *s, const struct yaml_node *n)
{
    static int (*const ways[SETTING_KIND_NR])(const struct document *, const struct setting *, const struct yaml_node *,
                                              struct err *) = {
        [SETTING_STRINGS] = set_strings,         [SETTING_MAP] = set_map,
        [SETTING_TAINTS] = set_members,          [SETTING_GRACES] = set_members,
        [SETTING_NUMA_MEMORY] = set_numa_memory,
    };
    struct err why = ERR_INIT;

    d->findings->origins[s - settings] = place_of(d, n);
    bool empty = !n->text && !n->first;
    if (n->kind == YAML_NULL || (empty && !s->explicit_zero)) /* tools write empty values */
        set_default(d, s);
    else if ((ways[s->kind] ? ways[s->kind] : set_scalar)(d, s, n, &why) < 0)
        (s->lenient ? findings_warn : findings_refuse)(d->findings, place_of(d, n), "%s: %s%s", s->path,
                                                       s->lenient ? "not honoured: " : "", why.msg);
    return why.code == 0;
}

/* ---- fields ---- */

static void add_leaves(const struct yaml_node *n, char ***ret)
{
    if (n->kind == YAML_BOOL || n->kind == YAML_INT)
        strv_push(ret, n->text);
    else if (n->text && n->kind != YAML_NULL)
        strv_push(ret, n->written);
    for (const struct yaml_node *child = n->first; child; child = child->next)
        add_leaves(child, ret);
}

static const char *field_at(const void *user, size_t i)
{
    const struct document *d = user;

    if (i < settings_len)
        return settings[i].document == d->kind ? settings[i].path : "";
    return unsupported_path(i - settings_len);
}

/* Is it a part of another field's path, as "authentication" is? */
static bool has_fields_below(enum setting_document document, const char *path)
{
    size_t len = strlen(path);

    for (size_t i = 0; i < settings_len; i++)
        if (settings[i].document == document && !strncmp(settings[i].path, path, len) && settings[i].path[len] == '.')
            return true;
    return document == DOC_KUBELET && unsupported_below(path);
}

static void read_fields(const struct document *d, const struct yaml_node *map, const char *above);

static void read_field(const struct document *d, const struct yaml_node *n, const char *path)
{
    const struct setting *s = setting_by_path(d->kind, path);
    bool unsupported = d->kind == DOC_KUBELET && unsupported_has(path), below = has_fields_below(d->kind, path);
    struct err why = ERR_INIT;

    if (n->replaced)
        findings_warn(d->findings, place_of(d, n), "%s: duplicate field; line %zu is ignored", path, n->replaced);
    if (s && !set_value(d, s, n))
        return;
    if (unsupported) {
        AUTO(strv_free) char **values = strv_new();
        add_leaves(n, &values);
        unsupported_check(path, values, place_of(d, n), d->findings);
    }
    if (s || unsupported || (below && n->kind == YAML_NULL))
        return;
    if (!below) {
        size_t len = settings_len;
        while (d->kind == DOC_KUBELET && unsupported_path(len - settings_len))
            len++;
        const char *near = str_nearest(path, len, field_at, d);
        (d->kind == DOC_KUBELET ? findings_warn : findings_refuse)(
            d->findings, place_of(d, n), near ? "%s: unknown field: did you mean %s?" : "%s: unknown field", path,
            near);
    } else if (n->kind == YAML_MAP) {
        read_fields(d, n, path);
    } else {
        (void)expected("a map", n, &why);
        findings_refuse(d->findings, place_of(d, n), "%s: %s", path, why.msg);
    }
}

static void read_fields(const struct document *d, const struct yaml_node *map, const char *above)
{
    for (const struct yaml_node *n = map->first; n; n = n->next) {
        AUTO(free) char *path = xasprintf("%s%s%s", above, *above ? "." : "", n->key);
        if (*above || (!str_eq(path, "apiVersion") && !str_eq(path, "kind")))
            read_field(d, n, path);
    }
}

/* ---- documents ---- */

static const struct {
    const char *api_version, *kind;
    enum setting_document document;
} documents[] = {
    { "kubelet.config.k8s.io/v1beta1", "KubeletConfiguration", DOC_KUBELET },
    { "oarsman.dev/v1alpha1", "OarsmanConfiguration", DOC_OARSMAN },
};

static const char *word_at(const struct yaml_node *root, const char *key)
{
    const struct yaml_node *n = yaml_get(root, key);

    return n ? str_or(n->written, "") : "";
}

/* DOC_NONE: neither of them; reported. */
static enum setting_document identify(const struct document *d, const struct yaml_node *root)
{
    const struct yaml_node *api_version = yaml_get(root, "apiVersion"), *kind = yaml_get(root, "kind");

    for (size_t i = 0; i < ARRAY_LEN(documents); i++) {
        if (!str_eq(word_at(root, "kind"), documents[i].kind))
            continue;
        if (str_eq(word_at(root, "apiVersion"), documents[i].api_version))
            return documents[i].document;
        findings_refuse(d->findings, place_of(d, api_version ? api_version : root),
                        "apiVersion: expected %s for kind %s, got \"%s\"", documents[i].api_version, documents[i].kind,
                        word_at(root, "apiVersion"));
        return DOC_NONE;
    }
    findings_refuse(d->findings, place_of(d, kind ? kind : root),
                    "kind: expected KubeletConfiguration or OarsmanConfiguration, got \"%s\"", word_at(root, "kind"));
    return DOC_NONE;
}

void document_read(struct config *c, const struct source *source, const char *text, size_t len,
                   struct findings *findings)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(source->name, text, len);
    struct document d = {
        .config = c, .findings = findings, .file = findings_name(findings, source->name), .source = source
    };
    const struct yaml_node *root;
    size_t found = 0;
    bool kubelet = false;

    yaml_reader_last_counts(reader);
    for (;; found++) {
        struct err why = ERR_INIT;
        int r = yaml_next_tree(reader, &root, &why);
        if (r == YAML_END)
            break;
        const char *fault = r < 0                                ? why.msg
                            : root->kind != YAML_MAP             ? "expected a map of fields"
                            : root->height > LIMIT_CONFIG_DEPTH  ? "nested too deeply"
                            : root->values > LIMIT_CONFIG_FIELDS ? "too many fields"
                                                                 : NULL;
        if (fault) /* the reader's own messages name file and line */
            findings_refuse(findings, r < 0 ? (struct place){ .name = NULL } : place_of(&d, root), "%s", fault);
        else if ((d.kind = identify(&d, root)) == DOC_KUBELET && TAKE(kubelet, true))
            findings_warn(findings, place_of(&d, root), "a second KubeletConfiguration is ignored");
        else if (d.kind != DOC_NONE)
            read_fields(&d, root, "");
    }
    if (!found)
        findings_refuse(findings, (struct place){ d.file, 0 }, "the file contains no configuration");
}

/* ---- the configuration of a cluster's other nodes ---- */

static void keep_first_warning(void *user, const char *text)
{
    struct err *err = user;

    if (!err->code)
        (void)err_set(err, -ENOTSUP, "%s", text);
}

/* Each line is one field, as in "clusterDNS: [\"10.96.0.10\"]". Tries one beside those that are already accepted. */
static int try_line(const char *accepted, const char *line, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(config_done) struct config c = { 0 };
    const struct config_warn warn = { .fn = keep_first_warning, .user = err };

    config_init(&c);
    buf_printf(&text, "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n%s%s", accepted, line);
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "too large");
    int r = config_parse_documents(&c, "", text.data, text.len, &warn, err);
    return r < 0 || err->code ? -EINVAL : config_validate(&c, err);
}

/* A field can depend on a later one, as evictionSoft does on evictionSoftGracePeriod, so rejected lines get a retry. */
static void accept_lines(char *const *lines, const struct config_warn *warn, struct buf *out)
{
    AUTO(buf_done) struct buf accepted = BUF_TEXT;
    AUTO(strv_free) char **rejected = strv_new();

    for (; *lines; lines++) {
        struct err why = ERR_INIT;
        if (try_line(buf_str(&accepted), *lines, &why) == 0)
            buf_puts(&accepted, *lines);
        else
            strv_push(&rejected, *lines);
    }
    for (char **line = rejected; *line; line++) {
        struct err why = ERR_INIT;
        if (try_line(buf_str(&accepted), *line, &why) == 0)
            buf_puts(&accepted, *line);
        else if (warn && warn->fn)
            warn->fn(warn->user, why.msg);
    }
    buf_puts(out, buf_str(&accepted));
}

int config_translate(const char *name, const char *text, size_t len, const char *const *own,
                     const struct config_warn *warn, struct buf *out, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(name, text, len);
    AUTO(strv_free) char **lines = strv_new();
    const struct yaml_node *root = NULL;

    yaml_reader_last_counts(reader);
    int r = yaml_next_tree(reader, &root, err);

    if (r < 0)
        return r;
    if (r == YAML_END || !str_eq(yaml_get(root, "kind") ? yaml_get(root, "kind")->text : NULL, "KubeletConfiguration"))
        return err_set(err, -EINVAL, "%s: expected a KubeletConfiguration", name);
    if (root->values > LIMIT_CONFIG_FIELDS)
        return err_set(err, -E2BIG, "%s: too many fields", name);
    for (const struct yaml_node *n = root->first; n; n = n->next) {
        AUTO(buf_done) struct buf line = BUF_INIT(LIMIT_CONFIG_BYTES);
        const char *const *skipped = own;
        while (*skipped && !str_eq(*skipped, n->key))
            skipped++;
        if (n->kind == YAML_NULL || *skipped || str_eq(n->key, "apiVersion") || str_eq(n->key, "kind"))
            continue;
        buf_printf(&line, "%s: ", n->key);
        (void)yaml_write_json(n, &line); /* too much of it is refused below */
        buf_putc(&line, '\n');
        strv_push(&lines, buf_str(&line));
    }
    accept_lines(lines, warn, out);
    return buf_too_large(out) ? err_set(err, -E2BIG, "%s: too large", name) : 0;
}
