/* SPDX-License-Identifier: Apache-2.0 */
/* Control groups against the kernel, in /oarsman-test-PID of each hierarchy; the test removes it
 * whatever happens. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>

#include "base/clock.h"
#include "base/file.h"
#include "cgroup_internal.h"
#include "fact.h"

static struct rt_cgroups *cgroups;
static char prefix[64], records[64];
#define POD "/kubepods/burstable/podX"

static void setup(void)
{
    struct rt_cgroups_config config = { .prefix = prefix, .record_dir = records };
    struct err err = ERR_INIT;
    if (geteuid() != 0)
        SKIP_PROGRAM("needs root: it makes control groups");
    (void)snprintf(prefix, sizeof(prefix), "/oarsman-test-%d", (int)getpid());
    (void)snprintf(records, sizeof(records), "%s", fact_path("records"));
    if (rt_cgroups_open(&config, &cgroups, &err) < 0)
        fail_msg("%s", err.msg);
}

static int remove_group(const struct cgroup_hierarchy *h, const char *group, void *user)
{
    (void)user;
    return h->access->remove(h, group);
}

/* The prefix itself is nobody's to remove but ours. */
static void teardown(void)
{
    (void)rt_cgroup_remove(cgroups, "/kubepods", 5000, NULL);
    for (size_t i = 0; i < cgroups->len; i++) {
        (void)cgroup_walk(&cgroups->items[i], prefix, remove_group, NULL);
    }
    cgroups = rt_cgroups_free(cgroups);
}
EACH_FACT(setup, teardown);

static void assert_value(unsigned controller, const char *path, const char *file, const char *value)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4096);
    AUTO(free)
    char *full = cgroup_path_in(cgroups, cgroup_hierarchy_of(cgroups, controller), path, file);
    assert_int_equal(file_read(AT_FDCWD, full, &text, NULL), 0);
    print_message("    %s = %s", file, buf_str(&text));
    assert_memory_equal(buf_str(&text), value, strlen(value));
}

static void put(unsigned controller, const char *path, const char *file, const char *value)
{
    AUTO(free)
    char *full = cgroup_path_in(cgroups, cgroup_hierarchy_of(cgroups, controller), path, file);
    assert_int_equal(file_write_value(AT_FDCWD, full, value, NULL), 0);
}

static bool is_version_1(void)
{
    return rt_cgroups_version(cgroups) == 1;
}

/* libcgroup passes over some; a runtime makes groups in all. */
FACT(every_hierarchy_of_the_machine_is_known)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16 << 20);
    assert_int_equal(file_read(AT_FDCWD, "/proc/self/mounts", &text, NULL), 0);
    AUTO(strv_free) char **lines = strv_split(buf_str(&text), '\n');
    for (char **line = lines; *line; line++) {
        AUTO(strv_free) char **words = strv_split(*line, ' ');
        bool known = strv_len(words) < 3 || !str_has_prefix(words[2], "cgroup");
        for (size_t i = 0; !known && i < cgroups->len; i++)
            known = str_eq(cgroups->items[i].mount, words[1]);
        if (!known)
            fail_msg("%s", *line);
    }
}

FACT(limits_reach_the_kernel)
{
    struct rt_resources limits = {
        .cpu_shares = 512, .cpu_quota_us = 50000, .cpu_period_us = 100000, .memory_bytes = 64 << 20, .pids = 50
    };
    struct err err = ERR_INIT;
    if (rt_cgroup_make(cgroups, POD, &limits, &err) < 0)
        fail_msg("%s", err.msg);
    if (is_version_1()) {
        assert_value(CGROUP_CPU, POD, "cpu.shares", "512\n");
        assert_value(CGROUP_CPU, POD, "cpu.cfs_quota_us", "50000\n");
        assert_value(CGROUP_MEMORY, POD, "memory.limit_in_bytes", "67108864\n");
        assert_value(CGROUP_PIDS, POD, "pids.max", "50\n");
    }
    limits = (struct rt_resources){ .cpu_quota_us = -1, .memory_bytes = 32 << 20, .pids = -1 };
    assert_int_equal(rt_cgroup_update(cgroups, POD, &limits, &err), 0);
    if (is_version_1()) {
        assert_value(CGROUP_CPU, POD, "cpu.shares", "512\n"); /* 0: left as it was */
        assert_value(CGROUP_CPU, POD, "cpu.cfs_quota_us", "-1\n");
        assert_value(CGROUP_PIDS, POD, "pids.max", "max\n");
    } else {
        SKIP_PART("needs cgroup v1 to read the limits back");
    }
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, &err), 0); /* again */
    assert_int_equal(rt_cgroup_remove(cgroups, POD, 1000, &err), 0);
    assert_int_equal(rt_cgroup_check(cgroups, POD, NULL), -ENOENT);
    assert_int_equal(rt_cgroup_update(cgroups, POD, &limits, &err), -ENOENT);
    assert_int_equal(rt_cgroup_remove(cgroups, POD, 1000, &err), 0);
}

