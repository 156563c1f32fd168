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
#include "base/subject.h"
#include "images/access.h"
#include "images/ref.h"
#include "pod_cgroup.h"

#define GRANTS_LANE "image grants" /* This lane serializes the writers of the grants file. */

struct image_task {
    struct cri_task t;
    const char *grants_text;
    uint64_t grants_generation;

    /* Only a pull uses the following members. */
    char reference[RT_IMAGE_REF_TEXT_MAX], repository[RT_IMAGE_REF_TEXT_MAX];
    const char *handler;
    const struct cri_pod_sandbox_config *sandbox;
    struct rt_auth *auths;
    size_t auths_len, auth_index;
    bool for_pod, is_private, has_intent;
    enum cri_pull_outcome outcome;
    struct rt_task slot; /* This task holds a slot in the pull lane. */
    struct loop_timer rate_delay;
};
#define IMAGE_TASK(task) container_of(task, struct image_task, t)
#define IMAGE_KIND(...)                                                       \
    {                                                                         \
        .bytes = sizeof(struct image_task), .is_abortable = true, __VA_ARGS__ \
    }

/* ---- Grants ---- */

static void write_grants_work(struct cri_task *t)
{
    const char *text = IMAGE_TASK(t)->grants_text;

    effect("record image grants");
    if (path_mkdirs(t->client->config.state_dir, 0700, &t->err) == 0)
        (void)state_file_save(t->client->grants.path, text, strlen(text), FILE_SYNC, &t->err);
}

static void write_grants_then(struct cri_task *t, cri_step_fn next)
{
    AUTO(free) char *text = cri_grants_encode(&t->client->grants);

    IMAGE_TASK(t)->grants_text = arena_strdup(t->arena, text);
    cri_task_work(t, WORKER_DISK, write_grants_work, next);
}

static void write_grants_begin(struct cri_task *t)
{
    write_grants_then(t, cri_task_finish);
}

