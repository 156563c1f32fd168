/* SPDX-License-Identifier: Apache-2.0 */
/* renew.c - compiles the modules of the node's images again after an upgrade of the engine. */
#include "backend_private.h"
#include "base/limits.h"
#include "base/work.h"
#include "bundle/layers.h"

#define IMAGES_TIMEOUT_MS 10000

static void renew_one(struct wasm_backend *b, const char *layer, const char *path, const char *identity)
{
    const struct wasm_cache_request request = { .path = path, .layer = layer, .identity = identity };

    if (path && identity)
        wasm_cache_renew(b->cache, &request);
}

/* This keeps the layers of all other images from being mounted and read. */
static bool has_outdated_module(const struct wasm_backend *b, const struct rt_image_detail *detail)
{
    for (size_t i = 0; i < detail->layers_len; i++)
        if (detail->layers[i].digest && wasm_cache_outdated(b->cache, detail->layers[i].digest))
            return true;
    return wasm_cache_outdated(b->cache, detail->image.id);
}

static void renew_image(struct wasm_backend *b, const struct rt_image_detail *detail)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const struct rt_strings *args = detail->run.entrypoint.len > 0 ? &detail->run.entrypoint : &detail->run.cmd;
    const struct wasm_ask ask = { .args = { args->items, args->len },
                                  .cwd = detail->run.working_dir,
                                  .search_path = wasm_search_path(&detail->run),
                                  .text_format = b->text_format };
    struct wasm_choice choice = { .wasm = false };
    struct wasm_image image;

    if (wasm_image_of(detail, arena, &image, NULL) < 0)
        return;
    if (wasm_choose(&image, &ask, arena, &choice, NULL) < 0)
        return;
    if (choice.wasm && !choice.spin)
        renew_one(b, choice.layer, choice.path, choice.identity);
    if (choice.spin) {
        for (size_t i = 0; i < image.layers_len; i++)
            renew_one(b, NULL, image.layers[i].blob_path, image.layers[i].digest);
    }
}

struct renewal {
    struct work work;
    struct list node;
    struct wasm_backend *backend; /* It is NULL once the backend is freed. */
    const struct rt_image_detail *detail;
};

static int renewal_mount(void *request, struct err *err)
{
    return layers_mount(&((struct renewal *)request)->detail->lower_dirs, err);
}

static void renewal_on_mounted(void *user, const struct err *err)
{
    struct renewal *r = user;

    list_remove(&r->node);
    if (r->backend && !err)
        renew_image(r->backend, r->detail);
    (void)rt_image_detail_unref(r->detail);
}

static void renewal_start(struct wasm_backend *b, const struct rt_image_detail *detail)
{
    struct renewal *r = work_new(sizeof(*r));

    r->backend = b;
    r->detail = rt_image_detail_ref(detail);
    list_push_back(&b->renewals, &r->node);
    work_start(&r->work, b->loop, WORKER_DISK, renewal_mount, renewal_on_mounted, r);
}

static void wasm_on_images(void *user, const struct err *err, const void *result)
{
    struct wasm_backend *b = user;
    const struct rt_image_list *list = result;

    b->images_op = NULL;
    if (err)
        return;
    for (size_t i = 0; i < list->len; i++) {
        const struct rt_image_detail *detail = rt_images_get(b->images, list->items[i].id);

        if (detail && has_outdated_module(b, detail))
            renewal_start(b, detail);
    }
}

void wasm_backend_renew(struct wasm_backend *b)
{
    const struct rt_call call = { .deadline_ms = IMAGES_TIMEOUT_MS, .done = wasm_on_images, .user = b };

    b->images_op = b->images->ops->list(b->images, &call);
}

void wasm_renewals_cancel(struct wasm_backend *b)
{
    for (struct renewal *r; (r = list_first(&b->renewals, struct renewal, node));) {
        list_remove(&r->node);
        r->backend = NULL;
    }
    if (b->images_op)
        rt_op_cancel(b->images_op);
}
