/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nft_watch.c - attributes the kernel's notifications. A transaction is ours in two cases:
 *
 *   - It comes from one of our netlink sockets, which their port ids identify. A socket filter drops its notifications.
 *   - It is the one transaction of a successful run of nft. A pid would not identify that, since nft may be a wrapper.
 *
 * Notifications are lost if the socket overflows. The kernel numbers all transactions, so a loss is harmless if there
 * were no more of them than this process has committed. Otherwise the watch guesses that the tables have changed.
 */
#include "kernel/nft_watch.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/metrics.h"
#include "kernel/nfnetlink.h"
#include "kernel/nft_transaction.h"

enum {
    TYPE_NFT = NFNL_SUBSYS_NFTABLES << 8,
    RECEIVE_BYTES = 32 * 1024,
    QUEUE_BYTES = 16 * 1024 * 1024, /* a limit, not an allocation; it also bounds the work of one callback */
    POLL_MS = 100,
    /* A program that undoes each repair, such as a second agent with the same table, gets only so many. */
    REPORTS_BURST = 20,
    REPORTS_PER_SECOND = 1,
    /* A repair can overflow the socket of another agent, whose repair can overflow ours. */
    GUESS_INTERVAL_MS = 60000,
};

/* ---- reports ---- */

static void nft_watch_on_report(struct loop_timer *t)
{
    struct nft_watch *w = container_of(t, struct nft_watch, report);

    if (w->report_is_guess)
        w->next_guess_boot_ms = clock_boot_ms() + GUESS_INTERVAL_MS;
    else if (log_is_news(clock_boot_ms(), "nft watch %s", w->opts.tables[0]))
        log_warn("network", "another program has changed an nftables table of ours, restoring it", "table=%s",
                 w->opts.tables[0]);
    if (!w->report_is_guess)
        metric_count(&network_repairs, "nftables");
    w->opts.on_changed(w);
}

static void nft_watch_report_change(struct nft_watch *w)
{
    if (loop_timer_running(&w->report) && !w->report_is_guess)
        return;
    w->report_is_guess = false;
    loop_timer_start(&w->report, rate_limit_reserve(&w->reports, clock_boot_ms(), INT32_MAX));
}

static void nft_watch_report_guess(struct nft_watch *w)
{
    if (loop_timer_running(&w->report))
        return;
    w->report_is_guess = true;
    loop_timer_start(&w->report, w->next_guess_boot_ms - clock_boot_ms());
}

/* ---- notifications ---- */

/* The table's name is attribute 1 in the message for every kind of object. */
static bool concerns_watched_table(const struct nft_watch *w, const struct nlmsghdr *h)
{
    const struct nfgenmsg *g = mnl_nlmsg_get_payload(h);
    const struct nlattr *table = nfnetlink_attr(h, NFTA_TABLE_NAME);

    if (!table || (g->nfgen_family != NFPROTO_INET && g->nfgen_family != NFPROTO_BRIDGE))
        return false;
    for (size_t i = 0; i < NFT_WATCH_TABLES_MAX; i++)
        if (str_eq(mnl_attr_get_str(table), w->opts.tables[i]))
            return true;
    return false;
}

static bool concerns_iptables_filter(const struct nlmsghdr *h)
{
    const struct nfgenmsg *g = mnl_nlmsg_get_payload(h);
    const struct nlattr *table = nfnetlink_attr(h, NFTA_TABLE_NAME);

    if (!table || (g->nfgen_family != NFPROTO_IPV4 && g->nfgen_family != NFPROTO_IPV6))
        return false;
    return str_eq(mnl_attr_get_str(table), "filter") || str_eq(mnl_attr_get_str(table), "raw");
}

/* This message ends each transaction, and is also the response to our query. */
static void nft_watch_read_generation(struct nft_watch *w, const struct nlmsghdr *h)
{
    const struct nlattr *id = nfnetlink_attr(h, NFTA_GEN_ID);

    if (id)
        w->generation = ntohl(mnl_attr_get_u32(id));
    if (h->nlmsg_pid == mnl_socket_get_portid(w->socket))
        return;
    w->counted_port = 0;
}

static void nft_watch_read_message(struct nft_watch *w, const struct nlmsghdr *h)
{
    if (NFNL_SUBSYS_ID(h->nlmsg_type) != NFNL_SUBSYS_NFTABLES)
        return;
    if (NFNL_MSG_TYPE(h->nlmsg_type) == NFT_MSG_NEWGEN) {
        nft_watch_read_generation(w, h);
        return;
    }
    if (w->opts.on_firewall && concerns_iptables_filter(h))
        w->opts.on_firewall(w);
    if (h->nlmsg_pid == w->counted_port || nft_port_is_own(h->nlmsg_pid) || !concerns_watched_table(w, h))
        return;
    w->counted_port = h->nlmsg_pid;
    w->transactions++;
}

/* Empties the socket. Returns false if messages were lost. */
static bool nft_watch_read_all(struct nft_watch *w)
{
    UNINITIALIZED char messages[RECEIVE_BYTES] __attribute__((aligned(NLMSG_ALIGNTO)));
    bool is_complete = true;

    for (;;) {
        int len = (int)mnl_socket_recvfrom(w->socket, messages, sizeof(messages));

        if (len < 0 && errno != ENOBUFS && errno != ENOSPC)
            return is_complete;
        if (len < 0)
            is_complete = false;
        for (const struct nlmsghdr *h = (const void *)messages; mnl_nlmsg_ok(h, len); h = mnl_nlmsg_next(h, &len))
            nft_watch_read_message(w, h);
    }
}

