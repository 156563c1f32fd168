/* SPDX-License-Identifier: Apache-2.0 */
/* tasks.c - reads the state of a pod's threads. */
#include <errno.h>
#include <signal.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/str.h"
#include "waker_private.h"

#define LIMIT_TASK_LIST_BYTES   (1 * MIB)
#define LIMIT_TASK_STATUS_BYTES (1 * MIB) /* It lists the groups. */
enum { LIMIT_CGROUP_DEPTH = 16 };

struct task_search {
    const char *list, *file; /* in a cgroup, and in /proc/ID */
    bool (*matches)(const char *text);
};

/* These two return 1 for a match, 0 or an error. */
static int tasks_search_members(const char *cgroup, const struct task_search *search)
{
    AUTO(buf_done) struct buf list = BUF_INIT(LIMIT_TASK_LIST_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_TASK_STATUS_BYTES);
    int r = waker_read_value(cgroup, search->list, &list, NULL);
    AUTO(strv_free) char **ids = strv_split(buf_str(&list), '\n');

    for (char **id = ids; r == 0 && *id && **id; id++) {
        AUTO(free) char *task = xasprintf("/proc/%s/task/%s", *id, *id);

        r = waker_read_value(task, search->file, &text, NULL);
        if (r == 0)
            r = search->matches(buf_str(&text));
    }
    return r;
}

static int tasks_search(const char *cgroup, const struct task_search *search, int depth)
{
    AUTO(closedir) DIR *dir = opendir(cgroup);

    if (!dir)
        return -errno;
    int r = tasks_search_members(cgroup, search);
    if (depth >= LIMIT_CGROUP_DEPTH)
        return r;
    while (r == 0) {
        const struct dirent *e = readdir(dir);

        if (!e)
            break;
        if (e->d_type != DT_DIR || !path_is_name(e->d_name))
            continue;
        AUTO(free) char *child = xasprintf("%s/%s", cgroup, e->d_name);
        r = tasks_search(child, search, depth + 1);
    }
    return r;
}

static bool task_is_working(const char *stat)
{
    const char *state = strrchr(stat, ')');

    return str_has_prefix(state, ") R") || str_has_prefix(state, ") D");
}

/* A thread that waits for a CPU or a disk uses no CPU time, but may be serving a request. One that exits during the
 * search was working too. */
int tasks_check_idle(const struct waker_pod *pod, struct err *err)
{
    const struct task_search search = { pod->is_v1 ? "tasks" : "cgroup.threads", "stat", task_is_working };
    const int r = tasks_search(pod->memory, &search, 0);

    if (r > 0 || r == -ENOENT || r == -ESRCH)
        return err_set(err, -EBUSY, "a thread is running");
    return r < 0 ? err_errno(err, -r, "read the pod's threads") : 0;
}

static bool task_is_killed(const char *status)
{
    static const char key[] = "\nShdPnd:\t";
    const char *mask = strstr(status, key);
    const size_t len = mask ? strcspn(mask + strlen(key), "\n") : 0;

    _Static_assert(SIGKILL == 9, "the lowest bit of the third hexadecimal digit from the right");
    return len >= 3 && strchr("13579bdf", mask[strlen(key) + len - 3]);
}

bool tasks_have_been_killed(const struct waker_pod *pod)
{
    return tasks_search(pod->freezer, &(struct task_search){ "cgroup.procs", "status", task_is_killed }, 0) > 0;
}
