/* SPDX-License-Identifier: Apache-2.0 */
/*
 * layers.c - finds the writable layers that no container has. A layer's project quota ends with its files.
 *
 * A container's bundle in the run directory is created before its layer, and removed after it. The layers are therefore
 * listed first, and the bundles are looked up afterwards.
 */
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
    struct work work;
    struct leftovers *leftovers;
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
    struct layer_id *layer = ARENA_NEW(search->work.arena, struct layer_id);
    *layer = (struct layer_id){ .next = search->found, .id = arena_strdup(search->work.arena, name) };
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

static void layer_search_done(void *user, const struct err *err)
{
    const struct layer_search *search = user;
    struct leftovers *l = search->leftovers;
    AUTO(neighbours_done) struct neighbours others = { .run_dirs = NULL };
    struct err own = ERR_INIT;

    if (err) {
        leftovers_fail(l, &l->layers_failed, err);
        return;
    }
    if (!search->found)
        return;
    if (neighbours_find(l->opts.config, &others, &own) < 0) {
        leftovers_fail(l, &l->layers_failed, &own);
        return;
    }
    if (others.is_hidden) {
        leftovers_fail(l, &l->layers_failed, NULL);
        return;
    }
    for (const struct layer_id *layer = search->found; layer; layer = layer->next)
        if (!neighbours_may_have(&others, "containers", layer->id))
            leftovers_remove(l, search->dir, layer->id, &l->layers_failed);
}

/* A play may run in a container, and share only the state directory with other processes. So it removes only the layers
 * that are older than the boot. */
void layers_collect(struct leftovers *l)
{
    const struct config *config = l->opts.config;
    struct layer_search *search = work_new(sizeof(*search));

    search->leftovers = l;
    search->dir = arena_printf(search->work.arena, "%s/containers", config->state_dir);
    search->bundles_dir = arena_printf(search->work.arena, "%s/containers", config->run_dir);
    search->born_before_wall_ns = config->guest ? clock_wall_ns() - clock_boot_ns() : 0;
    leftovers_start_work(l, &search->work, layer_search_run, layer_search_done);
}
