/* SPDX-License-Identifier: Apache-2.0 */
#include "source.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"

#define BUFFER_BYTES ((size_t)(256 * KIB))
#define NESTING_MAX  4 /* Some tools compress a layer that is already compressed. */

static int descriptor_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    struct pollfd fds[] = { { .fd = s->fd, .events = POLLIN }, { .fd = s->stop_fd, .events = POLLIN } };
    if (poll(fds, ARRAY_LEN(fds), -1) < 0)
        return errno == EINTR ? 0 : err_errno(err, errno, "wait for the layer");
    if (fds[1].revents)
        return err_set(err, -ECANCELED, "cancelled");
    ssize_t n = read(s->fd, out, capacity);
    if (n < 0)
        return errno == EINTR || errno == EAGAIN ? 0 : err_errno(err, errno, "read the layer");
    s->ended = n == 0;
    *ret_len = (size_t)n;
    return 0;
}

static const struct source_format descriptor = { .name = "tar", .read = descriptor_read };

struct source *source_new(int fd, int stop_fd)
{
    struct source *s = NEW(struct source);
    *s = (struct source){ .format = &descriptor, .fd = fd, .stop_fd = stop_fd };
    return s;
}

struct source *source_free(struct source *s)
{
    while (s) {
        struct source *input = s->input;
        if (s->state && s->format->close)
            s->format->close(s);
        free(s->state);
        free(s->buffer);
        free(s);
        s = input;
    }
    return NULL;
}

int source_fill(struct source *s, size_t min_len, struct err *err)
{
    if (s->len >= min_len)
        return 0;
    if (!s->buffer)
        s->buffer = xmalloc(BUFFER_BYTES);
    if (s->len)
        memmove(s->buffer, s->data, s->len);
    s->data = s->buffer;
    /* The first read only serves to detect the format. It is short, because source_read() has to copy its result. */
    size_t capacity = s->started ? BUFFER_BYTES : 4 * KIB;
    s->started = true;
    while (s->len < min_len && !s->ended) {
        size_t len = 0;
        int rc = s->format->read(s, s->buffer + s->len, capacity - s->len, &len, err);
        if (rc < 0)
            return rc;
        s->len += len;
    }
    return 0;
}

void source_consume(struct source *s, size_t len)
{
    s->data += len;
    s->len -= len;
}

int source_read(struct source *s, uint8_t *out, size_t capacity, size_t *ret_len, struct err *err)
{
    int rc = 0;
    *ret_len = s->len < capacity ? s->len : capacity;
    if (*ret_len) {
        memcpy(out, s->data, *ret_len);
        source_consume(s, *ret_len);
    }
    while (rc == 0 && *ret_len < capacity && !s->ended) {
        size_t len = 0;
        rc = s->format->read(s, out + *ret_len, capacity - *ret_len, &len, err);
        *ret_len += len;
    }
    return rc;
}

int source_drain(struct source *s, struct err *err)
{
    int rc = 0;
    while (s->input)
        s = s->input;
    while (rc == 0 && !s->ended) {
        s->len = 0;
        rc = source_fill(s, 1, err);
    }
    return rc;
}

bool source_uses(const struct source *s, const struct source_format *format)
{
    while (s && s->format != format)
        s = s->input;
    return s != NULL;
}

int source_invalid(const struct source *s, const char *reason, struct err *err)
{
    return err_set(err, -EINVAL, "it cannot be decompressed: %s: %s", s->format->name, reason);
}

int source_truncated(const struct source *s, struct err *err)
{
    return source_invalid(s, "the data is truncated", err);
}

/* ---- detecting the format ---- */

static int starts_with(struct source *s, const char *magic, size_t magic_len, size_t min_len, struct err *err)
{
    int rc = source_fill(s, min_len, err);
    return rc < 0 ? rc : s->len >= min_len && memcmp(s->data, magic, magic_len) == 0;
}

int source_at_gzip(struct source *s, struct err *err)
{
    int rc = starts_with(s, "\x1f\x8b\x08", 3, 4, err);
    return rc <= 0 ? rc : !(s->data[3] & 0xe0); /* These flags are reserved. */
}

int source_at_zstd(struct source *s, struct err *err)
{
    int rc = starts_with(s, "\x28\xb5\x2f\xfd", 4, 4, err);
    if (rc != 0)
        return rc;
    return s->len >= 4 && (s->data[0] & 0xf0) == 0x50 && memcmp(s->data + 1, "\x2a\x4d\x18", 3) == 0; /* skippable */
}

int source_at_xz(struct source *s, struct err *err)
{
    return starts_with(s, "\xfd\x37\x7a\x58\x5a\0", 6, 6, err);
}

/* "BZh" alone could be the name of a tar archive's first file. A block or the end of the stream must follow. */
int source_at_bzip2(struct source *s, struct err *err)
{
    int rc = starts_with(s, "BZh", 3, 10, err);
    if (rc <= 0)
        return rc;
    if (s->data[3] < '1' || s->data[3] > '9')
        return 0;
    return memcmp(s->data + 4, "\x31\x41\x59\x26\x53\x59", 6) == 0 ||
           memcmp(s->data + 4, "\x17\x72\x45\x38\x50\x90", 6) == 0;
}

static int detect_format(struct source *s, bool use_zlib, const struct source_format **ret, struct err *err)
{
    const struct {
        int (*matches)(struct source *s, struct err *err);
        const struct source_format *format;
    } formats[] = {
        { source_at_gzip, use_zlib ? &source_gzip_zlib : &source_gzip_isal },
        { source_at_zstd, &source_zstd },
        { source_at_xz, &source_xz },
        { source_at_bzip2, &source_bzip2 },
    };
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(formats); i++) {
        rc = formats[i].matches(s, err);
        *ret = formats[i].format;
    }
    return rc;
}

int source_decompress(struct source **s, bool use_zlib, struct err *err)
{
    for (unsigned depth = 0;; depth++) {
        const struct source_format *format = NULL;
        int rc = detect_format(*s, use_zlib, &format, err);
        if (rc <= 0)
            return rc;
        if (depth == NESTING_MAX)
            return err_set(err, -EINVAL, "it is compressed more than %d times", NESTING_MAX);
        struct source *outer = NEW(struct source);
        *outer = (struct source){ .format = format, .input = *s };
        *s = outer;
        rc = format->open(outer, err);
        if (rc < 0)
            return rc;
    }
}
