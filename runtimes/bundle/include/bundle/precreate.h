/* SPDX-License-Identifier: Apache-2.0 */
/*
 * precreate.h - what the agent makes for containers whose first process is made by a program of ours (init/init.h):
 * their group, and the mount namespace that they begin from. Those programs would have to search a list of mounts, and
 * copy them, which grows with the number of pods.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"

/*
 * Worker: makes a container's group, and writes its path into the bundle before. ret_files: those to join it by,
 * separated by ':', in the arena. rules: NULL: of no device's concern, and the group is made in fewer hierarchies.
 */
struct launched_group {
    struct rt_cgroups *cgroups;
    const char *dir, *path; /* of the bundle; of the group, as rt_cgroup_make() takes it */
    const struct rt_resources *limits;
    enum rt_cgroup_weights weights;
    const struct rt_device_rule *rules;
    size_t rules_len;
    bool oom_group; /* version 2: out of memory ends all of it */
};
int launched_group_make(const struct launched_group *g, struct arena *arena, const char **ret_files, struct err *err);
/* Worker: the group of a bundle, if one was written down; *ret_is_ours says so. Forget it when the rest is gone. */
int launched_group_remove(struct rt_cgroups *cgroups, const char *dir, bool *ret_is_ours, struct err *err);
int launched_group_forget(const char *dir, struct err *err);

/* A mount namespace with one folder in it, LAUNCH_STAGE. Kept by its descriptor: a tree with a mounted one in it
 * cannot be mounted elsewhere. */
int launched_namespace_new(int *ret_fd, struct err *err);
