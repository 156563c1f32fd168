/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the CRI backend while containerd or the agent dies. It runs under tests/cluster/with-containerd. */
#include <fcntl.h>
#include <signal.h>

#include "backend.h"
#include "base/file.h"
#include "base/proc.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "contract_cri.h"
#include "fact.h"
#include "images/access.h"
#include "pod_cgroup.h"

#define WAIT_UNTIL(condition)                                                         \
    for (const int64_t end_ms = now_ms() + CRI_PATIENCE_MS; !(condition); turn(C, 5)) \
        if (now_ms() > end_ms)                                                        \
    fail_msg("timed out: %s", #condition)
#define CONTAINERS (C->runtime->containers)
#define CLIENT     CLIENT_OF(C->runtime, runtime)

static struct contract *C;
static struct observed_sandbox sandbox;

static struct outcome good(struct outcome o)
{
    assert_good(&o);
    return o;
}

static void begin(void)
{
    C = contract_begin();
    (void)good(pull(C, C->image));
}

static void end(void)
{
    contract_end(C);
}
ALL_FACTS(begin, end);

static void control_containerd(const char *verb)
{
    const char *const argv[] = { getenv("CRI_CONTROL"), "containerd", verb, NULL };
    const struct proc_spec spec = { .path = argv[0], .argv = argv, .env = (const char *const *)environ };
    struct proc_exit exit;

    assert_non_null(argv[0]);
    assert_int_equal(proc_run(&spec, CRI_PATIENCE_MS, NULL, NULL, &exit, NULL), 0);
    assert_int_equal(exit.code, 0);
}

static void signal_process(int64_t pid, int signum)
{
    assert_true(pid > 1);
    assert_int_equal(kill((pid_t)pid, signum), 0);
}

static void signal_containerd(int signum)
{
    AUTO(free) char *path = xasprintf("%s/containerd.process", getenv("CRI_DIRECTORY"));
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);

    assert_int_equal(file_read(AT_FDCWD, path, &text, NULL), 0);
    signal_process(strtol(buf_str(&text), NULL, 10), signum);
}

static struct seen_container seen(const char *id)
{
    return container_status(C, id).container;
}

static struct seen_container running(const char *name)
{
    const struct outcome o = good(container_create(C, sandbox.id, name, 0, IGNORES_TERM));

    (void)good(container_start(C, o.container.id));
    return seen(o.container.id);
}

static struct outcome run_script(const char *id, const char *script, int64_t deadline_ms)
{
    const char *const argv[] = { "sh", "-c", script };
    struct outcome o = { .c = C };
    struct rt_call call = call_exec(&o);

    call.deadline_ms = deadline_ms;
    (void)CONTAINERS->ops->exec_sync(CONTAINERS, id, &(struct rt_strings){ argv, 3 }, &call);
    outcome_wait(C, &o);
    return o;
}

static bool has_pod_cgroup(const char *uid)
{
    AUTO(free) char *path = xasprintf("%s/pod%s", C->cgroup_parent, uid);
    AUTO(free)
    char *full = cri_cgroup_full_path(cri_config.cgroups, &(struct cri_cgroup){ path, C->runtime->uses_slices });

    return rt_cgroup_check(rt_cgroups_without_prefix(cri_config.cgroups, CLIENT->arena), full, NULL) == 0;
}

static uint64_t memory_limit_of(const char *cgroup)
{
    struct rt_cgroup_usage used;

    assert_int_equal(rt_cgroup_usage(rt_cgroups_without_prefix(cri_config.cgroups, CLIENT->arena), cgroup, &used, NULL),
                     0);
    return used.memory_limit_bytes;
}

static void setup(void)
{
    C->behave = behave_with_shell;
    sandbox = good(sandbox_create(C, CONTRACT_POD, 0)).sandbox;
}

static void teardown(void)
{
    (void)good(sandbox_remove(C, sandbox.id));
    assert_false(has_pod_cgroup(CONTRACT_POD));
}
EACH_FACT(setup, teardown);

/* ---- The runtime fails ---- */

