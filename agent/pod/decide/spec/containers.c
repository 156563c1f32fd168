/* SPDX-License-Identifier: Apache-2.0 */
/* containers.c - general questions about a pod's spec: its containers, their volumes and their restart policies. */
#include "decide/containers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "k8s/pod_index.h"

static const struct container_traits traits[CONTAINER_KIND_NR] = {
    [CONTAINER_INIT] = { .list = "initContainers", .blocks_next = true },
    [CONTAINER_SIDECAR] = { .list = "initContainers",
                            .blocks_next = true,
                            .counts_for_ready = true,
                            .stops_last = true },
    [CONTAINER_MAIN] = { .list = "containers",
                         .in_turn = true,
                         .counts_for_ready = true,
                         .counts_for_completion = true },
    [CONTAINER_EPHEMERAL] = { .list = "ephemeralContainers" },
};

const struct container_traits *container_traits(enum container_kind kind)
{
    return &traits[kind];
}

static bool is_file_name(const char *s)
{
    enum { NAME_MAX_BYTES = 253 };
    return !str_empty(s) && strlen(s) <= NAME_MAX_BYTES && !strchr(s, '/') && !str_eq(s, ".") && !str_eq(s, "..");
}

static bool is_unique(const struct k8s_pod *pod, size_t i)
{
    size_t first = 0;

    return k8s_pod_find_container(pod, containers_at(pod, i).spec->name, &first) && first == i;
}

bool pod_is_sound(const struct k8s_pod *pod)
{
    const struct k8s_object_meta *m = &pod->metadata;
    if (!is_file_name(m->name) || !is_file_name(m->namespace) || !is_file_name(m->uid))
        return false;
    for (size_t i = 0; i < containers_len(pod); i++)
        if (!is_file_name(containers_at(pod, i).spec->name) || !is_unique(pod, i))
            return false;
    return true;
}

const char *pod_source(const struct k8s_pod *pod)
{
    return str_or(json_map_get(&pod->metadata.annotations, POD_SOURCE), "api");
}

bool pod_is_static(const struct k8s_pod *pod)
{
    return !str_eq(pod_source(pod), "api");
}

size_t containers_len(const struct k8s_pod *pod)
{
    return pod->spec.init_containers.len + pod->spec.containers.len + pod->spec.ephemeral_containers.len;
}

struct container_ref containers_at(const struct k8s_pod *pod, size_t i)
{
    const struct k8s_pod_spec *spec = &pod->spec;
    if (i < spec->init_containers.len) {
        const struct k8s_container *c = &spec->init_containers.items[i];
        return (struct container_ref){
            .kind = str_eq(c->restart_policy, "Always") ? CONTAINER_SIDECAR : CONTAINER_INIT,
            .index = i,
            .spec = c,
        };
    }
    i -= spec->init_containers.len;
    if (i < spec->containers.len)
        return (struct container_ref){ .kind = CONTAINER_MAIN, .index = i, .spec = &spec->containers.items[i] };
    i -= spec->containers.len;
    const struct k8s_ephemeral_container *e = &spec->ephemeral_containers.items[i];
    return (struct container_ref){
        .kind = CONTAINER_EPHEMERAL, .index = i, .spec = &e->container, .target = e->target_container_name
    };
}

bool containers_find(const struct k8s_pod *pod, const char *name, struct container_ref *ret)
{
    size_t position;

    if (!k8s_pod_find_container(pod, name, &position))
        return false;
    *ret = containers_at(pod, position);
    return true;
}

bool pod_mounts_volume(const struct k8s_pod *pod, const char *volume)
{
    return k8s_pod_volume_uses(pod, volume) & K8S_VOLUME_MOUNTED;
}

bool pod_mounts_part_of(const struct k8s_pod *pod, const char *volume)
{
    return k8s_pod_volume_uses(pod, volume) & K8S_VOLUME_SUB_PATH;
}

bool pod_has_device(const struct k8s_pod *pod, const char *volume)
{
    return k8s_pod_volume_uses(pod, volume) & K8S_VOLUME_DEVICE;
}

