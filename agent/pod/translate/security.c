/* SPDX-License-Identifier: Apache-2.0 */
/* security.c - the privileges of a container: its own securityContext, and the pod's for the fields that it omits. */
#include <errno.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/str.h"
#include "decide/app_armor.h"
#include "k8s/persistent_volume.h"
#include "pod/selinux.h"
#include "translate/translate.h"

static const struct k8s_security_context no_context;
static const struct k8s_pod_security_context no_pod_context;

static const struct k8s_security_context *own(const struct container_ref *c)
{
    return c->spec->security_context ? c->spec->security_context : &no_context;
}

static const struct k8s_pod_security_context *shared(const struct k8s_pod *pod)
{
    return pod->spec.security_context ? pod->spec.security_context : &no_pod_context;
}

static struct opt_i64 run_as_user(const struct k8s_pod *pod, const struct container_ref *c)
{
    return own(c)->run_as_user.has ? own(c)->run_as_user : shared(pod)->run_as_user;
}

static struct opt_i64 run_as_group(const struct k8s_pod *pod, const struct container_ref *c)
{
    return own(c)->run_as_group.has ? own(c)->run_as_group : shared(pod)->run_as_group;
}

static bool must_not_be_root(const struct k8s_pod *pod, const struct container_ref *c)
{
    struct opt_bool rule = own(c)->run_as_non_root.has ? own(c)->run_as_non_root : shared(pod)->run_as_non_root;
    return rule.has && rule.value;
}

bool translate_needs_image_user(const struct k8s_pod *pod, const struct container_ref *c)
{
    return must_not_be_root(pod, c) && !run_as_user(pod, c).has;
}

#define REFUSE(err, ...) err_set_reason(err, -EPERM, reason_name(REASON_CONFIG_ERROR), __VA_ARGS__)

static int check_non_root(const struct translate_container_in *in, struct err *err)
{
    struct opt_i64 user = run_as_user(in->pod, &in->ref);
    const char *container = in->ref.spec->name;
    char pod[640];
    if (!must_not_be_root(in->pod, &in->ref))
        return 0;
    (void)snprintf(pod, sizeof(pod), "%s_%s(%s)", in->pod->metadata.name, in->pod->metadata.namespace,
                   in->pod->metadata.uid);
    if (user.has && user.value == 0)
        return REFUSE(err, "container's runAsUser breaks non-root policy (pod: \"%s\", container: %s)", pod, container);
    if (user.has)
        return 0;
    if (!in->image_has_uid && !str_empty(in->image_username))
        return REFUSE(err,
                      "container has runAsNonRoot and image has non-numeric user (%s), cannot verify "
                      "user is non-root (pod: \"%s\", container: %s)",
                      in->image_username, pod, container);
    if (!in->image_has_uid || in->image_uid == 0)
        return REFUSE(err,
                      "container has runAsNonRoot and image will run as root (pod: \"%s\", container: "
                      "%s)",
                      pod, container);
    return 0;
}

/* Returns the group that may access a claim's PersistentVolume, or -1. */
static int64_t annotated_group(const struct translate_container_in *in, const struct k8s_volume *v)
{
    const struct k8s_persistent_volume *pv =
        K8S_OBJECT_AS(fetched_persistent_volume(in->fetched, v), k8s_persistent_volume);
    const char *text = pv ? json_map_get(&pv->metadata.annotations, "pv.beta.kubernetes.io/gid") : NULL;
    int64_t gid;

    return text && pod_uses_volume(in->pod, v->name) && str_to_i64(text + (*text == '+'), 0, INT32_MAX, &gid) == 0 ? gid
                                                                                                                   : -1;
}

/* Returns false if the set has the group already. */
static bool group_set_add(struct map *set, int64_t gid)
{
    char key[24];

    (void)snprintf(key, sizeof(key), "%lld", (long long)gid);
    return !map_put(set, key, set);
}

/* Appends the groups of the PersistentVolumes that ids lacks. Returns its new length. */
static size_t add_volume_groups(const struct translate_container_in *in, int64_t *ids, size_t len)
{
    AUTO(map_done) struct map known = MAP_INIT;
    size_t known_len = 0;

    for (size_t i = 0; i < in->pod->spec.volumes.len; i++) {
        const int64_t gid = annotated_group(in, &in->pod->spec.volumes.items[i]);

        if (gid < 0)
            continue;
        while (known_len < len)
            (void)group_set_add(&known, ids[known_len++]);
        if (group_set_add(&known, gid))
            ids[len++] = gid;
    }
    return len;
}

