/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubeconfig.c - from a kubeconfig file to the one cluster and the one user that its context names.
 *
 * YAML becomes JSON, and JSON becomes structs by tables. Only the parts that the context uses are checked: a file often
 * holds other clusters, too. As kubectl does, we ignore unknown fields and take the last one of a field that repeats.
 */
#include "k8s/kubeconfig.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/file.h"
#include "base/json.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/yaml.h"
#include "client_private.h"

/* The file as tables: kubernetes.io, "kubeconfig (v1)". Fields of struct json_raw are refused. */
#define KUBECONFIG_EXTENSION_FIELDS(F)      \
    F(value, const char *, name, "name", 0) \
    F(value, struct json_raw, extension, "extension", 0)
JSON_STRUCT(kubeconfig_extension, KUBECONFIG_EXTENSION_FIELDS);
JSON_TYPE(kubeconfig_extension, KUBECONFIG_EXTENSION_FIELDS);

#define KUBECONFIG_CLUSTER_FIELDS(F)                                      \
    F(value, const char *, server, "server", 0)                           \
    F(value, const char *, tls_server_name, "tls-server-name", 0)         \
    F(value, bool, insecure, "insecure-skip-tls-verify", 0)               \
    F(value, const char *, ca_file, "certificate-authority", 0)           \
    F(value, struct json_bytes, ca_data, "certificate-authority-data", 0) \
    F(value, const char *, proxy_url, "proxy-url", 0)                     \
    F(value, bool, disable_compression, "disable-compression", 0)         \
    F(objects, kubeconfig_extension, extensions, "extensions", 0)
JSON_STRUCT(kubeconfig_cluster, KUBECONFIG_CLUSTER_FIELDS);
JSON_TYPE(kubeconfig_cluster, KUBECONFIG_CLUSTER_FIELDS);

#define KUBECONFIG_NAMED_CLUSTER_FIELDS(F)  \
    F(value, const char *, name, "name", 0) \
    F(embed, kubeconfig_cluster, cluster, "cluster", 0)
JSON_STRUCT(kubeconfig_named_cluster, KUBECONFIG_NAMED_CLUSTER_FIELDS);
JSON_TYPE(kubeconfig_named_cluster, KUBECONFIG_NAMED_CLUSTER_FIELDS);

#define KUBECONFIG_VARIABLE_FIELDS(F)       \
    F(value, const char *, name, "name", 0) \
    F(value, const char *, value, "value", 0)
JSON_STRUCT(kubeconfig_variable, KUBECONFIG_VARIABLE_FIELDS);
JSON_TYPE(kubeconfig_variable, KUBECONFIG_VARIABLE_FIELDS);

#define KUBECONFIG_EXEC_FIELDS(F)                                  \
    F(value, const char *, command, "command", 0)                  \
    F(values, const char *, args, "args", 0)                       \
    F(objects, kubeconfig_variable, env, "env", 0)                 \
    F(value, const char *, api_version, "apiVersion", 0)           \
    F(value, const char *, install_hint, "installHint", 0)         \
    F(value, const char *, interactive_mode, "interactiveMode", 0) \
    F(value, bool, provide_cluster_info, "provideClusterInfo", 0)
JSON_STRUCT(kubeconfig_exec, KUBECONFIG_EXEC_FIELDS);
JSON_TYPE(kubeconfig_exec, KUBECONFIG_EXEC_FIELDS);

#define KUBECONFIG_USER_FIELDS(F)                                        \
    F(value, const char *, cert_file, "client-certificate", 0)           \
    F(value, struct json_bytes, cert_data, "client-certificate-data", 0) \
    F(value, const char *, key_file, "client-key", 0)                    \
    F(value, struct json_bytes, key_data, "client-key-data", 0)          \
    F(value, const char *, token, "token", 0)                            \
    F(value, const char *, token_file, "tokenFile", 0)                   \
    F(value, const char *, as, "as", 0)                                  \
    F(value, const char *, as_uid, "as-uid", 0)                          \
    F(values, const char *, as_groups, "as-groups", 0)                   \
    F(value, struct json_multimap, as_user_extra, "as-user-extra", 0)    \
    F(value, struct json_raw, username, "username", 0)                   \
    F(value, struct json_raw, password, "password", 0)                   \
    F(value, struct json_raw, auth_provider, "auth-provider", 0)         \
    F(object, kubeconfig_exec, exec, "exec", 0)                          \
    F(ignored, json_any, extensions, "extensions", 0)
