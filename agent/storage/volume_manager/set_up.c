/* SPDX-License-Identifier: Apache-2.0 */
/*
 * set_up.c - the stages of a prepare and a refresh, which manager.c lists.
 *
 * Each volume has its own result, and its error does not stop the other volumes. Volumes without content are set up
 * once, so a later prepare accesses no external volume, unless its driver has published it again.
 *
 * A driver can take minutes. A prepare therefore waits for it only as long as no other volume needs attention, and only
 * for volumes that the pod needs to run.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi/csi.h"
#include "decide/containers.h"
#include "decide/node_selector.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod_index.h"
#include "k8s/token_request.h"
#include "pod/selinux.h"
#include "pod/settings.h"
#include "selinux_labels/policy.h"
#include "step.h"
#include "volume/nested_mounts.h"

static const char mod[] = "volumes";

enum { WAITING_CHECK_MS = 1000 };

/* ---- what is set up already ---- */

/* What the volumes show, in one number. Versions are enough: objects of one version are the same. */
static uintptr_t content_hash(const struct step *s)
{
    const struct k8s_object_meta *pod = k8s_object_metadata(s->pod);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    /* Not the generation: what a pod has been given of what it asks for changes within one. */
    buf_printf(&text, "%llx", (unsigned long long)json_hash(&k8s_pod_spec_type, &K8S_OBJECT_AS(s->pod, k8s_pod)->spec));
    for (size_t i = 0; i < pod->labels.len; i++)
        buf_printf(&text, "\n%s=%s", pod->labels.items[i].key, pod->labels.items[i].value);
    for (size_t i = 0; i < pod->annotations.len; i++)
        buf_printf(&text, "\n%s=%s", pod->annotations.items[i].key, pod->annotations.items[i].value);
    for (size_t i = 0; i < s->objects.len; i++) {
        const struct fetched *f = &s->objects.items[i];
        const struct k8s_object_meta *meta = f->object ? k8s_object_metadata(f->object) : NULL;
        const struct k8s_token_request *token = f->object ? K8S_OBJECT_AS(f->object, k8s_token_request) : NULL;
        const char *uid = meta ? meta->uid : NULL;
        const char *version = NULL;

        if (token)
            version = token->status.token;
        else if (meta)
            version = meta->resource_version;
        buf_printf(&text, "\n%d %s %s", (int)f->kind, str_or(uid, ""), str_or(version, ""));
    }
    return (uintptr_t)str_hash(buf_str(&text), text.len);
}

struct prepared_pod *prepared_pod_of(const struct step *s)
{
    struct prepared_pod *p = map_get(&s->port->prepared, s->uid);

    if (!p) {
        p = NEW(struct prepared_pod);
        (void)map_put(&s->port->prepared, s->uid, p);
    }
    return p;
}

void prepared_pod_free(struct prepared_pod *p)
{
    if (!p)
        return;
    map_done(&p->ready);
    map_done(&p->content_dirs);
    map_destroy(&p->late_results, free);
    free(p);
}

static bool step_has_error(const struct step *s)
{
    for (size_t i = 0; i < s->results_len; i++)
        if (s->results[i].err.code)
            return true;
    return s->err.code;
}

void prepared_pod_update(const struct step *s)
{
    if (s->teardown)
        prepared_pod_free(map_remove(&s->port->prepared, s->uid));
    else
        prepared_pod_of(s)->content = step_has_error(s) ? 0 : s->content;
}

static void mark_volume_set_up(const struct step *s, struct volume_result *r)
{
    const uintptr_t publication = s->publications[r - s->results];

    r->is_set_up = true;
    if (!volume_has_content(r->spec))
        (void)map_put(&prepared_pod_of(s)->ready, r->spec->name, (void *)(publication + 1));
}

/* The files that a republish has brought still need the pod's fsGroup. */
static void forget_republished_volumes(const struct step *s)
{
    struct prepared_pod *p = prepared_pod_of(s);

    if (!s->port->csi || !csi_knows(s->port->csi, s->uid))
        return;
    for (size_t i = 0; i < s->results_len; i++) {
        const char *name = s->results[i].spec->name;
        const uintptr_t ready = (uintptr_t)map_get(&p->ready, name);

        if (!ready || ready - 1 == csi_last_publication(s->port->csi, s->uid, name).number)
            continue;
        (void)map_remove(&p->ready, name);
        p->content = 0;
    }
}

