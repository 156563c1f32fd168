/* SPDX-License-Identifier: Apache-2.0 */
/* databases_excluded.c - the part of oarsman-wasm that passes a bundle on to oarsman-wasm-db. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "host.h"
#include "permissions.h"

static bool may_have_runtime_config(const struct oci_config *c)
{
    struct stat st;

    for (size_t i = 0; i < c->mounts.len; i++)
        if (str_eq(c->mounts.items[i].destination, SPIN_RUNTIME_CONFIG))
            return true;
    if (!c->root.path)
        return false;
    AUTO(free) char *in_image = xasprintf("%s" SPIN_RUNTIME_CONFIG, c->root.path);
    return lstat(in_image, &st) == 0 || errno != ENOENT;
}

static bool needs_databases(const struct bundle *b)
{
    if (!b->application && !b->artifact)
        return true; /* The module is not compiled yet, so its imports are unknown. */
    if (b->application && may_have_runtime_config(&b->config))
        return true;
    return json_map_get(&b->config.annotations, WASM_BUNDLE_DATABASES) && permits_databases(b);
}

int databases_select_program(const struct bundle *b, struct err *err)
{
    if (!needs_databases(b))
        return 0;
    AUTO(free) char *program = program_beside_us("oarsman-wasm-db");
    (void)execv(program, program_arguments());
    return err_errno(err, errno, "execute %s", program);
}

/* A mount can reach the file's path through a symbolic link. The application must not run with private stores then. */
int databases_enable(const struct engine_guest *g, struct err *err)
{
    if (g->configs->manifest && path_presence(SPIN_RUNTIME_CONFIG, NULL) != PATH_ABSENT)
        return err_set(err, -EINVAL, SPIN_RUNTIME_CONFIG ": mount the file at exactly this path");
    return 0;
}