JSON_STRUCT(kubeconfig_user, KUBECONFIG_USER_FIELDS);
JSON_TYPE(kubeconfig_user, KUBECONFIG_USER_FIELDS);

#define KUBECONFIG_NAMED_USER_FIELDS(F)     \
    F(value, const char *, name, "name", 0) \
    F(embed, kubeconfig_user, user, "user", 0)
JSON_STRUCT(kubeconfig_named_user, KUBECONFIG_NAMED_USER_FIELDS);
JSON_TYPE(kubeconfig_named_user, KUBECONFIG_NAMED_USER_FIELDS);

#define KUBECONFIG_CONTEXT_FIELDS(F)                  \
    F(value, const char *, cluster, "cluster", 0)     \
    F(value, const char *, user, "user", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(ignored, json_any, extensions, "extensions", 0)
JSON_STRUCT(kubeconfig_context, KUBECONFIG_CONTEXT_FIELDS);
JSON_TYPE(kubeconfig_context, KUBECONFIG_CONTEXT_FIELDS);

#define KUBECONFIG_NAMED_CONTEXT_FIELDS(F)  \
    F(value, const char *, name, "name", 0) \
    F(embed, kubeconfig_context, context, "context", 0)
JSON_STRUCT(kubeconfig_named_context, KUBECONFIG_NAMED_CONTEXT_FIELDS);
JSON_TYPE(kubeconfig_named_context, KUBECONFIG_NAMED_CONTEXT_FIELDS);

#define KUBECONFIG_FIELDS(F)                                      \
    F(value, const char *, api_version, "apiVersion", 0)          \
    F(value, const char *, kind, "kind", 0)                       \
    F(value, const char *, current_context, "current-context", 0) \
    F(objects, kubeconfig_named_cluster, clusters, "clusters", 0) \
    F(objects, kubeconfig_named_user, users, "users", 0)          \
    F(objects, kubeconfig_named_context, contexts, "contexts", 0) \
    F(ignored, json_any, preferences, "preferences", 0)           \
    F(ignored, json_any, extensions, "extensions", 0)
JSON_STRUCT(kubeconfig, KUBECONFIG_FIELDS);
JSON_TYPE(kubeconfig, KUBECONFIG_FIELDS);

struct source {
    const char *dir;
    const struct kubeconfig *config;
    const struct kubeconfig_context *context;
    const struct kubeconfig_cluster *cluster;
    const struct kubeconfig_user *user; /* NULL: none */
    size_t context_at, cluster_at, user_at;
    bool paths_only; /* The files that the kubeconfig names are not read. */
};

static char *kubeconfig_resolve(const char *dir, const char *path)
{
    return path[0] == '/' ? xstrdup(path) : xasprintf("%s/%s", dir, path);
}

/* ---- which context, cluster and user --------------------------------------------------------------------- */

/* A missing name equals an empty one. */
static bool is_named(const char *name, const char *wanted)
{
    return str_eq(str_or(name, ""), str_or(wanted, ""));
}

static int choose_context(struct source *s, const char *wanted, struct err *err)
{
    const char *name = str_or(wanted, s->config->current_context);
    for (size_t i = 0; i < s->config->contexts.len; i++) {
        if (!is_named(s->config->contexts.items[i].name, name))
            continue;
        s->context = &s->config->contexts.items[i].context;
        s->context_at = i;
        return 0;
    }
    if (str_empty(name))
        return err_set(err, -EINVAL, "current-context: not set; name a context");
    return err_set(err, -EINVAL, "%s: there is no context \"%s\"", str_empty(wanted) ? "current-context" : "contexts",
                   name);
}

static int choose_cluster(struct source *s, struct err *err)
{
    const char *name = s->context->cluster;
    for (size_t i = 0; i < s->config->clusters.len; i++) {
        if (!is_named(s->config->clusters.items[i].name, name))
            continue;
        s->cluster = &s->config->clusters.items[i].cluster;
        s->cluster_at = i;
        return 0;
    }
    if (str_empty(name))
        return err_set(err, -EINVAL, "contexts[%zu].context.cluster: not set", s->context_at);
    return err_set(err, -EINVAL, "contexts[%zu].context.cluster: there is no cluster \"%s\"", s->context_at, name);
}

static int choose_user(struct source *s, struct err *err)
{
    const char *name = s->context->user;
    for (size_t i = 0; i < s->config->users.len; i++) {
        if (!is_named(s->config->users.items[i].name, name))
            continue;
        s->user = &s->config->users.items[i].user;
        s->user_at = i;
        return 0;
    }
    if (str_empty(name))
        return 0;
    return err_set(err, -EINVAL, "contexts[%zu].context.user: there is no user \"%s\"", s->context_at, name);
}

/* ---- their fields ---------------------------------------------------------------------------------------- */

static int refuse_unsupported(const struct source *s, struct err *err)
{
    if (!s->user)
        return 0;
    const struct {
        const char *field;
        struct json_raw value;
        const char *empty; /* written by tools for a field that is not set; NULL: none */
        const char *why;
    } refused[] = {
        { "auth-provider", s->user->auth_provider, NULL, "not supported; use a client certificate or a token" },
        { "username", s->user->username, "\"\"",
          "API servers no longer accept passwords; use a certificate or a token" },
        { "password", s->user->password, "\"\"",
          "API servers no longer accept passwords; use a certificate or a token" },
    };
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        if (refused[i].value.text && !str_eq(refused[i].value.text, refused[i].empty))
            return err_set(err, -ENOTSUP, "users[%zu].user.%s: %s", s->user_at, refused[i].field, refused[i].why);
    }
    return 0;
}

