/* SPDX-License-Identifier: Apache-2.0 */
/* Tests OCI hooks from CDI files. The facts that do not depend on the supervisor also run with runc. */
#include <fcntl.h>
#include <signal.h>

#include "base/file.h"
#include "fact.h"
#include "steps.h"

ALL_FACTS(steps_begin, steps_end);

static const char *const stages[] = { "prestart",       "createRuntime", "createContainer",
                                      "startContainer", "poststart",     "poststop" };
static struct buf hooks = BUF_TEXT;

/* The script has the stage in $0. The file $TRACE has the same path on the node and in the container. */
static void add_hook(const char *stage, const char *script, int timeout_s)
{
    buf_printf(
        &hooks,
        "{hookName: %s, path: /bin/busybox, timeout: %d, env: [PATH=/bin:/usr/bin, TRACE=%s], args: [sh, -c, '%s', %s]},",
        stage, timeout_s, node_path("trace"), script, stage);
}

static struct rt_container_config hooked(const char *pod_id, const char *script)
{
    static const char *const devices[] = { "example.com/thing=one" };
    AUTO(free) char *path = xasprintf("%s/cdi/vendor.yaml", w.state_dir);
    AUTO(free)
    char *text =
        xasprintf("cdiVersion: 0.6.0\nkind: example.com/thing\ndevices: [{name: one, containerEdits: {hooks: [%s]}}]",
                  buf_str(&hooks));
    struct rt_container_config c = script_in(pod_id, script);
    const char *trace = node_file("trace", "", 0666);

    buf_done(&hooks);
    hooks = (struct buf)BUF_TEXT;
    assert_int_equal(path_mkdirs_parent(path, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, NULL), 0);
    add_mount(&c, (struct rt_mount){ .host_path = trace, .container_path = trace });
    c.cdi_devices = (struct rt_strings){ devices, 1 };
    return c;
}

static void assert_trace(const char *expected)
{
    AUTO(free) char *trace = world_read(node_path("trace"));

    assert_string_equal(trace, expected);
}

static void require_oarsman_run(void)
{
    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
}

FACT(each_stage_runs_in_its_namespaces)
{
    struct rt_sandbox_config shared = world_pod(&w, "shared");
    AUTO(free)
    char *script = xasprintf("for n in mnt net pid; do readlink /proc/self/ns/$n; done | grep -cFf %s >>$TRACE; :",
                             node_path("node"));
    AUTO(buf_done) struct buf node = BUF_TEXT;
    static const char *const links[] = { "/proc/self/ns/mnt", "/proc/self/ns/net", "/proc/self/ns/pid" };

    for (size_t i = 0; i < ARRAY_LEN(links); i++) {
        char name[64] = "";

        assert_true(readlink(links[i], name, sizeof(name) - 1) > 0);
        buf_printf(&node, "%s\n", name);
    }
    const char *list = node_file("node", buf_str(&node), 0644);
    shared.network = shared.pid = RT_NS_POD;
    const struct answer shared_pod = world_make_pod(&w, &shared);
    const char *const pods[] = { w.pod_id, userns_pod, shared_pod.id };
    for (size_t p = 0; p < ARRAY_LEN(pods); p++)
        for (size_t i = 0; i < ARRAY_LEN(stages); i++) {
            add_hook(stages[i], script, 0);
            struct rt_container_config c = hooked(pods[p], "sleep 1000");
            add_mount(&c, (struct rt_mount){ .host_path = list, .container_path = list });
            const struct answer a = started(&c);
            while (!str_eq(stages[i], "poststop") && !uses_oarsman_run() && str_empty(exec_result(a.id, "pidof sleep")))
                ; /* runc's start returns before startContainer has run. */
            assert_int_equal(world_remove(&w, a.id).code, 0);
            assert_trace(strstr(stages[i], "Container") ? "0\n" : "3\n");
        }
}

