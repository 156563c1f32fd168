/* SPDX-License-Identifier: Apache-2.0 */
#include "play.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "decide/app_armor.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/runtime_class.h"
#include "k8s/workload.h"
#include "manifest/manifest.h"
#include "manifest/workload.h"
#include "pod/pods.h"
#include "terminal.h"

/* ---- selecting the objects to run ---- */

static bool has_workload(const struct manifest *m, const struct k8s_owner_reference *owner, const char *namespace_)
{
    struct workload w;

    for (size_t i = 0; i < m->len; i++)
        if (workload_of_object(m->objects[i], &w) && str_eq(w.kind, owner->kind) && str_eq(w.name, owner->name) &&
            str_eq(w.namespace_, namespace_))
            return true;
    return false;
}

/* Returns false, and adds a notice, if the object is skipped: either its owner creates it (`kubectl get all` lists a
 * Deployment, its ReplicaSet and their pods), or it is a Helm hook for a phase other than installation. */
static bool should_play_object(struct play_pods *p, const struct k8s_object *object)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(object);
    const char *hooks = json_map_get(&meta->annotations, "helm.sh/hook");
    AUTO(strv_free) char **all = strv_split(str_or(hooks, ""), ',');
    bool wanted = !hooks;

    for (size_t i = 0; i < meta->owner_references.len; i++) {
        const struct k8s_owner_reference *owner = &meta->owner_references.items[i];
        if (has_workload(p->manifest, owner, meta->namespace)) {
            strv_pushf(&p->notes, "%s: skipped: %s %s is in these files, too, and creates it", meta->name, owner->kind,
                       owner->name);
            return false;
        }
    }
    for (char **hook = all; *hook; hook++)
        if (str_has_suffix(*hook, "-install")) /* The name may have leading spaces. */
            wanted = true;
    if (!wanted)
        strv_pushf(&p->notes, "%s: skipped: it is a Helm hook for %s", meta->name, hooks);
    return wanted;
}

void play_pods_done(struct play_pods *p)
{
    for (size_t i = 0; i < p->len; i++)
        k8s_object_unref(p->items[i]);
    free(p->items);
    for (size_t i = 0; i < p->jobs_len; i++) {
        free(p->jobs[i].runs);
        free(p->jobs[i].pods);
    }
    free(p->jobs);
    services_done(&p->services);
    claims_done(&p->claims);
    strv_free(p->notes);
    *p = (struct play_pods){ .items = NULL };
}

/* ---- pod fields that a cluster would set ---- */

static const char *generate_pod_uid(struct arena *arena)
{
    unsigned char b[16];

    if (getrandom(b, sizeof(b), 0) != (ssize_t)sizeof(b))
        abort();
    b[6] = (unsigned char)((b[6] & 0x0f) | 0x40);
    b[8] = (unsigned char)((b[8] & 0x3f) | 0x80);
    return arena_printf(arena, "%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x", b[0], b[1], b[2],
                        b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15]);
}

static bool has_config_map(const struct manifest *m, const char *namespace_, const char *name)
{
    for (size_t i = 0; i < m->len; i++) {
        const struct k8s_config_map *map = K8S_OBJECT_AS(m->objects[i], k8s_config_map);
        if (map && str_eq(map->metadata.name, name) && str_eq(map->metadata.namespace, namespace_))
            return true;
    }
    return false;
}