FACT(a_runtime_restart_loses_no_container_no_exit_and_no_stop)
{
    const struct seen_container stays = running("stays"), dies = running("dies"), stopped = running("stopped");
    struct outcome stop = { .c = C, .started = true };
    const struct rt_call call = call_nothing(&stop);

    control_containerd("kill");
    (void)CONTAINERS->ops->stop(CONTAINERS, stopped.id, 0, &call);
    WAIT_UNTIL(C->runtime->health(C->runtime).lists_are_stale);
    assert_false(C->runtime->health(C->runtime).runtime_ready);
    assert_int_equal(seen(stays.id).state, RT_CONTAINER_RUNNING);
    assert_int_equal(run_script(stays.id, "true", 1000).err.code, -ENOTCONN);
    assert_int_equal(stop.calls, 0);
    signal_process(dies.pid, SIGKILL);

    control_containerd("start");
    cri_wait_until_ready(C);
    assert_int_equal(seen(dies.id).state, RT_CONTAINER_EXITED);
    assert_int_equal(seen(stays.id).pid, stays.pid);
    outcome_wait(C, &stop);
    assert_good(&stop);
    assert_int_equal(seen(stopped.id).state, RT_CONTAINER_EXITED);
    (void)running("later");
    WAIT_UNTIL(CLIENT->monitor.is_subscribed || CLIENT->monitor.lacks_events);
}

FACT(a_missing_socket_does_not_mean_that_a_sandbox_is_gone)
{
    C->runtime->free(C->runtime);
    control_containerd("term");
    cri_open(C, &cri_config);
    WAIT_UNTIL(strstr(C->runtime->health(C->runtime).runtime_message, "is down"));
    assert_true(C->runtime->health(C->runtime).lists_are_stale);
    assert_int_equal(sandbox_remove(C, sandbox.id).err.code, -ENOTCONN);

    control_containerd("start");
    cri_wait_until_ready(C);
    const struct outcome after = sandbox_status(C, sandbox.id);
    assert_string_equal(after.sandbox.ip, sandbox.ip);
    assert_true(has_pod_cgroup(CONTRACT_POD));
}

FACT(a_hung_runtime_is_not_mistaken_for_a_slow_command)
{
    const struct seen_container c = running("a");

    assert_int_equal(run_script(c.id, "exec sleep 999", 1000).err.code, -ETIMEDOUT);
    signal_containerd(SIGSTOP);
    const int code = run_script(c.id, "true", 1000).err.code;
    signal_containerd(SIGCONT);
    assert_int_equal(code, -ENOTCONN);
    assert_int_equal(good(run_script(c.id, "ps | grep 'sleep 99[9]'", 0)).exec_code, 1);
}

FACT(an_exit_is_found_without_events)
{
    const struct seen_container c = running("a");

    grpc_client_cancel(&CLIENT->monitor.events);
    CLIENT->monitor.events_work = false;
    signal_process(c.pid, SIGKILL);
    WAIT_UNTIL(seen(c.id).state == RT_CONTAINER_EXITED);
    C->restart(C);
}

FACT(an_exit_is_found_without_lists)
{
    const struct seen_container c = running("a");

    if (CLIENT->monitor.lacks_events)
        SKIP("this CRI runtime sends no container events");
    WAIT_UNTIL(!CLIENT->monitor.is_polling);
    loop_timer_stop(&CLIENT->monitor.tick);
    signal_process(c.pid, SIGKILL);
    WAIT_UNTIL(seen(c.id).state == RT_CONTAINER_EXITED);
    C->restart(C);
}

/* ---- The agent dies. Freeing the backend closes its connections, as a kill does. ---- */

static void interrupt_sandbox_creation(const char *uid, int64_t delay_ms)
{
    AUTO(free) char *cgroup = xasprintf("%s/pod%s", C->cgroup_parent, uid);
    const struct rt_sandbox_config config = {
        .uid = uid,
        .name = uid,
        .namespace_ = "default",
        .cgroup_parent = cgroup,
        .pid = RT_NS_CONTAINER,
    };
    struct outcome o = { .c = C };
    const struct rt_call call = call_nothing(&o);

    (void)C->runtime->sandboxes->ops->create(C->runtime->sandboxes, &config, &call);
    WAIT_UNTIL(has_pod_cgroup(uid));
    turn(C, delay_ms);
    C->restart(C);
}

FACT(an_interrupted_sandbox_is_created_once)
{
    for (int64_t delay_ms = 5; delay_ms < 200; delay_ms *= 3) {
        interrupt_sandbox_creation("interrupted", delay_ms);
        const struct outcome o = good(sandbox_create(C, "interrupted", 0));
        C->restart(C);
        assert_int_equal(sandbox_status(C, o.sandbox.id).listed, 2);
        (void)good(sandbox_remove(C, o.sandbox.id));
        assert_false(has_pod_cgroup("interrupted"));
    }
}

