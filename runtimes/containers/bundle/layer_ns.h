/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layer_ns.h - the private mount namespace in which a process keeps the mounts of image layers.
 *
 * Only a descriptor holds the namespace, so it ends with the process and a kill leaves nothing behind. Its mounts are
 * not in the node's mount table, which every new container would copy. An overlay has private clones of its layers,
 * so it outlives the namespace.
 *
 * Before Linux 6.15, a mount can be cloned or used as a layer only by a process in its own namespace. A child process
 * therefore enters the namespace for these steps. All functions are for any thread, and only layer_ns_open() is fast.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

/* A slot is a mount point in the namespace. The namespace exists as long as it has a slot. */
struct layer_slot {
    char name[24];
};

int layer_ns_attach(int mount_fd, struct layer_slot *ret, struct err *err);
void layer_ns_detach(const struct layer_slot *slot);
/* Opens the root directory of the slot's mount. */
int layer_ns_open(const struct layer_slot *slot, int flags, int *ret_fd, struct err *err);
/* Returns a detached clone of the slot's mount. */
int layer_ns_clone(const struct layer_slot *slot, int *ret_fd, struct err *err);

/* A stage is a temporary root directory in the namespace. It holds the directories that one overlay consists of. */
#define LAYER_STAGE_DIR    "/.dir%zu" /* The short path of each directory, by its index. */
#define LAYER_STAGE_TARGET "/.target" /* An empty directory. */

struct layer_stage_dir {
    const char *path;              /* The stage has the directory under this absolute path too. */
    const struct layer_slot *slot; /* NULL selects the directory that the caller sees at path. */
    bool mapped;                   /* The directory is idmapped with users_fd. */
};

struct layer_stage {
    const struct layer_stage_dir *dirs;
    size_t dirs_len;
    int users_fd;
    /* It mounts on LAYER_STAGE_TARGET and returns 0 or -errno. The rules of proc_call() apply. */
    int (*mount)(const void *arg);
    const void *arg;
};

/* Returns what stage->mount has mounted, as a detached mount. */
int layer_stage_mount(const struct layer_stage *stage, int *ret_fd, struct err *err);
