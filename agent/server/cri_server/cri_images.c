/* SPDX-License-Identifier: Apache-2.0 */
/* cri_images.c - the CRI ImageService, which shares the agent's image store. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "credentials/credentials.h"
#include "cri_private.h"
#include "images/image.h"
#include "images/keyring.h"
#include "k8s/pod.h"
#include "rt/wait.h"

/* The result borrows its strings from the image. */
static struct cri_image image_message(const struct rt_image *i, struct arena *arena)
{
    struct cri_int64_value *uid = i->has_uid ? ARENA_NEW(arena, struct cri_int64_value) : NULL;
    struct cri_image m = { .id = i->id,
                           .repo_tags = { i->repo_tags.items, i->repo_tags.len },
                           .repo_digests = { i->repo_digests.items, i->repo_digests.len },
                           .size = i->size_bytes,
                           .uid = uid,
                           .username = i->username,
                           .pinned = i->pinned };

    if (uid)
        uid->value = i->uid;
    return m;
}

static void cri_on_images(void *user, const struct err *err, const void *result)
{
    struct grpc_call *call = user;
    const struct rt_image_list *list = result;

    if (err) {
        cri_fail(call, err);
        return;
    }
    struct cri_image *items = arena_alloc(grpc_call_arena(call), (list->len + 1) * sizeof(*items));
    struct cri_list_images_response response = { .images = { items, items ? list->len : 0 } };
    for (size_t i = 0; i < response.images.len; i++)
        items[i] = image_message(&list->items[i], grpc_call_arena(call));
    grpc_respond(call, &response);
}

/* A filter names one image, as ImageStatus does. */
static void cri_on_filtered(void *user, const struct err *err, const void *result)
{
    const struct rt_image_list list = { .items = result, .len = result != NULL };

    cri_on_images(user, err, err ? NULL : &list);
}

void cri_list_images(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_list_images_request *q = request;
    const char *name = q->filter ? q->filter->image.image : NULL;
    struct cri *c = user;

    if (str_empty(name))
        (void)c->images->ops->list(c->images, &(struct rt_call){ .done = cri_on_images, .user = call });
    else
        (void)c->images->ops->status(c->images, name, &(struct rt_call){ .done = cri_on_filtered, .user = call });
}

/* ---- ImageStatus ---- */

struct image_status_call {
    struct cri *cri;
    struct grpc_call *call;
    bool verbose;
};

static void write_image_info(const struct rt_image_detail *d, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);

    json_write_object(&w);
    json_write_key_object(&w, "imageSpec");
    json_write_key_string(&w, "architecture", str_or(d->architecture, ""));
    json_write_key_string(&w, "os", str_or(d->os, ""));
    json_write_key(&w, "config");
    json_encode_value(&rt_image_run_type, &d->run, &w);
    json_write_end(&w);
    json_write_key_array(&w, "layers");
    for (size_t i = 0; i < d->layers_len; i++)
        json_write_string(&w, str_or(d->layers[i].digest, str_or(d->layers[i].diff_id, "")));
    json_write_end(&w);
    json_write_end(&w);
}

static void cri_on_image(void *user, const struct err *err, const void *result)
{
    struct image_status_call *a = user;
    const struct rt_image_detail *d = result ? rt_images_get(a->cri->images, ((const struct rt_image *)result)->id)
                                             : NULL;
    struct arena *arena = grpc_call_arena(a->call);
    struct cri_image_status_response response = { .image = NULL };
    AUTO(buf_done) struct buf info = BUF_TEXT;
    struct cri_image image;

    if (result) {
        image = image_message(result, arena);
        response.image = &image;
    }
    if (d && a->verbose) {
        write_image_info(d, &info);
        response.info = cri_info(arena, "info", &info);
    }
    if (err)
        cri_fail(a->call, err);
    else
        grpc_respond(a->call, &response); /* The response is empty if the image is not present. */
    free(a);
}

void cri_image_status(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_image_status_request *q = request;
    struct cri *c = user;

    if (str_empty(q->image.image)) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the image name is missing");
        return;
    }
    struct image_status_call *a = NEW(struct image_status_call);
    *a = (struct image_status_call){ .cri = c, .call = call, .verbose = q->verbose };
    (void)c->images->ops->status(c->images, q->image.image, &(struct rt_call){ .done = cri_on_image, .user = a });
}

/* ---- pulling ---- */

struct image_pull {
    struct arena *arena;
    struct rt_pull_request request;
    const char *image_id;
};

