/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cpuset.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"

static int cpuset_parse_id(const char **text, unsigned *ret)
{
    const char *p = *text + strspn(*text, " ");
    unsigned id = 0;

    if (*p < '0' || *p > '9')
        return -EINVAL;
    for (; *p >= '0' && *p <= '9'; p++) {
        id = id * 10 + (unsigned)(*p - '0');
        if (id >= CPUSET_MAX)
            return -ERANGE;
    }
    *text = p;
    *ret = id;
    return 0;
}

int cpuset_parse(const char *text, struct cpuset *ret)
{
    struct cpuset set = CPUSET_EMPTY;

    if (!text)
        text = "";
    for (const char *p = text; *p && strcmp(p, "\n") != 0;) {
        unsigned first = 0;

        if (p != text) {
            if (*p != ',')
                return -EINVAL;
            p++;
        }
        int r = cpuset_parse_id(&p, &first);
        unsigned last = first;
        if (r == 0 && *p == '-') {
            p++;
            r = cpuset_parse_id(&p, &last);
        }
        if (r < 0)
            return r;
        if (last < first)
            return -EINVAL;
        for (; first <= last; first++)
            cpuset_add(&set, first);
    }
    *ret = set;
    return 0;
}

char *cpuset_format(const struct cpuset *set)
{
    struct buf text = BUF_TEXT;

    cpuset_each(id, set) {
        if (id == 0 || !cpuset_has(set, id - 1))
            buf_printf(&text, "%s%u", text.len ? "," : "", id);
        else if (id + 1 == CPUSET_MAX || !cpuset_has(set, id + 1))
            buf_printf(&text, "-%u", id);
    }
    return buf_take(&text);
}

unsigned cpuset_next(const struct cpuset *set, unsigned from)
{
    for (; from < CPUSET_MAX; from += 64 - from % 64) {
        const uint64_t rest = set->words[from / 64] >> from % 64;

        if (rest)
            return from + (unsigned)__builtin_ctzll(rest);
    }
    return CPUSET_MAX;
}

struct cpuset cpuset_union(const struct cpuset *a, const struct cpuset *b)
{
    struct cpuset set = *a;

    for (unsigned i = 0; i < CPUSET_WORDS; i++)
        set.words[i] |= b->words[i];
    return set;
}

struct cpuset cpuset_intersection(const struct cpuset *a, const struct cpuset *b)
{
    struct cpuset set = *a;

    for (unsigned i = 0; i < CPUSET_WORDS; i++)
        set.words[i] &= b->words[i];
    return set;
}

struct cpuset cpuset_difference(const struct cpuset *a, const struct cpuset *b)
{
    struct cpuset set = *a;

    for (unsigned i = 0; i < CPUSET_WORDS; i++)
        set.words[i] &= ~b->words[i];
    return set;
}

unsigned cpuset_count_common(const struct cpuset *a, const struct cpuset *b)
{
    unsigned count = 0;

    for (unsigned i = 0; i < CPUSET_WORDS; i++)
        count += (unsigned)__builtin_popcountll(a->words[i] & b->words[i]);
    return count;
}

unsigned cpuset_count(const struct cpuset *set)
{
    return cpuset_count_common(set, set);
}

bool cpuset_equal(const struct cpuset *a, const struct cpuset *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}
