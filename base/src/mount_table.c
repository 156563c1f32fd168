/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

#define MOUNTINFO "/proc/self/mountinfo"

static const char *unescape_octal(char *text)
{
    char *out = text;

    for (const char *in = text; *in; in++) {
        if (in[0] == '\\' && strspn(in + 1, "01234567") >= 3) {
            *out++ = (char)((in[1] - '0') * 64 + (in[2] - '0') * 8 + (in[3] - '0'));
            in += 3;
        } else {
            *out++ = *in;
        }
    }
    *out = '\0';
    return text;
}

/* Splits "ID PARENT DEVICE ROOT POINT FLAGS [PROPAGATION...] - TYPE SOURCE OPTIONS" in place. */
static bool mount_entry_parse(char *line, struct mount_entry *ret)
{
    enum { ID, PARENT, DEVICE, ROOT, POINT, FIELDS };
    char *fields[FIELDS];

    ret->shared = false;
    ret->slave = false;
    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = strsep(&line, " ");
    for (const char *field; (field = strsep(&line, " ")) && !str_eq(field, "-");) {
        ret->shared = ret->shared || str_has_prefix(field, "shared:");
        ret->slave = ret->slave || str_has_prefix(field, "master:");
    }
    char *type = strsep(&line, " "), *source = strsep(&line, " ");
    if (!line || str_to_u64(fields[ID], UINT64_MAX, &ret->id) < 0 ||
        str_to_u64(fields[PARENT], UINT64_MAX, &ret->parent_id) < 0)
        return false;
    ret->device = fields[DEVICE];
    ret->root = unescape_octal(fields[ROOT]);
    ret->point = unescape_octal(fields[POINT]);
    ret->type = unescape_octal(type);
    ret->source = unescape_octal(source);
    ret->options = strsep(&line, "\n");
    return true;
}

int mount_table_each(const char *dir, void (*fn)(const struct mount_entry *m, void *user), void *user, struct err *err)
{
    AUTO(free) char *real = dir ? realpath(dir, NULL) : NULL;
    AUTO(free) char *line = NULL;
    struct mount_entry m;
    size_t cap = 0;

    if (dir && !real)
        return errno == ENOENT ? 0 : err_errno(err, errno, "%s", dir);
    AUTO(fclose) FILE *f = fopen(MOUNTINFO, "re");
    if (!f)
        return err_errno(err, errno, "open " MOUNTINFO);
    while (getline(&line, &cap, f) > 0)
        if (mount_entry_parse(line, &m) && (!real || path_is_within(m.point, real)))
            fn(&m, user);
    return feof(f) ? 0 : err_errno(err, errno, "read " MOUNTINFO);
}

struct mount_table mount_table_parse(char *text)
{
    struct mount_table table = { .text = text };
    struct mount_entry m;
    size_t cap = 0;

    for (char *line; (line = strsep(&text, "\n"));) {
        if (!mount_entry_parse(line, &m))
            continue;
        table.entries = xgrow(table.entries, &cap, table.len + 1, sizeof(m));
        table.entries[table.len++] = m;
    }
    return table;
}

int mount_table_read(struct mount_table *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_IMAGE_MOUNTS_BYTES);
    const int r = file_read(AT_FDCWD, MOUNTINFO, &text, err);

    if (r < 0)
        return r;
    *ret = mount_table_parse(buf_take(&text));
    return 0;
}

const struct mount_entry *mount_table_find(const struct mount_table *table, uint64_t id)
{
    for (size_t i = 0; i < table->len; i++)
        if (table->entries[i].id == id)
            return &table->entries[i];
    return NULL;
}

void mount_table_done(struct mount_table *table)
{
    free(table->text);
    free(table->entries);
    *table = (struct mount_table){ .len = 0 };
}
