/* SPDX-License-Identifier: Apache-2.0 */
/* probe.c - each kind of packet has a connected socket of its own, which is closed when it has got its response. */
#include "network/path_probe.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h> /* before linux/errqueue.h, which needs it */
#include <unistd.h>

#include <linux/errqueue.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/mem.h"

enum {
    TRACEROUTE_PORT = 33434,
    FIRST_POD_OFFSET = 2,
    HEADER_BYTES = 8, /* of both UDP and ICMP */
    SMALL_PACKET_BYTES = 84,
    NOT_OFFLOADED_BYTES = 80, /* The tap recognizes the packet by its size. */
    IPV4_HEADER_BYTES = 20,
    IPV6_HEADER_BYTES = 40,
    TAP_BYTES = 2 * (IPV6_HEADER_BYTES + HEADER_BYTES),
    TAP_READS_MAX = 256,
    READS_MAX = 16, /* for each socket and call */
};

struct rt_probe {
    struct rt_path path;
    uint16_t echo_id;
    int sockets[RT_PROBE_PACKET_NR];
    struct rt_probe_result result;
};

union probe_address {
    struct sockaddr any;
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
};

struct echo_header {
    uint8_t type, code;
    uint16_t checksum, id, sequence;
};

static bool probe_is_ipv4(const struct rt_probe *p)
{
    return p->path.source.len == 4;
}

static union probe_address probe_address_of(const struct ip_address *a, uint16_t port)
{
    union probe_address address = { .ipv6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) } };

    if (a->len == 4) {
        address.ipv4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(port) };
        memcpy(&address.ipv4.sin_addr, a->bytes, a->len);
    } else {
        memcpy(&address.ipv6.sin6_addr, a->bytes, a->len);
    }
    return address;
}

static bool bypasses_pod_network(enum rt_probe_packet packet)
{
    return packet == RT_PROBE_NODE_ECHO || packet == RT_PROBE_NODE_SYN;
}

static bool is_syn_packet(enum rt_probe_packet packet)
{
    return packet == RT_PROBE_SYN || packet == RT_PROBE_NODE_SYN;
}

static bool is_expiring_packet(enum rt_probe_packet packet)
{
    return packet == RT_PROBE_LARGE_EXPIRING || packet == RT_PROBE_SMALL_EXPIRING || packet == RT_PROBE_NOT_OFFLOADED;
}

/* ---- sending ---- */

static int set_probe_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value));
}

