/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroups/cgroups.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "cgroup_root.h"
#include "instance/layout.h"
#include "sandbox/usage.h"
#include "units.h"

struct node_cgroups {
    struct loop *loop;
    const struct config *config;
    char *root; /* NULL for the root of the hierarchy */
    char *records_dir;
    struct rt_cgroups *tree;   /* NULL until node_cgroups_open() */
    struct fiber_group alarms; /* those that a worker is still setting */
};

static int remove_own_cgroups(const struct node_cgroups *c, struct err *err);

static struct node_cgroups *node_cgroups_of_root(struct loop *loop, const struct config *config, const char *root)
{
    struct node_cgroups *c = NEW(struct node_cgroups);

    c->loop = loop;
    c->config = config;
    c->root = str_eq(root, "/") ? NULL : xstrdup(root);
    c->records_dir = xasprintf("%s/" INSTANCE_CGROUPS_DIR, config->run_dir);
    return c;
}

/* Add-ons look for pods in the first "kubepods" that they find, so an empty one must not stay behind. */
static int leave_root(struct loop *loop, const struct config *config, const char *root, struct err *err)
{
    struct node_cgroups *c = node_cgroups_of_root(loop, config, root);
    const int r = node_cgroups_open(c, err) < 0 ? err->code : remove_own_cgroups(c, err);

    node_cgroups_free(c);
    if (r < 0)
        cgroup_root_defer_removal(config->run_dir, root);
    return r;
}

int node_cgroups_new(struct loop *loop, const struct config *config, const struct config_warn *warn,
                     struct node_cgroups **ret, struct err *err)
{
    AUTO(free) char *root = NULL, *previous = NULL;
    struct err retry_err = ERR_INIT, leave_err = ERR_INIT, start_err = ERR_INIT;

    if (cgroup_root_choose(config, warn, &root, &previous, err) < 0)
        return err->code;
    if (cgroup_root_retry_removal(config, root, &retry_err) < 0)
        warn->fn(warn->user, retry_err.msg);
    if (previous) {
        if (leave_root(loop, config, previous, &leave_err) < 0)
            warn->fn(warn->user, leave_err.msg);
    }
    if (unit_start_for_root(root, &start_err) < 0) /* Pods and their limits work without the unit. */
        warn->fn(warn->user, start_err.msg);
    *ret = node_cgroups_of_root(loop, config, root);
    return 0;
}

int node_cgroups_record_root(const struct node_cgroups *c, struct err *err)
{
    return cgroup_root_save(c->config->run_dir, str_or(c->root, "/"), err);
}

int node_cgroups_open(struct node_cgroups *c, struct err *err)
{
    const struct rt_cgroups_config tree = { .prefix = c->root, .record_dir = c->records_dir };

    if (path_mkdirs(c->records_dir, 0700, err) < 0)
        return err->code;
    if (rt_cgroups_open(&tree, &c->tree, err) < 0)
        return err->code;
    if (rt_cgroups_version(c->tree) == 1 && str_eq(c->config->single_process_oom_kill, "false"))
        return err_set(err, -EINVAL,
                       "invalid configuration: singleProcessOOMKill must not be explicitly set to false when using "
                       "cgroup v1");
    return 0;
}

struct node_cgroups *node_cgroups_free(struct node_cgroups *c)
{
    if (!c)
        return NULL;
    node_cgroups_cancel_alarms(c);
    rt_cgroups_free(c->tree);
    free(c->root);
    free(c->records_dir);
    free(c);
    return NULL;
}

struct rt_cgroups *node_cgroups_tree(const struct node_cgroups *c)
{
    return c->tree;
}

const char *node_cgroups_root(const struct node_cgroups *c)
{
    return c->root;
}

bool node_cgroups_are_v2(const struct node_cgroups *c)
{
    return rt_cgroups_version(c->tree) == 2;
}

char *node_cgroups_cpuset_dir(const struct node_cgroups *c)
{
    return rt_cgroup_cpuset_dir(c->tree, RT_CGROUP_PODS);
}

/* ---- usage ---- */

struct rt_usage *node_cgroups_list_usage(const struct node_cgroups *c, struct rt_runtime *runtime, struct arena *arena)
{
    return rt_usage_list(arena, c->tree, runtime);
}

int64_t node_cgroups_working_set(const struct node_cgroups *c, struct rt_runtime *runtime, const char *cgroup)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct rt_usage_group all = rt_usage_parent(c->tree, rt_usage_has_slices(runtime), cgroup, arena, false);

    return all.known ? (int64_t)all.used.memory_working_set_bytes : -1;
}

