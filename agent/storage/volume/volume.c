/* SPDX-License-Identifier: Apache-2.0 */
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cached_stat.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/isolate.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/presence.h"
#include "base/str.h"
#include "decide/containers.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod_index.h"
#include "kind.h"
#include "volume/nested_mounts.h"

/* By the member of struct k8s_volume that is set. */
#define SOURCE(member) offsetof(struct k8s_volume, member)
static const struct {
    size_t source;
    const struct volume_kind *kind;
} kinds[] = {
    { SOURCE(empty_dir), &volume_empty_dir },
    { SOURCE(host_path), &volume_host_path },
    { SOURCE(config_map), &volume_config_map },
    { SOURCE(secret), &volume_secret },
    { SOURCE(downward_api), &volume_downward_api },
    { SOURCE(projected), &volume_projected },
    { SOURCE(persistent_volume_claim), &volume_claim },
    { SOURCE(ephemeral), &volume_claim },
    { SOURCE(image), &volume_image },
    { SOURCE(nfs), &volume_nfs },
    { SOURCE(csi), &volume_csi },
};
#undef SOURCE

static const struct volume_kind *volume_kind_of(const struct k8s_volume *v)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (*(const void *const *)(const void *)((const char *)v + kinds[i].source))
            return kinds[i].kind;
    return NULL;
}

static char *volume_path_of(const struct volume_request *req, const struct volume_kind *kind,
                            const struct k8s_volume *v)
{
    if (!kind->folder)
        return xstrdup(kind->host_path(v));
    if (kind == &volume_claim)
        return claim_link_path(req, v);
    return xasprintf("%s/pods/%s/volumes/%s/%s%s", req->root_dir, req->pod->metadata.uid, kind->folder, v->name,
                     str_or(kind->within, ""));
}

/* The path on which the volume is mounted. It differs from volume_path_of() only for a claim. */
static char *volume_dir_of(const struct volume_request *req, const struct volume_kind *kind, const struct k8s_volume *v)
{
    return kind == &volume_claim ? claim_dir(req, v) : volume_path_of(req, kind, v);
}

char *volume_mount_source(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct volume_kind *kind = volume_kind_of(v);

    return kind ? volume_path_of(req, kind, v) : NULL;
}

const char *volume_plugin(const struct k8s_volume *v)
{
    static _Thread_local char name[64];
    const struct volume_kind *kind = volume_kind_of(v);

    (void)snprintf(name, sizeof(name), "%s", !kind ? "" : kind->folder ? kind->folder : "kubernetes.io~host-path");
    char *tilde = strchr(name, '~');
    if (tilde)
        *tilde = '/';
    return name;
}

/* With its mode from the first moment: it is made under a name that no volume can have, and renamed. */
static int make_folder(const char *dir, mode_t mode, gid_t gid, struct err *err)
{
    const char *name = strrchr(dir, '/') + 1;
    AUTO(free) char *parent = xstrndup(dir, (size_t)(name - 1 - dir));
    AUTO(free) char *temporary = xasprintf("%s/.%s", parent, name);
    struct stat st;

    if (cached_stat(AT_FDCWD, dir, AT_SYMLINK_NOFOLLOW, &st) == 0) /* It can still have an old mount that hangs. */
        return 0;
    if (errno != ENOENT)
        return err_errno(err, errno, "%s", dir);
    effect("make volume folder");
    if (path_mkdirs(parent, 0755, err) < 0)
        return err->code;
    if (mkdir(temporary, 0700) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create directory %s", temporary);
    if (chown(temporary, (uid_t)-1, gid) < 0 || chmod(temporary, mode) < 0 || rename(temporary, dir) < 0)
        return err_errno(err, errno, "create directory %s", dir);
    return 0;
}

int volume_create_mount_point(const char *path, bool device, struct err *err)
{
    AUTO(free) char *parent = xstrndup(path, (size_t)(strrchr(path, '/') - path));

    effect("create mount point");
    if (path_mkdirs(parent, 0750, err) < 0)
        return err->code;
    if ((device ? mknod(path, S_IFREG | 0600, 0) : mkdir(path, 0750)) < 0 && errno != EEXIST)
        return err_errno(err, errno, "create %s", path);
    return 0;
}

static int create_nested_mount_points(const struct nested_mounts *all, const char *volume, const char *dir,
                                      struct err *err)
{
    char *const *paths = nested_mounts_get(all, volume);

    if (!paths)
        return 0;
    AUTO(close) int root_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root_fd < 0)
        return err_errno(err, errno, "open %s", dir);
    for (; *paths; paths++)
        if (path_mkdirs_beneath(root_fd, *paths, 0755, NULL, err) < 0)
            return err_wrap(err, "unable to create nested volume mountpoints");
    return 0;
}

