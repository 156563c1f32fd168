/* SPDX-License-Identifier: Apache-2.0 */
/*
 * relabel.c - gives a new container's volumes, and the files of its sandbox, the container's SELinux file label.
 *
 * A pod chooses the number of its files, and their file system can hang, so a child process does this (base/isolate.h).
 */
#include "selinux_labels/relabel.h"

#include <errno.h>

#include "base/isolate.h"
#include "base/mem.h"
#include "container_private.h"
#include "selinux_labels/policy.h"

static int relabel_sandbox_files(const struct container *c, const char *label, struct err *err)
{
    const struct rt_sandbox_place *sandbox = rt_sandboxes_place(c->s->sandboxes, c->record.sandbox_id);

    if (!sandbox)
        return err_set(err, -ENOENT, "sandbox %s is not ready", c->record.sandbox_id);
    if (selinux_relabel_file(sandbox->resolv_conf, label, err) < 0)
        return err->code;
    if (selinux_relabel_file(sandbox->hostname_file, label, err) < 0)
        return err->code;
    return sandbox->ipc_ns ? selinux_relabel_tree(sandbox->shm_dir, label, err) : 0;
}

static int relabel_mount(const struct rt_mount *m, const char *label, struct err *err)
{
    if (isolated_enter(m->host_path, err) < 0)
        return err->code;
    if (selinux_relabel_tree(m->host_path, label, err) < 0)
        return err->code;
    /* The first walk misses a file that the agent has created before it, and renames during it. */
    return m->managed ? selinux_relabel_tree(m->host_path, label, err) : 0;
}

static int relabel_in_child(void *user, struct err *err)
{
    const struct container_creation *creation = user;
    const struct rt_container_config *config = creation->bundle.config;
    AUTO(free) char *label = NULL;

    /* The policy chooses the process label of a privileged container. */
    if (!config->security.privileged) {
        if (selinux_label_check(creation->bundle.selinux.process, NULL, err) < 0)
            return err->code;
    }
    if (selinux_label_check(creation->bundle.selinux.file, &label, err) < 0)
        return err->code;
    for (size_t i = 0; i < config->mounts_len; i++) {
        if (config->mounts[i].selinux_relabel) {
            if (relabel_mount(&config->mounts[i], label, err) < 0)
                return err_wrap(err, "mountPath %s", config->mounts[i].container_path);
        }
    }
    return relabel_sandbox_files(creation->container, label, err);
}

int container_relabel(struct container_creation *creation, struct err *err)
{
    if (!creation->bundle.selinux.file)
        return 0;

    rt_task_wait_begin(creation->task, "relabelling volumes");
    const int r = fiber_run_isolated(ISOLATED_DEADLINE_MS, relabel_in_child, creation, NULL, err);
    rt_task_wait_end(creation->task);
    return r;
}
