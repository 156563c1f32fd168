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

struct image_pull_call {
    struct cri *cri;
    struct grpc_call *call;
    const char *image; /* borrowed from the request */
    struct rt_op *op;  /* NULL before the start and after the result */
    struct rt_auth auth;
    unsigned char *pair; /* user and password, decoded */
};

static void image_pull_call_free(struct image_pull_call *p)
{
    free(p->pair);
    free(p);
}

static void cri_on_pulled(void *user, const struct err *err, const void *result)
{
    struct image_pull_call *p = user;

    if (err)
        grpc_fail(p->call, GRPC_UNKNOWN, "%s", err->msg);
    else
        grpc_respond(p->call, &(struct cri_pull_image_response){ .image_ref = ((const struct rt_image *)result)->id });
    image_pull_call_free(p);
}

/* The pull is cancelled when its client disconnects. */
static void cri_on_pull_cancelled(void *user)
{
    rt_op_cancel(((struct image_pull_call *)user)->op);
}

static void cri_pull_with(struct image_pull_call *p, const struct rt_auths *auths)
{
    const struct rt_pull_request request = { .image = p->image, .auths = *auths, .for_files = true };

    p->op = p->cri->images->ops->pull(p->cri->images, &request, &(struct rt_call){ .done = cri_on_pulled, .user = p });
}

static void cri_on_credentials(void *user, const struct err *err, const struct rt_auths *auths)
{
    if (err) /* There is no pod, so the cause is never an unreadable secret. The client may have disconnected. */
        cri_on_pulled(user, err, NULL);
    else
        cri_pull_with(user, auths);
}

/* "auth" is base64 of USER:PASSWORD. */
static int cri_decode_auth(struct image_pull_call *p, const struct cri_auth_config *a)
{
    size_t len;

    p->auth = (struct rt_auth){ .username = str_or(a->username, NULL),
                                .password = str_or(a->password, NULL),
                                .identity_token = str_or(a->identity_token, NULL),
                                .registry_token = str_or(a->registry_token, NULL) };
    if (str_empty(a->auth))
        return 0;
    if (str_base64_decode(a->auth, strlen(a->auth), &p->pair, &len) < 0)
        return -EINVAL;
    char *text = (char *)p->pair, *colon = memchr(text, ':', len);
    if (!colon || memchr(text, '\0', len))
        return -EINVAL;
    char *copy = xstrndup(text, len);
    free(p->pair);
    p->pair = (unsigned char *)copy;
    copy[colon - text] = '\0';
    p->auth.username = copy;
    p->auth.password = copy + (colon - text) + 1;
    return 0;
}

void cri_pull_image(void *user, struct grpc_call *call, const void *request)
{
    static const struct k8s_pod empty_pod;
    const struct cri_pull_image_request *q = request;
    struct cri *c = user;

    if (str_empty(q->image.image)) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the image name is missing");
        return;
    }
    struct image_pull_call *p = NEW(struct image_pull_call);
    *p = (struct image_pull_call){ .cri = c, .call = call, .image = q->image.image };
    if (q->auth) {
        if (cri_decode_auth(p, q->auth) < 0) {
            grpc_fail(call, GRPC_INVALID_ARGUMENT, "auth: expected base64 of USER:PASSWORD");
            image_pull_call_free(p);
            return;
        }
    }
    grpc_call_on_cancel(call, cri_on_pull_cancelled, p);
    if (q->auth)
        cri_pull_with(p, &(struct rt_auths){ .items = &p->auth, .len = 1 });
    else
        p->op = credentials_find(c->credentials, &empty_pod, p->image, NULL, cri_on_credentials, p);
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
