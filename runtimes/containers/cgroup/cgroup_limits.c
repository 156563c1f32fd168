/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits as files and values: two pure tables, one writer.
 *
 * On version 2, the cpu.weight of pods and QoS classes follows the kubelet's linear conversion from shares. So does
 * that of a container, unless the node's default is an OCI runtime with the newer conversion. A resize keeps the
 * conversion that produced the current weight, so that the weight stays comparable with those of its siblings.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup_internal.h"

enum { SHARES_MIN = 2, SHARES_MAX = 262144, WEIGHT_MIN = 1, WEIGHT_MAX = 10000, PERIOD_DEFAULT_US = 100000 };

uint64_t rt_cgroup_weight(uint64_t shares, enum rt_cgroup_weights weights)
{
    if (shares <= SHARES_MIN)
        return WEIGHT_MIN;
    if (shares >= SHARES_MAX)
        return WEIGHT_MAX;
    if (weights == RT_CGROUP_WEIGHTS_LINEAR)
        return 1 + (shares - SHARES_MIN) * 9999 / (SHARES_MAX - SHARES_MIN);
    double l = log2((double)shares);
    return (uint64_t)ceil(pow(10, (l * l + 125 * l) / 612.0 - 7.0 / 34.0));
}

static void cgroup_limits_set(struct cgroup_setting *ret, size_t *len, unsigned controller, const char *file,
                              const char *unlimited, int64_t value)
{
    if (value == 0)
        return;
    struct cgroup_setting *s = &ret[(*len)++];
    s->controller = controller;
    s->file = file;
    if (value < 0)
        (void)snprintf(s->value, sizeof(s->value), "%s", unlimited);
    else
        (void)snprintf(s->value, sizeof(s->value), "%" PRId64, value);
}

/* The limit on faults alone would let mmap() succeed, and then kill the process with SIGBUS at its first access. */
struct hugetlb_files {
    const char *faults, *reservations;
};
#define HUGETLB_V1(quantity, kernel) \
    { "hugetlb." #kernel ".limit_in_bytes", "hugetlb." #kernel ".rsvd.limit_in_bytes" },
#define HUGETLB_V2(quantity, kernel) { "hugetlb." #kernel ".max", "hugetlb." #kernel ".rsvd.max" },
static const struct hugetlb_files hugetlb_files_v1[] = { RT_HUGEPAGE_SIZES(HUGETLB_V1) };
static const struct hugetlb_files hugetlb_files_v2[] = { RT_HUGEPAGE_SIZES(HUGETLB_V2) };

static void cgroup_limits_set_hugepages(struct cgroup_setting *ret, size_t *len, const struct hugetlb_files *files,
                                        const struct rt_hugepages *limits)
{
    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        cgroup_limits_set(ret, len, CGROUP_HUGETLB, files[i].faults, "0", limits->bytes[i]);
        cgroup_limits_set(ret, len, CGROUP_HUGETLB, files[i].reservations, "0", limits->bytes[i]);
    }
}

size_t cgroup_limits_v1(const struct rt_resources *l, enum rt_cgroup_weights weights,
                        struct cgroup_setting ret[CGROUP_SETTINGS_MAX])
{
    size_t len = 0;
    (void)weights; /* shares are written as they are */
    cgroup_limits_set(ret, &len, CGROUP_CPU, "cpu.shares", "", (int64_t)l->cpu_shares);
    cgroup_limits_set(ret, &len, CGROUP_CPU, "cpu.cfs_period_us", "", (int64_t)l->cpu_period_us);
    cgroup_limits_set(ret, &len, CGROUP_CPU, "cpu.cfs_quota_us", "-1", l->cpu_quota_us);
    cgroup_limits_set(ret, &len, CGROUP_MEMORY, "memory.limit_in_bytes", "-1", l->memory_bytes);
    cgroup_limits_set(ret, &len, CGROUP_PIDS, "pids.max", "max", l->pids);
    cgroup_limits_set_hugepages(ret, &len, hugetlb_files_v1, &l->hugepages);
    return len;
}

