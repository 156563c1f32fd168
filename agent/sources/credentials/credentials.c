/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.c - looks up the credentials for an image. Secrets and files are read at once. Then all plugins run
 * concurrently, and the last response ends the search. */
#include "credentials/credentials.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/fiber.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "credentials_private.h"
#include "images/access.h"
#include "images/ref.h"
#include "k8s/object.h"
#include "k8s/secret.h"
#include "rt/backend.h"

/* ---- pull secrets ---- */

static const struct {
    const char *type, *key;
    enum rt_keyring_form form;
} forms[] = {
    { "kubernetes.io/dockerconfigjson", ".dockerconfigjson", RT_DOCKERCONFIGJSON },
    { "kubernetes.io/dockercfg", ".dockercfg", RT_DOCKERCFG },
};

/* Adds the secrets in set to the keyring. Returns -EINVAL if one is invalid, and the message names it. */
static int secrets_read(struct rt_keyring *k, const struct fetched_set *set, struct err *err)
{
    if (!set)
        return 0;
    for (size_t i = 0; i < set->len; i++) {
        const struct k8s_secret *secret =
            set->items[i].kind == REFERENCE_SECRET ? K8S_OBJECT_AS(set->items[i].object, k8s_secret) : NULL;
        if (!secret)
            continue;
        AUTO(free)
        char *owner = rt_access_secret_owner(secret->metadata.namespace, secret->metadata.name, secret->metadata.uid);
        if (rt_keyring_set_owner(k, owner, err) < 0)
            return err_wrap(err, "secret \"%s\"", str_or(secret->metadata.name, ""));
        for (size_t n = 0; n < ARRAY_LEN(forms); n++) {
            const struct json_bytes *bytes = json_bytes_map_get(&secret->data, forms[n].key);
            const char *text = json_map_get(&secret->string_data, forms[n].key);
            if (!str_eq(secret->type, forms[n].type))
                continue;
            int r = 0;
            if (bytes && bytes->len > 0)
                r = rt_keyring_add(k, forms[n].form, (const char *)bytes->data, bytes->len, err);
            if (r >= 0 && !str_empty(text))
                r = rt_keyring_add(k, forms[n].form, text, strlen(text), err);
            if (r < 0)
                return err_wrap(err, "secret \"%s\"", str_or(secret->metadata.name, ""));
        }
    }
    return 0;
}

/* ---- the node's credentials file ---- */

/* The relative paths refer to the working directory. */
void node_file_init(struct node_file *f, const char *root_dir)
{
    const char *home = str_or(getenv("HOME"), "/root");

    *f = (struct node_file){ .read = !root_dir };
    if (!root_dir)
        return;
    f->candidates[0].path = xasprintf("%s/config.json", root_dir);
    f->candidates[1].path = xstrdup("config.json");
    f->candidates[2].path = xasprintf("%s/.docker/config.json", home);
    f->candidates[3].path = xstrdup("/.docker/config.json");
    f->candidates[4].path = xasprintf("%s/.dockercfg", root_dir);
    f->candidates[5].path = xstrdup(".dockercfg");
    f->candidates[6].path = xasprintf("%s/.dockercfg", home);
    f->candidates[7].path = xstrdup("/.dockercfg");
}

void node_file_done(struct node_file *f)
{
    for (size_t i = 0; i < NODE_FILE_CANDIDATES; i++)
        free(f->candidates[i].path);
    rt_keyring_free(f->keyring);
}

/* Returns 0 and a keyring, or -ENOENT if the file is missing or is another program's config.json. Any other error
 * means that the file is unreadable. */
static int node_file_read(const struct node_file *f, size_t candidate, struct rt_keyring **ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_IMAGE_AUTH_BYTES);
    AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();
    const enum rt_keyring_form form = candidate < NODE_FILE_CANDIDATES / 2 ? RT_DOCKERCONFIGJSON : RT_DOCKERCFG;

    int r = file_read(AT_FDCWD, f->candidates[candidate].path, &text, err);
    if (r == 0)
        r = rt_keyring_add(k, form, buf_str(&text), text.len, err);
    if (r == 0 && rt_keyring_is_empty(k))
        return -ENOENT;
    if (r == 0)
        *ret = TAKE_PTR(k);
    return r;
}

