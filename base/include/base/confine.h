/* SPDX-License-Identifier: Apache-2.0 */
/*
 * confine.h - a helper program gives up its privileges, before it reads the first byte of untrusted input.
 *
 * A profile lists what the process keeps, so the zeroed profile is the strictest. With it, the process runs as the user
 * nobody in an empty root directory, and can only compute and use its standard streams.
 *
 * With every profile, the process has no_new_privs, writes no core dump, and cannot be traced by others of its user.
 * System calls that the profile does not allow fail with ENOSYS, because libraries that try a newer call then fall back
 * to an older one. So unless the profile names the calls, the process cannot start, signal or trace another one.
 *
 * There are two exceptions, both for tests. A process that is not root keeps its user and its namespaces, and
 * CONFINE_ROOT_EMPTY does nothing. A build with sanitizers has no filter and no memory limits, because the sanitizers
 * make calls and mappings of their own.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>

struct err;

enum confine_root {
    CONFINE_ROOT_EMPTY,      /* a read-only tmpfs that has only the profile's paths */
    CONFINE_ROOT_CWD,        /* the working directory, in a new mount namespace that contains nothing else */
    CONFINE_ROOT_CWD_CHROOT, /* The same by chroot(). It is enough without mounts below, and copies no mount table. */
    CONFINE_ROOT_KEEP,
};

struct confine_limit {
    int resource; /* RLIMIT_* */
    rlim_t max;
};

/* Allows a system call if (its argument & mask) == value. One of several rules for a call is enough. An entry whose
 * call is CONFINE_AND adds a further condition to the rule before it. */
#define CONFINE_AND NULL
struct confine_rule {
    const char *call;
    unsigned argument; /* 0 to 5 */
    uint64_t mask, value;
};

/* clang-format off */
#define CONFINE_IF_EQUAL(call, argument, value) { call, argument, UINT64_MAX, (uint64_t)(value) }
#define CONFINE_IF_SET(call, argument, bits)    { call, argument, (uint64_t)(bits), (uint64_t)(bits) }
#define CONFINE_IF_CLEAR(call, argument, bits)  { call, argument, (uint64_t)(bits), 0 }
/* clang-format on */

#define CONFINE_CAPABILITY(number) (UINT64_C(1) << (number))

struct confine_profile {
    bool keeps_user;       /* Otherwise it becomes user and group 65534, without supplementary groups. */
    uint64_t capabilities; /* effective, permitted and bounding */

    enum confine_root root;
    /* For CONFINE_ROOT_EMPTY: absolute paths of files, of which the root gets read-only copies. The list ends with
     * NULL, and may be NULL. Symbolic links are followed, and a path that is not a readable regular file is skipped. */
    const char *const *paths;
    /* For CONFINE_ROOT_EMPTY: /proc/self/fd stays too, for a library that takes files only by name. The process must
     * then have no descriptor of a directory. */
    bool has_proc_self_fd;
    int new_namespaces; /* CLONE_NEWNET, CLONE_NEWIPC and CLONE_NEWUTS. The process stays in the others. */

    bool keeps_all_fds; /* Otherwise only 0 to 2 and those in fds stay open. */
    const int *fds;     /* Negative entries are ignored. */
    size_t fds_len;

    const struct confine_limit *limits; /* Where the hard limit is lower and cannot be raised, it stays. */
    size_t limits_len;
    int oom_score_adj; /* 0: inherited */

    /* System calls beyond those for memory, time, abort(), exit(), read(), write() and close(). Spaces separate the
     * names, and those that this architecture lacks are skipped. It may be NULL. */
    const char *calls;
    const struct confine_rule *rules;
    size_t rules_len;
    bool has_threads;    /* It may create threads. */
    bool has_ip_sockets; /* It may create IPv4 and IPv6 sockets. What it may do with them is in calls. */
    /* It cannot create, change or remove a mapping, except with brk(). So its read-only memory stays as it is, and a
     * rule may trust what an address points to. */
    bool has_fixed_mappings;
};

/* Confines the calling process for good. It must have only one thread. A parent death signal stays in force. After a
 * failure the process is partly confined, and must exit. */
int confine_self(const struct confine_profile *profile, struct err *err);

/* Only closes the descriptors above 2 that are not in fds. */
int confine_close_other_fds(const int *fds, size_t fds_len, struct err *err);
