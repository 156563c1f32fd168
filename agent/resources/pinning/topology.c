/* SPDX-License-Identifier: Apache-2.0 */
/* topology.c - reads the machine's topology from sysfs. */
#include "topology.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"

#define SYSFS_FILE_BYTES (64 * KIB)

static int sysfs_read(const char *dir, const char *file, struct buf *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, file);

    buf_clear(ret);
    return file_read(AT_FDCWD, path, ret, err);
}

/* Returns the next number in *text, or 0 if there is none, and advances past it. */
static uint64_t sysfs_next_number(const char **text)
{
    uint64_t number = 0;

    for (*text += strcspn(*text, "0123456789"); **text >= '0' && **text <= '9'; (*text)++)
        number = number * 10 + (uint64_t)(**text - '0');
    return number;
}

static int sysfs_read_list(const char *dir, const char *file, struct cpuset *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(SYSFS_FILE_BYTES);
    const int r = sysfs_read(dir, file, &text, err);

    if (r != 0)
        return r;
    if (cpuset_parse(buf_str(&text), ret) < 0)
        return err_set(err, -ENOTSUP, "%s/%s: expected a list of numbers below %d", dir, file, CPUSET_MAX);
    return 0;
}

static int read_effective_cpuset(const char *cpuset_dir, struct cpuset *cpus, struct cpuset *mems, struct err *err)
{
    static const char *const files[][2] = { { "cpuset.cpus.effective", "cpuset.mems.effective" },
                                            { "cpuset.effective_cpus", "cpuset.effective_mems" } };
    AUTO(free) char *dir = xstrdup(str_or(cpuset_dir, ""));

    for (char *slash; (slash = strrchr(dir, '/')); *slash = '\0')
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
            int r = sysfs_read_list(dir, files[i][0], cpus, err);

            if (r == 0)
                r = sysfs_read_list(dir, files[i][1], mems, err);
            /* A new v1 cpuset is empty until its first container makes it inherit from its parent. */
            if (r == 0 ? cpuset_count(cpus) && cpuset_count(mems) : r != -ENOENT)
                return r;
        }
    return err_set(err, -ENOTSUP, "the cpuset cgroup controller is not available");
}

/* *unit stays as it is if the kernel does not describe this level. */
static int read_cpu_unit(const char *dir, const char *file, uint16_t *unit, struct err *err)
{
    struct cpuset siblings = CPUSET_EMPTY;
    const int r = sysfs_read_list(dir, file, &siblings, err);

    if (cpuset_count(&siblings))
        *unit = (uint16_t)cpuset_next(&siblings, 0);
    return r == -ENOENT ? 0 : r;
}

static int read_cpu_units(const char *system_dir, struct topology *t, struct err *err)
{
    memset(t->units, 0, sizeof(t->units));
    cpuset_each(cpu, &t->cpus) {
        AUTO(free) char *dir = xasprintf("%s/cpu/cpu%u", system_dir, cpu);
        uint16_t *units = t->units[cpu];

        units[LEVEL_CORE] = (uint16_t)cpu;
        if (read_cpu_unit(dir, "topology/thread_siblings_list", &units[LEVEL_CORE], err) < 0)
            return err->code;
        if (read_cpu_unit(dir, "topology/core_siblings_list", &units[LEVEL_SOCKET], err) < 0)
            return err->code;
        units[LEVEL_CACHE] = units[LEVEL_SOCKET];
        if (read_cpu_unit(dir, "cache/index3/shared_cpu_list", &units[LEVEL_CACHE], err) < 0)
            return err->code;
    }
    return 0;
}

struct huge_page_reader {
    const char *dir;
    struct topology_node *node;
    struct err *err;
};

static int read_huge_page_size(int dir_fd, const char *name, void *user)
{
    const struct huge_page_reader *reader = user;
    AUTO(free) char *file = xasprintf("%s/nr_hugepages", name);
    AUTO(buf_done) struct buf text = BUF_INIT(SYSFS_FILE_BYTES);

    (void)dir_fd;
    if (!str_has_prefix(name, "hugepages-"))
        return 0;
    if (sysfs_read(reader->dir, file, &text, reader->err) < 0)
        return reader->err->code;
    const char *count = buf_str(&text);
    const uint64_t page_bytes = sysfs_next_number(&name) * KIB;
    const int64_t bytes = (int64_t)(sysfs_next_number(&count) * page_bytes);
    reader->node->huge_bytes += bytes;
    if (page_bytes == 2 * MIB || page_bytes == GIB)
        reader->node->total_bytes[page_bytes == GIB ? MEMORY_HUGE_1GI : MEMORY_HUGE_2MI] = bytes;
    return 0;
}