/* Omits service account tokens and the cluster's CA certificate, because there is no API server to use them with. */
static void adapt_volumes(struct play_pods *p, struct k8s_pod *pod, struct arena *arena)
{
    static const struct k8s_empty_dir_volume_source empty_dir;
    struct k8s_volume *volumes = arena_copy(arena, pod->spec.volumes.items, pod->spec.volumes.len * sizeof(*volumes));
    bool omitted = false;

    if (!volumes) { /* The caller checks the arena. */
        pod->spec.volumes.items = NULL;
        return;
    }
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        struct k8s_volume *v = &volumes[i];
        const struct k8s_projected_volume_source *projected = v->projected;
        size_t len = 0;

        if (v->ephemeral) /* An ephemeral volume is deleted with its pod. */
            *v = (struct k8s_volume){ .name = v->name, .empty_dir = &empty_dir };
        if (!projected)
            continue;
        struct k8s_projected_volume_source *copy = arena_copy(arena, projected, sizeof(*copy));
        if (!copy)
            continue;
        struct k8s_volume_projection *sources =
            arena_copy(arena, copy->sources.items, copy->sources.len * sizeof(*sources));
        if (!sources)
            continue;
        for (size_t k = 0; k < copy->sources.len; k++) {
            const struct k8s_config_map_projection *map = sources[k].config_map;
            const bool is_missing_ca = map && str_eq(map->name, "kube-root-ca.crt") &&
                                       !has_config_map(p->manifest, pod->metadata.namespace, map->name);

            if (sources[k].service_account_token || is_missing_ca)
                omitted = true;
            else
                sources[len++] = sources[k];
        }
        copy->sources.items = sources;
        copy->sources.len = len;
        v->projected = copy;
    }
    if (omitted)
        strv_pushf(&p->notes, "%s: has no service account token or ca.crt: there is no API server", pod->metadata.name);
    pod->spec.volumes.items = volumes;
}

static void add_pod(struct play_pods *p, struct k8s_object *pod)
{
    p->items = xrealloc(p->items, (p->len + 1) * sizeof(*p->items));
    p->items[p->len++] = k8s_object_ref(pod);
}

/* Replaces pod i with a copy that is bound to this node. Call it once all pods are known. */
static int bind_pod(struct play_pods *p, size_t i, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_pod pod = *K8S_OBJECT_AS(p->items[i], k8s_pod);
    bool app_armor = false;
    struct k8s_object *bound;

    pod.metadata.uid = generate_pod_uid(arena);
    pod.metadata.generation = 1;
    pod.metadata.creation_timestamp = (struct k8s_time){ .has = true, .unix_ns = clock_wall_ns() };
    pod.spec.node_name = p->opts.node_name;
    for (size_t k = 0; k < p->manifest->len; k++) {
        const struct k8s_runtime_class *class = K8S_OBJECT_AS(p->manifest->objects[k], k8s_runtime_class);
        if (class && class->overhead && str_eq(class->metadata.name, pod.spec.runtime_class_name))
            pod.spec.overhead = class->overhead->pod_fixed;
    }
    for (size_t k = 0; k < pod.spec.containers.len; k++)
        if (str_eq(container_app_armor(&pod, &pod.spec.containers.items[k]).type, "RuntimeDefault"))
            app_armor = true;
    if (app_armor && path_presence("/sys/module/apparmor", NULL) == PATH_ABSENT)
        strv_pushf(&p->notes, "%s: appArmorProfile: AppArmor is unavailable, so the containers run without a profile",
                   pod.metadata.name);
    services_add_hosts(&p->services, &pod, str_or(p->opts.cluster_domain, "cluster.local"), arena);
    adapt_volumes(p, &pod, arena);
    services_add_ports(&p->services, p->manifest, p->items, i, &pod, arena);
    if (arena_failed(arena))
        return err_set(err, -E2BIG, "Pod \"%s\" is too large", pod.metadata.name);
    if (k8s_object_new(&k8s_pod_type, &pod, k8s_object_unknown(p->items[i]), &bound, err) < 0)
        return err_set(err, -E2BIG, "Pod \"%s\" is too large", pod.metadata.name);
    k8s_object_unref(p->items[i]);
    p->items[i] = bound;
    return 0;
}

/* ---- workloads ---- */

static bool is_pod_name_taken(struct play_pods *p, const char *namespace_, const char *name)
{
    for (size_t i = 0; i < p->len; i++) {
        const struct k8s_object_meta *meta = k8s_object_metadata(p->items[i]);
        if (str_eq(meta->name, name) && str_eq(meta->namespace, namespace_))
            return true;
    }
    return false;
}

