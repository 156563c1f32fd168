/* SPDX-License-Identifier: Apache-2.0 */
/* kernel.h - kernel defects that only the release string of uname(2) reveals. Pure. */
#pragma once

#include <stdbool.h>
#include <string.h>

/* Before the fix for CVE-2024-45025, CLOSE_RANGE_UNSHARE leaves stale bits in a shortened descriptor table, and the
 * descendants of the process inherit them. A backport that keeps the old version number counts as not fixed. */
static inline bool kernel_can_shorten_fd_table(const char *release)
{
    static const struct {
        const char *first, *end;
    } fixed[] = { { "5.10.225", "5.11" }, { "5.15.166", "5.16" }, { "6.1.107", "6.2" }, { "6.6.48", "6.7" } };

    for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
        if (strverscmp(release, fixed[i].first) >= 0 && strverscmp(release, fixed[i].end) < 0)
            return true;
    return strverscmp(release, "6.11") >= 0;
}
