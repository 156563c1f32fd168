/* SPDX-License-Identifier: Apache-2.0 */
/* layer_dir.h - identifies, locks and publishes the directory layers/HEX of a finished layer. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* Returns true if the layer directory belongs to this chain ID. Its name is too short to prove that. ret_bytes is
 * the size of all files in it, or 0 if that is not known. */
bool layer_is(const char *dir, const char *chain, int64_t *ret_bytes);
bool layer_is_erofs(const char *fs);
/* Returns true if the layer has kept its list of entries, so that it can be unpacker_opts.copy_of. */
bool layer_has_entries(const char *dir);
/* Locks dir/fs if it belongs to this chain ID. Returns -ENOENT or -EBUSY if no layer is available there, and -EEXIST
 * if the layer belongs to another chain. */
int layer_hold(const char *dir, const char *chain, int *ret_fd, struct err *err);
/* Renames temp_dir, with the layer in "fs" or in LAYER_EROFS_FILE, to final_dir. The layer is locked before it
 * becomes visible. If another process has created the same layer meanwhile, that one is locked instead and temp_dir
 * stays. The function blocks. */
int layer_publish(const char *temp_dir, const char *final_dir, const char *chain, uint64_t bytes, int *ret_fd,
                  struct err *err);
