/* SPDX-License-Identifier: Apache-2.0 */
#include "former_options.h"

#include <errno.h>
#include <stddef.h>
#include <strings.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "config/config.h"
#include "shell_text.h"

struct former_option {
    struct former_option *next;
    const char *key, *source;
    char **values;
    size_t malformed_line; /* where a value is neither a string nor a list of strings, or 0 */
};

enum former_key_kind {
    KEY_STRING,       /* a member of struct former_settings */
    KEY_BOOL,         /* likewise */
    KEY_FLAG,         /* The last value becomes that of a flag. */
    KEY_BOOL_FLAG,    /* likewise, if it is true */
    KEY_LIST_FLAG,    /* All values become that of one flag. */
    KEY_KUBELET_ARG,  /* Each value is one flag of the kubelet. */
    KEY_KUBELET_ARGS, /* Each value is a command line of the kubelet. */
    KEY_CONSUMED,     /* The caller has used it to find the files. */
};

#define MEMBER(name) .offset = offsetof(struct former_settings, name)

static const struct former_key {
    const char *key;
    enum former_key_kind kind;
    size_t offset;
    const char *flag;
    const char *letter, *variable; /* other names of it */
} former_keys[] = {
    { "config", KEY_CONSUMED, .letter = "c", .variable = "CONFIG_FILE" },
    { "server", KEY_STRING, MEMBER(server), .letter = "s", .variable = "URL" },
    { "token", KEY_STRING, MEMBER(token), .letter = "t", .variable = "TOKEN" },
    { "token-file", KEY_STRING, MEMBER(token_file), .variable = "TOKEN_FILE" },
    { "node-name", KEY_STRING, MEMBER(node_name), .variable = "NODE_NAME" },
    { "data-dir", KEY_STRING, MEMBER(data_dir), .letter = "d", .variable = "DATA_DIR" },
    { "flannel-iface", KEY_STRING, MEMBER(interface) },
    { "private-registry", KEY_STRING, MEMBER(registries_file) },
    { "with-node-id", KEY_BOOL, MEMBER(with_node_id) },
    { "disable-default-registry-endpoint", KEY_BOOL, MEMBER(disables_default_endpoint) },
    { "node-ip", KEY_LIST_FLAG, .flag = "node-ip", .letter = "i" },
    { "node-label", KEY_LIST_FLAG, .flag = "node-labels" },
    { "node-taint", KEY_LIST_FLAG, .flag = "register-with-taints" },
    { "bind-address", KEY_FLAG, .flag = "address" },
    { "resolv-conf", KEY_FLAG, .flag = "resolv-conf", .variable = "RESOLV_CONF" },
    { "image-credential-provider-bin-dir", KEY_FLAG, .flag = "image-credential-provider-bin-dir" },
    { "image-credential-provider-config", KEY_FLAG, .flag = "image-credential-provider-config" },
    { "protect-kernel-defaults", KEY_BOOL_FLAG, .flag = "protect-kernel-defaults" },
    { "nonroot-devices", KEY_BOOL_FLAG, .flag = "device-ownership-from-security-context" },
    { "kubelet-arg", KEY_KUBELET_ARG, .flag = NULL },
    /* k0s */
    { "profile", KEY_STRING, MEMBER(profile) },
    { "labels", KEY_LIST_FLAG, .flag = "node-labels" },
    { "taints", KEY_LIST_FLAG, .flag = "register-with-taints" },
    { "kubelet-root-dir", KEY_FLAG, .flag = "root-dir" },
    { "kubelet-extra-args", KEY_KUBELET_ARGS, .flag = NULL },
    /* kubeadm's variables */
    { "KUBELET_KUBEADM_ARGS", KEY_KUBELET_ARGS, .flag = NULL },
    { "KUBELET_EXTRA_ARGS", KEY_KUBELET_ARGS, .flag = NULL },
};

static const struct former_key *former_key_find(const char *key)
{
    for (const struct former_key *k = former_keys; k < former_keys + ARRAY_LEN(former_keys); k++)
        if (str_eq(k->key, key) || str_eq(k->letter, key))
            return k;
    return NULL;
}

/* ---- merging ---- */

void former_options_done(struct former_options *o)
{
    for (struct former_option *option = o->first; option; option = option->next)
        strv_free(option->values);
    map_done(&o->by_key);
}

