/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leftovers.h - collects what is on the node's disks, but belongs to no sandbox, container or pod any more.
 *
 * A reboot ends the records of sandboxes and containers, and a power cut can lose the record of a new pod.
 *
 *   CNI attachments, writable layers               at once, because the runtime's own list is complete
 *   pod directories, log directories, log links    when every source of pods has delivered its list
 *
 * Nothing blocks the loop, and what fails is retried.
 */
#pragma once

#include <stdbool.h>

#include "config/config.h"

struct err;
struct leftovers;
struct loop;
struct pod_log_grace;
struct pods;
struct rt_network;
struct rt_runtime;

struct leftovers_opts { /* All of it is borrowed until leftovers_free(). */
    const struct config *config;
    struct rt_runtime *runtime;
    struct rt_network *network;
    struct pods *pods;
    const char *links_dir;           /* If this is NULL, links are not collected. */
    struct pod_log_grace *log_grace; /* Its directories and their links stay. It may be NULL. */
    bool spares_kubelet; /* A kubelet may own the node by now, so only provably our pods' directories are removed. */
    struct config_warn warn; /* It is called once for each failure, until the runtime is closed. */
};

enum leftovers_dirs { LEFTOVERS_ROOT, LEFTOVERS_ROOT_AND_LOGS };

/* Returns -EBUSY if a running kubelet uses one of the directories that the caller will clean. Call it before anything
 * is changed. It blocks; in a PID namespace, for up to 20 s. */
int leftovers_refuse_running_kubelet(const struct config *config, enum leftovers_dirs dirs, struct err *err);

/* Call this before the loop runs, while the records of pods still describe the earlier boot. */
struct leftovers *leftovers_new(struct loop *loop, const struct leftovers_opts *opts);
struct leftovers *leftovers_free(struct leftovers *l); /* NULL */
void leftovers_sources_ready(struct leftovers *l);
/* Returns true until each removal has been tried once. Pods that were found may still be terminating then. */
bool leftovers_busy(const struct leftovers *l);