FACT(a_container_cannot_be_swapped_out_whatever_its_limit_becomes)
{
    static const int64_t limits_bytes[] = { 64 << 20, 128 << 20, 32 << 20, -1, 64 << 20 };
    struct rt_resources before = { .cpu_shares = 102 };
    struct err err = ERR_INIT;
    if (rt_cgroup_make_container(cgroups, POD, &before, RT_CGROUP_WEIGHTS_CURVED, &err) < 0)
        fail_msg("%s", err.msg);
    const bool can_read_back = is_version_1() && rt_cgroup_counts_swap(cgroups, POD);
    if (!can_read_back)
        SKIP_PART("needs cgroup v1 with swap accounting to read the limits back");
    for (size_t i = 0; i < ARRAY_LEN(limits_bytes); i++) {
        const struct rt_resources limits = { .memory_bytes = limits_bytes[i] };
        AUTO(free) char *value = xasprintf("%lld\n", (long long)limits_bytes[i]);
        if (rt_cgroup_update_container(cgroups, POD, &before, &limits, RT_CGROUP_WEIGHTS_CURVED, &err) < 0)
            fail_msg("%s", err.msg);
        if (can_read_back && limits_bytes[i] > 0) {
            assert_value(CGROUP_MEMORY, POD, "memory.limit_in_bytes", value);
            assert_value(CGROUP_MEMORY, POD, "memory.memsw.limit_in_bytes", value);
        }
    }
}

/* The two are checked against each other by the kernel on each write. */
FACT(quota_and_period_change_together)
{
    static const struct {
        int64_t quota_us;
        uint64_t period_us;
    } steps[] = { { 50000, 100000 }, { 1000, 10000 }, { 900000, 1000000 },
                  { 1000, 1000 },    { -1, 100000 },  { 20000, 50000 } };
    struct err err = ERR_INIT;
    struct rt_resources parent = { .cpu_quota_us = 200000, .cpu_period_us = 100000 };
    assert_int_equal(rt_cgroup_make(cgroups, "/kubepods/burstable", &parent, &err), 0);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        struct rt_resources limits = { .cpu_quota_us = steps[i].quota_us, .cpu_period_us = steps[i].period_us };
        if (rt_cgroup_make(cgroups, POD, &limits, &err) < 0)
            fail_msg("step %zu: %s", i, err.msg);
    }
}

FACT(a_quota_may_exceed_that_of_the_root)
{
    const struct rt_resources small = { .cpu_quota_us = 20000, .cpu_period_us = 100000 };
    const struct rt_resources large = { .cpu_quota_us = 400000, .cpu_period_us = 100000 };
    AUTO(free) char *root = cgroup_path_in(cgroups, cgroup_hierarchy_of(cgroups, CGROUP_CPU), "", "cpu.cfs_quota_us");
    struct err err = ERR_INIT;
    assert_int_equal(rt_cgroup_make(cgroups, POD, &small, &err), 0);
    if (!is_version_1())
        SKIP("needs cgroup v1");
    assert_int_equal(file_write_value(AT_FDCWD, root, "100000", &err), 0);
    assert_int_equal(rt_cgroup_update(cgroups, POD, &large, &err), 0);
    assert_value(CGROUP_CPU, POD, "cpu.cfs_quota_us", "-1");
    assert_int_equal(rt_cgroup_make(cgroups, POD "/new", &large, &err), 0);
    assert_value(CGROUP_CPU, POD "/new", "cpu.cfs_quota_us", "-1");
    assert_int_equal(file_write_value(AT_FDCWD, root, "-1", &err), 0);
}

/* A child in the group that does work() for ever, or until it ends. Its pid. */
static pid_t run_in(const char *path, int (*work)(void))
{
    AUTO(strv_free) char **files = rt_cgroup_join_files(cgroups, path, RT_CGROUP_JOIN_ALL);
    pid_t pid = fork();
    if (pid != 0)
        return pid;
    for (char **f = files; *f; f++)
        if (file_write_value(AT_FDCWD, *f, "0", NULL) < 0)
            _exit(99);
    _exit(work());
}

