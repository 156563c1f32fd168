/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proc_child.c - the one place that makes a process: the clone, the plan of a child, its steps from clone to exec, and
 * functions that run in another process.
 *
 * The child shares our memory and our thread stands still until it has executed another program or ended (CLONE_VM and
 * CLONE_VFORK, as posix_spawn does): no page table is copied, which is most of the price of a fork in a large process,
 * and the child answers by writing to memory. It has a stack of its own. All signals are blocked meanwhile: a handler
 * must not run in a process that has our memory but another identity.
 */
#include "base/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/close_range.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/capabilities.h"
#include "base/err.h"
#include "base/file.h"
#include "base/kernel.h"
#include "base/mem.h"
#include "base/program.h"
#include "base/sanitizer.h"
#include "base/str.h"
#include "loop_impl.h"

#if ADDRESS_SANITIZED
#include <sanitizer/asan_interface.h>
#endif

#define STACK_BYTES 65536u
#define STAND_IN_S  10 /* it ends by itself if it is not killed */

static pid_t clone_on(char *stack, int (*entry)(void *arg), void *arg, int flags, int *ret_pidfd)
{
    sigset_t all, before;
    int pidfd = -1, errnum;
    pid_t pid;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    pid = clone(entry, stack + STACK_BYTES, CLONE_VM | CLONE_PIDFD | SIGCHLD | flags, arg, &pidfd);
    errnum = errno;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    errno = errnum;
    if (pid >= 0)
        *ret_pidfd = pidfd;
    return pid;
}

static char *stack_new(void)
{
    char *stack =
        (char *)mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);

    return stack == (char *)MAP_FAILED ? NULL : stack;
}

static void stack_free(char *stack)
{
#if ADDRESS_SANITIZED
    /* A child that executes a program never unwinds. Its red zones would hit the next mapping at this address. */
    __asan_unpoison_memory_region(stack, STACK_BYTES);
#endif
    (void)munmap(stack, STACK_BYTES);
}

static pid_t proc_clone(int (*entry)(void *arg), void *arg, int *ret_pidfd)
{
    char *stack = stack_new();
    int errnum;
    pid_t pid;

    if (!stack)
        return -1;
    pid = clone_on(stack, entry, arg, CLONE_VFORK | CLONE_FILES, ret_pidfd);
    errnum = errno;
    stack_free(stack);
    errno = errnum;
    return pid;
}

/* Collects a child that ends at once; closes pidfd. */
static void proc_wait_gone(int pidfd)
{
    siginfo_t info;

    while (waitid(P_PIDFD, (id_t)pidfd, &info, WEXITED) < 0 && errno == EINTR)
        ;
    (void)close(pidfd);
}

/* It writes no memory: a thread of ours, whose thread-local variables are its own too, goes on beside it. */
static int wait_to_be_killed(void *arg)
{
    struct timespec longest = { .tv_sec = STAND_IN_S };

    (void)arg;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    (void)syscall(SYS_ppoll, NULL, 0, &longest, NULL, 0);
    return 0;
}

/* Calls fn while a process that does nothing stands in new namespaces (flags). Returns what fn does, or -errno. */
static int proc_stand_in(int flags, int (*fn)(pid_t pid, void *arg), void *arg, struct err *err)
{
    char *stack = stack_new();
    int pidfd = -1;
    pid_t pid = stack ? clone_on(stack, wait_to_be_killed, NULL, flags, &pidfd) : -1;
    int r = pid < 0 ? err_errno(err, errno, "clone") : fn(pid, arg);

    if (pid >= 0) {
        (void)syscall(SYS_pidfd_send_signal, pidfd, SIGKILL, NULL, 0);
        proc_wait_gone(pidfd);
    }
    if (stack)
        stack_free(stack);
    return r;
}

/* The child's steps, in order. One that fails ends the child, and is named in the error of the
 * start. */
enum proc_step {
    PROC_STEP_FD_TABLE,
    PROC_STEP_SIGNALS,
    PROC_STEP_SESSION,
    PROC_STEP_CGROUP,
    PROC_STEP_NET_NS,
    PROC_STEP_MOUNT_NS,
    PROC_STEP_PROC,
    PROC_STEP_FDS,
    PROC_STEP_TERMINAL,
    PROC_STEP_CWD,
    PROC_STEP_LIMITS,
    PROC_STEP_BOUNDING_SET,
    PROC_STEP_IDS,
    PROC_STEP_CAPS,
    PROC_STEP_DEATH_SIGNAL,
    PROC_STEP_EXEC,
    PROC_STEP_NR,
};