uint64_t node_cgroups_pod_working_set(const struct node_cgroups *c, const struct rt_sandbox *sandbox,
                                      uint64_t *ret_swap_bytes)
{
    *ret_swap_bytes = 0;
    if (str_empty(sandbox->cgroup))
        return 0;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct rt_cgroups *tree = sandbox->cgroup_is_absolute ? rt_cgroups_without_prefix(c->tree, arena) : c->tree;
    const struct rt_usage_group pod = rt_usage_group(tree, sandbox->cgroup, arena, false);

    if (!pod.known)
        return 0;
    *ret_swap_bytes = pod.used.memory_swap_bytes;
    return pod.used.memory_working_set_bytes;
}

uint64_t node_cgroups_pod_cpu_ns(const struct node_cgroups *c, const struct rt_sandbox *sandbox)
{
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *reader = rt_cgroup_reader_new(c->tree);
    struct rt_cgroup_usage usage;

    if (str_empty(sandbox->cgroup) || sandbox->cgroup_is_absolute)
        return 0;
    if (rt_cgroup_read_usage(reader, sandbox->cgroup, RT_CGROUP_ONLY_CPU, &usage, NULL) < 0)
        return 0;
    return usage.cpu_usage_ns;
}

struct memory_alarm {
    const struct rt_cgroups *cgroups;
    const char *cgroup;
    int64_t bytes;
    void (*fn)(void *user, int fd);
    void *user;
};

static int open_memory_alarm(void *user, struct err *err)
{
    const struct memory_alarm *a = user;

    return rt_cgroup_memory_alarm(a->cgroups, a->cgroup, a->bytes, err);
}

static void set_memory_alarm(void *user)
{
    struct memory_alarm a = *(const struct memory_alarm *)user;
    AUTO(free) char *cgroup = xstrdup(a.cgroup);
    struct err err = ERR_INIT;

    a.cgroup = cgroup;
    AUTO(close) int fd = fiber_run_on_worker(WORKER_RUNTIME, open_memory_alarm, &a, &err);
    if (fiber_is_cancelled())
        return;
    if (fd < 0)
        log_info("agent", "the kernel does not report when pods run out of memory; polling instead", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
    else
        a.fn(a.user, TAKE_FD(fd));
}

void node_cgroups_set_memory_alarm(struct node_cgroups *c, const char *cgroup, int64_t bytes,
                                   void (*fn)(void *user, int fd), void *user)
{
    struct memory_alarm a = { c->tree, cgroup, bytes, fn, user };

    fiber_spawn(&c->alarms, c->loop, "memory alarm", set_memory_alarm, &a);
}

void node_cgroups_cancel_alarms(struct node_cgroups *c)
{
    if (c)
        fiber_group_cancel(&c->alarms);
}

/* ---- removal ---- */

enum { CGROUP_REMOVE_MS = 300 };

static int remember_path(const char *path, void *user)
{
    strv_push(user, path);
    return 0;
}

static int longest_first(const void *a, const void *b)
{
    size_t la = strlen(*(char *const *)a), lb = strlen(*(char *const *)b);

    if (la == lb)
        return 0;
    return la < lb ? 1 : -1;
}

/* Children are removed before their parents. Another instance may share these cgroups. This one has no pod left, so a
 * cgroup that is still in use belongs to the other. */
static int remove_recorded_cgroups(const struct node_cgroups *c, struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    if (rt_cgroup_each_recorded(c->tree, remember_path, &paths, err) < 0)
        return err->code;
    qsort(paths, strv_len(paths), sizeof(*paths), longest_first);
    for (char **path = paths; *path; path++)
        if (rt_cgroup_remove_unused(c->tree, *path, CGROUP_REMOVE_MS, err) < 0)
            return err->code;
    return 0;
}

static int remove_own_cgroups(const struct node_cgroups *c, struct err *err)
{
    if (remove_recorded_cgroups(c, err) < 0)
        return err->code;
    if (unit_remove_for_root(c->root, err) < 0)
        return err->code;
    return path_remove_tree(c->records_dir, err);
}

/* The root has no record, but it is empty now, and so may be its parent. */
static int remove_root_cgroup(const struct node_cgroups *c, struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    const struct rt_cgroups_config config = { .prefix = NULL };

    if (!c->root || rt_slice_is_name(c->root))
        return 0;
    if (rt_cgroups_open(&config, &all, err) < 0)
        return err->code;
    AUTO(free) char *parent = xstrndup(c->root, (size_t)(strrchr(c->root, '/') - c->root));
    if (rt_cgroup_remove_unused(all, c->root, CGROUP_REMOVE_MS, err) < 0)
        return err->code;
    return str_empty(parent) ? 0 : rt_cgroup_remove_unused(all, parent, 0, err);
}

int node_cgroups_remove(const struct node_cgroups *c, struct err *err)
{
    if (!c || !c->tree)
        return 0;
    if (remove_own_cgroups(c, err) < 0)
        return err->code;
    if (remove_root_cgroup(c, err) < 0)
        return err->code;
    return cgroup_root_retry_removal(c->config, c->root, err);
}
