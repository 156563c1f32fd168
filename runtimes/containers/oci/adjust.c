/* SPDX-License-Identifier: Apache-2.0 */
/* adjust.c - the parts of an NRI adjustment that need this backend: CDI devices, device rules and seccomp. Blocking. */
#include <errno.h>

#include "backend.h"
#include "base/file.h"
#include "base/str.h"
#include "bundle/mounts.h"
#include "init/oci_config.h"
#include "nri/adjustment.h"
#include "seccomp/seccomp.h"

#define SECCOMP_FLAGS_ANNOTATION "dev.oarsman.run.seccomp-flags"

/* ---- devices ---- */

static struct oci_device_rule rule_for_device(const struct oci_device *d, const char *access, struct arena *a)
{
    const char type = d->type[0] == 'b' ? 'b' : 'c';

    return spec_device_rule(&(struct rt_device_rule){ true, type, d->major, d->minor, access }, a);
}

static struct oci_mount cdi_mount_for_spec(const struct cdi_bind *bind, struct arena *a)
{
    const struct rt_mount *m = &bind->mount;
    const char *readonly = "";

    if (m->recursive_readonly)
        readonly = "rro";
    else if (m->readonly)
        readonly = "ro";
    const char *noexec = m->denied & RT_MOUNT_NOEXEC ? "noexec" : "";
    const char *nodev = m->denied & RT_MOUNT_NODEV ? "nodev" : "";
    const char *nosuid = m->denied & RT_MOUNT_NOSUID ? "nosuid" : "";
    const char *text = arena_printf(a, "%s,%s,%s,%s,%s,%s", bind->tmpfs_options ? bind->tmpfs_options : "rbind",
                                    mount_propagation_option(m->propagation), readonly, noexec, nodev, nosuid);
    AUTO(strv_free) char **options = strv_split(text, ',');
    struct oci_mount to = { m->container_path, bind->tmpfs_options ? "tmpfs" : "bind", .source = m->host_path };

    for (char **option = options; *option; option++)
        if (**option)
            NRI_APPEND(a, to.options, &(const char *){ arena_strdup(a, *option) }, 1);
    return to;
}

static void cdi_device_for_spec(const struct spec_device *d, const struct oci_user *user, struct arena *a,
                                struct nri_adjustment *to)
{
    const struct oci_device device = spec_device_node(d, user, a);
    const struct oci_device_rule rule = rule_for_device(&device, d->permissions, a);

    nri_adjustment_add(
        to,
        &(struct nri_adjustment){
            .linux_ = { .devices = { &device, 1 }, .resources.devices = { &rule, *d->permissions != '\0' } } },
        a);
}

/* The edits are added one by one, so that a later one replaces an earlier one. */
static void cdi_parts_for_spec(const struct cdi_parts *cdi, struct oci_user *user, struct arena *a,
                               struct nri_adjustment *to)
{
    for (size_t i = 0; i < cdi->envs_len; i++)
        json_map_set(&to->env, cdi->envs[i].key, cdi->envs[i].value, a);
    for (size_t i = 0; i < cdi->mounts_len; i++) {
        const struct oci_mount mount = cdi_mount_for_spec(&cdi->mounts[i], a);

        nri_adjustment_add(to, &(struct nri_adjustment){ .mounts = { &mount, 1 } }, a);
    }
    for (size_t i = 0; i < cdi->devices_len; i++)
        cdi_device_for_spec(&cdi->devices[i], user, a, to);
    to->hooks = spec_hooks_by_stage(cdi->hooks, cdi->hooks_len, a);
    NRI_APPEND(a, user->additional_gids, cdi->groups, cdi->groups_len);
}

int adjust_devices(const struct oci *oci, struct nri_container *spec, struct nri_adjustment *by, struct arena *a,
                   struct err *err)
{
    const char **names = arena_alloc(a, (by->cdi_devices.len + 1) * sizeof(*names));
    struct oci_device_rule *rules = arena_alloc(a, (by->linux_.devices.len + 1) * sizeof(*rules));
    struct nri_adjustment more = { .env.len = 0 };
    struct cdi_parts cdi = { .envs = NULL };
    size_t rules_len = 0;

    for (size_t i = 0; i < by->cdi_devices.len; i++)
        names[i] = by->cdi_devices.items[i].value;
    const int r =
        cdi_find((const char *const *)oci->cdi_dirs, &(struct rt_strings){ names, by->cdi_devices.len }, a, &cdi, err);
    if (r == 0)
        cdi_parts_for_spec(&cdi, &spec->user, a, &more);
    cdi_parts_done(&cdi);
    if (r < 0)
        return r;
    for (size_t i = 0; i < by->linux_.devices.len; i++) {
        const struct oci_device *d = &by->linux_.devices.items[i];

        if (d->path[0] != '-' && d->type[0] != 'p')
            rules[rules_len++] = rule_for_device(d, d->type[0] == 'b' ? "rwm" : "rw", a);
    }
    NRI_APPEND(a, more.linux_.resources.devices, rules, rules_len);