bool pod_uses_volume(const struct k8s_pod *pod, const char *volume)
{
    return k8s_pod_volume_uses(pod, volume) != 0;
}

size_t container_volumes_len(const struct k8s_container *c)
{
    return c->volume_mounts.len + c->volume_devices.len;
}

const struct k8s_volume *container_volume_at(const struct k8s_pod *pod, const struct k8s_container *c, size_t i)
{
    if (i < c->volume_mounts.len)
        return k8s_pod_find_volume(pod, c->volume_mounts.items[i].name);
    return k8s_pod_find_volume(pod, c->volume_devices.items[i - c->volume_mounts.len].name);
}

bool volume_is_in_memory(const struct k8s_volume *v)
{
    return v->empty_dir && str_eq(v->empty_dir->medium, "Memory");
}

bool pod_has_volume_in_memory(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++)
        if (volume_is_in_memory(&pod->spec.volumes.items[i]))
            return true;
    return false;
}

bool volume_has_content(const struct k8s_volume *v)
{
    return v->config_map || v->secret || v->downward_api || v->projected;
}

bool pod_volume_is_external(const struct k8s_pod *pod, const char *volume)
{
    const struct k8s_volume *v = k8s_pod_find_volume(pod, volume);

    if (v && !v->empty_dir && !v->image && !volume_has_content(v))
        return true;
    return k8s_pod_volume_uses(pod, volume) & K8S_VOLUME_BIDIRECTIONAL;
}

const char *pod_volume_to_own(const struct k8s_pod *pod)
{
    bool has_group = pod->spec.security_context && pod->spec.security_context->fs_group.has;
    for (size_t i = 0; has_group && i < pod->spec.volumes.len; i++)
        if (pod->spec.volumes.items[i].persistent_volume_claim || pod->spec.volumes.items[i].ephemeral)
            return pod->spec.volumes.items[i].name;
    return NULL;
}

static int compare_volume_positions(const void *a, const void *b)
{
    const struct k8s_volume *x = *(const struct k8s_volume *const *)a;
    const struct k8s_volume *y = *(const struct k8s_volume *const *)b;

    return (x > y) - (x < y);
}

const struct k8s_volume **container_image_volumes(const struct k8s_pod *pod, const struct k8s_container *c,
                                                  size_t *ret_len)
{
    const struct k8s_volume **volumes = xcalloc(c->volume_mounts.len, sizeof(const struct k8s_volume *));
    size_t len = 0;

    for (size_t i = 0; i < c->volume_mounts.len; i++) {
        const struct k8s_volume *v = container_volume_at(pod, c, i);

        if (v && v->image)
            volumes[len++] = v;
    }
    qsort(volumes, len, sizeof(const struct k8s_volume *), compare_volume_positions);
    *ret_len = 0;
    for (size_t i = 0; i < len; i++)
        if (i == 0 || volumes[i] != volumes[i - 1])
            volumes[(*ret_len)++] = volumes[i];
    return volumes;
}

struct image_want image_of_container(const struct k8s_container *c)
{
    return (struct image_want){ str_or(c->image, ""), c->image_pull_policy, NULL };
}

struct image_want image_of_volume(const struct k8s_volume *v)
{
    return (struct image_want){ str_or(v->image->reference, ""), v->image->pull_policy, v->name };
}

bool container_image_at(const struct k8s_pod *pod, const struct k8s_container *c, size_t i, struct image_want *ret)
{
    size_t len;

    *ret = image_of_container(c);
    if (i == 0)
        return true;
    AUTO(free) const struct k8s_volume **volumes = container_image_volumes(pod, c, &len);

    if (i > len)
        return false;
    *ret = image_of_volume(volumes[i - 1]);
    return true;
}

static enum restart_policy restart_policy_from(const char *name, enum restart_policy fallback)
{
    static const char *const names[RESTART_POLICY_NR] = {
        [RESTART_ALWAYS] = "Always",
        [RESTART_ON_FAILURE] = "OnFailure",
        [RESTART_NEVER] = "Never",
    };
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (str_eq(names[i], name))
            return (enum restart_policy)i;
    return fallback;
}

