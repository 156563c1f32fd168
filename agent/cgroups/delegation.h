/* SPDX-License-Identifier: Apache-2.0 */
/* delegation.h - cgroup delegation for cgroupDriver: systemd. */
#pragma once

struct err;

/*
 * systemd owns the cgroup tree, and other programs may manage only the subtrees that it delegates. The agent requests
 * one delegated unit for all pods, and creates their cgroups in it through cgroupfs. A kubelet instead calls systemd
 * for every pod and container. Like all cgroups of the runtime, the unit outlives the agent.
 */
#define DELEGATION_UNIT "oarsman-pods.service"

/* Starts the unit if necessary, and returns its cgroup, such as "/oarsman-pods.service". The caller frees it. This
 * function blocks, so call it only at startup. */
int delegation_acquire(const char *cgroup_root, char **ret_cgroup, struct err *err);
/* Returns the cgroup without starting the unit. *ret_cgroup is "" if the unit has no cgroup. */
int delegation_find(char **ret_cgroup, struct err *err);
/* Starts the unit again if it was stopped while pods kept running in its cgroup. */
int delegation_renew(const char *cgroup, struct err *err);
/* Stops and removes the unit. No pod may still be running in it. */
int delegation_release(struct err *err);
