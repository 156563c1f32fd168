/* SPDX-License-Identifier: Apache-2.0 */
/*
 * capabilities.h - reduces the capabilities of the calling thread. Bit N of a mask is capability N.
 *
 * The functions only make system calls, so they are safe between fork and exec, and need no library in a static
 * program. Like system calls, they return 0, or -1 with errno set.
 */
#pragma once

#include <errno.h>
#include <linux/capability.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Drops all other capabilities from the bounding set. This needs CAP_SETPCAP, so it precedes a change of user. */
static inline int capabilities_limit_bounding_set(uint64_t keep)
{
    for (unsigned cap = 0; cap < 64; cap++) {
        if (keep >> cap & 1)
            continue;
        if (prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) == 0)
            continue;
        /* EINVAL marks the end of the kernel's list, which has had CAP_CHECKPOINT_RESTORE since Linux 5.9. */
        return errno == EINVAL && cap > CAP_CHECKPOINT_RESTORE ? 0 : -1;
    }
    return 0;
}

static inline int capabilities_get_permitted(uint64_t *ret)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];

    if (syscall(SYS_capget, &header, data) < 0)
        return -1;
    *ret = data[0].permitted | (uint64_t)data[1].permitted << 32;
    return 0;
}

/* The inheritable set becomes empty, and with it the ambient set. */
static inline int capabilities_set(uint64_t effective, uint64_t permitted)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    const struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {
        { .effective = (uint32_t)effective, .permitted = (uint32_t)permitted },
        { .effective = (uint32_t)(effective >> 32), .permitted = (uint32_t)(permitted >> 32) },
    };

    return (int)syscall(SYS_capset, &header, data);
}
