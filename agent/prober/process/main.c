/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c - the start of the prober, and its confinement.
 *
 * It can read and write the connections that the agent passes to it, and nothing else. It has no sendto() or sendmsg()
 * either, because TCP Fast Open can connect a socket with them.
 */
#include "prober/prober.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>

#include "base/code_pages.h"
#include "base/confine.h"
#include "base/err.h"
#include "base/mem.h"
#include "job.h"
#include "suspect.h"

#define MEMORY_BYTES (512 * MIB)

static int confine_prober(struct err *err)
{
    const int channel = PROBER_CHANNEL_FD;
    const struct confine_limit memory = { RLIMIT_AS, MEMORY_BYTES };
    const struct confine_rule rules[] = {
        /* libuv makes a descriptor non-blocking in one of two ways. */
        CONFINE_IF_EQUAL("ioctl", 1, FIONBIO),
        CONFINE_IF_EQUAL("fcntl", 1, F_GETFL),
        CONFINE_IF_EQUAL("fcntl", 1, F_SETFL),
    };
    const struct confine_profile profile = {
        .fds = &channel,
        .fds_len = 1,
        .limits = &memory,
        .limits_len = 1,
        .oom_score_adj = 1, /* It must not inherit the protection of the agent. */
        .calls = "recvfrom recv recvmsg epoll_ctl epoll_wait epoll_pwait epoll_create1 eventfd2 pipe2",
        .rules = rules,
        .rules_len = ARRAY_LEN(rules),
    };

    return confine_self(&profile, err);
}

/* The event loop is created under the filter, so that libuv gets no io_uring, whose operations bypass seccomp. */
static int prober_run(struct err *err)
{
    (void)code_pages_lock(true); /* Probes must go on under memory pressure, but also work without the lock. */
    if (suspect_map(PROBER_SUSPECT_FD, err) < 0)
        return err->code;
    if (confine_prober(err) < 0)
        return err->code;
    return prober_serve(err);
}

int prober_main(void)
{
    struct err err = ERR_INIT;

    (void)prctl(PR_SET_NAME, PROBER_NAME, 0, 0, 0); /* The kernel has named it "exe". */
    if (prober_run(&err) >= 0)
        return 0;
    (void)fputs(err.msg, stderr);
    return 1;
}
