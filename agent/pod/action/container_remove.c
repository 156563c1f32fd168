/* SPDX-License-Identifier: Apache-2.0 */
/* container_remove.c - removes a container that no longer runs, and its files unless its log is still needed. */
#include "action.h"
#include "base/effect.h"
#include "base/mem.h"
#include "container_logs.h"
#include "decide/plan.h"
#include "worker/observe.h"

static bool drops_log(const struct pod_worker *w, const struct rt_container *run)
{
    return run && !pod_keeps_log(w->record, run, &w->pods->settings->policy);
}

int action_remove_container(struct action *a, struct err *err)
{
    const struct pod_worker *w = a->task.worker;
    struct rt_containers *containers = action_providers(a)->runtime->containers;
    AUTO(rt_container_unref) const struct rt_container *run = rt_container_ref(worker_find_container(w, a->planned.id));
    int r;

    /* The link is removed first, because nothing names it once the container has gone. */
    if (drops_log(w, run)) {
        container_log_unlink(w, run, pod_task_on_done, a);
        r = pod_task_wait(&a->task, err);
        if (r < 0)
            return r;
    }

    effect("container remove");
    r = pod_task_wait_op(&a->task, containers->ops->remove(containers, a->planned.id, &a->task.call), err);
    if (r < 0)
        return r;

    if (drops_log(w, run))
        container_files_remove(w, run);
    return 0;
}
