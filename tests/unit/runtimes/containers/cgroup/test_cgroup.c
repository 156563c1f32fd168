/* SPDX-License-Identifier: Apache-2.0 */
/* Version 2 on a directory of plain files in place of the kernel's: what is written, what is
 * understood. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/limits.h"
#include "cgroup_internal.h"
#include "fact.h"

struct tree {
    struct rt_cgroups *c;
};
static struct tree *t;

static void put(const char *file, const char *text)
{
    const char *path = fact_path("%s", file);
    AUTO(free) char *dir = xstrndup(path, (size_t)(strrchr(path, '/') - path));
    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, NULL), 0);
}

static void assert_file(const char *file, const char *text)
{
    const char *path = fact_path("%s", file);
    AUTO(buf_done) struct buf b = BUF_INIT(4096);
    assert_int_equal(file_read(AT_FDCWD, path, &b, NULL), 0);
    assert_memory_equal(buf_str(&b), text, strlen(text)); /* a shorter value leaves the rest of a plain file */
}

static void setup(void)
{
    t = NEW(struct tree);
    put("fs/cgroup.controllers", "cpuset cpu io memory pids\n");
    put("fs/cgroup.subtree_control", "cpu\n");
    AUTO(free) char *line = xasprintf("cgroup2 %s/fs cgroup2 rw 0 0\n", fact_folder());
    put("mounts", line);
    const char *mounts = fact_path("mounts");
    const char *records = fact_path("records");
    struct rt_cgroups_config config = { .mounts_path = mounts, .record_dir = records };
    struct err err = ERR_INIT;
    assert_int_equal(rt_cgroups_open(&config, &t->c, &err), 0);
}

static void teardown(void)
{
    (void)rt_cgroups_free(t->c);
    free(t);
}
EACH_FACT(setup, teardown);

static int remember(const char *path, void *user)
{
    char *seen = user;
    (void)strcat(strcat(seen, path), ";");
    return 0;
}

FACT(each_level_of_the_prefix_passes_controllers_on)
{
    static const char *const levels[] = { "fs/outer", "fs/outer/middle", "fs/outer/middle/inner" };
    const struct rt_cgroups_config config = { .mounts_path = fact_path("mounts"),
                                              .record_dir = fact_path("records"),
                                              .prefix = "/outer/middle/inner" };
    struct err err = ERR_INIT;

    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        AUTO(free) char *offered = xasprintf("%s/cgroup.controllers", levels[i]);
        AUTO(free) char *passed = xasprintf("%s/cgroup.subtree_control", levels[i]);
        put(offered, "cpu\n");
        put(passed, "");
    }
    t->c = rt_cgroups_free(t->c);
    assert_int_equal(rt_cgroups_open(&config, &t->c, &err), 0);
    assert_int_equal(rt_cgroup_make(t->c, "/pod1", NULL, &err), 0);
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        AUTO(free) char *passed = xasprintf("%s/cgroup.subtree_control", levels[i]);
        assert_file(passed, "+cpu");
    }
}

FACT(making_a_group_passes_controllers_on_and_writes_limits)
{
    struct err err = ERR_INIT;
    put("fs/kubepods/cgroup.controllers", "cpu memory pids\n");
    put("fs/kubepods/cgroup.subtree_control", "cpu memory\n");
    put("fs/kubepods/pod1/cpu.weight", "");
    put("fs/kubepods/pod1/cpu.max", "");
    put("fs/kubepods/pod1/memory.max", "");
    struct rt_resources limits = { .cpu_shares = 512, .cpu_quota_us = 25000, .memory_bytes = 1 << 20 };
    assert_int_equal(rt_cgroup_make(t->c, "/kubepods/pod1", &limits, &err), 0);
    assert_file("fs/kubepods/cgroup.subtree_control", "+pids"); /* the one that was missing */
    assert_file("fs/kubepods/pod1/cpu.weight", "20");
    assert_file("fs/kubepods/pod1/cpu.max", "25000 100000");
    assert_file("fs/kubepods/pod1/memory.max", "1048576");
}

