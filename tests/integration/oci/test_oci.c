/* SPDX-License-Identifier: Apache-2.0 */
/* Containers of the OCI backend, for real: what they get, and how they end. */
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/proc.h"
#include "fact.h"
#include "world.h"

static struct world w;

static void setup(void)
{
    world_begin(&w, "oci");
}

static void teardown(void)
{
    world_done(&w);
}
ALL_FACTS(setup, teardown);

/* What every backend does is in tests/integration/contract; what pods may ask for, tests/cluster/behaviour/security. */
FACT(a_log_names_the_stream_of_each_line)
{
    struct rt_container_config c = world_shell(&w, "streams", "echo out; echo err >&2");
    struct answer a = world_run(&w, &c);

    assert_true(world_log_holds(&w, a.log_path, "stdout F out\n"));
    assert_true(world_log_holds(&w, a.log_path, "stderr F err\n"));
}

FACT(a_program_that_cannot_run_is_named)
{
    static const char *const programs[] = { "/bin/nothing", "/etc/passwd" };

    for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
        struct rt_container_config c = world_container(&w, w.pod_id, "badprogram", &programs[i], 1);
        struct answer a = world_create(&w, &c), s = world_start(&w, a.id);

        assert_string_equal(s.reason, "RunContainerError");
        assert_non_null(strstr(s.message, programs[i]));
        assert_non_null(strstr(world_status(&w, a.id).end_message, programs[i]));
        assert_int_equal(world_remove(&w, a.id).code, 0);
    }
}

FACT(an_error_before_the_runtime_leaves_nothing)
{
    struct rt_container_config c = world_shell(&w, "wrong", "true");
    struct answer a;
    size_t before = world_list(&w).len;

    c.security.username = "nosuchuser";
    a = world_create(&w, &c);
    assert_string_equal(a.reason, "CreateContainerError");
    assert_non_null(strstr(a.message, "nosuchuser"));
    c.security.username = NULL;
    c.image_id = "sha256:none";
    a = world_create(&w, &c);
    assert_string_equal(a.reason, "CreateContainerError");
    c.image_id = WORLD_IMAGE;
    c.sandbox_id = "nosuchpod";
    a = world_create(&w, &c);
    assert_string_equal(a.reason, "CreateContainerError");
    c.sandbox_id = w.pod_id;
    c.command.len = 0;
    a = world_create(&w, &c);
    assert_string_equal(a.message, "no command specified");
    assert_int_equal(world_list(&w).len, before);
}

FACT(a_missing_layer_is_named)
{
    struct rt_container_config c = world_shell(&w, "nolayer", "true");
    struct rt_strings right = w.image.lowerdirs;
    const char *wrong[] = { "/var/tmp/no such layer" };
    struct answer a;

    w.image.lowerdirs.items = wrong;
    a = world_create(&w, &c);
    w.image.lowerdirs = right;
    assert_string_equal(a.reason, "CreateContainerError");
    assert_non_null(strstr(a.message, "/var/tmp/no such layer"));
}

FACT(the_environment_is_complete)
{
    const struct json_pair envs[] = { { "COLOUR", "blue" }, { "EMPTY", "" } };
    struct rt_container_config c = world_shell(&w, "env", "env | sort | grep -v SHLVL | grep -v PWD");
    AUTO(free) char *text = NULL;

    c.envs = envs;
    c.envs_len = 2;
    text = world_output(&w, &c);
    assert_string_equal(text, "COLOUR=blue\nEMPTY=\nHOME=/root\nHOSTNAME=web\n"
                              "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\n");
}

FACT(the_working_directory_is_made)
{
    struct rt_container_config c = world_shell(&w, "cwd", "pwd; touch here");
    AUTO(free) char *text = NULL;

    c.working_dir = "/deep/in/the/image";
    text = world_output(&w, &c);
    assert_string_equal(text, "/deep/in/the/image\n");
}

FACT(volumes_are_mounted)
{
    AUTO(free) char *volume = xasprintf("%s/volume", w.state_dir);
    AUTO(free) char *file = xasprintf("%s/file", volume);
    AUTO(free) char *text = NULL;
    AUTO(free) char *written = NULL;
    struct rt_mount mounts[] = {
        { .container_path = "/data/inner", .host_path = volume, .readonly = true },
        { .container_path = "/data", .host_path = volume },
    };
    struct rt_container_config c = world_shell(&w, "volume",
                                               "echo hello >/data/file; cat /data/inner/file; "
                                               "touch /data/inner/x 2>/dev/null || echo readonly");

    assert_int_equal(path_mkdirs(volume, 0755, NULL), 0);
    c.mounts = mounts;
    c.mounts_len = 2;
    text = world_output(&w, &c);
    written = world_read(file);
    assert_string_equal(text, "hello\nreadonly\n");
    assert_string_equal(written, "hello\n");
}

