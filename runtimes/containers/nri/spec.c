/* SPDX-License-Identifier: Apache-2.0 */
/* spec.c - converts between a container's config.json and NRI's description of it. Pure. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "nri/adjustment.h"

#define COPY_LIST(to, from) ((to).items = (from).items, (to).len = (from).len)

/* struct oci_config has linux.seccomp as text, because only plugins look into it. */
#define SECCOMP_ARG_JSON(F)                         \
    F(value, uint32_t, index, "index", JSON_ALWAYS) \
    F(value, uint64_t, value, "value", JSON_ALWAYS) \
    F(value, uint64_t, value_two, "valueTwo", 0)    \
    F(value, const char *, op, "op", 0)
JSON_TYPE(nri_seccomp_arg, SECCOMP_ARG_JSON);
#define SYSCALL_JSON(F)                                  \
    F(values, const char *, names, "names", JSON_ALWAYS) \
    F(value, const char *, action, "action", 0)          \
    F(value, struct opt_i64, errno_ret, "errnoRet", 0)   \
    F(objects, nri_seccomp_arg, args, "args", 0)
JSON_TYPE(nri_syscall, SYSCALL_JSON);
#define SECCOMP_JSON(F)                                              \
    F(value, const char *, default_action, "defaultAction", 0)       \
    F(value, struct opt_i64, default_errno, "defaultErrnoRet", 0)    \
    F(values, const char *, architectures, "architectures", 0)       \
    F(values, const char *, flags, "flags", 0)                       \
    F(value, const char *, listener_path, "listenerPath", 0)         \
    F(value, const char *, listener_metadata, "listenerMetadata", 0) \
    F(objects, nri_syscall, syscalls, "syscalls", 0)
JSON_TYPE(nri_seccomp, SECCOMP_JSON);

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

int nri_spec_read(const struct oci_config *config, struct arena *arena, struct nri_container *ret, struct err *err)
{
    const struct oci_process *p = &config->process;
    const struct oci_linux *l = &config->linux_;

    *ret = (struct nri_container){
        .annotations = config->annotations,
        .args = { p->args.items, p->args.len },
        .env = { p->env.items, p->env.len },
        .mounts = { config->mounts.items, config->mounts.len },
        .rlimits = { p->rlimits.items, p->rlimits.len },
        .hooks = config->hooks,
        .user = p->user,
        .linux_ = { .namespaces = { l->namespaces.items, l->namespaces.len },
                    .devices = { l->devices.items, l->devices.len },
                    .resources.devices = { l->resources.devices.items, l->resources.devices.len },
                    .resources.unified = l->resources.unified,
                    .cgroups_path = l->cgroups_path,
                    .sysctl = l->sysctl },
    };
    if (p->oom_score_adj.has)
        ret->linux_.oom_score_adj = nri_int_new(arena, p->oom_score_adj.value);
    if (!l->seccomp.text)
        return 0;

    struct nri_seccomp *policy = ARENA_NEW(arena, struct nri_seccomp);
    if (json_decode(&nri_seccomp_type, l->seccomp.text, l->seccomp.len, NULL, arena, policy, err) < 0)
        return err_wrap(err, "config.json: linux.seccomp");
    ret->linux_.seccomp_policy = policy;
    return 0;
}

/* ---- scheduling: NRI has numbers for the constants that config.json names. An unknown one sets err. ---- */

/* names has the constants of an enum in order, separated by spaces. */
static const char *constant_name(const char *prefix, const char *names, int32_t value, struct arena *arena,
                                 struct err *err)
{
    AUTO(strv_free) char **all = strv_split(names, ' ');

    if (value >= 0 && (size_t)value < strv_len(all))
        return arena_printf(arena, "%s%s", prefix, all[value]);
    (void)err_set(err, -EINVAL, "there is no constant %s* with the number %d", prefix, value);
    return "";
}

