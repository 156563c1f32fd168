/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metrics.h"

#include <pthread.h>
#include <string.h>

#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "base/utf8.h"

const struct metric_bound metric_seconds[] = { LE(0.005), LE(0.01), LE(0.025), LE(0.05), LE(0.1), LE(0.25),
                                               LE(0.5),   LE(1),    LE(2.5),   LE(5),    LE(10),  { .text = NULL } };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static size_t labels_len(const struct metric *m)
{
    size_t len = 1;

    if (*m->labels == '\0')
        return 0;
    for (const char *c = m->labels; *c; c++)
        if (*c == ',')
            len++;
    return len;
}

static size_t bounds_len(const struct metric *m)
{
    size_t len = 0;

    while (m->bounds[len].text)
        len++;
    return len;
}

static struct metric_row *row_of(struct metric *m, const char *const *values)
{
    const size_t labels = labels_len(m);

    for (size_t i = 0; i < m->len; i++) {
        size_t k = 0;
        while (k < labels && str_eq(m->rows[i].values[k], values[k]))
            k++;
        if (k == labels)
            return &m->rows[i];
    }
    m->rows = xgrow(m->rows, &m->cap, m->len + 1, sizeof(*m->rows));
    struct metric_row *row = &m->rows[m->len++];
    *row = (struct metric_row){ .sum = 0 };
    for (size_t k = 0; k < labels; k++)
        row->values[k] = xstrdup(values[k]);
    if (m->bounds)
        row->buckets = xcalloc(bounds_len(m) + 1, sizeof(*row->buckets));
    return row;
}

void metric_record(struct metric *m, double value, const char *const *values)
{
    (void)pthread_mutex_lock(&mutex);
    struct metric_row *row = row_of(m, values);
    row->sum += value;
    if (m->bounds) {
        size_t len = bounds_len(m);
        for (size_t i = 0; i < len; i++)
            if (value <= m->bounds[i].upper)
                row->buckets[i]++;
        row->buckets[len]++;
    }
    (void)pthread_mutex_unlock(&mutex);
}

void metric_row(struct metric *m, const char *const *values)
{
    (void)pthread_mutex_lock(&mutex);
    (void)row_of(m, values);
    (void)pthread_mutex_unlock(&mutex);
}

/* ---- text format ---- */

void metric_head(struct buf *out, const char *name, const char *type, const char *help)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Every label of every page is written here. */
static void write_label(struct buf *out, const char *name, size_t name_len, const char *value)
{
    buf_add(out, name, name_len);
    buf_puts(out, "=\"");
    for (const char *end = value + strlen(value); value < end;) {
        size_t len = utf8_length((const unsigned char *)value, (size_t)(end - value));

        if (len == 0)
            buf_puts(out, UTF8_REPLACEMENT);
        else if (*value == '\n')
            buf_puts(out, "\\n");
        else if (*value == '"' || *value == '\\')
            buf_printf(out, "\\%c", *value);
        else
            buf_add(out, value, len);
        value += len ? len : 1;
    }
    buf_putc(out, '"');
}

void metric_write_labels(struct buf *out, const char *const *pairs)
{
    for (const char *const *pair = pairs; *pair; pair += 2) {
        if (pair != pairs)
            buf_putc(out, ',');
        write_label(out, pair[0], strlen(pair[0]), str_or(pair[1], ""));
    }
}

void metric_write_series(struct buf *out, const char *name, const char *const *pairs)
{
    buf_puts(out, name);
    buf_putc(out, '{');
    metric_write_labels(out, pairs);
    buf_putc(out, '}');
}

/* Writes labels such as {code="200",le="0.1"}, or nothing if there are none. */
static void write_labels(const struct metric *m, const struct metric_row *row, const char *bound, struct buf *out)
{
    const char *name = m->labels;
    char open = '{';

    for (size_t i = 0; *name; i++, open = ',') {
        size_t len = strcspn(name, ",");
        buf_putc(out, open);
        write_label(out, name, len, str_or(row->values[i], ""));
        name += len;
        if (*name == ',')
            name++;
    }
    if (bound) {
        buf_putc(out, open);
        metric_labels(out, "le", bound);
    }
    if (bound || open == ',')
        buf_putc(out, '}');
}

static void write_histogram(const struct metric *m, const struct metric_row *row, const char *name, struct buf *out)
{
    size_t len = bounds_len(m);

    for (size_t i = 0; i <= len; i++) {
        buf_printf(out, "%s_bucket", name);
        write_labels(m, row, i < len ? m->bounds[i].text : "+Inf", out);
        buf_printf(out, " %llu\n", (unsigned long long)row->buckets[i]);
    }
    buf_printf(out, "%s_sum", name);
    write_labels(m, row, NULL, out);
    buf_printf(out, " %.9g\n%s_count", row->sum, name);
    write_labels(m, row, NULL, out);
    buf_printf(out, " %llu\n", (unsigned long long)row->buckets[len]);
}

void metric_write(struct metric *m, const char *name, const char *help, struct buf *out)
{
    metric_head(out, name, m->bounds ? "histogram" : "counter", help);
    (void)pthread_mutex_lock(&mutex);
    if (!m->len && !*m->labels)
        (void)row_of(m, NULL);
    for (size_t i = 0; i < m->len; i++) {
        if (m->bounds) {
            write_histogram(m, &m->rows[i], name, out);
            continue;
        }
        buf_puts(out, name);
        write_labels(m, &m->rows[i], NULL, out);
        buf_printf(out, " %.17g\n", m->rows[i].sum);
    }
    (void)pthread_mutex_unlock(&mutex);
}
