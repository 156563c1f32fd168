/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operation.c - executes one action of plan.h in a fiber.
 *
 * The first steps only fetch the inputs of a call, and are abandoned if the plan changes.
 */
#include <errno.h>

#include "base/array.h"
#include "base/effect.h"
#include "base/fiber_child.h"
#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/utf8.h"
#include "csi_private.h"
#include "k8s/secret.h"
#include "volume/mount_point.h"

#define POD_INFO "csi.storage.k8s.io/"

/* ---- requests to the API server, and calls of the driver ---- */

const struct k8s_csi_driver_spec *csi_operation_driver(const struct csi_operation *op)
{
    return csi_driver_spec(op->volume->csi, op->volume->driver);
}

static void resume_with(struct csi_operation *op, const void *response)
{
    op->response = response;
    fiber_event_set(&op->has_response);
    fiber_wake_now(op->fiber);
}

static int wait_for_response(struct csi_operation *op)
{
    (void)fiber_event_wait(&op->has_response);
    op->has_response.is_set = false;
    return fiber_check_cancelled(&op->err);
}

static void on_api_result(struct k8s_call *request, const struct k8s_result *result)
{
    resume_with(container_of(request, struct csi_operation, request), result);
}

const struct k8s_result *csi_request(struct csi_operation *op, const struct k8s_request *request)
{
    k8s_call_init(&op->request, on_api_result);
    if (k8s_call_start(&op->request, op->volume->csi->opts.client, request, &op->err) < 0)
        return NULL;
    return wait_for_response(op) < 0 ? NULL : op->response;
}

const struct k8s_result *csi_get(struct csi_operation *op, enum k8s_kind_id kind, const char *namespace,
                                 const char *name)
{
    const struct k8s_request request = { .verb = K8S_GET, .kind = kind, .namespace = namespace, .name = name };

    return csi_request(op, &request);
}

const struct k8s_result *csi_request_token(struct csi_operation *op, const struct k8s_token_want *want)
{
    k8s_call_init(&op->request, on_api_result);
    if (k8s_call_for_token(&op->request, op->volume->csi->opts.client, want, &op->err) < 0)
        return NULL;
    return wait_for_response(op) < 0 ? NULL : op->response;
}

static void on_driver_response(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct csi_operation *op = container_of(call, struct csi_operation, call);
    AUTO(free) char *text = response ? NULL : grpc_status_text(status);

    op->code = status->code;
    op->driver_error = arena_strdup(op->arena, text);
    resume_with(op, response);
}

int csi_call(struct csi_operation *op, const char *method, const struct protobuf_type *type, const void *message)
{
    const struct csi *c = op->volume->csi;
    const struct csi_driver *d = csi_driver_find(c, op->volume->driver);
    /* A teardown does not wait for the registrar, and tries the usual socket instead. */
    const char *socket = d ? d->plugin->endpoint
                           : arena_printf(op->arena, "%s/plugins/%s/csi.sock", c->opts.root_dir, op->volume->driver);
    const struct protobuf_type *response = &protobuf_nothing_message;

    if (op->action.op == CSI_GET_CAPABILITIES)
        response = &csi_capabilities_message;
    else if (op->action.op == CSI_GET_STATS)
        response = &csi_stats_response_message;
    const struct grpc_rpc rpc = { arena_printf(op->arena, "/csi.v1.Node/%s", method), type, response,
                                  .timeout_ms = CSI_TIMEOUT_MS };

    op->is_committed = response == &protobuf_nothing_message; /* The other calls only read. */
    if (op->is_committed)
        effect(method);
    grpc_client_start_unix(&op->call, c->pool, socket, &rpc, message, on_driver_response);

    const int r = wait_for_response(op);
    if (r == 0 && op->driver_error)
        return err_set(&op->err, -EIO, "%s", op->driver_error);
    return r;
}

/* ---- operations that only read ---- */

