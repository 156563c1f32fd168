/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry.c - removes the replaced content of volumes once its readers have had time to open their files.
 *
 * A version never becomes current again, so its removal need not wait for the pod's other steps. If the agent exits
 * first, the next write of the volume removes it.
 */
#include "base/str.h"
#include "base/transient.h"
#include "manager_private.h"
#include "volume/volume.h"

enum { OLD_CONTENT_LIFETIME_MS = 1000 };

/* Returns a transient error, after which all paths are tried again. */
static int remove_old_contents(void *paths, struct err *err)
{
    int r = 0;

    for (char **path = paths; *path; path++) {
        const int removed = volume_remove_old_content(*path, NULL);

        if (errno_is_transient(removed))
            r = err_errno(err, -removed, "remove %s", *path);
    }
    return r;
}

static void expire_contents(void *user)
{
    AUTO(strv_free) char **paths = user;

    while (fiber_sleep(OLD_CONTENT_LIFETIME_MS) == 0)
        if (fiber_run_on_worker(WORKER_RUNTIME, remove_old_contents, paths, NULL) == 0)
            return;
}

void content_expiry_start(struct pod_volumes *v, char **paths)
{
    if (*paths)
        fiber_spawn(&v->fibers, v->loop, "old volume content", expire_contents, paths);
    else
        strv_free(paths);
}