int node_file_keyring(struct node_file *f, struct rt_keyring **ret, struct err *err)
{
    struct rt_keyring *found = NULL;
    bool changed = !f->read;
    size_t i = 0;

    f->read = true;
    for (size_t k = 0; k < NODE_FILE_CANDIDATES && f->candidates[k].path; k++) {
        const struct file_stamp now = file_stamp(f->candidates[k].path);
        if (!file_stamp_eq(&now, &f->candidates[k].seen))
            changed = true;
        f->candidates[k].seen = now;
    }
    *ret = f->keyring;
    if (!changed)
        return 0;
    for (; !found && i < NODE_FILE_CANDIDATES; i++) {
        struct err cause = ERR_INIT;
        int r = node_file_read(f, i, &found, &cause);
        if (r == 0 || r == -ENOENT || r == -ENOTDIR)
            continue;
        if (errno_is_transient(r)) { /* The next call reads the files again. */
            f->read = false;
            return f->keyring ? 0
                              : err_errno(err, -r, "read the node's registry credentials %s", f->candidates[i].path);
        }
        const bool keeps = f->keyring && f->used == i;
        log_warn("image", "cannot read the node's registry credentials file", "file=%s then=" LOG_Q " error=" LOG_Q,
                 f->candidates[i].path,
                 LOG_QUOTE(keeps ? "the previous credentials stay in use" : "the file is skipped"),
                 LOG_QUOTE(cause.msg));
        if (keeps)
            return 0;
    }
    rt_keyring_free(f->keyring);
    *ret = f->keyring = found;
    f->used = i - 1;
    return 0;
}

/* ---- searching for credentials ---- */

struct credentials {
    struct loop *loop;
    const char *providers_dir; /* valid only while the configuration is read */
    struct credentials_accounts *accounts;
    struct node_file file; /* A worker owns it while file_reads is not empty. */
    struct fiber_group file_read;
    struct arena *arena; /* holds the providers' configuration */
    struct provider **providers;
    size_t providers_len, providers_cap;
    struct list searches;
};

struct provider_query {
    struct provider_request request;
    struct search *search;
};

struct auth_list {
    struct rt_auth *items;
    size_t len, cap;
};

struct search {
    struct rt_op op;
    struct list node;
    struct credentials *credentials;
    char *image;
    struct auth_list found, others; /* As in struct rt_auths. */
    struct arena *arena;            /* holds the credentials that were found */
    struct rt_keyring *provided;    /* the credentials from plugins */
    struct provider_query *queries; /* one per provider */
    size_t pending;
    bool awaits_node_file;
    struct loop_defer end;
    struct err err;
    credentials_done_fn done;
    void *user;
};

static void search_free(struct search *s)
{
    for (size_t i = 0; i < s->credentials->providers_len; i++) {
        provider_stop(&s->queries[i].request);
        free(s->queries[i].request.owner);
    }
    loop_defer_stop(&s->end);
    list_remove(&s->node);
    rt_keyring_free(s->provided);
    (void)arena_unref(s->arena);
    free(s->found.items);
    free(s->others.items);
    free(s->queries);
    free(s->image);
    free(s);
}

/* Copies the credentials, because the keyring may be freed first. An incomplete copy is an error, because a
 * credential without its owner would count as the node's. */
static void append_auths(struct search *s, struct auth_list *list, const struct rt_auth *items, size_t len)
{
    list->items = xgrow(list->items, &list->cap, list->len + len, sizeof(*list->items));
    for (size_t i = 0; i < len; i++)
        list->items[list->len++] = rt_auth_copy(s->arena, &items[i]);
    if (arena_failed(s->arena) && !s->err.code)
        (void)err_set(&s->err, -E2BIG, "too many registry credentials");
}

static void append_matching_auths(struct search *s, struct rt_keyring *k)
{
    const struct rt_auths found = k ? rt_keyring_find(k, s->image) : (struct rt_auths){ .len = 0 };

    append_auths(s, &s->found, found.items, found.len);
    append_auths(s, &s->others, found.others, found.others_len);
}

static void search_on_end(struct loop_defer *d)
{
    struct search *s = container_of(d, struct search, end);
    struct rt_auths all;

    append_matching_auths(s, s->provided);
    all = (struct rt_auths){ s->found.items, s->found.len, s->others.items, s->others.len };
    if (s->err.code)
        s->done(s->user, &s->err, NULL);
    else
        s->done(s->user, NULL, &all);
    search_free(s);
}

static void search_cancel(struct rt_op *op)
{
    struct search *s = container_of(op, struct search, op);

    for (size_t i = 0; i < s->credentials->providers_len; i++)
        provider_stop(&s->queries[i].request);
    (void)err_set(&s->err, -ECANCELED, "cancelled");
    loop_defer_start(&s->end);
}

static void search_source_done(struct search *s)
{
    s->pending--;
    if (s->pending == 0)
        loop_defer_start(&s->end);
}

static void search_on_provided(struct provider_request *a, const char *auths)
{
    struct search *s = container_of(a, struct provider_query, request)->search;
    struct err err = ERR_INIT;

    if (auths) {
        int r = rt_keyring_set_owner(s->provided, a->owner, &err);

        if (r >= 0)
            r = rt_keyring_add(s->provided, RT_DOCKERCFG, auths, strlen(auths), &err);
        if (r < 0)
            log_warn("image", "cannot parse the credentials from a provider", "image=%s error=" LOG_Q, s->image,
                     LOG_QUOTE(err.msg));
    }
    search_source_done(s);
}

