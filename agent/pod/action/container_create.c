/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_create.c - creates a container. prepare_container() lists the steps before the call of the runtime.
 *
 * The plan has waited until the objects that the container refers to are known. If a step fails, the whole action
 * fails, and its retry begins with the first step.
 */
#include <errno.h>

#include "action.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "container_logs.h"
#include "translate/translate.h"
#include "worker/boost.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/paths.h"
#include "worker/pinning.h"

struct creation {
    struct action *action;
    struct translate_container_in in; /* filled by the steps before the translation; in the action's arena */
    struct translate_container_out out;
    const char **env_files; /* the content of each variable's fileKeyRef, by the variable's index */
    const char *node_hosts; /* the content of the node's /etc/hosts, for a pod in its network */
};

static const char *volume_path(const struct creation *c, const char *volume)
{
    return pod_volume_path(c->in.settings->root_dir, c->in.pod, volume, c->action->arena);
}

/* ---- The inputs of the configuration ---- */

static int creation_init(struct creation *c, struct action *a, struct err *err)
{
    const struct pod_worker *w = a->task.worker;
    struct translate_container_in *in = &c->in;

    a->arena = arena_new(LIMIT_POD_MANIFEST_BYTES * 16);
    c->action = a;
    *in = (struct translate_container_in){
        .settings = w->pods->settings,
        .pod = action_pod(a),
        .sandbox_id = a->planned.id,
        .attempt = a->planned.attempt,
        .termination_log = path_of_termination_log(w, a->planned.container, a->planned.attempt, a->arena),
    };

    if (containers_find(in->pod, a->planned.container, &in->ref))
        c->env_files = arena_alloc(a->arena, (in->ref.spec->env.len + 1) * sizeof(*c->env_files));
    if (!c->env_files)
        return translate_too_large(err, reason_name(REASON_CONFIG_ERROR));

    if (translate_wants_hosts(&in->ref))
        in->hosts_path = arena_printf(a->arena, "%s/etc-hosts", path_of_pod_directory(w, a->arena));
    return 0;
}

/* runAsNonRoot checks that user. After an error it stays unknown. */
static int look_up_image_user(struct creation *c, struct err *err)
{
    struct action *a = c->action;
    struct rt_images *images = a->task.worker->backend.runtime->images;
    const struct container_record *rec = action_container(a);

    if (!translate_needs_image_user(c->in.pod, &c->in.ref))
        return 0;

    /* The image is named by its ID, because its tag may have moved. */
    struct rt_op *op = images->ops->status(images, str_or(rec ? rec->live.image_id : NULL, ""), &a->task.call);
    if (pod_task_wait_op(&a->task, op, NULL) < 0)
        return fiber_check_cancelled(err);

    const struct rt_image *image = a->task.result;
    if (image) {
        c->in.image_has_uid = image->has_uid;
        c->in.image_uid = image->uid;
        c->in.image_username = arena_strdup(a->arena, image->username);
    }
    return 0;
}

static int pre_start_devices(struct creation *c, struct err *err)
{
    struct action *a = c->action;
    const int r =
        pod_devices_pre_start(action_providers(a)->devices, c->in.pod, c->in.ref.spec, pod_task_on_done, a, err);

    if (r <= 0)
        return r;
    return pod_task_wait(&a->task, err);
}

static int read_node_hosts(struct creation *c, struct err *err)
{
    AUTO(free) char *text = NULL;

    if (!c->in.hosts_path || !c->in.pod->spec.host_network)
        return 0;

    const int r = pod_files_read_hosts(action_providers(c->action)->files, &text, err);
    c->node_hosts = arena_strdup(c->action->arena, text);
    return r;
}