/* Pod names are numbered. A single pod outside a StatefulSet gets its workload's name, unless that name is taken. */
static char *pod_name(struct play_pods *p, const struct workload *w, int32_t number, int32_t replicas)
{
    if (!w->set && replicas == 1 && !is_pod_name_taken(p, w->namespace_, w->name))
        return xstrdup(w->name);
    for (int32_t i = number;; i++) {
        char *name = xasprintf("%s-%d", w->name, i);
        if (!is_pod_name_taken(p, w->namespace_, name))
            return name;
        free(name);
    }
}

/* Adds a notice for each Job field that is not honoured. */
static void warn_of_ignored_job_fields(struct play_pods *p, const struct workload *w)
{
    const struct k8s_job_spec *job = w->job;

    if (w->schedule)
        strv_pushf(&p->notes, "%s: runs once, now; its schedule \"%s\" needs a cluster", w->name, w->schedule);
    if (job->suspend.has && job->suspend.value)
        strv_pushf(&p->notes, "%s: suspend is ignored: it runs now", w->name);
    if (job->pod_failure_policy.text || job->success_policy.text || job->backoff_limit_per_index.has)
        strv_pushf(&p->notes, "%s: podFailurePolicy, successPolicy and backoffLimitPerIndex need a cluster", w->name);
}

static int add_run(struct play_pods *p, struct play_job *job, struct err *err)
{
    AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
    int32_t index = job_next_index(job->runs, job->len);
    bool is_single = job->work.job->completions.has ? job->work.job->completions.value == 1
                                                    : !job->work.job->parallelism.has;
    AUTO(free) char *name = pod_name(p, &job->work, (int32_t)job->len, is_single ? 1 : 2);

    if (workload_pod(&job->work, name, index, &pod, err) < 0)
        return err->code;
    job->runs = xrealloc(job->runs, (job->len + 1) * sizeof(*job->runs));
    job->pods = xrealloc(job->pods, (job->len + 1) * sizeof(*job->pods));
    job->runs[job->len] = (struct job_run){ .state = JOB_RUN_ACTIVE, .index = index };
    job->pods[job->len++] = p->len;
    add_pod(p, pod);
    return 0;
}

static int add_job(struct play_pods *p, const struct workload *w, struct err *err)
{
    struct play_job *job;
    int32_t start;

    warn_of_ignored_job_fields(p, w);
    p->jobs = xrealloc(p->jobs, (p->jobs_len + 1) * sizeof(*p->jobs));
    job = &p->jobs[p->jobs_len++];
    *job = (struct play_job){ .work = *w };
    (void)job_next(w->job, NULL, 0, &start);
    for (; start > 0; start--)
        if (add_run(p, job, err) < 0)
            return err->code;
    return 0;
}

static int add_workload(struct play_pods *p, const struct workload *w, struct err *err)
{
    int32_t replicas = p->opts.replicas ? (int32_t)p->opts.replicas : 1;
    int32_t first = w->set && w->set->ordinals ? w->set->ordinals->start : 0;

    if (w->replicas == 0 && !p->opts.replicas) {
        strv_pushf(&p->notes, "%s: skipped: replicas is 0 (--replicas starts some)", w->name);
        return 0;
    }
    if (w->replicas > replicas && !p->opts.replicas)
        strv_pushf(&p->notes, "%s: %d of %d replicas (--replicas starts more)", w->name, replicas, w->replicas);
    for (int32_t i = 0; i < replicas; i++) {
        AUTO(free) char *name = pod_name(p, w, first + i, replicas);
        AUTO(k8s_object_unref) struct k8s_object *pod = NULL;
        if (workload_pod(w, name, first + i, &pod, err) < 0)
            return err->code;
        add_pod(p, pod);
    }
    return 0;
}

struct play_job *job_of_pod(const struct play_pods *p, size_t pod)
{
    for (size_t i = 0; i < p->jobs_len; i++)
        for (size_t k = 0; k < p->jobs[i].len; k++)
            if (p->jobs[i].pods[k] == pod)
                return &p->jobs[i];
    return NULL;
}

