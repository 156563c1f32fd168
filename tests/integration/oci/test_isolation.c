/* SPDX-License-Identifier: Apache-2.0 */
/* A container gets nothing of the node or of other containers that runc would keep from it. */
#include <fcntl.h>
#include <linux/keyctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "steps.h"

static void setup(void)
{
    /* The agent has a session keyring under systemd. Its threads inherit this one. */
    (void)syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL);
    (void)syscall(SYS_add_key, "user", "key-of-the-agent", "x", 1, KEY_SPEC_SESSION_KEYRING);
    steps_begin();
}
ALL_FACTS(setup, steps_end);

/* /proc/keys shows a user other than the owner only the keys that the process possesses. */
FACT(a_container_and_its_execs_have_a_session_keyring_of_their_own)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    if (!path_exists("/proc/keys"))
        SKIP("this kernel has no keyrings");
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(pods[i], "awk '{print $1, $9}' /proc/keys; echo end; exec sleep 1000");

        c.security.unmasked_proc = true;
        run_as(&c, 4711);
        const struct answer a = started(&c);
        assert_true(world_log_holds(&w, a.log_path, "F end"));
        AUTO(free) char *first = world_log_text(a.log_path);
        const char *exec = exec_result(a.id, "awk '{print $1, $9}' /proc/keys; echo end");
        assert_contains(exec, "end\n");
        assert_null(strstr(first, "key-of-the-agent"));
        assert_null(strstr(exec, "key-of-the-agent"));
        if (uses_oarsman_run()) { /* the exec of crun does not join the container's keyring */
            assert_contains(first, a.id);
            assert_string_equal(exec, first);
        }
    }
}

FACT(the_root_of_a_privileged_pod_does_not_own_the_nodes_devices)
{
    struct rt_container_config c = script_in(userns_pod, "stat -c %u:%g /dev/kmsg");

    c.security.privileged = true;
    assert_string_equal(result_of(&c), "65534:65534\n");
}

FACT(a_created_container_has_its_final_privileges)
{
    struct rt_container_config c = script_in(w.pod_id, "true");

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    c.security.drop_capabilities = (struct rt_strings){ COMMAND("ALL") };
    c.security.no_new_privs = true;
    AUTO(free) char *path = xasprintf("/proc/%lld/status", (long long)created(&c).pid);
    AUTO(free) char *status = world_read(path);
    assert_contains(status, "CapPrm:\t0000000000000000\n");
    assert_contains(status, "NoNewPrivs:\t1\n");
    assert_contains(status, "Seccomp:\t2\n");
}

/* The filter is loaded before oarsman-run waits for the start. Profiles for runc rarely allow these calls. */
FACT(a_seccomp_profile_may_forbid_what_oarsman_run_has_finished_with)
{
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    c.security.no_new_privs = true;
    c.security.seccomp = RT_SECCOMP_LOCALHOST;
    c.security.seccomp_localhost_path =
        node_file("profile.json",
                  "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"syscalls\": [{\"names\": [\"prctl\", \"capset\", "
                  "\"keyctl\", \"sendto\", \"setgroups\"], \"action\": \"SCMP_ACT_ERRNO\"}]}",
                  0644);
    assert_string_equal(result_of(&c), "it runs\n");
}

/* The node's own mount of the container's root has the device and inode numbers of "/". */
FACT(a_working_directory_through_another_process_is_refused)
{
    const char *bundle = node_dir("bundle"), *state = node_path("state");
    AUTO(free) char *program = xasprintf("%s/bin/oarsman-run", w.run_dir);
    AUTO(free)
    char *config = xasprintf(
        "{\"ociVersion\": \"1.0.2\", \"root\": {\"path\": \"rootfs\"}, \"linux\": {\"namespaces\": [{\"type\": "
        "\"mount\"}]}, \"mounts\": [{\"destination\": \"/proc\", \"type\": \"proc\"}, {\"destination\": \"/dev\", "
        "\"type\": \"tmpfs\"}], \"process\": {\"args\": [\"/program\"], \"cwd\": \"/proc/%d/root%s/rootfs\"}}",
        (int)getpid(), bundle);
    const char *log = node_path("create.log");
    const char *const create[] = { program, "--root", state, "--log", log, "create", "--bundle", bundle, "c", NULL };
    const char *const remove[] = { program, "--root", state, "delete", "--force", "c", NULL };
    struct proc_exit creation, removal;

    (void)node_file("bundle/config.json", config, 0644);
    (void)node_file("bundle/rootfs/program", "", 0755);
    assert_int_equal(proc_run(&(struct proc_spec){ .path = program, .argv = create }, 0, NULL, NULL, &creation, NULL),
                     0);
    assert_int_equal(proc_run(&(struct proc_spec){ .path = program, .argv = remove }, 0, NULL, NULL, &removal, NULL),
                     0);
    AUTO(free) char *message = world_read(log);
    assert_int_equal(creation.code, 1);
    assert_contains(message, "working directory /proc/");
}

