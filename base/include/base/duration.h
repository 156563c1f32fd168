/* SPDX-License-Identifier: Apache-2.0 */
/* duration.h - parses durations as Go does: "1h30m", "1.5s", "-2m". Pure. */
#pragma once

#include <stdint.h>

/* Returns 0, -EINVAL if text is not a duration, or -ERANGE if it overflows int64 nanoseconds. */
int duration_parse(const char *text, int64_t *ret_ns);
