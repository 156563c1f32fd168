/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/usage.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/str.h"
#include "machine_info/swap.h"
#include "machine_private.h"

static void measure_fs(const char *path, int64_t *available, int64_t *bytes, int64_t *inodes_free, int64_t *inodes)
{
    struct statvfs fs;
    *available = *bytes = *inodes_free = *inodes = -1;
    if (statvfs(path, &fs) < 0)
        return;
    *available = (int64_t)(fs.f_bavail * fs.f_frsize);
    *bytes = (int64_t)(fs.f_blocks * fs.f_frsize);
    if (fs.f_files > 0) { /* some file systems do not count */
        *inodes_free = (int64_t)fs.f_favail;
        *inodes = (int64_t)fs.f_files;
    }
}

/* The worst of this node's own group, where it has one: others may share the machine. With version 1 of cgroups that is
 * not known, and the whole machine's counts. -1: the kernel does not say. */
static int64_t measure_pressure(const char *cgroup_root)
{
    static const char *const kinds[] = { "cpu", "memory", "io" };
    int64_t worst = -1;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(TEXT_BYTES);
        AUTO(free) char *own = xasprintf("/sys/fs/cgroup%s/%s.pressure", cgroup_root, kinds[i]);
        AUTO(free) char *machine = xasprintf("/proc/pressure/%s", kinds[i]);
        if (str_eq(cgroup_root, "/") || file_read(AT_FDCWD, own, &text, NULL) < 0)
            (void)file_read(AT_FDCWD, machine, &text, NULL);
        int64_t percent = pressure_percent(buf_str(&text));
        worst = percent > worst ? percent : worst;
    }
    return worst;
}

static void measure_node_memory(const struct config *config, struct machine_memory *ret)
{
    struct container_limits limits;
    struct err ignored = ERR_INIT;

    machine_memory_measure("/sys", "/proc", ret);
    if (config->pod_sleep)
        machine_memory_add_kernel("/proc", ret);
    if (!config->virtual_node)
        return;
    if (machine_container_limits("/sys", &limits, &ignored) == 0)
        machine_memory_limit(ret, &limits);
    else
        ret->capacity_bytes = ret->available_bytes = -1;
}

void machine_used_measure(const struct config *config, struct machine_used *ret)
{
    AUTO(buf_done) struct buf meminfo = BUF_INIT(TEXT_BYTES);
    AUTO(buf_done) struct buf vmstat = BUF_INIT(TEXT_BYTES);
    AUTO(buf_done) struct buf stat = BUF_INIT(MIB);
    (void)file_read(AT_FDCWD, "/proc/meminfo", &meminfo, NULL);
    (void)file_read(AT_FDCWD, "/proc/vmstat", &vmstat, NULL);
    (void)file_read(AT_FDCWD, "/proc/stat", &stat, NULL);
    const char *memory = buf_str(&meminfo);
    const int64_t tick_ns = NS_PER_S / sysconf(_SC_CLK_TCK);
    *ret = (struct machine_used){
        .cpu_ns = stat_busy_ticks(buf_str(&stat)) * tick_ns,
        .cpu_user_ns = stat_user_ticks(buf_str(&stat)) * tick_ns,
        .swap_bytes = meminfo_bytes(memory, "SwapTotal") - meminfo_bytes(memory, "SwapFree"),
        .swap_total_bytes = meminfo_bytes(memory, "SwapTotal"),
        .page_faults = vmstat_number(buf_str(&vmstat), "pgfault"),
        .major_page_faults = vmstat_number(buf_str(&vmstat), "pgmajfault"),
    };
    measure_node_memory(config, &ret->memory);
    if (config->virtual_node)
        machine_container_cpu("/sys", ret);
}

int machine_has_dedicated_imagefs(const struct config *config, const char *images_dir, struct err *err)
{
    struct stat volumes, images;
    if (stat(config->root_dir, &volumes) == 0 && stat(str_or(images_dir, ""), &images) == 0)
        return volumes.st_dev != images.st_dev;
    return errno == ENOENT ? 0 : err_errno(err, errno, "look up %s and %s", config->root_dir, str_or(images_dir, ""));
}

void machine_load_measure(const struct config *config, struct machine_usage *ret)
{
    AUTO(buf_done) struct buf loadavg = BUF_INIT(TEXT_BYTES);
    struct machine_memory memory;
    (void)file_read(AT_FDCWD, "/proc/loadavg", &loadavg, NULL);
    measure_node_memory(config, &memory);
    ret->memory_bytes = memory.capacity_bytes;
    ret->memory_available_bytes = memory.available_bytes;
    int64_t used = loadavg_tasks(buf_str(&loadavg));
    ret->pids = machine_pids_max(NULL);
    ret->pids_available = ret->pids < 0 || used < 0 ? -1 : ret->pids > used ? ret->pids - used : 0;
    ret->waiting_percent = measure_pressure(config->cgroup_root);
}

void machine_disks_measure(const struct config *config, const char *images_dir, struct machine_usage *ret)
{
    measure_fs(config->root_dir, &ret->nodefs_available_bytes, &ret->nodefs_bytes, &ret->nodefs_inodes_free,
               &ret->nodefs_inodes);
    measure_fs(str_or(images_dir, ""), &ret->imagefs_available_bytes, &ret->imagefs_bytes, &ret->imagefs_inodes_free,
               &ret->imagefs_inodes);
    const int dedicated = machine_has_dedicated_imagefs(config, images_dir, NULL);
    ret->dedicated_imagefs = dedicated > 0;
    if (dedicated < 0) /* Eviction would rank the pods by their use of the wrong disk. */
        ret->nodefs_available_bytes = ret->nodefs_inodes_free = ret->imagefs_available_bytes =
            ret->imagefs_inodes_free = -1;
}
