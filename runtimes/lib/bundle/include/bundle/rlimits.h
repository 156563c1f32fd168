/* SPDX-License-Identifier: Apache-2.0 */
/* rlimits.h - process.rlimits of config.json. Pure. */
#pragma once

#include "base/json_write.h"
#include "base/rlimits.h"

/* Writes the key "rlimits" and its list. The two values are the RLIMIT_NOFILE that applies unless limits has one; a
 * nofile_hard of 0 leaves it as inherited. */
void bundle_write_rlimits(struct json_writer *w, const struct rlimits *limits, uint64_t nofile_soft,
                          uint64_t nofile_hard);
