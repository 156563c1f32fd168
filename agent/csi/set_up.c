/* SPDX-License-Identifier: Apache-2.0 */
/*
 * set_up.c - brings the volumes of a pod: each goes through the steps of one table.
 *
 *   in use, attached ─▶ its attachment ─▶ the driver ─▶ staged, once for the node ─▶ published, for this pod
 *
 * A step that has to wait for something else than an answer is taken again when anything has changed. Each call of a
 * driver is written down before it is made (places.c). If it fails for good, the note goes again; if nobody knows how
 * it ended, the note stays, and the volume will be taken away with its pod.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/http.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi_private.h"
#include "k8s/client.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/secret.h"
#include "k8s/token_request.h"

#define INFO "csi.storage.k8s.io/"

enum { ATTACH_TIMEOUT_MS = 123 * 1000, AGAIN_MS = 60 * 1000, FIRST_LOOK_MS = 1000 };

static void use_go_on(struct csi_use *u);

static const struct k8s_pod *use_pod(const struct csi_use *u)
{
    return K8S_OBJECT_AS(u->pod, k8s_pod);
}

static const struct k8s_persistent_volume *use_persistent(const struct csi_use *u)
{
    return K8S_OBJECT_AS(u->persistent, k8s_persistent_volume);
}

struct csi_use *csi_use_find(const struct csi *c, const char *uid, const char *name)
{
    struct csi_use *u;

    list_each(u, &c->uses, struct csi_use, node) {
        if (str_eq(u->uid, uid) && str_eq(u->name, name))
            return u;
    }
    return NULL;
}

/* ---- the end of a way ---- */

static void set_up_part_done(struct csi_set_up *s, const struct err *err)
{
    if (err && !s->err.code)
        err_copy(&s->err, err);
    if (--s->left == 0)
        loop_defer_start(&s->answer);
}

static void use_end(struct csi_use *u, const struct err *err)
{
    struct csi_set_up *owner = TAKE_PTR(u->owner);

    u->step = CSI_IDLE;
    u->waits = false;
    loop_timer_stop(&u->deadline);
    if (TAKE(u->stages, false))
        u->device->busy = false;
    if (err && err->code != -ECANCELED && u->published) /* containers go on with what they have */
        log_warn("csi", "a volume cannot be published again", "pod=%s volume=%s error=" LOG_Q, u->uid, u->name,
                 LOG_QUOTE(err->msg));
    bool again = u->republishes || csi_has(u->can, CSI_CAN_TELL_STATS) || csi_has(u->can, CSI_CAN_EXPAND);
    u->first_look = owner;
    if (u->published && again)
        loop_timer_start(&u->again,
                         owner ? FIRST_LOOK_MS : AGAIN_MS + (int64_t)(backoff_chance(u->uid) % (AGAIN_MS / 2)));
    if (owner)
        set_up_part_done(owner, u->published ? NULL : err);
    csi_wake(u->csi); /* others may wait for the device, or for the end */
}

/* In the words of the step that has failed: "MountVolume.SetUp failed for volume "x" : why". */
static enum csi_pace use_fail(struct csi_use *u, const char *doing, const char *why)
{
    struct err err = ERR_INIT;

    err_set_reason(&err, -EIO, u->block ? "FailedMapVolume" : "FailedMount", "%s.%s failed for volume \"%s\" : %s",
                   u->block ? "MapVolume" : "MountVolume", doing, u->data.spec_name, why);
    use_end(u, &err);
    return CSI_FAILED;
}

static const char *doing_device(const struct csi_use *u)
{
    return u->block ? "SetUpDevice" : "MountDevice";
}

static const char *doing_pod(const struct csi_use *u)
{
    return u->block ? "MapPodDevice" : "SetUp";
}

void csi_use_next(struct csi_use *u)
{
    u->step++;
    use_go_on(u);
}

enum csi_pace csi_use_request(struct csi_use *u, k8s_done_fn done, const struct k8s_request *request)
{
    struct err err = ERR_INIT;

