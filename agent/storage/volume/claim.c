/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claim.c - data that outlives the pod: claims of PersistentVolumes, NFS, and the refusal of CSI drivers.
 *
 * A local directory or disk is bind-mounted into the pod's directory, where a teardown finds it like any other mount.
 * Its files are never removed here. A hostPath is passed to the runtime as it is, like a pod's own hostPath.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "base/transient.h"
#include "decide/containers.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod_index.h"
#include "kind.h"
#include "outer_claim.h"
#include "volume/mount_point.h"

const struct k8s_persistent_volume *volume_claimed(const struct volume_request *req, const struct k8s_volume *v)
{
    return K8S_OBJECT_AS(fetched_persistent_volume(req->fetched, v), k8s_persistent_volume);
}

const char *volume_shown_name(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);

    return pv ? str_or(pv->metadata.name, v->name) : v->name;
}

char *volume_mount_options(const struct k8s_persistent_volume *pv, bool readonly)
{
    const char *annotated = pv ? json_map_get(&pv->metadata.annotations, "volume.beta.kubernetes.io/mount-options")
                               : NULL;
    AUTO(strv_free) char **words = strv_split(str_or(annotated, ""), ',');
    AUTO(buf_done) struct buf options = BUF_TEXT;

    for (size_t i = 0; pv && !annotated && i < pv->spec.mount_options.len; i++)
        strv_push(&words, pv->spec.mount_options.items[i]);
    if (readonly)
        strv_push(&words, "ro");
    strv_sort(words);
    for (char **word = words; *word; word++)
        if (**word && (word == words || !str_eq(*word, word[-1])))
            buf_printf(&options, "%s%s", options.len ? "," : "", *word);
    return xstrdup(buf_str(&options));
}

/* The volumes of a pod that name the same claim share a mount. The container's mount is read-only for each that is. */
static bool is_claim_read_only(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct k8s_persistent_volume_claim_volume_source *claim = v->persistent_volume_claim;

    return claim && !k8s_pod_writes_claim(req->pod, claim->claim_name);
}

