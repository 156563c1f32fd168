/* SPDX-License-Identifier: Apache-2.0 */
/* renew.c - compiles the modules of the node's images again after an upgrade of the engine. */
#include "backend_private.h"
#include "base/limits.h"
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
    struct wasm_backend *backend;
    const struct rt_image_detail *detail; /* a reference */
};

static int renewal_mount(void *user, struct err *err)
{
    const struct renewal *renewal = user;

    return layers_mount(&renewal->detail->lower_dirs, err);
}

static void renewal_run(void *user)
{
    struct renewal renewal = *(const struct renewal *)user;
    struct err err = ERR_INIT;

    const int r = fiber_run_on_worker(WORKER_DISK, renewal_mount, &renewal, &err);
    if (r == 0 && !fiber_is_cancelled())
        renew_image(renewal.backend, renewal.detail);
    (void)rt_image_detail_unref(renewal.detail);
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
            fiber_spawn(&b->renewals, b->loop, "wasm renewal", renewal_run,
                        &(struct renewal){ b, rt_image_detail_ref(detail) });
    }
}

void wasm_backend_renew(struct wasm_backend *b)
{
    const struct rt_call call = { .deadline_ms = IMAGES_TIMEOUT_MS, .done = wasm_on_images, .user = b };

    b->images_op = b->images->ops->list(b->images, &call);
}

void wasm_renewals_cancel(struct wasm_backend *b)
{
    fiber_group_cancel(&b->renewals);
    if (b->images_op)
        rt_op_cancel(b->images_op);
}
