/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/ethtool.h>
#include <linux/if.h>
#include <linux/if_bridge.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <libmnl/libmnl.h>

#include "base/cleanup.h"
#include "base/effect.h"
#include "base/ip.h"
#include "base/mem.h"

/* A group of links that is only used to delete many at once ("OARS"). */
#define LINK_GROUP 0x4f415253u

#define WAIT_UP_NS INT64_C(2000000000)
enum { ANSWER_SECONDS = 10, REQUEST_BYTES = 4096, ANSWER_BYTES = 32 * 1024 };

struct netlink {
    struct mnl_socket *socket;
    unsigned seq;
    char request[REQUEST_BYTES];
    char answer[ANSWER_BYTES];
};

static int opened(struct mnl_socket *socket, unsigned groups, struct netlink **ret, struct err *err)
{
    if (!socket)
        return err_errno(err, errno, "open netlink");
    struct timeval wait = { .tv_sec = ANSWER_SECONDS };
    if (mnl_socket_bind(socket, groups, MNL_SOCKET_AUTOPID) < 0 ||
        setsockopt(mnl_socket_get_fd(socket), SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) < 0) {
        int r = err_errno(err, errno, "bind netlink");
        (void)mnl_socket_close(socket);
        return r;
    }
    struct netlink *nl = NEW(struct netlink);
    nl->socket = socket;
    *ret = nl;
    return 0;
}

int netlink_open(struct netlink **ret, struct err *err)
{
    return opened(mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC), 0, ret, err);
}

int netlink_open_generic(struct netlink **ret, struct err *err)
{
    return opened(mnl_socket_open2(NETLINK_GENERIC, SOCK_CLOEXEC), 0, ret, err);
}

/* ---- a socket in another namespace ---- */

/* A socket stays in the namespace of the task that made it, and no thread of ours may change its namespace. So a child
 * makes it, that shares our memory and descriptors: as cheap as a thread, and no descriptor is passed. It runs on a
 * stack of its own, makes two system calls and ends; CLONE_VFORK keeps this thread asleep meanwhile, so the shared
 * errno is nobody else's. Without a termination signal no SIGCHLD handler sees it, and only a wait with __WCLONE
 * collects it. Rejected: a helper program (1 ms for exec); setns() and back in a thread (one that dies between the two
 * leaves a pool thread in a pod's namespace). */
enum { STACK_BYTES = 64 * 1024 };

struct socket_request {
    int netns_fd;
    int fd; /* the socket, or -errno */
};

static int netns_socket_child(void *arg)
{
    struct socket_request *w = arg;
    if (syscall(SYS_setns, w->netns_fd, CLONE_NEWNET) < 0) {
        w->fd = -errno;
        return 0;
    }
    long fd = syscall(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    w->fd = fd < 0 ? -errno : (int)fd;
    return 0;
}

int netlink_open_in(int netns_fd, struct netlink **ret, struct err *err)
{
    struct socket_request w = { netns_fd, -EIO };
    AUTO(free) char *stack = xmalloc(STACK_BYTES);
    char *top = stack + STACK_BYTES - ((uintptr_t)(stack + STACK_BYTES) & 15);
    pid_t pid = clone(netns_socket_child, top, CLONE_VM | CLONE_FILES | CLONE_VFORK, &w);
    if (pid < 0)
        return err_errno(err, errno, "start a child in the network namespace");
    while (waitpid(pid, NULL, __WCLONE) < 0 && errno == EINTR)
        ;
    if (w.fd < 0)
        return err_errno(err, -w.fd, "create a socket in the network namespace");
    struct mnl_socket *socket = mnl_socket_fdopen(w.fd); /* takes it */
    if (!socket)
        (void)close(w.fd);
    return opened(socket, 0, ret, err);
}

struct netlink *netlink_close(struct netlink *nl)
{
    if (nl) {
        (void)mnl_socket_close(nl->socket);
        free(nl);
    }
    return NULL;
}

struct nlmsghdr *netlink_begin(struct netlink *nl, uint16_t type, uint16_t flags, const void *body, size_t len)
{
    memset(nl->request, 0, sizeof(nl->request));
    struct nlmsghdr *h = mnl_nlmsg_put_header(nl->request);
    h->nlmsg_type = type;
    h->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | flags);
    h->nlmsg_seq = ++nl->seq;
    memcpy(mnl_nlmsg_put_extra_header(h, len), body, len);
    return h;
}

