/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.c - a file that says who has which device, and which claims were prepared.
 *
 * A worker writes it, and whoever has to be in it first waits: changes are numbered, and those up to d->saved are on
 * the disk.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/work.h"
#include "devices_private.h"

static const char mod[] = "devices";

#define GRANT_FIELDS(F)                                           \
    F(value, const char *, uid, "podUID", JSON_REQUIRED)          \
    F(value, const char *, container, "container", JSON_REQUIRED) \
    F(value, const char *, resource, "resource", JSON_REQUIRED)   \
    F(values, const char *, devices, "devices", 0)                \
    F(value, bool, passes_on, "passesOn", 0)                      \
    F(value, bool, made, "made", 0)                               \
    F(value, struct json_bytes, answer, "answer", 0)
JSON_STRUCT(kept_grant, GRANT_FIELDS);
JSON_TYPE(kept_grant, GRANT_FIELDS);

#define KEPT_CLAIM_FIELDS(F)                                       \
    F(value, const char *, namespace_, "namespace", JSON_REQUIRED) \
    F(value, const char *, name, "name", JSON_REQUIRED)            \
    F(value, const char *, uid, "uid", 0)                          \
    F(values, const char *, pods, "pods", 0)                       \
    F(values, const char *, drivers, "drivers", 0)                 \
    F(value, int64_t, asked, "asked", 0)                           \
    F(value, bool, prepared, "prepared", 0)                        \
    F(objects, claim_device, devices, "devices", 0)
JSON_STRUCT(kept_claim, KEPT_CLAIM_FIELDS);
JSON_TYPE(claim_device, CLAIM_DEVICE_FIELDS);
JSON_TYPE(kept_claim, KEPT_CLAIM_FIELDS);

#define GRANTS_FIELDS(F)                                 \
    F(value, int64_t, version, "version", JSON_REQUIRED) \
    F(value, const char *, boot_id, "bootID", 0)         \
    F(values, const char *, resources, "resources", 0)   \
    F(objects, kept_grant, grants, "grants", 0)          \
    F(objects, kept_claim, claims, "claims", 0)
JSON_STRUCT(kept_grants, GRANTS_FIELDS);
JSON_TYPE(kept_grants, GRANTS_FIELDS);

enum { GRANTS_VERSION = 1 };

static bool keep_claims(const struct devices *d, struct arena *arena, struct kept_grants *all)
{
    struct kept_claim *items = arena_alloc(arena, (list_len(&d->claims) + 1) * sizeof(*items));
    struct claim *c;

    if (!items)
        return false;
    list_each(c, &d->claims, struct claim, node)
        items[all->claims.len++] =
            (struct kept_claim){ .namespace_ = c->namespace_,
                                 .name = c->name,
                                 .uid = c->uid,
                                 .pods = { (const char *const *)c->pods, strv_len(c->pods) },
                                 .drivers = { (const char *const *)c->drivers, strv_len(c->drivers) },
                                 .asked = (int64_t)c->asked,
                                 .prepared = c->prepared,
                                 .devices = { c->devices, c->devices_len } };
    all->claims.items = items;
    return true;
}

static int encode_all(const struct devices *d, struct buf *ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const char **names = arena_alloc(arena, (list_len(&d->resources) + 1) * sizeof(*names));
    struct kept_grant *items = arena_alloc(arena, (list_len(&d->grants) + 1) * sizeof(*items));
    struct kept_grants all = { .version = GRANTS_VERSION, .boot_id = clock_boot_id() };
    struct resource *r;
    struct grant *g;

    if (!names || !items || !keep_claims(d, arena, &all))
        return err_set(err, -E2BIG, "there are too many devices to write down");
    list_each(r, &d->resources, struct resource, node)
        names[all.resources.len++] = r->name;
    list_each(g, &d->grants, struct grant, node)
        items[all.grants.len++] = (struct kept_grant){ .uid = g->uid,
                                                       .container = g->container,
                                                       .resource = g->resource,
                                                       .devices = { (const char *const *)g->ids, strv_len(g->ids) },
                                                       .passes_on = g->passes_on,
                                                       .made = g->made,
                                                       .answer = { (const uint8_t *)g->said.data, g->said.len } };
    all.resources.items = names;
    all.grants.items = items;
    return json_encode(&kept_grants_type, &all, ret) < 0
               ? err_set(err, -E2BIG, "there are too many devices to write down")
               : 0;
}

