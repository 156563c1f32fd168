/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/pull_progress.h"

static const char *time_left_text(double seconds, struct arena *arena)
{
    if (seconds < 120)
        return arena_printf(arena, ", about %.0fs left", seconds < 1 ? 1 : seconds);
    if (seconds < 120 * 60)
        return arena_printf(arena, ", about %.0fm left", seconds / 60);
    return arena_printf(arena, ", about %.0fh left", seconds / 3600);
}

const char *pull_progress_text(uint64_t done, uint64_t total, uint64_t earlier, int64_t period_ms, struct arena *arena)
{
    /* The progress falls when a layer starts again at another mirror. */
    const double bytes_per_s = done > earlier ? (double)(done - earlier) * 1000 / (double)period_ms : 0;
    const char *of_total = "";
    const char *time_left = "";

    if (total)
        of_total = arena_printf(arena, " of %.1f", (double)total / 1e6);
    if (total > done && bytes_per_s > 0)
        time_left = time_left_text((double)(total - done) / bytes_per_s, arena);
    return arena_printf(arena, "%.1f%s MB, %.1f MB/s%s", (double)done / 1e6, of_total, bytes_per_s / 1e6, time_left);
}
