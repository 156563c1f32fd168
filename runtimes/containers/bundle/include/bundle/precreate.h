/* SPDX-License-Identifier: Apache-2.0 */
/*
 * precreate.h - the cgroup and the initial mount namespace of a container of oarsman-run or oarsman-wasm.
 *
 * The agent creates them, because those programs would have to search and copy a mount table that grows with the number
 * of pods.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"

struct bundle_cgroup {
    struct rt_cgroups *cgroups;
    const char *dir, *path; /* the bundle, and the cgroup's path as rt_cgroup_make() takes it */
    const struct rt_resources *limits;
    enum rt_cgroup_weights weights;
    const struct rt_device_rule *rules; /* NULL: there are no device rules, and fewer hierarchies are used */
    size_t rules_len;
    bool oom_group; /* On cgroup v2, an OOM kill takes all processes. */
    bool delegated; /* The processes run in a child cgroup that this user of the node owns. */
    uid_t uid;
    gid_t gid;
};
/* Worker: records the cgroup's path in the bundle, and creates the cgroup. *ret_files lists the files through which
 * a process joins it, separated by ':'. */
int bundle_cgroup_create(const struct bundle_cgroup *g, struct arena *arena, const char **ret_files, struct err *err);
/* Worker: removes the cgroup that the bundle records, and sets *ret_recorded if there is a record. Call
 * bundle_cgroup_forget() when everything else has been removed. */
int bundle_cgroup_remove(struct rt_cgroups *cgroups, const char *dir, bool *ret_recorded, struct err *err);
int bundle_cgroup_forget(const char *dir, struct err *err);

/* Creates a mount namespace that has only the directory INIT_STAGING_DIR. It is held by a descriptor, because a tree
 * that contains a bind-mounted mount namespace cannot be attached elsewhere. */
int bundle_empty_mount_ns_new(int *ret_fd, struct err *err);
