/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spec: Linux, fs/erofs/erofs_fs.h and Documentation/filesystems/erofs.rst
 *
 * The block size is the page size, which Linux 6.1 requires. The content of a replaced entry stays in the file.
 */
#include "erofs.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "budget.h"
#include "file_writer.h"
#include "tree.h"

/* ---- the format, which is little endian ---- */

#define SUPER_MAGIC 0xe0f5e1e2
enum { SUPER_OFFSET = 1024, NID_BYTES = 32, DIRENT_BYTES = 12, XATTR_HEADER_BYTES = 12, XATTR_ALIGN = 4 };
enum { ROOT_NID = 2 }; /* The nid is the inode number, and the C library skips directory entries with the number 0. */
enum { FORMAT_EXTENDED = 1, FORMAT_INLINE_TAIL = 2 << 1 };
enum { XATTRS_MAX_BYTES = XATTR_HEADER_BYTES + (UINT16_MAX - 1) * XATTR_ALIGN };

struct disk_super {
    uint32_t magic, checksum, compatible_features;
    uint8_t block_bits, extension_slots;
    uint16_t root_nid;
    uint64_t inodes, build_time;
    uint32_t build_time_nsec, blocks, inodes_block, xattrs_block;
    uint8_t uuid[16], unused[64];
};
_Static_assert(sizeof(struct disk_super) == 128, "");

struct disk_inode {
    uint16_t format, xattr_count, mode, reserved;
    uint64_t size;
    uint32_t block, number, uid, gid;
    uint64_t mtime;
    uint32_t mtime_nsec, links;
    uint8_t unused[16];
};
_Static_assert(sizeof(struct disk_inode) == 64, "");

struct __attribute__((packed)) disk_dirent {
    uint64_t nid;
    uint16_t name_offset;
    uint8_t type, reserved;
};
_Static_assert(sizeof(struct disk_dirent) == DIRENT_BYTES, "");

struct disk_xattr { /* The rest of the name and the value follow it. */
    uint8_t name_len, prefix;
    uint16_t value_len;
};

static const struct xattr opaque_mark = { "trusted.overlay.opaque", (const uint8_t *)"y", 1 };

/* Returns the part of the name that follows the prefix. Every name that xattr_check() accepts has one of these. */
static const char *split_xattr_name(const char *name, uint8_t *ret_prefix)
{
    static const char *const prefixes[] = {
        [1] = "user.", [2] = XATTR_ACCESS_ACL, [3] = XATTR_DEFAULT_ACL, [4] = "trusted.", [6] = "security.",
    };
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (prefixes[i] && str_has_prefix(name, prefixes[i])) {
            *ret_prefix = (uint8_t)i;
            return name + strlen(prefixes[i]);
        }
    abort();
}

static uint8_t dirent_type(uint32_t mode)
{
    if (S_ISREG(mode))
        return 1;
    if (S_ISDIR(mode))
        return 2;
    if (S_ISCHR(mode))
        return 3;
    if (S_ISFIFO(mode))
        return 5;
    return 7; /* a symlink */
}

static uint64_t round_up(uint64_t n, uint64_t unit)
{
    return (n + unit - 1) / unit * unit;
}

/* ---- the layout ---- */

struct slot { /* It says where an inode and its data go. */
    uint64_t size_bytes;
    uint32_t nid, xattrs_bytes;
    uint32_t block;      /* The data of a directory or symlink starts this far behind image.data_block. */
    uint32_t tail_bytes; /* The last part of that data follows the inode and its attributes. */
};

struct image {
    const struct erofs_request *request;
    uint32_t block_bytes;
    uint32_t inodes_block, data_block, end_block; /* The three areas: content, inodes, and directories with symlinks. */
    struct tree tree;
    struct slot *slots; /* inode.index is the index. */
    struct disk_budget disk;
    struct file_writer inodes, data;
    uint8_t *scratch; /* It can hold a block or an attribute's value. */
};

/* A directory's names in their order on disk, which includes "." and "..". */
struct listing {
    const struct inode *dir;
    struct dentry dot, dot_dot;
    size_t dot_at, dot_dot_at, len;
};

