/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layer.h - a verified blob becomes a directory: the helper unpacks it, its digest is compared with
 * what the image configuration promises, opaque directories get their mark, and one rename makes it
 * visible.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/proc.h"
#include "base/worker.h"

struct layer_opts { /* all copied */
    struct loop *loop;
    const char *unpack_path; /* the program */
    const char *blob_path;   /* removed when all went well */
    const char *temp_dir;    /* made here, with the layer in "fs"; gone afterwards */
    const char
        *final_dir;      /* what is there already stays, and this one goes: another process was quicker. NULL: it stays
                                where it is (an archive that is only looked into) */
    const char *diff_id; /* NULL: not known */
    const char *chain;
    const char *const *below; /* directories, the nearest first */
    size_t below_len;
};

struct layer;
typedef void (*layer_done_fn)(struct layer *l, const struct err *err);
struct layer { /* embedded */
    layer_done_fn on_done;
    int64_t bytes; /* after a success: of all files */
    int held_fd;   /* after a success: holds final_dir/fs (file_hold()); the caller's. -1: there is no final_dir */
    /* private */
    struct layer_work *work;
};

int layer_start(struct layer *l, const struct layer_opts *opts, layer_done_fn on_done, struct err *err);
/* An early end: on_done still comes, with NULL when the layer was complete all the same. */
void layer_cancel(struct layer *l);
/* An end at once, for the end of the process: no call comes. */
void layer_abort(struct layer *l);
/* Is this directory of a layer that of this chain? Its name is too short to say so. ret_bytes is the size of all files
 * in it, or 0 if that is not known. */
bool layer_is(const char *dir, const char *chain, int64_t *ret_bytes);
/* Holds dir/fs, if that is this chain's. -ENOENT, -EBUSY: none is there; -EEXIST: another's. */
int layer_hold(const char *dir, const char *chain, int *ret_fd, struct err *err);
/* temp_dir, with the layer in "fs", becomes final_dir, held from before it can be seen. Where another process has made
 * the same layer meanwhile, that one is held instead, and temp_dir stays. Blocking. */
int layer_put_in_place(const char *temp_dir, const char *final_dir, const char *chain, uint64_t bytes, int *ret_fd,
                       struct err *err);
