/* SPDX-License-Identifier: Apache-2.0 */
#include "confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/capabilities.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "base/str.h"
#include "seccomp/self.h"

#define DECOMPRESSOR_BYTES (1 * GIB)
#define CPU_SECONDS        (24 * 3600)
#define CAPABILITY(c)      (UINT64_C(1) << (c))

/* ---- system calls ---- */

/* All helpers need memory, their descriptors and the C library. */
#define CALLS_BASIC                                                                                                   \
    "read write writev pwrite64 close fstat fstat64 ftruncate ftruncate64 mmap mmap2 munmap mremap mprotect madvise " \
    "brk getrandom futex futex_time64 clock_gettime clock_gettime64 getpid gettid rt_sigaction rt_sigprocmask "       \
    "rt_sigreturn sigreturn sched_yield sysinfo exit exit_group restart_syscall fstatfs fstatfs64 "
#define CALLS_STREAM "poll ppoll ppoll_time64 eventfd2 set_robust_list rseq lseek _llseek pread64 fallocate "
#define CALLS_BELOW  "recvmsg openat openat2 newfstatat fstatat64 statx readlinkat fgetxattr flistxattr "
#define CALLS_DIRECTORY                                                                                               \
    "fcntl fcntl64 getdents64 mkdirat mknodat linkat symlinkat unlinkat renameat renameat2 fchown fchown32 fchownat " \
    "fchmod fchmodat fchmodat2 utimensat utimensat_time64 fsetxattr fremovexattr geteuid geteuid32 "                  \
    "getegid getegid32 "

static const struct profile {
    const char *calls; /* Spaces separate the names. */
    bool threads;
    uint64_t capabilities;
} profiles[] = {
    [CONFINE_DIRECTORY] = { CALLS_BASIC CALLS_STREAM CALLS_BELOW CALLS_DIRECTORY, true,
                            CAPABILITY(CAP_CHOWN) | CAPABILITY(CAP_DAC_OVERRIDE) | CAPABILITY(CAP_FOWNER) |
                                CAPABILITY(CAP_FSETID) | CAPABILITY(CAP_SETFCAP) },
    [CONFINE_EROFS_CONTENT] = { CALLS_BASIC CALLS_STREAM, true, 0 },
    [CONFINE_EROFS_METADATA] = { CALLS_BASIC CALLS_BELOW, false, CAPABILITY(CAP_DAC_OVERRIDE) },
};

/* A process may signal only itself, for abort(). clone3() is absent because a filter cannot see its flags, and the C
 * library then uses clone(). */
static int filter_calls(const struct profile *profile, struct err *err)
{
    const struct syscall_rule rules[] = {
        { "tgkill", SYSCALL_FIRST_IS, (uint64_t)getpid() },
        { "clone", SYSCALL_FIRST_HAS, CLONE_VM | CLONE_THREAD | CLONE_SIGHAND },
    };
    AUTO(strv_free) char **names = strv_split(profile->calls, ' ');
    return syscalls_allow_only((const char *const *)names, strv_len(names), rules, profile->threads ? 2 : 1, err);
}

/* ---- privileges and files ---- */

static int enter_root(const char *path, struct err *err)
{
    if (mount(path, path, NULL, MS_BIND, NULL) < 0)
        return err_errno(err, errno, "bind %s", path);
    if (mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0)
        return err_errno(err, errno, "remount %s", path);
    if (chdir(path) < 0)
        return err_errno(err, errno, "chdir %s", path);
    /* The new root over the old, then the old one away: no place for the old one is needed. */
    if (syscall(SYS_pivot_root, ".", ".") < 0)
        return err_errno(err, errno, "pivot_root %s", path);
    if (umount2(".", MNT_DETACH) < 0 || chdir("/") < 0)
        return err_errno(err, errno, "leaving the old root");
    return 0;
}

static int enter_mount_namespace(struct err *err)
{
    char path[LIMIT_PATH_BYTES];
    if (!getcwd(path, sizeof(path)))
        return err_errno(err, errno, "getting the current directory");
    if (unshare(CLONE_NEWNS) < 0)
        return err_errno(err, errno, "creating a mount namespace");
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return err_errno(err, errno, "making mounts private");
    return enter_root(path, err);
}

static int drop_capabilities(uint64_t keep, struct err *err)
{
    if (capabilities_limit_bounding_set(keep) < 0 || capabilities_set(keep, keep) < 0)
        return err_errno(err, errno, "reducing capabilities");
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_errno(err, errno, "no_new_privs");
    return 0;
}

int confine(enum confinement kind, const struct unpack_limits *layer, struct err *err)
{
    const uint64_t memory_bytes = memory_limit(MEMORY_ALL, layer->entries);
    const struct {
        int resource;
        rlim_t max;
    } limits[] = {
        { RLIMIT_CORE, 0 },
        { RLIMIT_NOFILE, LIMIT_IMAGE_PATH_DEPTH + 1024 },
        { RLIMIT_FSIZE, layer->bytes + 8 * memory_bytes }, /* An EROFS file also contains padding and metadata. */
        { RLIMIT_CPU, CPU_SECONDS },
        { RLIMIT_AS, SANITIZED ? RLIM_INFINITY : memory_bytes + DECOMPRESSOR_BYTES },
    };
    (void)umask(0);
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) /* If this fails, a lower hard limit applies already. */
        (void)setrlimit(limits[i].resource, &(struct rlimit){ limits[i].max, limits[i].max });
    int rc = 0;
    if (kind == CONFINE_DIRECTORY)
        rc = enter_mount_namespace(err);
    else if (chroot(".") < 0) /* This is enough for an empty directory, and does not copy the node's mount table. */
        rc = err_errno(err, errno, "chroot");
    if (rc == 0)
        rc = drop_capabilities(profiles[kind].capabilities, err);
    if (rc == 0)
        rc = filter_calls(&profiles[kind], err);
    return rc < 0 ? err_wrap(err, "confining the unpacker") : 0;
}