static int read_node_memory(const char *meminfo_dir, const char *pages_dir, struct topology_node *node, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(SYSFS_FILE_BYTES);
    struct huge_page_reader reader = { pages_dir, node, err };

    if (sysfs_read(meminfo_dir, "meminfo", &text, err) < 0)
        return err->code;
    const char *total = strstr(buf_str(&text), "MemTotal:");
    if (!total)
        return err_set(err, -ENOTSUP, "%s/meminfo has no MemTotal", meminfo_dir);
    node->total_bytes[MEMORY_REGULAR] = (int64_t)(sysfs_next_number(&total) * KIB);
    return path_each(pages_dir, read_huge_page_size, &reader, err);
}

static int read_numa_node(const char *system_dir, unsigned id, uint64_t online, struct topology *t, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/node/node%u", system_dir, id);
    AUTO(free) char *pages_dir = xasprintf("%s/hugepages", dir);
    AUTO(buf_done) struct buf distances = BUF_INIT(SYSFS_FILE_BYTES);
    struct cpuset cpus = CPUSET_EMPTY;

    if (sysfs_read_list(dir, "cpulist", &cpus, err) < 0)
        return err->code;
    if (sysfs_read(dir, "distance", &distances, err) < 0)
        return err->code;
    cpuset_each(cpu, &cpus)
        t->units[cpu][LEVEL_NODE] = (uint16_t)id;
    const char *next = buf_str(&distances);
    nodes_each(other, online)
        t->node[id].distances[other] = (uint8_t)sysfs_next_number(&next);
    return t->memory_nodes & NODE_BIT(id) ? read_node_memory(dir, pages_dir, &t->node[id], err) : 0;
}

static int read_numa_nodes(const char *system_dir, struct topology *t, struct err *err)
{
    struct cpuset online = CPUSET_EMPTY;
    const int r = sysfs_read_list(system_dir, "node/online", &online, err);

    memset(t->node, 0, sizeof(t->node));
    if (r == -ENOENT) /* A kernel without CONFIG_NUMA has one node. */
        return read_node_memory("/proc", "/sys/kernel/mm/hugepages", &t->node[0], err);
    if (r < 0)
        return r;
    if (cpuset_next(&online, NUMA_NODES_MAX) < CPUSET_MAX)
        return err_set(err, -ENOTSUP, "the machine has a NUMA node with an ID above %d", NUMA_NODES_MAX - 1);
    nodes_each(id, online.words[0])
        if (read_numa_node(system_dir, id, online.words[0], t, err) < 0)
            return err->code;
    return 0;
}

int topology_read(const char *system_dir, const char *cpuset_dir, struct topology *t, struct err *err)
{
    struct cpuset online = CPUSET_EMPTY, cpus = CPUSET_EMPTY, mems = CPUSET_EMPTY;

    if (sysfs_read_list(system_dir, "cpu/online", &online, err) < 0)
        return err->code;
    if (read_effective_cpuset(cpuset_dir, &cpus, &mems, err) < 0)
        return err->code;
    cpus = cpuset_intersection(&cpus, &online);
    if (!cpuset_count(&cpus))
        return err_set(err, -ENOTSUP, "the cpuset of %s has no online CPU", cpuset_dir);
    const bool has_same_cpus = cpuset_equal(&cpus, &t->cpus);
    t->cpus = cpus;
    t->nodes = t->memory_nodes = mems.words[0];
    if (!has_same_cpus) {
        if (read_cpu_units(system_dir, t, err) < 0)
            return err->code;
    }
    if (read_numa_nodes(system_dir, t, err) < 0)
        return err->code;
    cpuset_each(cpu, &t->cpus)
        t->nodes |= NODE_BIT(t->units[cpu][LEVEL_NODE]);
    err_clear(err);
    return 0;
}
