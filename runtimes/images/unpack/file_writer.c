/* SPDX-License-Identifier: Apache-2.0 */
#include "file_writer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "budget.h"

#define BUFFER_BYTES      ((size_t)(256 * KIB))
#define HOLE_MIN_BYTES    (64 * KIB) /* Padding to the largest block size is shorter than this. */
#define PREALLOCATE_BYTES (16 * MIB)

int file_pwrite_all(int fd, const void *data, size_t len, uint64_t offset, struct err *err)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = pwrite(fd, (const char *)data + done, len - done, (off_t)(offset + done));
        if (n < 0 && errno != EINTR)
            return err_errno(err, errno, "write");
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

/* ext4 needs a third less processor time for a write into allocated blocks. The amount grows with the data since the
 * last hole, so that small layers and sparse files stay small. A failure is left for the write to report. */
static void preallocate(struct file_writer *w)
{
    uint64_t bytes = w->dense_bytes < PREALLOCATE_BYTES ? w->dense_bytes : PREALLOCATE_BYTES;
    if (w->offset < w->allocated_end || bytes < MIB)
        return;
    w->preallocate = fallocate(w->fd, 0, (off_t)w->offset, (off_t)bytes) == 0;
    w->allocated_end = w->offset + bytes;
}

int file_writer_flush(struct file_writer *w, struct err *err)
{
    int rc = disk_budget_take(w->disk, w->len, err);
    if (rc < 0)
        return rc;
    if (w->preallocate && w->len == BUFFER_BYTES && !w->disk->is_tight)
        preallocate(w);
    rc = file_pwrite_all(w->fd, w->buffer, w->len, w->offset, err);
    w->offset += w->len;
    w->dense_bytes += w->len;
    w->len = 0;
    return rc;
}

/* Without data, it appends zeros. */
static int append(struct file_writer *w, const uint8_t *data, size_t len, struct err *err)
{
    while (len) {
        size_t space = BUFFER_BYTES - (size_t)((w->offset + w->len) % BUFFER_BYTES);
        size_t part = len < space ? len : space;
        if (data) {
            memcpy(w->buffer + w->len, data, part);
            data += part;
        } else {
            memset(w->buffer + w->len, 0, part);
        }
        w->len += part;
        len -= part;
        int rc = part == space ? file_writer_flush(w, err) : 0;
        if (rc < 0)
            return rc;
    }
    return 0;
}

int file_writer_put(struct file_writer *w, uint64_t offset, const void *data, size_t len, struct err *err)
{
    assert(offset >= w->offset + w->len);
    uint64_t gap = offset - w->offset - w->len;
    if (!w->buffer)
        w->buffer = xmalloc(BUFFER_BYTES);
    int rc = gap < HOLE_MIN_BYTES ? append(w, NULL, (size_t)gap, err) : file_writer_flush(w, err);
    if (gap >= HOLE_MIN_BYTES) {
        w->offset = offset;
        w->dense_bytes = 0;
    }
    return rc < 0 ? rc : append(w, data, len, err);
}

void file_writer_done(struct file_writer *w)
{
    free(TAKE_PTR(w->buffer));
}
