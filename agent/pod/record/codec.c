/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file has tables of its own, apart from the struct it fills: the struct may change with the code, the file must
 * stay readable by what comes after.
 */
#include "record/codec.h"

#include <errno.h>

#include "base/arena.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

/* The first release wrote the legacy_ fields under these keys, with the same format version. They are only read. */
#define RECORD_RUN_FIELDS(F)                                  \
    F(inline, rt_container, run, "", 0)                       \
    F(value, const char *, legacy_sandbox_id, "sandboxId", 0) \
    F(value, const char *, legacy_image_id, "imageId", 0)     \
    F(value, const char *, legacy_image_ref, "imageRef", 0)   \
    F(value, int64_t, legacy_created_wall_ns, "created", 0)   \
    F(value, int64_t, legacy_started_wall_ns, "started", 0)   \
    F(value, int64_t, legacy_finished_wall_ns, "finished", 0)
JSON_STRUCT(record_file_run, RECORD_RUN_FIELDS);

#define RECORD_RESOURCES_FIELDS(F)                        \
    F(value, int64_t, cpu_request, "cpuRequest", 0)       \
    F(value, int64_t, cpu_limit, "cpuLimit", 0)           \
    F(value, int64_t, memory_request, "memoryRequest", 0) \
    F(value, int64_t, memory_limit, "memoryLimit", 0)
JSON_STRUCT(record_resources, RECORD_RESOURCES_FIELDS);

#define RECORD_CONTAINER_FIELDS(F)                           \
    F(value, const char *, name, "name", JSON_REQUIRED)      \
    F(value, const char *, kind, "kind", 0)                  \
    F(object, record_file_run, current, "current", 0)        \
    F(object, record_file_run, previous, "previous", 0)      \
    F(value, const char *, image_ref, "imageRef", 0)         \
    F(value, const char *, legacy_image, "image", 0)         \
    F(value, int64_t, next_attempt, "nextAttempt", 0)        \
    F(value, int64_t, backoff_ms, "backoffMs", 0)            \
    F(value, int64_t, backoff_wall_ns, "backoffSince", 0)    \
    F(value, int64_t, backoff_attempt, "backoffAttempt", 0)  \
    F(value, const char *, backoff_image, "backoffImage", 0) \
    F(value, const char *, stop, "stop", 0)                  \
    F(value, bool, legacy_replaced, "replaced", 0)           \
    F(value, bool, restarts_to_resize, "outgrown", 0)        \
    F(value, bool, before_restart_all, "past", 0)            \
    F(object, record_resources, applied, "applied", 0)       \
    F(value, const char *, startup, "startup", 0)            \
    F(value, const char *, readiness, "readiness", 0)        \
    F(value, const char *, liveness, "liveness", 0)
JSON_STRUCT(record_container, RECORD_CONTAINER_FIELDS);

#define RECORD_CONDITION_FIELDS(F)                      \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, const char *, status, "status", 0)         \
    F(value, const char *, reason, "reason", 0)         \
    F(value, const char *, message, "message", 0)       \
    F(value, int64_t, transition, "transition", 0)      \
    F(value, int64_t, observed_generation, "generation", 0)
JSON_STRUCT(record_condition, RECORD_CONDITION_FIELDS);

#define RECORD_FILE_FIELDS(F)                                                    \
    F(value, int64_t, version, "version", JSON_REQUIRED)                         \
    F(value, const char *, uid, "uid", JSON_REQUIRED)                            \
    F(value, const char *, namespace_, "namespace", 0)                           \
    F(value, const char *, name, "name", 0)                                      \
    F(value, const char *, verdict, "verdict", 0)                                \
    F(value, const char *, verdict_reason, "verdictReason", 0)                   \
    F(value, const char *, verdict_message, "verdictMessage", 0)                 \
    F(value, int64_t, start_wall_ns, "start", 0)                                 \
    F(value, bool, exclusive_cpus, "exclusiveCPUs", 0)                           \
    F(value, struct opt_bool, account_requests_token, "accountRequestsToken", 0) \
    F(value, int64_t, resizing, "resizing", 0)                                   \
    F(value, int64_t, applied_memory_request, "appliedMemory", 0)                \
    F(value, bool, restarting_all, "restartingAll", 0)                           \
    F(value, int64_t, next_sandbox_attempt, "nextSandboxAttempt", 0)             \
    F(embed, rt_ids, users, "users", 0)                                          \
    F(value, bool, had_sandbox, "hadSandbox", 0)                                 \
    F(value, bool, may_have_volumes, "volumesMade", 0)                           \
    F(value, bool, may_have_directory, "remainsMade", 0)                         \
    F(value, const char *, stop, "stop", 0)                                      \
    F(value, bool, end_is_tentative, "tentativeEnd", 0)                          \
    F(value, int64_t, stop_wall_ns, "stopSince", 0)                              \
    F(value, int64_t, stop_grace_ms, "stopGraceMs", 0)                           \
    F(value, const char *, phase, "phase", 0)                                    \
    F(value, const char *, reason, "reason", 0)                                  \
    F(value, const char *, message, "message", 0)                                \
    F(values, const char *, pod_ips, "podIPs", 0)                                \
    F(objects, record_condition, conditions, "conditions", 0)                    \
    F(objects, record_container, containers, "containers", 0)
