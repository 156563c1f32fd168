/* SPDX-License-Identifier: Apache-2.0 */
#include "stored_layer.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <zlib.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "below.h"
#include "protocol.h"

#define BUFFER_BYTES (256 * KIB)

static int map_stored_list(const char *dir, const struct unpack_limits *limits, struct entry_list *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" UNPACK_ENTRIES_FILE, dir);
    AUTO(close) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint32_t checksum = 0;
    struct stat st;
    if (fd < 0 || fstat(fd, &st) < 0 || fgetxattr(fd, UNPACK_ENTRIES_XATTR, &checksum, sizeof(checksum)) < 0)
        return err_errno(err, errno, "open %s", path);
    const void *data = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED)
        return err_errno(err, errno, "map %s", path);
    if (crc32_z(0, data, (size_t)st.st_size) != checksum)
        return err_set(err, -EBADMSG, "%s is damaged", path);
    *ret = (struct entry_list){ data, (size_t)st.st_size, limits->entries, limits->bytes };
    return 0;
}

int stored_layer_open(struct stored_layer *s, const char *dir, const struct unpack_limits *limits, struct err *err)
{
    static char buffer[BUFFER_BYTES];
    AUTO(free) char *fs = xasprintf("%s/fs", dir);
    struct stat st;
    if (stat(fs, &st) < 0)
        return err_errno(err, errno, "%s", fs);
    *s = (struct stored_layer){ .is_erofs = S_ISREG(st.st_mode), .file_fd = -1, .buffer = buffer };
    const int rc = map_stored_list(dir, limits, &s->list, err);
    if (rc < 0 || !s->is_erofs)
        return rc < 0 ? rc : below_open(fs, &s->fd, err);
    s->fd = open(fs, O_RDONLY | O_CLOEXEC);
    return s->fd < 0 ? err_errno(err, errno, "open %s", fs) : 0;
}

/* The list of a directory is kept only if each file lies at the path of its entry. */
static int open_stored_file(struct stored_layer *s, const struct entry *e, struct err *err)
{
    struct open_how how = { .flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC,
                            .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS };
    struct stat st;
    cleanup_close(&s->file_fd);
    s->file_fd = (int)syscall(SYS_openat2, s->fd, e->path, &how, sizeof(how));
    if (s->file_fd < 0 || fstat(s->file_fd, &st) < 0)
        return err_errno(err, errno, "open '%.200s' in the stored layer", e->path);
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != e->size_bytes)
        return err_set(err, -EBADMSG, "'%.200s' has changed in the stored layer", e->path);
    return 1;
}

int stored_layer_next(struct stored_layer *s, struct entry *ret, struct err *err)
{
    const int rc = entry_list_next(&s->list, ret, err);
    if (rc <= 0)
        return rc;
    s->start = s->at = s->is_erofs ? ret->content * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
    s->end = s->start + ret->size_bytes;
    ret->content = 0;
    if (s->is_erofs || !ret->size_bytes)
        return 1;
    s->data_end = 0;
    return open_stored_file(s, ret, err);
}

int stored_layer_read(struct stored_layer *s, const char **ret_data, size_t *ret_len, uint64_t *ret_offset,
                      struct err *err)
{
    const int fd = s->is_erofs ? s->fd : s->file_fd;
    if (s->at < s->end && s->at >= s->data_end) {
        const off_t data = lseek(fd, (off_t)s->at, SEEK_DATA);
        if (data < 0 ? errno == ENXIO : (uint64_t)data >= s->end)
            return 0;
        const off_t hole = data < 0 ? -1 : lseek(fd, data, SEEK_HOLE);
        if (hole < 0)
            return err_errno(err, errno, "seek in the stored layer");
        s->at = (uint64_t)data;
        s->data_end = (uint64_t)hole;
    }
    if (s->at >= s->end)
        return 0;
    const uint64_t left = (s->end < s->data_end ? s->end : s->data_end) - s->at;
    const ssize_t n = pread(fd, s->buffer, left < BUFFER_BYTES ? left : BUFFER_BYTES, (off_t)s->at);
    if (n <= 0)
        return err_errno(err, n < 0 ? errno : EIO, "read the stored layer");
    *ret_data = s->buffer;
    *ret_len = (size_t)n;
    *ret_offset = s->at - s->start;
    s->at += (uint64_t)n;
    return 1;
}
