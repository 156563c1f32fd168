/* SPDX-License-Identifier: Apache-2.0 */
/* wireguard_netlink.h - reads and configures a WireGuard link over generic netlink. Errors are -errno. */
#pragma once

#include "kernel/netlink.h"
#include "network/wireguard.h"

struct wireguard_socket {
    struct netlink *nl;
    uint16_t family;
    uint32_t link;
};
/* s must be zeroed, and needs wireguard_socket_done() even after an error. */
int wireguard_socket_open(struct wireguard_socket *s, uint32_t link, struct err *err);
void wireguard_socket_done(struct wireguard_socket *s);
DEFINE_CLEANUP_DONE(struct wireguard_socket, wireguard_socket_done)

struct wireguard_peer_state {
    struct rt_wireguard_peer peer;
    bool has_more_pods; /* It has several allowed ranges of one family. */
    struct rt_wireguard_key preshared_key;
    uint16_t keepalive_s;
    int64_t handshake_unix_s; /* 0: never */
};

struct wireguard_device {
    struct rt_wireguard_key private_key;
    uint16_t port;
    struct wireguard_peer_state *peers; /* sorted by key */
    size_t peers_len, peers_cap;
};
int wireguard_device_read(struct wireguard_socket *s, struct wireguard_device *ret); /* ret must be zeroed. */
void wireguard_device_done(struct wireguard_device *d);
DEFINE_CLEANUP_DONE(struct wireguard_device, wireguard_device_done)

int wireguard_device_write(struct wireguard_socket *s, const struct rt_wireguard_key *private_key, uint16_t port);
/* An endpoint of length 0 leaves the peer's as it is. */
int wireguard_peer_write(struct wireguard_socket *s, const struct wireguard_peer_state *state);
int wireguard_peer_remove(struct wireguard_socket *s, const struct rt_wireguard_key *key);

/* For qsort() and bsearch() on anything that begins with a key. */
int wireguard_key_compare(const void *a, const void *b);
