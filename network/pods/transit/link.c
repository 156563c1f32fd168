/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of each veth pair have the same MAC address, and a permanent neighbour with it as their gateway. */
#include "pods/transit/link.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/rtnetlink.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/effect.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "kernel/netlink_policy_route.h"
#include "kernel/netlink_route.h"
#include "kernel/netlink_tc.h"
#include "network/network.h"
#include "pods/bridge/range.h"

#define POD_INTERFACE "eth0" /* also that of the lender, as with every CRI runtime */
#define TO_NODE       "to-node"
#define SYSCTL        "/proc/sys/net/"

enum { FIRST_TABLE = 1000, FORWARD_METRIC = 1, FALLBACK_METRIC = 2 };

struct transit {
    const struct transit_link *link;
    char uplink_name[IFNAMSIZ];
    struct netlink *lender, *node, *pod;
    int lender_interface;
    struct bridge_addresses addresses; /* the first of each family */
    struct rt_mac mac;
    uint32_t link_mtu, route_mtu;
};

static void transit_done(struct transit *t)
{
    netlink_close(t->lender);
    netlink_close(t->node);
    netlink_close(t->pod);
}
DEFINE_CLEANUP_DONE(struct transit, transit_done)

void transit_link_name(const char *sandbox_id, char out[IFNAMSIZ])
{
    const uint64_t hash = str_hash(sandbox_id, strlen(sandbox_id));

    (void)snprintf(out, IFNAMSIZ, RT_NETWORK_LINK_PREFIX "p%011" PRIx64, (hash ^ hash >> 44) & UINT64_C(0xfffffffffff));
}

static void uplink_name_of(const char *name, char out[IFNAMSIZ])
{
    (void)snprintf(out, IFNAMSIZ, "%s", name);
    out[strlen(RT_NETWORK_LINK_PREFIX)] = 'u';
}

static struct ip_address gateway_for(const struct ip_address *address)
{
    static const struct ip_address ipv4 = { 4, { 169, 254, 1, 1 } };
    static const struct ip_address ipv6 = { 16, { 0xfe, 0x80, [15] = 1 } };

    return address->len == ipv4.len ? ipv4 : ipv6;
}

/* ---- sysctls ---- */

struct sysctl_setting {
    const char *path; /* NULL ends a list. */
    char value;
};

struct sysctl_request {
    int netns_fd; /* -1: our own namespace */
    const struct sysctl_setting *next;
};

/* This runs in a child process, because /proc/sys/net shows the namespace of its reader. */
static int write_sysctls_in_child(void *arg)
{
    struct sysctl_request *request = arg;

    if (request->netns_fd >= 0 && setns(request->netns_fd, CLONE_NEWNET) < 0)
        return -errno;
    for (; request->next->path; request->next++) {
        AUTO(close) int fd = open(request->next->path, O_WRONLY | O_CLOEXEC);

        if (fd < 0 || write(fd, &request->next->value, 1) < 0)
            return -errno;
    }
    return 0;
}

static int write_sysctls(int netns_fd, const struct sysctl_setting *settings, struct err *err)
{
    struct sysctl_request request = { .netns_fd = netns_fd, .next = settings };
    int result = 0;

    effect("forwarding settings");
    if (proc_call(write_sysctls_in_child, &request, &result, err) < 0)
        return err->code;
    return result < 0 ? err_errno(err, -result, "write %s", request.next->path) : 0;
}

