/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the isolation guarantees of oarsman-run, with one fact for each rule in
 * runtimes/containers/oarsman-run/README.md. */
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "world.h"

static struct world w;

static void setup(void)
{
    (void)setenv("OARSMAN_TEST_RUNTIME", RT_OCI_OWN_HANDLER, 1);
    world_begin(&w, "boundary");
}

static void teardown(void)
{
    world_done(&w);
}
ALL_FACTS(setup, teardown);

static char *output_of(const char *name, const char *script)
{
    struct rt_container_config c = world_shell(&w, name, script);
    return world_output(&w, &c);
}

/* Creates a container from an image whose top layer has a symlink from path to target. Returns the result. */
static struct answer create_with_link(const char *name, const char *path, const char *target,
                                      struct rt_container_config *c)
{
    AUTO(free) char *dir = xasprintf("%s/layer-%s", w.state_dir, name);
    AUTO(free) char *link = xasprintf("%s%s", dir, path);
    const char *dirs[] = { dir, w.layer_dir };
    struct rt_strings original = w.image.lowerdirs;

    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    assert_int_equal(symlink(target, link), 0);
    w.image.lowerdirs = (struct rt_strings){ dirs, ARRAY_LEN(dirs) };
    struct answer a = world_create(&w, c);
    w.image.lowerdirs = original;
    return a;
}

FACT(an_image_cannot_redirect_dev_proc_or_sys_with_a_symlink)
{
    static const char *const names[] = { "dev", "proc", "sys" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        AUTO(free) char *path = xasprintf("/%s", names[i]);
        struct rt_container_config c = world_shell(&w, names[i], "echo it runs");
        struct answer a = create_with_link(names[i], path, "/tmp", &c), s = world_start(&w, a.id);
        assert_true(s.code < 0);
        assert_non_null(strstr(s.message, path));
        assert_int_equal(world_remove(&w, a.id).code, 0);
    }
}

FACT(a_volume_behind_a_link_stays_within_the_root)
{
    AUTO(free) char *volume = xasprintf("%s/volume", w.state_dir);
    AUTO(free) char *file = xasprintf("%s/file", volume);
    AUTO(free) char *outside = xasprintf("%s/outside", w.state_dir);
    AUTO(free) char *target = xasprintf("../../../../../..%s", outside);
    AUTO(free) char *script = xasprintf("cat %s/data/file", outside);
    const struct rt_mount mount = { .container_path = "/srv/data", .host_path = volume };
    struct rt_container_config c = world_shell(&w, "behind", script);

    assert_int_equal(path_mkdirs(volume, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "found", 5, 0644, 0, NULL), 0);
    c.mounts = &mount;
    c.mounts_len = 1;
    struct answer a = create_with_link("behind", "/srv", target, &c);
    assert_string_equal(world_start(&w, a.id).message, "");
    a = world_wait_exit(&w, a.id);
    AUTO(free) char *text = world_log_text(a.log_path);
    assert_non_null(strstr(text, "found"));
    assert_false(path_exists(outside));
}

FACT(a_device_outside_of_dev_is_created_within_the_root)
{
    AUTO(free) char *outside = xasprintf("%s/outside", w.state_dir);
    AUTO(free) char *target = xasprintf("../../../../../..%s", outside);
    const struct rt_device devices[] = { { "/srv/disks/zero", "/dev/zero", "rw" },
                                         { "/dev/../top", "/dev/full", "r" } };
    struct rt_container_config c =
        world_shell(&w, "device", "stat -c '%F %t:%T %a' /srv/disks/zero /top; head -c 3 /srv/disks/zero | wc -c");

    assert_int_equal(path_mkdirs(outside, 0755, NULL), 0);
    c.devices = devices;
    c.devices_len = ARRAY_LEN(devices);
    w.warnings[0] = '\0';
    struct answer a = create_with_link("device", "/srv", target, &c);
    assert_string_equal(world_start(&w, a.id).message, "");
    a = world_wait_exit(&w, a.id);
    AUTO(free) char *text = world_log_text(a.log_path);
    assert_string_equal(text, "character special file 1:5 666\ncharacter special file 1:7 666\n3\n");
    assert_null(strstr(w.warnings, "not by oarsman-run"));
    assert_int_equal(rmdir(outside), 0); /* The directory is still empty. */
}

