/* SPDX-License-Identifier: Apache-2.0 */
/* layer_dir.h - identifies, locks and publishes the directory layers/HEX of a finished layer. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Is this directory of a layer that of this chain? Its name is too short to say so. ret_bytes is the size of all files
 * in it, or 0 if that is not known. */
bool layer_is(const char *dir, const char *chain, int64_t *ret_bytes);
bool layer_is_erofs(const char *fs);
/* Holds dir/fs, if that is this chain's. -ENOENT, -EBUSY: none is there; -EEXIST: another's. */
int layer_hold(const char *dir, const char *chain, int *ret_fd, struct err *err);
/* temp_dir, with the layer in "fs" or in LAYER_EROFS_FILE, becomes final_dir, held from before it can be seen. Where
 * another process has made the same layer meanwhile, that one is held instead, and temp_dir stays. Blocking. */
int layer_put_in_place(const char *temp_dir, const char *final_dir, const char *chain, uint64_t bytes, int *ret_fd,
                       struct err *err);
