/* SPDX-License-Identifier: Apache-2.0 */
/* minmax.h - the smaller and the larger of two numbers. Pure. */
#pragma once

#include <stdint.h>

static inline int64_t min_i64(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t max_i64(int64_t a, int64_t b)
{
    return a > b ? a : b;
}
