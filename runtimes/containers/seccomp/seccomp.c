/* SPDX-License-Identifier: Apache-2.0 */
#include "compile.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"

/* ---- the default profile ---- */

/*
 * The default profile. It lets through what ordinary programs do, and asks the container's capabilities about
 * the rest: a capability that was given by the pod's author opens the calls that are useless without it. The
 * kernel checks capabilities anyway; the filter is the wall in front of the code behind those checks.
 *
 * Of note:
 * - What is not allowed gets EPERM, but for calls that are newer than all of these: ENOSYS, as from an older kernel.
 * - clone() may not make namespaces without CAP_SYS_ADMIN, and clone3(), whose flags a filter cannot see, gets ENOSYS
 *   then, which makes the C library fall back to clone.
 * - io_uring is absent because its operations pass no filter.
 * - Sockets are allowed by family. AF_ALG and AF_VSOCK, which lead into the kernel's cryptography and to the
 *   hypervisor, are not among them; old ones, whose modules would be loaded, are said to be unknown. The family is
 *   compared as the kernel reads it, in 32 bits. Programs for i386 can go round that by socketcall(), whose arguments a
 *   filter cannot see; without it they would have no network.
 * - personality() is limited to the harmless values.
 *
 * The calls are those of containerd's and moby's defaults: tests/unit/runtimes/containers/seccomp/allowed.txt.
 */
struct seccomp_arg {
    enum { SECCOMP_ARG_NONE, SECCOMP_ARG_EQ, SECCOMP_ARG_MASKED_EQ } op;
    unsigned index;
    uint64_t value; /* for MASKED_EQ the mask, and what is left must be other */
    uint64_t other;
};

struct seccomp_rule {
    const char *names;     /* separated by single spaces; those that an architecture lacks are skipped */
    int errnum;            /* 0: allowed, else the error that the call gets */
    uint64_t with_caps;    /* holds when the container has one of these; 0: always */
    uint64_t without_caps; /* holds when it has none of these */
    struct seccomp_arg arg;
};

#define ADMIN RT_CAP_BIT(CAP_SYS_ADMIN)
#define CLONE_NAMESPACES \
    (CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWCGROUP)

#define ALLOW(list)   \
    {                 \
        .names = list \
    }
#define ALLOW_ARG(list, ...)                  \
    {                                         \
        .names = list, .arg = { __VA_ARGS__ } \
    }
/* As many families, from one that is a multiple of that: each rule costs a third of a millisecond to compile. */
#define FAMILIES(family, count) \
    .arg = { .op = SECCOMP_ARG_MASKED_EQ, .value = UINT32_MAX - ((count)-1), .other = (family) }
#define SOCKETS(family, count)                     \
    {                                              \
        .names = "socket", FAMILIES(family, count) \
    }
#define NO_SOCKETS(family, count)                                          \
    {                                                                      \
        .names = "socket", .errnum = EAFNOSUPPORT, FAMILIES(family, count) \
    }
#define BEHIND(caps, list)                 \
    {                                      \
        .names = list, .with_caps = (caps) \
    }

