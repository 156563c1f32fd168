/* SPDX-License-Identifier: Apache-2.0 */
/* sandboxes.c - routes the operations on sandboxes and on their parent cgroups. */
#include <errno.h>
#include <string.h>

#include "base/str.h"
#include "operation/task.h"
#include "router_private.h"

enum { PARENT_RETRY_MS = 60000 };

static struct router *router_of_sandboxes(struct rt_sandboxes *s)
{
    return container_of(s, struct router, sandboxes);
}

/* ---- An operation that fails before it reaches a backend ---- */

struct routed_failure {
    struct rt_task task;
    struct err err;
};

static void routed_failure_free(struct rt_task *task)
{
    free(container_of(task, struct routed_failure, task));
}

static int routed_failure_run(struct rt_task *task, struct err *err)
{
    err_copy(err, &container_of(task, struct routed_failure, task)->err);
    return err->code;
}

static struct rt_op *router_fail(struct router *r, const struct rt_call *call, const struct err *err)
{
    struct routed_failure *failure = NEW(struct routed_failure);
    struct rt_op *op = rt_task_init(&failure->task, r->loop, call, 0, routed_failure_free);

    err_copy(&failure->err, err);
    rt_task_run(&failure->task, NULL, routed_failure_run);
    return op;
}

/* ---- Sandboxes ---- */

static void routed_call_on_done(void *user, const struct err *err, const void *result)
{
    AUTO(free) struct routed_call *routed = user;

    list_remove(&routed->node);
    routed->call.done(routed->call.user, err, result);
    router_sync_route(routed->backend, routed->pod_uid);
}

static struct rt_call routed_call_new(struct routed_backend *b, const char *pod_uid, const struct rt_call *call)
{
    const size_t uid_bytes = strlen(pod_uid) + 1;
    struct routed_call *routed = xcalloc(1, sizeof(*routed) + uid_bytes);

    routed->backend = b;
    routed->call = *call;
    memcpy(routed->pod_uid, pod_uid, uid_bytes);
    list_push_back(&b->router->sandbox_calls, &routed->node);
    return (struct rt_call){ .deadline_ms = call->deadline_ms, .done = routed_call_on_done, .user = routed };
}

/* A pod gets no route to an unreachable backend, so it can still be deleted during the outage. */
static struct rt_op *router_create_sandbox(struct rt_sandboxes *s, const struct rt_sandbox_config *config,
                                           const struct rt_call *call)
{
    struct routed_backend *b =
        router_backend_of_pod(router_of_sandboxes(s), config->uid, str_or(config->runtime_handler, ""));
    struct rt_sandboxes *target = b->runtime->sandboxes;
    struct err err = ERR_INIT;

    if (!b->endpoint)
        return target->ops->create(target, config, call);
    if (routed_backend_is_stale(b))
        (void)err_set(&err, -EAGAIN, "the container runtime at %s cannot be reached", b->endpoint);
    if (err.code)
        return router_fail(b->router, call, &err);
    if (router_add_route(b, config->uid, &err) < 0)
        return router_fail(b->router, call, &err);
    const struct rt_call routed = routed_call_new(b, config->uid, call);
    return target->ops->create(target, config, &routed);
}

static struct rt_op *router_stop_sandbox(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->stop(target, id, call);
}

static struct rt_op *router_remove_sandbox(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    struct routed_backend *b = router_backend_of_id(router_of_sandboxes(s), id);
    struct rt_sandboxes *target = b->runtime->sandboxes;
    const struct rt_sandbox_list list = target->ops->list(target, NULL);

    if (!b->endpoint)
        return target->ops->remove(target, id, call);
    for (size_t i = 0; i < list.len; i++) {
        if (!str_eq(list.items[i].id, id))
            continue;
        const struct rt_call routed = routed_call_new(b, list.items[i].uid, call);
        return target->ops->remove(target, id, &routed);
    }
    return target->ops->remove(target, id, call);
}

static int router_compare_sandboxes(const void *a, const void *b)
{
    const struct rt_sandbox *x = a, *y = b;

    return (x->attempt < y->attempt) - (x->attempt > y->attempt);
}

/* A pod is in two backends if one still has its sandbox from before a reboot. */
static struct rt_sandbox_list router_list_sandboxes(struct rt_sandboxes *s, const char *pod_uid)
{
    struct router *r = router_of_sandboxes(s);
    struct routed_backend *b;
    size_t len = 0;

