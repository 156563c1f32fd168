/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_text.c - parses log records and joins them into lines. Pure.
 *
 * oarsman-run splits a line that is longer than 16 KiB. conmon writes one record for each 8 KiB and for each write
 * without a newline. A line can therefore span several records, with stdout and stderr interleaved. Lines are returned
 * in the order in which they end, with the time at which they started.
 */
#include "log_reader.h"

#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "logs/log_options.h"

/* Returns the field up to the next space and skips both. Returns NULL if there is no space. */
static const char *take_log_field(const char **at, const char *end, size_t *ret_len)
{
    const char *field = *at;
    const char *space = memchr(field, ' ', (size_t)(end - field));

    if (!space)
        return NULL;
    *ret_len = (size_t)(space - field);
    *at = space + 1;
    return field;
}

int log_record_parse(const char *data, size_t len, struct log_record *ret)
{
    const char *at = data, *end = data + len;
    size_t stream_len = 0, tag_len = 0;
    struct log_record r = { .time = take_log_field(&at, end, &r.time_len) };
    const char *stream = r.time ? take_log_field(&at, end, &stream_len) : NULL;
    const char *tag = stream ? take_log_field(&at, end, &tag_len) : NULL;

    if (!tag || stream_len != 6 || tag_len < 1)
        return -EINVAL;
    if (memcmp(stream, "stdout", 6) == 0)
        r.stream = LOG_STDOUT;
    else if (memcmp(stream, "stderr", 6) == 0)
        r.stream = LOG_STDERR;
    else
        return -EINVAL;
    if (tag[0] != 'P' && tag[0] != 'F')
        return -EINVAL;
    if (tag_len > 1 && tag[1] != ':')
        return -EINVAL;
    r.partial = tag[0] == 'P';
    r.text = at;
    r.text_len = (size_t)(end - at);
    *ret = r;
    return 0;
}

/* ---- lines ---- */

void log_text_init(struct log_text *t, bool timestamps, int64_t limit_bytes)
{
    *t = (struct log_text){ .timestamps = timestamps, .left_bytes = limit_bytes };
    for (size_t i = 0; i < ARRAY_LEN(t->open); i++)
        buf_init(&t->open[i].data, LIMIT_CONTAINER_LOG_LINE_BYTES);
}

void log_text_done(struct log_text *t)
{
    for (size_t i = 0; i < ARRAY_LEN(t->open); i++)
        buf_done(&t->open[i].data);
}

static void log_text_put(struct log_text *t, struct buf *out, const char *data, size_t len)
{
    if ((int64_t)len > t->left_bytes)
        len = (size_t)t->left_bytes;
    buf_add(out, data, len);
    t->left_bytes -= (int64_t)len;
}

/* conmon writes "+00:00" where kubectl expects "Z". */
static void put_time(struct log_text *t, struct buf *out, const char *time, size_t len)
{
    static const char zero[] = "+00:00";
    size_t zone = sizeof(zero) - 1;
    bool is_utc = len > zone && !memcmp(time + len - zone, zero, zone);

    log_text_put(t, out, time, is_utc ? len - zone : len);
    log_text_put(t, out, "Z ", is_utc ? 2 : 0);
    log_text_put(t, out, " ", is_utc ? 0 : 1);
}

/* A terminal ends lines with "\r\n", and scripts rely on getting no "\r". oarsman-run and containerd drop one when they
 * write the record. conmon does not. The timestamps of its records never end in "Z". */
static bool has_terminal_cr(const struct log_record *r)
{
    return !r->partial && r->text_len && r->text[r->text_len - 1] == '\r' &&
           !(r->time_len && r->time[r->time_len - 1] == 'Z');
}

static void put_text(struct log_text *t, struct buf *out, const struct log_record *r)
{
    if (t->timestamps && !t->in_line)
        put_time(t, out, r->time, r->time_len);
    log_text_put(t, out, r->text, has_terminal_cr(r) ? r->text_len - 1 : r->text_len);
    log_text_put(t, out, "\n", r->partial ? 0 : 1);
    t->in_line = r->partial;
}

static void put_buffered_line(struct log_text *t, size_t i, bool partial, struct buf *out)
{
    struct buf *data = &t->open[i].data;
    const size_t time_len = t->open[i].time_len;
    const struct log_record r = { .time = data->data,
                                  .time_len = time_len,
                                  .partial = partial,
                                  .text = data->data + time_len,
                                  .text_len = data->len - time_len };

    put_text(t, out, &r);
    buf_clear(data);
}

void log_text_add(struct log_text *t, const struct log_record *r, struct buf *out)
{
    const size_t i = r->stream == LOG_STDERR;
    struct buf *data = &t->open[i].data;

    if (data->len && data->len + r->text_len > data->max_bytes)
        put_buffered_line(t, i, true, out);
    if (!data->len && (!r->partial || r->time_len + r->text_len > data->max_bytes)) {
        put_text(t, out, r);
        return;
    }
    if (!data->len) {
        t->open[i].time_len = r->time_len;
        buf_add(data, r->time, r->time_len);
    }
    buf_add(data, r->text, r->text_len);
    if (!r->partial)
        put_buffered_line(t, i, false, out);
}

/* Writes out the unfinished lines of both streams, the older line first. */
void log_text_flush(struct log_text *t, struct buf *out)
{
    const struct buf *a = &t->open[0].data, *b = &t->open[1].data;
    const bool b_is_older = a->len && b->len && strncmp(b->data, a->data, t->open[0].time_len) < 0;

    for (size_t i = 0; i < ARRAY_LEN(t->open); i++) {
        const size_t stream = b_is_older ? 1 - i : i;

        if (t->open[stream].data.len)
            put_buffered_line(t, stream, true, out);
    }
}

bool log_text_waits(const struct log_text *t)
{
    return t->open[0].data.len || t->open[1].data.len;
}
