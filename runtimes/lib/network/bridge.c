/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge.c - the built-in mode: every pod is a port of one bridge on the node, with an address of the node's range.
 *
 *   attach:  interfaces → host ports
 *   detach:  host ports → interface
 *
 * The address, the interface's name and the ports stand in the record before anything is made.
 */
#include "bridge.h"

#include <arpa/inet.h> /* before the kernel's headers, which make way for it */
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/program.h"
#include "base/str.h"
#include "netlink.h"
#include "network/services.h"

static bool program_exists(const char *program)
{
    AUTO(free) char *path = NULL;

    return program_find(program, NULL, &path, NULL) == 0;
}

static struct rt_network_health bridge_health(struct rt_network *n)
{
    if (!n->bridge.has_range)
        return (struct rt_network_health){ false, "bridge network: no address range yet (the node's spec.podCIDR, or "
                                                  "podCIDR in the configuration)" };
    n->bridge.nft_found = n->bridge.nft_found || program_exists(n->bridge.nft.program);
    if (!n->bridge.nft_found) /* until it is found; if it is removed later, attaching fails */
        return (struct rt_network_health){ false, "bridge network: the program nft was not found (install nftables)" };
    return (struct rt_network_health){ true, "" };
}

static int compare_addresses(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* The address behind the last one that was assigned; after a start that is the highest one in use. */
static int choose_address(struct rt_network *n, uint32_t *ret, struct err *err)
{
    if (n->bridge.last_address < n->bridge.last_free_address) {
        *ret = ++n->bridge.last_address;
        return 0;
    }
    AUTO(free) uint32_t *used = xcalloc(map_len(&n->records) + 1, sizeof(*used));
    const struct network_record *r;
    size_t len = 0;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (str_eq(r->mode, network_bridge.name) && r->addresses.len > 0 &&
            address_parse(r->addresses.items[0], &used[len]) == 0)
            len++;
    qsort(used, len, sizeof(*used), compare_addresses);
    uint32_t last = n->bridge.last_address || len == 0 ? n->bridge.last_address : used[len - 1];
    if (address_next(&n->bridge.range, used, len, last, ret) < 0)
        return err_set(err, -ENOSPC, "no address is left in the node's range (%zu in use)", len);
    n->bridge.last_address = *ret;
    n->bridge.last_free_address = n->bridge.range.last;
    for (size_t i = 0; i < len; i++)
        if (used[i] > *ret && used[i] <= n->bridge.last_free_address)
            n->bridge.last_free_address = used[i] - 1;
    return 0;
}

static int bridge_plan(struct rt_network *n, struct network_record *want, struct arena *arena, struct err *err)
{
    char *text = arena_alloc(arena, ADDRESS_TEXT_BYTES);
    char *link = arena_alloc(arena, BRIDGE_LINK_NAME_BYTES);
    const char **addresses = arena_alloc(arena, sizeof(*addresses));
    uint32_t address = 0;
    if (!n->bridge.has_range)
        return err_set(err, -EAGAIN, "%s", bridge_health(n).message);
    int r = bridge_nft_check(n, want, err);
    if (r == 0)
        r = choose_address(n, &address, err);
    if (r < 0)
        return r;
    address_text(address, text);
    bridge_link_name(want->sandbox_id, link);
    addresses[0] = text;
    want->link = link;
    want->addresses.items = addresses;
    want->addresses.len = 1;
    return 0;
}

/* A pod's address, if it is of an older range; 0: it is not. */
static uint32_t stray_address(const struct rt_network *n, const struct network_record *r)
{
    const struct address_range *range = &n->bridge.range;
    uint32_t address;
    if (!str_eq(r->mode, network_bridge.name) || r->addresses.len == 0 ||
        address_parse(r->addresses.items[0], &address) < 0)
        return 0;
    return address < range->first || address > range->last ? address : 0;
}

size_t bridge_strays(const struct rt_network *n, uint32_t **ret)
{
    const struct network_record *r;
    size_t len = 0, cap = 0;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));) {
        uint32_t address = stray_address(n, r);
        if (address && ret) {
            *ret = xgrow(*ret, &cap, len + 1, sizeof(**ret));
            (*ret)[len] = address;
        }
        len += address != 0;
    }
    return len;
}