    k8s_call_init(&u->call, done);
    return k8s_call_start(&u->call, u->csi->opts.client, request, &err) < 0 ? use_fail(u, doing_pod(u), err.msg)
                                                                            : CSI_UNDER_WAY;
}

/* ---- attached ---- */

static bool is_attachable(const struct csi_use *u)
{
    return csi_is_attachable(u->csi, u->data.driver);
}

static enum csi_pace use_attach(struct csi_use *u)
{
    struct csi *c = u->csi;

    if (!u->persistent)
        return CSI_GOES_ON;
    if (!k8s_watch_listed(&c->objects))
        return CSI_WAITS;
    if (!u->device)
        u->device = csi_device_hold(c, &u->data, u->block);
    /* The controller takes away what is not in use: so the API server has to know that it is, before it is mounted. */
    return !is_attachable(u) ||
                   (strv_has(c->node_in_use, u->device->name) && strv_has(c->node_attached, u->device->name))
               ? CSI_GOES_ON
               : CSI_WAITS;
}

static void use_time_out(struct csi_use *u, bool node_is_full)
{
    struct err err = ERR_INIT;

    err_set_reason(
        &err, -ETIMEDOUT, node_is_full ? "VolumeAttachmentLimitExceeded" : "FailedMount",
        "%s unmounted volumes=[%s], unattached volumes=[%s], failed to process volumes=[]: timed out waiting for the condition",
        node_is_full ? "Node has reached its volume attachment limit, rejecting pod."
                     : "Unable to attach or mount volumes:",
        u->name, u->name);
    use_end(u, &err);
}

static void use_on_late_attachment(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);
    const struct k8s_volume_attachment *a = K8S_OBJECT_AS(r->object, k8s_volume_attachment);
    bool node_is_full = a && a->status.attach_error &&
                        a->status.attach_error->error_code.value == GRPC_RESOURCE_EXHAUSTED;

    if (node_is_full)
        csi_driver_ask_again(u->csi, u->data.driver);
    use_time_out(u, node_is_full);
}

/* Where a driver's limit can change, the scheduler may have sent one pod too many. That one has to go elsewhere. */
static void use_on_deadline(struct loop_timer *t)
{
    struct csi_use *u = container_of(t, struct csi_use, deadline);
    const struct k8s_csi_driver *object = csi_driver_object(u->csi, u->data.driver);

    if (!TAKE(u->waits, false))
        return;
    if (u->persistent && object && object->spec.node_allocatable_update_period_seconds.value > 0)
        (void)csi_use_request(
            u, use_on_late_attachment,
            &(struct k8s_request){ .verb = K8S_GET, .kind = K8S_KIND_VOLUME_ATTACHMENT, .name = u->data.attachment });
    else
        use_time_out(u, false);
}

static void use_on_attachment(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);
    const struct k8s_volume_attachment *a = K8S_OBJECT_AS(r->object, k8s_volume_attachment);
    const char *handle = u->data.volume_handle;
    AUTO(free) char *why = NULL;
    void *copy;

    if (!a)
        why = xasprintf("volume %s has GET error for volume attachment %s: %s", handle, u->data.attachment, r->err.msg);
    else if (a->metadata.deletion_timestamp.has)
        why = xstrdup("volume attachment is being deleted");
    else if (!a->status.attached)
        why = a->status.attach_error
                  ? xstrdup(str_or(a->status.attach_error->message, ""))
                  : xasprintf("volume %s is not attached for volume attachment %s", handle, u->data.attachment);
    if (why) {
        (void)use_fail(u, "WaitForAttach", why);
        return;
    }
    if (json_copy(&json_map_type, &a->status.attachment_metadata, 0, u->arena, &copy) == 0)
        u->publish_context = *(const struct json_map *)copy;
    csi_use_next(u);
}

static enum csi_pace use_get_attachment(struct csi_use *u)
{
    if (!u->persistent || !is_attachable(u))
        return CSI_GOES_ON;
    return csi_use_request(
        u, use_on_attachment,
        &(struct k8s_request){ .verb = K8S_GET, .kind = K8S_KIND_VOLUME_ATTACHMENT, .name = u->data.attachment });
}

