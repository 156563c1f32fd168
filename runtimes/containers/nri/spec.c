/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spec.c - reads a container from its config.json, and writes adjustments into that file. Pure.
 *
 * NRI's messages mirror the OCI specification, so their structs get JSON tables here. An edit replaces single members
 * of the document, and leaves the text of the others as the backend wrote it.
 */
#include <errno.h>

#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "nri/adjustment.h"

static const struct json_type nri_int_type = { .name = "nri_int", .shape = JSON_I64, .size = sizeof(struct nri_int) };

#define MOUNT_JSON(F)                                                 \
    F(value, const char *, destination, "destination", JSON_REQUIRED) \
    F(value, const char *, type, "type", 0)                           \
    F(value, const char *, source, "source", 0)                       \
    F(values, const char *, options, "options", 0)
JSON_TYPE(nri_mount, MOUNT_JSON);
#define HOOK_JSON(F)                                  \
    F(value, const char *, path, "path", JSON_ALWAYS) \
    F(values, const char *, args, "args", 0)          \
    F(values, const char *, env, "env", 0)            \
    F(object, nri_int, timeout, "timeout", 0)
JSON_TYPE(nri_hook, HOOK_JSON);
#define HOOKS_JSON(F)                                            \
    F(objects, nri_hook, prestart, "prestart", 0)                \
    F(objects, nri_hook, create_runtime, "createRuntime", 0)     \
    F(objects, nri_hook, create_container, "createContainer", 0) \
    F(objects, nri_hook, start_container, "startContainer", 0)   \
    F(objects, nri_hook, poststart, "poststart", 0)              \
    F(objects, nri_hook, poststop, "poststop", 0)
JSON_TYPE(nri_hooks, HOOKS_JSON);
#define NAMESPACE_JSON(F)                               \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, const char *, path, "path", 0)
JSON_TYPE(nri_namespace, NAMESPACE_JSON);
#define DEVICE_JSON(F)                                  \
    F(value, const char *, path, "path", JSON_REQUIRED) \
    F(value, const char *, type, "type", 0)             \
    F(value, int64_t, major, "major", JSON_ALWAYS)      \
    F(value, int64_t, minor, "minor", JSON_ALWAYS)      \
    F(object, nri_int, file_mode, "fileMode", 0)        \
    F(object, nri_int, uid, "uid", 0)                   \
    F(object, nri_int, gid, "gid", 0)
JSON_TYPE(nri_device, DEVICE_JSON);
#define DEVICE_RULE_JSON(F)                     \
    F(value, bool, allow, "allow", JSON_ALWAYS) \
    F(value, const char *, type, "type", 0)     \
    F(object, nri_int, major, "major", 0)       \
    F(object, nri_int, minor, "minor", 0)       \
    F(value, const char *, access, "access", 0)
JSON_TYPE(nri_device_rule, DEVICE_RULE_JSON);
#define RLIMIT_JSON(F)                                  \
    F(value, const char *, type, "type", JSON_REQUIRED) \
    F(value, uint64_t, hard, "hard", JSON_ALWAYS)       \
    F(value, uint64_t, soft, "soft", JSON_ALWAYS)
JSON_TYPE(nri_rlimit, RLIMIT_JSON);
#define USER_JSON(F)                  \
    F(value, uint32_t, uid, "uid", 0) \
    F(value, uint32_t, gid, "gid", 0) \
    F(values, uint32_t, additional_gids, "additionalGids", 0)
JSON_TYPE(nri_user, USER_JSON);
#define SECCOMP_ARG_JSON(F)                         \
    F(value, uint32_t, index, "index", JSON_ALWAYS) \
    F(value, uint64_t, value, "value", JSON_ALWAYS) \
    F(value, uint64_t, value_two, "valueTwo", 0)    \
    F(value, const char *, op, "op", 0)
JSON_TYPE(nri_seccomp_arg, SECCOMP_ARG_JSON);
#define SYSCALL_JSON(F)                                  \
    F(values, const char *, names, "names", JSON_ALWAYS) \
    F(value, const char *, action, "action", 0)          \
    F(object, nri_int, errno_ret, "errnoRet", 0)         \
    F(objects, nri_seccomp_arg, args, "args", 0)
