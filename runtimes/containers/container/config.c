/* SPDX-License-Identifier: Apache-2.0 */
/* config.c - copies a container's configuration, for its creation and into its record. */
#include "base/clock.h"
#include "container_private.h"
#include "selinux_labels/label.h"

static const struct rt_mount *copy_mounts(struct arena *a, const struct rt_mount *from, size_t len)
{
    struct rt_mount *items = arena_copy(a, from, len * sizeof(*items));

    if (!items)
        return NULL;
    for (size_t i = 0; i < len; i++) {
        items[i].container_path = arena_strdup(a, items[i].container_path);
        items[i].host_path = arena_strdup(a, items[i].host_path);
        items[i].volume_name = arena_strdup(a, items[i].volume_name);
    }
    return items;
}

static const struct rt_device *copy_devices(struct arena *a, const struct rt_device *from, size_t len)
{
    struct rt_device *items = arena_copy(a, from, len * sizeof(*items));

    if (!items)
        return NULL;
    for (size_t i = 0; i < len; i++) {
        items[i].container_path = arena_strdup(a, items[i].container_path);
        items[i].host_path = arena_strdup(a, items[i].host_path);
        items[i].permissions = arena_strdup(a, items[i].permissions);
    }
    return items;
}

static void copy_security(struct arena *a, struct rt_security *s)
{
    s->add_capabilities = rt_strings_copy(a, &s->add_capabilities);
    s->drop_capabilities = rt_strings_copy(a, &s->drop_capabilities);
    s->username = arena_strdup(a, s->username);
    s->supplemental_groups =
        arena_copy(a, s->supplemental_groups, s->supplemental_groups_len * sizeof(*s->supplemental_groups));
    s->selinux = selinux_options_copy(a, &s->selinux);
    s->app_armor_profile = arena_strdup(a, s->app_armor_profile);
    s->seccomp_localhost_path = arena_strdup(a, s->seccomp_localhost_path);
    s->target_container_id = arena_strdup(a, s->target_container_id);
}

const void *container_copy_config(struct arena *a, const void *config)
{
    struct rt_container_config *to = arena_copy(a, config, sizeof(*to));

    if (!to)
        return NULL;
    to->sandbox_id = arena_strdup(a, to->sandbox_id);
    to->name = arena_strdup(a, to->name);
    to->image = arena_strdup(a, to->image);
    to->image_id = arena_strdup(a, to->image_id);
    to->command = rt_strings_copy(a, &to->command);
    to->args = rt_strings_copy(a, &to->args);
    to->working_dir = arena_strdup(a, to->working_dir);
    to->envs = rt_labels_copy(a, &(struct json_map){ to->envs, to->envs_len }).items;
    to->mounts = copy_mounts(a, to->mounts, to->mounts_len);
    to->devices = copy_devices(a, to->devices, to->devices_len);
    to->labels = rt_labels_copy(a, &to->labels);
    to->cdi_devices = rt_strings_copy(a, &to->cdi_devices);
    to->annotations = rt_labels_copy(a, &to->annotations);
    to->log_path = arena_strdup(a, to->log_path);
    to->resources = rt_resources_copy(a, &to->resources);
    copy_security(a, &to->security);
    to->stop_signal = arena_strdup(a, to->stop_signal);
    return to;
}

void container_describe(struct rt_objects *all, const void *config, struct arena *a, void *record)
{
    const struct rt_container_config *c = config;
    struct container_record *r = record;

    (void)all;
    r->sandbox_id = arena_strdup(a, c->sandbox_id);
    r->name = arena_strdup(a, c->name);
    r->attempt = c->attempt;
    r->image = arena_strdup(a, c->image);
    r->image_id = arena_strdup(a, c->image_id);
    r->labels = rt_labels_copy(a, &c->labels);
    r->annotations = rt_labels_copy(a, &c->annotations);
    r->resources = rt_resources_copy(a, &c->resources);
    r->cdi_devices = rt_strings_copy(a, &c->cdi_devices);
    r->seccomp_default = c->security.seccomp == RT_SECCOMP_RUNTIME_DEFAULT;
    r->seccomp_path = arena_strdup(a, c->security.seccomp_localhost_path);
    r->created_wall_ns = clock_wall_ns();
}
