/* SPDX-License-Identifier: Apache-2.0 */
/* pull_layer.h - the state of one layer of a pull. */
#pragma once

#include "fetch.h"
#include "layer.h"
#include "record.h"

#define PULL_FETCHES_MAX 3

enum pull_layer_state { LAYER_WANTED, LAYER_FETCHING, LAYER_FETCHED, LAYER_UNPACKING, LAYER_DONE };

struct pull_layer {
    struct pull *pull;
    struct image_layer_record record; /* chain NULL: kept as a blob */
    char *source;                     /* where the blob is */
    char *chain, *blob_path;          /* blob_path: the file in ingest/, NULL: none */
    enum pull_layer_state state;
    bool ours; /* marked in the store as being made by us */
    uint64_t bytes;
    struct fetch fetch;
    struct layer unpack;
};
