/* SPDX-License-Identifier: Apache-2.0 */
/* security_validate.c - the rules for security contexts, and for the annotations that preceded them. */
#include <string.h>

#include "base/str.h"
#include "create.h"
#include "k8s/pod.h"
#include "validate.h"

#define PROFILE_TYPES       "Localhost|RuntimeDefault|Unconfined"
#define LOCALHOST           "localhost/"
#define POD_SECCOMP         "seccomp.security.alpha.kubernetes.io/pod"
#define CONTAINER_SECCOMP   "container.seccomp.security.alpha.kubernetes.io/"
#define CONTAINER_APP_ARMOR "container.apparmor.security.beta.kubernetes.io/"

static bool has_own_users(const struct k8s_pod_spec *spec)
{
    return spec->host_users.has && !spec->host_users.value;
}

static bool runs_on(const struct validation *v, const char *os)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);

    return spec->os && str_eq(spec->os->name, os);
}

/* For a pod, a container, and their security contexts. */
static void check_os(const struct validation *v)
{
    if (runs_on(v, "linux"))
        forbid_fields(v, "windowsOptions", "windows options cannot be set for a linux pod");
    if (runs_on(v, "windows"))
        forbid_fields(v,
                      "hostUsers|hostPID|hostIPC|shareProcessNamespace|resources|appArmorProfile|seLinuxOptions|"
                      "seLinuxChangePolicy|seccompProfile|fsGroup|fsGroupChangePolicy|sysctls|runAsUser|runAsGroup|"
                      "supplementalGroups|supplementalGroupsPolicy|capabilities|readOnlyRootFilesystem|privileged|"
                      "allowPrivilegeEscalation|procMount",
                      "cannot be set for a windows pod");
}

/* ---- profiles ---- */

static void check_profile(const struct validation *v, const char *what, const char *type, const char *profile)
{
    if (str_eq(type, "Localhost") && !profile)
        refuse(v, "localhostProfile", "Required value: must be set when %s type is Localhost", what);
    if (!str_eq(type, "Localhost") && profile)
        refuse(v, "localhostProfile", "Invalid value: \"%s\": can only be set when %s type is Localhost", profile,
               what);
}

static void check_seccomp(const struct validation *v)
{
    const struct k8s_seccomp_profile *p = v->value;

    check_profile(v, "seccomp", p->type, p->localhost_profile);
}

static void check_app_armor(const struct validation *v)
{
    const struct k8s_app_armor_profile *p = v->value;

    check_profile(v, "AppArmor", p->type, p->localhost_profile);
    require_if(str_eq(p->localhost_profile, ""), v, "localhostProfile", "");
}

static void check_annotation_agrees(const struct validation *v, const struct json_map *annotations, const char *key,
                                    const char *type, const char *profile)
{
    const char *value = json_map_get(annotations, key);
    const bool agrees = str_eq(type, "Unconfined") ? str_eq(value, "unconfined")
                        : str_eq(type, "RuntimeDefault")
                            ? is_in_choices(value, "runtime/default|docker/default")
                            : value && str_has_prefix(value, LOCALHOST) && str_eq(value + strlen(LOCALHOST), profile);

    forbid_if(value && !agrees, v, FIELD("metadata.annotations[%s]", key),
              "the profiles in the annotation and in the securityContext must match");
}

static void check_profile_annotation(const struct validation *v, const struct json_pair *a,
                                     const struct k8s_pod_spec *spec)
{
    const char *field = FIELD("metadata.annotations[%s]", a->key);
    const bool local = str_has_prefix(a->value, LOCALHOST);

    if (str_eq(a->key, POD_SECCOMP) || str_has_prefix(a->key, CONTAINER_SECCOMP)) {
        if (local)
            check_format(v, field, a->value + strlen(LOCALHOST), &descending_path_format);
        else
            check_choice(v, field, a->value, "runtime/default|docker/default|unconfined|" LOCALHOST "PATH");
    }
    if (!str_has_prefix(a->key, CONTAINER_APP_ARMOR))
        return;
    invalid_if(!pod_has_container(spec, a->key + strlen(CONTAINER_APP_ARMOR)), v, field, "container not found");
    if (!local && *a->value)
        check_choice(v, field, a->value, "runtime/default|unconfined|" LOCALHOST "NAME");
}