FACT(the_cgroup_of_a_sandbox_that_never_existed_is_collected)
{
    const struct rt_sandbox_config config = {
        .uid = "failed",
        .name = "failed",
        .namespace_ = "default",
        .runtime_handler = "unknown",
        .cgroup_parent = arena_printf(CLIENT->arena, "%s/podfailed", C->cgroup_parent),
    };
    struct outcome o = { .c = C };
    const struct rt_call call = call_nothing(&o);

    (void)C->runtime->sandboxes->ops->create(C->runtime->sandboxes, &config, &call);
    outcome_wait(C, &o);
    assert_string_equal(o.err.reason, "FailedCreatePodSandBox");
    assert_true(has_pod_cgroup("failed"));
    C->restart(C);
    WAIT_UNTIL(!has_pod_cgroup("failed"));
    assert_true(has_pod_cgroup(CONTRACT_POD));
}

FACT(an_interrupted_start_is_repeated_unless_the_command_may_have_run)
{
    for (uint32_t delay_ms = 2; delay_ms < 100; delay_ms *= 2) {
        struct outcome o = good(container_create(C, sandbox.id, "a", delay_ms, IGNORES_TERM)), lost = { .c = C };
        const struct rt_call call = call_nothing(&lost);

        (void)CONTAINERS->ops->start(CONTAINERS, o.container.id, &call);
        turn(C, delay_ms);
        C->restart(C);
        (void)container_start(C, o.container.id);
        o = good(container_create(C, sandbox.id, "a", delay_ms, IGNORES_TERM));
        (void)container_start(C, o.container.id);
        const struct seen_container c = seen(o.container.id);
        if (c.state != RT_CONTAINER_RUNNING && !str_has_prefix(c.message, "failed to start containerd task"))
            fail_msg("after %u ms: %s", delay_ms, c.message);
        assert_int_equal(container_status(C, c.id).listed, 1);
        (void)good(container_remove(C, c.id));
    }
}

FACT(a_resize_reaches_the_cgroup_and_survives_a_restart)
{
    const struct seen_container c = running("a");
    const struct rt_resources changes[] = { { .memory_bytes = 64 * MIB }, { .cpuset_cpus = "0" } };
    const struct rt_resources of_pod = {
        .memory_bytes = 96 * MIB, .cpu_shares = 512, .cpu_quota_us = 150000, .pids = 99
    };
    struct outcome resized = { .c = C };
    const struct rt_call on_resized = call_nothing(&resized);

    (void)C->runtime->sandboxes->ops->update_resources(C->runtime->sandboxes, sandbox.id, &of_pod, &on_resized);
    outcome_wait(C, &resized);
    assert_good(&resized);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        struct outcome o = { .c = C };
        const struct rt_call call = call_nothing(&o);

        (void)CONTAINERS->ops->update_resources(CONTAINERS, c.id, &changes[i], &call);
        outcome_wait(C, &o);
        assert_good(&o);
        C->restart(C);
    }
    assert_int_equal(seen(c.id).resources.memory_bytes, 64 * MIB);
    assert_string_equal(seen(c.id).resources.cpuset_cpus, "0");
    assert_int_equal(good(run_script(c.id, "grep -x 'Cpus_allowed_list:.0' /proc/1/status", 0)).exec_code, 0);
    WAIT_UNTIL(CONTAINERS->ops->usage(CONTAINERS, c.id).reported.memory_usage_bytes > 0);
    assert_int_equal(memory_limit_of(CONTAINERS->ops->usage(CONTAINERS, c.id).cgroup), 64 * MIB);
    const struct rt_sandbox *pod = C->runtime->sandboxes->ops->list(C->runtime->sandboxes, CONTRACT_POD).items;
    assert_int_equal(pod->resources.memory_bytes, 96 * MIB);
    assert_int_equal(memory_limit_of(pod->cgroup), 96 * MIB);
    assert_true(path_exists(C->runtime->images_dir));
}

static void on_image_for_other_pod(void *user, const struct err *err, const void *result)
{
    const struct rt_image *image = result;

    assert_null(err);
    assert_int_equal(rt_access_decide(&(struct rt_access_policy){ .allowlist = NULL }, &image->grants,
                                      image->repo_tags.items[0], &(struct rt_auths){ .len = 0 }, NULL),
                     RT_ACCESS_DENIED);
    *(bool *)user = true;
}

