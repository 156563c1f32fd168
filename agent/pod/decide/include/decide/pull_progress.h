/* SPDX-License-Identifier: Apache-2.0 */
/* pull_progress.h - the text of the events that a long image pull sends. Pure. */
#pragma once

#include <stdint.h>

#include "base/arena.h"

/* Returns a text such as "120.0 of 450.0 MB, 11.0 MB/s, about 30s left". The sizes are in bytes, and earlier
 * is the progress of period_ms ago. The time is left out while the size is unknown or nothing arrives. */
const char *pull_progress_text(uint64_t done, uint64_t total, uint64_t earlier, int64_t period_ms, struct arena *arena);