void bridge_follow_range(struct rt_network *n)
{
    n->bridge.generation++;
    n->bridge.last_free_address = 0;
    n->bridge.nft_ready = n->bridge.nft_coming = false;
    if (TAKE(n->bridge.link_ready, false) || n->bridge.repairing || n->bridge.serves)
        bridge_repair(n);
}

void rt_services_enable_forwarding(struct rt_network *n)
{
    n->bridge.serves = true;
    if (n->bridge.has_range && !n->bridge.link_ready && !n->bridge.repairing)
        bridge_repair(n);
}

static void fill_link(struct net_op *op)
{
    struct rt_network *n = op->n;
    op->link.bridge = n->bridge.name;
    op->link.mtu = clock_boot_ms() < n->bridge.host_mtu_until_ms ? n->bridge.host_mtu : n->bridge.mtu;
    op->link.finds_mtu = op->link.mtu == 0;
    op->link.host = arena_strdup(op->arena, n->bridge.host);
    op->link.range = n->bridge.range;
    op->link.prepare = !n->bridge.link_ready;
    op->link.strays = op->link.prepare && bridge_strays(n, NULL) > 0;
}

/* ---- attach ---- */

static void mapped(struct net_op *op, const struct err *err)
{
    struct network_record r = *network_record_get(&op->n->records, op->sandbox_id);
    r.attached = !err;
    network_record_put(&op->n->records, &r);
    net_mode_end(op, err);
}

/* The search for the node's MTU visits the interfaces of all pods, so pods that start together share its result. */
enum { HOST_MTU_VALID_MS = 1000 };

static void bridge_prepared(const struct net_op *op)
{
    struct rt_network *n = op->n;
    if (op->link.finds_mtu && str_eq(op->link.host, n->bridge.host)) {
        n->bridge.host_mtu = op->link.mtu;
        n->bridge.host_mtu_until_ms = clock_boot_ms() + HOST_MTU_VALID_MS;
    }
    if (op->link.group)
        n->bridge.router = op->link.group == BRIDGE_GROUP_OF_ROUTER;
    if (memcmp(&op->link.range, &n->bridge.range, sizeof(n->bridge.range)) == 0) /* it may have changed meanwhile */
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
    bridge_prepared(op);
    bridge_nft_map(op, mapped);
}

static void bridge_attach(struct net_op *op, net_step_fn then)
{
    const struct network_record *r = network_record_get(&op->n->records, op->sandbox_id);
    op->mode_then = then;
    fill_link(op);
    op->link.name = arena_strdup(op->arena, r->link);
    op->link.netns_path = arena_strdup(op->arena, r->netns_path);
    op->link.ingress_bits = r->ingress_bits;
    op->link.egress_bits = r->egress_bits;
    (void)address_parse(r->addresses.items[0], &op->link.address);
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
    char name[BRIDGE_LINK_NAME_BYTES];

    bridge_link_name(sandbox_id, name);
    if (netlink_open(&nl, &ignored) == 0)
        (void)netlink_delete_link(nl, name, &ignored);
}

/* ---- repair ---- */

static void bridge_there(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    struct net_op *op = container_of(l, struct net_op, link);
    if (l->err.code) {
        net_mode_end(op, &l->err);
        return;
    }
    bridge_prepared(op);
    if (op->n->bridge.nft_ready)
        net_mode_end(op, NULL);
    else
        bridge_nft_replace(op, op->mode_then);
}

/* Without a range nothing can be made anew; the kernel's state is unchanged. */
void bridge_repair_run(struct net_op *op)
{
    op->mode_then = net_op_end;
    if (!op->n->bridge.has_range) {
        net_mode_end(op, NULL);
        return;
    }
    op->n->bridge.link_ready = false;
    fill_link(op);
    op->link.name = NULL;
    bridge_link_submit(&op->link, op->n->loop, bridge_there);
}

