/* SPDX-License-Identifier: Apache-2.0 */
/* backends.h - opens a client for each CRI endpoint, and a router in front of these and the built-in backend. */
#pragma once

#include "config/config.h"
#include "rt/runtime.h"

struct rt_cgroups;

struct runtime_backends {
    struct rt_runtime *builtin; /* The caller opens it, and runtime_backends_close() frees it. */
    struct rt_runtime *router;  /* It is NULL on a node without CRI endpoints. */
    struct rt_runtime **clients;
    size_t clients_len;
    void (*changed)(void *user); /* The health or the images of a backend have changed. It may be NULL. */
    void *user;
};

/* An endpoint that cannot be reached is not an error. Call runtime_backends_close() after a failure too. */
int runtime_backends_open(struct runtime_backends *backends, struct loop *loop, const struct config *config,
                          const struct rt_cgroups *cgroups, struct err *err);
void runtime_backends_close(struct runtime_backends *backends);
/* Call this after the built-in image store has been closed, because that runs the loop. */
void runtime_backends_done(struct runtime_backends *backends);
