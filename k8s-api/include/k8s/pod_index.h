/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_index.h - finds a pod's containers and volumes by name.
 *
 * A valid pod can have tens of thousands of volumes and mounts. The object of a large pod therefore has sorted lists of
 * the names. Small pods are searched without them, and so are copies whose lists have been replaced.
 */
#pragma once

#include <stdbool.h>

#include "k8s/pod.h"

enum k8s_volume_use {
    K8S_VOLUME_MOUNTED = 1 << 0,
    K8S_VOLUME_DEVICE = 1 << 1,   /* It is in volumeDevices. */
    K8S_VOLUME_SUB_PATH = 1 << 2, /* A mount has a subPath or a subPathExpr. */
    K8S_VOLUME_BIDIRECTIONAL = 1 << 3,
    K8S_VOLUME_NOT_ONLY_EPHEMERAL = 1 << 4, /* An init container or a regular one uses it. */
};

/* The position counts the init containers first, then the regular ones, and then the ephemeral ones. */
bool k8s_pod_find_container(const struct k8s_pod *pod, const char *name, size_t *ret_position);
const struct k8s_volume *k8s_pod_find_volume(const struct k8s_pod *pod, const char *name); /* NULL if there is none */
unsigned k8s_pod_volume_uses(const struct k8s_pod *pod, const char *name);    /* of enum k8s_volume_use; 0 if unused */
bool k8s_pod_writes_claim(const struct k8s_pod *pod, const char *claim_name); /* Some volume has it without readOnly. */
/* Returns what resource claims add to a container, or with the name "" to the whole pod. NULL: nothing. */
const struct k8s_extra_node_allocatable_resource *k8s_pod_find_extra(const struct k8s_pod *pod, const char *name);

/* For k8s_object_new(). If the arena is full, the pod stays without an index. */
void k8s_pod_index_build(struct k8s_pod *pod, struct arena *arena);
