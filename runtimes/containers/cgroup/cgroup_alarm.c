/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup_alarm.c - kernel notifications for a cgroup that runs out of memory, which avoid polling. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/file.h"
#include "base/mem.h"
#include "cgroup_internal.h"

/* See section 9 of the kernel's admin-guide/cgroup-v1/memory.rst. The kernel removes the threshold when the last
 * reference to the eventfd is closed. */
int cgroup_alarm_v1(const char *dir, int64_t bytes, struct err *err)
{
    AUTO(free) char *usage_path = xasprintf("%s/memory.usage_in_bytes", dir);
    AUTO(close) int usage = open(usage_path, O_RDONLY | O_CLOEXEC);
    AUTO(close) int alarm = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

    if (usage < 0 || alarm < 0)
        return err_errno(err, errno, "%s", usage_path);
    AUTO(free) char *control = xasprintf("%s/cgroup.event_control", dir);
    AUTO(free) char *threshold = xasprintf("%d %d %" PRId64, alarm, usage, bytes);
    int r = file_write_value(AT_FDCWD, control, threshold, err);
    return r < 0 ? r : TAKE_FD(alarm);
}

/* cgroup v2 has no thresholds, but it counts how often a cgroup has hit its limit. memory.events.local excludes the
 * descendants, because a container may run at its own limit indefinitely. */
int cgroup_alarm_v2(const char *dir, int64_t bytes, struct err *err)
{
    AUTO(free) char *events = xasprintf("%s/memory.events.local", dir);
    AUTO(close) int alarm = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

    (void)bytes;
    if (alarm < 0)
        return err_errno(err, errno, "%s", events);
    if (inotify_add_watch(alarm, events, IN_MODIFY) < 0)
        return err_errno(err, errno, "%s", events);
    return TAKE_FD(alarm);
}

int rt_cgroup_memory_alarm(const struct rt_cgroups *c, const char *path, int64_t bytes, struct err *err)
{
    AUTO(free) char *dir = cgroup_path_in(c, cgroup_hierarchy_of(c, CGROUP_MEMORY), path, NULL);

    return c->version->alarm(dir, bytes, err);
}
