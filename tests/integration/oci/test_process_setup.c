/* SPDX-License-Identifier: Apache-2.0 */
/* A process gets its directory, HOME, program and terminal from the container's final view, and as its own user. */
#include <fcntl.h>
#include <linux/fuse.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/file.h"
#include "fact.h"
#include "init/init.h"
#include "steps.h"

ALL_FACTS(steps_begin, steps_end);

FACT(the_working_directory_is_created_in_a_volume)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    (void)node_file("covered/workspace/src", "a file of the image, below the volume", 0644);
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(pods[i], "pwd; stat -c %u .");

        c.working_dir = "/workspace/src/app";
        c.security.readonly_rootfs = true;
        add_mount(&c,
                  (struct rt_mount){ .container_path = "/workspace", .host_path = node_dir(i ? "work1" : "work0") });
        next_image("covered", NULL);
        assert_string_equal(result_of(&c), "/workspace/src/app\n0\n");
    }
}

/* Serves one empty directory that root may not enter, like NFS with root_squash. */
static _Noreturn void serve_squashed_directory(int fd)
{
    static union {
        struct fuse_in_header header;
        char bytes[FUSE_MIN_READ_BUFFER];
    } in;

    while (read(fd, &in, sizeof(in)) > 0) {
        struct {
            struct fuse_out_header header;
            union {
                struct fuse_attr_out attr;
                struct fuse_init_out init;
                struct fuse_statfs_out statfs;
            };
        } out = { .header = { .len = sizeof(out.header), .unique = in.header.unique } };

        if (in.header.opcode == FUSE_INIT) {
            out.init = (struct fuse_init_out){ .major = 7, .minor = 31, .max_write = 4096 };
            out.header.len += sizeof(out.init);
        } else if (in.header.opcode == FUSE_GETATTR) {
            out.attr.attr = (struct fuse_attr){ .ino = 1, .mode = S_IFDIR | 0700, .nlink = 2, .uid = 1000 };
            out.header.len += sizeof(out.attr);
        } else if (in.header.opcode == FUSE_STATFS) {
            out.header.len += sizeof(out.statfs);
        } else {
            out.header.error = in.header.opcode != FUSE_ACCESS ? -ENOSYS : in.header.uid == 0 ? -EACCES : 0;
        }
        (void)!write(fd, &out, out.header.len);
    }
    _exit(0);
}

FACT(a_working_directory_that_is_closed_to_root_is_entered_as_the_user)
{
    struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    const char *home = node_dir("home");
    const int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    AUTO(free) char *options = xasprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fd);

    if (fd < 0)
        SKIP("this kernel has no FUSE");
    assert_int_equal(mount("home", home, "fuse", 0, options), 0);
    const pid_t server = fork();
    if (server == 0)
        serve_squashed_directory(fd);
    (void)close(fd);
    c.working_dir = "/home/u";
    run_as(&c, 1000);
    add_mount(&c, (struct rt_mount){ .container_path = "/home/u", .host_path = home });
    const struct answer a = world_create(&w, &c), start = world_start(&w, a.id);
    const char *exec = exec_result(a.id, "pwd"), *first = exec_result(a.id, "readlink /proc/1/cwd");
    (void)world_remove(&w, a.id);
    assert_int_equal(umount2(home, MNT_DETACH) | kill(server, SIGKILL), 0);
    assert_int_equal(waitpid(server, NULL, 0), server);
    assert_string_equal(start.message, "");
    assert_string_equal(exec, "/home/u\n");
    assert_string_equal(first, "/home/u\n");
}

FACT(a_command_gets_an_oom_score_of_zero_instead_of_the_agents)
{
    const char *path = "/proc/self/oom_score_adj";
    const struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    AUTO(free) char *own = world_read(path);

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    if (strtol(own, NULL, 10) > 0)
        SKIP("a container cannot get a score below that of this process");
    const struct answer a = started(&c);
    assert_int_equal(file_write_value(AT_FDCWD, path, "7", NULL), 0);
    const char *score = exec_result(a.id, "cat /proc/self/oom_score_adj");
    assert_int_equal(file_write_value(AT_FDCWD, path, own, NULL), 0);
    (void)world_remove(&w, a.id);
    assert_string_equal(score, "0\n");
}

