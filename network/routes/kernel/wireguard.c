/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wireguard.c - the links and their peers.
 *
 * Each peer's pod CIDRs are its allowed addresses, so the link also authenticates the source of a pod's packet.
 */
#include "network/wireguard.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "routes/kernel/overlay.h"
#include "routes/kernel/wireguard_key.h"
#include "routes/kernel/wireguard_netlink.h"

enum {
    WIREGUARD_OVERHEAD = 80, /* IPv6, UDP and WireGuard headers. flannel also subtracts this much for IPv4. */
    KEEPALIVE_S = 25,        /* as in k3s; it holds the mapping of a NAT open */
    SESSION_S = 180,         /* WireGuard rejects a session of this age. */
};

struct rt_wireguard {
    char *bridge, *state_dir, *preshared_key_file;
    bool has_keys;
    struct rt_wireguard_key private_key, public_key, preshared_key;
    struct written_peers { /* those of the last successful call for each link */
        struct rt_wireguard_peer *items;
        size_t len;
    } written[RT_ROUTE_FAMILY_NR];
};

struct rt_wireguard *rt_wireguard_new(const struct rt_wireguard_opts *opts)
{
    struct rt_wireguard *w = NEW(struct rt_wireguard);

    w->bridge = xstrdup(opts->bridge);
    w->state_dir = xstrdup(opts->state_dir);
    w->preshared_key_file = xstrdup(opts->preshared_key_file);
    return w;
}

struct rt_wireguard *rt_wireguard_free(struct rt_wireguard *w)
{
    if (!w)
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(w->written); i++)
        free(w->written[i].items);
    free(w->bridge);
    free(w->state_dir);
    free(w->preshared_key_file);
    explicit_bzero(w, sizeof(*w));
    free(w);
    return NULL;
}

int rt_wireguard_load_keys(struct rt_wireguard *w, struct rt_wireguard_key *ret_public, struct err *err)
{
    if (!w->has_keys) {
        if (wireguard_key_load_private(w->state_dir, &w->private_key, err) < 0)
            return err->code;
        if (!str_empty(w->preshared_key_file)) {
            if (wireguard_key_load_preshared(w->preshared_key_file, &w->preshared_key, err) < 0)
                return err->code;
        }
        w->public_key = wireguard_key_public(&w->private_key);
        w->has_keys = true;
    }
    *ret_public = w->public_key;
    return 0;
}

/* ---- peers ---- */

static const void *find_by_key(const void *sorted, size_t len, size_t size, const struct rt_wireguard_key *key)
{
    return len > 0 ? bsearch(key, sorted, len, size, wireguard_key_compare) : NULL;
}

/* The kernel follows a peer to where its packets come from, which differs from its announcement behind NAT. That
 * endpoint stays while it works, unless the peer announces another one. */
static bool keeps_endpoint(const struct wireguard_peer_state *found, const struct rt_wireguard_peer *wanted,
                           const struct rt_wireguard_peer *written, int64_t now_unix_s)
{
    if (ip_endpoint_compare(&found->peer.endpoint, &wanted->endpoint) == 0)
        return true;
    if (written && ip_endpoint_compare(&written->endpoint, &wanted->endpoint) != 0)
        return false;
    return now_unix_s - found->handshake_unix_s < SESSION_S;
}

static bool has_same_settings(const struct wireguard_peer_state *found, const struct wireguard_peer_state *wanted)
{
    if (found->has_more_pods || found->keepalive_s != wanted->keepalive_s)
        return false;
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct cidr *a = &found->peer.pods[f], *b = &wanted->peer.pods[f];

        if (a->address_len != b->address_len || a->prefix_len != b->prefix_len)
            return false;
        if (memcmp(a->address, b->address, a->address_len) != 0)
            return false;
    }
    return wireguard_key_compare(&found->preshared_key, &wanted->preshared_key) == 0;
}

static int sync_wireguard_peer(const struct rt_wireguard *w, struct wireguard_socket *s,
                               const struct wireguard_device *device, const struct written_peers *written,
                               const struct rt_wireguard_peer *peer)
{
    const struct wireguard_peer_state *found =
        find_by_key(device->peers, device->peers_len, sizeof(*found), &peer->key);
    const struct rt_wireguard_peer *before = find_by_key(written->items, written->len, sizeof(*before), &peer->key);
    struct wireguard_peer_state wanted = { .peer = *peer,
                                           .preshared_key = w->preshared_key,
                                           .keepalive_s = KEEPALIVE_S };

    if (found && keeps_endpoint(found, peer, before, clock_wall_ns() / 1000000000)) {
        if (has_same_settings(found, &wanted))
            return 0;
        wanted.peer.endpoint.address.len = 0;
    }
    return wireguard_peer_write(s, &wanted);
}

