/* SPDX-License-Identifier: Apache-2.0 */
/* pull_attempt.h - one attempt to pull an image, as the files of this directory share it. */
#pragma once

#include "base/limits.h"
#include "pull.h"
#include "registry/fetch.h"

struct pull_retries {     /* It outlasts the attempts. */
    unsigned stalls;      /* of helpers */
    bool has_kept_bytes;  /* The last attempt has had a partial download of its own. */
    bool avoids_partials; /* The disk has been full. */
};

struct pull_documents {
    char top_digest[DIGEST_TEXT_MAX];            /* of what the tag or digest names: index or manifest */
    struct doc indexes[LIMIT_IMAGE_INDEX_DEPTH]; /* those that have led to the manifest */
    size_t indexes_len;
    struct doc manifest; /* It stays zeroed for an archive of docker save. */
    struct doc config;
    bool is_image; /* not an artifact */
};

enum pull_layer_state { LAYER_WANTED, LAYER_READING, LAYER_WAITING, LAYER_DONE }; /* see pull_plan.h */

struct pull_layer {
    struct pull *pull;
    struct image_layer_record record; /* Its chain is NULL if the layer is stored as a blob. */
    char *source;                     /* the location of the blob */
    char *chain, *blob_path;          /* blob_path is the file in ingest/, or NULL. */
    bool is_top;                      /* No tar layer is above it. */
    bool is_new;                      /* This pull has unpacked it, so it is not on the disk yet. */
    const int *below_fds;             /* the roots of the lower layers; NULL until they are all done */
    size_t below_len;

    enum pull_layer_state state;
    struct fiber_event done;
    struct fiber *fiber;       /* of the last try, or NULL */
    struct unpacker *unpacker; /* of the running try, or NULL */
    struct fiber *download;    /* that feeds the unpacker, or NULL; the try owns it */
    uint64_t bytes;

    /* A failed try sets one of these for the next. */
    size_t first_source;
    bool use_zlib, must_fetch;
};

struct pull {
    const struct pull_opts *opts;
    struct pull_retries *retries;
    struct pull_documents docs;
    char *module_copy; /* of opts->file, until it becomes the blob of the only layer */
    char **held;       /* the paths in the store that it relies on */

    struct pull_layer *layers;
    size_t layers_len;
    struct fiber *root_opener;
    int *root_fds;  /* One for each layer, filled from the end. The others are -1. */
    struct err err; /* the first failure of those fibers */
    int64_t progress_ms;
};

/* ---- pull.c ---- */

void pull_hold_given(struct pull *p, const char *path, int fd); /* until the attempt's end */
/* Returns true if the error is that of a stalled helper, and the step should be repeated. */
bool pull_retries_stall(struct pull_retries *retries, const struct err *err);
char *pull_blob_source(const struct pull *p, const char *digest); /* where the blob is. The caller frees it. */
/* Returns where a download of the layer is kept, or NULL if it is not. The caller frees it. */
char *pull_partial_path(const struct pull *p, const struct image_layer_record *layer);

/* ---- pull_documents.c: the verifiers have accepted the image when both have succeeded ---- */

int pull_get_manifest(struct pull *p, struct err *err);
int pull_get_config(struct pull *p, struct err *err);
void pull_documents_done(struct pull_documents *docs);

/* ---- pull_layers.c ---- */

int pull_get_layers(struct pull *p, struct err *err);
void pull_layers_done(struct pull *p);                 /* It cancels their fibers, and waits for them. */
void pull_fail(struct pull *p, const struct err *err); /* Ends pull_get_layers(). The first error counts. */
void pull_report_progress(struct pull *p, bool now);

/* ---- pull_layer.c ---- */

/* Starts a try, which ends in LAYER_DONE or LAYER_WANTED. store_check_layer() must have allowed that. */
void pull_layer_start(struct pull_layer *l);

/* ---- pull_record.c: both set *ret to the image with all its names, also those of earlier pulls ---- */

enum { PULL_NOT_STORED = 1 };
/* Gives the pull's names to the stored image that has its manifest, or returns PULL_NOT_STORED. */
int pull_reuse_image(struct pull *p, struct stored_image **ret, struct err *err);
int pull_record_image(struct pull *p, struct stored_image **ret, struct err *err);
