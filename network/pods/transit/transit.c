/* SPDX-License-Identifier: Apache-2.0 */
#include "pods/transit/transit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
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

static int install_source_check(struct rt_network *n, struct err *err)
{
    if (n->has_source_check)
        return 0;

    const int r = nft_apply(&n->bridge.nft, source_check_rules(n->bridge.table), false, err);
    if (r < 0)
        return r;
    n->has_source_check = true;
    return 0;
}

struct transit_creation {
    const char *pod_netns_path;
    struct transit_link link;
    struct netlink_addresses addresses; /* the result */
};

static int create_transit_link(void *user, struct err *err)
{
    struct transit_creation *c = user;
    AUTO(close) int pod_fd = open(c->pod_netns_path, O_RDONLY | O_CLOEXEC);

    if (pod_fd < 0)
        return err_errno(err, errno, "open network namespace %s", c->pod_netns_path);
    c->link.pod_netns_fd = pod_fd;
    return transit_link_create(&c->link, &c->addresses, err);
}

static void record_transit_attachment(const struct net_op *op, const struct netlink_addresses *of_lender)
{
    struct network_record record = *net_op_record(op);
    const char *addresses[ARRAY_LEN(of_lender->items)];

    if (record.addresses.len == 0) {
        for (size_t i = 0; i < of_lender->len; i++)
            addresses[i] = arena_strdup(op->arena, IP_ADDRESS_TEXT(&of_lender->items[i].address));
        record.addresses.items = addresses;
        record.addresses.len = of_lender->len;
    }
    record.attached = true;
    network_record_put(&op->n->records, &record);
}

int transit_attach(const struct net_op *op, int lender_netns_fd, struct err *err)
{
    const struct network_record *record = net_op_record(op);
    struct transit_creation creation = { .pod_netns_path = record->netns_path,
                                         .link = { .name = record->link,
                                                   .nft = op->n->bridge.nft.program,
                                                   .lender_netns_fd = lender_netns_fd,
                                                   .ingress_bits = record->ingress_bits,
                                                   .egress_bits = record->egress_bits } };

    int r = install_source_check(op->n, err);
    if (r < 0)
        return r;

    r = fiber_run_on_worker(WORKER_RUNTIME, create_transit_link, &creation, err);
    if (r < 0)
        return r;

    record_transit_attachment(op, &creation.addresses);
    return 0;
}

/* ---- detach ---- */

static int remove_transit_link(void *name, struct err *err)
{
    return transit_link_remove(name, err);
}

int transit_detach(const struct net_op *op, struct err *err)
{
    char name[IFNAMSIZ];

    transit_link_name(op->sandbox_id, name);
    return fiber_run_on_worker(WORKER_RUNTIME, remove_transit_link, name, err);
}
