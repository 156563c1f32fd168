/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_layer.h - one layer of a pull. A tar layer streams from its source through a pipe into the unpacker. If the
 * store has it on another base, the unpacker copies it from there instead. Any other layer is written to a file.
 * Every change of state makes the pull advance.
 */
#pragma once

#include "pull_plan.h"
#include "registry/fetch.h"
#include "store/layer.h"
#include "store/record.h"
#include "store/store_lookup.h"

enum pull_layer_state { LAYER_WANTED, LAYER_RUNNING, LAYER_DONE };

struct pull_layer {
    struct pull *pull;
    struct image_layer_record record; /* Its chain is NULL if the layer is stored as a blob. */
    char *source;                     /* This is the location of the blob. */
    char *chain, *blob_path;          /* blob_path is the file in ingest/, or NULL. */
    enum pull_layer_state state;
    uint64_t bytes;
    bool is_top;   /* No tar layer is above it. */
    bool unpacked; /* This pull has unpacked it, so it is not on the disk yet. */

    /* These describe the current attempt. It is running until both its fetch and its unpacker have ended. */
    size_t first_source;
    bool use_zlib;
    bool copying, must_fetch; /* A failed copy is followed by a fetch. */
    bool fetching, unpacking, has_below;
    struct store_lookup *lookup; /* It comes first, and counts as fetching. */
    struct fetch fetch;
    struct layer unpack;
    struct plan_failure failure;
    struct err fetch_err, unpack_err;

    int root_fd;                  /* The layers above read it. It is -1 until pull_layer_open_root() has finished. */
    struct root_opening *opening; /* It is NULL unless a worker is opening root_fd. */
};

/* Takes the layer from the store, or else creates it. store_check_layer() must have allowed that. */
void pull_layer_start(struct pull_layer *l);
/* Opens root_fd of a layer that is done, on a worker. This mounts an EROFS layer. */
void pull_layer_open_root(struct pull_layer *l);
/* Ends a running layer early. It stays LAYER_RUNNING until its unpacker has exited. */
void pull_layer_stop(struct pull_layer *l);
void pull_layer_done(struct pull_layer *l); /* Frees it, and kills an unpacker that is still running. */
