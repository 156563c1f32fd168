/* SPDX-License-Identifier: Apache-2.0 */
/* array.h - arrays allocated in an arena. */
#pragma once

#include <stddef.h>

struct arena;

/* Concatenates two arrays. If then is NULL, its part is zeroed for the caller to fill. Returns NULL if the arena is
 * full. */
void *array_join(struct arena *a, const void *first, size_t first_len, const void *then, size_t then_len, size_t size);