const struct network_mode network_bridge = {
    .name = "bridge", .health = bridge_health, .plan = bridge_plan, .attach = bridge_attach, .detach = bridge_detach
};

/* ---- uninstall ---- */

int rt_network_uninstall(struct rt_network *n, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(free) struct netlink_route *routes = NULL;
    AUTO(free) char *services = xasprintf("%s" RT_SERVICES_TABLE, n->bridge.table);
    struct netlink_link bridge = { .group = 0 };
    size_t i = 0, routes_len = 0;

    while (n->operations > 0 && loop_once(n->loop, 100)) /* they could make anew what is removed here */
        ;
    if (network_record_next(&n->records, &i))
        return err_set(err, -EBUSY, "pods are attached to the network");
    if (n->mode == &network_cni && n->cni.netns_dir) {
        worker_drain(n->loop);         /* The files of stale attachments are removed in the background. */
        (void)rmdir(n->cni.netns_dir); /* It stays while another program has a namespace or a mount there. */
    }
    if (netlink_open(&nl, err) < 0)
        return err->code;
    /* A guest has no routes: they belong to another agent beside it. */
    if (!n->bridge.guest && netlink_routes(nl, &routes, &routes_len, err) < 0)
        return err->code;
    for (i = 0; i < routes_len; i++)
        (void)netlink_delete_route(nl, &routes[i]); /* gone already is fine */
    /* The link group marks a bridge that we have made; any other stays. */
    bool ours = netlink_get_link(nl, n->bridge.name, &bridge, NULL) == 0 && bridge_group_is_ours(bridge.group);
    if (!ours && !n->bridge.link_ready && !n->bridge.nft_ready)
        return 0; /* neither this process nor the one before has made anything */
    bridge_watch_stop(n);
    docker_forget_bridge(n->bridge.name);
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
    return bridge_link_restore_forwarding(nl, bridge.group, err);
}

/* ---- links ---- */

/*
 * A worker makes the bridge and a pod's pair of interfaces.
 *
 * The pair is made in one request, its inner end directly in the pod's namespace under its final name, the outer one a
 * port of the bridge: at no moment is there a half-made interface under a name that is not recorded.
 *
 * Hardware addresses are made from IP addresses (locally administered, 02:4f:…), so that a pod that gets an address
 * again looks the same to its neighbours' caches, and the bridge keeps its own whatever its ports are.
 */

enum { MTU_USUAL = 1500 };
#define FORWARD       "/proc/sys/net/ipv4/ip_forward"
#define POD_INTERFACE "eth0"

void bridge_link_name(const char *sandbox_id, char out[BRIDGE_LINK_NAME_BYTES])
{
    uint64_t h = str_hash(sandbox_id, strlen(sandbox_id));
    (void)snprintf(out, BRIDGE_LINK_NAME_BYTES, RT_NETWORK_LINK_PREFIX "%012" PRIx64,
                   (h ^ h >> 48) & UINT64_C(0xffffffffffff));
}

static void mac_of(uint32_t address, uint8_t mac[6])
{
    mac[0] = 0x02;
    mac[1] = 0x4f;
    for (int i = 0; i < 4; i++)
        mac[2 + i] = (uint8_t)(address >> (24 - 8 * i));
}

/* This network is IPv4 only: the kernel's own IPv6, which would accept any pod as a router, is turned off before a link
 * comes up. A kernel without IPv6 has no such file.
 *
 * disable_ipv6 is for the bridge alone: writing it takes the lock of all interfaces by trying again and again, which
 * lasts for seconds while many come and go. A port of a bridge receives no packets itself. */
static int set_ipv6(const char *link, const char *name, const char *value, struct err *err)
{
    AUTO(free) char *path = xasprintf("/proc/sys/net/ipv6/conf/%s/%s", link, name);
    return path_presence(path, NULL) != PATH_ABSENT ? file_write_value(AT_FDCWD, path, value, err) : 0;
}

