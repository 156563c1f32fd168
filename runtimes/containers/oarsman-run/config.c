/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/capability.h"
#include "run.h"

static int parse_capability_set(const char *const *items, size_t len, uint64_t *ret, struct err *err)
{
    for (size_t i = 0; i < len; i++) {
        int cap = 0;

        while (cap < CAPABILITY_NR && !str_eq(capability_name(cap), items[i]))
            cap++;
        if (cap == CAPABILITY_NR)
            return err_set(err, -EINVAL, "process.capabilities: unknown capability \"%s\"", items[i]);
        *ret |= UINT64_C(1) << cap;
    }
    return 0;
}

int run_privileges_read(const struct oci_process *p, const struct run_filter *seccomp, struct run_privileges *ret,
                        struct err *err)
{
    static const struct oci_capabilities none;
    const struct oci_capabilities *c = p->capabilities ? p->capabilities : &none;
    struct run_privileges r = { .no_new_privileges = p->no_new_privileges,
                                .app_armor = str_empty(p->app_armor_profile) ? NULL : p->app_armor_profile,
                                .seccomp = *seccomp };

    if (c->inheritable.len > 0 || c->ambient.len > 0) /* They would survive a change of user. */
        return err_set(err, -EOPNOTSUPP, "process.capabilities: the inheritable and ambient sets are not supported");
    if (parse_capability_set(c->bounding.items, c->bounding.len, &r.bounding, err) < 0)
        return err->code;
    if (parse_capability_set(c->effective.items, c->effective.len, &r.effective, err) < 0)
        return err->code;
    if (parse_capability_set(c->permitted.items, c->permitted.len, &r.permitted, err) < 0)
        return err->code;
    *ret = r;
    return 0;
}

static int read_seccomp(const struct oci_config *c, struct arena *arena, struct run_filter *ret, struct err *err)
{
    const char *flags = str_or(json_map_get(&c->annotations, RUN_BUNDLE_SECCOMP_FLAGS), "0");
    const char *text = json_map_get(&c->annotations, RUN_BUNDLE_SECCOMP);
    AUTO(free) unsigned char *data = NULL;
    size_t len = 0;
    int64_t number;

    if (str_to_i64(flags, 0, UINT32_MAX, &number) < 0)
        return err_set(err, -EINVAL, "annotation " RUN_BUNDLE_SECCOMP_FLAGS ": not a number");
    if (!text && c->linux_.seccomp.text)
        return err_set(err, -EOPNOTSUPP, "linux.seccomp: only a compiled filter is supported (" RUN_BUNDLE_SECCOMP ")");
    if (text) {
        if (str_base64_decode(text, strlen(text), &data, &len) < 0 || len % sizeof(struct sock_filter) ||
            len / sizeof(struct sock_filter) > USHRT_MAX)
            return err_set(err, -EINVAL, "annotation " RUN_BUNDLE_SECCOMP ": not a BPF program in base64");
    }
    *ret = (struct run_filter){ .program = { .len = (unsigned short)(len / sizeof(struct sock_filter)),
                                             .filter = len ? arena_copy(arena, data, len) : NULL },
                                .flags = (unsigned)number };
    return len && !ret->program.filter ? err_set(err, -E2BIG, "annotation " RUN_BUNDLE_SECCOMP ": too long") : 0;
}

static int check_namespace_types(const struct oci_config *c, struct err *err)
{
    static const char *const known[] = { "mount", "pid", "network", "ipc", "uts", "cgroup", "user" };

    for (size_t i = 0; i < c->linux_.namespaces.len; i++) {
        const struct oci_namespace *n = &c->linux_.namespaces.items[i];
        size_t k = 0;

        while (k < ARRAY_LEN(known) && !str_eq(known[k], n->type))
            k++;
        const bool is_known = k < ARRAY_LEN(known);
        const bool can_join = !str_eq(n->type, "mount") && !str_eq(n->type, "cgroup");
        const bool can_create = !str_eq(n->type, "user");
        const bool is_supported = n->path ? can_join : can_create;
        if (!is_known || !is_supported)
            return err_set(err, -EOPNOTSUPP, "linux.namespaces[%zu]: a namespace of type %s cannot be %s", i, n->type,
                           n->path ? "joined" : "created");
    }
    /* Files are created before the user namespace is joined, so their owners must be mapped here. */
    if (!oci_find_namespace(c, "user") != (c->linux_.uid_mappings.len == 0) ||
        !c->linux_.uid_mappings.len != !c->linux_.gid_mappings.len)
        return err_set(err, -EINVAL,
                       "a user namespace, linux.uidMappings and linux.gidMappings must be given together");
    return oci_find_namespace(c, "mount") ? 0 : err_set(err, -EOPNOTSUPP, "linux.namespaces: no mount namespace");
}

/* A sysctl must belong to a namespace of the container, so that it cannot change the node. */
static int check_sysctls(const struct oci_config *c, struct err *err)
{
    static const char *const owned[][2] = { { "net.", "network" },   { "fs.mqueue.", "ipc" },
                                            { "kernel.msg", "ipc" }, { "kernel.sem", "ipc" },
                                            { "kernel.shm", "ipc" }, { "kernel.domainname", "uts" } };
    const struct json_map *all = &c->linux_.sysctl;

    for (size_t i = 0; i < all->len; i++) {
        const char *name = all->items[i].key;
        size_t k = 0;

        while (k < ARRAY_LEN(owned) && !(str_has_prefix(name, owned[k][0]) && oci_find_namespace(c, owned[k][1])))
            k++;
        if (k == ARRAY_LEN(owned) || strchr(name, '/'))
            return err_set(err, -EOPNOTSUPP, "linux.sysctl: \"%s\" does not belong to a namespace of the container",
                           name);
    }
    return 0;
}