FACT(a_supervisor_that_never_receives_its_bundle_creates_nothing)
{
    AUTO(free) char *dir = xasprintf("%s/no-bundle", w.state_dir);
    AUTO(free) char *program = xasprintf("%s/bin/oarsman-run", w.run_dir);
    const char *const argv[] = { program, "--api-version", "1",          "-c", "none", "-b", dir,
                                 "-l",    "log",           "--exit-dir", dir,  NULL };
    const char *const env[] = { "_OCI_SYNCPIPE=3", "_OCI_STARTPIPE=3", NULL };
    struct proc_exit exit;
    int ends[2];
    char byte;

    assert_int_equal(path_mkdirs(dir, 0755, NULL), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    assert_int_equal(shutdown(ends[0], SHUT_WR), 0);
    const struct proc_spec spec = {
        .path = argv[0], .argv = argv, .env = env, .fds = &(struct proc_fd){ ends[1], 3 }, .fds_len = 1
    };
    assert_int_equal(proc_run(&spec, 10000, NULL, NULL, &exit, NULL), 0);
    (void)close(ends[1]);
    assert_int_equal(exit.code, 1);
    assert_int_equal(read(ends[0], &byte, 1), 0); /* No error arrives, so config.json was never opened. */
    (void)close(ends[0]);
    assert_int_equal(rmdir(dir), 0);
}

FACT(masked_files_are_empty_and_cgroups_are_read_only)
{
    AUTO(free)
    char *text = output_of("masks",
                           "head -c 1 /proc/kcore /proc/keys /proc/interrupts 2>/dev/null | grep -v '==>' | wc -w;"
                           "ls /sys/firmware /proc/acpi /proc/scsi 2>/dev/null | grep -v : | wc -w;"
                           "for f in /proc/sysrq-trigger /sys/fs/cgroup/cpu.weight /sys/fs/cgroup/cpu/cpu.shares"
                           " /sys/fs/cgroup/x; do (echo 2 >$f) 2>/dev/null && echo written to $f; done; true");
    assert_string_equal(text, "0\n0\n");
}

/* Others that share a privileged container's /dev directory can tamper with it. */
FACT(a_fake_dev_null_and_a_fake_terminal_are_rejected)
{
    AUTO(free) char *dev = xasprintf("%s/dev", w.state_dir), *null = xasprintf("%s/null", dev);
    AUTO(free) char *pts = xasprintf("%s/pts", dev), *ptmx = xasprintf("%s/ptmx", pts);
    const struct rt_mount mount = { .container_path = "/dev", .host_path = dev };
    static const char *const messages[] = { "/dev/null is the wrong device", "/dev/pts is not a devpts file system" };

    assert_int_equal(path_mkdirs(pts, 0755, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, null, "", 0, 0666, 0, NULL), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, ptmx, "", 0, 0666, 0, NULL), 0);
    for (int tty = 0; tty < 2; tty++) {
        struct rt_container_config c = world_shell(&w, tty ? "terminal" : "null", "echo it runs");
        c.mounts = &mount;
        c.mounts_len = 1;
        c.security.privileged = true;
        c.tty = tty;
        struct answer a = world_run(&w, &c);
        assert_string_equal(a.end_reason, "StartError");
        assert_non_null(strstr(a.end_message, messages[tty]));
    }
}

FACT(the_root_is_the_top_of_the_mount_namespace)
{
    /* The second command has its working directory outside its root. The kernel refuses the last one in a chroot. */
    struct rt_container_config c = world_shell(&w, "top",
                                               "echo own >/marker; mkdir /inner;"
                                               "nsenter -r/inner -w/ bin/busybox cat ../../../marker;"
                                               "unshare -U cat /marker");
    c.security.seccomp = RT_SECCOMP_UNCONFINED;
    AUTO(free) char *text = world_output(&w, &c);
    assert_string_equal(text, "own\nown\n");
}