static const struct seccomp_rule seccomp_rules[] = {
    /* files */
    ALLOW("access chdir chmod chown chown32 close close_range copy_file_range creat dup dup2 dup3 faccessat "
          "faccessat2 fadvise64 fadvise64_64 fallocate fchdir fchmod fchmodat fchmodat2 fchown fchown32 fchownat "
          "fcntl fcntl64 fdatasync flock fstat fstat64 fstatat64 fstatfs fstatfs64 fsync ftruncate ftruncate64 "
          "futimesat getcwd getdents getdents64 ioctl lchown lchown32 link linkat _llseek lseek lstat "
          "lstat64 mkdir mkdirat mknod mknodat newfstatat open openat openat2 pread64 preadv preadv2 pwrite64 "
          "pwritev pwritev2 read readahead readlink readlinkat readv rename renameat renameat2 rmdir "
          "sendfile sendfile64 splice stat stat64 statfs statfs64 statx symlink symlinkat sync sync_file_range "
          "sync_file_range2 arm_sync_file_range arm_fadvise64_64 syncfs tee truncate truncate64 umask unlink "
          "unlinkat utime utimensat utimensat_time64 utimes vmsplice write writev statmount listmount "
          "name_to_handle_at cachestat"),
    ALLOW("fgetxattr flistxattr fremovexattr fsetxattr getxattr getxattrat lgetxattr listxattr listxattrat "
          "llistxattr lremovexattr lsetxattr removexattr removexattrat setxattr setxattrat"),
    ALLOW("inotify_add_watch inotify_init inotify_init1 inotify_rm_watch fanotify_mark"),
    ALLOW("landlock_add_rule landlock_create_ruleset landlock_restrict_self"),
    /* memory */
    ALLOW("brk madvise membarrier memfd_create memfd_secret mincore mlock mlock2 mlockall mmap mmap2 mprotect "
          "mremap mseal msync munlock munlockall munmap pkey_alloc pkey_free pkey_mprotect remap_file_pages "
          "map_shadow_stack"),
    /* processes, threads and what is asked of them */
    ALLOW("arch_prctl capget capset cacheflush breakpoint set_tls execve execveat exit exit_group fork get_robust_list "
          "get_thread_area getcpu getpgid getpgrp getpid getppid getpriority getrlimit getrusage getsid gettid "
          "modify_ldt pidfd_open pidfd_send_signal prctl prlimit64 process_mrelease restart_syscall rseq "
          "set_robust_list set_thread_area set_tid_address setpgid setpriority setrlimit setsid sysinfo "
          "ugetrlimit uname vfork wait4 waitid waitpid seccomp"),
    ALLOW_ARG("clone", .op = SECCOMP_ARG_MASKED_EQ, .index = 0, .value = CLONE_NAMESPACES, .other = 0),
    ALLOW_ARG("personality", .op = SECCOMP_ARG_EQ, .value = 0x0),
    ALLOW_ARG("personality", .op = SECCOMP_ARG_EQ, .value = 0x0008),
    ALLOW_ARG("personality", .op = SECCOMP_ARG_EQ, .value = 0x20000),
    ALLOW_ARG("personality", .op = SECCOMP_ARG_EQ, .value = 0x20008),
    ALLOW_ARG("personality", .op = SECCOMP_ARG_EQ, .value = 0xffffffff),
    /* users and groups */
    ALLOW("getegid getegid32 geteuid geteuid32 getgid getgid32 getgroups getgroups32 getresgid getresgid32 "
          "getresuid getresuid32 getuid getuid32 setfsgid setfsgid32 setfsuid setfsuid32 setgid setgid32 "
          "setgroups setgroups32 setregid setregid32 setresgid setresgid32 setresuid setresuid32 setreuid "
          "setreuid32 setuid setuid32"),
    /* scheduling */
    ALLOW("ioprio_get ioprio_set sched_get_priority_max sched_get_priority_min sched_getaffinity sched_getattr "
          "sched_getparam sched_getscheduler sched_rr_get_interval sched_rr_get_interval_time64 "
          "sched_setaffinity sched_setattr sched_setparam sched_setscheduler sched_yield"),
    /* signals and time */
    ALLOW("alarm kill pause rt_sigaction rt_sigpending rt_sigprocmask rt_sigqueueinfo rt_sigreturn rt_sigsuspend "
          "rt_sigtimedwait rt_sigtimedwait_time64 rt_tgsigqueueinfo sigaltstack signalfd "
          "signalfd4 sigprocmask sigreturn tgkill tkill"),
    ALLOW("adjtimex clock_adjtime clock_adjtime64 clock_getres clock_getres_time64 clock_gettime clock_gettime64 "
          "clock_nanosleep clock_nanosleep_time64 getitimer gettimeofday nanosleep setitimer time timer_create "
          "timer_delete timer_getoverrun timer_gettime timer_gettime64 timer_settime timer_settime64 "
          "timerfd_create timerfd_gettime timerfd_gettime64 timerfd_settime timerfd_settime64 times"),
    /* waiting and events */
    ALLOW("epoll_create epoll_create1 epoll_ctl epoll_ctl_old epoll_pwait epoll_pwait2 epoll_wait epoll_wait_old "
          "eventfd eventfd2 futex futex_requeue futex_time64 futex_wait futex_waitv futex_wake poll ppoll "
          "ppoll_time64 pselect6 pselect6_time64 select _newselect"),
    ALLOW("io_cancel io_destroy io_getevents io_pgetevents io_pgetevents_time64 io_setup io_submit"),
    ALLOW("getrandom lsm_get_self_attr lsm_list_modules lsm_set_self_attr uretprobe"),
    /* pipes, sockets, System V and POSIX IPC */
    ALLOW("accept accept4 bind connect getpeername getsockname getsockopt listen pipe pipe2 recv recvfrom "
          "recvmmsg recvmmsg_time64 recvmsg send sendmmsg sendmsg sendto setsockopt shutdown socketcall "
          "socketpair"),
    SOCKETS(AF_UNIX, 1),
    SOCKETS(AF_INET, 1),
    SOCKETS(AF_BRIDGE, 1),
    SOCKETS(AF_ATMPVC, 2), /* AF_X25 */
    SOCKETS(AF_INET6, 1),
    SOCKETS(AF_NETBEUI, 1),
    SOCKETS(AF_SECURITY, 2), /* AF_KEY */
    SOCKETS(AF_NETLINK, 2),  /* AF_PACKET */
    SOCKETS(AF_ASH, 1),
    SOCKETS(AF_RDS, 1),
    SOCKETS(AF_SNA, 1),
    SOCKETS(AF_PPPOX, 1),
    SOCKETS(AF_LLC, 2),  /* AF_IB */
    SOCKETS(AF_MPLS, 4), /* AF_CAN AF_TIPC AF_BLUETOOTH */
    SOCKETS(AF_IUCV, 2), /* AF_RXRPC */
    SOCKETS(AF_PHONET, 1),
    SOCKETS(AF_IEEE802154, 1),
    SOCKETS(AF_NFC, 1),
    SOCKETS(AF_KCM, 1),
    SOCKETS(AF_QIPCRTR, 2), /* AF_SMC */
    SOCKETS(AF_XDP, 2),     /* AF_MCTP */
    NO_SOCKETS(AF_UNSPEC, 1),
    NO_SOCKETS(AF_AX25, 1),
    NO_SOCKETS(AF_IPX, 2), /* AF_APPLETALK */
    NO_SOCKETS(AF_NETROM, 1),
    NO_SOCKETS(AF_ROSE, 1),
    NO_SOCKETS(AF_DECnet, 1),
    NO_SOCKETS(AF_ECONET, 1),
    NO_SOCKETS(AF_ATMSVC, 1),
    NO_SOCKETS(AF_IRDA, 1),
    NO_SOCKETS(AF_WANPIPE, 1),
    NO_SOCKETS(AF_ISDN, 1),
    NO_SOCKETS(AF_CAIF, 1),
    NO_SOCKETS(46, 2), /* of the future */
    NO_SOCKETS(48, 16),
    ALLOW("ipc mq_getsetattr mq_notify mq_open mq_timedreceive mq_timedreceive_time64 mq_timedsend "
          "mq_timedsend_time64 mq_unlink msgctl msgget msgrcv msgsnd semctl semget semop semtimedop "
          "semtimedop_time64 shmat shmctl shmdt shmget"),
    /* looking into other processes: the kernel checks that they are the container's own */
    ALLOW("ptrace process_vm_readv process_vm_writev"),

    /* with a capability */
    BEHIND(ADMIN, "fanotify_init fsconfig fsmount fsopen fspick lookup_dcookie mount mount_setattr move_mount "
                  "open_tree quotactl quotactl_fd setdomainname sethostname setns umount umount2 unshare"),
    BEHIND(ADMIN, "clone clone3"),
    { .names = "clone3", .errnum = ENOSYS, .without_caps = ADMIN },
    BEHIND(ADMIN | RT_CAP_BIT(CAP_BPF), "bpf"),
    BEHIND(ADMIN | RT_CAP_BIT(CAP_PERFMON), "perf_event_open"),
    BEHIND(RT_CAP_BIT(CAP_DAC_READ_SEARCH), "open_by_handle_at"),
    BEHIND(RT_CAP_BIT(CAP_SYS_BOOT), "reboot"),
    BEHIND(RT_CAP_BIT(CAP_SYS_CHROOT), "chroot"),
    BEHIND(RT_CAP_BIT(CAP_SYS_MODULE), "delete_module init_module finit_module"),
    BEHIND(RT_CAP_BIT(CAP_SYS_NICE), "get_mempolicy mbind set_mempolicy set_mempolicy_home_node"),
    BEHIND(RT_CAP_BIT(CAP_SYS_PACCT), "acct"),
    BEHIND(RT_CAP_BIT(CAP_SYS_PTRACE), "kcmp pidfd_getfd process_madvise"),
    BEHIND(RT_CAP_BIT(CAP_SYS_RAWIO), "ioperm iopl"),
    BEHIND(RT_CAP_BIT(CAP_SYS_TIME), "clock_settime clock_settime64 settimeofday stime"),
    BEHIND(RT_CAP_BIT(CAP_SYS_TTY_CONFIG), "vhangup"),
    BEHIND(ADMIN | RT_CAP_BIT(CAP_SYSLOG), "syslog"),
};

