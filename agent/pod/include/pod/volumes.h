/* SPDX-License-Identifier: Apache-2.0 */
/* volumes.h - a pod's volumes. agent/storage/volume_manager/manager.c provides them. */
#pragma once

#include "environment/reference.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "pod/callback.h"

struct arena;
struct pod_volumes;
struct volume_origin;
struct volume_result;

/* Gets the reason and the message of an event, before the prepare ends. user is that of done(). */
typedef void (*pod_volumes_warn_fn)(void *user, const struct err *warning);

struct pod_volumes_request {
    struct k8s_object *pod;
    struct fetched_set objects;
    struct volume_result *volumes; /* Each is set up independently. One that already has an error is left out. */
    size_t volumes_len;
    bool tokens_follow;       /* The objects lack the tokens, and the volumes are written without them. */
    pod_volumes_warn_fn warn; /* It may be NULL. */
};
/* Sets up or updates volumes. It takes the objects. Just before done(), it stores the results in request->volumes;
 * done() gets only an error that belongs to no single volume. A teardown or pod_volumes_cancel() ends it early with
 * -ECANCELED. A volume with -EINPROGRESS has not failed: its mount goes on, and a later prepare gets the result. */
void pod_volumes_prepare(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user);
/* The same for volumes with content. It does not wait for the drivers or the external volumes of a prepare. */
void pod_volumes_refresh(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user);
void pod_volumes_cancel(struct pod_volumes *v, const char *uid);
/* Returns for how long a prepare has been applying the pod's fsGroup, or 0 if it is not doing that. */
int64_t pod_volumes_owning_ms(const struct pod_volumes *v, const char *uid);
/* Removes all volumes. It needs only the UID, because the pod may be an orphan. */
void pod_volumes_teardown(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user);
/* Returns true if a CSI driver has yet to unpublish a volume of the pod. */
bool pod_volumes_need_drivers(const struct pod_volumes *v, const char *uid);
/* Returns true if a CSI driver has yet to unstage a volume that no pod has any more. */
bool pod_volumes_are_unstaging(const struct pod_volumes *v);
/* Fills an element of origins for each of spec.volumes. They borrow from claimed, which has PersistentVolumes. */
void pod_volumes_find_origins(const struct pod_volumes *v, const struct k8s_pod *pod, const struct fetched_set *claimed,
                              struct volume_origin *origins);

struct pod_volume_part { /* the source of one volume mount of one container */
    const char *volume;  /* the volume's path on the host */
    const char *path;    /* the subPath */
    const char *target;  /* the mount point for the subPath, in the pod's directory; NULL if there is no subPath */
    /* If the volume is a hostPath, it is checked first, and is created if it is missing and its type allows that. */
    const char *host_path, *host_path_type;
    const char *mount, *container; /* names for error messages */
    bool external;                 /* see pod_volume_is_external() */
    bool has_content;              /* see volume_has_content() */
    bool is_image;
};

/* These four wait. */

/* Mounts each subPath on its target, and creates missing directories. */
int pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, struct err *err);
/* Creates the directory on which an image of this volume will be mounted. It holds the mount points of nested volumes,
 * which show through the image. */
int pod_volumes_make_image_directory(struct pod_volumes *v, const struct k8s_pod *pod, const char *volume,
                                     const char *dir, struct err *err);
/* Gives the mounted memory-backed volumes the sizes that follow from the pod: those that grow, or those that shrink. */
int pod_volumes_resize(struct pod_volumes *v, const struct k8s_pod *pod, bool grows, struct err *err);
/* Reads a file that a container has written to the volume in dir. The caller frees the text, which is NULL after an
 * error. An optional file that does not exist reads as empty. */
char *pod_volumes_read(struct pod_volumes *v, const char *dir, bool external, const char *path, bool optional);

/* Returns the host path of a prepared volume in the arena, or NULL if the pod has no such volume. Pure. */
const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena);
/* Returns the first volume of an unsupported type as a field path, such as "spec.volumes[2]", or NULL. Pure. */
const char *pod_volumes_unsupported(const struct k8s_pod *pod);
