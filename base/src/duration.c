/* SPDX-License-Identifier: Apache-2.0 */
#include "base/duration.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/mem.h"

static const struct {
    const char *suffix;
    int64_t ns;
} units[] = {
    /* of two that begin alike, the longer one first */
    { "ns", 1 },       { "us", 1000 },      { "µs", 1000 },       { "μs", 1000 },
    { "ms", 1000000 }, { "s", 1000000000 }, { "m", 60000000000 }, { "h", 3600000000000 },
};

/* Adds one part, such as "1.5h", to *total_ns. The floating-point operations are those of Go, so they round alike. */
static int add_part(const char **text, uint64_t *total_ns)
{
    uint64_t whole = 0, fraction = 0, part;
    double scale = 1;
    const char *at = *text;
    size_t i = 0;

    for (; *at >= '0' && *at <= '9'; at++)
        if (__builtin_mul_overflow(whole, 10, &whole) || __builtin_add_overflow(whole, *at - '0', &whole))
            return -ERANGE;
    bool digits = at > *text;
    if (*at == '.')
        for (at++; *at >= '0' && *at <= '9'; at++, digits = true)
            if (fraction <= INT64_MAX / 10) {
                fraction = fraction * 10 + (uint64_t)(*at - '0');
                scale *= 10;
            }
    while (i < ARRAY_LEN(units) && strncmp(at, units[i].suffix, strlen(units[i].suffix)) != 0)
        i++;
    if (!digits || i == ARRAY_LEN(units))
        return -EINVAL;
    *text = at + strlen(units[i].suffix);
    if (__builtin_mul_overflow(whole, units[i].ns, &part) || __builtin_add_overflow(*total_ns, part, total_ns) ||
        __builtin_add_overflow(*total_ns, (uint64_t)((double)fraction * ((double)units[i].ns / scale)), total_ns))
        return -ERANGE;
    return 0;
}

int duration_parse(const char *text, int64_t *ret_ns)
{
    const bool negative = text[0] == '-';
    uint64_t total_ns = 0;
    int r = 0;

    if (negative || text[0] == '+')
        text++;
    if (strcmp(text, "0") == 0)
        text = "0s";
    if (!*text)
        return -EINVAL;
    while (r == 0 && *text)
        r = add_part(&text, &total_ns);
    if (r < 0)
        return r;
    const uint64_t max_ns = negative ? (uint64_t)INT64_MAX + 1 : INT64_MAX;
    if (total_ns > max_ns)
        return -ERANGE;
    *ret_ns = (int64_t)(negative ? 0 - total_ns : total_ns);
    return 0;
}