/* Mounts of other volumes within this one need a directory each, which cannot be created later: the volume is mounted
 * read-only. known may be NULL. */
static int make_pod_mount_points(const struct k8s_pod *pod, const struct nested_mounts *known, const char *volume,
                                 const char *dir, struct err *err)
{
    AUTO(nested_mounts_done) struct nested_mounts own = { .by_volume = MAP_INIT };

    if (!known)
        nested_mounts_find(pod, &own);
    return create_nested_mount_points(known ? known : &own, volume, dir, err);
}

int volume_make_image_directory(const struct k8s_pod *pod, const char *volume, const char *dir, struct err *err)
{
    effect("create image directory");
    if (path_mkdirs(dir, 0755, err) < 0)
        return err->code;
    const int mounted = is_mount_point(dir, err);
    if (mounted != 0) /* The mount points were created before that, and the image's files can hide them. */
        return mounted < 0 ? mounted : 0;
    /* The image can be mounted for another container in the meantime. */
    if (make_pod_mount_points(pod, NULL, volume, dir, err) < 0 && is_mount_point(dir, NULL) <= 0)
        return err->code;
    err_clear(err);
    return 0;
}

struct mount_search {
    const char *suffix;
    bool found;
};

static void match_mount_point(const struct mount_entry *m, void *user)
{
    struct mount_search *s = user;

    s->found = s->found || str_has_suffix(m->point, s->suffix);
}

/* It reads the mount table, because the directory's server may be unreachable. */
int volume_is_mounted(const struct volume_request *req, const char *dir, struct err *err)
{
    AUTO(free) char *pod = xasprintf("%s/pods/%s", req->root_dir, req->pod->metadata.uid);
    struct mount_search s = { .suffix = dir + strlen(pod) }; /* The pod's directory may have another name there. */
    const int r = mount_table_each(pod, match_mount_point, &s, err);

    return r < 0 ? r : s.found;
}

int volume_needs_task(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    const struct volume_kind *kind = volume_kind_of(v);
    const int needed = kind && kind->needs_task ? kind->needs_task(req, v, err) : 0;

    if (needed <= 0)
        return needed < 0 ? volume_set_up_failed(req, v, err) : 0;
    AUTO(free) char *dir = volume_dir_of(req, kind, v);
    const int mounted = volume_is_mounted(req, dir, err);
    return mounted < 0 ? volume_set_up_failed(req, v, err) : !mounted;
}

size_t volume_tasks_add(struct volume_tasks *t, const struct volume_request *req, const struct k8s_volume *v)
{
    const struct volume_kind *kind = volume_kind_of(v);
    AUTO(free) char *dir = volume_dir_of(req, kind, v);

    t->items = xrealloc(t->items, (t->len + 1) * sizeof(*t->items));
    kind->task(req, v, dir, &t->items[t->len++]);
    for (size_t i = 0; i + 1 < t->len; i++) {
        if (str_eq(t->items[i].place, t->items[t->len - 1].place)) {
            volume_tasks_remove(t, t->len - 1);
            return i;
        }
    }
    return t->len - 1;
}

static const struct volume_brought *brought_as(const struct volume_request *req, const struct k8s_volume *v)
{
    for (size_t i = 0; i < req->brought_len; i++)
        if (str_eq(req->brought[i].name, v->name))
            return &req->brought[i];
    return NULL;
}

