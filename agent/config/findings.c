/* SPDX-License-Identifier: Apache-2.0 */
/* findings.c - collects configuration errors and warnings, and reports them together. */
#include "setting.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"

void findings_init(struct findings *r)
{
    *r = (struct findings){ .names = strv_new(), .origins = xcalloc(settings_len, sizeof(*r->origins)) };
}

const char *findings_name(struct findings *r, const char *name)
{
    strv_push(&r->names, name);
    return r->names[strv_len(r->names) - 1];
}

static void findings_add(struct findings *r, bool refuses, struct place at, const char *name, const char *fmt,
                         va_list ap)
{
    char text[ERR_MSG_MAX / 2];

    (void)vsnprintf(text, sizeof(text), fmt, ap);
    r->items = xgrow(r->items, &r->cap, r->len + 1, sizeof(*r->items));
    r->items[r->len++] = (struct finding){ .at = at,
                                           .refuses = refuses,
                                           .text = name ? xasprintf("%s: %s", name, text) : xstrdup(text) };
}

void findings_refuse(struct findings *r, struct place at, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    findings_add(r, true, at, NULL, fmt, ap);
    va_end(ap);
}

void findings_warn(struct findings *r, struct place at, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    findings_add(r, false, at, NULL, fmt, ap);
    va_end(ap);
}

static void add_value(struct findings *r, bool refuses, const struct config *c, const void *member, const char *fmt,
                      va_list ap)
{
    size_t offset = (size_t)((const char *)member - (const char *)c), i = 0;

    while (settings[i].offset != offset)
        i++;
    const struct place *at = &r->origins[i];
    AUTO(free) char *flag = xasprintf("--%s", str_or(settings[i].flag, ""));
    const char *name = at->name && !at->line ? NULL : str_or(settings[i].path, flag);
    findings_add(r, refuses, *at, name, fmt, ap);
}

void findings_refuse_value(struct findings *r, const struct config *c, const void *member, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    add_value(r, true, c, member, fmt, ap);
    va_end(ap);
}

void findings_warn_value(struct findings *r, const struct config *c, const void *member, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    add_value(r, false, c, member, fmt, ap);
    va_end(ap);
}

/* Formats a finding. The file name is omitted if the previous finding is in the same file. */
static char *finding_text(const struct finding *m, const struct finding *previous)
{
    if (str_empty(m->at.name))
        return xstrdup(m->text);
    if (!m->at.line)
        return xasprintf("%s: %s", m->at.name, m->text);
    if (previous && str_eq(previous->at.name, m->at.name))
        return xasprintf("line %zu: %s", m->at.line, m->text);
    return xasprintf("%s:%zu: %s", m->at.name, m->at.line, m->text);
}

static void findings_report(const struct config_warn *warn, const struct finding *m)
{
    AUTO(free) char *text = finding_text(m, NULL);

    if (warn && warn->fn)
        warn->fn(warn->user, text);
}

enum { CLOSING_BYTES = 2 };

/* Appends either the errors or the warnings to out. Findings that do not fit are passed to warn. */
static const struct finding *findings_join(const struct findings *r, bool errors, const struct finding *previous,
                                           struct buf *out, const struct config_warn *warn)
{
    const char *separator = errors ? "" : " (warnings: ";

    for (size_t i = 0; i < r->len; i++) {
        const struct finding *m = &r->items[i];
        if (m->refuses != errors)
            continue;
        AUTO(free) char *text = finding_text(m, previous);
        if (out->len + strlen(separator) + strlen(text) + CLOSING_BYTES > ERR_MSG_MAX) {
            findings_report(warn, m);
            continue;
        }
        buf_printf(out, "%s%s", separator, text);
        separator = "; ";
        previous = m;
    }
    if (!errors && str_eq(separator, "; "))
        buf_puts(out, ")");
    return previous;
}

int findings_end(struct findings *r, const struct config_warn *warn, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(ERR_MSG_MAX);
    int ret = 0;

    for (size_t i = 0; i < r->len; i++)
        if (r->items[i].refuses)
            ret = r->transient_error ? r->transient_error : -EINVAL;
    if (ret < 0) {
        (void)findings_join(r, false, findings_join(r, true, NULL, &text, warn), &text, warn);
        (void)err_set(err, ret, "%s", buf_str(&text));
    }
    for (size_t i = 0; i < r->len; i++) {
        if (ret == 0)
            findings_report(warn, &r->items[i]);
        free(r->items[i].text);
    }
    free(r->items);
    free(r->origins);
    strv_free(r->names);
    return ret;
}
