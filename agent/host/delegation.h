/* SPDX-License-Identifier: Apache-2.0 */
/* delegation.h - cgroupDriver: systemd. */
#pragma once

struct err;

/*
 * systemd owns the tree of control groups of its machine, and leaves subtrees of units to others only if asked. The
 * agent asks once for a unit that all pods lie in, and makes their groups by plain files there; a kubelet asks systemd
 * for every pod and container. Like all of the runtime's groups it outlives the agent.
 */
#define DELEGATION_UNIT "oarsman-pods.service"

/* The unit's group, such as "/oarsman-pods.service"; caller owns. Blocks: start only. */
int delegation_take(const char *cgroup_root, char **ret_group, struct err *err);
/* The same without starting the unit. *ret_group is "" if the unit has no cgroup. */
int delegation_find(char **ret_group, struct err *err);
/* Starts the unit again if it was stopped while pods kept running in its cgroup. */
int delegation_renew(const char *group, struct err *err);
/* Ends the unit. Nothing may run in it any more. */
int delegation_give_back(struct err *err);
