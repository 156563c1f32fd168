/* SPDX-License-Identifier: Apache-2.0 */
/* <linux/wireguard.h> describes the messages. */
#include "routes/kernel/wireguard_netlink.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"
#include "base/mem.h"
#include "kernel/netlink_route.h"

int wireguard_key_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct rt_wireguard_key));
}

/* ---- the socket ---- */

static int collect_generic_family(const struct nlmsghdr *h, void *family)
{
    *(uint16_t *)family = (uint16_t)netlink_attrs_number(netlink_attrs_of(h, GENL_HDRLEN), CTRL_ATTR_FAMILY_ID);
    return MNL_CB_OK;
}

int wireguard_socket_open(struct wireguard_socket *s, uint32_t link, struct err *err)
{
    const struct genlmsghdr m = { .cmd = CTRL_CMD_GETFAMILY, .version = 1 };

    s->link = link;
    if (netlink_open_generic(&s->nl, err) < 0)
        return err->code;
    struct nlmsghdr *h = netlink_begin(s->nl, GENL_ID_CTRL, 0, &m, sizeof(m));

    mnl_attr_put_strz(h, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    const int r = netlink_talk(s->nl, h, collect_generic_family, &s->family);

    return r < 0 ? err_errno(err, -r, "find the netlink family " WG_GENL_NAME) : 0;
}

void wireguard_socket_done(struct wireguard_socket *s)
{
    s->nl = netlink_close(s->nl);
}

static struct nlmsghdr *wireguard_begin(struct wireguard_socket *s, uint8_t command, uint16_t flags)
{
    const struct genlmsghdr m = { .cmd = command, .version = WG_GENL_VERSION };
    struct nlmsghdr *h = netlink_begin(s->nl, s->family, flags, &m, sizeof(m));

    mnl_attr_put_u32(h, WGDEVICE_A_IFINDEX, s->link);
    return h;
}

/* ---- reading ---- */

/* ret stays as it is if the attribute is absent or too short. */
static void copy_attribute(struct netlink_attrs attrs, uint16_t type, void *ret, size_t len)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, type);

    if (a.len >= len)
        memcpy(ret, a.data, len);
}

/* Removes the first element from a list of nested attributes. Returns false at the end. */
static bool take_list_element(struct netlink_attrs *list, struct netlink_attrs *ret)
{
    const struct nlattr *a = list->data;

    if (!list->len || !mnl_attr_ok(a, (int)list->len))
        return false;
    const size_t step = MNL_ALIGN((size_t)a->nla_len);

    *ret = (struct netlink_attrs){ mnl_attr_get_payload(a), mnl_attr_get_payload_len(a) };
    *list = (struct netlink_attrs){ mnl_attr_next(a), list->len > step ? list->len - step : 0 };
    return true;
}

static void read_peer_endpoint(struct netlink_attrs attrs, struct ip_endpoint *ret)
{
    const struct netlink_attrs a = netlink_attrs_get(attrs, WGPEER_A_ENDPOINT);
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;

    if (a.len == sizeof(ipv4)) {
        memcpy(&ipv4, a.data, a.len);
        *ret = (struct ip_endpoint){ ip_address_from_bytes(&ipv4.sin_addr, 4), ntohs(ipv4.sin_port) };
    } else if (a.len == sizeof(ipv6)) {
        memcpy(&ipv6, a.data, a.len);
        *ret = (struct ip_endpoint){ ip_address_from_bytes(&ipv6.sin6_addr, 16), ntohs(ipv6.sin6_port) };
    }
}

static void read_allowed_range(struct netlink_attrs attrs, struct wireguard_peer_state *state)
{
    const struct ip_address network = netlink_attrs_address(attrs, WGALLOWEDIP_A_IPADDR);
    struct cidr *pods = &state->peer.pods[rt_route_family_of(network.len)];
    uint8_t prefix_len = 0;

    copy_attribute(attrs, WGALLOWEDIP_A_CIDR_MASK, &prefix_len, sizeof(prefix_len));
    if (pods->address_len)
        state->has_more_pods = true;
    *pods = (struct cidr){ .address_len = network.len, .prefix_len = prefix_len };
    memcpy(pods->address, network.bytes, network.len);
}

/* A peer that does not fit into a message continues in the next one, with only its key and further ranges. */
static void read_peer_state(struct netlink_attrs attrs, struct wireguard_device *d)
{
    struct netlink_attrs ranges = netlink_attrs_get(attrs, WGPEER_A_ALLOWEDIPS), range;
    struct rt_wireguard_key key = { { 0 } };

    copy_attribute(attrs, WGPEER_A_PUBLIC_KEY, &key, sizeof(key));
    if (d->peers_len == 0 || wireguard_key_compare(&d->peers[d->peers_len - 1], &key) != 0) {
        d->peers = xgrow(d->peers, &d->peers_cap, d->peers_len + 1, sizeof(*d->peers));
        d->peers[d->peers_len++] = (struct wireguard_peer_state){ .peer.key = key };
    }
    struct wireguard_peer_state *state = &d->peers[d->peers_len - 1];

    copy_attribute(attrs, WGPEER_A_PRESHARED_KEY, &state->preshared_key, sizeof(state->preshared_key));
    copy_attribute(attrs, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, &state->keepalive_s, sizeof(state->keepalive_s));
    copy_attribute(attrs, WGPEER_A_LAST_HANDSHAKE_TIME, &state->handshake_unix_s, sizeof(state->handshake_unix_s));
    read_peer_endpoint(attrs, &state->peer.endpoint);
    while (take_list_element(&ranges, &range))
        read_allowed_range(range, state);
}