FACT(a_program_is_found_with_the_capabilities_of_the_container)
{
    struct rt_container_config c = script_in(w.pod_id, "");

    if (str_eq(getenv("OARSMAN_TEST_RUNTIME"), "crun"))
        SKIP("crun checks access with the real IDs only");
    (void)node_dir("entry/bin");
    AUTO(buf_done) struct buf program = BUF_INIT(16 * MIB);
    assert_int_equal(file_read(AT_FDCWD, "/bin/busybox", &program, NULL), 0);
    assert_int_equal(
        file_write_atomic(AT_FDCWD, node_path("entry/bin/basename"), program.data, program.len, 0744, 0, NULL), 0);
    c.command = (struct rt_strings){ COMMAND("basename", "/it/ran") };
    run_as(&c, 1000);
    next_image("entry", NULL);
    assert_string_equal(result_of(&c), "ran\n");
    c.name = "without";
    c.security.drop_capabilities = (struct rt_strings){ COMMAND("ALL") };
    next_image("entry", NULL);
    assert_contains(result_of(&c), "failed: ");
}

FACT(home_comes_from_the_passwd_file_that_the_process_sees)
{
    static const struct json_pair empty = { "HOME", "" };
    struct rt_container_config c = script_in(w.pod_id, "echo home=$HOME; exec sleep 1000");

    run_as(&c, 4711);
    c.envs = &empty;
    c.envs_len = 1;
    add_mount(&c, (struct rt_mount){ .container_path = "/etc/passwd",
                                     .host_path = node_file("passwd", "app:x:4711:0::/home/app:/bin/sh\n", 0666) });
    const struct answer a = started(&c);
    assert_true(world_log_holds(&w, a.log_path, "home="));
    AUTO(free) char *log = world_log_text(a.log_path);
    assert_string_equal(log, "home=/home/app\n");
    assert_string_equal(exec_result(a.id, "echo app:x:4711:0::/changed:/bin/sh >/etc/passwd"), "");
    assert_string_equal(exec_result(a.id, "echo $HOME"), "/changed\n");
}

FACT(home_is_the_root_without_a_passwd_entry)
{
    struct rt_container_config c = script_in(w.pod_id, "echo $HOME");

    run_as(&c, 4711);
    assert_string_equal(result_of(&c), "/\n");
    c = script_in(w.pod_id, "echo $HOME");
    node_link("no-passwd/etc/passwd", "/missing");
    next_image("no-passwd", NULL);
    assert_string_equal(result_of(&c), "/\n");
}

FACT(a_user_can_be_in_thousands_of_groups)
{
    static int64_t groups[20000];
    struct rt_container_config c = script_in(w.pod_id, "grep Groups /proc/self/status | wc -w");

    for (size_t i = 0; i < ARRAY_LEN(groups); i++)
        groups[i] = 5000 + (int64_t)i;
    c.security.supplemental_groups = groups;
    c.security.supplemental_groups_len = ARRAY_LEN(groups);
    assert_string_equal(result_of(&c), "20002\n");
}

FACT(an_exec_in_a_user_namespace_gets_a_terminal)
{
    struct rt_container_config c = script_in(userns_pod, "exec sleep 1000");

    run_as(&c, 1000);
    c.tty = true;
    assert_contains(exec_result_with_terminal(started(&c).id, "stat -c '%n %u' $(tty)"), "/dev/pts/1 1000");
}

struct cancelled_exec {
    struct answer start; /* first */
    bool exit_reported;
};

static void on_cancelled_exec_exit(void *user, int exit_code, const struct err *err)
{
    (void)exit_code;
    (void)err;
    ((struct cancelled_exec *)user)->exit_reported = true;
}