/* A period without a quota is no limit: it is written with its quota or not at all. */
size_t cgroup_limits_v2(const struct rt_resources *l, enum rt_cgroup_weights weights,
                        struct cgroup_setting ret[CGROUP_SETTINGS_MAX])
{
    size_t len = 0;
    if (l->cpu_shares)
        cgroup_limits_set(ret, &len, CGROUP_CPU, "cpu.weight", "", (int64_t)rt_cgroup_weight(l->cpu_shares, weights));
    if (l->cpu_quota_us) {
        uint64_t period_us = l->cpu_period_us ? l->cpu_period_us : PERIOD_DEFAULT_US;
        struct cgroup_setting *s = &ret[len];
        cgroup_limits_set(ret, &len, CGROUP_CPU, "cpu.max", "max", l->cpu_quota_us);
        size_t used = strlen(s->value);
        (void)snprintf(s->value + used, sizeof(s->value) - used, " %" PRIu64, period_us);
    }
    cgroup_limits_set(ret, &len, CGROUP_MEMORY, "memory.max", "max", l->memory_bytes);
    cgroup_limits_set(ret, &len, CGROUP_MEMORY, "memory.high", "max", l->memory_high_bytes);
    cgroup_limits_set(ret, &len, CGROUP_MEMORY, "memory.min", "0", l->memory_min_bytes);
    cgroup_limits_set(ret, &len, CGROUP_MEMORY, "memory.low", "0", l->memory_low_bytes);
    cgroup_limits_set(ret, &len, CGROUP_PIDS, "pids.max", "max", l->pids);
    cgroup_limits_set_hugepages(ret, &len, hugetlb_files_v2, &l->hugepages);
    return len;
}

struct rt_resources cgroup_limits_without_defaults(const struct rt_resources *limits)
{
    struct rt_resources l = *limits;
    int64_t *const unset_if_negative[] = { &l.cpu_quota_us,     &l.memory_bytes,     &l.memory_high_bytes,
                                           &l.memory_min_bytes, &l.memory_low_bytes, &l.pids };

    for (size_t i = 0; i < ARRAY_LEN(unset_if_negative); i++)
        if (*unset_if_negative[i] < 0)
            *unset_if_negative[i] = 0;
    if (l.cpu_period_us == PERIOD_DEFAULT_US)
        l.cpu_period_us = 0;
    return l;
}

/* Each write of a version 1 quota or period makes the kernel check every cgroup, even if the value is the same. */
static bool bandwidth_is_already_set(const struct cgroup_hierarchy *h, const char *group,
                                     const struct cgroup_setting *s)
{
    AUTO(buf_done) struct buf now = BUF_INIT(64);
    if (!str_has_prefix(s->file, "cpu.cfs_") || h->access->read(h, group, s->file, &now) < 0)
        return false;
    const size_t len = strcspn(buf_str(&now), "\n");
    return len == strlen(s->value) && strncmp(buf_str(&now), s->value, len) == 0;
}

static int write_setting(const struct rt_cgroups *c, const char *path, const struct cgroup_setting *s, struct err *err)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, s->controller);
    if (!h && s->controller == CGROUP_PIDS && isdigit((unsigned char)s->value[0]))
        return err_set(err, -ENOTSUP, "cannot limit the processes of cgroup %s: the pids controller is not mounted",
                       path);
    if (!h)
        return 0; /* the kernel has no such controller, and so no such limit */
    AUTO(free) char *group = rt_cgroup_name(c, path);
    if (bandwidth_is_already_set(h, group, s))
        return 0;
    effect("cgroup limit");
    int r = h->access->write(h, group, s->file, s->value);
    if (r == -ENOENT && s->controller == CGROUP_HUGETLB)
        return 0; /* Version 2 may lack the controller, and a kernel before 5.7 lacks the limit on reservations. */
    return r < 0 ? err_errno(err, -r, "set %s of cgroup %s to %s", s->file, path, s->value) : 0;
}

/* A limit on memory and swap together (runtimes set it to that on memory, so that nothing is
 * swapped) must not be below the one on memory: it is raised first. */