static struct former_option *former_option_open(struct former_options *o, const char *source, const char *name,
                                                bool appends)
{
    const struct former_key *known = former_key_find(name);
    const char *key = known ? known->key : name;
    struct former_option *option = map_get(&o->by_key, key);

    if (!option) {
        option = ARENA_NEW(o->arena, struct former_option);
        option->key = arena_strdup(o->arena, key);
        option->values = strv_new();
        *(o->last ? &o->last->next : &o->first) = option;
        o->last = option;
        (void)map_put(&o->by_key, key, option);
    }
    if (!appends) {
        strv_truncate(option->values, 0);
        option->malformed_line = 0;
    }
    if (!option->malformed_line)
        option->source = source;
    return option;
}

const char *former_options_get(const struct former_options *o, const char *key)
{
    const struct former_option *option = map_get(&o->by_key, key);
    const size_t len = option ? strv_len(option->values) : 0;

    return len > 0 ? str_or(option->values[len - 1], NULL) : NULL;
}

static const char *former_key_of_variable(const char *name, const char *prefix)
{
    if (!prefix || !str_has_prefix(name, prefix))
        return name;
    for (const struct former_key *k = former_keys; k < former_keys + ARRAY_LEN(former_keys); k++)
        if (str_eq(k->variable, name + strlen(prefix)))
            return k->key;
    return name;
}

bool former_variable_is_option(const char *name, const char *prefix)
{
    return former_key_find(former_key_of_variable(name, prefix)) != NULL;
}

void former_options_add_variables(struct former_options *o, const char *source, const char *prefix,
                                  const struct map *variables)
{
    AUTO(strv_free) char **names = strv_new();
    const char *name;
    void *value;

    for (size_t i = 0; map_next(variables, &i, &name, &value);)
        strv_push(&names, name);
    strv_sort(names);
    for (char **each = names; *each; each++) {
        struct former_option *option = former_option_open(o, source, former_key_of_variable(*each, prefix), false);

        strv_push(&option->values, map_get(variables, *each));
    }
}

static void former_option_add_scalar(struct former_option *option, const struct yaml_node *node)
{
    if (node->kind == YAML_LIST || node->kind == YAML_MAP)
        option->malformed_line = node->line;
    else if (node->kind != YAML_NULL)
        strv_push(&option->values, node->text);
}

int former_options_add_yaml(struct former_options *o, const char *source, const char *text, size_t len, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(source, text, len);
    const struct yaml_node *root = NULL;

    yaml_reader_last_counts(reader);
    const int r = yaml_next_tree(reader, &root, err);
    if (r < 0)
        return r;
    if (r == YAML_END || root->kind == YAML_NULL)
        return 0;
    if (root->kind != YAML_MAP)
        return err_set(err, -EINVAL, "%s:%zu: expected lines of the form \"KEY: VALUE\"", source, root->line);
    for (const struct yaml_node *node = root->first; node; node = node->next) {
        const bool appends = str_has_suffix(node->key, "+");
        AUTO(free) char *key = xstrndup(node->key, strlen(node->key) - appends);
        struct former_option *option = former_option_open(o, source, key, appends);

        if (node->kind != YAML_LIST)
            former_option_add_scalar(option, node);
        else
            for (const struct yaml_node *item = node->first; item; item = item->next)
                former_option_add_scalar(option, item);
    }
    return 0;
}

/* An unknown option has a value if the next word is no option. */
static bool former_argument_has_value(const char *name, const char *next)
{
    const struct former_key *known = former_key_find(name);

    if (!next)
        return false;
    return known ? known->kind != KEY_BOOL && known->kind != KEY_BOOL_FLAG : next[0] != '-';
}

/* The other words are the program, its subcommand, and the redirections of OpenRC's script. */
void former_options_add_arguments(struct former_options *o, const char *source, const char *command_line)
{
    AUTO(strv_free) char **words = shell_split_words(command_line);

    for (char **word = words; *word; word++) {
        const char *start = *word + strspn(*word, "-"), *equals = strchr(start, '=');
        AUTO(free) char *name = xstrndup(start, strcspn(start, "="));
        const char *value = "true";

        if (start == *word || !*name)
            continue;
        if (equals)
            value = equals + 1;
        else if (former_argument_has_value(name, word[1]))
            value = *++word;
        strv_push(&former_option_open(o, source, name, true)->values, value);
    }
}

/* ---- converting ---- */

struct former_conversion {
    struct arena *arena;
    struct former_settings *settings;
    struct buf unused; /* the keys without an effect of one file */
    const char *source;
};

void former_settings_done(struct former_settings *s)
{
    s->flags = strv_free(s->flags);
    s->notes = strv_free(s->notes);
}

static void former_flush_unused(struct former_conversion *c)
{
    if (c->unused.len > 0)
        strv_pushf(&c->settings->notes, "%s: no effect: %s", c->source, buf_str(&c->unused));
    buf_clear(&c->unused);
}

