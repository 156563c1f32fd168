/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.h - a pod's calls of the CPU, memory and topology managers. They also work on a node that has none. */
#pragma once

#include "pod/pinning.h"
#include "worker/worker.h"

/* These two also cover the device manager. */
void pods_listen_to_allocators(struct pods *p, const struct pod_devices_listener *listener);
void pods_liveness_changed(struct pods *p);

struct admission_result worker_request_pinning(struct pod_worker *w, struct arena *arena);
void worker_observe_pinning(struct pod_worker *w, struct pod_observed *observed, struct arena *arena);
struct compute_facts worker_compute_facts(const struct pod_worker *w);
/* Sets the cpuset and the CPU quota of a new container. */
void worker_configure_pinning(const struct pod_worker *w, const struct k8s_pod *pod, const struct container_ref *c,
                              struct arena *arena, struct rt_container_config *config);
/* Returns why the node's policies make the resize infeasible, or NULL. */
const char *worker_resize_obstacle(const struct pod_worker *w, const struct k8s_pod *desired);
