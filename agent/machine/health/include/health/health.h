/* SPDX-License-Identifier: Apache-2.0 */
/*
 * health.h - finds out whether the agent makes progress, and feeds systemd's watchdog while it does.
 *
 * The loop watches the worker pools, and its owner reports their stalls. A thread watches the loop. While the loop is
 * blocked, that thread fails the requests on the plain health port and sets the node's Ready condition itself. If
 * the loop computes too long for one pod, the thread records that in the crash log and ends the process.
 */
#pragma once

#include <stdint.h>

#define HEALTH_NOT_READY_PREFIX "the node agent makes no progress: " /* of the Ready condition's message */

struct err;
struct health;
struct loop;

struct health_opts {                                /* The strings are borrowed until health_free(). */
    int64_t stall_timeout_ms;                       /* for a worker pool. The loop gets half of it. */
    void (*changed)(void *user, const char *stall); /* on the loop; stall is as health_stall() returns it */
    void *user;
    int plain_listener_fd;     /* of the plain health port, borrowed; -1: there is none */
    const char *kubeconfig;    /* NULL: a blocked loop is not reported to the cluster */
    const char *identity_file; /* If it can be loaded, it replaces the kubeconfig's certificate. It can be NULL. */
    const char *node_name;
};

/* Takes the watchdog over from service_manager_open(). */
int health_new(struct loop *loop, const struct health_opts *opts, struct health **ret, struct err *err);
struct health *health_free(struct health *h);

/* Returns why the agent makes no progress, or NULL. The text is valid until the next call of changed(). */
const char *health_stall(const struct health *h);