static void select_pending(struct step *s, bool external)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);

    s->pending_len = 0;
    for (size_t i = 0; i < s->results_len; i++) {
        struct volume_result *r = &s->results[i];

        r->is_set_up = r->is_set_up || map_get(&prepared_pod_of(s)->ready, r->spec->name);
        if (!r->is_set_up && !r->err.code && pod_volume_is_external(pod, r->spec->name) == external)
            s->pending[s->pending_len++] = i;
    }
}

static struct volume_result *pending_at(const struct step *s, size_t i)
{
    return &s->results[s->pending[i]];
}

static struct volume_request step_request(const struct step *s)
{
    return (struct volume_request){ .root_dir = s->port->settings->root_dir,
                                    .pod = K8S_OBJECT_AS(s->pod, k8s_pod),
                                    .facts = &s->facts,
                                    .fetched = &s->objects,
                                    .tokens_follow = s->tokens_follow,
                                    .is_virtual_node = s->port->settings->policy.is_virtual_node,
                                    .brought = s->brought,
                                    .brought_len = s->brought_len,
                                    .memory_limit_bytes = s->memory_limit_bytes,
                                    .elsewhere = (const char *const *)s->elsewhere };
}

/* ---- 3. External volumes, in a child process ---- */

struct set_up_result { /* The child writes one for each volume that it has tried. */
    int64_t took_ns;
    bool needs_task;
    bool lacks_propagation; /* It is mounted with HostToContainer, which cannot work. */
    struct ownership_refusals refusals;
    struct err err;
};

static void find_host_to_container_volumes(const struct k8s_pod *pod, struct map *ret)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        for (size_t k = 0; k < c->volume_mounts.len; k++)
            if (str_eq(c->volume_mounts.items[k].mount_propagation, "HostToContainer"))
                (void)map_put(ret, str_or(c->volume_mounts.items[k].name, ""), ret);
    }
}

static void warn_of_private_mount(const struct step *s, const char *volume)
{
    struct err warning = ERR_INIT;

    if (!s->warn || !s->done)
        return;
    err_set_reason(
        &warning, -ENOTSUP, "SettingIgnored",
        "mountPropagation HostToContainer: volume \"%s\" is on a private mount of the node, so it gets none of "
        "the node's later mounts; change that mount with \"mount --make-rshared\"",
        volume);
    s->warn(s->user, &warning);
}

static int external_set_up_run(void *user, struct err *err)
{
    const struct step *s = user;
    AUTO(nested_mounts_done) struct nested_mounts nested = { .by_volume = MAP_INIT };
    AUTO(map_done) struct map host_to_container = MAP_INIT;
    struct volume_request request = step_request(s);

    (void)err;
    find_host_to_container_volumes(request.pod, &host_to_container);
    nested_mounts_find(request.pod, &nested);
    request.nested_mounts = &nested;
    for (size_t i = 0; i < s->pending_len; i++) {
        const struct k8s_volume *v = pending_at(s, i)->spec;
        const int64_t began_ns = clock_boot_ns();
        struct set_up_result result = { .needs_task = false };

        request.refusals = &result.refusals;
        if (volume_set_up(&request, v, &result.err) >= 0)
            result.needs_task = volume_needs_task(&request, v, &result.err) > 0;
        if (!result.err.code && !result.needs_task && map_get(&host_to_container, v->name))
            result.lacks_propagation = volume_is_on_private_mount(&request, v);
        result.took_ns = clock_boot_ns() - began_ns;
        isolated_write(&result, sizeof(result));
    }
    return 0;
}

static void log_refusals(const struct k8s_pod *pod, const char *volume, const struct ownership_refusals *refusals)
{
    struct err first = ERR_INIT;

    if (refusals->is_shared)
        log_warn(mod, "another pod uses the volume with a different group, so fsGroup is not applied",
                 "pod=%s/%s volume=%s", str_or(pod->metadata.namespace, ""), str_or(pod->metadata.name, ""), volume);
    if (refusals->len == 0)
        return;
    (void)err_errno(&first, refusals->first_errnum, "%s", refusals->first_call);
    log_warn(mod, "the file system refuses changes for fsGroup, ignoring",
             "pod=%s/%s volume=%s refused=%zu error=" LOG_Q, str_or(pod->metadata.namespace, ""),
             str_or(pod->metadata.name, ""), volume, refusals->len, LOG_QUOTE(first.msg));
}

