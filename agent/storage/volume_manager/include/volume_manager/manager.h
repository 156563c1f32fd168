/* SPDX-License-Identifier: Apache-2.0 */
/* manager.h - implements pod_volumes with the built-in volume types and CSI. */
#pragma once

struct csi;
struct loop;
struct pod_settings;
struct pod_volumes;

/* The arguments are borrowed until pod_volumes_free(). csi is NULL if the node has no CSI support. */
struct pod_volumes *pod_volumes_new(struct loop *loop, const struct pod_settings *settings, struct csi *csi);
/* damaged() is called within a minute after a pod's ConfigMap, Secret or projected files were changed on the node. The
 * pod's next prepare restores them. It is also called when a mount has ended that a prepare has left in progress. */
void pod_volumes_on_damage(struct pod_volumes *v, void (*damaged)(void *user, const char *uid), void *user);
/* Waits for the workers. No callback runs afterwards. v may be NULL. */
struct pod_volumes *pod_volumes_free(struct pod_volumes *v);
