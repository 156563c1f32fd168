/* SPDX-License-Identifier: Apache-2.0 */
/*
 * former.h - finds the containers that a former node agent has left running.
 *
 * k3s, RKE2, k0s and the kubelet leave their containers running when they stop, and oarsman would start a second copy
 * of each. Such a container is in the cgroup of a pod that has a directory on this node. Containers of Docker or of
 * another containerd are in no pod's cgroup, and the pods of a kind node have their directories elsewhere.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "config/config.h"

struct err;

struct former_process {
    struct former_process *next;
    pid_t pid, parent_pid;
    uint64_t start_ticks;
    const char *name;
    const char *pod_uid;
    const char *cgroup; /* of its container */
    bool is_leader;     /* Its parent is outside the container. */
    bool has_shim;      /* Its parent is a shim of containerd. */
};

enum former_scope {
    FORMER_OWN_DIRS,     /* the root and log directories of the configuration */
    FORMER_STOPPED_DIRS, /* also the usual root directories, unless a kubelet runs there as another node */
    FORMER_ALL_DIRS,     /* also those of a running kubelet */
};

/* Lists the processes of those containers in the arena. It blocks, and sees only its own PID namespace. */
int former_find(const struct config *config, enum former_scope scope, struct arena *arena, struct former_process **ret,
                struct err *err);
/* Returns -EBUSY if there is such a container. */
int former_refuse(const struct config *config, enum former_scope scope, struct err *err);

/* ---- former_decide.c. Pure ---- */

/* Parses /proc/PID/cgroup into pod_uid and cgroup. Of nested pods, the outermost counts. Returns false without one. */
bool former_parse_cgroup(const char *text, struct arena *arena, struct former_process *p);
/* Parses /proc/PID/stat into name, parent_pid and start_ticks. Returns false if the process has exited. */
bool former_parse_stat(const char *text, struct arena *arena, struct former_process *p);

enum former_supervisor { SUPERVISOR_UNKNOWN, SUPERVISOR_OARSMAN, SUPERVISOR_SHIM };
enum former_supervisor former_supervisor_of(const char *process_name);

struct former_evidence {
    enum former_supervisor supervisor;
    bool has_kubelet_dir; /* A kubelet has created the pod's directory. It stays after a takeover. */
    bool has_record;      /* The agent has a record of the pod. */
    bool uses_cri;        /* The agent's own containers may have shims too. */
};
bool former_is_foreign(const struct former_evidence *e);
