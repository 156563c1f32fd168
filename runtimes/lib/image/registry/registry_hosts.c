/* SPDX-License-Identifier: Apache-2.0 */
/* registry_hosts.c - the registry object: its list of hosts, their credentials, and their failures. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/utf8.h"
#include "base/work.h"
#include "image/keyring.h"
#include "image/rewrite.h"
#include "registry.h"

/* The failures of all hosts share this much of an error. The callers' context needs the rest. */
#define FAILURES_TEXT_BYTES 700
#define FAILURE_MIN_BYTES   30

struct registry_failure {
    struct list node;
    char *path, *source, *message;
    int code;
};

struct hosts_loading {
    struct work work;
    struct registry *registry;
    struct hosts_query query;
    struct hosts hosts;
};

/* ---- the object ---- */

static const struct rt_auth *registry_copy_auths(struct arena *arena, const struct rt_auth *items, size_t len)
{
    struct rt_auth *copy = arena_alloc(arena, (len + 1) * sizeof(*copy));
    for (size_t i = 0; i < len; i++)
        copy[i] = rt_auth_copy(arena, &items[i]);
    return copy;
}

static struct hosts_query registry_copy_query(struct arena *arena, const struct hosts_query *query)
{
    const size_t len = strv_len(query->hosts_dirs);
    char **dirs = arena_alloc(arena, (len + 1) * sizeof(*dirs));
    for (size_t i = 0; i < len; i++)
        dirs[i] = arena_strdup(arena, query->hosts_dirs[i]);
    return (struct hosts_query){
        .domain = arena_strdup(arena, query->domain),
        .hosts_dirs = dirs,
        .certs_dir = arena_strdup(arena, query->certs_dir),
    };
}

struct registry *registry_new(const struct registry_opts *opts)
{
    struct registry *r = NEW(struct registry);
    struct arena *arena = r->arena = arena_new(SIZE_MAX); /* The keyring has limited the credentials. */
    const struct hosts_query query = { opts->ref->domain, opts->hosts_dirs, opts->certs_dir };
    char text[RT_IMAGE_REF_TEXT_MAX];
    rt_image_ref_text(opts->ref, text);
    r->loop = opts->loop;
    r->pool = opts->pool;
    r->budget = opts->budget;
    r->warn = opts->warn;
    r->progress_timeout_ms = opts->progress_timeout_ms ? opts->progress_timeout_ms : LIMIT_IMAGE_PROGRESS_TIMEOUT_MS;
    r->plain_http = opts->plain_http;
    r->query = registry_copy_query(arena, &query);
    r->domain = r->query.domain;
    r->path = arena_strdup(arena, opts->ref->path);
    r->text = arena_strdup(arena, text);
    r->content_dir = arena_strdup(arena, opts->content_dir);
    if (opts->auths) {
        r->auths = *opts->auths;
        r->auths.items = registry_copy_auths(arena, r->auths.items, r->auths.len);
        r->auths.others = registry_copy_auths(arena, r->auths.others, r->auths.others_len);
    }
    list_init(&r->loading);
    list_init(&r->waiters);
    list_init(&r->failures);
    return r;
}

static void registry_failure_free(struct registry_failure *f)
{
    list_remove(&f->node);
    free(f->path);
    free(f->source);
    free(f->message);
    free(f);
}

struct registry *registry_free(struct registry *r)
{
    if (!r)
        return NULL;
    works_forget(&r->loading);
    for (struct registry_host *h = r->hosts; r->hosts_len > 0; r->hosts_len--, h++) {
        registry_login_done(&h->own);
        for (size_t i = 0; i <= LIMIT_HOSTS_CLIENTS; i++) {
            (void)http_tls_unref(h->tls[false][i]);
            (void)http_tls_unref(h->tls[true][i]);
        }
    }
    list_destroy(&r->failures, struct registry_failure, node, registry_failure_free);
    (void)arena_unref(r->hosts_arena);
    (void)arena_unref(r->arena);
    free(r);
    return NULL;
}

