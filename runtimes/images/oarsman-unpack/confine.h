/* SPDX-License-Identifier: Apache-2.0 */
/*
 * confine.h - the privileges that a helper gives up before it reads the first byte of its input.
 *
 * Afterwards the current directory is the root of the process. It reaches the lower layers only through read-only
 * detached mounts, which ".." cannot leave. It cannot gain privileges, its memory and processor time are limited, and
 * system calls that it does not need fail with ENOSYS.
 */
#pragma once

#include "budget.h"

struct err;

enum confinement {
    /* The process writes files of any owner below its root, in a mount namespace that contains nothing else. It lacks
     * CAP_MKNOD, which a whiteout does not need since Linux 5.8. */
    CONFINE_DIRECTORY,
    /* The process has no capabilities and cannot open files. It only uses the descriptors that it already has. */
    CONFINE_EROFS_CONTENT,
    /* The process writes to its descriptors and reads the lower layers. It has one thread. */
    CONFINE_EROFS_METADATA,
};

int confine(enum confinement kind, const struct unpack_limits *layer, struct err *err);