/* NLMSG_ERROR and NLMSG_DONE both begin with 0 or -errno. */
static int final_status(const struct nlmsghdr *h)
{
    int status = 0;
    if (mnl_nlmsg_get_payload_len(h) >= sizeof(status))
        memcpy(&status, mnl_nlmsg_get_payload(h), sizeof(status));
    return status < 0 ? status : 0;
}

/* mnl_cb_run() would stop in the middle of an interrupted dump, and the next request would then read the rest. */
int netlink_talk(struct netlink *nl, const struct nlmsghdr *h, netlink_message_fn cb, void *user)
{
    int r = 0;
    if (mnl_socket_sendto(nl->socket, h, h->nlmsg_len) < 0)
        return -errno;
    for (;;) {
        int n = (int)mnl_socket_recvfrom(nl->socket, nl->answer, sizeof(nl->answer));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return errno == EAGAIN ? -ETIMEDOUT : -errno;
        for (const struct nlmsghdr *m = (const void *)nl->answer; mnl_nlmsg_ok(m, n); m = mnl_nlmsg_next(m, &n)) {
            if (m->nlmsg_seq != nl->seq)
                continue;
            if (m->nlmsg_flags & NLM_F_DUMP_INTR)
                r = -EINTR;
            if (m->nlmsg_type == NLMSG_ERROR || m->nlmsg_type == NLMSG_DONE)
                return r < 0 ? r : final_status(m);
            if (r == 0 && cb && m->nlmsg_type >= NLMSG_MIN_TYPE && cb(m, user) == MNL_CB_ERROR)
                r = -EBADMSG;
        }
    }
}

static int take_kind(const struct nlattr *attr, void *user)
{
    struct netlink_link *s = user;
    if (mnl_attr_get_type(attr) == IFLA_INFO_KIND)
        s->is_bridge = strcmp(mnl_attr_get_str(attr), "bridge") == 0;
    return MNL_CB_OK;
}

static int take_attribute(const struct nlattr *attr, void *user)
{
    struct netlink_link *s = user;
    if (mnl_attr_get_type(attr) == IFLA_GROUP && mnl_attr_validate(attr, MNL_TYPE_U32) == 0)
        s->group = mnl_attr_get_u32(attr);
    if (mnl_attr_get_type(attr) == IFLA_MTU && mnl_attr_validate(attr, MNL_TYPE_U32) == 0)
        s->mtu = mnl_attr_get_u32(attr);
    if (mnl_attr_get_type(attr) == IFLA_IFALIAS && mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) == 0)
        (void)snprintf(s->alias, sizeof(s->alias), "%s", mnl_attr_get_str(attr));
    if (mnl_attr_get_type(attr) == IFLA_LINKINFO)
        return mnl_attr_parse_nested(attr, take_kind, s);
    if (mnl_attr_get_type(attr) == IFLA_OPERSTATE && mnl_attr_validate(attr, MNL_TYPE_U8) == 0)
        s->operstate = mnl_attr_get_u8(attr);
    if (mnl_attr_get_type(attr) == IFLA_ADDRESS && mnl_attr_get_payload_len(attr) == sizeof(s->mac))
        memcpy(s->mac, mnl_attr_get_payload(attr), sizeof(s->mac));
    return MNL_CB_OK;
}

static int take_link(const struct nlmsghdr *h, void *user)
{
    const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
    struct netlink_link *s = user;
    s->index = m->ifi_index;
    s->is_up = m->ifi_flags & IFF_UP;
    return mnl_attr_parse(h, sizeof(*m), take_attribute, s);
}

int netlink_get_link(struct netlink *nl, const char *link, struct netlink_link *ret, struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETLINK, 0, &m, sizeof(m));
    *ret = (struct netlink_link){ .index = 0 };
    mnl_attr_put_strz(h, IFLA_IFNAME, link);
    int r = netlink_talk(nl, h, take_link, ret);
    if (r == 0 && ret->index == 0)
        r = -ENODEV;
    return r < 0 ? err_errno(err, -r, "find network interface %s", link) : 0;
}