/* These are the errors of a FUSE server that has died, and of a network file system that has lost its export. */
static bool mount_is_broken(const struct err *err)
{
    return err->code == -ENOTCONN || err->code == -ESTALE || err->code == -EHOSTDOWN || err->code == -EIO;
}

static void store_external_results(struct step *s, const struct set_up_result *results, size_t len)
{
    const struct volume_request request = step_request(s);

    for (size_t i = 0; i < len; i++) {
        struct volume_result *volume = pending_at(s, i);

        volume_set_up_observe(volume->spec, results[i].took_ns, results[i].err.code);
        log_refusals(request.pod, volume->spec->name, &results[i].refusals);
        if (results[i].lacks_propagation)
            warn_of_private_mount(s, volume->spec->name);
        volume->err = results[i].err;
        if (s->publications[s->pending[i]] && mount_is_broken(&volume->err))
            csi_mark_broken(s->port->csi, s->uid, volume->spec->name);
        if (results[i].needs_task)
            s->task_numbers[s->pending[i]] = 1 + volume_tasks_add(&s->found, &request, volume->spec);
        else if (!volume->err.code)
            mark_volume_set_up(s, volume);
    }
}

static void fail_pending(struct step *s, size_t begin, size_t end, const struct err *cause)
{
    const struct volume_request request = step_request(s);

    for (size_t i = begin; i < end; i++) {
        struct volume_result *failed = pending_at(s, i);

        volume_set_up_observe(failed->spec, (clock_boot_ms() - s->child_started_ms) * NS_PER_MS, true);
        err_copy(&failed->err, cause);
        (void)volume_set_up_failed(&request, failed->spec, &failed->err);
    }
}

/* Afterwards s->found has the programs that the volumes need. */
static int set_up_in_children(struct step *s)
{
    for (;;) {
        AUTO(buf_done) struct buf output = BUF_TEXT;
        struct err cause = ERR_INIT;

        volume_tasks_done(&s->found);
        memset(s->task_numbers, 0, s->results_len * sizeof(*s->task_numbers));
        mounts_take_late_results(s);
        select_pending(s, true);
        if (s->pending_len == 0)
            return 0;

        const int r = step_run_child(s, external_set_up_run, &output, &cause);
        if (fiber_is_cancelled())
            return fiber_check_cancelled(&s->err);

        const size_t len = output.len / sizeof(struct set_up_result);
        store_external_results(s, (const void *)output.data, len);
        if (r >= 0 || len == s->pending_len)
            return 0;

        /* The child has hung or died on the next volume, and another one continues after that. If it could not start,
         * all volumes fail. */
        fail_pending(s, len, output.data ? len + 1 : s->pending_len, &cause);
    }
}

static int set_up_external(struct step *s)
{
    int r;

    do {
        r = set_up_in_children(s);
        if (r < 0 || s->found.len == 0)
            return r;

        r = step_run_programs(s);
    } while (r == STEP_HAS_WAITED);
    if (r < 0 || s->is_detached)
        return r;

    for (size_t i = 0; i < s->results_len; i++)
        if (s->task_numbers[i])
            s->results[i].err = s->programs.todo.items[s->task_numbers[i] - 1].err;

    /* The child finishes the volumes that the programs have mounted. */
    r = set_up_in_children(s);
    if (r < 0 || s->found.len == 0)
        return r;
    return err_set_reason(&s->err, -EAGAIN, "FailedMount", "%s is not mounted any more", s->found.items[0].place);
}

/* ---- 2. CSI drivers ---- */

static bool awaits_driver(const struct step *s, const struct volume_result *r)
{
    const struct k8s_persistent_volume *pv =
        K8S_OBJECT_AS(fetched_persistent_volume(&s->objects, r->spec), k8s_persistent_volume);

    return s->port->csi && !r->err.code && (r->spec->csi || (pv && pv->spec.csi));
}

