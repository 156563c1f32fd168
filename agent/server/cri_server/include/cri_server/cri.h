/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri.h - serves the Container Runtime Interface (runtime.v1) to tools that query a node's containers, such as kubeadm,
 * crictl, Falco and Datadog.
 *
 * The server reads the agent's state files, so it works whether or not the agent is running. It creates no pods.
 */
#pragma once

#include "base/cleanup.h"
#include "config/config.h"

struct loop;
struct err;
struct cri;

struct cri_opts {
    struct config *config; /* borrowed until cri_free(); overridden by the agent with the same run directory */
    int fd;                /* a listening socket, which the server takes; < 0: it creates one at socket */
    const char *socket;
    /* This command tears down a sandbox's containers and network. "stop" or "remove" and the sandbox ID are appended
     * to it. The array is NULL-terminated, and borrowed until cri_free(). */
    const char *const *end_command;
    /* This is called when there has been no request for a while and the process can exit safely. It may be NULL. */
    void (*on_idle)(void *user);
    void *user;
};
/* This function blocks, so call it only at startup. */
int cri_new(struct loop *loop, const struct cri_opts *opts, struct cri **ret, struct err *err);
struct cri *cri_free(struct cri *c); /* Returns NULL. */
DEFINE_CLEANUP(struct cri *, cri_free)
