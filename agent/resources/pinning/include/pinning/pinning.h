/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.h - the CPU, memory and topology managers. Pods use them through pod/pinning.h. */
#pragma once

#include "config/config.h"
#include "pinning/assignment.h"
#include "pod/pinning.h"

struct pinning;

struct pinning_opts { /* The two directories are copied, and all other members are borrowed. */
    const struct config *config;
    struct rt_containers *containers;
    const char *system_dir, *cpuset_dir; /* /sys/devices/system, and the cpuset cgroup of all pods or NULL */
    /* Describes the pod's device resources. It returns false if that is not possible yet, and may then set *why. */
    bool (*devices)(void *user, const struct k8s_pod *pod, struct arena *arena, struct device_pools *ret,
                    const char **why);
    void *user;
};

/* *ret is NULL if no policy is in force and none has to be undone. All functions below accept that. Blocking. */
int pinning_new(struct loop *loop, const struct pinning_opts *opts, struct pinning **ret, struct err *err);
struct pinning *pinning_free(struct pinning *p); /* The runtime must have dropped its operations. */
DEFINE_CLEANUP(struct pinning *, pinning_free)
/* Removes the checkpoint and the state files, if an agent has written them. Blocking. */
int pinning_remove_files(const struct config *config, struct err *err);

struct pod_pinning *pinning_port(struct pinning *p);
/* The result is NULL, or borrowed until the loop's next round. */
const struct container_assignment *pinning_find(const struct pinning *p, const char *uid, const char *container);
struct cpuset pinning_allocatable_cpus(const struct pinning *p);
int64_t pinning_allocatable_bytes(const struct pinning *p, unsigned node, enum memory_type type);
void pinning_write_metrics(const struct pinning *p, struct buf *out);