FACT(the_stages_run_in_order_and_once)
{
    require_oarsman_run();
    for (size_t i = ARRAY_LEN(stages); i-- > 0;)
        add_hook(stages[i], "echo $0 $(grep -Eo \"created|running|stopped\") >>$TRACE", 0);
    add_hook("prestart", "echo second >>$TRACE", 0);
    const struct rt_container_config c = hooked(w.pod_id, "exit 7");
    const struct answer a = world_run(&w, &c);
    const char *expected = "prestart created\nsecond\ncreateRuntime created\ncreateContainer created\n"
                           "startContainer created\npoststart running\npoststop stopped\n";

    assert_int_equal(a.exit_code, 7);
    assert_trace(expected);
    assert_int_equal(world_remove(&w, a.id).code, 0);
    assert_trace(expected);
    assert_null(strstr(w.warnings, "not by oarsman-run"));
}

#define FIND_ROOT "set -e; state=$(cat); root=$(jq -r .root.path $(echo $state | jq -r .bundle)/config.json); "

FACT(hooks_find_the_root_and_change_it_before_it_is_read_only)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    for (size_t p = 0; p < ARRAY_LEN(pods); p++) {
        add_hook("createRuntime", FIND_ROOT "nsenter -m -t $(echo $state | jq .pid) mkdir $root/dev/one", 0);
        add_hook("createContainer", FIND_ROOT "mkdir $root/two; mount -t tmpfs none $root/two; echo in >$root/two/f",
                 0);
        struct rt_container_config c = hooked(pods[p], "ls -d /dev/one; cat /two/f; touch /x 2>&-; echo $?");

        c.security.readonly_rootfs = true;
        if (p == 0 ||
            uses_oarsman_run()) /* runc's /dev belongs to the user namespace, where the node's root has no id. */
            assert_string_equal(result_of(&c), "/dev/one\nin\n1\n");
    }
}

FACT(start_container_has_only_the_privileges_and_descriptors_of_the_container)
{
    add_hook("startContainer",
             "echo $(id -u; grep -E \"^(CapEff|Seccomp):\" /proc/self/status; ls /proc/self/fd) >>$TRACE", 0);
    struct rt_container_config c = hooked(w.pod_id, "echo $(ls /proc/self/fd)");

    run_as(&c, 1000);
    c.security.seccomp = RT_SECCOMP_RUNTIME_DEFAULT;
    assert_string_equal(result_of(&c), "0 1 2 3\n");
    assert_trace("1000 CapEff: 0000000000000000 Seccomp: 2 0 1 2 3\n");
}

FACT(a_failure_or_timeout_names_the_hook_and_is_followed_only_by_poststop)
{
    static const struct {
        const char *script, *message;
        int timeout_s;
    } cases[] = { { "echo no; echo driver >&2; exit 3", "exit code 3: no driver", 0 },
                  { "exec sleep 1000", "timed out after 1 s", 1 } };

    require_oarsman_run();
    for (size_t k = 0; k < ARRAY_LEN(cases); k++)
        for (size_t i = 0; i + 1 < ARRAY_LEN(stages); i++) {
            AUTO(free) char *message = xasprintf("%s hook #0 (/bin/busybox): %s", stages[i], cases[k].message);

            add_hook(stages[i], cases[k].script, cases[k].timeout_s);
            for (size_t later = i; later < ARRAY_LEN(stages); later++)
                add_hook(stages[later], "echo $0 >>$TRACE", 0);
            const struct rt_container_config c = hooked(w.pod_id, "sleep 1000");
            const struct answer a = world_create(&w, &c);

            (void)world_start(&w, a.id);
            const struct answer end = world_wait_exit(&w, a.id);
            assert_string_equal(end.end_reason, "StartError");
            assert_string_equal(end.end_message, message);
            assert_trace("poststop\n");
            assert_int_equal(world_remove(&w, a.id).code, 0);
            assert_trace("poststop\n");
        }
}

FACT(a_failed_poststop_is_only_a_warning)
{
    require_oarsman_run();
    add_hook("poststop", "exit 4", 0);
    add_hook("poststop", "echo next >>$TRACE", 0);
    const struct rt_container_config c = hooked(w.pod_id, "true");

    assert_string_equal(result_of(&c), "oarsman-run: warning: poststop hook #0 (/bin/busybox): exit code 4\n");
    assert_trace("next\n");
}

