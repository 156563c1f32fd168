/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_info/oom_watcher.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/loop.h"
#include "fact.h"

#define INVOKED "4,900,1,-;tail invoked oom-killer: gfp_mask=0x140cca(GFP_HIGHUSER_MOVABLE|__GFP_COMP), order=0\n"
#define SUMMARY(scope)                                                               \
    "6,901,2,-;oom-kill:constraint=X,nodemask=(null),cpuset=/,mems_allowed=0," scope \
    ",task_memcg=/a,task=tail,pid=7,uid=0\n"
#define KILLED(victim) "Killed process " victim " total-vm:9kB, anon-rss:8kB, UID:0 pgtables:4kB oom_score_adj:1000\n"
#define GLOBAL(victim) "3,902,3,-;Out of memory: " KILLED(victim)
#define MEMCG(victim)  "3,902,3,-;Memory cgroup out of memory: " KILLED(victim)
#define WHOLE_CGROUP   "6,903,4,-;Tasks in /kubepods/a are going to be killed due to memory.oom.group set\n"

FACT(only_the_first_victim_of_a_system_wide_kill_is_reported)
{
    static const struct {
        const char *records[7], *victims;
    } cases[] = {
        { { INVOKED, "4,1,1,-;Mem-Info:\n", SUMMARY("global_oom"), GLOBAL("7 (tail)") }, "7 tail;" },
        { { INVOKED, SUMMARY("oom_memcg=/kubepods"), MEMCG("7 (tail)") }, "" },
        { { INVOKED, MEMCG("7 (tail)"), WHOLE_CGROUP, MEMCG("8 (sh)"), SUMMARY("global_oom"), GLOBAL("9 (a)") },
          "9 a;" },
        { { INVOKED, SUMMARY("global_oom"), GLOBAL("7 (tail)"), WHOLE_CGROUP, GLOBAL("6 (sh)"), GLOBAL("7 (tail)") },
          "7 tail;" },
        { { INVOKED, GLOBAL("7 (a)"), INVOKED, MEMCG("8 (b)"), INVOKED, GLOBAL("9 (c)") }, "7 a;9 c;" },
        { { INVOKED, GLOBAL("7 ((sd-pam) x;y)") " KEY=(value)\n" }, "7 (sd-pam) x;y;" },
        { { INVOKED, GLOBAL("7 ()") }, "7 ;" },
        { { GLOBAL("7 (header lost)"), GLOBAL("8 (rate limit)") }, "7 header lost;8 rate limit;" },
        { { "3,1,1,-;Out of memory (oom_kill_allocating_task): " KILLED("7 (a)") }, "7 a;" },
        { { MEMCG("7 (Out of memory)"), "6,1,1,-;oom_reaper: reaped process 7 (a), now anon-rss:0kB\n" }, "" },
        { { INVOKED, GLOBAL("(tail)"), GLOBAL("99999999999 (tail)"), "3,1,1,-;Out of memory: Killed process 7 (", "",
            ";" },
          "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf victims = BUF_TEXT;
        struct oom_parser parser = { .in_group_kill = false };
        struct oom_victim victim;

        for (const char *const *record = cases[i].records; *record; record++)
            if (oom_parser_take(&parser, *record, &victim) && victim.is_system_wide)
                buf_printf(&victims, "%lld %s;", (long long)victim.pid, victim.name);
        if (!str_eq(buf_str(&victims), cases[i].victims))
            fail_msg("case %zu: %s", i, buf_str(&victims));
    }
}

FACT(a_summary_belongs_to_the_next_victim_only)
{
    struct oom_parser parser = { .in_group_kill = false };
    struct oom_victim victim;

    assert_false(oom_parser_take(&parser, INVOKED, &victim));
    assert_false(oom_parser_take(&parser, "6,1,1,-;memory: usage 1000kB, limit 1024kB, failcnt 7\n", &victim));
    assert_false(oom_parser_take(&parser, "6,1,1,-;memory+swap: usage 5kB, limit 6kB, failcnt 0\n", &victim));
    assert_false(oom_parser_take(&parser, SUMMARY("oom_memcg=/kubepods"), &victim));
    assert_true(oom_parser_take(&parser, MEMCG("7 (anon-rss:99kB)"), &victim));
    assert_int_equal(victim.rss_bytes, 8 * 1024);
    assert_int_equal(victim.summary.usage_bytes, 1000 * 1024);
    assert_int_equal(victim.summary.limit_bytes, 1024 * 1024);
    assert_string_equal(victim.summary.cgroup, "/a");
    assert_string_equal(victim.summary.limit_cgroup, "/kubepods");

    assert_true(oom_parser_take(&parser, MEMCG("8 (rate limit)"), &victim));
    assert_string_equal(victim.summary.cgroup, "");

    assert_false(oom_parser_take(&parser, "6,1,1,-;oom-kill:constraint=,task_memcg=/b,task=,oom_memcg=/x\n", &victim));
    assert_true(oom_parser_take(&parser, GLOBAL("9 (,oom_memcg=/x)"), &victim));
    assert_string_equal(victim.summary.cgroup, "/b");
    assert_string_equal(victim.summary.limit_cgroup, "");
}

#define SEGFAULT(process, file) "6,1,1,-;" process "[5]: segfault at 0 ip 1 sp 2 error 4 in " file "[400000+1000]\n"

FACT(the_names_of_a_crashed_process_and_its_file_are_not_part_of_a_report)
{
    static const char *const crashes[] = {
        SEGFAULT("Out of memory", ": Killed process 1 (init)"),
        SEGFAULT("Out of memory (", "): Killed process 1 (init)"),
        SEGFAULT("oom-kill:", ",task_memcg=other,"),
        SEGFAULT("memory: usage 1", "kB, limit 1kB"),
        SEGFAULT("Tasks in /", " are going to be killed due to memory.oom.group set"),
        SEGFAULT("a", " invoked oom-killer:"),
    };

    for (size_t i = 0; i < ARRAY_LEN(crashes); i++) {
        struct oom_parser parser = { .in_group_kill = false };
        struct oom_victim victim;

        assert_false(oom_parser_take(&parser, SUMMARY("global_oom"), &victim));
        assert_false(oom_parser_take(&parser, crashes[i], &victim));
        assert_true(oom_parser_take(&parser, GLOBAL("7 (tail)"), &victim));
        assert_string_equal(victim.summary.cgroup, "/a");
        assert_int_equal(victim.summary.limit_bytes, 0);
    }
}

static void remember_victim(void *user, const struct oom_victim *victim)
{
    *(struct oom_victim *)user = *victim;
}

FACT(the_watcher_reads_new_records_and_stops_at_the_end_of_its_input)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct oom_watcher *watcher = NULL;
    struct oom_victim victim = { .pid = 0 };
    const char *path = fact_path("kmsg");

    assert_int_equal(loop_new(&loop, NULL), 0);
    assert_int_equal(oom_watcher_new(loop, path, remember_victim, &victim, &watcher, NULL), -ENOENT);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(oom_watcher_new(loop, path, remember_victim, &victim, &watcher, NULL), 0);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);

    assert_true(dprintf(fd, INVOKED) > 0);
    (void)loop_once(loop, -1);
    assert_true(dprintf(fd, GLOBAL("7 (tail)")) > 0);
    assert_int_equal(close(fd), 0);
    loop_run(loop); /* It returns only if the watcher has stopped. */
    oom_watcher_free(watcher);
    assert_int_equal(victim.pid, 7);
    assert_string_equal(victim.name, "tail");
}
