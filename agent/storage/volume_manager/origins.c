/* SPDX-License-Identifier: Apache-2.0 */
#include "origins.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"

/* An automount has not got its real type yet. Those of the system itself are local. */
static bool mount_is_remote(const struct mount_entry *m)
{
    static const char *const types[] = {
        "nfs",  "nfs4",  "cifs",           "smb3",           "ceph",         "lustre",     "gpfs",      "beegfs",
        "gfs2", "ocfs2", "fuse.glusterfs", "fuse.ceph-fuse", "fuse.juicefs", "fuse.sshfs", "fuse.s3fs", "fuse.rclone",
    };

    if (str_eq(m->type, "autofs"))
        return !path_is_within(m->point, "/proc") && !path_is_within(m->point, "/boot") && !str_eq(m->point, "/efi");
    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (str_eq(m->type, types[i]))
            return true;
    return false;
}

struct remote_mounts {
    const char *root_dir;
    char **points;
};

/* A diskless machine has its root to itself, and the mounts in the root directory belong to other pods. */
static void add_if_remote(const struct mount_entry *m, void *user)
{
    struct remote_mounts *mounts = user;

    if (mount_is_remote(m) && !str_eq(m->point, "/") && !path_is_within(m->point, mounts->root_dir))
        strv_push(&mounts->points, m->point);
}

/* If the table cannot be read, each path may be remote. */
static char **list_remote_mounts(const char *root_dir)
{
    struct remote_mounts mounts = { .root_dir = root_dir, .points = strv_new() };

    if (mount_table_each(NULL, add_if_remote, &mounts, NULL) < 0)
        strv_push(&mounts.points, "/");
    return mounts.points;
}

/* A container also gets the mounts below its hostPath. */
static bool path_reaches_mount(const char *path, char *const *points)
{
    AUTO(free) char *clean = path_clean(str_or(path, "/"));

    for (; *points; points++)
        if (path_is_within(clean, *points) || path_is_within(*points, clean))
            return true;
    return false;
}

void volume_origins_find(const char *root_dir, const struct k8s_pod *pod, const struct fetched_set *claimed,
                         struct volume_origin *origins)
{
    AUTO(strv_free) char **remote_mounts = NULL;

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *volume = &pod->spec.volumes.items[i];
        const struct k8s_persistent_volume *pv =
            K8S_OBJECT_AS(fetched_persistent_volume(claimed, volume), k8s_persistent_volume);
        const struct k8s_host_path_volume_source *host_path = pv ? pv->spec.host_path : volume->host_path;

        origins[i] = (struct volume_origin){ .claimed = pv };
        if (!host_path)
            continue;
        if (!remote_mounts)
            remote_mounts = list_remote_mounts(root_dir);
        origins[i].has_remote_path = path_reaches_mount(host_path->path, remote_mounts);
    }
}