/* If this write fails, the file grants less than it could, and a pod may have to pull again after a restart. */
static void write_grants_later(struct cri_client *client)
{
    static const struct cri_task_kind kind = IMAGE_KIND(.is_local = true, .run = write_grants_begin);

    if (!client->is_closing)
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

static void image_status_send(struct cri_task *t, const char *image, cri_response_fn on_response)
{
    cri_task_call(t, IMAGE_RPC("ImageStatus", cri_image_status_request, cri_image_status_response, CRI_OPERATION_MS),
                  &(struct cri_image_status_request){ .image.image = image }, on_response);
}

static void image_status_on_response(struct cri_task *t, const void *response)
{
    const struct cri_image_status_response *status = response;

    if (status && status->image) {
        const struct rt_image image = image_with_grants(t, status->image);
        cri_task_end(t, &image);
    } else {
        cri_task_finish(t);
    }
}

static void image_status_begin(struct cri_task *t)
{
    image_status_send(t, t->id, image_status_on_response);
}

static struct rt_op *cri_op_image_status(struct rt_images *s, const char *image, const struct rt_call *call)
{
    static const struct cri_task_kind kind = IMAGE_KIND(.reason = "ImageInspectError", .bound_ms = CRI_OPERATION_MS,
                                                        .is_idempotent = true, .run = image_status_begin);
    struct cri_task *t = cri_task_new(CLIENT_OF(s, images), &kind, image, call);
    const bool is_bare_id = t->id[0] && !t->id[strspn(t->id, "0123456789abcdef")]; /* CRI-O's IDs have no "sha256:". */
    struct rt_image_ref ref;

    if (!is_bare_id && !str_has_prefix(t->id, "sha256:"))
        (void)parse_registry_reference(t->id, &ref, &t->err);
    return cri_task_start(t, NULL);
}

static void list_images_on_response(struct cri_task *t, const void *response)
{
    const struct cri_list_images_response *reported = response;
    struct cri_grants *grants = &t->client->grants;

    if (!reported) {
        cri_task_finish(t);
        return;
    }
    struct rt_image *images = arena_alloc(t->arena, reported->images.len * sizeof(*images));
    const struct rt_image_list list = { images, reported->images.len };
    for (size_t i = 0; i < list.len; i++)
        images[i] = image_with_grants(t, &reported->images.items[i]);
    /* The list may lack an image that was pulled after the request. */
    if (grants->generation == IMAGE_TASK(t)->grants_generation) {
        if (cri_grants_prune(grants, &list))
            write_grants_later(t->client);
    }
    cri_task_end(t, &list);
}

static void list_images_begin(struct cri_task *t)
{
    IMAGE_TASK(t)->grants_generation = t->client->grants.generation;
    cri_task_call(t, IMAGE_RPC("ListImages", protobuf_nothing, cri_list_images_response, CRI_OPERATION_MS), NULL,
                  list_images_on_response);
}

static struct rt_op *cri_op_list_images(struct rt_images *s, const struct rt_call *call)
{
    static const struct cri_task_kind kind = IMAGE_KIND(.run = list_images_begin);

    return cri_task_start(cri_task_new(CLIENT_OF(s, images), &kind, NULL, call), NULL);
}

static void remove_image_on_response(struct cri_task *t, const void *response)
{
    cri_task_ignore_absence(t);
    if (response)
        cri_client_emit(t->client, &(struct rt_event){ .kind = RT_EVENT_IMAGES_CHANGED });
    cri_task_finish(t);
}

/* containerd removes an image that is in use, and the agent does not see the containers of other clients. */
static void remove_image_on_containers(struct cri_task *t, const void *response)
{
    const struct cri_list_containers_response *list = response;

    if (list) {
        for (size_t i = 0; i < list->containers.len; i++) {
            const struct cri_container *c = &list->containers.items[i];

            if (str_eq(c->image_id, t->id) || str_eq(c->image_ref, t->id))
                (void)err_set(&t->err, -EBUSY, "image %s is in use by container %s", t->id, c->id);
        }
    }
    if (t->err.code) {
        cri_task_finish(t);
        return;
    }
    effect("RemoveImage");
    cri_task_call(t, IMAGE_RPC("RemoveImage", cri_remove_image_request, protobuf_nothing, CRI_OPERATION_MS),
                  &(struct cri_remove_image_request){ .image.image = t->id }, remove_image_on_response);
}

static void remove_image_begin(struct cri_task *t)
{
    cri_task_call(t, RUNTIME_RPC("ListContainers", protobuf_nothing, cri_list_containers_response, CRI_QUERY_MS), NULL,
                  remove_image_on_containers);
}

static struct rt_op *cri_op_remove_image(struct rt_images *s, const char *image, const struct rt_call *call)
{
    static const struct cri_task_kind kind = IMAGE_KIND(.run = remove_image_begin);

    return cri_task_start(cri_task_new(CLIENT_OF(s, images), &kind, image, call), NULL);
}

/* ---- Pull ---- */

static const struct rt_auth *current_credential(const struct image_task *p)
{
    return p->auths_len ? &p->auths[p->auth_index] : NULL;
}

static void pull_image_on_status(struct cri_task *t, const void *response)
{
    const struct cri_image_status_response *status = response;
    struct image_task *p = IMAGE_TASK(t);

    if (status && !status->image) {
        cri_task_fail(t, -ENOENT, "image", "is not present after its pull");
        return;
    }
    if (status) {
        AUTO(strv_free) char **earned = rt_access_grants_of_pull(p->repository, current_credential(p));
        const char *name = p->reference;
        const struct rt_image added = {
            .id = status->image->id,
            .repo_tags = { &name, 1 },
            .grants = { (const char *const *)earned, p->for_pod ? strv_len(earned) : 0 },
        };

        cri_grants_add(&t->client->grants, &added);
        p->outcome = CRI_PULL_RECORDED;
        cri_client_emit(t->client, &(struct rt_event){ .kind = RT_EVENT_IMAGES_CHANGED });
    }
    image_status_on_response(t, response);
}

static void pull_image_send(struct cri_task *t);

static void pull_image_on_response(struct cri_task *t, const void *response)
{
    static const char *const reasons[] = { "RegistryUnavailable", "SignatureValidationFailed" };
    struct image_task *p = IMAGE_TASK(t);

    if (response) {
        image_status_send(t, ((const struct cri_pull_image_response *)response)->image_ref, pull_image_on_status);
        return;
    }
    if (t->err.code != -ENOTCONN && !t->retries)
        p->outcome = CRI_PULL_FAILED;
    if (p->auth_index + 1 < p->auths_len) {
        p->auth_index++;
        err_clear(&t->err);
        pull_image_send(t);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
        if (str_has_prefix(t->err.msg, reasons[i]))
            t->err.reason = reasons[i];
    cri_task_finish(t);
}

static void pull_image_send(struct cri_task *t)
{
    struct image_task *p = IMAGE_TASK(t);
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
    cri_task_call(t, IMAGE_RPC("PullImage", cri_pull_image_request, cri_pull_image_response, 0), &request,
                  pull_image_on_response);
}

static void pull_slot_on_delay(struct loop_timer *timer)
{
    pull_image_send(&container_of(timer, struct image_task, rate_delay)->t);
}

static void pull_slot_on_turn(struct rt_task *slot)
{
    struct image_task *p = container_of(slot, struct image_task, slot);

    loop_timer_start(&p->rate_delay, rate_limit_reserve(&p->t.client->pull_rate, clock_boot_ms(), INT64_MAX));
}

static void pull_slot_release(struct rt_task *slot)
{
    struct image_task *p = container_of(slot, struct image_task, slot);

    if (loop_timer_running(&p->rate_delay))
        rate_limit_give_back(&p->t.client->pull_rate);
    loop_timer_stop(&p->rate_delay);
}

static void pull_slot_request(struct cri_task *t)
{
    struct image_task *p = IMAGE_TASK(t);

    if (t->err.code) {
        cri_task_finish(t);
        return;
    }
    rt_task_give_turn(&t->task);
    SUBJECT_SCOPE(t->task.subject);
    loop_timer_init(&p->rate_delay, t->client->loop, "CRI pull rate", pull_slot_on_delay);
    (void)rt_task_init(&p->slot, t->client->loop, &cri_background_call, 0, pull_slot_release);
    rt_task_start(&p->slot, &t->client->pull_lane, pull_slot_on_turn);
}

static void pull_image_begin(struct cri_task *t)
{
    struct image_task *p = IMAGE_TASK(t);

    if (p->slot.has_turn) { /* The connection was lost. */
        pull_image_send(t);
    } else if (p->is_private) {
        p->has_intent = true;
        cri_grants_begin_pull(&t->client->grants, p->reference);
        write_grants_then(t, pull_slot_request);
    } else {
        pull_slot_request(t);
    }
}

static void pull_image_cleanup(struct cri_task *t)
{
    struct image_task *p = IMAGE_TASK(t);

    if (p->slot.lane)
        rt_task_end(&p->slot, NULL, NULL);
    if (p->has_intent)
        cri_grants_end_pull(&t->client->grants, p->reference, p->outcome);
    if (p->has_intent || p->outcome == CRI_PULL_RECORDED)
        write_grants_later(t->client);
}

/* Without the configuration, containerd ignores the handler, and CRI-O skips the signature policy of the namespace. */
static int pull_image_set_sandbox(struct image_task *p, const struct rt_sandbox_config *config)
{
    struct cri_task *t = &p->t;
    struct cri_target target = cri_client_target(t->client, p->handler);
    const struct cri_cgroup cgroup = { config->cgroup_parent, target.uses_slices };
    AUTO(free) char *full_path = cri_cgroup_full_path(t->client->config.cgroups, &cgroup);
    struct cri_run_pod_sandbox_request request;

    target.pod_cgroup = full_path;
    if (cri_translate_sandbox(config, &target, t->arena, &request, &t->err) < 0)
        return t->err.code;
    p->sandbox = cri_task_copy(t, &cri_pod_sandbox_config_message, &request.config);
    return t->err.code;
}

static struct rt_op *cri_op_pull(struct rt_images *s, const struct rt_pull_request *request, const struct rt_call *call)
{
    static const struct cri_task_kind kind = IMAGE_KIND(.reason = "ErrImagePull", .is_idempotent = true,
                                                        .run = pull_image_begin, .cleanup = pull_image_cleanup);
    struct image_task *p = cri_task_new(CLIENT_OF(s, images), &kind, request->image, call);
    struct rt_image_ref ref;

    if (parse_registry_reference(p->t.id, &ref, &p->t.err) < 0)
        return cri_task_start(&p->t, NULL);
    rt_image_ref_text(&ref, p->reference);
    rt_image_ref_name(&ref, p->repository);
    p->handler = arena_strdup(p->t.arena, request->runtime_handler);
    p->for_pod = request->for_pod;
    if (request->sandbox) {
        if (pull_image_set_sandbox(p, request->sandbox) < 0)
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