static int get_capabilities(struct csi_operation *op)
{
    const int r = csi_call(op, "NodeGetCapabilities", NULL, NULL);
    if (r < 0)
        return r;

    const struct csi_capabilities *list = op->response;
    uint32_t bits = 0;

    for (size_t i = 0; i < list->items.len; i++)
        if (list->items.items[i].rpc && (uint32_t)list->items.items[i].rpc->type < 32)
            bits |= 1U << list->items.items[i].rpc->type;
    csi_apply_capabilities(&op->volume->state, bits);
    return 0;
}

static int get_stats(struct csi_operation *op)
{
    const struct csi_stats_request request = { op->volume->id, op->target->record.path, csi_staging_path(op->volume) };
    const int r = csi_call(op, "NodeGetVolumeStats", &csi_stats_request_message, &request);
    if (r < 0)
        return r;

    const struct csi_stats_response *stats = op->response;
    struct csi_usage bytes = { -1, -1, -1, 0 }, inodes = bytes;

    for (size_t i = 0; i < stats->usage.len; i++) {
        bytes = stats->usage.items[i].unit == CSI_BYTES ? stats->usage.items[i] : bytes;
        inodes = stats->usage.items[i].unit == CSI_INODES ? stats->usage.items[i] : inodes;
    }
    op->target->stats =
        (struct volume_room){ bytes.total, bytes.available, bytes.used, inodes.total, inodes.available, inodes.used };
    op->target->has_stats = true;
    return 0;
}

static int check_attachment(struct csi_operation *op, const struct k8s_volume_attachment *a, const char *name)
{
    if (a->metadata.deletion_timestamp.has)
        return err_set(&op->err, -EIO, "volume attachment is being deleted");
    if (a->status.attached)
        return 0;
    if (a->status.attach_error)
        return err_set(&op->err, -EIO, "%s", str_or(a->status.attach_error->message, ""));
    return err_set(&op->err, -EIO, "volume %s is not attached for volume attachment %s", op->volume->id, name);
}

static int get_attachment(struct csi_operation *op)
{
    struct csi_node_volume *v = op->volume;
    const char *name = op->target->record.data.attachment;
    const struct k8s_result *result = csi_get(op, K8S_KIND_VOLUME_ATTACHMENT, NULL, name);
    if (!result)
        return op->err.code;

    const struct k8s_volume_attachment *a = K8S_OBJECT_AS(result->object, k8s_volume_attachment);
    if (!a) {
        if (result->outcome == K8S_NOT_FOUND)
            csi_apply_attachment(&v->state, 0);
        return err_set(&op->err, -EIO, "volume %s has GET error for volume attachment %s: %s", v->id, name,
                       result->err.msg);
    }

    const int r = check_attachment(op, a, name);
    if (r < 0) {
        csi_apply_attachment(&v->state, 0);
        return r;
    }

    k8s_object_unref(TAKE(v->attachment, k8s_object_ref(result->object)));
    v->publish_context = a->status.attachment_metadata;
    const uint64_t context = json_hash(&json_map_type, &v->publish_context);
    csi_apply_attachment(&v->state, json_hash_mix(context, json_hash_string(a->metadata.uid)) | 1);
    return 0;
}

/* ---- secrets ---- */

static void add_secret(struct csi_operation *op, const char *key, const unsigned char *value, size_t len)
{
    op->secrets = xrealloc(op->secrets, (op->secrets_len + 1) * sizeof(*op->secrets));
    op->secrets[op->secrets_len++] =
        (struct csi_secret){ arena_strdup(op->arena, key), { len ? arena_copy(op->arena, value, len) : NULL, len } };
}

