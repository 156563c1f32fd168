/* SPDX-License-Identifier: Apache-2.0 */
/* fake_runtime.h - the runtime in memory, which also does what the real backends compute for a container. */
#pragma once

#include "k8s/pod.h"
#include "rt/runtime.h"

struct loop;

/* It can pull the pod's images. Init containers exit at once, and the others run until they are stopped. */
struct rt_runtime *fake_runtime_new(struct loop *loop, const struct k8s_pod *pod);
