/* SPDX-License-Identifier: Apache-2.0 */
/* program.c - finds executable files. */
#include "base/program.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"

const char *program_search_path(void)
{
    return str_or(getenv("PATH"), "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
}

static int check_executable(const char *path, char **ret_path)
{
    struct stat st;

    if (access(path, X_OK) < 0 || stat(path, &st) < 0)
        return errno_is_transient(-errno) ? -errno : -ENOENT;
    if (!S_ISREG(st.st_mode))
        return -ENOENT;
    *ret_path = xstrdup(path);
    return 0;
}

/* The search continues after an error, so that one broken directory does not hide the programs of all later ones. */
static int search(const char *const *dirs, const char *name, char **ret_path)
{
    int result = -ENOENT;

    for (; *dirs && result < 0; dirs++) {
        AUTO(free) char *path = xasprintf("%s/%s", *dirs, name);
        const int r = check_executable(path, ret_path);

        if (r != -ENOENT)
            result = r;
    }
    return result;
}

static int describe_result(int r, const char *name, struct err *err)
{
    return r < 0 ? err_errno(err, -r, "look up the program %s", name) : 0;
}

int program_find_in(const char *const *dirs, const char *name, char **ret_path, struct err *err)
{
    return describe_result(search(dirs, name, ret_path), name, err);
}

int program_find(const char *name, const char *const *more_dirs, char **ret_path, struct err *err)
{
    if (strchr(name, '/'))
        return describe_result(check_executable(name, ret_path), name, err);
    AUTO(strv_free) char **entries = strv_split(program_search_path(), ':');
    AUTO(strv_free) char **dirs = strv_new();

    for (size_t i = 0; entries[i]; i++)
        if (entries[i][0] == '/') /* Empty and relative entries would depend on the working directory. */
            strv_push(&dirs, entries[i]);
    for (; more_dirs && *more_dirs; more_dirs++)
        strv_push(&dirs, *more_dirs);
    const int r = search((const char *const *)dirs, name, ret_path);
    if (r == -ENOENT)
        return err_set(err, r, "%s: not found in PATH (%s)", name, program_search_path());
    return describe_result(r, name, err);
}