struct mount_attr volume_bind_attributes(const char *options)
{
    static const struct {
        const char *word;
        uint64_t of, set;
    } known[] = {
        { "ro", MOUNT_ATTR_RDONLY, MOUNT_ATTR_RDONLY },
        { "rw", MOUNT_ATTR_RDONLY, 0 },
        { "nosuid", MOUNT_ATTR_NOSUID, MOUNT_ATTR_NOSUID },
        { "suid", MOUNT_ATTR_NOSUID, 0 },
        { "nodev", MOUNT_ATTR_NODEV, MOUNT_ATTR_NODEV },
        { "dev", MOUNT_ATTR_NODEV, 0 },
        { "noexec", MOUNT_ATTR_NOEXEC, MOUNT_ATTR_NOEXEC },
        { "exec", MOUNT_ATTR_NOEXEC, 0 },
        { "nodiratime", MOUNT_ATTR_NODIRATIME, MOUNT_ATTR_NODIRATIME },
        { "diratime", MOUNT_ATTR_NODIRATIME, 0 },
        { "nosymfollow", MOUNT_ATTR_NOSYMFOLLOW, MOUNT_ATTR_NOSYMFOLLOW },
        { "symfollow", MOUNT_ATTR_NOSYMFOLLOW, 0 },
        { "noatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_NOATIME },
        { "relatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_RELATIME },
        { "strictatime", MOUNT_ATTR__ATIME, MOUNT_ATTR_STRICTATIME },
    };
    AUTO(strv_free) char **words = strv_split(options, ',');
    struct mount_attr attr = { 0 };

    for (char **word = words; *word; word++)
        for (size_t i = 0; i < ARRAY_LEN(known); i++)
            if (str_eq(*word, known[i].word)) {
                attr.attr_clr |= known[i].of;
                attr.attr_set = (attr.attr_set & ~known[i].of) | known[i].set;
            }
    return attr;
}

/*
 * ---- disks: a local volume whose path is a block device with files on it ----
 *
 * It is mounted once, where a kubelet does it, by programs (volume.c), and bound into each pod that has it. The pods'
 * mounts show whether it is still needed.
 */

#define PLACES "%s/plugins/kubernetes.io/local-volume/mounts"

/* Returns 1, 0 or an error. */
static int is_local_disk(const struct k8s_persistent_volume *pv, struct err *err)
{
    struct stat st;

    if (!pv->spec.local || str_eq(pv->spec.volume_mode, "Block"))
        return 0;
    return stat(pv->spec.local->path, &st) < 0 ? err_errno(err, errno, "stat %s", pv->spec.local->path)
                                               : S_ISBLK(st.st_mode);
}

static char *disk_place(const char *root_dir, const struct k8s_persistent_volume *pv)
{
    return xasprintf(PLACES "/%s", root_dir, pv->metadata.name);
}

static const char *type_of(const struct k8s_persistent_volume *pv)
{
    return str_or(pv->spec.local->fs_type, "ext4");
}

/* fd: the place, -1 if there is none. 1: the disk is mounted there; 0: programs may do that. */
static int disk_check(const char *root_dir, const struct k8s_persistent_volume *pv, int fd, struct err *err)
{
    const char *disk = pv->spec.local->path;
    struct stat root, st;

    if (fd >= 0 && is_root_of_mount(fd)) /* major 0: some file systems have no device of their own, and pass */
        return fstat(fd, &root) == 0 && stat(disk, &st) == 0 && major(root.st_dev) && root.st_dev != st.st_rdev
                   ? err_set(err, -EBUSY, "a disk other than %s is still mounted for a volume of this name", disk)
                   : 1;
    if (!path_is_name(pv->metadata.name) || !path_is_name(type_of(pv)))
        return err_set(err, -EINVAL, "the name \"%s\" or its fsType \"%s\" is not a file name",
                       str_or(pv->metadata.name, ""), type_of(pv));
    const int lent = volume_is_lent(root_dir, disk, err);
    return lent > 0 ? err_set(err, -EBUSY, "disk %s is in use by another pod, which writes to it as a raw device", disk)
                    : lent;
}

void volume_disk_task(const struct k8s_persistent_volume *pv, char *place, bool readonly, struct volume_task *ret)
{
    AUTO(free) char *options = volume_mount_options(pv, readonly);

    *ret = (struct volume_task){
        .program = PROGRAM_MAKE,
        .failure =
            xasprintf("MountVolume.MountDevice failed for volume \"%s\" : local: failed to mount device %s at %s "
                      "(fstype: %s), error ",
                      pv->metadata.name, pv->spec.local->path, place, type_of(pv)),
        .place = place,
        .source = xstrdup(pv->spec.local->path),
        .type = xstrdup(type_of(pv)),
        .options = xasprintf("%s%sdefaults", options, *options ? "," : ""),
    };
}

struct disk_search {
    const char *root_dir;
    char *places;
    struct volume_tasks *found;
    size_t cap;
};

static int add_if_unused(int dirfd, const char *name, void *user)
{
    struct disk_search *s = user;
    AUTO(free) char *place = xasprintf("%s/%s", s->places, name);

    (void)dirfd;
    if (volume_is_lent(s->root_dir, place, NULL) != 0)
        return 0;
    s->found->items = xgrow(s->found->items, &s->cap, s->found->len + 1, sizeof(*s->found->items));
    s->found->items[s->found->len++] = (struct volume_task){ .program = PROGRAM_UNMOUNT,
                                                             .failure = xstrdup("UnmountDevice failed: "),
                                                             .place = TAKE(place, NULL) };
    return 0;
}

void volumes_unused(const char *root_dir, struct volume_tasks *ret)
{
    AUTO(free) char *places = xasprintf(PLACES, root_dir);
    struct disk_search s = { .root_dir = root_dir, .places = places, .found = ret };

    *ret = (struct volume_tasks){ .len = 0 };
    (void)path_each(places, add_if_unused, &s, NULL);
}

/*
 * ---- NFS: files of another machine, named by the pod or by the volume that it claims ----
 *
 * Only the folder is made here. mount.nfs mounts them; it hangs for as long as that machine is away, and so does every
 * access to the folder afterwards. So the agent finds the mount in the kernel's list and never touches the folder.
 */

const struct k8s_nfs_volume_source *volume_nfs_of(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);

    return pv ? pv->spec.nfs : v->nfs;
}

static int nfs_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    const struct k8s_nfs_volume_source *nfs = volume_nfs_of(req, v);
    const char *server = str_or(nfs->server, ""), *path = str_or(nfs->path, "");

