/* SPDX-License-Identifier: Apache-2.0 */
#include "base/proc.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/kernel.h"
#include "fact.h"

static struct loop *loop;
static struct proc p;
static struct proc_exit last;
static int exits;

static void on_exit_seen(struct proc *proc, const struct proc_exit *exit)
{
    (void)proc;
    last = *exit;
    exits++;
}

static void setup(void)
{
    exits = 0;
    assert_int_equal(loop_new(&loop, NULL), 0);
    proc_init(&p, loop, "p", on_exit_seen);
}

static void teardown(void)
{
    proc_done(&p);
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

#define SHELL(script) ((const char *const[]){ "sh", "-c", (script), NULL })
#define SHELL_SPEC(script)                       \
    {                                            \
        .path = "/bin/sh", .argv = SHELL(script) \
    }

/* Starts it as the child "p" and waits for its end. */
static void live(const struct proc_spec *spec, const struct proc_opts *opts)
{
    proc_done(&p);
    proc_init(&p, loop, "p", on_exit_seen);
    assert_int_equal(proc_start(&p, spec, opts, NULL), 0);
    loop_run(loop);
}

/* Runs a spec with proc_run() and returns its stdout without the last newline. */
static const char *output_of(const struct proc_spec *spec)
{
    static char text[8192];
    AUTO(buf_done) struct buf out = BUF_INIT(sizeof(text) - 1);
    struct err err = ERR_INIT;
    if (proc_run(spec, 10000, &out, NULL, &last, &err) < 0)
        fail_msg("%s", err.msg);
    memcpy(text, buf_str(&out), out.len + 1);
    if (out.len && text[out.len - 1] == '\n')
        text[out.len - 1] = '\0';
    return text;
}

FACT(exit_codes_and_signals_are_distinguished)
{
    static const struct {
        const char *script;
        int code, signal;
    } cases[] = {
        { "exit 0", 0, 0 },
        { "exit 3", 3, 0 },
        { "exit 255", 255, 0 },
        { "kill -TERM $$", 128 + SIGTERM, SIGTERM },
        { "kill -KILL $$", 128 + SIGKILL, SIGKILL },
    };
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const struct proc_spec spec = SHELL_SPEC(cases[i / 2].script);
        if (i % 2)
            live(&spec, NULL);
        else
            (void)output_of(&spec);
        assert_int_equal(last.code, cases[i / 2].code);
        assert_int_equal(last.signal, cases[i / 2].signal);
        assert_false(last.timed_out);
    }
    assert_int_equal(exits, ARRAY_LEN(cases));
}

FACT(both_outputs_and_the_input_go_their_ways)
{
    const struct proc_spec spec = SHELL_SPEC("cat; echo complaint >&2");
    AUTO(free) char *input = (char *)xmalloc(300000);
    const struct proc_opts opts = {
        .capture_out = true, .capture_error = true, .input = input, .input_len = 300000, .capture_max_bytes = 400000
    };
    memset(input, 'i', 300000);
    live(&spec, &opts);
    assert_int_equal(p.out.len, 300000);
    assert_memory_equal(p.out.data, input, 300000);
    assert_string_equal(buf_str(&p.error_out), "complaint\n");
}

FACT(a_child_that_does_not_read_its_input_ends_as_it_likes)
{
    const struct proc_spec spec = SHELL_SPEC("exec <&-; exit 4");
    AUTO(free) char *input = (char *)xcalloc(1, 1 << 20);
    live(&spec, &(struct proc_opts){ .input = input, .input_len = 1 << 20 });
    assert_int_equal(last.code, 4);
}

FACT(output_beyond_the_limit_is_dropped_and_does_not_block)
{
    const struct proc_spec spec = SHELL_SPEC("head -c 3000000 /dev/zero | tr '\\0' x; exit 6");
    AUTO(buf_done) struct buf out = BUF_INIT(1000);
    live(&spec, &(struct proc_opts){ .capture_out = true });
    assert_int_equal(last.code, 6);
    assert_int_equal(p.out.len, LIMIT_PROC_CAPTURE_BYTES);
    assert_false(buf_too_large(&p.out));
    assert_int_equal(proc_run(&spec, 10000, &out, NULL, &last, NULL), 0);
    assert_int_equal(last.code, 6);
    assert_int_equal(out.len, 1000);
}