JSON_TYPE(nri_syscall, SYSCALL_JSON);
#define SECCOMP_JSON(F)                                              \
    F(value, const char *, default_action, "defaultAction", 0)       \
    F(object, nri_int, default_errno, "defaultErrnoRet", 0)          \
    F(values, const char *, architectures, "architectures", 0)       \
    F(values, const char *, flags, "flags", 0)                       \
    F(value, const char *, listener_path, "listenerPath", 0)         \
    F(value, const char *, listener_metadata, "listenerMetadata", 0) \
    F(objects, nri_syscall, syscalls, "syscalls", 0)
JSON_TYPE(nri_seccomp, SECCOMP_JSON);
#define RESOURCES_JSON(F)                              \
    F(objects, nri_device_rule, devices, "devices", 0) \
    F(value, struct json_map, unified, "unified", 0)
JSON_TYPE(nri_resources, RESOURCES_JSON);
#define LINUX_CONTAINER_JSON(F)                            \
    F(objects, nri_namespace, namespaces, "namespaces", 0) \
    F(objects, nri_device, devices, "devices", 0)          \
    F(embed, nri_resources, resources, "resources", 0)     \
    F(value, const char *, cgroups_path, "cgroupsPath", 0) \
    F(object, nri_seccomp, seccomp_policy, "seccomp", 0)   \
    F(value, struct json_map, sysctl, "sysctl", 0)
JSON_TYPE(nri_linux_container, LINUX_CONTAINER_JSON);
#define SPEC_PROCESS_JSON(F)                      \
    F(values, const char *, args, "args", 0)      \
    F(values, const char *, env, "env", 0)        \
    F(embed, nri_user, user, "user", 0)           \
    F(objects, nri_rlimit, rlimits, "rlimits", 0) \
    F(object, nri_int, oom_score_adj, "oomScoreAdj", 0)
JSON_DEFINE(nri_spec_process, SPEC_PROCESS_JSON);
#define SPEC_JSON(F)                                  \
    F(embed, nri_spec_process, process, "process", 0) \
    F(objects, nri_mount, mounts, "mounts", 0)        \
    F(embed, nri_hooks, hooks, "hooks", 0)            \
    F(embed, nri_linux_container, linux_, "linux", 0) \
    F(value, struct json_map, annotations, "annotations", 0)
JSON_DEFINE(nri_spec, SPEC_JSON);

bool nri_annotation_is_reserved(const char *key)
{
    return str_has_prefix(key, "dev.oarsman.") || str_eq(key, NRI_SECCOMP_ANNOTATION);
}

void nri_annotate_like_containerd(struct json_map *to, const struct nri_pod *pod, const char *type, struct arena *arena)
{
    json_map_set(to, NRI_CRI_ANNOTATION "container-type", type, arena);
    json_map_set(to, NRI_CRI_ANNOTATION "sandbox-id", pod->id, arena);
    json_map_set(to, NRI_CRI_ANNOTATION "sandbox-name", pod->name, arena);
    json_map_set(to, NRI_CRI_ANNOTATION "sandbox-namespace", pod->namespace_, arena);
    json_map_set(to, NRI_CRI_ANNOTATION "sandbox-uid", pod->uid, arena);
}

static const struct json_decode_opts spec_options = { .max_bytes = LIMIT_CONTAINER_SPEC_BYTES };

int nri_spec_read(struct json_raw config, struct arena *arena, struct nri_container *ret, struct err *err)
{
    struct nri_spec s;

    if (json_decode(&nri_spec_type, config.text, config.len, &spec_options, arena, &s, err) < 0)
        return err_wrap(err, "config.json");
    *ret = (struct nri_container){
        .annotations = s.annotations,
        .args = { s.process.args.items, s.process.args.len },
        .env = { s.process.env.items, s.process.env.len },
        .mounts = { s.mounts.items, s.mounts.len },
        .rlimits = { s.process.rlimits.items, s.process.rlimits.len },
        .hooks = s.hooks,
        .linux_ = s.linux_,
        .user = s.process.user,
    };
    ret->linux_.oom_score_adj = s.process.oom_score_adj;
    return 0;
}