/* ---- the driver, and what it can do ---- */

static const char *why_no_inline(const struct csi_use *u, const struct k8s_csi_driver *object, struct buf *text)
{
    bool listed = false;

    buf_printf(text, "volume mode \"Ephemeral\" not supported by driver %s (", u->data.driver);
    if (!object)
        buf_puts(text, "no CSIDriver object)");
    for (size_t i = 0; object && i < object->spec.volume_lifecycle_modes.len; i++) {
        const char *mode = object->spec.volume_lifecycle_modes.items[i];
        buf_printf(text, "%s\"%s\"", i ? " " : "only supports [", mode);
        listed = listed || str_eq(mode, "Ephemeral");
    }
    if (object)
        buf_puts(text, "])");
    return listed ? NULL : buf_str(text);
}

static void use_on_capabilities(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_use *u = container_of(ask, struct csi_use, ask);
    AUTO(free) char *why = response ? NULL : grpc_status_text(status);

    if (why) {
        (void)use_fail(u, u->persistent ? doing_device(u) : doing_pod(u), why);
        return;
    }
    u->can = csi_can(response);
    csi_use_next(u);
}

static enum csi_pace use_ask_driver(struct csi_use *u)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const struct k8s_csi_driver *object = csi_driver_object(u->csi, u->data.driver);

    if (!k8s_watch_listed(&u->csi->objects))
        return CSI_WAITS;
    u->lacks_driver = !csi_driver_find(u->csi, u->data.driver);
    if (u->lacks_driver) {
        buf_printf(&text, CSI_LOG "%s: driver name %s not found in the list of registered CSI drivers",
                   u->persistent ? "attacher.MountDevice failed to create newCsiDriverClient"
                                 : "mounter.SetUpAt failed to get CSI client",
                   u->data.driver);
        return use_fail(u, u->persistent ? doing_device(u) : doing_pod(u), buf_str(&text));
    }
    if (!u->persistent && why_no_inline(u, object, &text)) {
        AUTO(free)
        char *why = xasprintf(CSI_LOG "mounter.SetupAt failed to check volume lifecycle mode: %s", buf_str(&text));
        return use_fail(u, doing_pod(u), why);
    }
    csi_call(u->csi, u->data.driver, &u->ask, use_on_capabilities,
             &(struct csi_method){ "NodeGetCapabilities", &protobuf_nothing_message, &csi_capabilities_message },
             &(struct protobuf_nothing){ .unused = false });
    return CSI_UNDER_WAY;
}

/* ---- secrets ---- */

static void use_on_secret(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);
    const struct k8s_secret *secret = K8S_OBJECT_AS(r->object, k8s_secret);

    if (!secret) {
        AUTO(free)
        char *why =
            xasprintf("fetching %s %s/%s failed: %s", u->secret_for, u->secret_namespace, u->secret_name, r->err.msg);
        (void)use_fail(u, str_eq(u->secret_for, "NodeStageSecretRef") ? doing_device(u) : doing_pod(u), why);
        return;
    }
    struct json_pair *pairs = arena_alloc(u->arena, (secret->data.len + 1) * sizeof(*pairs));
    for (size_t i = 0; i < secret->data.len; i++)
        pairs[i] = (struct json_pair){ arena_strdup(u->arena, secret->data.items[i].key),
                                       arena_strndup(u->arena, (const char *)secret->data.items[i].value.data,
                                                     secret->data.items[i].value.len) };
    u->secrets = (struct json_map){ pairs, secret->data.len };
    csi_use_next(u);
}

static enum csi_pace use_get_secret(struct csi_use *u, const char *what, const char *namespace_, const char *name)
{
    u->secrets = (struct json_map){ .len = 0 };
    if (str_empty(name))
        return CSI_GOES_ON;
    u->secret_for = what;
    u->secret_namespace = namespace_;
    u->secret_name = name;
    return csi_use_request(
        u, use_on_secret,
        &(struct k8s_request){ .verb = K8S_GET, .kind = K8S_KIND_SECRET, .namespace = namespace_, .name = name });
}

