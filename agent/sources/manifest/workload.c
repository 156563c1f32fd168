/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/workload.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/arena.h"
#include "base/backoff.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "k8s/workload.h"

enum { NONE = 0 }; /* no such field: kind stands at offset 0 */

#define SPEC(stem, member) offsetof(struct stem, spec.member)

static const struct {
    const struct json_type *type;
    const char *kind, *at;
    size_t metadata, template, replicas, job, set, schedule;
} rows[] = {
    { &k8s_deployment_type, "Deployment", "spec.template", offsetof(struct k8s_deployment, metadata),
      SPEC(k8s_deployment, template), SPEC(k8s_deployment, replicas), NONE, NONE, NONE },
    { &k8s_replica_set_type, "ReplicaSet", "spec.template", offsetof(struct k8s_replica_set, metadata),
      SPEC(k8s_replica_set, template), SPEC(k8s_replica_set, replicas), NONE, NONE, NONE },
    { &k8s_replication_controller_type, "ReplicationController", "spec.template",
      offsetof(struct k8s_replication_controller, metadata), SPEC(k8s_replication_controller, template),
      SPEC(k8s_replication_controller, replicas), NONE, NONE, NONE },
    { &k8s_stateful_set_type, "StatefulSet", "spec.template", offsetof(struct k8s_stateful_set, metadata),
      SPEC(k8s_stateful_set, template), SPEC(k8s_stateful_set, replicas), NONE, offsetof(struct k8s_stateful_set, spec),
      NONE },
    { &k8s_daemon_set_type, "DaemonSet", "spec.template", offsetof(struct k8s_daemon_set, metadata),
      SPEC(k8s_daemon_set, template), NONE, NONE, NONE, NONE },
    { &k8s_job_type, "Job", "spec.template", offsetof(struct k8s_job, metadata), SPEC(k8s_job, template), NONE,
      offsetof(struct k8s_job, spec), NONE, NONE },
    { &k8s_cron_job_type, "CronJob", "spec.jobTemplate.spec.template", offsetof(struct k8s_cron_job, metadata),
      SPEC(k8s_cron_job, job_template.spec.template), NONE, SPEC(k8s_cron_job, job_template.spec), NONE,
      SPEC(k8s_cron_job, schedule) },
};

bool workload_of(const struct json_type *type, const void *value, struct workload *ret)
{
    const char *base = value;
    size_t i = 0;

    while (i < ARRAY_LEN(rows) && rows[i].type != type)
        i++;
    if (i == ARRAY_LEN(rows))
        return false;
    const struct k8s_object_meta *meta = (const void *)(base + rows[i].metadata);
    const struct opt_i32 *replicas = rows[i].replicas ? (const void *)(base + rows[i].replicas) : NULL;
    *ret = (struct workload){
        .at = rows[i].at,
        .kind = rows[i].kind,
        .name = str_or(meta->name, ""),
        .namespace_ = str_or(meta->namespace, "default"),
        .template = (const void *)(base + rows[i].template),
        .replicas = replicas && replicas->has ? replicas->value : 1,
        .job = rows[i].job ? (const void *)(base + rows[i].job) : NULL,
        .set = rows[i].set ? (const void *)(base + rows[i].set) : NULL,
        .schedule = rows[i].schedule ? *(const char *const *)(const void *)(base + rows[i].schedule) : NULL,
    };
    return true;
}

bool workload_of_object(const struct k8s_object *object, struct workload *ret)
{
    if (!workload_of(k8s_object_type(object), k8s_object_get(object), ret))
        return false;
    ret->noted = k8s_object_unknown(object);
    return true;
}

/* ---- pods ---- */

#define INDEX_KEY "batch.kubernetes.io/job-completion-index"

/* Each template becomes a claim of the pod, and replaces a volume of its name. */
static void add_claims(struct k8s_pod_spec *spec, const struct k8s_stateful_set_spec *set, const char *pod,
                       struct arena *arena)
{
    size_t templates = set->volume_claim_templates.len, len = 0;
    struct k8s_volume *volumes = arena_alloc(arena, (spec->volumes.len + templates + 1) * sizeof(*volumes));
    struct k8s_persistent_volume_claim_volume_source *claims = arena_alloc(arena, (templates + 1) * sizeof(*claims));

    if (!volumes || !claims)
        return;
    for (; len < templates; len++) {
        const char *name = str_or(set->volume_claim_templates.items[len].metadata.name, "");
        claims[len].claim_name = arena_printf(arena, "%s-%s", name, pod);
        volumes[len] = (struct k8s_volume){ .name = name, .persistent_volume_claim = &claims[len] };
    }
    for (size_t i = 0; i < spec->volumes.len; i++) {
        bool replaced = false;
        for (size_t k = 0; k < templates; k++)
            replaced = replaced || str_eq(volumes[k].name, spec->volumes.items[i].name);
        if (!replaced)
            volumes[len++] = spec->volumes.items[i];
    }
    spec->volumes.items = volumes;
    spec->volumes.len = len;
}

static bool has_variable(const struct k8s_container *c, const char *name)
{
    for (size_t i = 0; i < c->env.len; i++)
        if (str_eq(c->env.items[i].name, name))
            return true;
    return false;
}

/* Each container that does not define the variable itself gets the index of its completion. */
static void add_index_variable(const struct k8s_container **items, size_t len, const char *index, struct arena *arena)
{
    static const char name[] = "JOB_COMPLETION_INDEX";
    struct k8s_container *containers = arena_copy(arena, *items, len * sizeof(*containers));

    for (size_t i = 0; containers && i < len; i++) {
        struct k8s_container *c = &containers[i];
        struct k8s_env_var *env = arena_alloc(arena, (c->env.len + 1) * sizeof(*env));
        if (!env || has_variable(c, name))
            continue;
        if (c->env.len)
            memcpy(env, c->env.items, c->env.len * sizeof(*env));
        env[c->env.len++] = (struct k8s_env_var){ .name = name, .value = index };
        c->env.items = env;
    }
    *items = containers;
}