    if (!*server || *server == '-' || *path != '/')
        return err_set(err, -EINVAL, "nfs \"%s:%s\" is not a server and an absolute path", server, path);
    const int mounted = volume_is_mounted(req, dir, err);
    if (mounted != 0)
        return mounted < 0 ? mounted : 0;
    return volume_create_mount_point(dir, false, err);
}

static int needs_mount_task(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    return volume_nfs_of(req, v) ? 1 : is_local_disk(volume_claimed(req, v), err);
}

static void nfs_task(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                     struct volume_task *ret)
{
    const struct k8s_nfs_volume_source *nfs = volume_nfs_of(req, v);
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    const bool needs_brackets = strchr(nfs->server, ':') && nfs->server[0] != '[';
    AUTO(free) char *options = volume_mount_options(pv, nfs->read_only || is_claim_read_only(req, v));

    *ret = (struct volume_task){
        .program = PROGRAM_MOUNT_NFS,
        .failure = xasprintf("MountVolume.SetUp failed for volume \"%s\" : ", volume_shown_name(req, v)),
        .place = xstrdup(dir),
        .source = xasprintf(needs_brackets ? "[%s]:%s" : "%s:%s", nfs->server, nfs->path),
        .options = xstrdup(str_or(options, "rw")),
    };
}

const struct volume_kind volume_nfs = {
    .folder = "kubernetes.io~nfs",
    .fill = nfs_fill,
    .needs_task = needs_mount_task,
    .task = nfs_task,
};

/* ---- CSI: what a driver has brought is taken as it is (volume.c). Without a cluster there are none ---- */

static int csi_refuse(const char *driver, struct err *err)
{
    return err_set(
        err, -ENOTSUP,
        "kubernetes.io/csi: mounter.SetUpAt failed to get CSI client: driver name %s not found in the list of "
        "registered CSI drivers (without a cluster there are none)",
        str_or(driver, ""));
}

static int csi_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    (void)req, (void)dir;
    return csi_refuse(v->csi->driver, err);
}

const struct volume_kind volume_csi = {
    .folder = "kubernetes.io~csi",
    .within = "/mount",
    .fill = csi_fill,
};

/* ---- folders, and what a claim leads to ---- */

int volume_check_mode(const struct k8s_pod *pod, const struct k8s_volume *v, const struct k8s_persistent_volume *pv,
                      struct err *err)
{
    bool block = str_eq(pv->spec.volume_mode, "Block"), device = pod_has_device(pod, v->name);

    if (block ? pod_mounts_volume(pod, v->name) : device)
        return err_set(err, -EINVAL, "volume %s has volumeMode %s, but is specified in %s", v->name,
                       block ? "Block" : "Filesystem", block ? "volumeMounts" : "volumeDevices");
    return block && !pv->spec.local && !pv->spec.csi
               ? err_set(err, -ENOTSUP,
                         "PersistentVolume %s is not local: only local volumes can be block devices here",
                         pv->metadata.name)
               : 0;
}

static int path_of_claimed(const struct k8s_persistent_volume *pv, const char **ret, struct err *err)
{
    const struct k8s_persistent_volume_spec *spec = &pv->spec;

    *ret = spec->local ? spec->local->path : spec->host_path ? spec->host_path->path : NULL;
    if (spec->csi)
        return csi_refuse(spec->csi->driver, err);
    if (!*ret)
        return err_set(err, -ENOTSUP, "PersistentVolume %s has an unsupported type: expected hostPath, local or nfs",
                       pv->metadata.name);
    AUTO(strv_free) char **names = strv_split(*ret, '/');
    for (char **name = names; *name; name++)
        if (str_eq(*name, ".."))
            return err_set(err, -EINVAL, "invalid path: %s must not contain '..'", *ret);
    return **ret == '/' ? 0 : err_set(err, -EINVAL, "path \"%s\" of %s is not absolute", *ret, pv->metadata.name);
}

static int check_local_path(const struct k8s_persistent_volume *pv, const char *path, struct err *err)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return errno == ENOENT ? err_set(err, -ENOENT, "path \"%s\" does not exist", path)
                               : err_errno(err, errno, "path \"%s\"", path);
    if (str_eq(pv->spec.volume_mode, "Block"))
        return S_ISBLK(st.st_mode) ? 0 : err_set(err, -ENOTBLK, "path \"%s\" is not a block device", path);
    return !S_ISDIR(st.st_mode) && !S_ISBLK(st.st_mode)
               ? err_set(err, -ENOTDIR, "only directory and block device are supported")
               : 0;
}

