/* SPDX-License-Identifier: Apache-2.0 */
/* job.h - one check in the prober. server.c has what the kinds share, and http.c and grpc.c have the kinds. */
#pragma once

#include "base/loop.h"
#include "probe/check.h"
#include "prober_protocol.h"

struct job;

struct job_ops {
    /* Takes fd, which is -1 if err is set. The first call starts the job, and the others follow job_connect(). */
    void (*on_connection)(struct job *job, int fd, const struct err *err);
    void (*on_timeout)(struct job *job); /* It must finish the job. */
    void (*free)(struct job *job);
};

struct job { /* Each kind embeds it, and sets ops. */
    const struct job_ops *ops;
    struct loop *loop;
    struct prober_server *server;
    uint64_t id;
    int64_t timeout_ms;
    int64_t stalled_ms; /* the server's count when the deadline was set */
    struct loop_timer deadline;
    bool is_throttled; /* Set before job_finish(). It matters only with CHECK_BAD. */
};

/* The command is borrowed during the call. They fail only for a request that the agent has already refused. */
int http_job_new(const struct prober_command *command, struct job **ret, struct err *err);
int grpc_job_new(const struct prober_command *command, struct job **ret, struct err *err);

void job_connect(struct job *job, int port);
void job_finish(struct job *job, enum check_answer answer, const char *text); /* frees the job */

/* Serves the channel until the agent closes it. */
int prober_serve(struct err *err);
