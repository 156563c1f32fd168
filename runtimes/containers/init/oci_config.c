/* SPDX-License-Identifier: Apache-2.0 */
#include "init/oci_config.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/mount.h>

#include "base/mem.h"
#include "base/str.h"

JSON_TYPE(oci_user, OCI_USER_FIELDS);
JSON_TYPE(oci_rlimit, OCI_RLIMIT_FIELDS);
JSON_TYPE(oci_capabilities, OCI_CAPABILITIES_FIELDS);
JSON_TYPE(oci_scheduler, OCI_SCHEDULER_FIELDS);
JSON_TYPE(oci_io_priority, OCI_IO_PRIORITY_FIELDS);
JSON_TYPE(oci_memory_policy, OCI_MEMORY_POLICY_FIELDS);
JSON_TYPE(oci_process, OCI_PROCESS_FIELDS);
JSON_TYPE(oci_root, OCI_ROOT_FIELDS);
JSON_TYPE(oci_mount, OCI_MOUNT_FIELDS);
JSON_TYPE(oci_namespace, OCI_NAMESPACE_FIELDS);
JSON_TYPE(oci_memory_tuning, OCI_MEMORY_TUNING_FIELDS);
JSON_TYPE(oci_realtime, OCI_REALTIME_FIELDS);
JSON_TYPE(oci_memory, OCI_MEMORY_FIELDS);
JSON_TYPE(oci_cpu, OCI_CPU_FIELDS);
JSON_TYPE(oci_pids, OCI_PIDS_FIELDS);
JSON_TYPE(oci_device_rule, OCI_DEVICE_RULE_FIELDS);
JSON_TYPE(oci_resources, OCI_RESOURCES_FIELDS);
JSON_TYPE(oci_device, OCI_DEVICE_FIELDS);
JSON_TYPE(oci_id_mapping, OCI_ID_MAPPING_FIELDS);
JSON_TYPE(oci_linux, OCI_LINUX_FIELDS);
JSON_TYPE(oci_hook, OCI_HOOK_FIELDS);
JSON_TYPE(oci_hooks, OCI_HOOKS_FIELDS);
JSON_TYPE(oci_config, OCI_CONFIG_FIELDS);

int oci_process_check(struct oci_process *p, struct err *err)
{
    const struct oci_user *u = &p->user;

    if (p->args.len == 0)
        return err_set(err, -EINVAL, "process.args: empty");
    p->cwd = str_or(p->cwd, "/");
    if (p->cwd[0] != '/')
        return err_set(err, -EINVAL, "process.cwd: \"%s\" is not absolute", p->cwd);
    for (size_t i = 0; i < p->env.len; i++)
        if (!strchr(p->env.items[i], '='))
            return err_set(err, -EINVAL, "process.env[%zu]: \"=\" is missing", i);
    if (p->oom_score_adj.has && (p->oom_score_adj.value < -1000 || p->oom_score_adj.value > 1000))
        return err_set(err, -EINVAL, "process.oomScoreAdj: %lld is not between -1000 and 1000",
                       (long long)p->oom_score_adj.value);
    if (u->uid < 0 || u->uid >= UINT32_MAX || u->gid < 0 || u->gid >= UINT32_MAX)
        return err_set(err, -EINVAL, "process.user: %lld:%lld is not a valid uid and gid", (long long)u->uid,
                       (long long)u->gid);
    for (size_t i = 0; i < u->additional_gids.len; i++)
        if (u->additional_gids.items[i] < 0 || u->additional_gids.items[i] >= UINT32_MAX)
            return err_set(err, -EINVAL, "process.user.additionalGids[%zu]: invalid gid", i);
    if (u->umask.has && (u->umask.value < 0 || u->umask.value > 0777))
        return err_set(err, -EINVAL, "process.user.umask: %lld is not between 0 and 0777", (long long)u->umask.value);
    return 0;
}

