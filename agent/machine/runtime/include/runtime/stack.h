/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stack.h - assembles the container runtime from the configuration, for the agent and for play.
 *
 * The stack's layers are the instance, its cgroups, the image store, the network, the sandboxes, the backends and the
 * router. Everything that the accessors return is borrowed until the stack is closed.
 */
#pragma once

#include <stdint.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "rt/runtime.h"

struct err;
struct loop;
struct node_cgroups;
struct rt_network;
struct runtime_stack;

/* config is borrowed until the stack is closed. err names what is missing and what to install. This function blocks,
 * so call it only at startup. */
int runtime_stack_open(struct loop *loop, const struct config *config, const struct config_warn *warn,
                       struct runtime_stack **ret, struct err *err);
/*
 * Runs the loop until no container or sandbox has an operation in progress, or for patience_ms. An operation can
 * outlast its caller, and one that waits for a child process cannot be ended. If this returns false, the stack must
 * stay open: the caller frees nothing that the loop refers to, and never runs the loop again. s may be NULL.
 */
bool runtime_stack_settle(struct runtime_stack *s, int64_t patience_ms);
/* Ends the pulls and the calls to CRI runtimes. Containers keep running. s may be NULL, or must have settled. */
struct runtime_stack *runtime_stack_close(struct runtime_stack *s);
DEFINE_CLEANUP(struct runtime_stack *, runtime_stack_close)
/* Closes the stack and removes its bridge, cgroups and run directory. Images stay. No pod may be left. Failures go to
 * warn. s may be NULL. */
struct runtime_stack *runtime_stack_remove(struct runtime_stack *s);

struct rt_runtime *runtime_stack_runtime(struct runtime_stack *s);
struct node_cgroups *runtime_stack_cgroups(struct runtime_stack *s);
struct rt_network *runtime_stack_network(struct runtime_stack *s);
int runtime_stack_set_bridge_cidr(struct runtime_stack *s, const char *cidr,
                                  struct err *err); /* See rt_sandboxes_set_cidr(). */
/* fn is called when the health or the images of a CRI runtime have changed. It may be NULL. */
void runtime_stack_on_backend_change(struct runtime_stack *s, void (*fn)(void *user), void *user);

/* ---- the built-in image store ---- */

bool runtime_stack_has_image(struct runtime_stack *s, const char *image);
/* Starts watching the preload directory. Only the agent does that. */
void runtime_stack_preload_images(struct runtime_stack *s, const struct config *config);
/* Serves NRI plugins. Call it before the loop runs any pod. config is borrowed until the stack is closed. */
void runtime_stack_start_nri(struct runtime_stack *s, const struct config *config);
/* fn is called when an image has been pulled. It may be NULL. */
void runtime_stack_on_image(struct runtime_stack *s, void (*fn)(void *user), void *user);
/* See rt_images_on_progress(). */
void runtime_stack_on_pull(struct runtime_stack *s,
                           void (*fn)(void *user, const char *image, const struct rt_pull_progress *p), void *user);

/* ---- the cache of compiled WebAssembly ---- */

struct runtime_stack_compilations { /* since startup; all 0 on a node without WebAssembly */
    uint64_t hits, done, failed;
    uint64_t version; /* It changes whenever the result of runtime_stack_has_compiled() may have changed. */
};
struct runtime_stack_compilations runtime_stack_compilations(const struct runtime_stack *s);
bool runtime_stack_has_compiled(struct runtime_stack *s, const char *image);
