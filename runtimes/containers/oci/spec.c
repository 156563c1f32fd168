/* SPDX-License-Identifier: Apache-2.0 */
#include <inttypes.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/capability.h"
#include "bundle/config.h"
#include "rt/masked_paths.h"
#include "spec.h"

/* ---- process ---- */

/* The inheritable and ambient sets stay empty, so that a non-root process gets no capabilities through execve. */
static const struct oci_capabilities *spec_capabilities(uint64_t mask, struct arena *arena)
{
    const char **names = arena_alloc(arena, CAPABILITY_NR * sizeof(*names));
    size_t len = 0;

    for (int cap = 0; cap < CAPABILITY_NR; cap++)
        if (mask & (UINT64_C(1) << cap))
            names[len++] = capability_name(cap);

    const struct oci_capabilities sets = { .bounding = { names, len },
                                           .effective = { names, len },
                                           .permitted = { names, len } };
    return arena_copy(arena, &sets, sizeof(sets));
}

static void spec_set_process(const struct spec_input *in, struct oci_config *c, struct arena *arena)
{
    const struct rt_security *security = &in->config->security;

    c->process = (struct oci_process){
        .terminal = in->config->tty,
        .user = bundle_user(in->user),
        .args = { (const char *const *)in->args, strv_len(in->args) },
        .env = { (const char *const *)in->env, strv_len(in->env) },
        .cwd = in->cwd,
        .capabilities = spec_capabilities(in->capabilities, arena),
        .app_armor_profile = in->app_armor,
        .selinux_label = security->privileged ? NULL : in->selinux.process, /* The policy labels privileged ones. */
        .no_new_privileges = security->no_new_privs,
        .oom_score_adj = { true, in->oom_score_adj },
    };
    bundle_set_rlimits(c, &in->config->rlimits, in->nofile_soft, in->nofile_hard, arena);
}

/* ---- mounts ---- */

#define KERNEL_FS_FLAGS "nosuid,noexec,nodev"

/* A device still works through a read-only mount, but its owner cannot be changed there. This protects the container's
 * own /dev/null, or the node's if the node's /dev is mounted. mount_plan() omits the mount below a Bidirectional
 * volume. */
static bool guards_null(const struct spec_input *in)
{
    /* In a pod's user namespace, the runtime has no permission to change the device's owner. */
    if (!in->guards_null || in->place->user_ns)
        return false;
    return in->user->uid || in->user->gid;
}

static int spec_set_mounts(const struct spec_input *in, struct oci_config *c, struct arena *arena, struct err *err)
{
    const struct rt_sandbox_place *p = in->place;
    bool privileged = in->config->security.privileged;
    const char *file = in->config->security.readonly_rootfs ? "rbind,rprivate,ro," KERNEL_FS_FLAGS
                                                            : "rbind,rprivate,rw";
    /* A new cgroup2 mount in the node's cgroup namespace would reset the options of the node's own mount. oarsman-run
     * avoids that by itself. */
    const bool bind_cgroups = privileged && in->cgroup_version == 2 && !in->oarsman_run && !p->gvisor_pid;
    /* Programs map shared memory as executable, which containerd allows. Another runtime cannot clear the flag from
     * inside a user namespace. */
    const char *shm = p->user_ns && !in->oarsman_run ? "rbind," KERNEL_FS_FLAGS ",rw" : "rbind,nosuid,exec,nodev,rw";
    const char *shm_type = "bind";
    if (p->gvisor_pid) {
        shm_type = "tmpfs";
        shm = "nosuid,nodev,rw";
    }
    const char *sys_options = privileged ? KERNEL_FS_FLAGS ",rw" : KERNEL_FS_FLAGS ",ro";
    const char *cgroup_options = privileged || in->writable_cgroup ? KERNEL_FS_FLAGS ",relatime,rw"
                                                                   : KERNEL_FS_FLAGS ",relatime,ro";
    /* A line without a source is left out. */
    const char *new_cgroup_source = bind_cgroups ? NULL : "cgroup";
    const char *bound_cgroup_source = bind_cgroups ? "/sys/fs/cgroup" : NULL;
    const char *null_source = guards_null(in) ? "/dev/null" : NULL;
    const struct mount_line common[] = {
        { "/proc", "proc", "proc", KERNEL_FS_FLAGS },
        { "/dev", "tmpfs", "tmpfs", "nosuid,strictatime,mode=755,size=65536k" },
        { "/dev/pts", "devpts", "devpts", "nosuid,noexec,newinstance,ptmxmode=0666,mode=0620,gid=5" },
        { "/dev/mqueue", "mqueue", "mqueue", KERNEL_FS_FLAGS },
        { "/sys", "sysfs", "sysfs", sys_options },
        { "/sys/fs/cgroup", "cgroup", new_cgroup_source, cgroup_options },
        { "/sys/fs/cgroup", "bind", bound_cgroup_source, "rbind,rprivate," KERNEL_FS_FLAGS ",rw" },
        { "/dev/shm", shm_type, p->shm_dir, shm },
        { "/etc/resolv.conf", "bind", p->resolv_conf, file },
        { "/etc/hostname", "bind", p->hostname_file, file },
        { "/dev/null", "bind", null_source, "bind,rprivate,ro,nosuid,noexec" },
    };

    return bundle_set_mounts(c, common, ARRAY_LEN(common), in->config, arena, err);
}