/* ---- waiting and retrying ---- */

int64_t registry_timeout_ms(const struct registry_host *h)
{
    const int64_t full_ms = h->own.registry->progress_timeout_ms;
    if (!h->patient || h->given_up)
        return full_ms / 10;
    return h->own.responded ? full_ms : full_ms / 5;
}

static bool registry_needs_more_time(const struct registry_host *h)
{
    return h->slow && !h->patient;
}

bool registry_is_outage(const struct registry *r, size_t host, const struct err *err)
{
    static const int transient[] = { EAGAIN, ECONNREFUSED, ECONNRESET, EHOSTUNREACH, ETIMEDOUT };
    for (size_t i = 0; i < ARRAY_LEN(transient); i++)
        if (err->code == -transient[i])
            return r->hosts[host].own.responded && !r->hosts[host].given_up;
    return false;
}

bool registry_may_retry(const struct registry *r)
{
    for (size_t i = 0; i < r->hosts_len; i++)
        if (registry_has_next_credential(&r->hosts[i].own) || registry_needs_more_time(&r->hosts[i]))
            return true;
    return false;
}

/* Credentials are quick to try, so they go before the long timeouts. A host that needs more time has not judged its
 * credential, and keeps it. */
void registry_prepare_retry(struct registry *r)
{
    bool has_new_credential = false;
    for (struct registry_host *h = r->hosts; h < r->hosts + r->hosts_len; h++) {
        h->given_up = false;
        if (registry_has_next_credential(&h->own) && !registry_needs_more_time(h)) {
            registry_skip_credential(&h->own);
            has_new_credential = true;
        }
    }
    if (!has_new_credential) {
        for (size_t i = 0; i < r->hosts_len; i++)
            r->hosts[i].patient = r->hosts[i].slow;
    }
    r->accepted_auth = NULL;
    list_destroy(&r->failures, struct registry_failure, node, registry_failure_free);
}

/* ---- loading the hosts ---- */

/* Returns the repository's name on a mirror, whose URL may add a prefix to it. The caller frees it. */
static char *registry_name_on_mirror(const struct registry_host *h)
{
    const struct hosts_entry *e = h->entry;
    const char *prefix = e->path;
    size_t len = strlen(prefix);
    if (str_has_suffix(prefix, "/v2")) {
        len -= strlen("/v2");
    } else if (str_has_prefix(prefix, "/v2/")) {
        prefix += strlen("/v2");
        len -= strlen("/v2");
    }
    return xasprintf("%s%.*s/%s", e->host, (int)len, prefix, h->repository);
}

/* A mirror gets its own credentials first, then those of the image's registry, as in containerd. It may reject foreign
 * credentials and still serve anonymous clients, so the last attempt is anonymous. */
static void registry_choose_auths(struct registry *r, struct registry_host *h)
{
    const struct rt_auths *all = &r->auths;
    struct rt_auth *chosen = arena_alloc(r->arena, (all->others_len + all->len + 1) * sizeof(*chosen));
    AUTO(free) char *name = registry_name_on_mirror(h);
    /* In an image's name, any other first component would be read as a repository on Docker Hub. */
    const bool nameable = strpbrk(h->entry->host, ".:") || str_eq(h->entry->host, "localhost");
    size_t len = 0;
    if (h->entry->is_mirror && nameable) {
        for (size_t i = 0; i < all->others_len; i++)
            if (all->others[i].key && rt_keyring_matches(all->others[i].key, name))
                chosen[len++] = all->others[i];
    }
    for (size_t i = 0; i < all->len; i++)
        chosen[len++] = all->items[i];
    h->own.auths = chosen;
    h->own.auths_len = len;
    if (h->entry->is_mirror || len == 0)
        h->own.auths_len++; /* the anonymous attempt */
}