static int count_entry(int dir_fd, const char *name, void *count)
{
    (void)dir_fd;
    (void)name;
    ++*(int *)count;
    return 0;
}

static int count_open_fds(void)
{
    int count = 0;

    assert_int_equal(path_each("/proc/self/fd", count_entry, &count, NULL), 0);
    return count;
}

/* A client that disconnects cancels the start, and its session is freed. */
FACT(an_exec_that_is_cancelled_before_its_terminal_arrives_is_hung_up_and_reports_no_exit)
{
    static struct cancelled_exec exec;
    const struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    const struct answer container = started(&c);
    const struct rt_exec_request request = { .container_id = container.id,
                                             .command = { COMMAND("cat") },
                                             .stdin_open = true,
                                             .stdout_open = true,
                                             .tty = true,
                                             .exited = on_cancelled_exec_exit };
    const struct rt_call call = world_call(&exec.start, world_on_nothing);

    (void)exec_result(container.id, "true"); /* The first exec opens a descriptor that stays open. */
    const int fds_before = count_open_fds();
    struct rt_op *op = w.rt->containers->ops->exec(w.rt->containers, &request, &call);
    /* One of the first rounds starts the runtime. Receiving the terminal takes two more. */
    for (int round = 0; round < 4 && count_open_fds() == fds_before; round++)
        (void)loop_once(w.loop, 0);
    assert_true(count_open_fds() > fds_before && !exec.start.done);
    rt_op_cancel(op);
    world_wait(&w, &exec.start);
    assert_int_equal(exec.start.code, -ECANCELED);
    for (const int64_t end = clock_boot_ms() + 30000; count_open_fds() > fds_before; (void)loop_once(w.loop, 20))
        if (clock_boot_ms() > end)
            fail_msg("the command still runs, or its descriptors were leaked");
    assert_false(exec.exit_reported);
}

FACT(the_pid_namespace_belongs_to_the_pods_user_namespace)
{
    struct rt_container_config c = script_in(
        userns_pod,
        "echo $$; cat /proc/1/comm; grep -c ' - proc ' /proc/self/mountinfo; mkdir /c; mount -t proc proc /c && echo mounted");

    c.security.unmasked_proc = true;
    add_capability(&c, "SYS_ADMIN");
    assert_string_equal(result_of(&c), "1\nsh\n1\nmounted\n");
    c = script_in(userns_pod, "wc -c </proc/interrupts; exit 7");
    const struct answer a = world_run(&w, &c);
    AUTO(free) char *log = world_log_text(a.log_path);
    assert_string_equal(log, "0\n");
    assert_int_equal(a.exit_code, 7);
}

FACT(a_failed_execve_is_in_the_containers_log)
{
    struct rt_container_config c = script_in(w.pod_id, "");

    (void)node_file("broken/bin/broken", "\177ELF", 0755);
    c.command = (struct rt_strings){ COMMAND("broken") };
    next_image("broken", NULL);
    const struct answer a = created(&c);
    (void)world_start(&w, a.id);
    (void)world_wait_exit(&w, a.id);
    AUTO(free) char *log = world_log_text(a.log_path);
    assert_contains(log, "xec format error");
}

FACT(a_memory_limit_that_is_too_low_to_start_is_named)
{
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    c.resources.memory_bytes = 16 * KIB;
    assert_contains(result_of(&c), "memory");
}

FACT(the_processors_of_the_agent_are_not_inherited)
{
    struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    cpu_set_t all, one, seen;

    assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
    if (CPU_COUNT(&all) < 2)
        SKIP("needs two CPUs");
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    const struct answer a = started(&c);
    const char *exec = exec_result(a.id, "nproc");
    assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
    assert_int_equal(sched_getaffinity((pid_t)a.pid, sizeof(seen), &seen), 0);
    assert_true(CPU_COUNT(&seen) >= CPU_COUNT(&all));
    AUTO(free) char *count = xasprintf("%d\n", CPU_COUNT(&seen));
    assert_string_equal(exec, count);
}