/* The translation reports a file that could not be read. */
static int read_env_files(struct creation *c, struct err *err)
{
    struct pod_volumes *volumes = action_providers(c->action)->volumes;

    for (size_t i = 0; i < c->in.ref.spec->env.len && !fiber_is_cancelled(); i++) {
        const struct k8s_env_var_source *from = c->in.ref.spec->env.items[i].value_from;
        const struct k8s_file_key_selector *file = from ? from->file_key_ref : NULL;

        if (!file)
            continue;
        if (!pod_mounts_volume(c->in.pod, file->volume_name))
            return err_set(err, -ENOENT, "cannot find the volume \"%s\" referenced by FileKeyRef", file->volume_name);

        const bool is_external = pod_volume_is_external(c->in.pod, file->volume_name);
        const bool is_optional = file->optional.has && file->optional.value;
        const char *dir = volume_path(c, file->volume_name);
        AUTO(free) char *path = path_clean(str_or(file->path, ""));
        AUTO(free) char *text = pod_volumes_read(volumes, dir, is_external, path + 1, is_optional);

        c->env_files[i] = arena_strdup(c->action->arena, text);
    }
    return fiber_check_cancelled(err);
}

/* ---- The runtime's configuration ---- */

/* Adds what can change while the earlier steps wait. The results are borrowed until the next round of the loop. */
static int gather_current_state(struct creation *c, struct err *err)
{
    const struct action *a = c->action;
    const struct pod_worker *w = a->task.worker;
    const struct container_record *rec = action_container(a);
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    struct translate_container_in *in = &c->in;
    const struct container_record *target = in->ref.target ? pod_record_container(w->record, in->ref.target) : NULL;
    struct pod_facts *facts = ARENA_NEW(a->arena, struct pod_facts);

    /* A new sandbox runs its init containers first, so the plan must decide again. */
    if (!sandbox || sandbox->state != RT_SANDBOX_READY || !str_eq(sandbox->id, a->planned.id) || !rec || !facts)
        return err_set_reason(err, -EAGAIN, reason_name(REASON_CREATE_ERROR), "the pod sandbox is not ready");
    *facts = in->settings->facts;
    facts->pod_ips = in->settings->policy.host_ips;
    facts->pod_ips_len = in->pod->spec.host_network ? in->settings->policy.host_ips_len
                                                    : worker_addresses(w, sandbox, a->arena, &facts->pod_ips);
    facts->env_files = c->env_files;
    in->facts = facts;
    in->image_id = rec->live.image_id;
    in->volume_image_ids = rec->live.volume_image_ids;
    in->backend_mounts_images = !w->backend.runtime->images->ops->mount;
    in->backend_sleeps = w->backend.runtime->sandboxes->ops->sleep != NULL;
    in->target_id = target && target->current->state != RT_CONTAINER_CREATED ? target->current->id : NULL;
    return pod_devices_of(action_providers(a)->devices, in->pod, in->ref.spec, a->arena, &in->plugged, err);
}

static int translate_config(struct creation *c, struct err *err)
{
    struct action *a = c->action;
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references wanted = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    references_of_container(&wanted, c->in.pod, c->in.ref.spec);
    int r = refs->ops->get(refs, a->task.object, &wanted, &set, err);
    if (r < 0)
        return r;

    r = gather_current_state(c, err);
    if (r < 0)
        return r;

    struct translate_container_in in = c->in;
    in.fetched = &set;
    r = translate_container(&in, a->arena, &c->out, err);
    if (r < 0)
        return r;

    worker_event_lines(a->task.worker, REASON_ENV_NAMES, c->out.skipped);
    worker_configure_pinning(a->task.worker, in.pod, &in.ref, a->arena, &c->out.config);
    worker_configure_boost(a->task.worker, in.pod, &in.ref, a->arena, &c->out.config);
    return 0;
}

/* ---- Files and mounts ---- */

/* An unchanged static pod returns with the same UID, and must not continue the logs of its predecessor. */
static int vacate_log_directory(struct action *a, struct err *err)
{
    struct pod_log_grace *grace = action_providers(a)->log_grace;
    const char *dir = path_of_log_directory(a->task.worker, a->arena);

    if (!grace || !dir || !grace->has(grace, dir))
        return 0;
    grace->end(grace, dir, pod_task_on_done, a);
    return pod_task_wait(&a->task, err);
}

