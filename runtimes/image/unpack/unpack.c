/* SPDX-License-Identifier: Apache-2.0 */
#include "unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "stream.h"
#include "tar.h"
#include "tree.h"

#define WHITEOUT        ".wh."
#define WHITEOUT_META   ".wh..wh."
#define WHITEOUT_OPAQUE ".wh..wh..opq"

const struct unpack_limits unpack_limits_default = {
    .bytes = LIMIT_IMAGE_LAYER_BYTES,
    .entries = LIMIT_IMAGE_LAYER_ENTRIES,
    .ratio = LIMIT_IMAGE_LAYER_RATIO,
    .ratio_from_bytes = LIMIT_IMAGE_LAYER_RATIO_FROM_BYTES,
};

#define SKIPPED_MAX 4096 /* devices that hard links may name; a whole /dev has some hundred */

struct unpacking {
    struct stream stream;
    struct tar tar;
    struct map skipped; /* where there would be a device → any */
    struct tree tree;
    struct unpack_limits limits;
    struct unpack_result result;
};

/* One entry of the archive on its way to its place. */
struct item {
    const struct tar_entry *entry;
    struct place place;
};

static int make_room(struct unpacking *u, const struct item *it, struct err *err)
{
    return tree_kind_at(it->place.dir_fd, it->place.name) == TREE_NONE ? 0 : tree_remove(&u->tree, &it->place, err);
}

static int copy_content(struct unpacking *u, int fd, struct err *err)
{
    const char *data;
    size_t len;
    uint64_t offset;
    int rc;
    while ((rc = tar_read(&u->tar, &data, &len, &offset, err)) > 0)
        while (len) {
            ssize_t n = pwrite(fd, data, len, (off_t)offset);
            if (n < 0 && errno == EINTR)
                continue;
            if (n < 0)
                return err_errno(err, errno, "write");
            data += n;
            len -= (size_t)n;
            offset += (uint64_t)n;
        }
    return rc;
}

