/* SPDX-License-Identifier: Apache-2.0 */
/*
 * end_sandbox.c - stops the sandbox first, because the agent starts no container in a sandbox that is not ready.
 *
 *   stop the sandbox ─▶ stop or remove its containers in parallel ─▶ remove the sandbox, if requested
 */
#include "runtime/end_sandbox.h"

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/str.h"

struct sandbox_teardown {
    const struct rt_runtime *runtime;
    struct rt_call call;
    char *id;
    bool remove;
    size_t pending; /* the number of unfinished container operations */
    struct err err; /* the first error */
};

static void sandbox_teardown_on_done(void *user, const struct err *err, const void *result)
{
    struct sandbox_teardown *e = user;

    (void)result;
    e->call.done(e->call.user, err, NULL);
    free(e->id);
    free(e);
}

static void sandbox_teardown_on_container(void *user, const struct err *err, const void *result)
{
    struct sandbox_teardown *e = user;
    struct rt_sandboxes *sandboxes = e->runtime->sandboxes;

    (void)result;
    if (err && err->code != -ENOENT && !e->err.code) /* The agent may have removed the container meanwhile. */
        err_copy(&e->err, err);
    e->pending--;
    if (e->pending)
        return;
    if (e->err.code || !e->remove)
        sandbox_teardown_on_done(e, e->err.code ? &e->err : NULL, NULL);
    else
        (void)sandboxes->ops->remove(sandboxes, e->id,
                                     &(struct rt_call){ .done = sandbox_teardown_on_done, .user = e });
}

static void sandbox_teardown_on_stopped(void *user, const struct err *err, const void *result)
{
    struct sandbox_teardown *e = user;
    struct rt_containers *containers = e->runtime->containers;
    const struct rt_call call = { .done = sandbox_teardown_on_container, .user = e };
    AUTO(strv_free) char **ids = strv_new(); /* The IDs are copied, because the list is borrowed. */

    if (err) {
        sandbox_teardown_on_done(e, err, result);
        return;
    }
    struct rt_container_list list = containers->ops->list(containers, NULL);
    for (size_t i = 0; i < list.len; i++)
        if (str_eq(list.items[i]->sandbox_id, e->id) && (e->remove || list.items[i]->state != RT_CONTAINER_EXITED))
            strv_push(&ids, list.items[i]->id);
    e->pending = strv_len(ids) + 1; /* The extra count is held until all operations have been started. */
    for (char **id = ids; *id; id++)
        if (e->remove)
            (void)containers->ops->remove(containers, *id, &call);
        else
            (void)containers->ops->stop(containers, *id, 0, &call);
    sandbox_teardown_on_container(e, NULL, NULL);
}

void runtime_end_sandbox(const struct rt_runtime *rt, const char *id, bool remove, const struct rt_call *call)
{
    struct sandbox_teardown *e = NEW(struct sandbox_teardown);

    *e = (struct sandbox_teardown){ .runtime = rt, .call = *call, .id = xstrdup(id), .remove = remove };
    (void)rt->sandboxes->ops->stop(rt->sandboxes, id,
                                   &(struct rt_call){ .done = sandbox_teardown_on_stopped, .user = e });
}