static const char **flag_names(const char *prefix, const char *names, const int32_t *flags, size_t len,
                               struct arena *arena, struct err *err)
{
    const char **items = arena_alloc(arena, (len + 1) * sizeof(*items));

    for (size_t i = 0; i < len; i++)
        items[i] = constant_name(prefix, names, flags[i], arena, err);
    return items;
}

static const struct oci_scheduler *scheduler_for_spec(const struct nri_scheduler *s, struct arena *arena,
                                                      struct err *err)
{
    const char *policies = "NONE OTHER FIFO RR BATCH ISO IDLE DEADLINE";
    const char *flags = "RESET_ON_FORK RECLAIM DL_OVERRUN KEEP_POLICY KEEP_PARAMS UTIL_CLAMP_MIN UTIL_CLAMP_MAX";
    const struct oci_scheduler to = {
        .policy = constant_name("SCHED_", policies, s->policy, arena, err),
        .nice = s->nice,
        .priority = s->priority,
        .flags = { flag_names("SCHED_FLAG_", flags, s->flags.items, s->flags.len, arena, err), s->flags.len },
        .runtime = s->runtime,
        .deadline = s->deadline,
        .period = s->period,
    };

    return arena_copy(arena, &to, sizeof(to));
}

static const struct oci_io_priority *io_priority_for_spec(const struct nri_io_priority *p, struct arena *arena,
                                                          struct err *err)
{
    const struct oci_io_priority to = {
        .class_ = constant_name("IOPRIO_CLASS_", "NONE RT BE IDLE", p->class_, arena, err),
        .priority = p->priority,
    };

    return arena_copy(arena, &to, sizeof(to));
}

static const struct oci_memory_policy *memory_policy_for_spec(const struct nri_memory_policy *p, struct arena *arena,
                                                              struct err *err)
{
    const char *modes = "DEFAULT PREFERRED BIND INTERLEAVE LOCAL PREFERRED_MANY WEIGHTED_INTERLEAVE";
    const char *flags = "STATIC_NODES RELATIVE_NODES NUMA_BALANCING";
    const struct oci_memory_policy to = {
        .mode = constant_name("MPOL_", modes, p->mode, arena, err),
        .nodes = str_or(p->nodes, NULL),
        .flags = { flag_names("MPOL_F_", flags, p->flags.items, p->flags.len, arena, err), p->flags.len },
    };

    return arena_copy(arena, &to, sizeof(to));
}

/* ---- resources ---- */

static int64_t adjusted_limit(int64_t before, const struct nri_int *by)
{
    return by ? oci_limit(by->value) : before;
}

/* Here, 0 is a value. An unlimited one is omitted, as by oci_limit(). */
static struct opt_i64 optional_limit(const struct nri_int *n)
{
    return n && n->value >= 0 ? (struct opt_i64){ true, n->value } : (struct opt_i64){ .has = false };
}

static struct opt_bool optional_flag(const struct nri_int *n)
{
    return (struct opt_bool){ .has = n != NULL, .value = n && n->value };
}

static void set_spec_resources(struct oci_resources *to, const struct nri_resources *r, bool own_cgroup)
{
    COPY_LIST(to->devices, r->devices);
    /* oarsman-wasm sizes its memory by the limit, so that one is written in any case. */
    to->memory.limit = adjusted_limit(to->memory.limit, r->memory.limit);
    to->memory.swap = adjusted_limit(to->memory.swap, r->memory.swap);
    if (own_cgroup)
        return;

    to->memory.tuning = (struct oci_memory_tuning){
        .reservation = optional_limit(r->memory.reservation),
        .kernel = optional_limit(r->memory.kernel),
        .kernel_tcp = optional_limit(r->memory.kernel_tcp),
        .swappiness = optional_limit(r->memory.swappiness),
        .disable_oom_killer = optional_flag(r->memory.disable_oom_killer),
        .use_hierarchy = optional_flag(r->memory.use_hierarchy),
    };
    to->cpu.shares = (uint64_t)adjusted_limit((int64_t)to->cpu.shares, r->cpu.shares);
    to->cpu.quota = adjusted_limit(to->cpu.quota, r->cpu.quota);
    to->cpu.period = (uint64_t)adjusted_limit((int64_t)to->cpu.period, r->cpu.period);
    to->cpu.realtime.runtime = optional_limit(r->cpu.realtime_runtime);
    to->cpu.realtime.period = optional_limit(r->cpu.realtime_period);
    to->cpu.cpus = str_or(r->cpu.cpus, to->cpu.cpus);
    to->cpu.mems = str_or(r->cpu.mems, to->cpu.mems);
    to->pids.limit = adjusted_limit(to->pids.limit, r->pids);
    to->unified = r->unified;
}

