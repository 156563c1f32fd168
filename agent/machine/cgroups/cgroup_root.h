/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup_root.h - the cgroup that holds all cgroups of an agent, and its record in the run directory. */
#pragma once

#include "config/config.h"

struct err;

/* Returns cgroupRoot, which the systemd driver turns into the name of a slice. A changed setting takes effect once no
 * pod is left, because the kernel can limit and weigh pods together only below one parent. *ret_previous is then the
 * root that is given up, and otherwise NULL. The caller owns both results. Blocking. */
int cgroup_root_choose(const struct config *config, const struct config_warn *warn, char **ret_root,
                       char **ret_previous, struct err *err);
int cgroup_root_save(const char *run_dir, const char *cgroup, struct err *err);

/* Records a root whose unit could not be removed. The second function tries again, unless that root is the current one.
 * Blocking. */
void cgroup_root_defer_removal(const char *run_dir, const char *root);
int cgroup_root_retry_removal(const struct config *config, const char *current_root, struct err *err);