static int is_forwarding(bool *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16);
    int r = file_read(AT_FDCWD, FORWARD, &text, err);
    *ret = r == 0 && buf_str(&text)[0] == '1';
    return r;
}

/* Forwarding belongs to the machine, not to one bridge: the link group of our bridges stores whether it was on before
 * the first of them, and goes with them. */
int bridge_link_restore_forwarding(struct netlink *nl, uint32_t group, struct err *err)
{
    struct netlink_bridges others;
    int r = netlink_bridges(nl, group, &others, err);
    if (r < 0 || group != BRIDGE_GROUP_OF_HOST || others.in_group || others.foreign)
        return r;
    effect("ip_forward back");
    return file_write_value(AT_FDCWD, FORWARD, "0", err);
}

/* An address in an older range keeps packets for that range on this node, even if another node has it by now: so it
 * stays only as long as the last pods of that range. On a bridge that we have not made it may be somebody else's. */
static int leave_old_ranges(const struct bridge_link *l, struct netlink *nl, int index, struct err *err)
{
    AUTO(free) char *notify = xasprintf("/proc/sys/net/ipv4/conf/%s/arp_notify", l->bridge);
    struct ifaddrs *all = NULL;
    struct netlink_link bridge;
    uint8_t mac[NETLINK_MAC_BYTES];
    int r = netlink_get_link(nl, l->bridge, &bridge, err);
    if (r < 0 || !bridge_group_is_ours(bridge.group))
        return r;
    if (getifaddrs(&all) < 0)
        return err_errno(err, errno, "list addresses");
    for (const struct ifaddrs *i = all; i && r == 0; i = i->ifa_next) {
        const struct sockaddr_in *a = (const void *)i->ifa_addr;
        if (a && a->sin_family == AF_INET && str_eq(i->ifa_name, l->bridge) &&
            ntohl(a->sin_addr.s_addr) != l->range.gateway)
            r = netlink_delete_address(nl, index, ntohl(a->sin_addr.s_addr), err);
    }
    freeifaddrs(all);
    /* A pod may get the IP address that the bridge's hardware address was made from. The kernel announces the change.
     * */
    mac_of(l->range.gateway, mac);
    if (r < 0 || memcmp(bridge.mac, mac, sizeof(mac)) == 0)
        return r;
    r = file_write_value(AT_FDCWD, notify, "1", err);
    return r < 0 ? r : netlink_set_mac(nl, index, mac, err);
}

static int make_bridge(const struct bridge_link *l, struct netlink *nl, int *ret_index, struct err *err)
{
    struct netlink_bridges others;
    uint8_t mac[6];
    bool forwards = false;
    struct netlink_link existing;
    int r = netlink_get_link(nl, l->bridge, &existing, NULL);
    *ret_index = existing.index;
    if (r < 0) {
        if (netlink_bridges(nl, BRIDGE_GROUP_OF_HOST, &others, err) < 0 || is_forwarding(&forwards, err) < 0)
            return err->code;
        mac_of(l->range.gateway, mac);
        effect("bridge");
        r = netlink_add_bridge(nl, l->bridge, mac, l->mtu,
                               forwards && !others.in_group ? BRIDGE_GROUP_OF_ROUTER : BRIDGE_GROUP_OF_HOST, err);
        if (r < 0 && r != -EEXIST)
            return r;
        err_clear(err);
        r = netlink_index(nl, l->bridge, ret_index, err);
    }
    if (r == 0)
        r = set_ipv6(l->bridge, "disable_ipv6", "1", err);
    /* Without a querier the bridge floods multicast anyway, and snooping restarts the timers of all ports whenever one
     * port comes up. */
    if (r == 0)
        r = netlink_disable_snooping(nl, *ret_index, err);
    if (r == 0)
        r = netlink_set_up(nl, *ret_index, err);
    if (r == 0)
        r = netlink_add_address(nl, *ret_index, l->range.gateway, l->range.prefix_len, err);
    if (r == 0 && !l->strays)
        r = leave_old_ranges(l, nl, *ret_index, err);
    if (r == 0)
        r = is_forwarding(&forwards, err);
    if (r < 0 || forwards)
        return r;
    effect("ip_forward");
    return file_write_value(AT_FDCWD, FORWARD, "1", err);
}