static int fetch_secrets(struct csi_operation *op, const struct k8s_secret_reference *ref, const char *field)
{
    const struct k8s_result *result = csi_get(op, K8S_KIND_SECRET, ref->namespace, ref->name);
    if (!result)
        return op->err.code;

    const struct k8s_secret *secret = K8S_OBJECT_AS(result->object, k8s_secret);
    if (!secret)
        return err_set(&op->err, -EIO, "fetching %s failed: %s", field, result->err.msg);

    for (size_t i = 0; i < secret->data.len; i++) {
        const char *key = secret->data.items[i].key;
        const unsigned char *value = secret->data.items[i].value.data;
        const size_t len = secret->data.items[i].value.len;

        if (!utf8_is_valid(value, len))
            return err_set(&op->err, -EINVAL, "key \"%s\" of %s is not valid UTF-8, which CSI requires", key, field);
        add_secret(op, key, value, len);
    }
    return 0;
}

int csi_get_secrets(struct csi_operation *op)
{
    const struct k8s_csi_persistent_volume_source *source = &op->target->source;
    const enum csi_op kind = op->action.op;
    const struct k8s_secret_reference *ref = source->node_expand_secret_ref;
    const char *field = "Expand";

    if (kind == CSI_STAGE) {
        ref = source->node_stage_secret_ref;
        field = "Stage";
    } else if (kind == CSI_PUBLISH) {
        ref = source->node_publish_secret_ref;
        field = "Publish";
    }
    if (!ref || str_empty(ref->name))
        return 0;
    if (kind == CSI_STAGE && !csi_staging_path(op->volume))
        return 0;
    return fetch_secrets(
        op, ref, arena_printf(op->arena, "Node%sSecretRef %s/%s", field, str_or(ref->namespace, ""), ref->name));
}

/* ---- records ---- */

struct record_work { /* Its strings belong to mounts, which outlive their operation. */
    struct csi_record record;
    struct csi_data data;            /* Without a driver, the record is removed. */
    const char *const *stale_proofs; /* files to remove; in the operation's arena */
    size_t stale_proofs_len;
};

static int record_work_run(void *request, struct err *err)
{
    const struct record_work *w = request;

    for (size_t i = 0; i < w->stale_proofs_len; i++)
        if (path_unlink(w->stale_proofs[i], err) < 0)
            return err->code;
    return w->data.driver ? csi_record_write(&w->record, &w->data, err) : csi_record_remove(&w->record, err);
}

static int clean_up_in_child(void *user, struct err *err)
{
    const struct csi_operation *op = user;
    const struct csi_record *record = &op->mount->record;

    /* Drivers rely on the kubelet to delete their files in the staging path of a block volume. No mount is entered. */
    if (op->action.op == CSI_UNSTAGE) {
        if (path_remove_tree(record->path, err) < 0)
            return err->code;
        return csi_record_remove(record, err);
    }
    if (mount_point_remove(record->path, err) != 0)
        return err->code;
    /* Only a driver could remove the files in a staging path. They do not keep an unmounted volume in use. */
    if (csi_record_remove(record, err) == -ENOTEMPTY && !record->pod_uid)
        err_clear(err);
    return err->code;
}

/* The agent unmounts what NodeUnpublishVolume has left. If NodeUnstageVolume leaves a mount, it is called again. */
static bool needs_clean_up(const struct csi_operation *op, int code)
{
    const bool may_unmount = op->action.op == CSI_UNPUBLISH || op->action.op == CSI_UNMOUNT;
    const bool may_delete = op->action.op == CSI_UNSTAGE && op->mount->record.is_block;

    if (code == -EBUSY)
        return may_unmount;
    return code == -ENOTEMPTY && (may_unmount || may_delete);
}

static bool agent_applies_fs_group(const struct csi_operation *op)
{
    const struct csi_mount *t = op->target;
    const char *policy = csi_operation_driver(op)->fs_group_policy;
    const bool is_local = !t->spec || csi_has_access_mode(t, "ReadWriteOnce") ||
                          csi_has_access_mode(t, "ReadWriteOncePod");

    if (t->record.is_block || t->is_read_only || csi_supports(&op->volume->state, CSI_VOLUME_MOUNT_GROUP))
        return false;
    if (str_eq(policy, "None"))
        return false;
    if (str_eq(policy, "File"))
        return true;
    return is_local && !str_empty(t->source.fs_type);
}

