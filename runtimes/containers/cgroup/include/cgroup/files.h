/* SPDX-License-Identifier: Apache-2.0 */
/* files.h - limits that are given as the kernel's files. */
#pragma once

#include "cgroup/cgroup.h"

/* Writes the values in order, each line by itself. On cgroup v1, the files must be "cpu.*" or "memory.*". Blocking. */
int rt_cgroup_write_files(const struct rt_cgroups *c, const char *path, const struct json_map *files, struct err *err);
