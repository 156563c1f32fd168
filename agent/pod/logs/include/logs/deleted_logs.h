/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deleted_logs.h - the retained logs of deleted pods. The functions block, unless they are marked as pure.
 *
 * During its grace period, a pod's log directory stays where it is. It has an empty file as a marker, whose
 * modification time is the time of the deletion.
 *
 * Then the directory is renamed to POD-LOGS-DIR/.deleted/NAMESPACE_NAME_UID, and its modification time is the time
 * of the deletion. There is no other state, so a crash cannot leave anything inconsistent.
 */
#pragma once

#include <stddef.h>

#include "base/cleanup.h"
#include "logs/log_options.h"

#define DELETED_LOGS_DIR    ".deleted"
#define DELETED_LOGS_MARKER ".pod-deleted"
enum { DELETED_PODS_MAX = 1000 }; /* This bounds the work of one deleted_logs_prune(). */

struct deleted_pod {
    char *path, *namespace_, *name;
    int64_t deleted_wall_ns;
    int64_t bytes; /* Only pruning uses the last two fields. */
    bool is_expired;
};
struct deleted_pods { /* The most recently deleted pod is first. */
    struct deleted_pod *items;
    size_t len, cap;
};
void deleted_pods_done(struct deleted_pods *pods);
DEFINE_CLEANUP_DONE(struct deleted_pods, deleted_pods_done)

struct deleted_logs_limits {
    int64_t max_age_ms, max_bytes;
};

/* Adds the pods whose directory in logs_dir has the marker to pods. */
int deleted_logs_list_marked(const char *logs_dir, struct deleted_pods *pods, struct err *err);
/* Returns the rest of a grace period. A wrong clock cannot make it longer than the period. Pure. */
int64_t deleted_logs_grace_left_ms(int64_t period_ms, int64_t deleted_wall_ns, int64_t now_wall_ns);

/* Retains pod_dir, which is a directory in logs_dir. A missing directory is no error. */
int deleted_logs_add(const char *logs_dir, const char *pod_dir, int64_t now_wall_ns, struct err *err);
/* Adds the deleted pods of logs_dir to pods. */
int deleted_logs_list(const char *logs_dir, struct deleted_pods *pods, struct err *err);
/* Sets is_expired. Returns the milliseconds until the next pod expires, or 0 if none remains. Pure. */
int64_t deleted_logs_expire(struct deleted_pods *pods, const struct deleted_logs_limits *limits, int64_t now_wall_ns);
/* Removes the expired logs. Returns the result of deleted_logs_expire(), or an error. */
int64_t deleted_logs_prune(const char *logs_dir, const struct deleted_logs_limits *limits, int64_t now_wall_ns,
                           struct err *err);

/* Returns the containers that have logs, as "a,b". The caller frees it. NULL means an error. */
char *deleted_logs_containers(const struct deleted_pod *pod, struct err *err);
/* Writes a container's log to fd. container may be NULL if the pod has only one. */
int deleted_logs_print(const struct deleted_pod *pod, const char *container, const struct log_options *options, int fd,
                       struct err *err);
