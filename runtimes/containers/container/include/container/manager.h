/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manager.h - the lifecycle of containers, for every method of running them (method.h).
 *
 * A container's supervisor, oarsman-run or conmon, is the parent of its init process and outlives the agent. It writes
 * the CRI log, stores the exit code and serves attach. This component creates, starts, stops, removes, lists and adopts
 * containers. A backend writes the bundle (root file system, config.json), behind struct rt_bundler.
 *
 * Below run_dir, a tmpfs:
 *   containers/ID/  the bundle: record.json, config.json, pidfile, conmon.pid, attach, ctl, oom
 *   exits/ID        the exit code, renamed into place by conmon
 *   state/          the runtime's state directory
 * The record is written before anything else is created, and is removed last.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"
#include "container/method.h"
#include "rt/log_limit.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"
#include "selinux_labels/label.h"

struct loop;
struct nri_adjustment;
struct nri_container;

/* This is the state of a bundle while it is being created. */
struct rt_bundle {
    struct arena *arena; /* lives until free() */
    const char *id;      /* the container's id */
    const char *dir;     /* the absolute path of the bundle directory, which exists before make() */
    const char *cgroup_path;
    enum rt_cgroup_weights weights;           /* the CPU weight formula of the other containers' cgroups */
    const struct rt_container_config *config; /* a copy in arena */
    const struct rt_sandbox_place *place;     /* valid only during prepare() */
    const struct rt_image_run *image;         /* prepare() sets it; valid until free() */
    const char *program;           /* prepare() may set it: the executable, for error messages that omit it; in arena */
    enum rt_namespace_mode pid;    /* the sandbox's mode, or RT_NS_TARGET */
    const struct rt_user *user;    /* make() sets it: the user of the process; valid until free() */
    const char *warning;           /* make() may set it: see struct rt_container; valid until free() */
    int64_t target_pid;            /* first process of config->security.target_container_id; 0: none */
    int64_t gvisor_pid;            /* as in place */
    struct selinux_labels selinux; /* in arena */
    bool oarsman_run_is_default;   /* for rt_method_choose() */
    bool is_examined;              /* examine() has run, and data is what prepare() had set before. */
    const struct rt_method *method; /* prepare() or inspect() chooses it */
    const char *runtime;            /* prepare() or inspect() sets the absolute path of the method's runtime */
    int mount_ns_fd;                /* the mount namespace that the runtime's create needs; borrowed. 0: the agent's */
    /* make() sets this to the configuration with all mounts, if it leaves the rest to attach() and finish(). */
    const struct rt_container_config *external;
    /* If NRI plugins will see the container, make() sets the JSON of a seccomp policy that it has compiled. */
    bool has_plugins;
    const char *seccomp_policy;
    void *data; /* the backend's private data */
};
enum { RT_BUNDLE_NOT_MINE = 1, RT_BUNDLE_NEEDS_EXAMINING };
typedef void (*rt_bundle_ready_fn)(struct rt_bundle *b, const struct err *err);
/* Loop: reports an event about the bundle's container. */
void rt_bundle_report(struct rt_bundle *b, enum rt_event_kind kind, const char *message);

