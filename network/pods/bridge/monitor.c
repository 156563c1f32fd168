/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.c - the kernel announces changes of links, addresses and forwarding. A socket filter drops those about the
 * interfaces of pods. Only iptables-legacy has to be polled.
 */
#include "pods/bridge/monitor.h"

#include <arpa/inet.h> /* It must precede the kernel's headers. */
#include <errno.h>
#include <linux/filter.h>
#include <linux/if.h>
#include <linux/netconf.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <libmnl/libmnl.h>

#include "base/mem.h"
#include "kernel/metrics.h"
#include "kernel/netlink_route.h"
#include "kernel/xtables.h"

enum { SETTLE_MS = 1000, POLL_MS = 5000, MESSAGES_PER_CALLBACK = 256, MESSAGE_BYTES = 8192 };

/* A program usually makes several changes in a row. */
static void monitor_schedule_report(struct bridge_monitor *m)
{
    if (!loop_timer_running(&m->settling))
        loop_timer_start(&m->settling, SETTLE_MS);
}

static void monitor_on_settled(struct loop_timer *t)
{
    struct bridge_monitor *m = container_of(t, struct bridge_monitor, settling);

    m->on_change(m);
}

/* ---- rtnetlink ---- */

static bool forwarding_was_turned_off(const struct bridge_monitor *m, const struct nlmsghdr *h)
{
    const struct netconfmsg *header = mnl_nlmsg_get_payload(h);
    const struct netlink_attrs attrs = netlink_attrs_of(h, sizeof(*header));
    const int index = (int)netlink_attrs_number(attrs, NETCONFA_IFINDEX);

    if (!netlink_attrs_get(attrs, NETCONFA_FORWARDING).len || netlink_attrs_number(attrs, NETCONFA_FORWARDING))
        return false;
    if (index == NETCONFA_IFINDEX_ALL)
        return true;
    return index == m->bridge_index && header->ncm_family == AF_INET; /* IPv6 has no such switch for one interface. */
}

static bool message_reports_damage(const struct bridge_monitor *m, const struct nlmsghdr *h)
{
    const struct ifinfomsg *link = mnl_nlmsg_get_payload(h);
    const struct ifaddrmsg *address = mnl_nlmsg_get_payload(h);

    switch (h->nlmsg_type) {
    case RTM_NEWNETCONF:
        return forwarding_was_turned_off(m, h);
    case RTM_NEWLINK:
        return link->ifi_index == m->bridge_index && !(link->ifi_flags & IFF_UP);
    case RTM_DELLINK:
        return link->ifi_index == m->bridge_index;
    case RTM_DELADDR:
        return (int)address->ifa_index == m->bridge_index;
    default:
        return false;
    }
}

static void monitor_on_messages(struct loop_fd *f, int events)
{
    struct bridge_monitor *m = container_of(f, struct bridge_monitor, fd);
    _Alignas(struct nlmsghdr) char messages[MESSAGE_BYTES];
    bool is_damaged = false;

    (void)events;
    for (int i = 0; i < MESSAGES_PER_CALLBACK; i++) {
        int len = (int)mnl_socket_recvfrom(m->socket, messages, sizeof(messages));

        if (len < 0 && errno == EAGAIN)
            break;
        if (len < 0) /* Messages have been lost. */
            monitor_schedule_report(m);
        for (const struct nlmsghdr *h = (const void *)messages; mnl_nlmsg_ok(h, len); h = mnl_nlmsg_next(h, &len))
            is_damaged |= message_reports_damage(m, h);
    }
    if (!is_damaged)
        return;
    if (!loop_timer_running(&m->settling))
        metric_count(&network_repairs, "bridge");
    monitor_schedule_report(m);
}

