/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_cgroup.h - the cgroups of pods, which CRI leaves to its client.
 *
 * A pod's cgroup exists before its first sandbox and after its last one, so a file records it in the meantime.
 */
#pragma once

#include "cgroup/cgroup.h"

#define CRI_CGROUP_FIELDS(F)                                                                                      \
    F(value, const char *, path, "path", 0) /* as in the contract; NULL or "" means that the pod has no cgroup */ \
    F(value, bool, is_slice, "isSlice", 0)
JSON_STRUCT(cri_cgroup, CRI_CGROUP_FIELDS);

/* Returns the path that the runtime needs, or NULL. The caller frees it. Pure. */
char *cri_cgroup_full_path(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup);

/* These block, and all can be repeated. */
int cri_cgroup_record(const struct cri_cgroup *cgroup, const char *file, struct err *err);
int cri_cgroup_apply(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup,
                     const struct rt_resources *limits, struct err *err);
/* Removes the cgroup and then the file. If cgroup has no path, the file names it. */
int cri_cgroup_remove(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup, const char *file,
                      struct err *err);
/* Applies the limits of a parent of pods. -EBUSY: they use more memory than the limit, so nothing was changed. */
int cri_cgroup_apply_parent(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup,
                            const struct rt_resources *limits, struct err *err);
