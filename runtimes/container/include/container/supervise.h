/* SPDX-License-Identifier: Apache-2.0 */
/*
 * supervise.h - the lifecycle of containers, for every method of running them (method.h).
 *
 * A container's monitor, oarsman-run or conmon, is the parent of its init process and outlives the agent. It writes the
 * CRI log, stores the exit code and serves attach. This component creates, starts, stops, removes, lists and adopts
 * containers. A backend writes the bundle (root file system, config.json), behind struct rt_bundler.
 *
 * Below run_dir, a tmpfs:
 *   containers/ID/  the bundle: record.json, config.json, pidfile, conmon.pid, attach, ctl, oom
 *   exits/ID        the exit code, renamed into place by conmon
 *   state/          the runtime's own
 * The record is written before anything else is made, and goes last.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "cgroup/cgroup.h"
#include "container/method.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"
#include "selinux_labels/label.h"

struct loop;

/* One bundle being made. */
struct rt_bundle {
    struct arena *arena; /* lives until free() */
    const char *id;      /* the container's */
    const char *dir;     /* exists, absolute */
    const char *cgroup_path;
    enum rt_cgroup_weights weights;           /* of the groups of other containers */
    const struct rt_container_config *config; /* a copy in arena */
    const struct rt_sandbox_place *place;     /* valid in prepare() alone */
    const struct rt_image_run *image;         /* prepare() sets it; valid until free() */
    const char *program; /* prepare() may set it: what will be executed, for messages that do not name it; in arena */
    enum rt_namespace_mode pid;     /* the sandbox's, or TARGET */
    const struct rt_user *user;     /* make() sets it: the user of the process; valid until free() */
    int64_t target_pid;             /* first process of config->security.target_container_id; 0: none */
    struct selinux_labels selinux;  /* in arena */
    bool launcher_is_default;       /* for rt_method_choose() */
    bool layers_mounted;            /* mount_layers() has run, so prepare() must not ask for it again. */
    const struct rt_method *method; /* prepare() or inspect() chooses it */
    const char *runtime;            /* prepare() or inspect() sets the absolute path of the method's runtime */
    int mount_ns_fd;                /* the mount namespace that the runtime's create needs; borrowed. 0: the agent's */
    /* make() sets this to the configuration with all mounts, if it leaves the rest to attach() and finish(). */
    const struct rt_container_config *external;
    void *data; /* the backend's */
};
enum { RT_BUNDLE_NOT_MINE = 1, RT_BUNDLE_NEEDS_LAYERS };
typedef void (*rt_bundle_ready_fn)(struct rt_bundle *b, const struct err *err);

/* A backend writes the bundles of one kind of container. The first backend that accepts a container gets it. */
struct rt_bundler {
    void *user;
    /* Loop: looks up what make() needs, copies it into the bundle. Fast. RT_BUNDLE_NOT_MINE: this bundler does not
     * handle it and has kept nothing; the next one is asked. The last one handles all. */
    int (*prepare)(void *user, struct rt_bundle *b, struct err *err);
    /* Worker, only if prepare() has returned RT_BUNDLE_NEEDS_LAYERS: mounts the layers that prepare() has to read. Then
     * free() is called, and the bundlers are asked again. */
    int (*mount_layers)(struct rt_bundle *b, struct err *err);
    /* Worker, only if prepare() has set no runtime: reads the files that the choice of the method depends on, and
     * finds the runtime. It creates nothing for the container. */
    int (*inspect)(struct rt_bundle *b, struct err *err);
    /* Loop, after prepare(), for what takes long before anything is made (a compilation): ready() is called once,
     * later, on the loop, with err NULL on success. NULL: nothing does. */
    void (*await)(void *user, struct rt_bundle *b, rt_bundle_ready_fn ready);
    /* Cancelled: ready() does not come. */
    void (*unawait)(void *user, struct rt_bundle *b);
    /* Worker: root file system and config.json. What it leaves behind when it fails, unmake() takes away. */
    int (*make)(struct rt_bundle *b, struct err *err);
    /* A backend that accesses the sources of mounts has these two, for containers with an external mount. attach() runs
     * in a child process (base/isolate.h) after make(). finish() runs on a worker, and gets its output in the arena. */
    int (*attach)(struct rt_bundle *b, struct err *err);
    int (*finish)(struct rt_bundle *b, const char *attached, struct err *err);
    /* Loop, after make() or when that never ran: releases data. */
    void (*free)(void *user, struct rt_bundle *b);
    /* Worker: removes what make() created, except plain files in dir. It succeeds if there is nothing. Only id, dir and
     * cgroup_path are set in b, and cgroup_path may be NULL. */
    int (*unmake)(void *user, const struct rt_bundle *b, struct err *err);
};

struct rt_supervise_config {
    const char *name;                  /* scheme of the ids */
    const char *run_dir;               /* absolute, on a tmpfs; made when absent */
    const char *conmon;                /* name or path, looked up when a container needs it; NULL: "conmon" */
    const char *launcher;              /* absolute path of oarsman-run; NULL: the node cannot run it */
    bool launcher_is_default;          /* see struct rt_method_input */
    const char *cgroup_prefix;         /* what the cgroups put in front of paths; NULL: nothing */
    const char *conmon_cgroup;         /* group for the supervisors; NULL: they stay in the caller's */
    struct rt_cgroups *cgroups;        /* borrowed until free */
    enum rt_cgroup_weights weights;    /* how the runtime reckons them */
    struct rt_sandboxes *sandboxes;    /* borrowed until free */
    const struct rt_bundler *bundlers; /* asked in this order; copied */
    size_t bundlers_len;
    /* Another process runs the containers: they are listed with their labels, measured, and spoken with, but nothing is
     * written down or removed. Of the other operations none is allowed. */
    bool observes;
};

/* Searches PATH and the usual directories, unless name contains a slash. Returns NULL if no such executable exists. The
 * caller frees the path. */
char *rt_find_program(const char *name);

struct rt_supervisor; /* owns a struct rt_containers */

/* Makes the folders, adopts what is there (blocking: a few hundred microseconds a container) and watches it.
 * Strings are copied. An I/O error or a record of a newer format is an error that names its file. */
int rt_supervisor_new(struct loop *loop, const struct rt_supervise_config *config, struct rt_supervisor **ret,
                      struct err *err);
/* For one that observes: reads anew what there is. Blocking, as the beginning. */
int rt_supervisor_look(struct rt_supervisor *s, struct err *err);
struct rt_supervisor *rt_supervisor_free(struct rt_supervisor *s); /* containers run on; no operation under way. NULL */
struct rt_containers *rt_supervisor_containers(struct rt_supervisor *s); /* borrowed */
void rt_supervisor_set_events(struct rt_supervisor *s, rt_event_fn fn, void *user);
