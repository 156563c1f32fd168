/* SPDX-License-Identifier: Apache-2.0 */
#include "unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "directory.h"
#include "entry.h"
#include "file_writer.h"
#include "memory_budget.h"
#include "stored_layer.h"
#include "stream.h"
#include "tar.h"

#define XATTR_RECORD      "SCHILY.xattr."
#define LIST_FLUSH_BYTES  (256 * KIB)
#define LIST_SPILL_BYTES  (2 * MIB)
#define LARGE_FILE_BYTES  (2 * MIB)
#define LARGE_WRITE_BYTES (32 * KIB)

struct unpacker {
    const struct unpack_request *request;
    struct unpack_result *result;
    /* Stores the content of an entry, and sets entry.content. */
    int (*store)(struct unpacker *u, struct entry *e, struct err *err);
    struct stream stream;
    struct tar tar;
    char path[LIMIT_PATH_BYTES], link[LIMIT_PATH_BYTES];
    struct buf xattrs, list;
    uint64_t list_written_bytes; /* This much has moved from list to a file. */
};

/* ---- from the archive to the list ---- */

static int convert_xattrs(struct unpacker *u, struct entry *e, struct err *err)
{
    const struct tar_entry *from = &u->tar.entry;
    buf_clear(&u->xattrs);
    for (size_t i = 0; i < from->records_len; i++) {
        const struct tar_record *r = &from->records[i];
        if (!str_has_prefix(r->key, XATTR_RECORD))
            continue;
        const struct xattr x = { r->key + strlen(XATTR_RECORD), (const uint8_t *)r->value, r->value_len };
        int rc = xattr_check(&x, e->kind == ENTRY_DIRECTORY, err);
        if (rc < 0)
            return rc;
        if (rc == XATTR_SKIPPED)
            u->result->xattrs_skipped++;
        else
            entry_add_xattr(&u->xattrs, &x);
    }
    e->xattrs = u->xattrs.data;
    e->xattrs_bytes = u->xattrs.len;
    return 0;
}

static int convert_attributes(struct unpacker *u, struct entry *e, struct err *err)
{
    const struct tar_entry *from = &u->tar.entry;
    if (from->uid < 0 || from->uid >= UINT32_MAX || from->gid < 0 || from->gid >= UINT32_MAX)
        return err_set(err, -EINVAL, "owner %lld:%lld is out of range", (long long)from->uid, (long long)from->gid);
    e->uid = (uint32_t)from->uid;
    e->gid = (uint32_t)from->gid;
    e->mode = from->mode;
    e->mtime = from->mtime;
    return e->kind == ENTRY_FILE || e->kind == ENTRY_DIRECTORY ? convert_xattrs(u, e, err) : 0;
}

static int convert_entry(struct unpacker *u, struct entry *e, struct err *err)
{
    static const enum entry_kind kinds[] = {
        [TAR_FILE] = ENTRY_FILE,         [TAR_DIR] = ENTRY_DIRECTORY, [TAR_SYMLINK] = ENTRY_SYMLINK,
        [TAR_HARDLINK] = ENTRY_HARDLINK, [TAR_DEVICE] = ENTRY_DEVICE, [TAR_PIPE] = ENTRY_FIFO,
    };
    const struct tar_entry *from = &u->tar.entry;
    e->kind = str_has_prefix(entry_base_name(e->path), WHITEOUT_PREFIX) ? ENTRY_WHITEOUT : kinds[from->kind];
    switch (e->kind) {
    case ENTRY_HARDLINK:
        e->link = u->link;
        return entry_clean_path(from->link, u->link, err) < 0 ? err_wrap(err, "hard link") : 0;
    case ENTRY_SYMLINK:
        e->link = from->link;
        if (!e->link[0])
            return err_set(err, -EINVAL, "the symbolic link has an empty target");
        if (strlen(e->link) >= LIMIT_PATH_BYTES)
            return err_set(err, -ENAMETOOLONG, "the target of the symbolic link is too long");
        return convert_attributes(u, e, err);
    case ENTRY_FILE:
        e->size_bytes = from->size_bytes;
        return convert_attributes(u, e, err);
    case ENTRY_DIRECTORY:
    case ENTRY_FIFO:
        return convert_attributes(u, e, err);
    default:
        return 0;
    }
}