/* The path that the set-up accesses, and that other pods may share. dir is the volume's own path. */
static const char *volume_source(const struct volume_request *req, const struct k8s_volume *v, const char *dir)
{
    const struct volume_brought *brought = brought_as(req, v);
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);

    if (brought)
        return brought->path;
    if (pv && pv->spec.local)
        return str_or(pv->spec.local->path, dir);
    return pv && pv->spec.host_path ? str_or(pv->spec.host_path->path, dir) : dir;
}

/*
 * Returns 1 if the files need no change, 0 if they do, or an error. The link of a claim is created last, so it proves
 * that the current mount has its group. A restart of the agent then changes no modes under a running database.
 */
static int brought_has_group(const struct volume_request *req, const struct k8s_volume *v,
                             const struct volume_brought *b, struct err *err)
{
    if (!b->to_own)
        return 1;
    if (v->csi || b->publication == VOLUME_REPUBLISHED)
        return 0;
    if (b->publication == VOLUME_OLD_MOUNT)
        return claim_is_linked(req, v, b->path, err);
    AUTO(free) char *link = claim_link_path(req, v);
    return path_unlink(link, err) < 0 ? err->code : 0;
}

static int volume_take_brought(const struct volume_request *req, const struct k8s_volume *v,
                               const struct volume_brought *b, struct err *err)
{
    const int owned = brought_has_group(req, v, b, err);

    if (owned < 0)
        return owned;
    AUTO(close) int fd = owned ? -1 : open(b->path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (!owned && fd < 0 && errno != ENOENT)
        return err_errno(err, errno, "applyFSGroup failed: open %s", b->path);
    if (fd >= 0 && volume_apply_fs_group(req, fd, err) < 0)
        return err->code;
    return v->csi ? 0 : claim_link_create(req, v, b->path, err);
}

static int volume_prepare(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    const struct volume_kind *kind = volume_kind_of(v);

    if (!kind)
        return err_set(err, -ENOTSUP, "volumes of this kind are not supported by this node");
    if (!path_is_name(v->name) || !path_is_name(volume_shown_name(req, v)))
        return err_set(err, -EINVAL, "the volume name is not a file name");
    AUTO(free) char *dir = volume_dir_of(req, kind, v);
    if (volume_nfs_of(req, v)) /* The directory is not accessed, because its server may be unreachable. */
        return kind->fill(req, v, dir, err);
    if (isolated_enter(volume_source(req, v, dir), err) < 0)
        return err->code;
    if (brought_as(req, v))
        return volume_take_brought(req, v, brought_as(req, v), err);
    if (kind == &volume_claim)
        return kind->fill(req, v, dir, err);
    if (pod_has_device(req->pod, v->name))
        return err_set(err, -EINVAL,
                       "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode");
    struct tmpfs_opts root = { .size_bytes = req->memory_limit_bytes, .mode = kind->mode ? kind->mode(v) : 0755 };
    if (volume_group_of(req->pod, &root.gid))
        root.mode = volume_group_mode(S_IFDIR | root.mode, kind->readonly) & 07777;
    if (kind->folder && make_folder(dir, root.mode, root.gid, err) < 0)
        return err->code;
    if (kind->in_memory && tmpfs_mount(dir, &root, err) < 0)
        return err->code;
    if (kind->readonly && kind != &volume_image &&
        make_pod_mount_points(req->pod, req->nested_mounts, v->name, dir, err) < 0)
        return err->code;
    return kind->fill ? kind->fill(req, v, dir, err) : 0;
}

/* The scheduler sees to the place, too: here it is for pods that it has never seen. */
static int check_claimed(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    const struct k8s_persistent_volume *pv = volume_claimed(req, v);
    bool device = pod_has_device(req->pod, v->name), elsewhere = false;
    AUTO(free) char *options = volume_mount_options(pv && pv->spec.host_path && !device ? pv : NULL, false);

    if (brought_as(req, v)) /* It was checked before its driver was called, and may have no link now. */
        return 0;
    for (const char *const *name = pv ? req->elsewhere : NULL; name && *name; name++)
        elsewhere = elsewhere || str_eq(*name, pv->metadata.name);
    const int accepted = elsewhere || *options ? claim_is_set_up(req, v, err) : 1;
    if (accepted < 0)
        return volume_set_up_failed(req, v, err);
    return !accepted ? err_set_reason(err, elsewhere ? -EXDEV : -ENOTSUP, "FailedMount",
                                      "%s.%s check failed for volume \"%s\" : %s", device ? "MapVolume" : "MountVolume",
                                      elsewhere ? "NodeAffinity" : "MountOptionSupport", pv->metadata.name,
                                      elsewhere ? "no matching NodeSelectorTerms"
                                                : "mount options are not supported for this volume type")
                     : 0;
}

static const struct metric_bound volume_bounds[] = { LE(0.1), LE(0.25), LE(0.5), LE(1),           LE(2.5),
                                                     LE(5),   LE(10),   LE(15),  LE(25),          LE(50),
                                                     LE(120), LE(300),  LE(600), { .text = NULL } };
struct metric volume_seconds = METRIC_HISTOGRAM("operation_name,volume_plugin,status,migrated", volume_bounds);

void volume_set_up_observe(const struct k8s_volume *v, int64_t took_ns, bool failed)
{
    metric_observe(&volume_seconds, (double)took_ns / NS_PER_S, "volume_mount", volume_plugin(v),
                   failed ? "fail-unknown" : "success", "false");
}

int volume_set_up_failed(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    err_reason_default(err, "FailedMount");
    return err_wrap(err, "MountVolume.SetUp failed for volume \"%s\" ", volume_shown_name(req, v));
}

int volume_set_up(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    if (check_claimed(req, v, err) < 0)
        return err->code;
    return volume_prepare(req, v, err) < 0 ? volume_set_up_failed(req, v, err) : 0;
}

bool volume_is_on_private_mount(const struct volume_request *req, const struct k8s_volume *v)
{
    const struct volume_kind *kind = volume_kind_of(v);

    if (!kind || volume_nfs_of(req, v))
        return false;
    AUTO(free) char *dir = volume_dir_of(req, kind, v);
    return path_is_on_private_mount(volume_source(req, v, dir));
}

int volumes_create_pod_dir(const struct volume_request *req, struct err *err)
{
    const char *uid = req->pod->metadata.uid;
    AUTO(free) char *dir = xasprintf("%s/pods/%s", req->root_dir, uid);

    if (!path_is_name(uid))
        return err_set_reason(err, -EINVAL, "FailedMount", "pod uid \"%s\" is not a file name", uid);
    effect("make pod folder");
    if (path_mkdirs(dir, 0750, err) < 0) /* other users of the node must not look into the volumes of pods */
        return err_reason_default(err, "FailedMount");
    return 0;
}

int volumes_prepare(const struct volume_request *req, struct err *err)
{
    AUTO(nested_mounts_done) struct nested_mounts nested = { .by_volume = MAP_INIT };
    struct volume_request with_mounts = *req;
    int first = volumes_create_pod_dir(req, err);

    if (first < 0)
        return first;
    nested_mounts_find(req->pod, &nested);
    with_mounts.nested_mounts = &nested;
    for (size_t i = 0; i < req->pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &req->pod->spec.volumes.items[i];
        const int64_t began_ns = clock_boot_ns();
        struct err own = ERR_INIT;
        const int r = volume_set_up(&with_mounts, v, &own);

        volume_set_up_observe(v, clock_boot_ns() - began_ns, r < 0);
        if (req->errors) {
            req->errors[i] = own;
        } else if (r < 0 && first == 0) {
            first = r;
            err_copy(err, &own);
        }
    }
    return first;
}

#define OF_DRIVERS "/kubernetes.io~csi"

bool volumes_have_drivers(const char *root_dir, const char *uid)
{
    AUTO(free) char *files = xasprintf("%s/pods/%s/volumes" OF_DRIVERS, root_dir, uid);
    AUTO(free) char *devices = xasprintf("%s/pods/%s/volumeDevices" OF_DRIVERS, root_dir, uid);

    return path_is_name(uid) &&
           (path_presence(files, NULL) != PATH_ABSENT || path_presence(devices, NULL) != PATH_ABSENT);
}

int volumes_unmount(const char *root_dir, const char *uid, unsigned flags, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/pods/%s", root_dir, str_or(uid, ""));

    if (str_empty(root_dir) || !path_is_name(uid))
        return err_set(err, -EINVAL, "teardown of volumes: \"%s\" is not a pod's uid", str_or(uid, ""));
    const int r = kubelet_disks_release(root_dir, uid, flags & VOLUMES_ALSO_EXTERNAL, err);
    if (r != 0)
        return r;
    AUTO(free) char *pods_dir = xasprintf("%s/pods", root_dir);
    if (flags == 0 && unmount_content_volumes(pods_dir, uid))
        return 0;
    return unmount_below(dir, flags & VOLUMES_KEEP_DRIVERS ? OF_DRIVERS : NULL, flags & VOLUMES_ALSO_EXTERNAL, err);
}

int volumes_teardown(const char *root_dir, const char *uid, struct err *err)
{
    const int r = volumes_unmount(root_dir, uid, 0, err);

    if (r != 0)
        return r;
    AUTO(free) char *dir = xasprintf("%s/pods/%s", root_dir, uid);
    effect("remove pod folder");
    const int removed = path_remove_tree(dir, err);
    if (removed != -EBUSY)
        return removed;
    err_clear(err); /* A copy of one of the pod's mounts is left under another path. */
    return VOLUMES_EXTERNAL_MOUNTS;
}

/* The source that a volume of no kind of ours has, "nfs"; "" when not even the API lists it any more. */
static const char *source_name(const struct k8s_volume *v)
{
#define SOURCE_value(member, name)
#define SOURCE_rare(member, name)
#define LEGACY(kind, type, member, name, flags) \
    if (v->legacy && v->legacy->member.text)    \
        return name;
#define SOURCE_object(member, name) \
    if (v->member)                  \
        return name;
#define SOURCE(kind, type, member, name, flags) SOURCE_##kind(member, name)
    K8S_VOLUME_FIELDS(SOURCE)
    K8S_VOLUME_LEGACY_FIELDS(LEGACY)
    return "";
}

/* An ephemeral container comes later, and must not stop its pod. Its volume fails in the set-up instead. */
static bool is_needed_to_run(const struct k8s_pod *pod, const char *volume)
{
    return k8s_pod_volume_uses(pod, volume) & K8S_VOLUME_NOT_ONLY_EPHEMERAL;
}

const char *volumes_unsupported(const struct k8s_pod *pod)
{
    static char path[128];

    for (size_t i = 0; i < pod->spec.volumes.len; i++) {
        const struct k8s_volume *v = &pod->spec.volumes.items[i];
        const char *lacking = volume_kind_of(v) || !is_needed_to_run(pod, v->name) ? NULL : source_name(v);
        if (lacking) {
            (void)snprintf(path, sizeof(path), "spec.volumes[%zu]%s%s", i, *lacking ? "." : "", lacking);
            return path;
        }
    }
    return NULL;
}

/* ---- programs that mount volumes, and the order in which they run ---- */

/*
 * A row is a program with its arguments, where "$source" stands for the task's own. Its result decides which program
 * comes next. A disk is formatted only if blkid finds nothing on it, and it is not in use, which the mkfs programs
 * check. After any read error, blkid silently reports an empty disk. So the regions that hold signatures, the first
 * 5 MiB and the last 2 MiB, are then read, and the probe is repeated. It now also asks for the sector size, which blkid
 * prints only if all of its reads have succeeded.
 */

enum { PROGRAM_NONE = PROGRAM_NR }; /* the task is done */

static bool is_read_only(const struct volume_task *t)
{
    AUTO(strv_free) char **options = strv_split(t->options, ',');
    bool found = false;

    for (char **o = options; *o; o++)
        found = found || str_eq(*o, "ro");
    return found;
}

static int program_that_formats(const struct volume_task *t, struct err *err)
{
    if (is_read_only(t))
        return err_set(err, -EROFS, "cannot mount unformatted disk %s as we are manipulating it in read-only mode",
                       t->source);
    if (str_eq(t->type, "ext4") || str_eq(t->type, "ext3"))
        return PROGRAM_FORMAT_EXT;
    return str_eq(t->type, "xfs") ? PROGRAM_FORMAT_XFS : PROGRAM_FORMAT;
}

static bool probe_found_empty_disk(const char *output)
{
    return strstr(output, "\nLOGICAL_SECTOR_SIZE=") && !strstr(output, "\nTYPE=") && !strstr(output, "\nPTTYPE=");
}

static int mount_failed(const struct volume_task *t, const struct volume_answer *a, struct err *err)
{
    AUTO(buf_done) struct buf arguments = BUF_TEXT;

    for (char **word = t->argv + 1; *word; word++)
        buf_printf(&arguments, "%s%s", arguments.len ? " " : "", *word);
    return err_set(err, -EIO, "mount failed: %s\nMounting command: %s\nMounting arguments: %s\nOutput: %s", a->why,
                   t->argv[0], buf_str(&arguments), a->output);
}

/* Which program follows, by the result of the last one; or an error. Pure. */
static int program_after(const struct volume_task *t, const struct volume_answer *a, struct err *err)
{
    switch ((enum volume_program)t->program) {
    case PROGRAM_MAKE:
        return a->code ? err_set(err, -EIO, "create %s: %s", t->place, a->output) : PROGRAM_READ;
    case PROGRAM_READ:
    case PROGRAM_GET_SIZE:
    case PROGRAM_READ_END:
    case PROGRAM_READ_START:
        return a->code ? err_set(err, -EIO, "failed to get disk format of disk %s: it cannot be read: %s: %s",
                                 t->source, a->why, a->output)
                       : t->program + 1;
    case PROGRAM_LOOK:
    case PROGRAM_PROBE_AGAIN:
        if (a->code == 2 && str_empty(a->output)) /* blkid has found nothing, or a read has failed. */
            return t->program == PROGRAM_LOOK
                       ? PROGRAM_GET_SIZE
                       : err_set(err, -EIO, "failed to get disk format of disk %s: it cannot be read by blkid",
                                 t->source);
        if (a->code)
            return err_set(err, -EIO, "failed to get disk format of disk %s: %s: %s", t->source, a->why, a->output);
        if (probe_found_empty_disk(a->output))
            return program_that_formats(t, err);
        return is_read_only(t) ? PROGRAM_MOUNT : PROGRAM_CHECK;
    case PROGRAM_FORMAT_EXT:
    case PROGRAM_FORMAT_XFS:
    case PROGRAM_FORMAT:
        return a->code ? err_set(err, -EIO,
                                 "format of disk \"%s\" failed: type:(\"%s\") target:(\"%s\") options:(\"%s\") "
                                 "errcode:(%s) output:(%s) ",
                                 t->source, t->type, t->place, t->options, a->why, a->output)
                       : PROGRAM_MOUNT;
    case PROGRAM_CHECK: /* bit 4: errors are left. From 8 on it could not check, e.g. without a program for this type */
        if (a->code > 128)
            return err_set(err, -EINTR, "'fsck' of device %s did not finish: %s", t->source, a->why);
        return a->code < 8 && a->code & 4
                   ? err_set(err, -EUCLEAN, "'fsck' found errors on device %s but could not correct them: %s",
                             t->source, a->output)
                   : PROGRAM_MOUNT;
    case PROGRAM_MOUNT_NFS:
    case PROGRAM_MOUNT:
        return a->code ? mount_failed(t, a, err) : PROGRAM_NONE;
    case PROGRAM_UNMOUNT: /* if it fails, the disk was not mounted; or it is in use, and so is the folder */
        return PROGRAM_REMOVE;
    case PROGRAM_REMOVE:
        return a->code ? err_set(err, -EBUSY, "%s", a->output) : PROGRAM_NONE;
    case PROGRAM_NR:
        break;
    }
    return PROGRAM_NONE;
}

static const struct {
    const char *words;
    bool lasting;
} programs[PROGRAM_NR] = {
    [PROGRAM_MOUNT_NFS] = { "mount.nfs $source $place -o $options", false },
    [PROGRAM_MAKE] = { "mkdir -p -m 0750 $place", false },
    [PROGRAM_READ] = { "dd if=$source of=/dev/null bs=1M count=1 status=none", false },
    [PROGRAM_LOOK] = { "blkid -p -s TYPE -s PTTYPE -o export $source", false },
    [PROGRAM_GET_SIZE] = { "blockdev --getsize64 $source", false },
    [PROGRAM_READ_END] = { "dd if=$source of=/dev/null bs=1M skip=$end status=none", false },
    [PROGRAM_READ_START] = { "dd if=$source of=/dev/null bs=1M count=5 status=none", false },
    [PROGRAM_PROBE_AGAIN] = { "blkid -p -i -s TYPE -s PTTYPE -s LOGICAL_SECTOR_SIZE -o export $source", false },
    [PROGRAM_FORMAT_EXT] = { "mkfs.$type -F -m0 $source", true },
    [PROGRAM_FORMAT_XFS] = { "mkfs.$type -f $source", true },
    [PROGRAM_FORMAT] = { "mkfs.$type $source", true },
    [PROGRAM_CHECK] = { "fsck -a $source", true },
    [PROGRAM_MOUNT] = { "mount -t $type -o $options $source $place", false },
    [PROGRAM_UNMOUNT] = { "umount $place", false },
    [PROGRAM_REMOVE] = { "rmdir $place", false },
};

/* Returns the offset in MiB from which the end of a disk is read. Without a valid size, the whole disk is read. */
static char *disk_end_offset(const char *blockdev_output)
{
    AUTO(free) char *line = xstrndup(blockdev_output, strcspn(blockdev_output, "\n"));
    int64_t size = 0;

    return str_to_i64(line, 2 * MIB, INT64_MAX, &size) < 0 ? xstrdup("0")
                                                           : xasprintf("%lld", (long long)(size / MIB - 2));
}

static char **words_of(const struct volume_task *t, const struct volume_answer *previous)
{
    AUTO(free) char *end = disk_end_offset(previous && t->program == PROGRAM_READ_END ? previous->output : "");
    const struct {
        const char *name, *value;
    } own[] = { { "$source", t->source },
                { "$place", t->place },
                { "$type", t->type },
                { "$options", t->options },
                { "$end", end } };
    AUTO(strv_free) char **words = strv_split(programs[t->program].words, ' ');
    char **argv = strv_new();

    for (char **word = words; *word; word++) {
        size_t len = strcspn(*word, "$");
        const char *value = "";
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
            if (str_eq(own[i].name, *word + len))
                value = own[i].value;
        strv_pushf(&argv, "%.*s%s", (int)len, *word, value);
    }
    return argv;
}

int volume_task_next(struct volume_task *t, const struct volume_answer *answer, struct err *err)
{
    struct err cause = ERR_INIT;
    int next = answer ? program_after(t, answer, &cause) : t->program;

    if (next < 0)
        return err_set_reason(err, next, "FailedMount", "%s%s", t->failure, cause.msg);
    if (next == PROGRAM_NONE)
        return 0;
    strv_free(t->argv);
    t->program = next;
    t->lasting = programs[next].lasting;
    t->argv = words_of(t, answer);
    return 1;
}

static void task_done(struct volume_task *t)
{
    strv_free(t->argv);
    free(t->place);
    free(t->failure);
    free(t->source);
    free(t->type);
    free(t->options);
}

void volume_tasks_remove(struct volume_tasks *t, size_t i)
{
    task_done(&t->items[i]);
    t->items[i] = t->items[--t->len];
}

void volume_tasks_done(struct volume_tasks *t)
{
    for (size_t i = 0; i < t->len; i++)
        task_done(&t->items[i]);
    free(t->items);
    *t = (struct volume_tasks){ .len = 0 };
}
