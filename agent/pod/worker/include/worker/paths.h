/* SPDX-License-Identifier: Apache-2.0 */
/* paths.h - the locations of a pod's files, which are those of a kubelet. The results are in the arena. */
#pragma once

#include "worker/worker.h"

const char *path_of_pod_directory(const struct pod_worker *w, struct arena *arena);
const char *path_of_termination_log(const struct pod_worker *w, const char *container, uint32_t attempt,
                                    struct arena *arena);
const char *path_of_log_directory(const struct pod_worker *w, struct arena *arena);
/* The link for log collectors. Returns NULL if the node has no such links. */
const char *path_of_log_link(const struct pod_worker *w, const char *container, const char *id, struct arena *arena);
