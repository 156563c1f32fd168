/* SPDX-License-Identifier: Apache-2.0 */
/* targets.c - read-only questions about the volumes of one pod. */
#include "base/str.h"
#include "csi_private.h"

bool csi_knows(const struct csi *c, const char *uid)
{
    return map_get(&c->pods, uid);
}

bool csi_has_target(const struct csi *c, const char *uid, const char *persistent_volume)
{
    const struct csi_pod *pod = map_get(&c->pods, uid);
    struct csi_mount *t;

    if (!pod)
        return false;
    list_each(t, &pod->targets, struct csi_mount, pod_node) {
        if (str_eq(t->record.name, persistent_volume))
            return true;
    }
    return false;
}

const struct err *csi_set_up_error(const struct csi *c, const char *uid, const char *name)
{
    const struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    return t && t->set_up_err.code ? &t->set_up_err : NULL;
}

const char *csi_published(const struct csi *c, const char *uid, const char *name, bool *ret_to_own)
{
    const struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    if (!t || t->path.state != CSI_MOUNTED || t->path.goal != CSI_KEEP)
        return NULL;
    *ret_to_own = t->needs_fs_group;
    return t->record.path;
}

bool csi_is_setting_up(const struct csi *c, const char *uid, const char *name)
{
    const struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    return t && t->path.goal == CSI_SET_UP;
}

struct csi_publication csi_last_publication(const struct csi *c, const char *uid, const char *name)
{
    const struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    return t ? t->publication : (struct csi_publication){ .number = 0 };
}

bool csi_volume_stats(const struct csi *c, const char *uid, const char *name, struct volume_room *ret)
{
    const struct csi_mount *t = csi_find_target(c, uid, NULL, name);

    if (t && t->has_stats)
        *ret = t->stats;
    return t && t->has_stats;
}
