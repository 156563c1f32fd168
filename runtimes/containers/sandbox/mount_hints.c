/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_hints.c - tells gVisor which directories of the node become one file system inside its sandbox.
 *
 * Only there do Unix sockets, FIFOs and inotify work between containers. The content of such a volume is in one file in
 * its directory, so it counts against the volume's limit and uses the volume's medium.
 *
 * A pod's annotations are never passed on as they are: they could name any source on the node, or change runsc's flags.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "rt/gvisor.h"
#include "sandbox_internal.h"

#define SHM_NAME       "node_shm" /* No volume can have this name. */
#define STORAGE_PREFIX ".gvisor.filestore."

enum { HINT_ANNOTATIONS = 4 };

static void fill_mount_hint(struct json_pair *to, const char *name, const char *source, const char *options,
                            struct arena *arena)
{
    const struct json_pair fields[HINT_ANNOTATIONS] = {
        { "source", source }, { "type", "tmpfs" }, { "share", "pod" }, { "options", options }
    };

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        to[i].key = arena_printf(arena, RT_GVISOR_MOUNT_HINT "%s.%s", name, fields[i].key);
        to[i].value = fields[i].value;
    }
}

struct json_map mount_hints_as_annotations(const struct rt_sandbox_config *config, const char *shm_dir,
                                           struct arena *arena)
{
    const size_t len = (config->sandbox_volumes.len + 1) * HINT_ANNOTATIONS;
    struct json_pair *items = arena_alloc(arena, len * sizeof(*items));

    fill_mount_hint(items, SHM_NAME, shm_dir, "rw", arena);
    for (size_t i = 0; i < config->sandbox_volumes.len; i++) {
        const struct json_pair *volume = &config->sandbox_volumes.items[i];
        AUTO(free) char *key = xasprintf(RT_GVISOR_MOUNT_HINT "%s.options", volume->key);
        const char *options = str_or(json_map_get(&config->annotations, key), "rw");

        fill_mount_hint(&items[(i + 1) * HINT_ANNOTATIONS], volume->key, volume->value, options, arena);
    }
    return (struct json_map){ items, len };
}

static bool is_applied_mount_hint(const struct rt_sandbox_config *config, const char *key)
{
    if (!str_has_prefix(key, RT_GVISOR_MOUNT_HINT))
        return false;
    const char *rest = key + strlen(RT_GVISOR_MOUNT_HINT);
    AUTO(free) char *volume = xstrndup(rest, strcspn(rest, "."));
    const char *field = rest + strlen(volume);

    if (!json_map_get(&config->sandbox_volumes, volume))
        return false;
    return str_eq(field, ".share") || str_eq(field, ".type") || str_eq(field, ".options");
}

const char *mount_hints_first_ignored(const struct rt_sandbox_config *config)
{
    for (size_t i = 0; i < config->annotations.len; i++) {
        const char *key = config->annotations.items[i].key;

        if (str_has_prefix(key, "dev.gvisor.") && !is_applied_mount_hint(config, key))
            return key;
    }
    return NULL;
}

static int remove_storage_file(int dir_fd, const char *name, void *user)
{
    if (!str_has_prefix(name, STORAGE_PREFIX))
        return 0;
    if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT || errno == EISDIR)
        return 0;
    return err_errno(user, errno, "remove %s, which an earlier sandbox has left in a volume", name);
}

int mount_hints_remove_old_storage(const struct rt_sandbox_config *config, struct err *err)
{
    for (size_t i = 0; i < config->sandbox_volumes.len; i++) {
        const int r = path_each(config->sandbox_volumes.items[i].value, remove_storage_file, err, err);

        if (r < 0)
            return r;
    }
    return 0;
}
