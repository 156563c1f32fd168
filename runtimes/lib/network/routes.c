/* SPDX-License-Identifier: Apache-2.0 */
/* routes.c - reads the kernel's routes each time, so there is no state that a crash could lose. */
#include <errno.h>
#include <stdlib.h>

#include "address.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/worker.h"
#include "netlink.h"
#include "network/services.h"

struct routes_job {
    struct worker_job job;
    struct netlink_route *desired;
    size_t desired_len;
    struct err err;
    void (*done)(void *user, const struct err *err);
    void *user;
};

static bool routes_have(const struct netlink_route *routes, size_t len, const struct netlink_route *r)
{
    for (size_t i = 0; i < len; i++)
        if (routes[i].network == r->network && routes[i].prefix_len == r->prefix_len && routes[i].gateway == r->gateway)
            return true;
    return false;
}

/* The old ones first: another gateway for the same range would find it taken. */
static void routes_run(struct worker_job *job)
{
    struct routes_job *j = container_of(job, struct routes_job, job);
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(free) struct netlink_route *there = NULL;
    char network[ADDRESS_TEXT_BYTES], gateway[ADDRESS_TEXT_BYTES];
    size_t there_len = 0;

    if (netlink_open(&nl, &j->err) < 0 || netlink_routes(nl, &there, &there_len, &j->err) < 0)
        return;
    for (size_t i = 0; i < there_len; i++)
        if (!routes_have(j->desired, j->desired_len, &there[i]))
            (void)netlink_delete_route(nl, &there[i]); /* gone already is fine */
    for (size_t i = 0; i < j->desired_len; i++) {
        const struct netlink_route *w = &j->desired[i];
        int r = routes_have(there, there_len, w) ? 0 : netlink_add_route(nl, w);
        if (r == 0 || r == -EEXIST || j->err.code) /* -EEXIST: somebody else has a route there */
            continue;
        address_text(w->network, network);
        address_text(w->gateway, gateway);
        (void)err_errno(&j->err, -r, "route to %s/%u via %s", network, w->prefix_len, gateway);
    }
}

static void routes_done(struct worker_job *job)
{
    struct routes_job *j = container_of(job, struct routes_job, job);

    j->done(j->user, j->err.code ? &j->err : NULL);
    free(j->desired);
    free(j);
}

void rt_routes_set(struct loop *loop, const struct rt_route *routes, size_t len,
                   void (*done)(void *user, const struct err *err), void *user)
{
    struct routes_job *j = NEW(struct routes_job);

    j->desired = xcalloc(len + 1, sizeof(*j->desired));
    j->done = done;
    j->user = user;
    for (size_t i = 0; i < len; i++) {
        struct netlink_route *r = &j->desired[j->desired_len];
        struct address_range range;
        if (address_parse(routes[i].gateway, &r->gateway) < 0 ||
            address_range_parse(routes[i].range, &range, NULL) < 0) {
            if (!j->err.code)
                (void)err_set(&j->err, -EINVAL, "route to %s via %s: not an IPv4 range and an address", routes[i].range,
                              routes[i].gateway);
            continue;
        }
        r->network = range.network;
        r->prefix_len = range.prefix_len;
        j->desired_len++;
    }
    worker_submit(loop, WORKER_RUNTIME, &j->job, routes_run, routes_done);
}