/* The next agent takes a mount with a proof as finished, so an earlier mount's proof is removed first. */
static void add_stale_proofs(const struct csi_operation *op, struct record_work *w)
{
    const struct csi_mount *t = op->target;

    if (op->action.op != CSI_PUBLISH || t->record.source || !agent_applies_fs_group(op))
        return;
    const size_t len = strv_len(t->group_proofs);
    const char **paths = arena_alloc(op->arena, (len + 1) * sizeof(*paths));

    for (size_t i = 0; i < len; i++)
        paths[i] = arena_strdup(op->arena, t->group_proofs[i]);
    w->stale_proofs = paths;
    w->stale_proofs_len = len;
}

static int run_record_work(struct csi_operation *op, struct record_work *w)
{
    op->is_committed = true;
    (void)fiber_run_on_worker(WORKER_RUNTIME, record_work_run, w, &op->err);
    return fiber_is_cancelled() ? fiber_check_cancelled(&op->err) : op->err.code;
}

static int write_mount_record(struct csi_operation *op)
{
    struct record_work w = { .record = op->mount->record, .data = op->target->record.data };

    if (op->action.path->state == CSI_MOUNTED)
        return 0;
    w.data.label = op->volume->state.label;
    add_stale_proofs(op, &w);
    return run_record_work(op, &w);
}

static int remove_mount_record(struct csi_operation *op)
{
    struct record_work w = { .record = op->mount->record };

    int r = run_record_work(op, &w);
    if (!needs_clean_up(op, r))
        return r;

    err_clear(&op->err);
    r = isolated_check_path(fiber_loop(), op->mount->record.path, &op->err);
    if (r < 0)
        return r;
    return fiber_run_isolated(ISOLATED_DEADLINE_MS, clean_up_in_child, op, NULL, &op->err);
}

/* ---- the calls of the Node service ---- */

const char *csi_staging_path(const struct csi_node_volume *v)
{
    const struct csi_mount *staging = list_first(&v->state.stagings, struct csi_mount, path.node);

    return staging && csi_supports(&v->state, CSI_STAGE_UNSTAGE_VOLUME) ? staging->record.path : NULL;
}

bool csi_has_access_mode(const struct csi_mount *target, const char *mode)
{
    return target->spec && STRINGS_HAVE(target->spec->access_modes, mode);
}

static int32_t access_mode_of(const struct csi_operation *op)
{
    const struct k8s_persistent_volume_spec *pv = op->target->spec;
    const char *mode = pv && pv->access_modes.len ? pv->access_modes.items[0] : "ReadWriteOnce";

    if (str_eq(mode, "ReadOnlyMany"))
        return CSI_MULTI_NODE_READER_ONLY;
    if (str_eq(mode, "ReadWriteMany"))
        return CSI_MULTI_NODE_MULTI_WRITER;
    if (!csi_supports(&op->volume->state, CSI_RPC_SINGLE_NODE_MULTI_WRITER))
        return CSI_SINGLE_NODE_WRITER;
    return str_eq(mode, "ReadWriteOncePod") ? CSI_SINGLE_NODE_SINGLE_WRITER : CSI_SINGLE_NODE_MULTI_WRITER;
}

struct csi_volume_capability csi_capability_of(const struct csi_operation *op)
{
    static const struct protobuf_nothing block;
    const struct k8s_persistent_volume_spec *pv = op->target->spec;
    const struct k8s_pod_security_context *psc = K8S_OBJECT_AS(op->target->pod, k8s_pod)->spec.security_context;
    struct csi_mount_volume *mount = ARENA_NEW(op->arena, struct csi_mount_volume);