/* ---- its two forms ---- */

#define NAME_MAX_BYTES 48

/* The architectures whose calls this kernel also answers. */
struct seccomp_arch {
    const char *name;
    uint32_t token;
    uint32_t audit; /* as the kernel has it; 0: the machine's own */
    uint32_t end;   /* numbers from here on are none of its calls, or old ones with a place of their own */
};
#define X32_CALLS 0x40000000 /* of x86-64, marked by this bit */
static const struct seccomp_arch architectures[] = {
#if defined(__x86_64__)
    { "SCMP_ARCH_X86_64", SCMP_ARCH_X86_64, AUDIT_ARCH_X86_64, X32_CALLS },
    { "SCMP_ARCH_X86", SCMP_ARCH_X86, AUDIT_ARCH_I386, INT32_MAX },
    { "SCMP_ARCH_X32", SCMP_ARCH_X32, AUDIT_ARCH_X86_64, INT32_MAX },
#elif defined(__aarch64__)
    { "SCMP_ARCH_AARCH64", SCMP_ARCH_AARCH64, AUDIT_ARCH_AARCH64, INT32_MAX },
    { "SCMP_ARCH_ARM", SCMP_ARCH_ARM, AUDIT_ARCH_ARM, 0x0f0000 },
#else
    { "SCMP_ARCH_NATIVE", SCMP_ARCH_NATIVE, 0, INT32_MAX },
#endif
};