/* Creates the log directory, the termination log and /etc/hosts. */
static int write_container_files(struct creation *c, struct err *err)
{
    const struct translate_container_in *in = &c->in;
    struct action *a = c->action;
    struct pod_settings settings = *in->settings;

    settings.hosts = c->node_hosts;
    const char *hosts = in->hosts_path ? translate_hosts(&settings, in->pod, in->facts, a->arena) : "";
    const char *logs =
        arena_printf(a->arena, "%s/%s", path_of_log_directory(a->task.worker, a->arena), in->ref.spec->name);
    const struct pod_file files[] = {
        { .path = in->termination_log, .text = "", .mode = 0666, .only_if_absent = true },
        { .path = in->hosts_path, .text = hosts, .mode = 0644 },
    };

    if (!hosts)
        return err_set(err, -E2BIG, "the pod's /etc/hosts is too large");
    return pod_files_write(action_providers(a)->files, files, in->hosts_path ? 2 : 1, logs, err);
}

/* They are mounted this late because their images are pulled with the container's. */
static int mount_image_volumes(struct creation *c, struct err *err)
{
    struct action *a = c->action;
    const struct pod_worker *w = a->task.worker;
    struct rt_images *images = w->backend.runtime->images;
    struct image_want want;

    for (size_t i = 0; images->ops->mount && container_image_at(c->in.pod, c->in.ref.spec, i + 1, &want); i++) {
        const struct container_record *rec = action_container(a);
        char *const *ids = rec ? rec->live.volume_image_ids : NULL;
        AUTO(free) char *id = xstrdup(ids && i < strv_len(ids) ? ids[i] : "");
        const char *dir = translate_image_mount_point(volume_path(c, want.volume), id, a->arena);

        int r = pod_volumes_make_image_directory(action_providers(a)->volumes, c->in.pod, want.volume, dir, err);
        if (r < 0)
            return r;

        effect("image mount");
        r = pod_task_wait_op(&a->task, images->ops->mount(images, id, dir, &w->record->users, &a->task.call), err);
        if (r < 0)
            return r;
    }
    return 0;
}

static int prepare_container(struct creation *c, struct err *err)
{
    int r = look_up_image_user(c, err);
    if (r < 0)
        return r;

    r = pre_start_devices(c, err);
    if (r < 0)
        return r;

    r = read_node_hosts(c, err);
    if (r < 0)
        return r;

    r = read_env_files(c, err);
    if (r < 0)
        return r;

    r = translate_config(c, err);
    if (r < 0)
        return r;

    r = vacate_log_directory(c->action, err);
    if (r < 0)
        return r;

    r = write_container_files(c, err);
    if (r < 0)
        return r;

    r = mount_image_volumes(c, err);
    if (r < 0 || c->out.parts_len == 0)
        return r;

    return pod_volumes_mount_parts(action_providers(c->action)->volumes, c->out.parts, c->out.parts_len, err);
}

/* ---- The runtime ---- */

/* The runs in the pod's record keep their warnings, so a restart repeats none. */
static bool is_new_warning(const struct pod_record *r, const struct rt_container *created)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct rt_container *runs[] = { r->containers[i].current, r->containers[i].previous };

        for (size_t k = 0; k < ARRAY_LEN(runs); k++)
            if (!str_eq(runs[k]->id, created->id) && str_eq(runs[k]->warning, created->warning))
                return false;
    }
    return true;
}

/* The ServiceAccount admission plugin names its volume so. If the pod is silent, its service account decides. */
static enum rt_mount_origin origin_of(const struct creation *c, const struct rt_mount *mount)
{
    const struct opt_bool requested = c->action->task.worker->record->account_requests_token;

    if (c->in.pod->spec.automount_service_account_token.has || !mount->volume_name)
        return RT_MOUNT_REQUESTED;
    if (!str_has_prefix(mount->volume_name, "kube-api-access-"))
        return RT_MOUNT_REQUESTED;
    if (!action_providers(c->action)->refs->ops->requests_token)
        return RT_MOUNT_INJECTED;
    if (!requested.has)
        return RT_MOUNT_MAYBE_INJECTED;
    return requested.value ? RT_MOUNT_REQUESTED : RT_MOUNT_INJECTED;
}

