/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layers.c - finds the writable layers that no container has. A layer's project quota ends with its files.
 *
 * A container's bundle in the run directory is created before its layer, and removed after it. The layers are therefore
 * listed first, and the bundles are looked up afterwards.
 */
#include "base/arena.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "leftovers_private.h"

struct layer_id {
    struct layer_id *next;
    const char *id;
};

struct layer_search {
    struct arena *arena;
    const char *dir, *bundles_dir;
    int64_t born_before_wall_ns; /* 0: the age of a layer does not matter */
    struct layer_id *found;
};

static int list_layer(int dir_fd, const char *name, void *user)
{
    struct layer_search *search = user;

    if (!is_container_id(name, strlen(name)) || leftovers_may_exist(search->bundles_dir, name))
        return 0;
    const int64_t born_wall_ns = leftovers_birth_wall_ns(dir_fd, name);
    if (search->born_before_wall_ns && (!born_wall_ns || born_wall_ns >= search->born_before_wall_ns))
        return 0;
    struct layer_id *layer = ARENA_NEW(search->arena, struct layer_id);
    *layer = (struct layer_id){ .next = search->found, .id = arena_strdup(search->arena, name) };
    search->found = layer;
    return 0;
}

/* Any mention of the ID keeps a layer. */
static void forget_mounted_layers(const struct mount_entry *m, void *user)
{
    struct layer_search *search = user;

    for (struct layer_id **link = &search->found; *link;) {
        const char *id = (*link)->id;

        if (strstr(m->options, id) || strstr(m->root, id) || strstr(m->point, id) || strstr(m->source, id))
            *link = (*link)->next;
        else
            link = &(*link)->next;
    }
}

/* The mount table also shows the containers of a process whose registration is damaged. */
static int layer_search_run(void *request, struct err *err)
{
    struct layer_search *search = request;

    if (path_each(search->dir, list_layer, search, err) < 0)
        return err->code;
    return search->found ? mount_table_each(NULL, forget_mounted_layers, search, err) : 0;
}

/* A play may run in a container, and share only the state directory with other processes. So it removes only the layers
 * that are older than the boot. */
static void collect_layers(void *user)
{
    struct leftovers *l = user;
    const struct config *config = l->opts.config;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(neighbours_done) struct neighbours others = { .run_dirs = NULL };
    struct layer_search search = { .arena = arena,
                                   .dir = arena_printf(arena, "%s/containers", config->state_dir),
                                   .bundles_dir = arena_printf(arena, "%s/containers", config->run_dir),
                                   .born_before_wall_ns = config->guest ? clock_wall_ns() - clock_boot_ns() : 0 };
    struct err err = ERR_INIT;

    const int r = fiber_run_on_worker(WORKER_DISK, layer_search_run, &search, &err);
    if (fiber_is_cancelled())
        return;
    if (r < 0) {
        leftovers_fail(l, &l->layers_failed, &err);
        return;
    }
    if (!search.found || !leftovers_find_neighbours(l, &l->layers_failed, &others))
        return;

    for (const struct layer_id *layer = search.found; layer; layer = layer->next)
        if (!neighbours_may_have(&others, "containers", layer->id))
            leftovers_remove(l, search.dir, layer->id, &l->layers_failed);
}

void layers_collect(struct leftovers *l)
{
    fiber_spawn(&l->searches, l->loop, "leftovers", collect_layers, l);
}
