/* SPDX-License-Identifier: Apache-2.0 */
/* container_remove.c - removes a container that no longer runs, and its files unless its log is still needed. */
#include "action.h"
#include "base/effect.h"
#include "base/mem.h"
#include "container_logs.h"
#include "decide/plan.h"
#include "worker/observe.h"

struct remove_action {
    struct action base;
    const struct rt_container *run; /* as it was before the removal; counted; NULL if the runtime lacked it */
};

static bool drops_log(const struct remove_action *r)
{
    const struct pod_worker *w = r->base.task.worker;

    return w && r->run && !pod_keeps_log(w->record, r->run, &w->pods->settings->policy);
}

static void remove_on_removed(void *user, const struct err *err, const void *result)
{
    struct remove_action *r = user;

    (void)result;
    if (!err && drops_log(r))
        container_files_remove(r->base.task.worker, r->run);
    action_end(&r->base, err);
}

static void remove_container(void *user, const struct err *err)
{
    struct remove_action *r = user;
    struct action *a = &r->base;

    if (err || !a->task.worker) {
        action_end(a, err);
        return;
    }
    struct rt_containers *containers = action_providers(a)->runtime->containers;

    effect("container remove");
    a->op =
        containers->ops->remove(containers, a->planned.id, &(struct rt_call){ .done = remove_on_removed, .user = r });
}

/* The link is removed first, because nothing names it once the container has gone. */
static void remove_start(struct action *a)
{
    struct remove_action *r = container_of(a, struct remove_action, base);

    r->run = rt_container_ref(worker_find_container(a->task.worker, a->planned.id));
    if (drops_log(r))
        container_log_unlink(a->task.worker, r->run, remove_container, r);
    else
        remove_container(r, NULL);
}

static void remove_release(struct action *a)
{
    rt_container_unref(container_of(a, struct remove_action, base)->run);
}

const struct action_kind action_container_remove = {
    .size = sizeof(struct remove_action),
    .operation = "remove_container",
    .start = remove_start,
    .release = remove_release,
};
