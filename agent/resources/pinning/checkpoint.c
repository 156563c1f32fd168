/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoint.c - reads and writes pinning.json, and writes the kubelet's state files along with it. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/subject.h"
#include "pinning_private.h"

enum { CHECKPOINT_VERSION = 1, WRITE_RETRY_FIRST_MS = 500, WRITE_RETRY_MAX_MS = 4000 };

#define DISPLACED_POD_FIELDS(F)                       \
    F(value, const char *, uid, "uid", JSON_REQUIRED) \
    F(value, uint64_t, previous_nodes, "previousNodes", 0)
JSON_DEFINE(displaced_pod, DISPLACED_POD_FIELDS);

#define PINNING_CHECKPOINT_FIELDS(F)                           \
    F(value, int64_t, version, "version", JSON_REQUIRED)       \
    F(value, bool, static_cpus, "staticCPUs", 0)               \
    F(value, bool, static_memory, "staticMemory", 0)           \
    F(value, const char *, chosen_reserved, "reservedCPUs", 0) \
    F(objects, pod_assignment, pods, "pods", 0)                \
    F(objects, displaced_pod, displaced, "displaced", 0)
JSON_DEFINE(pinning_checkpoint, PINNING_CHECKPOINT_FIELDS);

static char *pinning_checkpoint_path(const struct config *config)
{
    return xasprintf("%s/pinning.json", config->state_dir);
}

int pinning_checkpoint_presence(const struct config *config, struct err *err)
{
    AUTO(free) char *path = pinning_checkpoint_path(config);

    return path_presence(path, err);
}

/* ---- reading ---- */

static bool container_assignment_is_valid(const struct container_assignment *c)
{
    const size_t types = c->memory_nodes ? MEMORY_TYPES : 0;
    struct cpuset cpus;

    if (c->bytes.len != types || c->charged.len != types)
        return false;
    for (size_t i = 0; i < types; i++)
        if (c->charged.items[i] < 0 || c->charged.items[i] > c->bytes.items[i])
            return false;
    return !c->cpus || (cpuset_parse(c->cpus, &cpus) == 0 && cpuset_count(&cpus) > 0);
}

static int pinning_checkpoint_parse(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct pinning *p = user;
    struct pinning_checkpoint file;

    if (json_decode(&pinning_checkpoint_type, text, len, NULL, arena, &file, err) < 0)
        return err->code;
    if (file.version > CHECKPOINT_VERSION)
        return err_set(err, -ENOTSUP, "version %lld is of a newer oarsman", (long long)file.version);
    for (size_t i = 0; i < file.pods.len; i++)
        for (size_t k = 0; k < file.pods.items[i].containers.len; k++)
            if (!container_assignment_is_valid(&file.pods.items[i].containers.items[k]))
                return err_set(err, -EINVAL, "pods[%zu].containers[%zu]: invalid CPUs or memory", i, k);
    if (cpuset_parse(file.chosen_reserved, &p->chosen_reserved) < 0)
        return err_set(err, -EINVAL, "reservedCPUs: expected a list of CPUs");
    p->checkpoint.static_cpus = file.static_cpus;
    p->checkpoint.static_memory = file.static_memory;
    for (size_t i = 0; i < file.pods.len; i++) {
        struct pinned_pod *pod = pinned_pod_add(p, file.pods.items[i].uid);

        pod->assignment = json_replace(&pod->arena, &pod_assignment_type, &file.pods.items[i]);
        if (file.static_cpus != p->policy.static_cpus || file.static_memory != p->policy.static_memory)
            pinned_pod_displace(pod, &p->topology); /* All pods are reassigned under the new policies. */
    }
    for (size_t i = 0; i < file.displaced.len; i++)
        pinned_pod_add(p, file.displaced.items[i].uid)->previous_nodes = file.displaced.items[i].previous_nodes;
    return 0;
}

int pinning_checkpoint_load(struct pinning *p, struct err *err)
{
    AUTO(free) char *path = pinning_checkpoint_path(p->opts.config);
    const struct state_file file = {
        path, LIMIT_JSON_BYTES, CHECKPOINT_VERSION, STATE_FILE_BACKUP, pinning_checkpoint_parse, p
    };

    return state_file_load(&file, err) < 0 ? err->code : 0;
}

/* ---- writing ---- */

struct pinning_files { /* A file without a text is removed. */
    const struct config *config;
    const char *checkpoint, *cpu_state, *memory_state;
};

static int replace_kubelet_state(const struct config *config, const char *name, const char *text, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", config->root_dir, name);

    if (text)
        return file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, FILE_SYNC, err);
    if (unlink(path) < 0 && errno != ENOENT)
        return err_errno(err, errno, "remove %s", path);
    return 0;
}