JSON_STRUCT(record_file, RECORD_FILE_FIELDS);

JSON_TYPE(record_file_run, RECORD_RUN_FIELDS);
JSON_TYPE(record_resources, RECORD_RESOURCES_FIELDS);
JSON_TYPE(record_container, RECORD_CONTAINER_FIELDS);
JSON_TYPE(record_condition, RECORD_CONDITION_FIELDS);
JSON_TYPE(record_file, RECORD_FILE_FIELDS);

/* ---- words for enums; the first is what is left out ---- */

static const char *const kind_words[CONTAINER_KIND_NR] = { "init", "sidecar", "main", "ephemeral" };
static const char *const verdict_words[VERDICT_NR] = { NULL, "admitted", "rejected" };
static const char *const probe_words[PROBE_VERDICT_NR] = { NULL, "passed", "failed" };
static const char *const stop_words[STOP_NR] = { NULL, "deleted", "removed", "deadline", "evicted", "sandboxLost" };
static const char *const run_stop_words[RUN_STOP_NR] = {
    NULL, "pod", "hook", "unsupervised", "probe", "image", "resize", "sandbox", "restartAll", "replaced",
};

static int word_index(const char *const *words, size_t len, const char *reason_id)
{
    for (size_t i = 0; i < len; i++)
        if (str_eq(words[i], reason_id))
            return (int)i;
    return 0;
}
#define REASON_INDEX(words, reason_id) word_index(words, ARRAY_LEN(words), reason_id)

/* ---- writing ---- */

static const struct record_file_run *run_to_file(const struct rt_container *run, struct arena *arena)
{
    const struct record_file_run file = { .run = *run };
    return run->state == RT_CONTAINER_NONE ? NULL : arena_copy(arena, &file, sizeof(file));
}

static const struct record_resources *resources_to_file(const struct run_resources *r, struct arena *arena)
{
    const struct record_resources file = { r->cpu_request, r->cpu_limit, r->memory_request, r->memory_limit };
    return r->is_set ? arena_copy(arena, &file, sizeof(file)) : NULL;
}

static struct record_container container_to_file(const struct container_record *c, bool runs, struct arena *arena)
{
    return (struct record_container){
        .name = c->name,
        .kind = kind_words[c->kind],
        .current = runs ? run_to_file(c->current, arena) : NULL,
        .previous = runs ? run_to_file(c->previous, arena) : NULL,
        .image_ref = c->image_ref,
        .next_attempt = c->next_attempt,
        .backoff_ms = c->backoff_ms,
        .backoff_wall_ns = c->backoff_wall_ns,
        .backoff_attempt = c->backoff_attempt,
        .backoff_image = c->backoff_image,
        .stop = run_stop_words[c->stop],
        .restarts_to_resize = c->restarts_to_resize,
        .before_restart_all = c->before_restart_all,
        .applied = resources_to_file(&c->applied, arena),
        .startup = probe_words[c->health.probes[PROBE_STARTUP]],
        .readiness = probe_words[c->health.probes[PROBE_READINESS]],
        .liveness = probe_words[c->health.probes[PROBE_LIVENESS]],
    };
}

static struct record_condition condition_to_file(const struct condition_record *c)
{
    return (struct record_condition){
        .type = c->type,
        .status = c->status,
        .reason = c->reason,
        .message = c->message,
        .transition = c->transition_wall_ns,
        .observed_generation = c->observed_generation,
    };
}