    if (op->target->record.is_block)
        return (struct csi_volume_capability){ .block = &block, .access_mode = { access_mode_of(op) } };
    mount->fs_type = op->target->source.fs_type;
    mount->mount_flags.items = pv ? pv->mount_options.items : NULL;
    mount->mount_flags.len = pv ? pv->mount_options.len : 0;
    if (op->volume->state.label) {
        const char *option = arena_printf(op->arena, "context=\"%s\"", op->volume->state.label);
        mount->mount_flags.items =
            array_join(op->arena, mount->mount_flags.items, mount->mount_flags.len, &option, 1, sizeof(option));
        mount->mount_flags.len++;
    }
    if (csi_supports(&op->volume->state, CSI_VOLUME_MOUNT_GROUP) && psc && psc->fs_group.has)
        mount->volume_mount_group = arena_printf(op->arena, "%lld", (long long)psc->fs_group.value);
    return (struct csi_volume_capability){ .mount = mount, .access_mode = { access_mode_of(op) } };
}

static int call_stage(struct csi_operation *op)
{
    const struct csi_stage_request request = { .volume_id = op->volume->id,
                                               .publish_context = op->volume->publish_context,
                                               .staging_target_path = csi_staging_path(op->volume),
                                               .capability = csi_capability_of(op),
                                               .secrets = { op->secrets, op->secrets_len },
                                               .volume_context = op->target->source.volume_attributes };

    if (!request.staging_target_path)
        return 0;
    return csi_call(op, "NodeStageVolume", &csi_stage_request_message, &request);
}

static int stage(struct csi_operation *op)
{
    int r = csi_get_secrets(op);
    if (r < 0)
        return r;

    r = write_mount_record(op);
    if (r < 0)
        return r;

    return call_stage(op);
}

static int check_lifecycle_mode(struct csi_operation *op)
{
    const struct k8s_csi_driver_spec *driver = csi_operation_driver(op);
    const char *wanted = op->target->record.data.lifecycle, *modes = NULL;

    for (size_t i = 0; i < driver->volume_lifecycle_modes.len; i++) {
        const char *mode = driver->volume_lifecycle_modes.items[i];
        modes = arena_printf(op->arena, "%s%s\"%s\"", str_or(modes, ""), i ? " " : "", mode);
    }
    if (strstr(str_or(modes, "Persistent"), wanted) || op->target->record.is_block)
        return 0;
    return err_set(&op->err, -EINVAL,
                   CSI_LOG "mounter.SetupAt failed to check volume lifecycle mode: volume mode \"%s\" not "
                           "supported by driver %s (%s)",
                   wanted, op->volume->driver,
                   modes ? arena_printf(op->arena, "only supports [%s]", modes) : "no CSIDriver object");
}

static int call_publish(struct csi_operation *op, const char *token_members)
{
    struct csi_mount *t = op->target;
    const struct k8s_pod *pod = K8S_OBJECT_AS(t->pod, k8s_pod);
    const char *tokens = token_members ? arena_printf(op->arena, "{%s}", token_members) : NULL;
    struct json_map context = t->source.volume_attributes;
    const struct json_pair info[] = { { POD_INFO "pod.name", pod->metadata.name },
                                      { POD_INFO "pod.namespace", pod->metadata.namespace },
                                      { POD_INFO "pod.uid", pod->metadata.uid },
                                      { POD_INFO "serviceAccount.name", str_or(pod->spec.service_account_name, "") },
                                      { POD_INFO "ephemeral", op->volume->is_inline ? "true" : "false" } };

    if (csi_operation_driver(op)->pod_info_on_mount.value) {
        for (size_t i = 0; i < ARRAY_LEN(info); i++)
            json_map_set(&context, info[i].key, info[i].value, op->arena);
    }
    if (tokens && csi_operation_driver(op)->service_account_token_in_secrets.value)
        add_secret(op, POD_INFO "serviceAccount.tokens", (const unsigned char *)tokens, strlen(tokens));
    else if (tokens)
        json_map_set(&context, POD_INFO "serviceAccount.tokens", tokens, op->arena);
    t->needs_fs_group = agent_applies_fs_group(op);
    const struct csi_publish_request request = { .volume_id = op->volume->id,
                                                 .publish_context = op->volume->publish_context,
                                                 .staging_target_path = csi_staging_path(op->volume),
                                                 .target_path = t->record.path,
                                                 .capability = csi_capability_of(op),
                                                 .readonly = t->is_read_only,
                                                 .secrets = { op->secrets, op->secrets_len },
                                                 .volume_context = context };
    return csi_call(op, "NodePublishVolume", &csi_publish_request_message, &request);
}

