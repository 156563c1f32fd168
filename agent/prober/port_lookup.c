/* SPDX-License-Identifier: Apache-2.0 */
/* port_lookup.c - looks up listening sockets with sock_diag(7). For a known port, that scans no table. */
#include "probe/port_lookup.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/proc.h"
#include "rt/runtime.h"

enum { LISTENERS_MAX = 64, DUMP_BYTES = 8192 };

struct listeners {
    uint16_t ports[LISTENERS_MAX];
    size_t len;
};

struct kernel_port_lookups {
    struct port_lookups base;
    struct rt_sandboxes *sandboxes;
};

struct diag_request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

struct diag_response { /* The rest of the message is discarded. */
    struct nlmsghdr header;
    int error;
};

/* A connected socket receives only the kernel's messages, and none from the pod's processes. */
static int diag_socket_open(void)
{
    const struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return -errno;
    if (connect(fd, (const struct sockaddr *)&kernel, sizeof(kernel)) < 0)
        return -errno;
    return TAKE_FD(fd);
}

/* This runs in a child process (proc_call). A socket stays in the namespace in which it was created. */
static int diag_socket_open_in(void *netns_fd)
{
    if (setns(*(const int *)netns_fd, CLONE_NEWNET) < 0)
        return -errno;
    return diag_socket_open();
}

/* Returns the type of the response, or -errno. The kernel responds before send() returns. */
static int diag_exchange(int fd, uint16_t flags, const struct inet_diag_req_v2 *body)
{
    const struct diag_request request = {
        .header = { .nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = flags },
        .body = *body,
    };
    struct diag_response response;

    if (send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    const ssize_t len = recv(fd, &response, sizeof(response), 0);
    if (len < 0)
        return -errno;
    if (len != sizeof(response))
        return -EBADMSG;

    const uint16_t type = response.header.nlmsg_type;
    if ((type == NLMSG_ERROR || type == NLMSG_DONE) && response.error < 0)
        return response.error;
    return type;
}

static int kernel_port_open(struct port_lookups *lookups, const char *pod_uid)
{
    struct rt_sandboxes *sandboxes = container_of(lookups, struct kernel_port_lookups, base)->sandboxes;
    const struct rt_sandbox_list list = sandboxes->ops->list(sandboxes, pod_uid);
    int fd = -EIO;

    if (list.len == 0)
        return -ENOENT;
    if (!sandboxes->ops->open_network)
        return -ENOTSUP;
    AUTO(close) int netns_fd = sandboxes->ops->open_network(sandboxes, list.items[0].id);
    if (netns_fd < 0)
        return TAKE_FD(netns_fd);

    const int r = proc_call(diag_socket_open_in, &netns_fd, &fd, NULL);
    return r < 0 ? r : fd;
}

/* The kernel finds the socket that would receive a packet to this address, so a wildcard listener matches too. */
static int diag_look_up_port(int fd, const char *address, uint16_t port)
{
    const struct ip_address ip = ip_address_parse(address);
    struct inet_diag_req_v2 body = {
        .sdiag_family = ip.len == 4 ? AF_INET : AF_INET6,
        .sdiag_protocol = IPPROTO_TCP,
        .id = { .idiag_sport = htons(port), .idiag_cookie = { INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE } },
    };

    if (ip.len == 0)
        return -EINVAL;
    memcpy(body.id.idiag_src, ip.bytes, ip.len);

    const int r = diag_exchange(fd, NLM_F_REQUEST, &body);
    if (r == -ENOENT)
        return 0;
    return r < 0 ? r : 1;
}

/* Adds the ports in one part of a dump. Returns 1 if the dump is complete, 0 if it goes on, or -errno. */
static int listeners_parse(struct listeners *l, const char *dump, size_t len)
{
    struct nlmsghdr header;
    struct inet_diag_msg listener;

    for (size_t at = 0; at + sizeof(header) <= len; at += NLMSG_ALIGN(header.nlmsg_len)) {
        memcpy(&header, dump + at, sizeof(header));
        if (header.nlmsg_type == NLMSG_DONE)
            return 1;
        if (header.nlmsg_type == NLMSG_ERROR)
            return -EIO;
        if (header.nlmsg_len < NLMSG_LENGTH(sizeof(listener)) || header.nlmsg_len > len - at)
            return -EBADMSG;
        if (l->len == LISTENERS_MAX)
            return -E2BIG;
        memcpy(&listener, dump + at + NLMSG_HDRLEN, sizeof(listener));
        l->ports[l->len++] = ntohs(listener.id.idiag_sport);
    }
    return 0;
}

/* Only the old form of the request covers both address families. */
static int diag_list_listeners(int fd, struct listeners *ret)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = {
        { .nlmsg_len = sizeof(request), .nlmsg_type = TCPDIAG_GETSOCK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
        { .idiag_states = 1 << TCP_LISTEN },
    };
    char dump[DUMP_BYTES];
    int r = 0;

    if (send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    while (r == 0) {
        const ssize_t len = recv(fd, dump, sizeof(dump), 0);

        r = len < 0 ? -errno : listeners_parse(ret, dump, (size_t)len);
    }
    return r < 0 ? r : 0;
}

static int kernel_port_is_listening(int fd, const char *address, uint16_t port)
{
    struct listeners listeners = { .len = 0 };

    if (port != PORT_LOOKUP_ANY)
        return diag_look_up_port(fd, address, port);

    int r = diag_list_listeners(fd, &listeners);
    for (size_t i = 0; r == 0 && i < listeners.len; i++)
        r = diag_look_up_port(fd, address, listeners.ports[i]);
    return r;
}

static void kernel_port_close(int fd)
{
    (void)close(fd);
}

/* Without the module, each lookup would fail like one for a closed port, and make the kernel run modprobe. */
static bool kernel_has_tcp_diag(void)
{
    const struct inet_diag_req_v2 no_states = { .sdiag_family = AF_INET, .sdiag_protocol = IPPROTO_TCP };
    AUTO(close) int fd = diag_socket_open();

    if (fd < 0)
        return false;
    return diag_exchange(fd, NLM_F_REQUEST | NLM_F_DUMP, &no_states) == NLMSG_DONE;
}

struct port_lookups *port_lookups_new(struct rt_sandboxes *sandboxes)
{
    if (!kernel_has_tcp_diag())
        return NULL;

    struct kernel_port_lookups *lookups = NEW(struct kernel_port_lookups);
    lookups->base.open = kernel_port_open;
    lookups->base.is_listening = kernel_port_is_listening;
    lookups->base.close = kernel_port_close;
    lookups->sandboxes = sandboxes;
    return &lookups->base;
}

struct port_lookups *port_lookups_free(struct port_lookups *lookups)
{
    if (lookups)
        free(container_of(lookups, struct kernel_port_lookups, base));
    return NULL;
}
