/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/features.h"

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "decide/resources.h"
#include "decide_private.h"

/* ---- Containers ---- */

static bool is_oci_profile(const struct k8s_seccomp_profile *profile)
{
    return profile && str_eq(profile->type, "OCI");
}

static bool container_has_oci_profile(const struct k8s_container *c)
{
    return c->security_context && is_oci_profile(c->security_context->seccomp_profile);
}

static bool container_has_cgroup_options(const struct k8s_container *c)
{
    const struct k8s_cgroup_options *options = c->security_context ? c->security_context->cgroup_options : NULL;

    return options && options->mount_mode;
}

static bool container_selects_cgroup_namespace(const struct k8s_container *c)
{
    return c->host_cgroup_namespace.has;
}

static bool container_has_bind_options(const struct k8s_container *c)
{
    for (size_t i = 0; i < c->volume_mounts.len; i++)
        if (c->volume_mounts.items[i].bind_mount_options.len)
            return true;
    return false;
}

/* ---- Pods ---- */

static bool pod_has_oci_profile(const struct k8s_pod *pod)
{
    return pod->spec.security_context && is_oci_profile(pod->spec.security_context->seccomp_profile);
}

bool pod_has_pids_limit(const struct k8s_pod *pod)
{
    return pod->spec.resources && k8s_resource_list_get(&pod->spec.resources->limits, "pids");
}

bool pod_is_isolated(const struct k8s_pod *pod)
{
    return !str_eq(str_or(pod->spec.pod_network, "Default"), "Default");
}

static bool pod_has_extra_resources(const struct k8s_pod *pod)
{
    return pod->status.extra_node_allocatable_resources.len > 0;
}

static bool pod_has_own_users_on_host_network(const struct k8s_pod *pod)
{
    return pod->spec.host_network && pod_has_own_users(pod);
}

static bool projection_has_mldsa_key(const struct k8s_projected_volume_source *projected)
{
    for (size_t i = 0; i < projected->sources.len; i++) {
        const struct k8s_volume_projection *source = &projected->sources.items[i];

        if (source->pod_certificate && str_has_prefix(str_or(source->pod_certificate->key_type, ""), "MLDSA"))
            return true;
    }
    return false;
}

static bool pod_has_mldsa_key(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];

        if (volume->projected && projection_has_mldsa_key(volume->projected))
            return true;
    }
    return false;
}

/* ---- The table ---- */

/* Sorted by name, as in the kubelet's message. The API server itself refuses the updates that need a feature. */
static const struct feature {
    const char *name;
    bool (*is_needed_by_pod)(const struct k8s_pod *pod);
    bool (*is_needed_by_container)(const struct k8s_container *c);
} features[] = {
    { "CgroupNamespacesSupport", NULL, container_selects_cgroup_namespace },
    { "CgroupOptions", NULL, container_has_cgroup_options },
    { "DRAExtraNodeAllocatableResources", pod_has_extra_resources, NULL },
    { "NetworkIsolatedPods", pod_is_isolated, NULL },
    { "PodCertificateMLDSA", pod_has_mldsa_key, NULL },
    { "RestartAllContainersOnContainerExits", pod_may_restart_all, NULL },
    { "SecurityProfileOCI", pod_has_oci_profile, container_has_oci_profile },
    { "UserNamespacesHostNetworkSupport", pod_has_own_users_on_host_network, NULL },
    { "VolumeBindMountOptions", NULL, container_has_bind_options },
};

static bool feature_is_needed(const struct feature *feature, const struct k8s_pod *pod)
{
    if (feature->is_needed_by_pod && feature->is_needed_by_pod(pod))
        return true;
    if (!feature->is_needed_by_container)
        return false;
    for (size_t i = 0; i < containers_len(pod); i++)
        if (feature->is_needed_by_container(containers_at(pod, i).spec))
            return true;
    return false;
}

static bool feature_is_declared(const struct feature *feature, const char *const *declared)
{
    for (size_t i = 0; declared && declared[i]; i++)
        if (str_eq(declared[i], feature->name))
            return true;
    return false;
}

const char *features_list_missing(const struct k8s_pod *pod, const char *const *declared, struct arena *arena)
{
    const char *missing = NULL;

    for (size_t i = 0; i < ARRAY_LEN(features); i++) {
        const struct feature *feature = &features[i];

        if (feature_is_declared(feature, declared) || !feature_is_needed(feature, pod))
            continue;
        missing = missing ? arena_printf(arena, "%s, %s", missing, feature->name) : feature->name;
    }
    return missing;
}

const char *container_unsupported_field(const struct k8s_pod *pod, const struct k8s_container *c)
{
    const bool has_own_profile = c->security_context && c->security_context->seccomp_profile;

    if (has_own_profile ? container_has_oci_profile(c) : pod_has_oci_profile(pod))
        return "a seccompProfile of type OCI";
    if (container_has_cgroup_options(c))
        return "securityContext.cgroupOptions";
    if (container_selects_cgroup_namespace(c))
        return "hostCgroupNamespace";
    return NULL;
}
