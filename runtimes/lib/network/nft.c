/* SPDX-License-Identifier: Apache-2.0 */
#include "nft.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "nfnetlink.h"
#include "nft_transaction.h"

enum {
    DEADLINE_MS = 20000,
    TASK_COMM_LEN = 16,
    RECEIVE_BYTES = 32 * 1024,
    TYPE_NFT = NFNL_SUBSYS_NFTABLES << 8,
};

/* ---- the nft program ---- */

void nft_run_join(struct list *waiting, bool alone, struct list *running, struct buf *ret)
{
    struct nft_batch *b;
    while ((b = list_first(waiting, struct nft_batch, node))) {
        if (b->whole && !alone)
            buf_clear(ret);
        if (!list_empty(running) && (alone || strlen(b->text) > ret->max_bytes - ret->len))
            return;
        list_remove(&b->node);
        list_push_back(running, &b->node);
        buf_puts(ret, b->text);
    }
}

static void nft_run_finish(struct nft_runner *r, const struct err *err)
{
    bool together = r->running.next != r->running.prev;
    buf_done(&r->text);
    r->err = *err;
    while (!list_empty(&r->running)) {
        struct nft_batch *b = list_entry(r->running.prev, struct nft_batch, node);
        list_remove(&b->node);
        list_push_front(err->code && together ? &r->waiting : &r->ended, &b->node);
        r->alone += err->code && together;
    }
    loop_defer_start(&r->next);
}

static void nft_run_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct nft_runner *r = container_of(p, struct nft_runner, proc);
    struct err err = ERR_INIT;
    if (exit->timed_out)
        (void)err_set(&err, -ETIMEDOUT, "%s did not exit within %d s", r->program, DEADLINE_MS / 1000);
    else if (exit->code != 0) /* The first line has the reason. The others only show the source position. */
        (void)err_set(&err, -EIO, "%s: %.*s", r->program, (int)strcspn(buf_str(&p->error_out), "\n"),
                      str_or(buf_str(&p->error_out), "failed without a message"));
    proc_done(p);
    nft_run_finish(r, &err);
}

static void nft_run_start(struct nft_runner *r)
{
    const char *const argv[] = { r->program, "-f", "-", NULL };
    /* a child that outlived us could commit after our successor's repair */
    struct proc_spec spec = { .path = r->program, .argv = argv, .death_signal = SIGKILL };
    struct err err = ERR_INIT;
    if (!list_empty(&r->running) || list_empty(&r->waiting))
        return;
    nft_run_join(&r->waiting, r->alone > 0, &r->running, &r->text);
    r->alone -= r->alone > 0;
    if (!r->text.len) { /* These batches are empty and only waited for earlier ones. */
        nft_run_finish(r, &err);
        return;
    }
    struct proc_opts opts = {
        .deadline_ms = DEADLINE_MS, .capture_error = true, .input = buf_str(&r->text), .input_len = r->text.len
    };
    proc_init(&r->proc, r->loop, "nft", nft_run_on_exit);
    effect("nft");
    if (proc_start(&r->proc, &spec, &opts, &err) == 0)
        return;
    proc_done(&r->proc);
    nft_run_finish(r, &err);
}

/* Runs one callback per loop iteration and touches nothing afterwards, because fn may free the runner. */
static void nft_run_advance(struct loop_defer *d)
{
    struct nft_runner *r = container_of(d, struct nft_runner, next);
    struct nft_batch *b = list_first(&r->ended, struct nft_batch, node);
    const struct err err = r->err;
    if (!b) {
        nft_run_start(r);
        return;
    }
    list_remove(&b->node);
    free(TAKE_PTR(b->text));
    loop_defer_start(&r->next);
    b->fn(b, err.code ? &err : NULL);
}

void nft_runner_init(struct nft_runner *r, struct loop *loop, const char *program)
{
    r->loop = loop;
    r->program = xstrdup(program);
    r->alone = 0;
    list_init(&r->waiting);
    list_init(&r->running);
    list_init(&r->ended);
    buf_init(&r->text, LIMIT_NFT_BYTES);
    loop_defer_init(&r->next, loop, "nft", nft_run_advance);
}

void nft_runner_done(struct nft_runner *r)
{
    loop_defer_stop(&r->next);
    if (!list_empty(&r->running))
        proc_done(&r->proc);
    buf_done(&r->text);
    free(r->program);
    r->program = NULL;
}

void nft_run(struct nft_runner *r, struct nft_batch *b, char *text, nft_batch_fn fn)
{
    b->text = text;
    b->fn = fn;
    list_push_back(&r->waiting, &b->node);
    loop_defer_start(&r->next);
}

