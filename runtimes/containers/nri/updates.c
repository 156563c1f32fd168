/* SPDX-License-Identifier: Apache-2.0 */
/* updates.c - runs the updates and evictions of one message. */
#include <errno.h>

#include "base/log.h"
#include "nri_private.h"

struct batch_item {
    struct nri_batch *batch;
    const char *container_id;
    bool ignore_failure, is_prompt;
};

/* As with containerd, a failure is the status of the call, and so the response has no list of failed updates. */
void nri_batch_report(struct nri_batch *batch)
{
    const struct ttrpc_response response = { .status = { batch->err.code ? TTRPC_UNKNOWN : 0, batch->err.msg } };

    if (batch->caller)
        nri_connection_respond(batch->caller, batch->stream, &response);
}

static void nri_batch_fail(struct nri_batch *batch, const char *container_id, const char *message)
{
    if (batch->err.code)
        return;
    (void)err_set(&batch->err, -EIO, "container %.64s: %s", container_id, message);
    log_warn(LOG_MODULE, "a plugin's update has failed", "error=" LOG_Q, LOG_QUOTE(batch->err.msg));
}

static void nri_batch_on_item(void *user, const struct err *err, const void *result)
{
    const struct batch_item *item = user;
    struct nri_batch *batch = item->batch;

    (void)result;
    if (batch->nri)
        batch->nri->updates_len--;
    if (err && !item->ignore_failure)
        nri_batch_fail(batch, item->container_id, err->msg);
    if (item->is_prompt) {
        batch->prompt--;
        if (batch->prompt == 0 && batch->waiter)
            loop_timer_start(batch->waiter, 0);
    }
    batch->pending--;
    if (batch->pending > 0)
        return;
    list_remove(&batch->node);
    nri_batch_report(batch);
    arena_unref(batch->arena);
}

static bool nri_batch_add(struct nri_batch *batch, const char *container_id, bool ignore_failure, struct rt_call *ret)
{
    const struct nri_host *host = &batch->nri->config.host;
    const struct batch_item item = { batch, container_id, ignore_failure, host->is_running(host->user, container_id) };

    if (batch->nri->updates_len == LIMIT_NRI_UPDATES) {
        nri_batch_fail(batch, container_id, "too many updates are in progress");
        return false;
    }
    batch->nri->updates_len++;
    if (item.is_prompt)
        batch->prompt++;
    batch->pending++;
    if (batch->pending == 1) {
        (void)arena_ref(batch->arena);
        list_push_back(&batch->nri->batches, &batch->node);
    }
    *ret = (struct rt_call){ .done = nri_batch_on_item, .user = arena_copy(batch->arena, &item, sizeof(item)) };
    return true;
}

struct nri_batch *nri_batch_start(struct nri *nri, const struct nri_changes *changes, uint64_t message,
                                  struct arena *arena)
{
    const struct nri_host *host = &nri->config.host;
    struct nri_batch *batch = ARENA_NEW(arena, struct nri_batch);
    struct rt_call call;

    batch->nri = nri;
    batch->arena = arena;
    for (size_t i = 0; i < changes->evictions.len; i++) {
        const struct nri_eviction *e = &changes->evictions.items[i];

        if (!nri_batch_add(batch, e->container_id, false, &call))
            break;
        log_info(LOG_MODULE, "a plugin evicts a container", "container=" LOG_Q " reason=" LOG_Q,
                 LOG_QUOTE(e->container_id), LOG_QUOTE(e->reason));
        host->evict(host->user, e->container_id, &call);
    }
    for (size_t i = 0; i < changes->updates.len; i++) {
        const struct nri_update *u = &changes->updates.items[i];

        nri_deliveries_supersede(nri, u, message);
        if (nri_batch_add(batch, u->container_id, u->ignore_failure, &call))
            host->update(host->user, u->container_id, &u->linux_.resources, &call);
    }
    return batch;
}
