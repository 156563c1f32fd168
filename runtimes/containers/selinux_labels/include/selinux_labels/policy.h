/* SPDX-License-Identifier: Apache-2.0 */
/* policy.h - the node's SELinux policy. */
#pragma once

#include "selinux_labels/label.h"

/* Finds out whether containers get labels. Call it on the main thread before any worker mounts an image. After a
 * success, further calls do nothing. Without SELinux it costs one system call. */
int selinux_policy_load(struct err *err);
/* Returns NULL if containers get no labels. */
const struct selinux_defaults *selinux_policy_defaults(void);
/* Returns the label of image files, or NULL if containers get no labels. */
const char *selinux_readonly_label(void);
/* Returns true if SELinux is enabled, but the policy has not made this process a container runtime. */
bool selinux_policy_lacks_module(void);

/* Returns -EINVAL if the policy has no such label. Otherwise *ret is the kernel's spelling of it, unless ret is NULL.
 * The caller frees it. */
int selinux_label_check(const char *label, char **ret, struct err *err);