/* The table of config.json has these fields for other runtimes. */
FACT(oarsman_run_refuses_the_limits_that_it_would_not_apply)
{
    static const char *const cases[][2] = {
        { "{'memory':{'swappiness':0}}", "linux.resources.memory.swappiness is not supported" },
        { "{'memory':{'disableOOMKiller':false}}", "linux.resources.memory.disableOOMKiller is not supported" },
        { "{'cpu':{'realtimePeriod':0}}", "linux.resources.cpu.realtimePeriod is not supported" },
        { "{'cpu':{'idle':1}}", "linux.resources.cpu.idle is not supported" },
    };
    const char *bundle = node_dir("limits"), *state = node_path("state"), *log = node_path("limits.log");
    AUTO(free) char *program = xasprintf("%s/bin/oarsman-run", w.run_dir);
    const char *const create[] = { program, "--root", state, "--log", log, "create", "--bundle", bundle, "c", NULL };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *config = xasprintf("{'ociVersion':'1.0.2','linux':{'resources':%s}}", cases[i][0]);
        struct proc_exit exit;

        (void)node_file("limits/config.json", fact_json(config), 0644);
        assert_int_equal(proc_run(&(struct proc_spec){ .path = program, .argv = create }, 0, NULL, NULL, &exit, NULL),
                         0);
        AUTO(free) char *message = world_read(log);
        assert_int_equal(exit.code, 1);
        assert_contains(message, cases[i][1]);
    }
}

FACT(no_mount_point_is_created_in_a_read_only_volume)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(pods[i], "echo it runs");

        add_mount(&c, (struct rt_mount){ .container_path = "/v", .host_path = node_dir("theirs"), .readonly = true });
        add_mount(&c, (struct rt_mount){ .container_path = "/v/new/dir", .host_path = node_dir("inner") });
        assert_contains(result_of(&c), "failed: ");
        assert_false(path_exists(node_path("theirs/new")));
    }
}

FACT(a_config_map_gets_its_mount_points_in_every_kind_of_container)
{
    for (int kind = 0; kind < 3; kind++) {
        struct rt_container_config c = script_in(kind == 2 ? userns_pod : w.pod_id, "cat /v/new/dir/file");
        AUTO(free) char *name = xasprintf("config%d", kind);

        (void)node_file("inner/file", "found\n", 0644);
        c.security.privileged = kind == 1;
        add_mount(&c, (struct rt_mount){
                          .container_path = "/v", .host_path = node_dir(name), .readonly = true, .managed = true });
        add_mount(&c, (struct rt_mount){ .container_path = "/v/new/dir", .host_path = node_dir("inner") });
        assert_string_equal(result_of(&c), "found\n");
    }
}

FACT(a_mount_point_of_the_wrong_type_is_named)
{
    struct rt_container_config file = script_in(w.pod_id, "echo it runs");
    struct rt_container_config directory = script_in(w.pod_id, "echo it runs");

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    add_mount(&file, (struct rt_mount){ .container_path = "/etc", .host_path = "/etc/passwd", .readonly = true });
    assert_contains(result_of(&file), "the mount point is a directory, but /etc/passwd is not a directory");
    add_mount(&directory, (struct rt_mount){ .container_path = "/etc/passwd", .host_path = node_dir("plain") });
    assert_contains(result_of(&directory), "the mount point is not a directory, but ");
}

FACT(no_volume_is_mounted_over_the_root)
{
    static const char *const volumes[] = { "/v" };
    static const struct rt_image_run with_volume = { .volumes = { volumes, 1 } };

    node_link("links/v", "/");
    node_link("links/b", "/a/x");
    node_link("a/x", "/");
    for (int privileged = 0; privileged < 2; privileged++) {
        struct rt_container_config image = script_in(w.pod_id, "echo it runs"),
                                   pod = script_in(w.pod_id, "echo it runs");

        image.security.privileged = pod.security.privileged = privileged;
        next_image("links", &with_volume);
        assert_contains(result_of(&image), "a symbolic link leads to /");
        add_mount(&pod, (struct rt_mount){ .container_path = "/a", .host_path = node_dir("a") });
        add_mount(&pod, (struct rt_mount){ .container_path = "/b", .host_path = node_dir("b") });
        next_image("links", NULL);
        assert_contains(result_of(&pod), "a symbolic link leads to /");
    }
}

FACT(the_terminal_of_an_exec_is_not_what_the_container_has_mounted_there)
{
    struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    add_capability(&c, "SYS_ADMIN");
    const struct answer a = started(&c);
    assert_contains(exec_result_with_terminal(a.id, "tty"), "/dev/pts/");
    assert_string_equal(exec_result(a.id, "mount --bind /dev/zero /dev/pts/ptmx"), "");
    assert_contains(exec_result_with_terminal(a.id, "tty"), "Invalid cross-device link");
    assert_string_equal(exec_result(a.id, "umount /dev/pts/ptmx"), "");
}