/* Borrows from r; what the tables need beside it is taken from the arena. runs: what is known of containers' runs,
 * too. */
static struct record_file record_to_file(const struct pod_record *r, bool runs, struct arena *arena)
{
    struct record_container *containers = arena_alloc(arena, r->containers_len * sizeof(*containers));
    struct record_condition *conditions = arena_alloc(arena, r->conditions_len * sizeof(*conditions));
    for (size_t i = 0; i < r->containers_len; i++)
        containers[i] = container_to_file(&r->containers[i], runs, arena);
    for (size_t i = 0; i < r->conditions_len; i++)
        conditions[i] = condition_to_file(&r->conditions[i]);
    return (struct record_file){
        .version = POD_RECORD_VERSION,
        .uid = r->uid,
        .namespace_ = r->namespace_,
        .name = r->name,
        .verdict = verdict_words[r->verdict],
        .verdict_reason = r->verdict_reason,
        .verdict_message = r->verdict_message,
        .start_wall_ns = r->start_wall_ns,
        .exclusive_cpus = r->exclusive_cpus,
        .account_requests_token = r->account_requests_token,
        .resizing = r->resizing,
        .applied_memory_request = r->applied_memory_request,
        .restarting_all = r->restarting_all,
        .next_sandbox_attempt = r->next_sandbox_attempt,
        .users = r->users,
        .had_sandbox = r->had_sandbox,
        .may_have_volumes = r->may_have_volumes,
        .may_have_directory = r->may_have_directory,
        .stop = stop_words[r->stop],
        .end_is_tentative = r->end_is_tentative,
        .stop_wall_ns = r->stop_wall_ns,
        .stop_grace_ms = r->stop_grace_ms,
        .phase = phase_name(r->phase),
        .reason = r->reason,
        .message = r->message,
        .pod_ips = { (const char *const *)r->pod_ips, strv_len(r->pod_ips) },
        .conditions = { conditions, r->conditions_len },
        .containers = { containers, r->containers_len },
    };
}

int pod_record_encode(const struct pod_record *r, struct buf *out)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct record_file file = record_to_file(r, true, arena);
    return json_encode(&record_file_type, &file, out);
}

uint64_t pod_record_hash(const struct pod_record *r)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct record_file file = record_to_file(r, false, arena);
    uint64_t hash = json_hash(&record_file_type, &file);
    for (size_t i = 0; i < r->containers_len; i++) {
        hash = json_hash_mix(hash, rt_container_hash(r->containers[i].current));
        hash = json_hash_mix(hash, rt_container_hash(r->containers[i].previous));
    }
    return hash;
}

/* ---- reading ---- */

/* The first release stored the container's name and image only once, beside its runs. */
static const struct rt_container *run_from_file(const struct record_file_run *from, const char *name, const char *image)
{
    struct rt_container run = from->run;
    bool is_legacy = from->legacy_sandbox_id || from->legacy_started_wall_ns || from->legacy_finished_wall_ns;
    if (is_legacy && run.state != RT_CONTAINER_NONE) {
        run.name = name;
        run.image = image;
        run.sandbox_id = from->legacy_sandbox_id;
        run.image_id = from->legacy_image_id;
        run.created_wall_ns = from->legacy_created_wall_ns;
        run.started_wall_ns = from->legacy_started_wall_ns;
        run.finished_wall_ns = from->legacy_finished_wall_ns;
    }
    return rt_container_keep(&run);
}

/* The first releases did not store the reason. */
static enum run_stop run_stop_from_file(const struct record_container *from)
{
    const char *failed = probe_words[PROBE_FAILED];
    const enum run_stop stop = (enum run_stop)REASON_INDEX(run_stop_words, from->stop);

    if (stop != RUN_STOP_NONE)
        return stop;
    if (from->legacy_replaced)
        return from->before_restart_all ? RUN_STOP_RESTART_ALL : RUN_STOP_REPLACED;
    return str_eq(from->liveness, failed) || str_eq(from->startup, failed) ? RUN_STOP_PROBE : RUN_STOP_NONE;
}