static int create_expiring_socket(bool is_ipv4)
{
    AUTO(close) int fd = socket(is_ipv4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const int level = is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6;

    if (fd < 0)
        return -errno;
    if (set_probe_option(fd, level, is_ipv4 ? IP_TTL : IPV6_UNICAST_HOPS, 1) < 0)
        return -errno;
    if (set_probe_option(fd, level, is_ipv4 ? IP_RECVERR : IPV6_RECVERR, 1) < 0)
        return -errno;
    return TAKE_FD(fd);
}

/* The last ACK of the handshake is delayed, and closing sends a reset. So the server has nothing to accept or log. */
static int create_syn_socket(bool is_ipv4)
{
    static const struct linger reset = { .l_onoff = 1 };
    AUTO(close) int fd = socket(is_ipv4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    if (set_probe_option(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, 1) < 0)
        return -errno;
    if (setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) < 0)
        return -errno;
    return TAKE_FD(fd);
}

static int create_probe_socket(bool is_ipv4, enum rt_probe_packet packet)
{
    const int type = SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC;

    if (is_expiring_packet(packet))
        return create_expiring_socket(is_ipv4);
    if (is_syn_packet(packet))
        return create_syn_socket(is_ipv4);
    const int fd = is_ipv4 ? socket(AF_INET, type, IPPROTO_ICMP) : socket(AF_INET6, type, IPPROTO_ICMPV6);
    return fd < 0 ? -errno : fd;
}

static struct ip_address first_pod_address(const struct rt_path *path)
{
    struct ip_address pod = ip_address_from_bytes(path->pods.address, path->pods.address_len);

    pod.bytes[pod.len - 1] |= FIRST_POD_OFFSET;
    return pod;
}

static union probe_address probe_destination(const struct rt_path *path, enum rt_probe_packet packet)
{
    const struct ip_address pod = first_pod_address(path);

    if (is_expiring_packet(packet))
        return probe_address_of(&pod, TRACEROUTE_PORT);
    return probe_address_of(bypasses_pod_network(packet) ? &path->node : &path->target,
                            is_syn_packet(packet) ? path->port : 0);
}

/* Returns -1 after an error. A missing route is a fault of the path, and so no error of the probe. */
static int open_probe_socket(struct rt_probe *p, enum rt_probe_packet packet)
{
    const union probe_address source = probe_address_of(&p->path.source, 0);
    const union probe_address destination = probe_destination(&p->path, packet);
    AUTO(close) int fd = create_probe_socket(probe_is_ipv4(p), packet);

    if (fd < 0) {
        p->result.error = fd;
        return -1;
    }
    if (!bypasses_pod_network(packet)) {
        if (bind(fd, &source.any, sizeof(source)) < 0) {
            p->result.error = -errno;
            return -1;
        }
    }
    const int r = connect(fd, &destination.any, sizeof(destination));
    if (r < 0 && errno != EINPROGRESS)
        return -1;
    return TAKE_FD(fd);
}

/* The route's MTU includes what ICMP errors have reported. Pods learn it in the same way. */
static unsigned large_packet_size(const struct rt_probe *p, int fd)
{
    const bool is_ipv4 = probe_is_ipv4(p);
    int mtu = 0;
    socklen_t len = sizeof(mtu);

    if (getsockopt(fd, is_ipv4 ? IPPROTO_IP : IPPROTO_IPV6, is_ipv4 ? IP_MTU : IPV6_MTU, &mtu, &len) < 0)
        return p->path.max_size;
    if (mtu < SMALL_PACKET_BYTES)
        return SMALL_PACKET_BYTES;
    return (unsigned)mtu < p->path.max_size ? (unsigned)mtu : p->path.max_size;
}

/* The payload is all zeros, so it adds nothing to the checksum. For IPv6, the kernel computes that. */
static struct echo_header echo_request(const struct rt_probe *p, enum rt_probe_packet packet)
{
    const uint8_t type = probe_is_ipv4(p) ? ICMP_ECHO : ICMP6_ECHO_REQUEST;
    const uint32_t sum = ((uint32_t)type << 8) + p->echo_id + packet;

    return (struct echo_header){ .type = type,
                                 .checksum = htons((uint16_t) ~(sum + (sum >> 16))),
                                 .id = htons(p->echo_id),
                                 .sequence = htons((uint16_t)packet) };
}

/* The kernel never offloads the checksum of a datagram that is written in parts. */
static ssize_t send_without_offload(int fd, const char *data, size_t size)
{
    if (send(fd, data, size, MSG_MORE) < 0)
        return -1;
    return send(fd, data, 0, 0);
}

void rt_probe_send(struct rt_probe *p, enum rt_probe_packet packet)
{
    const bool avoids_offload = packet == RT_PROBE_NOT_OFFLOADED;
    size_t size = avoids_offload ? NOT_OFFLOADED_BYTES : SMALL_PACKET_BYTES;

    if (p->result.responded[packet])
        return;
    if (p->sockets[packet] < 0)
        p->sockets[packet] = open_probe_socket(p, packet);
    const int fd = p->sockets[packet];
    if (fd < 0 || is_syn_packet(packet))
        return;
    if (packet == RT_PROBE_LARGE_ECHO || packet == RT_PROBE_LARGE_EXPIRING) {
        p->result.size = large_packet_size(p, fd);
        size = p->result.size;
    }
    size -= probe_is_ipv4(p) ? IPV4_HEADER_BYTES : IPV6_HEADER_BYTES;
    AUTO(free) char *data = xcalloc(size, 1);
    if (is_expiring_packet(packet)) {
        size -= HEADER_BYTES;
    } else {
        const struct echo_header header = echo_request(p, packet);
        memcpy(data, &header, sizeof(header));
    }
    const ssize_t sent = avoids_offload ? send_without_offload(fd, data, size) : send(fd, data, size, 0);
    if (sent < 0 && errno == EPERM && is_expiring_packet(packet)) /* This machine's firewall has dropped it. */
        p->result.error = -EPERM;
}

/* ---- responses ---- */

/* The socket also receives the other node's own requests, and the replies for other programs. */
static bool receive_echo_reply(const struct rt_probe *p, enum rt_probe_packet packet)
{
    const struct echo_header request = echo_request(p, packet);
    const uint8_t type = probe_is_ipv4(p) ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
    uint8_t data[60 + HEADER_BYTES];
    struct echo_header reply;

    for (int i = 0; i < READS_MAX; i++) {
        const ssize_t len = recv(p->sockets[packet], data, sizeof(data), 0);
        if (len < 0 && errno == EAGAIN)
            break;
        if (len <= 0)
            continue;
        const size_t offset = probe_is_ipv4(p) ? 4U * (data[0] & 0xf) : 0;
        if ((size_t)len < offset + sizeof(reply))
            continue;
        memcpy(&reply, data + offset, sizeof(reply));
        if (reply.type == type && reply.id == request.id && reply.sequence == request.sequence)
            return true;
    }
    return false;
}

/* Without a route to the pods, a packet expires at a router. That is no response of the node. */
static bool is_address_of_node(const struct rt_path *path, const struct ip_address *sender)
{
    return ip_address_compare(sender, &path->node) == 0 || cidr_contains(&path->pods, sender->bytes, sender->len);
}

static bool has_expired_at_node(const struct rt_probe *p, const struct cmsghdr *c)
{
    struct {
        struct sock_extended_err error;
        union probe_address sender;
    } report = { .error.ee_errno = 0 };
    const size_t len = c->cmsg_len - CMSG_LEN(0);
    const bool is_ipv4 = probe_is_ipv4(p);

    memcpy(&report, CMSG_DATA(c), len < sizeof(report) ? len : sizeof(report));
    if (report.error.ee_origin != (is_ipv4 ? SO_EE_ORIGIN_ICMP : SO_EE_ORIGIN_ICMP6))
        return false;
    if (report.error.ee_type != (is_ipv4 ? ICMP_TIME_EXCEEDED : ICMP6_TIME_EXCEEDED))
        return false;
    const struct ip_address sender = is_ipv4 ? ip_address_from_bytes(&report.sender.ipv4.sin_addr, 4)
                                             : ip_address_from_bytes(&report.sender.ipv6.sin6_addr, 16);
    return is_address_of_node(&p->path, &sender);
}

static bool receive_time_exceeded(const struct rt_probe *p, enum rt_probe_packet packet)
{
    for (int i = 0; i < READS_MAX; i++) {
        _Alignas(struct cmsghdr) char control[256];
        struct msghdr message = { .msg_control = control, .msg_controllen = sizeof(control) };

        if (recvmsg(p->sockets[packet], &message, MSG_ERRQUEUE) < 0)
            break;
        const struct cmsghdr *c = CMSG_FIRSTHDR(&message);
        if (c && has_expired_at_node(p, c))
            return true;
    }
    return false;
}

static bool receive_syn_response(struct rt_probe *p, enum rt_probe_packet packet)
{
    struct pollfd connection = { .fd = p->sockets[packet], .events = POLLOUT };
    int error = 0;
    socklen_t len = sizeof(error);

    if (poll(&connection, 1, 0) <= 0)
        return false;
    if (getsockopt(connection.fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
        return false;
    if (error == ECONNREFUSED && packet == RT_PROBE_NODE_SYN)
        p->result.port_is_closed = true;
    /* The error of a failed connection is cleared by reading it, but the hang-up stays. */
    return error == ECONNREFUSED || (error == 0 && !(connection.revents & POLLHUP));
}

const struct rt_probe_result *rt_probe_collect(struct rt_probe *p)
{
    for (enum rt_probe_packet packet = 0; packet < RT_PROBE_PACKET_NR; packet++) {
        bool *responded = &p->result.responded[packet];

        if (p->sockets[packet] < 0 || *responded)
            continue;
        if (is_syn_packet(packet))
            *responded = receive_syn_response(p, packet);
        else if (is_expiring_packet(packet))
            *responded = receive_time_exceeded(p, packet);
        else
            *responded = receive_echo_reply(p, packet);
        if (*responded)
            (void)close(TAKE_FD(p->sockets[packet]));
    }
    return &p->result;
}

/* ---- the tap ---- */

int rt_probe_tap_open(bool is_ipv4)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, is_ipv4 ? 9 : 6), /* the protocol */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, is_ipv4 ? IPPROTO_ICMP : IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, is_ipv4 ? IPV4_HEADER_BYTES : IPV6_HEADER_BYTES),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, is_ipv4 ? ICMP_TIME_EXCEEDED : ICMP6_TIME_EXCEEDED, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, TAP_BYTES),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog filter = { ARRAY_LEN(code), code };
    const struct sockaddr_ll all_links = { .sll_family = AF_PACKET,
                                           .sll_protocol = htons(is_ipv4 ? ETH_P_IP : ETH_P_IPV6) };
    AUTO(close) int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -errno;
    if (setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0)
        return -errno;
    if (bind(fd, (const struct sockaddr *)&all_links, sizeof(all_links)) < 0)
        return -errno;
    return TAKE_FD(fd);
}