int oci_mounts_check(const struct oci_config *c, struct err *err)
{
    for (size_t i = 0; i < c->mounts.len; i++) {
        const char *to = c->mounts.items[i].destination;

        if (to[0] != '/')
            return err_set(err, -EINVAL, "mounts[%zu].destination: \"%s\" is not absolute", i, to);
        if (to[strspn(to, "/.")] == '\0')
            return err_set(err, -EINVAL, "mounts[%zu].destination: \"%s\" is the root itself", i, to);
    }
    return 0;
}

size_t oci_hooks_len(const struct oci_hooks *h)
{
    return h->prestart.len + h->create_runtime.len + h->create_container.len + h->start_container.len +
           h->poststart.len + h->poststop.len;
}

bool oci_has_hooks(const struct oci_config *c)
{
    return oci_hooks_len(&c->hooks) > 0;
}

struct oci_stage_hooks oci_hooks_of_stage(const struct oci_hooks *h, enum oci_stage stage)
{
    const struct oci_stage_hooks stages[] = {
        [OCI_PRESTART] = { "prestart", h->prestart.items, h->prestart.len },
        [OCI_CREATE_RUNTIME] = { "createRuntime", h->create_runtime.items, h->create_runtime.len },
        [OCI_CREATE_CONTAINER] = { "createContainer", h->create_container.items, h->create_container.len },
        [OCI_START_CONTAINER] = { "startContainer", h->start_container.items, h->start_container.len },
        [OCI_POSTSTART] = { "poststart", h->poststart.items, h->poststart.len },
        [OCI_POSTSTOP] = { "poststop", h->poststop.items, h->poststop.len },
    };

    return stages[stage];
}

const struct oci_namespace *oci_find_namespace(const struct oci_config *c, const char *type)
{
    for (size_t i = 0; i < c->linux_.namespaces.len; i++)
        if (str_eq(c->linux_.namespaces.items[i].type, type))
            return &c->linux_.namespaces.items[i];
    return NULL;
}

static uint32_t map_id_to_host(const struct oci_id_mapping *items, size_t len, int64_t id)
{
    for (size_t i = 0; i < len; i++)
        if (id >= items[i].container_id && id - items[i].container_id < items[i].size)
            return (uint32_t)(id - items[i].container_id + items[i].host_id);
    return len > 0 ? UINT32_MAX : (uint32_t)id;
}

uid_t oci_host_uid(const struct oci_config *c, int64_t uid)
{
    return map_id_to_host(c->linux_.uid_mappings.items, c->linux_.uid_mappings.len, uid);
}

gid_t oci_host_gid(const struct oci_config *c, int64_t gid)
{
    return map_id_to_host(c->linux_.gid_mappings.items, c->linux_.gid_mappings.len, gid);
}

/* ---- mounts ---- */

/* An option sets a flag, the propagation or a mount attribute, or is passed to the file system. */
static const struct mount_option {
    const char *name;
    size_t flag;
    uint64_t propagation, attribute, cleared;
    bool data;   /* The option has a value and goes to the file system. */
    size_t text; /* flag and text are offsets in struct mount_options; 0: none */
} mount_option_table[] = {
    { .name = "bind" },
    { .name = "rbind", .flag = offsetof(struct mount_options, recursive) },
    { .name = "rw" },
    { .name = "ro", .flag = offsetof(struct mount_options, readonly) },
    { .name = "rro", .flag = offsetof(struct mount_options, recursive_readonly) },
    { .name = "private", .propagation = MS_PRIVATE },
    { .name = "rprivate", .propagation = MS_PRIVATE },
    { .name = "slave", .propagation = MS_SLAVE },
    { .name = "rslave", .propagation = MS_SLAVE },
    { .name = "shared", .propagation = MS_SHARED },
    { .name = "rshared", .propagation = MS_SHARED },
    { .name = "suid", .cleared = MOUNT_ATTR_NOSUID },
    { .name = "nosuid", .attribute = MOUNT_ATTR_NOSUID },
    { .name = "dev", .cleared = MOUNT_ATTR_NODEV },
    { .name = "nodev", .attribute = MOUNT_ATTR_NODEV },
    { .name = "exec", .cleared = MOUNT_ATTR_NOEXEC },
    { .name = "noexec", .attribute = MOUNT_ATTR_NOEXEC },
    { .name = "atime" },
    { .name = "noatime", .attribute = MOUNT_ATTR_NOATIME },
    { .name = "relatime" },
    { .name = "strictatime", .attribute = MOUNT_ATTR_STRICTATIME },
    { .name = "nodiratime", .attribute = MOUNT_ATTR_NODIRATIME },
    { .name = "sync" },
    { .name = "async" },
    { .name = "size=", .data = true, .text = offsetof(struct mount_options, size) },
    { .name = "mode=", .data = true, .text = offsetof(struct mount_options, mode) },
    { .name = "uid=", .data = true },
    { .name = "gid=", .data = true },
    { .name = "ptmxmode=", .data = true },
    { .name = "nr_inodes=", .data = true },
    { .name = "hidepid=", .data = true },
    { .name = "newinstance" }, /* Every devpts is a new instance since Linux 4.7. */
};