static void containers_from_file(struct pod_record *r, const struct record_file *file)
{
    for (size_t i = 0; i < file->containers.len; i++) {
        const struct record_container *from = &file->containers.items[i];
        struct container_record *c =
            pod_record_add_container(r, from->name, (enum container_kind)REASON_INDEX(kind_words, from->kind));
        if (from->current)
            record_run(&c->current, run_from_file(from->current, from->name, from->legacy_image));
        if (from->previous)
            record_run(&c->previous, run_from_file(from->previous, from->name, NULL));
        c->image_ref = xstrdup(from->image_ref || !from->current ? from->image_ref : from->current->legacy_image_ref);
        c->next_attempt = (uint32_t)from->next_attempt;
        c->backoff_ms = from->backoff_ms;
        c->backoff_wall_ns = from->backoff_wall_ns;
        c->backoff_attempt = (uint32_t)from->backoff_attempt;
        c->backoff_image = xstrdup(from->backoff_image);
        c->stop = run_stop_from_file(from);
        c->restarts_to_resize = from->restarts_to_resize;
        c->before_restart_all = from->before_restart_all;
        if (from->applied)
            c->applied = (struct run_resources){ true, from->applied->cpu_request, from->applied->cpu_limit,
                                                 from->applied->memory_request, from->applied->memory_limit };
        c->health.probes[PROBE_STARTUP] = (enum probe_verdict)REASON_INDEX(probe_words, from->startup);
        c->health.probes[PROBE_READINESS] = (enum probe_verdict)REASON_INDEX(probe_words, from->readiness);
        c->health.probes[PROBE_LIVENESS] = (enum probe_verdict)REASON_INDEX(probe_words, from->liveness);
    }
}

static void conditions_from_file(struct pod_record *r, const struct record_file *file)
{
    for (size_t i = 0; i < file->conditions.len; i++) {
        const struct record_condition *from = &file->conditions.items[i];
        struct condition_record *c = pod_record_add_condition(r, from->type);
        c->status = xstrdup(from->status);
        c->reason = xstrdup(from->reason);
        c->message = xstrdup(from->message);
        c->transition_wall_ns = from->transition;
        c->observed_generation = from->observed_generation;
    }
}

static void record_from_file(struct pod_record *r, const struct record_file *file)
{
    r->verdict = (enum pod_verdict)REASON_INDEX(verdict_words, file->verdict);
    r->verdict_reason = xstrdup(file->verdict_reason);
    r->verdict_message = xstrdup(file->verdict_message);
    r->start_wall_ns = file->start_wall_ns;
    r->exclusive_cpus = file->exclusive_cpus;
    r->account_requests_token = file->account_requests_token;
    r->resizing = file->resizing;
    r->applied_memory_request = file->applied_memory_request;
    r->restarting_all = file->restarting_all;
    r->next_sandbox_attempt = (uint32_t)file->next_sandbox_attempt;
    r->users = file->users;
    r->had_sandbox = file->had_sandbox;
    r->may_have_volumes = file->may_have_volumes;
    r->may_have_directory = file->may_have_directory;
    r->stop = (enum stop_reason)REASON_INDEX(stop_words, file->stop);
    r->end_is_tentative = file->end_is_tentative;
    r->stop_wall_ns = file->stop_wall_ns;
    r->stop_grace_ms = file->stop_grace_ms;
    r->phase = phase_from_name(file->phase);
    r->reason = xstrdup(file->reason);
    r->message = xstrdup(file->message);
    if (file->pod_ips.len)
        r->pod_ips = strv_new();
    for (size_t i = 0; i < file->pod_ips.len; i++)
        strv_push(&r->pod_ips, file->pod_ips.items[i]);
    containers_from_file(r, file);
    conditions_from_file(r, file);
}

int pod_record_decode(const char *text, size_t len, struct pod_record **ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct record_file file;
    int r = json_decode(&record_file_type, text, len, NULL, arena, &file, err);
    if (r < 0)
        return r;
    if (file.version < 1)
        return err_set(err, -EINVAL, "record format %lld does not exist", (long long)file.version);
    if (file.version > POD_RECORD_VERSION)
        return err_set(err, -EPROTO,
                       "record format %lld is not supported (this version of oarsman reads up to %d): "
                       "it was written by a newer version",
                       (long long)file.version, POD_RECORD_VERSION);
    struct pod_record *record = pod_record_new(file.uid, str_or(file.namespace_, ""), str_or(file.name, ""));
    record_from_file(record, &file);
    *ret = record;
    return 0;
}
