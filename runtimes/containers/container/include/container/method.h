/* SPDX-License-Identifier: Apache-2.0 */
/*
 * method.h - the methods by which a container is run. Pure.
 *
 * A method is one row of a table. It is chosen once, before anything is created, and the container's record names it.
 * All other code reads the columns of that row.
 */
#pragma once

#include <stdbool.h>

/* The supervisor is the parent of the container's init process. It writes the log and the exit code. */
enum rt_supervisor {
    RT_SUPERVISOR_OARSMAN_RUN, /* oarsman-run, which is spawned while the bundle is still being written */
    RT_SUPERVISOR_CONMON,
};
enum rt_runtime_kind {
    RT_RUNTIME_OARSMAN_RUN, /* oarsman-run, in the supervisor's own process */
    RT_RUNTIME_OCI,         /* crun, runc or the program of a RuntimeClass handler */
    RT_RUNTIME_WASM,        /* oarsman-wasm */
    RT_RUNTIME_GVISOR,      /* runsc, in the pod's sandbox */
};
enum rt_cgroup_owner {
    RT_CGROUP_BY_AGENT,   /* The agent creates and removes the cgroup, so only hooks need the runtime's "delete". */
    RT_CGROUP_BY_RUNTIME, /* The runtime's "create" and "delete" do that. */
};
enum rt_start {
    RT_START_FIFO,    /* The agent writes to the container's FIFO. */
    RT_START_COMMAND, /* The agent runs the runtime's "start". */
    RT_START_SOCKET,  /* The agent connects to the socket of rt/gvisor.h. */
};
enum rt_feature {
    RT_FEATURE_EXEC = 1 << 0,
    RT_FEATURE_HOOKS = 1 << 1,
    RT_FEATURE_SECCOMP_NOTIFY = 1 << 2,
};

struct rt_method {
    const char *name; /* It is stored in container records. */
    enum rt_supervisor supervisor;
    enum rt_runtime_kind runtime;
    enum rt_cgroup_owner cgroup;
    enum rt_start start;
    unsigned features; /* enum rt_feature */
};

/* What a pod's RuntimeClass handler selects for its Linux containers. */
enum rt_handler_kind { RT_HANDLER_DEFAULT, RT_HANDLER_OARSMAN_RUN, RT_HANDLER_OCI };

struct rt_method_input {
    bool oarsman_run_is_default; /* The node can run oarsman-run, and its configuration selects nothing else. */
    bool wasm;
    bool gvisor; /* The pod has a gVisor sandbox. */
    enum rt_handler_kind handler;
    unsigned needs; /* enum rt_feature */
};

const struct rt_method *rt_method_choose(const struct rt_method_input *in);
/* Returns the method for a bundle that has gained hooks. Its supervisor, runtime and cgroup are the same. */
const struct rt_method *rt_method_with_hooks(const struct rt_method *method);
/* Returns false if the node or the handler rules oarsman-run out. The choice does not depend on in->needs then. */
bool rt_method_prefers_oarsman_run(const struct rt_method_input *in);
/* Returns the method of a recorded container. An unknown name, or NULL, gets that of any OCI runtime. */
const struct rt_method *rt_method_of_record(const char *name);