static int enable_forwarding(const struct transit *t, struct err *err)
{
    static const struct sysctl_setting node_ipv4[] = { { SYSCTL "ipv4/ip_forward", '1' }, { NULL, 0 } };
    static const struct sysctl_setting node_ipv6[] = { { SYSCTL "ipv6/conf/all/forwarding", '1' }, { NULL, 0 } };
    static const struct sysctl_setting lender_ipv4[] = {
        { SYSCTL "ipv4/ip_forward", '1' },
        { SYSCTL "ipv4/conf/" TO_NODE "/accept_local", '1' }, /* The pod sends from the lender's address. */
        { SYSCTL "ipv4/conf/" POD_INTERFACE "/proxy_arp", '1' },
        { SYSCTL "ipv4/neigh/" POD_INTERFACE "/proxy_delay", '0' },
        { NULL, 0 },
    };
    static const struct sysctl_setting lender_ipv6[] = {
        { SYSCTL "ipv6/conf/all/forwarding", '1' },
        { SYSCTL "ipv6/conf/all/proxy_ndp", '1' },
        { NULL, 0 },
    };

    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!t->addresses.of[f].len)
            continue;
        if (write_sysctls(-1, f == BRIDGE_IPV4 ? node_ipv4 : node_ipv6, err) < 0)
            return err->code;
        if (write_sysctls(t->link->lender_netns_fd, f == BRIDGE_IPV4 ? lender_ipv4 : lender_ipv6, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- hop limits ---- */

/* A packet that would just reach an ordinary pod must survive two more hops. AWS sends its metadata tokens so. */
static int refund_hops(const struct transit_link *link, struct err *err)
{
    enum { DEADLINE_MS = 60000, MESSAGE_BYTES = 512 };
    static const char rules[] =
        "table inet oarsman { chain refund-hops { type filter hook prerouting priority raw; }; };"
        "flush chain inet oarsman refund-hops;"
        "table inet oarsman { chain refund-hops {"
        " iifname != " POD_INTERFACE " accept;"
        " ip ttl < 3 ip ttl set 3;"
        " ip6 hoplimit < 3 ip6 daddr != ff00::/8 ip6 hoplimit set 3; }; }";
    const char *const argv[] = { link->nft, rules, NULL };
    const struct proc_spec spec = { .path = link->nft, .argv = argv, .net_ns_fd = link->lender_netns_fd };
    AUTO(buf_done) struct buf message = BUF_INIT(MESSAGE_BYTES);
    struct proc_exit result;

    effect("hop limit rules");
    if (proc_run(&spec, DEADLINE_MS, NULL, &message, &result, err) < 0)
        return err->code;
    return result.code == 0 ? 0 : err_set(err, -EIO, "nft: %s", buf_str(&message));
}

/* ---- veth pairs ---- */

static int read_lender(struct transit *t, struct netlink_addresses *ret, struct err *err)
{
    struct netlink_addresses all;
    struct netlink_link interface;

    if (netlink_get_link(t->lender, POD_INTERFACE, &interface, err) < 0)
        return err->code;
    if (netlink_global_addresses(t->lender, interface.index, &all, err) < 0)
        return err->code;
    if (all.len == 0)
        return err_set(err, -EADDRNOTAVAIL, "its interface has no IP address");
    ret->len = 0;
    for (size_t i = 0; i < all.len; i++) {
        struct ip_address *slot = &t->addresses.of[bridge_family(all.items[i].address.len)];

        if (slot->len)
            continue;
        *slot = all.items[i].address;
        ret->items[ret->len] = all.items[i];
        ret->len++;
    }
    bridge_addresses_mac(&t->addresses, (uint8_t *)&t->mac);
    t->lender_interface = interface.index;
    t->link_mtu = interface.mtu;
    t->route_mtu = interface.mtu;
    return netlink_lower_to_route_mtu(t->lender, &t->route_mtu, err);
}

static int add_veth_pair(const struct transit *t, const char *name, const char *peer_name, int peer_netns_fd,
                         struct err *err)
{
    const struct netlink_veth veth = { .name = name,
                                       .peer_name = peer_name,
                                       .peer_mac = (const uint8_t *)&t->mac,
                                       .peer_netns_fd = peer_netns_fd,
                                       .mtu = t->link_mtu };
    int index = 0;

    effect("veth");
    if (netlink_add_veth(t->node, &veth, err) < 0)
        return err->code;
    if (netlink_index(t->node, name, &index, err) < 0)
        return err->code;
    return netlink_set_mac(t->node, index, veth.peer_mac, err);
}

static int raise_end(struct netlink *nl, const char *name, struct err *err)
{
    int index = 0;

    if (netlink_index(nl, name, &index, err) < 0)
        return err->code;
    if (netlink_disable_ipv6_address(nl, index, err) < 0)
        return err->code;
    return netlink_set_up(nl, index, err);
}

static int add_veth_pairs(const struct transit *t, struct err *err)
{
    if (netlink_delete_link(t->lender, TO_NODE, err) < 0)
        return err->code;
    if (add_veth_pair(t, t->uplink_name, TO_NODE, t->link->lender_netns_fd, err) < 0)
        return err->code;
    if (add_veth_pair(t, t->link->name, POD_INTERFACE, t->link->pod_netns_fd, err) < 0)
        return err->code;
    if (raise_end(t->lender, TO_NODE, err) < 0)
        return err->code;
    if (raise_end(t->node, t->uplink_name, err) < 0)
        return err->code;
    if (raise_end(t->node, t->link->name, err) < 0)
        return err->code;
    return raise_end(t->pod, POD_INTERFACE, err);
}

/* Waits until the link passes frames, and gives it a gateway for each family. */
static int prepare_end(const struct transit *t, struct netlink *nl, const char *name, uint64_t max_bits, int *ret_index,
                       struct err *err)
{
    if (netlink_wait_up(nl, name, err) < 0)
        return err->code;
    if (netlink_index(nl, name, ret_index, err) < 0)
        return err->code;
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        if (!t->addresses.of[f].len)
            continue;
        const struct netlink_entry gateway = { .kind = NETLINK_ENTRY_NEIGHBOUR,
                                               .link = (uint32_t)*ret_index,
                                               .destination = gateway_for(&t->addresses.of[f]),
                                               .mac = t->mac };
        const int r = netlink_entry_add(nl, &gateway);

        if (r < 0)
            return err_errno(err, -r, "add the gateway of network interface %s", name);
    }
    return max_bits ? netlink_limit_rate(nl, *ret_index, max_bits, err) : 0;
}

/* ---- routes ---- */

struct transit_ends {
    int to_node, uplink, to_pod, in_pod;
};

static struct netlink_table_route default_route(const struct ip_address *address, uint32_t table, int link)
{
    return (struct netlink_table_route){
        .table = table, .destination = *address, .is_default = true, .gateway = gateway_for(address), .link = link
    };
}

/* The kernel looks into the table "local" before it applies any rule. */
static int route_towards_pod(struct netlink *nl, const struct ip_address *address, int link, struct err *err)
{
    const struct netlink_table_route route = { .table = RT_TABLE_LOCAL,
                                               .destination = *address,
                                               .gateway = gateway_for(address),
                                               .link = link,
                                               .metric = FORWARD_METRIC };

    return netlink_set_table_route(nl, &route, err);
}

static int route_in_pod(const struct transit *t, const struct transit_ends *ends, const struct ip_address *address,
                        struct err *err)
{
    /* Programs that add routes of their own, such as VPN clients, expect a route to the gateway. */
    const struct netlink_table_route to_gateway = { .table = RT_TABLE_MAIN,
                                                    .destination = gateway_for(address),
                                                    .link = ends->in_pod };
    struct netlink_table_route to_all = default_route(address, RT_TABLE_MAIN, ends->in_pod);

    if (t->route_mtu < t->link_mtu)
        to_all.mtu = t->route_mtu;
    if (netlink_add_address(t->pod, ends->in_pod, address, 8U * address->len, err) < 0)
        return err->code;
    if (netlink_set_table_route(t->pod, &to_gateway, err) < 0)
        return err->code;
    if (netlink_set_table_route(t->pod, &to_all, err) < 0)
        return err->code;
    return address->len == sizeof(struct in6_addr) ? netlink_wait_local(t->pod, address, err) : 0;
}

static int route_in_node(const struct transit *t, const struct transit_ends *ends, const struct ip_address *address,
                         struct err *err)
{
    const uint32_t table = FIRST_TABLE + (uint32_t)ends->uplink;
    const struct netlink_table_route to_lender = default_route(address, table, ends->uplink);

    if (netlink_set_table_route(t->node, &to_lender, err) < 0)
        return err->code;
    if (netlink_add_link_rule(t->node, netlink_address_family(address), t->link->name, table, err) < 0)
        return err->code;
    return route_towards_pod(t->node, address, ends->to_pod, err);
}

/* Our route goes with its veth pair, also if the outer pod is killed. The fallback then takes over. */
static int route_in_lender(const struct transit *t, const struct transit_ends *ends, const struct ip_address *address,
                           struct err *err)
{
    const struct netlink_table_route fallback = { .table = RT_TABLE_LOCAL,
                                                  .is_local = true,
                                                  .destination = *address,
                                                  .link = t->lender_interface,
                                                  .metric = FALLBACK_METRIC };

    if (address->len == sizeof(struct in6_addr)) {
        if (netlink_wait_local(t->lender, address, err) < 0)
            return err->code;
        if (netlink_add_proxy_neighbour(t->lender, t->lender_interface, address, err) < 0)
            return err->code;
    }
    if (netlink_set_table_route(t->lender, &fallback, err) < 0)
        return err->code;
    if (route_towards_pod(t->lender, address, ends->to_node, err) < 0)
        return err->code;
    return netlink_delete_kernel_local_route(t->lender, address, err);
}

/* The egress limit inside the pod slows its sockets down without losing packets. The other one is out of its reach. */
static int add_routes(const struct transit *t, struct err *err)
{
    struct transit_ends ends = { .to_node = 0 };

    if (prepare_end(t, t->lender, TO_NODE, 0, &ends.to_node, err) < 0)
        return err->code;
    if (prepare_end(t, t->node, t->uplink_name, t->link->egress_bits, &ends.uplink, err) < 0)
        return err->code;
    if (prepare_end(t, t->node, t->link->name, t->link->ingress_bits, &ends.to_pod, err) < 0)
        return err->code;
    if (prepare_end(t, t->pod, POD_INTERFACE, t->link->egress_bits, &ends.in_pod, err) < 0)
        return err->code;
    for (int f = 0; f < BRIDGE_FAMILIES; f++) {
        const struct ip_address *address = &t->addresses.of[f];

        if (!address->len)
            continue;
        if (route_in_pod(t, &ends, address, err) < 0)
            return err->code;
        if (route_in_node(t, &ends, address, err) < 0)
            return err->code;
        if (route_in_lender(t, &ends, address, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- the whole ---- */

static int raise_loopback(struct netlink *nl, struct err *err)
{
    int index = 0;

    if (netlink_index(nl, "lo", &index, err) < 0)
        return err->code;
    return netlink_set_up(nl, index, err);
}

int transit_link_create(const struct transit_link *link, struct netlink_addresses *ret, struct err *err)
{
    AUTO(transit_done) struct transit t = { .link = link };

    uplink_name_of(link->name, t.uplink_name);
    if (netlink_open_in(link->lender_netns_fd, &t.lender, err) < 0)
        return err->code;
    if (netlink_open_in(link->pod_netns_fd, &t.pod, err) < 0)
        return err->code;
    if (netlink_open(&t.node, err) < 0)
        return err->code;
    if (raise_loopback(t.pod, err) < 0)
        return err->code;
    if (raise_loopback(t.lender, err) < 0)
        return err->code;
    if (read_lender(&t, ret, err) < 0)
        return err->code;
    if (add_veth_pairs(&t, err) < 0)
        return err->code;
    if (enable_forwarding(&t, err) < 0)
        return err->code;
    if (refund_hops(link, err) < 0)
        return err->code;
    return add_routes(&t, err);
}

int transit_link_remove(const char *name, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    char uplink_name[IFNAMSIZ];
    const char *const names[] = { name, uplink_name };

    uplink_name_of(name, uplink_name);
    if (netlink_open(&nl, err) < 0)
        return err->code;
    effect("veth removal");
    if (netlink_delete_links(nl, names, ARRAY_LEN(names), err) < 0)
        return err->code;
    return netlink_delete_link_rules(nl, name, err);
}