static int read_server(const struct source *s, struct k8s_access *a, struct err *err)
{
    const char *server = s->cluster->server;
    if (str_empty(server))
        return err_set(err, -EINVAL, "clusters[%zu].cluster.server: not set", s->cluster_at);
    bool scheme = !strncasecmp(server, "https://", 8) || !strncasecmp(server, "http://", 7);
    const char *host = scheme ? strstr(server, "//") + 2 : "";
    AUTO(free) char *shown = redact_url(server);
    if (strpbrk(server, "?#@"))
        return err_set(err, -EINVAL, "clusters[%zu].cluster.server: the URL of \"%s\" must have no login and no query",
                       s->cluster_at, shown);
    if (!*host || *host == '/' || *host == ':' || strpbrk(server, " \t\r\n"))
        return err_set(err, -EINVAL, "clusters[%zu].cluster.server: \"%s\" is not a URL such as https://HOST:6443",
                       s->cluster_at, server);
    size_t len = strlen(server);
    while (server[len - 1] == '/')
        len--;
    a->server = xstrndup(server, len);
    for (char *c = a->server; *c != ':'; c++)
        *c = (char)tolower((unsigned char)*c);
    return 0;
}

static void take_origin(const struct source *s, struct identity_origin *o, const struct json_bytes *text,
                        const char *file)
{
    if (text->len > 0) {
        o->text = xmalloc(text->len);
        o->text_len = text->len;
        memcpy(o->text, text->data, text->len);
    } else if (!str_empty(file)) {
        o->path = kubeconfig_resolve(s->dir, file);
    }
}

static int take_cluster(const struct source *s, struct k8s_identity *i, struct err *err)
{
    const struct kubeconfig_cluster *c = s->cluster;
    i->insecure = c->insecure;
    i->disable_compression = c->disable_compression;
    i->server_name = xstrdup(c->tls_server_name);
    take_origin(s, &i->origins[IDENTITY_CA], &c->ca_data, c->ca_file);
    if (c->insecure && identity_has(i, IDENTITY_CA))
        return err_set(
            err, -EINVAL,
            "clusters[%zu].cluster: insecure-skip-tls-verify: must not be true if certificate-authority is set",
            s->cluster_at);
    return 0;
}

static int kubeconfig_take_user(const struct source *s, struct k8s_identity *i, struct err *err)
{
    const struct kubeconfig_user *u = s->user;
    take_origin(s, &i->origins[IDENTITY_CERT], &u->cert_data, u->cert_file);
    take_origin(s, &i->origins[IDENTITY_KEY], &u->key_data, u->key_file);
    bool cert = identity_has(i, IDENTITY_CERT), key = identity_has(i, IDENTITY_KEY);
    if (cert && !key)
        return err_set(err, -EINVAL, "users[%zu].user: client-key: not set, but client-certificate is", s->user_at);
    if (key && !cert)
        return err_set(err, -EINVAL, "users[%zu].user: client-certificate: not set, but client-key is", s->user_at);
    if (!str_empty(u->token_file)) /* wins over a token, as in client-go: the file is renewed */
        i->origins[IDENTITY_TOKEN].path = kubeconfig_resolve(s->dir, u->token_file);
    return 0;
}