struct proc_plan_fd {
    int from;     /* in the parent, later moved out of the targets' way */
    int child_fd; /* target; the array is sorted by it, ascending, no number twice */
};

struct proc_plan_limit {
    int resource;
    struct rlimit value;
};

/* Everything between clone and exec, computed before: the child only reads it, but for failed_* and
 * fds[].from. */
struct proc_plan {
    const struct proc_spec *spec;
    char *path; /* absolute */
    const char *const *argv;
    const char *const *env;
    char *path_variable; /* "PATH=…" of the minimal environment */
    const char *minimal_env[2];
    const char *own_argv[2];
    struct proc_plan_fd *fds;
    size_t fds_len;
    unsigned fd_table_end; /* The child copies only the descriptors below this number. */
    int null_fd;           /* -1: not needed */
    struct proc_plan_limit limits[3];
    size_t limits_len;
    pid_t parent;               /* getpid() of the parent, to notice its death before the death signal was set */
    enum proc_step failed_step; /* written by the child */
    int failed_errno;           /* 0: exec succeeded */
    size_t failed_index;        /* of the cgroup or descriptor */
};

/* ---- the plan: a spec turned into all that the child needs, so that it computes nothing ---- */

static int proc_plan_find_program(const char *name, char **ret_path, struct err *err)
{
    if (str_empty(name))
        return err_set(err, -EINVAL, "start a program: the program name is empty");
    if (name[0] == '/') {
        *ret_path = xstrdup(name);
        return 0;
    }
    if (strchr(name, '/'))
        return err_set(err, -EINVAL, "%s: neither absolute nor a plain name", name);
    return program_find(name, NULL, ret_path, err);
}

static int compare_fds(const void *a, const void *b)
{
    const struct proc_plan_fd *x = (const struct proc_plan_fd *)a, *y = (const struct proc_plan_fd *)b;

    return (x->child_fd > y->child_fd) - (x->child_fd < y->child_fd);
}

static bool fd_named(const struct proc_plan *plan, int child_fd)
{
    for (size_t i = 0; i < plan->fds_len; i++) {
        if (plan->fds[i].child_fd == child_fd)
            return true;
    }
    return false;
}

static int add_fd(struct proc_plan *plan, int from, int child_fd, struct err *err)
{
    if (from < 0 || child_fd < 0)
        return err_set(err, -EBADF, "%s: cannot pass descriptor %d as %d", plan->path, from, child_fd);
    if (fd_named(plan, child_fd))
        return err_set(err, -EINVAL, "%s: descriptor %d is given twice", plan->path, child_fd);
    plan->fds[plan->fds_len++] = (struct proc_plan_fd){ .from = from, .child_fd = child_fd };
    return 0;
}

static int plan_fds(struct proc_plan *plan, const struct proc_spec *spec, const int std[3], struct err *err)
{
    int r = 0;

    plan->fds = (struct proc_plan_fd *)xcalloc(spec->fds_len + 3, sizeof(*plan->fds));
    for (int fd = 0; fd < 3 && r == 0; fd++) {
        if (std[fd] >= 0)
            r = add_fd(plan, std[fd], fd, err);
    }
    for (size_t i = 0; i < spec->fds_len && r == 0; i++)
        r = add_fd(plan, spec->fds[i].fd, spec->fds[i].child_fd, err);
    for (int fd = 0; fd < 3 && r == 0; fd++) {
        if (fd_named(plan, fd))
            continue;
        if (plan->null_fd < 0)
            plan->null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
        if (plan->null_fd < 0)
            return err_errno(err, errno, "/dev/null");
        r = add_fd(plan, plan->null_fd, fd, err);
    }
    qsort(plan->fds, plan->fds_len, sizeof(*plan->fds), compare_fds);
    return r;
}

static unsigned find_fd_table_end(const struct proc_plan *plan)
{
    int highest = plan->spec->net_ns_fd > plan->spec->mount_ns_fd ? plan->spec->net_ns_fd : plan->spec->mount_ns_fd;
    struct utsname kernel;

    if (uname(&kernel) < 0 || !kernel_can_shorten_fd_table(kernel.release))
        return INT_MAX;
    for (size_t i = 0; i < plan->fds_len; i++)
        highest = plan->fds[i].from > highest ? plan->fds[i].from : highest;
    return (unsigned)highest + 1;
}