static enum csi_pace use_get_stage_secret(struct csi_use *u)
{
    const struct k8s_secret_reference *ref = u->persistent ? use_persistent(u)->spec.csi->node_stage_secret_ref : NULL;

    return ref && csi_has(u->can, CSI_CAN_STAGE) ? use_get_secret(u, "NodeStageSecretRef", ref->namespace, ref->name)
                                                 : use_get_secret(u, NULL, NULL, NULL);
}

static enum csi_pace use_get_publish_secret(struct csi_use *u)
{
    const struct k8s_secret_reference *ref = u->persistent ? use_persistent(u)->spec.csi->node_publish_secret_ref
                                                           : NULL;
    const struct k8s_local_object_reference *own = u->persistent ? NULL : u->volume->csi->node_publish_secret_ref;

    return use_get_secret(u, "NodePublishSecretRef", ref ? ref->namespace : use_pod(u)->metadata.namespace,
                          ref   ? ref->name
                          : own ? own->name
                                : NULL);
}

static enum csi_pace use_get_expand_secret(struct csi_use *u)
{
    const struct k8s_secret_reference *ref = u->claim ? use_persistent(u)->spec.csi->node_expand_secret_ref : NULL;

    return use_get_secret(u, "NodeExpandSecretRef", ref ? ref->namespace : NULL, ref ? ref->name : NULL);
}

/* ---- what a driver is told of a volume ---- */

static int32_t access_of(const struct csi_use *u)
{
    const struct k8s_persistent_volume *pv = use_persistent(u);
    const char *mode = pv && pv->spec.access_modes.len ? pv->spec.access_modes.items[0] : "ReadWriteOnce";
    bool tells = csi_has(u->can, CSI_CAN_SINGLE_NODE_MULTI_WRITER);

    if (str_eq(mode, "ReadOnlyMany"))
        return CSI_MULTI_NODE_READER_ONLY;
    if (str_eq(mode, "ReadWriteMany"))
        return CSI_MULTI_NODE_MULTI_WRITER;
    if (str_eq(mode, "ReadWriteOncePod"))
        return tells ? CSI_SINGLE_NODE_SINGLE_WRITER : CSI_SINGLE_NODE_WRITER;
    return tells ? CSI_SINGLE_NODE_MULTI_WRITER : CSI_SINGLE_NODE_WRITER;
}

static const char *fs_type_of(const struct csi_use *u)
{
    return u->persistent ? use_persistent(u)->spec.csi->fs_type : u->volume->csi->fs_type;
}

struct csi_volume_capability csi_use_capability(const struct csi_use *u)
{
    static const struct protobuf_nothing nothing;
    const struct k8s_pod_security_context *psc = use_pod(u)->spec.security_context;
    struct csi_mount_volume *mount = ARENA_NEW(u->arena, struct csi_mount_volume);
    struct csi_volume_capability ret = { .access_mode = { access_of(u) } };

    if (u->block) {
        ret.block = &nothing;
        return ret;
    }
    mount->fs_type = fs_type_of(u);
    if (u->persistent) {
        mount->mount_flags.items = use_persistent(u)->spec.mount_options.items;
        mount->mount_flags.len = use_persistent(u)->spec.mount_options.len;
    }
    if (csi_has(u->can, CSI_CAN_MOUNT_GROUP) && psc && psc->fs_group.has)
        mount->volume_mount_group = arena_printf(u->arena, "%lld", (long long)psc->fs_group.value);
    ret.mount = mount;
    return ret;
}

/* ---- staged ---- */

static void use_on_recorded(void *user, const struct err *err)
{
    struct csi_use *u = user;

    if (err)
        (void)use_fail(u, doing_pod(u), err->msg);
    else
        csi_use_next(u);
}

static void use_on_forgotten(void *user, const struct err *err)
{
    struct csi_use *u = user;

    if (u->stages && !err) /* else what is left goes with the pod */
        u->device->noted = false;
    (void)use_fail(u, u->failed_doing, u->failure);
}

