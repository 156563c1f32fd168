/* SPDX-License-Identifier: Apache-2.0 */
/*
 * slice.h - the cgroups of pods as systemd slices, for a CRI runtime that uses the systemd cgroup driver.
 *
 * Such a runtime asks systemd for a scope in the pod's slice. systemd overwrites the cgroup files of a slice, so the
 * limits have to be properties of the unit. The names are the kubelet's, and the node's cgroup prefix does not apply.
 * Each path below is one of the contract, such as "/kubepods/burstable/podUID".
 */
#pragma once

#include "rt/runtime.h"

struct rt_cgroups;

/* Returns the same hierarchies without the prefix, for reading. The result borrows from c, and must not be freed. */
const struct rt_cgroups *rt_cgroups_without_prefix(const struct rt_cgroups *c, struct arena *arena);

/* Returns "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice". The caller frees it. Pure. */
char *rt_slice_cgroup(const char *path);
/* Returns the assignments for "systemctl set-property". A limit of 0 has none. The caller frees the list. Pure. */
char **rt_slice_properties(const struct rt_resources *limits, int cgroup_version);

/* These two run systemctl, so they block. Both can be repeated. rt_slice_apply() creates the slice if necessary. */
int rt_slice_apply(const char *path, const struct rt_resources *limits, int cgroup_version, struct err *err);
int rt_slice_remove(const char *path, struct err *err);