static void plan_limits(struct proc_plan *plan, const struct proc_spec *spec)
{
    const struct {
        int resource;
        uint64_t value;
    } wanted[] = {
        { RLIMIT_AS, spec->limit_as_bytes },
        { RLIMIT_CPU, spec->limit_cpu_s },
        { RLIMIT_FSIZE, spec->limit_fsize_bytes },
    };

    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        if (!wanted[i].value)
            continue;
        plan->limits[plan->limits_len++] = (struct proc_plan_limit){
            .resource = wanted[i].resource,
            .value = { .rlim_cur = wanted[i].value, .rlim_max = wanted[i].value },
        };
    }
}

/* std: descriptors for 0..2 in the parent, -1: by spec->fds, else /dev/null. */
static int proc_plan_init(struct proc_plan *plan, const struct proc_spec *spec, const int std[3], struct err *err)
{
    int r;

    *plan = (struct proc_plan){ .spec = spec, .null_fd = -1, .parent = getpid() };
    r = proc_plan_find_program(spec->path, &plan->path, err);
    if (r == 0)
        r = plan_fds(plan, spec, std, err);
    if (r < 0)
        return r;
    plan->fd_table_end = find_fd_table_end(plan);
    plan_limits(plan, spec);
    plan->own_argv[0] = spec->path;
    plan->argv = spec->argv && spec->argv[0] ? spec->argv : plan->own_argv;
    if (spec->env) {
        plan->env = spec->env;
    } else {
        plan->path_variable = xasprintf("PATH=%s", program_search_path());
        plan->minimal_env[0] = plan->path_variable;
        plan->env = plan->minimal_env;
    }
    return 0;
}

static void proc_plan_done(struct proc_plan *plan)
{
    free(plan->path);
    free(plan->path_variable);
    free(plan->fds);
    if (plan->null_fd >= 0)
        (void)close(plan->null_fd);
    *plan = (struct proc_plan){ .null_fd = -1 };
}

/*
 * ---- the child's steps, from clone to exec ----
 *
 * The child reports a failure by writing it into the plan. The price of shared memory are rules for everything below
 * child_main(): no allocation, no stdio, no lock, nothing of libc that keeps state; credentials by raw system calls,
 * because libc's would change those of our threads.
 */

/* The child starts with the parent's descriptor table, which has an entry for each pod. This step must come first: it
 * gives the child its own copy. */
static int step_fd_table(struct proc_plan *plan)
{
    return (int)syscall(SYS_close_range, plan->fd_table_end, ~0u, CLOSE_RANGE_UNSHARE);
}

/* Handlers are ours, not the child's; ignored signals (SIGPIPE) would stay ignored through the
 * exec. The kernel's own call, because libc's (and a sanitizer's above it) may keep books in the
 * memory that we share. */
static int step_signals(struct proc_plan *plan)
{
    static const uint64_t standard[8]; /* a kernel's struct sigaction: SIG_DFL, no flags, no mask */
    const uint64_t none = 0;

    (void)plan;
    for (int signum = 1; signum < _NSIG; signum++) /* KILL and STOP refuse, and need none */
        (void)syscall(SYS_rt_sigaction, signum, standard, NULL, sizeof(none));
    return (int)syscall(SYS_rt_sigprocmask, SIG_SETMASK, &none, NULL, sizeof(none));
}

static int step_session(struct proc_plan *plan)
{
    return plan->spec->new_session && setsid() < 0 ? -1 : 0;
}

static int step_cgroup(struct proc_plan *plan)
{
    const char *const *paths = plan->spec->cgroup_procs;

    for (size_t i = 0; paths && paths[i]; i++) {
        int fd = open(paths[i], O_WRONLY | O_CLOEXEC);

        plan->failed_index = i;
        if (fd < 0 || write(fd, "0", 1) != 1)
            return -1;
        (void)close(fd);
    }
    return 0;
}

static int step_net_ns(struct proc_plan *plan)
{
    return plan->spec->net_ns_fd > 0 ? setns(plan->spec->net_ns_fd, CLONE_NEWNET) : 0;
}

static int step_mount_ns(struct proc_plan *plan)
{
    return plan->spec->mount_ns_fd > 0 ? setns(plan->spec->mount_ns_fd, CLONE_NEWNS) : 0;
}

static int step_proc(struct proc_plan *plan)
{
    if (!plan->spec->mount_proc)
        return 0;
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return -1;
    return mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL);
}