FACT(a_private_image_stays_private_if_the_agent_dies_after_its_pull)
{
    AUTO(free) char *image = xasprintf("%s/web:1", getenv("CRI_REGISTRY"));
    const struct rt_auth auth = { .username = "user", .password = "password", .owner = "secret:a/b/c" };
    const struct rt_pull_request request = { .image = image, .auths = { .items = &auth, .len = 1 }, .for_pod = true };
    struct outcome o = { .c = C };
    const struct rt_call call = call_image(&o);
    static bool checked;

    (void)C->runtime->images->ops->pull(C->runtime->images, &request, &call);
    outcome_wait(C, &o);
    assert_good(&o);
    C->restart(C);
    (void)C->runtime->images->ops->status(C->runtime->images, image,
                                          &(struct rt_call){ .done = on_image_for_other_pod, .user = &checked });
    WAIT_UNTIL(checked);
}

/* ---- Sharing ---- */

FACT(serialized_pulls_take_turns_and_can_be_cancelled)
{
    const char *const names[] = { C->image, C->image, C->missing_image };
    struct outcome pulls[ARRAY_LEN(names)] = { { .c = C } };
    struct rt_op *ops[ARRAY_LEN(names)];

    cri_config.pulls_max = 1;
    C->restart(C);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct rt_call call = call_image(&pulls[i]);

        ops[i] =
            C->runtime->images->ops->pull(C->runtime->images, &(struct rt_pull_request){ .image = names[i] }, &call);
        pulls[i].started = true;
    }
    while (CLIENT->pull_lane.users < ARRAY_LEN(names) && !pulls[0].calls)
        (void)loop_once(C->loop, 0);
    assert_int_equal(CLIENT->pull_lane.users - CLIENT->pull_lane.taken, 2);
    rt_op_cancel(ops[1]);
    outcome_wait(C, &pulls[2]);
    assert_true(pulls[0].image.found);
    assert_int_equal(pulls[1].err.code, -ECANCELED);
    assert_string_equal(pulls[2].err.reason, "ErrImagePull");
}

FACT(the_pods_of_another_client_are_neither_seen_nor_touched)
{
    const struct seen_container c = running("a");
    const struct outcome image = good(pull(C, C->image));
    struct rt_cri_config config = cri_config;
    struct contract other = *C;
    struct outcome removal = { .c = &other };
    const struct rt_call call = call_nothing(&removal);

    config.owner = "other";
    config.run_dir = config.state_dir = fact_path("other");
    cri_open(&other, &config);
    cri_wait_until_ready(&other);
    assert_int_equal(sandbox_status(&other, sandbox.id).listed + container_status(&other, c.id).listed, 0);
    assert_int_equal(sandbox_create(&other, CONTRACT_POD, 1).err.code, -EEXIST);
    (void)good(container_stop(&other, c.id, 0));
    (void)good(container_remove(&other, c.id));
    (void)good(sandbox_remove(&other, sandbox.id));
    (void)other.runtime->images->ops->remove(other.runtime->images, image.image.id, &call);
    outcome_wait(&other, &removal);
    assert_int_equal(removal.err.code, -EBUSY);
    other.runtime->free(other.runtime);
    (void)good(run_script(c.id, "true", 0));
}

FACT(removing_an_old_sandbox_keeps_the_cgroup_of_the_new_one)
{
    const struct observed_sandbox old = sandbox;

    (void)good(container_create(C, old.id, "a", 0, IGNORES_TERM)); /* It holds the name that running() needs. */
    sandbox = good(sandbox_create(C, CONTRACT_POD, 1)).sandbox;
    const struct seen_container c = running("a");
    (void)good(sandbox_remove(C, old.id));
    (void)good(run_script(c.id, "true", 0));
}

/* ---- Protections ---- */

static void behave_restricted(struct contract *c, enum contract_behaviour b, struct rt_container_config *config)
{
    static const char *const all[] = { "ALL" };

    behave_with_shell(c, b, config);
    config->security.readonly_rootfs = config->security.no_new_privs = config->security.has_gid = true;
    config->security.gid = 7;
    config->security.drop_capabilities = (struct rt_strings){ all, 1 };
}

FACT(the_kernel_enforces_the_security_context)
{
    static const char *const checks[] = {
        "grep -x 'Seccomp:.2' /proc/1/status",
        "grep -x 'NoNewPrivs:.1' /proc/1/status",
        "grep -x 'CapBnd:.0*' /proc/1/status",
        "grep '^Gid:.7' /proc/1/status",
        "grep ' / [a-z0-9]* ro' /proc/mounts",
        "grep ' /proc/sys proc ro' /proc/mounts",
        "test -c /proc/timer_list",
    };

    C->behave = behave_restricted;
    const struct seen_container c = running("a");
    for (size_t i = 0; i < ARRAY_LEN(checks); i++)
        if (good(run_script(c.id, checks[i], 0)).exec_code)
            fail_msg("failed: %s", checks[i]);
}
