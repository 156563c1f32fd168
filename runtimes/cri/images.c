/* SPDX-License-Identifier: Apache-2.0 */
/*
 * images.c - the operations on the runtime's images.
 *
 * The sandbox configuration of a pull always has attempt 0, and lacks the node's DNS settings and the pod's user IDs.
 */
#include <errno.h>

#include "backend.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/state_file.h"
#include "base/str.h"
#include "images/access.h"
#include "images/ref.h"
#include "pod_cgroup.h"

#define GRANTS_LANE "image grants" /* This lane serializes the writers of the grants file. */

struct pull_task {
    struct cri_task t;
    char reference[RT_IMAGE_REF_TEXT_MAX], repository[RT_IMAGE_REF_TEXT_MAX];
    const char *handler;
    const struct cri_pod_sandbox_config *sandbox;
    struct rt_auth *auths;
    size_t auths_len, auth_index;
    bool for_pod, is_private;
    enum cri_pull_outcome outcome;
};
#define PULL_TASK(task) container_of(task, struct pull_task, t)

/* ---- Grants ---- */

struct grants_write {
    const char *directory, *path, *text;
};

static int grants_write_run(void *user, struct err *err)
{
    const struct grants_write *w = user;

    effect("record image grants");
    const int r = path_mkdirs(w->directory, 0700, err);
    if (r < 0)
        return r;
    return state_file_save(w->path, w->text, strlen(w->text), FILE_SYNC, err);
}

static int cri_write_grants(struct cri_task *t, struct err *err)
{
    AUTO(free) char *text = cri_grants_encode(&t->client->grants);
    struct grants_write w = { t->client->config.state_dir, t->client->grants.path, text };

    return fiber_run_on_worker(WORKER_DISK, grants_write_run, &w, err);
}

/* If this write fails, the file grants less than it could, and a pod may have to pull again after a restart. */
static void write_grants_later(struct cri_client *client)
{
    static const struct cri_task_kind kind = { .skips_health_check = true, .run = cri_write_grants };

    (void)cri_task_start(cri_task_new(client, &kind, NULL, NULL), GRANTS_LANE);
}

static void cri_op_grant(struct rt_images *s, const char *id, const struct rt_strings *grants)
{
    struct cri_client *client = CLIENT_OF(s, images);

    cri_grants_add(&client->grants, &(struct rt_image){ .id = id, .grants = *grants });
    write_grants_later(client);
}

/* The grants are copied, because the caller's done() may add some. */
static struct rt_image image_with_grants(struct cri_task *t, const struct cri_image *from)
{
    struct rt_image image = cri_view_image(from);
    const struct rt_strings grants = cri_grants_of(&t->client->grants, &image);

    image.grants = rt_strings_copy(t->arena, &grants);
    return image;
}

/* ---- Status, list and remove ---- */

static int parse_registry_reference(const char *image, struct rt_image_ref *ret, struct err *err)
{
    if (rt_image_ref_local(image))
        return err_set_reason(err, -EINVAL, "InvalidImageName", "a CRI runtime cannot run the file \"%s\"", image);
    return rt_image_ref_parse(image, ret, err);
}

/* The image is NULL if it is not present. */
static int request_image(struct cri_task *t, const char *name, const struct cri_image **ret, struct err *err)
{
    const struct cri_image_status_response *status = NULL;
    const int r =
        cri_call(t, IMAGE_RPC("ImageStatus", cri_image_status_request, cri_image_status_response, CRI_OPERATION_MS),
                 &(struct cri_image_status_request){ .image.image = name }, &status, err);

    if (r == 0)
        *ret = status->image;
    return r;
}

static int remote_image_status(struct cri_task *t, struct err *err)
{
    const struct cri_image *reported = NULL;
    const int r = request_image(t, t->id, &reported, err);

    if (r < 0 || !reported)
        return r;

    const struct rt_image image = image_with_grants(t, reported);
    return rt_task_succeed(&t->task, &image);
}

static struct rt_op *cri_op_image_status(struct rt_images *s, const char *image, const struct rt_call *call)
{
    static const struct cri_task_kind kind = {
        .reason = "ImageInspectError", .bound_ms = CRI_OPERATION_MS, .is_idempotent = true, .run = remote_image_status
    };
    struct cri_task *t = cri_task_new(CLIENT_OF(s, images), &kind, image, call);
    const bool is_bare_id = t->id[0] && !t->id[strspn(t->id, "0123456789abcdef")]; /* CRI-O's IDs have no "sha256:". */
    struct rt_image_ref ref;

    if (!is_bare_id && !str_has_prefix(t->id, "sha256:"))
        (void)parse_registry_reference(t->id, &ref, &t->rejection);
    return cri_task_start(t, NULL);
}

