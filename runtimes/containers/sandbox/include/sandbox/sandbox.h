/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sandbox.h - what the containers of a pod share, for every backend: namespaces, /dev/shm, files, network, group.
 *
 * A sandbox has no process of its own: its net, ipc and uts namespaces are held by bind mounts. Only a pod whose
 * containers share a pid namespace has one, oarsman-pause, because such a namespace needs a first process. Any other
 * pod has one only while it has no container (standby.c). A sandboxed runtime adds a container (sandbox_container.c).
 *
 * Below run_dir, a tmpfs:
 *   sandboxes/ID/  record.json, ns/{net,ipc,uts,user,pid}, and a tmpfs each: shm/, files/{resolv.conf,hostname}
 * The record is written before anything else is made, and goes last.
 */
#pragma once

#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"
#include "network/network.h"
#include "rt/runtime.h"

struct loop;

struct rt_sandboxes_config {
    const char *name;           /* of the ops */
    const char *run_dir;        /* absolute, on a tmpfs; made when absent */
    const char *pause;          /* absolute path of oarsman-pause; NULL: pods cannot share a pid namespace */
    const char *waker;          /* absolute path of oarsman-run; NULL: pods cannot sleep */
    const char *waker_cgroup;   /* It is outside the cgroups of the agent and of the pods. */
    struct rt_network *network; /* borrowed; NULL: pods get a namespace with lo alone */
    struct rt_cgroups *cgroups; /* borrowed; NULL: no groups are made */
    bool observes;              /* another process runs the sandboxes: they are listed, and nothing else is allowed */
};

/* Adopts what is there (blocking, short) and has the network set to rights. An I/O error or a record of a newer
 * format is an error that names its file. */
int rt_sandboxes_new(struct loop *loop, const struct rt_sandboxes_config *config, struct rt_sandboxes **ret,
                     struct err *err);
/* For one that observes: reads anew what there is. Blocking, as the beginning. */
int rt_sandboxes_look(struct rt_sandboxes *s, struct err *err);
bool rt_sandboxes_are_busy(struct rt_sandboxes *s);             /* An operation is in progress. */
struct rt_sandboxes *rt_sandboxes_free(struct rt_sandboxes *s); /* sandboxes stay; no operation under way. NULL */
void rt_sandboxes_set_events(struct rt_sandboxes *s, rt_event_fn fn, void *user);
/* As rt_network_set_cidr(). Sandboxes with an address that is not of this range are no longer ready, and events say so:
 * the agent replaces them. */
int rt_sandboxes_set_cidr(struct rt_sandboxes *s, const char *cidr, struct err *err);

/* The OCI runtime that runs a pod's sandbox container. */
struct rt_sandbox_runtime {
    const char *path; /* NULL: the pod needs no such container */
    bool is_gvisor;
    int mount_ns_fd; /* as in struct proc_spec */
};
/* It is called on a worker for each new sandbox, with a zeroed *ret. The result is borrowed. */
typedef int (*rt_sandbox_runtime_fn)(void *user, const char *handler, struct rt_sandbox_runtime *ret, struct err *err);
void rt_sandboxes_set_runtime_lookup(struct rt_sandboxes *s, rt_sandbox_runtime_fn fn, void *user);

/* Tells a sandbox whether it has a live container. An unknown ID is ignored. */
void rt_sandboxes_set_occupied(struct rt_sandboxes *s, const char *id, bool is_occupied);

/* Returns true if the pod is awake or unknown. If it could sleep, *ret_fd gets a descriptor that prevents that until it
 * is closed. Otherwise the pod is being woken: call again. An observer may call this too. */
bool rt_sandboxes_hold_awake(struct rt_sandboxes *s, const char *id, int *ret_fd);
void rt_sandboxes_wake(struct rt_sandboxes *s, const char *id); /* in the background */

/* The limits of a pod's cgroup and of its parents. Other programs remove empty cgroups, as systemd does when a unit
 * stops, so whoever creates a cgroup below the pod's restores these first. */
struct rt_sandbox_limits {
    const struct rt_cgroups *cgroups;
    struct rt_limited_cgroup {
        const char *path;
        struct rt_resources limits;
    } parents[2], pod; /* all pods, the QoS class, and the pod, whose path is NULL if it has no cgroup */
    size_t parents_len;
};
void rt_sandboxes_copy_limits(struct rt_sandboxes *s, const char *id, struct arena *a, struct rt_sandbox_limits *ret);
int rt_sandbox_limits_restore(const struct rt_sandbox_limits *l, struct err *err); /* Blocking. */

/* What a container joins. Paths are absolute; NULL: the node's. Borrowed until the loop turns. */
struct rt_sandbox_place {
    const char *id, *namespace_; /* namespace_: the pod's */
    enum rt_sandbox_state state;
    const char *hostname;
    const char *log_directory;
    const char *cgroup_parent;
    const char *runtime_handler; /* "" default: also of sandboxes that were made before handlers were written down */
    const char *net_ns, *ipc_ns, *uts_ns, *user_ns;
    struct rt_ids users; /* of user_ns */
    const char *pid_ns;  /* the pod's shared one */
    enum rt_namespace_mode pid;
    const char *shm_dir;
    const char *resolv_conf, *hostname_file;
    const char *selinux_level; /* NULL: the sandbox was created without SELinux, so its containers get no labels. */
    const char *runtime;       /* the OCI runtime of the sandbox container; NULL: there is none */
    int64_t gvisor_pid;        /* the process of gVisor's kernel; 0: the pod does not run in one */
};
void rt_sandbox_place_copy(struct arena *a, const struct rt_sandbox_place *from,
                           struct rt_sandbox_place *ret);                                  /* see arena_failed() */
const struct rt_sandbox_place *rt_sandboxes_place(struct rt_sandboxes *s, const char *id); /* NULL: no such */

/* Returns the cgroup of gVisor's kernel. The caller frees it. Pure. */
char *rt_sandbox_gvisor_cgroup(const struct rt_cgroups *cgroups, const struct rt_sandbox_place *place);
/* Removes an OCI runtime's files about a sandbox or container that has no processes. Blocking. */
int rt_sandbox_remove_runtime_state(const char *run_dir, const char *id, struct err *err);
