/* SPDX-License-Identifier: Apache-2.0 */
/* sysctls.h - the sysctls of a pod's sandbox: the node's defaults, and then the pod's own. Pure. */
#pragma once

#include "k8s/pod.h"
#include "rt/runtime.h"

struct arena;

/* A default is left out if the pod sets it, or shares its namespace with the node. -E2BIG: the arena is full. */
int translate_sysctls(const struct json_map *defaults, const struct k8s_pod *pod, struct arena *arena,
                      struct rt_sandbox_config *config);