/* RTM_GETLINK would describe the whole interface, for which the kernel searches the ids of all network namespaces.
 * The ioctl is slow only for a missing interface, because the kernel then tries to load a module. */
int netlink_index(struct netlink *nl, const char *link, int *ret_index, struct err *err)
{
    struct ifreq request = { .ifr_ifindex = 0 };
    if (snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", link) >= (int)sizeof(request.ifr_name))
        return err_errno(err, ENAMETOOLONG, "find network interface %s", link);
    if (ioctl(mnl_socket_get_fd(nl->socket), SIOCGIFINDEX, &request) < 0)
        return err_errno(err, errno, "find network interface %s", link);
    *ret_index = request.ifr_ifindex;
    return 0;
}

int netlink_disable_checksum_offload(struct netlink *nl, const char *link, struct err *err)
{
    struct ethtool_value off = { .cmd = ETHTOOL_STXCSUM };
    struct ifreq request = { .ifr_data = (void *)&off };

    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", link);
    if (ioctl(mnl_socket_get_fd(nl->socket), SIOCETHTOOL, &request) < 0)
        return err_errno(err, errno, "turn off the checksum offload of %s", link);
    return 0;
}

int netlink_set_mac(struct netlink *nl, int index, const uint8_t mac[NETLINK_MAC_BYTES], struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    mnl_attr_put(h, IFLA_ADDRESS, NETLINK_MAC_BYTES, mac);
    effect("link hardware address");
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "set the hardware address of network interface %d", index) : 0;
}

int netlink_set_alias(struct netlink *nl, int index, const char *alias, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    mnl_attr_put_str(h, IFLA_IFALIAS, alias);
    effect("link alias");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "set the alias of network interface %d", index) : 0;
}

struct bridges_search {
    netlink_link_fn fn;
    void *user;
};

static int take_bridge(const struct nlmsghdr *h, void *user)
{
    const struct bridges_search *search = user;
    struct netlink_link s = { .index = 0 };
    if (take_link(h, &s) < 0)
        return MNL_CB_ERROR;
    if (s.is_bridge)
        search->fn(search->user, &s);
    return MNL_CB_OK;
}

int netlink_each_bridge(struct netlink *nl, netlink_link_fn fn, void *user, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct bridges_search search = { fn, user };
    int r = -EINTR;
    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++)
        r = netlink_talk(nl, netlink_begin(nl, RTM_GETLINK, NLM_F_DUMP, &m, sizeof(m)), take_bridge, &search);
    return r < 0 ? err_errno(err, -r, "list network interfaces") : 0;
}

enum { ADDRESS_LINKS_MAX = 16 };
struct address_search {
    unsigned char bytes[16];
    size_t len;
    int links[ADDRESS_LINKS_MAX]; /* those that have it */
    size_t links_len;
};

static int take_address_part(const struct nlattr *attr, void *user)
{
    const struct nlattr **own = user;
    if (mnl_attr_get_type(attr) == IFA_LOCAL || (mnl_attr_get_type(attr) == IFA_ADDRESS && !*own))
        *own = attr; /* beside IFA_LOCAL, IFA_ADDRESS is a peer's */
    return MNL_CB_OK;
}

static int take_address(const struct nlmsghdr *h, void *user)
{
    const struct ifaddrmsg *m = mnl_nlmsg_get_payload(h);
    struct address_search *s = user;
    const struct nlattr *own = NULL;
    int r = mnl_attr_parse(h, sizeof(*m), take_address_part, (void *)&own);
    if (own && mnl_attr_get_payload_len(own) == s->len && memcmp(mnl_attr_get_payload(own), s->bytes, s->len) == 0 &&
        s->links_len < ADDRESS_LINKS_MAX)
        s->links[s->links_len++] = (int)m->ifa_index;
    return r;
}