int mount_recursive_readonly(const struct k8s_volume_mount *m, bool *ret, struct err *err)
{
    static const char failed[] = "failed to resolve recursive read-only mode";
    const char *mode = m->recursive_read_only, *propagation = m->mount_propagation;
    *ret = false;
    if (str_empty(mode) || str_eq(mode, "Disabled"))
        return 0;
    if (!m->read_only)
        return err_set(err, -EINVAL, "%s: volume \"%s\" requested recursive read-only mode, but it is not read-only",
                       failed, m->name);
    if (!str_empty(propagation) && !str_eq(propagation, "None"))
        return err_set(err, -EINVAL,
                       "%s: volume \"%s\" requested recursive read-only mode, but it is not compatible with "
                       "propagation \"%s\"",
                       failed, m->name, propagation);
    *ret = str_eq(mode, "Enabled") || str_eq(mode, "IfPossible");
    return *ret ? 0 : err_set(err, -EINVAL, "%s: unknown recursive read-only mode \"%s\"", failed, mode);
}

enum restart_policy pod_restart_policy(const struct k8s_pod *pod)
{
    return restart_policy_from(pod->spec.restart_policy, RESTART_ALWAYS);
}

static bool rule_matches(const struct k8s_container_restart_rule *rule, int exit_code)
{
    if (!rule->exit_codes)
        return false;
    bool in = false;
    for (size_t i = 0; i < rule->exit_codes->values.len; i++)
        in = in || rule->exit_codes->values.items[i] == exit_code;
    return str_eq(rule->exit_codes->operator, "NotIn") ? !in : in;
}

const struct k8s_container_restart_rule *container_restart_rule(const struct container_ref *c, int exit_code)
{
    for (size_t i = 0; i < c->spec->restart_policy_rules.len; i++)
        if (rule_matches(&c->spec->restart_policy_rules.items[i], exit_code))
            return &c->spec->restart_policy_rules.items[i];
    return NULL;
}

bool container_restarts(const struct k8s_pod *pod, const struct container_ref *c, int exit_code)
{
    if (c->kind == CONTAINER_EPHEMERAL)
        return false;
    if (c->kind == CONTAINER_INIT && exit_code == 0) /* Its success is final, whatever its rules say. */
        return false;
    if (container_restart_rule(c, exit_code)) /* there is no rule that says no */
        return true;
    enum restart_policy policy = restart_policy_from(c->spec->restart_policy, pod_restart_policy(pod));
    if (c->kind == CONTAINER_INIT)
        return exit_code != 0 && policy != RESTART_NEVER;
    return policy == RESTART_ALWAYS || (policy == RESTART_ON_FAILURE && exit_code != 0);
}

bool container_restarts_unhealthy(const struct k8s_pod *pod, const struct container_ref *c)
{
    return restart_policy_from(c->spec->restart_policy, pod_restart_policy(pod)) != RESTART_NEVER;
}

#define GRACE_MAX_S (INT64_C(100) * 365 * 24 * 3600)

int64_t grace_period_ms(int64_t seconds)
{
    return seconds <= 0 ? 0 : (seconds < GRACE_MAX_S ? seconds : GRACE_MAX_S) * 1000;
}

int64_t grace_period_end_ns(int64_t start_ns, int64_t grace_ms)
{
    return start_ns + (grace_ms < GRACE_MAX_S * 1000 ? grace_ms : GRACE_MAX_S * 1000) * NS_PER_MS;
}

int64_t spec_grace_ms(const struct k8s_pod *pod)
{
    enum { DEFAULT_GRACE_S = 30 };
    int64_t s = DEFAULT_GRACE_S;
    if (pod && pod->spec.termination_grace_period_seconds.has)
        s = pod->spec.termination_grace_period_seconds.value;
    return grace_period_ms(s);
}