/* A call that has failed for good has left nothing behind, so that the note about it goes, too. */
static void use_call_failed(struct csi_use *u, const char *doing, const struct grpc_status *status,
                            const struct csi_place *place)
{
    AUTO(free) char *why = grpc_status_text(status);

    u->failed_doing = doing;
    u->failure = arena_strdup(u->arena, why);
    if (csi_is_uncertain(status->code) || u->published)
        (void)use_fail(u, doing, why);
    else
        csi_places_start(u->csi, place, NULL, use_on_forgotten, u);
}

static enum csi_pace use_record_stage(struct csi_use *u)
{
    if (!u->persistent || u->device->staged)
        return CSI_GOES_ON;
    if (u->device->busy)
        return CSI_WAITS; /* another pod stages it, or it is being taken away */
    u->device->busy = u->device->noted = u->stages = true;
    csi_places_start(u->csi, &u->device->place, &u->data, use_on_recorded, u);
    return CSI_UNDER_WAY;
}

static void use_on_staged(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_use *u = container_of(ask, struct csi_use, ask);

    u->device->staged = response;
    if (response)
        csi_use_next(u);
    else
        use_call_failed(u, doing_device(u), status, &u->device->place);
}

static enum csi_pace use_stage(struct csi_use *u)
{
    if (!u->persistent || u->device->staged)
        return CSI_GOES_ON;
    if (!csi_has(u->can, CSI_CAN_STAGE)) {
        u->device->staged = true;
        return CSI_GOES_ON;
    }
    const struct csi_stage_request request = { .volume_id = u->data.volume_handle,
                                               .publish_context = u->publish_context,
                                               .staging_target_path = u->device->place.path,
                                               .capability = csi_use_capability(u),
                                               .secrets = u->secrets,
                                               .volume_context = use_persistent(u)->spec.csi->volume_attributes };
    effect("csi stage");
    csi_call(u->csi, u->data.driver, &u->ask, use_on_staged,
             &(struct csi_method){ "NodeStageVolume", &csi_stage_request_message, &protobuf_nothing_message },
             &request);
    return CSI_UNDER_WAY;
}

/* Others that wait for the volume may go on. */
static enum csi_pace use_end_stage(struct csi_use *u)
{
    if (TAKE(u->stages, false)) {
        u->device->busy = false;
        csi_wake(u->csi);
    }
    return CSI_GOES_ON;
}

/* ---- tokens ---- */

static enum csi_pace use_get_tokens(struct csi_use *u);

static void use_on_token(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi_use *u = container_of(call, struct csi_use, call);
    const struct k8s_token_request *token = K8S_OBJECT_AS(r->object, k8s_token_request);
    const struct k8s_csi_driver *driver = csi_driver_object(u->csi, u->data.driver);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (!token || !driver || u->tokens_len >= driver->spec.token_requests.len) {
        AUTO(free)
        char *why = xasprintf(CSI_LOG "mounter.SetUpAt failed to get service accoount token attributes: %s",
                              token ? "the CSIDriver has changed" : r->err.msg);
        (void)use_fail(u, doing_pod(u), why);
        return;
    }
    (void)json_encode(&k8s_token_request_status_type, &token->status, &text);
    csi_map_set(&u->tokens, driver->spec.token_requests.items[u->tokens_len++].audience,
                arena_strdup(u->arena, buf_str(&text)), u->arena);
    if (use_get_tokens(u) == CSI_GOES_ON)
        csi_use_next(u);
}

/* One for each audience that the driver wants. */
static enum csi_pace use_get_tokens(struct csi_use *u)
{
    const struct k8s_csi_driver *driver = csi_driver_object(u->csi, u->data.driver);
    const struct k8s_pod *pod = use_pod(u);