/* Not by getifaddrs(), which also lists all links: there is one for each pod. */
unsigned netlink_mtu_at(struct netlink *nl, const char *address, unsigned most)
{
    struct address_search s = { .len = 0 };
    s.len = ip_parse(address, s.bytes);
    const struct ifaddrmsg m = { .ifa_family = s.len == 4 ? AF_INET : AF_INET6 };
    int r = -EINTR;
    for (int i = 0; s.len > 0 && r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        s.links_len = 0;
        r = netlink_talk(nl, netlink_begin(nl, RTM_GETADDR, NLM_F_DUMP, &m, sizeof(m)), take_address, &s);
    }
    for (size_t i = 0; i < s.links_len; i++) {
        const struct ifinfomsg which = { .ifi_index = s.links[i] };
        struct netlink_link link = { .mtu = most };
        if (netlink_talk(nl, netlink_begin(nl, RTM_GETLINK, 0, &which, sizeof(which)), take_link, &link) == 0 &&
            link.mtu < most)
            most = link.mtu;
    }
    return most;
}

struct global_address_search {
    int index;
    bool is_inverse; /* It searches all other links. */
    struct netlink_addresses *found;
};

static void add_address_once(struct netlink_addresses *list, struct netlink_address address)
{
    for (size_t i = 0; i < list->len; i++)
        if (ip_address_compare(&list->items[i].address, &address.address) == 0 &&
            list->items[i].prefix_len == address.prefix_len)
            return;
    if (list->len < ARRAY_LEN(list->items))
        list->items[list->len++] = address;
}

static int take_global_address(const struct nlmsghdr *h, void *user)
{
    const struct ifaddrmsg *m = mnl_nlmsg_get_payload(h);
    const struct global_address_search *s = user;
    const struct nlattr *own = NULL;
    const int r = mnl_attr_parse(h, sizeof(*m), take_address_part, (void *)&own);
    if (own && ((int)m->ifa_index == s->index) != s->is_inverse && m->ifa_scope < RT_SCOPE_LINK &&
        (m->ifa_family == AF_INET || m->ifa_family == AF_INET6))
        add_address_once(s->found, (struct netlink_address){
                                       ip_address_from_bytes(mnl_attr_get_payload(own), mnl_attr_get_payload_len(own)),
                                       m->ifa_prefixlen });
    return r;
}

static int search_global_addresses(struct netlink *nl, struct global_address_search s, struct err *err)
{
    const struct ifaddrmsg m = { .ifa_family = AF_UNSPEC };
    int r = -EINTR;
    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        s.found->len = 0;
        r = netlink_talk(nl, netlink_begin(nl, RTM_GETADDR, NLM_F_DUMP, &m, sizeof(m)), take_global_address, &s);
    }
    return r < 0 ? err_errno(err, -r, "list addresses") : 0;
}

int netlink_global_addresses(struct netlink *nl, int index, struct netlink_addresses *ret, struct err *err)
{
    return search_global_addresses(nl, (struct global_address_search){ .index = index, .found = ret }, err);
}

int netlink_global_addresses_except(struct netlink *nl, int index, struct netlink_addresses *ret, struct err *err)
{
    const struct global_address_search search = { .index = index, .is_inverse = true, .found = ret };

    return search_global_addresses(nl, search, err);
}

/* Sleeps longer with each call. Returns false once the time is up. */
static bool pause_for_kernel(int64_t *waited_ns)
{
    enum { PAUSE_MIN_NS = 200000, PAUSE_MAX_NS = 10000000 };
    const struct timespec t = { .tv_nsec = *waited_ns < PAUSE_MAX_NS ? (long)*waited_ns + PAUSE_MIN_NS : PAUSE_MAX_NS };
    if (*waited_ns > WAIT_UP_NS)
        return false;
    (void)clock_nanosleep(CLOCK_MONOTONIC, 0, &t, NULL);
    *waited_ns += t.tv_nsec;
    return true;
}

int netlink_wait_up(struct netlink *nl, const char *link, struct err *err)
{
    struct netlink_link s;
    int64_t waited_ns = 0;
    do {
        const int r = netlink_get_link(nl, link, &s, err);
        if (r < 0 || s.operstate == IF_OPER_UP)
            return r;
    } while (pause_for_kernel(&waited_ns));
    return err_set(err, -ETIMEDOUT, "network interface %s stays down (state %u)", link, s.operstate);
}

static uint8_t address_family_of(const struct ip_address *address)
{
    return address->len == 4 ? AF_INET : AF_INET6;
}

static int take_is_local(const struct nlmsghdr *h, void *user)
{
    const struct rtmsg *m = mnl_nlmsg_get_payload(h);
    *(bool *)user = m->rtm_type == RTN_LOCAL;
    return MNL_CB_OK;
}

