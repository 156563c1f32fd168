/* SPDX-License-Identifier: Apache-2.0 */
/* program.c - finds executable files, and prepares a program at its start. */
#include "base/program.h"

#include <errno.h>
#include <fcntl.h>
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

void program_add_sbin_to_path(void)
{
    static const char *const dirs[] = { "/usr/local/sbin", "/usr/sbin", "/sbin" };
    AUTO(strv_free) char **entries = strv_split(program_search_path(), ':');

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        if (strv_has(entries, dirs[i]))
            continue;
        AUTO(free) char *path = xasprintf("%s:%s", program_search_path(), dirs[i]);
        (void)setenv("PATH", path, 1);
    }
}

static int check_executable(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return errno_is_transient(-errno) ? -errno : -ENOENT;
    if (!S_ISREG(st.st_mode))
        return -ENOENT;
    return access(path, X_OK) < 0 ? -errno : 0;
}

/* The search continues after an error, so that one broken directory does not hide the programs of all later ones. */
int program_find_in(const char *const *dirs, const char *name, char **ret_path, struct err *err)
{
    struct err failure = ERR_INIT;

    (void)err_errno(&failure, ENOENT, "%s", name);
    for (; *dirs; dirs++) {
        AUTO(free) char *path = xasprintf("%s/%s", *dirs, name);
        const int r = check_executable(path);

        if (r == 0) {
            *ret_path = TAKE_PTR(path);
            return 0;
        }
        if (r != -ENOENT && !errno_is_transient(failure.code))
            (void)err_errno(&failure, -r, "%s", path);
    }
    err_copy(err, &failure);
    return failure.code;
}

int program_find(const char *name, const char *const *more_dirs, char **ret_path, struct err *err)
{
    if (strchr(name, '/')) {
        const int r = check_executable(name);

        if (r < 0)
            return err_errno(err, -r, "%s", name);
        *ret_path = xstrdup(name);
        return 0;
    }
    AUTO(strv_free) char **entries = strv_split(program_search_path(), ':');
    AUTO(strv_free) char **dirs = strv_new();

    for (size_t i = 0; entries[i]; i++)
        if (entries[i][0] == '/') /* Empty and relative entries would depend on the working directory. */
            strv_push(&dirs, entries[i]);
    if (more_dirs) {
        for (; *more_dirs; more_dirs++)
            strv_push(&dirs, *more_dirs);
    }
    const int r = program_find_in((const char *const *)dirs, name, ret_path, err);
    return r == -ENOENT ? err_set(err, r, "%s: not found in PATH (%s)", name, program_search_path()) : r;
}

void program_reserve_standard_streams(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0)
            (void)open("/dev/null", O_RDONLY);
}