static void add_index(struct k8s_pod *pod, const char *job, const char *index, struct arena *arena)
{
    add_index_variable(&pod->spec.init_containers.items, pod->spec.init_containers.len, index, arena);
    add_index_variable(&pod->spec.containers.items, pod->spec.containers.len, index, arena);
    json_map_set(&pod->metadata.labels, INDEX_KEY, index, arena);
    json_map_set(&pod->metadata.annotations, INDEX_KEY, index, arena);
    pod->spec.hostname = arena_printf(arena, "%s-%s", job, str_or(index, ""));
}

/* What the decoder noted in the template, such as a NUL in a string, by its path in the pod. */
static struct json_paths template_paths(const struct workload *w, struct arena *arena)
{
    AUTO(free) char *prefix = xasprintf("%s.spec.", w->at);
    const char **items = w->noted ? (const char **)arena_alloc(arena, (w->noted->len + 1) * sizeof(*items)) : NULL;
    size_t len = 0;

    for (size_t i = 0; items && i < w->noted->len; i++)
        if (str_has_prefix(w->noted->items[i], prefix))
            items[len++] = w->noted->items[i] + strlen(w->at) + 1;
    return (struct json_paths){ .items = items, .len = len };
}

int workload_pod(const struct workload *w, const char *name, int32_t index, struct k8s_object **ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_pod pod = {
        .kind = "Pod",
        .api_version = "v1",
        .metadata = { .name = name,
                      .namespace = w->namespace_,
                      .labels = w->template->metadata.labels,
                      .annotations = w->template->metadata.annotations },
        .spec = w->template->spec,
    };
    const char *number = arena_printf(arena, "%d", index);
    const struct json_paths noted = template_paths(w, arena);
    struct json_map *labels = &pod.metadata.labels;

    if (w->job) {
        if (w->job->active_deadline_seconds.has)
            pod.spec.active_deadline_seconds = w->job->active_deadline_seconds;
        json_map_set(labels, "batch.kubernetes.io/job-name", w->name, arena);
        json_map_set(labels, "job-name", w->name, arena);
        if (str_eq(w->job->completion_mode, "Indexed"))
            add_index(&pod, w->name, number, arena);
    } else if (w->set) {
        pod.spec.hostname = name;
        pod.spec.subdomain = str_empty(w->set->service_name) ? NULL : w->set->service_name;
        json_map_set(labels, "statefulset.kubernetes.io/pod-name", name, arena);
        json_map_set(labels, "apps.kubernetes.io/pod-index", number, arena);
        add_claims(&pod.spec, w->set, name, arena);
    }
    if (!w->job)
        pod.spec.restart_policy = "OnFailure";
    if (arena_failed(arena) || k8s_object_new(&k8s_pod_type, &pod, &noted, ret, err) < 0)
        return err_set(err, -E2BIG, "%s \"%s\": its pod is too large", w->kind, w->name);
    return 0;
}

/* ---- Jobs ---- */

enum { DEFAULT_BACKOFF_LIMIT = 6, FIRST_WAIT_MS = 10 * 1000, LONGEST_WAIT_MS = 600 * 1000 };

struct job_counts {
    int32_t active, succeeded, failed, restarts;
};

static struct job_counts count_runs(const struct job_run *runs, size_t len)
{
    struct job_counts c = { 0 };

    for (size_t i = 0; i < len; i++) {
        c.active += runs[i].state == JOB_RUN_ACTIVE;
        c.succeeded += runs[i].state == JOB_RUN_SUCCEEDED;
        c.failed += runs[i].state == JOB_RUN_FAILED;
        c.restarts += runs[i].restarts;
    }
    return c;
}

/* Without completions the pods share one piece of work: the first success completes it. */
enum job_state job_next(const struct k8s_job_spec *spec, const struct job_run *runs, size_t len, int32_t *ret_start)
{
    const struct job_counts c = count_runs(runs, len);
    int32_t limit = spec->backoff_limit.has ? spec->backoff_limit.value : DEFAULT_BACKOFF_LIMIT;
    int32_t parallelism = spec->parallelism.has ? spec->parallelism.value : 1;
    bool shared = !spec->completions.has && parallelism > 1;
    int32_t completions = spec->completions.has ? spec->completions.value : 1;

    *ret_start = 0;
    if (c.failed > limit || (c.restarts > 0 && c.restarts >= limit))
        return JOB_FAILED;
    if (c.succeeded >= completions)
        return c.active ? JOB_RUNS : JOB_COMPLETE;
    int32_t desired = shared || parallelism < completions - c.succeeded ? parallelism : completions - c.succeeded;
    if (desired > c.active)
        *ret_start = desired - c.active;
    return JOB_RUNS;
}

int32_t job_next_index(const struct job_run *runs, size_t len)
{
    for (int32_t index = 0;; index++) {
        bool taken = false;
        for (size_t i = 0; i < len && !taken; i++)
            taken = runs[i].index == index && runs[i].state != JOB_RUN_FAILED;
        if (!taken)
            return index;
    }
}

int64_t job_wait_ms(const struct job_run *runs, size_t len)
{
    int32_t failed = count_runs(runs, len).failed;

    return failed ? backoff_delay_ms(FIRST_WAIT_MS, LONGEST_WAIT_MS, (unsigned)failed - 1) : 0;
}
