/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nft_watch.h - reports each transaction of another process that changes one of our nftables tables.
 *
 * A saved firewall contains our tables as they once were, and loading it replaces them or merges into them. The watch
 * therefore does not ask what has changed, only who has changed it. The owner then writes its table again.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/loop.h"
#include "base/rate_limit.h"

struct err;
struct mnl_socket;
struct nft_watch;

typedef void (*nft_watch_fn)(struct nft_watch *w);

enum { NFT_WATCH_TABLES_MAX = 2 };

struct nft_watch_opts {
    const char *tables[NFT_WATCH_TABLES_MAX]; /* borrowed; each name counts in the families inet and bridge */
    /* The tables' content is unknown: another process has created, changed or deleted one. */
    nft_watch_fn on_changed;
    /* Optional. The table "filter" of iptables-nft has changed, in either family. It is called for each changed
     * object, and must not stop the watch. */
    nft_watch_fn on_firewall;
};

struct nft_watch {
    struct mnl_socket *socket; /* NULL while the watch is stopped */
    /* private */
    struct nft_watch_opts opts;
    struct loop_fd fd;
    struct loop_timer poll, report;
    struct rate_limit reports;
    unsigned transactions; /* those on our tables that have not been attributed yet */
    uint32_t counted_port; /* the sender of the transaction that is being read, once it has been counted */
    unsigned nft_runs;     /* those in progress */
    bool has_overflowed;
    uint32_t generation; /* of the last transaction that has been read */
    uint32_t own_ended;  /* nft_own_commits().ended at that time */
    int64_t next_guess_boot_ms;
    bool report_is_guess;
};

/* Only later changes are reported, so start it before the table is read or written. A running watch stays as it is. */
int nft_watch_start(struct nft_watch *w, struct loop *loop, const struct nft_watch_opts *opts, struct err *err);
void nft_watch_stop(struct nft_watch *w); /* Accepts a zeroed watch that was never started. */

/* The runner calls these around each run of nft on the watched tables. w may be NULL or stopped. */
void nft_watch_begin_run(struct nft_watch *w);
void nft_watch_end_run(struct nft_watch *w, bool has_committed);
