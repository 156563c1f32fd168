/* SPDX-License-Identifier: Apache-2.0 */
#include "volume/mount_table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"

#define MOUNTINFO "/proc/self/mountinfo"

static void unescape_octal(char *text)
{
    char *out = text;

    for (const char *in = text; *in; in++) {
        if (in[0] == '\\' && in[1] && in[2] && in[3]) {
            *out++ = (char)((in[1] - '0') * 64 + (in[2] - '0') * 8 + (in[3] - '0'));
            in += 3;
        } else {
            *out++ = *in;
        }
    }
    *out = '\0';
}

bool mount_entry_parse(char *line, struct mount_entry *ret)
{
    enum { ID, PARENT, DEVICE, ROOT, POINT, FIELDS };
    char *fields[FIELDS], *type;

    for (size_t i = 0; i < FIELDS; i++)
        fields[i] = strsep(&line, " ");
    type = line ? strstr(line, " - ") : NULL;
    if (!type || str_to_u64(fields[ID], UINT64_MAX, &ret->id) < 0 ||
        str_to_u64(fields[PARENT], UINT64_MAX, &ret->parent_id) < 0)
        return false;
    type += strlen(" - ");
    unescape_octal(fields[ROOT]);
    unescape_octal(fields[POINT]);
    ret->device = fields[DEVICE];
    ret->root = fields[ROOT];
    ret->point = fields[POINT];
    ret->type = strsep(&type, " ");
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
