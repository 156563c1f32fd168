/* SPDX-License-Identifier: Apache-2.0 */
/*
 * container_create.c - creates a container, in the steps that are listed at the end of this file.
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

/* Each image volume takes two operations, so its step runs twice. */
enum image_volume_state { IMAGE_VOLUME_NEEDS_DIRECTORY, IMAGE_VOLUME_NEEDS_MOUNT };

struct create_action {
    struct action base;
    size_t next_step;
    struct translate_container_in in; /* filled by the steps before the translation; in the arena */
    struct translate_container_out out;
    const char **env_files; /* the content of each variable's fileKeyRef, by the variable's index */
    size_t env_index;
    const char *node_hosts; /* the content of the node's /etc/hosts, for a pod in its network */
    size_t image_volumes_mounted;
    enum image_volume_state next_image_volume;
    const struct rt_container *dropped_run; /* see find_dropped_run(); counted */
    bool has_uncertain_token;               /* A mount is RT_MOUNT_MAYBE_INJECTED. */
};

/* A step returns one of these, or a negative errno with base.err set. */
enum {
    STEP_DONE,
    STEP_PENDING, /* Its callback continues, and may already have ended the action. */
};

/* The callback of a pending step. */
static void create_resume(void *user, const struct err *err);

/* A step calls this before it starts an operation whose callback is to run the same step again. */
static void repeat_step(struct create_action *c)
{
    c->next_step--;
}

static const char *volume_path(const struct create_action *c, const char *volume)
{
    return pod_volume_path(c->in.settings->root_dir, c->in.pod, volume, c->base.arena);
}

/* ---- 1. The image's user, which runAsNonRoot checks ---- */

static void create_on_image_status(void *user, const struct err *err, const void *result)
{
    struct create_action *c = user;
    const struct rt_image *image = err ? NULL : result;

    if (image) {
        c->in.image_has_uid = image->has_uid;
        c->in.image_uid = image->uid;
        c->in.image_username = arena_strdup(c->base.arena, image->username);
    }
    create_resume(c, NULL);
}

static int look_up_image_user(struct create_action *c)
{
    struct rt_images *images = c->base.task.worker->backend.runtime->images;
    const struct container_record *rec = action_container(&c->base);

    if (!translate_needs_image_user(c->in.pod, &c->in.ref))
        return STEP_DONE;
    /* The image is named by its ID, because its tag may have moved. */
    c->base.op = images->ops->status(images, str_or(rec ? rec->live.image_id : NULL, ""),
                                     &(struct rt_call){ .done = create_on_image_status, .user = c });
    return STEP_PENDING;
}

/* ---- 2. PreStartContainer of device plugins ---- */

static int pre_start_devices(struct create_action *c)
{
    const int r = pod_devices_pre_start(action_providers(&c->base)->devices, c->in.pod, c->in.ref.spec, create_resume,
                                        c, &c->base.err);

    if (r < 0)
        return r;
    return r > 0 ? STEP_PENDING : STEP_DONE;
}

/* ---- 3. The node's /etc/hosts, and the files that environment variables refer to ---- */

static void create_on_node_hosts(void *user, const struct err *err, const char *text)
{
    struct create_action *c = user;

    c->node_hosts = arena_strdup(c->base.arena, text);
    create_resume(c, err);
}

static int read_node_hosts(struct create_action *c)
{
    if (!c->in.hosts_path || !c->in.pod->spec.host_network)
        return STEP_DONE;
    pod_files_read_hosts(action_providers(&c->base)->files, create_on_node_hosts, c);
    return STEP_PENDING;
}

static void create_on_env_file(void *user, const char *text)
{
    struct create_action *c = user;

    c->env_files[c->env_index++] = arena_strdup(c->base.arena, text);
    create_resume(c, NULL);
}

