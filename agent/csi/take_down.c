/* SPDX-License-Identifier: Apache-2.0 */
/*
 * take_down.c - takes volumes away: from a pod, and from the node when no pod has them any more.
 *
 * What there is to do is read from the disk, so it is the same after a restart. A pod waits until its volumes are
 * away; the rest happens by itself, and is tried until it succeeds. Then a volume is not in use any more, and is
 * detached.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/work.h"
#include "csi_private.h"

static const char mod[] = "csi";

enum { READ_RETRY_MS = 1000, DAMAGE_RETRY_MS = 5000 };

/* ---- what is written down, on a worker ---- */

struct place_work { /* strings lie in its arena */
    struct work work;
    struct csi_place place;
    const struct csi_data *data; /* NULL: the note goes */
};

static int place_run(void *request, struct err *err)
{
    const struct place_work *w = request;

    return w->data ? csi_place_record(&w->place, w->data, err) : csi_place_forget(&w->place, err);
}

void csi_places_start(struct csi *c, const struct csi_place *place, const struct csi_data *data, work_done_fn done,
                      void *user)
{
    struct place_work *w = work_new(sizeof(*w));
    struct arena *arena = w->work.arena;
    void *copy = NULL;

    w->place = (struct csi_place){ .dir = arena_strdup(arena, place->dir),
                                   .path = arena_strdup(arena, place->path),
                                   .link = arena_strdup(arena, place->link),
                                   .staging = place->staging };
    if (data && json_copy(&csi_data_type, data, 0, arena, &copy) == 0)
        w->data = copy;
    list_push_back(&c->works, &w->work.node);
    work_start(&w->work, c->loop, WORKER_RUNTIME, place_run, done, user);
}

/* ---- of the node ---- */

static void device_free(struct csi_device *d)
{
    struct csi *c = d->csi;

    grpc_ask_cancel(&d->ask);
    loop_timer_stop(&d->retry);
    list_remove(&d->node);
    csi_place_done(&d->place);
    free(d->name);
    free(d->driver);
    free(d->handle);
    free(d);
    if (c->opts.in_use_changed)
        c->opts.in_use_changed(c->opts.user);
}

static void device_on_retry(struct loop_timer *t)
{
    csi_tidy(container_of(t, struct csi_device, retry)->csi);
}

static struct csi_device *device_new(struct csi *c, const struct csi_data *data, const char *dir, bool block)
{
    struct csi_device *d = NEW(struct csi_device);

    *d = (struct csi_device){ .csi = c,
                              .driver = xstrdup(data->driver),
                              .handle = xstrdup(data->volume_handle),
                              .name = xasprintf("kubernetes.io/csi/%s^%s", data->driver, data->volume_handle),
                              .backoff = { .first_ms = 500, .max_ms = 122000 } };
    csi_place_staging(&d->place, c->opts.root_dir, data, block);
    if (dir && !str_eq(dir, d->place.dir)) { /* older kubelets had another place */
        free(d->place.dir);
        free(d->place.path);
        d->place.dir = xstrdup(dir);
        d->place.path = xasprintf("%s/globalmount", dir);
    }
    loop_timer_init(&d->retry, c->loop, "csi unstage", device_on_retry);
    list_push_back(&c->devices, &d->node);
    return d;
}

static struct csi_device *device_find(const struct csi *c, const struct csi_data *data)
{
    struct csi_device *d;

    list_each(d, &c->devices, struct csi_device, node) {
        if (str_eq(d->driver, data->driver) && str_eq(d->handle, data->volume_handle))
            return d;
    }
    return NULL;
}

struct csi_device *csi_device_hold(struct csi *c, const struct csi_data *data, bool block)
{
    struct csi_device *found = device_find(c, data);

    if (!found) {
        found = device_new(c, data, NULL, block);
        if (c->opts.in_use_changed)
            c->opts.in_use_changed(c->opts.user);
    }
    found->holds++;
    return found;
}

size_t csi_volumes_in_use(const struct csi *c, const char **ret, size_t max)
{
    struct csi_device *d;
    size_t len = 0;

    list_each(d, &c->devices, struct csi_device, node) {
        if (!csi_is_attachable(c, d->driver))
            continue;
        if (len < max)
            ret[len] = d->name;
        len++;
    }
    return len;
}

static void device_fail(struct csi_device *d, const char *why)
{
    int64_t wait_ms = backoff_next_ms(&d->backoff, 0);

    log_warn(mod, "a volume stays on this node, trying again", "volume=%s retry_ms=%lld error=" LOG_Q, d->name,
             (long long)wait_ms, LOG_QUOTE(why));
    d->busy = false;
    loop_timer_start(&d->retry, wait_ms);
    csi_wake(d->csi);
}

static void device_on_forgotten(void *user, const struct err *err)
{
    struct csi_device *d = user;
    struct csi *c = d->csi;

    if (err) {
        device_fail(d, err->msg);
        return;
    }
    d->busy = d->noted = false;
    if (!d->holds)
        device_free(d);
    csi_wake(c);
}