/* ---- editing JSON objects ---- */

struct raw_member {
    const char *key;
    struct json_raw value;
};
struct spec_object {
    struct {
        const struct raw_member *items;
        size_t len;
    } members;
    struct arena *arena;
    struct err *err; /* An edit that fails leaves its error here. */
};
static const struct json_type raw_members_type = { .name = "raw_members",
                                                   .shape = JSON_MAPPING,
                                                   .size = 2 * sizeof(size_t),
                                                   .elem = &json_raw_type,
                                                   .elem_size = sizeof(struct raw_member),
                                                   .value_offset = offsetof(struct raw_member, value) };

static struct spec_object spec_object_open(const struct spec_object *parent, const char *key)
{
    struct spec_object o = { .arena = parent->arena, .err = parent->err };

    for (size_t i = 0; o.err->code == 0 && i < parent->members.len; i++) {
        const struct raw_member *m = &parent->members.items[i];

        if (str_eq(m->key, key) && m->value.text)
            (void)json_decode(&raw_members_type, m->value.text, m->value.len, &spec_options, o.arena, &o.members,
                              o.err);
    }
    return o;
}

/* A NULL value removes the member. */
static void spec_object_set(struct spec_object *o, const char *key, const struct json_type *type, const void *value)
{
    struct raw_member *items = arena_alloc(o->arena, (o->members.len + 1) * sizeof(*items));
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    size_t len = 0;

    for (size_t i = 0; i < o->members.len; i++)
        if (!str_eq(o->members.items[i].key, key))
            items[len++] = o->members.items[i];
    if (value) {
        if (json_encode(type, value, &text) < 0)
            (void)err_set(o->err, -E2BIG, "config.json is larger than %llu bytes", LIMIT_CONTAINER_SPEC_BYTES);
        else
            items[len++] = (struct raw_member){ key, { arena_strdup(o->arena, buf_str(&text)), text.len } };
    }
    o->members.items = items;
    o->members.len = len;
}

static void spec_object_close(struct spec_object *parent, const char *key, const struct spec_object *o)
{
    spec_object_set(parent, key, &raw_members_type, o->members.len ? &o->members : NULL);
}

static void spec_set_list(struct spec_object *o, const char *key, const struct json_type *element, const void *list)
{
    const struct json_type type = {
        .name = key, .shape = JSON_SEQUENCE, .size = 2 * sizeof(size_t), .elem = element, .elem_size = element->size
    };

    spec_object_set(o, key, &type, list);
}

static void spec_set_string(struct spec_object *o, const char *key, const char *value)
{
    if (!str_empty(value))
        spec_object_set(o, key, &json_string_type, &value);
}

/* An unlimited value is omitted, because old runtimes misread -1. */
static void spec_set_limit(struct spec_object *o, const char *key, const struct nri_int *limit)
{
    if (limit)
        spec_object_set(o, key, &nri_int_type, limit->value < 0 ? NULL : limit);
}

/* ---- scheduling ---- */

/* names has the constants of an enum in order, separated by spaces. */
static const char *spec_enum_name(const struct spec_object *o, const char *prefix, const char *names, int32_t value)
{
    AUTO(strv_free) char **all = strv_split(names, ' ');

    if (value >= 0 && (size_t)value < strv_len(all))
        return arena_printf(o->arena, "%s%s", prefix, all[value]);
    (void)err_set(o->err, -EINVAL, "there is no constant %s* with the number %d", prefix, value);
    return "";
}

static void spec_set_flags(struct spec_object *o, const char *prefix, const char *names, const int32_t *flags,
                           size_t len)
{
    const char **items = arena_alloc(o->arena, (len + 1) * sizeof(*items));

    for (size_t i = 0; i < len; i++)
        items[i] = spec_enum_name(o, prefix, names, flags[i]);
    spec_set_list(o, "flags", &json_string_type, &(struct json_strings){ items, len });
}

