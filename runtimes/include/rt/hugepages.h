/* SPDX-License-Identifier: Apache-2.0 */
/* hugepages.h - an amount of huge pages of each size. */
#pragma once

#include <stdint.h>

#include "base/json.h"

/* The powers of two that cover the sizes of all 64-bit architectures, as Kubernetes and as the kernel write them. */
/* clang-format off */
#define RT_HUGEPAGE_SIZES(S)                                                                         \
    S(64Ki, 64KB) S(128Ki, 128KB) S(256Ki, 256KB) S(512Ki, 512KB) S(1Mi, 1MB) S(2Mi, 2MB)            \
    S(4Mi, 4MB) S(8Mi, 8MB) S(16Mi, 16MB) S(32Mi, 32MB) S(64Mi, 64MB) S(128Mi, 128MB)                \
    S(256Mi, 256MB) S(512Mi, 512MB) S(1Gi, 1GB) S(2Gi, 2GB) S(4Gi, 4GB) S(8Gi, 8GB) S(16Gi, 16GB)
/* clang-format on */

#define RT_HUGEPAGE_CONSTANT_(quantity, kernel) RT_HUGEPAGE_##kernel,
enum rt_hugepage_size { RT_HUGEPAGE_SIZES(RT_HUGEPAGE_CONSTANT_) RT_HUGEPAGE_NR };

struct rt_hugepage_names {
    const char *resource; /* "hugepages-2Mi" */
    const char *kernel;   /* "2MB", as in the files of a cgroup and in CRI */
};
extern const struct rt_hugepage_names rt_hugepage_names[RT_HUGEPAGE_NR];

static inline int64_t rt_hugepage_bytes(enum rt_hugepage_size size)
{
    return INT64_C(65536) << size;
}

/* 0 means that the amount is not set, or that the machine lacks the size. RT_HUGEPAGES_NONE is an amount of zero. */
enum { RT_HUGEPAGES_NONE = -1 };
struct rt_hugepages {
    int64_t bytes[RT_HUGEPAGE_NR];
};
extern const struct json_type rt_hugepages_type; /* Its keys have the form "hugepages2MiBytes". */
