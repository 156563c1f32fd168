/* SPDX-License-Identifier: Apache-2.0 */
/*
 * traffic.c - notices a pod's traffic, with a packet socket on each of its interfaces.
 *
 * The waker examines only the first packets of each sample. Then it lets the sockets' queues overflow, so a busy pod
 * pays little more than the filter. One socket for all interfaces would slow down every packet of the node, because
 * older kernels keep those in one list.
 */
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "waker_private.h"

enum { QUEUE_BYTES = 64 * 1024, QUEUED_PACKETS_MAX = 512 };
enum { SAMPLE_PACKETS_MAX = 4096, SAMPLE_REQUESTS_MAX = 64 };

DEFINE_CLEANUP(struct if_nameindex *, if_freenameindex)

static int tap_set_filter(int fd, bool is_frozen, bool is_loopback)
{
    struct sock_filter code[TRAFFIC_FILTER_MAX];
    const struct sock_fprog program = { traffic_filter(is_frozen, is_loopback, code), code };

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static int traffic_add_tap(struct traffic *t, unsigned index, bool is_loopback, struct err *err)
{
    const struct sockaddr_ll address = { .sll_family = AF_PACKET,
                                         .sll_protocol = htons(ETH_P_ALL),
                                         .sll_ifindex = (int)index };
    const int one = 1, queue_bytes = QUEUE_BYTES;

    for (size_t i = 0; i < t->len; i++)
        if (t->taps[i].index == index)
            return 0;
    if (t->len == LIMIT_POD_INTERFACES)
        return err_set(err, -ENOTSUP, "the pod has more than %d network interfaces", LIMIT_POD_INTERFACES);
    AUTO(close) int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 && errno == EAFNOSUPPORT)
        return err_set(err, -ENOTSUP, "the kernel has no packet sockets (CONFIG_PACKET)");
    int r = fd;
    if (r >= 0)
        r = tap_set_filter(fd, false, is_loopback);
    if (r >= 0)
        r = setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &queue_bytes, sizeof(queue_bytes));
    if (r >= 0)
        r = setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &one, sizeof(one));
    if (r >= 0)
        r = bind(fd, (const struct sockaddr *)&address, sizeof(address));
    if (r < 0)
        return err_errno(err, errno, "open a packet socket in the pod");
    t->taps[t->len++] = (struct traffic_tap){ TAKE_FD(fd), index, is_loopback };
    t->activity.is_incomplete = true;
    return 0;
}

/* The kernel unbinds a socket whose interface is removed. */
static void traffic_drop_unbound_taps(struct traffic *t)
{
    for (size_t i = t->len; i-- > 0;) {
        struct sockaddr_ll address = { .sll_ifindex = 0 };
        socklen_t len = sizeof(address);

        if (getsockname(t->taps[i].fd, (struct sockaddr *)&address, &len) == 0 && address.sll_ifindex > 0)
            continue;
        (void)close(t->taps[i].fd);
        t->taps[i] = t->taps[--t->len];
    }
}

int traffic_follow_interfaces(struct traffic *t, struct err *err)
{
    AUTO(close) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    AUTO(if_freenameindex) struct if_nameindex *all = fd < 0 ? NULL : if_nameindex();
    int r = 0;

    if (!all)
        return err_errno(err, errno, "list the pod's network interfaces");
    traffic_drop_unbound_taps(t);
    for (const struct if_nameindex *each = all; r == 0 && each->if_index; each++) {
        struct ifreq request = { .ifr_flags = 0 };

        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", each->if_name);
        if (ioctl(fd, SIOCGIFFLAGS, &request) < 0)
            return err_errno(err, errno, "read the flags of a network interface");
        if (request.ifr_flags & IFF_UP)
            r = traffic_add_tap(t, each->if_index, request.ifr_flags & IFF_LOOPBACK, err);
    }
    return r;
}

int traffic_set_frozen(const struct traffic *t, bool is_frozen, struct err *err)
{
    for (size_t i = 0; i < t->len; i++)
        if (tap_set_filter(t->taps[i].fd, is_frozen, t->taps[i].is_loopback) < 0)
            return err_errno(err, errno, "replace the packet filter");
    return 0;
}

/* ---- samples ---- */

static bool activity_has_flow(const struct rt_activity *a, const struct ip_endpoint *flow)
{
    for (size_t i = 0; i < a->flows_len; i++)
        if (memcmp(&a->flows[i], flow, sizeof(*flow)) == 0)
            return true;
    return false;
}

static void traffic_add_request(struct traffic *t, const struct ip_endpoint *flow)
{
    struct rt_activity *a = &t->activity;

    t->requests++;
    if (t->requests > SAMPLE_REQUESTS_MAX)
        a->has_more = true;
    if (activity_has_flow(a, flow))
        return;
    if (a->flows_len == RT_ACTIVITY_FLOWS)
        a->has_more = true;
    else
        a->flows[a->flows_len++] = *flow;
}

/* Returns like traffic_collect(). */
static bool traffic_add_packet(struct traffic *t, const uint8_t *data, size_t len)
{
    struct ip_endpoint flow;

    t->packets++;
    if (t->packets > SAMPLE_PACKETS_MAX)
        t->activity.has_more = true;
    const enum packet_kind kind = packet_classify(data, len, &t->monitoring, &flow);
    if (kind == PACKET_BACKGROUND)
        return false;
    if (kind == PACKET_REQUEST_IF_LISTENING && !listeners_have(&t->listeners, flow.port))
        return false;
    traffic_add_request(t, &flow);
    return !activity_has_flow(&t->tolerated, &flow);
}

bool traffic_collect(struct traffic *t)
{
    uint8_t data[PACKET_HEAD_BYTES];
    bool has_user = false;

    for (const struct traffic_tap *tap = t->taps; tap < t->taps + t->len; tap++) {
        for (int n = 0; n < QUEUED_PACKETS_MAX; n++) {
            const ssize_t len = recv(tap->fd, data, sizeof(data), 0);

            if (len < 0 && errno == EAGAIN)
                break;
            t->activity.had_packets = true;
            if (len < 0 || tap->is_loopback || t->activity.has_more)
                continue;
            if (traffic_add_packet(t, data, (size_t)len))
                has_user = true;
        }
    }
    return has_user;
}

void traffic_start_sample(struct traffic *t, const struct rt_monitoring *monitoring)
{
    if (t->activity.flows_len > 0) {
        t->tolerated = t->activity;
        t->tolerated_boot_ms = clock_boot_ms();
    }
    t->monitoring = *monitoring;
    t->activity = (struct rt_activity){ .flows_len = 0 };
    t->listeners = (struct listeners){ .len = 0 };
    t->packets = 0;
    t->requests = 0;
}