static const char *rootfs_propagation(const struct rt_container_config *config)
{
    enum rt_mount_propagation widest = RT_PROPAGATION_PRIVATE;

    for (size_t i = 0; i < config->mounts_len; i++)
        if (config->mounts[i].propagation > widest)
            widest = config->mounts[i].propagation;
    return widest == RT_PROPAGATION_PRIVATE ? NULL : mount_propagation_option(widest);
}

static void spec_mask_paths(const struct spec_input *in, struct oci_linux *l, struct arena *arena)
{
    const size_t usual_len = ARRAY_LEN(rt_masked_paths);
    const size_t more_len = strv_len(in->masked_paths);

    l->masked_paths.items = array_join(arena, rt_masked_paths, usual_len, in->masked_paths, more_len, sizeof(char *));
    l->masked_paths.len = usual_len + more_len;
    l->readonly_paths.items = rt_readonly_paths;
    l->readonly_paths.len = ARRAY_LEN(rt_readonly_paths);
}

/* ---- namespaces ---- */

static void spec_add_pid_namespace(const struct spec_input *in, struct oci_config *c, struct arena *arena)
{
    const struct rt_sandbox_place *p = in->place;

    if (p->gvisor_pid) {
        /* A path only names a namespace inside the sandbox. Without one, gVisor uses the sandbox container's. */
        const char *name = in->pid == RT_NS_TARGET ? in->config->security.target_container_id : in->id;

        if (p->pid == RT_NS_CONTAINER)
            bundle_add_namespace(c, "pid", name, arena);
    } else if (in->pid == RT_NS_POD) {
        bundle_add_namespace(c, "pid", p->pid_ns, arena);
    } else if (in->pid == RT_NS_TARGET) {
        bundle_add_namespace(c, "pid", arena_printf(arena, "/proc/%" PRId64 "/ns/pid", in->target_pid), arena);
    } else if (in->pid != RT_NS_NODE) {
        bundle_add_namespace(c, "pid", NULL, arena);
    }
}

