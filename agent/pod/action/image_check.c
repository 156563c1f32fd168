/* SPDX-License-Identifier: Apache-2.0 */
/* image_check.c - checks that an image is present, and that the pod may use it without a pull. */
#include <errno.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "image.h"
#include "images/access.h"

struct check_action {
    struct action base;
    struct image_lookup lookup;
    struct rt_auths auths; /* the pod's credentials, in the arena, if has_auths */
    bool has_auths;
};

static void on_image_status(void *user, const struct err *err, const void *result);

static void request_image_status(struct action *a)
{
    struct rt_images *images = a->task.worker->backend.runtime->images;

    a->op = images->ops->status(images, action_wanted_image(a).image,
                                &(struct rt_call){ .done = on_image_status, .user = a });
}

static const struct rt_auth *copy_credentials(struct arena *arena, const struct rt_auth *items, size_t len)
{
    struct rt_auth *copies = arena_alloc(arena, (len + 1) * sizeof(*copies));

    if (!copies)
        return NULL;
    for (size_t i = 0; i < len; i++)
        copies[i] = rt_auth_copy(arena, &items[i]);
    return copies;
}

/* The image may have changed during the search, so its status is requested again. After an error, the pod has no
 * credentials here, and its pull reports that error. */
static void on_credentials_to_check(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct action *a = user;
    struct check_action *c = container_of(a, struct check_action, base);

    a->op = NULL;
    if (!a->task.worker || (err && err->code == -ECANCELED)) {
        action_end(a, err);
        return;
    }
    c->has_auths = true;
    if (!err) {
        c->auths.items = copy_credentials(a->arena, auths->items, auths->len);
        c->auths.len = c->auths.items ? auths->len : 0;
        c->auths.others = copy_credentials(a->arena, auths->others, auths->others_len);
        c->auths.others_len = c->auths.others ? auths->others_len : 0;
    }
    request_image_status(a);
}

/* After a reboot without the API server, a pod has no Secrets to show. A container may therefore always run the image
 * of its last run. The images of its volumes are not recorded, so they are exempt only while the server is away. */
static bool has_used_before(const struct check_action *c, const struct image_want *want, const struct rt_image *image)
{
    const struct container_record *rec = action_container(&c->base);

    if (!rec || str_empty(rec->image_ref))
        return false;
    if (want->volume)
        return c->lookup.is_offline;
    return str_eq(rec->image_ref, image->id) ||
           strings_have(image->repo_digests.items, image->repo_digests.len, rec->image_ref);
}

/* An image that the pod may not use is reported as absent, so that its presence is not revealed. */
static void on_image_status(void *user, const struct err *err, const void *result)
{
    struct action *a = user;
    struct check_action *c = container_of(a, struct check_action, base);
    struct rt_images *images = a->task.worker ? a->task.worker->backend.runtime->images : NULL;
    const struct rt_image *image = err ? NULL : result;
    const struct image_want want = action_wanted_image(a);
    AUTO(strv_free) char **new_grants = strv_new();
    enum rt_access_verdict verdict = RT_ACCESS_DENIED;

    a->op = NULL;
    if (image && a->task.worker && !str_eq(want.pull_policy, "Always")) {
        if (has_used_before(c, &want, image))
            verdict = RT_ACCESS_ALLOWED;
        else
            verdict = rt_access_decide(&a->task.pods->settings->image_access, &image->grants, want.image,
                                       c->has_auths ? &c->auths : NULL, &new_grants);
    }
    if (verdict == RT_ACCESS_NEEDS_CREDENTIALS) {
        a->arena = arena_new(MIB + 3 * LIMIT_IMAGE_AUTH_BYTES);
        action_find_credentials(a, &c->lookup, on_credentials_to_check);
        return;
    }
    if (images && image && new_grants[0] && images->ops->grant)
        images->ops->grant(images, image->id,
                           &(struct rt_strings){ (const char *const *)new_grants, strv_len(new_grants) });
    action_end_with_image(a, err, verdict == RT_ACCESS_ALLOWED ? image : NULL);
}

const struct action_kind action_image_check = {
    .size = sizeof(struct check_action),
    .operation = "image_status",
    .start = request_image_status,
    .cancel = action_cancel_operation,
};
