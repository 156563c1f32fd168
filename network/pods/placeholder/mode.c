/* SPDX-License-Identifier: Apache-2.0 */
/* mode.c - the network mode in which each pod takes the address of a placeholder pod of the host. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/str.h"
#include "pods/network_internal.h"
#include "pods/transit/transit.h"

static struct rt_network_health placeholders_health(struct rt_network *n)
{
    if (placeholder_pool_size(&n->placeholders) > 0)
        return (struct rt_network_health){ .ready = true };
    return (struct rt_network_health){ .message = "no placeholder pod runs on the host of this virtual node" };
}

static int placeholders_plan(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err)
{
    const struct placeholder *placeholder = placeholder_pool_choose(&n->placeholders);

    if (want->ports.len > 0)
        return err_set(err, -ENOTSUP, "host ports are not supported with placeholder pods");
    if (!placeholder)
        return err_set(err, -ENOSPC, "no placeholder pod is free: %zu run on the host of this virtual node",
                       placeholder_pool_size(&n->placeholders));
    want->placeholder = arena_strdup(arena, placeholder->name);
    transit_plan(want, arena);
    return 0;
}

static int placeholders_attach(const struct net_op *op, struct err *err)
{
    const char *name = net_op_record(op)->placeholder;
    const struct placeholder *placeholder = map_get(&op->n->placeholders.by_name, str_or(name, ""));

    if (!placeholder || placeholder->netns_fd < 0)
        return err_set(err, -ENOENT, "the placeholder pod has ended");

    /* The pool may drop the placeholder meanwhile, so the operation needs its own descriptor. */
    AUTO(close) int netns_fd = fcntl(placeholder->netns_fd, F_DUPFD_CLOEXEC, 0);
    if (netns_fd < 0)
        return err_errno(err, errno, "duplicate the descriptor of a placeholder's network namespace");

    if (transit_attach(op, netns_fd, err) < 0)
        return err_wrap(err, "use the placeholder pod %s", net_op_record(op)->placeholder);
    return 0;
}

const struct network_mode network_placeholders = {
    .name = "placeholders",
    .health = placeholders_health,
    .plan = placeholders_plan,
    .attach = placeholders_attach,
    .detach = transit_detach,
};

/* ---- what the owner sees ---- */

int64_t rt_network_pods_max(const struct rt_network *n)
{
    return n->mode == &network_placeholders ? (int64_t)placeholder_pool_size(&n->placeholders) : -1;
}

bool rt_network_is_lost(const struct rt_network *n, const char *sandbox_id)
{
    const struct network_record *record = network_record_get(&n->records, sandbox_id);

    if (!record || !record->placeholder)
        return false;
    return placeholder_pool_has_lost(&n->placeholders, record->placeholder);
}

void rt_network_on_loss(struct rt_network *n, rt_network_loss_fn fn, void *user)
{
    n->lost = fn;
    n->lost_user = user;
}

void network_on_placeholders_changed(struct placeholder_pool *pool)
{
    struct rt_network *n = container_of(pool, struct rt_network, placeholders);
    const struct network_record *record;

    for (size_t i = 0; n->lost && (record = network_record_next(&n->records, &i));)
        if (rt_network_is_lost(n, record->sandbox_id))
            n->lost(n->lost_user, record->sandbox_id);
    network_changed(n);
}