/* The grandchild writes its pid and keeps stdout: the end of the child is the end. */
FACT(a_grandchild_that_keeps_the_pipe_does_not_hold_the_end_up)
{
    const struct proc_spec spec = SHELL_SPEC("sleep 60 & echo $!; exit 5");
    int64_t start_ms = clock_boot_ms(), pid;
    for (int way = 0; way < 2; way++) {
        AUTO(buf_done) struct buf out = BUF_INIT(100);
        if (way == 0) {
            live(&spec, &(struct proc_opts){ .capture_out = true, .capture_error = true });
            buf_puts(&out, buf_str(&p.out));
        } else {
            assert_int_equal(proc_run(&spec, 0, &out, NULL, &last, NULL), 0);
        }
        assert_true(out.len > 1);
        out.data[out.len - 1] = '\0';
        assert_int_equal(str_to_i64(buf_str(&out), 2, INT32_MAX, &pid), 0);
        (void)kill((pid_t)pid, SIGKILL);
        assert_int_equal(last.code, 5);
        assert_true(clock_boot_ms() - start_ms < 30000);
    }
}

FACT(a_deadline_kills)
{
    const struct proc_spec spec = SHELL_SPEC("trap '' TERM; while :; do sleep 1; done");
    for (int way = 0; way < 2; way++) {
        if (way == 0)
            live(&spec, &(struct proc_opts){ .deadline_ms = 30 });
        else
            assert_int_equal(proc_run(&spec, 30, NULL, NULL, &last, NULL), 0);
        assert_true(last.timed_out);
        assert_int_equal(last.signal, SIGKILL);
        last = (struct proc_exit){ 0 };
    }
}