static int find_bridge(struct bridge_link *l, struct netlink *nl, int *ret_index, struct err *err)
{
    struct netlink_link bridge;
    if (!l->prepare && netlink_index(nl, l->bridge, ret_index, NULL) == 0)
        return 0;
    int r = make_bridge(l, nl, ret_index, err);
    if (r == 0) {
        docker_admit_bridge(l->bridge);
        r = netlink_get_link(nl, l->bridge, &bridge, err);
    }
    if (r == 0)
        l->group = bridge.group;
    return r;
}

static int set_up_inside(const struct bridge_link *l, int netns, struct err *err)
{
    AUTO(netlink_close) struct netlink *pod = NULL;
    int lo, eth, r = netlink_open_in(netns, &pod, err);
    if (r == 0)
        r = netlink_index(pod, "lo", &lo, err);
    if (r == 0)
        r = netlink_set_up(pod, lo, err);
    if (r == 0)
        r = netlink_index(pod, POD_INTERFACE, &eth, err);
    if (r == 0)
        r = netlink_add_address(pod, eth, l->address, l->range.prefix_len, err);
    if (r == 0 && l->egress_bits)
        r = netlink_limit_rate(pod, eth, l->egress_bits, err);
    if (r == 0)
        r = netlink_set_up(pod, eth, err);
    if (r == 0)
        r = netlink_add_default_route(pod, eth, l->range.gateway, err);
    if (r == 0)
        r = netlink_wait_up(pod, POD_INTERFACE, err);
    return r;
}

static int bridge_link_attach(const struct bridge_link *l, struct netlink *nl, int bridge, struct err *err)
{
    uint8_t mac[6];
    int port;
    AUTO(close) int netns = open(l->netns_path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        return err_errno(err, errno, "open network namespace %s", l->netns_path);
    mac_of(l->address, mac);
    struct netlink_veth veth = { .name = l->name,
                                 .bridge_index = bridge,
                                 .peer_name = POD_INTERFACE,
                                 .peer_mac = mac,
                                 .peer_netns_fd = netns,
                                 .mtu = l->mtu };
    effect("veth");
    int r = netlink_add_veth(nl, &veth, err);
    if (r == 0)
        r = netlink_index(nl, l->name, &port, err);
    if (r == 0)
        r = netlink_set_port(nl, port, mac, err);
    if (r == 0 && l->ingress_bits)
        r = netlink_limit_rate(nl, port, l->ingress_bits, err);
    if (r == 0)
        r = set_ipv6(l->name, "accept_ra", "0", err);
    if (r == 0)
        r = netlink_disable_ipv6_address(nl, port, err);
    if (r == 0)
        r = netlink_set_up(nl, port, err);
    if (r == 0)
        r = set_up_inside(l, netns, err);
    if (r == 0)
        r = netlink_wait_up(nl, l->name, err);
    return r < 0 ? r : netlink_wait_up(nl, l->bridge, err); /* it came up with its first port */
}

static void bridge_link_on_worker(struct worker_job *job)
{
    struct bridge_link *l = container_of(job, struct bridge_link, job);
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct err err = ERR_INIT;
    int bridge = 0, r = netlink_open(&nl, &err);
    if (r == 0) {
        /* Packets of pods leave by the machine's link. Too large ones are lost where firewalls drop the ICMP errors
         * about them. */
        if (l->finds_mtu)
            l->mtu = netlink_mtu_at(nl, l->host, MTU_USUAL);
        r = find_bridge(l, nl, &bridge, &err);
    }
    if (r == 0 && l->name)
        r = bridge_link_attach(l, nl, bridge, &err);
    if (r < 0)
        err_copy(&l->err, &err);
}

void bridge_link_submit(struct bridge_link *l, struct loop *loop, worker_fn done)
{
    err_clear(&l->err);
    worker_submit(loop, WORKER_RUNTIME, &l->job, bridge_link_on_worker, done);
}
