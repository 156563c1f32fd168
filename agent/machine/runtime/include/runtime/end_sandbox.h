/* SPDX-License-Identifier: Apache-2.0 */
/* end_sandbox.h - stops or removes a sandbox and its containers, like CRI's StopPodSandbox and RemovePodSandbox. */
#pragma once

#include <stdbool.h>

#include "rt/runtime.h"

/* Releases the sandbox's network and kills its containers. With remove, everything but their logs is removed too.
 * done() is called once, asynchronously, with a NULL result. A sandbox that does not exist counts as stopped. */
void runtime_end_sandbox(const struct rt_runtime *rt, const char *id, bool remove, const struct rt_call *call);
