/* SPDX-License-Identifier: Apache-2.0 */
/* drops.h - logs samples of the dropped packets, with the names of their pods and policies. */
#pragma once

#include "base/rate_limit.h"
#include "network/drop_log.h"
#include "plan.h"

struct policy_drops {
    const struct policy_plan *plan;
    struct rt_drop_log *log; /* NULL while nothing is logged */
    struct rate_limit rate;
};

/* Call it before the table's first commit. A failure is logged, and leaves the rules as they are without the log. */
void policy_drops_start(struct policy_drops *d, struct loop *loop, const struct policy_plan *plan,
                        struct rt_policy_table *table);
void policy_drops_stop(struct policy_drops *d); /* Accepts a zeroed one. */
