/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cgroups.h - the node's cgroups: the root below which an instance creates all others, their usage and their removal.
 *
 * The runtime creates the cgroups of pods and containers, through node_cgroups_tree(). A cgroup argument is a path
 * below the root, such as "/kubepods".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "config/config.h"

struct arena;
struct err;
struct loop;
struct node_cgroups;
struct rt_cgroups;
struct rt_resources;
struct rt_runtime;
struct rt_sandbox;
struct rt_usage;

/* ---- lifecycle. These functions block. ---- */

/* Chooses the root: cgroupRoot, as a path or as a systemd slice. config is borrowed until node_cgroups_free(). */
int node_cgroups_new(struct loop *loop, const struct config *config, const struct config_warn *warn,
                     struct node_cgroups **ret, struct err *err);
/* Records the root in the run directory, because running pods stay in it after a change of the settings. */
int node_cgroups_record_root(const struct node_cgroups *c, struct err *err);
/* Opens the hierarchies. The functions in the next section need that. */
int node_cgroups_open(struct node_cgroups *c, struct err *err);
/* Removes the recorded cgroups, their records and the root, if c was opened. No pod may be left. c may be NULL. */
int node_cgroups_remove(const struct node_cgroups *c, struct err *err);
/* No callback of node_cgroups_set_memory_alarm() follows. c may be NULL. */
void node_cgroups_cancel_alarms(struct node_cgroups *c);
struct node_cgroups *node_cgroups_free(struct node_cgroups *c); /* c may be NULL. */

/* ---- the open cgroups ---- */

struct rt_cgroups *node_cgroups_tree(const struct node_cgroups *c); /* borrowed */
const char *node_cgroups_root(const struct node_cgroups *c);        /* the prefix of struct rt_cgroups_config */
bool node_cgroups_are_v2(const struct node_cgroups *c);
char *node_cgroups_cpuset_dir(const struct node_cgroups *c); /* rt_cgroup_cpuset_dir() for all pods */

/* Lists the cgroups of all pods, to be measured with sandbox/usage.h. */
struct rt_usage *node_cgroups_list_usage(const struct node_cgroups *c, struct rt_runtime *runtime, struct arena *arena);
/* Returns a cgroup's memory working set in bytes, or -1 if it is unknown. Reads a few small files. */
int64_t node_cgroups_working_set(const struct node_cgroups *c, struct rt_runtime *runtime, const char *cgroup);
/* Both results are 0 if they are unknown. */
uint64_t node_cgroups_pod_working_set(const struct node_cgroups *c, const struct rt_sandbox *sandbox,
                                      uint64_t *ret_swap_bytes);
uint64_t node_cgroups_pod_cpu_ns(const struct node_cgroups *c, const struct rt_sandbox *sandbox); /* 0: unknown */
/* Calls fn later with a descriptor that becomes readable when the cgroup uses that much memory, or runs out of it
 * (rt_cgroup_memory_alarm()). fn closes it. If the kernel has no such alarm, fn is not called. */
void node_cgroups_set_memory_alarm(struct node_cgroups *c, const char *cgroup, int64_t bytes,
                                   void (*fn)(void *user, int fd), void *user);

/* ---- without a struct node_cgroups. These functions block. ---- */

/* Returns the root that the instance with this configuration has recorded. The caller owns *ret. */
int node_cgroups_find_root(const struct config *config, char **ret, struct err *err);
/* Sets the limits of a cgroup for system daemons, by its name in the configuration. -ENOENT: it does not exist. */
int node_cgroups_limit_reserved(const struct config *config, const char *cgroup, const struct rt_resources *limits,
                                struct err *err);
