/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_mounts.h - which mounts of a pod lie directly in another mount. Pure.
 *
 * Ephemeral containers are left out, so that a bad mount of one fails only that container.
 */
#pragma once

#include "base/cleanup.h"
#include "base/map.h"
#include "k8s/pod.h"

struct nested_mounts {
    struct map by_volume;
};

void nested_mounts_find(const struct k8s_pod *pod, struct nested_mounts *ret);
void nested_mounts_done(struct nested_mounts *n);
DEFINE_CLEANUP_DONE(struct nested_mounts, nested_mounts_done)

/* Returns the mount points in this volume, relative to it, or NULL if it has none. */
char *const *nested_mounts_get(const struct nested_mounts *n, const char *volume);