static const char *registry_rewrite(const struct registry *r, const struct hosts_entry *e)
{
    for (size_t i = 0; i < e->rewrites_len; i++) {
        AUTO(free) char *rewritten = rt_image_rewrite(e->rewrites[i].pattern, e->rewrites[i].replacement, r->path);

        if (rewritten)
            return arena_strdup(r->arena, rewritten);
    }
    return r->path;
}

static int registry_add_host(struct registry *r, const struct hosts_entry *e, struct err *err)
{
    struct registry_host *h = &r->hosts[r->hosts_len++];
    const bool plain = e->implicit ? r->plain_http : e->scheme == HOSTS_HTTP;
    h->entry = e;
    h->repository = registry_rewrite(r, e);
    h->may_fall_back = e->implicit ? registry_is_loopback(e->host) : e->scheme == HOSTS_HTTPS_OR_HTTP;
    h->name = arena_printf(r->arena, "%s%s", e->host, str_eq(e->path, "/v2") ? "" : e->path);
    const int rc = registry_routes_init(r, h, plain, err);
    registry_choose_auths(r, h);
    return rc;
}

static int registry_run_load(void *request, struct err *err)
{
    struct hosts_loading *l = request;
    return hosts_load(&l->query, l->work.arena, &l->hosts, err);
}

static void registry_on_loaded(void *user, const struct err *failed)
{
    const struct hosts_loading *l = user;
    struct registry *r = l->registry;
    struct registry_waiter *w;
    r->loaded = true;
    r->hosts_arena = arena_ref(l->work.arena);
    r->hosts = arena_alloc(r->arena, (l->hosts.len + 1) * sizeof(*r->hosts));
    if (failed)
        err_copy(&r->load_err, failed);
    if (r->warn) {
        for (size_t i = 0; i < l->hosts.warnings_len; i++)
            r->warn(l->hosts.warnings[i]);
    }
    for (size_t i = 0; !r->load_err.code && i < l->hosts.len; i++)
        (void)registry_add_host(r, l->hosts.items[i], &r->load_err);
    if (r->load_err.code) {
        (void)err_wrap(&r->load_err, "invalid registry configuration");
        r->load_err.code = -EINVAL; /* A missing CA file must not look like a missing image. */
    }
    while ((w = list_first(&r->waiters, struct registry_waiter, node))) {
        list_remove(&w->node);
        loop_defer_start(&w->defer);
    }
}

void registry_wait(struct registry *r, struct registry_waiter *w, loop_defer_fn fn)
{
    loop_defer_init(&w->defer, r->loop, "registry hosts", fn);
    if (r->loaded) {
        loop_defer_start(&w->defer);
        return;
    }
    list_push_back(&r->waiters, &w->node);
    if (!list_empty(&r->loading))
        return;
    struct hosts_loading *l = work_new(sizeof(*l));
    l->registry = r;
    l->query = registry_copy_query(l->work.arena, &r->query);
    list_push_back(&r->loading, &l->work.node);
    work_start(&l->work, r->loop, WORKER_READ, registry_run_load, registry_on_loaded, l);
}

void registry_wait_cancel(struct registry_waiter *w)
{
    list_remove(&w->node);
    loop_defer_stop(&w->defer);
}

/* ---- walking through the hosts ---- */

static bool registry_names_tag(const char *path)
{
    return !strchr(path, ':');
}

static size_t registry_find_host(const struct registry *r, const char *path, size_t from)
{
    if (r->load_err.code)
        return SIZE_MAX;
    for (size_t i = from; i < r->hosts_len; i++)
        if (r->hosts[i].entry->can_pull && (r->hosts[i].entry->can_resolve || !registry_names_tag(path)))
            return i;
    return SIZE_MAX;
}

bool registry_has_host(const struct registry *r, const char *path, size_t from)
{
    return registry_find_host(r, path, from) != SIZE_MAX;
}

