/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connections.c - finds the TCP connections that need the pod although no request arrives on them: a download, a stream
 * of events, a response that the pod owes, or a timeout that its server must apply. See sock_diag(7).
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stddef.h>
#include <sys/socket.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "waker_private.h"

enum { DUMP_BYTES = 8192, DEFAULT_FIRST_EPHEMERAL = 32768 };
/* A server gets extra time to close an unused connection. If its timer expires during the freeze instead, it may close
 * the connection after the thaw, before it reads the request that has caused the thaw. */
enum { SILENCE_IDLE_TIMES = 2 };

/* ---- the kernel's list ---- */

typedef bool (*connection_fn)(const struct connection *c, void *user); /* true ends the search */

/* field is an offset in struct tcp_info. */
static int64_t connection_read_age_ms(const struct nlmsghdr *message, size_t field)
{
    struct rtattr attribute;
    uint32_t ms;

    for (size_t at = NLMSG_SPACE(sizeof(struct inet_diag_msg));
         at + RTA_LENGTH(field) + sizeof(ms) <= message->nlmsg_len; at += RTA_ALIGN(attribute.rta_len)) {
        memcpy(&attribute, (const char *)message + at, sizeof(attribute));
        memcpy(&ms, (const char *)message + at + RTA_LENGTH(field), sizeof(ms));
        if (attribute.rta_type == INET_DIAG_INFO)
            return ms;
        if (attribute.rta_len == 0)
            break;
    }
    return UINT32_MAX;
}

static struct connection connection_parse(struct nlmsghdr *message)
{
    const struct inet_diag_msg *c = NLMSG_DATA(message);

    return (struct connection){
        .port = ntohs(c->id.idiag_sport),
        .is_internal = memcmp(c->id.idiag_src, c->id.idiag_dst, sizeof(c->id.idiag_src)) == 0,
        .has_unsent_data = c->idiag_wqueue > 0,
        .is_opening = c->idiag_state == TCP_SYN_RECV || c->idiag_state == TCP_SYN_SENT,
        .sent_ms = connection_read_age_ms(message, offsetof(struct tcp_info, tcpi_last_data_sent)),
        .received_ms = connection_read_age_ms(message, offsetof(struct tcp_info, tcpi_last_data_recv)),
    };
}

/* Returns 1 if fn has ended the search, 0 or an error. A dump scans the node's whole hash table, which takes
 * milliseconds. Only the old form of the request covers both address families in one scan. */
static int connections_dump(int fd, uint32_t states, connection_fn fn, void *user)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = {
        { .nlmsg_len = sizeof(request), .nlmsg_type = TCPDIAG_GETSOCK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
        { .idiag_ext = 1 << (INET_DIAG_INFO - 1), .idiag_states = states },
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
            if (message->nlmsg_len < NLMSG_LENGTH(sizeof(struct inet_diag_msg)))
                return -EBADMSG;
            const struct connection c = connection_parse(message);
            if (fn(&c, user))
                return 1;
        }
    }
    return -errno;
}

/* A connected socket receives only the kernel's messages, and none from the pod's processes. */
static int connections_search(uint32_t states, connection_fn fn, void *user)
{
    const struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return -errno;
    if (connect(fd, (const struct sockaddr *)&kernel, sizeof(kernel)) < 0)
        return -errno;
    return connections_dump(fd, states, fn, user);
}

/* ---- listeners ---- */

static bool listeners_contain(const struct listeners *l, uint16_t port)
{
    for (size_t i = 0; i < l->len; i++)
        if (l->ports[i] == port)
            return true;
    return false;
}

static bool listeners_add(const struct connection *c, void *user)
{
    struct listeners *l = user;

    if (c->port < l->first_ephemeral || listeners_contain(l, c->port))
        return false;
    if (l->len == LIMIT_LISTENERS)
        return true;
    l->ports[l->len++] = c->port;
    return false;
}

/* A pod can change the range with a sysctl. The file shows that of the reader's network namespace. */
static uint16_t listeners_read_first_ephemeral(void)
{
    AUTO(buf_done) struct buf range = BUF_INIT(64);
    int64_t port;

    if (file_read(AT_FDCWD, "/proc/sys/net/ipv4/ip_local_port_range", &range, NULL) < 0)
        return DEFAULT_FIRST_EPHEMERAL;
    AUTO(free) char *first = xstrndup(buf_str(&range), strcspn(buf_str(&range), " \t"));
    return str_to_i64(first, 1, UINT16_MAX, &port) == 0 ? (uint16_t)port : DEFAULT_FIRST_EPHEMERAL;
}

bool listeners_have(struct listeners *l, uint16_t port)
{
    if (!l->first_ephemeral)
        l->first_ephemeral = listeners_read_first_ephemeral();
    if (port < l->first_ephemeral)
        return true;
    if (!l->are_read) {
        l->are_read = true;
        l->are_incomplete = connections_search(1 << TCP_LISTEN, listeners_add, l) != 0;
    }
    return l->are_incomplete || listeners_contain(l, port);
}

/* ---- the rules ---- */

bool connection_matches(const struct connection *c, enum connection_rule rule, int64_t idle_ms)
{
    if (rule == CONNECTION_IS_OPEN)
        return true;
    if (rule == CONNECTION_IS_STREAMING) { /* The response to a scrape follows its request closely. */
        const int64_t sent_ms = c->has_unsent_data ? 0 : c->sent_ms;

        return c->is_accepted && !c->is_internal && sent_ms < idle_ms && c->received_ms - sent_ms > idle_ms / 2;
    }
    const bool owes_response = c->is_accepted && c->received_ms < c->sent_ms;
    return owes_response || c->is_opening || c->has_unsent_data || c->sent_ms / SILENCE_IDLE_TIMES < idle_ms;
}

struct connection_check {
    enum connection_rule rule;
    int64_t idle_ms;
    struct listeners listeners;
    struct connection last;
};

static bool connection_check_one(const struct connection *c, void *user)
{
    struct connection_check *check = user;

    check->last = *c;
    check->last.is_accepted = listeners_have(&check->listeners, c->port);
    return connection_matches(&check->last, check->rule, check->idle_ms);
}

int connections_check_idle(enum connection_rule rule, int64_t idle_ms, struct err *err)
{
    const uint32_t states = 1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT | 1 << TCP_SYN_RECV | 1 << TCP_SYN_SENT;
    struct connection_check check = { .rule = rule, .idle_ms = idle_ms };
    const int r = connections_search(states, connection_check_one, &check);
    const char *state = rule == CONNECTION_IS_OPEN ? "open" : "in use";

    if (r == -ENOENT || r == -EOPNOTSUPP)
        return err_set(err, -ENOTSUP, "the kernel lacks the module tcp_diag (CONFIG_INET_DIAG)");
    if (r < 0)
        return err_errno(err, -r, "list the pod's connections");
    if (r == 0)
        return 0;
    if (!check.last.is_accepted)
        return err_set(err, -EBUSY, "an outgoing connection is %s", state);
    return err_set(err, -EBUSY, "a connection to port %u is %s", check.last.port, state);
}