static int unpacker_add_entry(struct unpacker *u, struct entry *e, struct err *err)
{
    if (++u->result->entries > u->request->limits.entries)
        return err_set(err, -E2BIG, "the layer has more than %llu entries (images.maxLayerEntries)",
                       (unsigned long long)u->request->limits.entries);
    if (e->size_bytes > u->request->limits.bytes - u->result->bytes)
        return err_set(err, -E2BIG, "'%.200s': the layer's files are larger than %llu bytes (images.maxLayerSize)",
                       e->path, (unsigned long long)u->request->limits.bytes);
    u->result->bytes += e->size_bytes;
    if (u->store(u, e, err) < 0)
        return err_wrap(err, "'%.200s'", e->path);
    entry_list_add(&u->list, e);
    const uint64_t max_bytes = memory_limit(MEMORY_LIST, u->request->limits.entries);
    return u->list_written_bytes + u->list.len > max_bytes ? memory_exceeded("names and attributes", max_bytes, err)
                                                           : 0;
}

static int unpack_entry(struct unpacker *u, struct err *err)
{
    struct entry e = { .path = u->path, .link = "" };
    const int rc = entry_clean_path(u->tar.entry.path, u->path, err);
    if (rc < 0)
        return rc;
    return convert_entry(u, &e, err) < 0 ? err_wrap(err, "'%.200s'", u->path) : unpacker_add_entry(u, &e, err);
}

static int read_archive(struct unpacker *u, struct err *err)
{
    buf_init(&u->xattrs, SIZE_MAX);
    int rc = stream_open(&u->stream, u->request, err);
    tar_init(&u->tar, &u->stream);
    while (rc == 0 && (rc = tar_next(&u->tar, err)) > 0)
        rc = unpack_entry(u, err);
    if (rc == 0)
        rc = stream_finish(&u->stream, u->result->diff_id, err);
    tar_done(&u->tar);
    stream_done(&u->stream);
    buf_done(&u->xattrs);
    u->result->used_isal = u->stream.used_isal;
    return rc;
}

/* The caller frees u->list. */
static int read_input(struct unpacker *u, struct err *err)
{
    struct entry e;
    int rc = 0;
    buf_init(&u->list, SIZE_MAX);
    if (!u->request->stored)
        return read_archive(u, err);
    while (rc == 0 && (rc = stored_layer_next(u->request->stored, &e, err)) > 0)
        rc = unpacker_add_entry(u, &e, err);
    return rc;
}

static int read_content(struct unpacker *u, const char **ret_data, size_t *ret_len, uint64_t *ret_offset,
                        struct err *err)
{
    return u->request->stored ? stored_layer_read(u->request->stored, ret_data, ret_len, ret_offset, err)
                              : tar_read(&u->tar, ret_data, ret_len, ret_offset, err);
}

/* Appends u->list to the file. */
static int write_list(struct unpacker *u, int fd, struct disk_budget *disk, struct err *err)
{
    if (!u->list.len)
        return 0;
    int rc = disk_budget_take(disk, u->list.len, err);
    if (rc == 0)
        rc = file_pwrite_all(fd, u->list.data, u->list.len, u->list_written_bytes, err);
    u->result->entries_checksum =
        (uint32_t)crc32_z(u->result->entries_checksum, (const Bytef *)u->list.data, u->list.len);
    u->list_written_bytes += u->list.len;
    buf_clear(&u->list);
    return rc;
}

/* ---- into a directory ---- */

struct directory_unpacker {
    struct unpacker base;
    struct directory directory;
    int entries_fd;
};

/* ext4 needs less processor time for a write into allocated blocks. A failure is left for the write to report. */
static void preallocate_write(const struct directory *d, int fd, uint64_t offset, size_t len)
{
    if (d->preallocates && len >= LARGE_WRITE_BYTES)
        (void)fallocate(fd, 0, (off_t)offset, (off_t)len);
}