void check_profile_annotations(const struct validation *v, const struct json_map *annotations,
                               const struct k8s_pod_spec *spec)
{
    const struct k8s_pod_security_context *pod = spec->security_context;

    for (size_t i = 0; i < annotations->len; i++)
        check_profile_annotation(v, &annotations->items[i], spec);
    if (pod && pod->seccomp_profile)
        check_annotation_agrees(v, annotations, POD_SECCOMP, pod->seccomp_profile->type,
                                pod->seccomp_profile->localhost_profile);
    for (size_t i = 0; i < pod_containers_len(spec); i++) {
        const char *name = str_or(pod_container_at(spec, i)->name, "");
        const struct k8s_security_context *own = pod_container_at(spec, i)->security_context;
        const struct k8s_app_armor_profile *app_armor = own ? own->app_armor_profile : NULL;
        if (own && own->seccomp_profile)
            check_annotation_agrees(v, annotations, FIELD(CONTAINER_SECCOMP "%s", name), own->seccomp_profile->type,
                                    own->seccomp_profile->localhost_profile);
        if (!app_armor && pod && !ENCLOSING(v, k8s_pod)) /* In a pod, the annotation becomes the container's field. */
            app_armor = pod->app_armor_profile;
        if (app_armor)
            check_annotation_agrees(v, annotations, FIELD(CONTAINER_APP_ARMOR "%s", name), app_armor->type,
                                    app_armor->localhost_profile);
    }
}

/* ---- contexts ---- */

static void check_container_context(const struct validation *v)
{
    const struct k8s_security_context *c = v->value;

    if (str_eq(c->proc_mount, "Unmasked") && !has_own_users(ENCLOSING(v, k8s_pod_spec)))
        refuse_value(v, "procMount", "Unmasked", "`hostUsers` must be false to use `Unmasked`");
    if (!c->allow_privilege_escalation.has || c->allow_privilege_escalation.value)
        return;
    invalid_if(opt_is_true(c->privileged), v, "",
               "cannot set `allowPrivilegeEscalation` to false and `privileged` to true");
    invalid_if(c->capabilities && STRINGS_HAVE(c->capabilities->add, "CAP_SYS_ADMIN"), v, "",
               "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN");
}

static void check_sysctl(const struct validation *v)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);
    const char *written = ((const struct k8s_sysctl *)v->value)->name;
    char name[FIELD_BYTES];

    (void)field_path(name, "%s", str_or(written, ""));
    for (char *slash = name; (slash = strchr(slash, '/'));)
        *slash = '.';
    if (spec->host_network && str_has_prefix(name, "net."))
        refuse_value(v, "name", written, "may not be specified when 'hostNetwork' is true");
    if (spec->host_ipc &&
        (str_has_prefix(name, "fs.mqueue.") ||
         is_in_choices(name, "kernel.sem|kernel.shm|kernel.shmall|kernel.shmmax|kernel.shmmni|"
                             "kernel.shm_rmid_forced|kernel.msg|kernel.msgmax|kernel.msgmnb|kernel.msgmni")))
        refuse_value(v, "name", written, "may not be specified when 'hostIPC' is true");
}

static void check_pod_namespaces(const struct validation *v)
{
    const struct k8s_pod_spec *spec = ENCLOSING(v, k8s_pod_spec);

    if (has_own_users(spec))
        forbid_fields(v, "hostNetwork|hostPID|hostIPC|volumeDevices", "when `hostUsers` is false");
    if (v->value == spec && spec->host_pid && opt_is_true(spec->share_process_namespace))
        refuse_value(v, "shareProcessNamespace", "true", "ShareProcessNamespace and HostPID cannot both be enabled");
}

const struct rule security_rules[] = {
    CHECK(k8s_pod_spec, check_pod_namespaces),
    CHECK(k8s_pod_spec, check_os),
    CHECK(k8s_container, check_pod_namespaces),
    RANGE(k8s_pod_security_context, "runAsUser|runAsGroup|fsGroup|supplementalGroups", NULLABLE, 0, INT32_MAX),
    CHOICE(k8s_pod_security_context, "fsGroupChangePolicy", NULLABLE, "Always|OnRootMismatch"),
    CHOICE(k8s_pod_security_context, "supplementalGroupsPolicy", NULLABLE, "Merge|Strict"),
    CHOICE(k8s_pod_security_context, "seLinuxChangePolicy", NULLABLE, "MountOption|Recursive"),
    UNIQUE(k8s_pod_security_context, "sysctls", "name"),
    CHECK(k8s_pod_security_context, check_os),
    FORMAT(k8s_sysctl, "name", REQUIRED, sysctl_name),
    CHECK(k8s_sysctl, check_sysctl),
    RANGE(k8s_security_context, "runAsUser|runAsGroup", NULLABLE, 0, INT32_MAX),
    CHOICE(k8s_security_context, "procMount", NULLABLE, "Default|Unmasked"),
    CHECK(k8s_security_context, check_container_context),
    CHECK(k8s_security_context, check_os),
    CHOICE(k8s_seccomp_profile, "type", REQUIRED, PROFILE_TYPES),
    FORMAT(k8s_seccomp_profile, "localhostProfile", OPTIONAL, descending_path),
    CHECK(k8s_seccomp_profile, check_seccomp),
    CHOICE(k8s_app_armor_profile, "type", REQUIRED, PROFILE_TYPES),
    FORMAT(k8s_app_armor_profile, "localhostProfile", OPTIONAL, unpadded),
    CHECK(k8s_app_armor_profile, check_app_armor),
    { .type = NULL },
};