FACT(the_priorities_of_the_agent_are_not_inherited)
{
    enum { OF_PROCESS = 1, BEST_EFFORT_7 = 2 << 13 | 7 };
    struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    const struct sched_param none = { .sched_priority = 0 };
    const int nice_before = getpriority(PRIO_PROCESS, 0);

    assert_int_equal(setpriority(PRIO_PROCESS, 0, 3) | sched_setscheduler(0, SCHED_BATCH, &none), 0);
    assert_int_equal(syscall(SYS_ioprio_set, OF_PROCESS, 0, BEST_EFFORT_7), 0);
    const struct answer a = started(&c);
    const char *nice_and_policy = exec_result(a.id, "cut -d' ' -f19,41 /proc/1/stat /proc/self/stat");
    assert_int_equal(setpriority(PRIO_PROCESS, 0, nice_before) | sched_setscheduler(0, SCHED_OTHER, &none), 0);
    assert_int_equal(syscall(SYS_ioprio_set, OF_PROCESS, 0, 0), 0);
    assert_string_equal(nice_and_policy, "0 0\n0 0\n");
    assert_int_not_equal(syscall(SYS_ioprio_get, OF_PROCESS, (pid_t)a.pid), BEST_EFFORT_7);
}

/* The test cannot enable a controller, which is a setting of the machine. So it calls the step that follows then. */
FACT(an_exec_can_follow_the_first_process_into_a_child_cgroup)
{
    const char *mount = path_exists("/sys/fs/cgroup/unified") ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";
    struct rt_container_config c = script_in(w.pod_id, "exec sleep 1000");
    static struct init_cgroup cgroup;
    struct err err = ERR_INIT;
    int pidfd;

    const struct answer a = started(&c);
    AUTO(free) char *dir = xasprintf("%s%s/pods/ordinary/%s", mount, w.groups_prefix, a.id);
    AUTO(free) char *procs = xasprintf("%s/cgroup.procs", dir), *child = xasprintf("%s/init.scope", dir);
    AUTO(free) char *child_procs = xasprintf("%s/cgroup.procs", child), *pid = xasprintf("%lld", (long long)a.pid);
    if (!uses_oarsman_run())
        SKIP("only oarsman-run does this");
    if (!path_exists(procs))
        SKIP("needs a cgroup2 mount");
    assert_int_equal(mkdir(child, 0755), 0);
    assert_int_equal(file_write_value(AT_FDCWD, child_procs, pid, NULL), 0);
    assert_int_equal(init_cgroup_open(NULL, procs, NULL, &cgroup, &err), 0);
    assert_false(init_cgroup_has_controllers_enabled(&cgroup));
    assert_int_equal(init_cgroup_follow(&cgroup, (pid_t)a.pid, &err), 0);
    const pid_t command = init_cgroup_fork(&cgroup, 0, &pidfd);
    if (command == 0)
        _exit(pause());
    AUTO(free) char *path = xasprintf("/proc/%d/cgroup", (int)command);
    AUTO(free) char *text = world_read(path);
    assert_true(command > 0 && kill(command, SIGKILL) == 0 && waitpid(command, NULL, 0) == command);
    assert_string_equal(world_remove(&w, a.id).message, "");
    assert_contains(text, "/init.scope\n");
    assert_false(path_exists(dir));
}

FACT(the_handler_runc_means_the_default_runtime)
{
    struct rt_sandbox_config config = world_pod(&w, "handler");

    config.runtime_handler = "runc";
    assert_true(rt_handlers_have(w.rt->handlers, w.rt->handlers_len, "runc"));
    const struct answer pod = world_make_pod(&w, &config);
    struct rt_container_config c = script_in(pod.id, "true");
    AUTO(free) char *path = xasprintf("%s/containers/%s/record.json", w.run_dir, created(&c).id);
    AUTO(free) char *record = world_read(path);
    assert_int_equal(strstr(record, "/oarsman-run\"") != NULL, uses_oarsman_run());
}
