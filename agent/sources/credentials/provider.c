/* SPDX-License-Identifier: Apache-2.0 */
/* provider.c - runs a credential provider plugin. A request first fetches a service account token, if the plugin
 * needs one. It then uses a cached response, or shares a run of the plugin with identical requests. */
#include "credentials_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "images/access.h"
#include "images/keyring.h"

#define RUN_DEADLINE_MS (60 * 1000)

struct provider {
    struct loop *loop;
    const struct provider_spec *spec;
    struct credentials_accounts *accounts;
    char *path;
    struct list runs, cache;
};

struct provider_cache_entry {
    struct list node; /* in provider.cache, oldest first */
    char *key;
    char *auths;
    int64_t until_boot_ms;
};

struct provider_run {
    struct list node;
    struct provider *provider;
    struct list requests;
    char *image, *account, *token, *input;
    struct proc proc;
};

/* ---- the response cache ---- */

static void provider_cache_entry_free(struct provider_cache_entry *k)
{
    list_remove(&k->node);
    free(k->key);
    free(k->auths);
    free(k);
}

static char *provider_cache_key_for(enum provider_cache_key type, const char *image, const char *account)
{
    if (type == PROVIDER_CACHE_IMAGE)
        return xasprintf("image %s\n%s", image, account);
    if (type == PROVIDER_CACHE_REGISTRY)
        return xasprintf("registry %.*s\n%s", (int)strcspn(image, "/"), image, account);
    return xasprintf("\n%s", account);
}

static const char *provider_cache_find(struct provider *p, const char *image, const char *account)
{
    const int64_t now_ms = clock_boot_ms();
    const char *found = NULL;
    struct provider_cache_entry *k;

    for (enum provider_cache_key type = 0; !found && type < PROVIDER_CACHE_NR; type++) {
        AUTO(free) char *key = provider_cache_key_for(type, image, account);
        list_each(k, &p->cache, struct provider_cache_entry, node) {
            if (k->until_boot_ms <= now_ms)
                provider_cache_entry_free(k);
            else if (str_eq(k->key, key))
                found = k->auths;
        }
    }
    return found;
}

static void provider_cache_add(struct provider *p, char *key, const char *auths, int64_t ttl_ms) /* takes key */
{
    struct provider_cache_entry *k;
    size_t len = 0;

    list_each(k, &p->cache, struct provider_cache_entry, node)
        len++;
    if (len >= LIMIT_CREDENTIALS_KEPT)
        provider_cache_entry_free(list_first(&p->cache, struct provider_cache_entry, node));
    k = NEW(struct provider_cache_entry);
    *k =
        (struct provider_cache_entry){ .key = key, .auths = xstrdup(auths), .until_boot_ms = clock_boot_ms() + ttl_ms };
    list_push_back(&p->cache, &k->node);
}

/* ---- running the plugin ---- */

static void provider_run_free(struct provider_run *r)
{
    list_remove(&r->node);
    proc_done(&r->proc);
    free(r->image);
    free(r->account);
    free(r->token);
    free(r->input);
    free(r);
}

static int provider_run_read_response(struct provider_run *r, struct buf *auths, struct err *err)
{
    struct provider_caching caching;

    if (provider_response_read(r->provider->spec, r->token, buf_str(&r->proc.out), r->proc.out.len, auths, &caching,
                               err) < 0)
        return err->code;
    if (caching.duration_ns >= NS_PER_MS)
        provider_cache_add(r->provider, provider_cache_key_for(caching.key, r->image, r->account), buf_str(auths),
                           caching.duration_ns / NS_PER_MS);
    return 0;
}

static void provider_request_finish(struct provider_request *a, const char *auths)
{
    list_remove(&a->node);
    free(TAKE_PTR(a->image));
    a->provider = NULL;
    a->fn(a, auths);
}

static void finish_run(struct provider_run *r, const char *auths, const struct err *err)
{
    struct provider_request *a;

    if (err->code)
        log_warn("image", "a credential provider has failed", "provider=%s image=%s error=" LOG_Q,
                 r->provider->spec->name, r->image, LOG_QUOTE(err->msg));
    while ((a = list_first(&r->requests, struct provider_request, node)))
        provider_request_finish(a, err->code ? NULL : auths);
    provider_run_free(r);
}

