/* SPDX-License-Identifier: Apache-2.0 */
/* container_logs.h - the files of a container's run that several actions create and remove. */
#pragma once

#include "worker/worker.h"

/* Creates the link for log collectors. The container runs without it, so a failure is only logged. A transient error is
 * retried for as long as the container exists. */
void container_log_link(struct pod_worker *w, const char *id);
/* Removes that link, unless a later run has taken it over. An error is worth a retry. done may be NULL. */
void container_log_unlink(const struct pod_worker *w, const struct rt_container *run, pod_done_fn done, void *user);
/* Removes the termination log of a run that the record no longer has, and prunes the logs of old runs. */
void container_files_remove(const struct pod_worker *w, const struct rt_container *run);