    if (!driver || u->tokens_len >= driver->spec.token_requests.len)
        return CSI_GOES_ON;
    const struct k8s_csi_token_request *wanted = &driver->spec.token_requests.items[u->tokens_len];
    const struct k8s_token_want want = { .namespace = pod->metadata.namespace,
                                         .account = pod->spec.service_account_name,
                                         .pod_name = pod->metadata.name,
                                         .pod_uid = pod->metadata.uid,
                                         .audience = str_empty(wanted->audience) ? NULL : wanted->audience,
                                         .expiration_s = wanted->expiration_seconds.value };
    struct err err = ERR_INIT;
    k8s_call_init(&u->call, use_on_token);
    return k8s_call_for_token(&u->call, u->csi->opts.client, &want, &err) < 0 ? use_fail(u, doing_pod(u), err.msg)
                                                                              : CSI_UNDER_WAY;
}

static enum csi_pace use_begin_tokens(struct csi_use *u)
{
    u->tokens = (struct json_map){ .len = 0 };
    u->tokens_len = 0;
    return use_get_tokens(u);
}

/* {"AUDIENCE":{"token":…,"expirationTimestamp":…}}: the values are JSON already. */
static const char *tokens_text(const struct csi_use *u)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < u->tokens.len; i++) {
        buf_putc(&text, i ? ',' : '{');
        (void)json_encode(&json_string_type, &u->tokens.items[i].key, &text);
        buf_printf(&text, ":%s", u->tokens.items[i].value);
    }
    buf_putc(&text, '}');
    return arena_strdup(u->arena, buf_str(&text));
}

/* ---- published ---- */

static enum csi_pace use_record_publish(struct csi_use *u)
{
    const struct k8s_persistent_volume *pv = use_persistent(u);
    struct csi_use *other;

    list_each(other, &u->csi->uses, struct csi_use, node) {
        if (pv && pv->spec.access_modes.len == 1 && str_eq(pv->spec.access_modes.items[0], "ReadWriteOncePod") &&
            other->published && !str_eq(other->uid, u->uid) && str_eq(other->data.driver, u->data.driver) &&
            str_eq(other->data.volume_handle, u->data.volume_handle))
            return use_fail(u, doing_pod(u),
                            "volume uses the ReadWriteOncePod access mode and is already in use by another pod");
    }
    if (u->published)
        return CSI_GOES_ON;
    csi_places_start(u->csi, &u->place, &u->data, use_on_recorded, u);
    return CSI_UNDER_WAY;
}

/* Files are given to the pod's group here, unless the driver does it, or its volumes are not to be touched. */
static bool is_to_own(const struct csi_use *u)
{
    const struct k8s_csi_driver *driver = csi_driver_object(u->csi, u->data.driver);
    const char *policy = driver ? str_or(driver->spec.fs_group_policy, "") : "";
    const struct k8s_persistent_volume *pv = use_persistent(u);
    bool once = !pv;

    if (u->block || u->read_only || csi_has(u->can, CSI_CAN_MOUNT_GROUP) || str_eq(policy, "None"))
        return false;
    for (size_t i = 0; pv && i < pv->spec.access_modes.len; i++)
        once = once || str_has_prefix(pv->spec.access_modes.items[i], "ReadWriteOnce");
    return str_eq(policy, "File") || (once && !str_empty(fs_type_of(u)));
}

static void use_on_published(struct grpc_ask *ask, const struct grpc_status *status, const void *response)
{
    struct csi_use *u = container_of(ask, struct csi_use, ask);

    if (!response) {
        use_call_failed(u, doing_pod(u), status, &u->place);
        return;
    }
    u->published = true;
    u->to_own = is_to_own(u);
    csi_use_next(u);
}

static enum csi_pace use_publish(struct csi_use *u)
{
    const struct k8s_csi_driver *driver = csi_driver_object(u->csi, u->data.driver);
    const struct k8s_pod *pod = use_pod(u);
    struct json_map context = u->persistent ? use_persistent(u)->spec.csi->volume_attributes
                                            : u->volume->csi->volume_attributes;

