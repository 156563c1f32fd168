/* SPDX-License-Identifier: Apache-2.0 */
/*
 * callback.h - the calling convention of all providers (ports.h).
 *
 * Their functions are called on the event loop and never block. A function with a callback runs it exactly once, on the
 * loop, and never before it has returned.
 */
#pragma once

#include "base/err.h"

/* err is NULL after a success, and is borrowed during the call. */
typedef void (*pod_done_fn)(void *user, const struct err *err);
