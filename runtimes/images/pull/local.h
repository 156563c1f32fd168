/* SPDX-License-Identifier: Apache-2.0 */
/* local.h - a WebAssembly module that is a file of this node, on its way to become an artifact. */
#pragma once

#include "base/buf.h"
#include "base/err.h"

/*
 * Copies the module, and makes the manifest that a registry would have had for it. What follows is the same as for any
 * other artifact.
 *
 * path: absolute, links are followed; copy: must not exist, and stays after a failure, too. Refused in words are:
 * whatever is no regular file (it is not even opened: a device may do something then), an empty file, one larger than
 * LIMIT_WASM_MODULE_BYTES, one that begins neither as a module nor ends in .wat, and one that changes while it is read.
 * min_free_bytes is as in struct disk_budget. Blocking.
 */
int local_read(const char *path, const char *copy, uint64_t min_free_bytes, struct buf *ret_manifest, struct err *err);
