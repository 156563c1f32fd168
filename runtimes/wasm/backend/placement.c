/* SPDX-License-Identifier: Apache-2.0 */
/*
 * placement.c - decides where volumes appear among the "files" of a Spin component.
 *
 * It compares only paths, because a volume can hang and its symlinks are untrusted.
 */
#include <errno.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"

/* These volumes are not the application's files, so it gets one only by naming it. */
static bool is_infrastructure(const char *volume)
{
    static const char *const paths[] = {
        "/runtime-config.toml", "/etc/ssl/certs/ca-certificates.crt",
        "/etc/hosts",           "/dev",
        "/var/run/secrets",     WASM_STORES,
    };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++)
        if (path_is_within(volume, paths[i]))
            return true;
    return false;
}

/* As in a search, only "**" matches more than one segment. */
static bool glob_selects(const char *glob, const char *path)
{
    AUTO(strv_free) char **patterns = strv_split(glob, '/');
    AUTO(strv_free) char **names = strv_split(path, '/');
    char **pattern = patterns, **name = names, **retry_pattern = NULL, **retry_name = names;

    while (*name) {
        if (str_eq(*pattern, "**") && pattern[1]) {
            retry_pattern = ++pattern;
            retry_name = name;
        } else if (*pattern && spin_glob_matches(*pattern, *name)) {
            pattern++;
            name++;
        } else if (retry_pattern) {
            pattern = retry_pattern;
            name = ++retry_name;
        } else {
            return false;
        }
    }
    return !*pattern;
}

static bool is_excluded(const struct rt_strings *excludes, const char *volume)
{
    for (size_t i = 0; i < excludes->len; i++)
        if (spin_glob_matches(excludes->items[i], volume + 1))
            return true;
    return false;
}

static int check_excludes(const struct rt_strings *excludes, const char *volume, struct err *err)
{
    AUTO(free) char *inside = xasprintf("%s/", volume + 1);

    for (size_t i = 0; i < excludes->len; i++) {
        const char *glob = excludes->items[i];
        size_t literal = strcspn(glob, "*?[");

        if (str_has_prefix(glob, inside) || (glob[literal] && strncmp(glob, inside, literal) == 0))
            return err_set(err, -EOPNOTSUPP, "exclude_files \"%s\" cannot be applied to the volume at %s", glob,
                           volume);
    }
    return 0;
}

/* Sets *ret to the volume's path for the component, unless the entry does not select the volume. */
static int translate_volume(const struct spin_mount *entry, const struct rt_strings *excludes, const char *volume,
                            char **ret, struct err *err)
{
    AUTO(free) char *source = path_clean(entry->source);
    AUTO(free) char *destination = path_clean(entry->destination ? entry->destination : source);
    AUTO(free) char *joined = NULL;

    if (!str_eq(source, volume) && (is_infrastructure(volume) || is_excluded(excludes, volume)))
        return 0;
    if (!path_is_within(volume, source)) {
        if (!entry->destination && glob_selects(source, volume))
            *ret = xstrdup(volume);
        return 0;
    }
    if (!str_eq(source, destination) && check_excludes(excludes, volume, err) < 0)
        return err->code;
    joined = xasprintf("%s/%s", destination, volume + strlen(source));
    *ret = path_clean(joined);
    return 0;
}

const char *volume_containing(const struct rt_strings *volumes, const char *path)
{
    const char *found = NULL;

    for (size_t i = 0; i < volumes->len; i++)
        if (path_is_within(path, volumes->items[i]) && (!found || path_is_below(volumes->items[i], found)))
            found = volumes->items[i];
    return found;
}

/* A part of a volume that keeps its path needs no mount, because components see the whole volume there. */
static int check_whole_volume(const struct spin_mount *entry, const struct rt_strings *volumes, struct err *err)
{
    AUTO(free) char *source = path_clean(entry->source);
    AUTO(free) char *destination = path_clean(entry->destination ? entry->destination : source);
    const char *volume = volume_containing(volumes, source);

    if (volume && !str_eq(volume, source) && !str_eq(source, destination))
        return err_set(err, -EOPNOTSUPP, "it is only a part of the volume at %s: mount that part at %s with subPath",
                       volume, source);
    return 0;
}

static int placements_add(struct placements *all, const struct placement *p, struct err *err)
{
    for (size_t i = 0; i < all->len; i++)
        if (all->items[i].part == p->part && str_eq(all->items[i].path, p->path))
            return all->items[i].volume == p->volume ? 0 : err_set(err, -EINVAL, "two volumes would be at %s", p->path);
    if (all->len == LIMIT_SPIN_PLACEMENTS)
        return err_set(err, -E2BIG, "the application's files need more than %d volume mounts", LIMIT_SPIN_PLACEMENTS);
    all->items[all->len++] = (struct placement){ p->part, p->volume, xstrdup(p->path) };
    return 0;
}

int placements_plan(const struct spin_application *app, const struct rt_strings *volumes, struct placements *ret,
                    struct err *err)
{
    for (size_t part = 0; part < app->app.parts.len; part++) {
        const struct spin_assets *assets = &app->assets[part];

        for (size_t i = 0; i < assets->mounts_len; i++) {
            int r = check_whole_volume(&assets->mounts[i], volumes, err);

            for (size_t volume = 0; r == 0 && volume < volumes->len; volume++) {
                AUTO(free) char *path = NULL;

                r = translate_volume(&assets->mounts[i], &assets->excludes, volumes->items[volume], &path, err);
                if (path)
                    r = placements_add(ret, &(struct placement){ part, volume, path }, err);
            }
            if (r < 0)
                return err_wrap(err, "component %s: files \"%s\"", app->parts[part].id, assets->mounts[i].source);
        }
    }
    return 0;
}

void placements_done(struct placements *all)
{
    while (all->len > 0)
        free(all->items[--all->len].path);
}
