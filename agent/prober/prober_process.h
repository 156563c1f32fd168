/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prober_process.h - one prober, as the agent sees it: the child, its channel and its watchdog.
 *
 * Everything that comes from the child is untrusted. It may send one report for each that the agent has invited, so it
 * cannot make the agent work either.
 */
#pragma once

#include "base/loop.h"
#include "prober_protocol.h"

struct prober_process;

/* The callbacks run on the loop, and never from within the functions below. */
struct prober_process_owner {
    /* Returns false if the report breaks the protocol. It must not free the process. */
    bool (*on_report)(void *user, const struct prober_report *report, const char *text);
    /* The process has exited, hangs or has broken the protocol, and the callback must free it. suspect is the owner of
     * the input that it read last, by its own account, or 0. */
    void (*on_failure)(void *user, const char *reason, uint64_t suspect);
    void *user;
};

int prober_process_start(struct loop *loop, const char *program, const struct prober_process_owner *owner,
                         struct prober_process **ret, struct err *err);
struct prober_process *prober_process_free(struct prober_process *p); /* kills it */

/* Takes fd, which may be -1. The commands of one round of the loop are sent together. Each invites one report. */
void prober_process_send(struct prober_process *p, const struct prober_command *command, int fd);
/* Invites a further report. */
void prober_process_invite(struct prober_process *p);
/* The watchdog runs only while the process is busy. */
void prober_process_set_busy(struct prober_process *p, bool is_busy);
