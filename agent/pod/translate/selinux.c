/* SPDX-License-Identifier: Apache-2.0 */
#include "pod/selinux.h"

#include "base/str.h"
#include "decide/containers.h"

static bool names_label_part(const struct k8s_se_linux_options *o)
{
    return o && !(str_empty(o->user) && str_empty(o->role) && str_empty(o->type) && str_empty(o->level));
}

static const struct k8s_se_linux_options *effective_selinux_options(const struct k8s_pod *pod,
                                                                    const struct k8s_container *container)
{
    const struct k8s_security_context *own = container ? container->security_context : NULL;
    const struct k8s_pod_security_context *shared = pod->spec.security_context;

    if (own && names_label_part(own->se_linux_options))
        return own->se_linux_options;
    return shared && names_label_part(shared->se_linux_options) ? shared->se_linux_options : NULL;
}

struct rt_selinux_options pod_selinux_options(const struct k8s_pod *pod, const struct k8s_container *container)
{
    const struct k8s_se_linux_options *o = effective_selinux_options(pod, container);

    if (!o)
        return (struct rt_selinux_options){ .user = NULL };
    return (struct rt_selinux_options){ .user = str_or(o->user, NULL),
                                        .role = str_or(o->role, NULL),
                                        .type = str_or(o->type, NULL),
                                        .level = str_or(o->level, NULL) };
}

bool pod_has_selinux_options(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++)
        if (effective_selinux_options(pod, containers_at(pod, i).spec))
            return true;
    return false;
}

bool volume_needs_relabel(const struct k8s_volume *volume, const struct k8s_persistent_volume *pv)
{
    if (volume->persistent_volume_claim && volume->persistent_volume_claim->read_only)
        return false;
    if (pv)
        return pv->spec.local || pv->spec.csi;
    if (volume->csi)
        return !volume->csi->read_only.value;
    return volume->empty_dir || volume_has_content(volume);
}

static bool has_volume_mount(const struct k8s_container *c, const char *volume)
{
    for (size_t i = 0; i < c->volume_mounts.len; i++)
        if (str_eq(c->volume_mounts.items[i].name, volume))
            return true;
    return false;
}

bool pod_volume_selinux_options(const struct k8s_pod *pod, const char *volume, struct rt_selinux_options *ret)
{
    const struct k8s_pod_security_context *shared = pod->spec.security_context;
    bool found = false;

    if (shared && str_eq(shared->se_linux_change_policy, "Recursive"))
        return false;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;

        if (!has_volume_mount(c, volume))
            continue;
        const struct rt_selinux_options own = pod_selinux_options(pod, c);
        if (!own.level)
            return false;
        if (found && !(str_eq(own.level, ret->level) && str_eq(own.user, ret->user)))
            return false;
        *ret = own;
        found = true;
    }
    return found;
}
