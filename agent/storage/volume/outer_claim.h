/* SPDX-License-Identifier: Apache-2.0 */
/*
 * outer_claim.h - keeps the local PersistentVolumes of a virtual node on the claim of its outer pod.
 *
 * Any other directory ends with that pod. The volume's own claim would stay bound, and its pod would return to an empty
 * directory. The mount at /var/lib shows what the outer pod has, so no setting can contradict it.
 */
#pragma once

#include <stdbool.h>

struct err;
struct mount_entry;

/* Returns true for an emptyDir, and for the container's own file system. Pure. */
bool outer_mount_is_ephemeral(const struct mount_entry *m);

/* Returns -ENOTSUP with the remedy unless path, which need not exist yet, outlives the outer pod. Blocking. */
int outer_claim_check(const char *path, struct err *err);