int netlink_wait_local(struct netlink *nl, const struct ip_address *address, struct err *err)
{
    const struct rtmsg m = { .rtm_family = address_family_of(address) };
    int64_t waited_ns = 0;
    do {
        struct nlmsghdr *h = netlink_begin(nl, RTM_GETROUTE, 0, &m, sizeof(m));
        bool is_local = false;
        mnl_attr_put(h, RTA_DST, address->len, address->bytes);
        if (netlink_talk(nl, h, take_is_local, &is_local) == 0 && is_local)
            return 0;
    } while (pause_for_kernel(&waited_ns));
    return err_set(err, -ETIMEDOUT, "address %s has no local route", IP_ADDRESS_TEXT(address));
}

int netlink_add_bridge(struct netlink *nl, const char *name, const uint8_t mac[6], unsigned mtu, uint32_t group,
                       struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));
    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    mnl_attr_put_u32(h, IFLA_MTU, mtu);
    mnl_attr_put_u32(h, IFLA_GROUP, group);
    mnl_attr_put(h, IFLA_ADDRESS, NETLINK_MAC_BYTES, mac);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "bridge");
    mnl_attr_nest_end(h, info);
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "create bridge %s", name) : 0;
}

/* Without a querier the bridge floods multicast anyway, and snooping restarts the timers of all ports whenever one
 * port comes up. */
int netlink_configure_bridge(struct netlink *nl, int index, bool filters, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, 0, &m, sizeof(m));
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "bridge");
    struct nlattr *data = mnl_attr_nest_start(h, IFLA_INFO_DATA);
    mnl_attr_put_u8(h, IFLA_BR_MCAST_SNOOPING, 0);
    if (filters) {
        mnl_attr_put_u8(h, IFLA_BR_NF_CALL_IPTABLES, 1);
        mnl_attr_put_u8(h, IFLA_BR_NF_CALL_IP6TABLES, 1);
    }
    mnl_attr_nest_end(h, data);
    mnl_attr_nest_end(h, info);
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "configure bridge %d", index) : 0;
}

/* A veth uses one queue. By default the kernel creates one for each processor and then removes the others. That waits
 * for RCU under the lock of all interfaces, and sends an event for each queue to every network namespace. */
static void put_single_queue(struct nlmsghdr *h)
{
    mnl_attr_put_u32(h, IFLA_NUM_TX_QUEUES, 1);
    mnl_attr_put_u32(h, IFLA_NUM_RX_QUEUES, 1);
}

int netlink_add_veth(struct netlink *nl, const struct netlink_veth *veth, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));
    mnl_attr_put_strz(h, IFLA_IFNAME, veth->name);
    mnl_attr_put_u32(h, IFLA_MTU, veth->mtu);
    mnl_attr_put_u32(h, IFLA_GROUP, veth->group);
    mnl_attr_put_u32(h, IFLA_MASTER, (uint32_t)veth->bridge_index);
    put_single_queue(h);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);
    mnl_attr_put_strz(h, IFLA_INFO_KIND, "veth");
    struct nlattr *data = mnl_attr_nest_start(h, IFLA_INFO_DATA);
    struct nlattr *peer = mnl_attr_nest_start(h, VETH_INFO_PEER);
    memcpy(mnl_nlmsg_put_extra_header(h, sizeof(m)), &m, sizeof(m));
    mnl_attr_put_strz(h, IFLA_IFNAME, veth->peer_name);
    mnl_attr_put_u32(h, IFLA_MTU, veth->mtu);
    mnl_attr_put(h, IFLA_ADDRESS, NETLINK_MAC_BYTES, veth->peer_mac);
    mnl_attr_put_u32(h, IFLA_NET_NS_FD, (uint32_t)veth->peer_netns_fd);
    put_single_queue(h);
    mnl_attr_nest_end(h, peer);
    mnl_attr_nest_end(h, data);
    mnl_attr_nest_end(h, info);
    int r = netlink_talk(nl, h, NULL, NULL);
    if (r == -EXFULL)
        return err_set(err, r, "the bridge is full: Linux allows 1023 ports, and each pod needs one");
    return r < 0 ? err_errno(err, -r, "create the pod's network interface %s (%s on the host)", veth->peer_name,
                             veth->name)
                 : 0;
}

