/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/capability.h"
#include "bundle/config_json.h"
#include "bundle/mounts.h"
#include "rt/masked_paths.h"
#include "seccomp/seccomp.h"
#include "spec.h"

/* ---- process ---- */

static void write_capabilities(uint64_t mask, struct json_writer *w)
{
    /* The inheritable and ambient sets stay empty, so that a non-root process gets no capabilities through execve. */
    static const char *const sets[] = { "bounding", "effective", "permitted" };

    json_write_key_object(w, "capabilities");
    for (size_t i = 0; i < ARRAY_LEN(sets); i++) {
        json_write_key_array(w, sets[i]);
        for (int cap = 0; cap < CAPABILITY_NR; cap++)
            if (mask & (UINT64_C(1) << cap))
                json_write_string(w, capability_name(cap));
        json_write_end(w);
    }
    json_write_end(w);
}

static void spec_write_process(const struct spec_input *in, struct json_writer *w)
{
    json_write_key_object(w, "process");
    json_write_key_bool(w, "terminal", in->config->tty);
    json_write_key_object(w, "user");
    json_write_key_int(w, "uid", in->user->uid);
    json_write_key_int(w, "gid", in->user->gid);
    if (in->user->groups_len > 0) {
        json_write_key_array(w, "additionalGids");
        for (size_t i = 0; i < in->user->groups_len; i++)
            json_write_int(w, in->user->groups[i]);
        json_write_end(w);
    }
    json_write_end(w);
    bundle_write_strings(w, "args", (const char *const *)in->args, strv_len(in->args));
    bundle_write_strings(w, "env", (const char *const *)in->env, strv_len(in->env));
    json_write_key_string(w, "cwd", in->cwd);
    write_capabilities(in->capabilities, w);
    bundle_write_rlimits(w, &in->config->rlimits, in->nofile_soft, in->nofile_hard);
    if (in->app_armor)
        json_write_key_string(w, "apparmorProfile", in->app_armor);
    if (in->selinux.process && !in->config->security.privileged) /* The policy labels privileged containers. */
        json_write_key_string(w, "selinuxLabel", in->selinux.process);
    json_write_key_bool(w, "noNewPrivileges", in->config->security.no_new_privs);
    json_write_key_int(w, "oomScoreAdj", in->oom_score_adj);
    json_write_end(w);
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

static int spec_write_mounts(const struct spec_input *in, struct json_writer *w, struct err *err)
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
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };

    if (mount_plan(common, ARRAY_LEN(common), in->config, &plan, err) < 0)
        return err->code;
    json_write_key(w, "mounts");
    mount_plan_write(&plan, w);
    return 0;
}

/* ---- linux ---- */

static void spec_write_namespaces(const struct spec_input *in, struct json_writer *w)
{
    const struct rt_sandbox_place *p = in->place;
    AUTO(free) char *target = xasprintf("/proc/%lld/ns/pid", (long long)in->target_pid);

    json_write_key_array(w, "namespaces");
    bundle_write_namespace(w, "mount", NULL);
    /* For gVisor, a path only names a namespace inside the sandbox. Without one, it uses the sandbox container's. */
    if (p->gvisor_pid && p->pid == RT_NS_CONTAINER)
        bundle_write_namespace(w, "pid", in->pid == RT_NS_TARGET ? in->config->security.target_container_id : in->id);
    else if (!p->gvisor_pid && in->pid == RT_NS_POD)
        bundle_write_namespace(w, "pid", p->pid_ns);
    else if (!p->gvisor_pid && in->pid != RT_NS_NODE)
        bundle_write_namespace(w, "pid", in->pid == RT_NS_TARGET ? target : NULL);
    bundle_write_pod_namespaces(w, p->net_ns, p->ipc_ns, p->uts_ns);
    if (p->user_ns)
        bundle_write_namespace(w, "user", p->user_ns);
    if (in->cgroup_version == 2 && !in->config->security.privileged)
        bundle_write_namespace(w, "cgroup", NULL);
    json_write_end(w);
}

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

static void write_device_rule(const struct rt_device_rule *rule, struct json_writer *w)
{
    const char type[2] = { rule->type, '\0' };

    json_write_object(w);
    json_write_key_bool(w, "allow", rule->allow);
    if (rule->type != 'a')
        json_write_key_string(w, "type", type);
    if (rule->major >= 0)
        json_write_key_int(w, "major", rule->major);
    if (rule->minor >= 0)
        json_write_key_int(w, "minor", rule->minor);
    json_write_key_string(w, "access", rule->access);
    json_write_end(w);
}

static void write_device_rules(const struct spec_input *in, struct json_writer *w)
{
    struct rt_device_rule *rules = xcalloc(SPEC_DEVICE_RULES + in->devices_len, sizeof(*rules));
    size_t len = spec_device_rules(in, rules);

    json_write_key_array(w, "devices");
    for (size_t i = 0; i < len; i++)
        write_device_rule(&rules[i], w);
    json_write_end(w);
    free(rules);
}

