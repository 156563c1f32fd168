/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge.c - the built-in mode: every pod is a port of one bridge on the node, with an address in each pod CIDR.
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
#include "base/limits.h"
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

/* ---- the interfaces ---- */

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

static void describe_bridge(struct rt_network *n, struct arena *arena, struct bridge_link *l)
{
    l->bridge = n->bridge.name;
    l->forward_rules = n->bridge.forward_rules;
    l->mtu = clock_boot_ms() < n->bridge.host_mtu_until_ms ? n->bridge.host_mtu : n->bridge.mtu;
    l->finds_mtu = l->mtu == 0;
    l->host = arena_strdup(arena, n->bridge.host);
    l->ranges = n->bridge.ranges;
    l->route_mtu = n->bridge.tunnel_mtu;
    l->serves = n->bridge.serves;
    l->filters = n->bridge.wants_filter;
    l->prepare = !n->bridge.link_ready;
    l->checks = !l->prepare && clock_boot_ms() >= n->bridge.next_check_ms;
    if (l->checks)
        n->bridge.next_check_ms = clock_boot_ms() + CHECK_INTERVAL_MS;
    l->strays = (l->prepare || l->checks) && bridge_has_strays(n);
}

static void record_bridge_state(struct rt_network *n, const struct bridge_link *l)
{
    if (l->finds_mtu && str_eq(l->host, n->bridge.host)) {
        n->bridge.host_mtu = l->mtu;
        n->bridge.host_mtu_until_ms = clock_boot_ms() + HOST_MTU_VALID_MS;
    }
    if (l->prepare) {
        memcpy(n->bridge.enabled_forwarding, l->enabled_forwarding, sizeof(n->bridge.enabled_forwarding));
        n->bridge.has_filter |= l->filters;
        bridge_localnet_restore(n);
        bridge_monitor_set_bridge(&n->bridge.monitor, l->index);
        bridge_monitor_set_checked_rules(&n->bridge.monitor, l->legacy_fingerprint);
        record_forward_rules_result(n, &l->forward_rules_err);
    }
    if (l->was_missing && bridge_has_attached_pods(n)) {
        n->bridge.ports_outdated = true;
        bridge_repair(n);
    } else if (l->ports) {
        n->bridge.ports_outdated = false;
    }
}

/* Prepares the bridge if necessary, and creates the interfaces that the caller has described in l. */
static int create_interfaces(struct rt_network *n, struct arena *arena, struct bridge_link *l, struct err *err)
{
    const unsigned generation = n->bridge.generation;

    bridge_watch_start(n);
    describe_bridge(n, arena, l);
    const int r = bridge_link_create(l, err);
    if (r < 0)
        return r;

    if (l->egress_err.code && log_is_news(clock_boot_ms(), "egress limit"))
        log_warn("network", "pods with NET_ADMIN can remove their egress limit: the kernel lacks ifb, u32 or mirred",
                 "error=" LOG_Q, LOG_QUOTE(l->egress_err.msg));
    record_bridge_state(n, l);
    if (generation == n->bridge.generation)
        n->bridge.link_ready = true;
    return 0;
}

/* ---- attach and detach ---- */

static int bridge_attach(const struct net_op *op, struct err *err)
{
    struct rt_network *n = op->n;
    struct network_record record = *net_op_record(op);
    struct bridge_link link = { .name = record.link,
                                .netns_path = record.netns_path,
                                .ingress_bits = record.ingress_bits,
                                .egress_bits = record.egress_bits,
                                .addresses = bridge_pod_of(&record).addresses };

    if (bridge_is_stray(n, &record))
        return err_set(err, -EAGAIN, "the node's pod CIDR has changed");

    int r = create_interfaces(n, op->arena, &link, err);
    if (r < 0)
        return r;

    r = bridge_nft_add_pod(n, &record, err);
    if (r < 0)
        return r;

    record.attached = true;
    bridge_allocator_unreserve(&n->bridge.allocator, record.uid);
    if (link.route_mtu != n->bridge.tunnel_mtu)
        bridge_lower_pod_mtu(n, &record);
    network_record_put(&n->records, &record);
    return 0;
}

static int bridge_detach(const struct net_op *op, struct err *err)
{
    const struct network_record *record = net_op_record(op);

    const int r = bridge_nft_remove_pod(op->n, record, err);
    if (r < 0)
        return r;
    return bridge_unlink(op->n, record, err);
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

static void list_attached_ports(const struct rt_network *n, struct arena *arena, struct bridge_link *l)
{
    struct bridge_port *ports = arena_alloc(arena, (map_len(&n->records) + 1) * sizeof(*ports));
    const struct network_record *r;

    for (size_t i = 0; ports && (r = network_record_next(&n->records, &i));)
        if (is_attached_to_bridge(r))
            ports[l->ports_len++] = (struct bridge_port){ arena_strdup(arena, r->link), bridge_pod_of(r).addresses };
    l->ports = ports;
}

static int repair_interfaces(struct rt_network *n, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_NETWORK_RECORD_BYTES);
    struct bridge_link link = { .name = NULL };

    n->bridge.link_ready = false;
    if (n->bridge.ports_outdated)
        list_attached_ports(n, arena, &link);
    return create_interfaces(n, arena, &link, err);
}

static int repair_once(struct rt_network *n, struct err *err)
{
    if (!n->bridge.has_range) /* Nothing can be created, so the kernel's state stays as it is. */
        return 0;

    if (TAKE(n->bridge.link_outdated, false) || !n->bridge.link_ready) {
        const int r = repair_interfaces(n, err);
        if (r < 0)
            return r;
    }

    if (!n->bridge.nft_ready)
        return bridge_nft_replace(n, err);
    if (n->bridge.peers_outdated)
        return bridge_nft_update_peers(n, err);
    return 0;
}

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

static void repair_until_current(void *user)
{
    struct rt_network *n = user;

    do {
        struct err err = ERR_INIT;
        const int r = repair_once(n, &err);

        if (n->closing)
            break;
        note_repair_result(n, r < 0 ? &err : NULL);
        if (r == 0 && !n->bridge.repair_again && TAKE(n->bridge.flows_outdated, false) && map_len(&n->records))
            bridge_sweep_sources(n);
    } while (TAKE(n->bridge.repair_again, false));

    n->bridge.repair = NULL;
    if (n->closing)
        network_destroy(n);
}

static void start_repair(struct rt_network *n)
{
    if (n->bridge.repair)
        n->bridge.repair_again = true; /* The running repair may have begun before the change. */
    else
        n->bridge.repair = fiber_start_detached(n->loop, "bridge repair", repair_until_current, n);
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
    while (n->bridge.repair && loop_once(n->loop, 100))
        ;
    loop_timer_stop(&n->bridge.repair_retry);
}

/* Without the built-in proxy, the bridge is created for the first pod. */
static bool bridge_is_in_use(const struct rt_network *n)
{
    return n->bridge.link_ready || n->bridge.repair || n->bridge.serves;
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

    /* They could recreate what is removed here. */
    while ((n->operations > 0 || n->bridge.repair) && loop_once(n->loop, 100))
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