static int copy_content(struct unpacker *u, const struct entry *e, int fd, struct directory *d, struct err *err)
{
    const char *data;
    size_t len;
    uint64_t offset, end = 0;
    int rc = 0;
    while (rc == 0 && (rc = read_content(u, &data, &len, &offset, err)) > 0) {
        rc = disk_budget_take(&d->disk, len, err);
        if (rc < 0)
            return rc;
        preallocate_write(d, fd, offset, len);
        rc = file_pwrite_all(fd, data, len, offset, err);
        end = offset + len;
    }
    if (rc == 0 && end < e->size_bytes && ftruncate(fd, (off_t)e->size_bytes) < 0)
        return err_errno(err, errno, "set the file size");
    return rc;
}

/* Aligned writes cost the kernel less. For a small file, the extra copy would cost more. */
static int copy_large_content(struct unpacker *u, const struct entry *e, int fd, struct directory *d, struct err *err)
{
    AUTO(file_writer_done) struct file_writer writer = { .fd = fd, .disk = &d->disk, .preallocate = d->preallocates };
    const char *data;
    size_t len;
    uint64_t offset;
    int rc = 0;
    while (rc == 0 && (rc = read_content(u, &data, &len, &offset, err)) > 0)
        rc = file_writer_put(&writer, offset, data, len, err);
    if (rc == 0)
        rc = file_writer_flush(&writer, err);
    if (rc == 0 && ftruncate(fd, (off_t)e->size_bytes) < 0)
        return err_errno(err, errno, "set the file size");
    return rc;
}

static int store_in_directory(struct unpacker *u, struct entry *e, struct err *err)
{
    struct directory_unpacker *outer = container_of(u, struct directory_unpacker, base);
    struct directory *d = &outer->directory;
    AUTO(close) int fd = -1;
    /* Many layers can wait for those below them, so a long list waits on the disk. */
    if (outer->entries_fd && u->list.len >= LIST_SPILL_BYTES) {
        if (write_list(u, outer->entries_fd, &d->disk, err) < 0)
            return err->code;
    }
    if (e->kind != ENTRY_FILE)
        return e->kind == ENTRY_DIRECTORY ? directory_add_directory(d, e, err) : 0;
    int rc = directory_create_file(d, e, &fd, err);
    if (rc < 0)
        return rc;
    if (e->size_bytes >= LARGE_FILE_BYTES)
        rc = copy_large_content(u, e, fd, d, err);
    else
        rc = copy_content(u, e, fd, d, err);
    return rc < 0 ? rc : directory_finish_file(d, e, fd, err);
}

static int complete_directory(struct directory_unpacker *u, const struct unpack_directory *to, const char *list,
                              size_t list_bytes, struct err *err)
{
    const struct unpack_limits *limits = &u->base.request->limits;
    struct unpack_result *result = u->base.result;
    struct below below = { .len = 0 };
    struct tree tree;
    const struct tree_opts opts = {
        .list = { list, list_bytes, limits->entries, limits->bytes },
        .below = &below,
        .uid = u->directory.uid,
        .gid = u->directory.gid,
        .now = u->directory.now,
    };
    int rc = to->get_below ? to->get_below(to->user, &below, err) : 0;
    if (rc == 0)
        rc = memory_budget_take(memory_of_tree(list_bytes), err);
    if (rc < 0)
        return rc;
    rc = tree_build(&tree, &opts, err);
    const bool files_stay = tree.is_literal && !u->directory.staged;
    if (rc == 0)
        rc = directory_complete(&u->directory, &tree, err);
    if (rc == 0 && files_stay && to->entries_fd)
        rc = write_list(&u->base, to->entries_fd, &u->directory.disk, err);
    if (!files_stay)
        result->entries_checksum = 0;
    if (rc == 0) {
        result->devices_skipped = tree.devices_skipped;
        result->xattrs_skipped += u->directory.xattrs_skipped;
        result->opaque = tree.opaque;
        tree.opaque = (struct buf){ 0 };
    }
    tree_done(&tree);
    return rc;
}

static int complete_directory_from_file(struct directory_unpacker *u, const struct unpack_directory *to,
                                        struct err *err)
{
    int rc = write_list(&u->base, to->entries_fd, &u->directory.disk, err);
    if (rc < 0)
        return rc;