static void store_driver_results(struct step *s)
{
    s->brought = xcalloc(s->results_len, sizeof(*s->brought));
    for (struct volume_result *r = s->results; r < s->results + s->results_len; r++) {
        struct volume_brought *b = &s->brought[s->brought_len];

        if (!awaits_driver(s, r))
            continue;
        const struct err *own = csi_set_up_error(s->port->csi, s->uid, r->spec->name);

        b->name = r->spec->name;
        b->path = own ? NULL : xstrdup(csi_published(s->port->csi, s->uid, b->name, &b->to_own));
        if (b->path) {
            const struct csi_publication publication = csi_last_publication(s->port->csi, s->uid, b->name);

            b->publication = publication.kind;
            s->publications[r - s->results] = publication.number;
            s->brought_len++;
        } else if (own) {
            err_copy(&r->err, own);
        } else if (csi_is_setting_up(s->port->csi, s->uid, b->name)) {
            err_set(&r->err, -EINPROGRESS, "volume \"%s\" is waiting for its CSI driver", b->name);
        } else if (s->drivers_err.code) {
            err_copy(&r->err, &s->drivers_err);
        }
    }
}

/* Malformed options yield no label. They keep the pod's containers from being created. */
static const char *choose_mount_label(const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    const struct selinux_defaults *defaults = selinux_policy_defaults();
    struct rt_selinux_options options;
    struct selinux_labels labels;

    if (!defaults || !pod_volume_selinux_options(pod, volume, &options))
        return NULL;
    return selinux_labels_choose(defaults, &options, NULL, arena, &labels, NULL) < 0 ? NULL : labels.file;
}

static int check_driver_volume(const struct step *s, const struct k8s_volume *v, const struct k8s_persistent_volume *pv,
                               struct err *err)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);

    if (volume_check_mode(pod, v, pv, err) < 0)
        return err_reason_default(err, "FailedMount");
    /* A driver could create an empty volume on the wrong node. A pod that already has the volume keeps it. */
    if (strv_has(s->elsewhere, pv->metadata.name) && !csi_has_target(s->port->csi, s->uid, pv->metadata.name))
        return err_set_reason(err, -EXDEV, "FailedMount",
                              "%s.NodeAffinity check failed for volume \"%s\" : no matching NodeSelectorTerms",
                              pod_has_device(pod, v->name) ? "MapVolume" : "MountVolume", pv->metadata.name);
    return 0;
}

/* Returns false if no volume needs a driver. */
static bool start_drivers(struct step *s)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);
    const struct k8s_pod_security_context *psc = pod->spec.security_context;
    AUTO(free) struct csi_volume *wanted = xcalloc(s->results_len + 1, sizeof(*wanted));
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    size_t len = 0;

    for (struct volume_result *r = s->results; r < s->results + s->results_len; r++) {
        struct k8s_object *persistent = fetched_persistent_volume(&s->objects, r->spec);
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(persistent, k8s_persistent_volume);

        if (!awaits_driver(s, r))
            continue;
        if (pv) {
            if (check_driver_volume(s, r->spec, pv, &r->err) < 0)
                continue;
        }
        struct csi_volume *volume = &wanted[len++];

        *volume = (struct csi_volume){ .volume = r->spec, .persistent = persistent };
        if (pv)
            volume->label = choose_mount_label(pod, r->spec->name, arena);
        if (pv && psc && psc->fs_group.has) /* That is the claim's link. */
            volume->group_proof = pod_volume_path(s->port->settings->root_dir, pod, r->spec->name, arena);
    }
    if (len > 0)
        csi_set_up(s->port->csi, s->pod, wanted, len, step_on_drivers, s);
    return len > 0;
}

static int set_up_by_drivers(struct step *s)
{
    if (!start_drivers(s))
        return 0;

    step_wait_for_drivers(s);
    if (fiber_is_cancelled())
        return fiber_check_cancelled(&s->err);

    store_driver_results(s);
    return 0;
}

/* ---- 1. The agent's own volumes, on a worker ---- */

