/* SPDX-License-Identifier: Apache-2.0 */
/*
 * volume.h - the volumes of a pod on this node.
 *
 * Each kind is one file and one row of a table (kind.h). Everything lies where other programs look for it:
 * ROOT/pods/UID/volumes/kubernetes.io~KIND/NAME, where a claim has the name of its PersistentVolume (claim_link.c).
 * Nothing is recorded elsewhere. A pod's mounts are found by their paths, so a teardown works after any crash.
 *
 * All functions block. They are for workers, or for a child process (base/isolate.h) if they are given an external
 * volume (pod_volume_is_external()). The objects they are given are immutable and kept alive by the caller.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/metrics.h"
#include "environment/field.h"
#include "environment/reference.h"

struct buf;
struct k8s_volume;
struct nested_mounts;

enum volume_publication {
    VOLUME_OLD_MOUNT, /* It was mounted before this agent started. */
    VOLUME_NEW_MOUNT,
    VOLUME_REPUBLISHED, /* Its driver may have added files while the pod runs. */
};

struct volume_brought { /* by a CSI driver, before the volumes are prepared */
    const char *name;   /* of the pod's volume; borrowed */
    char *path;         /* where it is mounted, or its device */
    bool to_own;        /* its files go to the pod's group */
    enum volume_publication publication;
};

struct ownership_refusals { /* the changes for fsGroup that a file system has refused */
    size_t len;
    int first_errnum;
    char first_call[128]; /* "chown NAME" */
    bool is_shared;       /* Another pod uses the volume with a different group, so nothing was changed. */
};

struct volume_request {
    const char *root_dir; /* the kubelet's: "/var/lib/kubelet" */
    const struct k8s_pod *pod;
    const struct pod_facts *facts;
    const struct fetched_set *fetched;
    bool tokens_follow; /* a volume that shows nothing yet gets all but its tokens, one that does stays as it is */
    bool is_virtual_node;
    int64_t memory_limit_bytes;           /* of the pod, else of the node: bounds volumes in memory; 0: none */
    const struct volume_brought *brought; /* by drivers */
    size_t brought_len;
    const char *const *elsewhere; /* PersistentVolumes that are for other nodes; NULL-terminated; NULL: none is */
    struct ownership_refusals *refusals; /* A set-up adds to it. It may be NULL. */
    struct err *errors;                  /* for volumes_prepare(): one for each volume. It may be NULL. */
    char ***old_contents; /* A set-up adds the versions of content that it has replaced. It may be NULL. */
    const struct nested_mounts *nested_mounts; /* If it is NULL, each set-up finds them anew. */
};

/* Returns the source of the volume's mounts, or NULL if its kind is unknown. The caller frees it. Pure. */
char *volume_mount_source(const struct volume_request *req, const struct k8s_volume *v);

/*
 * Makes every volume of the pod, or brings its content up to date. What is there already stays.
 * err->reason FailedMount, message in the kubelet's form: MountVolume.SetUp failed for volume "x" : cause
 * A volume that fails does not stop the others. The first error is returned, unless req->errors takes them all.
 * A killed or failed prepare leaves what volumes_teardown() removes.
 */
int volumes_prepare(const struct volume_request *req, struct err *err);
int volumes_create_pod_dir(const struct volume_request *req, struct err *err);
/* The same for one volume, in a pod directory that exists. It updates no metric, so a child process can call it. */
int volume_set_up(const struct volume_request *req, const struct k8s_volume *v, struct err *err);
/* Returns the size of a memory-backed emptyDir, or 0 if nothing limits it. The limit is that of a request. Pure. */
int64_t volume_memory_bytes(const struct k8s_volume *v, int64_t memory_limit_bytes);
/* Remounts the tmpfs on dir if it has to grow, or if it has to shrink, as selected. It succeeds if there is none. */
int volume_memory_resize(const char *dir, int64_t size_bytes, bool grows, struct err *err);
/* Returns true if the node's later mounts cannot reach the volume, because its source is on a private mount. If that is
 * unknown, the result is false. */
bool volume_is_on_private_mount(const struct volume_request *req, const struct k8s_volume *v);
void volume_set_up_observe(const struct k8s_volume *v, int64_t took_ns, bool failed);
/* Removes one of the old_contents of a request, except the entries that a subPath has mounted. */
int volume_remove_old_content(const char *path, struct err *err);
/* Returns true if a file in a volume with content has been added, changed or removed since that time. */
bool volume_content_is_changed(const char *dir, int64_t since_wall_ns);
/* Gives err the reason and the form of message that the errors of volume_set_up() have. Pure. */
int volume_set_up_failed(const struct volume_request *req, const struct k8s_volume *v, struct err *err);

/*
 * Steps for programs, since they may take long, or hang for as long as another machine is away: mount.nfs, or those
 * that mount a disk. volumes_prepare() leaves them to the caller, which can end a child when its time is up. The caller
 * runs argv, passes its result to volume_task_next(), and so on until nothing is left to run; then it prepares again,
 * which finds the new mounts.
 */
