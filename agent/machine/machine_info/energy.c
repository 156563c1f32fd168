/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/energy.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/str.h"
#include "machine_private.h"

#define BUSY_ENOUGH_MS 60000 /* before that it is the price of idling */

/* Reads a small file in the package's directory, or returns "". The caller owns the result. */
static char *energy_read(const char *sys, size_t package, const char *name)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    AUTO(free) char *path = xasprintf("%s/class/powercap/intel-rapl:%zu/%s", sys, package, name);
    (void)file_read(AT_FDCWD, path, &text, NULL);
    return xstrdup(buf_str(&text));
}

void machine_energy_measure(struct machine_energy *e, const char *sys, const char *proc)
{
    AUTO(buf_done) struct buf stat = BUF_INIT(MIB);
    AUTO(free) char *path = xasprintf("%s/stat", proc);
    int64_t used_uj = 0;
    for (size_t i = 0; i < ENERGY_PACKAGES_MAX; i++) {
        AUTO(free) char *name = energy_read(sys, i, "name");
        if (!*name)
            break; /* the kernel numbers them without a gap */
        if (!str_has_prefix(name, "package"))
            continue; /* there may be a counter of the platform, which includes the packages */
        AUTO(free) char *energy = energy_read(sys, i, "energy_uj");
        int64_t now = facts_number(energy), before = e->last_uj[i];
        if (now < 0)
            continue;
        AUTO(free) char *range = now < before ? energy_read(sys, i, "max_energy_range_uj") : NULL;
        e->last_uj[i] = now;
        used_uj += now - before + (range ? facts_number(range) : 0);
    }
    if (used_uj == 0)
        return; /* there are no counters */
    (void)file_read(AT_FDCWD, path, &stat, NULL);
    int64_t busy_ms = stat_busy_ticks(buf_str(&stat)) * 1000 / sysconf(_SC_CLK_TCK);
    if (e->begun) {
        e->used_uj += used_uj;
        e->busy_ms += busy_ms - e->last_busy_ms;
    }
    e->last_busy_ms = busy_ms;
    e->begun = true;
}

uint64_t machine_energy_joules(const struct machine_energy *e)
{
    return e->busy_ms < BUSY_ENOUGH_MS ? 0 : (uint64_t)(e->used_uj / e->busy_ms / 1000);
}
