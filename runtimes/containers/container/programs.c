/* SPDX-License-Identifier: Apache-2.0 */
/* programs.c - finds the node's programs, such as conmon and crun. */
#include "base/err.h"
#include "base/program.h"
#include "base/transient.h"
#include "container/manager.h"

/* These directories are searched after PATH, which can be short in a service. */
static const char *const directories[] = {
    "/usr/local/bin",      "/usr/local/sbin",          "/usr/bin", "/usr/sbin", "/sbin",
    "/usr/libexec/podman", "/usr/lib/cri-o-runc/sbin", NULL
};

int rt_find_program(const char *name, char **ret_path, struct err *err)
{
    struct err cause = ERR_INIT;

    *ret_path = NULL;
    if (program_find(name, directories, ret_path, &cause) == 0 || !errno_is_transient(cause.code))
        return 0;
    return err_set(err, cause.code, "look up %s: %s", name, cause.msg);
}