static int raise_with_swap(const struct rt_cgroups *c, const char *path, const struct cgroup_setting *memory,
                           struct err *err)
{
    struct cgroup_setting both = *memory;
    both.file = "memory.memsw.limit_in_bytes";
    int r = write_setting(c, path, &both, err);
    return r < 0 ? r : write_setting(c, path, memory, err);
}

/* The kernel compares quota and period with those of parents and children after each single write,
 * so that the way from one good pair to another may lead over a bad one: then the other order is
 * good. */
static int limits_write_once(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                             enum rt_cgroup_weights weights, struct err *err)
{
    struct cgroup_setting settings[CGROUP_SETTINGS_MAX];
    size_t len = c->version->limits(limits, weights, settings);
    for (size_t i = 0; i < len; i++) {
        int r = write_setting(c, path, &settings[i], err);
        bool pair = r == -EINVAL && i + 1 < len && str_eq(settings[i].file, "cpu.cfs_period_us") &&
                    str_eq(settings[i + 1].file, "cpu.cfs_quota_us");
        if (pair) {
            r = write_setting(c, path, &settings[i + 1], err);
            if (r == 0)
                r = write_setting(c, path, &settings[i], err);
            i++;
        }
        if (r == -EINVAL && str_eq(settings[i].file, "memory.limit_in_bytes"))
            r = raise_with_swap(c, path, &settings[i], err);
        if (r < 0)
            return r;
    }
    err_clear(err);
    return cgroup_cpuset_write(c, path, limits, err);
}

/* ---- quotas of groups without processes ---- */

struct left_quotas {
    const char *group; /* those below it */
    bool lifted;
};

static int has_member(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    AUTO(buf_done) struct buf procs = BUF_INIT(4 * KIB);
    (void)user;
    return h->access->read(h, group, "cgroup.procs", &procs) == 0 && procs.len == 0 ? 0 : -EBUSY;
}

static int lift_quota(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    struct left_quotas *left = user;
    if (!str_eq(group, left->group) && cgroup_walk(h, group, has_member, NULL) == 0 &&
        h->access->write(h, group, "cpu.cfs_quota_us", "-1") == 0)
        left->lifted = true;
    return 0;
}

static bool read_root_cpu_value(const struct rt_cgroups *c, const char *file, uint64_t *ret)
{
    AUTO(free) char *path = cgroup_path_in(c, cgroup_hierarchy_of(c, CGROUP_CPU), "", file);
    AUTO(buf_done) struct buf text = BUF_INIT(64);
    return file_read(AT_FDCWD, path, &text, NULL) == 0 && cgroup_usage_number(buf_str(&text), NULL, ret) == 0;
}

/* The root has a quota if the node runs in a container. Version 1 refuses a larger one below it. */
static bool quota_exceeds_root(const struct rt_cgroups *c, const struct rt_resources *limits)
{
    const uint64_t own_period_us = limits->cpu_period_us ? limits->cpu_period_us : PERIOD_DEFAULT_US;
    uint64_t quota_us, period_us;
    return read_root_cpu_value(c, "cpu.cfs_quota_us", &quota_us) &&
           read_root_cpu_value(c, "cpu.cfs_period_us", &period_us) &&
           (double)limits->cpu_quota_us * (double)period_us > (double)quota_us * (double)own_period_us;
}

/* Version 1 lets no group have a smaller quota than one below it, also where all have ended: the group of a container
 * stays until the container is removed. */
int cgroup_limits_write(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                        enum rt_cgroup_weights weights, struct err *err)
{
    int r = limits_write_once(c, path, limits, weights, err);
    AUTO(free) char *group = rt_cgroup_name(c, path);
    struct left_quotas left = { .group = group };
    if (r != -EINVAL || c->version->number != 1 || limits->cpu_quota_us <= 0)
        return r;
    if (quota_exceeds_root(c, limits)) {
        struct rt_resources within_root = *limits;
        within_root.cpu_quota_us = -1;
        return limits_write_once(c, path, &within_root, weights, err);
    }
    (void)cgroup_walk(cgroup_hierarchy_of(c, CGROUP_CPU), group, lift_quota, &left);
    return left.lifted ? limits_write_once(c, path, limits, weights, err) : r;
}

