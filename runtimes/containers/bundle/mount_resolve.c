/* SPDX-License-Identifier: Apache-2.0 */
#include "mount_resolve.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "rt/runtime.h"

/* What is known about one directory on the way. */
struct level {
    size_t path_len;
    const struct path_node *node; /* NULL if no mount is at or below it */
    const struct rt_mount *mount; /* the one that is visible there; NULL for the image */
    bool is_missing;              /* It does not exist in that mount, and so nothing below it does. */
};

struct resolution {
    int root_fd;
    const struct path_tree *mounts;
    struct buf path; /* resolved so far; empty for the root */
    struct level *levels;
    size_t depth, levels_cap;
};

static void resolution_done(struct resolution *r)
{
    buf_done(&r->path);
    free(r->levels);
}
DEFINE_CLEANUP_DONE(struct resolution, resolution_done)

static void return_to_depth(struct resolution *r, size_t depth)
{
    r->depth = depth;
    r->path.len = r->levels[depth].path_len;
    if (r->path.data)
        r->path.data[r->path.len] = '\0';
}

static void descend(struct resolution *r, const char *name, size_t name_len)
{
    struct level level = r->levels[r->depth];

    buf_putc(&r->path, '/');
    buf_add(&r->path, name, name_len);
    level.path_len = r->path.len;
    level.node = path_tree_child(r->mounts, level.node, name, name_len);

    const struct rt_mount *own = level.node ? level.node->value : NULL;

    if (own && (!level.mount || own > level.mount)) { /* A later mount above it would hide it. */
        level.mount = own;
        level.is_missing = false;
    }
    r->levels = xgrow(r->levels, &r->levels_cap, r->depth + 2, sizeof(*r->levels));
    r->levels[++r->depth] = level;
}

/* Returns the target of the link at the resolved path, or NULL if that is no link. */
static char *read_link(struct resolution *r)
{
    struct level *level = &r->levels[r->depth];
    const char *path = buf_str(&r->path);
    AUTO(close) int source_fd = -1;
    AUTO(close) int fd = -1;
    char target[LIMIT_PATH_BYTES];

    if (level->is_missing)
        return NULL;
    if (level->mount) {
        path += strlen(level->mount->container_path);
        if (!*path)
            return NULL;
        source_fd = open(level->mount->host_path, O_PATH | O_CLOEXEC);
    } else if (mount_rank(path)) {
        return NULL; /* The image's files there are covered. */
    }
    const int result =
        path_open_beneath(level->mount ? source_fd : r->root_fd, path, O_PATH | O_NOFOLLOW, 0, &fd, NULL);

    if (result < 0) {
        level->is_missing = result == -ENOENT || result == -ENOTDIR || result == -ENAMETOOLONG;
        return NULL;
    }
    const ssize_t len = readlinkat(fd, "", target, sizeof(target));

    return len > 0 ? xstrndup(target, (size_t)len) : NULL;
}

/* Returns the target if the name is a symbolic link. The resolved path then stays as it was. */
static char *follow_name(struct resolution *r, const char *name, size_t name_len)
{
    if (name_len == 1 && name[0] == '.')
        return NULL;
    if (name_len == 2 && name[0] == '.' && name[1] == '.') {
        return_to_depth(r, r->depth > 0 ? r->depth - 1 : 0);
        return NULL;
    }
    descend(r, name, name_len);

    char *target = read_link(r);

    if (target)
        return_to_depth(r, r->depth - 1);
    return target;
}

char *mount_resolve_path(int root_fd, const struct path_tree *mounts, const char *path)
{
    AUTO(resolution_done) struct resolution r = { .root_fd = root_fd, .mounts = mounts, .path = BUF_TEXT };
    AUTO(free) char *pending = xstrdup(path);
    const char *rest = pending + strspn(pending, "/");
    unsigned links = 0;

    r.levels = xgrow(NULL, &r.levels_cap, 1, sizeof(*r.levels));
    r.levels[0] = (struct level){ .node = &mounts->root };
    for (; *rest; rest += strspn(rest, "/")) {
        const size_t name_len = strcspn(rest, "/");
        AUTO(free) char *target = follow_name(&r, rest, name_len);

        rest += name_len;
        if (!target)
            continue;
        links++;
        if (links > LIMIT_PLACE_LINKS)
            return NULL;
        if (target[0] == '/')
            return_to_depth(&r, 0);

        char *expanded = xasprintf("%s%s", target, rest);

        free(pending);
        pending = expanded;
        rest = pending;
    }
    return r.depth > 0 ? buf_take(&r.path) : xstrdup("/");
}
