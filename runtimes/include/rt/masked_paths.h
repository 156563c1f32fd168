/* SPDX-License-Identifier: Apache-2.0 */
/* masked_paths.h - the kernel files that every backend hides from a container, or makes read-only. */
#pragma once

struct err;

/* These kernel files reveal too much about the node, or allow changes to it. */
static const char *const rt_masked_paths[] = {
    "/proc/acpi",
    "/proc/asound",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/sys/devices/virtual/powercap",
    "/sys/firmware",
};
static const char *const rt_readonly_paths[] = {
    "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger",
};

/* Finds the further paths to mask, which depend on the machine. The caller frees the list, which may be NULL. */
int rt_masked_paths_find(char ***ret, struct err *err);
