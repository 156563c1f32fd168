/* SPDX-License-Identifier: Apache-2.0 */
/* io_private.h - what runner.c puts together. Everything is borrowed until the part is freed; NULL may be freed. */
#pragma once

#include "base/cleanup.h"
#include "pod/ports.h"
#include "pod/settings.h"

struct loop;
struct pods;

struct pod_files *pod_files_new(struct loop *loop);
struct pod_files *pod_files_free(struct pod_files *f); /* waits for workers; nobody is answered any more */
/* A file that the node gives to its pods. Caller owns. NULL: there is none, or it cannot be read, which is logged. */
/* Only a transient error sets *transient. */
char *files_of_node(const char *path, size_t max_bytes, struct err *transient);

/*
 * PATH becomes PATH.YYYYMMDD-HHMMSS, the one rotated before is compressed (.gz), and beyond max_files (PATH
 * itself included), or max_files times max_bytes, the oldest go. Blocking. 0: PATH is free, its writer has to open it
 * anew; -EAGAIN: it is not larger than max_bytes. Killed in between, the next rotation compresses and removes what this
 * one left.
 */
int log_files_rotate(const char *path, int64_t max_bytes, int64_t max_files, struct err *err);
/* PATH is of a container's run, "…/7.log". What it and the runs before have written goes, the oldest first, until
 * max_bytes are left. Blocking. */
void log_files_prune(const char *path, int64_t max_bytes);

/* Returns NULL if there are no logs to retain or to remove. settings is borrowed. */
struct config;
struct pod_log_retention *log_retention_new(struct loop *loop, const struct pod_settings *settings,
                                            const struct config *config);
void log_retention_free(struct pod_log_retention *port);

int pod_store_new(struct loop *loop, const char *dir, struct pod_store **ret, struct err *err);
struct pod_store *pod_store_free(struct pod_store *s); /* waits for what is being written */