/* ---- containers' groups, which OCI runtimes make, or we beside theirs: swap, and weights by their rule ---- */

bool rt_cgroup_counts_swap(const struct rt_cgroups *c, const char *path)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *file = h ? cgroup_path_in(c, h, path, c->version->swap_file) : NULL;
    return file && path_presence(file, NULL) != PATH_ABSENT;
}

/* Version 1 limits memory and swap together: where it is the same as for memory alone, nothing is left for swap. */
static int limit_swap(const struct rt_cgroups *c, const char *path, int64_t memory_bytes, int64_t swap_bytes,
                      struct err *err)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *group = rt_cgroup_name(c, path);
    char value[32] = "0";
    if (c->version->number == 1)
        (void)snprintf(value, sizeof(value), "%" PRId64, memory_bytes);
    else if (swap_bytes > 0)
        (void)snprintf(value, sizeof(value), "%" PRId64, swap_bytes);
    if ((c->version->number == 1 && !memory_bytes) || !rt_cgroup_counts_swap(c, path))
        return 0;
    effect("cgroup swap");
    int r = h->access->write(h, group, c->version->swap_file, value);
    return r < 0 ? err_errno(err, -r, "set %s of cgroup %s to %s", c->version->swap_file, path, value) : 0;
}

int cgroup_limits_write_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                                  enum rt_cgroup_weights weights, struct err *err)
{
    const int r = cgroup_limits_write(c, path, limits, weights, err);
    return r < 0 ? r : limit_swap(c, path, limits->memory_bytes, limits->swap_bytes, err);
}

int rt_cgroup_prepare_hugepages(const struct rt_cgroups *c, const char *path, const struct rt_hugepages *limits,
                                struct err *err)
{
    static const struct rt_hugepages unset;

    if (!cgroup_hierarchy_of(c, CGROUP_HUGETLB) || memcmp(limits, &unset, sizeof(unset)) == 0)
        return 0;
    return rt_cgroup_make_recorded(c, path, &(struct rt_resources){ .hugepages = *limits }, err);
}

enum rt_cgroup_weights cgroup_weights_shown(uint64_t weight, uint64_t shares, enum rt_cgroup_weights usual)
{
    bool linear = weight == rt_cgroup_weight(shares, RT_CGROUP_WEIGHTS_LINEAR);
    bool curved = weight == rt_cgroup_weight(shares, RT_CGROUP_WEIGHTS_CURVED);
    if (linear == curved)
        return usual;
    return curved ? RT_CGROUP_WEIGHTS_CURVED : RT_CGROUP_WEIGHTS_LINEAR;
}

static enum rt_cgroup_weights weights_of(const struct rt_cgroups *c, const char *path, uint64_t shares,
                                         enum rt_cgroup_weights usual)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_CPU);
    AUTO(free) char *group = rt_cgroup_name(c, path);
    AUTO(buf_done) struct buf text = BUF_INIT(64);
    uint64_t weight;
    if (c->version->number == 1 || h->access->read(h, group, "cpu.weight", &text) < 0 ||
        cgroup_usage_number(buf_str(&text), NULL, &weight) < 0)
        return usual;
    return cgroup_weights_shown(weight, shares, usual);
}

int rt_cgroup_update_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *before,
                               const struct rt_resources *limits, enum rt_cgroup_weights weights, struct err *err)
{
    int r = cgroup_path_check(path, err);
    if (r == 0)
        r = rt_cgroup_check(c, path, err);
    if (r < 0)
        return r;
    r = cgroup_limits_write(c, path, limits, weights_of(c, path, before->cpu_shares, weights), err);
    const int64_t swap_bytes = limits->swap_bytes ? limits->swap_bytes : before->swap_bytes;
    if (r == 0)
        r = limit_swap(c, path, limits->memory_bytes, swap_bytes, err);
    return r < 0 ? r : cgroup_delegate_copy_limits(c, path, err);
}
