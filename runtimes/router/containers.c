/* SPDX-License-Identifier: Apache-2.0 */
/* containers.c - routes the operations on containers by their ID, or by that of their sandbox. */
#include <string.h>

#include "base/str.h"
#include "router_private.h"

static struct rt_containers *router_containers_of(struct rt_containers *s, const char *id)
{
    return router_backend_of_id(container_of(s, struct router, containers), id)->runtime->containers;
}

static struct rt_op *router_container_create(struct rt_containers *s, const struct rt_container_config *config,
                                             const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, config->sandbox_id);

    return target->ops->create(target, config, call);
}

static struct rt_op *router_container_start(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->start(target, id, call);
}

static struct rt_op *router_container_stop(struct rt_containers *s, const char *id, int64_t grace_ms,
                                           const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->stop(target, id, grace_ms, call);
}

static struct rt_op *router_container_remove(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->remove(target, id, call);
}

static struct rt_op *router_container_update_resources(struct rt_containers *s, const char *id,
                                                       const struct rt_resources *resources, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->update_resources(target, id, resources, call);
}

static struct rt_op *router_container_reopen_log(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->reopen_log(target, id, call);
}

static struct rt_op *router_container_stats(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->stats(target, id, call);
}

static struct rt_op *router_container_exec_sync(struct rt_containers *s, const char *id,
                                                const struct rt_strings *command, const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->exec_sync(target, id, command, call);
}

static struct rt_op *router_container_exec(struct rt_containers *s, const struct rt_exec_request *request,
                                           const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, request->container_id);

    return target->ops->exec(target, request, call);
}

static struct rt_op *router_container_attach(struct rt_containers *s, const char *id, bool with_input,
                                             const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->attach(target, id, with_input, call);
}

static struct rt_op *router_container_port_forward(struct rt_containers *s, const char *sandbox_id, uint16_t port,
                                                   const struct rt_call *call)
{
    struct rt_containers *target = router_containers_of(s, sandbox_id);

    return target->ops->port_forward(target, sandbox_id, port, call);
}

static bool router_container_is_running(struct rt_containers *s, const char *id)
{
    struct rt_containers *target = router_containers_of(s, id);

    return target->ops->is_running(target, id);
}

static const struct rt_container *router_container_find(struct rt_containers *s, const char *id)
{
    struct router *r = container_of(s, struct router, containers);
    struct routed_backend *b;

    router_each_backend(b, r) {
        const struct rt_container *c = b->runtime->containers->ops->find(b->runtime->containers, id);

        if (c)
            return c;
    }
    return NULL;
}

static int router_compare_containers(const void *a, const void *b)
{
    const struct rt_container *x = *(const struct rt_container *const *)a, *y = *(const struct rt_container *const *)b;
    const int by_name = strcmp(str_or(x->name, ""), str_or(y->name, ""));

    if (by_name != 0)
        return by_name;
    return (x->attempt < y->attempt) - (x->attempt > y->attempt);
}

static struct rt_container_list router_container_list(struct rt_containers *s, const char *pod_uid)
{
    struct router *r = container_of(s, struct router, containers);
    const size_t item_bytes = sizeof(const struct rt_container *);
    struct routed_backend *b;
    size_t len = 0, backends_with_items = 0;

    router_each_backend(b, r) {
        const struct rt_container_list list = b->runtime->containers->ops->list(b->runtime->containers, pod_uid);

        r->listed_containers = xgrow(r->listed_containers, &r->listed_containers_cap, len + list.len + 1, item_bytes);
        for (size_t i = 0; i < list.len; i++)
            r->listed_containers[len++] = list.items[i];
        if (list.len > 0)
            backends_with_items++;
    }
    if (pod_uid && backends_with_items > 1)
        qsort(r->listed_containers, len, item_bytes, router_compare_containers);
    return (struct rt_container_list){ r->listed_containers, len };
}

/*
 * The routes follow the backends as one more source, because an unreachable backend may have containers of those pods.
 * A pod can be returned twice. The iterator is the source's own iterator times the number of sources, plus its index.
 */
static const char *router_container_next_pod(struct rt_containers *s, size_t *i)
{
    struct router *r = container_of(s, struct router, containers);
    const size_t sources = r->backends_len + 1;
    const char *uid = NULL;

    for (size_t index = *i % sources, inner = *i / sources; index < sources && !uid; index++, inner = 0) {
        struct rt_containers *backend = index < r->backends_len ? r->backends[index].runtime->containers : NULL;

        if (backend)
            uid = backend->ops->next_pod(backend, &inner);
        else
            (void)map_next_value(&r->routes, &inner, &uid);
        *i = inner * sources + index;
    }
    return uid;
}

const struct rt_containers_ops router_containers_ops = {
    .create = router_container_create,
    .start = router_container_start,
    .stop = router_container_stop,
    .remove = router_container_remove,
    .update_resources = router_container_update_resources,
    .reopen_log = router_container_reopen_log,
    .stats = router_container_stats,
    .exec_sync = router_container_exec_sync,
    .exec = router_container_exec,
    .attach = router_container_attach,
    .port_forward = router_container_port_forward,
    .is_running = router_container_is_running,
    .list = router_container_list,
    .find = router_container_find,
    .next_pod = router_container_next_pod,
};