    if (driver && driver->spec.pod_info_on_mount.value) {
        const struct json_pair info[] = { { INFO "pod.name", pod->metadata.name },
                                          { INFO "pod.namespace", pod->metadata.namespace },
                                          { INFO "pod.uid", pod->metadata.uid },
                                          { INFO "serviceAccount.name", str_or(pod->spec.service_account_name, "") },
                                          { INFO "ephemeral", u->persistent ? "false" : "true" } };
        for (size_t i = 0; i < ARRAY_LEN(info); i++)
            csi_map_set(&context, info[i].key, info[i].value, u->arena);
    }
    if (u->tokens.len)
        csi_map_set(driver && driver->spec.service_account_token_in_secrets.value ? &u->secrets : &context,
                    INFO "serviceAccount.tokens", tokens_text(u), u->arena);
    u->republishes = driver && driver->spec.requires_republish.value;
    const struct csi_publish_request request = {
        .volume_id = u->data.volume_handle,
        .publish_context = u->publish_context,
        .staging_target_path = u->persistent && csi_has(u->can, CSI_CAN_STAGE) ? u->device->place.path : NULL,
        .target_path = u->place.path,
        .capability = csi_use_capability(u),
        .readonly = u->read_only,
        .secrets = u->secrets,
        .volume_context = context,
    };
    effect("csi publish");
    csi_call(u->csi, u->data.driver, &u->ask, use_on_published,
             &(struct csi_method){ "NodePublishVolume", &csi_publish_request_message, &protobuf_nothing_message },
             &request);
    return CSI_UNDER_WAY;
}

/* ---- the way ---- */

static enum csi_pace (*const steps[])(struct csi_use *u) = {
    use_attach,        use_get_attachment, use_ask_driver,      use_get_stage_secret,   use_record_stage,
    use_stage,         use_end_stage,      use_begin_tokens,    use_get_publish_secret, use_record_publish,
    use_publish,       csi_expand_look,    csi_expand_announce, use_get_expand_secret,  csi_expand,
    csi_expand_finish, csi_ask_room,
};

static void use_go_on(struct csi_use *u)
{
    struct err err = ERR_INIT;

    u->waits = false;
    while ((size_t)u->step < ARRAY_LEN(steps) && !u->cancelled) {
        enum csi_pace pace = steps[u->step](u);
        if (pace == CSI_WAITS && !loop_timer_running(&u->deadline))
            loop_timer_start(&u->deadline, ATTACH_TIMEOUT_MS);
        u->waits = pace == CSI_WAITS;
        if (pace != CSI_GOES_ON)
            return;
        u->step++;
    }
    if (u->cancelled)
        err_set(&err, -ECANCELED, "cancelled");
    use_end(u, u->cancelled ? &err : NULL);
}

void csi_use_wake(struct csi_use *u)
{
    if (u->waits)
        use_go_on(u);
}

void csi_use_cancel(struct csi_use *u)
{
    u->cancelled = true;
    if ((size_t)u->step < ARRAY_LEN(steps) && steps[u->step] == csi_ask_room) { /* a question leaves nothing behind */
        grpc_ask_cancel(&u->ask);
        csi_use_next(u);
    }
    csi_use_wake(u); /* any other call is answered first */
}

void csi_use_free(struct csi_use *u)
{
    k8s_call_cancel(&u->call);
    grpc_ask_cancel(&u->ask);
    loop_timer_stop(&u->deadline);
    loop_timer_stop(&u->again);
    list_remove(&u->node);
    if (u->device)
        u->device->holds--;
    csi_place_done(&u->place);
    k8s_object_unref(u->pod);
    k8s_object_unref(u->persistent);
    k8s_object_unref(u->claim);
    arena_unref(u->arena);
    arena_unref(u->lasting);
    free(u);
}

static void use_begin(struct csi_use *u, size_t step)
{
    arena_unref(u->arena);
    u->arena = arena_new(SIZE_MAX);
    u->publish_context = u->secrets = u->tokens = (struct json_map){ .len = 0 };
    u->step = step;
    u->cancelled = false;
    loop_timer_stop(&u->again);
    use_go_on(u);
}