bool registry_has_pull_only_host(const struct registry *r, size_t before)
{
    for (size_t i = 0; i < before; i++)
        if (r->hosts[i].entry->can_pull && !r->hosts[i].entry->can_resolve)
            return true;
    return false;
}

const char *registry_host_name(const struct registry *r, size_t host)
{
    return r->hosts[host].name;
}

void registry_record_failure(struct registry *r, const char *path, const char *source, const struct err *err)
{
    struct registry_failure *f;
    list_each(f, &r->failures, struct registry_failure, node)
        if (str_eq(f->path, path) && str_eq(f->source, source))
            registry_failure_free(f);
    f = NEW(struct registry_failure);
    f->path = xstrdup(path);
    f->source = xstrdup(source);
    f->message = xstrdup(err->msg);
    f->code = err->code;
    list_push_back(&r->failures, &f->node);
    /* Corrupt content needs the administrator's attention if another source may save the pull. Otherwise the pull's
     * error reports it. */
    const bool has_other_source = r->hosts_len > 1 || str_eq(source, r->content_dir);
    if (err->code == -EBADMSG && r->warn && has_other_source) {
        AUTO(free) char *message = xasprintf("%s has wrong content for %s: %s", source, r->text, err->msg);
        r->warn(message);
    }
}

/* The middle of a long message is usually a URL, and the cause is at its end. */
static void registry_add_shortened(struct buf *text, const char *message, size_t max_bytes)
{
    const size_t len = strlen(message);
    if (len <= max_bytes) {
        buf_puts(text, message);
        return;
    }
    const size_t head = utf8_prefix_length(message, max_bytes / 4);
    const size_t tail = utf8_prefix_length(message, len - (max_bytes - head) + strlen("..."));
    buf_printf(text, "%.*s...%s", (int)head, message, message + tail);
}

/* Lists the failures for a path, with no message longer than max_bytes. */
static void registry_list_failures(const struct registry *r, const char *path, size_t max_bytes, struct buf *text)
{
    const struct registry_failure *f;
    buf_clear(text);
    list_each(f, &r->failures, struct registry_failure, node) {
        if (!str_eq(f->path, path))
            continue;
        buf_printf(text, "%s%s: ", text->len ? "; " : "", f->source);
        registry_add_shortened(text, str_has_suffix(f->message, ": not found") ? "not found" : f->message, max_bytes);
    }
}

/* As in containerd, the code is that of the first failure other than "not found". */
static int registry_describe_failures(const struct registry *r, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const struct registry_failure *f, *last = NULL;
    size_t count = 0, max_bytes = FAILURES_TEXT_BYTES;
    int code = -ENOENT;
    list_each(f, &r->failures, struct registry_failure, node) {
        if (!str_eq(f->path, path))
            continue;
        last = f;
        count++;
        code = code == -ENOENT ? f->code : code;
    }
    if (!last)
        return err_set(err, -EINVAL, "no host in hosts.toml for %s has the capabilities %s", r->domain,
                       registry_names_tag(path) ? "\"pull\" and \"resolve\"" : "to pull");
    if (count == 1 && r->hosts_len == 1 && !r->hosts[0].entry->is_mirror)
        return err_set(err, code, "%s", last->message);
    do {
        registry_list_failures(r, path, max_bytes, &text);
        max_bytes -= max_bytes / 8;
    } while (text.len > FAILURES_TEXT_BYTES && max_bytes >= FAILURE_MIN_BYTES);
    return err_set(err, code, "every host failed: %s", buf_str(&text));
}

int registry_next_host(const struct registry *r, const char *path, size_t *host, struct err *err)
{
    if (r->load_err.code) {
        err_copy(err, &r->load_err);
        return r->load_err.code;
    }
    const size_t found = registry_find_host(r, path, *host);
    if (found == SIZE_MAX)
        return registry_describe_failures(r, path, err);
    *host = found;
    return 0;
}
