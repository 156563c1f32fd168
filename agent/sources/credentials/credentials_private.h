/* SPDX-License-Identifier: Apache-2.0 */
/* credentials_private.h - the sources of credentials. Private to credentials/. */
#pragma once

#include "base/file.h"
#include "base/json.h"
#include "base/list.h"
#include "credentials/credentials.h"
#include "environment/reference.h"
#include "images/keyring.h"

struct err;
struct loop;

/* ---- provider_config.c: kind CredentialProviderConfig of kubelet.config.k8s.io/v1 ---- */
#define PROVIDER_VARIABLE_FIELDS(F)         \
    F(value, const char *, name, "name", 0) \
    F(value, const char *, value, "value", 0)
JSON_STRUCT(provider_variable, PROVIDER_VARIABLE_FIELDS);

#define PROVIDER_TOKEN_FIELDS(F)                                                             \
    F(value, const char *, audience, "serviceAccountTokenAudience", 0)                       \
    F(value, const char *, cache_type, "cacheType", 0)                                       \
    F(value, struct opt_bool, require_account, "requireServiceAccount", 0)                   \
    F(values, const char *, required_annotations, "requiredServiceAccountAnnotationKeys", 0) \
    F(values, const char *, optional_annotations, "optionalServiceAccountAnnotationKeys", 0)
JSON_STRUCT(provider_token, PROVIDER_TOKEN_FIELDS);

#define PROVIDER_SPEC_FIELDS(F)                                               \
    F(value, const char *, name, "name", 0)                                   \
    F(values, const char *, match_images, "matchImages", 0)                   \
    F(value, const char *, default_cache_duration, "defaultCacheDuration", 0) \
    F(value, const char *, api_version, "apiVersion", 0)                      \
    F(values, const char *, args, "args", 0)                                  \
    F(objects, provider_variable, env, "env", 0)                              \
    F(object, provider_token, token, "tokenAttributes", 0)
JSON_STRUCT(provider_spec, PROVIDER_SPEC_FIELDS);

#define PROVIDER_CONFIG_FIELDS(F)                        \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(value, const char *, kind, "kind", 0)              \
    F(objects, provider_spec, providers, "providers", 0)
JSON_STRUCT(provider_config, PROVIDER_CONFIG_FIELDS);

/* Reads a file, or all *.json, *.yaml and *.yml files of a directory sorted by name, and calls each() for every
 * provider. spec is allocated in the arena. Errors name the file and the field. */
int provider_config_read(const char *path, struct arena *arena,
                         int (*each)(void *user, const struct provider_spec *spec, struct err *err), void *user,
                         struct err *err);

/* ---- provider_response.c: kind CredentialProviderResponse ---- */

/* The values of cacheKeyType, the most specific one first. */
enum provider_cache_key { PROVIDER_CACHE_IMAGE, PROVIDER_CACHE_REGISTRY, PROVIDER_CACHE_GLOBAL, PROVIDER_CACHE_NR };
struct provider_caching {
    enum provider_cache_key key;
    int64_t duration_ns;
};
/* Appends the credentials to ret_auths in the format of a .dockercfg. token is the service account token that the
 * plugin was given, or "". Returns 0, -EINVAL or -E2BIG. Error messages contain no credentials. */
int provider_response_read(const struct provider_spec *spec, const char *token, const char *text, size_t len,
                           struct buf *ret_auths, struct provider_caching *ret_caching, struct err *err);

/* ---- provider.c: a plugin that returns credentials for images ----
 *
 * It reads a CredentialProviderRequest from standard input and writes a CredentialProviderResponse. The response is
 * cached for as long as it allows; equal requests at the same time share a run. */

struct provider;

/* spec is borrowed until provider_free(). Returns -ENOENT or -EACCES if the plugin is missing or not executable. */
int provider_new(struct loop *loop, const char *dir, const struct provider_spec *spec,
                 struct credentials_accounts *accounts, struct provider **ret, struct err *err);
struct provider *provider_free(struct provider *p); /* Returns NULL. No request may be pending. */

const char *provider_name(const struct provider *p);

struct provider_request; /* The caller embeds and zeroes it. */
/* auths has the format of a .dockercfg. It is NULL if there are no credentials, or after an error, which is logged.
 * The callback may run before provider_start() returns. */
typedef void (*provider_fn)(struct provider_request *a, const char *auths);
struct provider_request {
    provider_fn fn;
    char *owner; /* The service account whose token the plugin got, or NULL. The caller frees it. */
    /* private */
    struct provider *provider; /* NULL: not running */
    struct list node;          /* in provider_run.requests */
    char *image;
    const struct k8s_pod *pod;
    bool account; /* The service account is being fetched. */
};
/* image is a name such as "docker.io/library/busybox". pod is borrowed until the callback or provider_stop(). */
void provider_start(struct provider_request *a, struct provider *p, const struct k8s_pod *pod, const char *image);
void provider_stop(struct provider_request *a);

/* ---- credentials.c: the node's credentials file, which is the first one found on the kubelet's search path ---- */
enum { NODE_FILE_CANDIDATES = 8 };

struct node_file {
    struct {
        char *path;
        struct file_stamp seen;
    } candidates[NODE_FILE_CANDIDATES]; /* in search order; the second half has the .dockercfg format */
    bool read;
    size_t used;                /* the index of the file that keyring was read from */
    struct rt_keyring *keyring; /* NULL: there is none */
};
/* If root_dir is NULL, no file is read. */
void node_file_init(struct node_file *f, const char *root_dir);
void node_file_done(struct node_file *f);

/* Reads the files again if one has changed. An unreadable file is logged, and its last contents stay in use: it may
 * just be being written. A transient error is returned if there are no earlier contents. *ret is borrowed until the
 * next call, and is NULL if there is no file. */
int node_file_keyring(struct node_file *f, struct rt_keyring **ret, struct err *err);
