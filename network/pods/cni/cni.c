/* SPDX-License-Identifier: Apache-2.0 */
/* cni.c - the cni mode: the plugins that /etc/cni/net.d configures make the node's network. */
#include "pods/cni/cni.h"

#include <errno.h>
#include <fcntl.h>

#include "base/mem.h"
#include "base/str.h"
#include "kernel/netlink.h"
#include "pods/cni/records.h"
#include "pods/network_internal.h"
#include "pods/transit/transit.h"

static struct rt_network_health cni_health(struct rt_network *n)
{
    const struct cni_found *found = &n->cni.watch.found;
    if (found->arena)
        return (struct rt_network_health){ n->cni.status.failure.code == 0, n->cni.status.failure.msg };
    (void)snprintf(n->message, sizeof(n->message), "cni plugin not initialized: %.900s", found->message);
    return (struct rt_network_health){ false, n->message };
}

static int cni_plan(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err)
{
    struct rt_network_health h = cni_health(n);
    if (!h.ready)
        return err_set(err, -EAGAIN, "%s", h.message);
    want->cni_config = n->cni.watch.found.config->text;
    if (network_has_transit(n))
        transit_plan(want, arena);
    return 0;
}

/* ---- attach ---- */

struct pod_namespaces {
    const char *own;
    const char *named;    /* as in cni/netns.h; NULL: there is none */
    bool named_is_lender; /* It is a new namespace, and not a second mount of the pod's own. */
};

/* Does the job of the loopback plugin, without a program. */
static int set_loopback_up(void *user, struct err *err)
{
    const struct pod_namespaces *ns = user;
    AUTO(netlink_close) struct netlink *pod = NULL;
    int lo = 0;

    AUTO(close) int netns_fd = open(ns->own, O_RDONLY | O_CLOEXEC);
    if (netns_fd < 0)
        return err_errno(err, errno, "open network namespace %s", ns->own);
    int r = netlink_open_in(netns_fd, &pod, err);
    if (r < 0)
        return r;
    r = netlink_index(pod, "lo", &lo, err);
    if (r < 0)
        return r;
    return netlink_set_up(pod, lo, err);
}

static int add_named_namespace(void *user, struct err *err)
{
    const struct pod_namespaces *ns = user;

    return cni_netns_add(ns->named_is_lender ? NULL : ns->own, ns->named, err);
}

/* Runs ADD, and puts its result into the record. */
static int add_with_plugins(const struct net_op *op, const struct cni_config *config, const char *netns_path,
                            struct err *err)
{
    struct network_record record = *net_op_record(op);
    AUTO(cni_chain_done) struct cni_chain chain = cni_chain_prepare(op->n, CNI_ADD, config, &record);
    const struct json_raw *result = &chain.request.prev_result;
    struct rt_strings addresses;

    chain.request.netns_path = netns_path;
    int r = cni_chain_run(&chain, err);
    if (r < 0) {
        /* This stays in memory. After a restart, the DEL of every plugin must succeed. */
        record.cni_unused_plugins = (int32_t)chain.unused_plugins;
        network_record_put(&op->n->records, &record);
        return r;
    }

    r = cni_result_addresses(result->text, result->len, chain.arena, &addresses, err);
    if (r < 0)
        return r;
    record.addresses.items = addresses.items;
    record.addresses.len = addresses.len;
    record.cni_result = *result;
    record.attached = !network_has_transit(op->n);
    network_record_put(&op->n->records, &record);
    return 0;
}

static int attach_to_lender(const struct net_op *op, const char *lender_path, struct err *err)
{
    AUTO(close) int lender_fd = open(lender_path, O_RDONLY | O_CLOEXEC);

    if (lender_fd < 0)
        return err_errno(err, errno, "open network namespace %s", lender_path);
    return transit_attach(op, lender_fd, err);
}