static void spec_edit_scheduler(struct spec_object *process, const struct nri_scheduler *s)
{
    struct spec_object o = spec_object_open(process, "scheduler");

    spec_set_string(&o, "policy",
                    spec_enum_name(&o, "SCHED_", "NONE OTHER FIFO RR BATCH ISO IDLE DEADLINE", s->policy));
    spec_set_flags(&o, "SCHED_FLAG_",
                   "RESET_ON_FORK RECLAIM DL_OVERRUN KEEP_POLICY KEEP_PARAMS UTIL_CLAMP_MIN UTIL_CLAMP_MAX",
                   s->flags.items, s->flags.len);
    spec_object_set(&o, "nice", &json_i32_type, &s->nice);
    spec_object_set(&o, "priority", &json_i32_type, &s->priority);
    spec_object_set(&o, "runtime", &json_u64_type, &s->runtime);
    spec_object_set(&o, "deadline", &json_u64_type, &s->deadline);
    spec_object_set(&o, "period", &json_u64_type, &s->period);
    spec_object_close(process, "scheduler", &o);
}

static void spec_edit_io_priority(struct spec_object *process, const struct nri_io_priority *p)
{
    struct spec_object o = spec_object_open(process, "ioPriority");

    spec_set_string(&o, "class", spec_enum_name(&o, "IOPRIO_CLASS_", "NONE RT BE IDLE", p->class_));
    spec_object_set(&o, "priority", &json_i32_type, &p->priority);
    spec_object_close(process, "ioPriority", &o);
}

static void spec_edit_memory_policy(struct spec_object *linux_, const struct nri_memory_policy *p)
{
    struct spec_object o = spec_object_open(linux_, "memoryPolicy");

    spec_set_string(&o, "mode",
                    spec_enum_name(&o, "MPOL_",
                                   "DEFAULT PREFERRED BIND INTERLEAVE LOCAL PREFERRED_MANY WEIGHTED_INTERLEAVE",
                                   p->mode));
    spec_set_string(&o, "nodes", p->nodes);
    spec_set_flags(&o, "MPOL_F_", "STATIC_NODES RELATIVE_NODES NUMA_BALANCING", p->flags.items, p->flags.len);
    spec_object_close(linux_, "memoryPolicy", &o);
}

/* ---- the sections ---- */

static void spec_edit_process(struct spec_object *root, const struct nri_container *c)
{
    struct spec_object process = spec_object_open(root, "process"), user = spec_object_open(&process, "user");

    spec_set_list(&process, "args", &json_string_type, &c->args);
    spec_set_list(&process, "env", &json_string_type, &c->env);
    spec_set_list(&process, "rlimits", &nri_rlimit_type, &c->rlimits);
    spec_object_set(&process, "oomScoreAdj", &nri_int_type, c->linux_.oom_score_adj);
    spec_set_list(&user, "additionalGids", &json_u32_type, &c->user.additional_gids);
    spec_object_close(&process, "user", &user);
    if (c->linux_.scheduler && c->linux_.scheduler->policy)
        spec_edit_scheduler(&process, c->linux_.scheduler);
    if (c->linux_.io_priority && c->linux_.io_priority->class_)
        spec_edit_io_priority(&process, c->linux_.io_priority);
    spec_object_close(root, "process", &process);
}

static void spec_edit_memory(struct spec_object *resources, const struct nri_memory *m, bool own_cgroup)
{
    struct spec_object o = spec_object_open(resources, "memory");

    spec_set_limit(&o, "limit", m->limit);
    spec_set_limit(&o, "swap", m->swap);
    if (!own_cgroup) {
        spec_set_limit(&o, "reservation", m->reservation);
        spec_set_limit(&o, "kernel", m->kernel);
        spec_set_limit(&o, "kernelTCP", m->kernel_tcp);
        spec_set_limit(&o, "swappiness", m->swappiness);
        if (m->disable_oom_killer)
            spec_object_set(&o, "disableOOMKiller", &json_bool_type, &(bool){ m->disable_oom_killer->value != 0 });
        if (m->use_hierarchy)
            spec_object_set(&o, "useHierarchy", &json_bool_type, &(bool){ m->use_hierarchy->value != 0 });
    }
    spec_object_close(resources, "memory", &o);
}

