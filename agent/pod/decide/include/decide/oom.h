/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oom.h - decides which events report the OOM kills in a container. Pure.
 *
 * There are two sources. The kernel's log has the figures, and also the kills that a container survives. The runtime
 * reports only at the exit that there was a kill, but it does so even if the kernel's report was lost.
 */
#pragma once

#include "decide/record.h"

struct oom_kill {
    const char *process; /* the victim's name, with printable characters only */
    int64_t rss_bytes;
    const char *cgroup;              /* the victim's */
    const char *limit_cgroup;        /* the cgroup that reached its limit; "" if the machine ran out of memory */
    int64_t peak_bytes, limit_bytes; /* of limit_cgroup; 0 if unknown */
};

/* Returns false if the victim was in none of the pod's containers. */
bool oom_record_kill(struct pod_record *r, const struct oom_kill *kill, const struct now *now);
/* Adds the events that are due. Call it after the runtime's state has been merged into the record. */
void oom_add_events(struct pod_record *r, const struct now *now, struct pod_events *events);