FACT(unmounting_the_root_does_not_reveal_the_shared_staging_directory)
{
    struct rt_container_config c = world_shell(&w, "unmount",
                                               "cd /proc && umount -l / && /bin/busybox nsenter -mself/ns/mnt -w/ "
                                               "bin/busybox sh -c '[ -d /guest ] && echo visible || echo hidden'");
    c.security.privileged = true;
    AUTO(free) char *text = world_output(&w, &c);
    assert_string_equal(text, "hidden\n");
}

/* Returns the supervisor's anonymous RSS in kB. */
static long supervisors_memory(const char *id)
{
    AUTO(free) char *pid_path = xasprintf("%s/containers/%s/conmon.pid", w.run_dir, id);
    AUTO(free) char *pid = world_read(pid_path);
    AUTO(free) char *status_path = xasprintf("/proc/%s/status", pid);
    AUTO(free) char *status = world_read(status_path);
    const char *line = strstr(status, "RssAnon:");
    return line ? strtol(line + strlen("RssAnon:"), NULL, 10) : -1;
}

FACT(an_endless_output_line_does_not_grow_the_supervisor)
{
    struct rt_container_config c =
        world_shell(&w, "endless", "touch /tmp/a; head -c 20000000 /dev/zero | tr '\\0' x; touch /tmp/b; sleep 1000");
    struct answer a = world_create(&w, &c);
    AUTO(free) char *over = xasprintf("%s/containers/%s/upper/tmp/b", w.state_dir, a.id);
    long before = supervisors_memory(a.id);

    assert_string_equal(world_start(&w, a.id).message, "");
    while (!path_exists(over))
        (void)loop_once(w.loop, 10);
    assert_true(before > 0);
    assert_true(supervisors_memory(a.id) <= before + 64);
}

FACT(the_first_process_has_three_descriptors_and_no_inheritable_capabilities)
{
    AUTO(free)
    char *text = output_of("descriptors", "exec sh -c 'set -- /proc/1/fd/*; echo $#;"
                                          "grep -E \"Cap(Inh|Amb)\" /proc/1/status | cut -f2'");
    /* The shell may have a fourth descriptor open, to list the directory. */
    assert_non_null(strstr(text, "\n0000000000000000\n0000000000000000\n"));
    assert_true(text[0] == '3' || text[0] == '4');
}

/* Until the container starts, its process runs as root and is visible to the other containers of the pod. */
FACT(a_created_container_cannot_be_inspected_through_proc)
{
    struct rt_sandbox_config config = world_pod(&w, "shared");
    struct answer pod, a, b;

    config.pid = RT_NS_POD;
    pod = world_make_pod(&w, &config);
    assert_string_equal(pod.message, "");
    struct rt_container_config waiting = world_container(&w, pod.id, "waits", COMMAND("true"));
    struct rt_container_config observer =
        world_container(&w, pod.id, "looks",
                        COMMAND("sh", "-c",
                                "for p in /proc/[0-9]*; do grep -q oarsman-run $p/comm || continue; echo it waits;"
                                "for f in $p/exe $p/cwd $p/fd/*; do readlink $f; done; done; echo done"));
    a = world_create(&w, &waiting);
    assert_string_equal(a.message, "");
    b = world_run(&w, &observer);
    AUTO(free) char *text = world_log_text(b.log_path);
    assert_string_equal(text, "it waits\ndone\n");
}

/* The file appears to be executable, but execve() rejects it. */
FACT(an_invalid_executable_is_a_start_error)
{
    AUTO(free) char *program = xasprintf("%s/bin/not-for-this-machine", w.layer_dir);
    struct rt_container_config c = world_container(&w, w.pod_id, "none", COMMAND("not-for-this-machine"));

    assert_int_equal(file_write_atomic(AT_FDCWD, program, "\177ELF", 4, 0755, 0, NULL), 0);
    struct answer a = world_run(&w, &c);
    assert_string_equal(a.end_reason, "StartError");
    assert_int_equal(a.exit_code, 128);
    assert_non_null(strstr(a.end_message, "Exec format error"));
}