static void exit_with_fatal_poststop(const char *script)
{
    require_oarsman_run();
    add_hook("poststop", "echo first >>$TRACE", 0);
    add_hook("poststop", script, 0);
    const struct rt_container_config c = hooked(w.pod_id, "exit 7");
    const struct answer a = world_run(&w, &c);

    assert_int_equal(a.exit_code, 7);
    assert_int_equal(world_remove(&w, a.id).code, 0);
    assert_trace("first\nsecond\nsecond\n");
}

FACT(the_exit_code_survives_a_supervisor_that_dies_in_poststop)
{
    exit_with_fatal_poststop(
        "echo second >>$TRACE; [ $(wc -l <$TRACE) != 2 ] || { kill -9 $(cat conmon.pid); exec sleep 40; }");
}

FACT(the_exit_code_survives_a_finisher_that_dies_in_poststop)
{
    exit_with_fatal_poststop("echo second >>$TRACE; [ $(wc -l <$TRACE) != 2 ] || kill -9 $PPID");
}

/* The first hook's child would hold the lock, and the container's would be listed. */
FACT(poststop_outlives_the_processes_of_the_container_and_of_a_timed_out_hook)
{
    struct rt_sandbox_config shared = world_pod(&w, "survivors");

    require_oarsman_run();
    shared.network = shared.pid = RT_NS_POD;
    const struct answer pod = world_make_pod(&w, &shared);
    add_hook("poststop", "exec 9<$TRACE; flock 9; sleep 60 & wait", 1);
    add_hook(
        "poststop",
        "flock $TRACE cat /sys/fs/cgroup/$(jq -r .linux.cgroupsPath config.json | sed \"s|.*|&/cgroup.procs /sys/fs/cgroup/memory&/tasks|\") >>$TRACE; echo end >>$TRACE",
        30);
    const struct rt_container_config c = hooked(pod.id, "sleep 1000 & exit");

    assert_int_equal(world_run(&w, &c).exit_code, 0);
    assert_trace("end\n");
}

FACT(the_state_names_the_pod)
{
    require_oarsman_run();
    add_hook("createRuntime", "jq -r \".annotations[\\\"io.kubernetes.cri.sandbox-id\\\"]\" >>$TRACE", 0);
    const struct rt_container_config c = hooked(w.pod_id, "true");

    assert_string_equal(result_of(&c), "");
    AUTO(free) char *expected = xasprintf("%s\n", w.pod_id);
    assert_trace(expected);
}

FACT(an_invalid_hook_is_named)
{
    static const char *const cases[][2] = {
        { "path: relative", "hooks.prestart[0].path: \"relative\" is not absolute" },
        { "path: /bin/true, timeout: -1", "hooks.prestart[0].timeout: -1 is not between" },
        { "path: /missing", "prestart hook #0 (/missing): " }
    };

    require_oarsman_run();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        buf_printf(&hooks, "{hookName: prestart, %s}", cases[i][0]);
        const struct rt_container_config c = hooked(w.pod_id, "true");
        assert_contains(result_of(&c), cases[i][1]);
    }
}

FACT(poststop_runs_after_the_agent_and_the_supervisor_have_died)
{
    add_hook("poststop", "echo $0 >>$TRACE", 0);
    const struct rt_container_config c = hooked(w.pod_id, "sleep 1000");
    const struct answer a = started(&c);
    AUTO(free) char *path = xasprintf("%s/containers/%s/conmon.pid", w.run_dir, a.id), *text = world_read(path);
    int64_t supervisor;

    assert_int_equal(str_to_i64(text, 2, INT32_MAX, &supervisor), 0);
    world_close(&w);
    assert_int_equal(kill((pid_t)supervisor, SIGKILL), 0);
    world_open(&w);
    assert_trace("");
    assert_int_equal(world_remove(&w, a.id).code, 0);
    assert_trace("poststop\n");
}

FACT(poststop_runs_after_the_supervisor_has_died_in_a_hook)
{
    require_oarsman_run();
    add_hook("createRuntime", "kill -9 $PPID", 0);
    add_hook("poststop", "echo $0 >>$TRACE", 0);
    const struct rt_container_config c = hooked(w.pod_id, "true");

    assert_true(world_create(&w, &c).code < 0);
    assert_trace("poststop\n");
}
