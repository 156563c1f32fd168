/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connections.c - finds the TCP connections that need the pod although they receive only acknowledgements, which do
 * not wake it: a download, a stream of events, an unfinished handshake. See sock_diag(7).
 */
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "waker_private.h"

enum { DUMP_BYTES = 8192 };
/* A server gets extra time to close an unused connection. If its timer expires during the sleep instead, it may close
 * the connection on waking, before it reads the request that woke it. */
enum { SILENCE_IDLE_TIMES = 2 };

static int64_t connection_silence_ms(const struct nlmsghdr *message)
{
    const size_t field = RTA_LENGTH(offsetof(struct tcp_info, tcpi_last_data_sent));
    struct rtattr attribute;
    uint32_t ms;

    for (size_t at = NLMSG_SPACE(sizeof(struct inet_diag_msg)); at + field + sizeof(ms) <= message->nlmsg_len;
         at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, (const char *)message + at, sizeof(attribute));
        memcpy(&ms, (const char *)message + at + field, sizeof(ms));
        if (attribute.rta_type == INET_DIAG_INFO)
            return ms;
        if (attribute.rta_len == 0)
            break;
    }
    return INT64_MAX;
}

static bool connection_is_busy(struct nlmsghdr *message, int64_t idle_ms)
{
    const struct inet_diag_msg *c = NLMSG_DATA(message);
    const bool is_internal = memcmp(c->id.idiag_src, c->id.idiag_dst, sizeof(c->id.idiag_src)) == 0;

    if (c->idiag_state == TCP_SYN_RECV || c->idiag_wqueue > 0)
        return true;
    return !is_internal && connection_silence_ms(message) / SILENCE_IDLE_TIMES < idle_ms;
}

/* Returns 1 if a connection is busy, 0 or an error. A dump scans the node's whole hash table, which takes milliseconds.
 * Only the old form of the request covers both address families in one scan. */
static int connections_search(int fd, int64_t idle_ms)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = {
        { .nlmsg_len = sizeof(request), .nlmsg_type = TCPDIAG_GETSOCK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
        { .idiag_ext = 1 << (INET_DIAG_INFO - 1),
          .idiag_states = 1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT | 1 << TCP_SYN_RECV },
    };
    AUTO(free) char *dump = xmalloc(DUMP_BYTES);
    struct nlmsghdr *message;

    if (send(fd, &request, sizeof(request), 0) < 0)
        return -errno;
    for (ssize_t len; (len = recv(fd, dump, DUMP_BYTES, 0)) >= 0;) {
        for (size_t at = 0; at < (size_t)len; at += NLMSG_ALIGN(message->nlmsg_len)) {
            message = (void *)(dump + at);
            if (message->nlmsg_len < NLMSG_LENGTH(sizeof(int)) || message->nlmsg_len > (size_t)len - at)
                return -EBADMSG;
            if (message->nlmsg_type == NLMSG_DONE || message->nlmsg_type == NLMSG_ERROR)
                return *(const int *)NLMSG_DATA(message);
            if (message->nlmsg_len < NLMSG_LENGTH(sizeof(struct inet_diag_msg)) || connection_is_busy(message, idle_ms))
                return 1;
        }
    }
    return -errno;
}

/* A connected socket receives only the kernel's messages, and none from the pod's processes. */
int connections_check_idle(int64_t idle_ms, struct err *err)
{
    const struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    int r = fd;

    if (fd >= 0)
        r = connect(fd, (const struct sockaddr *)&kernel, sizeof(kernel));
    if (r < 0)
        r = -errno;
    if (r == 0)
        r = connections_search(fd, idle_ms);
    if (r == -ENOENT || r == -EOPNOTSUPP)
        return err_set(err, -ENOTSUP, "the kernel lacks the module tcp_diag (CONFIG_INET_DIAG)");
    if (r < 0)
        return err_errno(err, -r, "list the pod's connections");
    return r > 0 ? err_set(err, -EBUSY, "a connection is in use") : 0;
}