/* The kernel has queued its response when the send returns. Returns false if that may have been lost. */
static bool nft_watch_query_generation(struct nft_watch *w)
{
    union nfnetlink_request request = { .bytes = "" };
    const struct nlmsghdr *h = nfnetlink_put_header(&request, TYPE_NFT | NFT_MSG_GETGEN, 0, AF_UNSPEC);

    return mnl_socket_sendto(w->socket, h, h->nlmsg_len) >= 0 && nft_watch_read_all(w);
}

/* Reads the notifications, and decides whether any that were lost can have been another process's. */
static void nft_watch_receive(struct nft_watch *w)
{
    const uint32_t generation_before = w->generation;
    const uint32_t own_ended = nft_own_commits().ended;

    if (!nft_watch_read_all(w))
        w->has_overflowed = true;
    if (w->has_overflowed && !nft_watch_query_generation(w)) {
        w->generation = generation_before;
        loop_timer_start(&w->poll, POLL_MS);
        return;
    }
    const uint32_t own_started = nft_own_commits().started;

    if (w->has_overflowed && w->generation - generation_before > own_started - w->own_ended)
        nft_watch_report_guess(w);
    w->has_overflowed = false;
    w->own_ended = own_ended;
    /* A commit that has been read but has not ended would otherwise excuse the next loss. */
    if (own_started != own_ended)
        loop_timer_start(&w->poll, POLL_MS);
}

static void nft_watch_attribute(struct nft_watch *w)
{
    if (w->transactions <= w->nft_runs)
        return;
    w->transactions = w->nft_runs;
    nft_watch_report_change(w);
}

static void nft_watch_check(struct nft_watch *w)
{
    nft_watch_receive(w);
    nft_watch_attribute(w);
}

static void nft_watch_on_readable(struct loop_fd *f, int events)
{
    (void)events;
    nft_watch_check(container_of(f, struct nft_watch, fd));
}

static void nft_watch_on_poll(struct loop_timer *t)
{
    nft_watch_check(container_of(t, struct nft_watch, poll));
}

void nft_watch_begin_run(struct nft_watch *w)
{
    if (!w || !w->socket)
        return;
    nft_watch_check(w);
    w->nft_runs++;
}

void nft_watch_end_run(struct nft_watch *w, bool has_committed)
{
    if (!w || !w->socket)
        return;
    nft_watch_receive(w);
    if (w->nft_runs > 0 && has_committed && w->transactions > 0)
        w->transactions--;
    if (w->nft_runs > 0)
        w->nft_runs--;
    nft_watch_attribute(w);
}

/* ---- the socket ---- */

/* All messages of a datagram belong to one transaction. The filter loads its fields as big-endian numbers. */
static void drop_own_notifications(int fd)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(TYPE_NFT | NFT_MSG_NEWGEN), 4, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_pid)),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, htonl(~(uint32_t)(NFT_OWN_PORTS - 1))),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htonl(nft_first_own_port()), 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    const struct sock_fprog program = { .len = ARRAY_LEN(code), .filter = code };

    (void)setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)); /* It only saves work. */
}

static int nft_watch_subscribe(struct nft_watch *w)
{
    const int fd = mnl_socket_get_fd(w->socket);
    const int bytes = QUEUE_BYTES;
    int group = NFNLGRP_NFTABLES;

    if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) < 0) /* It fails in a user namespace. */
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
    drop_own_notifications(fd);
    if (mnl_socket_bind(w->socket, 0, MNL_SOCKET_AUTOPID) < 0)
        return -errno;
    if (mnl_socket_setsockopt(w->socket, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0)
        return -errno;
    return loop_fd_start(&w->fd, fd, LOOP_READ);
}

int nft_watch_start(struct nft_watch *w, struct loop *loop, const struct nft_watch_opts *opts, struct err *err)
{
    if (w->socket)
        return 0;
    *w = (struct nft_watch){ .opts = *opts, .own_ended = nft_own_commits().ended };
    w->socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (!w->socket)
        return err_errno(err, errno, "watch the nftables rules");
    loop_fd_init(&w->fd, loop, "nft watch", nft_watch_on_readable);
    loop_timer_init(&w->poll, loop, "nft watch", nft_watch_on_poll);
    loop_timer_init(&w->report, loop, "nft watch", nft_watch_on_report);
    rate_limit_init(&w->reports, REPORTS_PER_SECOND, REPORTS_BURST, clock_boot_ms());
    const int r = nft_watch_subscribe(w);

    if (r < 0) {
        nft_watch_stop(w);
        return err_errno(err, -r, "watch the nftables rules");
    }
    w->has_overflowed = !nft_watch_query_generation(w);
    nft_watch_check(w);
    return 0;
}

void nft_watch_stop(struct nft_watch *w)
{
    if (!w->socket)
        return;
    loop_fd_stop(&w->fd);
    loop_timer_stop(&w->poll);
    loop_timer_stop(&w->report);
    (void)mnl_socket_close(w->socket);
    w->socket = NULL;
}