static int read_env_files(struct create_action *c)
{
    for (; c->env_index < c->in.ref.spec->env.len; c->env_index++) {
        const struct k8s_env_var_source *from = c->in.ref.spec->env.items[c->env_index].value_from;
        const struct k8s_file_key_selector *file = from ? from->file_key_ref : NULL;

        if (!file)
            continue;
        if (!pod_mounts_volume(c->in.pod, file->volume_name))
            return err_set(&c->base.err, -ENOENT, "cannot find the volume \"%s\" referenced by FileKeyRef",
                           file->volume_name);
        AUTO(free) char *path = path_clean(str_or(file->path, ""));
        repeat_step(c);
        pod_volumes_read(action_providers(&c->base)->volumes, volume_path(c, file->volume_name),
                         pod_volume_is_external(c->in.pod, file->volume_name), path + 1,
                         file->optional.has && file->optional.value, create_on_env_file, c);
        return STEP_PENDING;
    }
    return STEP_DONE;
}

/* ---- 4. The runtime's configuration ---- */

/* Adds what can change while the earlier steps wait. The results are borrowed until the next round of the loop. */
static int gather_current_state(struct create_action *c)
{
    const struct action *a = &c->base;
    const struct pod_worker *w = a->task.worker;
    const struct container_record *rec = action_container(a);
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    struct translate_container_in *in = &c->in;
    const struct container_record *target = in->ref.target ? pod_record_container(w->record, in->ref.target) : NULL;
    struct pod_facts *facts = ARENA_NEW(a->arena, struct pod_facts);

    /* A new sandbox runs its init containers first, so the plan must decide again. */
    if (!sandbox || sandbox->state != RT_SANDBOX_READY || !str_eq(sandbox->id, a->planned.id) || !rec || !facts)
        return err_set_reason(&c->base.err, -EAGAIN, reason_name(REASON_CREATE_ERROR), "the pod sandbox is not ready");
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
    return pod_devices_of(action_providers(a)->devices, in->pod, in->ref.spec, a->arena, &in->plugged, &c->base.err);
}

static int translate_config(struct create_action *c)
{
    struct action *a = &c->base;
    struct pod_refs *refs = action_providers(a)->refs;
    AUTO(references_done) struct references wanted = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };

    references_of_container(&wanted, c->in.pod, c->in.ref.spec);
    if (refs->ops->get(refs, a->task.object, &wanted, &set, &a->err) < 0 || gather_current_state(c) < 0)
        return a->err.code;
    struct translate_container_in in = c->in;

    in.fetched = &set;
    if (translate_container(&in, a->arena, &c->out, &a->err) < 0)
        return a->err.code;
    worker_event_lines(a->task.worker, REASON_ENV_NAMES, c->out.skipped);
    worker_configure_pinning(a->task.worker, in.pod, &in.ref, a->arena, &c->out.config);
    worker_configure_boost(a->task.worker, in.pod, &in.ref, a->arena, &c->out.config);
    return STEP_DONE;
}

/* ---- 5. The termination log, /etc/hosts and the log directory ---- */

/* An unchanged static pod returns with the same UID, and must not continue the logs of its predecessor. */
static int vacate_log_directory(struct create_action *c)
{
    struct pod_log_grace *grace = action_providers(&c->base)->log_grace;
    const char *dir = path_of_log_directory(c->base.task.worker, c->base.arena);

    if (!grace || !dir || !grace->has(grace, dir))
        return STEP_DONE;
    grace->end(grace, dir, create_resume, c);
    return STEP_PENDING;
}

static int write_container_files(struct create_action *c)
{
    const struct translate_container_in *in = &c->in;
    struct arena *arena = c->base.arena;
    struct pod_settings settings = *in->settings;

    settings.hosts = c->node_hosts;
    const char *hosts = in->hosts_path ? translate_hosts(&settings, in->pod, in->facts, arena) : "";
    const char *logs =
        arena_printf(arena, "%s/%s", path_of_log_directory(c->base.task.worker, arena), in->ref.spec->name);
    const struct pod_file files[] = {
        { .path = in->termination_log, .text = "", .mode = 0666, .only_if_absent = true },
        { .path = in->hosts_path, .text = hosts, .mode = 0644 },
    };

    if (!hosts)
        return err_set(&c->base.err, -E2BIG, "the pod's /etc/hosts is too large");
    pod_files_write(action_providers(&c->base)->files, files, in->hosts_path ? 2 : 1, logs, create_resume, c);
    return STEP_PENDING;
}

