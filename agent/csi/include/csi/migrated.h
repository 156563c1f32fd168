/* SPDX-License-Identifier: Apache-2.0 */
/* migrated.h - translates in-tree volume types to their CSI drivers. */
#pragma once

struct err;
struct k8s_object;

/* Returns a new reference to a PersistentVolume that has "csi" in place of a migrated type, such as
 * "awsElasticBlockStore". Other volumes are returned unchanged. Returns NULL if the source is invalid. Pure. */
struct k8s_object *csi_migrated(struct k8s_object *volume, struct err *err);