static int mount_option_apply(const char *text, struct mount_options *to)
{
    for (size_t i = 0; i < ARRAY_LEN(mount_option_table); i++) {
        const struct mount_option *o = &mount_option_table[i];

        if (!(o->data ? str_has_prefix(text, o->name) : str_eq(text, o->name)))
            continue;
        if (o->data && to->data_len == MOUNT_DATA_MAX)
            return -E2BIG;
        if (o->flag)
            *(bool *)((char *)to + o->flag) = true;
        if (o->text)
            *(const char **)(void *)((char *)to + o->text) = text + strlen(o->name);
        if (o->propagation)
            to->propagation = o->propagation;
        if (o->data)
            to->data[to->data_len++] = text;
        to->attributes = (to->attributes | o->attribute) & ~o->cleared;
        to->cleared = (to->cleared | o->cleared) & ~o->attribute;
        return 0;
    }
    return -EOPNOTSUPP;
}

static bool has_option(const struct oci_mount *m, const char *name)
{
    for (size_t i = 0; i < m->options.len; i++)
        if (str_eq(m->options.items[i], name))
            return true;
    return false;
}

static bool is_bind(const struct oci_mount *m)
{
    if (str_empty(m->type) || str_eq(m->type, "none"))
        return has_option(m, "bind") || has_option(m, "rbind");
    return str_eq(m->type, "bind");
}

static bool is_kernel_fs(const struct oci_mount *m)
{
    static const char *const types[] = { "proc", "sysfs", "devpts", "mqueue", "cgroup", "cgroup2" };

    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (str_eq(m->type, types[i]))
            return true;
    return str_eq(m->type, "tmpfs") && (str_eq(m->destination, "/dev") || str_has_prefix(m->destination, "/dev/"));
}

enum mount_kind mount_kind_of(const struct oci_mount *m)
{
    if (is_bind(m))
        return MOUNT_BIND;
    return is_kernel_fs(m) ? MOUNT_KERNEL_FS : MOUNT_TMPFS;
}

int mount_options_parse(const struct oci_mount *m, struct mount_options *ret, struct err *err)
{
    struct mount_options w = { .kind = mount_kind_of(m), .propagation = MS_PRIVATE };

    if (w.kind == MOUNT_TMPFS && !str_eq(m->type, "tmpfs"))
        return err_set(err, -EOPNOTSUPP, "mount %s: unsupported file system type \"%s\"", m->destination,
                       str_or(m->type, ""));
    if (w.kind == MOUNT_BIND && str_empty(m->source))
        return err_set(err, -EINVAL, "mount %s: no source", m->destination);
    for (size_t i = 0; i < m->options.len; i++)
        if (mount_option_apply(m->options.items[i], &w) < 0)
            return err_set(err, -EOPNOTSUPP, "mount %s: unsupported mount option \"%s\"", m->destination,
                           m->options.items[i]);
    w.readonly |= w.recursive_readonly;
    *ret = w;
    return 0;
}
