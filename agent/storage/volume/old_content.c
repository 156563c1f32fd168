/* SPDX-License-Identifier: Apache-2.0 */
/*
 * old_content.c - removes a version of a volume's content that "..data" no longer points to.
 *
 * A program that watches a file with inotify learns of an update only through this removal. A small subPath gets a
 * copy of its files (subpath.c). Files that are mounted themselves stay, because a directory would become empty in its
 * container.
 */
#include <stdlib.h>

#include "base/file.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "volume/volume.h"

struct old_content {
    const char *path;
    const char *version; /* the last component of path, with its slash */
    struct map mounted;  /* The keys are names of entries, or "" for the whole version. */
    struct err *err;
};

static void collect_mounted_entry(const struct mount_entry *m, void *user)
{
    struct old_content *old = user;
    const char *version = strstr(m->root, old->version);

    if (!version)
        return;
    const char *below = version + strlen(old->version);
    if (*below == '/')
        below++;
    AUTO(free) char *name = xstrndup(below, strcspn(below, "/"));
    (void)map_put(&old->mounted, name, old);
}

static int remove_unless_mounted(int dir_fd, const char *name, void *user)
{
    const struct old_content *old = user;
    AUTO(free) char *path = xasprintf("%s/%s", old->path, name);

    (void)dir_fd;
    return map_get(&old->mounted, name) ? 0 : path_remove_tree(path, old->err);
}

/* It turns POD/volumes/KIND/NAME/VERSION into POD/volume-subpaths/NAME. */
static char *subpaths_dir_of(const char *path)
{
    AUTO(free) char *volume = xstrndup(path, (size_t)(strrchr(path, '/') - path));
    AUTO(free) char *dir = xasprintf("%s/../../../volume-subpaths%s", volume, strrchr(volume, '/'));

    return path_clean(dir);
}

int volume_remove_old_content(const char *path, struct err *err)
{
    struct old_content old = { .path = path, .version = strrchr(path, '/'), .mounted = MAP_INIT, .err = err };
    AUTO(free) char *subpaths = subpaths_dir_of(path);
    int r = mount_table_each(subpaths, collect_mounted_entry, &old, err);

    if (r == 0 && map_len(&old.mounted) == 0)
        r = path_remove_tree(path, err);
    else if (r == 0 && !map_get(&old.mounted, ""))
        r = path_each(path, remove_unless_mounted, &old, err);
    map_done(&old.mounted);
    return r;
}
