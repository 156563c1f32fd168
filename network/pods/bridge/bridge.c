/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge.c - the built-in mode: every pod is a port of one bridge on the node, with an address in each pod CIDR.
 *
 *   attach:  interfaces → host ports
 *   detach:  host ports → interface
 *
 * The address, the interface's name and the ports stand in the record before anything is made.
 */
#include "pods/bridge/bridge.h"

#include <arpa/inet.h> /* before the kernel's headers, which make way for it */
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/program.h"
#include "base/str.h"
#include "kernel/netlink.h"
#include "network/policy.h"
#include "network/routes.h"
#include "network/services.h"
#include "pods/bridge/host.h"
#include "pods/bridge/pod.h"

enum { REPAIR_FAILURES_NOT_READY = 3, REPAIR_RETRY_MS = 500, REPAIR_RETRY_NOT_READY_MS = 5000 };
enum { FORWARD_RULES_RETRIES = 6 }; /* After them, only a change of the firewall causes another attempt. */
enum { CHECK_INTERVAL_MS = 1000 };  /* Pods that start together share one check of the bridge. */

static bool program_exists(const char *program)
{
    AUTO(free) char *path = NULL;

    return program_find(program, NULL, &path, NULL) == 0;
}

static struct rt_network_health bridge_health(struct rt_network *n)
{
    if (n->bridge.hold_reason)
        return (struct rt_network_health){ false, n->bridge.hold_reason };
    if (!n->bridge.has_range && n->bridge.ipv6_error) {
        (void)snprintf(n->message, sizeof(n->message), "bridge network: the only pod CIDR is IPv6, but %s",
                       n->bridge.ipv6_error);
        return (struct rt_network_health){ false, n->message };
    }
    if (!n->bridge.has_range)
        return (struct rt_network_health){ false, "bridge network: no address range yet (the node's spec.podCIDR, or "
                                                  "podCIDR in the configuration)" };
    n->bridge.nft_found = n->bridge.nft_found || program_exists(n->bridge.nft.program);
    if (!n->bridge.nft_found) /* until it is found; if it is removed later, attaching fails */
        return (struct rt_network_health){ false, "bridge network: the program nft was not found (install nftables)" };
    if (n->bridge.repair_failures >= REPAIR_FAILURES_NOT_READY)
        return (struct rt_network_health){ false, n->message };
    return (struct rt_network_health){ true, "" };
}

/* ---- plan ---- */

void bridge_mark_addresses(struct rt_network *n, const struct network_record *r, bool used)
{
    if (!r || !str_eq(r->mode, network_bridge.name))
        return;
    const struct bridge_pod pod = bridge_pod_of(r);
    bridge_allocator_mark(&n->bridge.allocator, &pod.addresses, used);
}

void bridge_release_addresses(struct rt_network *n, const struct network_record *r)
{
    bridge_mark_addresses(n, r, false);
    if (!r || !r->attached || !str_eq(r->mode, network_bridge.name))
        return;
    const struct bridge_pod pod = bridge_pod_of(r);
    bridge_allocator_release(&n->bridge.allocator, &pod.addresses, clock_boot_ms());
}

void rt_network_reserve(struct rt_network *n, const char *pod_uid, struct rt_strings addresses)
{
    const struct bridge_addresses parsed = bridge_addresses_parse(addresses.items, addresses.len);
    if (n->mode == &network_bridge)
        bridge_allocator_reserve(&n->bridge.allocator, pod_uid, &parsed);
}

void rt_network_unreserve(struct rt_network *n, const char *pod_uid)
{
    if (n)
        bridge_allocator_unreserve(&n->bridge.allocator, pod_uid);
}

/* The cursor only delays the reuse of addresses after a restart, so errors and damage are ignored. */
void bridge_load_cursor(struct rt_network *n)
{
    AUTO(buf_done) struct buf text = BUF_INIT(256);

    if (!n->bridge.cursor_path || file_read(AT_FDCWD, n->bridge.cursor_path, &text, NULL) < 0)
        return;
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    const struct bridge_addresses last = bridge_addresses_parse((const char *const *)lines, strv_len(lines));

    memcpy(n->bridge.allocator.last, last.of, sizeof(last.of));
}

