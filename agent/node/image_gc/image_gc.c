/* SPDX-License-Identifier: Apache-2.0 */
/* image_gc.c - runs one image collector for each backend. */
#include "image_gc/image_gc.h"

#include <stdlib.h>

#include "base/mem.h"
#include "events/events.h"
#include "image_collector.h"

struct image_gc {
    struct image_gc_opts opts;
    struct image_collector **collectors;
    size_t collectors_len;
    struct {
        size_t pending; /* the number of collectors that have not finished */
        void (*done)(void *user);
        void *user;
    } removal; /* the outstanding image_gc_remove_unused() */
};

static void image_gc_record_event(void *user, const char *type, const char *reason, const char *message)
{
    const struct image_gc *gc = user;
    /* Events about a node carry its name as the UID. */
    const struct k8s_object_reference node = { .kind = "Node", .name = gc->opts.node_name, .uid = gc->opts.node_name };

    events_record(gc->opts.events, &node, type, reason, "%s", message);
}

static void image_gc_on_removed(void *user)
{
    const struct image_gc *gc = user;

    gc->opts.removed(gc->opts.user);
}

static void image_gc_list_used(void *user, bool with_finished, char ***ids)
{
    const struct image_gc *gc = user;

    gc->opts.list_used(gc->opts.user, with_finished, ids);
}

struct image_gc *image_gc_new(struct loop *loop, const struct image_gc_opts *opts)
{
    struct image_gc *gc = NEW(struct image_gc);
    struct image_collector_opts collector = { .loop = loop,
                                              .config = opts->config,
                                              .record = image_gc_record_event,
                                              .removed = image_gc_on_removed,
                                              .list_used = image_gc_list_used,
                                              .user = gc };

    gc->opts = *opts;
    while ((collector.runtime = rt_backend_at(opts->runtime, gc->collectors_len))) {
        collector.is_secondary = collector.runtime != rt_backend_of(opts->runtime, NULL, "");
        gc->collectors = xrealloc(gc->collectors, (gc->collectors_len + 1) * sizeof(struct image_collector *));
        gc->collectors[gc->collectors_len++] = image_collector_new(&collector);
    }
    return gc;
}

void image_gc_observe(struct image_gc *gc, const struct rt_image_list *images)
{
    for (size_t i = 0; i < gc->collectors_len; i++)
        image_collector_see(gc->collectors[i], images);
}

static void image_gc_on_collector_done(void *user)
{
    struct image_gc *gc = user;

    gc->removal.pending--;
    if (gc->removal.pending == 0)
        gc->removal.done(gc->removal.user);
}

void image_gc_remove_unused(struct image_gc *gc, void (*done)(void *user), void *user)
{
    gc->removal.pending = gc->collectors_len;
    gc->removal.done = done;
    gc->removal.user = user;
    for (size_t i = 0; i < gc->collectors_len; i++)
        image_collector_empty(gc->collectors[i], image_gc_on_collector_done, gc);
}
