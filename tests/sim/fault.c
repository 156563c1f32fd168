/* SPDX-License-Identifier: Apache-2.0 */
#include "fault.h"

#include "base/mem.h"
#include "sim.h"

struct fault_counts fault_counts;

static const char *const call_names[CALL_NR] = {
    [RT_FAKE_IMAGE_PULL] = "pull image",
    [RT_FAKE_IMAGE_STATUS] = "look for image",
    [RT_FAKE_IMAGE_LIST] = "list images",
    [RT_FAKE_IMAGE_REMOVE] = "remove image",
    [RT_FAKE_IMAGE_MOUNT] = "mount image",
    [RT_FAKE_SANDBOX_CREATE] = "create sandbox",
    [RT_FAKE_SANDBOX_STOP] = "stop sandbox",
    [RT_FAKE_SANDBOX_REMOVE] = "remove sandbox",
    [RT_FAKE_CREATE] = "create container",
    [RT_FAKE_START] = "start container",
    [RT_FAKE_STOP] = "stop container",
    [RT_FAKE_REMOVE] = "remove container",
    [RT_FAKE_UPDATE] = "update resources",
    [RT_FAKE_REOPEN_LOG] = "reopen log",
    [RT_FAKE_STATS] = "measure container",
    [RT_FAKE_EXEC] = "execute in container",
    [RT_FAKE_SLEEP] = "sleep or wake",
    [CALL_STATUS] = "report status",
    [CALL_DELETE] = "delete object",
    [CALL_FETCH] = "fetch references",
    [CALL_VOLUMES_PREPARE] = "make volumes",
    [CALL_VOLUMES_TEARDOWN] = "remove volumes",
    [CALL_FILES_WRITE] = "write files",
    [CALL_FILES_READ] = "read last words",
    [CALL_FILES_REMOVE] = "remove folders",
    [CALL_SAVE] = "save record",
    [CALL_DEVICE_PLUGIN] = "call device plugin",
    [CALL_DRA_DRIVER] = "call DRA driver",
    [CALL_CLAIM_GET] = "get resource claim",
    [CALL_DEVICE_CHECKPOINT] = "write devices.json",
    [CALL_PROBE] = "ask probe",
    [CALL_HOOK] = "run hook",
};

enum fault fault_draw(const struct fault_odds *odds, enum port_call call)
{
    static const enum fault harmless[] = { FAULT_FAIL, FAULT_DELAY, FAULT_LIE, FAULT_HANG };
    enum fault fault = FAULT_NONE;
    if (odds->per_mille && sim_random(1000) < odds->per_mille) {
        if (sim_chance(odds->deadly_per_cent))
            fault = sim_chance(50) ? FAULT_DIE_BEFORE : FAULT_DIE_AFTER;
        else
            fault = harmless[sim_random(ARRAY_LEN(harmless))];
    }
    fault_counts.met[call][fault]++;
    return fault;
}

struct rt_fake_fate fault_fate(enum fault fault)
{
    enum { DELAY_MS = 15000, ANSWER_BOUND_MS = 60000 };
    switch (fault) {
    case FAULT_FAIL:
        return (struct rt_fake_fate){ .fails = true };
    case FAULT_DELAY:
        return sim_chance(50) ? (struct rt_fake_fate){ .before_ms = (int64_t)sim_random(DELAY_MS) }
                              : (struct rt_fake_fate){ .after_ms = (int64_t)sim_random(DELAY_MS) };
    case FAULT_LIE: /* at once, or when somebody has given up waiting */
        return (struct rt_fake_fate){ .lies = true, .after_ms = sim_chance(50) ? 0 : ANSWER_BOUND_MS };
    case FAULT_HANG:
    case FAULT_DIE_BEFORE:
        return (struct rt_fake_fate){ .hangs = true };
    case FAULT_DIE_AFTER:
        return (struct rt_fake_fate){ .kills = true };
    default:
        return (struct rt_fake_fate){ .fails = false };
    }
}

void fault_counts_add(struct fault_counts *to, const struct fault_counts *from)
{
    for (size_t c = 0; c < CALL_NR; c++)
        for (size_t f = 0; f < FAULT_NR; f++)
            to->met[c][f] += from->met[c][f];
}

void fault_counts_print(const struct fault_counts *counts, FILE *out)
{
    (void)fprintf(out, "%-22s %10s %8s %8s %8s %8s %11s %10s\n", "", "well", "failed", "late", "lied", "hung",
                  "died before", "died after");
    for (size_t c = 0; c < CALL_NR; c++) {
        const uint64_t *met = counts->met[c];
        uint64_t all = 0;
        for (size_t f = 0; f < FAULT_NR; f++)
            all += met[f];
        if (all)
            (void)fprintf(out, "%-22s %10llu %8llu %8llu %8llu %8llu %11llu %10llu\n", call_names[c],
                          (unsigned long long)met[FAULT_NONE], (unsigned long long)met[FAULT_FAIL],
                          (unsigned long long)met[FAULT_DELAY], (unsigned long long)met[FAULT_LIE],
                          (unsigned long long)met[FAULT_HANG], (unsigned long long)met[FAULT_DIE_BEFORE],
                          (unsigned long long)met[FAULT_DIE_AFTER]);
    }
}
