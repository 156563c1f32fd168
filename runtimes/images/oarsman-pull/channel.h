/* SPDX-License-Identifier: Apache-2.0 */
/* channel.h - receives the store's commands, and runs each call in a fiber. */
#pragma once

#include "base/loop.h"

/* The system's CAs appear under this descriptor when they are first needed. */
#define SYSTEM_CAS_FD   4
#define SYSTEM_CAS_PATH "/proc/self/fd/4"

/* Serves PULLER_CHANNEL_FD. The process exits when the store closes it. */
_Noreturn void channel_serve(struct loop *loop);