static int groups(const struct translate_container_in *in, struct arena *arena, struct rt_security *ret)
{
    const struct k8s_pod_security_context *pod = shared(in->pod);
    size_t len = pod->supplemental_groups.len;
    int64_t *ids = arena_alloc(arena, (len + 1 + in->pod->spec.volumes.len) * sizeof(*ids));
    if (!ids)
        return -E2BIG;
    for (size_t i = 0; i < len; i++)
        ids[i] = pod->supplemental_groups.items[i];
    if (pod->fs_group.has)
        ids[len++] = pod->fs_group.value;
    len = add_volume_groups(in, ids, len);
    ret->supplemental_groups = ids;
    ret->supplemental_groups_len = len;
    ret->supplemental_groups_strict = str_eq(pod->supplemental_groups_policy, "Strict");
    return 0;
}

static void seccomp(const struct translate_container_in *in, struct arena *arena, struct rt_security *ret)
{
    const struct k8s_seccomp_profile *profile = own(&in->ref)->seccomp_profile ? own(&in->ref)->seccomp_profile
                                                                               : shared(in->pod)->seccomp_profile;
    ret->seccomp = in->settings->seccomp_default && !ret->privileged ? RT_SECCOMP_RUNTIME_DEFAULT
                                                                     : RT_SECCOMP_UNCONFINED;
    if (!profile || ret->privileged)
        return;
    if (str_eq(profile->type, "RuntimeDefault"))
        ret->seccomp = RT_SECCOMP_RUNTIME_DEFAULT;
    else if (str_eq(profile->type, "Unconfined"))
        ret->seccomp = RT_SECCOMP_UNCONFINED;
    else if (str_eq(profile->type, "Localhost")) {
        ret->seccomp = RT_SECCOMP_LOCALHOST;
        ret->seccomp_localhost_path =
            arena_printf(arena, "%s/%s", in->settings->seccomp_dir, str_or(profile->localhost_profile, ""));
    }
}

static void choose_app_armor(const struct translate_container_in *in, struct rt_security *ret)
{
    const struct k8s_app_armor_profile profile = container_app_armor(in->pod, in->ref.spec);

    if (!profile.type)
        return;
    if (str_eq(profile.type, "Unconfined"))
        ret->app_armor = RT_APP_ARMOR_UNCONFINED;
    else if (str_eq(profile.type, "Localhost")) {
        ret->app_armor = RT_APP_ARMOR_LOCALHOST;
        ret->app_armor_profile = profile.localhost_profile;
    } else if (!in->settings->node.app_armor_optional) {
        ret->app_armor = RT_APP_ARMOR_RUNTIME_DEFAULT;
    }
}

int translate_security(const struct translate_container_in *in, struct arena *arena, struct rt_security *ret,
                       struct err *err)
{
    const struct k8s_security_context *c = own(&in->ref);
    struct opt_i64 user = run_as_user(in->pod, &in->ref), group = run_as_group(in->pod, &in->ref);
    const enum rt_namespace_mode pid = translate_pid_mode(&in->pod->spec);
    int r = check_non_root(in, err);
    if (r < 0)
        return r;
    *ret = (struct rt_security){
        .privileged = c->privileged.has && c->privileged.value,
        .readonly_rootfs = c->read_only_root_filesystem.has && c->read_only_root_filesystem.value,
        .no_new_privs = c->allow_privilege_escalation.has && !c->allow_privilege_escalation.value,
        .has_uid = user.has,
        .uid = user.value,
        .not_root = must_not_be_root(in->pod, &in->ref), /* what check_non_root() could not see is refused there */
        .has_gid = group.has,
        .gid = group.value,
        .selinux = pod_selinux_options(in->pod, in->ref.spec),
        .unmasked_proc = str_eq(c->proc_mount, "Unmasked"),
        .pid = in->ref.target && pid == RT_NS_CONTAINER ? RT_NS_TARGET : pid,
        .target_container_id = arena_strdup(arena, in->target_id),
    };
    if (in->ref.target && !in->target_id)
        return REFUSE(err, "unable to find target container %s", in->ref.target);
    if (c->capabilities) {
        const struct k8s_capabilities *caps = c->capabilities;
        ret->add_capabilities = (struct rt_strings){ caps->add.items, caps->add.len };
        ret->drop_capabilities = (struct rt_strings){ caps->drop.items, caps->drop.len };
    }
    seccomp(in, arena, ret);
    choose_app_armor(in, ret);
    if (groups(in, arena, ret) < 0)
        return REFUSE(err, "the security context is too large");
    return 0;
}