static int own_set_up_run(void *user, struct err *err)
{
    struct step *s = user;
    struct volume_request request = step_request(s);
    struct k8s_pod pod = *request.pod;
    AUTO(free) struct k8s_volume *volumes = xcalloc(s->pending_len + 1, sizeof(*volumes));
    AUTO(free) struct err *errors = xcalloc(s->pending_len + 1, sizeof(*errors));

    for (size_t i = 0; i < s->pending_len; i++)
        volumes[i] = *pending_at(s, i)->spec;
    pod.spec.volumes.items = volumes;
    pod.spec.volumes.len = s->pending_len;
    request.pod = &pod;
    request.errors = errors;
    request.old_contents = &s->old_contents;
    (void)volumes_prepare(&request, err);
    for (size_t i = 0; i < s->pending_len; i++)
        pending_at(s, i)->err = errors[i];
    return err->code;
}

static void watch_content(const struct step *s)
{
    const struct volume_request request = step_request(s);
    struct prepared_pod *p = prepared_pod_of(s);

    for (size_t i = 0; i < s->pending_len; i++) {
        const struct volume_result *r = pending_at(s, i);

        if (!r->is_set_up || !volume_has_content(r->spec))
            continue;
        AUTO(free) char *dir = volume_mount_source(&request, r->spec);

        (void)map_put(&p->content_dirs, dir, p);
    }
    p->written_wall_ns = clock_wall_ns();
    content_check_schedule(s->port);
}

/* This is all of a refresh. */
static int set_up_own(struct step *s)
{
    select_pending(s, false);
    prepared_pod_of(s)->content = 0;
    s->old_contents = strv_new();

    const int r = fiber_run_on_worker(WORKER_RUNTIME, own_set_up_run, s, &s->err);

    content_expiry_start(s->port, TAKE_PTR(s->old_contents));
    for (size_t i = 0; i < s->pending_len && r == 0; i++)
        if (!pending_at(s, i)->err.code)
            mark_volume_set_up(s, pending_at(s, i));
    if (s->pending_len > 0)
        watch_content(s);
    return r < 0 ? r : fiber_check_cancelled(&s->err);
}

static int set_up_volumes(struct step *s)
{
    int r = set_up_own(s);
    if (r < 0)
        return r;

    s->stage = STEP_DRIVERS;
    steps_start_queued(s->port); /* A refresh may have waited for the worker. */

    r = set_up_by_drivers(s);
    if (r < 0)
        return r;

    return set_up_external(s);
}

/* ---- a prepare that takes long ---- */

/* Returns true if a volume has failed, or can be set up only after the stage of the drivers. */
static bool drivers_delay_a_volume(const struct step *s)
{
    for (const struct volume_result *r = s->results; r < s->results + s->results_len; r++) {
        const char *name = r->spec->name;

        if (r->err.code)
            return true;
        if (r->is_set_up || map_get(&prepared_pod_of(s)->ready, name))
            continue;
        if (!awaits_driver(s, r) || csi_set_up_error(s->port->csi, s->uid, name))
            return true;
    }
    return false;
}

static bool is_in_progress(const struct step *s, size_t i)
{
    if (s->stage == STEP_DRIVERS)
        return csi_is_setting_up(s->port->csi, s->uid, s->results[i].spec->name);
    return s->task_numbers[i] && !programs_task_has_ended(&s->programs, s->task_numbers[i] - 1);
}

/* The other containers start only after the first prepare since the agent's start has been answered. */
static bool waits_only_for_ephemeral_containers(const struct step *s)
{
    const struct k8s_pod *pod = K8S_OBJECT_AS(s->pod, k8s_pod);

    for (size_t i = 0; i < s->results_len; i++) {
        const unsigned uses = k8s_pod_volume_uses(pod, s->results[i].spec->name);

        if ((uses & K8S_VOLUME_NOT_ONLY_EPHEMERAL) && is_in_progress(s, i))
            return false;
    }
    return pod->spec.ephemeral_containers.len > 0;
}

/* The results come only with the end of the step, which a hung mount or a disk check can delay for minutes. */
static void report_known_errors(struct step *s)
{
    for (size_t i = 0; i < s->results_len; i++) {
        const struct err *err = &s->results[i].err;

        if (s->stage == STEP_MOUNTING && s->task_numbers[i])
            err = &s->programs.todo.items[s->task_numbers[i] - 1].err;
        if (!err->code || err->code == -EINPROGRESS || s->is_reported[i])
            continue;
        s->is_reported[i] = true;
        s->warn(s->user, err);
    }
}

