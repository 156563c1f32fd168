/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/paths.h"

#include <limits.h>
#include <string.h>

const char *path_of_pod_directory(const struct pod_worker *w, struct arena *arena)
{
    return arena_printf(arena, "%s/pods/%s", w->pods->settings->root_dir, w->record->uid);
}

const char *path_of_termination_log(const struct pod_worker *w, const char *container, uint32_t attempt,
                                    struct arena *arena)
{
    return arena_printf(arena, "%s/pods/%s/containers/%s/%u", w->pods->settings->root_dir, w->record->uid, container,
                        attempt);
}

const char *path_of_log_directory(const struct pod_worker *w, struct arena *arena)
{
    const struct pod_record *r = w->record;

    return arena_printf(arena, "%s/%s_%s_%s", w->pods->settings->logs_dir, r->namespace_, r->name, r->uid);
}

const char *path_of_log_link(const struct pod_worker *w, const char *container, const char *id, struct arena *arena)
{
    const char *dir = w->pods->settings->links_dir;

    if (!dir)
        return NULL;
    const char *name = arena_printf(arena, "%s_%s_%s-%s", w->record->name, w->record->namespace_, container, id);

    /* The kubelet cuts a long name in the same way. Several runs or containers can then share one link. */
    return name ? arena_printf(arena, "%s/%.*s.log", dir, NAME_MAX - (int)strlen(".log"), name) : NULL;
}
