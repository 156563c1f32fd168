/* SPDX-License-Identifier: Apache-2.0 */
#include "confine.h"

#include <linux/capability.h>
#include <sys/stat.h>

#include "base/confine.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "memory_budget.h"

#define DECOMPRESSOR_BYTES (1 * GIB)
#define CPU_SECONDS        (24 * 3600)

#define CALLS_BASIC  "pwrite64 fstat fstat64 ftruncate ftruncate64 sysinfo fstatfs fstatfs64 "
#define CALLS_STREAM "poll ppoll ppoll_time64 eventfd2 lseek _llseek pread64 fallocate "
#define CALLS_BELOW  "recvmsg openat openat2 newfstatat fstatat64 statx readlinkat fgetxattr flistxattr "
#define CALLS_DIRECTORY                                                                                               \
    "fcntl fcntl64 getdents64 mkdirat mknodat linkat symlinkat unlinkat renameat renameat2 fchown fchown32 fchownat " \
    "fchmod fchmodat fchmodat2 utimensat utimensat_time64 fsetxattr fremovexattr geteuid geteuid32 "                  \
    "getegid getegid32 "

static const struct confine_profile profiles[] = {
    [CONFINE_DIRECTORY] = {
        .capabilities = CONFINE_CAPABILITY(CAP_CHOWN) | CONFINE_CAPABILITY(CAP_DAC_OVERRIDE) |
                        CONFINE_CAPABILITY(CAP_FOWNER) | CONFINE_CAPABILITY(CAP_FSETID) |
                        CONFINE_CAPABILITY(CAP_SETFCAP),
        .root = CONFINE_ROOT_CWD,
        .calls = CALLS_BASIC CALLS_STREAM CALLS_BELOW CALLS_DIRECTORY,
        .has_threads = true,
    },
    [CONFINE_EROFS_CONTENT] = {
        .root = CONFINE_ROOT_CWD_CHROOT,
        .calls = CALLS_BASIC CALLS_STREAM,
        .has_threads = true,
    },
    [CONFINE_EROFS_METADATA] = {
        .capabilities = CONFINE_CAPABILITY(CAP_DAC_OVERRIDE),
        .root = CONFINE_ROOT_CWD_CHROOT,
        .calls = CALLS_BASIC CALLS_BELOW,
    },
};

int confine(enum confinement kind, const struct unpack_limits *layer, struct err *err)
{
    const uint64_t memory_bytes = memory_limit(MEMORY_ALL, layer->entries);
    const struct confine_limit limits[] = {
        { RLIMIT_NOFILE, LIMIT_IMAGE_PATH_DEPTH + 1024 },
        { RLIMIT_FSIZE, layer->bytes + 8 * memory_bytes }, /* An EROFS file also contains padding and metadata. */
        { RLIMIT_CPU, CPU_SECONDS },
        { RLIMIT_AS, memory_bytes + DECOMPRESSOR_BYTES },
    };
    struct confine_profile profile = profiles[kind];

    profile.keeps_user = true;
    profile.keeps_all_fds = true;
    profile.limits = limits;
    profile.limits_len = ARRAY_LEN(limits);
    profile.oom_score_adj = 1000; /* A pull can be repeated, so the kernel should end it and not a pod. */
    if (layer->memory_fd)
        memory_budget_connect((int)layer->memory_fd);
    (void)umask(0);
    if (confine_self(&profile, err) < 0)
        return err_wrap(err, "confining the unpacker");
    return 0;
}
