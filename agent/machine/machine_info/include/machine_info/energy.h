/* SPDX-License-Identifier: Apache-2.0 */
/* energy.h - estimates the energy that a second of CPU time costs. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* The processors count joules (RAPL, by Intel and AMD), and the kernel counts busy time. Virtual machines have no such
 * counters. */
#define ENERGY_PACKAGES_MAX 16
struct machine_energy {
    int64_t last_uj[ENERGY_PACKAGES_MAX]; /* the last reading */
    int64_t last_busy_ms;
    int64_t used_uj, busy_ms; /* since the first reading */
    bool begun;
};
/* Call it more often than the counters overflow (some 20 minutes under full load). sys, proc: "/sys", "/proc". */
void machine_energy_measure(struct machine_energy *e, const char *sys, const char *proc);
uint64_t machine_energy_joules(const struct machine_energy *e); /* 0: not known, or not yet */
