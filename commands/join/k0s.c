/* SPDX-License-Identifier: Apache-2.0 */
/* k0s.c - joins with a k0s token, which contains the server, its CA and a bootstrap token. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "join/join.h"
#include "k8s/config_map.h"
#include "k8s/version.h"

static int k0s_parse(struct join *j, struct err *err)
{
    if (k0s_token_parse(j->token, j->arena, &j->target, err) < 0)
        return err_wrap(err, "%s", j->token_source);
    j->target.server = str_or(j->address, j->target.server);
    return 0;
}

static int k0s_take_profile(struct join *j, const struct k8s_config_map *profile, struct err *err)
{
    const char *name = str_or(profile->metadata.name, "worker-config");

    j->is_k0s = true;
    /* k0s counts tainted nodes when it scales CoreDNS, so a replica could stay Pending and stall its rollouts. */
    buf_puts(&j->settings.own, "registerTaint: false\n");
    if (k0s_profile_translate(&profile->data, &j->settings, err) < 0)
        return err_wrap(err, "%s", name);
    return join_take_kubelet_config(j, name, str_or(json_map_get(&profile->data, "kubeletConfiguration"), ""), err);
}

/* The leading controller writes the profiles for its own version. During an upgrade, that can differ by one from this
 * server's. A token may read only the profiles that exist. -ENOENT means that there is none. */
static int k0s_read_settings(struct join *j, struct err *err)
{
    static const int skews[] = { 0, -1, 1 };
    const char *profile = str_or(j->profile, "default");
    enum k8s_outcome outcome;
    AUTO(k8s_object_unref) struct k8s_object *o = join_read(j, &j->target, NULL, &outcome, err);
    const int minor = o ? k8s_version_minor(K8S_OBJECT_AS(o, k8s_version)) : K8S_MINOR_NEWEST;

    if (!o && outcome != K8S_FORBIDDEN)
        return err_wrap(err, "read the version");
    for (size_t i = 0; i < ARRAY_LEN(skews); i++) {
        const char *name = arena_printf(j->arena, "worker-config-%s-1.%d", profile, minor + skews[i]);
        AUTO(k8s_object_unref)
        struct k8s_object *map = join_read(j, &j->target, JOIN_CONFIG_MAP("kube-system", name), &outcome, err);

        if (map)
            return k0s_take_profile(j, K8S_OBJECT_AS(map, k8s_config_map), err);
        if (outcome != K8S_NOT_FOUND && outcome != K8S_FORBIDDEN)
            return err_wrap(err, "read %s", name);
    }
    return err_set(err, -ENOENT, "the cluster has no worker profile \"%s\" for Kubernetes 1.%d, or is still starting",
                   profile, minor);
}

const struct join_kind join_k0s = {
    .token_command = "k0s token create --role worker",
    .parse = k0s_parse,
    .is_other_cluster = join_names_other_authority,
    .read_settings = k0s_read_settings,
    .enroll = join_enroll_by_request,
};
