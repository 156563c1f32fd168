/* SPDX-License-Identifier: Apache-2.0 */
/* queue.h - runs the steps of a commit one after another, through nft or over netlink on a worker. */
#pragma once

#include "base/fiber.h"
#include "kernel/nft.h"
#include "policy/kernel/steps.h"

struct policy_queue;
/* Called when all steps have run, or one has failed. It must not free the queue. */
typedef void (*policy_queue_fn)(struct policy_queue *q, const struct err *err);

struct policy_queue {
    struct policy_steps steps; /* The owner adds to them while the queue is not running. */
    bool is_running;
    bool is_cancelled;                    /* Steps of the current or last commit have been dropped. */
    bool is_in_nft;                       /* The current or last step is a run of nft. */
    const struct policy_queue *yields_to; /* The owner may set it. Steps wait a while for that queue's runs of nft. */
    /* private */
    struct loop *loop;
    policy_queue_fn done;
    unsigned pause_factor;
    int64_t pause_end_ms;
    bool is_in_step;
    struct fiber_group commit;
    struct nft_runner runner;
    int socket; /* -1 before the first netlink step, and while a job has it */
};

struct policy_queue_opts { /* All are borrowed. */
    struct loop *loop;
    const char *table, *program;
    struct nft_watch *watch;
    policy_queue_fn done;
};

void policy_queue_init(struct policy_queue *q, const struct policy_queue_opts *opts);
void policy_queue_done(struct policy_queue *q);
/* There must be a step. Each is followed by a pause of pause_factor times its duration. done() comes asynchronously. */
void policy_queue_start(struct policy_queue *q, unsigned pause_factor);
/* Drops the steps that have not begun. If one is in progress, the queue keeps running until it calls done(). */
void policy_queue_cancel(struct policy_queue *q);
