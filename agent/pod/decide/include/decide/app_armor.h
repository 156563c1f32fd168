/* SPDX-License-Identifier: Apache-2.0 */
/* app_armor.h - the AppArmor profile that a container requests. Pure. */
#pragma once

#include "k8s/pod.h"

/*
 * The container's field wins over its deprecated annotation, and that wins over the pod's field. An API server copies
 * the annotation into the field, but a static pod or a manifest of play has only the annotation.
 *
 * The type is NULL if the container requests no profile. The strings are borrowed from the pod, or static.
 */
struct k8s_app_armor_profile container_app_armor(const struct k8s_pod *pod, const struct k8s_container *container);