static size_t count_names_before(const struct inode *dir, const char *name)
{
    size_t n = 0;
    while (n < dir->sorted_len && strcmp(dir->sorted[n]->name, name) < 0)
        n++;
    return n;
}

static struct listing listing_of(struct inode *dir)
{
    return (struct listing){
        .dir = dir,
        .dot = { .name = ".", .name_len = 1, .inode = dir },
        .dot_dot = { .name = "..", .name_len = 2, .inode = dir->parent },
        .dot_at = count_names_before(dir, "."),
        .dot_dot_at = count_names_before(dir, "..") + 1,
        .len = dir->sorted_len + 2,
    };
}

static const struct dentry *listing_at(const struct listing *l, size_t i)
{
    if (i == l->dot_at)
        return &l->dot;
    if (i == l->dot_dot_at)
        return &l->dot_dot;
    size_t index = i;
    if (i > l->dot_at)
        index--;
    if (i > l->dot_dot_at)
        index--;
    return l->dir->sorted[index];
}

/* Returns the index of the first name that does not fit into the block that starts with the name `first`. */
static size_t listing_block_end(const struct listing *l, size_t first, uint32_t block_bytes, uint32_t *ret_bytes)
{
    size_t end = first;
    for (*ret_bytes = 0; end < l->len; end++) {
        uint32_t bytes = DIRENT_BYTES + (uint32_t)listing_at(l, end)->name_len;
        if (*ret_bytes + bytes > block_bytes)
            break;
        *ret_bytes += bytes;
    }
    return end;
}

static uint64_t directory_bytes(struct inode *dir, uint32_t block_bytes)
{
    const struct listing l = listing_of(dir);
    uint64_t blocks = 0;
    uint32_t bytes = 0;
    for (size_t i = 0; i < l.len; blocks++)
        i = listing_block_end(&l, i, block_bytes, &bytes);
    return (blocks - 1) * block_bytes + bytes;
}

static uint64_t xattr_bytes(const struct xattr *x)
{
    uint8_t prefix;
    return round_up(sizeof(struct disk_xattr) + strlen(split_xattr_name(x->name, &prefix)) + x->len, XATTR_ALIGN);
}

static int measure_xattrs(const struct inode *inode, uint32_t *ret_bytes, struct err *err)
{
    uint64_t bytes = inode->opaque ? xattr_bytes(&opaque_mark) : 0;
    for (const struct inode_xattr *x = inode->xattrs; x; x = x->next) {
        if (x->xattr.len > UINT16_MAX)
            return err_set(err, -E2BIG, "attribute %.100s is larger than %d bytes", x->xattr.name, UINT16_MAX);
        bytes += xattr_bytes(&x->xattr);
    }
    bytes += bytes ? XATTR_HEADER_BYTES : 0;
    if (bytes > XATTRS_MAX_BYTES)
        return err_set(err, -E2BIG, "its extended attributes are larger than %d bytes", XATTRS_MAX_BYTES);
    *ret_bytes = (uint32_t)bytes;
    return 0;
}

static int check_extent(const struct image *m, const struct inode *file, struct err *err)
{
    if (!file->size_bytes)
        return 0;
    if (file->content < 1 || file->content >= m->inodes_block ||
        file->size_bytes > (m->inodes_block - file->content) * m->block_bytes)
        return err_set(err, -EINVAL, "its content lies outside the content area");
    return 0;
}

