/* SPDX-License-Identifier: Apache-2.0 */
/* local.h - the providers that use the node's disk, which agent/daemon/pod_wiring creates.
 * Each borrows its arguments until it is
 * freed. The free functions accept NULL. */
#pragma once

#include "base/cleanup.h"
#include "pod/files.h"
#include "pod/settings.h"
#include "pod/store.h"

struct loop;
struct pods;

struct pod_files *pod_files_new(struct loop *loop);
void pod_files_find_directories(struct pod_files *f, const char *pods_dir); /* for the agent's start; it blocks */
struct pod_files *pod_files_free(struct pod_files *f); /* Waits for the workers. No more callbacks run. */
/* Reads a host file that the node passes to its pods. The caller owns the result. Returns NULL if the file is missing
 * or unreadable, and logs the latter. Only a transient error sets *transient. */
char *files_of_node(const char *path, size_t max_bytes, struct err *transient);

/* Renames PATH to PATH.YYYYMMDD-HHMMSS, and its writer must then reopen it. That file stays uncompressed until the next
 * rotation, because the writer may have a last line for it. Removes the oldest files beyond max_files (including PATH).
 * Returns -EAGAIN if PATH is not larger than max_bytes, and -ENOENT if it is missing. This call blocks. */
int log_files_rotate(const char *path, int64_t max_bytes, int64_t max_files, struct err *err);
/* Undoes the last rotation if PATH is still missing. This call blocks. */
int log_files_restore(const char *path, struct err *err);
/* PATH is the log of one container run, such as "…/7.log". Removes the logs of this and earlier runs, oldest first,
 * until max_bytes remain. This call blocks. */
void log_files_prune(const char *path, int64_t max_bytes);

/* Returns NULL if there are no logs to retain or to remove. settings is borrowed. */
struct config;
struct pod_log_retention *log_retention_new(struct loop *loop, const struct pod_settings *settings,
                                            const struct config *config);
void log_retention_free(struct pod_log_retention *port);

struct pod_providers;
struct pod_log_grace *log_grace_new(const struct pod_providers *providers, const struct pod_settings *settings,
                                    int64_t period_ms);
/* Resumes the grace periods of an earlier agent, except those of pods that have containers again. It blocks. */
int log_grace_load(struct pod_log_grace *port, struct err *err);
void log_grace_free(struct pod_log_grace *port); /* The other providers must have been freed. */
void log_grace_stop(struct pod_log_grace *port); /* Starts nothing more. It must precede freeing the other providers. */

int pod_store_new(struct loop *loop, const char *dir, struct pod_store **ret, struct err *err);
struct pod_store *pod_store_free(struct pod_store *s); /* Waits for writes in progress. */