FACT(a_failed_start_names_the_program)
{
#define FDS(...)                    \
    .fds = (const struct proc_fd[]) \
    {                               \
        __VA_ARGS__                 \
    }
    const struct {
        struct proc_spec spec;
        int want;
        const char *msg;
    } cases[] = {
        { { .path = "no-such-program" }, -ENOENT, "no-such-program: not found in PATH (" },
        { { .path = "" }, -EINVAL, "start a program: the program name is empty" },
        { { .path = "bin/sh" }, -EINVAL, "bin/sh: neither absolute nor a plain name" },
        { { .path = "/no/such" }, -ENOENT, "/no/such: execute: No such file or directory" },
        { { .path = "/etc/passwd" }, -EACCES, "/etc/passwd: execute: Permission denied" },
        { { .path = "/bin/sh", .cwd = "/no" }, -ENOENT, "/bin/sh: change to the working directory /no: No such file" },
        { { .path = "/bin/sh", .cgroup_procs = (const char *const[]){ "/no/cgroup.procs", NULL } },
          -ENOENT,
          "/bin/sh: join cgroup /no/cgroup.procs: No such file" },
        { { .path = "/bin/sh", FDS({ 900, 5 }), .fds_len = 1 },
          -EBADF,
          "/bin/sh: pass descriptors (number 5): Bad file" },
        { { .path = "/bin/sh", FDS({ -1, 5 }), .fds_len = 1 }, -EBADF, "descriptor -1 as 5" },
        { { .path = "/bin/sh", FDS({ 0, 5 }, { 1, 5 }), .fds_len = 2 }, -EINVAL, "descriptor 5 is given twice" },
        { { .path = "/bin/sh", .net_ns_fd = 900 }, -EBADF, "/bin/sh: enter network namespace: Bad file descriptor" },
        { { .path = "/bin/sh", .mount_ns_fd = 900 }, -EBADF, "/bin/sh: enter mount namespace: Bad file descriptor" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        assert_int_equal(proc_start(&p, &cases[i].spec, NULL, &err), cases[i].want);
        if (!strstr(err.msg, cases[i].msg))
            fail_msg("%s", err.msg);
        assert_int_equal(proc_run(&cases[i].spec, 0, NULL, NULL, NULL, NULL), cases[i].want);
        assert_false(loop_once(loop, 0));
    }
    assert_int_equal(exits, 0);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* nothing is left to reap */
    assert_int_equal(errno, ECHILD);
}

FACT(a_child_has_the_named_descriptors_and_no_other)
{
    const char *count = "for f in /proc/self/fd/*; do echo -n \"${f##*/} \"; done";
    int fds[2], clutter = open("/dev/null", O_RDONLY); /* without CLOEXEC, as a careless library might */
    struct proc_spec spec = { .path = "/bin/bash", .argv = (const char *const[]){ "bash", "-c", count, NULL } };
    assert_true(clutter >= 0);
    if (access(spec.path, X_OK) < 0)
        SKIP("needs /bin/bash");
    assert_string_equal(output_of(&spec), "0 1 2 3 "); /* 3 is the listing's own */
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    spec.fds = (const struct proc_fd[]){ { fds[0], 40 }, { fds[1], 7 } };
    spec.fds_len = 2;
    assert_string_equal(output_of(&spec), "0 1 2 3 40 7 ");
    (void)close(clutter);
    (void)close(fds[0]);
    (void)close(fds[1]);
}

FACT(only_fixed_kernels_shorten_the_descriptor_table)
{
    static const char *const fixed[] = {
        "5.10.225", "5.15.166-1", "6.1.107", "6.6.48+", "6.6.100", "6.11.0", "10.0.1"
    };
    static const char *const others[] = {
        "", "5.10.224", "5.15.0-200", "6.1.99", "6.2.0", "6.6.47", "6.8.0", "6.10.1"
    };

    for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
        assert_true(kernel_can_shorten_fd_table(fixed[i]));
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_false(kernel_can_shorten_fd_table(others[i]));
}

FACT(a_child_does_not_copy_the_pidfds_of_many_containers)
{
    const struct proc_spec spec = SHELL_SPEC("sed -n 's/^FDSize:.//p' /proc/$$/status");
    int pidfds[600];
    uint64_t ticks;
    struct utsname kernel;

    assert_int_equal(uname(&kernel), 0);
    assert_int_equal(proc_start_time(getpid(), &ticks), 0);
    for (size_t i = 0; i < ARRAY_LEN(pidfds); i++)
        assert_int_equal(proc_open(getpid(), ticks, &pidfds[i]), 0);
    const int table_size = atoi(output_of(&spec));
    for (size_t i = 0; i < ARRAY_LEN(pidfds); i++)
        assert_int_equal(close(pidfds[i]), 0);
    assert_true(table_size > 0);
    assert_int_equal(table_size <= 256, kernel_can_shorten_fd_table(kernel.release));
}

/* Each source lies where another has to go. */
FACT(descriptors_may_swap_places)
{
    AUTO(close) int low = open(fact_file("low", ""), O_WRONLY | O_CLOEXEC);
    AUTO(close) int high = open(fact_file("high", ""), O_WRONLY | O_CLOEXEC);
    assert_true(low < high);
    AUTO(free) char *script = xasprintf("printf L >&%d; printf H >&%d", high, low);
    const struct proc_spec spec = {
        .path = "/bin/bash", /* numbers of two digits */
        .argv = (const char *const[]){ "bash", "-c", script, NULL },
        .fds = (const struct proc_fd[]){ { low, high }, { high, low }, { low, 0 } },
        .fds_len = 3,
    };
    assert_string_equal(output_of(&spec), "");
    assert_int_equal(last.code, 0);
    fact_file_says("low", "L");
    fact_file_says("high", "H");
}

static void ours(int signum)
{
    (void)signum;
}

FACT(signals_are_as_after_boot_and_ours_unchanged)
{
    const struct proc_spec spec = SHELL_SPEC("grep -E 'SigBlk|SigIgn' /proc/self/status | cut -f2 | sort -u");
    sigset_t blocked, now;
    (void)signal(SIGUSR2, ours);
    (void)signal(SIGPIPE, SIG_IGN);
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    assert_int_equal(sigprocmask(SIG_BLOCK, &blocked, NULL), 0);
    assert_string_equal(output_of(&spec), "0000000000000000");
    assert_int_equal(sigprocmask(SIG_UNBLOCK, &blocked, &now), 0);
    assert_true(sigismember(&now, SIGTERM));
    assert_false(sigismember(&now, SIGUSR1));
    assert_ptr_equal(signal(SIGUSR2, SIG_DFL), ours);
}

FACT(a_child_follows_its_spec)
{
    const char *env_of_two[] = { "A=1", "B=two words", NULL };
    const char *session = "set -- $(cat /proc/$$/stat); [ $6 = $$ ] && echo own || echo shared";
    const struct {
        struct proc_spec spec;
        const char *says;
    } cases[] = {
        { SHELL_SPEC("pwd"), "/" },
        { { .path = "/bin/sh", .argv = SHELL("pwd"), .cwd = "/usr" }, "/usr" },
        { { .path = "env", .argv = (const char *const[]){ "env", NULL }, .env = env_of_two }, "A=1\nB=two words" },
        { SHELL_SPEC(session), "shared" },
        { { .path = "/bin/sh", .argv = SHELL(session), .new_session = true }, "own" },
        { { .path = "/bin/sh",
            .argv = SHELL("ulimit -v; ulimit -t; ulimit -f"),
            .limit_as_bytes = 512 * MIB,
            .limit_cpu_s = 7,
            .limit_fsize_bytes = 1 * MIB },
          "524288\n7\n2048" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(output_of(&cases[i].spec), cases[i].says);
    const struct proc_spec bare = { .path = "env", .argv = (const char *const[]){ "env", NULL } };
    assert_true(str_has_prefix(output_of(&bare), "PATH=") && !strchr(output_of(&bare), '\n'));
}

FACT(a_cgroup_is_joined_by_writing_zero)
{
    const char *const procs[] = { fact_file("cgroup.procs", ""), NULL };
    const struct proc_spec spec = { .path = "/bin/true", .cgroup_procs = procs };
    assert_int_equal(proc_run(&spec, 0, NULL, NULL, NULL, NULL), 0);
    fact_file_says("cgroup.procs", "0");
}

FACT(a_dead_parent_takes_the_child_along)
{
    struct proc_spec spec = SHELL_SPEC("kill -9 $PPID; exec sleep 10");
    int64_t start_ms = clock_boot_ms();
    int fds[2], status;
    char text[16];
    spec.death_signal = SIGKILL;
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        spec.fds = (const struct proc_fd[]){ { fds[1], 1 } };
        spec.fds_len = 1;
        (void)proc_run(&spec, 0, NULL, NULL, NULL, NULL);
        _exit(0);
    }
    (void)close(fds[1]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(read(fds[0], text, sizeof(text)), 0); /* end of file: no process holds the other end */
    assert_true(clock_boot_ms() - start_ms < 8000);
    (void)close(fds[0]);
}

FACT(rights_are_given_up)
{
    struct proc_spec spec =
        SHELL_SPEC("id -u; id -g; id -G; grep -E 'Cap|NoNew' /proc/self/status | cut -f2 | sort -u");
    if (geteuid() != 0)
        SKIP("needs root");
    spec.set_ids = true;
    spec.uid = 65534;
    spec.gid = 65533;
    spec.drop_all_caps = true;
    assert_string_equal(output_of(&spec), "65534\n65533\n65533\n0000000000000000\n1");
    spec.set_ids = false;
    assert_string_equal(output_of(&spec), "0\n0\n0\n0000000000000000\n1");
    spec.drop_all_caps = false;
    spec.set_ids = true;
    spec.death_signal = SIGKILL; /* set after the ids, which would clear it */
    output_of(&spec);
    assert_int_equal(last.code, 0);
}

static int make_namespaces(void *arg)
{
    int *fds = (int *)arg;
    if (unshare(CLONE_NEWNET | CLONE_NEWNS) < 0)
        return -errno;
    fds[0] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    fds[1] = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    return getpid();
}

/* "net:[1] mnt:[2]" of these two descriptors or paths. */
static const char *view(const char *net_path, const char *mount_path)
{
    static char text[2][128];
    static int next;
    struct stat net, mount;
    assert_int_equal(stat(net_path, &net) | stat(mount_path, &mount), 0);
    next = !next;
    (void)snprintf(text[next], sizeof(text[0]), "net:[%lu]\nmnt:[%lu]", (unsigned long)net.st_ino,
                   (unsigned long)mount.st_ino);
    return text[next];
}

FACT(another_process_s_view_can_be_made_and_entered)
{
    struct proc_spec spec = SHELL_SPEC("readlink /proc/self/ns/net /proc/self/ns/mnt");
    const char *before = view("/proc/self/ns/net", "/proc/self/ns/mnt");
    int fds[2] = { -1, -1 }, result = 0;
    if (geteuid() != 0)
        SKIP("needs root");
    assert_int_equal(proc_call(make_namespaces, fds, &result, NULL), 0);
    assert_true(result > 0 && result != getpid());
    assert_string_equal(view("/proc/self/ns/net", "/proc/self/ns/mnt"), before); /* ours have not changed */
    AUTO(free) char *net = xasprintf("/proc/self/fd/%d", fds[0]), *mount = xasprintf("/proc/self/fd/%d", fds[1]);
    spec.net_ns_fd = fds[0];
    spec.mount_ns_fd = fds[1];
    assert_string_equal(output_of(&spec), view(net, mount));
    (void)close(fds[0]);
    (void)close(fds[1]);
}

struct joined {
    int user_fd;
    char ids[64], groups[64];
    struct stat file; /* that belongs to root outside */
};

static void read_ids(const char *path, char text[64])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, 63);
    text[len > 0 ? len : 0] = '\0';
    (void)close(fd);
}

static int join_user_ns(void *arg)
{
    struct joined *j = arg;
    if (setns(j->user_fd, CLONE_NEWUSER) < 0)
        return -errno;
    read_ids("/proc/self/uid_map", j->ids);
    read_ids("/proc/self/gid_map", j->groups);
    return stat("/", &j->file) < 0 ? -errno : 0;
}

FACT(a_user_namespace_has_the_ids_it_was_made_with)
{
    struct joined j = { .user_fd = -1 };
    struct err err = ERR_INIT;
    int result = 0;
    if (geteuid() != 0)
        SKIP("needs root");
    if (proc_user_ns(131072, 65536, &j.user_fd, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(proc_call(join_user_ns, &j, &result, NULL), 0);
    assert_int_equal(result, 0);
    assert_string_equal(j.ids, "         0     131072      65536\n");
    assert_string_equal(j.groups, j.ids);
    assert_int_equal(j.file.st_uid, 65534);
    (void)close(j.user_fd);
    assert_int_equal(proc_user_ns(UINT32_MAX, 2, &j.user_fd, &err), -EINVAL); /* ids that there are not */
    assert_non_null(strstr(err.msg, "uid_map: Invalid argument"));
}

static int die(void *arg)
{
    (void)arg;
    (void)kill(getpid(), SIGKILL);
    return 0;
}

FACT(a_call_whose_process_is_killed_fails)
{
    int result = 0;
    assert_int_equal(proc_call(die, NULL, &result, NULL), 0);
    assert_int_equal(result, -ECHILD);
}

FACT(a_running_child_let_go_is_killed_and_reaped_without_a_call)
{
    const struct proc_spec spec = SHELL_SPEC("exec sleep 60");
    assert_int_equal(proc_start(&p, &spec, &(struct proc_opts){ .capture_out = true, .deadline_ms = 60000 }, NULL), 0);
    pid_t pid = p.pid;
    assert_int_equal(kill(pid, 0), 0);
    proc_done(&p);
    proc_done(&p);
    loop_run(loop);
    assert_int_equal(exits, 0);
    assert_int_equal(kill(pid, 0), -1);
}

FACT(a_child_that_outlives_its_owner_comes_to_its_own_end)
{
    AUTO(free) char *script = xasprintf("sleep 0.1; echo whole >%s", fact_path("end"));
    const struct proc_spec spec = SHELL_SPEC(script);
    assert_int_equal(proc_start(&p, &spec, &(struct proc_opts){ .outlives_owner = true }, NULL), 0);
    proc_done(&p);
    loop_run(loop);
    fact_file_says("end", "whole\n");
}

static void free_owner(struct proc *proc, const struct proc_exit *exit)
{
    on_exit_seen(proc, exit);
    proc_done(proc);
    free(proc);
}

FACT(the_owner_may_free_itself_in_its_callback)
{
    const struct proc_spec spec = SHELL_SPEC("echo x; exit 2");
    const struct proc_opts opts = { .capture_out = true, .deadline_ms = 60000 };
    struct proc *owned = NEW(struct proc);
    proc_init(owned, loop, "p", free_owner);
    assert_int_equal(proc_start(owned, &spec, &opts, NULL), 0);
    loop_run(loop);
    assert_int_equal(exits, 1);
    assert_int_equal(last.code, 2);
}

FACT(a_signal_reaches_only_a_running_child)
{
    const struct proc_spec spec = SHELL_SPEC("exec sleep 60");
    proc_kill(&p, SIGTERM); /* not started: nothing */
    assert_int_equal(proc_start(&p, &spec, NULL, NULL), 0);
    assert_int_equal(proc_start(&p, &spec, NULL, NULL), -EBUSY);
    proc_kill(&p, SIGTERM);
    loop_run(loop);
    assert_int_equal(last.signal, SIGTERM);
    assert_int_equal(exits, 1);
    proc_kill(&p, SIGTERM);
}

FACT(many_children_at_once)
{
    enum { CHILDREN = 60 };
    const struct proc_spec spec = SHELL_SPEC("echo out; echo err >&2");
    const struct proc_opts opts = { .capture_out = true, .capture_error = true, .deadline_ms = 50000 };
    static struct proc procs[CHILDREN];
    for (int i = 0; i < CHILDREN; i++) {
        proc_init(&procs[i], loop, "p", on_exit_seen);
        assert_int_equal(proc_start(&procs[i], &spec, &opts, NULL), 0);
    }
    loop_run(loop);
    assert_int_equal(exits, CHILDREN);
    for (int i = 0; i < CHILDREN; i++) {
        assert_string_equal(buf_str(&procs[i].out), "out\n");
        assert_string_equal(buf_str(&procs[i].error_out), "err\n");
        proc_done(&procs[i]);
    }
}

FACT(start_times_are_those_of_the_kernel)
{
    uint64_t self = 0, init = 0;
    assert_int_equal(prctl(PR_SET_NAME, "a) b (c", 0, 0, 0), 0); /* a name made to mislead */
    assert_int_equal(proc_start_time(getpid(), &self), 0);
    assert_int_equal(proc_start_time(1, &init), 0);
    assert_true(self > init);
    assert_true(self <= (uint64_t)(clock_boot_ns() / (NS_PER_S / sysconf(_SC_CLK_TCK))));
    assert_int_equal(proc_start_time(INT32_MAX, &self), -ESRCH);
}

static int open_fds(void)
{
    int n = 0;
    for (int fd = 0; fd < 256; fd++)
        n += fcntl(fd, F_GETFD) >= 0;
    return n;
}

/* With room for 0, 1, 2 … further descriptors, until there are enough: each call works or returns an error, and
 * leaves nothing. */
FACT(running_out_of_descriptors_leaves_nothing_behind)
{
    const struct proc_spec spec = SHELL_SPEC("echo out");
    const int before = open_fds();
    struct rlimit limit, low;
    int successes = 0;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    for (rlim_t room = 3; room < 40 && successes < 3; room++) {
        AUTO(buf_done) struct buf out = BUF_INIT(100), error_out = BUF_INIT(100);
        struct err err = ERR_INIT;
        int r;
        low = (struct rlimit){ .rlim_cur = room, .rlim_max = limit.rlim_max };
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
        r = proc_run(&spec, 10000, &out, &error_out, &last, &err);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
        if (r == 0)
            assert_string_equal(buf_str(&out), "out\n");
        else if (r < 0)
            assert_true(r == -EMFILE || r == -EINVAL);
        successes += r == 0;
        assert_int_equal(err.msg[0] != '\0', r < 0);
        assert_int_equal(open_fds(), before);
        assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    }
    assert_int_equal(successes, 3);
}

FACT(discarded_pipes_are_limited_for_each_owner)
{
    AUTO(loop_free) struct loop *own = NULL;
    int ends[LIMIT_PROC_DISCARDS_EACH + 2][2];

    assert_int_equal(loop_new(&own, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        assert_int_equal(pipe2(ends[i], O_CLOEXEC | O_NONBLOCK), 0);
        proc_discard(own, ends[i][0], i <= LIMIT_PROC_DISCARDS_EACH ? "greedy" : "other");
        assert_int_equal(write(ends[i][1], "x", 1), i == LIMIT_PROC_DISCARDS_EACH ? -1 : 1);
    }
    for (size_t i = 0; i < ARRAY_LEN(ends); i++)
        (void)close(ends[i][1]);
    loop_run(own); /* It returns when every pipe has been read to its end. */
}