/* ---- what depends on the machine: the test's mount namespace pretends to be another one ---- */

static void restart_agent(void)
{
    world_close(&w);
    world_open(&w);
}

FACT(the_throttling_counters_of_the_processors_are_masked)
{
    struct rt_container_config c = script_in(w.pod_id, "true");

    (void)node_dir("cpus/cpu17/thermal_throttle");
    assert_int_equal(mount(node_path("cpus"), "/sys/devices/system/cpu", NULL, MS_BIND, NULL), 0);
    restart_agent();
    assert_int_equal(umount2("/sys/devices/system/cpu", MNT_DETACH), 0);
    AUTO(free) char *path = xasprintf("%s/containers/%s/config.json", w.run_dir, created(&c).id);
    AUTO(free) char *config = world_read(path);
    assert_contains(config, "\"/sys/devices/system/cpu/cpu17/thermal_throttle\"");
}

static void set_app_armor_parser(const char *script)
{
    AUTO(free) char *text = xasprintf("#!/bin/sh\n%s\n", script);

    (void)node_file("programs/apparmor_parser", text, 0755);
}

/* Restarts the agent on a machine that seems to have AppArmor, with a parser that runs this script. */
static void begin_fake_app_armor(const char *script)
{
    AUTO(free) char *path = xasprintf("%s:%s", node_dir("programs"), getenv("PATH"));

    set_app_armor_parser(script);
    (void)node_file("module/apparmor/parameters/enabled", "Y\n", 0644);
    (void)node_file("kernel/security/apparmor/profiles", "", 0644);
    assert_int_equal(setenv("PATH", path, 1) | unsetenv("container"), 0);
    assert_int_equal(mount(node_path("module"), "/sys/module", NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount(node_path("kernel"), "/sys/kernel", NULL, MS_BIND, NULL), 0);
    restart_agent();
}

static void end_fake_app_armor(void)
{
    assert_int_equal(umount2("/sys/module", MNT_DETACH) | umount2("/sys/kernel", MNT_DETACH), 0);
}

EACH_FACT(NULL, end_fake_app_armor);

FACT(no_container_runs_without_the_profile_that_the_parser_could_not_load)
{
    begin_fake_app_armor("echo out of memory >&2; exit 1");
    assert_false(w.rt->health(w.rt).runtime_ready);
    assert_contains(w.warnings, "out of memory");
    for (int filtered = 0; filtered < 2; filtered++) {
        struct rt_container_config c = script_in(w.pod_id, "echo it runs");

        c.security.seccomp = filtered ? RT_SECCOMP_RUNTIME_DEFAULT : RT_SECCOMP_UNCONFINED;
        assert_contains(result_of(&c), "failed: cannot load the AppArmor profile");
    }
}

FACT(no_container_runs_without_a_profile_that_the_kernel_refuses)
{
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    begin_fake_app_armor("true");
    if (!uses_oarsman_run())
        SKIP("crun makes its own test for AppArmor, which the fake does not pass");
    c.security.app_armor = RT_APP_ARMOR_LOCALHOST;
    c.security.app_armor_profile = "not-loaded";
    assert_contains(result_of(&c), "failed: AppArmor profile not-loaded");
}

/* The fake kernel lists no profile, as if it had been removed since the start. */
FACT(a_profile_that_is_gone_is_loaded_again_for_the_next_container)
{
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    begin_fake_app_armor("true");
    assert_true(w.rt->health(w.rt).runtime_ready);
    set_app_armor_parser("echo the second load >&2; exit 1");
    assert_contains(result_of(&c), "the second load");
}

static int parser_lookup_errno;

/* This replaces libc's function in the backend, which is linked statically. */
int access(const char *name, int type)
{
    if (!parser_lookup_errno || !str_has_suffix(name, "/apparmor_parser"))
        return faccessat(AT_FDCWD, name, type, 0);
    errno = parser_lookup_errno;
    return -1;
}

FACT(a_failed_search_for_the_parser_does_not_disable_app_armor)
{
    struct rt_runtime *rt = NULL;
    struct err err = ERR_INIT;

    begin_fake_app_armor("true");
    const struct rt_oci_config config = { .run_dir = node_dir("other/run"),
                                          .state_dir = node_dir("other/state"),
                                          .runtime = "not-installed",
                                          .sandboxes = w.sandboxes };
    parser_lookup_errno = ENOMEM;
    const int r = rt_oci_new(w.loop, &config, &rt, &err);
    parser_lookup_errno = 0;
    assert_int_equal(r, -ENOMEM);
    assert_contains(err.msg, "look up apparmor_parser");
}