static void spec_set_namespaces(const struct spec_input *in, struct oci_config *c, struct arena *arena)
{
    const struct rt_sandbox_place *p = in->place;

    bundle_add_namespace(c, "mount", NULL, arena);
    spec_add_pid_namespace(in, c, arena);
    bundle_add_pod_namespaces(c, p->net_ns, p->ipc_ns, p->uts_ns, arena);
    if (p->user_ns)
        bundle_add_namespace(c, "user", p->user_ns, arena);
    if (in->cgroup_version == 2 && !in->config->security.privileged)
        bundle_add_namespace(c, "cgroup", NULL, arena);

    if (p->user_ns && in->id_mappings) {
        const struct oci_id_mapping users = { .host_id = p->users.first, .size = p->users.len };

        c->linux_.uid_mappings.items = c->linux_.gid_mappings.items = arena_copy(arena, &users, sizeof(users));
        c->linux_.uid_mappings.len = c->linux_.gid_mappings.len = 1;
    }
}

/* ---- devices ---- */

/* OCI runtimes add default device rules themselves, but their lists differ. crun before 1.20 and runc 1.2.0 omit the
 * last rule, which tunnel interfaces need. */
static const struct rt_device_rule default_devices[] = {
    { true, 'c', -1, -1, "m" },    { true, 'b', -1, -1, "m" },    /* mknod does not open the device. */
    { true, 'c', 1, 3, "rwm" },                                   /* /dev/null */
    { true, 'c', 1, 5, "rwm" },                                   /* zero */
    { true, 'c', 1, 7, "rwm" },                                   /* full */
    { true, 'c', 1, 8, "rwm" },    { true, 'c', 1, 9, "rwm" },    /* random, urandom */
    { true, 'c', 5, 0, "rwm" },                                   /* tty */
    { true, 'c', 5, 2, "rwm" },    { true, 'c', 136, -1, "rwm" }, /* ptmx, pts */
    { true, 'c', 10, 200, "rwm" },                                /* net/tun */
};
_Static_assert(ARRAY_LEN(default_devices) < SPEC_DEVICE_RULES, "the default rules and the initial rule must fit");

size_t spec_device_rules(const struct spec_input *in, struct rt_device_rule *ret)
{
    bool all = in->config->security.privileged;
    size_t len = 0;

    ret[len++] = (struct rt_device_rule){ all, 'a', -1, -1, "rwm" };
    if (all)
        return len;
    for (size_t i = 0; i < ARRAY_LEN(default_devices); i++)
        ret[len++] = default_devices[i];
    for (size_t i = 0; i < in->devices_len; i++) {
        const struct spec_device *d = &in->devices[i];

        if (*d->permissions)
            ret[len++] = (struct rt_device_rule){ true, d->type, d->major, d->minor, d->permissions };
    }
    return len;
}

struct oci_device_rule spec_device_rule(const struct rt_device_rule *rule, struct arena *arena)
{
    return (struct oci_device_rule){
        .allow = rule->allow,
        .type = rule->type == 'a' ? NULL : arena_strndup(arena, &rule->type, 1),
        .major = { rule->major >= 0, rule->major },
        .minor = { rule->minor >= 0, rule->minor },
        .access = rule->access,
    };
}

static void spec_set_device_rules(const struct spec_input *in, struct oci_resources *r, struct arena *arena)
{
    struct rt_device_rule *rules = arena_alloc(arena, (SPEC_DEVICE_RULES + in->devices_len) * sizeof(*rules));
    const size_t len = spec_device_rules(in, rules);
    struct oci_device_rule *items = arena_alloc(arena, len * sizeof(*items));

    for (size_t i = 0; i < len; i++)
        items[i] = spec_device_rule(&rules[i], arena);
    r->devices.items = items;
    r->devices.len = len;
}

struct oci_device spec_device_node(const struct spec_device *d, const struct oci_user *user, struct arena *arena)
{
    return (struct oci_device){
        .path = d->path,
        .type = arena_strndup(arena, &d->type, 1),
        .major = d->major,
        .minor = d->minor,
        .file_mode = { true, d->mode },
        .uid = { true, d->uid_of_user ? user->uid : d->uid },
        .gid = { true, d->gid_of_user ? user->gid : d->gid },
    };
}

