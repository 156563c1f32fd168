/* SPDX-License-Identifier: Apache-2.0 */
/* selinux.h - the SELinux labels that a pod requests for its containers and volumes. Pure. */
#pragma once

#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "rt/runtime.h"

/* Returns the container's options if it has any, and otherwise the pod's. container may be NULL. The strings are
 * borrowed from the pod, and an empty part becomes NULL. */
struct rt_selinux_options pod_selinux_options(const struct k8s_pod *pod, const struct k8s_container *container);
bool pod_has_selinux_options(const struct k8s_pod *pod);

/* Returns true if the runtime must give the volume's files the container's label. pv is that of its claim, or NULL. */
bool volume_needs_relabel(const struct k8s_volume *volume, const struct k8s_persistent_volume *pv);
/* Returns true if a mount option can label the volume: the pod's seLinuxChangePolicy allows that, and all containers
 * that mount the volume name the same level and user. *ret then has the options of one of them. */
bool pod_volume_selinux_options(const struct k8s_pod *pod, const char *volume, struct rt_selinux_options *ret);
