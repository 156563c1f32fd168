/* SPDX-License-Identifier: Apache-2.0 */
/*
 * placement.c - decides which volumes a Spin component sees: those that its "files" select, and those that the pod
 * grants to it. A component may be a file server, which publishes all that it can open.
 *
 * It compares only paths, because a volume can hang and its symlinks are untrusted.
 */
#include <errno.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"

enum { WARNING_ITEMS_MAX = 8 }; /* An event's message has a limited length. */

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

/* The pod's author has mounted it for the application. Admission controllers inject the tokens listed here. */
static bool is_for_application(const struct rt_mount *mount, const char *volume)
{
    static const char *const tokens[] = {
        "/var/run/secrets/kubernetes.io",
        "/var/run/secrets/azure",
        "/var/run/secrets/eks.amazonaws.com",
        "/var/run/secrets/pods.eks.amazonaws.com",
    };

    for (size_t i = 0; i < ARRAY_LEN(tokens); i++)
        if (path_is_within(volume, tokens[i]))
            return false;
    return mount->volume_name && (!is_infrastructure(volume) || path_is_within(volume, "/var/run/secrets"));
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

const char *volume_containing(const struct rt_strings *volumes, const char *path)
{
    const char *found = NULL;

    for (size_t i = 0; i < volumes->len; i++)
        if (path_is_within(path, volumes->items[i]) && (!found || path_is_below(volumes->items[i], found)))
            found = volumes->items[i];
    return found;
}

/* A glob selects files, so it selects a directory only if it matches everything in it. */
static bool glob_selects_volume(const char *glob, const char *volume, enum volume_shape shape)
{
    AUTO(free) char *inside = xasprintf("%s/*", volume);

    if (shape == VOLUME_FILE)
        return glob_selects(glob, volume);
    return str_has_suffix(glob, shape == VOLUME_FLAT ? "/*" : "/**/*") && glob_selects(glob, inside);
}

static bool is_granted(const struct placements *all, size_t part, size_t volume)
{
    for (size_t i = 0; i < all->len; i++)
        if (all->items[i].granted && all->items[i].part == part && all->items[i].volume == volume)
            return true;
    return false;
}

static int placements_add(struct placements *all, const struct placement *p, struct err *err)
{
    for (const struct placement *other = all->items; other < all->items + all->len; other++) {
        if (other->part != p->part || !str_eq(other->path, p->path))
            continue;
        if (other->volume != p->volume)
            return err_set(err, -EINVAL, "two volumes would be at %s", p->path);
        if (other->granted == p->granted)
            return 0;
    }
    if (all->len == LIMIT_SPIN_PLACEMENTS)
        return err_set(err, -E2BIG, "the application's components need more than %d volume mounts",
                       LIMIT_SPIN_PLACEMENTS);
    all->items[all->len++] = (struct placement){ p->part, p->volume, xstrdup(p->path), p->granted };
    return 0;
}

/* Places the volume if the entry selects all of it. A part of a volume cannot be mounted, so an entry that names or
 * excludes a part returns -EOPNOTSUPP, unless the component has been granted the whole volume at the same path. */
static int place_selected(const struct placement_input *in, const struct spin_mount *entry, struct placement p,
                          struct placements *all, struct err *err)
{
    const struct rt_strings *excludes = &in->app->assets[p.part].excludes;
    const char *volume = in->volumes.items[p.volume];
    AUTO(free) char *source = path_clean(entry->source);
    AUTO(free) char *destination = path_clean(entry->destination ? entry->destination : source);
    const bool visible = str_eq(source, destination) && is_granted(all, p.part, p.volume);
    const bool contained = path_is_within(volume, source);

    if (!contained && (entry->destination || !glob_selects_volume(source, volume, in->shapes[p.volume]))) {
        if (visible || volume_containing(&in->volumes, source) != volume)
            return 0;
        AUTO(free) char *what = spin_is_glob(source) ? xstrdup("each file") : xasprintf("that part at %s", source);
        return err_set(err, -EOPNOTSUPP,
                       "it is only a part of the volume at %s: mount %s with subPath, or give the component the whole "
                       "volume with the annotation " WASM_POD_VOLUMES,
                       volume, what);
    }
    if (!str_eq(source, volume) && (is_infrastructure(volume) || is_excluded(excludes, volume)))
        return 0;
    if (!visible && in->shapes[p.volume] != VOLUME_FILE) {
        if (check_excludes(excludes, volume, err) < 0)
            return err->code;
    }
    AUTO(free) char *joined = contained ? xasprintf("%s/%s", destination, volume + strlen(source)) : xstrdup(volume);
    AUTO(free) char *path = path_clean(joined);
    p.path = path;
    return placements_add(all, &p, err);
}

/* Release 0.2.0 starts an application whose entry keeps the path of a part of a volume, so that is only a warning. The
 * component does not receive the volume. */
static int place_entry(const struct placement_input *in, const struct spin_mount *entry, struct placement p,
                       struct placements *all, struct err *err)
{
    AUTO(free) char *source = path_clean(entry->source);
    AUTO(free) char *destination = path_clean(entry->destination ? entry->destination : source);
    struct err cause = ERR_INIT;

    if (place_selected(in, entry, p, all, &cause) == 0)
        return 0;
    (void)err_wrap(&cause, "component %s: files \"%s\"", in->app->parts[p.part].id, entry->source);
    if (cause.code != -EOPNOTSUPP || !str_eq(source, destination)) {
        err_copy(err, &cause);
        return cause.code;
    }
    if (!all->omitted)
        all->omitted = xstrdup(cause.msg);
    return 0;
}

static void add_unmatched(struct placements *all, const char *entry, const char *reason)
{
    if (!all->unmatched)
        all->unmatched = strv_new();
    strv_pushf(&all->unmatched, "\"%s\" (%s)", entry, reason);
}

/* The entry is COMPONENT=VOLUME, with the name of a volume or with one of its mount paths. */
static int place_granted(const struct placement_input *in, const char *entry, struct placements *all, struct err *err)
{
    const char *separator = strchr(entry, '=');
    AUTO(free) char *id = xstrndup(entry, strcspn(entry, "="));
    bool found = false;
    size_t part = 0;

    while (part < in->app->app.parts.len && !str_eq(in->app->parts[part].id, id))
        part++;
    if (!separator || part == in->app->app.parts.len) {
        add_unmatched(all, entry, separator ? "no such component runs" : "expected COMPONENT=VOLUME");
        return 0;
    }
    const char *name = separator + 1;
    AUTO(free) char *path = name[0] == '/' ? path_clean(name) : NULL;
    for (size_t i = 0; i < in->volumes.len; i++) {
        const struct placement p = { part, i, (char *)(uintptr_t)in->volumes.items[i], true };

        if (!str_eq(in->mounts[i].volume_name, name) && !str_eq(p.path, path))
            continue;
        found = true;
        if (placements_add(all, &p, err) < 0)
            return err->code;
    }
    if (!found)
        add_unmatched(all, entry, "no such volume is mounted");
    return 0;
}

int placements_plan(const struct placement_input *in, struct placements *ret, struct err *err)
{
    static const char separators[] = ", \t\r\n";

    for (const char *at = str_or(in->grants, ""); *(at += strspn(at, separators)); at += strcspn(at, separators)) {
        AUTO(free) char *entry = xstrndup(at, strcspn(at, separators));

        if (place_granted(in, entry, ret, err) < 0)
            return err_wrap(err, "annotation " WASM_POD_VOLUMES);
    }
    for (size_t part = 0; part < in->app->app.parts.len; part++) {
        const struct spin_assets *assets = &in->app->assets[part];

        if (!assets->mounts)
            continue;
        for (const struct spin_mount *entry = assets->mounts; entry < assets->mounts + assets->mounts_len; entry++)
            for (size_t volume = 0; volume < in->volumes.len; volume++)
                if (place_entry(in, entry, (struct placement){ .part = part, .volume = volume }, ret, err) < 0)
                    return err->code;
    }
    return 0;
}

static bool is_placed(const struct placements *all, size_t volume)
{
    for (size_t i = 0; i < all->len; i++)
        if (all->items[i].volume == volume)
            return true;
    return false;
}

char *placements_warning(const struct placement_input *in, const struct placements *all)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (size_t i = 0; i < strv_len(all->unmatched) && i < WARNING_ITEMS_MAX; i++)
        buf_printf(&text, "%s%s",
                   i ? ", " : "The annotation " WASM_POD_VOLUMES " has entries without effect: ", all->unmatched[i]);
    if (text.len > 0)
        buf_puts(&text, ". ");
    if (all->omitted)
        buf_printf(&text, "A volume is missing from %s. ", all->omitted);
    size_t hidden = 0;
    for (size_t i = 0; i < in->volumes.len && hidden < WARNING_ITEMS_MAX; i++)
        if (is_for_application(&in->mounts[i], in->volumes.items[i]) && !is_placed(all, i))
            buf_printf(&text, "%s%s at %s",
                       hidden++ ? ", " : "No Spin component can read these volumes: ", in->mounts[i].volume_name,
                       in->volumes.items[i]);
    if (hidden > 0)
        buf_puts(&text,
                 ". To give one to a component, set the pod annotation " WASM_POD_VOLUMES " to COMPONENT=VOLUME. ");
    return text.len > 0 ? xstrndup(text.data, text.len - 1) : NULL;
}

void placements_done(struct placements *all)
{
    while (all->len > 0)
        free(all->items[--all->len].path);
    all->unmatched = strv_free(all->unmatched);
    free(TAKE_PTR(all->omitted));
}
