/* SPDX-License-Identifier: Apache-2.0 */
/* init.h - the container's PID 1. Its exit kills all pods, so it only reaps orphans and restarts the agent. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct config;
struct err;

/* PID 1 loses each signal that it neither handles nor blocks, so call this early. */
void init_block_signals(void);
/* Returns when the agent has shut the node down, or cannot run. */
int init_supervise_agent(const struct config *config, struct err *err);

struct init_state {
    bool is_stopping;       /* The container has received SIGTERM or SIGINT. */
    bool may_have_pods;     /* An earlier agent has got past its start. */
    unsigned quick_exits;   /* consecutive */
    unsigned stop_attempts; /* agents that have failed during the shutdown */
};
enum { INIT_SUCCEED = -1, INIT_FAIL = -2 };
/* Counts an exit of the agent. Returns the delay before the next one in ms, or one of the above. Pure. */
int64_t init_after_agent_exit(struct init_state *state, int exit_code, int64_t ran_ms);
