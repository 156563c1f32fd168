/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kind.h - one kind of volume. Private to volume/.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "volume/volume.h"

/*
 * ---- contents.c: files as data, and the atomic writer for them ----
 *
 * The writer keeps the layout that programs rely on to notice changes: the files lie in a folder named
 * "..<time>", "..data" is a symbolic link to it that is replaced by one rename, and each visible name is a link
 * to "..data/<name>". Readers see all of the old content or all of the new. The previous directory stays for
 * readers that have already followed the link. The next write removes it, unless expiry.c has done so.
 */

struct payload_file {
    char *path; /* relative, may have folders: "a/b" */
    void *data;
    size_t len;
    mode_t mode;
    bool has_uid;
    uid_t uid;
    bool is_token; /* A version that lacks only its tokens gets them in place, because it has no reader yet. */
};
struct payload {
    struct payload_file *files;
    size_t len, cap;
    struct map by_path;              /* number of a file, from 1 */
    size_t last_added;               /* an index into files */
    size_t added_files, added_bytes; /* They include the files that were replaced, which also cost time. */
    bool has_gid;                    /* all of it belongs to this group, which may read it */
    gid_t gid;
};
void payload_done(struct payload *p);
DEFINE_CLEANUP_DONE(struct payload, payload_done)
/* Copies. A path that is there already is replaced (later sources win).
 * -EINVAL: the path is empty, absolute, has a component "..", or begins with "..".
 * -E2BIG: the payload would exceed its limits. */
int payload_add(struct payload *p, const char *path, const void *data, size_t len, mode_t mode, struct opt_i64 owner,
                struct err *err);
/* path must be clean. NULL: none. Pure */
const struct payload_file *payload_find(const struct payload *p, const char *path);

int payload_presence(const char *dir, struct err *err); /* of an earlier write; returns as path_presence() */
/* Makes dir (which exists) show exactly the payload; nothing is touched when it does already. Blocking, for workers.
 * Killed at any point, dir shows the old or the new content, and the next call removes the remains. */
int payload_write(const char *dir, const struct payload *p, struct err *err);

/* Returns true if this path, which is relative to a volume, begins with the directory of a version. Pure. */
bool content_is_version(const char *path);
/* Copies a file or a directory of a version, with its owners and modes. target must not exist. */
int content_copy(const char *source, const char *target, struct err *err);

/* ---- kinds ---- */

struct volume_kind {
    const char *folder; /* "kubernetes.io~empty-dir"; NULL: none is made, host_path() returns its place */
    const char *(*host_path)(const struct k8s_volume *v);
    const char *within;                         /* the volume is this folder in it; NULL: it is the folder itself */
    bool in_memory;                             /* a tmpfs of its own */
    bool readonly;                              /* containers cannot write there: nor can the pod's group */
    mode_t (*mode)(const struct k8s_volume *v); /* of the folder when it is made; NULL: 0755 */
    /* dir exists (and is a tmpfs when in_memory); NULL when folder is. fill NULL: the folder is all there is. */
    int (*fill)(const struct volume_request *req, const struct k8s_volume *v, const char *dir, struct err *err);
    /* Returns 1 if programs mount the volume, 0, or an error; NULL: they never do.
     * It may access the volume's source. */
    int (*needs_task)(const struct volume_request *req, const struct k8s_volume *v, struct err *err);
    /* What they have to do to mount it on dir. Pure. */
    void (*task)(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                 struct volume_task *ret);
};

/* Where a task begins, or goes on; the order is that of a disk's. */
enum volume_program {
    PROGRAM_MOUNT_NFS,
    PROGRAM_MAKE,
    PROGRAM_READ,
    PROGRAM_LOOK,
    PROGRAM_GET_SIZE,
    PROGRAM_READ_END,
    PROGRAM_READ_START,
    PROGRAM_PROBE_AGAIN,
    PROGRAM_FORMAT_EXT,
    PROGRAM_FORMAT_XFS,
    PROGRAM_FORMAT,
    PROGRAM_CHECK,
    PROGRAM_MOUNT,
    PROGRAM_UNMOUNT,
    PROGRAM_REMOVE,
    PROGRAM_NR,
};

extern const struct volume_kind volume_empty_dir, volume_host_path, volume_config_map, volume_secret,
    volume_downward_api, volume_projected, volume_claim, volume_image, volume_nfs, volume_csi;

/* Checks a hostPath against its type, and creates it if the type says so. A path without a type may be missing. */
int host_path_prepare(const char *path, const char *type, struct err *err);
/* Returns 1 if something is mounted on dir, which is in the pod's directory; 0; or an error. dir is not accessed. */
int volume_is_mounted(const struct volume_request *req, const char *dir, struct err *err);
/* Creates the directory or, for a block device, the file that a volume is mounted on. */
int volume_create_mount_point(const char *path, bool device, struct err *err);

/* ---- claim_link.c. The caller frees the paths. ---- */