    /* The plugins' own mounts, devices and rules come last. */
    spec->linux_.resources.devices.len -= by->linux_.resources.devices.len;
    nri_adjustment_add(&more,
                       &(struct nri_adjustment){ .mounts = by->mounts,
                                                 .linux_ = { .devices = by->linux_.devices,
                                                             .resources.devices = by->linux_.resources.devices } },
                       a);
    nri_container_adjust(spec, &more, a);
    nri_adjustment_add(by, &more, a);
    return 0;
}

const struct rt_device_rule *adjust_device_rules(const struct nri_resources *r, struct arena *a)
{
    struct rt_device_rule *rules = arena_alloc(a, (r->devices.len + 1) * sizeof(*rules));

    for (size_t i = 0; i < r->devices.len; i++) {
        const struct oci_device_rule *d = &r->devices.items[i];
        const int64_t major_nr = d->major.has ? d->major.value : -1;
        const int64_t minor_nr = d->minor.has ? d->minor.value : -1;

        rules[i] =
            (struct rt_device_rule){ d->allow, str_or(d->type, "a")[0], major_nr, minor_nr, str_or(d->access, "rwm") };
    }
    return rules;
}

/* ---- mounts ---- */

/* mount_prepare() may have attached a volume inside the one around it, so that config.json does not list it. */
static int check_mount_removal(const struct rt_bundle *b, const struct nri_container *spec, const char *requested,
                               const char *resolved, struct err *err)
{
    bool is_volume = false;

    for (size_t i = 0; i < b->config->mounts_len; i++)
        is_volume |= str_eq(b->config->mounts[i].container_path, requested);
    if (!is_volume)
        return 0;
    for (size_t i = 0; i < spec->mounts.len; i++) {
        const struct oci_mount *outer = &spec->mounts.items[i];

        if (path_is_below(resolved, outer->destination) && path_is_below(str_or(outer->source, ""), b->dir))
            return err_set(err, -ENOTSUP, "the mount %s cannot be removed from inside the volume %s", requested,
                           outer->destination);
    }
    return 0;
}

int adjust_mounts(const struct rt_bundle *b, const struct mount_context *context, struct nri_container *spec,
                  const struct nri_adjustment *by, struct arena *a, struct err *err)
{
    struct oci_mount *edits = arena_alloc(a, (2 * by->mounts.len + 1) * sizeof(*edits));

    for (size_t i = 0; i < by->mounts.len; i++) {
        const struct oci_mount *m = &by->mounts.items[i];
        const bool is_removal = m->destination[0] == '-';
        const char *path = is_removal ? m->destination + 1 : m->destination;
        struct rt_mount resolved = { .container_path = path, .host_path = m->source };
        struct mount_options options;

        if (STRINGS_HAVE(m->options, "rshared"))
            resolved.propagation = RT_PROPAGATION_BIDIRECTIONAL;
        /* A plugin may replace the kernel's file systems, which a volume may not. */
        const bool is_trusted = b->config->security.privileged || is_removal || mount_kind_of(m) == MOUNT_KERNEL_FS;
        if (mount_check_added(context, is_trusted, &resolved, a, err) < 0)
            return err->code;
        if (is_removal) {
            if (check_mount_removal(b, spec, path, resolved.container_path, err) < 0)
                return err->code;
        }
        if (!is_removal && context->oarsman_run) {
            if (mount_options_parse(m, &options, err) < 0)
                return err->code;
        }
        edits[2 * i].destination = arena_printf(a, "-%s", path);
        edits[2 * i + 1] = *m;
        edits[2 * i + 1].destination = arena_printf(a, "%s%s", is_removal ? "-" : "", resolved.container_path);
    }
    nri_container_adjust(spec, &(struct nri_adjustment){ .mounts = { edits, 2 * by->mounts.len } }, a);
    return 0;
}

/* ---- seccomp ---- */

int adjust_seccomp(struct nri_container *spec, bool oarsman_run, struct arena *a, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT, program = BUF_INIT(LIMIT_SECCOMP_PROFILE_BYTES);
    struct nri_seccomp *policy = arena_copy(a, spec->linux_.seccomp_policy, sizeof(*policy));
    unsigned flags = 0;

    policy->listener_path = str_or(policy->listener_path, NULL);
    policy->listener_metadata = str_or(policy->listener_metadata, NULL);
    spec->linux_.seccomp_policy = policy;
    json_map_set(&spec->annotations, NRI_SECCOMP_ANNOTATION, NULL, a);
    if (!oarsman_run)
        return 0;
    (void)json_encode(&nri_seccomp_type, policy, &text);
    if (rt_seccomp_profile(text.data, text.len, &program, &flags, err) < 0)
        return err_wrap(err, "SeccompPolicy");
    AUTO(free) char *encoded = str_base64_encode(program.data, program.len);
    json_map_set(&spec->annotations, NRI_SECCOMP_ANNOTATION, arena_strdup(a, encoded), a);
    json_map_set(&spec->annotations, SECCOMP_FLAGS_ANNOTATION, arena_printf(a, "%u", flags), a);
    return 0;
}
