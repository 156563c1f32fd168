/* SPDX-License-Identifier: Apache-2.0 */
/* kernel.h - what a node expects of the kernel: a kubelet's parameters, and the memory cgroup. */
#pragma once

#include <stdbool.h>

struct err;

/* Returns whether this process has the namespaces of the machine's first process. An agent in a container or in other
 * namespaces shares the kernel with a machine that is not its own. */
bool machine_is_own(void);
/* Sets those of config_kernel_parameters that differ below proc_sys. It tries all, and returns the first error. */
int machine_set_kernel_parameters(const char *proc_sys, struct err *err);

/* controllers is the root's cgroup.controllers, and subsystems is /proc/cgroups. Either may be empty. Pure. */
bool machine_memory_cgroup_is_off(const char *controllers, const char *subsystems);
