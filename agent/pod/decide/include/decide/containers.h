/* SPDX-License-Identifier: Apache-2.0 */
/*
 * containers.h - the containers of a pod as one ordered list.
 *
 * Init containers and sidecars in the order of spec.initContainers, then spec.containers, then the ephemeral
 * ones: the order in which they are started, and, reversed, the order in which sidecars are stopped. Whatever
 * else differs between the kinds stands in the table of container_traits(). Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "k8s/pod.h"

struct err;

enum container_kind {
    CONTAINER_INIT,    /* runs to success, then the next one */
    CONTAINER_SIDECAR, /* an init container with restartPolicy Always */
    CONTAINER_MAIN,
    CONTAINER_EPHEMERAL, /* for debugging; never restarted */
    CONTAINER_KIND_NR,
};

struct container_traits {
    const char *list;      /* the field of the spec: "initContainers" */
    bool blocks_next;      /* the next container waits for this one: to end well (INIT) or to be started (SIDECAR) */
    bool in_turn;          /* made and started behind those of its kind that stand before it in the spec */
    bool counts_for_ready; /* takes part in ContainersReady */
    bool counts_for_completion; /* the pod is not finished before it is */
    bool stops_last;            /* is stopped after the main containers, in reverse order */
};
const struct container_traits *container_traits(enum container_kind kind);

struct container_ref {
    enum container_kind kind;
    size_t index;                     /* in its own list of the spec */
    const struct k8s_container *spec; /* borrowed from the pod */
    const char *target;               /* ephemeral: targetContainerName, else NULL */
};

/* Whether the names that paths and identities are made of can be relied on: the pod has a name, a namespace and a UID,
 * each of its containers a name that no other has, and all of them are single file names. An API server and the
 * validation of manifests see to that; a pod that is not sound is not taken on. */
bool pod_is_sound(const struct k8s_pod *pod);

#define POD_SOURCE "kubernetes.io/config.source"   /* the annotation that says so */
const char *pod_source(const struct k8s_pod *pod); /* where it was read: "api", "file" or "http" */
bool pod_is_static(const struct k8s_pod *pod);     /* not from the API */

size_t containers_len(const struct k8s_pod *pod);
struct container_ref containers_at(const struct k8s_pod *pod, size_t i); /* i < containers_len() */
/* false: the pod has no container of that name */
bool containers_find(const struct k8s_pod *pod, const char *name, struct container_ref *ret);

/* How a volume is used: as files, or as a block device (volumeDevices). One that is not is not made. */
bool pod_mounts_volume(const struct k8s_pod *pod, const char *volume);
bool pod_has_device(const struct k8s_pod *pod, const char *volume);
bool pod_uses_volume(const struct k8s_pod *pod, const char *volume);    /* in either way */
bool pod_mounts_part_of(const struct k8s_pod *pod, const char *volume); /* subPath */
/* The volumes of a container's mounts, and then those of its devices. A volume is NULL if the pod lacks it. */
size_t container_volumes_len(const struct k8s_container *c);
const struct k8s_volume *container_volume_at(const struct k8s_pod *pod, const struct k8s_container *c, size_t i);
/* Whether the volume can be on a file system that hangs: the agent does not create its directory, or a container can
 * mount into it. Only a child process may access such a volume (base/isolate.h). */
bool pod_volume_is_external(const struct k8s_pod *pod, const char *volume);
/* Whether the agent writes the volume's files. All other volumes are set up only once. */
bool volume_has_content(const struct k8s_volume *v);
bool volume_is_in_memory(const struct k8s_volume *v); /* an emptyDir with the medium Memory */
bool pod_has_volume_in_memory(const struct k8s_pod *pod);
/* The first claim of a pod that has a group (fsGroup): all its files are given to that, which may take long. NULL:
 * none. */
const char *pod_volume_to_own(const struct k8s_pod *pod);

/* What has to be on the node before a container is made: its own image (i is 0), then those of the image volumes that
 * it mounts. */
struct image_want {
    const char *image, *pull_policy;
    const char *volume; /* NULL: the container's own */
};
struct image_want image_of_container(const struct k8s_container *c);
struct image_want image_of_volume(const struct k8s_volume *v); /* v must be an image volume. */
bool container_image_at(const struct k8s_pod *pod, const struct k8s_container *c, size_t i, struct image_want *ret);
/* Those image volumes, each once and in the pod's order. The caller frees the array. */
const struct k8s_volume **container_image_volumes(const struct k8s_pod *pod, const struct k8s_container *c,
                                                  size_t *ret_len);

/* Whether a mount is read-only with all that is mounted below it, which every runtime of ours can do. */
int mount_recursive_readonly(const struct k8s_volume_mount *m, bool *ret, struct err *err);

enum restart_policy { RESTART_ALWAYS, RESTART_ON_FAILURE, RESTART_NEVER, RESTART_POLICY_NR };
enum restart_policy pod_restart_policy(const struct k8s_pod *pod); /* Always when absent */

/* The API accepts any grace period, so these two limit it to a century. A negative one counts as 0. */
int64_t grace_period_ms(int64_t seconds);
int64_t grace_period_end_ns(int64_t start_ns, int64_t grace_ms);
int64_t spec_grace_ms(const struct k8s_pod *pod); /* terminationGracePeriodSeconds; pod may be NULL */

/* The first rule of the container that speaks of this exit code; NULL: none does. */
const struct k8s_container_restart_rule *container_restart_rule(const struct container_ref *c, int exit_code);
/* Whether a container that ended with exit_code is started again while the pod is wanted: the kind, the
 * container's own restartPolicy and the rules it may carry, then the pod's policy. */
bool container_restarts(const struct k8s_pod *pod, const struct container_ref *c, int exit_code);
/* The same for one that was killed because a probe had failed: whatever its exit code, it has not done its work. */
bool container_restarts_unhealthy(const struct k8s_pod *pod, const struct container_ref *c);
