/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fault.h - what goes wrong, drawn in one place.
 *
 * Every call that the agent makes of the outside comes by fault_draw(): of the runtime, the API server, the disk.
 * Most go as they should. The others fail, take long, take effect and say that they have failed, never end, or are the
 * last thing that this agent does: it dies before they take effect, or after.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "fake/fake.h"

enum port_call { /* behind those of the runtime, enum rt_fake_call */
                 CALL_STATUS = RT_FAKE_CALL_NR,
                 CALL_DELETE,
                 CALL_FETCH,
                 CALL_VOLUMES_PREPARE,
                 CALL_VOLUMES_TEARDOWN,
                 CALL_FILES_WRITE,
                 CALL_FILES_READ,
                 CALL_FILES_REMOVE,
                 CALL_SAVE,
                 CALL_DEVICE_PLUGIN,
                 CALL_DRA_DRIVER,
                 CALL_CLAIM_GET,
                 CALL_DEVICE_CHECKPOINT,
                 CALL_PROBE,
                 CALL_HOOK,
                 CALL_NR,
};

enum fault { FAULT_NONE, FAULT_FAIL, FAULT_DELAY, FAULT_LIE, FAULT_HANG, FAULT_DIE_BEFORE, FAULT_DIE_AFTER, FAULT_NR };

/* How often each call has met each fault, in all worlds of this process. */
struct fault_counts {
    uint64_t met[CALL_NR][FAULT_NR];
};
extern struct fault_counts fault_counts;
void fault_counts_add(struct fault_counts *to, const struct fault_counts *from);
void fault_counts_print(const struct fault_counts *c, FILE *out);

struct fault_odds {
    unsigned per_mille;       /* of all calls meet a fault */
    unsigned deadly_per_cent; /* of the faults are the agent's end */
};
enum fault fault_draw(const struct fault_odds *odds, enum port_call call);
struct rt_fake_fate fault_fate(enum fault fault);