static int collect_device(const struct nlmsghdr *h, void *user)
{
    struct wireguard_device *d = user;
    const struct netlink_attrs attrs = netlink_attrs_of(h, GENL_HDRLEN);
    struct netlink_attrs peers = netlink_attrs_get(attrs, WGDEVICE_A_PEERS), peer;

    copy_attribute(attrs, WGDEVICE_A_PRIVATE_KEY, &d->private_key, sizeof(d->private_key));
    copy_attribute(attrs, WGDEVICE_A_LISTEN_PORT, &d->port, sizeof(d->port));
    while (take_list_element(&peers, &peer))
        read_peer_state(peer, d);
    return MNL_CB_OK;
}

int wireguard_device_read(struct wireguard_socket *s, struct wireguard_device *ret)
{
    int r = -EINTR;

    for (int i = 0; r == -EINTR && i < NETLINK_DUMP_TRIES; i++) {
        ret->peers_len = 0;
        r = netlink_talk(s->nl, wireguard_begin(s, WG_CMD_GET_DEVICE, NLM_F_DUMP), collect_device, ret);
    }
    if (ret->peers_len > 0)
        qsort(ret->peers, ret->peers_len, sizeof(*ret->peers), wireguard_key_compare);
    return r;
}

void wireguard_device_done(struct wireguard_device *d)
{
    free(TAKE_PTR(d->peers));
}

/* ---- writing ---- */

int wireguard_device_write(struct wireguard_socket *s, const struct rt_wireguard_key *private_key, uint16_t port)
{
    struct nlmsghdr *h = wireguard_begin(s, WG_CMD_SET_DEVICE, 0);

    mnl_attr_put(h, WGDEVICE_A_PRIVATE_KEY, sizeof(*private_key), private_key);
    mnl_attr_put_u16(h, WGDEVICE_A_LISTEN_PORT, port);
    effect("wireguard key");
    return netlink_talk(s->nl, h, NULL, NULL);
}

static void put_peer_endpoint(struct nlmsghdr *h, const struct ip_endpoint *e)
{
    struct sockaddr_in ipv4 = { .sin_family = AF_INET, .sin_port = htons(e->port) };
    struct sockaddr_in6 ipv6 = { .sin6_family = AF_INET6, .sin6_port = htons(e->port) };

    if (e->address.len == sizeof(ipv4.sin_addr)) {
        memcpy(&ipv4.sin_addr, e->address.bytes, e->address.len);
        mnl_attr_put(h, WGPEER_A_ENDPOINT, sizeof(ipv4), &ipv4);
    } else if (e->address.len == sizeof(ipv6.sin6_addr)) {
        memcpy(&ipv6.sin6_addr, e->address.bytes, e->address.len);
        mnl_attr_put(h, WGPEER_A_ENDPOINT, sizeof(ipv6), &ipv6);
    }
}

static void put_allowed_ranges(struct nlmsghdr *h, const struct rt_wireguard_peer *peer)
{
    struct nlattr *list = mnl_attr_nest_start(h, WGPEER_A_ALLOWEDIPS);

    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        const struct cidr *pods = &peer->pods[f];

        if (!pods->address_len)
            continue;
        struct nlattr *range = mnl_attr_nest_start(h, 0);

        mnl_attr_put_u16(h, WGALLOWEDIP_A_FAMILY, f == RT_ROUTE_IPV4 ? AF_INET : AF_INET6);
        mnl_attr_put(h, WGALLOWEDIP_A_IPADDR, pods->address_len, pods->address);
        mnl_attr_put_u8(h, WGALLOWEDIP_A_CIDR_MASK, (uint8_t)pods->prefix_len);
        mnl_attr_nest_end(h, range);
    }
    mnl_attr_nest_end(h, list);
}

/* state is NULL for a removal. */
static int send_wireguard_peer(struct wireguard_socket *s, const struct rt_wireguard_key *key,
                               const struct wireguard_peer_state *state)
{
    struct nlmsghdr *h = wireguard_begin(s, WG_CMD_SET_DEVICE, 0);
    struct nlattr *list = mnl_attr_nest_start(h, WGDEVICE_A_PEERS);
    struct nlattr *peer = mnl_attr_nest_start(h, 0);

    mnl_attr_put(h, WGPEER_A_PUBLIC_KEY, sizeof(*key), key);
    mnl_attr_put_u32(h, WGPEER_A_FLAGS, state ? WGPEER_F_REPLACE_ALLOWEDIPS : WGPEER_F_REMOVE_ME);
    if (state) {
        mnl_attr_put(h, WGPEER_A_PRESHARED_KEY, sizeof(state->preshared_key), &state->preshared_key);
        mnl_attr_put_u16(h, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, state->keepalive_s);
        put_peer_endpoint(h, &state->peer.endpoint);
        put_allowed_ranges(h, &state->peer);
    }
    mnl_attr_nest_end(h, peer);
    mnl_attr_nest_end(h, list);
    effect("wireguard peer");
    return netlink_talk(s->nl, h, NULL, NULL);
}

int wireguard_peer_write(struct wireguard_socket *s, const struct wireguard_peer_state *state)
{
    return send_wireguard_peer(s, &state->peer.key, state);
}

int wireguard_peer_remove(struct wireguard_socket *s, const struct rt_wireguard_key *key)
{
    return send_wireguard_peer(s, key, NULL);
}