FACT(a_hundred_layers_are_stacked)
{
    struct rt_container_config c = world_shell(&w, "layers", "cat /which /from1 /from50");
    struct rt_strings right = w.image.lowerdirs;
    const char *dirs[LIMIT_IMAGE_LAYERS];
    AUTO(free) char *text = NULL;
    size_t len = 0;

    for (int i = 100; i > 0; i--) {
        AUTO(free) char *file = NULL, *own = NULL, *content = xasprintf("%d\n", i);
        char *dir = xasprintf("%s/a-folder-with-quite-a-long-name,and:odd-signs-%d", w.state_dir, i);

        file = xasprintf("%s/which", dir);
        own = xasprintf("%s/from%d", dir, i);
        assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
        assert_int_equal(file_write_atomic(-100, file, content, strlen(content), 0644, 0, NULL), 0);
        assert_int_equal(file_write_atomic(-100, own, content, strlen(content), 0644, 0, NULL), 0);
        dirs[len++] = dir;
    }
    dirs[len++] = w.layer_dir;
    w.image.lowerdirs = (struct rt_strings){ dirs, len };
    text = world_output(&w, &c);
    w.image.lowerdirs = right;
    assert_string_equal(text, "100\n1\n50\n");
    for (size_t i = 0; i + 1 < len; i++)
        free((char *)(uintptr_t)dirs[i]);
}