static int remote_list_images(struct cri_task *t, struct err *err)
{
    struct cri_grants *grants = &t->client->grants;
    const uint64_t generation = grants->generation;
    const struct cri_list_images_response *reported = NULL;

    const int r = cri_call(t, IMAGE_RPC("ListImages", protobuf_nothing, cri_list_images_response, CRI_OPERATION_MS),
                           NULL, &reported, err);
    if (r < 0)
        return r;

    struct rt_image *images = arena_alloc(t->arena, reported->images.len * sizeof(*images));
    const struct rt_image_list list = { images, reported->images.len };
    for (size_t i = 0; i < list.len; i++)
        images[i] = image_with_grants(t, &reported->images.items[i]);

    /* The list may lack an image that was pulled after the request. */
    if (grants->generation == generation) {
        if (cri_grants_prune(grants, &list))
            write_grants_later(t->client);
    }
    return rt_task_succeed(&t->task, &list);
}

static struct rt_op *cri_op_list_images(struct rt_images *s, const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .run = remote_list_images };

    return cri_task_start(cri_task_new(CLIENT_OF(s, images), &kind, NULL, call), NULL);
}

static int remote_remove_image(struct cri_task *t, struct err *err)
{
    const struct cri_list_containers_response *list = NULL;

    /* containerd removes an image that is in use, and the agent does not see the containers of other clients. */
    int r = cri_call(t, RUNTIME_RPC("ListContainers", protobuf_nothing, cri_list_containers_response, CRI_QUERY_MS),
                     NULL, &list, err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < list->containers.len; i++) {
        const struct cri_container *c = &list->containers.items[i];

        if (str_eq(c->image_id, t->id) || str_eq(c->image_ref, t->id))
            return err_set(err, -EBUSY, "image %s is in use by container %s", t->id, c->id);
    }

    effect("RemoveImage");
    r = cri_call(t, IMAGE_RPC("RemoveImage", cri_remove_image_request, protobuf_nothing, CRI_OPERATION_MS),
                 &(struct cri_remove_image_request){ .image.image = t->id }, NULL, err);
    if (r == -ENOENT)
        return 0;
    if (r < 0)
        return r;

    cri_client_emit(t->client, &(struct rt_event){ .kind = RT_EVENT_IMAGES_CHANGED });
    return 0;
}

static struct rt_op *cri_op_remove_image(struct rt_images *s, const char *image, const struct rt_call *call)
{
    static const struct cri_task_kind kind = { .run = remote_remove_image };

    return cri_task_start(cri_task_new(CLIENT_OF(s, images), &kind, image, call), NULL);
}

/* ---- Pull ---- */

static const struct rt_auth *current_credential(const struct pull_task *p)
{
    return p->auths_len ? &p->auths[p->auth_index] : NULL;
}

static int pull_with_current_credential(struct pull_task *p, const struct cri_pull_image_response **ret,
                                        struct err *err)
{
    struct cri_task *t = &p->t;
    const struct rt_auth *credential = current_credential(p);
    struct cri_pull_image_request request = { .image = { t->id, t->id, p->handler }, .sandbox_config = p->sandbox };
    struct cri_auth_config auth;

    if (credential) {
        auth = (struct cri_auth_config){
            .username = credential->username,
            .password = credential->password,
            .identity_token = credential->identity_token,
            .registry_token = credential->registry_token,
        };
        request.auth = &auth;
        /* The credential is for this registry, and CRI-O could resolve a short name to another one. */
        request.image.image = p->reference;
    }

    p->outcome = CRI_PULL_UNKNOWN;
    effect("PullImage");
    return cri_call(t, IMAGE_RPC("PullImage", cri_pull_image_request, cri_pull_image_response, 0), &request, ret, err);
}

static int pull_with_each_credential(struct pull_task *p, const struct cri_pull_image_response **ret, struct err *err)
{
    static const char *const reasons[] = { "RegistryUnavailable", "SignatureValidationFailed" };

    for (;;) {
        const int r = pull_with_current_credential(p, ret, err);
        if (r == 0 || r == -ERESTART || r == -ECANCELED)
            return r;

        if (r != -ENOTCONN && !p->t.retries)
            p->outcome = CRI_PULL_FAILED;
        if (p->auth_index + 1 >= p->auths_len)
            break;
        p->auth_index++;
    }

    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (str_has_prefix(err->msg, reasons[i]))
            err->reason = reasons[i];
    return err->code;
}

static void pull_add_grants(struct pull_task *p, const char *image_id)
{
    AUTO(strv_free) char **earned = rt_access_grants_of_pull(p->repository, current_credential(p));
    const char *name = p->reference;
    const struct rt_image added = {
        .id = image_id,
        .repo_tags = { &name, 1 },
        .grants = { (const char *const *)earned, p->for_pod ? strv_len(earned) : 0 },
    };

    cri_grants_add(&p->t.client->grants, &added);
    p->outcome = CRI_PULL_RECORDED;
}

