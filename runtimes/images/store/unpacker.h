/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unpacker.h - turns a stream of bytes into a stored layer, by running the confined helper programs.
 *
 * The unpacker starts at once and reads its input to the end. It never waits for the lower layers while it reads, so
 * layers can be unpacked in any order. The layer gets its final name only after all of these, in any order:
 *
 *   - the input has ended, and the diff ID matches;
 *   - unpacker_set_below() has supplied the lower layers;
 *   - unpacker_set_verified() has confirmed the digest of the blob.
 *
 * An error is reported as soon as it is known. A full disk is -ENOSPC, and a wrong diff ID is -EBADMSG.
 * A helper that has stood still for limits.progress_timeout_ms is killed, and the error is -ETIME.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "images/image.h"
#include "layer_dir.h"

#define LAYER_EROFS_FILE "layer.erofs"

enum layer_format {
    LAYER_FORMAT_DIRECTORY, /* The helpers fill temp_dir/fs. */
    LAYER_FORMAT_EROFS,     /* The helpers write temp_dir/layer.erofs, and temp_dir/fs stays empty. */
};

struct unpack_memory;

struct unpacker_opts {       /* unpacker_new() copies all members. */
    const char *unpack_path; /* The path of oarsman-unpack. oarsman-erofs is in the same directory. */
    int in_fd;               /* A file or the read end of a pipe. unpacker_new() takes it, also if it fails. */
    const char *copy_of;     /* Unless it is NULL, this directory in layers/ is read instead of in_fd. */
    struct rt_image_limits limits;
    struct unpack_memory *memory; /* It outlives the layer. NULL means that there is no budget. */
    const void *image;            /* as in struct memory_claim */
    enum layer_format format;
    bool use_zlib;        /* Inflate with zlib instead of ISA-L; see retry_with_zlib. */
    const char *temp_dir; /* unpacker_run() creates it. It is removed after a failure. */
    /* temp_dir is renamed to this. If another process was quicker, its layer is used, in whichever format it has.
     * NULL leaves the result in temp_dir. */
    const char *final_dir;
    const char *diff_id; /* It is NULL if it is not known. */
    const char *chain;
};

struct unpacker_result {
    int64_t bytes; /* After a success, this is the size of all files. */
    bool is_erofs; /* the format of the layer in final_dir, after a success */
    int held_fd;   /* After a success, the caller owns this lock from layer_publish(). It is -1 without final_dir. */
    /* After a failure, this means that ISA-L may be at fault. The caller should start again with use_zlib. */
    bool retry_with_zlib;
};

/* Returns the path of a helper program that is in the directory of oarsman-unpack. The caller frees it. */
char *helper_path(const char *unpack_path, const char *name);

struct unpacker;
int unpacker_new(struct loop *loop, const struct unpacker_opts *opts, struct unpacker **ret, struct err *err);
struct unpacker *unpacker_free(struct unpacker *u); /* Accepts and returns NULL. */
DEFINE_CLEANUP(struct unpacker *, unpacker_free)

/* Creates the layer, in a fiber. When it returns, the helpers have exited and the input is closed. */
int unpacker_run(struct unpacker *u, struct unpacker_result *result, struct err *err);

/* Other fibers may call the following before, during and after unpacker_run(). */

/* Supplies the roots of the lower layers, nearest first, once. The descriptors are borrowed, and must be read-only
 * detached mounts, because a helper receives them. The lowest layer needs this call too. */
void unpacker_set_below(struct unpacker *u, const int *fds, size_t len);
void unpacker_set_verified(struct unpacker *u); /* Confirms that the input had the right digest. */
/* Makes unpacker_run() fail with -ECANCELED, unless it is publishing the layer already. */
void unpacker_cancel(struct unpacker *u);