static void bridge_save_cursor(const struct rt_network *n)
{
    const char *path = n->bridge.cursor_path;
    AUTO(close) int fd = path ? open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;

    for (int f = 0; fd >= 0 && f < BRIDGE_FAMILIES; f++)
        if (n->bridge.allocator.last[f].len)
            (void)dprintf(fd, "%s\n", IP_ADDRESS_TEXT(&n->bridge.allocator.last[f]));
}

static int bridge_plan(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err)
{
    char *link = arena_alloc(arena, BRIDGE_LINK_NAME_BYTES);
    const char **texts = arena_alloc(arena, BRIDGE_FAMILIES * sizeof(*texts));
    struct bridge_addresses addresses = { 0 };
    if (!n->bridge.has_range)
        return err_set(err, -EAGAIN, "%s", bridge_health(n).message);
    bridge_allocator_expire(&n->bridge.allocator, clock_boot_ms());
    int r = bridge_nft_check(n, want, err);
    if (r == 0)
        r = bridge_allocator_choose(&n->bridge.allocator, &n->bridge.ranges, want->uid, &addresses, err);
    if (r < 0)
        return r;
    for (int i = 0; i < BRIDGE_FAMILIES; i++) {
        const struct ip_address *a = &addresses.of[(n->bridge.ranges.primary + i) % BRIDGE_FAMILIES];
        if (a->len)
            texts[want->addresses.len++] = arena_strdup(arena, IP_ADDRESS_TEXT(a));
    }
    bridge_save_cursor(n);
    bridge_link_name(want->sandbox_id, link);
    want->link = link;
    want->addresses.items = texts;
    return 0;
}

struct rt_strings rt_network_planned_addresses(const struct rt_network *n, const char *sandbox_id)
{
    const struct network_record *r = network_record_get(&n->records, sandbox_id);
    if (!r || !str_eq(r->mode, network_bridge.name))
        return (struct rt_strings){ .len = 0 };
    return (struct rt_strings){ r->addresses.items, r->addresses.len };
}

bool bridge_is_stray(const struct rt_network *n, const struct network_record *r)
{
    for (size_t i = 0; i < r->addresses.len && str_eq(r->mode, network_bridge.name); i++) {
        const struct ip_address address = ip_address_parse(r->addresses.items[i]);
        if (!bridge_ranges_offset(&n->bridge.ranges, &address))
            return true;
    }
    return false;
}

bool bridge_has_strays(const struct rt_network *n)
{
    const struct network_record *r;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (bridge_is_stray(n, r))
            return true;
    return false;
}

/* ---- attach ---- */

static void fill_link(struct net_op *op)
{
    struct rt_network *n = op->n;
    bridge_watch_start(n);
    op->link.bridge = n->bridge.name;
    op->link.forward_rules = n->bridge.forward_rules;
    op->link.mtu = clock_boot_ms() < n->bridge.host_mtu_until_ms ? n->bridge.host_mtu : n->bridge.mtu;
    op->link.finds_mtu = op->link.mtu == 0;
    op->link.host = arena_strdup(op->arena, n->bridge.host);
    op->link.ranges = n->bridge.ranges;
    op->link.route_mtu = n->bridge.tunnel_mtu;
    op->link.serves = n->bridge.serves;
    op->link.filters = n->bridge.wants_filter;
    op->generation = n->bridge.generation;
    op->link.prepare = !n->bridge.link_ready;
    op->link.checks = !op->link.prepare && clock_boot_ms() >= n->bridge.next_check_ms;
    if (op->link.checks)
        n->bridge.next_check_ms = clock_boot_ms() + CHECK_INTERVAL_MS;
    op->link.strays = (op->link.prepare || op->link.checks) && bridge_has_strays(n);
}

static void mapped(struct net_op *op, const struct err *err)
{
    struct network_record r = *network_record_get(&op->n->records, op->sandbox_id);
    r.attached = !err;
    if (!err)
        bridge_allocator_unreserve(&op->n->bridge.allocator, r.uid);
    if (op->link.route_mtu != op->n->bridge.tunnel_mtu)
        bridge_lower_pod_mtu(op->n, &r);
    network_record_put(&op->n->records, &r);
    net_mode_end(op, err);
}

