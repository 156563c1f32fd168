/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.h - the receiver of a pod's events, status and deletion: the API server, or `oarsman play`. */
#pragma once

#include "decide/action.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "pod/callback.h"

struct pod_cluster {
    const struct pod_cluster_ops *ops;
};
struct pod_cluster_ops {
    /* Sends an event about a pod or one of its containers, without a result. The strings are borrowed. */
    void (*event)(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *event);
    /* Sends the Warning event of a rejected pod. */
    void (*refused)(struct pod_cluster *c, const struct k8s_pod *pod, const char *reason, const char *message);
    /*
     * Patches the status with the difference from before. Both hold only the agent's own fields. At most one request is
     * in flight for a pod. The arguments stay valid until done(). -ENOENT means that the object no longer exists.
     */
    void (*status)(struct pod_cluster *c, struct k8s_object *pod, const struct k8s_pod_status *before,
                   const struct k8s_pod_status *status, pod_done_fn done, void *user);
    /* Deletes the object without a grace period, if it still has this UID. -ENOENT means that it no longer exists. */
    void (*remove)(struct pod_cluster *c, struct k8s_object *pod, pod_done_fn done, void *user);
    /* Without an API server, status and remove are NULL, and this function receives each new status. It may be NULL. */
    void (*news)(struct pod_cluster *c, const struct k8s_pod *pod, const struct k8s_pod_status *status);
};
