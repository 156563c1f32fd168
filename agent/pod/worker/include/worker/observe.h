/* SPDX-License-Identifier: Apache-2.0 */
/* observe.h - the state of a pod in its runtime. Results are borrowed until the next round of the loop. */
#pragma once

#include "worker/worker.h"

/* ---- observe.c ---- */

/* Returns the input of decide/ for one pass, in the arena. */
struct pod_observed worker_observe(struct pod_worker *w, struct arena *arena);
struct rt_container_list worker_containers(const struct pod_worker *w);
const struct rt_container *worker_find_container(const struct pod_worker *w, const char *id); /* NULL if absent */
const struct rt_sandbox *worker_newest_sandbox(const struct pod_worker *w);                   /* NULL if absent */
/* Returns the number of the sandbox's addresses that the pod's status shows, and these addresses in the arena. */
size_t worker_addresses(const struct pod_worker *w, const struct rt_sandbox *s, struct arena *arena,
                        const char *const **ret);

/* ---- termination_message.c ---- */

/* Returns an exited container with its termination message. Until that has been read, it returns NULL, and a pass
 * follows when the message is there. */
const struct rt_container *worker_exit_of(struct pod_worker *w, const struct rt_container *c);
/* Drops the messages of containers that no longer exist. */
void worker_exits_prune(struct pod_worker *w, const struct rt_container_list *existing);
void worker_exits_done(struct pod_worker *w);

/* ---- backend.c ---- */

/* Returns the handler of the pod's RuntimeClass, or NULL if it has none or that is not known. */
const char *worker_handler(const struct pod_worker *w, struct arena *arena);
/* Sets w->backend and returns its health. lists_are_stale is set only if the backend may have a part of the pod. */
struct rt_health worker_update_backend(struct pod_worker *w, struct arena *arena);
/* Returns in which turn the pod stops if the machine shuts down; see pods_halt(). */
enum halt_group worker_halt_group(const struct pod_worker *w);
