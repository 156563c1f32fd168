/* SPDX-License-Identifier: Apache-2.0 */
/*
 * netlink.h - the few rtnetlink requests that a pod network needs, one call each. Blocking,
 * microseconds to (deleting a link) some 30 ms: workers.
 *
 * A connection acts in the network namespace it was opened in. See man 7 rtnetlink.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/ip.h"

struct netlink;

int netlink_open(struct netlink **ret, struct err *err);                  /* in the caller's namespace */
int netlink_open_in(int netns_fd, struct netlink **ret, struct err *err); /* in another one */
int netlink_open_generic(struct netlink **ret, struct err *err);          /* only for netlink_talk() */
struct netlink *netlink_close(struct netlink *nl);                        /* NULL */
DEFINE_CLEANUP(struct netlink *, netlink_close)

struct nlmsghdr;
/* Starts a request of at most 4 KiB in the connection's buffer. The caller appends attributes. */
struct nlmsghdr *netlink_begin(struct netlink *nl, uint16_t type, uint16_t flags, const void *body, size_t len);
/* Sends a request and waits for the acknowledgement. cb may be NULL; it gets the messages before that, and returns an
 * MNL_CB_ value. Returns 0 or the kernel's -errno. -EINTR: a dump changed while it was read, and must be repeated. */
typedef int (*netlink_message_fn)(const struct nlmsghdr *h, void *user);
int netlink_talk(struct netlink *nl, const struct nlmsghdr *h, netlink_message_fn cb, void *user);
enum { NETLINK_DUMP_TRIES = 1000 };

#define NETLINK_MAC_BYTES   6
#define NETLINK_ALIAS_BYTES 256
struct netlink_link {
    int index;
    uint32_t group, mtu;
    bool is_bridge, is_up;
    uint8_t operstate; /* RFC 2863; IF_OPER_UP */
    uint8_t mac[NETLINK_MAC_BYTES];
    char alias[NETLINK_ALIAS_BYTES];
};
int netlink_get_link(struct netlink *nl, const char *link, struct netlink_link *ret, struct err *err); /* -ENODEV */
int netlink_index(struct netlink *nl, const char *link, int *ret_index, struct err *err);              /* likewise */
/* As "ethtool -K LINK tx off". */
int netlink_disable_checksum_offload(struct netlink *nl, const char *link, struct err *err);
/* The smallest MTU of the links that have this IP address; most, if that is smaller or there is none. */
unsigned netlink_mtu_at(struct netlink *nl, const char *address, unsigned most);
/* Down. -EEXIST */
int netlink_add_bridge(struct netlink *nl, const char *name, const uint8_t mac[6], unsigned mtu, uint32_t group,
                       struct err *err);
/* Turns multicast snooping off. filters: br_netfilter passes the bridge's packets to the inet hooks, whatever the
 * sysctls for all bridges say. */
int netlink_configure_bridge(struct netlink *nl, int index, bool filters, struct err *err);
typedef void (*netlink_link_fn)(void *user, const struct netlink_link *link);
int netlink_each_bridge(struct netlink *nl, netlink_link_fn fn, void *user, struct err *err); /* It may repeat some. */
int netlink_set_alias(struct netlink *nl, int index, const char *alias, struct err *err);
int netlink_set_mac(struct netlink *nl, int index, const uint8_t mac[NETLINK_MAC_BYTES], struct err *err);

struct netlink_veth {
    const char *name; /* here */
    int bridge_index; /* whose port it becomes; 0: none */
    uint32_t group;
    const char *peer_name;
    const uint8_t *peer_mac; /* 6 bytes */
    int peer_netns_fd;       /* where the peer appears, never having been here */
    unsigned mtu;
};
int netlink_add_veth(struct netlink *nl, const struct netlink_veth *veth, struct err *err); /* both down. -EEXIST */
int netlink_set_master(struct netlink *nl, int index, int bridge_index, struct err *err);
/* A port of a bridge: it accepts this hardware address alone (Linux 5.18 and newer), and packets may go back where they
 * came from. */
int netlink_set_port(struct netlink *nl, int index, const uint8_t mac[6], struct err *err);
/* Keeps an interface that is still down from getting a link-local address. It succeeds if there is no IPv6. */
int netlink_disable_ipv6_address(struct netlink *nl, int index, struct err *err);
int netlink_set_up(struct netlink *nl, int index, struct err *err);
/*
 * netlink_wait_up() - until frames really pass.
 *
 * A link whose partner has just come up counts as down until a worker of the kernel has looked at
 * it, and a bridge drops what comes through such a port: the pod's first packets would be lost, and
 * its first connection take a second. Asking for the link makes that worker's step happen at once
 * (Linux 6.9 and newer); before, it takes some milliseconds. -ETIMEDOUT after 2 s.
 */
int netlink_wait_up(struct netlink *nl, const char *link, struct err *err);
/* An existing one is fine. An IPv6 address skips duplicate address detection. */
int netlink_add_address(struct netlink *nl, int index, const struct ip_address *address, unsigned prefix_len,
                        struct err *err);
/* The kernel accepts packets for a new IPv6 address only after one of its workers has run. -ETIMEDOUT after 2 s. */
int netlink_wait_local(struct netlink *nl, const struct ip_address *address, struct err *err);
int netlink_delete_address(struct netlink *nl, int index, const struct ip_address *address, unsigned prefix_len,
                           struct err *err); /* absent is fine */
struct netlink_address {
    struct ip_address address;
    unsigned prefix_len;
};
struct netlink_addresses {
    struct netlink_address items[32]; /* Further ones are left out. */
    size_t len;
};
int netlink_global_addresses(struct netlink *nl, int index, struct netlink_addresses *ret, struct err *err);
/* The same for all other links. */
int netlink_global_addresses_except(struct netlink *nl, int index, struct netlink_addresses *ret, struct err *err);
/* It replaces an existing one. mtu 0 means that of the interface. */
int netlink_add_default_route(struct netlink *nl, int index, const struct ip_address *gateway, unsigned mtu,
                              struct err *err);
int netlink_delete_link(struct netlink *nl, const char *name, struct err *err); /* absent is fine */
/* Many for the time of one: the kernel waits once for all. */
int netlink_delete_links(struct netlink *nl, const char *const *names, size_t len, struct err *err);

/* Opens a socket for the kernel's announcements of interfaces. Returns its descriptor or -errno. It does not block. */
int netlink_watch_links(struct netlink **ret);
/* Reads a limited number of queued announcements without blocking, and calls fn for each interface that
 * netlink_delete_links() has deleted. */
typedef void (*netlink_link_name_fn)(void *user, const char *name);
int netlink_read_deleted_links(struct netlink *nl, netlink_link_name_fn fn, void *user);
