/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/nft.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "base/effect.h"
#include "base/fiber.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/metrics.h"
#include "kernel/nft_transaction.h"

enum { DEADLINE_MS = 20000 };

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

static void nft_run_end(struct nft_runner *r, const struct err *err)
{
    proc_done(&r->proc);
    nft_own_commit_end();
    nft_watch_end_run(r->watch, err->code == 0);
    if (r->watch && r->watch->socket)
        network_count_nftables_sync(r->watch->opts.tables[0], err->code != 0);
    nft_run_finish(r, err);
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
    nft_run_end(r, &err);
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
    nft_watch_begin_run(r->watch);
    nft_own_commit_begin();
    if (proc_start(&r->proc, &spec, &opts, &err) < 0)
        nft_run_end(r, &err);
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

void nft_runner_init(struct nft_runner *r, struct loop *loop, const char *program, struct nft_watch *watch)
{
    r->loop = loop;
    r->watch = watch;
    r->program = xstrdup(program);
    r->alone = 0;
    list_init(&r->waiting);
    list_init(&r->running);
    list_init(&r->ended);
    buf_init(&r->text, LIMIT_NFT_BYTES);
    loop_defer_init(&r->next, loop, "nft", nft_run_advance);
}

static void nft_unlink_batches(struct list *batches)
{
    while (!list_empty(batches))
        list_remove(batches->next);
}

void nft_runner_done(struct nft_runner *r)
{
    loop_defer_stop(&r->next);
    if (!list_empty(&r->running)) {
        proc_done(&r->proc);
        nft_own_commit_end();
    }
    nft_unlink_batches(&r->waiting);
    nft_unlink_batches(&r->running);
    nft_unlink_batches(&r->ended);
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

struct nft_wait {
    struct nft_batch batch;
    struct nft_runner *runner;
    struct err err;
    struct fiber_event end;
};

static void nft_wait_on_end(struct nft_batch *b, const struct err *err)
{
    struct nft_wait *w = container_of(b, struct nft_wait, batch);

    err_copy(&w->err, err);
    /* The fiber resumes before the next run starts, so that its retry can supersede the waiting batches. */
    loop_defer_stop(&w->runner->next);
    fiber_event_set(&w->end);
    loop_defer_start(&w->runner->next);
}

int nft_apply(struct nft_runner *r, char *text, bool whole, struct err *err)
{
    struct nft_wait w = { .batch.whole = whole, .runner = r };

    nft_run(r, &w.batch, text, nft_wait_on_end);
    if (fiber_event_wait(&w.end) < 0) {
        free(w.batch.text);
        return fiber_check_cancelled(err);
    }
    if (w.err.code < 0)
        err_copy(err, &w.err);
    return w.err.code;
}

int nft_delete_table(uint8_t family, const char *table)
{
    AUTO(nft_transaction_done) struct nft_transaction t = NFT_TRANSACTION_INIT(family, table);
    AUTO(close) int fd = nft_socket_open(NULL);

    nft_transaction_delete_table(&t);
    const int r = fd < 0 ? fd : nft_transaction_commit(&t, fd, NULL);
    return r == -ENOENT ? 0 : r;
}
