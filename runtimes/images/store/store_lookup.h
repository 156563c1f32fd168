/* SPDX-License-Identifier: Apache-2.0 */
/* store_lookup.h - finds a layer in the store and holds it. A worker reads the disk. */
#pragma once

#include "store.h"

struct store_lookup;

struct store_lookup_opts {                  /* All members are copied. */
    const struct image_layer_record *layer; /* Without a chain, it is a blob. */
    bool wants_twin;                        /* The same layer on another base is of use, because it can be copied. */
    int archive_fd;                         /* With archive_path, the directory that has the layer's archive. */
    const char *archive_path;               /* It may be NULL. */
};

/* The caller must release held_path or twin_path. Both are NULL if the store has neither. */
struct store_lookup_result {
    const char *held_path;            /* the lower directory or the blob */
    const char *twin_path, *twin_dir; /* the lower directory of the twin, and the directory above that */
    bool is_erofs;
    int64_t disk_bytes, archive_bytes; /* Each is 0 if it is not known. */
};

typedef void (*store_lookup_fn)(void *user, const struct err *err, const struct store_lookup_result *result);

/* store_check_layer() must have returned STORE_LAYER_READY. done is called once, later. */
struct store_lookup *store_lookup_start(struct store *s, const struct store_lookup_opts *opts, store_lookup_fn done,
                                        void *user);
struct store_lookup *store_lookup_cancel(struct store_lookup *l); /* Accepts and returns NULL. */