int netlink_set_master(struct netlink *nl, int index, int bridge_index, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    mnl_attr_put_u32(h, IFLA_MASTER, (uint32_t)bridge_index);
    effect("link master");
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "connect network interface %d to bridge %d", index, bridge_index) : 0;
}

int netlink_set_port(struct netlink *nl, int index, const uint8_t mac[6], struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_BRIDGE, .ifi_index = index };
    struct ndmsg only = {
        .ndm_family = AF_BRIDGE, .ndm_ifindex = index, .ndm_state = NUD_NOARP, .ndm_flags = NTF_MASTER
    };
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    struct nlattr *port = mnl_attr_nest_start(h, IFLA_PROTINFO | NLA_F_NESTED);
    mnl_attr_put_u8(h, IFLA_BRPORT_MODE, 1); /* hairpin */
    mnl_attr_put_u8(h, IFLA_BRPORT_LEARNING, 0);
    mnl_attr_put_u8(h, IFLA_BRPORT_LOCKED, 1);
    mnl_attr_nest_end(h, port);
    effect("bridge port");
    int r = netlink_talk(nl, h, NULL, NULL);
    if (r == 0) { /* the one hardware address behind the port: it never expires, and the port learns no others */
        h = netlink_begin(nl, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, &only, sizeof(only));
        mnl_attr_put(h, NDA_LLADDR, NETLINK_MAC_BYTES, mac);
        r = netlink_talk(nl, h, NULL, NULL);
    }
    return r < 0 ? err_errno(err, -r, "set up bridge port %d", index) : 0;
}

int netlink_disable_ipv6_address(struct netlink *nl, int index, struct err *err)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
    struct nlattr *families = mnl_attr_nest_start(h, IFLA_AF_SPEC);
    struct nlattr *ipv6 = mnl_attr_nest_start(h, AF_INET6);
    mnl_attr_put_u8(h, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE);
    mnl_attr_nest_end(h, ipv6);
    mnl_attr_nest_end(h, families);
    const int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -EAFNOSUPPORT ? err_errno(err, -r, "disable the IPv6 address of network interface %d", index)
                                       : 0;
}

int netlink_set_up(struct netlink *nl, int index, struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC, .ifi_index = index, .ifi_flags = IFF_UP, .ifi_change = IFF_UP };
    effect("link up");
    int r = netlink_talk(nl, netlink_begin(nl, RTM_NEWLINK, 0, &m, sizeof(m)), NULL, NULL);
    return r < 0 ? err_errno(err, -r, "bring network interface %d up", index) : 0;
}

static struct nlmsghdr *begin_address(struct netlink *nl, bool add, int index, const struct ip_address *address,
                                      unsigned prefix_len)
{
    const struct ifaddrmsg m = { .ifa_family = address_family_of(address),
                                 .ifa_prefixlen = (uint8_t)prefix_len,
                                 .ifa_flags = address->len == 4 ? 0 : IFA_F_NODAD,
                                 .ifa_index = (uint32_t)index };
    struct nlmsghdr *h =
        netlink_begin(nl, add ? RTM_NEWADDR : RTM_DELADDR, add ? NLM_F_CREATE | NLM_F_EXCL : 0, &m, sizeof(m));
    mnl_attr_put(h, IFA_LOCAL, address->len, address->bytes);
    mnl_attr_put(h, IFA_ADDRESS, address->len, address->bytes);
    return h;
}

int netlink_add_address(struct netlink *nl, int index, const struct ip_address *address, unsigned prefix_len,
                        struct err *err)
{
    struct nlmsghdr *h = begin_address(nl, true, index, address, prefix_len);
    uint32_t ipv4;
    memcpy(&ipv4, address->bytes, sizeof(ipv4));
    if (address->len == sizeof(ipv4) && prefix_len < 31)
        mnl_attr_put_u32(h, IFA_BROADCAST, ipv4 | htonl(UINT32_MAX >> prefix_len));
    effect("link address");
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -EEXIST ? err_errno(err, -r, "add an address to network interface %d", index) : 0;
}