static uint64_t wait_for_pids(const char *path, uint64_t at_least)
{
    struct rt_cgroup_usage u = { .pids = 0 };
    for (int i = 0; i < 200 && u.pids < at_least; i++) {
        assert_int_equal(rt_cgroup_usage(cgroups, path, &u, NULL), 0);
        (void)usleep(5000);
    }
    return u.pids;
}

static int wait_for_ever(void)
{
    while (pause() < 0)
        ;
    return 0;
}

/* A container that has ended keeps its group, and nobody its quota. */
FACT(a_quota_falls_below_those_of_groups_in_which_nothing_lives)
{
    static const char ended[] = POD "/ended", alive[] = POD "/alive";
    struct rt_resources quota = { .cpu_quota_us = 50000, .cpu_period_us = 100000 };
    struct err err = ERR_INIT;
    assert_int_equal(rt_cgroup_make(cgroups, POD, &quota, &err), 0);
    assert_int_equal(rt_cgroup_make(cgroups, ended, &quota, &err), 0);
    quota.cpu_quota_us = 30000;
    if (rt_cgroup_update(cgroups, POD, &quota, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(rt_cgroup_make(cgroups, alive, &quota, &err), 0);
    pid_t pid = run_in(alive, wait_for_ever);
    assert_int_equal(wait_for_pids(alive, 1), 1);
    quota.cpu_quota_us = 20000;
    if (is_version_1()) {
        assert_int_equal(rt_cgroup_update(cgroups, POD, &quota, &err), -EINVAL);
        assert_value(CGROUP_CPU, POD "/alive", "cpu.cfs_quota_us", "30000");
        assert_value(CGROUP_CPU, POD "/ended", "cpu.cfs_quota_us", "-1");
    } else {
        SKIP_PART("needs cgroup v1, which refuses a quota below that of a child");
    }
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static int be_stubborn(void)
{
    (void)signal(SIGTERM, SIG_IGN);
    (void)fork();
    return wait_for_ever();
}

static int burn_cpu(void)
{
    struct timespec t;
    do
        (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    while (t.tv_nsec < 100000000 && t.tv_sec == 0);
    return 0;
}

static int eat_memory(void)
{
    for (;;) {
        char *p = mmap(NULL, 1 << 20, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (p == MAP_FAILED)
            return 98;
        memset(p, 1, 1 << 20);
    }
}

FACT(usage_is_reported)
{
    struct rt_cgroup_usage u;
    int status;
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, NULL), 0);
    pid_t pid = run_in(POD, burn_cpu);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(rt_cgroup_usage(cgroups, POD, &u, NULL), 0);
    print_message("    cpu %llu ns, memory %llu, limit %llu\n", (unsigned long long)u.cpu_usage_ns,
                  (unsigned long long)u.memory_usage_bytes, (unsigned long long)u.memory_limit_bytes);
    assert_true(u.cpu_usage_ns >= 90000000);
    assert_int_equal(u.memory_limit_bytes, UINT64_MAX);
    assert_int_equal(u.oom_kills, 0);
}

FACT(an_oom_kill_is_seen)
{
    struct rt_resources limits = { .memory_bytes = 16 << 20 };
    struct rt_cgroup_usage u;
    int status;
    assert_int_equal(rt_cgroup_make(cgroups, POD "/c1", &limits, NULL), 0);
    pid_t pid = run_in(POD "/c1", eat_memory);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    assert_int_equal(rt_cgroup_usage(cgroups, POD "/c1", &u, NULL), 0);
    assert_int_equal(u.oom_kills, 1);
}

FACT(the_kernel_tells_when_memory_runs_out)
{
    struct rt_resources limits = { .memory_bytes = 32 << 20 };
    struct err err = ERR_INIT;
    int status;
    assert_int_equal(rt_cgroup_make(cgroups, "/kubepods", &limits, NULL), 0);
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, NULL), 0);
    AUTO(close) int alarm = rt_cgroup_memory_alarm(cgroups, "/kubepods", 16 << 20, &err);
    if (alarm < 0)
        fail_msg("%s", err.msg);
    struct pollfd fd = { .fd = alarm, .events = POLLIN };
    assert_int_equal(poll(&fd, 1, 0), 0);
    pid_t pid = run_in(POD, eat_memory);
    assert_int_equal(poll(&fd, 1, 60000), 1);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(rt_cgroup_memory_alarm(cgroups, "/none", 1, NULL), -ENOENT);
}

FACT(later_cpusets_get_their_cpus_and_memory_nodes_without_a_write)
{
    static const char *const files[] = { "cpuset.cpus", "cpuset.mems" };
    const struct cgroup_hierarchy *h = cgroups->items;

    while (h < cgroups->items + cgroups->len && !str_eq(h->name, "cpuset"))
        h++;
    if (h == cgroups->items + cgroups->len)
        SKIP("needs the cpuset hierarchy of cgroup v1");
    assert_int_equal(rt_cgroup_make(cgroups, POD "/c", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_make_rest(cgroups, POD "/c", NULL, 0, false, NULL), 0);
    AUTO(free) char *later = cgroup_path_in(cgroups, h, "/kubepods/burstable/podY/c", NULL);
    assert_int_equal(path_mkdirs(later, 0755, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(free) char *path = xasprintf("%s/%s", later, files[i]);
        AUTO(buf_done) struct buf root = BUF_INIT(4096), inherited = BUF_INIT(4096);

        assert_int_equal(cgroup_files_access.read(h, "", files[i], &root), 0);
        assert_int_equal(file_read(AT_FDCWD, path, &inherited, NULL), 0);
        assert_string_equal(buf_str(&inherited), buf_str(&root));
    }
}

/* As an OCI runtime does: a group in every hierarchy below the pod's, with processes in all of
 * them. */
static void make_like_a_runtime(const char *path, pid_t pid)
{
    AUTO(free) char *text = xasprintf("%d", (int)pid);
    for (size_t i = 0; i < cgroups->len; i++) {
        AUTO(free) char *dir = cgroup_path_in(cgroups, &cgroups->items[i], path, NULL);
        AUTO(free) char *procs = xasprintf("%s/cgroup.procs", dir);
        assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
        (void)file_write_value(AT_FDCWD, procs, text, NULL); /* cpuset without cpus refuses */
    }
}

FACT(stragglers_are_killed_and_everything_goes)
{
    struct err err = ERR_INIT;
    int status;
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, NULL), 0);
    assert_int_equal(rt_cgroup_make(cgroups, "/kubepods/podY", NULL, NULL), 0);
    pid_t victim = run_in(POD, be_stubborn), other = run_in("/kubepods/podY", be_stubborn);
    assert_int_equal(wait_for_pids(POD, 2), 2);
    assert_int_equal(wait_for_pids("/kubepods/podY", 2), 2);
    make_like_a_runtime(POD "/container", victim);
    int64_t begin = clock_boot_ns();
    if (rt_cgroup_remove(cgroups, POD, 5000, &err) < 0)
        fail_msg("%s", err.msg);
    print_message("    removed in %.1f ms\n", (double)(clock_boot_ns() - begin) / 1e6);
    assert_int_equal(waitpid(victim, &status, WNOHANG), victim);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    assert_int_equal(rt_cgroup_check(cgroups, POD, NULL), -ENOENT);
    assert_int_equal(waitpid(other, &status, WNOHANG), 0); /* the neighbour lives */
    assert_int_equal(wait_for_pids("/kubepods/podY", 2), 2);
    assert_int_equal(rt_cgroup_kill(cgroups, "/kubepods/podY", 5000, &err), 0);
    assert_int_equal(waitpid(other, &status, 0), other);
    assert_int_equal(rt_cgroup_check(cgroups, "/kubepods/podY", NULL), 0);
}

FACT(a_frozen_group_is_thawed_to_die)
{
    struct err err = ERR_INIT;
    int status;
    if (!is_version_1())
        SKIP("needs cgroup v1");
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, NULL), 0);
    pid_t victim = run_in(POD, be_stubborn);
    assert_int_equal(wait_for_pids(POD, 2), 2);
    make_like_a_runtime(POD, victim);
    put(CGROUP_FREEZER, POD, "freezer.state", "FROZEN");
    if (rt_cgroup_remove(cgroups, POD, 5000, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(waitpid(victim, &status, WNOHANG), victim);
}

static int count(const char *path, void *user)
{
    (void)path;
    ++*(int *)user;
    return 0;
}

FACT(groups_are_recorded_until_they_are_removed)
{
    int n = 0;
    assert_int_equal(rt_cgroup_make(cgroups, POD, NULL, NULL), 0);
    assert_int_equal(rt_cgroup_each_recorded(cgroups, count, &n, NULL), 0);
    assert_int_equal(n, 3); /* kubepods, burstable, podX */
    assert_int_equal(rt_cgroup_remove(cgroups, "/kubepods", 1000, NULL), 0);
    n = 0;
    assert_int_equal(rt_cgroup_each_recorded(cgroups, count, &n, NULL), 0);
    assert_int_equal(n, 0);
}