/* It continues after an error, so that one peer cannot keep the others out. */
static int sync_wireguard_peers(struct rt_wireguard *w, struct wireguard_socket *s,
                                const struct wireguard_device *device, struct written_peers *written,
                                const struct rt_wireguard_link *link, struct err *err)
{
    int result = 0;

    for (size_t i = 0; i < device->peers_len; i++) {
        const struct rt_wireguard_peer *peer = &device->peers[i].peer;

        if (find_by_key(link->peers, link->peers_len, sizeof(*link->peers), &peer->key))
            continue;
        const int r = wireguard_peer_remove(s, &peer->key);

        if (r < 0)
            result = err_errno(err, -r, "remove the WireGuard peer at %s", IP_ADDRESS_TEXT(&peer->endpoint.address));
    }
    for (size_t i = 0; i < link->peers_len; i++) {
        const struct rt_wireguard_peer *peer = &link->peers[i];
        const int r = sync_wireguard_peer(w, s, device, written, peer);

        if (r < 0)
            result = err_errno(err, -r, "add the WireGuard peer at %s", IP_ADDRESS_TEXT(&peer->endpoint.address));
    }
    if (result < 0)
        return result;
    free(written->items);
    *written = (struct written_peers){ xcalloc(link->peers_len + 1, sizeof(*link->peers)), link->peers_len };
    for (size_t i = 0; i < link->peers_len; i++)
        written->items[i] = link->peers[i];
    return 0;
}

/* ---- links ---- */

/* The key and the port come first. A link that is up without them listens on a random port. */
static int configure_wireguard_device(const struct rt_wireguard *w, struct wireguard_socket *s,
                                      const struct overlay_link *link, struct wireguard_device *ret, struct err *err)
{
    if (wireguard_socket_open(s, link->index, err) < 0)
        return err->code;
    int r = wireguard_device_read(s, ret);

    if (r < 0)
        return err_errno(err, -r, "read the configuration of %s", link->name);
    if (ret->port == link->tunnel.port && wireguard_key_compare(&ret->private_key, &w->private_key) == 0)
        return 0;
    r = wireguard_device_write(s, &w->private_key, link->tunnel.port);
    return r < 0 ? err_errno(err, -r, "configure %s for UDP port %u", link->name, link->tunnel.port) : 0;
}

/* The default port is also that of the machine's own VPN, if it has one. */
static int explain_link_failure(const struct overlay_link *link, struct err *err)
{
    if (err->code != -EADDRINUSE)
        return err->code;
    return err_set(err, -EADDRINUSE,
                   "%s needs UDP port %u, which another WireGuard link or program has: set network.wireguard.port",
                   link->name, link->tunnel.port);
}

int rt_wireguard_set(struct rt_wireguard *w, enum rt_route_family which, const struct rt_wireguard_link *wanted,
                     unsigned *ret_mtu, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    AUTO(wireguard_socket_done) struct wireguard_socket s = { .nl = NULL };
    AUTO(wireguard_device_done) struct wireguard_device device = { .peers = NULL };
    struct overlay_links links;
    struct overlay_link *link = &links.wireguard[which];

    if (netlink_open(&nl, err) < 0)
        return err->code;
    if (overlay_links_list(nl, w->bridge, &links, err) < 0)
        return err->code;
    if (!wanted->port)
        return overlay_link_delete(nl, link, err);
    if (!link->index) {
        if (overlay_wireguard_create(nl, w->bridge, which, link, err) < 0)
            return err->code;
    }
    link->tunnel.port = wanted->port;
    if (configure_wireguard_device(w, &s, link, &device, err) < 0)
        return explain_link_failure(link, err);

    /* Unlike VXLAN, WireGuard fragments its own IPv6 packets, so it carries IPv6's minimum on any interface. */
    const unsigned mtu = overlay_capacity(nl, &wanted->local, WIREGUARD_OVERHEAD, wanted->max_mtu);

    if (overlay_link_configure(nl, link, mtu, wanted->addresses, err) < 0)
        return explain_link_failure(link, err);
    *ret_mtu = mtu;
    return sync_wireguard_peers(w, &s, &device, &w->written[which], wanted, err);
}

int rt_wireguard_remove_links(const char *bridge, struct err *err)
{
    AUTO(netlink_close) struct netlink *nl = NULL;
    struct overlay_links links;
    int r = netlink_open(&nl, err);

    if (r == 0)
        r = overlay_links_list(nl, bridge, &links, err);
    for (size_t i = 0; r == 0 && i < ARRAY_LEN(links.wireguard); i++)
        r = overlay_link_delete(nl, &links.wireguard[i], err);
    return r;
}
