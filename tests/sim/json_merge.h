/* SPDX-License-Identifier: Apache-2.0 */
/* json_merge.h - applies patches to JSON text as the API server does. It shares no code with the client's patch.c. */
#pragma once

#include <stdbool.h>

/* Applies a merge patch (RFC 7386), or a strategic merge patch. The caller owns the result. */
char *json_merge(const char *original, const char *patch, bool strategic);