static int check_oci_hooks(const struct oci_config *c, struct err *err)
{
    for (enum oci_stage stage = OCI_PRESTART; stage <= OCI_POSTSTOP; stage++) {
        const struct oci_stage_hooks hooks = oci_hooks_of_stage(&c->hooks, stage);

        for (size_t i = 0; i < hooks.len; i++) {
            const struct oci_hook *h = &hooks.items[i];

            if (!str_has_prefix(h->path, "/"))
                return err_set(err, -EINVAL, "hooks.%s[%zu].path: \"%s\" is not absolute", hooks.name, i,
                               str_or(h->path, ""));
            if (h->timeout.has && (h->timeout.value < 1 || h->timeout.value > INT32_MAX))
                return err_set(err, -EINVAL, "hooks.%s[%zu].timeout: %lld is not between 1 and %d", hooks.name, i,
                               (long long)h->timeout.value, INT32_MAX);
        }
    }
    return 0;
}

/* Rejects every field of a table that exists only for other runtimes. */
static int check_resources_unset(const char *object, const struct json_type *type, const void *record, struct err *err)
{
    size_t len;
    const struct json_field *fields = type->fields(&len);

    for (size_t i = 0; i < len; i++)
        if (!json_field_is_blank(&fields[i], (const char *)record + fields[i].offset))
            return err_set(err, -EOPNOTSUPP, "linux.resources.%s.%s is not supported", object, fields[i].key);
    return 0;
}

static int check_bundle_config(struct run_bundle *b, struct err *err)
{
    struct oci_config *c = &b->config;
    const struct oci_resources *r = &c->linux_.resources;
    struct run_filter seccomp;

    if (check_resources_unset("memory", &oci_memory_tuning_type, &r->memory.tuning, err) < 0)
        return err->code;
    if (check_resources_unset("cpu", &oci_realtime_type, &r->cpu.realtime, err) < 0)
        return err->code;
    if (oci_process_check(&c->process, err) < 0)
        return err->code;
    if (oci_mounts_check(c, err) < 0)
        return err->code;
    if (check_namespace_types(c, err) < 0)
        return err->code;
    if (check_sysctls(c, err) < 0)
        return err->code;
    if (check_oci_hooks(c, err) < 0)
        return err->code;
    if (read_seccomp(c, b->arena, &seccomp, err) < 0)
        return err->code;
    /* If the caller has created the cgroup, it has also applied the resources. */
    const bool has_unsupported_resources = r->unified.len > 0 || !str_empty(r->cpu.cpus) || !str_empty(r->cpu.mems);
    if (!json_map_get(&c->annotations, RUN_BUNDLE_CGROUP_PROCS) && has_unsupported_resources)
        return err_set(err, -EOPNOTSUPP, "linux.resources: cpusets and \"unified\" are not supported");
    if (str_empty(c->root.path))
        return err_set(err, -EINVAL, "root.path: missing");
    if (c->root.path[0] != '/')
        c->root.path = arena_printf(b->arena, "%s/%s", b->dir, c->root.path);
    if (!c->root.path)
        return err_set(err, -E2BIG, "root.path: too long");
    return run_privileges_read(&c->process, &seccomp, &b->privileges, err);
}

int run_bundle_decode(const char *text, size_t len, const char *dir, struct arena *arena, struct run_bundle *ret,
                      struct err *err)
{
    struct json_paths unknown = { .len = 0 };
    const struct json_decode_opts opts = { .max_bytes = LIMIT_CONTAINER_SPEC_BYTES,
                                           .unknown_below = "",
                                           .ret_unknown = &unknown };
    struct run_bundle b = { .arena = arena, .dir = dir };

    if (json_decode(&oci_config_type, text, len, &opts, arena, &b.config, err) < 0)
        return err_wrap(err, "config.json");
    if (unknown.len > 0)
        return err_set(err, -EOPNOTSUPP, "config.json: %s is not supported", unknown.items[0]);
    if (check_bundle_config(&b, err) < 0)
        return err_wrap(err, "config.json");
    *ret = b;
    return 0;
}

int run_bundle_read(const char *dir, struct arena *arena, struct run_bundle *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    char *real = realpath(dir, NULL); /* The bundle keeps it. */
    AUTO(free) char *path = xasprintf("%s/config.json", str_or(real, dir));

    if (!real)
        return err_errno(err, errno, "bundle %s", dir);
    return file_read(AT_FDCWD, path, &text, err) < 0
               ? err->code
               : run_bundle_decode(buf_str(&text), text.len, real, arena, ret, err);
}

bool run_has_create_hooks(const struct oci_config *c)
{
    return c->hooks.prestart.len + c->hooks.create_runtime.len + c->hooks.create_container.len > 0;
}

bool run_creates_namespace(const struct oci_config *c, const char *type)
{
    const struct oci_namespace *n = oci_find_namespace(c, type);

    return n && !n->path;
}
