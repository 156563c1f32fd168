/* SPDX-License-Identifier: Apache-2.0 */
/*
 * features.h - the features that a pod needs, and that a node has to declare in status.declaredFeatures. Pure.
 *
 * The scheduler avoids nodes that lack one, but a pod with a nodeName does not pass the scheduler.
 */
#pragma once

#include "k8s/pod.h"

struct arena;

/* Returns the names of the features that the pod needs and that are not declared, in the arena, or NULL if there are
 * none. declared is NULL-terminated, or NULL. */
const char *features_list_missing(const struct k8s_pod *pod, const char *const *declared, struct arena *arena);
bool pod_has_pids_limit(const struct k8s_pod *pod);
bool pod_is_isolated(const struct k8s_pod *pod); /* Any podNetwork but the default counts. */
/* Returns the name of a field with which the container cannot run here, or NULL. Admission does not see a container
 * that is added later, nor a pod that is running already. */
const char *container_unsupported_field(const struct k8s_pod *pod, const struct k8s_container *c);
