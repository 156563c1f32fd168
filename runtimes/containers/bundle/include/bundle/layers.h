/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layers.h - access to the files of an image layer, whose path names either a directory or an EROFS file.
 *
 * An EROFS file is mounted at its first use, in a private mount namespace. The process keeps that mount, so all its
 * containers share one superblock and one page cache. The mounts are a cache: none is recorded, none marks a layer as
 * in use, and any of them can be dropped at any time.
 *
 * All functions are for any thread. They block while they mount or unmount, unless they say otherwise.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "rt/runtime.h"

/* ---- reading a layer ---- */

/* Opens the layer's root directory with O_PATH. A file without the mark of layer_file_mark() is -ENOTDIR. */
int layer_root_open(const char *layer, int *ret_fd, struct err *err);
/* Opens a file for reading. path starts with layer, and contains no symlink after that. A NULL layer opens any path. */
int layer_file_open(const char *layer, const char *path, int *ret_fd, struct err *err);
/* Opens the root directory for an untrusted process: it is read-only, and ".." does not leave it. unsynced says that
 * the layer's file is not on the disk yet, so that it is read from the page cache until layer_synced(). */
int layer_root_isolate(const char *layer, bool unsynced, int *ret_fd, struct err *err);

/* Returns true if layer_root_open() has nothing to mount for any of the layers, which then count as used.
 * It does not block. */
bool layers_are_mounted(const struct rt_strings *layers);
int layers_mount(const struct rt_strings *layers, struct err *err);

/* ---- for the image store ---- */

/* Marks an EROFS file as built by the store, with a trusted attribute that holds its size and the page size. The
 * kernel's parser gets no file without this mark. */
int layer_file_mark(const char *path, int64_t *ret_bytes, struct err *err);
/* Returns why this EROFS layer cannot be mounted on this kernel, as a static string. It returns NULL for a sound layer,
 * a missing one and a directory. The first call for an EROFS layer may load the kernel's module. */
const char *layer_defect(const char *layer);

enum layer_mount_method {
    LAYER_MOUNT_FILE, /* The default. It falls back to a loop device if the kernel refuses the file. */
    LAYER_MOUNT_FILE_ONLY,
    LAYER_MOUNT_LOOP,
};
/* Selects how the process creates further mounts. */
void layers_set_mount_method(enum layer_mount_method method);
enum layer_mount_method layers_mount_method(void); /* It does not block. */

/* The layer's file is on the disk. Its pages are dropped, so that its content is not cached twice. The mount switches
 * to direct I/O, or is dropped if only layer_root_isolate() has used it. */
void layer_synced(const char *layer);
/* Drops the mounts whose file is gone, which frees its space, and the synced ones that only layer_root_isolate() has
 * used. A mount that has had no new user for idle_ms is dropped too, unless in_use() returns true.
 * in_use may be NULL. */
void layers_prune(int64_t idle_ms, bool (*in_use)(void *user, const char *layer), void *user);
bool layers_any_mounted(void); /* It does not block. */
