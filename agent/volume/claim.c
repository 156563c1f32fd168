/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claim.c - data that outlives the pod: claims of PersistentVolumes, NFS, and the refusal of CSI drivers.
 *
 * A folder or disk of this node is bound into the pod's own folder, so that a teardown finds it like any other mount;
 * its contents are never removed here. The pod's group gets it with the first pod; the policy OnRootMismatch makes that
 * cheap.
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
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "decide/containers.h"
#include "k8s/object.h"
#include "k8s/persistent_volume.h"
#include "kind.h"
#include "mount_table.h"

const struct k8s_persistent_volume *volume_claimed(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct k8s_persistent_volume_claim_volume_source *claim = v->persistent_volume_claim;

    if (!claim && !v->ephemeral)
        return NULL;
    return K8S_OBJECT_AS(claim ? fetched_get(req->fetched, REFERENCE_CLAIM, claim->claim_name)
                               : fetched_get(req->fetched, REFERENCE_OWN_CLAIM, v->name),
                         k8s_persistent_volume);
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

static bool is_local_disk(const struct k8s_persistent_volume *pv)
{
    struct stat st;

    return pv->spec.local && !str_eq(pv->spec.volume_mode, "Block") && stat(pv->spec.local->path, &st) == 0 &&
           S_ISBLK(st.st_mode);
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
                   ? err_set(err, -EBUSY, "another disk than %s is still mounted for a volume of this name", disk)
                   : 1;
    if (!path_is_name(pv->metadata.name) || !path_is_name(type_of(pv)))
        return err_set(err, -EINVAL, "the name \"%s\" or its fsType \"%s\" is not a file name",
                       str_or(pv->metadata.name, ""), type_of(pv));
    return volume_is_lent(root_dir, disk)
               ? err_set(err, -EBUSY, "disk %s is in use by another pod, which writes to it as a raw device", disk)
               : 0;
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
    if (volume_is_lent(s->root_dir, place))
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

    (void)dir;
    return *server && *server != '-' && *path == '/'
               ? 0
               : err_set(err, -EINVAL, "nfs \"%s:%s\" is not a server and an absolute path", server, path);
}

static bool volume_is_nfs(const struct volume_request *req, const struct k8s_volume *v)
{
    return volume_nfs_of(req, v) != NULL;
}

static void nfs_task(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                     struct volume_task *ret)
{
    const struct k8s_nfs_volume_source *nfs = volume_nfs_of(req, v);
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    const struct k8s_persistent_volume_claim_volume_source *claim = v->persistent_volume_claim;
    bool is_ipv6 = strchr(nfs->server, ':') != NULL;
    AUTO(free) char *options = volume_mount_options(pv, nfs->read_only || (claim && claim->read_only));

    *ret = (struct volume_task){
        .program = PROGRAM_MOUNT_NFS,
        .failure = xasprintf("MountVolume.SetUp failed for volume \"%s\" : ", volume_shown_name(req, v)),
        .place = xstrdup(dir),
        .source = xasprintf(is_ipv6 ? "[%s]:%s" : "%s:%s", nfs->server, nfs->path),
        .options = xstrdup(str_or(options, "rw")),
    };
}

const struct volume_kind volume_nfs = {
    .folder = "kubernetes.io~nfs",
    .fill = nfs_fill,
    .needs_task = volume_is_nfs,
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
        return err_set(err, -ENOTSUP,
                       "PersistentVolume %s is not of this node's kinds: expected hostPath, local or nfs",
                       pv->metadata.name);
    AUTO(strv_free) char **names = strv_split(*ret, '/');
    for (char **name = names; *name; name++)
        if (str_eq(*name, ".."))
            return err_set(err, -EINVAL, "invalid path: %s must not contain '..'", *ret);
    return **ret == '/' ? 0 : err_set(err, -EINVAL, "path \"%s\" of %s is not absolute", *ret, pv->metadata.name);
}

/* A hostPath is made when its type does not forbid it, as for a pod's own hostPath. */
static int make_claimed(const struct k8s_persistent_volume *pv, const char *path, struct err *err)
{
    const char *type = pv->spec.host_path ? str_or(pv->spec.host_path->type, "") : "Directory";
    struct stat st;

    if ((!*type || str_eq(type, "DirectoryOrCreate")) && path_presence(path, NULL) == PATH_ABSENT &&
        path_mkdirs(path, 0755, err) < 0)
        return err->code;
    if (stat(path, &st) < 0)
        return errno == ENOENT ? err_set(err, -ENOENT, "path \"%s\" does not exist", path)
                               : err_errno(err, errno, "path \"%s\"", path);
    if (str_eq(pv->spec.volume_mode, "Block"))
        return S_ISBLK(st.st_mode) ? 0 : err_set(err, -ENOTBLK, "path \"%s\" is not a block device", path);
    return pv->spec.local && !S_ISDIR(st.st_mode) && !S_ISBLK(st.st_mode)
               ? err_set(err, -ENOTDIR, "only directory and block device are supported")
               : 0;
}

static bool is_bound_on(const char *source, const char *target)
{
    struct stat st;

    return stat(source, &st) == 0 && mount_shows_file(target, &st);
}

/* Nothing can be mounted on a stale directory. The old mount becomes private first, so that its peers keep the mounts
 * below them. */
static void detach_old_mounts(const char *target)
{
    struct mount_attr attr = { .propagation = MS_PRIVATE };

    while (mount_setattr(AT_FDCWD, target, AT_RECURSIVE | AT_SYMLINK_NOFOLLOW, &attr, sizeof(attr)) == 0 &&
           umount2(target, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        ;
}

#define CLAIMS_DIR "/kubernetes.io~local-volume/"

struct user_search {
    struct statx source;
    char *device; /* of the mount that the source is on */
    bool found;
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
    if (cached_stat(AT_FDCWD, m->point, 0, &st) < 0)
        s->found = errno_is_transient(-errno);
    else
        s->found = st.st_ino == s->source.stx_ino &&
                   st.st_dev == makedev(s->source.stx_dev_major, s->source.stx_dev_minor);
}

/* After an error the result is true, because the path may be in use. */
bool volume_is_lent(const char *root_dir, const char *path)
{
    AUTO(free) char *pods = xasprintf("%s/pods", root_dir);
    struct user_search s = { .found = false };

    if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO | STATX_MNT_ID, &s.source) < 0)
        return errno != ENOENT;
    if (mount_table_each(NULL, find_source_device, &s, NULL) < 0 ||
        mount_table_each(pods, find_claim_of_source, &s, NULL) < 0)
        s.found = true;
    free(s.device);
    return s.found;
}

/* path: a folder, a device for a pod that writes to it as it is, or where a disk is mounted. */
static int lend(const struct volume_request *req, const struct k8s_volume *v, const char *path, int fd, const char *dir,
                struct err *err)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    const struct k8s_pod_security_context *psc = req->pod->spec.security_context;
    bool device = pod_has_device(req->pod, v->name);
    AUTO(free) char *options = volume_mount_options(device ? NULL : pv, false);
    struct mount_attr attr = volume_bind_attributes(options);
    bool once = psc && str_eq(psc->fs_group_change_policy, "OnRootMismatch");
    char self[32];
    gid_t gid;

    if (v->persistent_volume_claim && v->persistent_volume_claim->read_only)
        attr.attr_set |= MOUNT_ATTR_RDONLY; /* whatever the options say */
    if (!is_bound_on(path, dir)) {
        bool lent = volume_is_lent(req->root_dir, path);
        /* The scheduler sees to that, too: here it is for pods that it has never seen. */
        if (lent && pv->spec.access_modes.len == 1 && str_eq(pv->spec.access_modes.items[0], "ReadWriteOncePod"))
            return err_set(err, -EBUSY,
                           "volume uses the ReadWriteOncePod access mode and is already in use by another pod");
        AUTO(free) char *real = realpath(path, NULL); /* the path may be a link, which is not what the group gets */
        if (!(attr.attr_set & MOUNT_ATTR_RDONLY) && !lent && pv->spec.local && !device &&
            volume_group_of(req->pod, &gid) && volume_own(str_or(real, path), gid, false, once, err) < 0)
            return err->code;
        /* By its descriptor: a disk's folder shows the disk, or nothing, should it be unmounted just now. */
        (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
        effect("mount claim"); /* the folder alone: taking down a mount within it would take it from everybody */
        detach_old_mounts(dir);
        if (mount(self, dir, NULL, MS_BIND, NULL) < 0)
            return err_errno(err, errno, "mount %s", path);
    }
    if ((attr.attr_set || attr.attr_clr) && mount_setattr(AT_FDCWD, dir, 0, &attr, sizeof(attr)) < 0)
        return err_errno(err, errno, "mount %s with its options", path);
    return 0;
}

static int claim_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    const char *path;

    if (!pv)
        return err_set(err, -ENOENT, "there is no API server that knows the claim");
    if (volume_check_mode(req->pod, v, pv, err) < 0)
        return err->code;
    if (pv->spec.nfs)
        return nfs_fill(req, v, dir, err);
    if (path_of_claimed(pv, &path, err) < 0 || make_claimed(pv, path, err) < 0)
        return err->code;
    AUTO(free) char *place = is_local_disk(pv) ? disk_place(req->root_dir, pv) : NULL;
    AUTO(close) int fd = open(str_or(place, path), O_PATH | O_CLOEXEC);
    int mounted = place ? disk_check(req->root_dir, pv, fd, err) : 1;
    if (mounted <= 0)
        return mounted;
    return fd < 0 ? err_errno(err, errno, "open %s", path) : lend(req, v, str_or(place, path), fd, dir, err);
}

static bool claim_needs_task(const struct volume_request *req, const struct k8s_volume *v)
{
    return volume_is_nfs(req, v) || is_local_disk(volume_claimed(req, v));
}

static void claim_task(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                       struct volume_task *ret)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);

    if (pv->spec.nfs)
        nfs_task(req, v, dir, ret);
    else
        volume_disk_task(pv, disk_place(req->root_dir, pv),
                         v->persistent_volume_claim && v->persistent_volume_claim->read_only, ret);
}

const struct volume_kind volume_claim = {
    .folder = "kubernetes.io~local-volume",
    .fill = claim_fill,
    .needs_task = claim_needs_task,
    .task = claim_task,
};
