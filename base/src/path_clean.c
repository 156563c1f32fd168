/* SPDX-License-Identifier: Apache-2.0 */
/* path_clean.c - the function of base/file.h that pure components link. */
#include <string.h>

#include "base/file.h"
#include "base/mem.h"

char *path_clean(const char *path)
{
    char *ret = xmalloc(strlen(path) + 2);
    size_t len = 0, name_len;

    for (const char *at = path + strspn(path, "/"); *at; at += name_len, at += strspn(at, "/")) {
        name_len = strcspn(at, "/");
        if (name_len == 2 && at[0] == '.' && at[1] == '.') {
            const char *slash = memrchr(ret, '/', len);
            len = slash ? (size_t)(slash - ret) : 0;
        } else if (name_len != 1 || at[0] != '.') {
            ret[len++] = '/';
            memcpy(ret + len, at, name_len);
            len += name_len;
        }
    }
    if (len == 0)
        ret[len++] = '/';
    ret[len] = '\0';
    return ret;
}
