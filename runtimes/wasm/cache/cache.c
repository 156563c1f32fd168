/* SPDX-License-Identifier: Apache-2.0 */
#include "wasm/cache.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "cache_private.h"
#include "wasm/scan.h"

#define GROUP_TIMEOUT_MS 5000

/* ---- waiting requests ---- */

static void wait_free(struct wasm_cache_wait *w)
{
    loop_defer_stop(&w->answer);
    list_remove(&w->node);
    list_remove(&w->task_node);
    (void)known_unref(w->known);
    free(w->function);
    free(w->tenant);
    free(w);
}

static void wait_deliver(struct loop_defer *d)
{
    struct wasm_cache_wait *w = container_of(d, struct wasm_cache_wait, answer);
    wasm_cache_fn done = w->done;
    void *user = w->user;
    struct known *known = TAKE_PTR(w->known);
    struct err err = w->err;
    struct wasm_module module;
    if (known) {
        module = known->entry.module;
        (void)wasm_role_entry(w->role, module.kind, &module.exports, w->function, &module.entry, &err);
    }
    wait_free(w);
    if (err.code)
        done(user, &err, NULL);
    else
        done(user, NULL, &module);
    (void)known_unref(known);
}

void wait_answer(struct wasm_cache_wait *w, struct known *k, const struct err *err)
{
    assert(k || err->code);
    if (k)
        w->known = known_ref(k);
    else
        err_copy(&w->err, err);
    loop_defer_start(&w->answer);
}

void wait_ask(struct wasm_cache_wait *w, const struct wasm_cache_request *req)
{
    struct wasm_cache *c = w->cache;
    char key[KEY_BYTES];
    key_of(req->identity, req->role, c->settings.engine, c->settings.cpu, key);
    struct known *known = known_get(&c->known, key);
    const struct err *failed = known ? NULL : failures_get(&c->failures, key, clock_boot_ms());
    if (known || failed) {
        c->counters.hits += known != NULL;
        wait_answer(w, known, failed);
    } else {
        task_join(c, key, req, w);
    }
}

struct wasm_cache_wait *wasm_cache_get(struct wasm_cache *c, const struct wasm_cache_request *req, wasm_cache_fn done,
                                       void *user)
{
    struct wasm_cache_wait *w = NEW(struct wasm_cache_wait);
    *w = (struct wasm_cache_wait){
        .cache = c,
        .function = xstrdup(req->function),
        .tenant = xstrdup(req->tenant),
        .role = req->role,
        .done = done,
        .user = user,
    };
    loop_defer_init(&w->answer, c->loop, "wasm cache", wait_deliver);
    list_init(&w->task_node);
    list_push_back(&c->waits, &w->node);
    if (req->volume)
        task_copy(c, req, w);
    else
        wait_ask(w, req);
    return w;
}

void wasm_cache_wait_cancel(struct wasm_cache_wait *w)
{
    struct task *task = w->task;
    wait_free(w);
    if (task)
        task_left(task);
}

/* ---- beginning and end ---- */

void cache_remember(void *user, const char *key, const char *identity, enum wasm_role role)
{
    struct wasm_cache *c = user;
    if (!key) {
        strv_push(&c->outdated[role], identity);
        return;
    }
    AUTO(free) char *before = map_put(&c->index, key, xstrdup(identity));
    c->counters.version += !str_eq(before, identity);
}

/* Helpers of an earlier life are ended before their files are swept. What was never recorded as ours stays. */
static void remove_groups(const struct cache_settings *s)
{
    if (s->cgroups)
        (void)rt_cgroup_remove(s->cgroups, s->cgroup, GROUP_TIMEOUT_MS, NULL);
}

int wasm_cache_open(struct loop *loop, const struct wasm_cache_config *config, struct wasm_cache **ret, struct err *err)
{
    AUTO(wasm_cache_free) struct wasm_cache *c = NEW(struct wasm_cache);
    c->loop = loop;
    for (size_t role = 0; role < WASM_ROLE_NR; role++)
        c->outdated[role] = strv_new();
    known_init(&c->known);
    queue_init(&c->queue);
    list_init(&c->waits);
    int rc = settings_init(&c->settings, config, err);
    if (rc < 0)
        return rc;
    effect("wasm.mkdir");
    rc = state_file_try_mkdirs(c->settings.dir, 0700, err);
    remove_groups(&c->settings);
    if (rc == 0)
        rc = entry_sweep(&c->settings, cache_remember, c, err);
    if (rc < 0)
        return rc;
    *ret = TAKE_PTR(c);
    return 0;
}

