/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wireguard.h - the kernel's WireGuard links, set up as flannel's are, and this node's key.
 *
 * As in routes.h, each call writes only the difference to the kernel's state. Sessions therefore survive a restart of
 * the agent. The functions that take a struct rt_wireguard block, and belong on one worker at a time.
 */
#pragma once

#include "network/routes.h"

#define RT_WIREGUARD_LINK      "flannel-wg"    /* for IPv4, or for both families */
#define RT_WIREGUARD_LINK_IPV6 "flannel-wg-v6" /* for IPv6 alone */
#define RT_WIREGUARD_KEY_FILE  "wireguard.key" /* in the state directory */

struct rt_wireguard_key {
    uint8_t bytes[32];
};

/* Both are pure, and use the base64 form of the wg program. White space may follow the key. Returns 0 or -EINVAL. */
int rt_wireguard_key_parse(const char *text, struct rt_wireguard_key *ret);
char *rt_wireguard_key_format(const struct rt_wireguard_key *key); /* The caller frees it. */

struct rt_wireguard_peer {
    struct rt_wireguard_key key;
    struct ip_endpoint endpoint;
    struct cidr pods[RT_ROUTE_FAMILY_NR]; /* its allowed addresses; the length 0 means none of that family */
};

struct rt_wireguard_link {
    uint16_t port;                                   /* 0: the link is not wanted. */
    struct ip_address local;                         /* The interface with this address limits the MTU. */
    struct ip_address addresses[RT_ROUTE_FAMILY_NR]; /* the network addresses of the pod CIDRs that it carries */
    struct rt_wireguard_peer *peers;                 /* sorted by key, without duplicates */
    size_t peers_len;
    unsigned max_mtu; /* 0: only the interface limits it. */
};

struct rt_wireguard_opts { /* The strings are copied. */
    const char *bridge, *state_dir;
    const char *preshared_key_file; /* NULL or "": none */
};

struct rt_wireguard;
struct rt_wireguard *rt_wireguard_new(const struct rt_wireguard_opts *opts); /* It does no I/O. */
struct rt_wireguard *rt_wireguard_free(struct rt_wireguard *w);              /* NULL */
DEFINE_CLEANUP(struct rt_wireguard *, rt_wireguard_free)

/* Reads the keys, and creates the private one if it is missing or damaged. After a success it does no more I/O. */
int rt_wireguard_load_keys(struct rt_wireguard *w, struct rt_wireguard_key *ret_public, struct err *err);
/*
 * Creates, corrects or removes RT_WIREGUARD_LINK, or with RT_ROUTE_IPV6 the other link. The keys must be loaded.
 * ret_mtu: the largest packet that the link carries in one piece. It is also set if only a peer has failed.
 * -EOPNOTSUPP: the kernel has no WireGuard.
 */
int rt_wireguard_set(struct rt_wireguard *w, enum rt_route_family which, const struct rt_wireguard_link *link,
                     unsigned *ret_mtu, struct err *err);

int rt_wireguard_remove_links(const char *bridge, struct err *err); /* They may be absent. */
int rt_wireguard_remove_key(const char *state_dir, struct err *err);
