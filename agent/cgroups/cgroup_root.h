/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup_root.h - the cgroup that holds all cgroups of an agent, and its record in the run directory. */
#pragma once

#include "config/config.h"

struct err;

/* Returns cgroupRoot or the cgroup that systemd has delegated. A changed setting takes effect once no pod is left,
 * because a running pod stays in its cgroups. The caller owns *ret_cgroup. Blocking. */
int cgroup_root_choose(const struct config *config, const struct config_warn *warn, char **ret_cgroup, struct err *err);
int cgroup_root_save(const char *run_dir, const char *cgroup, struct err *err);