FACT(a_group_that_we_find_is_ours_only_as_the_leaf)
{
    char seen[256] = "";
    put("fs/kubepods/cgroup.controllers", "cpu\n"); /* somebody else's */
    assert_int_equal(rt_cgroup_make(t->c, "/kubepods/burstable/pod1", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_each_recorded(t->c, remember, seen, NULL), 0);
    assert_non_null(strstr(seen, "/kubepods/burstable;"));
    assert_non_null(strstr(seen, "/kubepods/burstable/pod1;"));
    assert_null(strstr(seen, "/kubepods;"));
    assert_int_equal(rt_cgroup_remove(t->c, "/kubepods", 0, NULL), -EPERM);
    assert_int_equal(rt_cgroup_check(t->c, "/kubepods/burstable/pod1", NULL), 0);
    assert_int_equal(rt_cgroup_remove(t->c, "/kubepods/burstable", 0, NULL), 0);
    assert_int_equal(rt_cgroup_check(t->c, "/kubepods/burstable", NULL), -ENOENT);
    assert_int_equal(rt_cgroup_check(t->c, "/kubepods", NULL), 0);
    assert_int_equal(rt_cgroup_remove(t->c, "/never", 0, NULL), 0);
}

FACT(a_group_that_its_user_has_recorded_gets_no_file)
{
    char seen[256] = "";
    assert_int_equal(rt_cgroup_make_recorded(t->c, "/kubepods/pod1", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_each_recorded(t->c, remember, seen, NULL), 0);
    assert_string_equal(seen, "/kubepods;");
    assert_int_equal(rt_cgroup_remove(t->c, "/kubepods/pod1", 0, NULL), -EPERM);
    assert_int_equal(rt_cgroup_remove_recorded(t->c, "/kubepods/pod1", 0, NULL), 0);
    assert_int_equal(rt_cgroup_check(t->c, "/kubepods/pod1", NULL), -ENOENT);
}

FACT(removing_a_parent_forgets_the_records_below_it)
{
    char seen[256] = "";
    assert_int_equal(rt_cgroup_make(t->c, "/kubepods/burstable/pod1", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_make(t->c, "/kubepods-x", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_remove(t->c, "/kubepods", 0, NULL), 0);
    assert_int_equal(rt_cgroup_each_recorded(t->c, remember, seen, NULL), 0);
    assert_string_equal(seen, "/kubepods-x;");
}

FACT(a_parent_that_we_find_stays_its_makers)
{
    char seen[256] = "";
    const struct rt_resources weight = { .cpu_shares = 1024 };
    put("fs/kubepods/cgroup.controllers", "cpu memory\n");
    put("fs/kubepods/cpu.weight", "");
    put("fs/kubepods/burstable/cgroup.controllers", "");
    assert_int_equal(rt_cgroup_make_parent(t->c, "/kubepods", &weight, NULL), 0);
    assert_int_equal(rt_cgroup_make_parent(t->c, "/ours", NULL, NULL), 0);
    assert_file("fs/kubepods/cpu.weight", "39");
    assert_int_equal(rt_cgroup_each_recorded(t->c, remember, seen, NULL), 0);
    assert_string_equal(seen, "/ours;");
}

FACT(a_resized_container_weighs_as_its_runtime_reckons)
{
    const struct rt_resources before = { .cpu_shares = 102 }, after = { .cpu_shares = 204 };
    put("fs/p/c/memory.swap.max", "max");
    put("fs/p/c/cpu.weight", "17");
    assert_int_equal(rt_cgroup_update_container(t->c, "/p/c", &before, &after, RT_CGROUP_WEIGHTS_LINEAR, NULL), 0);
    assert_file("fs/p/c/cpu.weight", "29");
    assert_file("fs/p/c/memory.swap.max", "0");
    put("fs/p/c/cpu.weight", "4");
    assert_int_equal(rt_cgroup_update_container(t->c, "/p/c", &before, &after, RT_CGROUP_WEIGHTS_CURVED, NULL), 0);
    assert_file("fs/p/c/cpu.weight", "8");
    assert_int_equal(rt_cgroup_update_container(t->c, "/p/d", &before, &after, RT_CGROUP_WEIGHTS_CURVED, NULL),
                     -ENOENT);
}

FACT(a_container_keeps_its_swap_limit_until_an_update_removes_it)
{
    const struct rt_resources limits = { .swap_bytes = 4096 }, nothing = { .pids = 0 }, removal = { .swap_bytes = -1 };
    put("fs/p/c/memory.swap.max", "max");
    assert_int_equal(rt_cgroup_make_container(t->c, "/p/c", &limits, RT_CGROUP_WEIGHTS_LINEAR, NULL), 0);
    assert_file("fs/p/c/memory.swap.max", "4096");
    assert_int_equal(rt_cgroup_update_container(t->c, "/p/c", &limits, &nothing, RT_CGROUP_WEIGHTS_LINEAR, NULL), 0);
    assert_file("fs/p/c/memory.swap.max", "4096");
    put("fs/p/c/memory.swap.max", "");
    assert_int_equal(rt_cgroup_update_container(t->c, "/p/c", &limits, &removal, RT_CGROUP_WEIGHTS_LINEAR, NULL), 0);
    assert_file("fs/p/c/memory.swap.max", "0");
}

FACT(a_container_of_ours_weighs_as_its_neighbours_and_cannot_swap)
{
    const struct rt_resources limits = { .cpu_shares = 102 };
    put("fs/p/c/cpu.weight", "");
    put("fs/p/c/memory.swap.max", "max");
    assert_true(rt_cgroup_counts_swap(t->c, "/p/c"));
    assert_false(rt_cgroup_counts_swap(t->c, "/p"));
    assert_int_equal(rt_cgroup_make_container(t->c, "/p/c", &limits, RT_CGROUP_WEIGHTS_CURVED, NULL), 0);
    assert_file("fs/p/c/cpu.weight", "17");
    assert_file("fs/p/c/memory.swap.max", "0");
}

FACT(usage_is_read_from_its_files)
{
    struct rt_cgroup_usage u;
    assert_int_equal(rt_cgroup_make(t->c, "/p", NULL, NULL), 0);
    put("fs/p/cpu.stat", "usage_usec 1500\nuser_usec 1000\nnr_periods 7\nnr_throttled 2\nthrottled_usec 5\n");
    put("fs/p/memory.current", "1000000\n");
    put("fs/p/memory.max", "max\n");
    put("fs/p/memory.stat", "anon 600000\nfile 400000\ninactive_file 300000\n");
    put("fs/p/memory.events", "low 0\noom 2\noom_kill 1\n");
    put("fs/p/pids.current", "4\n");
    assert_int_equal(rt_cgroup_usage(t->c, "/p", &u, NULL), 0);
    assert_int_equal(u.cpu_usage_ns, 1500000);
    assert_int_equal(u.cpu_user_ns, 1000000);
    assert_int_equal(u.cpu_periods, 7);
    assert_int_equal(u.cpu_throttled_periods, 2);
    assert_int_equal(u.cpu_throttled_ns, 5000);
    assert_int_equal(u.memory_usage_bytes, 1000000);
    assert_int_equal(u.memory_cache_bytes, 400000);
    assert_int_equal(u.memory_working_set_bytes, 700000);
    assert_int_equal(u.memory_rss_bytes, 600000);
    assert_int_equal(u.memory_limit_bytes, UINT64_MAX);
    assert_int_equal(u.pids, 4);
    assert_int_equal(u.oom_kills, 1);
    assert_int_equal(rt_cgroup_usage(t->c, "/q", &u, NULL), -ENOENT);
}

FACT(no_memory_limit_is_recognized_with_pages_of_any_size)
{
    struct rt_cgroup_usage u;

    assert_int_equal(rt_cgroup_make(t->c, "/p", NULL, NULL), 0);
    put("fs/p/memory.max", "9223372036854710272\n"); /* what version 1 shows with pages of 64 KiB */
    assert_int_equal(rt_cgroup_usage(t->c, "/p", &u, NULL), 0);
    assert_int_equal(u.memory_limit_bytes, UINT64_MAX);
}

FACT(a_limit_that_is_met_can_be_waited_for)
{
    char what[4096];
    put("fs/kubepods/memory.events.local", "max 0\n");
    AUTO(close) int alarm = rt_cgroup_memory_alarm(t->c, "/kubepods", 1, NULL);
    assert_true(alarm >= 0);
    assert_int_equal(read(alarm, what, sizeof(what)), -1);
    assert_int_equal(file_write_value(AT_FDCWD, fact_path("fs/kubepods/memory.events.local"), "max 1", NULL), 0);
    assert_true(read(alarm, what, sizeof(what)) > 0);
    assert_int_equal(read(alarm, what, sizeof(what)), -1); /* until the next time */
}

FACT(what_was_read_and_written_is_counted_for_each_device)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    AUTO(rt_cgroup_reader_free) struct rt_cgroup_reader *reader = rt_cgroup_reader_new(t->c);
    const struct rt_cgroup_io *io;
    assert_int_equal(rt_cgroup_make(t->c, "/p", NULL, NULL), 0);
    assert_int_equal(rt_cgroup_read_io(reader, "/p", arena, &io), 0);
    put("fs/p/io.stat", "8:16 rbytes=4096 wbytes=512 rios=2 wios=1 dbytes=0 dios=0\n7:0 \n"
                        "254:1 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=0 dios=0\n");
    assert_int_equal(rt_cgroup_read_io(reader, "/p", arena, &io), 2);
    assert_int_equal(io[0].minor, 16);
    assert_int_equal(io[0].read_bytes, 4096);
    assert_int_equal(io[0].writes, 1);
    assert_int_equal(io[1].major, 254);
    assert_int_equal(io[1].written_bytes, 2);
}

FACT(killing_writes_cgroup_kill_while_populated)
{
    assert_int_equal(rt_cgroup_make(t->c, "/p", NULL, NULL), 0);
    put("fs/p/cgroup.events", "populated 0\nfrozen 0\n");
    put("fs/p/cgroup.kill", "");
    assert_int_equal(rt_cgroup_kill(t->c, "/p", 0, NULL), 0);
    assert_file("fs/p/cgroup.kill", "");
    put("fs/p/cgroup.events", "populated 1\nfrozen 0\n");
    assert_int_equal(rt_cgroup_kill(t->c, "/p", 0, NULL), -ETIMEDOUT);
    assert_file("fs/p/cgroup.kill", "1");
}

FACT(a_member_writes_itself_into_one_file)
{
    AUTO(strv_free) char **files = rt_cgroup_join_files(t->c, "/p", RT_CGROUP_JOIN_ALL);
    AUTO(strv_free) char **none = rt_cgroup_join_files(t->c, "/p", RT_CGROUP_JOIN_V1);
    assert_int_equal(strv_len(files), 1);
    assert_true(str_has_suffix(files[0], "/fs/p/cgroup.procs"));
    assert_int_equal(strv_len(none), 0);
}

FACT(huge_pages_are_limited_as_far_as_the_kernel_has_the_files)
{
    const struct rt_hugepages limits = {
        { [RT_HUGEPAGE_2MB] = 4 << 20, [RT_HUGEPAGE_32MB] = RT_HUGEPAGES_NONE, [RT_HUGEPAGE_1GB] = RT_HUGEPAGES_NONE }
    };

    put("fs/pod1/c/hugetlb.2MB.max", "");
    put("fs/pod1/c/hugetlb.2MB.rsvd.max", "");
    put("fs/pod1/c/hugetlb.1GB.max", "");
    assert_int_equal(rt_cgroup_prepare_hugepages(t->c, "/pod1/c", &limits, NULL), 0);
    assert_file("fs/pod1/c/hugetlb.2MB.max", "4194304");
    assert_file("fs/pod1/c/hugetlb.2MB.rsvd.max", "4194304");
    assert_file("fs/pod1/c/hugetlb.1GB.max", "0");
}
