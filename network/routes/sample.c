/* SPDX-License-Identifier: Apache-2.0 */
#include "sample.h"

#include <stdlib.h>

#include "base/arena.h"

/* Names that differ in their last character have similar hashes, and often share a rack. The factor spreads them. */
static uint64_t ring_position(const char *name)
{
    return str_hash(name, strlen(name)) * UINT64_C(0x9e3779b97f4a7c15);
}

void path_sample_offer(struct path_sample *sample, const char *own_name, const struct route_path *path)
{
    struct sample_group *group = &sample->groups[2 * rt_route_family_of(path->ends.source.len) + path->is_on_link];
    const uint64_t distance = ring_position(path->name) - ring_position(own_name);
    size_t index = 0;

    if (group->len < SAMPLE_GROUP_PATHS) {
        index = group->len++;
    } else {
        for (size_t i = 1; i < group->len; i++)
            if (group->distances[i] > group->distances[index])
                index = i;
        if (distance >= group->distances[index])
            return;
    }
    group->paths[index] = *path;
    group->distances[index] = distance;
}

static int compare_route_paths(const void *a, const void *b)
{
    const struct route_path *x = a, *y = b;
    const int r = strcmp(x->name, y->name);

    return r ? r : x->ends.source.len - y->ends.source.len;
}

size_t path_sample_list(const struct path_sample *sample, struct arena *arena, const struct route_path **ret)
{
    struct route_path *paths = arena_alloc(arena, SAMPLE_PATHS * sizeof(*paths));
    size_t len = 0;

    for (size_t g = 0; g < SAMPLE_GROUPS; g++) {
        for (size_t i = 0; i < sample->groups[g].len; i++, len++) {
            paths[len] = sample->groups[g].paths[i];
            paths[len].name = arena_strdup(arena, paths[len].name);
        }
    }
    qsort(paths, len, sizeof(*paths), compare_route_paths);
    *ret = paths;
    return len;
}