FACT(a_localhost_seccomp_profile_is_applied)
{
    AUTO(free) char *path = xasprintf("%s/profile.json", w.state_dir);
    static const char profile[] = "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"syscalls\": ["
                                  "{\"names\": [\"mkdir\"], \"action\": \"SCMP_ACT_ERRNO\", \"errnoRet\": 28}]}";
    struct rt_container_config c = world_shell(&w, "profile", "mkdir /tmp/new 2>&1; touch /tmp/file && echo a file");

    assert_int_equal(file_write_atomic(AT_FDCWD, path, profile, strlen(profile), 0644, 0, NULL), 0);
    c.security.seccomp = RT_SECCOMP_LOCALHOST;
    c.security.seccomp_localhost_path = path;
    AUTO(free) char *text = world_output(&w, &c);
    assert_non_null(strstr(text, "No space left on device\na file\n"));
}

FACT(an_unsupported_feature_falls_back_to_another_runtime_with_one_warning)
{
    AUTO(free) char *path = xasprintf("%s/notify.json", w.state_dir);
    static const char profile[] = "{\"defaultAction\": \"SCMP_ACT_ALLOW\", \"syscalls\": [{\"names\": [\"swapon\"],"
                                  "\"action\": \"SCMP_ACT_NOTIFY\"}]}";

    assert_int_equal(file_write_atomic(AT_FDCWD, path, profile, strlen(profile), 0644, 0, NULL), 0);
    for (int i = 0; i < 2; i++) {
        struct rt_container_config c = world_shell(&w, i ? "two" : "one", "echo it runs");
        c.security.seccomp = RT_SECCOMP_LOCALHOST;
        c.security.seccomp_localhost_path = path;
        AUTO(free) char *text = world_output(&w, &c);
        assert_string_equal(text, "it runs\n");
    }
    const char *warning = strstr(w.warnings, "not by oarsman-run");
    assert_non_null(warning);
    assert_null(strstr(warning + 1, "not by oarsman-run"));
}

/* ---- a supervisor that is killed during creation ---- */

static int find_supervisor(int dir_fd, const char *id, void *user)
{
    AUTO(free) char *path = xasprintf("%s/conmon.pid", id);
    AUTO(buf_done) struct buf text = BUF_INIT(32);
    int64_t pid;

    if (file_read(dir_fd, path, &text, NULL) < 0 || str_to_i64(buf_str(&text), 2, INT32_MAX, &pid) < 0)
        return 0;
    *(pid_t *)user = (pid_t)pid;
    return 1;
}

static void count_completion(void *user, const struct err *err, const void *result)
{
    (void)result;
    ++*(int *)user;
    if (err)
        print_message("    %s\n", err->msg);
}

static void remove_containers(void)
{
    struct rt_container_list left;

    while ((left = w.rt->containers->ops->list(w.rt->containers, NULL)).len > 0)
        assert_string_equal(world_remove(&w, left.items[0]->id).message, "");
}

FACT(a_supervisor_that_is_killed_at_any_moment_leaks_nothing)
{
    enum { STEPS = 24, STEP_NS = 1500000 };
    AUTO(free) char *bundles = xasprintf("%s/containers", w.run_dir);

    remove_containers();
    for (int step = 0; step < STEPS; step++) {
        const struct timespec moment = { .tv_nsec = (long)step * STEP_NS };
        struct rt_container_config c = world_shell(&w, "killed", "sleep 1000");
        pid_t supervisor = 0;
        int completions = 0;

        (void)w.rt->containers->ops->create(w.rt->containers, &c,
                                            &(struct rt_call){ .done = count_completion, .user = &completions });
        while (!completions && path_each(bundles, find_supervisor, &supervisor, NULL) == 0)
            (void)loop_once(w.loop, 1);
        (void)nanosleep(&moment, NULL);
        if (supervisor)
            (void)kill(supervisor, SIGKILL);
        while (!completions)
            (void)loop_once(w.loop, 1000);
        remove_containers();
        assert_int_equal(world_list(&w).len, 0);
    }
    /* world_done() checks for leaked mounts, cgroups and processes. */
}
