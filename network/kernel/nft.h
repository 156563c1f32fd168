/* SPDX-License-Identifier: Apache-2.0 */
/* nft.h - runs the nft program, and deletes a table. */
#pragma once

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/proc.h"
#include "kernel/nft_watch.h"

/*
 * Runs are serialized, because concurrent ones would only make each other retry. All waiting batches go into the next
 * run as one transaction. If that fails, each batch is retried alone, so that it gets its own error.
 */
struct nft_batch;
typedef void (*nft_batch_fn)(struct nft_batch *b, const struct err *err); /* err is NULL on success. */
struct nft_batch { /* The owner embeds it and keeps it alive until fn runs. */
    struct list node;
    bool whole; /* The owner sets it if this batch supersedes all earlier ones. */
    char *text;
    nft_batch_fn fn;
};

struct nft_runner {
    struct loop *loop;
    char *program;
    struct nft_watch *watch;
    struct list waiting, running, ended; /* These are lists of nft_batch. Ended batches await their callback. */
    struct err err;                      /* This is the result of the ended batches. */
    size_t alone;                        /* This many waiting batches failed together and now run alone. */
    struct buf text;                     /* This is the input of the running batches. */
    struct proc proc;
    struct loop_defer next;
};

/* watch is that of the tables which the batches change, or NULL. It is borrowed. */
void nft_runner_init(struct nft_runner *r, struct loop *loop, const char *program, struct nft_watch *watch);
/* It may be called at any time, even from fn. Pending batches are unlinked, and get no callback. */
void nft_runner_done(struct nft_runner *r);
/* Takes ownership of text, which consists of whole lines. fn is called asynchronously, exactly once. */
void nft_run(struct nft_runner *r, struct nft_batch *b, char *text, nft_batch_fn fn);
/* The same for a fiber, which waits for the result. A cancelled one may resume only after nft_runner_done(). */
int nft_apply(struct nft_runner *r, char *text, bool whole, struct err *err);
/* Moves the batches of one run from waiting to running, and adds their text. Pure. */
void nft_run_join(struct list *waiting, bool alone, struct list *running, struct buf *ret);

/* Deletes a table with its chains and sets. A missing table is not an error. family is an NFPROTO_ constant. */
int nft_delete_table(uint8_t family, const char *table);