static const struct rt_auth *image_pull_copy_auths(struct arena *arena, const struct rt_auth *from, size_t len)
{
    struct rt_auth *items = arena_alloc(arena, (len + 1) * sizeof(*items));

    for (size_t i = 0; i < len; i++)
        items[i] = rt_auth_copy(arena, &from[i]);
    return items;
}

static void image_pull_copy_credentials(void *user, const void *result)
{
    struct image_pull *p = user;
    struct rt_auths *auths = &p->request.auths;

    *auths = *(const struct rt_auths *)result;
    auths->items = image_pull_copy_auths(p->arena, auths->items, auths->len);
    auths->others = image_pull_copy_auths(p->arena, auths->others, auths->others_len);
}

static void image_pull_on_credentials(void *wait, const struct err *err, const struct rt_auths *auths)
{
    rt_wait_on_done(wait, err, auths);
}

static int image_pull_find_credentials(struct cri *c, struct image_pull *p, struct err *err)
{
    static const struct k8s_pod empty_pod;
    struct rt_wait wait;

    rt_wait_init(&wait, 0, image_pull_copy_credentials, p);
    struct rt_op *op =
        credentials_find(c->credentials, &empty_pod, p->request.image, NULL, image_pull_on_credentials, &wait);
    return rt_wait(&wait, op, err);
}

/* "auth" is base64 of USER:PASSWORD. */
static int image_pull_decode_auth(struct image_pull *p, const struct cri_auth_config *a)
{
    AUTO(free) unsigned char *pair = NULL;
    struct rt_auth *auth = ARENA_NEW(p->arena, struct rt_auth);
    size_t len;

    *auth = (struct rt_auth){ .username = str_or(a->username, NULL),
                              .password = str_or(a->password, NULL),
                              .identity_token = str_or(a->identity_token, NULL),
                              .registry_token = str_or(a->registry_token, NULL) };
    p->request.auths = (struct rt_auths){ .items = auth, .len = 1 };
    if (str_empty(a->auth))
        return 0;

    if (str_base64_decode(a->auth, strlen(a->auth), &pair, &len) < 0 || memchr(pair, '\0', len))
        return -EINVAL;
    char *text = arena_strndup(p->arena, (const char *)pair, len);
    char *colon = strchr(text, ':');
    if (!colon)
        return -EINVAL;

    *colon = '\0';
    auth->username = text;
    auth->password = colon + 1;
    return 0;
}

static void image_pull_copy_id(void *user, const void *result)
{
    struct image_pull *p = user;

    p->image_id = arena_strdup(p->arena, ((const struct rt_image *)result)->id);
}

static int serve_image_pull(struct cri *c, struct grpc_call *call, const void *request, struct err *err)
{
    const struct cri_pull_image_request *q = request;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct image_pull p = { .arena = arena, .request = { .image = q->image.image, .for_files = true } };
    struct rt_wait wait;
    int r = 0;

    if (str_empty(q->image.image))
        return err_set(err, -EINVAL, "the image name is missing");

    if (q->auth) {
        if (image_pull_decode_auth(&p, q->auth) < 0)
            return err_set(err, -EINVAL, "auth: expected base64 of USER:PASSWORD");
    } else {
        r = image_pull_find_credentials(c, &p, err);
    }

    if (r == 0) {
        rt_wait_init(&wait, 0, image_pull_copy_id, &p);
        r = rt_wait(&wait, c->images->ops->pull(c->images, &p.request, &wait.call), err);
    }
    if (r < 0) /* The code is Unknown for any cause. */
        grpc_fail(call, GRPC_UNKNOWN, "%s", err->msg);
    else
        grpc_respond(call, &(struct cri_pull_image_response){ .image_ref = p.image_id });
    return 0;
}

void cri_pull_image(void *user, struct grpc_call *call, const void *request)
{
    cri_serve_in_fiber(user, call, request, serve_image_pull);
}

/* ---- removing ---- */

static void cri_on_removed(void *user, const struct err *err, const void *result)
{
    (void)result;
    if (err)
        cri_fail(user, err);
    else
        grpc_respond(user, &(struct protobuf_nothing){ .unused = false });
}

void cri_remove_image(void *user, struct grpc_call *call, const void *request)
{
    const struct cri_remove_image_request *q = request;
    struct cri *c = user;

    if (str_empty(q->image.image))
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the image name is missing");
    else
        (void)c->images->ops->remove(c->images, q->image.image,
                                     &(struct rt_call){ .done = cri_on_removed, .user = call });
}