static void write_unified(const struct spec_input *in, struct json_writer *w)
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
    bool opened = false;

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (!files[i].is_set)
            continue;
        AUTO(free) char *value = xasprintf("%lld", (long long)files[i].value);
        if (!opened)
            json_write_key_object(w, "unified");
        opened = true;
        json_write_key_string(w, files[i].file, value);
    }
    if (opened)
        json_write_end(w);
}

static void write_resources(const struct spec_input *in, struct json_writer *w)
{
    const struct rt_resources *r = &in->config->resources;

    json_write_key_object(w, "resources");
    write_device_rules(in, w);
    /* An unlimited value is omitted, because it is the default of a new cgroup, and crun before 1.9 writes -1 as a huge
     * number. */
    if (r->cpu_shares || r->cpu_quota_us > 0 || r->cpu_period_us || r->cpuset_cpus || r->cpuset_mems) {
        json_write_key_object(w, "cpu");
        if (r->cpu_shares)
            json_write_key_int(w, "shares", (int64_t)r->cpu_shares);
        if (r->cpu_quota_us > 0)
            json_write_key_int(w, "quota", r->cpu_quota_us);
        if (r->cpu_period_us)
            json_write_key_int(w, "period", (int64_t)r->cpu_period_us);
        if (r->cpuset_cpus)
            json_write_key_string(w, "cpus", r->cpuset_cpus);
        if (r->cpuset_mems)
            json_write_key_string(w, "mems", r->cpuset_mems);
        json_write_end(w);
    }
    /* cgroup v1 limits memory and swap together, and only if memory is limited. cgroup v2 limits swap separately. */
    if (r->memory_bytes > 0) {
        json_write_key_object(w, "memory");
        json_write_key_int(w, "limit", r->memory_bytes);
        if (in->swap_limit && in->cgroup_version == 1)
            json_write_key_int(w, "swap", r->memory_bytes);
        json_write_end(w);
    }
    if (r->pids > 0) {
        json_write_key_object(w, "pids");
        json_write_key_int(w, "limit", r->pids);
        json_write_end(w);
    }
    if (in->cgroup_version == 2)
        write_unified(in, w);
    json_write_end(w);
}

static void write_masked_paths(const struct spec_input *in, struct json_writer *w)
{
    json_write_key_array(w, "maskedPaths");
    for (size_t i = 0; i < ARRAY_LEN(rt_masked_paths); i++)
        json_write_string(w, rt_masked_paths[i]);
    if (in->masked_paths) {
        for (const char *const *path = in->masked_paths; *path; path++)
            json_write_string(w, *path);
    }
    json_write_end(w);
}

static void spec_write_devices(const struct spec_input *in, struct json_writer *w)
{
    json_write_key_array(w, "devices");
    for (size_t i = 0; i < in->devices_len; i++) {
        const struct spec_device *d = &in->devices[i];
        const char type[2] = { d->type, '\0' };
        /* The root of a user namespace must not own the node's disks. Other runtimes bind-mount the node's files.
         * oarsman-run creates new ones, and leaves those with an unmapped owner to the node's root. */
        const bool unmapped = d->of_node && in->place->user_ns && in->oarsman_run;

        json_write_object(w);
        json_write_key_string(w, "path", d->path);
        json_write_key_string(w, "type", type);
        json_write_key_int(w, "major", d->major);
        json_write_key_int(w, "minor", d->minor);
        json_write_key_int(w, "fileMode", d->mode);
        const int64_t uid = d->uid_of_user ? in->user->uid : d->uid;
        const int64_t gid = d->gid_of_user ? in->user->gid : d->gid;
        json_write_key_int(w, "uid", unmapped ? UINT32_MAX : uid);
        json_write_key_int(w, "gid", unmapped ? UINT32_MAX : gid);
        json_write_end(w);
    }
    json_write_end(w);
}

static void spec_write_linux(const struct spec_input *in, struct json_writer *w)
{
    const struct rt_security *security = &in->config->security;
    bool unmasked = security->privileged || security->unmasked_proc;
    enum rt_mount_propagation widest = RT_PROPAGATION_PRIVATE;

    for (size_t i = 0; i < in->config->mounts_len; i++)
        if (in->config->mounts[i].propagation > widest)
            widest = in->config->mounts[i].propagation;

    json_write_key_object(w, "linux");
    spec_write_namespaces(in, w);
    if (in->place->user_ns && in->id_mappings) {
        static const char *const keys[] = { "uidMappings", "gidMappings" };
        for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
            json_write_key_array(w, keys[i]);
            json_write_object(w);
            json_write_key_int(w, "containerID", 0);
            json_write_key_int(w, "hostID", in->place->users.first);
            json_write_key_int(w, "size", in->place->users.len);
            json_write_end(w);
            json_write_end(w);
        }
    }
    if (!unmasked) {
        write_masked_paths(in, w);
        bundle_write_strings(w, "readonlyPaths", rt_readonly_paths, ARRAY_LEN(rt_readonly_paths));
    }
    if (in->selinux.file)
        json_write_key_string(w, "mountLabel", in->selinux.file);
    AUTO(free) char *delegated = in->writable_cgroup ? xasprintf("%s" RT_CGROUP_DELEGATED, in->cgroup_path) : NULL;
    if (!in->place->gvisor_pid) /* runsc would create a cgroup that stays empty. */
        json_write_key_string(w, "cgroupsPath", delegated ? delegated : in->cgroup_path);
    write_resources(in, w);
    if (in->devices_len > 0)
        spec_write_devices(in, w);
    if (widest != RT_PROPAGATION_PRIVATE)
        json_write_key_string(w, "rootfsPropagation", mount_propagation_option(widest));
    if (in->seccomp.kind == SPEC_SECCOMP_DEFAULT) {
        json_write_key(w, "seccomp");
        rt_seccomp_write(in->capabilities, w);
    } else if (in->seccomp.kind == SPEC_SECCOMP_TEXT) {
        json_write_key(w, "seccomp");
        json_write_raw(w, in->seccomp.data, in->seccomp.len);
    }
    json_write_end(w);
}