static void on_prepare_waiting(struct loop_timer *t)
{
    struct step *s = container_of(t, struct step, waiting);

    if (s->cancelled || (!s->done && !s->is_detached))
        return;
    loop_timer_start(t, WAITING_CHECK_MS);
    if (s->is_detached) {
        mounts_store_late_results(s);
        steps_start_queued(s->port); /* One may have waited for a disk. */
        return;
    }
    if (s->stage == STEP_MOUNTING && (mounts_delay_a_retry(s) || waits_only_for_ephemeral_containers(s))) {
        mounts_detach(s);
        return;
    }
    if (s->stage == STEP_DRIVERS && (drivers_delay_a_volume(s) || waits_only_for_ephemeral_containers(s)))
        csi_detach_set_up(s->port->csi, s->uid);
    if (s->warn && (s->stage == STEP_ISOLATED || s->stage == STEP_MOUNTING))
        report_known_errors(s);
}

/* ---- new steps ---- */

/* The labels are the loop's: a worker may not read them. */
static void note_elsewhere(struct step *s)
{
    const struct admission_node *node = &s->port->settings->node;

    s->elsewhere = strv_new();
    for (size_t i = 0; i < s->objects.len && node->labels; i++) {
        const struct k8s_persistent_volume *pv = K8S_OBJECT_AS(s->objects.items[i].object, k8s_persistent_volume);
        const struct k8s_volume_node_affinity *affinity = pv ? pv->spec.node_affinity : NULL;
        if (affinity && affinity->required && !node_terms_match(affinity->required, node->labels, node->name))
            strv_push(&s->elsewhere, pv->metadata.name);
    }
}

static struct step *set_up_step_new(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done,
                                    void *user)
{
    struct step *s = step_new(v, k8s_object_metadata(request->pod)->uid, done, user);
    const struct k8s_resource_list *allocatable = v->settings->facts.node_allocatable;

    s->pod = k8s_object_ref(request->pod);
    s->objects = TAKE(request->objects, ((struct fetched_set){ .len = 0 }));
    s->tokens_follow = request->tokens_follow;
    s->memory_limit_bytes = volumes_memory_limit(v->settings, K8S_OBJECT_AS(s->pod, k8s_pod));
    if (allocatable)
        s->facts.node_allocatable = json_replace(&s->facts_arena, &k8s_resource_list_type, allocatable);
    s->ret_results = request->volumes;
    s->results_len = request->volumes_len;
    s->results = xcalloc(s->results_len + 1, sizeof(*s->results));
    s->pending = xcalloc(s->results_len + 1, sizeof(*s->pending));
    s->task_numbers = xcalloc(s->results_len + 1, sizeof(*s->task_numbers));
    s->publications = xcalloc(s->results_len + 1, sizeof(*s->publications));
    s->is_reported = xcalloc(s->results_len + 1, sizeof(*s->is_reported));
    s->warn = request->warn;
    memcpy(s->results, request->volumes, s->results_len * sizeof(*s->results));
    return s;
}

void pod_volumes_prepare(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user)
{
    struct step *s = set_up_step_new(v, request, done, user);

    note_elsewhere(s);
    forget_republished_volumes(s);
    s->content = s->tokens_follow || s->objects.remembered || step_has_error(s) ? 0 : content_hash(s);
    if (!s->content || s->content != prepared_pod_of(s)->content) {
        loop_timer_init(&s->waiting, v->loop, "slow volumes", on_prepare_waiting);
        loop_timer_start(&s->waiting, WAITING_CHECK_MS);
        step_start(s, set_up_volumes);
        return;
    }
    for (size_t i = 0; i < s->results_len; i++) /* No source has changed, so no file needs to be compared. */
        s->results[i].is_set_up = true;
    step_answer_soon(s);
}

void pod_volumes_refresh(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user)
{
    struct step *s = set_up_step_new(v, request, done, user), *other;

    s->is_refresh = true;
    list_each(other, &v->steps, struct step, node) {
        if (str_eq(other->uid, s->uid)) /* The hash of a waiting prepare no longer describes the files. */
            other->content = 0;
    }
    step_start(s, set_up_own);
}
