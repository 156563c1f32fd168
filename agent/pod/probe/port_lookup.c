/* SPDX-License-Identifier: Apache-2.0 */
/* port_lookup.c - looks up one listening socket with sock_diag(7). Unlike a dump, that scans no table. */
#include "probe/port_lookup.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sched.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/ip.h"
#include "base/mem.h"
#include "base/proc.h"
#include "rt/runtime.h"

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
static int kernel_port_is_listening(int fd, const char *address, uint16_t port)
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