int nft_delete_table(uint8_t family, const char *table)
{
    AUTO(nft_transaction_done) struct nft_transaction t = NFT_TRANSACTION_INIT(family, table);
    AUTO(close) int fd = nft_socket_open(NULL);

    nft_transaction_delete_table(&t);
    const int r = fd < 0 ? fd : nft_transaction_commit(&t, fd, NULL);
    return r == -ENOENT ? 0 : r;
}

/* ---- the watch ---- */

static void nft_watch_query_chain(struct nft_watch *w)
{
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *h = nfnetlink_put_header(&request, TYPE_NFT | NFT_MSG_GETCHAIN, 0, NFPROTO_INET);
    mnl_attr_put_strz(h, NFTA_CHAIN_TABLE, w->table);
    mnl_attr_put_strz(h, NFTA_CHAIN_NAME, w->chain);
    (void)mnl_socket_sendto(w->socket, h, h->nlmsg_len); /* If this fails, the next change repeats the query. */
}

static int detect_foreign_program(const struct nlattr *a, void *user)
{
    if (mnl_attr_get_type(a) == NFTA_GEN_PROC_NAME && mnl_attr_validate(a, MNL_TYPE_NUL_STRING) == 0) {
        const char *program = mnl_attr_get_str(a); /* The kernel truncates this name. */
        *(bool *)user = !str_eq(program, "nft") &&
                        strncmp(program, program_invocation_short_name, TASK_COMM_LEN - 1) != 0;
    }
    return MNL_CB_OK;
}

/* A chain's use count includes its rules. */
static bool shows_empty_chain(const struct nft_watch *w, const struct nlmsghdr *h)
{
    if (h->nlmsg_type != (TYPE_NFT | NFT_MSG_NEWCHAIN) || h->nlmsg_pid != mnl_socket_get_portid(w->socket))
        return false;
    const struct nlattr *use = nfnetlink_attr(h, NFTA_CHAIN_USE);

    return use && mnl_attr_get_u32(use) == 0;
}

static void nft_watch_read(struct nft_watch *w, const char *messages, int len)
{
    for (const struct nlmsghdr *h = (const void *)messages; w->socket && mnl_nlmsg_ok(h, len);
         h = mnl_nlmsg_next(h, &len)) {
        const struct nlmsgerr *e = mnl_nlmsg_get_payload(h);
        if (h->nlmsg_type == (TYPE_NFT | NFT_MSG_NEWGEN)) {
            bool foreign = false;
            w->changed = true;
            (void)mnl_attr_parse(h, sizeof(struct nfgenmsg), detect_foreign_program, &foreign);
            if (w->on_foreign_change && foreign)
                w->on_foreign_change(w);
        } else if ((h->nlmsg_type == NLMSG_ERROR && e->error == -ENOENT) || shows_empty_chain(w, h)) {
            w->is_empty = h->nlmsg_type != NLMSG_ERROR;
            w->fn(w);
        }
    }
}

static void nft_watch_on_readable(struct loop_fd *f, int events)
{
    struct nft_watch *w = container_of(f, struct nft_watch, fd);
    char messages[RECEIVE_BYTES] __attribute__((aligned(NLMSG_ALIGNTO)));
    ssize_t n;
    (void)events;
    while (w->socket && ((n = mnl_socket_recvfrom(w->socket, messages, sizeof(messages))) > 0 || errno == ENOBUFS)) {
        if (n > 0)
            nft_watch_read(w, messages, (int)n);
        else
            w->changed = true; /* The socket buffer overflowed, so notifications were lost. */
    }
    if (w->socket && TAKE(w->changed, false))
        nft_watch_query_chain(w);
}

int nft_watch_start(struct nft_watch *w, struct loop *loop, const char *table, const char *chain, nft_watch_fn fn,
                    struct err *err)
{
    int group = NFNLGRP_NFTABLES, r;
    *w = (struct nft_watch){ .table = table, .chain = chain, .fn = fn };
    w->socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (!w->socket)
        return err_errno(err, errno, "watch the nftables rules");
    loop_fd_init(&w->fd, loop, "nft watch", nft_watch_on_readable);
    if (mnl_socket_bind(w->socket, 0, MNL_SOCKET_AUTOPID) < 0 ||
        mnl_socket_setsockopt(w->socket, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)) < 0)
        r = -errno;
    else
        r = loop_fd_start(&w->fd, mnl_socket_get_fd(w->socket), LOOP_READ);
    if (r < 0)
        nft_watch_stop(w);
    else
        nft_watch_query_chain(w);
    return r < 0 ? err_errno(err, -r, "watch the nftables rules") : 0;
}

void nft_watch_stop(struct nft_watch *w)
{
    if (!w->socket)
        return;
    loop_fd_stop(&w->fd);
    (void)mnl_socket_close(w->socket);
    w->socket = NULL;
}