/* Plugins get the name without tag and digest. */
static void query_providers(struct search *s, const struct k8s_pod *pod)
{
    char name[RT_IMAGE_REF_TEXT_MAX];
    struct rt_image_ref ref;

    if (rt_image_ref_local(s->image) || rt_image_ref_parse(s->image, &ref, NULL) < 0)
        return;
    rt_image_ref_name(&ref, name);
    for (size_t i = 0; i < s->credentials->providers_len; i++) {
        s->pending++;
        provider_start(&s->queries[i].request, s->credentials->providers[i], pod, name);
    }
}

struct node_file_read {
    struct node_file *file;
    struct rt_keyring *keyring; /* borrowed from the file */
};

static int node_file_run_read(void *user, struct err *err)
{
    struct node_file_read *read = user;

    return node_file_keyring(read->file, &read->keyring, err);
}

static void read_node_file(void *user)
{
    struct credentials *c = user;
    struct node_file_read read = { .file = &c->file };
    struct err err = ERR_INIT;
    struct search *s;

    const int r = fiber_run_on_worker(WORKER_READ, node_file_run_read, &read, &err);
    if (fiber_is_cancelled())
        return;

    list_each(s, &c->searches, struct search, node) {
        if (!s->awaits_node_file)
            continue;
        s->awaits_node_file = false;
        if (r >= 0)
            append_matching_auths(s, read.keyring);
        else if (!s->err.code)
            err_copy(&s->err, &err);
        search_source_done(s);
    }
}

/* Searches share a read that is in progress. */
static void query_node_file(struct search *s)
{
    struct credentials *c = s->credentials;

    s->pending++;
    s->awaits_node_file = true;
    if (!fiber_group_is_empty(&c->file_read))
        return;
    SUBJECT_SCOPE(0);
    fiber_spawn(&c->file_read, c->loop, "credentials", read_node_file, c);
}

struct rt_op *credentials_find(struct credentials *c, const struct k8s_pod *pod, const char *image,
                               const struct fetched_set *set, credentials_done_fn done, void *user)
{
    AUTO(rt_keyring_free) struct rt_keyring *secrets = rt_keyring_new();
    struct search *s = NEW(struct search);

    *s = (struct search){ .op = { .cancel = search_cancel },
                          .credentials = c,
                          .image = xstrdup(image),
                          .arena = arena_new(LIMIT_IMAGE_AUTH_BYTES),
                          .provided = rt_keyring_new(),
                          .queries = xcalloc(c->providers_len + 1, sizeof(*s->queries)),
                          .pending = 1,
                          .done = done,
                          .user = user };
    list_push_back(&c->searches, &s->node);
    loop_defer_init(&s->end, c->loop, "credentials", search_on_end);
    for (size_t i = 0; i < c->providers_len; i++)
        s->queries[i] = (struct provider_query){ .request = { .fn = search_on_provided }, .search = s };
    if (secrets_read(secrets, set, &s->err) == 0) {
        append_matching_auths(s, secrets);
        query_node_file(s);
        query_providers(s, pod);
    }
    search_source_done(s);
    return &s->op;
}

static int add_provider(void *user, const struct provider_spec *spec, struct err *err)
{
    struct credentials *c = user;

    for (size_t i = 0; i < c->providers_len; i++)
        if (str_eq(provider_name(c->providers[i]), spec->name))
            return err_set(err, -EEXIST, "name: duplicate value \"%s\"", spec->name);
    c->providers = xgrow(c->providers, &c->providers_cap, c->providers_len + 1, sizeof(*c->providers));
    int r = provider_new(c->loop, c->providers_dir, spec, c->accounts, &c->providers[c->providers_len], err);
    if (r == 0)
        c->providers_len++;
    return r;
}

int credentials_new(const struct credentials_opts *opts, struct credentials **ret, struct err *err)
{
    AUTO(credentials_free) struct credentials *c = NEW(struct credentials);
    int r = 0;

    c->loop = opts->loop;
    c->accounts = opts->accounts;
    c->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    list_init(&c->searches);
    node_file_init(&c->file, opts->root_dir);
    if (!str_empty(opts->providers) || !str_empty(opts->providers_dir)) {
        c->providers_dir = str_or(opts->providers_dir, "");
        if (str_empty(opts->providers) || str_empty(opts->providers_dir))
            return err_set(err, -EINVAL,
                           "--image-credential-provider-config and --image-credential-provider-bin-dir: "
                           "expected both or none");
        r = provider_config_read(opts->providers, c->arena, add_provider, c, err);
    }
    if (r == 0)
        *ret = TAKE_PTR(c);
    return r;
}

struct credentials *credentials_free(struct credentials *c)
{
    if (!c)
        return NULL;
    list_destroy(&c->searches, struct search, node, search_free);
    for (size_t i = 0; i < c->providers_len; i++)
        provider_free(c->providers[i]);
    free(c->providers);
    if (!fiber_group_is_empty(&c->file_read)) {
        fiber_group_cancel(&c->file_read);
        worker_drain(c->loop); /* The worker uses c->file. */
    }
    node_file_done(&c->file);
    (void)arena_unref(c->arena);
    free(c);
    return NULL;
}