char *claim_link_path(const struct volume_request *req, const struct k8s_volume *v);
char *claim_dir(const struct volume_request *req, const struct k8s_volume *v); /* of a local or NFS volume */
/* The same, relative to the link. It is equal for all pods that use one PersistentVolume. */
char *claim_dir_as_link_target(const struct volume_request *req, const struct k8s_volume *v);
/* These two return 1, 0 or an error. They also recognize the work of an earlier release. */
int claim_is_linked(const struct volume_request *req, const struct k8s_volume *v, const char *target, struct err *err);
int claim_is_set_up(const struct volume_request *req, const struct k8s_volume *v, struct err *err);
int claim_link_create(const struct volume_request *req, const struct k8s_volume *v, const char *target,
                      struct err *err);
/* Returns 1 and creates nothing if another pod has a link to target. */
int claim_link_create_exclusive(const struct volume_request *req, const struct k8s_volume *v, const char *target,
                                struct err *err);

/* ---- claim.c ---- */

/* The PersistentVolume behind a claim; NULL: v is none, or it is not known. */
const struct k8s_persistent_volume *volume_claimed(const struct volume_request *req, const struct k8s_volume *v);
/* As messages name it: after the PersistentVolume, where there is one. */
const char *volume_shown_name(const struct volume_request *req, const struct k8s_volume *v);
/* Of the pod's own or of a claimed volume; NULL: it is not NFS. */
const struct k8s_nfs_volume_source *volume_nfs_of(const struct volume_request *req, const struct k8s_volume *v);
/* The options of the volume, and "ro": sorted, each once; "" for none. Pure. */
char *volume_mount_options(const struct k8s_persistent_volume *pv, bool readonly);
/* Their meaning for a bind mount. As with mount(8), options of file systems are skipped. Pure. */
struct mount_attr volume_bind_attributes(const char *options);
/* Returns 1 if a pod here has this directory or device mounted as a claim, 0, or an error.
 * It accesses no file system but that of path. */
int volume_is_lent(const char *root_dir, const char *path, struct err *err);

/* place: taken. */
void volume_disk_task(const struct k8s_persistent_volume *pv, char *place, bool readonly, struct volume_task *ret);

/* The pod's group for volumes (fsGroup); false: it has none. Pure. */
bool volume_group_of(const struct k8s_pod *pod, gid_t *ret);
/* mode (with its type) and what the group must be able to do. Pure. */
mode_t volume_group_mode(mode_t mode, bool readonly);
/* Gives all of dir to the group. on_root_mismatch: nothing is done when dir itself is its own already. */
int volume_own(const char *dir, gid_t gid, bool readonly, bool on_root_mismatch, struct err *err);
/* Does the same to a persistent volume, if the pod has an fsGroup. Refused changes are counted in req->refusals. */
int volume_apply_fs_group(const struct volume_request *req, int root_fd, struct err *err);

struct tmpfs_opts {
    int64_t size_bytes; /* 0: half of the machine's memory, the kernel's default */
    unsigned files;     /* 0: the kernel's default */
    mode_t mode;
    gid_t gid;
    bool allows_suid_and_devices;
};
/* Mounts a tmpfs on dir unless there is one. */
int tmpfs_mount(const char *dir, const struct tmpfs_opts *o, struct err *err);
int is_mount_point(const char *dir, struct err *err); /* 1, 0 or an error */
bool is_root_of_mount(int fd);                        /* the same of an open folder */
/* Whether a working mount of that file is at point. A mount of another file system is not accessed. */
bool mount_shows_file(const char *point, const struct stat *file);
/* Also dir itself. but: mounts whose path contains this stay; NULL: none. The rest is as for volumes_unmount(). */
int unmount_below(const char *dir, const char *but, bool external, struct err *err);
/* Releases the raw disks that a kubelet has mapped for the pod. The rest is as for volumes_unmount(). */
int kubelet_disks_release(const char *root_dir, const char *uid, bool external, struct err *err);
/* Unmounts a pod's Secret, downward API and projected volumes. Returns true only if it has proved that nothing else is
 * mounted in the pod's directory. Otherwise, and after any error, the caller must use unmount_below(). */
bool unmount_content_volumes(const char *pods_dir, const char *uid);

/* Contents, as data. Pure. mode: of files without a mode of their own. */
struct payload_args {
    const struct volume_request *req;
    const char *volume; /* its name */
    const char *dir;    /* The volume is here. If it is NULL, no file is read. */
    struct payload *payload;
    mode_t mode;
    struct opt_i64 user;
};
int payload_add_projected(const struct payload_args *a, const struct k8s_projected_volume_source *s, struct err *err);
/* Adds a token, key or certificate. If a user or an fsGroup applies to it, nobody else can read it. */
int payload_add_credential(const struct payload_args *a, const char *path, const char *text, struct opt_i64 user,
                           struct err *err);
/* projected_pem.c. index is the position of the source in its volume. */
int payload_add_trust_bundle(const struct payload_args *a, const struct k8s_cluster_trust_bundle_projection *source,
                             size_t index, struct err *err);
int payload_add_pod_certificate(const struct payload_args *a, const struct k8s_pod_certificate_projection *source,
                                size_t index, struct err *err);

/* See volume_is_on_private_mount(). Nothing can be mounted below a file, so that never counts. */
bool path_is_on_private_mount(const char *path);