static void add_impersonation(struct k8s_access *a, const char *header, const char *const *values, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        strv_push(&a->impersonation, header);
        strv_push(&a->impersonation, values[i]);
    }
}

static int take_impersonation(const struct source *s, struct k8s_access *a, struct err *err)
{
    const struct kubeconfig_user *u = s->user;

    if (str_empty(u->as) && (!str_empty(u->as_uid) || u->as_groups.len || u->as_user_extra.len))
        return err_set(err, -EINVAL, "users[%zu].user.as: not set, but as-uid, as-groups or as-user-extra is",
                       s->user_at);
    if (str_empty(u->as))
        return 0;
    a->impersonation = strv_new();
    add_impersonation(a, "Impersonate-User", &u->as, 1);
    add_impersonation(a, "Impersonate-Uid", &u->as_uid, !str_empty(u->as_uid));
    add_impersonation(a, "Impersonate-Group", u->as_groups.items, u->as_groups.len);
    for (size_t i = 0; i < u->as_user_extra.len; i++) {
        const struct json_strings_pair *extra = &u->as_user_extra.items[i];
        AUTO(buf_done) struct buf header = BUF_TEXT;

        buf_puts(&header, "Impersonate-Extra-");
        url_put_escaped(&header, extra->key);
        add_impersonation(a, buf_str(&header), extra->value.items, extra->value.len);
    }
    for (char **header = a->impersonation; *header; header += 2)
        if (strpbrk(header[1], "\r\n"))
            return err_set(err, -EINVAL, "users[%zu].user: the value for %s contains a line break", s->user_at,
                           *header);
    return 0;
}

/* Errors have client-go's words. */
static int check_exec(const struct kubeconfig_exec *e, const char *user, struct err *err)
{
    if (str_empty(e->command))
        return err_set(err, -EINVAL, "command must be specified for %s to use exec authentication plugin", user);
    if (str_empty(e->api_version))
        return err_set(err, -EINVAL, "apiVersion must be specified for %s to use exec authentication plugin", user);
    for (size_t i = 0; i < e->env.len; i++)
        if (str_empty(e->env.items[i].name))
            return err_set(err, -EINVAL, "env variable name must be specified for %s to use exec authentication plugin",
                           user);
    return 0;
}

static const char *const plugin_modes[] = { [PLUGIN_NEVER_INTERACTIVE] = "Never",
                                            [PLUGIN_MAYBE_INTERACTIVE] = "IfAvailable",
                                            [PLUGIN_ALWAYS_INTERACTIVE] = "Always" };
static const char plugin_v1[] = "client.authentication.k8s.io/v1",
                  plugin_v1beta1[] = "client.authentication.k8s.io/v1beta1";

static int choose_plugin_version(const struct kubeconfig_exec *e, const char *user, struct plugin *p, struct err *err)
{
    p->api_version = str_eq(e->api_version, plugin_v1)        ? plugin_v1
                     : str_eq(e->api_version, plugin_v1beta1) ? plugin_v1beta1
                                                              : NULL;
    if (!p->api_version)
        return err_set(err, -EINVAL, "exec plugin: invalid apiVersion \"%s\"", e->api_version);
    const char *mode = str_or(e->interactive_mode, p->api_version == plugin_v1beta1 ? "IfAvailable" : "");
    if (!*mode)
        return err_set(err, -EINVAL, "interactiveMode must be specified for %s to use exec authentication plugin",
                       user);
    for (size_t i = 0; i < ARRAY_LEN(plugin_modes); i++) {
        p->mode = (enum plugin_mode)i;
        if (str_eq(mode, plugin_modes[i]))
            return 0;
    }
    return err_set(err, -EINVAL, "invalid interactiveMode for %s: \"%s\"", user, mode);
}

