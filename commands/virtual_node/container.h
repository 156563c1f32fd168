/* SPDX-License-Identifier: Apache-2.0 */
/* container.h - prepares the virtual node's container, so that the agent can treat it as a machine. */
#pragma once

struct err;
struct mount_entry;

/* Checks that this is PID 1 of a container that shares no namespace with host_process. It changes nothing. */
int outer_container_check(const char *host_process, struct err *err);
/* Makes the container's cgroup the root of all visible hierarchies, and moves the root directory onto the volume.
 * Call it only after that check. */
int outer_container_prepare(const char *host_process, struct err *err);
/* Clears memory.oom.group again, which the host sets with each update of the container's resources. */
void outer_container_maintain(void);

enum cgroup_mount_action {
    CGROUP_MOUNT_KEEP,    /* It is not a cgroup mount, or shows only the container's cgroup. */
    CGROUP_MOUNT_REPLACE, /* It shows other cgroups of the host. */
    CGROUP_MOUNT_REMOVE,  /* The container has no cgroup of its own in this hierarchy. */
};
/* host_cgroups is the host process's file "cgroup". Both are read in the container's new cgroup namespace. Pure. */
enum cgroup_mount_action cgroup_mount_decide(const struct mount_entry *m, const char *host_cgroups);
