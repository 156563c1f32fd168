/* SPDX-License-Identifier: Apache-2.0 */
/* transient.h - errors that describe the machine's state and not the request. The codes are negative. Pure. */
#pragma once

#include <errno.h>
#include <stdbool.h>

#include "base/err.h"

/* The machine is short of disk space, descriptors or memory. */
static inline bool errno_is_shortage(int code)
{
    return code == -ENOSPC || code == -EDQUOT || code == -EMFILE || code == -ENFILE || code == -ENOMEM ||
           code == -ENOBUFS;
}

/* A retry may succeed. Use this only for codes from system calls, because unspecific errors also use -EIO. */
static inline bool errno_is_transient(int code)
{
    return errno_is_shortage(code) || code == -EIO;
}

/* Copies a transient cause to err, and returns its code. Returns 0 for any other cause, including an empty one. */
static inline int err_if_transient(struct err *err, const struct err *cause)
{
    if (!errno_is_transient(cause->code))
        return 0;
    err_copy(err, cause);
    return cause->code;
}