    router_each_backend(b, r) {
        const struct rt_sandbox_list list = b->runtime->sandboxes->ops->list(b->runtime->sandboxes, pod_uid);

        r->listed_sandboxes =
            xgrow(r->listed_sandboxes, &r->listed_sandboxes_cap, len + list.len + 1, sizeof(*r->listed_sandboxes));
        for (size_t i = 0; i < list.len; i++)
            r->listed_sandboxes[len++] = list.items[i];
    }
    if (pod_uid)
        qsort(r->listed_sandboxes, len, sizeof(*r->listed_sandboxes), router_compare_sandboxes);
    return (struct rt_sandbox_list){ r->listed_sandboxes, len };
}

static struct rt_op *router_update_sandbox(struct rt_sandboxes *s, const char *id, const struct rt_resources *resources,
                                           const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->update_resources(target, id, resources, call);
}

/* ---- Sleep ---- */

static struct rt_op *router_refuse_sleep(struct rt_sandboxes *s, const struct rt_call *call)
{
    struct err err = ERR_INIT;

    (void)err_set(&err, -ENOTSUP, "the pod runs in a CRI runtime");
    return router_fail(router_of_sandboxes(s), call, &err);
}

static int router_open_network(struct rt_sandboxes *s, const char *id)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->open_network ? target->ops->open_network(target, id) : -ENOTSUP;
}

static struct rt_op *router_activity(struct rt_sandboxes *s, const char *id, const struct rt_monitoring *monitoring,
                                     const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->activity ? target->ops->activity(target, id, monitoring, call) : router_refuse_sleep(s, call);
}

static struct rt_op *router_sleep(struct rt_sandboxes *s, const char *id, enum rt_sleep_verb verb, int64_t idle_ms,
                                  const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->sleep ? (target->ops->sleep)(target, id, verb, idle_ms, call) : router_refuse_sleep(s, call);
}

static struct rt_op *router_wake(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->wake ? target->ops->wake(target, id, call) : router_refuse_sleep(s, call);
}

static struct rt_op *router_thaw(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    struct rt_sandboxes *target = router_backend_of_id(router_of_sandboxes(s), id)->runtime->sandboxes;

    return target->ops->thaw ? target->ops->thaw(target, id, call) : router_refuse_sleep(s, call);
}

/* ---- Parent cgroups ----
 *
 * The local backend writes the parent cgroups, and the other backends share them. Only a backend that uses slices has
 * its own. It gets the limits in the background, because its cgroup driver is unknown until it has responded. */

static void router_on_parent_sent(void *user, const struct err *err, const void *result)
{
    struct routed_backend *b = user;

    (void)result;
    b->is_sending_parent = false;
    if (err && !b->router->is_stopped) {
        b->router->warn(b->router->user, err->msg);
        map_done(&b->sent_parents);
        loop_timer_start(&b->parent_retry, PARENT_RETRY_MS);
    }
    router_send_parents(b);
}

void router_send_parents(struct routed_backend *b)
{
    const struct rt_resources *limits;
    const char *cgroup;

    if (b->router->is_stopped || !b->runtime->uses_slices || b->is_sending_parent ||
        loop_timer_running(&b->parent_retry) || routed_backend_is_stale(b))
        return;
    map_each_entry(cgroup, limits, &b->router->parents) {
        if (map_put(&b->sent_parents, cgroup, b))
            continue;
        b->is_sending_parent = true;
        (void)b->runtime->sandboxes->ops->update_parent(b->runtime->sandboxes, cgroup, limits,
                                                        &(struct rt_call){ .done = router_on_parent_sent, .user = b });
        return;
    }
}

static struct rt_op *router_update_parent(struct rt_sandboxes *s, const char *cgroup,
                                          const struct rt_resources *resources, const struct rt_call *call)
{
    struct router *r = router_of_sandboxes(s);
    struct rt_sandboxes *local = r->backends[0].runtime->sandboxes;
    struct routed_backend *b;

    if (!map_get(&r->parents, cgroup))
        (void)map_put(&r->parents, cgroup, NEW(struct rt_resources));
    struct rt_resources *limits = map_get(&r->parents, cgroup);
    const struct rt_resources before = *limits;
    rt_resources_change(limits, resources);
    router_each_backend(b, r) {
        if (!json_equal(&rt_resources_type, &before, limits))
            (void)map_remove(&b->sent_parents, cgroup);
        router_send_parents(b);
    }
    return local->ops->update_parent(local, cgroup, resources, call);
}

const struct rt_sandboxes_ops router_sandboxes_ops = {
    .name = "router",
    .create = router_create_sandbox,
    .stop = router_stop_sandbox,
    .remove = router_remove_sandbox,
    .list = router_list_sandboxes,
    .update_resources = router_update_sandbox,
    .update_parent = router_update_parent,
    .open_network = router_open_network,
    .activity = router_activity,
    .sleep = router_sleep,
    .wake = router_wake,
    .thaw = router_thaw,
};