static void device_on_unstaged(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_device *d = container_of(ask, struct csi_device, ask);
    AUTO(free) char *why = response ? NULL : grpc_status_text(status);

    if (why)
        device_fail(d, why);
    else
        csi_places_start(d->csi, &d->place, NULL, device_on_forgotten, d);
}

static void device_on_capabilities(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_device *d = container_of(ask, struct csi_device, ask);
    const struct csi_unstage_request request = { .volume_id = d->handle, .staging_target_path = d->place.path };

    if (!response || !csi_has(csi_can(response), CSI_CAN_STAGE)) {
        device_on_unstaged(ask, status, response);
        return;
    }
    effect("csi unstage");
    csi_call(d->csi, d->driver, &d->ask, device_on_unstaged,
             &(struct csi_method){ "NodeUnstageVolume", &csi_unstage_request_message, &protobuf_nothing_message },
             &request);
}

static void device_unstage(struct csi_device *d)
{
    d->busy = true;
    d->staged = false; /* a call that fails may have done half of it */
    loop_timer_stop(&d->retry);
    csi_call(d->csi, d->driver, &d->ask, device_on_capabilities,
             &(struct csi_method){ "NodeGetCapabilities", &protobuf_nothing_message, &csi_capabilities_message },
             &(struct protobuf_nothing){ .unused = false });
}

/* ---- which are needed ---- */

struct tidying {
    struct work work;
    const char *root, *uid; /* NULL: all pods */
    struct csi_found_list found;
};

static int tidying_run(void *request, struct err *err)
{
    struct tidying *t = request;

    return csi_find_published(t->root, t->uid, &t->found, err);
}

static struct tidying *tidying_start(struct csi *c, const char *uid, work_done_fn done, void *user)
{
    struct tidying *t = work_new(sizeof(*t));

    t->root = c->opts.root_dir;
    t->uid = arena_strdup(t->work.arena, uid);
    list_push_back(&c->works, &t->work.node);
    work_start(&t->work, c->loop, WORKER_RUNTIME, tidying_run, done, user);
    return t;
}

static void csi_on_tidied(void *user, const struct err *err)
{
    struct csi *c = user;
    struct tidying *t = TAKE_PTR(c->tidying);
    struct csi_device *d;
    /* A damaged file may stand for any staged volume, until its pod's setup rewrites it or its teardown removes it. */
    const bool incomplete = err || t->found.has_damaged;

    if (incomplete)
        loop_timer_start(&c->tidy_retry, err ? READ_RETRY_MS : DAMAGE_RETRY_MS);
    list_each(d, &c->devices, struct csi_device, node) {
        bool needed = incomplete || d->busy || d->holds;
        for (size_t i = 0; i < t->found.len; i++)
            needed = needed || (str_eq(t->found.items[i].data.driver, d->driver) &&
                                str_eq(t->found.items[i].data.volume_handle, d->handle));
        if (!needed && d->noted)
            device_unstage(d);
        else if (!needed)
            device_free(d);
    }
    csi_found_done(&t->found);
    if (TAKE(c->tidy_again, false))
        csi_tidy(c);
}

void csi_tidy(struct csi *c)
{
    c->tidy_again = c->tidying;
    if (!c->tidying && c->pods_known && !list_empty(&c->devices))
        c->tidying = tidying_start(c, NULL, csi_on_tidied, c);
}

void csi_pods_known(struct csi *c)
{
    c->pods_known = true;
    csi_tidy(c);
}

/* ---- of a pod ---- */

struct csi_unpublishing {
    struct csi_take_down *all;
    struct csi_place place;
    struct grpc_ask ask;
};

static void take_down_free(struct csi_take_down *t)
{
    for (size_t i = 0; i < t->len; i++) {
        grpc_ask_cancel(&t->items[i].ask);
        csi_place_done(&t->items[i].place);
    }
    list_remove(&t->node);
    free(t->items);
    free(t->uid);
    free(t);
}

static void take_down_part_done(struct csi_take_down *t, const struct err *err)
{
    struct csi *c = t->csi;
    csi_done_fn done = t->done;
    void *user = t->user;

    if (err && !t->err.code)
        err_copy(&t->err, err);
    if (--t->left)
        return;
    struct err result = t->err;
    if (result.code) {
        log_warn(mod, "a pod's volumes cannot be taken away, trying again", "pod=%s error=" LOG_Q, t->uid,
                 LOG_QUOTE(result.msg));
        strv_push(&c->failed, t->uid);
    }
    take_down_free(t);
    csi_tidy(c);
    done(user, result.code ? &result : NULL);
}

static void unpublishing_on_forgotten(void *user, const struct err *err)
{
    struct csi_unpublishing *u = user;

    take_down_part_done(u->all, err && err->code != -EBUSY ? err : NULL); /* a mount that is left is taken away next */
}