static const struct {
    const char *name; /* NULL: no condition */
    enum scmp_compare compare;
} comparisons[] = {
    [SECCOMP_ARG_NONE] = { NULL, _SCMP_CMP_MIN },
    [SECCOMP_ARG_EQ] = { "SCMP_CMP_EQ", SCMP_CMP_EQ },
    [SECCOMP_ARG_MASKED_EQ] = { "SCMP_CMP_MASKED_EQ", SCMP_CMP_MASKED_EQ },
};

static bool seccomp_holds(const struct seccomp_rule *rule, uint64_t capabilities)
{
    if (rule->with_caps && !(rule->with_caps & capabilities))
        return false;
    return !(rule->without_caps & capabilities);
}

/* The next of a list of names; NULL at its end. name holds NAME_MAX_BYTES. */
static const char *next_name(const char *list, char *name)
{
    size_t len = strcspn(list, " ");

    if (len == 0)
        return NULL;
    memcpy(name, list, len);
    name[len] = '\0';
    list += len;
    return *list == ' ' ? list + 1 : list;
}

uint64_t seccomp_key(uint64_t capabilities)
{
    uint64_t asked = 0;

    for (size_t i = 0; i < ARRAY_LEN(seccomp_rules); i++)
        asked |= seccomp_rules[i].with_caps | seccomp_rules[i].without_caps;
    return capabilities & asked;
}

void seccomp_note_call(struct seccomp_newest *newest, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(architectures); i++) {
        int number = seccomp_syscall_resolve_name_arch(architectures[i].token, name);

        if (number > 0 && (uint32_t)number < architectures[i].end && (uint32_t)number > newest->calls[i])
            newest->calls[i] = (uint32_t)number;
    }
}

static int seccomp_add_rule(scmp_filter_ctx ctx, const struct seccomp_rule *rule, struct seccomp_newest *newest,
                            struct err *err)
{
    uint32_t action = rule->errnum ? SCMP_ACT_ERRNO((unsigned)rule->errnum) : SCMP_ACT_ALLOW;
    struct scmp_arg_cmp condition = {
        .arg = rule->arg.index,
        .op = comparisons[rule->arg.op].compare,
        .datum_a = rule->arg.value,
        .datum_b = rule->arg.other,
    };
    char name[NAME_MAX_BYTES];

    for (const char *rest = next_name(rule->names, name); rest; rest = next_name(rest, name)) {
        int number = seccomp_syscall_resolve_name(name);
        int r;

        seccomp_note_call(newest, name);
        if (number == __NR_SCMP_ERROR)
            continue; /* libseccomp is older than the call, which is treated as newer than the profile */
        r = seccomp_rule_add_array(ctx, action, number, rule->arg.op != SECCOMP_ARG_NONE, &condition);
        if (r < 0 && r != -EEXIST && r != -EDOM)
            return err_errno(err, -r, "seccomp rule for %s", name);
    }
    return 0;
}