static int publish(struct csi_operation *op)
{
    const char *tokens = NULL;

    int r = check_lifecycle_mode(op);
    if (r < 0)
        return r;

    r = csi_get_tokens(op, &tokens);
    if (r < 0)
        return r;

    r = csi_get_secrets(op);
    if (r < 0)
        return r;

    r = write_mount_record(op);
    if (r < 0)
        return r;

    return call_publish(op, tokens);
}

static int release(struct csi_operation *op, const char *method)
{
    const struct csi_release_request request = { op->volume->id, op->mount->record.path };

    const int r = csi_call(op, method, &csi_release_request_message, &request);
    if (r < 0)
        return r;
    return remove_mount_record(op);
}

static int unpublish(struct csi_operation *op)
{
    return release(op, "NodeUnpublishVolume");
}

static int unstage(struct csi_operation *op)
{
    if (!csi_staging_path(op->volume))
        return remove_mount_record(op);
    return release(op, "NodeUnstageVolume");
}

/* ---- SELinux ---- */

static const char *wanted_mount_label(const struct csi_operation *op)
{
    return csi_operation_driver(op)->se_linux_mount.value ? op->target->path.label : NULL;
}

static int set_mount_label(struct csi_operation *op)
{
    free(TAKE(op->volume->state.label, xstrdup(wanted_mount_label(op))));
    return 0;
}

/* ---- failures that the plan has decided ---- */

static int fail_unregistered(struct csi_operation *op)
{
    return err_set(&op->err, -ENOENT, CSI_LOG "%s: driver name %s not found in the list of registered CSI drivers",
                   op->volume->is_inline ? "mounter.SetUpAt failed to get CSI client"
                                         : "attacher.MountDevice failed to create newCsiDriverClient",
                   op->volume->driver);
}

static int fail_in_use(struct csi_operation *op)
{
    return err_set(&op->err, -EBUSY,
                   "volume uses the ReadWriteOncePod access mode and is already in use by another pod");
}

static int fail_label(struct csi_operation *op)
{
    return err_set(&op->err, -EBUSY, "conflicting SELinux labels of volume %s: \"%s\" and \"%s\"",
                   op->target->record.name, str_or(op->volume->state.label, ""), str_or(wanted_mount_label(op), ""));
}

static bool reports_full_node(const struct k8s_result *result)
{
    const struct k8s_volume_attachment *a = K8S_OBJECT_AS(result->object, k8s_volume_attachment);

    return a && a->status.attach_error && a->status.attach_error->error_code.value == GRPC_RESOURCE_EXHAUSTED;
}

static int fail_timeout(struct csi_operation *op)
{
    bool node_is_full = false;

    /* If the driver's volume limit can change, the scheduler may have sent one pod too many. */
    if (csi_operation_driver(op)->node_allocatable_update_period_seconds.value > 0) {
        const struct k8s_result *result =
            csi_get(op, K8S_KIND_VOLUME_ATTACHMENT, NULL, op->target->record.data.attachment);

        if (!result)
            return op->err.code;
        node_is_full = reports_full_node(result);
    }

    struct csi_driver *d = csi_driver_find(op->volume->csi, op->volume->driver);
    if (node_is_full && d)
        csi_driver_get_info(d);

    const char *reason = "FailedMount";
    const char *summary = "Unable to attach or mount volumes:";
    if (node_is_full) {
        reason = "VolumeAttachmentLimitExceeded";
        summary = "Node has reached its volume attachment limit, rejecting pod.";
    }
    return err_set_reason(
        &op->err, -ETIMEDOUT, reason,
        "%s unmounted volumes=[%s], unattached volumes=[%s], failed to process volumes=[]: timed out waiting for the condition",
        summary, op->target->names[0], op->target->names[0]);
}