static int put_file(struct unpacking *u, struct item *it, struct err *err)
{
    uint64_t size = it->entry->size_bytes;
    if (size > u->limits.bytes - u->result.bytes)
        return err_set(err, -E2BIG, "the layer's files are larger than %llu bytes",
                       (unsigned long long)u->limits.bytes);
    int rc = make_room(u, it, err);
    if (rc < 0)
        return rc;
    AUTO(close)
    int fd = openat(it->place.dir_fd, it->place.name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno(err, errno, "create");
    rc = copy_content(u, fd, err);
    if (rc == 0 && ftruncate(fd, (off_t)size) < 0) /* a hole at the end */
        rc = err_errno(err, errno, "setting its size");
    u->result.bytes += size;
    return rc < 0 ? rc : attributes_set(fd, it->entry, &u->result.xattrs_skipped, err);
}

static int put_dir(struct unpacking *u, struct item *it, struct err *err)
{
    const struct place *p = &it->place;
    enum tree_kind there = p->name[0] ? tree_kind_at(p->dir_fd, p->name) : TREE_DIR;
    if (there == TREE_ERROR)
        return err_errno(err, errno, "look up");
    int rc = there == TREE_DIR ? 0 : make_room(u, it, err);
    if (rc == 0 && there != TREE_DIR && mkdirat(p->dir_fd, p->name, 0700) < 0)
        rc = err_errno(err, errno, "mkdir");
    if (rc == 0 && there == TREE_WHITEOUT)
        rc = tree_mark_opaque(&u->tree, p->dir, p->name, err);
    if (rc < 0)
        return rc;
    AUTO(close)
    int fd = openat(p->dir_fd, str_or(p->name, "."), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open");
    rc = attributes_set(fd, it->entry, &u->result.xattrs_skipped, err);
    return rc < 0 ? rc : tree_note_time(&u->tree, p->dir, p->name, &it->entry->mtime, err);
}

static int put_symlink(struct unpacking *u, struct item *it, struct err *err)
{
    const char *target = it->entry->link;
    if (str_empty(target))
        return err_set(err, -EINVAL, "a symbolic link to nothing");
    int rc = make_room(u, it, err);
    if (rc == 0 && symlinkat(target, it->place.dir_fd, it->place.name) < 0)
        rc = err_errno(err, errno, "symlink");
    return rc < 0 ? rc : attributes_set_at(it->place.dir_fd, it->place.name, it->entry, err);
}

static int put_fifo(struct unpacking *u, struct item *it, struct err *err)
{
    int rc = make_room(u, it, err);
    if (rc == 0 && mkfifoat(it->place.dir_fd, it->place.name, 0600) < 0)
        rc = err_errno(err, errno, "mkfifo");
    return rc < 0 ? rc : attributes_set_at(it->place.dir_fd, it->place.name, it->entry, err);
}

static int same_file(const struct place *a, const struct place *b)
{
    struct stat sa, sb;
    return fstatat(a->dir_fd, a->name, &sa, AT_SYMLINK_NOFOLLOW) == 0 &&
           fstatat(b->dir_fd, b->name, &sb, AT_SYMLINK_NOFOLLOW) == 0 && file_is_same(&sa, &sb);
}

/* A node in a layer would be one on the host's disk: none is made. What it replaces is gone all the same, and the name
 * is remembered, because another may be a hard link to it. */
static int skip_device(struct unpacking *u, struct item *it, struct err *err)
{
    int rc = make_room(u, it, err);
    if (rc == 0)
        rc = tree_whiteout(&u->tree, &it->place, err);
    AUTO(free) char *path = xasprintf("%s/%s", it->place.dir, it->place.name);
    if (map_len(&u->skipped) < SKIPPED_MAX)
        (void)map_put(&u->skipped, path, u);
    u->result.devices_skipped++;
    return rc;
}

static int put_hardlink(struct unpacking *u, struct item *it, struct err *err)
{
    char path[LIMIT_PATH_BYTES];
    struct place target = { .dir_fd = -1 };
    int rc = tree_clean_path(it->entry->link, path, err);
    if (rc == 0 && !path[0] && !it->place.name[0])
        return 0; /* the root is itself */
    if (rc == 0)
        rc = tree_find(&u->tree, path, &target, err);
    AUTO(close) int fd = target.dir_fd;
    if (rc < 0) {
        (void)err_wrap(err, "hard link");
        return rc;
    }
    if (same_file(&target, &it->place))
        return 0;
    enum tree_kind kind = target.name[0] ? tree_kind_at(fd, target.name) : TREE_DIR;
    if (kind == TREE_ERROR)
        return err_errno(err, errno, "hard link to '%.200s'", path);
    AUTO(free) char *place = xasprintf("%s/%s", target.dir, target.name);
    if ((kind == TREE_NONE || kind == TREE_WHITEOUT) && map_get(&u->skipped, place))
        return skip_device(u, it, err);
    if (kind != TREE_OTHER && kind != TREE_LINK)
        return err_set(err, -EINVAL, "hard link to '%.200s', which is no file of this layer", path);
    rc = make_room(u, it, err);
    if (rc == 0 && linkat(fd, target.name, it->place.dir_fd, it->place.name, 0) < 0)
        rc = err_errno(err, errno, "hard link to '%.200s'", path);
    return rc;
}

static int (*const put_kind[])(struct unpacking *u, struct item *it, struct err *err) = {
    [TAR_FILE] = put_file,         [TAR_DIR] = put_dir,        [TAR_SYMLINK] = put_symlink,
    [TAR_HARDLINK] = put_hardlink, [TAR_DEVICE] = skip_device, [TAR_PIPE] = put_fifo,
};

static int put_whiteout(struct unpacking *u, struct item *it, struct err *err)
{
    struct place *p = &it->place;
    if (p->by_own_link) /* it has replaced the directory of which this speaks: nothing is removed where it leads */
        return 0;
    if (str_eq(p->name, WHITEOUT_OPAQUE))
        return tree_mark_opaque(&u->tree, p->dir, "", err);
    if (str_has_prefix(p->name, WHITEOUT_META)) /* notes of AUFS to itself */
        return 0;
    memmove(p->name, p->name + strlen(WHITEOUT), strlen(p->name + strlen(WHITEOUT)) + 1);
    if (str_empty(p->name) || str_eq(p->name, ".") || str_eq(p->name, ".."))
        return err_set(err, -EINVAL, "a whiteout of nothing");
    return tree_whiteout(&u->tree, p, err);
}

static int unpack_put(struct unpacking *u, struct item *it, struct err *err)
{
    enum tar_kind kind = it->entry->kind;
    if (str_has_prefix(it->place.name, WHITEOUT))
        return put_whiteout(u, it, err);
    if (!it->place.name[0] && kind != TAR_DIR && kind != TAR_HARDLINK)
        return err_set(err, -EINVAL, "only a directory can be the root");
    return put_kind[kind](u, it, err);
}

static int one_entry(struct unpacking *u, struct err *err)
{
    char path[LIMIT_PATH_BYTES];
    struct item it = { .entry = &u->tar.entry };
    if (++u->result.entries > u->limits.entries)
        return err_set(err, -E2BIG, "more than %llu entries", (unsigned long long)u->limits.entries);
    int rc = tree_clean_path(it.entry->path, path, err);
    if (rc == 0)
        rc = tree_place(&u->tree, path, &it.place, err);
    if (rc < 0)
        return rc;
    rc = unpack_put(u, &it, err);
    if (rc < 0)
        (void)err_wrap(err, "'%.200s'", path);
    return rc;
}

static int root_as_below(struct unpacking *u, const struct unpack_request *r, struct err *err)
{
    struct stat st;
    AUTO(close) int fd = tree_open_dir(&u->tree, "", O_RDONLY);
    if (fd < 0)
        return err_errno(err, errno, "open the layer's directory");
    if (!r->parents_len)
        return fchmod(fd, 0755) < 0 ? err_errno(err, errno, "the layer's directory") : 0;
    int rc = attributes_copy(fd, r->parent_fds[0], &st, err);
    return rc < 0 ? rc : tree_note_time(&u->tree, "", "", &st.st_mtim, err);
}

int unpack_layer(const struct unpack_request *request, struct unpack_result *ret_result, struct err *err)
{
    struct unpacking *u = NEW(struct unpacking);
    u->limits = request->limits;
    tree_init(&u->tree, request->root_fd, request->parent_fds, request->parents_len);
    int rc = root_as_below(u, request, err);
    if (rc == 0)
        rc = stream_open(&u->stream, request, err);
    tar_init(&u->tar, &u->stream);
    if (rc == 0)
        while ((rc = tar_next(&u->tar, err)) > 0 && (rc = one_entry(u, err)) >= 0)
            ;
    if (rc == 0)
        rc = tree_finish(&u->tree, err);
    if (rc == 0)
        rc = stream_finish(&u->stream, u->result.diff_id, err);
    if (rc == 0) {
        *ret_result = u->result;
        ret_result->opaque = u->tree.opaque;
        u->tree.opaque = (struct buf){ 0 };
    }
    tar_done(&u->tar);
    map_done(&u->skipped);
    stream_done(&u->stream);
    tree_done(&u->tree);
    free(u);
    return rc;
}