/* ---- 6. Image volumes. They are mounted this late because their images are pulled with the container's. ---- */

static void create_on_image_mounted(void *user, const struct err *err, const void *result)
{
    (void)result;
    create_resume(user, err);
}

static int mount_image_volumes(struct create_action *c)
{
    const struct pod_worker *w = c->base.task.worker;
    const struct container_record *rec = action_container(&c->base);
    struct rt_images *images = w->backend.runtime->images;
    char *const *ids = rec ? rec->live.volume_image_ids : NULL;
    const size_t i = c->image_volumes_mounted;
    struct image_want want;

    if (!images->ops->mount || !container_image_at(c->in.pod, c->in.ref.spec, i + 1, &want))
        return STEP_DONE;
    const char *id = ids && i < strv_len(ids) ? ids[i] : "";
    const char *dir = translate_image_mount_point(volume_path(c, want.volume), id, c->base.arena);

    repeat_step(c);
    if (c->next_image_volume == IMAGE_VOLUME_NEEDS_DIRECTORY) {
        c->next_image_volume = IMAGE_VOLUME_NEEDS_MOUNT;
        pod_volumes_make_image_directory(action_providers(&c->base)->volumes, c->base.task.object, want.volume, dir,
                                         create_resume, c);
        return STEP_PENDING;
    }
    c->next_image_volume = IMAGE_VOLUME_NEEDS_DIRECTORY;
    c->image_volumes_mounted++;
    effect("image mount");
    c->base.op = images->ops->mount(images, id, dir, &w->record->users,
                                    &(struct rt_call){ .done = create_on_image_mounted, .user = c });
    return STEP_PENDING;
}

/* ---- 7. subPath mounts ---- */

static int mount_subpaths(struct create_action *c)
{
    if (!c->out.parts_len)
        return STEP_DONE;
    pod_volumes_mount_parts(action_providers(&c->base)->volumes, c->out.parts, c->out.parts_len, create_resume, c);
    return STEP_PENDING;
}

/* ---- 8. The runtime ---- */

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
static enum rt_mount_origin origin_of(const struct create_action *c, const struct rt_mount *mount)
{
    const struct opt_bool requested = c->base.task.worker->record->account_requests_token;

    if (c->in.pod->spec.automount_service_account_token.has || !mount->volume_name)
        return RT_MOUNT_REQUESTED;
    if (!str_has_prefix(mount->volume_name, "kube-api-access-"))
        return RT_MOUNT_REQUESTED;
    if (!action_providers(&c->base)->refs->ops->requests_token)
        return RT_MOUNT_INJECTED;
    if (!requested.has)
        return RT_MOUNT_MAYBE_INJECTED;
    return requested.value ? RT_MOUNT_REQUESTED : RT_MOUNT_INJECTED;
}

static void create_on_account(void *user, const struct err *err, bool is_requested)
{
    struct create_action *c = user;
    struct pod_worker *w = c->base.task.worker;
    struct err unknown = ERR_INIT;

    if (err && err->code != -EACCES) {
        (void)err_set(&unknown, -EAGAIN,
                      "cannot read the service account, which decides whether the WebAssembly handler gets its token; "
                      "set automountServiceAccountToken in the pod to start without that: %s",
                      err->msg);
        create_resume(c, &unknown);
        return;
    }
    if (w && err)
        worker_event(w, REASON_VOLUME_ACCESS,
                     "The WebAssembly handler gets no service account token, because this cluster does not let nodes "
                     "read service accounts. Set automountServiceAccountToken in the pod to true or false.");
    if (w)
        w->record->account_requests_token = (struct opt_bool){ .has = true, .value = is_requested };
    repeat_step(c);
    create_resume(c, NULL);
}