/* The search for the node's MTU visits the interfaces of all pods, so pods that start together share its result. */
enum { HOST_MTU_VALID_MS = 1000 };

static void record_forward_rules_result(struct rt_network *n, const struct err *err)
{
    if (!err->code) {
        n->bridge.forward_rules_failures = 0;
        return;
    }
    if (n->bridge.forward_rules_failures == 0)
        log_warn("network", "cannot add rules for pods to the firewall", "error=" LOG_Q, LOG_QUOTE(err->msg));
    if (n->bridge.forward_rules_failures == FORWARD_RULES_RETRIES)
        return;
    loop_timer_start(&n->bridge.repair_retry,
                     backoff_delay_ms(REPAIR_RETRY_MS, INT32_MAX, (unsigned)n->bridge.forward_rules_failures));
    n->bridge.forward_rules_failures++;
}

static bool is_attached_to_bridge(const struct network_record *r)
{
    return r->attached && r->link && str_eq(r->mode, network_bridge.name);
}

static bool bridge_has_attached_pods(const struct rt_network *n)
{
    const struct network_record *r;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (is_attached_to_bridge(r))
            return true;
    return false;
}

static void bridge_prepared(const struct net_op *op)
{
    struct rt_network *n = op->n;
    if (op->link.finds_mtu && str_eq(op->link.host, n->bridge.host)) {
        n->bridge.host_mtu = op->link.mtu;
        n->bridge.host_mtu_until_ms = clock_boot_ms() + HOST_MTU_VALID_MS;
    }
    if (op->link.prepare) {
        memcpy(n->bridge.enabled_forwarding, op->link.enabled_forwarding, sizeof(n->bridge.enabled_forwarding));
        n->bridge.has_filter |= op->link.filters;
        bridge_localnet_restore(n);
        bridge_monitor_set_bridge(&n->bridge.monitor, op->link.index);
        bridge_monitor_set_checked_rules(&n->bridge.monitor, op->link.legacy_fingerprint);
        record_forward_rules_result(n, &op->link.forward_rules_err);
    }
    if (op->link.was_missing && bridge_has_attached_pods(n)) {
        n->bridge.ports_outdated = true;
        bridge_repair(n);
    } else if (op->link.ports) {
        n->bridge.ports_outdated = false;
    }
    if (op->generation == n->bridge.generation)
        n->bridge.link_ready = true;
}

static void linked(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    struct net_op *op = container_of(l, struct net_op, link);
    if (l->err.code) {
        net_mode_end(op, &l->err);
        return;
    }
    if (l->egress_err.code && log_is_news(clock_boot_ms(), "egress limit"))
        log_warn("network", "pods with NET_ADMIN can remove their egress limit: the kernel lacks ifb, u32 or mirred",
                 "error=" LOG_Q, LOG_QUOTE(l->egress_err.msg));
    bridge_prepared(op);
    bridge_nft_map(op, mapped);
}

static void bridge_attach(struct net_op *op, net_step_fn then)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    op->mode_then = then;
    if (bridge_is_stray(op->n, r)) {
        (void)err_set(&op->link.err, -EAGAIN, "the node's pod CIDR has changed");
        net_mode_end(op, &op->link.err);
        return;
    }
    fill_link(op);
    op->link.name = arena_strdup(op->arena, r->link);
    op->link.netns_path = arena_strdup(op->arena, r->netns_path);
    op->link.ingress_bits = r->ingress_bits;
    op->link.egress_bits = r->egress_bits;
    op->link.addresses = bridge_pod_of(r).addresses;
    bridge_link_submit(&op->link, op->n->loop, linked);
}

/* ---- detach ---- */

static void unmapped(struct net_op *op, const struct err *err)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    if (err) {
        net_mode_end(op, err);
        return;
    }
    op->link.name = arena_strdup(op->arena, r->link);
    op->link.egress_bits = r->egress_bits;
    bridge_unlink(op);
}

static void bridge_detach(struct net_op *op, net_step_fn then)
{
    op->mode_then = then;
    bridge_nft_unmap(op, unmapped);
}

