/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search.c - expands the "files" of a manifest in the image's root file system.
 *
 * Every path is opened with that root as "/", so no symlink leaves the image. The search is breadth-first, and its
 * queue lies in a limited arena, which also ends a search through cyclic symlinks.
 */
#include <errno.h>
#include <fcntl.h>

#include "backend_private.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/list.h"
#include "base/str.h"

struct candidate {
    struct list node;
    const char *path; /* It is empty for the root, and starts with a slash otherwise. */
    const char *glob; /* These segments remain to be matched. */
};

struct search {
    const struct search_input *in;
    struct arena *arena;
    struct list queue;
    size_t source_len; /* The destination replaces this many bytes of each path. */
    const char *destination;
};

struct search_listing {
    struct search *search;
    const char *directory, *segment, *rest;
    struct err *err;
};

/* The type is 0 if the path names nothing. O_PATH keeps devices and FIFOs unopened. */
static int open_typed(int root_fd, const char *path, int *ret_fd, mode_t *ret_type, struct err *err)
{
    struct stat st;
    int r = path_open_beneath(root_fd, str_or(path, "/"), O_PATH, 0, ret_fd, NULL);

    *ret_type = 0;
    if (r == -ENOENT || r == -ENOTDIR || r == -ELOOP)
        return 0;
    if (r < 0 || fstat(*ret_fd, &st) < 0)
        return err_errno(err, r < 0 ? -r : errno, "%s", path);
    *ret_type = st.st_mode & S_IFMT;
    return 0;
}

static int check_deadline(const struct search_input *in, struct err *err)
{
    if (clock_boot_ms() > in->deadline_boot_ms)
        return err_set(err, -ETIMEDOUT, "collecting the files took longer than %d s", LIMIT_SPIN_SEARCH_MS / 1000);
    return 0;
}

static int enqueue(struct search *s, const char *path, const char *glob, struct err *err)
{
    struct candidate *c = ARENA_NEW(s->arena, struct candidate);

    if (!c || !path)
        return err_set(err, -E2BIG, "it matches too many paths");
    *c = (struct candidate){ .path = path, .glob = glob };
    list_push_back(&s->queue, &c->node);
    return 0;
}

static int enqueue_if_matching(int dir_fd, const char *name, void *user)
{
    const struct search_listing *l = user;

    (void)dir_fd;
    if (!spin_glob_matches(l->segment, name))
        return check_deadline(l->search->in, l->err);
    return enqueue(l->search, arena_printf(l->search->arena, "%s/%s", l->directory, name), l->rest, l->err);
}

static int search_directory(struct search *s, const struct candidate *c, int fd, struct err *err)
{
    size_t len = strcspn(c->glob, "/");
    AUTO(free) char *segment = xstrndup(c->glob, len);
    AUTO(free) char *handle = xasprintf("/proc/self/fd/%d", fd);
    const char *rest = c->glob[len] == '/' ? c->glob + len + 1 : c->glob + len;
    struct search_listing listing = { s, c->path, segment, rest, err };

    if (str_eq(segment, "**")) {
        if (enqueue(s, c->path, listing.rest, err) < 0)
            return err->code;
        listing.rest = c->glob;
    }
    return path_each(handle, enqueue_if_matching, &listing, err);
}

static int report_file(const struct search_input *in, const char *source, const char *destination, struct err *err)
{
    return in->found(in->user, &(struct spin_file){ .path = destination, .content.path = source }, err);
}

static int report_unless_excluded(const struct search *s, const char *path, struct err *err)
{
    AUTO(free) char *destination = xasprintf("%s%s", s->destination, path + s->source_len);

    for (size_t i = 0; i < s->in->excludes.len; i++) {
        if (check_deadline(s->in, err) < 0)
            return err->code;
        if (spin_glob_matches(s->in->excludes.items[i], path + 1))
            return 0;
    }
    return report_file(s->in, path, destination, err);
}

static int search_below(const struct search_input *in, const char *source, const char *glob, const char *destination,
                        struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_SPIN_MEMORY_BYTES);
    const char *start = str_eq(source, "/") ? "" : source;
    struct search s = { .in = in, .arena = arena, .source_len = strlen(start), .destination = destination };
    int r;

    list_init(&s.queue);
    r = enqueue(&s, start, glob, err);
    while (r == 0 && !list_empty(&s.queue)) {
        struct candidate *c = list_first(&s.queue, struct candidate, node);
        AUTO(close) int fd = -1;
        mode_t type;

        list_remove(&c->node);
        if (volume_containing(&in->volumes, c->path))
            continue;
        if (check_deadline(in, err) < 0)
            return err->code;
        if (open_typed(in->root_fd, c->path, &fd, &type, err) < 0)
            return err->code;
        if (type == S_IFDIR && *c->glob)
            r = search_directory(&s, c, fd, err);
        else if (type == S_IFREG && !*c->glob)
            r = report_unless_excluded(&s, c->path, err);
    }
    return r;
}

static bool has_volume_below(const struct rt_strings *volumes, const char *source)
{
    for (size_t i = 0; i < volumes->len; i++)
        if (path_is_below(volumes->items[i], source))
            return true;
    return false;
}

int search_mount(const struct search_input *in, const struct spin_mount *mount, struct err *err)
{
    AUTO(free) char *source = path_clean(mount->source);
    AUTO(free) char *destination = path_clean(mount->destination ? mount->destination : source);
    AUTO(close) int fd = -1;
    mode_t type;

    if (volume_containing(&in->volumes, source))
        return 0;
    if (open_typed(in->root_fd, source, &fd, &type, err) < 0)
        return err->code;
    if (type == S_IFDIR)
        return report_file(in, NULL, destination, err) < 0 ? err->code
                                                           : search_below(in, source, "**/*", destination, err);
    if (type == S_IFREG && (str_eq(destination, "/") || str_has_suffix(str_or(mount->destination, ""), "/")))
        return err_set(err, -EINVAL, "it is a file, but its destination is a directory");
    if (type == S_IFREG)
        return report_file(in, source, destination, err);
    if (!mount->destination && spin_is_glob(source))
        return spin_glob_check(source, err) < 0 ? err->code : search_below(in, "/", source + 1, "", err);
    return has_volume_below(&in->volumes, source) ? 0
                                                  : err_set(err, -EINVAL, "the image has no such file or directory");
}