static bool is_bound_on(const char *source, const char *target)
{
    struct stat st;

    return stat(source, &st) == 0 && mount_shows_file(target, &st);
}

#define CLAIMS_DIR "/kubernetes.io~local-volume/"

struct user_search {
    struct statx source;
    const char *except; /* Mount points that contain this text do not count. It may be NULL. */
    char *device;       /* of the mount that the source is on */
    int found;          /* 1, 0 or an error */
    struct err *err;
};

static void find_source_device(const struct mount_entry *m, void *user)
{
    struct user_search *s = user;

    if (m->id == s->source.stx_mnt_id && !s->device)
        s->device = xstrdup(m->device);
}

static void find_claim_of_source(const struct mount_entry *m, void *user)
{
    struct user_search *s = user;
    const char *claim = strstr(m->point, CLAIMS_DIR);
    struct stat st;

    if (s->found || !claim || strchr(claim + strlen(CLAIMS_DIR), '/') || !str_eq(m->device, s->device))
        return;
    if (s->except && strstr(m->point, s->except))
        return;
    if (cached_stat(AT_FDCWD, m->point, 0, &st) < 0)
        s->found = errno_is_transient(-errno) ? err_errno(s->err, errno, "stat %s", m->point) : 0;
    else
        s->found = st.st_ino == s->source.stx_ino &&
                   st.st_dev == makedev(s->source.stx_dev_major, s->source.stx_dev_minor);
}

/* Returns 1, 0 or an error. */
static int is_mounted_as_claim(const char *root_dir, const char *path, const char *except_uid, struct err *err)
{
    AUTO(free) char *pods = xasprintf("%s/pods", root_dir);
    AUTO(free) char *except = except_uid ? xasprintf("/%s/volume", except_uid) : NULL;
    struct user_search s = { .except = except, .err = err };

    if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO | STATX_MNT_ID, &s.source) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "stat %s", path);
    int r = mount_table_each(NULL, find_source_device, &s, err);
    if (r >= 0)
        r = mount_table_each(pods, find_claim_of_source, &s, err);
    free(s.device);
    return r < 0 ? r : s.found;
}

int volume_is_lent(const char *root_dir, const char *path, struct err *err)
{
    return is_mounted_as_claim(root_dir, path, NULL, err);
}

/*
 * Creates the claim's link. The scheduler enforces ReadWriteOncePod too, but not for pods that it has never seen, nor
 * against a pod that was deleted by force and still runs. source is the volume's path on the node, or NULL. It finds
 * the pods that have no links, because a kubelet or an earlier release has set them up.
 */
static int acquire_claim(const struct volume_request *req, const struct k8s_volume *v, const char *target,
                         const char *source, struct err *err)
{
    const struct k8s_persistent_volume_spec *spec = &volume_claimed(req, v)->spec;

    if (spec->access_modes.len != 1 || !str_eq(spec->access_modes.items[0], "ReadWriteOncePod"))
        return claim_link_create(req, v, target, err);
    const int linked = claim_is_linked(req, v, target, err);
    if (linked != 0)
        return linked < 0 ? linked : 0;
    int in_use = source ? is_mounted_as_claim(req->root_dir, source, req->pod->metadata.uid, err) : 0;
    if (in_use == 0)
        in_use = claim_link_create_exclusive(req, v, target, err);
    if (in_use <= 0)
        return in_use;
    return err_set(err, -EBUSY, "volume uses the ReadWriteOncePod access mode and is already in use by another pod");
}

static int set_mount_options(int fd, struct mount_attr *attr, const char *path, struct err *err)
{
    if ((attr->attr_set || attr->attr_clr) && mount_setattr(fd, "", AT_EMPTY_PATH, attr, sizeof(*attr)) < 0)
        return err_errno(err, errno, "mount %s with its options", path);
    return 0;
}

