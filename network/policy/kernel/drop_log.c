/* SPDX-License-Identifier: Apache-2.0 */
/* drop_log.c - the socket of the log. The rules limit the rate, and the kernel discards what the socket cannot hold. */
#include "network/drop_log.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/loop.h"
#include "base/mem.h"
#include "kernel/nfnetlink.h"

enum {
    FIRST_GROUP = 0x4f00, /* Administrators and other programs use small numbers. */
    GROUPS = 16,
    SAMPLE_BYTES = 256,
    LOG_DATAGRAM_BYTES = 8192,
    LOG_DATAGRAMS_PER_ROUND = 32,
};

struct rt_drop_log {
    int socket;
    uint16_t group;
    struct loop_fd fd;
    rt_drop_fn fn;
    void *user;
};

static void drop_log_on_readable(struct loop_fd *f, int events)
{
    const struct rt_drop_log *log = container_of(f, struct rt_drop_log, fd);
    _Alignas(struct nlmsghdr) char datagram[LOG_DATAGRAM_BYTES];

    (void)events;
    for (int i = 0; i < LOG_DATAGRAMS_PER_ROUND; i++) {
        const ssize_t len = recv(log->socket, datagram, sizeof(datagram), 0);

        if (len < 0) /* After ENOBUFS, the loop reports the socket again. */
            return;
        rt_drop_log_parse(datagram, (size_t)len, log->fn, log->user);
    }
}

/* The rules of an earlier process may log to the group, so packets can precede the response. */
static int read_acknowledgement(int fd)
{
    struct {
        struct nlmsghdr header;
        int error;
    } response = { .error = 0 };

    while (response.header.nlmsg_type != NLMSG_ERROR)
        if (recv(fd, &response, sizeof(response), 0) < 0)
            return -errno;
    return response.error;
}

/* Returns -EPERM if another socket has the group. */
static int bind_log_group(int fd, uint16_t group)
{
    const struct nfulnl_msg_config_cmd command = { .command = NFULNL_CFG_CMD_BIND };
    const struct nfulnl_msg_config_mode mode = { .copy_range = htonl(SAMPLE_BYTES), .copy_mode = NFULNL_COPY_PACKET };
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h =
        nfnetlink_put_header(&request, NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG, NLM_F_ACK, AF_UNSPEC);
    struct nfgenmsg *g = mnl_nlmsg_get_payload(h);

    g->res_id = htons(group);
    mnl_attr_put(h, NFULA_CFG_CMD, sizeof(command), &command);
    mnl_attr_put(h, NFULA_CFG_MODE, sizeof(mode), &mode);
    mnl_attr_put_u32(h, NFULA_CFG_QTHRESH, htonl(1));
    if (send(fd, h, h->nlmsg_len, 0) < 0)
        return -errno;
    return read_acknowledgement(fd);
}

static int drop_log_open(struct rt_drop_log *log)
{
    int r = -EPERM;

    log->socket = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
    if (log->socket < 0)
        return -errno;
    for (int i = 0; i < GROUPS && r == -EPERM; i++) {
        log->group = (uint16_t)(FIRST_GROUP + i);
        r = bind_log_group(log->socket, log->group);
    }
    if (r < 0)
        return r;
    return loop_fd_start(&log->fd, log->socket, LOOP_READ);
}

int rt_drop_log_new(struct loop *loop, rt_drop_fn fn, void *user, struct rt_drop_log **ret, struct err *err)
{
    struct rt_drop_log *log = NEW(struct rt_drop_log);

    log->fn = fn;
    log->user = user;
    loop_fd_init(&log->fd, loop, "dropped packets", drop_log_on_readable);
    const int r = drop_log_open(log);

    if (r < 0) {
        rt_drop_log_free(log);
        return err_errno(err, -r, "listen to a group of the kernel module nfnetlink_log");
    }
    *ret = log;
    return 0;
}

struct rt_drop_log *rt_drop_log_free(struct rt_drop_log *log)
{
    if (!log)
        return NULL;
    loop_fd_stop(&log->fd);
    if (log->socket >= 0)
        (void)close(log->socket);
    free(log);
    return NULL;
}

uint16_t rt_drop_log_group(const struct rt_drop_log *log)
{
    return log->group;
}