struct wasm_cache *wasm_cache_free(struct wasm_cache *c)
{
    const char *key;
    void *value;
    struct wasm_cache_wait *w;
    if (!c)
        return NULL;
    list_each(w, &c->waits, struct wasm_cache_wait, node)
        wait_free(w);
    tasks_end(c);
    remove_groups(&c->settings);
    for (size_t i = 0; map_next(&c->index, &i, &key, &value);)
        free(value);
    map_done(&c->index);
    for (size_t role = 0; role < WASM_ROLE_NR; role++)
        strv_free(c->outdated[role]);
    map_done(&c->tasks);
    failures_done(&c->failures);
    known_done(&c->known);
    settings_done(&c->settings);
    free(c);
    return NULL;
}

bool wasm_cache_has(const struct wasm_cache *c, const char *identity)
{
    void *value;
    for (size_t i = 0; map_next(&c->index, &i, NULL, &value);)
        if (str_has_prefix(value, identity))
            return true;
    return false;
}

static bool is_outdated(const struct wasm_cache *c, const char *identity, enum wasm_role role)
{
    for (char **each = c->outdated[role]; each && *each; each++)
        if (str_has_prefix(*each, identity))
            return true;
    return false;
}

bool wasm_cache_outdated(const struct wasm_cache *c, const char *identity)
{
    for (enum wasm_role role = 0; role < WASM_ROLE_NR; role++)
        if (is_outdated(c, identity, role))
            return true;
    return false;
}

static void discard_result(void *user, const struct err *err, const struct wasm_module *module)
{
    (void)user, (void)err, (void)module;
}

void wasm_cache_renew(struct wasm_cache *c, const struct wasm_cache_request *req)
{
    struct wasm_cache_request each = *req;
    for (each.role = 0; each.role < WASM_ROLE_NR; each.role++)
        if (is_outdated(c, each.identity, each.role))
            (void)wasm_cache_get(c, &each, discard_result, NULL);
}

struct wasm_cache_counters wasm_cache_counters(const struct wasm_cache *c)
{
    return c->counters;
}

void wasm_cache_collect(struct wasm_cache *c, bool (*used)(void *user, const char *identity), void *user)
{
    const char *key;
    void *identity;
    for (size_t i = 0; map_next(&c->index, &i, &key, &identity);) {
        char copy[KEY_BYTES];
        if (used(user, identity))
            continue;
        memcpy(copy, key, sizeof(copy)); /* the entry of the map goes */
        task_remove_entry(c, copy);
    }
}

/* ---- the same without a loop, for one request ---- */

static int load_or_compile(const struct cache_settings *s, const char *identity, const struct wasm_cache_request *req,
                           struct entry *ret, struct err *err)
{
    char key[KEY_BYTES];
    key_of(identity, req->role, s->engine, s->cpu, key);
    effect("wasm.mkdir");
    int rc = path_mkdirs(s->dir, 0700, err);
    if (rc == 0)
        rc = entry_load(s, key, ret, err);
    if (rc <= 0)
        return rc;
    AUTO(compilation_done) struct compilation c = compilation_create(s, "once");
    c.key = key;
    c.identity = identity;
    c.role = req->role;
    c.module_path = req->path;
    c.module_layer = req->layer;
    rc = compilation_prepare(&c, err);
    if (rc == 0)
        rc = compilation_run(&c, ret, err);
    if (c.group)
        (void)rt_cgroup_remove(s->cgroups, c.group, GROUP_TIMEOUT_MS, NULL); /* what stays is empty, and recorded */
    return rc;
}

int wasm_cache_get_once(const struct wasm_cache_config *config, const struct wasm_cache_request *req,
                        struct arena *arena, struct wasm_module *ret, struct err *err)
{
    AUTO(settings_done) struct cache_settings s = { .dir = NULL };
    struct entry entry = ENTRY_NONE;
    char digest[DIGEST_TEXT_MAX];
    int rc = settings_init(&s, config, err);
    if (rc == 0 && !req->identity) {
        AUTO(close) int fd = -1;
        rc = layer_file_open(req->layer, req->path, &fd, err);
        if (rc == 0)
            rc = entry_hash(fd, digest, err);
    }
    if (rc == 0)
        rc = load_or_compile(&s, req->identity ? req->identity : digest, req, &entry, err);
    if (rc < 0)
        return rc;
    struct wasm_module module = entry.module;
    module.path = arena_strdup(arena, entry.module.path);
    module.imports = rt_strings_copy(arena, &entry.module.imports);
    module.exports = rt_strings_copy(arena, &entry.module.exports);
    entry_done(&entry);
    if (arena_failed(arena))
        return err_set(err, -E2BIG, "the module's import and export names exceed the memory limit");
    rc = wasm_role_entry(req->role, module.kind, &module.exports, req->function, &module.entry, err);
    if (rc == 0)
        *ret = module;
    return rc;
}