static void create_on_created(void *user, const struct err *err, const void *result)
{
    struct create_action *c = user;
    struct pod_worker *w = c->base.task.worker;
    const struct rt_container *created = err ? NULL : result;

    /* Only the backend can tell a handler from other containers, and those must not cost a request. */
    if (w && err && err->code == -ENOKEY && c->has_uncertain_token) {
        struct pod_refs *refs = action_providers(&c->base)->refs;

        c->base.op = NULL;
        refs->ops->requests_token(refs, c->in.pod, create_on_account, c);
        return;
    }
    if (w && created && created->warning && is_new_warning(w->record, created))
        worker_event(w, REASON_VOLUME_ACCESS, created->warning);
    if (w && !err && c->dropped_run) {
        /* A link that stays is collected at the agent's next start. */
        container_log_unlink(w, c->dropped_run, NULL, NULL);
        container_files_remove(w, c->dropped_run);
    }
    action_end(&c->base, err);
}

static int create_in_runtime(struct create_action *c)
{
    struct rt_containers *containers = action_providers(&c->base)->runtime->containers;

    c->has_uncertain_token = false;
    for (size_t i = 0; i < c->out.config.mounts_len; i++) {
        struct rt_mount *mount = (struct rt_mount *)(uintptr_t)&c->out.config.mounts[i];

        mount->origin = origin_of(c, mount);
        c->has_uncertain_token |= mount->origin == RT_MOUNT_MAYBE_INJECTED;
    }
    c->base.request_boot_ns = clock_boot_ns();
    effect("container create");
    c->base.op =
        containers->ops->create(containers, &c->out.config, &(struct rt_call){ .done = create_on_created, .user = c });
    return STEP_PENDING;
}

/* ---- The sequence ---- */

static int (*const steps[])(struct create_action *c) = {
    look_up_image_user,   pre_start_devices,     read_node_hosts,     read_env_files, translate_config,
    vacate_log_directory, write_container_files, mount_image_volumes, mount_subpaths, create_in_runtime,
};

static void create_resume(void *user, const struct err *err)
{
    struct create_action *c = user;
    struct action *a = &c->base;
    int r = err ? err->code : STEP_DONE;

    a->op = NULL;
    if (err)
        err_copy(&a->err, err);
    while (r == STEP_DONE && a->task.worker)
        r = steps[c->next_step++](c);
    if (r == STEP_PENDING)
        return;
    (void)err_reason_default(&a->err, reason_name(REASON_CONFIG_ERROR));
    action_end(a, &a->err);
}

/* A new run pushes the previous one out of the record. If the runtime no longer has that one, as after a reboot, no
 * removal will take its log and its link along. Returns NULL if there is no such run. */
static const struct rt_container *find_dropped_run(const struct action *a)
{
    const struct container_record *rec = action_container(a);
    const struct rt_container *run = rec && rec->current->state == RT_CONTAINER_EXITED ? rec->previous : NULL;

    return run && run->id && run->name && !worker_find_container(a->task.worker, run->id) ? run : NULL;
}

static void create_start(struct action *a)
{
    struct create_action *c = container_of(a, struct create_action, base);
    const struct pod_worker *w = a->task.worker;
    struct translate_container_in *in = &c->in;
    struct err err = ERR_INIT;

    a->arena = arena_new(LIMIT_POD_MANIFEST_BYTES * 16);
    c->dropped_run = rt_container_ref(find_dropped_run(a));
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
        (void)translate_too_large(&err, reason_name(REASON_CONFIG_ERROR));
    else if (translate_wants_hosts(&in->ref))
        in->hosts_path = arena_printf(a->arena, "%s/etc-hosts", path_of_pod_directory(w, a->arena));
    create_resume(c, err.code ? &err : NULL);
}

static void create_release(struct action *a)
{
    rt_container_unref(container_of(a, struct create_action, base)->dropped_run);
}

const struct action_kind action_container_create = {
    .size = sizeof(struct create_action),
    .operation = "create_container",
    .start = create_start,
    .release = create_release,
};