static void fill_plugin(const struct source *s, const struct kubeconfig_exec *e, struct plugin *p)
{
    p->command = strchr(e->command, '/') ? kubeconfig_resolve(s->dir, e->command) : xstrdup(e->command);
    p->install_hint = xstrdup(e->install_hint);
    p->argv = strv_new();
    strv_push(&p->argv, e->command);
    for (size_t i = 0; i < e->args.len; i++)
        strv_push(&p->argv, e->args.items[i]);
    p->env = strv_new();
    for (size_t i = 0; i < e->env.len; i++)
        strv_pushf(&p->env, "%s=%s", e->env.items[i].name, str_or(e->env.items[i].value, ""));
    p->provide_cluster_info = e->provide_cluster_info;
    p->disable_compression = s->cluster->disable_compression;
    for (size_t i = 0; i < s->cluster->extensions.len; i++) {
        const struct kubeconfig_extension *x = &s->cluster->extensions.items[i];
        if (str_eq(x->name, "client.authentication.k8s.io/exec") && x->extension.text && !p->config)
            p->config = xstrndup(x->extension.text, x->extension.len);
    }
}

/* A token or a certificate in the kubeconfig wins over the program. */
static int take_plugin(const struct source *s, struct k8s_identity *i, struct err *err)
{
    const struct kubeconfig_exec *e = s->user->exec;
    const char *name = str_or(s->config->users.items[s->user_at].name, "\"\"");
    if (!e)
        return 0;
    struct plugin *p = NEW(struct plugin);
    plugin_init(p);
    if (check_exec(e, name, err) < 0 || choose_plugin_version(e, name, p, err) < 0) {
        plugin_free(p);
        return err_wrap(err, "users[%zu].user.exec", s->user_at);
    }
    fill_plugin(s, e, p);
    if (identity_has(i, IDENTITY_CERT) || identity_has(i, IDENTITY_TOKEN) || !str_empty(s->user->token))
        plugin_free(p);
    else
        i->plugin = p;
    return 0;
}

static int read_tls(const struct source *s, struct k8s_access *a, struct err *err)
{
    if (identity_read_tls(a->identity, &a->tls, err) == 0)
        return 0;
    return str_has_prefix(err->msg, "certificate") ? err_wrap(err, "clusters[%zu].cluster", s->cluster_at)
                                                   : err_wrap(err, "users[%zu].user", s->user_at);
}

static int read_token(const struct source *s, struct k8s_access *a, struct err *err)
{
    if (!s->user)
        return 0;
    if (identity_has(a->identity, IDENTITY_TOKEN)) {
        if (identity_read_token(a->identity, &a->authorization, err) < 0)
            return err_wrap(err, "users[%zu].user.tokenFile", s->user_at);
        return 0;
    }
    if (str_empty(s->user->token))
        return 0;
    if (strpbrk(s->user->token, "\r\n\t "))
        return err_set(err, -EINVAL, "users[%zu].user.token: contains white space", s->user_at);
    a->authorization = xasprintf("Bearer %s", s->user->token);
    return 0;
}

static int interpret(struct source *s, const char *context, struct k8s_access *a, struct err *err)
{
    if (!str_empty(s->config->kind) && !str_eq(s->config->kind, "Config"))
        return err_set(err, -EINVAL, "kind: expected Config, got %s", s->config->kind);
    if (!str_empty(s->config->api_version) && !str_eq(s->config->api_version, "v1"))
        return err_set(err, -EINVAL, "apiVersion: expected v1, got %s", s->config->api_version);
    int ret = choose_context(s, context, err);
    ret = ret ? ret : choose_cluster(s, err);
    ret = ret ? ret : choose_user(s, err);
    ret = ret ? ret : refuse_unsupported(s, err);
    ret = ret ? ret : read_server(s, a, err);
    a->identity = NEW(struct k8s_identity);
    ret = ret ? ret : take_cluster(s, a->identity, err);
    ret = ret || !s->user ? ret : kubeconfig_take_user(s, a->identity, err);
    ret = ret || !s->user ? ret : take_plugin(s, a->identity, err);
    ret = ret || !s->user ? ret : take_impersonation(s, a, err);
    ret = ret || s->paths_only ? ret : read_tls(s, a, err);
    ret = ret || s->paths_only ? ret : read_token(s, a, err);
    if (ret < 0)
        return ret;
    a->proxy = xstrdup(str_empty(s->cluster->proxy_url) ? NULL : s->cluster->proxy_url);
    a->namespace = xstrdup(str_empty(s->context->namespace) ? NULL : s->context->namespace);
    a->context = xstrdup(str_or(s->config->contexts.items[s->context_at].name, ""));
    return 0;
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

static int kubeconfig_decode(const char *name, const char *dir, const void *data, size_t len, const char *context,
                             bool paths_only, struct k8s_access *a, struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(2 * LIMIT_KUBECONFIG_BYTES);
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new(name, data, len);
    yaml_reader_last_counts(reader);
    int ret = yaml_only(reader, &json, err);
    if (ret < 0)
        return err_wrap(err, "kubeconfig");
    if (ret == YAML_END)
        return err_set(err, -EINVAL, "kubeconfig %s: the file is empty", name);
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_KUBECONFIG_BYTES);
    struct kubeconfig config;
    ret = json_decode(&kubeconfig_type, json.data, json.len, NULL, arena, &config, err);
    if (ret == 0) {
        struct source s = { .dir = dir, .config = &config, .paths_only = paths_only };
        ret = interpret(&s, context, a, err);
    }
    return ret < 0 ? err_wrap(err, "kubeconfig %s", name) : 0;
}