void rt_network_delete_bridge_port(const char *sandbox_id)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct err ignored = ERR_INIT;
    char name[BRIDGE_LINK_NAME_BYTES], queue[BRIDGE_LINK_NAME_BYTES];

    bridge_link_name(sandbox_id, name);
    bridge_queue_name(name, queue);
    if (netlink_open(&nl, &ignored) < 0)
        return;
    (void)netlink_delete_link(nl, name, &ignored);
    (void)netlink_delete_link(nl, queue, &ignored);
}

/* ---- repair ---- */

static void repair_table(struct net_op *op)
{
    if (!op->n->bridge.nft_ready)
        bridge_nft_replace(op, op->mode_then);
    else if (op->n->bridge.peers_outdated)
        bridge_nft_peers(op, op->mode_then);
    else
        net_mode_end(op, NULL);
}

static void bridge_there(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    struct net_op *op = container_of(l, struct net_op, link);
    if (l->err.code) {
        net_mode_end(op, &l->err);
        return;
    }
    bridge_prepared(op);
    repair_table(op);
}

static void list_attached_ports(struct net_op *op)
{
    struct bridge_port *ports = arena_alloc(op->arena, (map_len(&op->n->records) + 1) * sizeof(*ports));
    const struct network_record *r;

    for (size_t i = 0; ports && (r = network_record_next(&op->n->records, &i));)
        if (is_attached_to_bridge(r))
            ports[op->link.ports_len++] =
                (struct bridge_port){ arena_strdup(op->arena, r->link), bridge_pod_of(r).addresses };
    op->link.ports = ports;
}

/* Without a range nothing can be made anew; the kernel's state is unchanged. */
static void bridge_repair_run(struct net_op *op)
{
    op->mode_then = net_op_end;
    if (!op->n->bridge.has_range) {
        net_mode_end(op, NULL);
        return;
    }
    if (!TAKE(op->n->bridge.link_outdated, false) && op->n->bridge.link_ready) {
        repair_table(op);
        return;
    }
    op->n->bridge.link_ready = false;
    fill_link(op);
    op->link.name = NULL;
    if (op->n->bridge.ports_outdated)
        list_attached_ports(op);
    bridge_link_submit(&op->link, op->n->loop, bridge_there);
}

static void start_repair(struct rt_network *n);

static void note_repair_result(struct rt_network *n, const struct err *err)
{
    const bool was_ready = n->bridge.repair_failures < REPAIR_FAILURES_NOT_READY;
    n->bridge.repair_failures = err ? n->bridge.repair_failures + 1 : 0;
    const bool is_ready = n->bridge.repair_failures < REPAIR_FAILURES_NOT_READY;
    if (err) {
        if (n->bridge.repair_failures == 1)
            log_warn("network", "cannot set up the bridge, retrying", "error=" LOG_Q, LOG_QUOTE(err->msg));
        (void)snprintf(n->message, sizeof(n->message), "bridge network: %.200s", err->msg);
        loop_timer_start(&n->bridge.repair_retry, is_ready ? REPAIR_RETRY_MS : REPAIR_RETRY_NOT_READY_MS);
    }
    if (is_ready != was_ready)
        network_changed(n);
}

static void on_repaired(void *user, const struct err *err, const void *result)
{
    struct rt_network *n = user;
    (void)result;
    if (n->closing) {                     /* "repairing" stays set, so that no further repair starts. */
        loop_defer_start(&n->free_later); /* The operation that calls this has not ended yet. */
        return;
    }
    n->bridge.repairing = false;
    note_repair_result(n, err);
    if (!err && !n->bridge.repair_again && TAKE(n->bridge.flows_outdated, false) && map_len(&n->records))
        bridge_sweep_sources(n);
    if (TAKE(n->bridge.repair_again, false))
        start_repair(n);
}

static void start_repair(struct rt_network *n)
{
    struct rt_call call = { .done = on_repaired, .user = n };
    if (TAKE(n->bridge.repairing, true))
        n->bridge.repair_again = true; /* The running repair may have begun before the change. */
    else
        (void)net_op_new(n, "", &call, bridge_repair_run);
}

void bridge_repair(struct rt_network *n)
{
    n->bridge.link_outdated = true;
    start_repair(n);
}