struct volume_task {
    char **argv;   /* to be run now */
    bool lasting;  /* it changes a disk: only the machine's end may cut it short */
    char *place;   /* the folder it mounts on, or takes a mount from: no two tasks at once may have the same */
    int program;   /* volume.c knows which */
    char *failure; /* what a message begins with */
    char *source, *type, *options;
    struct err err; /* The caller stores the result here. */
};
struct volume_tasks {
    struct volume_task *items;
    size_t len;
};
void volume_tasks_done(struct volume_tasks *t);
void volume_tasks_remove(struct volume_tasks *t, size_t i);
/* Returns 1 if programs have yet to mount a volume whose set-up has succeeded, 0 if not, or an error. */
int volume_needs_task(const struct volume_request *req, const struct k8s_volume *v, struct err *err);
/* Returns the index of the volume's task. Volumes with the same claim share one. Pure. */
size_t volume_tasks_add(struct volume_tasks *t, const struct volume_request *req, const struct k8s_volume *v);
/* Takes disks away that no pod has any more; for after a teardown. */
void volumes_unused(const char *root_dir, struct volume_tasks *ret);

struct volume_answer {
    int code;           /* exit code, 128 + signal, or VOLUME_NOT_RUN */
    const char *why;    /* "exit status 32", "timed out after 120 s", … */
    const char *output; /* both streams */
};
enum { VOLUME_NOT_RUN = 127 };
/* 1: argv is to be run; 0: all is done; else it has failed. answer NULL: of none yet. Pure, but for the task. */
int volume_task_next(struct volume_task *t, const struct volume_answer *answer, struct err *err);

enum {
    SUBPATH_EXTERNAL = 1,   /* The caller may hang, so a link may lead back into the volume through any path. */
    SUBPATH_OF_CONTENT = 2, /* See volume_has_content(). A small part is copied, so that its version can be removed. */
    SUBPATH_OF_IMAGE = 4,   /* An absolute link starts at the root of the volume, not at that of the node. */
};
enum { SUBPATH_COPY_BYTES = 256 * 1024, SUBPATH_COPY_FILES = 256, SUBPATH_COPIES_PER_CONTAINER = 32 };
/*
 * Mounts a part of a volume on target, a path below ROOT/pods/UID that the caller chooses. The part is in the volume,
 * whatever its owner does meanwhile; what is missing is created as a directory. A mount from an earlier run is replaced
 * if path leads elsewhere now.
 */
int volume_subpath_mount(const char *volume, const char *path, const char *target, unsigned flags, struct err *err);

/* Handles a hostPath that is missing when a container is about to mount it, as its type demands. Without a type, it is
 * created as a directory. */
int volume_host_path_provide(const char *path, const char *type, struct err *err);

/* Creates the directory on which an image is mounted, with the mount points of the volumes that are nested in it. */
int volume_make_image_directory(const struct k8s_pod *pod, const char *volume, const char *dir, struct err *err);

/* Reads a file that a container has left in a volume: path is resolved within it. */
int volume_file_read(const char *volume, const char *path, struct buf *ret, struct err *err);

struct k8s_persistent_volume;
/* -EINVAL: a disk is wanted as files, or the other way round. Pure. */
int volume_check_mode(const struct k8s_pod *pod, const struct k8s_volume *v, const struct k8s_persistent_volume *pv,
                      struct err *err);

/* Whether drivers have brought volumes to the pod, which they have to take away before the teardown. All else is
 * unmounted before that: what lies on their volumes, or shows a part of them, keeps them busy. */
bool volumes_have_drivers(const char *root_dir, const char *uid);

enum { VOLUMES_KEEP_DRIVERS = 1, VOLUMES_ALSO_EXTERNAL = 2 }; /* flags */
enum { VOLUMES_EXTERNAL_MOUNTS = 1 };                         /* a result */
/* Unmounts everything below ROOT/pods/UID, and nothing else. Unmounting what the agent has not created can hang. If
 * there is such a mount, and VOLUMES_ALSO_EXTERNAL is not set, the function returns VOLUMES_EXTERNAL_MOUNTS. */
int volumes_unmount(const char *root_dir, const char *uid, unsigned flags, struct err *err);

/* "operation_name,volume_plugin,status,migrated" */
extern struct metric volume_seconds;
/* "kubernetes.io/empty-dir"; "": of no known kind. The text lives until the next call on this thread. Pure */
const char *volume_plugin(const struct k8s_volume *v);

struct volume_room { /* -1: its file system does not say */
    int64_t bytes, available_bytes, used_bytes;
    int64_t inodes, inodes_free, inodes_used;
};
/* Of the mounted file system, or only the size of a block device. For a path that can hang, use volume/stats.h. */
int volume_measure(const char *path, struct volume_room *ret);

/* Calls volumes_unmount() without flags, and removes ROOT/pods/UID if that returns 0. Not there: done. A uid that is
 * not a plain file name is refused. */
int volumes_teardown(const char *root_dir, const char *uid, struct err *err);

/* The first volume, or part of one, that this node cannot give, as a path: "spec.volumes[2]",
 * "spec.volumes[0].emptyDir.medium". NULL: all can be had. The text lives until the next call. */
const char *volumes_unsupported(const struct k8s_pod *pod);
