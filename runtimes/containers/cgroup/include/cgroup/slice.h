/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slice.h - cgroups that are systemd units. systemd overwrites their files, so their limits have to be properties.
 *
 * The caller frees all results. The functions that take a struct err run systemctl, so they block. They can be
 * repeated. The others are pure.
 */
#pragma once

#include "rt/runtime.h"

#define RT_ROOT_SLICE "-.slice"

struct rt_cgroups;

bool rt_slice_is_name(const char *name); /* name may be NULL. */
/* Returns "a-b.slice" for the absolute paths "/a/b" and "/a.slice/a-b.slice". */
char *rt_slice_name(const char *cgroup);
/* Returns the assignments for "systemctl set-property". A limit of 0 has none. */
char **rt_slice_properties(const struct rt_resources *limits, int cgroup_version);

char **rt_unit_limits_command(const char *unit, const struct rt_resources *limits, int cgroup_version);
int rt_unit_set_limits(const char *unit, const struct rt_resources *limits, int cgroup_version, struct err *err);
int rt_unit_start(const char *unit, struct err *err);
int rt_unit_remove(const char *unit, struct err *err); /* Stops it with all units in it, and drops its limits. */

/*
 * A CRI runtime with the systemd driver asks systemd for a scope in the pod's slice, so that slice must be a unit. The
 * node's cgroup prefix does not apply to it. Each path is one of the contract, such as "/kubepods/burstable/podUID".
 */

/* Returns "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice". */
char *rt_slice_cgroup(const char *path);
int rt_slice_apply(const char *path, const struct rt_resources *limits, int cgroup_version, struct err *err);
int rt_slice_remove(const char *path, struct err *err);
/* Returns the same hierarchies without the prefix, for reading. The result is in the arena, and borrows from c. */
const struct rt_cgroups *rt_cgroups_without_prefix(const struct rt_cgroups *c, struct arena *arena);
