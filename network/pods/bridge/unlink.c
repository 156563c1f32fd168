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

struct unlink_request {
    struct list node;
    const struct network_record *record;
    struct err err;
    struct fiber_event end;
};

struct unlink_batch {
    struct list requests; /* Their interfaces may still exist. */
    struct netlink *events;
    struct loop_fd readable;
};

static void unlink_end(struct unlink_request *request, const struct err *err)
{
    list_remove(&request->node);
    err_copy(&request->err, err);
    fiber_event_set(&request->end);
}

/* ---- the announcements ---- */

static void unlink_stop_watching(struct unlink_batch *batch)
{
    loop_fd_stop(&batch->readable);
    batch->events = netlink_close(batch->events);
}

static void unlink_on_deleted(void *user, const char *name)
{
    struct unlink_batch *batch = user;
    struct unlink_request *request;

    list_each(request, &batch->requests, struct unlink_request, node)
        if (str_eq(request->record->link, name) && !request->record->egress_bits)
            unlink_end(request, NULL);
}

static void unlink_on_readable(struct loop_fd *f, int events)
{
    struct unlink_batch *batch = container_of(f, struct unlink_batch, readable);

    (void)events;
    if (netlink_read_deleted_links(batch->events, unlink_on_deleted, batch) < 0 || list_empty(&batch->requests))
        unlink_stop_watching(batch);
}

static void unlink_start_watching(struct unlink_batch *batch)
{
    const int fd = netlink_watch_links(&batch->events);

    loop_fd_init(&batch->readable, fiber_loop(), "deleted interfaces", unlink_on_readable);
    if (fd < 0 || loop_fd_start(&batch->readable, fd, LOOP_READ) < 0)
        unlink_stop_watching(batch);
}

/* ---- the batches ---- */

static void push_interface_names(const struct network_record *r, char ***names)
{
    char queue[BRIDGE_LINK_NAME_BYTES];

    strv_push(names, r->link);
    if (r->egress_bits) {
        bridge_queue_name(r->link, queue);
        strv_push(names, queue);
    }
}

static int delete_interfaces(void *names, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;

    const int r = netlink_open(&nl, err);
    if (r < 0)
        return r;
    effect("veth removal");
    return netlink_delete_links(nl, names, strv_len(names), err);
}

static void unlink_waiting_requests(struct list *waiting)
{
    struct unlink_batch batch = { .requests = LIST_INIT(batch.requests) };
    AUTO(strv_free) char **names = strv_new();
    struct unlink_request *request;
    struct err err = ERR_INIT;

    list_each(request, waiting, struct unlink_request, node) {
        list_remove(&request->node);
        list_push_back(&batch.requests, &request->node);
        push_interface_names(request->record, &names);
    }

    unlink_start_watching(&batch);
    (void)fiber_run_on_worker(WORKER_RUNTIME, delete_interfaces, names, &err);
    unlink_stop_watching(&batch);

    /* The other pods have a second interface, theirs did not exist, its announcement was lost, or the job failed. */
    list_each(request, &batch.requests, struct unlink_request, node)
        unlink_end(request, &err);
}

/* The network may be freed before the last response arrives. */
static void unlink_until_idle(void *user)
{
    struct rt_network *n = user;

    while (!fiber_is_cancelled() && !list_empty(&n->bridge.unlink_waiting))
        unlink_waiting_requests(&n->bridge.unlink_waiting);
}

int bridge_unlink(struct rt_network *n, const struct network_record *r, struct err *err)
{
    struct unlink_request request = { .record = r };

    list_push_back(&n->bridge.unlink_waiting, &request.node);
    if (fiber_group_is_empty(&n->bridge.unlinker)) {
        SUBJECT_SCOPE(0); /* A batch is for several pods. */
        fiber_spawn(&n->bridge.unlinker, n->loop, "unlink", unlink_until_idle, n);
    }

    (void)fiber_event_wait(&request.end);
    err_copy(err, &request.err);
    return request.err.code;
}