static void former_note_unused(struct former_conversion *c, const char *prefix, const char *key)
{
    buf_printf(&c->unused, "%s%s%s", c->unused.len ? ", " : "", prefix, key);
}

/* People put a space after a comma, which a flag of the service cannot contain. */
static void former_add_flag(struct former_conversion *c, const char *name, const char *value)
{
    AUTO(buf_done) struct buf flag = BUF_TEXT;

    buf_printf(&flag, "--%s=", name);
    for (value += strspn(value, " "); *value; value++) {
        buf_putc(&flag, *value);
        if (*value == ',')
            value += strspn(value + 1, " ");
    }
    strv_push(&c->settings->flags, buf_str(&flag));
}

static void former_convert_kubelet_flag(struct former_conversion *c, const char *text)
{
    /* The join chooses the node's identity, and oarsman runs the containers. */
    static const char *const own[] = { "kubeconfig",
                                       "bootstrap-kubeconfig",
                                       "cert-dir",
                                       "container-runtime-endpoint",
                                       "image-service-endpoint",
                                       "pod-infra-container-image" };
    const char *start = text + strspn(text, "- "), *equals = strchr(start, '=');
    AUTO(free) char *name = xstrndup(start, strcspn(start, "= "));
    bool takes_value = false;

    if (!*name)
        return;
    if (str_eq(name, "config") && equals)
        c->settings->kubelet_config_file = arena_strdup(c->arena, equals + 1);
    else if (strings_have(own, ARRAY_LEN(own), name) || !config_has_flag(name, &takes_value) ||
             (takes_value && !equals))
        former_note_unused(c, "the kubelet's --", name);
    else
        former_add_flag(c, name, equals ? equals + 1 : "true");
}

static void former_convert_kubelet_line(struct former_conversion *c, const char *line)
{
    AUTO(strv_free) char **words = shell_split_words(line);

    for (char **word = words; *word; word++) {
        const bool has_own_word = !strchr(*word, '=') && word[1] && word[1][0] != '-';
        AUTO(free) char *flag = has_own_word ? xasprintf("%s=%s", word[0], word[1]) : xstrdup(*word);

        former_convert_kubelet_flag(c, flag);
        word += has_own_word;
    }
}

static void former_convert_list(struct former_conversion *c, const char *flag, char *const *values)
{
    AUTO(buf_done) struct buf list = BUF_TEXT;

    for (; *values; values++)
        if (**values)
            buf_printf(&list, "%s%s", list.len ? "," : "", *values);
    if (list.len > 0)
        former_add_flag(c, flag, buf_str(&list));
}

static void former_convert_option(struct former_conversion *c, const struct former_key *k, char *const *values)
{
    const size_t len = strv_len(values);
    const char *last = len > 0 ? values[len - 1] : "";
    const bool is_true = !strcasecmp(last, "true") || !strcasecmp(last, "t") || str_eq(last, "1");
    void *member = (char *)c->settings + k->offset;

    switch (k->kind) {
    case KEY_STRING:
        *(const char **)member = arena_strdup(c->arena, str_or(last, NULL));
        break;
    case KEY_BOOL:
        *(bool *)member = is_true;
        break;
    case KEY_FLAG:
        if (*last)
            former_add_flag(c, k->flag, last);
        break;
    case KEY_BOOL_FLAG:
        if (is_true)
            former_add_flag(c, k->flag, "true");
        break;
    case KEY_LIST_FLAG:
        former_convert_list(c, k->flag, values);
        break;
    case KEY_KUBELET_ARG:
        for (size_t i = 0; i < len; i++)
            former_convert_kubelet_flag(c, values[i]);
        break;
    case KEY_KUBELET_ARGS:
        for (size_t i = 0; i < len; i++)
            former_convert_kubelet_line(c, values[i]);
        break;
    case KEY_CONSUMED:
        break;
    }
}

int former_options_convert(const struct former_options *o, struct former_settings *ret, struct err *err)
{
    struct former_conversion c = { .arena = o->arena, .settings = ret, .unused = BUF_TEXT };
    int r = 0;

    *ret = (struct former_settings){ .flags = strv_new(), .notes = strv_new() };
    for (const struct former_option *option = o->first; option && r == 0; option = option->next) {
        const struct former_key *k = former_key_find(option->key);

        if (!str_eq(option->source, c.source))
            former_flush_unused(&c);
        c.source = option->source;
        if (!k)
            former_note_unused(&c, "", option->key);
        else if (option->malformed_line)
            r = err_set(err, -EINVAL, "%s:%zu: %s: expected a string or a list of strings", option->source,
                        option->malformed_line, option->key);
        else
            former_convert_option(&c, k, option->values);
    }
    former_flush_unused(&c);
    buf_done(&c.unused);
    return r;
}