/* A backend writes the bundles of one kind of container. The first backend that accepts a container gets it. */
struct rt_bundler {
    void *user;
    /* Loop: looks up the inputs of make(), and copies them into the bundle. It touches no disk. RT_BUNDLE_NOT_MINE
     * means that this bundler declines the container and retains nothing, so the next one is tried. The last one
     * accepts all. */
    int (*prepare)(void *user, struct rt_bundle *b, struct err *err);
    /* Worker, only if prepare() has returned RT_BUNDLE_NEEDS_EXAMINING: reads the files that show whether the
     * container is this bundler's. Then prepare() is called again. Only the first bundler may ask for this. */
    int (*examine)(struct rt_bundle *b, struct err *err);
    /* Worker, only if prepare() has set no runtime: reads the files that the choice of the method depends on, and
     * finds the runtime. It creates nothing for the container. */
    int (*inspect)(struct rt_bundle *b, struct err *err);
    /* Loop, after prepare(): waits for slow work, such as a compilation, before anything is created. ready() is
     * called once, later, on the loop, with a NULL err on success. This is NULL if the backend has no such work. */
    void (*await)(void *user, struct rt_bundle *b, rt_bundle_ready_fn ready);
    /* Cancels await(), so that ready() is not called. */
    void (*unawait)(void *user, struct rt_bundle *b);
    /* Worker: creates the root file system and config.json. After a failure, unmake() cleans up. */
    int (*make)(struct rt_bundle *b, struct err *err);
    /* A backend that accesses the sources of mounts has these two, for containers with an external mount. attach() runs
     * in a child process (base/isolate.h) after make(). finish() runs on a worker, and gets its output in the arena. */
    int (*attach)(struct rt_bundle *b, struct err *err);
    int (*finish)(struct rt_bundle *b, const char *attached, struct err *err);
    /* Worker, optional: completes an NRI adjustment, which has been applied to spec. It adds its edits to both. */
    int (*adjust)(struct rt_bundle *b, struct nri_container *spec, struct nri_adjustment *by, struct arena *arena,
                  struct err *err);
    /* Loop, after make() or when that never ran: releases data. */
    void (*free)(void *user, struct rt_bundle *b);
    /* Worker: removes what make() created, except plain files in dir. It succeeds if there is nothing. Only id, dir and
     * cgroup_path are set in b, and cgroup_path may be NULL. */
    int (*unmake)(void *user, const struct rt_bundle *b, struct err *err);
};

struct rt_container_manager_config {
    const char *name;                  /* the scheme of the container ids */
    const char *run_dir;               /* absolute, on a tmpfs; created if it is missing */
    const char *conmon;                /* name or path, looked up when a container needs it; NULL: "conmon" */
    const char *oarsman_run;           /* absolute path of oarsman-run; NULL: the node cannot run it */
    bool oarsman_run_is_default;       /* see struct rt_method_input */
    const char *conmon_cgroup;         /* the supervisors' cgroup; NULL: they stay in the caller's */
    struct rt_cgroups *cgroups;        /* borrowed until free */
    enum rt_cgroup_weights weights;    /* how the runtime converts CPU shares to weights */
    struct rt_sandboxes *sandboxes;    /* borrowed until free */
    const struct rt_bundler *bundlers; /* tried in this order; copied */
    size_t bundlers_len;
    struct rt_log_limit log_limit; /* The receiver of RT_EVENT_LOG_FULL has to rotate the logs. */
    /* Another process manages the containers. They can be listed with their labels, measured and connected to, but
     * nothing is written or removed. No other operation is allowed. */
    bool observes;
};

/* Searches PATH and the usual directories, unless name contains a slash. The caller frees *ret_path, which is NULL if
 * the program is not installed. An error means that this is unknown. */
int rt_find_program(const char *name, char **ret_path, struct err *err) __attribute__((warn_unused_result));

struct rt_container_manager; /* owns a struct rt_containers */

/* Creates the directories, and adopts and watches the existing containers. It blocks for a few hundred microseconds
 * per container. Strings are copied. An I/O error or a record of a newer format is an error that names its file. */
int rt_container_manager_new(struct loop *loop, const struct rt_container_manager_config *config,
                             struct rt_container_manager **ret, struct err *err);
/* Rereads the containers of an observing manager. It blocks like rt_container_manager_new(). */
int rt_container_manager_reload(struct rt_container_manager *s, struct err *err);
bool rt_container_stop_signal_was_sent(const struct rt_container_manager *s, const char *id);
bool rt_containers_are_busy(struct rt_containers *containers); /* An operation of their manager is in progress. */
/* The containers keep running. No operation may be in progress. Returns NULL. */
struct rt_container_manager *rt_container_manager_free(struct rt_container_manager *s);
struct rt_containers *rt_container_manager_containers(struct rt_container_manager *s); /* borrowed */
void rt_container_manager_set_events(struct rt_container_manager *s, rt_event_fn fn, void *user);

/* Parses a signal such as "SIGTERM", "term", "15" or "SIGRTMIN+3". Returns -EINVAL if it is unknown. Pure. */
int signal_name_parse(const char *name, int *ret_signal);
