/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_reader.c - reads a file in pieces of LOG_PIECE_BYTES and cuts them into records; an incomplete one waits. At the
 * end of the file there are three cases: the file was rotated or truncated, the log goes on, or it is over.
 *
 * After a rotation the path names another file, which the writer creates after its last write to the old one: the rest
 * of the old file comes first, then the new one from its start. The reader trusts a rotation only at the second end of
 * the file, because the writer may have written between the last read and the check.
 *
 * A fast writer can be several rotations ahead. The files in between are found by the time of their last write, unless
 * they have been compressed.
 *
 * A reader starts no earlier than the files that were rotated within BURST_NS before the last write, whatever its
 * options are. In the middle of a rotation there is no log, and the newest rotated file stands in for it.
 */
#include "log_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "k8s/time.h"
#include "logs/log_stream.h"

/* ---- the start: the file is read backwards, as far as necessary ----
 *
 * A line ends at a record marked F (or at the last one of its stream), and starts behind the F before it. */
enum {
    LOG_PIECE_BYTES = 32 * 1024,
    LOG_HEAD_BYTES = 128, /* time, stream and tag of a record are shorter */
    TAIL_PIECE_BYTES = 64 * 1024,
};

struct log_scan {
    const struct log_options *options;
    int64_t lines; /* still wanted */
    off_t end;     /* The last complete record ends at this offset. */
    off_t base;    /* the offset of the scanned file: 0 for the last file, and negative for the earlier ones */
    struct {
        off_t from;
        bool seen;  /* a line of it is wanted */
        bool ended; /* and the one before it is not */
    } streams[2];
};

static bool is_too_old(const struct log_options *o, const struct log_record *r)
{
    int64_t unix_ns;

    return o->since_wall_ns && (k8s_time_parse(r->time, r->time_len, &unix_ns) < 0 || unix_ns < o->since_wall_ns);
}

static bool scan_is_over(const struct log_scan *s)
{
    return !s->lines && (!s->streams[0].seen || s->streams[0].ended) && (!s->streams[1].seen || s->streams[1].ended);
}

static void scan_record(struct log_scan *s, const char *head, size_t len, off_t at)
{
    const char *newline = memchr(head, '\n', len);
    struct log_record r;

    if (log_record_parse(head, newline ? (size_t)(newline - head) : len, &r) < 0)
        return;
    const size_t i = r.stream == LOG_STDERR;
    const bool ends_line = !r.partial || !s->streams[i].seen;
    if (ends_line && is_too_old(s->options, &r))
        s->lines = 0;
    if (ends_line && !s->lines)
        s->streams[i].ended = true;
    if (s->streams[i].ended)
        return;
    s->lines -= ends_line;
    s->streams[i].seen = true;
    s->streams[i].from = at;
}

static void scan_file(struct log_scan *s, int fd, off_t size)
{
    UNINITIALIZED char piece[LOG_PIECE_BYTES + LOG_HEAD_BYTES];
    bool whole = false; /* the record behind the last newline is still being written */
    ssize_t n;

    for (off_t end = size, start; end > 0; end = start) {
        start = end > LOG_PIECE_BYTES ? end - LOG_PIECE_BYTES : 0;
        n = pread(fd, piece, (size_t)(end - start) + LOG_HEAD_BYTES, start);
        if (n < end - start)
            return;
        for (const char *at = piece + (end - start); (at = memrchr(piece, '\n', (size_t)(at - piece)));) {
            const off_t next = start + (at - piece) + 1;
            if (whole)
                scan_record(s, at + 1, (size_t)(piece + n - at) - 1, s->base + next);
            else if (s->base == 0)
                s->end = s->streams[0].from = s->streams[1].from = next;
            whole = true;
            if (scan_is_over(s))
                return;
        }
        if (!start && whole)
            scan_record(s, piece, (size_t)n, s->base);
    }
}

static off_t log_scan_start(const struct log_scan *s)
{
    return s->streams[0].from < s->streams[1].from ? s->streams[0].from : s->streams[1].from;
}

/* ---- rotated files ---- */

/* A kubelet checks the size of a log at this interval, so it leaves a shorter burst of output in one file. */
#define BURST_NS (10 * NS_PER_S)

struct rotated_search {
    const struct stat *last; /* This file is skipped. NULL: none is. */
    int64_t after_wall_ns;   /* The last write of the result is later than this, */
    int64_t until_wall_ns;   /* and not later than this. */
    bool wants_newest;       /* instead of the oldest */
    const char *prefix;
    int fd;
};