FACT(mounts_travel_as_their_propagation_says)
{
    AUTO(free) char *volume = xasprintf("%s/shared", w.volumes_dir);
    AUTO(free) char *ours = xasprintf("%s/ours", volume);
    AUTO(free) char *theirs = xasprintf("%s/theirs", volume);
    AUTO(free) char *file = xasprintf("%s/theirs/file", volume);
    struct rt_mount mounts[] = {
        { .container_path = "/both", .host_path = volume, .propagation = RT_PROPAGATION_BIDIRECTIONAL },
        { .container_path = "/in", .host_path = volume, .propagation = RT_PROPAGATION_HOST_TO_CONTAINER },
        { .container_path = "/none", .host_path = volume },
    };
    struct rt_container_config c =
        world_shell(&w, "propagation",
                    "mount -t tmpfs x /both/theirs && touch /both/theirs/file && echo ready; "
                    "while ! grep -q ' /in/ours ' /proc/mounts; do sleep 0.02; done; echo seen; "
                    "grep -q ' /none/ours ' /proc/mounts || echo private; sleep 100");
    struct answer a;

    assert_int_equal(path_mkdirs(ours, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(theirs, 0755, NULL), 0);
    c.mounts = mounts;
    c.mounts_len = 3;
    c.security.privileged = true;
    a = world_create(&w, &c);
    assert_string_equal(a.message, "");
    assert_int_equal(world_start(&w, a.id).code, 0);
    assert_true(world_log_holds(&w, a.log_path, "F ready"));
    assert_true(path_exists(file));
    assert_int_equal(mount("ours", ours, "tmpfs", 0, NULL), 0);
    assert_true(world_log_holds(&w, a.log_path, "F seen"));
    assert_true(world_log_holds(&w, a.log_path, "F private"));
    assert_int_equal(umount(ours), 0);
    assert_int_equal(world_remove(&w, a.id).code, 0);
    (void)umount(theirs);
}

FACT(readonly_is_recursive_on_request_and_data_does_not_run)
{
    AUTO(free) char *volume = xasprintf("%s/nested", w.volumes_dir), *own = xasprintf("%s/own", w.volumes_dir);
    AUTO(free) char *inner = xasprintf("%s/inner", volume), *mount_point = xasprintf("%s/own", volume);
    struct rt_mount mounts[] = {
        { .container_path = "/plain", .host_path = volume, .readonly = true },
        { .container_path = "/deep", .host_path = volume, .readonly = true, .recursive_readonly = true },
        { .container_path = "/deep/own", .host_path = own },
        { .container_path = "/data", .host_path = own, .readonly = true, .denied = RT_MOUNT_DATA },
    };
    struct rt_container_config c = world_shell(&w, "rro",
                                               "touch /plain/x 2>/dev/null || echo 1; touch /plain/inner/x && echo 2; "
                                               "touch /deep/x 2>/dev/null || echo 3; "
                                               "touch /deep/inner/x 2>/dev/null || echo 4; "
                                               "cp /bin/busybox /deep/own/ && /deep/own/busybox echo 5; "
                                               "/data/busybox echo no 2>/dev/null || echo $?");
    AUTO(free) char *text = NULL;

    assert_int_equal(path_mkdirs(inner, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(own, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(mount_point, 0755, NULL), 0);
    assert_int_equal(mount("inner", inner, "tmpfs", 0, NULL), 0);
    c.mounts = mounts;
    c.mounts_len = ARRAY_LEN(mounts);
    text = world_output(&w, &c);
    assert_string_equal(text, "1\n2\n3\n4\n5\n126\n");
    assert_int_equal(umount2(inner, MNT_DETACH), 0);
}

#define MANY 12

FACT(many_are_made_at_once)
{
    struct answer made[MANY], started[MANY];
    char names[MANY][16], scripts[MANY][16];

    for (int i = 0; i < MANY; i++) {
        struct rt_container_config c;
        struct rt_call call = world_call(&made[i], world_on_container);

        (void)snprintf(names[i], sizeof(names[i]), "many%d", i);
        (void)snprintf(scripts[i], sizeof(scripts[i]), "exit %d", i + 1);
        c = world_shell(&w, names[i], scripts[i]);
        (void)w.rt->containers->ops->create(w.rt->containers, &c, &call);
    }
    for (int i = 0; i < MANY; i++) {
        struct rt_call call = world_call(&started[i], world_on_nothing);

        world_wait(&w, &made[i]);
        assert_string_equal(made[i].message, "");
        (void)w.rt->containers->ops->start(w.rt->containers, made[i].id, &call);
    }
    for (int i = 0; i < MANY; i++) {
        world_wait(&w, &started[i]);
        assert_string_equal(started[i].message, "");
        assert_int_equal(world_wait_exit(&w, made[i].id).exit_code, i + 1);
    }
}

FACT(a_stop_waits_for_the_start_before_it)
{
    struct rt_container_config c = world_shell(&w, "queue", "sleep 100");
    struct answer a = world_create(&w, &c), started, stopped, removed;
    struct rt_call call = world_call(&started, world_on_nothing);

    (void)w.rt->containers->ops->start(w.rt->containers, a.id, &call);
    call = world_call(&stopped, world_on_nothing);
    (void)w.rt->containers->ops->stop(w.rt->containers, a.id, 50, &call);
    call = world_call(&removed, world_on_nothing);
    (void)w.rt->containers->ops->remove(w.rt->containers, a.id, &call);
    world_wait(&w, &started);
    world_wait(&w, &stopped);
    world_wait(&w, &removed);
    assert_string_equal(started.message, "");
    assert_string_equal(stopped.message, "");
    assert_string_equal(removed.message, "");
    assert_true(world_status(&w, a.id).none);
}

FACT(a_localhost_profile_that_is_none_is_named)
{
    AUTO(free) char *profile = xasprintf("%s/profile.json", w.state_dir);
    struct rt_container_config c = world_shell(&w, "unreadable", "true");

    assert_int_equal(file_write_atomic(-100, profile, "{bad", 4, 0644, 0, NULL), 0);
    c.security.seccomp = RT_SECCOMP_LOCALHOST;
    c.security.seccomp_localhost_path = profile;
    struct answer a = world_create(&w, &c);
    assert_int_equal(a.code, -EINVAL);
    assert_non_null(strstr(a.message, "seccomp profile: "));
    assert_non_null(strstr(a.message, "/profile.json: "));
}

FACT(rights_that_the_agent_lacks_are_left_out_with_one_warning)
{
    struct rt_container_config c = world_shell(&w, "privileged",
                                               "grep CapEff /proc/self/status; mount -t tmpfs x /tmp && echo mounted; "
                                               "cat /proc/self/oom_score_adj; touch /sys/kernel/x 2>&1");
    AUTO(free) char *text = NULL;

    c.security.privileged = true;
    c.resources.oom_score_adj = -997;
    text = world_output(&w, &c);
    assert_non_null(strstr(text, "mounted"));
    if (!strstr(text, "-997\n")) {
        assert_non_null(strstr(w.warnings, "oom_score_adj"));
        assert_null(strstr(strstr(w.warnings, "oom_score_adj") + 1, "oom_score_adj"));
    }
}

FACT(an_oom_kill_of_a_child_is_reported_whatever_the_exit_code)
{
    struct rt_container_config c = world_shell(&w, "oom", "(x=a; while :; do x=$x$x; done); exit 9");

    c.resources.memory_bytes = 16 << 20;
    assert_string_equal(world_run(&w, &c).end_reason, "OOMKilled");
}

FACT(a_log_can_be_moved_away)
{
    struct rt_container_config c =
        world_shell(&w, "rotate", "i=0; while :; do echo line$i; i=$((i+1)); sleep 0.02; done");
    struct answer a = world_create(&w, &c), r;
    struct rt_call call;
    AUTO(free) char *old = NULL;

    assert_int_equal(world_start(&w, a.id).code, 0);
    assert_true(world_log_holds(&w, a.log_path, "line3"));
    old = xasprintf("%s.1", a.log_path);
    assert_int_equal(rename(a.log_path, old), 0);
    call = world_call(&r, world_on_nothing);
    (void)w.rt->containers->ops->reopen_log(w.rt->containers, a.id, &call);
    world_wait(&w, &r);
    assert_string_equal(r.message, "");
    assert_true(world_log_holds(&w, a.log_path, "line"));
    assert_int_equal(world_remove(&w, a.id).code, 0);
    assert_true(path_exists(a.log_path));
}

/* ---- commands in a running container ---- */

struct executed {
    bool done;
    int code, exit_code;
    size_t output_len;
    char message[1024], output[RT_EXEC_OUTPUT_BYTES + 1];
};

static void on_executed(void *user, const struct err *err, const void *result)
{
    const struct rt_exec_result *r = result;
    struct executed *x = user;

    x->done = true;
    x->code = err ? err->code : 0;
    (void)snprintf(x->message, sizeof(x->message), "%s", err ? err->msg : "");
    if (!r)
        return;
    x->exit_code = r->exit_code;
    x->output_len = r->output_len;
    memcpy(x->output, r->output, r->output_len);
}

static void execute(const char *id, int64_t deadline_ms, const char *program, const char *text, struct executed *ret)
{
    const char *const words[] = { program, "-c", text };
    const struct rt_strings command = { words, text ? 3 : 1 };
    const struct rt_call call = { .deadline_ms = deadline_ms, .done = on_executed, .user = ret };

    *ret = (struct executed){ .done = false };
    (void)w.rt->containers->ops->exec_sync(w.rt->containers, id, &command, &call);
    while (!ret->done)
        (void)loop_once(w.loop, 1000);
}

FACT(a_command_is_in_the_container)
{
    struct rt_container_config c = world_shell(&w, "exec", "X=1; echo ready; sleep 1000");
    struct answer a;
    struct executed x;

    c.security.has_uid = true;
    c.security.uid = 1000;
    a = world_create(&w, &c);
    assert_int_equal(world_start(&w, a.id).code, 0);
    execute(a.id, 0, "sh", "id -u; ls /proc/self/fd | wc -l; echo error >&2; exit 3", &x);
    assert_string_equal(x.message, "");
    assert_int_equal(x.exit_code, 3);
    assert_string_equal(x.output, "1000\n4\nerror\n"); /* 0 to 2, and the folder that ls reads */
    execute(a.id, 0, "sh", "kill -9 $$", &x);
    assert_int_equal(x.exit_code, 137);
    execute(a.id, 0, "sh", "dd if=/dev/zero bs=1024 count=100; exit 1", &x);
    assert_int_equal(x.exit_code, 1);
    assert_int_equal(x.output_len, RT_EXEC_OUTPUT_BYTES);
    execute(a.id, 0, "no-such-program", NULL, &x);
    assert_true(x.code < 0);
    assert_non_null(strstr(x.message, "no-such-program"));
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(a_command_past_its_deadline_is_killed)
{
    struct rt_container_config c = world_shell(&w, "exec-deadline", "echo ready; while :; do sleep 1; done");
    struct answer a = world_create(&w, &c);
    struct executed x;

    assert_int_equal(world_start(&w, a.id).code, 0);
    execute(a.id, 1000, "sh", "trap '' TERM; echo $$ >/tmp/pid; while :; do sleep 0.1; done", &x);
    assert_int_equal(x.code, -ETIMEDOUT);
    execute(a.id, 0, "sh", "while kill -0 $(cat /tmp/pid); do sleep 0.1; done", &x);
    assert_non_null(strstr(x.output, "No such process"));
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

static void on_exec_started(void *user, const struct err *err, const void *result)
{
    assert_null(err);
    *(struct rt_streams *)user = *(const struct rt_streams *)result;
}

/* Waits for /tmp/go, writes more than a pipe holds to both streams, and then creates /tmp/NAME. */
#define WRITING_JOB(name) \
    "(until [ -e /tmp/go ]; do sleep 0.05; done; head -c 300000 /dev/zero && echo >&2; echo $? >/tmp/" name ") &"

FACT(background_jobs_can_write_after_the_agent_has_ended)
{
    const char *const words[] = { "sh", "-c", WRITING_JOB("of-session") " echo started; sleep 1000" };
    struct rt_container_config c = world_shell(&w, "jobs", "sleep 1000");
    struct rt_streams streams = { .stdout_fd = -1 };
    struct executed x;
    char byte;

    if (getenv("OARSMAN_TEST_RUNTIME"))
        SKIP("only oarsman-run does this");
    const struct answer a = world_create(&w, &c);
    const struct rt_exec_request session = {
        .container_id = a.id, .command = { words, 3 }, .stdout_open = true, .stderr_open = true
    };

    assert_int_equal(world_start(&w, a.id).code, 0);
    for (int i = 0; i <= LIMIT_PROC_DISCARDS_EACH / 2; i++) { /* The pipes of finished commands use up no slots. */
        execute(a.id, 0, "sh", "echo out", &x);
        assert_string_equal(x.output, "out\n");
    }
    execute(a.id, 0, "sh", WRITING_JOB("of-hook"), &x);
    (void)w.rt->containers->ops->exec(w.rt->containers, &session,
                                      &(struct rt_call){ .done = on_exec_started, .user = &streams });
    while (streams.stdout_fd < 0 || read(streams.stdout_fd, &byte, 1) != 1)
        (void)loop_once(w.loop, 10);

    world_close(&w);
    (void)close(streams.stdout_fd);
    (void)close(streams.stderr_fd);
    world_open(&w);
    execute(a.id, 60000, "sh",
            "cd /tmp; touch go; until [ -s of-hook -a -s of-session ]; do sleep 0.05; done; cat of-*", &x);
    assert_string_equal(x.output, "0\n0\n");
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(background_jobs_can_write_when_the_agent_has_no_room_for_their_pipes)
{
    struct rt_container_config c = world_shell(&w, "crowded", "sleep 1000");
    int writers[LIMIT_PROC_DISCARDS_EACH];
    struct executed x;

    if (getenv("OARSMAN_TEST_RUNTIME"))
        SKIP("only oarsman-run does this");
    const struct answer a = world_create(&w, &c);

    assert_int_equal(world_start(&w, a.id).code, 0);
    for (size_t i = 0; i < ARRAY_LEN(writers); i++) { /* The supervisor does not know these. */
        int ends[2];

        assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
        proc_discard(w.loop, ends[0], a.id);
        writers[i] = ends[1];
    }
    execute(a.id, 0, "sh", WRITING_JOB("of-hook"), &x);
    execute(a.id, 60000, "sh", "cd /tmp; touch go; until [ -s of-hook ]; do sleep 0.05; done; cat of-hook", &x);
    assert_string_equal(x.output, "0\n");
    for (size_t i = 0; i < ARRAY_LEN(writers); i++)
        (void)close(writers[i]);
    assert_int_equal(world_remove(&w, a.id).code, 0);
}

FACT(a_cancelled_creation_leaves_nothing)
{
    struct rt_container_config c = world_shell(&w, "cancelled", "true");
    struct answer a;
    struct rt_call call = world_call(&a, world_on_container);
    size_t before = world_list(&w).len;
    struct rt_op *op = w.rt->containers->ops->create(w.rt->containers, &c, &call);

    rt_op_cancel(op);
    assert_false(a.done);
    world_wait(&w, &a);
    assert_int_equal(a.code, -ECANCELED);
    for (int i = 0; i < 100 && world_list(&w).len != before; i++)
        (void)loop_once(w.loop, 50);
    assert_int_equal(world_list(&w).len, before);
}
