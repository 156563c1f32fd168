/* SPDX-License-Identifier: Apache-2.0 */
/* replace_plan.h - decides how a former node agent's containers are stopped, and which rules were its own. Pure. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct replace_process {
    bool is_sandbox; /* It holds the namespaces of its pod, and its end can kill the other containers. */
    bool is_leader;  /* It is the first process of a container. */
    int64_t grace_ms;
};

struct replace_round {
    bool is_first;
    bool only_sandboxes_run;
    int64_t elapsed_ms;
};

/* Returns the signal that the process gets in this round, or 0. */
int replace_signal_for(const struct replace_process *p, const struct replace_round *round);

/* saved is the output of iptables-save. Appends the input for "iptables-restore --noflush" that removes the chains of
 * kube-proxy and of the pod network, or nothing if there are none. */
void replace_delete_rules(const char *saved, struct buf *out);
