/* SPDX-License-Identifier: Apache-2.0 */
/* cpuset.h - sets of CPUs or NUMA nodes, and the list format of cpuset(7), such as "0-3,8". Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { CPUSET_MAX = 2048, CPUSET_WORDS = CPUSET_MAX / 64 };

struct cpuset {
    uint64_t words[CPUSET_WORDS];
};
#define CPUSET_EMPTY ((struct cpuset){ .words = { 0 } })

/* A final newline is allowed, and NULL is the empty set. Returns -EINVAL, or -ERANGE for CPUSET_MAX and above. */
int cpuset_parse(const char *text, struct cpuset *ret);
char *cpuset_format(const struct cpuset *set); /* The caller owns the result. */

static inline void cpuset_add(struct cpuset *set, unsigned id)
{
    set->words[id / 64] |= UINT64_C(1) << id % 64;
}
static inline void cpuset_remove(struct cpuset *set, unsigned id)
{
    set->words[id / 64] &= ~(UINT64_C(1) << id % 64);
}
static inline bool cpuset_has(const struct cpuset *set, unsigned id)
{
    return set->words[id / 64] >> id % 64 & 1;
}

unsigned cpuset_count(const struct cpuset *set);
unsigned cpuset_next(const struct cpuset *set, unsigned from); /* Returns CPUSET_MAX if there is no such member. */
#define cpuset_each(id, set) \
    for (unsigned id = cpuset_next(set, 0); (id) < CPUSET_MAX; (id) = cpuset_next(set, (id) + 1))

struct cpuset cpuset_union(const struct cpuset *a, const struct cpuset *b);
struct cpuset cpuset_intersection(const struct cpuset *a, const struct cpuset *b);
struct cpuset cpuset_difference(const struct cpuset *a, const struct cpuset *b);
unsigned cpuset_count_common(const struct cpuset *a, const struct cpuset *b);
bool cpuset_equal(const struct cpuset *a, const struct cpuset *b);
