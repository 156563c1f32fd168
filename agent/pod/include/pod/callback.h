/* SPDX-License-Identifier: Apache-2.0 */
/*
 * callback.h - the calling convention of all providers (providers.h).
 *
 * Their functions are called on the event loop and never block. A function with a callback runs it exactly once, on the
 * loop, and never before it has returned.
 *
 * A function that is said to wait is only for fibers. It borrows its arguments, which a worker may read meanwhile. If
 * the fiber is cancelled, it fails with -ECANCELED, even if its work has been done.
 */
#pragma once

#include "base/err.h"

/* err is NULL after a success, and is borrowed during the call. */
typedef void (*pod_done_fn)(void *user, const struct err *err);
