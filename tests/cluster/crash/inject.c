/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inject.c - a library for LD_PRELOAD that makes single calls of the agent fail. errors.py drives it.
 *
 * A site is a libc call together with the agent's innermost callers. The library lists every site that it sees in the
 * shared file INJECT_TABLE. If the test has stored an errno in a site, the next call from there fails with it, once.
 * Only the calls of the program and of libcgroup count, and not those of child processes.
 */
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

/* errors.py has the same layout. */
enum { SLOTS = 1 << 15, FRAMES = 5, BACKTRACE_MAX = 16 };
enum { CAN_ENOSPC = 1, CAN_EMFILE = 2, CAN_ENOMEM = 4, CAN_EIO = 8 };
struct site {
    _Atomic uint64_t key;    /* 0: the slot is free */
    _Atomic uint32_t armed;  /* the errno for the next call; 0: none */
    _Atomic uint32_t errors; /* CAN_*: the errors that this call can have. It is set last. */
    uint32_t frames[FRAMES]; /* offsets in the program */
    char call[28];
};
_Static_assert(sizeof(struct site) == 64, "the layout is shared");

enum {
    ACCESSES = CAN_ENOMEM | CAN_EIO,
    WRITES = ACCESSES | CAN_ENOSPC,
    OPENS = ACCESSES | CAN_EMFILE,
    ALLOCATES = CAN_ENOMEM,
    NEW_FD = CAN_ENOMEM | CAN_EMFILE,
};

static unsigned by_flags(long flags)
{
    return flags & O_CREAT ? OPENS | CAN_ENOSPC : OPENS;
}

/* Sockets and pipes have other errors, and the standard streams are the agent's log. */
static unsigned if_file(long fd, unsigned errors)
{
    struct stat st;
    struct statfs fs;

    if ((int)fd <= STDERR_FILENO || fstat((int)fd, &st) < 0 || !S_ISREG(st.st_mode) || fstatfs((int)fd, &fs) < 0)
        return 0;
    return fs.f_type == PROC_SUPER_MAGIC ? errors & ~(unsigned)CAN_ENOSPC : errors;
}

static unsigned by_number(long number)
{
    switch (number) {
    case SYS_openat2:
        return OPENS;
    case SYS_pidfd_open:
        return NEW_FD;
    default:
        return 0;
    }
}

/* X(function, result of a failure, possible errors). The arguments are a, b, c and so on. */
#define CALLS(X)                               \
    X(open64, -1, by_flags(b))                 \
    X(__open64_2, -1, OPENS)                   \
    X(openat64, -1, by_flags(c))               \
    X(__openat64_2, -1, OPENS)                 \
    X(fopen, 0, OPENS)                         \
    X(fopen64, 0, OPENS)                       \
    X(setmntent, 0, OPENS)                     \
    X(opendir, 0, OPENS)                       \
    X(readdir64, 0, ACCESSES)                  \
    X(read, -1, if_file(a, ACCESSES))          \
    X(__read_chk, -1, if_file(a, ACCESSES))    \
    X(pread64, -1, if_file(a, ACCESSES))       \
    X(__pread64_chk, -1, if_file(a, ACCESSES)) \
    X(write, -1, if_file(a, WRITES))           \
    X(pwrite64, -1, if_file(a, WRITES))        \
    X(fsync, -1, WRITES)                       \
    X(access, -1, ACCESSES)                    \
    X(faccessat, -1, ACCESSES)                 \
    X(stat64, -1, ACCESSES)                    \
    X(lstat64, -1, ACCESSES)                   \
    X(fstatat64, -1, ACCESSES)                 \
    X(statx, -1, ACCESSES)                     \
    X(statfs64, -1, ACCESSES)                  \
    X(statvfs64, -1, ACCESSES)                 \
    X(readlink, -1, ACCESSES)                  \
    X(readlinkat, -1, ACCESSES)                \
    X(realpath, 0, ACCESSES)                   \
    X(getxattr, -1, ACCESSES)                  \
    X(mkdir, -1, WRITES)                       \
    X(mkdirat, -1, WRITES)                     \
    X(symlink, -1, WRITES)                     \
    X(symlinkat, -1, WRITES)                   \
    X(rename, -1, WRITES)                      \
    X(renameat, -1, WRITES)                    \
    X(chmod, -1, ACCESSES)                     \
    X(chown, -1, WRITES)                       \
    X(unlink, -1, ACCESSES)                    \
    X(unlinkat, -1, ACCESSES)                  \
    X(rmdir, -1, ACCESSES)                     \
    X(mount, -1, ALLOCATES | CAN_ENOSPC)       \
    X(move_mount, -1, ALLOCATES | CAN_ENOSPC)  \
    X(umount2, -1, ALLOCATES)                  \
    X(fsopen, -1, NEW_FD)                      \
    X(fsmount, -1, NEW_FD)                     \
    X(open_tree, -1, NEW_FD)                   \
    X(socket, -1, NEW_FD)                      \
    X(socketpair, -1, NEW_FD)                  \
    X(pipe2, -1, NEW_FD)                       \
    X(memfd_create, -1, NEW_FD)                \
    X(inotify_init1, -1, NEW_FD)               \
    X(inotify_add_watch, -1, CAN_ENOSPC)       \
    X(clone, -1, NEW_FD)                       \
    X(syscall, -1, by_number(a))