static void spec_write_hooks(const struct spec_input *in, struct json_writer *w)
{
    json_write_key_object(w, "hooks");
    for (size_t i = 0; i < in->hooks_len; i++) {
        bool first = true;

        for (size_t k = 0; k < i; k++)
            first = first && !str_eq(in->hooks[k].name, in->hooks[i].name);
        if (!first)
            continue;
        json_write_key_array(w, in->hooks[i].name);
        for (size_t k = i; k < in->hooks_len; k++) {
            const struct spec_hook *h = &in->hooks[k];

            if (!str_eq(h->name, in->hooks[i].name))
                continue;
            json_write_object(w);
            json_write_key_string(w, "path", h->path);
            if (h->args.len)
                bundle_write_strings(w, "args", h->args.items, h->args.len);
            if (h->env.len)
                bundle_write_strings(w, "env", h->env.items, h->env.len);
            if (h->timeout)
                json_write_key_int(w, "timeout", h->timeout);
            json_write_end(w);
        }
        json_write_end(w);
    }
    json_write_end(w);
}

/* Hooks identify the pod by containerd's annotations. Other runtimes would take them as a request for a sandbox. */
static void spec_write_hook_annotations(const struct spec_input *in, struct json_writer *w)
{
    const struct json_pair all[] = {
        { "io.kubernetes.cri.container-type", "container" },
        { "io.kubernetes.cri.container-name", in->config->name },
        { "io.kubernetes.cri.image-name", in->config->image },
        { "io.kubernetes.cri.sandbox-id", in->place->id },
        { "io.kubernetes.cri.sandbox-namespace", in->place->namespace_ },
        { "io.kubernetes.cri.sandbox-name", json_map_get(&in->config->labels, "io.kubernetes.pod.name") },
        { "io.kubernetes.cri.sandbox-uid", json_map_get(&in->config->labels, RT_LABEL_POD_UID) },
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (all[i].value)
            json_write_key_string(w, all[i].key, all[i].value);
}

static void spec_write_annotations(const struct spec_input *in, struct json_writer *w)
{
    char number[16];

    if (in->seccomp.kind != SPEC_SECCOMP_PROGRAM && !in->cgroup_procs && !in->mount_ns && !in->place->runtime)
        return;
    json_write_key_object(w, "annotations");
    if (in->seccomp.kind == SPEC_SECCOMP_PROGRAM) {
        json_write_key(w, "run.oci.seccomp_bpf_data");
        json_write_base64(w, in->seccomp.data, in->seccomp.len);
    }
    if (in->seccomp.flags) {
        (void)snprintf(number, sizeof(number), "%u", in->seccomp.flags);
        json_write_key_string(w, "dev.oarsman.run.seccomp-flags", number);
    }
    if (in->place->runtime) {
        json_write_key_string(w, "io.kubernetes.cri.container-type", "container");
        json_write_key_string(w, "io.kubernetes.cri.container-name", in->config->name);
        json_write_key_string(w, "io.kubernetes.cri.sandbox-id", in->place->id);
    }
    if (in->cgroup_procs)
        json_write_key_string(w, "dev.oarsman.run.cgroup-procs", in->cgroup_procs);
    if (in->mount_ns)
        json_write_key_string(w, "dev.oarsman.run.mount-namespace", in->mount_ns);
    if (in->oarsman_run && in->hooks_len)
        spec_write_hook_annotations(in, w);
    json_write_end(w);
}

int spec_write(const struct spec_input *in, struct buf *out, struct err *err)
{
    struct json_writer w = JSON_WRITER(out);
    int r;

    json_write_object(&w);
    json_write_key_string(&w, "ociVersion", "1.0.2");
    spec_write_process(in, &w);
    bundle_write_root(&w, in->rootfs, in->config->security.readonly_rootfs);
    r = spec_write_mounts(in, &w, err);
    spec_write_linux(in, &w);
    if (in->hooks_len)
        spec_write_hooks(in, &w);
    spec_write_annotations(in, &w);
    json_write_end(&w);
    if (r == 0 && buf_too_large(out))
        r = err_set(err, -E2BIG, "config.json is larger than %llu bytes", LIMIT_CONTAINER_SPEC_BYTES);
    return r;
}