/* Two rounds: first every source that lies among the targets moves above them, then each goes to
 * its place. All other descriptors are closed. */
static int step_fds(struct proc_plan *plan)
{
    int above = plan->fds[plan->fds_len - 1].child_fd + 1;
    unsigned next = 0;

    for (size_t i = 0; i < plan->fds_len; i++) {
        struct proc_plan_fd *fd = &plan->fds[i];

        plan->failed_index = i;
        if (fd->from < above)
            fd->from = fcntl(fd->from, F_DUPFD_CLOEXEC, above);
        if (fd->from < 0)
            return -1;
    }
    for (size_t i = 0; i < plan->fds_len; i++) {
        unsigned target = (unsigned)plan->fds[i].child_fd;

        plan->failed_index = i;
        if (dup2(plan->fds[i].from, (int)target) < 0)
            return -1;
        if (target > next && syscall(SYS_close_range, next, target - 1, 0) < 0)
            return -1;
        next = target + 1;
    }
    return (int)syscall(SYS_close_range, next, ~0u, 0);
}

static int step_terminal(struct proc_plan *plan)
{
    return plan->spec->terminal ? ioctl(0, TIOCSCTTY, 0) : 0;
}

static int step_cwd(struct proc_plan *plan)
{
    return chdir(plan->spec->cwd ? plan->spec->cwd : "/");
}

static int step_limits(struct proc_plan *plan)
{
    for (size_t i = 0; i < plan->limits_len; i++) {
        if (setrlimit(plan->limits[i].resource, &plan->limits[i].value) < 0)
            return -1;
    }
    return 0;
}

/* Needs CAP_SETPCAP, so it comes before the ids change. Without that capability, no_new_privs
 * alone prevents gaining more. */
static int step_bounding_set(struct proc_plan *plan)
{
    if (!plan->spec->drop_all_caps)
        return 0;
    return capabilities_limit_bounding_set(0) < 0 && errno != EPERM ? -1 : 0;
}

static int step_ids(struct proc_plan *plan)
{
    uid_t uid = plan->spec->uid;
    gid_t gid = plan->spec->gid;

    if (!plan->spec->set_ids)
        return 0;
    if (syscall(SYS_setgroups, 0, NULL) < 0 || syscall(SYS_setresgid, gid, gid, gid) < 0)
        return -1;
    return (int)syscall(SYS_setresuid, uid, uid, uid);
}

static int step_caps(struct proc_plan *plan)
{
    if (!plan->spec->drop_all_caps)
        return 0;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -1 : capabilities_set(0, 0);
}

/* After the ids, whose change clears it. A parent that died before is seen by its pid. */
static int step_death_signal(struct proc_plan *plan)
{
    if (!plan->spec->death_signal)
        return 0;
    if (prctl(PR_SET_PDEATHSIG, plan->spec->death_signal, 0, 0, 0) < 0)
        return -1;
    if (getppid() != plan->parent) {
        errno = ESRCH;
        return -1;
    }
    return 0;
}

static int step_exec(struct proc_plan *plan)
{
    return execve(plan->path, (char *const *)plan->argv, (char *const *)plan->env);
}

static const struct {
    int (*run)(struct proc_plan *plan);
    const char *name;
} steps[PROC_STEP_NR] = {
    [PROC_STEP_FD_TABLE] = { step_fd_table, "copy descriptors" },
    [PROC_STEP_SIGNALS] = { step_signals, "reset signals" },
    [PROC_STEP_SESSION] = { step_session, "new session" },
    [PROC_STEP_CGROUP] = { step_cgroup, "join cgroup" },
    [PROC_STEP_NET_NS] = { step_net_ns, "enter network namespace" },
    [PROC_STEP_MOUNT_NS] = { step_mount_ns, "enter mount namespace" },
    [PROC_STEP_PROC] = { step_proc, "mount /proc" },
    [PROC_STEP_FDS] = { step_fds, "pass descriptors" },
    [PROC_STEP_TERMINAL] = { step_terminal, "set the controlling terminal" },
    [PROC_STEP_CWD] = { step_cwd, "change to the working directory" },
    [PROC_STEP_LIMITS] = { step_limits, "set resource limits" },
    [PROC_STEP_BOUNDING_SET] = { step_bounding_set, "drop the bounding set" },
    [PROC_STEP_IDS] = { step_ids, "change user and group" },
    [PROC_STEP_CAPS] = { step_caps, "drop capabilities" },
    [PROC_STEP_DEATH_SIGNAL] = { step_death_signal, "set the death signal" },
    [PROC_STEP_EXEC] = { step_exec, "execute" },
};