static void on_repair_retry(struct loop_timer *t)
{
    bridge_repair(container_of(t, struct rt_network, bridge.repair_retry));
}

void bridge_repair_init(struct rt_network *n)
{
    loop_timer_init(&n->bridge.repair_retry, n->loop, "bridge repair", on_repair_retry);
}

void rt_network_drain(struct rt_network *n)
{
    if (!n)
        return;
    n->changed = NULL;
    while (n->bridge.repairing && loop_once(n->loop, 100))
        ;
    loop_timer_stop(&n->bridge.repair_retry);
}

/* Without the built-in proxy, the bridge is created for the first pod. */
static bool bridge_is_in_use(const struct rt_network *n)
{
    return n->bridge.link_ready || n->bridge.repairing || n->bridge.serves;
}

void bridge_follow_range(struct rt_network *n)
{
    if (bridge_is_in_use(n))
        bridge_repair(n);
    n->bridge.generation++;
    n->bridge.link_ready = n->bridge.nft_ready = n->bridge.nft_coming = false;
}

void bridge_follow_peers(struct rt_network *n)
{
    n->bridge.peers_outdated = n->bridge.flows_outdated = true;
    if (bridge_is_in_use(n))
        start_repair(n);
}

const struct network_mode network_bridge = {
    .name = "bridge", .health = bridge_health, .plan = bridge_plan, .attach = bridge_attach, .detach = bridge_detach
};

/* ---- uninstall ---- */

int rt_network_uninstall(struct rt_network *n, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(free) char *services = xasprintf("%s" RT_SERVICES_TABLE, n->bridge.table);
    struct netlink_link bridge = { .group = 0 };
    size_t i = 0;

    while (n->operations > 0 && loop_once(n->loop, 100)) /* they could make anew what is removed here */
        ;
    if (network_record_next(&n->records, &i))
        return err_set(err, -EBUSY, "pods are attached to the network");
    loop_timer_stop(&n->bridge.repair_retry);
    if (n->bridge.cursor_path && path_unlink(n->bridge.cursor_path, err) < 0)
        return err->code;
    if (n->mode == &network_cni && n->cni.netns_dir) {
        worker_drain(n->loop);         /* The files of stale attachments are removed in the background. */
        (void)rmdir(n->cni.netns_dir); /* It stays while another program has a namespace or a mount there. */
    }
    if (netlink_open(&nl, err) < 0)
        return err->code;
    /* A guest has no routes: they belong to another agent beside it. */
    if (!n->bridge.guest && rt_routes_uninstall(n->bridge.name, err) < 0)
        return err->code;
    /* The link group marks a bridge that we have made; any other stays. */
    bool ours = netlink_get_link(nl, n->bridge.name, &bridge, NULL) == 0 && bridge_group_is_ours(bridge.group);
    bridge_watch_stop(n);
    /* A saved firewall can have the rules even if the bridge has not been created since the boot. */
    const struct forward_rules none = { .bridge = n->bridge.name, .mode = RT_FORWARD_RULES_NEVER };
    struct err firewall_err = ERR_INIT;
    (void)bridge_host_sync_forward_rules(&none, true, true, &firewall_err);
    if (firewall_err.code)
        log_warn("network", "cannot remove the rules for pods from the firewall", "error=" LOG_Q,
                 LOG_QUOTE(firewall_err.msg));
    if (!ours && !n->bridge.link_ready && !n->bridge.nft_ready)
        return 0; /* neither this process nor the one before has made anything */
    if (rt_policy_uninstall(n, err) < 0)
        return err->code;
    (void)nft_delete_table(NFPROTO_BRIDGE, n->bridge.table); /* a kernel without such tables has none of ours */
    int r = nft_delete_table(NFPROTO_INET, n->bridge.table);
    if (r == 0)
        r = nft_delete_table(NFPROTO_INET, services);
    if (r < 0)
        return err_errno(err, -r, "delete the nftables tables %s", n->bridge.table);
    n->bridge.link_ready = n->bridge.nft_ready = false;
    if (!ours)
        return 0;
    effect("delete bridge");
    if (netlink_delete_link(nl, n->bridge.name, err) < 0)
        return err->code;
    return bridge_host_restore_forwarding(nl, &bridge, err);
}
