/* SPDX-License-Identifier: Apache-2.0 */
#include "confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <linux/prctl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/capabilities.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "seccomp/self.h"

/* ---- system calls ---- */

/* Those that compiling takes: reading and writing what is open, memory (also executable: the engine puts code into its
 * place before it serialises it), threads. All others fail with ENOSYS: no files, no sockets, no processes, no signals
 * to others. ENOSYS and not the end, because libraries that try a newer call first fall back to the older one. Empty in
 * a build with sanitizers, whose own calls would not be among them. */
static const char *const allowed[] = {
    /* the module, the code, memory */
    "read",
    "write",
    "close",
    "fstat",
    "fstat64",
    "lseek",
    "_llseek",
    "mmap",
    "mmap2",
    "munmap",
    "mremap",
    "mprotect",
    "madvise",
    "brk",
    "membarrier",
    /* threads and the C library */
    "futex",
    "futex_time64",
    "set_robust_list",
    "set_tid_address",
    "rseq",
    "sched_yield",
    "sched_getaffinity",
    "sigaltstack",
    "rt_sigaction",
    "rt_sigprocmask",
    "rt_sigreturn",
    "sigreturn",
    "getrandom",
    "clock_gettime",
    "clock_gettime64",
    "clock_nanosleep",
    "clock_nanosleep_time64",
    "gettimeofday",
    "time",
    "getpid",
    "gettid",
    "exit",
    "exit_group",
    "restart_syscall",
};

/* ---- privileges and files ---- */

enum { NOBODY = 65534, FIRST_FD = 3 };

static void close_others(int keep_fd)
{
    if (keep_fd < FIRST_FD) {
        (void)syscall(SYS_close_range, FIRST_FD, ~0U, 0);
        return;
    }
    if (keep_fd > FIRST_FD)
        (void)syscall(SYS_close_range, FIRST_FD, keep_fd - 1, 0);
    (void)syscall(SYS_close_range, keep_fd + 1, ~0U, 0);
}

/* An empty file system over a directory that is there everywhere, and that as the only one. */
static int enter_empty_root(struct err *err)
{
    static const char place[] = "/proc";
    if (unshare(CLONE_NEWNS) < 0)
        return err_errno(err, errno, "create a mount namespace");
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return err_errno(err, errno, "make mounts private");
    if (mount("none", place, "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=4k,mode=0555") < 0)
        return err_errno(err, errno, "mount an empty tmpfs");
    if (chdir(place) < 0 || syscall(SYS_pivot_root, ".", ".") < 0 || umount2(".", MNT_DETACH) < 0 || chdir("/") < 0)
        return err_errno(err, errno, "pivot to the empty root");
    return 0;
}

int compile_confine(uint64_t memory_max_bytes, int keep_fd, struct err *err)
{
    static const char most[] = "1000";
    const struct {
        int what;
        rlim_t max;
    } limits[] = { { RLIMIT_CORE, 0 },
                   { RLIMIT_NOFILE, 64 },
                   { RLIMIT_FSIZE, LIMIT_WASM_ARTIFACT_BYTES },
                   { RLIMIT_DATA, memory_max_bytes && !SANITIZED ? memory_max_bytes : RLIM_INFINITY } };
    /* clone() for threads alone, a signal to this process alone (abort()), the name of a thread. clone3() hides its
     * flags behind a pointer and is left out: the C library then takes clone(). */
    const struct syscall_rule rules[] = {
        { "clone", SYSCALL_FIRST_HAS, CLONE_VM | CLONE_THREAD | CLONE_SIGHAND },
        { "tgkill", SYSCALL_FIRST_IS, (uint64_t)getpid() },
        { "prctl", SYSCALL_FIRST_IS, PR_SET_NAME },
    };
    bool root = geteuid() == 0;
    int rc = 0;

    close_others(keep_fd);
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        struct rlimit r = { limits[i].max, limits[i].max };
        (void)setrlimit(limits[i].what, &r); /* a lower hard limit is as good */
    }
    (void)signal(SIGXFSZ, SIG_IGN); /* too large a file is an error of write() */
    /* The kernel ends this process first when the machine runs out of memory. */
    int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score >= 0) {
        (void)!write(score, most, sizeof(most) - 1);
        (void)close(score);
    }
    if (root)
        rc = enter_empty_root(err);
    if (rc == 0 && root && capabilities_limit_bounding_set(0) < 0)
        rc = err_errno(err, errno, "drop the bounding set");
    if (rc == 0 && root &&
        (setgroups(0, NULL) < 0 || setresgid(NOBODY, NOBODY, NOBODY) < 0 || setresuid(NOBODY, NOBODY, NOBODY) < 0))
        rc = err_errno(err, errno, "switch to the user nobody");
    if (rc == 0 && capabilities_set(0, 0) < 0)
        rc = err_errno(err, errno, "drop capabilities");
    if (rc == 0 && (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0))
        rc = err_errno(err, errno, "no_new_privs");
    if (rc == 0)
        rc = syscalls_allow_only(allowed, ARRAY_LEN(allowed), rules, ARRAY_LEN(rules), err);
    return rc < 0 ? err_wrap(err, "confining the compiler") : 0;
}