/* ---- the operations ---- */

static int (*const operations[CSI_OP_NR])(struct csi_operation *op) = {
    [CSI_GET_CAPABILITIES] = get_capabilities,
    [CSI_GET_ATTACHMENT] = get_attachment,
    [CSI_SET_LABEL] = set_mount_label,
    [CSI_STAGE] = stage,
    [CSI_PUBLISH] = publish,
    [CSI_EXPAND] = csi_expand,
    [CSI_GET_STATS] = get_stats,
    [CSI_UNPUBLISH] = unpublish,
    [CSI_UNSTAGE] = unstage,
    [CSI_UNMOUNT] = remove_mount_record,
    [CSI_REMOVE_RECORD] = remove_mount_record,
    [CSI_FAIL_UNREGISTERED] = fail_unregistered,
    [CSI_FAIL_IN_USE] = fail_in_use,
    [CSI_FAIL_LABEL] = fail_label,
    [CSI_FAIL_TIMEOUT] = fail_timeout,
};

/* The messages have the kubelet's form, such as: MountVolume.SetUp failed for volume "x" : cause */
static void describe_failure(struct csi_operation *op)
{
    const enum csi_op kind = op->action.op;
    const bool block = op->mount->record.is_block;
    const bool for_pod = op->volume->is_inline || kind == CSI_PUBLISH || kind == CSI_FAIL_IN_USE ||
                         kind == CSI_FAIL_LABEL;
    const char *phase;

    if (kind == CSI_GET_ATTACHMENT)
        phase = "WaitForAttach";
    else if (kind == CSI_EXPAND)
        phase = "NodeExpandVolume";
    else if (for_pod)
        phase = block ? "MapPodDevice" : "SetUp";
    else
        phase = block ? "SetUpDevice" : "MountDevice";

    if (!op->target) {
        err_wrap(&op->err, CSI_LOG "%s failed", op->mount->owner ? "Unmounter.TearDownAt" : "attacher.UnmountDevice");
    } else if (kind != CSI_FAIL_TIMEOUT) {
        op->err.reason = block ? "FailedMapVolume" : "FailedMount";
        err_wrap(&op->err, "%s.%s failed for volume \"%s\" ", block ? "MapVolume" : "MountVolume", phase,
                 op->target->record.name);
    }
}

static void csi_operation_run(void *user)
{
    struct csi_operation op = *(const struct csi_operation *)user;

    op.fiber = fiber_current();
    op.arena = arena_new(SIZE_MAX);
    op.volume->operation = &op;

    const int r = operations[op.action.op](&op);

    if (!fiber_is_cancelled()) {
        if (r < 0)
            describe_failure(&op);
        csi_volume_on_outcome(&op);
    }

    op.volume->operation = NULL;
    k8s_call_cancel(&op.request);
    grpc_client_cancel(&op.call);
    arena_unref(op.arena);
    free(op.secrets);
}

void csi_operation_start(struct csi_node_volume *v, const struct csi_action *action)
{
    struct csi_operation op = { .action = *action, .volume = v };

    op.mount = container_of(action->path, struct csi_mount, path);
    op.target = action->target ? container_of(action->target, struct csi_mount, path) : NULL;
    fiber_spawn(NULL, v->csi->opts.loop, "csi operation", csi_operation_run, &op);
}

void csi_operation_abandon(struct csi_operation *op)
{
    fiber_cancel(op->fiber);
    fiber_wake_now(op->fiber);
}