    const size_t len = (size_t)u->base.list_written_bytes;
    char *list = mmap(NULL, len, PROT_READ, MAP_PRIVATE, to->entries_fd, 0);
    if (list == MAP_FAILED)
        return err_errno(err, errno, "map the list of entries");
    rc = complete_directory(u, to, list, len, err);
    (void)munmap(list, len);
    if (!u->base.result->entries_checksum) /* Without a checksum, the list is never read. */
        (void)!ftruncate(to->entries_fd, 0);
    return rc;
}

int unpack_to_directory(const struct unpack_request *request, const struct unpack_directory *to,
                        struct unpack_result *ret_result, struct err *err)
{
    AUTO(free) struct directory_unpacker *u = NEW(struct directory_unpacker);
    *ret_result = (struct unpack_result){ .entries = 0 };
    u->base = (struct unpacker){ .request = request, .result = ret_result, .store = store_in_directory };
    u->entries_fd = to->entries_fd;
    int rc = directory_init(&u->directory, to->root_fd, request->limits.min_free_bytes, err);
    if (rc == 0)
        rc = read_input(&u->base, err);
    if (rc == 0 && u->base.list_written_bytes)
        rc = complete_directory_from_file(u, to, err);
    else if (rc == 0)
        rc = complete_directory(u, to, u->base.list.data, u->base.list.len, err);
    memory_budget_return();
    directory_done(&u->directory);
    buf_done(&u->base.list);
    return rc;
}

/* ---- into an EROFS file ---- */

struct erofs_unpacker {
    struct unpacker base;
    const struct unpack_erofs *to;
    struct disk_budget disk;
    struct file_writer content;
    uint64_t blocks; /* The content area has this size so far, including block 0. */
};

static int store_in_erofs(struct unpacker *base, struct entry *e, struct err *err)
{
    struct erofs_unpacker *u = container_of(base, struct erofs_unpacker, base);
    const char *data;
    size_t len;
    uint64_t offset;
    int rc = base->list.len >= LIST_FLUSH_BYTES ? write_list(&u->base, u->to->entries_fd, &u->disk, err) : 0;
    if (!e->size_bytes)
        return rc;
    e->content = u->blocks;
    u->blocks += (e->size_bytes - 1) / u->to->block_bytes + 1;
    /* With large pages, padding could use far more disk space than the same layer as a directory. */
    uint64_t padded_bytes = (u->blocks - 1) * u->to->block_bytes, usual_padding = base->result->entries * 4 * KIB;
    if (padded_bytes > usual_padding && padded_bytes - usual_padding > base->request->limits.bytes)
        return err_set(err, -E2BIG,
                       "in blocks of %u bytes, the layer's files are larger than %llu bytes (images.maxLayerSize)",
                       u->to->block_bytes, (unsigned long long)base->request->limits.bytes);
    while (rc == 0 && (rc = read_content(base, &data, &len, &offset, err)) > 0)
        rc = file_writer_put(&u->content, e->content * u->to->block_bytes + offset, data, len, err);
    return rc;
}

int unpack_to_erofs(const struct unpack_request *request, const struct unpack_erofs *to,
                    struct unpack_result *ret_result, struct err *err)
{
    AUTO(free) struct erofs_unpacker *u = NEW(struct erofs_unpacker);
    *ret_result = (struct unpack_result){ .entries = 0 };
    *u = (struct erofs_unpacker){
        .base = { .request = request, .result = ret_result, .store = store_in_erofs },
        .to = to,
        .disk = { .fd = to->image_fd, .min_free_bytes = request->limits.min_free_bytes },
        .content = { .fd = to->image_fd, .disk = &u->disk, .preallocate = true },
        .blocks = 1,
    };
    int rc = read_input(&u->base, err);
    if (rc == 0)
        rc = file_writer_flush(&u->content, err);
    if (rc == 0 && ftruncate(to->image_fd, (off_t)(u->blocks * to->block_bytes)) < 0)
        rc = err_errno(err, errno, "set the size of the EROFS file");
    if (rc == 0)
        rc = write_list(&u->base, u->to->entries_fd, &u->disk, err);
    file_writer_done(&u->content);
    buf_done(&u->base.list);
    return rc;
}