static void run_on_exit(struct proc *proc, const struct proc_exit *exit)
{
    struct provider_run *r = container_of(proc, struct provider_run, proc);
    AUTO(buf_done) struct buf auths = BUF_INIT(LIMIT_IMAGE_AUTH_BYTES);
    struct err err = ERR_INIT;

    if (exit->timed_out)
        (void)err_set(&err, -ETIMEDOUT, "context deadline exceeded");
    else if (exit->code)
        (void)err_set(&err, -EIO, "exit status %d: %s", exit->code, buf_str(&proc->error_out));
    else
        (void)provider_run_read_response(r, &auths, &err);
    finish_run(r, buf_str(&auths), &err);
}

static char *provider_request_encode(const struct provider_spec *s, const char *image,
                                     const struct credentials_account *account, const struct json_map *annotations)
{
    struct buf out = BUF_INIT(LIMIT_IMAGE_AUTH_BYTES);
    struct json_writer w = JSON_WRITER(&out);

    json_write_object(&w);
    json_write_key_string(&w, "kind", "CredentialProviderRequest");
    json_write_key_string(&w, "apiVersion", s->api_version);
    json_write_key_string(&w, "image", image);
    if (account && !str_empty(account->token))
        json_write_key_string(&w, "serviceAccountToken", account->token);
    if (annotations->len) {
        json_write_key(&w, "serviceAccountAnnotations");
        json_encode_value(&json_map_type, annotations, &w);
    }
    json_write_end(&w);
    return buf_take(&out);
}

static int run_start(struct provider_run *r, struct err *err)
{
    const struct provider_spec *s = r->provider->spec;
    AUTO(strv_free) char **argv = strv_new();
    AUTO(strv_free) char **env = strv_new();

    for (size_t i = 0; i < s->env.len; i++)
        strv_pushf(&env, "%s=%s", str_or(s->env.items[i].name, ""), str_or(s->env.items[i].value, ""));
    strv_add_variables(&env, environ);
    strv_push(&argv, r->provider->path);
    for (size_t i = 0; i < s->args.len; i++)
        strv_push(&argv, s->args.items[i]);
    const struct proc_spec spec = { .path = r->provider->path,
                                    .argv = (const char *const *)argv,
                                    .env = (const char *const *)env };
    const struct proc_opts opts = { .deadline_ms = RUN_DEADLINE_MS,
                                    .capture_out = true,
                                    .capture_error = true,
                                    .capture_max_bytes = LIMIT_IMAGE_AUTH_BYTES,
                                    .input = r->input,
                                    .input_len = strlen(r->input) };
    return proc_start(&r->proc, &spec, &opts, err);
}

/* ---- requests ---- */

/* A response may depend on the service account as well as on the image. As in the kubelet, the pod is not part of
 * the cache key. */
static char *account_key(const struct provider_request *a, const struct credentials_account *account,
                         const struct json_map *annotations)
{
    struct buf key = BUF_INIT(SIZE_MAX / 2);

    if (!account || str_empty(account->token))
        return xstrdup("");
    buf_printf(&key, "%s/%s %s", a->pod->metadata.namespace, a->pod->spec.service_account_name,
               str_or(account->uid, ""));
    for (size_t i = 0; i < annotations->len; i++)
        buf_printf(&key, "\n%zu:%s=%zu:%s", strlen(annotations->items[i].key), annotations->items[i].key,
                   strlen(annotations->items[i].value), annotations->items[i].value);
    if (str_eq(a->provider->spec->token->cache_type, "Token"))
        buf_printf(&key, "\n%s", account->token);
    return buf_take(&key);
}

static void provider_request_dispatch(struct provider_request *a, const struct credentials_account *account,
                                      const struct json_map *annotations)
{
    struct provider *p = a->provider;
    AUTO(free) char *key = account_key(a, account, annotations);
    const char *token = account ? str_or(account->token, "") : "";
    const char *cached = provider_cache_find(p, a->image, key);
    struct provider_run *r;
    struct err err = ERR_INIT;

    if (account && token[0])
        a->owner = rt_access_account_owner(a->pod->metadata.namespace, a->pod->spec.service_account_name, account->uid);
    if (cached) {
        AUTO(free) char *auths = xstrdup(cached);
        provider_request_finish(a, auths);
        return;
    }
    list_each(r, &p->runs, struct provider_run, node)
        if (str_eq(r->image, a->image) && str_eq(r->account, key) && str_eq(r->token, token)) {
            list_push_back(&r->requests, &a->node);
            return;
        }
    r = NEW(struct provider_run);
    r->provider = p;
    r->image = xstrdup(a->image);
    r->account = TAKE_PTR(key);
    r->token = xstrdup(token);
    r->input = provider_request_encode(p->spec, a->image, account, annotations);
    list_init(&r->requests);
    list_push_back(&r->requests, &a->node);
    list_push_back(&p->runs, &r->node);
    proc_init(&r->proc, p->loop, "credential provider", run_on_exit);
    if (run_start(r, &err) < 0)
        finish_run(r, NULL, &err);
}

