/* SPDX-License-Identifier: Apache-2.0 */
/* images.c - lists the images of all backends, for the node's status. Each backend has an image store of its own. */
#include "operation/task.h"
#include "router_private.h"

struct merged_images {
    struct rt_task task;
    struct arena *arena;
    size_t pending, succeeded;
    struct fiber_event end;
    struct err last_err;
    struct map ids;
    struct rt_image *items;
    size_t len, cap;
};

static void merged_images_free(struct rt_task *task)
{
    struct merged_images *merged = container_of(task, struct merged_images, task);

    map_done(&merged->ids);
    free(merged->items);
    arena_unref(merged->arena);
    free(merged);
}

static void merged_images_add(struct merged_images *merged, const struct rt_image *image)
{
    if (map_put(&merged->ids, image->id, merged))
        return;
    merged->items = xgrow(merged->items, &merged->cap, merged->len + 1, sizeof(*merged->items));
    struct rt_image *copy = &merged->items[merged->len++];
    *copy = *image;
    copy->id = arena_strdup(merged->arena, image->id);
    copy->repo_tags = rt_strings_copy(merged->arena, &image->repo_tags);
    copy->repo_digests = rt_strings_copy(merged->arena, &image->repo_digests);
    copy->username = arena_strdup(merged->arena, image->username);
    copy->artifact_type = arena_strdup(merged->arena, image->artifact_type);
    copy->grants = rt_strings_copy(merged->arena, &image->grants);
}

static void merged_images_on_list(void *user, const struct err *err, const void *result)
{
    struct merged_images *merged = user;
    const struct rt_image_list *list = result;

    if (err) {
        err_copy(&merged->last_err, err);
    } else {
        for (size_t i = 0; i < list->len; i++)
            merged_images_add(merged, &list->items[i]);
        merged->succeeded++;
    }
    merged->pending--;
    if (merged->pending == 0)
        fiber_event_set(&merged->end);
}

/* The list fails only if it fails in all backends. */
static int merged_images_run(struct rt_task *task, struct err *err)
{
    FIBER_UNCANCELLABLE;
    struct merged_images *merged = container_of(task, struct merged_images, task);

    (void)fiber_event_wait(&merged->end);
    if (merged->succeeded)
        return rt_task_succeed(task, &(struct rt_image_list){ merged->items, merged->len });

    err_copy(err, &merged->last_err);
    return err->code;
}

/* The requests start here and not in the fiber, because the backends may have been freed by the time that it runs. */
static struct rt_op *router_list_images(struct rt_images *s, const struct rt_call *call)
{
    struct router *r = container_of(s, struct router, images);
    struct merged_images *merged = NEW(struct merged_images);
    struct rt_op *op = rt_task_init(&merged->task, r->loop, call, 0, merged_images_free);
    const struct rt_call each = { .done = merged_images_on_list, .user = merged };
    struct routed_backend *b;

    merged->task.begun = true; /* A cancellation must not free it before the backends have responded. */
    merged->arena = arena_new(SIZE_MAX);
    merged->pending = r->backends_len;
    router_each_backend(b, r) {
        (void)b->runtime->images->ops->list(b->runtime->images, &each);
    }
    rt_task_run(&merged->task, NULL, merged_images_run);
    return op;
}

const struct rt_images_ops router_images_ops = { .name = "router", .list = router_list_images };
