/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/container.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/presence.h"
#include "base/str.h"
#include "machine_private.h"

#define V1_UNLIMITED_BYTES (INT64_MAX / 2) /* Cgroup v1 shows the largest multiple of the page size. */

/* Only one cgroup version has a controller, so the other one's files are absent. */
int machine_container_limits(const char *sys, struct container_limits *ret, struct err *err)
{
    AUTO(buf_done) struct buf memory = BUF_INIT(KIB), cpu = BUF_INIT(KIB); /* cpu: the quota and the period */
    const struct {
        const char *path;
        struct buf *text;
    } files[] = {
        { "fs/cgroup/memory.max", &memory },
        { "fs/cgroup/memory/memory.limit_in_bytes", &memory },
        { "fs/cgroup/cpu.max", &cpu },
        { "fs/cgroup/cpu/cpu.cfs_quota_us", &cpu },
        { "fs/cgroup/cpu/cpu.cfs_period_us", &cpu },
    };

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (machine_read_below(sys, files[i].path, files[i].text, err) < 0)
            return err->code;
    }
    const int64_t bytes = facts_number(buf_str(&memory)), quota_us = facts_number(buf_str(&cpu));
    const int64_t period_us = facts_number(buf_str(&cpu) + strcspn(buf_str(&cpu), " \n"));

    ret->memory_bytes = bytes > 0 && bytes < V1_UNLIMITED_BYTES ? bytes : 0;
    ret->cpu_milli = quota_us > 0 && period_us > 0 ? quota_us * 1000 / period_us : 0;
    return 0;
}

void machine_container_cpu(const char *sys, struct machine_used *used)
{
    AUTO(buf_done) struct buf all = BUF_INIT(TEXT_BYTES), user = BUF_INIT(KIB);

    used->cpu_ns = used->cpu_user_ns = -1;
    if (machine_read_below(sys, "fs/cgroup/cpu.stat", &all, NULL) == PATH_PRESENT) {
        used->cpu_ns = vmstat_number(buf_str(&all), "usage_usec") * 1000;
        used->cpu_user_ns = vmstat_number(buf_str(&all), "user_usec") * 1000;
        return;
    }
    if (machine_read_below(sys, "fs/cgroup/cpuacct/cpuacct.usage", &all, NULL) != PATH_PRESENT)
        return;
    if (machine_read_below(sys, "fs/cgroup/cpuacct/cpuacct.usage_user", &user, NULL) != PATH_PRESENT)
        return;
    used->cpu_ns = facts_number(buf_str(&all));
    used->cpu_user_ns = facts_number(buf_str(&user));
}

void machine_facts_limit(struct machine_facts *facts, const struct container_limits *limits)
{
    if (limits->memory_bytes > 0 && limits->memory_bytes < facts->memory_bytes)
        facts->memory_bytes = limits->memory_bytes;
    if (limits->cpu_milli > 0 && limits->cpu_milli < facts->cpus * 1000) {
        facts->cpu_limit_milli = limits->cpu_milli;
        facts->cpus = (limits->cpu_milli + 999) / 1000;
    }
    /* The host's node already offers its huge pages and swap. */
    facts->hugepages = (struct rt_hugepages){ .bytes = { 0 } };
    facts->hugepages_bytes = facts->swap_bytes = 0;
}

void machine_memory_limit(struct machine_memory *memory, const struct container_limits *limits)
{
    const int64_t available_bytes = limits->memory_bytes - memory->working_set_bytes;

    if (limits->memory_bytes == 0 || limits->memory_bytes >= memory->capacity_bytes)
        return;
    memory->capacity_bytes = limits->memory_bytes;
    memory->available_bytes = available_bytes > 0 ? available_bytes : 0;
}