static int child_main(void *arg)
{
    struct proc_plan *plan = (struct proc_plan *)arg;

    for (enum proc_step step = 0; step < PROC_STEP_NR; step++) {
        if (steps[step].run(plan) < 0) {
            plan->failed_errno = errno;
            plan->failed_step = step;
            break;
        }
    }
    return 127; /* clone() ends the child with this exit status. */
}

static int proc_child_report(const struct proc_plan *plan, struct err *err)
{
    enum proc_step step = plan->failed_step;

    if (step == PROC_STEP_CGROUP)
        return err_errno(err, plan->failed_errno, "%s: %s %s", plan->path, steps[step].name,
                         plan->spec->cgroup_procs[plan->failed_index]);
    if (step == PROC_STEP_FDS)
        return err_errno(err, plan->failed_errno, "%s: %s (number %d)", plan->path, steps[step].name,
                         plan->fds[plan->failed_index].child_fd);
    if (step == PROC_STEP_CWD)
        return err_errno(err, plan->failed_errno, "%s: %s %s", plan->path, steps[step].name,
                         plan->spec->cwd ? plan->spec->cwd : "/");
    return err_errno(err, plan->failed_errno, "%s: %s", plan->path, steps[step].name);
}

int proc_child_start(const struct proc_spec *spec, const int std[3], pid_t *ret_pid, int *ret_pidfd, struct err *err)
{
    struct proc_plan plan;
    int pidfd = -1, r = proc_plan_init(&plan, spec, std, err);

    if (r == 0) {
        pid_t pid = proc_clone(child_main, &plan, &pidfd);
        if (pid < 0) {
            r = err_errno(err, errno, "%s: clone", plan.path);
        } else if (plan.failed_errno) {
            proc_wait_gone(pidfd);
            r = proc_child_report(&plan, err);
        } else {
            *ret_pid = pid;
            *ret_pidfd = pidfd;
        }
    }
    proc_plan_done(&plan);
    return r;
}

/*
 * ---- a few system calls made by another process, as a function call ----
 *
 * The child shares memory and descriptors with us, so fn writes its results directly, and a descriptor that it opens is
 * ours; changes of its namespaces, working directory or credentials end with it.
 */

struct call {
    int (*fn)(void *arg);
    void *arg;
    int result;
};

static int proc_call_child(void *arg)
{
    struct call *call = (struct call *)arg;

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0); /* half done is better than done behind a successor's back */
    call->result = call->fn(call->arg);
    return 0; /* clone() ends the child */
}

int proc_call(int (*fn)(void *arg), void *arg, int *ret_result, struct err *err)
{
    struct call call = { .fn = fn, .arg = arg, .result = -ECHILD }; /* kept by a killed child */
    int pidfd = -1;

    if (proc_clone(proc_call_child, &call, &pidfd) < 0)
        return err_errno(err, errno, "clone");
    proc_wait_gone(pidfd);
    *ret_result = call.result;
    return 0;
}

/* ---- a user namespace: only a process outside can write its id maps ---- */

struct user_ns {
    uint32_t first, len;
    int fd;
    struct err *err;
};

static int write_ids(pid_t pid, const char *map, const struct user_ns *ns)
{
    char path[64], line[64];

    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, map);
    (void)snprintf(line, sizeof(line), "0 %u %u", ns->first, ns->len);
    return file_write_value(AT_FDCWD, path, line, ns->err);
}

static int fill_user_ns(pid_t pid, void *arg)
{
    struct user_ns *ns = arg;
    char path[64];
    int r = write_ids(pid, "uid_map", ns);

    if (r == 0)
        r = write_ids(pid, "gid_map", ns);
    if (r < 0)
        return r;
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/user", (int)pid);
    ns->fd = open(path, O_RDONLY | O_CLOEXEC);
    return ns->fd < 0 ? err_errno(ns->err, errno, "open %s", path) : 0;
}

int proc_user_ns(uint32_t first, uint32_t len, int *ret_fd, struct err *err)
{
    struct user_ns ns = { .first = first, .len = len, .err = err };
    int r = proc_stand_in(CLONE_NEWUSER, fill_user_ns, &ns, err);

    if (r == 0)
        *ret_fd = ns.fd;
    return r < 0 ? err_wrap(err, "create a user namespace") : 0;
}