struct saving {
    struct work work;
    const char *path, *text; /* text NULL: there is too much, and the file stays as it is */
    size_t len;
};

static int saving_run(void *request, struct err *err)
{
    const struct saving *s = request;

    effect("record devices");
    return !s->text ? 0 : state_file_save(s->path, s->text, s->len, FILE_SYNC, err);
}

static void save_next(struct devices *d);

/* A disk that cannot be written holds up nobody. */
static void saving_on_done(void *user, const struct err *err)
{
    struct devices *d = user;

    if (err)
        log_warn(mod, "cannot write the device checkpoint", "error=" LOG_Q, LOG_QUOTE(err->msg));
    d->saved = TAKE(d->saving, 0);
    save_next(d);
    grants_on_saved(d);
    claims_on_saved(d);
}

static void save_next(struct devices *d)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct err err = ERR_INIT;

    if (d->saving || d->saved == d->changes)
        return;
    d->saving = d->changes;
    struct saving *s = work_new(sizeof(*s));
    if (encode_all(d, &text, &err) < 0)
        log_warn(mod, "cannot write the device checkpoint", "error=" LOG_Q, LOG_QUOTE(err.msg));
    else
        s->text = arena_copy(s->work.arena, buf_str(&text), text.len);
    s->path = arena_strdup(s->work.arena, d->path);
    s->len = text.len;
    list_push_back(&d->works, &s->work.node);
    work_start(&s->work, d->loop, WORKER_DISK, saving_run, saving_on_done, d);
}

uint64_t devices_save(struct devices *d)
{
    d->changes++;
    save_next(d);
    return d->changes;
}

void store_done(struct devices *d)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct err err = ERR_INIT;

    works_forget(&d->works);
    worker_drain(d->loop);
    if (d->saving != d->changes && d->saved != d->changes &&
        (encode_all(d, &text, &err) < 0 || state_file_save(d->path, text.data, text.len, FILE_SYNC, &err) < 0))
        log_warn(mod, "cannot write the device checkpoint", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static void load_claim(struct devices *d, const struct kept_claim *k, bool same_boot)
{
    struct claim *c = claim_add(d, k->namespace_, k->name);
    void *copy = NULL;

    c->uid = xstrdup(k->uid);
    for (size_t i = 0; i < k->pods.len; i++)
        strv_push(&c->pods, k->pods.items[i]);
    for (size_t i = 0; i < k->drivers.len; i++)
        strv_push(&c->drivers, k->drivers.items[i]);
    c->asked = (size_t)k->asked < k->drivers.len ? (size_t)k->asked : k->drivers.len;
    c->arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    if (!same_boot || !k->prepared || json_copy(&kept_claim_type, k, 0, c->arena, &copy) < 0)
        return;
    c->prepared = true;
    c->devices = ((const struct kept_claim *)copy)->devices.items;
    c->devices_len = k->devices.len;
}

static int parse_device_checkpoint(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct devices *d = user;
    struct kept_grants all;

    if (json_decode(&kept_grants_type, text, len, NULL, arena, &all, err) < 0)
        return err->code;
    if (all.version > GRANTS_VERSION)
        return err_set(err, -ENOTSUP, "version %lld is of a newer oarsman", (long long)all.version);
    bool same_boot = str_eq(all.boot_id, clock_boot_id());
    for (size_t i = 0; i < all.resources.len; i++)
        if (!resource_find(d, all.resources.items[i]))
            (void)resource_add(d, all.resources.items[i]);
    for (size_t i = 0; i < all.claims.len; i++)
        load_claim(d, &all.claims.items[i], same_boot);
    for (size_t i = 0; i < all.grants.len; i++) {
        const struct kept_grant *k = &all.grants.items[i];
        struct grant *g = grant_add(d, k->uid, k->container, k->resource);

        g->passes_on = k->passes_on;
        for (size_t n = 0; n < k->devices.len; n++)
            strv_push(&g->ids, k->devices.items[n]);
        g->made = same_boot && k->made;
        if (g->made)
            buf_add(&g->said, k->answer.data, k->answer.len);
    }
    return 0;
}

int grants_load(struct devices *d, struct err *err)
{
    const struct state_file file = { .path = d->path,
                                     .max_bytes = LIMIT_JSON_BYTES,
                                     .version = GRANTS_VERSION,
                                     .flags = STATE_FILE_BACKUP,
                                     .parse = parse_device_checkpoint,
                                     .user = d };
    const int r = state_file_load(&file, err);

    return r < 0 ? r : 0;
}