int play_pods_create(struct play_pods *p, const struct manifest *m, const struct play_pods_opts *opts, struct err *err)
{
    struct workload workload;

    p->manifest = m;
    p->opts = *opts;
    for (size_t i = 0; i < m->len; i++) {
        if (k8s_object_type(m->objects[i]) == &k8s_pod_type) {
            if (should_play_object(p, m->objects[i]))
                add_pod(p, m->objects[i]);
        }
    }
    for (size_t i = 0; i < m->len; i++) {
        if (!workload_of_object(m->objects[i], &workload))
            continue;
        if (!should_play_object(p, m->objects[i]))
            continue;
        const int r = workload.job ? add_job(p, &workload, err) : add_workload(p, &workload, err);
        if (r < 0)
            return err->code;
    }
    services_init(&p->services, m, p->items, p->len);
    for (size_t i = 0; i < p->len; i++)
        if (bind_pod(p, i, err) < 0)
            return err->code;
    if (claims_bind(&p->claims, m, opts->claims_dir, p->items, p->len, err) < 0)
        return err->code;
    return p->len ? 0 : err_set(err, -EINVAL, "these files contain no pod and no workload that creates one");
}

/* ---- the Job controller ---- */

static void end_job(const struct play_pods *p, struct play_job *job, struct pods *pods, enum job_state state)
{
    job->state = state;
    if (state == JOB_FAILED)
        terminal_note("%s: the job has failed: BackoffLimitExceeded: it has reached the specified backoff limit",
                      job->work.name);
    for (size_t i = 0; i < job->len; i++)
        if (job->runs[i].state == JOB_RUN_ACTIVE)
            (void)pods_evict(pods, k8s_object_metadata(p->items[job->pods[i]])->uid, "BackoffLimitExceeded",
                             "The job has failed.", NULL, 0);
}

static void continue_job(struct play_pods *p, struct play_job *job, struct pods *pods, struct loop_timer *wait)
{
    int64_t now_ns = clock_boot_ns();
    struct err err = ERR_INIT;
    int32_t start;

    for (size_t i = 0; i < job->len; i++) {
        struct job_run *run = &job->runs[i];
        struct pod_view view;
        if (!pods_find_uid(pods, k8s_object_metadata(p->items[job->pods[i]])->uid, &view) || !view.status ||
            run->state != JOB_RUN_ACTIVE)
            continue;
        run->restarts = 0;
        for (size_t k = 0; k < view.status->container_statuses.len; k++)
            run->restarts += view.status->container_statuses.items[k].restart_count;
        if (str_eq(view.status->phase, "Succeeded"))
            run->state = JOB_RUN_SUCCEEDED;
        if (str_eq(view.status->phase, "Failed")) {
            run->state = JOB_RUN_FAILED;
            job->failed_boot_ns = now_ns;
        }
    }
    enum job_state state = job_next(job->work.job, job->runs, job->len, &start);
    int64_t wait_ms = job_wait_ms(job->runs, job->len) - (now_ns - job->failed_boot_ns) / NS_PER_MS;
    if (state != JOB_RUNS) {
        end_job(p, job, pods, state);
        return;
    }
    if (start && job->failed_boot_ns && wait_ms > 0) {
        if (!loop_timer_running(wait))
            loop_timer_start(wait, wait_ms);
        return;
    }
    for (; start > 0 && !err.code; start--) {
        if (add_run(p, job, &err) != 0)
            continue;
        if (bind_pod(p, p->len - 1, &err) == 0)
            pods_set(pods, p->items[p->len - 1]);
    }
    if (err.code) {
        terminal_note("%s", err.msg);
        end_job(p, job, pods, JOB_FAILED);
    }
}

void jobs_continue(struct play_pods *p, struct pods *pods, struct loop_timer *wait)
{
    for (size_t i = 0; i < p->jobs_len; i++)
        if (p->jobs[i].state == JOB_RUNS)
            continue_job(p, &p->jobs[i], pods, wait);
}