/* Assigns the next free space to the inode. *inodes_bytes and *data_blocks are the sizes of the two areas so far. */
static int plan_inode(struct image *m, struct inode *inode, uint64_t *inodes_bytes, uint64_t *data_blocks,
                      struct err *err)
{
    struct slot *s = &m->slots[inode->index];
    int rc = S_ISREG(inode->mode) ? check_extent(m, inode, err) : 0;
    if (rc == 0)
        rc = measure_xattrs(inode, &s->xattrs_bytes, err);
    if (rc < 0)
        return rc;
    uint64_t head_bytes = sizeof(struct disk_inode) + s->xattrs_bytes;
    s->size_bytes = S_ISDIR(inode->mode) ? directory_bytes(inode, m->block_bytes) : inode->size_bytes;
    if (!S_ISREG(inode->mode)) {
        uint32_t rest = (uint32_t)(s->size_bytes % m->block_bytes);
        bool fixed = inode == m->tree.inodes.root; /* The root cannot move to the start of a block. */
        const uint64_t start = fixed ? *inodes_bytes : 0;
        s->tail_bytes = start + head_bytes + rest <= m->block_bytes ? rest : 0;
        s->block = (uint32_t)*data_blocks;
        *data_blocks += round_up(s->size_bytes - s->tail_bytes, m->block_bytes) / m->block_bytes;
    }
    /* Attributes may cross the end of a block, but the inode and its tail must not. */
    uint64_t unbroken_bytes = s->tail_bytes ? head_bytes + s->tail_bytes : sizeof(struct disk_inode);
    if (*inodes_bytes % m->block_bytes + unbroken_bytes > m->block_bytes)
        *inodes_bytes = round_up(*inodes_bytes, m->block_bytes);
    s->nid = (uint32_t)(*inodes_bytes / NID_BYTES);
    *inodes_bytes = round_up(*inodes_bytes + head_bytes + s->tail_bytes, NID_BYTES);
    return 0;
}

static const char *name_of(const struct inodes *inodes, const struct inode *inode)
{
    for (size_t i = 0; i < inodes->all_len; i++)
        for (size_t k = 0; S_ISDIR(inodes->all[i]->mode) && k < inodes->all[i]->sorted_len; k++)
            if (inodes->all[i]->sorted[k]->inode == inode)
                return inodes->all[i]->sorted[k]->name;
    return "";
}

static int plan_layout(struct image *m, struct err *err)
{
    const struct inodes *inodes = &m->tree.inodes;
    uint64_t inodes_bytes = (uint64_t)ROOT_NID * NID_BYTES, data_blocks = 0;
    /* Inherited ACLs can make the metadata much larger than the list. */
    const uint64_t max_bytes = memory_limit(MEMORY_ALL, m->request->list.entries_left);
    free(m->slots);
    m->slots = xcalloc(inodes->all_len, sizeof(*m->slots));
    for (size_t i = 0; i < inodes->all_len; i++) {
        struct inode *inode = inodes->all[i];
        if (plan_inode(m, inode, &inodes_bytes, &data_blocks, err) < 0)
            return err_wrap(err, "'%.200s'", S_ISREG(inode->mode) ? inode->text : name_of(inodes, inode));
        if (inodes_bytes + data_blocks * m->block_bytes > max_bytes)
            return memory_exceeded("its metadata", max_bytes, err);
    }
    inodes_bytes += NID_BYTES; /* fsck.erofs 1.5 reads an attribute header behind every inode. */
    m->data_block = m->inodes_block + (uint32_t)(round_up(inodes_bytes, m->block_bytes) / m->block_bytes);
    m->end_block = m->data_block + (uint32_t)data_blocks;
    return 0;
}

/* ---- writing ---- */

static uint64_t inode_offset(const struct image *m, const struct inode *inode)
{
    return (uint64_t)m->inodes_block * m->block_bytes + (uint64_t)m->slots[inode->index].nid * NID_BYTES;
}

static struct disk_inode encode_inode(const struct image *m, const struct inode *inode)
{
    const struct slot *s = &m->slots[inode->index];
    uint32_t block = S_ISREG(inode->mode) ? (uint32_t)inode->content : m->data_block + s->block;
    uint32_t xattr_count = s->xattrs_bytes ? (s->xattrs_bytes - XATTR_HEADER_BYTES) / XATTR_ALIGN + 1 : 0;
    if (s->size_bytes <= s->tail_bytes)
        block = 0; /* For a whiteout, this is the device 0:0. */
    return (struct disk_inode){
        .format = htole16(FORMAT_EXTENDED | (s->tail_bytes ? FORMAT_INLINE_TAIL : 0)),
        .xattr_count = htole16((uint16_t)xattr_count),
        .mode = htole16((uint16_t)inode->mode),
        .size = htole64(s->size_bytes),
        .block = htole32(block),
        .number = htole32(inode->index + 1),
        .uid = htole32(inode->uid),
        .gid = htole32(inode->gid),
        .mtime = htole64((uint64_t)inode->mtime.tv_sec),
        .mtime_nsec = htole32((uint32_t)inode->mtime.tv_nsec),
        .links = htole32(inode->links),
    };
}

