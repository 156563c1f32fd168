/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_spin_placement.c - which volumes the components "api" and "site" of a Spin application receive.
 *
 * The input has four lines: the pod's annotation, its volumes, the "files" of site, and their exclusions. The last
 * three are lists with spaces. A volume is a digit for its shape and a path. An entry of "files" is SOURCE or
 * SOURCE>DESTINATION.
 *
 * A volume is placed at a clean path, and no two at the same one. The component api has no "files", so it gets only
 * what the annotation grants. No glob or parent directory selects the service account's token.
 */
#include "backend_private.h"
#include "base/arena.h"
#include "base/file.h"
#include "base/str.h"
#include "fuzz.h"
#include "input.h"

#define SECRETS "/var/run/secrets"

enum { ITEMS_MAX = 16 };
enum { PART_API, PART_SITE, PART_NR };

struct pod {
    const char *paths[ITEMS_MAX];
    struct rt_mount mounts[ITEMS_MAX];
    enum volume_shape shapes[ITEMS_MAX];
    size_t len;
};

static const char *take_word(struct input *line, const char *separator, struct arena *arena)
{
    AUTO(free) char *word = input_take_text(line, separator);

    return arena_strdup(arena, word);
}

static void read_volumes(struct input line, struct arena *arena, struct pod *pod)
{
    for (; line.len > 0 && pod->len < ITEMS_MAX; pod->len++) {
        pod->shapes[pod->len] = input_take_byte(&line) % (VOLUME_FILE + 1);
        AUTO(free) char *path = path_clean(take_word(&line, " ", arena));
        pod->paths[pod->len] = arena_strdup(arena, path);
        pod->mounts[pod->len].volume_name = arena_printf(arena, "v%zu", pod->len);
    }
}

static void read_assets(struct input files, struct input exclusions, struct arena *arena, struct spin_assets *ret)
{
    struct spin_mount *mounts = arena_alloc(arena, ITEMS_MAX * sizeof(*mounts));
    const char **excludes = arena_alloc(arena, ITEMS_MAX * sizeof(*excludes));

    *ret = (struct spin_assets){ .mounts = mounts, .excludes.items = excludes };
    for (; files.len > 0 && ret->mounts_len < ITEMS_MAX; ret->mounts_len++) {
        struct input entry = input_take(&files, " ");

        mounts[ret->mounts_len].source = take_word(&entry, ">", arena);
        mounts[ret->mounts_len].destination = entry.len > 0 ? take_word(&entry, ">", arena) : NULL;
    }
    while (exclusions.len > 0 && ret->excludes.len < ITEMS_MAX) {
        const char *glob = take_word(&exclusions, " ", arena);

        if (spin_glob_check(glob, NULL) == 0)
            excludes[ret->excludes.len++] = glob;
    }
}

static bool files_name_volume(const struct spin_assets *assets, const char *volume)
{
    for (size_t i = 0; i < assets->mounts_len; i++) {
        AUTO(free) char *source = path_clean(assets->mounts[i].source);

        if (str_eq(source, volume))
            return true;
    }
    return false;
}

static void check_placement(const struct placement_input *in, const struct placements *all, const struct placement *p)
{
    AUTO(free) char *clean = path_clean(p->path);

    assert(p->part < PART_NR && p->volume < in->volumes.len && str_eq(clean, p->path));
    for (const struct placement *other = all->items; other < p; other++)
        assert(other->part != p->part || other->volume == p->volume || !str_eq(other->path, p->path));

    const char *volume = in->volumes.items[p->volume];
    if (p->granted) {
        assert(strstr(in->grants, p->part == PART_API ? "api=" : "site=") && str_eq(p->path, volume));
        return;
    }
    assert(p->part == PART_SITE);
    assert(!path_is_within(volume, SECRETS) || files_name_volume(&in->app->assets[PART_SITE], volume));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(placements_done) struct placements all = { .len = 0 };
    struct wasm_part parts[PART_NR] = { { .id = "api" }, { .id = "site" } };
    struct spin_assets assets[PART_NR] = { { .mounts_len = 0 } };
    struct input text = { (const char *)data, len };
    struct pod pod = { .len = 0 };
    struct err err = ERR_INIT;

    const char *grants = take_word(&text, "\n", arena);
    read_volumes(input_take(&text, "\n"), arena, &pod);
    const struct input files = input_take(&text, "\n");
    read_assets(files, text, arena, &assets[PART_SITE]);

    const struct spin_application app = { .app.parts = { parts, PART_NR }, .parts = parts, .assets = assets };
    const struct placement_input in = { &app, grants, { pod.paths, pod.len }, pod.mounts, pod.shapes };
    if (placements_plan(&in, &all, &err) < 0) {
        assert(err.msg[0]);
        return 0;
    }
    for (size_t i = 0; i < all.len; i++)
        check_placement(&in, &all, &all.items[i]);
    free(placements_warning(&in, &all));
    return 0;
}