static void spec_set_devices(const struct spec_input *in, struct oci_config *c, struct arena *arena)
{
    struct oci_device *items = arena_alloc(arena, (in->devices_len + 1) * sizeof(*items));

    for (size_t i = 0; i < in->devices_len; i++) {
        items[i] = spec_device_node(&in->devices[i], &c->process.user, arena);
        /* The root of a user namespace must not own the node's disks. Other runtimes bind-mount the node's files.
         * oarsman-run creates new ones, and leaves those with an unmapped owner to the node's root. */
        if (in->devices[i].of_node && in->place->user_ns && in->oarsman_run)
            items[i].uid.value = items[i].gid.value = UINT32_MAX;
    }
    c->linux_.devices.items = items;
    c->linux_.devices.len = in->devices_len;
}

/* ---- the cgroup ---- */

static const char *spec_cgroups_path(const struct spec_input *in, struct arena *arena)
{
    if (in->place->gvisor_pid) /* runsc would create a cgroup that stays empty. */
        return NULL;
    return in->writable_cgroup ? arena_printf(arena, "%s" RT_CGROUP_DELEGATED, in->cgroup_path) : in->cgroup_path;
}

static struct json_map spec_unified(const struct spec_input *in, struct arena *arena)
{
    const struct rt_resources *r = &in->config->resources;
    const struct {
        const char *file;
        bool is_set;
        int64_t value;
    } files[] = {
        { "memory.oom.group", in->oom_group, 1 },
        { "memory.swap.max", in->swap_limit, r->swap_bytes > 0 ? r->swap_bytes : 0 },
        { "memory.high", r->memory_high_bytes > 0, r->memory_high_bytes },
        { "memory.min", r->memory_min_bytes > 0, r->memory_min_bytes },
        { "memory.low", r->memory_low_bytes > 0, r->memory_low_bytes },
    };
    struct json_pair *items = arena_alloc(arena, ARRAY_LEN(files) * sizeof(*items));
    size_t len = 0;

    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (files[i].is_set)
            items[len++] = (struct json_pair){ files[i].file, arena_printf(arena, "%" PRId64, files[i].value) };
    return (struct json_map){ items, len };
}

static struct oci_resources spec_resources(const struct spec_input *in, struct arena *arena)
{
    const struct rt_resources *r = &in->config->resources;
    struct oci_resources to = {
        .cpu = { .shares = r->cpu_shares,
                 .quota = oci_limit(r->cpu_quota_us),
                 .period = r->cpu_period_us,
                 .cpus = r->cpuset_cpus,
                 .mems = r->cpuset_mems },
        .memory.limit = oci_limit(r->memory_bytes),
        .pids.limit = oci_limit(r->pids),
    };

    /* cgroup v1 limits memory and swap together, and only if memory is limited. cgroup v2 limits swap separately. */
    if (in->cgroup_version == 1 && in->swap_limit)
        to.memory.swap = to.memory.limit;
    if (in->cgroup_version == 2)
        to.unified = spec_unified(in, arena);
    spec_set_device_rules(in, &to, arena);
    return to;
}

/* ---- hooks and annotations ---- */

static const struct oci_hook *spec_select_hooks(const char *stage, const struct spec_hook *hooks, size_t len,
                                                struct arena *arena, size_t *ret_len)
{
    struct oci_hook *items = arena_alloc(arena, (len + 1) * sizeof(*items));

    *ret_len = 0;
    for (size_t i = 0; i < len; i++) {
        const struct spec_hook *h = &hooks[i];

        if (str_eq(h->name, stage))
            items[(*ret_len)++] = (struct oci_hook){
                .path = h->path,
                .args = { h->args.items, h->args.len },
                .env = { h->env.items, h->env.len },
                .timeout = { h->timeout != 0, h->timeout },
            };
    }
    return items;
}

struct oci_hooks spec_hooks_by_stage(const struct spec_hook *hooks, size_t len, struct arena *arena)
{
    struct oci_hooks h;

