/* SPDX-License-Identifier: Apache-2.0 */
/* scheduling.c - sets the CPU scheduler, the I/O priority and the NUMA memory policy of a container's process. */
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cpuset.h"
#include "base/str.h"
#include "init/init.h"

enum { IOPRIO_PROCESS = 1, IOPRIO_SHIFT = 13, IOPRIO_LEVELS = 8, MPOL_FIRST_FLAG = 13 };

/* Returns the position of the constant among names, which are separated by spaces and lack the prefix. */
static int kernel_constant(const char *name, const char *prefix, const char *names, struct err *err)
{
    AUTO(strv_free) char **all = strv_split(names, ' ');

    for (int i = 0; str_has_prefix(name, prefix) && all[i]; i++)
        if (str_eq(name + strlen(prefix), all[i]))
            return i;
    return err_set(err, -EINVAL, "unknown constant \"%s\"", name);
}

static int kernel_flags(struct json_strings flags, const char *prefix, const char *names, struct err *err)
{
    int mask = 0;

    for (size_t i = 0; i < flags.len; i++) {
        const int bit = kernel_constant(flags.items[i], prefix, names, err);

        if (bit < 0)
            return bit;
        mask |= 1 << bit;
    }
    return mask;
}

static int set_cpu_scheduler(const struct oci_scheduler *s, struct err *err)
{
    const int policy = kernel_constant(s->policy, "SCHED_", "OTHER FIFO RR BATCH ISO IDLE DEADLINE", err);
    const int flags =
        kernel_flags((struct json_strings){ s->flags.items, s->flags.len }, "SCHED_FLAG_",
                     "RESET_ON_FORK RECLAIM DL_OVERRUN KEEP_POLICY KEEP_PARAMS UTIL_CLAMP_MIN UTIL_CLAMP_MAX", err);
    struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice, priority;
        uint64_t runtime, deadline, period, utilization;
    } attr = { sizeof(attr), (uint32_t)policy, (uint64_t)flags, s->nice, s->priority,
               s->runtime,   s->deadline,      s->period,       0 };

    if (policy < 0 || flags < 0)
        return err->code;
    return syscall(SYS_sched_setattr, 0, &attr, 0) < 0 ? err_errno(err, errno, "set %s", s->policy) : 0;
}

static int set_io_priority(const struct oci_io_priority *p, struct err *err)
{
    const int class_ = kernel_constant(p->class_, "IOPRIO_CLASS_", "NONE RT BE IDLE", err);

    if (class_ < 0)
        return class_;
    if (p->priority < 0 || p->priority >= IOPRIO_LEVELS)
        return err_set(err, -EINVAL, "the priority %d is not between 0 and 7", p->priority);
    return syscall(SYS_ioprio_set, IOPRIO_PROCESS, 0, class_ << IOPRIO_SHIFT | p->priority) < 0
               ? err_errno(err, errno, "set %s", p->class_)
               : 0;
}

static int set_numa_policy(const struct oci_memory_policy *p, struct err *err)
{
    const int mode = kernel_constant(p->mode, "MPOL_",
                                     "DEFAULT PREFERRED BIND INTERLEAVE LOCAL PREFERRED_MANY WEIGHTED_INTERLEAVE", err);
    const int flags = kernel_flags((struct json_strings){ p->flags.items, p->flags.len }, "MPOL_F_",
                                   "NUMA_BALANCING RELATIVE_NODES STATIC_NODES", err);
    struct cpuset nodes;

    if (mode < 0 || flags < 0)
        return err->code;
    if (cpuset_parse(p->nodes, &nodes) < 0)
        return err_set(err, -EINVAL, "\"%s\" is not a list of nodes", p->nodes);
    return syscall(SYS_set_mempolicy, mode | flags << MPOL_FIRST_FLAG, nodes.words, (long)CPUSET_MAX) < 0
               ? err_errno(err, errno, "set %s", p->mode)
               : 0;
}

int init_set_scheduling(const struct oci_config *c, struct err *err)
{
    if (c->process.scheduler) {
        if (set_cpu_scheduler(c->process.scheduler, err) < 0)
            return err_wrap(err, "process.scheduler");
    }
    if (c->process.io_priority) {
        if (set_io_priority(c->process.io_priority, err) < 0)
            return err_wrap(err, "process.ioPriority");
    }
    if (c->linux_.memory_policy) {
        if (set_numa_policy(c->linux_.memory_policy, err) < 0)
            return err_wrap(err, "linux.memoryPolicy");
    }
    return 0;
}