/* oarsman-wasm sizes its memory by the limit, so that one is written in any case. */
static void spec_edit_resources(struct spec_object *linux_, const struct nri_resources *r, bool own_cgroup)
{
    struct spec_object o = spec_object_open(linux_, "resources");
    struct spec_object cpu = spec_object_open(&o, "cpu"), pids = spec_object_open(&o, "pids");

    spec_set_list(&o, "devices", &nri_device_rule_type, r->devices.len ? &r->devices : NULL);
    spec_edit_memory(&o, &r->memory, own_cgroup);
    if (!own_cgroup) {
        spec_set_limit(&cpu, "shares", r->cpu.shares);
        spec_set_limit(&cpu, "quota", r->cpu.quota);
        spec_set_limit(&cpu, "period", r->cpu.period);
        spec_set_limit(&cpu, "realtimeRuntime", r->cpu.realtime_runtime);
        spec_set_limit(&cpu, "realtimePeriod", r->cpu.realtime_period);
        spec_set_string(&cpu, "cpus", r->cpu.cpus);
        spec_set_string(&cpu, "mems", r->cpu.mems);
        spec_object_close(&o, "cpu", &cpu);
        spec_set_limit(&pids, "limit", r->pids);
        spec_object_close(&o, "pids", &pids);
        spec_object_set(&o, "unified", &json_map_type, r->unified.len ? &r->unified : NULL);
    }
    spec_object_close(linux_, "resources", &o);
}

static const char *widest_propagation(const struct nri_container *c)
{
    const char *widest = NULL;

    for (size_t i = 0; i < c->mounts.len; i++) {
        if (STRINGS_HAVE(c->mounts.items[i].options, "rshared"))
            return "rshared";
        if (STRINGS_HAVE(c->mounts.items[i].options, "rslave"))
            widest = "rslave";
    }
    return widest;
}

/* A runtime takes an empty path for one that it has to open. */
static void spec_edit_namespaces(struct spec_object *linux_, struct nri_linux_container c)
{
    struct nri_namespace *all = array_join(linux_->arena, c.namespaces.items, c.namespaces.len, NULL, 0, sizeof(*all));

    for (size_t i = 0; i < c.namespaces.len; i++)
        all[i].path = str_or(all[i].path, NULL);
    c.namespaces.items = all;
    spec_set_list(linux_, "namespaces", &nri_namespace_type, &c.namespaces);
}

int nri_spec_write(struct json_raw *config, const struct nri_container *c, const struct nri_adjustment *a,
                   bool own_cgroup, struct arena *arena, struct err *err)
{
    struct spec_object file = { { &(struct raw_member){ "", *config }, 1 }, arena, err };
    struct spec_object root = spec_object_open(&file, ""), linux_ = spec_object_open(&root, "linux");

    spec_edit_process(&root, c);
    spec_object_set(&root, "annotations", &json_map_type, &c->annotations);
    if (nri_hooks_len(&a->hooks))
        spec_object_set(&root, "hooks", &nri_hooks_type, &c->hooks);
    if (a->mounts.len) {
        spec_set_list(&root, "mounts", &nri_mount_type, &c->mounts);
        spec_set_string(&linux_, "rootfsPropagation", widest_propagation(c));
    }
    if (a->linux_.devices.len)
        spec_set_list(&linux_, "devices", &nri_device_type, &c->linux_.devices);
    if (a->linux_.namespaces.len)
        spec_edit_namespaces(&linux_, c->linux_);
    if (a->linux_.sysctl.len)
        spec_object_set(&linux_, "sysctl", &json_map_type, &c->linux_.sysctl);
    if (a->linux_.seccomp_policy)
        spec_object_set(&linux_, "seccomp", &nri_seccomp_type, c->linux_.seccomp_policy);
    if (a->linux_.memory_policy)
        spec_edit_memory_policy(&linux_, a->linux_.memory_policy);
    spec_edit_resources(&linux_, &c->linux_.resources, own_cgroup);
    spec_object_close(&root, "linux", &linux_);
    spec_object_close(&file, "", &root);
    if (err->code == 0)
        *config = file.members.items[0].value;
    return err->code;
}