static void use_on_again(struct loop_timer *t)
{
    struct csi_use *u = container_of(t, struct csi_use, again);

    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        if ((u->republishes && !u->first_look) || steps[i] == csi_expand_look) {
            use_begin(u, i);
            return;
        }
}

/* ---- of a pod ---- */

static struct csi_use *use_new(struct csi *c, struct k8s_object *pod, const struct csi_volume *v)
{
    struct csi_use *u = NEW(struct csi_use);
    const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(v->persistent, k8s_persistent_volume);
    const struct k8s_persistent_volume_claim_volume_source *claim = v->volume->persistent_volume_claim;
    const char *uid = k8s_object_metadata(pod)->uid;

    *u = (struct csi_use){ .csi = c,
                           .step = CSI_IDLE,
                           .pod = k8s_object_ref(pod),
                           .persistent = v->persistent ? k8s_object_ref(v->persistent) : NULL,
                           .volume = v->volume,
                           .uid = uid,
                           .name = v->volume->name,
                           .block = pv && str_eq(pv->spec.volume_mode, "Block"),
                           .read_only = pv ? claim && claim->read_only : v->volume->csi->read_only.value,
                           .lasting = arena_new(SIZE_MAX) };
    AUTO(free) char *inline_id = xasprintf("%s%s", uid, u->name);
    AUTO(free) char *inline_hash = csi_hash(inline_id);
    u->data = (struct csi_data){
        .spec_name = pv ? pv->metadata.name : u->name,
        .driver = pv ? pv->spec.csi->driver : v->volume->csi->driver,
        .volume_handle = pv ? pv->spec.csi->volume_handle : arena_printf(u->lasting, "csi-%s", inline_hash),
        .node_name = c->opts.node_name,
        .lifecycle = pv ? "Persistent" : "Ephemeral",
    };
    AUTO(free) char *attachment_id = xasprintf("%s%s%s", u->data.volume_handle, u->data.driver, c->opts.node_name);
    AUTO(free) char *attachment_hash = csi_hash(attachment_id);
    u->data.attachment = arena_printf(u->lasting, "csi-%s", attachment_hash);
    csi_place_publishing(&u->place, c->opts.root_dir, uid, u->data.spec_name, u->block);
    loop_timer_init(&u->deadline, c->loop, "csi attach", use_on_deadline);
    loop_timer_init(&u->again, c->loop, "csi republish", use_on_again);
    list_push_back(&c->uses, &u->node);
    return u;
}

static void set_up_on_answer(struct loop_defer *d)
{
    struct csi_set_up *s = container_of(d, struct csi_set_up, answer);
    struct csi_set_up ended = *s;

    free(s);
    ended.done(ended.user, ended.err.code ? &ended.err : NULL);
}

void csi_set_up(struct csi *c, struct k8s_object *pod, const struct csi_volume *volumes, size_t len, csi_done_fn done,
                void *user)
{
    struct csi_set_up *s = NEW(struct csi_set_up);

    *s = (struct csi_set_up){ .done = done, .user = user, .left = len + 1 };
    loop_defer_init(&s->answer, c->loop, "csi", set_up_on_answer);
    for (size_t i = 0; i < len; i++) {
        struct csi_use *u = csi_use_find(c, k8s_object_metadata(pod)->uid, volumes[i].volume->name);
        if (!u)
            u = use_new(c, pod, &volumes[i]);
        if (u->published) { /* also while it is being published again */
            set_up_part_done(s, NULL);
        } else {
            u->owner = s;
            use_begin(u, 0);
        }
    }
    set_up_part_done(s, NULL);
}

void csi_cancel(struct csi *c, const char *uid)
{
    struct csi_use *u;

    list_each(u, &c->uses, struct csi_use, node) {
        if (u->owner && str_eq(u->uid, uid))
            csi_use_cancel(u);
    }
}

const char *csi_published(const struct csi *c, const char *uid, const char *name, bool *ret_to_own)
{
    const struct csi_use *u = csi_use_find(c, uid, name);

    if (!u || !u->published)
        return NULL;
    *ret_to_own = u->to_own;
    return u->place.path;
}