/* The error quotes the packet's IP and UDP headers. Neither IP header has options, so all offsets are fixed. */
static bool accept_tapped_error(struct rt_probe *p, const uint8_t data[TAP_BYTES])
{
    const bool is_ipv4 = probe_is_ipv4(p);
    const size_t header_len = is_ipv4 ? IPV4_HEADER_BYTES : IPV6_HEADER_BYTES, address_len = p->path.source.len;
    const uint8_t *udp = data + 2 * header_len + HEADER_BYTES;
    const struct ip_address sender = ip_address_from_bytes(data + header_len - 2 * address_len, address_len);
    const struct ip_address pod = first_pod_address(&p->path);

    if (data[0] >> 4 != (is_ipv4 ? 4 : 6) || !is_address_of_node(&p->path, &sender))
        return false;
    if (memcmp(udp - address_len, pod.bytes, address_len) != 0 || (udp[2] << 8 | udp[3]) != TRACEROUTE_PORT)
        return false;
    const size_t size = header_len + (size_t)(udp[4] << 8 | udp[5]);
    if (size == NOT_OFFLOADED_BYTES)
        p->result.responded[RT_PROBE_NOT_OFFLOADED] = true;
    else
        p->result.responded[size > SMALL_PACKET_BYTES ? RT_PROBE_LARGE_EXPIRING : RT_PROBE_SMALL_EXPIRING] = true;
    return true;
}

bool rt_probe_tap_read(int tap, struct rt_probe *const *probes, size_t len)
{
    bool has_response = false;

    for (int i = 0; i < TAP_READS_MAX; i++) {
        uint8_t data[TAP_BYTES] = { 0 };

        if (recv(tap, data, sizeof(data), 0) < 0)
            break;
        for (size_t k = 0; k < len; k++)
            if (probes[k])
                has_response |= accept_tapped_error(probes[k], data);
    }
    return has_response;
}

/* ---- the probe ---- */

struct rt_probe *rt_probe_new(const struct rt_path *path)
{
    struct rt_probe *p = NEW(struct rt_probe);

    p->path = *path;
    p->echo_id = (uint16_t)(clock_boot_ns() / 1000); /* A new ID gets a new conntrack entry, with today's NAT. */
    for (size_t i = 0; i < RT_PROBE_PACKET_NR; i++)
        p->sockets[i] = -1;
    return p;
}

struct rt_probe *rt_probe_free(struct rt_probe *p)
{
    if (!p)
        return NULL;
    for (size_t i = 0; i < RT_PROBE_PACKET_NR; i++)
        if (p->sockets[i] >= 0)
            (void)close(p->sockets[i]);
    free(p);
    return NULL;
}
