/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/transit/transit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "pods/transit/link.h"

bool network_has_transit(const struct rt_network *n)
{
    return n->mode == &network_placeholders || (n->mode == &network_cni && n->cni.host_process);
}

const char *rt_network_pod_links(const struct rt_network *n)
{
    return network_has_transit(n) ? TRANSIT_POD_LINKS : n->bridge.name;
}

void transit_plan(struct network_record *want, struct arena *arena)
{
    char name[IFNAMSIZ];

    transit_link_name(want->sandbox_id, name);
    want->link = arena_strdup(arena, name);
}

/* ---- attach ---- */

struct transit_work {
    struct work work;
    struct net_op *op;
    const char *pod_netns_path;
    struct transit_link link;
    struct netlink_addresses addresses;
};

static int run_transit_create(void *request, struct err *err)
{
    struct transit_work *w = request;
    AUTO(close) int lender_fd = w->link.lender_netns_fd;
    AUTO(close) int pod_fd = open(w->pod_netns_path, O_RDONLY | O_CLOEXEC);

    if (pod_fd < 0)
        return err_errno(err, errno, "open network namespace %s", w->pod_netns_path);
    w->link.lender_netns_fd = lender_fd;
    w->link.pod_netns_fd = pod_fd;
    return transit_link_create(&w->link, &w->addresses, err);
}

static void on_transit_created(void *user, const struct err *err)
{
    const struct transit_work *w = user;
    struct net_op *op = w->op;
    struct network_record record = *network_record_get(&op->n->records, op->sandbox_id);
    const char *addresses[ARRAY_LEN(w->addresses.items)];

    if (!err && record.addresses.len == 0) {
        for (size_t i = 0; i < w->addresses.len; i++)
            addresses[i] = arena_strdup(w->work.arena, IP_ADDRESS_TEXT(&w->addresses.items[i].address));
        record.addresses.items = addresses;
        record.addresses.len = w->addresses.len;
    }
    record.attached = !err;
    network_record_put(&op->n->records, &record);
    op->then(op, err);
}

static void create_transit_link(struct net_op *op)
{
    const struct network_record *record = network_record_get(&op->n->records, op->sandbox_id);
    struct transit_work *w = work_new(sizeof(*w));

    w->op = op;
    w->pod_netns_path = arena_strdup(w->work.arena, record->netns_path);
    w->link = (struct transit_link){ .name = arena_strdup(w->work.arena, record->link),
                                     .nft = arena_strdup(w->work.arena, op->n->bridge.nft.program),
                                     .lender_netns_fd = op->lender_netns_fd,
                                     .ingress_bits = record->ingress_bits,
                                     .egress_bits = record->egress_bits };
    work_start(&w->work, op->n->loop, WORKER_RUNTIME, run_transit_create, on_transit_created, w);
}

static void on_source_check_installed(struct nft_batch *batch, const struct err *err)
{
    struct net_op *op = container_of(batch, struct net_op, nft);

    if (err) {
        (void)close(op->lender_netns_fd);
        op->then(op, err);
        return;
    }
    op->n->has_source_check = true;
    create_transit_link(op);
}

/* The rules know a pod by its address, so it must not use another. IPv6 has no rp_filter. */
static char *source_check_rules(const char *table)
{
    return xasprintf("table inet %s {\n"
                     "chain check-source { type filter hook prerouting priority raw; policy accept; }\n"
                     "}\n"
                     "flush chain inet %s check-source\n"
                     "add rule inet %s check-source iifname \"" TRANSIT_POD_LINKS
                     "\" fib saddr . iif oif missing counter drop\n",
                     table, table, table);
}

void transit_attach(struct net_op *op, int lender_netns_fd, net_step_fn then)
{
    struct rt_network *n = op->n;

    op->then = then;
    op->lender_netns_fd = lender_netns_fd;
    if (n->has_source_check)
        create_transit_link(op);
    else
        nft_run(&n->bridge.nft, &op->nft, source_check_rules(n->bridge.table), on_source_check_installed);
}

/* ---- detach ---- */

static int run_transit_remove(void *request, struct err *err)
{
    const struct transit_work *w = request;

    return transit_link_remove(w->link.name, err);
}

static void on_transit_removed(void *user, const struct err *err)
{
    struct net_op *op = user;

    op->then(op, err);
}

void transit_detach(struct net_op *op, net_step_fn then)
{
    struct transit_work *w = work_new(sizeof(*w));
    char name[IFNAMSIZ];

    transit_link_name(op->sandbox_id, name);
    op->then = then;
    w->link.name = arena_strdup(w->work.arena, name);
    work_start(&w->work, op->n->loop, WORKER_RUNTIME, run_transit_remove, on_transit_removed, op);
}