int netlink_delete_address(struct netlink *nl, int index, const struct ip_address *address, unsigned prefix_len,
                           struct err *err)
{
    const struct nlmsghdr *h = begin_address(nl, false, index, address, prefix_len);
    effect("link address removal");
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -EADDRNOTAVAIL ? err_errno(err, -r, "remove the old address from network interface %d", index)
                                        : 0;
}

int netlink_add_default_route(struct netlink *nl, int index, const struct ip_address *gateway, unsigned mtu,
                              struct err *err)
{
    struct rtmsg m = { .rtm_family = address_family_of(gateway),
                       .rtm_table = RT_TABLE_MAIN,
                       .rtm_protocol = RTPROT_STATIC,
                       .rtm_scope = RT_SCOPE_UNIVERSE,
                       .rtm_type = RTN_UNICAST };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, &m, sizeof(m));
    mnl_attr_put(h, RTA_GATEWAY, gateway->len, gateway->bytes);
    mnl_attr_put_u32(h, RTA_OIF, (uint32_t)index);
    if (mtu) {
        struct nlattr *metrics = mnl_attr_nest_start(h, RTA_METRICS);
        mnl_attr_put_u32(h, RTAX_MTU, mtu);
        mnl_attr_nest_end(h, metrics);
    }
    effect("default route");
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "set the default route") : 0;
}

int netlink_delete_link(struct netlink *nl, const char *name, struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_DELLINK, 0, &m, sizeof(m));
    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -ENODEV ? err_errno(err, -r, "delete network interface %s", name) : 0;
}

int netlink_delete_links(struct netlink *nl, const char *const *names, size_t len, struct err *err)
{
    struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    for (size_t i = 0; i < len; i++) {
        struct nlmsghdr *h = netlink_begin(nl, RTM_SETLINK, 0, &m, sizeof(m));
        mnl_attr_put_strz(h, IFLA_IFNAME, names[i]);
        mnl_attr_put_u32(h, IFLA_GROUP, LINK_GROUP);
        int r = netlink_talk(nl, h, NULL, NULL);
        if (r < 0 && r != -ENODEV)
            return err_errno(err, -r, "mark network interface %s for deletion", names[i]);
    }
    struct nlmsghdr *h = netlink_begin(nl, RTM_DELLINK, 0, &m, sizeof(m));
    mnl_attr_put_u32(h, IFLA_GROUP, LINK_GROUP);
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 && r != -ENODEV ? err_errno(err, -r, "delete %zu network interfaces", len) : 0;
}

/* ---- announcements ---- */

enum { ANNOUNCEMENTS_PER_READ = 256 };

int netlink_watch_links(struct netlink **ret)
{
    const int r = opened(mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK), RTMGRP_LINK, ret, NULL);
    return r < 0 ? r : mnl_socket_get_fd((*ret)->socket);
}

struct link_listener {
    netlink_link_name_fn fn;
    void *user;
};

static int take_link_name(const struct nlattr *attr, void *user)
{
    const struct link_listener *listener = user;
    if (mnl_attr_get_type(attr) == IFLA_IFNAME && mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) == 0)
        listener->fn(listener->user, mnl_attr_get_str(attr));
    return MNL_CB_OK;
}

/* With the family AF_BRIDGE, the same message only means that a port has left its bridge. The link group shows that
 * netlink_delete_links() no longer needs the name, so it cannot delete a new interface that reuses it. */
static int take_deleted_link(const struct nlmsghdr *h, void *user)
{
    const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);
    struct netlink_link link = { .group = 0 };
    if (h->nlmsg_type != RTM_DELLINK || m->ifi_family != AF_UNSPEC || take_link(h, &link) < 0 ||
        link.group != LINK_GROUP)
        return MNL_CB_OK;
    return mnl_attr_parse(h, sizeof(*m), take_link_name, user);
}

int netlink_read_deleted_links(struct netlink *nl, netlink_link_name_fn fn, void *user)
{
    struct link_listener listener = { fn, user };
    for (int i = 0; i < ANNOUNCEMENTS_PER_READ; i++) {
        const ssize_t n = mnl_socket_recvfrom(nl->socket, nl->answer, sizeof(nl->answer));
        if (n < 0 || mnl_cb_run(nl->answer, (size_t)n, 0, 0, take_deleted_link, &listener) < 0)
            return errno == EAGAIN ? 0 : -errno;
    }
    return 0;
}
