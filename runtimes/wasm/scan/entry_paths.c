/* SPDX-License-Identifier: Apache-2.0 */
/* entry_paths.c - the files that a container's first argument can name. */
#include <limits.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "wasm/wasm.h"

#define LIMIT_SEARCH_DIRS 64 /* Later entries of PATH are not searched. */

static void entry_paths_add(char ***paths, const char *dir, const char *name)
{
    AUTO(free) char *path = xasprintf("%s%s%s", dir, str_has_suffix(dir, "/") ? "" : "/", name);

    for (char **earlier = *paths; *earlier; earlier++)
        if (str_eq(*earlier, path))
            return;
    if (strlen(path) < PATH_MAX)
        strv_push(paths, path);
}

char **wasm_entry_paths(const char *name, const char *cwd, const char *search_path)
{
    const char *next = strchr(name, '/') ? NULL : search_path;
    char **paths = strv_new();

    if (name[0] == '/') {
        strv_push(&paths, name);
        return paths;
    }
    for (size_t i = 0; next && i < LIMIT_SEARCH_DIRS; i++) {
        const size_t len = strcspn(next, ":");
        AUTO(free) char *dir = next[0] == '/' ? xstrndup(next, len) : xasprintf("%s/%.*s", cwd, (int)len, next);

        entry_paths_add(&paths, dir, name);
        next = next[len] ? next + len + 1 : NULL;
    }
    entry_paths_add(&paths, cwd, name);
    entry_paths_add(&paths, "/", name);
    return paths;
}