/* Messages about links and addresses have the index at the same offset. The filter loads big-endian numbers. */
static void monitor_attach_filter(const struct bridge_monitor *m)
{
    enum {
        LINK_INDEX_AT = NLMSG_HDRLEN + offsetof(struct ifinfomsg, ifi_index),
        NETCONF_INDEX_AT = NLMSG_HDRLEN + NLMSG_ALIGN(sizeof(struct netconfmsg)) + NLA_HDRLEN,
    };
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWNETCONF), 0, 2),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, NETCONF_INDEX_AT),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)NETCONFA_IFINDEX_ALL, 3, 1),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, LINK_INDEX_AT),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htonl((uint32_t)m->bridge_index), 1, 0),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    const struct sock_fprog program = { .len = ARRAY_LEN(code), .filter = code };

    /* The filter only saves work. */
    (void)setsockopt(mnl_socket_get_fd(m->socket), SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static int monitor_subscribe(struct bridge_monitor *m)
{
    static const int groups[] = { RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV4_NETCONF,
                                  RTNLGRP_IPV6_NETCONF };

    m->socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (!m->socket)
        return -errno;
    monitor_attach_filter(m);
    if (mnl_socket_bind(m->socket, 0, MNL_SOCKET_AUTOPID) < 0)
        return -errno;
    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        int group = groups[i];

        if (mnl_socket_setsockopt(m->socket, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0)
            return -errno;
    }
    return loop_fd_start(&m->fd, mnl_socket_get_fd(m->socket), LOOP_READ);
}

static void monitor_unsubscribe(struct bridge_monitor *m)
{
    loop_fd_stop(&m->fd);
    if (m->socket)
        (void)mnl_socket_close(m->socket);
    m->socket = NULL;
}

/* ---- polling ---- */

static void monitor_on_poll(struct loop_timer *t)
{
    struct bridge_monitor *m = container_of(t, struct bridge_monitor, poll);
    const uint64_t fingerprint = m->watches_firewall ? xtables_legacy_fingerprint() : 0;

    if (fingerprint != m->legacy_fingerprint)
        monitor_schedule_report(m);
    m->legacy_fingerprint = fingerprint;
    if (!m->socket) {
        if (monitor_subscribe(m) < 0)
            monitor_unsubscribe(m);
        else
            monitor_schedule_report(m); /* Changes until now have been missed. */
    }
    if (m->watches_firewall || !m->socket)
        loop_timer_start(t, POLL_MS);
}

/* ---- the object ---- */

void bridge_monitor_start(struct bridge_monitor *m, struct loop *loop, bool watches_firewall,
                          bridge_monitor_fn on_change)
{
    if (m->on_change)
        return;
    *m = (struct bridge_monitor){ .on_change = on_change, .watches_firewall = watches_firewall };
    loop_fd_init(&m->fd, loop, "bridge monitor", monitor_on_messages);
    loop_timer_init(&m->settling, loop, "bridge monitor", monitor_on_settled);
    loop_timer_init(&m->poll, loop, "bridge monitor", monitor_on_poll);
    if (monitor_subscribe(m) < 0)
        monitor_unsubscribe(m);
    loop_timer_start(&m->poll, POLL_MS);
}

void bridge_monitor_stop(struct bridge_monitor *m)
{
    if (!m->on_change)
        return;
    monitor_unsubscribe(m);
    loop_timer_stop(&m->settling);
    loop_timer_stop(&m->poll);
    *m = (struct bridge_monitor){ .on_change = NULL };
}

void bridge_monitor_set_bridge(struct bridge_monitor *m, int index)
{
    if (!m->on_change || m->bridge_index == index)
        return;
    m->bridge_index = index;
    if (m->socket)
        monitor_attach_filter(m);
}

void bridge_monitor_set_checked_rules(struct bridge_monitor *m, uint64_t legacy_fingerprint)
{
    if (m->watches_firewall)
        m->legacy_fingerprint = legacy_fingerprint;
}

void bridge_monitor_report_firewall(struct bridge_monitor *m)
{
    if (m->watches_firewall)
        monitor_schedule_report(m);
}