static int remote_pull_attempt(struct cri_task *t, struct err *err)
{
    const struct cri_pull_image_response *pulled = NULL;
    const struct cri_image *reported = NULL;

    int r = pull_with_each_credential(PULL_TASK(t), &pulled, err);
    if (r < 0)
        return r;

    r = request_image(t, pulled->image_ref, &reported, err);
    if (r < 0)
        return r;
    if (!reported)
        return err_set(err, -ENOENT, "image %s is not present after its pull", t->id);

    pull_add_grants(PULL_TASK(t), reported->id);
    cri_client_emit(t->client, &(struct rt_event){ .kind = RT_EVENT_IMAGES_CHANGED });

    const struct rt_image image = image_with_grants(t, reported);
    return rt_task_succeed(&t->task, &image);
}

static int pull_within_limits(struct cri_task *t, struct err *err)
{
    struct cri_client *client = t->client;

    int r = rt_task_change_lane(&t->task, &client->pull_lane, err);
    if (r < 0)
        return r;

    r = fiber_sleep(rate_limit_reserve(&client->pull_rate, clock_boot_ms(), INT64_MAX));
    if (r < 0) {
        rate_limit_give_back(&client->pull_rate);
        return r;
    }

    return cri_task_repeat(t, remote_pull_attempt, err);
}

/* A private pull starts on GRANTS_LANE, to save its intent. */
static int remote_pull_image(struct cri_task *t, struct err *err)
{
    struct pull_task *p = PULL_TASK(t);
    int r = 0;

    if (p->is_private) {
        cri_grants_begin_pull(&t->client->grants, p->reference);
        r = cri_write_grants(t, err);
    }
    if (r == 0)
        r = pull_within_limits(t, err);

    if (p->is_private)
        cri_grants_end_pull(&t->client->grants, p->reference, p->outcome);
    if (p->is_private || p->outcome == CRI_PULL_RECORDED)
        write_grants_later(t->client);
    return r;
}

/* Without the configuration, containerd ignores the handler, and CRI-O skips the signature policy of the namespace. */
static int pull_image_set_sandbox(struct pull_task *p, const struct rt_sandbox_config *config, struct err *err)
{
    struct cri_task *t = &p->t;
    struct cri_target target = cri_client_target(t->client, p->handler);
    const struct cri_cgroup cgroup = { config->cgroup_parent, target.uses_slices };
    AUTO(free) char *full_path = cri_cgroup_full_path(t->client->config.cgroups, &cgroup);
    struct cri_run_pod_sandbox_request request;

    target.pod_cgroup = full_path;
    const int r = cri_translate_sandbox(config, &target, t->arena, &request, err);
    if (r < 0)
        return r;

    struct cri_pod_sandbox_config *copy = ARENA_NEW(t->arena, struct cri_pod_sandbox_config);
    p->sandbox = copy;
    return cri_task_copy(t, &cri_pod_sandbox_config_message, &request.config, copy, err);
}

static struct rt_op *cri_op_pull(struct rt_images *s, const struct rt_pull_request *request, const struct rt_call *call)
{
    static const struct cri_task_kind kind = {
        .bytes = sizeof(struct pull_task), .reason = "ErrImagePull", .is_idempotent = true, .run = remote_pull_image
    };
    struct pull_task *p = cri_task_new(CLIENT_OF(s, images), &kind, request->image, call);
    struct rt_image_ref ref;

    if (parse_registry_reference(p->t.id, &ref, &p->t.rejection) < 0)
        return cri_task_start(&p->t, NULL);
    rt_image_ref_text(&ref, p->reference);
    rt_image_ref_name(&ref, p->repository);
    p->handler = arena_strdup(p->t.arena, request->runtime_handler);
    p->for_pod = request->for_pod;
    if (request->sandbox) {
        if (pull_image_set_sandbox(p, request->sandbox, &p->t.rejection) < 0)
            return cri_task_start(&p->t, NULL);
    }
    p->auths_len = request->auths.len;
    p->auths = arena_alloc(p->t.arena, p->auths_len * sizeof(*p->auths));
    for (size_t i = 0; i < p->auths_len; i++) {
        p->auths[i] = rt_auth_copy(p->t.arena, &request->auths.items[i]);
        p->is_private |= p->for_pod && p->auths[i].owner;
    }
    return cri_task_start(&p->t, p->is_private ? GRANTS_LANE : NULL);
}

const struct rt_images_ops cri_images_ops = {
    .name = "cri",
    .pull = cri_op_pull,
    .status = cri_op_image_status,
    .list = cri_op_list_images,
    .remove = cri_op_remove_image,
    .grant = cri_op_grant,
};