static int write_xattr(struct image *m, const struct xattr *x, uint32_t mode, uint64_t *offset, struct err *err)
{
    struct disk_xattr header = { .value_len = htole16((uint16_t)x->len) };
    const char *name = split_xattr_name(x->name, &header.prefix);
    uint64_t at = *offset;
    header.name_len = (uint8_t)strlen(name);
    xattr_copy_value(x, mode, m->scratch);
    *offset += xattr_bytes(x);
    int rc = file_writer_put(&m->inodes, at, &header, sizeof(header), err);
    if (rc == 0)
        rc = file_writer_put(&m->inodes, at + sizeof(header), name, header.name_len, err);
    return rc < 0 ? rc : file_writer_put(&m->inodes, at + sizeof(header) + header.name_len, m->scratch, x->len, err);
}

/* Writes the block of a directory or symlink that starts at this position of its data. */
static int write_data(struct image *m, const struct inode *inode, uint64_t position, const void *data, size_t len,
                      struct err *err)
{
    const struct slot *s = &m->slots[inode->index];
    if (position < s->size_bytes - s->tail_bytes)
        return file_writer_put(&m->data, (uint64_t)(m->data_block + s->block) * m->block_bytes + position, data, len,
                               err);
    return file_writer_put(&m->inodes, inode_offset(m, inode) + sizeof(struct disk_inode) + s->xattrs_bytes, data, len,
                           err);
}

static int write_directory(struct image *m, struct inode *dir, struct err *err)
{
    const struct listing l = listing_of(dir);
    uint64_t position = 0;
    int rc = 0;
    for (size_t first = 0, end; rc == 0 && first < l.len; first = end, position += m->block_bytes) {
        uint32_t bytes;
        end = listing_block_end(&l, first, m->block_bytes, &bytes);
        size_t name_offset = (end - first) * DIRENT_BYTES;
        for (size_t i = first; i < end; i++) {
            const struct dentry *d = listing_at(&l, i);
            const struct disk_dirent dirent = {
                .nid = htole64(m->slots[d->inode->index].nid),
                .name_offset = htole16((uint16_t)name_offset),
                .type = dirent_type(d->inode->mode),
            };
            memcpy(m->scratch + (i - first) * DIRENT_BYTES, &dirent, sizeof(dirent));
            memcpy(m->scratch + name_offset, d->name, d->name_len);
            name_offset += d->name_len;
        }
        rc = write_data(m, dir, position, m->scratch, bytes, err);
    }
    return rc;
}

static int write_inode(struct image *m, struct inode *inode, struct err *err)
{
    const struct disk_inode encoded = encode_inode(m, inode);
    uint64_t offset = inode_offset(m, inode);
    int rc = file_writer_put(&m->inodes, offset, &encoded, sizeof(encoded), err);
    offset += sizeof(encoded) + XATTR_HEADER_BYTES; /* The header is zero, because no attribute is shared. */
    if (rc == 0 && inode->opaque)
        rc = write_xattr(m, &opaque_mark, inode->mode, &offset, err);
    for (const struct inode_xattr *x = inode->xattrs; rc == 0 && x; x = x->next)
        rc = write_xattr(m, &x->xattr, inode->mode, &offset, err);
    if (rc == 0 && S_ISDIR(inode->mode))
        return write_directory(m, inode, err);
    return rc == 0 && S_ISLNK(inode->mode) ? write_data(m, inode, 0, inode->text, (size_t)inode->size_bytes, err) : rc;
}

static int truncate_to(const struct image *m, uint32_t blocks, struct err *err)
{
    if (ftruncate(m->request->image_fd, (off_t)blocks * m->block_bytes) < 0)
        return err_errno(err, errno, "set the size of the EROFS file");
    return 0;
}

