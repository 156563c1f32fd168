/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unlink.c - deletes the interfaces of pods.
 *
 * The kernel removes an interface and announces that within about a millisecond. It responds to the request only some
 * 20 ms later, after an RCU barrier. A pod therefore waits for the announcement, while a worker waits for the response.
 * Deleting many interfaces takes as long as deleting one, so those that arrive meanwhile form the next batch.
 */
#include "base/effect.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "kernel/netlink.h"
#include "pods/bridge/bridge.h"

struct unlink_batch {
    struct worker_job job;
    char **names;
    struct err err;
    /* The worker does not use the following members. */
    struct rt_network *n; /* This is NULL after the network has been freed. */
    struct list ops;      /* The interfaces of these operations may still exist. */
    struct netlink *events;
    struct loop_fd readable;
};

static void unlink_start_batch(struct rt_network *n);

static void unlink_stop_watching(struct unlink_batch *batch)
{
    loop_fd_stop(&batch->readable);
    batch->events = netlink_close(batch->events);
}

static void unlink_end(struct net_op *op, const struct err *err)
{
    list_remove(&op->unlink_node);
    net_mode_end(op, err);
}

static void unlink_on_deleted(void *user, const char *name)
{
    struct unlink_batch *batch = user;
    struct net_op *op;

    list_each(op, &batch->ops, struct net_op, unlink_node)
        if (str_eq(op->link.name, name) && !op->link.egress_bits) {
            unlink_end(op, NULL);
            return;
        }
}

static void unlink_on_readable(struct loop_fd *f, int events)
{
    struct unlink_batch *batch = container_of(f, struct unlink_batch, readable);

    (void)events;
    if (netlink_read_deleted_links(batch->events, unlink_on_deleted, batch) < 0 || list_empty(&batch->ops))
        unlink_stop_watching(batch);
}

static void unlink_run(struct worker_job *job)
{
    struct unlink_batch *batch = container_of(job, struct unlink_batch, job);
    AUTO(netlink_close) struct netlink *nl = NULL;

    if (netlink_open(&nl, &batch->err) < 0)
        return;
    effect("veth removal");
    (void)netlink_delete_links(nl, (const char *const *)batch->names, strv_len(batch->names), &batch->err);
}

/* The response ends all other operations: they have a second interface, theirs did not exist, its announcement was
 * lost, or the request has failed. */
static void unlink_done(struct worker_job *job)
{
    struct unlink_batch *batch = container_of(job, struct unlink_batch, job);

    unlink_stop_watching(batch);
    if (batch->n) {
        batch->n->bridge.unlinking = NULL;
        unlink_start_batch(batch->n);
    }
    while (!list_empty(&batch->ops))
        unlink_end(list_entry(batch->ops.next, struct net_op, unlink_node), &batch->err);
    strv_free(batch->names);
    free(batch);
}

static void unlink_start_batch(struct rt_network *n)
{
    if (n->bridge.unlinking || list_empty(&n->bridge.unlink_waiting))
        return;
    struct unlink_batch *batch = n->bridge.unlinking = NEW(struct unlink_batch);

    batch->n = n;
    batch->names = strv_new();
    list_init(&batch->ops);
    while (!list_empty(&n->bridge.unlink_waiting)) {
        struct net_op *op = list_first(&n->bridge.unlink_waiting, struct net_op, unlink_node);

        list_remove(&op->unlink_node);
        list_push_back(&batch->ops, &op->unlink_node);
        strv_push(&batch->names, op->link.name);
        if (op->link.egress_bits) {
            char queue[BRIDGE_LINK_NAME_BYTES];

            bridge_queue_name(op->link.name, queue);
            strv_push(&batch->names, queue);
        }
    }
    SUBJECT_SCOPE(0); /* The batch is for several pods. */
    loop_fd_init(&batch->readable, n->loop, "deleted interfaces", unlink_on_readable);
    const int fd = netlink_watch_links(&batch->events);
    int r = fd;
    if (fd >= 0)
        r = loop_fd_start(&batch->readable, fd, LOOP_READ);
    if (r < 0)
        unlink_stop_watching(batch);
    worker_submit(n->loop, WORKER_RUNTIME, &batch->job, unlink_run, unlink_done);
}

void bridge_unlink(struct net_op *op)
{
    list_push_back(&op->n->bridge.unlink_waiting, &op->unlink_node);
    unlink_start_batch(op->n);
}

void bridge_unlink_abandon(struct rt_network *n)
{
    if (n->bridge.unlinking)
        n->bridge.unlinking->n = NULL;
}