/* The checkpoint comes first and goes last, because it shows that the other two files are not a kubelet's. */
static int pinning_files_write(void *request, struct err *err)
{
    const struct pinning_files *f = request;
    AUTO(free) char *path = pinning_checkpoint_path(f->config);

    effect("record pinning");
    int r = f->checkpoint ? state_file_save(path, f->checkpoint, strlen(f->checkpoint), FILE_SYNC, err) : 0;
    if (r == 0)
        r = replace_kubelet_state(f->config, "cpu_manager_state", f->cpu_state, err);
    if (r == 0)
        r = replace_kubelet_state(f->config, "memory_manager_state", f->memory_state, err);
    if (r == 0 && !f->checkpoint)
        state_file_remove(path);
    return r;
}

int pinning_remove_files(const struct config *config, struct err *err)
{
    const int r = pinning_checkpoint_presence(config, err);

    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;
    return pinning_files_write(&(struct pinning_files){ .config = config }, err);
}

static void pinning_checkpoint_encode(const struct pinning *p, struct buf *out)
{
    AUTO(free) struct pod_assignment *all = xcalloc(map_len(&p->pods) + 1, sizeof(*all));
    AUTO(free) struct displaced_pod *displaced = xcalloc(map_len(&p->pods) + 1, sizeof(*displaced));
    AUTO(free) char *reserved = cpuset_format(&p->chosen_reserved);
    struct pinning_checkpoint file = { CHECKPOINT_VERSION, p->policy.static_cpus, p->policy.static_memory, reserved,
                                       { all, 0 },         { displaced, 0 } };
    const struct pinned_pod *pod;
    const char *uid;

    map_each_entry(uid, pod, &p->pods) {
        if (pod->assignment)
            all[file.pods.len++] = *pod->assignment;
        else if (pod->previous_nodes)
            displaced[file.displaced.len++] = (struct displaced_pod){ uid, pod->previous_nodes };
    }
    (void)json_encode(&pinning_checkpoint_type, &file, out); /* The buffer has no maximum. */
}

static const char *pinning_file_text(const struct pinning *p, void (*encode)(const struct pinning *, struct buf *),
                                     struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    encode(p, &text);
    return arena_strdup(arena, buf_str(&text));
}

/* The old checkpoint makes the next agent finish undoing the cpusets of a disabled policy. Under a remaining policy,
 * new pods wait for the new checkpoint, so an update that keeps failing must not delay it. */
static bool old_checkpoint_is_needed(const struct pinning *p)
{
    const bool has_disabled_cpus = p->checkpoint.static_cpus && !p->policy.static_cpus;
    const bool has_disabled_memory = p->checkpoint.static_memory && !p->policy.static_memory;
    const bool has_disabled_policy = has_disabled_cpus || has_disabled_memory;

    if (!pinning_policy_is_active(&p->policy))
        return map_len(&p->updates) > 0;
    return has_disabled_policy && !p->checkpoint.written && pinning_awaits_updates(p);
}

static void pinning_files_save(void *user)
{
    struct pinning *p = user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct pinning_files f = { .config = p->opts.config };
    struct err err = ERR_INIT;

    if (pinning_policy_is_active(&p->policy))
        f.checkpoint = pinning_file_text(p, pinning_checkpoint_encode, arena);
    if (p->policy.static_cpus)
        f.cpu_state = pinning_file_text(p, cpu_manager_state_encode, arena);
    if (p->policy.static_memory)
        f.memory_state = pinning_file_text(p, memory_manager_state_encode, arena);

    p->checkpoint.writing = p->revision;
    const int r = fiber_run_on_worker(WORKER_DISK, pinning_files_write, &f, &err);
    if (fiber_is_cancelled())
        return;
    const uint64_t revision = TAKE(p->checkpoint.writing, 0);

    if (r == 0) {
        pass_retry_clear(&p->checkpoint.failure);
        p->checkpoint.written = revision;
    } else if (pass_retry_later(&p->pass, &p->checkpoint.failure, xstrdup(err.msg), WRITE_RETRY_FIRST_MS,
                                WRITE_RETRY_MAX_MS)) {
        log_warn(LOG_MODULE, "cannot write the checkpoint", "error=" LOG_Q, LOG_QUOTE(err.msg));
    }
    pass_schedule(&p->pass);
}

void pinning_checkpoint_write(struct pinning *p)
{
    if (p->checkpoint.writing || p->checkpoint.written == p->revision ||
        pass_is_before(&p->pass, p->checkpoint.failure.retry_boot_ms))
        return;
    if (old_checkpoint_is_needed(p))
        return;
    SUBJECT_SCOPE(0); /* The work is for all pods. */
    fiber_spawn(&p->fibers, p->loop, "pinning checkpoint", pinning_files_save, p);
}