    h.prestart.items = spec_select_hooks("prestart", hooks, len, arena, &h.prestart.len);
    h.create_runtime.items = spec_select_hooks("createRuntime", hooks, len, arena, &h.create_runtime.len);
    h.create_container.items = spec_select_hooks("createContainer", hooks, len, arena, &h.create_container.len);
    h.start_container.items = spec_select_hooks("startContainer", hooks, len, arena, &h.start_container.len);
    h.poststart.items = spec_select_hooks("poststart", hooks, len, arena, &h.poststart.len);
    h.poststop.items = spec_select_hooks("poststop", hooks, len, arena, &h.poststop.len);
    return h;
}

/* Hooks identify the pod by containerd's annotations. A runtime other than oarsman-run takes them as a request to join
 * a sandbox container. */
static void spec_annotate_pod(const struct spec_input *in, struct json_map *to, struct arena *arena)
{
    const struct json_map *labels = &in->config->labels;
    const bool is_for_hooks = in->oarsman_run && in->hooks_len > 0;

    if (is_for_hooks || in->place->runtime) {
        json_map_set(to, "io.kubernetes.cri.container-type", "container", arena);
        json_map_set(to, "io.kubernetes.cri.container-name", in->config->name, arena);
        json_map_set(to, "io.kubernetes.cri.sandbox-id", in->place->id, arena);
    }
    if (is_for_hooks) {
        json_map_set(to, "io.kubernetes.cri.image-name", in->config->image, arena);
        json_map_set(to, "io.kubernetes.cri.sandbox-namespace", in->place->namespace_, arena);
        json_map_set(to, "io.kubernetes.cri.sandbox-name", json_map_get(labels, "io.kubernetes.pod.name"), arena);
        json_map_set(to, "io.kubernetes.cri.sandbox-uid", json_map_get(labels, RT_LABEL_POD_UID), arena);
    }
}

static void spec_set_seccomp(const struct spec_seccomp *s, struct oci_config *c, struct arena *arena)
{
    if (s->kind == SPEC_SECCOMP_TEXT)
        c->linux_.seccomp = (struct json_raw){ s->data, s->len };
    if (s->kind == SPEC_SECCOMP_PROGRAM) {
        AUTO(free) char *program = str_base64_encode(s->data, s->len);

        json_map_set(&c->annotations, "run.oci.seccomp_bpf_data", arena_strdup(arena, program), arena);
    }
    if (s->flags)
        json_map_set(&c->annotations, "dev.oarsman.run.seccomp-flags", arena_printf(arena, "%u", s->flags), arena);
}

/* ---- the whole ---- */

int spec_build(const struct spec_input *in, struct arena *arena, struct oci_config *ret, struct err *err)
{
    const struct rt_security *security = &in->config->security;

    *ret = (struct oci_config){
        .oci_version = OCI_VERSION,
        .root = { .path = in->rootfs, .readonly = security->readonly_rootfs },
        .linux_ = { .mount_label = in->selinux.file,
                    .cgroups_path = spec_cgroups_path(in, arena),
                    .resources = spec_resources(in, arena),
                    .rootfs_propagation = rootfs_propagation(in->config) },
        .hooks = spec_hooks_by_stage(in->hooks, in->hooks_len, arena),
    };
    spec_set_process(in, ret, arena);
    spec_set_namespaces(in, ret, arena);
    spec_set_devices(in, ret, arena);
    spec_set_seccomp(&in->seccomp, ret, arena);
    if (!security->privileged && !security->unmasked_proc)
        spec_mask_paths(in, &ret->linux_, arena);

    spec_annotate_pod(in, &ret->annotations, arena);
    json_map_set(&ret->annotations, "dev.oarsman.run.cgroup-procs", in->cgroup_procs, arena);
    json_map_set(&ret->annotations, "dev.oarsman.run.mount-namespace", in->mount_ns, arena);
    return spec_set_mounts(in, ret, arena, err);
}