static int seccomp_fill(scmp_filter_ctx ctx, uint64_t capabilities, struct seccomp_newest *newest, struct err *err)
{
    for (size_t i = 1; i < ARRAY_LEN(architectures); i++) { /* the first is there already */
        int r = seccomp_arch_add(ctx, architectures[i].token);

        if (r < 0 && r != -EEXIST)
            return err_errno(err, -r, "seccomp architecture %s", architectures[i].name);
    }
    /* A tree instead of a list of comparisons: a call is found in 9 steps, not in 400. */
    (void)seccomp_attr_set(ctx, SCMP_FLTATR_CTL_OPTIMIZE, 2); /* an older libseccomp goes without */
    for (size_t i = 0; i < ARRAY_LEN(seccomp_rules); i++) {
        const struct seccomp_rule *rule = &seccomp_rules[i];
        int r = seccomp_holds(rule, capabilities) ? seccomp_add_rule(ctx, rule, newest, err) : 0;

        if (r < 0)
            return r;
    }
    return 0;
}

/* In front of the program, which knows one error alone for what it does not allow. runc does the same with the object
 * that it is given. */
void seccomp_add_newer_calls(void *ctx, const struct seccomp_newest *newest, struct buf *ret)
{
    for (size_t i = 0; i < ARRAY_LEN(architectures); i++) {
        const struct seccomp_arch *arch = &architectures[i];
        const struct sock_filter code[] = {
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, arch->audit ? arch->audit : seccomp_arch_native(), 0, 4),
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
            BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, newest->calls[i], 0, 2),
            BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, arch->end, 1, 0),
            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        };

        if (seccomp_arch_exist(ctx, arch->token) == 0)
            buf_add(ret, code, sizeof(code));
    }
}

int seccomp_export(void *ctx, struct buf *ret, struct err *err)
{
    AUTO(close) int fd = memfd_create("seccomp", MFD_CLOEXEC);
    int r;

    if (fd < 0)
        return err_errno(err, errno, "memfd");
    r = seccomp_export_bpf(ctx, fd);
    if (r < 0)
        return err_errno(err, -r, "compile the seccomp profile");
    for (off_t at = 0;;) {
        char *room = buf_reserve(ret, 4096);
        ssize_t n = room ? pread(fd, room, 4096, at) : 0;

        if (!room)
            return err_set(err, -E2BIG, "the seccomp program is larger than %d bytes", RT_SECCOMP_MAX_BYTES);
        if (n < 0)
            return err_errno(err, errno, "read the seccomp program");
        if (n == 0)
            return 0;
        buf_commit(ret, (size_t)n);
        at += n;
    }
}

int seccomp_compile(uint64_t capabilities, struct buf *ret_program, struct err *err)
{
    scmp_filter_ctx ctx = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    struct seccomp_newest newest = { { 0 } };
    int r;

    if (!ctx)
        return err_set(err, -ENOMEM, "cannot initialize libseccomp");
    r = seccomp_fill(ctx, capabilities, &newest, err);
    if (r == 0) {
        seccomp_add_newer_calls(ctx, &newest, ret_program);
        r = seccomp_export(ctx, ret_program, err);
    }
    seccomp_release(ctx);
    return r;
}

static void write_rule(const struct seccomp_rule *rule, struct json_writer *w)
{
    char name[NAME_MAX_BYTES];

    json_write_object(w);
    json_write_key_array(w, "names");
    for (const char *rest = next_name(rule->names, name); rest; rest = next_name(rest, name))
        json_write_string(w, name);
    json_write_end(w);
    json_write_key_string(w, "action", rule->errnum ? "SCMP_ACT_ERRNO" : "SCMP_ACT_ALLOW");
    if (rule->errnum)
        json_write_key_int(w, "errnoRet", rule->errnum);
    if (rule->arg.op != SECCOMP_ARG_NONE) {
        json_write_key_array(w, "args");
        json_write_object(w);
        json_write_key_int(w, "index", (int64_t)rule->arg.index);
        json_write_key_int(w, "value", (int64_t)rule->arg.value);
        json_write_key_int(w, "valueTwo", (int64_t)rule->arg.other);
        json_write_key_string(w, "op", comparisons[rule->arg.op].name);
        json_write_end(w);
        json_write_end(w);
    }
    json_write_end(w);
}

void rt_seccomp_write(uint64_t capabilities, struct json_writer *w)
{
    json_write_object(w);
    json_write_key_string(w, "defaultAction", "SCMP_ACT_ERRNO");
    json_write_key_int(w, "defaultErrnoRet", EPERM);
    json_write_key_array(w, "architectures");
    for (size_t i = 0; i < ARRAY_LEN(architectures); i++)
        json_write_string(w, architectures[i].name);
    json_write_end(w);
    json_write_key_array(w, "syscalls");
    for (size_t i = 0; i < ARRAY_LEN(seccomp_rules); i++)
        if (seccomp_holds(&seccomp_rules[i], capabilities))
            write_rule(&seccomp_rules[i], w);
    json_write_end(w);
    json_write_end(w);
}