/* Returns false if a required annotation is missing, which lets workloads opt out. */
static bool choose_annotations(const struct provider_token *t, const struct json_map *all, struct json_pair *items,
                               struct json_map *ret)
{
    *ret = (struct json_map){ .items = items };
    for (size_t i = 0; i < t->required_annotations.len + t->optional_annotations.len; i++) {
        const bool required = i < t->required_annotations.len;
        const char *key = required ? t->required_annotations.items[i]
                                   : t->optional_annotations.items[i - t->required_annotations.len];
        const char *value = json_map_get(all, key);
        if (value)
            items[ret->len++] = (struct json_pair){ key, value };
        else if (required)
            return false;
    }
    return true;
}

static void provider_on_account(void *user, const struct err *err, const struct credentials_account *account)
{
    struct provider_request *a = user;
    const struct provider_token *t = a->provider->spec->token;
    AUTO(free)
    struct json_pair *items = xcalloc(t->required_annotations.len + t->optional_annotations.len + 1, sizeof(*items));
    struct json_map annotations;

    a->account = false;
    if (err) {
        log_warn("image", "a credential provider is skipped", "provider=%s image=%s pod=%s/%s error=" LOG_Q,
                 a->provider->spec->name, a->image, a->pod->metadata.namespace, a->pod->metadata.name,
                 LOG_QUOTE(err->msg));
        provider_request_finish(a, NULL);
        return;
    }
    if (!choose_annotations(t, account->annotations, items, &annotations))
        provider_request_finish(a, NULL);
    else
        provider_request_dispatch(a, account, &annotations);
}

void provider_start(struct provider_request *a, struct provider *p, const struct k8s_pod *pod, const char *image)
{
    static const struct json_map no_annotations;
    const struct provider_token *t = p->spec->token;
    const bool has_account = p->accounts && !str_empty(pod->spec.service_account_name);
    bool matches = false;

    a->provider = p;
    a->image = xstrdup(image);
    a->pod = pod;
    list_init(&a->node);
    for (size_t i = 0; i < p->spec->match_images.len; i++)
        if (rt_keyring_matches(p->spec->match_images.items[i], image))
            matches = true;
    const bool lacks_account = t && t->require_account.value && !has_account;
    if (!matches || lacks_account) {
        provider_request_finish(a, NULL);
    } else if (t && has_account) {
        a->account = true;
        p->accounts->fetch(p->accounts, pod, t->audience, provider_on_account, a);
    } else {
        provider_request_dispatch(a, NULL, &no_annotations);
    }
}

/* A run continues even if no request is left, because its response may be cached. */
void provider_stop(struct provider_request *a)
{
    if (!a->provider)
        return;
    if (a->account)
        a->provider->accounts->forget(a->provider->accounts, a);
    list_remove(&a->node);
    free(TAKE_PTR(a->image));
    a->provider = NULL;
}

/* ---- the plugin ---- */

int provider_new(struct loop *loop, const char *dir, const struct provider_spec *spec,
                 struct credentials_accounts *accounts, struct provider **ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, spec->name);

    if (access(path, X_OK) < 0)
        return err_errno(err, errno, "plugin binary executable %s", path);
    struct provider *p = NEW(struct provider);
    *p = (struct provider){ .loop = loop, .spec = spec, .accounts = accounts, .path = TAKE_PTR(path) };
    list_init(&p->runs);
    list_init(&p->cache);
    *ret = p;
    return 0;
}

struct provider *provider_free(struct provider *p)
{
    if (!p)
        return NULL;
    list_destroy(&p->runs, struct provider_run, node, provider_run_free);
    list_destroy(&p->cache, struct provider_cache_entry, node, provider_cache_entry_free);
    free(p->path);
    free(p);
    return NULL;
}

const char *provider_name(const struct provider *p)
{
    return p->spec->name;
}