static int cni_attach(const struct net_op *op, struct err *err)
{
    struct rt_network *n = op->n;
    const struct network_record *planned = net_op_record(op);
    struct pod_namespaces ns = { .own = planned->netns_path,
                                 .named = cni_netns_path(op->arena, n->cni.netns_dir, op->sandbox_id),
                                 .named_is_lender = network_has_transit(n) };
    struct cni_config config;

    int r = cni_config_parse(planned->cni_config.text, planned->cni_config.len, op->arena, &config, err);
    if (r < 0)
        return r;

    r = fiber_run_on_worker(WORKER_RUNTIME, set_loopback_up, &ns, err);
    if (r < 0)
        return r;

    cni_collect_before_add(n, planned);
    r = cni_record_save(n, planned, err);
    if (r < 0)
        return r;

    if (ns.named) {
        r = fiber_run_on_worker(WORKER_RUNTIME, add_named_namespace, &ns, err);
        if (r < 0)
            return r;
    }

    r = add_with_plugins(op, &config, str_or(ns.named, ns.own), err);
    if (r < 0) {
        cni_collect_hurry(n); /* A stale attachment may hold the last address. */
        return r;
    }

    if (ns.named_is_lender) {
        r = attach_to_lender(op, ns.named, err);
        if (r < 0)
            return r;
    }

    /* The file from before the ADD is enough for a DEL. */
    (void)cni_record_save(n, net_op_record(op), &(struct err)ERR_INIT);
    return 0;
}

/* ---- detach ---- */

/* The sandboxes of earlier releases have no named namespace, so their DEL gets the same path as their ADD did. */
static const char *netns_for_del(const struct net_op *op)
{
    const char *named = cni_netns_path(op->arena, op->n->cni.netns_dir, op->sandbox_id);
    const char *own = op->netns_path ? op->netns_path : net_op_record(op)->netns_path;

    if (cni_netns_exists(named))
        return named;
    if (network_has_transit(op->n)) /* The plugins have never seen the pod's own namespace. */
        return "";
    return cni_netns_exists(own) ? own : "";
}

static int run_del(const struct net_op *op, const struct cni_config *config, size_t unused_plugins, struct err *err)
{
    AUTO(cni_chain_done) struct cni_chain chain = cni_chain_prepare(op->n, CNI_DEL, config, net_op_record(op));

    chain.request.netns_path = netns_for_del(op);
    chain.unused_plugins = unused_plugins;
    return cni_chain_run(&chain, err);
}

static int delete_with_plugins(const struct net_op *op, struct err *err)
{
    const struct network_record *record = net_op_record(op);
    struct cni_config recorded;

    if (cni_config_parse(record->cni_config.text, record->cni_config.len, op->arena, &recorded, err) < 0)
        return err_wrap(err, "network record of sandbox %s", op->sandbox_id);

    const int r = run_del(op, &recorded, (size_t)record->cni_unused_plugins, err);
    if (r == 0)
        return 0;

    /* A plugin may have been uninstalled since the ADD, or its configuration may have been corrected. */
    AUTO(cni_found_done) struct cni_found active = cni_found_ref(&op->n->cni.watch.found);
    if (!active.arena || str_eq(active.config->text.text, record->cni_config.text))
        return r;
    err_clear(err);
    return run_del(op, active.config, 0, err);
}

static int cni_detach(const struct net_op *op, struct err *err)
{
    int r;

    if (network_has_transit(op->n)) {
        r = transit_detach(op, err);
        if (r < 0)
            return r;
    }

    cni_collect_before_del(op->n);
    r = delete_with_plugins(op, err);
    if (r < 0)
        return r;

    cni_collect_after_del(op->n, op->sandbox_id);
    return cni_record_remove(op->n, op->sandbox_id, err);
}

const struct network_mode network_cni = {
    .name = "cni", .health = cni_health, .plan = cni_plan, .attach = cni_attach, .detach = cni_detach
};