static int64_t modified_wall_ns(const struct stat *st)
{
    return ns_from_seconds(st->st_mtim.tv_sec, st->st_mtim.tv_nsec);
}

static int rotated_search_visit(int dir_fd, const char *name, void *user)
{
    struct rotated_search *s = user;
    struct stat st;

    if (!str_has_prefix(name, s->prefix) || str_has_suffix(name, ".gz") || str_has_suffix(name, ".tmp"))
        return 0;
    AUTO(close) int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &st) < 0)
        return 0;
    if (!S_ISREG(st.st_mode))
        return 0;
    if (s->last && file_is_same(&st, s->last))
        return 0;
    if (modified_wall_ns(&st) <= s->after_wall_ns || modified_wall_ns(&st) > s->until_wall_ns)
        return 0;
    cleanup_close(&s->fd);
    s->fd = TAKE_FD(fd);
    if (s->wants_newest)
        s->after_wall_ns = modified_wall_ns(&st);
    else
        s->until_wall_ns = modified_wall_ns(&st);
    return 0;
}

/* Returns a descriptor, or -1 if the log has no such rotated file. */
static int open_rotated_file(const char *path, struct rotated_search search)
{
    const char *slash = strrchr(path, '/');

    if (!slash)
        return -1;
    AUTO(free) char *dir = xstrndup(path, (size_t)(slash - path));
    AUTO(free) char *prefix = xasprintf("%s.", slash + 1);

    search.prefix = prefix;
    search.fd = -1;
    (void)path_each(dir, rotated_search_visit, &search, NULL);
    return search.fd;
}

/* Returns the time before which no rotated file is read. An empty log has had no write, only its creation. */
static int64_t burst_start_wall_ns(const char *path, const struct stat *last)
{
    const struct rotated_search newest = { .until_wall_ns = modified_wall_ns(last), .wants_newest = true };
    AUTO(close) int fd = last->st_size == 0 ? open_rotated_file(path, newest) : -1;
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return modified_wall_ns(last) - BURST_NS;
    return modified_wall_ns(&st) - BURST_NS;
}

/* Opens the first rotated file that was written after that time, or else continues with last_fd. */
static void open_next_file(struct log_reader *r, int64_t after_wall_ns)
{
    struct stat last;
    struct rotated_search search = { .last = &last, .after_wall_ns = after_wall_ns };

    if (fstat(r->last_fd, &last) == 0) {
        search.until_wall_ns = modified_wall_ns(&last);
        r->fd = open_rotated_file(r->path, search);
    }
    if (r->fd < 0)
        r->fd = TAKE_FD(r->last_fd);
    r->offset = 0;
}

/* Continues the scan in the rotated files, and makes the reader start in the one that has the first wanted record.
 * Returns the offset of that file in the scan. */
static off_t scan_rotated_files(struct log_reader *r, struct log_scan *scan, const struct stat *last)
{
    struct rotated_search search = { .last = last,
                                     .after_wall_ns = burst_start_wall_ns(r->path, last),
                                     .until_wall_ns = modified_wall_ns(last),
                                     .wants_newest = true };
    off_t first_base = 0;

    while (!scan_is_over(scan)) {
        AUTO(close) int fd = open_rotated_file(r->path, search);
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0)
            break;
        if (modified_wall_ns(&st) > search.until_wall_ns) /* A pod may be writing to this directory. */
            break;
        search.until_wall_ns = modified_wall_ns(&st) - 1;
        scan->base -= st.st_size;
        scan_file(scan, fd, st.st_size);
        if (log_scan_start(scan) >= scan->base + st.st_size)
            continue;
        if (r->last_fd < 0)
            r->last_fd = TAKE_FD(r->fd);
        cleanup_close(&r->fd);
        r->fd = TAKE_FD(fd);
        first_base = scan->base;
    }
    return first_base;
}

/* ---- reading on ---- */

void log_reader_init(struct log_reader *r, const char *path, const struct log_options *options)
{
    *r = (struct log_reader){ .path = xstrdup(path),
                              .options = *options,
                              .fd = -1,
                              .last_fd = -1,
                              .end = -1,
                              .is_new = !options->since_wall_ns };
    buf_init(&r->pending, LIMIT_CONTAINER_LOG_LINE_BYTES);
    log_text_init(&r->text, options->timestamps, options->limit_bytes ? options->limit_bytes : INT64_MAX);
}

void log_reader_done(struct log_reader *r)
{
    if (r->fd >= 0)
        (void)close(r->fd);
    cleanup_close(&r->last_fd);
    buf_done(&r->pending);
    log_text_done(&r->text);
    free(r->path);
}