/* ---- the whole ---- */

static void set_spec_process(struct oci_process *to, const struct nri_container *c, struct arena *arena,
                             struct err *err)
{
    const struct nri_linux_container *l = &c->linux_;

    COPY_LIST(to->args, c->args);
    COPY_LIST(to->env, c->env);
    COPY_LIST(to->rlimits, c->rlimits);
    to->user = c->user;
    if (l->oom_score_adj)
        to->oom_score_adj = (struct opt_i64){ true, l->oom_score_adj->value };
    if (l->scheduler && l->scheduler->policy)
        to->scheduler = scheduler_for_spec(l->scheduler, arena, err);
    if (l->io_priority && l->io_priority->class_)
        to->io_priority = io_priority_for_spec(l->io_priority, arena, err);
}

static void set_spec_mounts(struct oci_config *to, const struct nri_container *c)
{
    const char *widest = NULL;

    for (size_t i = 0; i < c->mounts.len; i++) {
        if (STRINGS_HAVE(c->mounts.items[i].options, "rshared"))
            widest = "rshared";
        else if (!widest && STRINGS_HAVE(c->mounts.items[i].options, "rslave"))
            widest = "rslave";
    }
    COPY_LIST(to->mounts, c->mounts);
    if (widest)
        to->linux_.rootfs_propagation = widest;
}

/* A runtime takes an empty path for one that it has to open. */
static void set_spec_namespaces(struct oci_linux *to, const struct nri_linux_container *l, struct arena *arena)
{
    struct oci_namespace *all = array_join(arena, l->namespaces.items, l->namespaces.len, NULL, 0, sizeof(*all));

    for (size_t i = 0; i < l->namespaces.len; i++)
        all[i].path = str_or(all[i].path, NULL);
    to->namespaces.items = all;
    to->namespaces.len = l->namespaces.len;
}

static struct json_raw seccomp_for_spec(const struct nri_seccomp *policy, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    (void)json_encode(&nri_seccomp_type, policy, &text);
    return (struct json_raw){ arena_strndup(arena, text.data, text.len), text.len };
}

int nri_spec_write(struct oci_config *config, const struct nri_container *c, const struct nri_adjustment *a,
                   bool own_cgroup, struct arena *arena, struct err *err)
{
    struct oci_linux *l = &config->linux_;

    set_spec_process(&config->process, c, arena, err);
    config->hooks = c->hooks;
    config->annotations = c->annotations;
    if (a->mounts.len)
        set_spec_mounts(config, c);

    set_spec_namespaces(l, &c->linux_, arena);
    set_spec_resources(&l->resources, &c->linux_.resources, own_cgroup);
    COPY_LIST(l->devices, c->linux_.devices);
    l->sysctl = c->linux_.sysctl;
    if (a->linux_.seccomp_policy)
        l->seccomp = seccomp_for_spec(c->linux_.seccomp_policy, arena);
    if (a->linux_.memory_policy)
        l->memory_policy = memory_policy_for_spec(a->linux_.memory_policy, arena, err);
    return err->code;
}
