/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stats.h - measures the file systems of external volumes in child processes, for the metrics pages.
 *
 * One child measures all volumes of a page. A volume that is slow or does not respond gets a child of its own, which
 * has more time and which no page waits for. So a hung mount costs only its own series. All functions run on the loop.
 */
#pragma once

#include <stddef.h>

struct loop;
struct volume_room;
struct volume_stats;

struct volume_stats *volume_stats_new(struct loop *loop);
struct volume_stats *volume_stats_free(struct volume_stats *s); /* Calls the pending callbacks first. */

/* Calls done() once, when the paths are measured or after three seconds. If there is nothing to wait for, it does so
 * before it returns. paths is borrowed during the call. */
void volume_stats_refresh(struct volume_stats *s, const char *const *paths, size_t len, void (*done)(void *user),
                          void *user);
/* Returns the last result, which is valid until the next loop iteration. Returns NULL if the path has not been
 * measured, or if the measurement failed. */
const struct volume_room *volume_stats_get(const struct volume_stats *s, const char *path);
