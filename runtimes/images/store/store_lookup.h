/* SPDX-License-Identifier: Apache-2.0 */
/* store_lookup.h - finds a layer in the store and holds it. A worker reads the disk. */
#pragma once

#include "store.h"

struct store_lookup_opts {
    const struct image_layer_record *layer; /* Without a chain, it is a blob. */
    bool wants_twin;                        /* The same layer on another base is of use, because it can be copied. */
    int archive_fd;                         /* With archive_path, the directory that has the layer's archive. */
    const char *archive_path;               /* It may be NULL. */
};

struct store_lookup_result { /* It starts zeroed. */
    /* The lower directory or the blob, for store_release(). It is NULL if the store has neither layer nor twin. */
    char *held_path;
    char *twin_dir; /* If it is set, held_path is that of a twin, and this is the directory above it. */
    bool is_erofs;
    int64_t disk_bytes, archive_bytes; /* Each is 0 if it is not known. */
};
void store_lookup_result_done(struct store_lookup_result *result);
DEFINE_CLEANUP_DONE(struct store_lookup_result, store_lookup_result_done)

/* It needs a fiber. store_check_layer() must have returned STORE_LAYER_READY. */
int store_lookup(struct store *s, const struct store_lookup_opts *opts, struct store_lookup_result *result,
                 struct err *err);
