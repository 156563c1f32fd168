/* SPDX-License-Identifier: Apache-2.0 */
/* backoff.c - renewal times, and randomness for jitter. */
#include "k8s/backoff.h"

#include "base/clock.h"
#include "base/str.h"

int64_t renewal_after_ms(const struct renewal *r, int64_t life_ms, uint64_t chance)
{
    int64_t permille = r->first_permille + (int64_t)(chance % (uint64_t)(r->last_permille - r->first_permille + 1));
    int64_t wait_ms = life_ms / 1000 * permille + life_ms % 1000 * permille / 1000;
    wait_ms -= (int64_t)(chance / 1024 % (uint64_t)(r->spread_ms + 1));
    wait_ms = wait_ms < r->most_ms ? wait_ms : r->most_ms;
    return wait_ms > r->least_ms ? wait_ms : r->least_ms;
}

uint64_t backoff_chance(const char *name)
{
    struct now now = clock_now();
    uint64_t parts[3] = { (uint64_t)now.wall_ns, (uint64_t)now.boot_ns, str_hash(name, strlen(name)) };
    return str_hash(parts, sizeof parts);
}