/* Builds the tree, and writes all metadata except for the superblock. */
static int write_metadata(struct image *m, const struct tree_opts *opts, struct err *err)
{
    int fd = m->request->image_fd;
    tree_done(&m->tree);
    int rc = tree_build(&m->tree, opts, err);
    if (rc == 0)
        rc = plan_layout(m, err);
    if (rc == 0) /* Gaps must read as zeros, even after an earlier attempt. */
        rc = truncate_to(m, m->inodes_block, err);
    m->inodes =
        (struct file_writer){ .fd = fd, .disk = &m->disk, .offset = (uint64_t)m->inodes_block * m->block_bytes };
    m->data = (struct file_writer){ .fd = fd, .disk = &m->disk, .offset = (uint64_t)m->data_block * m->block_bytes };
    for (size_t i = 0; rc == 0 && i < m->tree.inodes.all_len; i++)
        rc = write_inode(m, m->tree.inodes.all[i], err);
    if (rc == 0)
        rc = file_writer_flush(&m->inodes, err);
    if (rc == 0)
        rc = file_writer_flush(&m->data, err);
    file_writer_done(&m->inodes);
    file_writer_done(&m->data);
    return rc < 0 ? rc : truncate_to(m, m->end_block, err);
}

static int write_root_and_superblock(struct image *m, struct timespec now, struct err *err)
{
    const struct inode *root = m->tree.inodes.root;
    const struct disk_inode encoded = encode_inode(m, root);
    struct disk_super super = {
        .magic = htole32(SUPER_MAGIC),
        .block_bits = (uint8_t)__builtin_ctz(m->block_bytes),
        .root_nid = htole16(ROOT_NID),
        .inodes = htole64(m->tree.inodes.all_len),
        .build_time = htole64((uint64_t)now.tv_sec),
        .blocks = htole32(m->end_block),
        .inodes_block = htole32(m->inodes_block),
    };
    memcpy(super.uuid, m->request->uuid, sizeof(super.uuid));
    memset(m->scratch, 0, m->block_bytes);
    memcpy(m->scratch + SUPER_OFFSET, &super, sizeof(super));
    int rc = file_pwrite_all(m->request->image_fd, &encoded, sizeof(encoded), inode_offset(m, root), err);
    return rc < 0 ? rc : file_pwrite_all(m->request->image_fd, m->scratch, m->block_bytes, 0, err);
}

/* Most layers depend on the lower ones only for the attributes of their root. So the metadata is written in advance,
 * and is written again only if that guess turns out to be wrong. */
static int complete(struct image *m, struct timespec now, struct err *err)
{
    struct below below;
    struct tree_opts opts = { .list = m->request->list, .now = now };
    struct err guess_err = ERR_INIT;
    bool guessed = write_metadata(m, &opts, &guess_err) == 0;
    int rc = m->request->get_below(m->request->user, &below, err);
    if (rc == 0 && guessed)
        rc = tree_confirm(&m->tree, &below, err);
    opts.below = &below;
    if (rc == 0)
        rc = write_metadata(m, &opts, err);
    return rc < 0 ? rc : write_root_and_superblock(m, now, err);
}

int erofs_complete(const struct erofs_request *request, struct err *err)
{
    struct image m = { .request = request, .block_bytes = request->block_bytes };
    struct stat st;
    if (m.block_bytes < 4 * KIB || m.block_bytes > 64 * KIB || m.block_bytes & (m.block_bytes - 1))
        return err_set(err, -EOPNOTSUPP, "EROFS blocks of %u bytes are not supported", m.block_bytes);
    if (fstat(request->image_fd, &st) < 0)
        return err_errno(err, errno, "read the size of the EROFS file");
    if (st.st_size < m.block_bytes || st.st_size % m.block_bytes || st.st_size / m.block_bytes > INT32_MAX)
        return err_set(err, -EINVAL, "the content area has an invalid size of %lld bytes", (long long)st.st_size);
    m.inodes_block = (uint32_t)(st.st_size / m.block_bytes);
    m.disk = (struct disk_budget){ .fd = request->image_fd, .min_free_bytes = request->min_free_bytes };
    m.scratch = xmalloc(64 * KIB);
    int rc = complete(&m, st.st_mtim, err);
    tree_done(&m.tree);
    free(m.slots);
    free(m.scratch);
    return rc;
}
