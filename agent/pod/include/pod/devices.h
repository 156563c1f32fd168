/* SPDX-License-Identifier: Apache-2.0 */
/* devices.h - a pod's devices, from device plugins and resource claims.
 * agent/resources/devices provides them. d may be NULL. */
#pragma once

#include "decide/observed.h"
#include "k8s/pod.h"
#include "pod/callback.h"
#include "rt/runtime.h"

struct arena;
struct devices;
enum devices_result {
    DEVICES_GRANTED,    /* The pod has all devices that it requests, or it requests none. */
    DEVICES_AWAITED,    /* It waits for a device plugin. */
    DEVICES_UNPREPARED, /* It waits for a resource claim. */
    DEVICES_REFUSED,    /* The allocation has failed. It is retried until the pod ends. */
};
enum pod_liveness {
    POD_ACTIVE,    /* A source lists the pod, and it is not being stopped. */
    POD_UNCERTAIN, /* It may use its devices, but it is being stopped or no source has listed it yet. */
    POD_ENDED,     /* Its containers and its sandbox have stopped, or there is no such pod. */
};
struct pod_devices_listener {
    enum pod_liveness (*liveness)(void *user, const char *uid);
    void (*wake)(void *user, const char *uid); /* A function below has a new result for this pod. */
    void *user;
};
/* listener is copied. Without one, nothing is allocated or released. */
void pod_devices_listen(struct devices *d, const struct pod_devices_listener *listener);
void pod_devices_changed(struct devices *d); /* The liveness of a pod has changed. */
/* Requests the pod's devices; they are released when it has ended. *why is NULL or in the arena. */
enum devices_result pod_devices_request(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                        const char **why);
/* Returns whether a device plugin provides the resource, even if the plugin is away. */
bool pod_devices_provides(const struct devices *d, const char *resource);
/* Returns the number of a plugin's healthy devices plus the others that pods hold, or -1 if the plugin is away. */
int64_t pod_devices_count(const struct devices *d, const char *resource);
/* Returns whether a resource claim may be prepared for the pod. *why is the claim's last error, borrowed, or NULL. */
bool pod_devices_has_claims(const struct devices *d, const char *uid, const char **why);
/* The additions to the configuration of a container that has devices. They are in the arena. */
struct pod_device_parts {
    struct json_map envs, annotations;
    const struct rt_mount *mounts;
    size_t mounts_len;
    const struct rt_device *devices;
    size_t devices_len;
    struct rt_strings cdi; /* "vendor.com/class=name" */
};
int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                   struct arena *arena, struct pod_device_parts *ret, struct err *err);
/* Returns the devices of each main container for its status, in the arena. */
const struct observed_devices *pod_devices_seen(const struct devices *d, const struct k8s_pod *pod,
                                                struct arena *arena);
/* Calls PreStartContainer where a plugin requires it. Returns 1 if done() will be called, 0 if no call is needed, or an
 * error. pod and container must stay alive until done(). */
int pod_devices_pre_start(struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                          pod_done_fn done, void *user, struct err *err);
