/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/oom.h"

#include "base/limits.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define POD_CGROUP "/kubepods.slice/kubepods-pod1234_56.slice"
#define CGROUP     POD_CGROUP "/cri-containerd-c0ffee.scope"

static const struct rt_container running = {
    .id = "c0ffee", .name = "a", .state = RT_CONTAINER_RUNNING, .resources.memory_bytes = 64 * MIB
};

static struct rt_container killed_run(void)
{
    struct rt_container run = running;

    run.state = RT_CONTAINER_EXITED;
    run.exit_code = 137;
    run.oom_killed = true;
    return run;
}

/* Runs a pass, and returns the message of its OOM event, or "". */
static const char *oom_event_at(struct rt_container run, int64_t ms)
{
    const struct now now = fixture_now(ms);
    struct pod_events events = { .arena = scene.arena };
    const char *message = "";

    scene.seen = fixture_seen(NULL, 0, &run, 1);
    record_observed_state(scene.record, scene.pod, &scene.seen, &fixture_policy, &now, &events);
    for (size_t i = 0; i < events.len; i++)
        if (strstr(reason_name(events.items[i].reason_id), "OOMKilled"))
            message = events.items[i].message;
    pod_events_done(&events);
    return message;
}

static bool kill_at(const char *cgroup, const char *limit_cgroup, int64_t ms)
{
    const struct now now = fixture_now(ms);
    const struct oom_kill kill = { "java", 50 * MIB, cgroup, limit_cgroup, 63 * MIB, 64 * MIB };

    return oom_record_kill(scene.record, &kill, &now);
}

FACT(a_fatal_kill_gets_one_event_with_the_kernels_figures)
{
    assert_string_equal(oom_event_at(running, 0), "");
    assert_false(kill_at("/system.slice/other.service", "", 0));
    assert_true(kill_at(CGROUP, CGROUP, 0));
    assert_string_equal(oom_event_at(running, 1), "");
    assert_string_equal(oom_event_at(killed_run(), 50),
                        "Container a exited with code 137 after the OOM killer killed process \"java\" (RSS 50Mi); "
                        "memory of the container: limit 64Mi, peak 63Mi");
    assert_string_equal(oom_event_at(killed_run(), 60000), "");
}

FACT(an_exit_without_a_kernel_report_gets_one_event)
{
    assert_true(str_has_suffix(oom_event_at(killed_run(), 0), "limit 64Mi, peak unknown"));
    assert_true(kill_at(CGROUP, CGROUP, 1));
    assert_string_equal(oom_event_at(killed_run(), 60000), "");
    scene.record->containers[0].live.oom = (struct run_oom){ .kills = 0 }; /* The agent has been restarted. */
    assert_string_equal(oom_event_at(killed_run(), 70000), "");
}

FACT(the_event_names_the_limit_that_was_reached)
{
    static const char *const cases[][2] = { { POD_CGROUP, "memory of the pod: limit" },
                                            { "/kubepods.slice", "memory of all pods: limit" },
                                            { "", "the node ran out of memory" } };

    record_string(&scene.record->uid, "1234-56");
    (void)oom_event_at(running, 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const int64_t ms = (int64_t)i * 100000;

        assert_true(kill_at(CGROUP "/nested", cases[i][0], ms));
        assert_non_null(strstr(oom_event_at(running, ms + 2000), cases[i][1]));
    }
    struct rt_container completed = killed_run();

    completed.exit_code = 0;
    assert_string_equal(oom_event_at(completed, 900000), ""); /* Every kill has been reported. */
}

FACT(an_exit_that_the_runtime_reports_late_gets_its_event)
{
    (void)oom_event_at(running, 0);
    assert_true(kill_at(CGROUP, CGROUP, 0));
    assert_non_null(strstr(oom_event_at(running, 2000), "still running"));
    assert_non_null(strstr(oom_event_at(killed_run(), 3000), "code 137 after the OOM killer killed process \"java\""));
    assert_string_equal(oom_event_at(killed_run(), 60000), "");
}

FACT(frequent_kills_are_counted_and_reported_at_growing_intervals)
{
    AUTO(buf_done) struct buf seconds = BUF_TEXT;
    int64_t wake_ms = 0;

    (void)oom_event_at(running, 0);
    for (int64_t s = 0; s < 1900; s++) {
        assert_true(kill_at(CGROUP, CGROUP, s * 1000));
        const char *message = oom_event_at(running, s * 1000);

        if (*message)
            buf_printf(&seconds, "%lld ", (long long)s);
        if (s == 12)
            assert_non_null(strstr(message, "still running, but the OOM killer killed 10 processes, most recently"));
    }
    assert_string_equal(buf_str(&seconds), "2 12 32 72 152 312 632 1232 1832 ");
    (void)fixture_plan(scene.pod, scene.record, &scene.seen, 1900000, &wake_ms);
    assert_int_equal(wake_ms, 2432000 - 1900000);
}