/* Only the first of the pods that share a volume changes its group, because the others would lock that pod out. */
static int local_apply_fs_group(const struct volume_request *req, const char *path, int mount_fd, struct err *err)
{
    struct stat root;
    gid_t gid;

    if (!volume_group_of(req->pod, &gid))
        return 0;
    const int lent = volume_is_lent(req->root_dir, path, err);
    if (lent <= 0)
        return lent < 0 ? lent : volume_apply_fs_group(req, mount_fd, err);
    if (req->refusals)
        req->refusals->is_shared = fstat(mount_fd, &root) == 0 && root.st_gid != gid;
    return 0;
}

/*
 * fd is path, which is a directory, a raw device or the mount point of a disk. As with a kubelet, the mounts below it
 * are left out. The new mount gets its group and its options before it is attached, so the change of ownership sees
 * only what the pod will see, and propagated copies of the mount have the options too.
 */
static int bind_local(const struct volume_request *req, const struct k8s_volume *v, const char *path, int fd,
                      const char *dir, struct err *err)
{
    const bool device = pod_has_device(req->pod, v->name), bound = is_bound_on(path, dir);
    AUTO(free) char *options = volume_mount_options(device ? NULL : volume_claimed(req, v), false);
    struct mount_attr attr = volume_bind_attributes(options);
    AUTO(close)
    int mount_fd = bound ? open(dir, O_PATH | O_NOFOLLOW | O_CLOEXEC)
                         : open_tree(fd, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);

    if (mount_fd < 0)
        return err_errno(err, errno, "mount %s", path);
    if (is_claim_read_only(req, v))
        attr.attr_set |= MOUNT_ATTR_RDONLY; /* whatever the options say */
    const int r = set_mount_options(mount_fd, &attr, path, err);
    if (r < 0 || bound)
        return r;
    if (!(attr.attr_set & MOUNT_ATTR_RDONLY) && !device && local_apply_fs_group(req, path, mount_fd, err) < 0)
        return err->code;
    if (mount_point_remove(dir, err) < 0 || volume_create_mount_point(dir, device, err) < 0)
        return err->code;
    effect("mount claim");
    if (move_mount(mount_fd, "", AT_FDCWD, dir, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_errno(err, errno, "mount %s", path);
    return 0;
}

static int local_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    AUTO(free) char *target = claim_dir_as_link_target(req, v);

    if (check_local_path(pv, pv->spec.local->path, err) < 0)
        return err->code;
    const int is_disk = is_local_disk(pv, err);
    if (is_disk < 0)
        return is_disk;
    AUTO(free) char *place = is_disk ? disk_place(req->root_dir, pv) : NULL;
    const char *path = str_or(place, pv->spec.local->path);
    /* The descriptor keeps a disk mounted, should its last other pod end just now. */
    AUTO(close) int fd = open(path, O_PATH | O_CLOEXEC);
    if (fd < 0 && !(place && errno == ENOENT))
        return err_errno(err, errno, "open %s", path);
    const int mounted = place ? disk_check(req->root_dir, pv, fd, err) : 1;
    if (mounted < 0 || acquire_claim(req, v, target, path, err) < 0)
        return err->code;
    return mounted ? bind_local(req, v, path, fd, dir, err) : 0;
}

static int claim_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    const char *path;

    if (!pv)
        return err_set(err, -ENOENT, "cannot fetch the claim: there is no API server");
    if (volume_check_mode(req->pod, v, pv, err) < 0)
        return err->code;
    if (pv->spec.nfs) {
        AUTO(free) char *target = claim_dir_as_link_target(req, v);
        return acquire_claim(req, v, target, NULL, err) < 0 ? err->code : nfs_fill(req, v, dir, err);
    }
    if (path_of_claimed(pv, &path, err) < 0)
        return err->code;
    if (req->is_virtual_node && outer_claim_check(path, err) < 0)
        return err->code;
    if (pv->spec.local)
        return local_fill(req, v, dir, err);
    if (host_path_prepare(path, str_or(pv->spec.host_path->type, ""), err) < 0)
        return err->code;
    return acquire_claim(req, v, path, path, err);
}

static void claim_task(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                       struct volume_task *ret)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);

    if (pv->spec.nfs)
        nfs_task(req, v, dir, ret);
    else
        volume_disk_task(pv, disk_place(req->root_dir, pv), is_claim_read_only(req, v), ret);
}

const struct volume_kind volume_claim = {
    .folder = "kubernetes.io~local-volume",
    .fill = claim_fill,
    .needs_task = needs_mount_task,
    .task = claim_task,
};
