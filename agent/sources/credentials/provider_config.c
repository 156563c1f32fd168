/* SPDX-License-Identifier: Apache-2.0 */
#include "credentials_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/duration.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"

JSON_TYPE(provider_variable, PROVIDER_VARIABLE_FIELDS);
JSON_TYPE(provider_token, PROVIDER_TOKEN_FIELDS);
JSON_TYPE(provider_spec, PROVIDER_SPEC_FIELDS);
JSON_TYPE(provider_config, PROVIDER_CONFIG_FIELDS);

static bool is_version_of(const char *api_version, const char *group)
{
    static const char *const versions[] = { "v1", "v1beta1", "v1alpha1" };
    size_t len = strlen(group);

    for (size_t i = 0; i < ARRAY_LEN(versions); i++)
        if (str_has_prefix(api_version, group) && str_eq(api_version + len, versions[i]))
            return true;
    return false;
}

static int check_token(const struct provider_spec *s, struct err *err)
{
    const struct provider_token *t = s->token;

    if (!t)
        return 0;
    if (!str_eq(s->api_version, "credentialprovider.kubelet.k8s.io/v1"))
        return err_set(err, -EINVAL, "tokenAttributes: only supported for credentialprovider.kubelet.k8s.io/v1");
    if (str_empty(t->audience))
        return err_set(err, -EINVAL, "tokenAttributes.serviceAccountTokenAudience: Required value");
    if (!t->require_account.has)
        return err_set(err, -EINVAL, "tokenAttributes.requireServiceAccount: Required value");
    if (!t->require_account.value && t->required_annotations.len)
        return err_set(err, -EINVAL,
                       "tokenAttributes.requiredServiceAccountAnnotationKeys: requireServiceAccount cannot be false "
                       "when requiredServiceAccountAnnotationKeys is set");
    if (!str_eq(t->cache_type, "ServiceAccount") && !str_eq(t->cache_type, "Token"))
        return err_set(err, -EINVAL, "tokenAttributes.cacheType: expected ServiceAccount or Token, got \"%s\"",
                       str_or(t->cache_type, ""));
    for (size_t i = 0; i < t->required_annotations.len; i++)
        for (size_t k = 0; k < t->optional_annotations.len; k++)
            if (str_eq(t->required_annotations.items[i], t->optional_annotations.items[k]))
                return err_set(err, -EINVAL,
                               "tokenAttributes: annotation key \"%s\" cannot be both required and optional",
                               t->required_annotations.items[i]);
    return 0;
}

static int check_spec(const struct provider_spec *s, struct err *err)
{
    int64_t ns = 0;

    if (!path_is_name(s->name) || strchr(s->name, ' '))
        return err_set(err, -EINVAL, "name: expected the name of a program, got \"%s\"", str_or(s->name, ""));
    if (!is_version_of(s->api_version, "credentialprovider.kubelet.k8s.io/"))
        return err_set(err, -EINVAL, "apiVersion: expected credentialprovider.kubelet.k8s.io/v1, got \"%s\"",
                       str_or(s->api_version, ""));
    if (!s->match_images.len)
        return err_set(err, -EINVAL, "matchImages: Required value: at least 1 item in matchImages is required");
    if (str_empty(s->default_cache_duration))
        return err_set(err, -EINVAL, "defaultCacheDuration: Required value");
    if (duration_parse(s->default_cache_duration, &ns) < 0 || ns < 0)
        return err_set(err, -EINVAL, "defaultCacheDuration: expected a duration such as 12h, got \"%s\"",
                       s->default_cache_duration);
    return check_token(s, err);
}

static int check_config(const struct provider_config *c, const struct json_paths *unknown, struct err *err)
{
    if (!str_eq(c->kind, "CredentialProviderConfig") || !is_version_of(c->api_version, "kubelet.config.k8s.io/"))
        return err_set(err, -EINVAL, "expected kind CredentialProviderConfig of kubelet.config.k8s.io/v1, got %s of %s",
                       str_or(c->kind, "none"), str_or(c->api_version, "none"));
    if (unknown->len)
        return err_set(err, -EINVAL, "%s: unknown field", unknown->items[0]);
    if (!c->providers.len)
        return err_set(err, -EINVAL, "providers: Required value: at least 1 item in providers is required");
    return 0;
}

struct provider_files {
    char **paths;
    const char *dir;
};

static int provider_config_read_file(const char *path, struct arena *arena,
                                     int (*each)(void *user, const struct provider_spec *spec, struct err *err),
                                     void *user, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES), json = BUF_INIT(LIMIT_JSON_BYTES);
    struct json_paths unknown = { .items = NULL };
    const struct json_decode_opts opts = { .unknown_below = "", .ret_unknown = &unknown };
    struct provider_config c = { .kind = NULL };

    int r = file_read(AT_FDCWD, path, &text, err);
    if (r == 0)
        r = yaml_to_json(path, buf_str(&text), text.len, &json, err);
    if (r < 0)
        return r;
    if (r == 0)
        r = json_decode(&provider_config_type, buf_str(&json), json.len, &opts, arena, &c, err);
    if (r >= 0)
        r = check_config(&c, &unknown, err);
    for (size_t i = 0; r == 0 && i < c.providers.len; i++) {
        r = check_spec(&c.providers.items[i], err);
        if (r == 0)
            r = each(user, &c.providers.items[i], err);
        if (r < 0)
            (void)err_wrap(err, "providers[%zu]", i);
    }
    return r < 0 ? err_wrap(err, "%s", path) : 0;
}

static int provider_collect(int dirfd, const char *name, void *user)
{
    struct provider_files *f = user;

    (void)dirfd;
    if (str_has_suffix(name, ".json") || str_has_suffix(name, ".yaml") || str_has_suffix(name, ".yml"))
        strv_pushf(&f->paths, "%s/%s", f->dir, name);
    return 0;
}

int provider_config_read(const char *path, struct arena *arena,
                         int (*each)(void *user, const struct provider_spec *spec, struct err *err), void *user,
                         struct err *err)
{
    struct provider_files files = { .paths = strv_new(), .dir = path };
    struct stat st;
    int r = 0;

    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode)) {
        r = path_each(path, provider_collect, &files, err);
        if (r == 0 && !files.paths[0])
            r = err_set(err, -ENOENT, "%s: the directory has no *.json, *.yaml or *.yml files", path);
        strv_sort(files.paths);
    } else {
        strv_push(&files.paths, path);
    }
    for (char **file = files.paths; r == 0 && *file; file++)
        r = provider_config_read_file(*file, arena, each, user, err);
    strv_free(files.paths);
    return r;
}