static void unpublishing_on_done(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_unpublishing *u = container_of(ask, struct csi_unpublishing, ask);
    struct err err = ERR_INIT;

    if (response) {
        csi_places_start(u->all->csi, &u->place, NULL, unpublishing_on_forgotten, u);
        return;
    }
    AUTO(free) char *why = grpc_status_text(status);
    err_set(&err, -EIO, CSI_LOG "Unmounter.TearDownAt failed: %s", why);
    take_down_part_done(u->all, &err);
}

static void take_down_on_found(void *user, const struct err *err)
{
    struct csi_take_down *t = user;
    struct tidying *found = TAKE_PTR(t->search);

    t->items = xcalloc(found->found.len + 1, sizeof(*t->items));
    t->len = err ? 0 : found->found.len;
    t->left = t->len + 1;
    for (size_t i = 0; i < t->len; i++) {
        const struct csi_found *f = &found->found.items[i];
        struct csi_unpublishing *u = &t->items[i];
        u->all = t;
        csi_place_publishing(&u->place, t->csi->opts.root_dir, t->uid, f->name, f->block);
        effect("csi unpublish");
        csi_call(
            t->csi, f->data.driver, &u->ask, unpublishing_on_done,
            &(struct csi_method){ "NodeUnpublishVolume", &csi_unpublish_request_message, &protobuf_nothing_message },
            &(struct csi_unpublish_request){ .volume_id = f->data.volume_handle, .target_path = u->place.path });
    }
    csi_found_done(&found->found);
    take_down_part_done(t, err);
}

/* What is being published has to come to its end first. */
void csi_take_down_wake(struct csi_take_down *t)
{
    struct csi_use *u;

    if (t->search || t->items)
        return;
    list_each(u, &t->csi->uses, struct csi_use, node) {
        if (str_eq(u->uid, t->uid) && u->step != CSI_IDLE)
            return;
    }
    list_each(u, &t->csi->uses, struct csi_use, node) {
        if (str_eq(u->uid, t->uid))
            csi_use_free(u);
    }
    t->search = tidying_start(t->csi, t->uid, take_down_on_found, t);
}

void csi_take_down(struct csi *c, const char *uid, csi_done_fn done, void *user)
{
    struct csi_take_down *t = NEW(struct csi_take_down);
    struct csi_use *u;

    *t = (struct csi_take_down){ .csi = c, .uid = xstrdup(uid), .done = done, .user = user };
    list_push_back(&c->takes_down, &t->node);
    list_each(u, &c->uses, struct csi_use, node) {
        if (str_eq(u->uid, uid) && u->step != CSI_IDLE)
            csi_use_cancel(u);
    }
    csi_take_down_wake(t);
}

bool csi_knows(const struct csi *c, const char *uid)
{
    struct csi_use *u;

    list_each(u, &c->uses, struct csi_use, node) {
        if (str_eq(u->uid, uid))
            return true;
    }
    return false;
}

/* ---- start and end ---- */

static void devices_read(struct csi *c)
{
    struct csi_found_list found;
    struct err err = ERR_INIT;
    const int r = csi_find_staged(c->opts.root_dir, &found, &err);

    for (size_t i = 0; i < found.len; i++) {
        const struct csi_found *f = &found.items[i];
        struct csi_device *d = device_find(c, &f->data);
        (d ? d : device_new(c, &f->data, f->dir, f->block))->noted = true;
    }
    csi_found_done(&found);
    if (r < 0)
        log_warn(mod, "cannot list the staged volumes", "error=" LOG_Q, LOG_QUOTE(err.msg));
    c->devices_loaded = !errno_is_transient(r);
    if (!c->devices_loaded)
        loop_timer_start(&c->tidy_retry, READ_RETRY_MS);
}

static void csi_on_tidy_retry(struct loop_timer *t)
{
    struct csi *c = container_of(t, struct csi, tidy_retry);

    if (!c->devices_loaded) {
        devices_read(c);
        if (c->opts.in_use_changed)
            c->opts.in_use_changed(c->opts.user);
    }
    csi_tidy(c);
}

void csi_devices_load(struct csi *c)
{
    loop_timer_init(&c->tidy_retry, c->loop, "csi read retry", csi_on_tidy_retry);
    devices_read(c);
}

void csi_volumes_done(struct csi *c)
{
    struct csi_use *u;
    struct csi_take_down *t;
    struct csi_device *d;

    loop_timer_stop(&c->tidy_retry);
    works_forget(&c->works);
    worker_drain(c->loop);
    c->opts.in_use_changed = NULL;
    list_each(t, &c->takes_down, struct csi_take_down, node)
        take_down_free(t);
    list_each(u, &c->uses, struct csi_use, node)
        csi_use_free(u);
    list_each(d, &c->devices, struct csi_device, node)
        device_free(d);
}