int k8s_kubeconfig_parse(const char *name, const char *dir, const void *data, size_t len, const char *context,
                         struct k8s_access **ret_access, struct err *err)
{
    AUTO(k8s_access_free) struct k8s_access *a = NEW(struct k8s_access);
    struct err local = ERR_INIT;
    int ret = kubeconfig_decode(name, dir, data, len, context, false, a, &local);
    if (ret < 0) {
        err_copy(err, &local);
        return ret;
    }
    *ret_access = TAKE_PTR(a);
    return 0;
}

static char *kubeconfig_dir(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? xstrndup(path, slash > path ? (size_t)(slash - path) : 1) : xstrdup(".");
}

int k8s_kubeconfig_load(const char *path, const char *context, struct k8s_access **ret_access, struct err *err)
{
    AUTO(buf_done) struct buf data = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    struct err local = ERR_INIT;
    int ret = file_read(AT_FDCWD, path, &data, &local);
    if (ret < 0) {
        err_wrap(&local, "kubeconfig");
        err_copy(err, &local);
        return ret;
    }
    AUTO(free) char *dir = kubeconfig_dir(path);
    return k8s_kubeconfig_parse(path, dir, data.data, data.len, context, ret_access, err);
}

int k8s_kubeconfig_identity_file(const char *path, char **ret_file, struct err *err)
{
    AUTO(buf_done) struct buf data = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(k8s_access_free) struct k8s_access *a = NEW(struct k8s_access);
    AUTO(free) char *dir = kubeconfig_dir(path);
    int ret = file_read(AT_FDCWD, path, &data, err);
    ret = ret ? ret : kubeconfig_decode(path, dir, data.data, data.len, NULL, true, a, err);
    if (ret == 0)
        *ret_file = xstrdup(k8s_access_identity_file(a));
    return ret;
}

static void wipe_authorization(struct k8s_access *a)
{
    if (a->authorization)
        explicit_bzero(a->authorization, strlen(a->authorization));
    free(a->authorization);
    a->authorization = NULL;
}

static int renew_token(struct k8s_access *a, struct err *err)
{
    char *authorization = NULL;
    if (identity_read_token(a->identity, &authorization, err) < 0)
        return err_wrap(err, "tokenFile");
    wipe_authorization(a);
    a->authorization = authorization;
    return 0;
}

int access_renew(struct k8s_access *a, struct err *err)
{
    const int token = identity_token_changed(a->identity) ? renew_token(a, err) : 0;
    /* A transient error can recur in every call, so the certificates must not wait for it. Any other error occurs
     * once, and the next call reads them. */
    if ((token < 0 && !errno_is_transient(token)) || !identity_tls_changed(a->identity))
        return token;
    struct http_tls *tls = NULL;
    int ret = identity_read_tls(a->identity, &tls, err);
    if (ret < 0)
        return ret;
    http_tls_unref(a->tls); /* requests under way have references of their own */
    a->tls = tls;
    return ACCESS_RENEWED;
}

static void origin_set_text(struct identity_origin *o, const char *text)
{
    *o = (struct identity_origin){ .text = xstrdup(str_empty(text) ? NULL : text),
                                   .text_len = strlen(str_or(text, "")) };
}

static void origin_wipe_text(struct identity_origin *o)
{
    if (o->text)
        explicit_bzero(o->text, o->text_len);
    free(o->text);
}

