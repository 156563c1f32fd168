/* SPDX-License-Identifier: Apache-2.0 */
/* faults.c - the errors or warnings of one object. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "create.h"

void faults_done(struct faults *f)
{
    for (size_t i = 0; i < f->len; i++) {
        free(f->items[i].path);
        free(f->items[i].text);
    }
    free(f->items);
    *f = (struct faults){ .items = NULL };
}

void faults_take(struct faults *f, const char *path, char *text, bool unreadable)
{
    bool known = false;

    for (size_t i = 0; i < f->len && !known; i++) {
        size_t len = strlen(f->items[i].path);
        known = strncmp(f->items[i].path, path, len) == 0 &&
                (!path[len] || (f->items[i].unreadable && strchr(".[", path[len])));
    }
    if (known || f->len == FAULTS_MAX) {
        f->more += f->len == FAULTS_MAX;
        free(text);
        return;
    }
    f->items = xgrow(f->items, &f->cap, f->len + 1, sizeof(*f->items));
    f->items[f->len++] = (struct fault){ .path = xstrdup(path), .text = text, .unreadable = unreadable };
}

void faults_add(struct faults *f, const char *path, const char *fmt, ...)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    faults_take(f, path, xasprintf("%s%s%s", path, *path ? ": " : "", buf_str(&text)), false);
}
