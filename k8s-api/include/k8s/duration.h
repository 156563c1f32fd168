/* SPDX-License-Identifier: Apache-2.0 */
/*
 * duration.h - durations as the API and Go write them: "1h30m", "1.5s", "-2m".
 */
#pragma once

#include <stdint.h>

/* Formats a duration as Go does ("10s", "2m40s", "1.5s"), truncated to milliseconds. Returns out. */
char *k8s_duration_print(int64_t ns, char out[32]);
