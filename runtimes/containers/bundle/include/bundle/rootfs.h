/* SPDX-License-Identifier: Apache-2.0 */
/* rootfs.h - a container's root file system: the image's layers with a writable one on top, folders that have to be
 * in it before the container, and the image's volumes. Blocking: workers. */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "rt/runtime.h"

/* upper and work are made below layer_dir. lowerdirs: the topmost first; each is held (file_hold()) until the mount is
 * there, so that a collector of layers sees one or the other. users: whose the files are, and what is written;
 * none: the node's. label: the SELinux label of all files, or NULL. */
int rootfs_mount(const char *target, const struct rt_strings *lowerdirs, const char *layer_dir,
                 const struct rt_ids *users, const char *label, struct err *err);
/* The same without a writable layer, read-only. The directory target is created if it is missing, and its content shows
 * below the layers. If something is mounted there already, it stays. */
int rootfs_mount_readonly(const char *target, const struct rt_strings *lowerdirs, const struct rt_ids *users,
                          struct err *err);
/* Checks that overlayfs accepts the layer (bundle/layers.h) on top of empty_dir. No mount becomes visible. */
int rootfs_try_layer(const char *layer, const char *empty_dir, struct err *err);
/* Unmounts target and removes layer_dir; nothing there is fine. */
int rootfs_unmount(const char *target, const char *layer_dir, struct err *err);

/*
 * Makes what is missing of path (the working directory, a volume), with root_fd as "/". A link that leads nowhere yet
 * leads to a new folder afterwards ("/var/run" is often one, to a "/run" that small images lack). ret_fd: O_PATH; what
 * was there may also be a file.
 */
int folder_make(int root_fd, const char *path, int *ret_fd, struct err *err);
/* What has been made on the way to path, as the node's root, is given to the root of users: in a root file system of
 * theirs nothing else belongs to the node. None: it stays. */
int folder_give(int root_fd, const char *path, const struct rt_ids *users, struct err *err);

/*
 * The places that an image declares as volumes (VOLUME), where the pod mounts nothing of its own.
 *
 * Each is there, also if the image lacks the folder; holds what the image has in it; can be written, also under a
 * read-only root; and goes with the container. For that it becomes a mount of the root's own folder: the content lies
 * in the layers, what is written in the container's own, and a mount is not read-only because the root is.
 *
 * ret: config with these mounts after its own, in the arena. root_fd: the root file system, mounted and not running
 * yet. Below /dev, /proc and /sys, which are not the image's, there are none.
 */
int volumes_add(int root_fd, const struct rt_names *volumes, const struct rt_container_config *config,
                struct arena *arena, struct rt_container_config *ret, struct err *err);
/*
 * Creates target as a copy of the directory source, with owners, modes, times, hard links and extended attributes. No
 * container uses either yet. A VOLUME needs this to be on the node's disk: container engines declare one for their
 * store, because an overlay cannot be the writable layer of another.
 */
int volume_copy(const char *source, const char *target, struct err *err);
