/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.h - runs the agent inside a privileged pod, as a node of that pod's cluster. */
#pragma once

#include <sys/types.h>

struct err;

enum placeholder_use {
    PLACEHOLDERS_NEVER,
    PLACEHOLDERS_AUTO, /* where the host's CNI plugins cannot be used */
    PLACEHOLDERS_ALWAYS,
};

/* Runs as the container's PID 1 until SIGTERM or SIGINT, and then shuts the node down. Anywhere else it fails before it
 * changes anything. flags is NULL-terminated, and as config_parse() takes it. No thread may have been started. */
int virtual_node_run(pid_t host_pid, enum placeholder_use placeholders, char *const *flags, struct err *err);