int access_take(struct k8s_access *a, const char *token, const char *certificate, const char *key, struct err *err)
{
    struct identity_origin *cert_at = &a->identity->origins[IDENTITY_CERT],
                           *key_at = &a->identity->origins[IDENTITY_KEY];
    struct identity_origin former_cert = *cert_at, former_key = *key_at;
    struct http_tls *tls = NULL;
    origin_set_text(cert_at, certificate);
    origin_set_text(key_at, key);
    const bool same = str_eq(cert_at->text, former_cert.text) && str_eq(key_at->text, former_key.text);
    if (!same && identity_read_tls(a->identity, &tls, err) < 0) {
        origin_wipe_text(cert_at);
        origin_wipe_text(key_at);
        *cert_at = former_cert;
        *key_at = former_key;
        return err->code;
    }
    origin_wipe_text(&former_cert);
    origin_wipe_text(&former_key);
    wipe_authorization(a);
    a->authorization = str_empty(token) ? NULL : xasprintf("Bearer %s", token);
    if (same)
        return 0;
    http_tls_unref(a->tls);
    a->tls = tls;
    return ACCESS_RENEWED;
}

struct http_header *access_headers(const struct k8s_access *a, const char *accept, const char *content_type,
                                   size_t *ret_len)
{
    struct http_header *headers = xcalloc(2 + strv_len(a->impersonation) / 2, sizeof(*headers));
    size_t len = 0;

    headers[len++] = (struct http_header){ "Accept", accept };
    if (content_type)
        headers[len++] = (struct http_header){ "Content-Type", content_type };
    for (char **header = a->impersonation; header && *header; header += 2)
        headers[len++] = (struct http_header){ header[0], header[1] };
    *ret_len = len;
    return headers;
}

struct k8s_access *k8s_access_free(struct k8s_access *a)
{
    if (!a)
        return NULL;
    http_tls_unref(a->tls);
    free(a->server);
    free(a->proxy);
    free(a->namespace);
    free(a->context);
    strv_free(a->impersonation);
    wipe_authorization(a);
    identity_free(a->identity);
    free(a);
    return NULL;
}

/* ---- writing a kubeconfig for the cluster of another one; JSON strings are YAML strings, too ---------------- */

const char *k8s_access_identity_file(const struct k8s_access *a)
{
    const struct identity_origin *cert = &a->identity->origins[IDENTITY_CERT],
                                 *key = &a->identity->origins[IDENTITY_KEY];

    return !cert->text && !key->text && str_eq(cert->path, key->path) ? cert->path : NULL;
}

bool k8s_access_has_certificate(const struct k8s_access *a)
{
    return identity_has(a->identity, IDENTITY_CERT);
}

static void put_string(struct buf *out, const char *key, const char *value)
{
    struct json_writer w = JSON_WRITER(out);

    if (str_empty(value))
        return;
    buf_puts(out, key);
    json_write_string(&w, value);
    buf_putc(out, '\n');
}

static void put_authority(struct buf *out, const struct identity_origin *ca)
{
    struct json_writer w = JSON_WRITER(out);

    if (ca->text) {
        buf_puts(out, "    certificate-authority-data: ");
        json_write_base64(&w, ca->text, ca->text_len);
        buf_putc(out, '\n');
    } else {
        put_string(out, "    certificate-authority: ", ca->path);
    }
}

void k8s_kubeconfig_write(const struct k8s_access *cluster, const char *identity_file, struct buf *out)
{
    buf_puts(out, "apiVersion: v1\nkind: Config\nclusters:\n- name: default\n  cluster:\n");
    put_string(out, "    server: ", cluster->server);
    put_string(out, "    proxy-url: ", cluster->proxy);
    put_string(out, "    tls-server-name: ", cluster->identity->server_name);
    put_authority(out, &cluster->identity->origins[IDENTITY_CA]);
    if (cluster->identity->insecure)
        buf_puts(out, "    insecure-skip-tls-verify: true\n");
    buf_puts(out, "users:\n- name: default\n  user:\n");
    put_string(out, "    client-certificate: ", identity_file);
    put_string(out, "    client-key: ", identity_file);
    buf_puts(out, "contexts:\n- name: default\n  context:\n    cluster: default\n    user: default\n"
                  "current-context: default\n");
}
