/* SPDX-License-Identifier: Apache-2.0 */
/* programs.c - finds the node's programs, such as conmon and crun. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "container/supervise.h"

/* These directories are searched after PATH, which can be short in a service. */
static const char *const directories[] = {
    "/usr/local/bin",      "/usr/local/sbin",         "/usr/bin", "/usr/sbin", "/sbin",
    "/usr/libexec/podman", "/usr/lib/cri-o-runc/sbin"
};

/* A transient error replaces *errnum. */
static char *find_in_directory(const char *dir, size_t dir_len, const char *name, int *errnum)
{
    if (dir_len == 0 || dir[0] != '/')
        return NULL;
    char *path = xasprintf("%.*s/%s", (int)dir_len, dir, name);
    if (access(path, X_OK) == 0)
        return path;
    if (errno_is_transient(-errno))
        *errnum = errno;
    free(path);
    return NULL;
}

char *rt_find_program(const char *name)
{
    const char *path = str_or(getenv("PATH"), "");
    char *found = NULL;
    int errnum = ENOENT;

    if (strchr(name, '/'))
        return access(name, X_OK) == 0 ? xstrdup(name) : NULL;
    while (*path && !found) {
        size_t len = strcspn(path, ":");

        found = find_in_directory(path, len, name, &errnum);
        path += len + (path[len] == ':');
    }
    for (size_t i = 0; !found && i < ARRAY_LEN(directories); i++)
        found = find_in_directory(directories[i], strlen(directories[i]), name, &errnum);
    errno = errnum;
    return found;
}