/* Some pods may write to this folder: a pipe in place of the log must not block the agent. */
static bool open_file(struct log_reader *r, struct err *err)
{
    struct stat st;

    r->fd = open(r->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (r->fd < 0) {
        err_errno(err, errno, "unable to open log file \"%s\"", r->path);
        return false;
    }
    if (fstat(r->fd, &st) < 0 || !S_ISREG(st.st_mode)) {
        (void)close(TAKE_FD(r->fd));
        err_set(err, -EINVAL, "unable to open log file \"%s\": not a regular file", r->path);
    }
    return r->fd >= 0;
}

/* Opens the log, or the newest rotated file if the log is missing. */
static bool open_last_file(struct log_reader *r, struct err *err)
{
    const struct rotated_search newest = { .until_wall_ns = INT64_MAX, .wants_newest = true };

    if (open_file(r, err))
        return true;
    if (err->code != -ENOENT)
        return false;
    AUTO(close) int fd = open_rotated_file(r->path, newest);

    /* The search may have missed the newest file, because that has got the log's name back. */
    if (!open_file(r, NULL))
        r->fd = TAKE_FD(fd);
    return r->fd >= 0;
}

/* Lines whose last record is too old, and those before the last tail_lines, are not wanted. */
static void seek_wanted_lines(struct log_reader *r, const struct stat *last)
{
    const struct log_options *o = &r->options;
    struct log_scan scan = { .options = o, .lines = o->has_tail ? o->tail_lines : INT64_MAX };

    scan_file(&scan, r->fd, last->st_size);
    const off_t base = scan_rotated_files(r, &scan, last);

    /* The scan has counted neither an incomplete record nor later lines, and they must not exceed tail_lines. */
    if (o->has_tail && !o->follow)
        r->end = scan.lines > 0 ? last->st_size : scan.end;
    r->from[0] = scan.streams[0].from - base;
    r->from[1] = scan.streams[1].from - base;
    r->is_new = !o->since_wall_ns || scan.streams[0].seen || scan.streams[1].seen;
    r->offset = log_scan_start(&scan) - base;
    (void)lseek(r->fd, r->offset, SEEK_SET);
}

int log_reader_open(struct log_reader *r, struct err *err)
{
    const struct log_options *o = &r->options;
    struct err failed = ERR_INIT;
    struct stat last;

    if (!open_last_file(r, &failed)) {
        if (failed.code == -ENOENT && o->follow)
            return 0;
        err_copy(err, &failed);
        return failed.code;
    }
    if (fstat(r->fd, &last) < 0)
        return err_errno(err, errno, "unable to open log file \"%s\"", r->path);
    if (o->has_tail || o->since_wall_ns) {
        seek_wanted_lines(r, &last);
        return 0;
    }
    r->last_fd = TAKE_FD(r->fd);
    open_next_file(r, burst_start_wall_ns(r->path, &last));
    return 0;
}

/* at: the record's offset in the file. ended: false for one without a newline, because its writer was killed. */
static void put_record(struct log_reader *r, struct buf *out, const char *data, size_t len, off_t at, bool ended)
{
    struct log_record record;

    if (log_record_parse(data, len, &record) < 0 || !(record.stream & r->options.streams) ||
        at < r->from[record.stream == LOG_STDERR])
        return;
    r->is_new = r->is_new || !is_too_old(&r->options, &record);
    record.partial = record.partial || !ended;
    if (r->is_new)
        log_text_add(&r->text, &record, out);
}

static void cut_records(struct log_reader *r, struct buf *out)
{
    const char *data = buf_str(&r->pending);
    size_t used = 0;

    for (;;) {
        const char *newline = memchr(data + used, '\n', r->pending.len - used);
        if (!newline || !r->text.left_bytes)
            break;
        put_record(r, out, data + used, (size_t)(newline - data) - used, r->offset + (off_t)used, true);
        used = (size_t)(newline - data) + 1;
    }
    buf_consume(&r->pending, used);
    r->offset += (off_t)used;
    if (r->pending.len >=
        LIMIT_CONTAINER_LOG_LINE_BYTES - LOG_PIECE_BYTES) { /* our writers never write such a record */
        r->offset += (off_t)r->pending.len;
        buf_clear(&r->pending);
    }
}

/* At the end of a file: adds an incomplete record as it is. */
static void put_rest(struct log_reader *r, struct buf *out, bool ended)
{
    if (r->pending.len && r->text.left_bytes)
        put_record(r, out, buf_str(&r->pending), r->pending.len, r->offset, ended);
    r->offset += (off_t)r->pending.len;
    buf_clear(&r->pending);
}

/* If another program has truncated the file, its writer continues at the start. Returns true if the reader does so. */
static bool rewind_if_truncated(struct log_reader *r)
{
    struct stat st;

    if (fstat(r->fd, &st) < 0 || st.st_size >= r->offset + (off_t)r->pending.len)
        return false;
    if (lseek(r->fd, 0, SEEK_SET) < 0)
        return false;
    buf_clear(&r->pending);
    r->offset = r->from[0] = r->from[1] = 0;
    return true;
}

/* Returns true at the second end of a file that has been rotated, and opens the new log as last_fd. */
static bool confirm_rotation(struct log_reader *r)
{
    r->rotated = !r->rotated;
    if (r->rotated)
        return false;
    const int old_fd = TAKE_FD(r->fd);

    (void)open_file(r, NULL); /* If it has gone again, the next call finds its successor. */
    r->last_fd = r->fd;
    r->fd = old_fd;
    return true;
}

static void leave_file(struct log_reader *r, struct buf *out)
{
    AUTO(close) int old_fd = TAKE_FD(r->fd);
    struct stat st;

    put_rest(r, out, true);
    /* The first wanted record of a stream may lie in a later file. */
    for (size_t i = 0; i < ARRAY_LEN(r->from); i++)
        r->from[i] = r->from[i] > r->offset ? r->from[i] - r->offset : 0;
    open_next_file(r, fstat(old_fd, &st) == 0 ? modified_wall_ns(&st) : INT64_MAX);
}

/* Returns 0 to go on reading, else what log_reader_read() returns. */
static int at_end(struct log_reader *r, bool running, bool impatient, struct buf *out)
{
    size_t before = out->len;
    struct stat opened, named;
    const bool over = !r->options.follow || !running;

    if (r->last_fd >= 0) {
        leave_file(r, out);
        return 0;
    }
    if (r->options.follow && r->fd < 0 && open_file(r, NULL))
        return 0;
    if (r->options.follow && r->fd >= 0 && rewind_if_truncated(r))
        return 0;
    if (r->options.follow && r->fd >= 0 && fstat(r->fd, &opened) == 0 && stat(r->path, &named) == 0 &&
        !file_is_same(&opened, &named)) {
        if (confirm_rotation(r))
            leave_file(r, out);
        return 0;
    }
    if (over)
        put_rest(r, out, false);
    if (over || impatient)
        log_text_flush(&r->text, out);
    return out->len > before ? 0 : over ? LOG_STREAM_END : LOG_STREAM_WAIT;
}

static size_t next_piece_bytes(const struct log_reader *r)
{
    const off_t left = r->end - r->offset - (off_t)r->pending.len;

    if (r->last_fd >= 0) /* The end lies in that file. */
        return LOG_PIECE_BYTES;
    return r->end < 0 || left > LOG_PIECE_BYTES ? LOG_PIECE_BYTES : (size_t)left;
}

int log_reader_read(struct log_reader *r, bool running, bool impatient, struct buf *out, size_t max_bytes)
{
    size_t before = out->len;

    while (out->len - before < max_bytes && r->text.left_bytes) {
        char *room = buf_reserve(&r->pending, LOG_PIECE_BYTES);
        ssize_t n = r->fd >= 0 && room ? read(r->fd, room, next_piece_bytes(r)) : 0;
        if (n > 0) {
            buf_commit(&r->pending, (size_t)n);
            cut_records(r, out);
            continue;
        }
        if (out->len > before)
            return 0;
        int outcome = at_end(r, running, impatient, out);
        if (outcome != 0)
            return outcome;
    }
    return out->len > before ? 0 : LOG_STREAM_END;
}

char *log_tail(const char *path, int64_t lines, size_t max_bytes)
{
    AUTO(buf_done) struct buf text = BUF_INIT(max_bytes + 4 * MIB);
    struct log_options options;
    struct log_reader r;
    struct err err = ERR_INIT;
    size_t len = 0;

    log_options_init(&options);
    options.has_tail = true;
    options.tail_lines = lines;
    log_reader_init(&r, path, &options);
    if (log_reader_open(&r, &err) == 0)
        while (log_reader_read(&r, false, false, &text, TAIL_PIECE_BYTES) == 0)
            if (text.len > max_bytes)
                buf_consume(&text, text.len - max_bytes);
    log_reader_done(&r);
    if (errno_is_transient(err.code))
        return NULL;
    char *last = xcalloc(1, text.len + 1);
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i])
            last[len++] = text.data[i];
    return last;
}
