/* SPDX-License-Identifier: Apache-2.0 */
/* The agent goes and comes back; supervisors die; nothing is lost that need not be. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/worker_sample.h"
#include "fact.h"
#include "world.h"

static struct world w;

static void setup(void)
{
    world_begin(&w, "adopt");
}

static void teardown(void)
{
    world_done(&w);
}
ALL_FACTS(setup, teardown);

static struct answer make_shell(const char *name, const char *script, bool started)
{
    struct rt_container_config c = world_shell(&w, name, script);
    struct answer a = world_create(&w, &c);

    if (a.code < 0)
        fail_msg("%s", a.message);
    if (started)
        assert_int_equal(world_start(&w, a.id).code, 0);
    return a;
}

static void restart(void)
{
    world_close(&w);
    world_open(&w);
}

static void wait_ms(int64_t ms)
{
    int64_t until_ms = clock_boot_ms() + ms;

    while (clock_boot_ms() < until_ms)
        (void)loop_once(w.loop, 10);
}

static int64_t conmon_of(const char *id)
{
    AUTO(free) char *path = xasprintf("%s/containers/%s/conmon.pid", w.run_dir, id);
    AUTO(free) char *text = world_read(path);
    int64_t pid = 0;

    (void)str_to_i64(text, 1, INT32_MAX, &pid);
    return pid;
}

/* conmon is moved by a worker, whereas oarsman-run starts in the cgroup. */
FACT(a_supervisor_leaves_the_agents_cgroups)
{
    const struct answer a = make_shell("placed", "true", false);
    AUTO(strv_free) char **files = rt_cgroup_join_files(w.cgroups, "/conmon", RT_CGROUP_JOIN_ALL);
    AUTO(free) char *pid = xasprintf("%lld", (long long)conmon_of(a.id));

    if (!getenv("OARSMAN_TEST_RUNTIME"))
        assert_int_equal(worker_sample(w.loop, WORKER_RUNTIME).busy, 0);
    worker_drain(w.loop);
    assert_non_null(files[0]);
    for (char **file = files; *file; file++) {
        AUTO(free) char *text = world_read(*file);
        AUTO(strv_free) char **members = strv_split(text, '\n');
        assert_true(strv_has(members, pid));
    }
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(a_container_starts_after_the_supervisor_cgroup_was_killed)
{
    AUTO(strv_free) char **files = rt_cgroup_join_files(w.cgroups, "/conmon", RT_CGROUP_JOIN_ALL);
    const struct rt_container_config c = world_shell(&w, "after-kill", "echo runs");
    bool killed = false;

    for (char **file = files; *file; file++) {
        AUTO(free) char *path = xasprintf("%.*s/cgroup.kill", (int)(strrchr(*file, '/') - *file), *file);
        assert_non_null(strstr(path, w.groups_prefix));
        killed = killed || file_write_value(AT_FDCWD, path, "1", NULL) == 0;
    }
    if (!killed)
        SKIP("needs cgroup.kill of cgroup v2");
    const struct answer a = world_run(&w, &c);
    assert_int_equal(a.code, 0);
    AUTO(free) char *text = world_log_text(a.log_path);
    assert_string_equal(text, "runs\n");
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(an_exit_during_the_restart_has_its_code)
{
    struct answer a = make_shell("meanwhile", "sleep 0.1; exit 5", true);
    size_t events;

    world_close(&w);
    events = w.events_len;
    (void)poll(NULL, 0, 400);
    world_open(&w);
    a = world_status(&w, a.id);
    assert_int_equal(a.state, RT_CONTAINER_EXITED);
    assert_int_equal(a.exit_code, 5);
    assert_int_equal(w.events_len, events);
}

FACT(an_exit_after_the_restart_is_reported)
{
    struct answer a = make_shell("afterwards", "sleep 0.3; exit 6", true);

    restart();
    assert_int_equal(world_wait_exit(&w, a.id).exit_code, 6);
    assert_true(world_event(&w, RT_EVENT_CONTAINER_EXITED, a.id));
}

FACT(the_next_agent_does_not_repeat_the_stop_signal)
{
    struct answer stop, a = make_shell("signalled",
                                       "second() { exit 9; }; trap 'trap second TERM; echo first' TERM; echo ready; "
                                       "while :; do sleep 0.05; done",
                                       true);
    const struct rt_call call = world_call(&stop, world_on_nothing);

    assert_true(world_log_holds(&w, a.log_path, "ready"));
    (void)w.rt->containers->ops->stop(w.rt->containers, a.id, 600000, &call);
    assert_true(world_log_holds(&w, a.log_path, "first"));
    restart();
    assert_int_equal(world_stop(&w, a.id, 1000).code, 0);
    assert_int_equal(world_status(&w, a.id).exit_code, 128 + SIGKILL);
}

FACT(a_created_container_is_started_by_the_next_agent)
{
    struct answer a = make_shell("created", "exit 8", false);

    restart();
    assert_int_equal(world_status(&w, a.id).state, RT_CONTAINER_CREATED);
    assert_int_equal(world_start(&w, a.id).code, 0);
    assert_int_equal(world_wait_exit(&w, a.id).exit_code, 8);
}

FACT(creating_again_finds_the_old_container)
{
    struct answer a = make_shell("again", "sleep 100", true), b;

    restart();
    b = make_shell("again", "sleep 100", true);
    assert_string_equal(a.id, b.id);
    assert_int_equal(world_status(&w, a.id).state, RT_CONTAINER_RUNNING);
}

FACT(a_failed_start_stays_failed)
{
    struct rt_container_config c = world_container(&w, w.pod_id, "failed", COMMAND("/nothing"));
    struct answer a = world_create(&w, &c);

    assert_true(world_start(&w, a.id).code < 0);
    restart();
    a = world_status(&w, a.id);
    assert_int_equal(a.state, RT_CONTAINER_EXITED);
    assert_int_equal(a.exit_code, 128);
    assert_string_equal(a.end_reason, "StartError");
}

FACT(a_killed_supervisor_is_noticed)
{
    struct answer a = make_shell("orphan", "sleep 100", true), b;

    assert_int_equal(kill((pid_t)conmon_of(a.id), SIGKILL), 0);
    for (int i = 0; i < 100 && !world_event(&w, RT_EVENT_SUPERVISOR_LOST, a.id); i++)
        wait_ms(20);
    assert_true(world_event(&w, RT_EVENT_SUPERVISOR_LOST, a.id));
    assert_true(world_status(&w, a.id).unsupervised);
    assert_false(world_event(&w, RT_EVENT_CONTAINER_EXITED, a.id));
    restart();
    for (int i = 0; i < 100 && !world_status(&w, a.id).unsupervised; i++)
        wait_ms(20); /* its zombie may still be there */
    assert_true(world_status(&w, a.id).unsupervised);
    assert_int_equal(world_stop(&w, a.id, 200).code, 0);
    a = world_status(&w, a.id);
    assert_int_equal(a.state, RT_CONTAINER_EXITED);
    assert_int_equal(a.exit_code, 137);
    assert_string_equal(a.end_reason, "ContainerStatusUnknown");
    assert_true(world_event(&w, RT_EVENT_CONTAINER_EXITED, a.id));
    restart();
    b = world_status(&w, a.id);
    assert_string_equal(b.end_reason, "ContainerStatusUnknown");
    assert_int_equal(a.finished_wall_ns, b.finished_wall_ns);
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(remains_are_listed_and_cleaned)
{
    static const char record[] =
        "{\"version\":1,\"id\":\"r1\",\"sandboxID\":\"x\",\"name\":\"remains\",\"attempt\":3,\"bootID\":\"%s\"}";
    AUTO(free) char *dir = xasprintf("%s/containers/r1", w.run_dir);
    AUTO(free) char *bare = xasprintf("%s/containers/r2", w.run_dir);
    AUTO(free) char *path = xasprintf("%s/record.json", dir);
    AUTO(free) char *text = xasprintf(record, clock_boot_id());

    world_close(&w);
    assert_int_equal(path_mkdirs(dir, 0700, NULL), 0);
    assert_int_equal(path_mkdirs(bare, 0700, NULL), 0);
    assert_int_equal(file_write_atomic(-100, path, text, strlen(text), 0600, 0, NULL), 0);
    world_open(&w);
    assert_false(path_exists(bare));
    assert_int_equal(world_status(&w, "r1").state, RT_CONTAINER_NONE);
    assert_true(world_start(&w, "r1").code < 0);
    assert_int_equal(world_stop(&w, "r1", 0).code, 0);
    assert_int_equal(world_remove(&w, "r1").code, 0);
    assert_false(path_exists(dir));
}

FACT(a_record_of_the_future_is_refused)
{
    static const char record[] = "{\"version\":2,\"id\":\"f\",\"sandboxID\":\"x\",\"name\":\"future\"}";
    AUTO(free) char *dir = xasprintf("%s/containers/f", w.run_dir);
    AUTO(free) char *path = xasprintf("%s/record.json", dir);
    struct rt_oci_config config = { .run_dir = w.run_dir, .state_dir = w.state_dir, .sandboxes = w.sandboxes };
    struct rt_runtime *rt = NULL;
    struct err err = ERR_INIT;

    assert_int_equal(path_mkdirs(dir, 0700, NULL), 0);
    assert_int_equal(file_write_atomic(-100, path, record, strlen(record), 0600, 0, NULL), 0);
    assert_true(rt_oci_new(w.loop, &config, &rt, &err) < 0);
    assert_non_null(strstr(err.msg, path));
    assert_non_null(strstr(err.msg, "newer"));
    assert_int_equal(path_remove_tree(dir, NULL), 0);
}