static void create_on_account(void *user, const struct err *err, bool is_requested)
{
    pod_task_on_result(user, err, &is_requested);
}

static int read_service_account(struct action *a, struct err *err)
{
    struct pod_refs *refs = action_providers(a)->refs;
    struct err cause = ERR_INIT;

    refs->ops->requests_token(refs, action_pod(a), create_on_account, a);
    const int r = pod_task_wait(&a->task, &cause);
    if (r < 0 && r != -EACCES)
        return err_set_reason(err, -EAGAIN, reason_name(REASON_CONFIG_ERROR),
                              "cannot read the service account, which decides whether the WebAssembly handler gets its "
                              "token; set automountServiceAccountToken in the pod to start without that: %s",
                              cause.msg);

    if (r == -EACCES)
        worker_event(a->task.worker, REASON_VOLUME_ACCESS,
                     "The WebAssembly handler gets no service account token, because this cluster does not let nodes "
                     "read service accounts. Set automountServiceAccountToken in the pod to true or false.");
    a->task.worker->record->account_requests_token =
        (struct opt_bool){ .has = true, .value = *(const bool *)a->task.result };
    return 0;
}

enum { CREATION_NEEDS_ACCOUNT = 1 };

static int try_to_create(struct creation *c, struct err *err)
{
    struct action *a = c->action;
    struct rt_containers *containers = action_providers(a)->runtime->containers;
    bool has_uncertain_token = false;

    for (size_t i = 0; i < c->out.config.mounts_len; i++) {
        struct rt_mount *mount = (struct rt_mount *)(uintptr_t)&c->out.config.mounts[i];

        mount->origin = origin_of(c, mount);
        has_uncertain_token |= mount->origin == RT_MOUNT_MAYBE_INJECTED;
    }

    a->request_boot_ns = clock_boot_ns();
    effect("container create");
    const int r = pod_task_wait_op(&a->task, containers->ops->create(containers, &c->out.config, &a->task.call), err);
    if (r == -ENOKEY && has_uncertain_token)
        return CREATION_NEEDS_ACCOUNT;
    return r;
}

/* Only the backend can tell a WebAssembly handler from other containers, and those must not cost a request. */
static int create_in_runtime(struct creation *c, struct err *err)
{
    int r;

    while ((r = try_to_create(c, err)) == CREATION_NEEDS_ACCOUNT) {
        r = read_service_account(c->action, err);
        if (r < 0)
            return r;
    }
    return r;
}

/* A new run pushes the previous one out of the record. If the runtime no longer has that one, as after a reboot, no
 * removal will take its log and its link along. Returns NULL if there is no such run. */
static const struct rt_container *find_dropped_run(const struct action *a)
{
    const struct container_record *rec = action_container(a);
    const struct rt_container *run = rec && rec->current->state == RT_CONTAINER_EXITED ? rec->previous : NULL;

    return run && run->id && run->name && !worker_find_container(a->task.worker, run->id) ? run : NULL;
}

int action_create_container(struct action *a, struct err *err)
{
    struct pod_worker *w = a->task.worker;
    AUTO(rt_container_unref) const struct rt_container *dropped_run = rt_container_ref(find_dropped_run(a));
    struct creation c = { .action = NULL };

    int r = creation_init(&c, a, err);
    if (r < 0)
        return r;

    r = prepare_container(&c, err);
    if (r < 0)
        return err_reason_default(err, reason_name(REASON_CONFIG_ERROR));

    r = create_in_runtime(&c, err);
    if (r < 0)
        return r;

    const struct rt_container *created = a->task.result;
    if (created && created->warning && is_new_warning(w->record, created))
        worker_event(w, REASON_VOLUME_ACCESS, created->warning);
    if (dropped_run) {
        container_log_unlink(w, dropped_run, NULL,
                             NULL); /* A link that stays is collected at the agent's next start. */
        container_files_remove(w, dropped_run);
    }
    return 0;
}
