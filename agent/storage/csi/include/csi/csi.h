/* SPDX-License-Identifier: Apache-2.0 */
/*
 * csi.h - the node's side of the Container Storage Interface.
 *
 * Drivers register through plugins.h, and then stage and publish the volumes of pods. All functions run on the loop,
 * and a call that hangs delays only the pods of its volume.
 */
#pragma once

#include "base/cleanup.h"
#include "k8s/node.h"
#include "k8s/volume.h"
#include "plugins/plugins.h"
#include "volume/volume.h"

struct csi;
struct events;
struct k8s_client;
struct k8s_object;
struct loop;

struct csi_opts { /* All of it is borrowed until csi_free(). */
    struct loop *loop;
    struct k8s_client *client; /* NULL: volumes can only be torn down, and are unmounted without their drivers. */
    struct events *events;
    const char *root_dir, *node_name;
    void (*in_use_changed)(void *user);         /* The Node's status is out of date. It may be NULL. */
    void (*retry)(void *user, const char *uid); /* The pod should repeat its request now. It may be NULL. */
    void *user;
};
struct csi *csi_new(const struct csi_opts *opts); /* It blocks while it reads the records of the node's volumes. */
struct csi *csi_free(struct csi *c);              /* Call it after plugins_free(). c may be NULL. */
DEFINE_CLEANUP(struct csi *, csi_free)

struct plugin_handler csi_plugin_handler(struct csi *c);
void csi_set_node(struct csi *c, const struct k8s_node *node); /* Call it for each new version of the Node. */
bool csi_node_is_known(const struct csi *c);                   /* The agent has found or created the CSINode. */
/* Returns the number of volumes that must not be detached, and stores at most max borrowed names. */
size_t csi_volumes_in_use(const struct csi *c, const char **ret, size_t max);
/* The last Node shows the result of all earlier updates of volumesInUse. A new volume is staged only after this. */
void csi_in_use_settled(struct csi *c);
void csi_pods_known(struct csi *c);         /* All pods of the node are known, so unused volumes may be unstaged. */
bool csi_is_unstaging(const struct csi *c); /* A registered driver has yet to unstage a volume that no pod has. */
/* Returns 1 while a volume has work to do, then 0, or the last error of a teardown that waits for its retry. */
int csi_progress(const struct csi *c, struct err *err);

/* Returns a new reference to a PersistentVolume that has "csi" in place of a migrated type, such as
 * "awsElasticBlockStore". Other volumes are returned unchanged. Returns NULL if the source is invalid. Pure. */
struct k8s_object *csi_migrated(struct k8s_object *volume, struct err *err);

/* ---- the volumes of a pod; it has at most one set-up or teardown pending, and done() is called later ---- */

struct csi_volume {
    const struct k8s_volume *volume; /* It points into the Pod. */
    struct k8s_object *persistent;   /* the PersistentVolume, or NULL for an inline volume */
    const char *label;               /* A driver with seLinuxMount mounts it with this SELinux label. It may be NULL. */
    const char *group_proof; /* This file says that the mount has its fsGroup. It is removed before a new mount. */
};
typedef void (*csi_done_fn)(void *user, const struct err *err); /* err has the reason and message of the event. */
/* Publishes the volumes that are not published yet, each independently. done() gets the first of their errors. The
 * array is borrowed during the call. */
void csi_set_up(struct csi *c, struct k8s_object *pod, const struct csi_volume *volumes, size_t len, csi_done_fn done,
                void *user);
/* A pending set-up ends without waiting for its remaining volumes, which are then neither published nor failed. They
 * go on, retry() announces each result, and the next csi_set_up() reports it. */
void csi_detach_set_up(struct csi *c, const char *uid);
bool csi_is_setting_up(const struct csi *c, const char *uid, const char *name); /* It is such a volume. */
void csi_cancel(struct csi *c, const char *uid); /* No volume is set up any more. A pending set-up gets -ECANCELED. */
/* Returns the borrowed error of a volume's last set-up. It is NULL after success, and if the set-up could not begin. */
const struct err *csi_set_up_error(const struct csi *c, const char *uid, const char *name);
/* Returns the borrowed target path, or NULL. *ret_to_own is true if the agent must apply the pod's fsGroup. */
const char *csi_published(const struct csi *c, const char *uid, const char *name, bool *ret_to_own);
/* The next set-up calls NodePublishVolume again, in which a driver can repair the mount. */
void csi_mark_broken(struct csi *c, const char *uid, const char *name);
struct csi_publication { /* the last NodePublishVolume after which the agent must apply the pod's fsGroup */
    uint32_t number;     /* It counts from 1, and retry() announces each republish. 0: there was none. */
    enum volume_publication kind;
};
struct csi_publication csi_last_publication(const struct csi *c, const char *uid, const char *name);
/* Returns the last result of NodeGetVolumeStats, which is called about once a minute, or false if there is none. */
bool csi_volume_stats(const struct csi *c, const char *uid, const char *name, struct volume_room *ret);
/* Unpublishes all volumes of a pod whose containers are gone. After an error, the retries continue. */
void csi_tear_down(struct csi *c, const char *uid, csi_done_fn done, void *user);
bool csi_knows(const struct csi *c, const char *uid); /* The pod needs csi_tear_down(). */
/* Returns true if the pod has the PersistentVolume with this name, or has begun to set it up. */
bool csi_has_target(const struct csi *c, const char *uid, const char *persistent_volume);