/* All of these take at most six integers or pointers, which are passed in registers, so one type fits them all. */
typedef long (*call_fn)(long, long, long, long, long, long);

#define DECLARE(name, failure, errors) static call_fn real_##name;
CALLS(DECLARE)

struct range {
    uintptr_t start, end;
};
static struct range program, libcgroup;
static struct site *table; /* Slot 0 is no site: its field "armed" counts the agent's exits. */
static pid_t agent;

/* All functions are resolved at once, because a child that shares the agent's memory must not call dlsym(). */
static void resolve(void)
{
#define RESOLVE(name, failure, errors) *(void **)&real_##name = dlsym(RTLD_NEXT, #name);
    CALLS(RESOLVE)
}

static bool contains(const struct range *r, const void *address)
{
    return (uintptr_t)address >= r->start && (uintptr_t)address < r->end;
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * 0x100000001b3ULL + (hash >> 29);
}

static struct site *find_site(const char *call, unsigned errors, const void *caller)
{
    void *addresses[BACKTRACE_MAX];
    const int len = backtrace(addresses, BACKTRACE_MAX);
    uint32_t frames[FRAMES] = { 0 };
    uint64_t key = mix(0xcbf29ce484222325ULL, contains(&libcgroup, caller) ? (uintptr_t)caller - libcgroup.start : 0);

    for (int i = 0, found = 0; i < len && found < FRAMES; i++)
        if (contains(&program, addresses[i])) {
            frames[found] = (uint32_t)((uintptr_t)addresses[i] - program.start);
            key = mix(key, frames[found++]);
        }
    key = mix(key, errors) | 1;
    for (size_t n = 0; n < SLOTS; n++) {
        struct site *s = &table[1 + (key / 2 + n) % (SLOTS - 1)];
        uint64_t seen = 0;

        if (atomic_compare_exchange_strong(&s->key, &seen, key)) {
            memcpy(s->frames, frames, sizeof(frames));
            (void)snprintf(s->call, sizeof(s->call), "%s", call);
            s->errors = errors;
            return s;
        }
        if (seen == key)
            return s;
    }
    abort();
}

static bool counts(const void *caller)
{
    return table && (contains(&program, caller) || contains(&libcgroup, caller)) && getpid() == agent;
}

/* Returns the errno with which the call must fail, or 0. */
static int draw(const char *call, unsigned errors, const void *caller)
{
    struct site *s = errors ? find_site(call, errors, caller) : NULL;
    const int error = s ? (int)atomic_exchange(&s->armed, 0) : 0;

    if (error)
        (void)dprintf(STDERR_FILENO, "injected %d %d\n", (int)(s - table), error);
    return error;
}

#define DEFINE(name, failure, errors)                                                  \
    long inject_##name(long a, long b, long c, long d, long e, long f) __asm__(#name); \
    long inject_##name(long a, long b, long c, long d, long e, long f)                 \
    {                                                                                  \
        const void *caller = __builtin_return_address(0);                              \
        const int saved = errno;                                                       \
        const int error = counts(caller) ? draw(#name, (errors), caller) : 0;          \
        if (!real_syscall)                                                             \
            resolve();                                                                 \
        errno = error ? error : saved;                                                 \
        return error ? (failure) : real_##name(a, b, c, d, e, f);                      \
    }
CALLS(DEFINE)

static int find_ranges(struct dl_phdr_info *info, size_t size, void *user)
{
    struct range *r = !program.end ? &program : strstr(info->dlpi_name, "libcgroup") ? &libcgroup : NULL;

    (void)size, (void)user;
    for (int i = 0; r && i < info->dlpi_phnum; i++)
        if (info->dlpi_phdr[i].p_type == PT_LOAD)
            *r = (struct range){ info->dlpi_addr,
                                 info->dlpi_addr + info->dlpi_phdr[i].p_vaddr + info->dlpi_phdr[i].p_memsz };
    return 0;
}

/* The handler has been reset, so the agent dies of the same signal when this returns. */
static void report_crash(int signum)
{
    void *addresses[BACKTRACE_MAX];
    const int len = backtrace(addresses, BACKTRACE_MAX);

    for (int i = 0; i < len; i++)
        if (contains(&program, addresses[i]))
            (void)dprintf(STDERR_FILENO, "crashed %d %zu\n", signum, (size_t)((uintptr_t)addresses[i] - program.start));
    (void)raise(signum);
}

static void __attribute__((constructor)) start(void)
{
    const char *path = getenv("INJECT_TABLE");
    const int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *mapped = mmap(NULL, SLOTS * sizeof(*table), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    const struct sigaction on_crash = { .sa_handler = report_crash, .sa_flags = (int)SA_RESETHAND };
    void *first;

    if (mapped == MAP_FAILED) {
        perror("INJECT_TABLE");
        _exit(EXIT_FAILURE);
    }
    (void)close(fd);
    (void)unsetenv("LD_PRELOAD");
    (void)dl_iterate_phdr(find_ranges, NULL);
    (void)backtrace(&first, 1); /* The first call loads the unwinder. */
    (void)sigaction(SIGSEGV, &on_crash, NULL);
    (void)sigaction(SIGABRT, &on_crash, NULL);
    agent = getpid();
    table = mapped;
}

static void __attribute__((destructor)) count_exit(void)
{
    if (table && getpid() == agent)
        table[0].armed++;
}

void _exit(int status)
{
    count_exit();
    _Exit(status);
}
