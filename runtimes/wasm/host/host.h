/* SPDX-License-Identifier: Apache-2.0 */
/* host.h - the parts of oarsman-wasm; bundle.h has its configuration. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/err.h"
#include "bundle.h"
#include "engine/component.h"
#include "init/init.h"

/* ---- create.c: the command; the others are init/init.h's ---- */
int command_create(const struct launch_options *o, struct err *err);

/*
 * module_find() - the compiled code of a bundle (module.c): named by its annotation, or compiled by "oarsman wasm
 * compile" (which stands beside this program) into a cache, from the file in the root file system that its first
 * argument names.
 *
 * b->function is filled from an argument of the form "module.wasm#function".
 */
int module_find(struct bundle *b, const char *cache_dir, const char **ret_artifact, enum wasm_kind *ret_kind,
                struct err *err);

/* ---- listen.c ---- */
/* The socket of an HTTP handler: all addresses of its network namespace, of both families. */
int listen_on(uint16_t port, int *ret_fd, struct err *err);

/*
 * ---- view.c: the files that a guest sees, as a mount namespace that holds nothing else ----
 *
 * view_prepare() opens all mounts while the node's are in sight, view_enter() puts them in place in a namespace of the
 * guest's own. That one is made from a small namespace where the caller has one (struct rt_wasm pins one), because a
 * copy of all mounts of a node with a thousand pods takes as long as the rest of a start.
 */
enum { VIEW_MOUNTS_MAX = 256 };

struct view {
    int namespace_fd; /* a mount namespace with next to nothing in it; -1: the node's is copied */
    int root_fd;      /* detached mount */
    bool readonly;
    const char *stage; /* folder of that namespace that the root is put on, for a moment */
    struct view_mount {
        const char *destination;
        int tree_fd; /* detached mount */
        bool file;
        bool readonly;
        bool system; /* not asked for by name: no preopened directory of its own */
    } mounts[VIEW_MOUNTS_MAX];
    size_t mounts_len;
};

/* Opens the bundle's mounts; view_enter(), or the end of the process, closes them. -EINVAL, -ENOENT:
 * err names the mount. */
int view_prepare(const struct bundle *b, struct view *ret, struct err *err);
/* For the one thread of a process: afterwards "/" is the guest's, and nothing of the node's can be reached. cwd: made
 * if it is missing. */
int view_enter(struct view *v, const char *cwd, struct err *err);
/* Of a prepared view: the file mounted at that path, opened for appending with the rights of that user; -1: no file is
 * mounted there. So no other file of that name is ever written to. */
int view_open_mounted(const struct view *v, const char *destination, const struct oci_user *u);

/*
 * view_dirs() - chooses the directories that a guest has open from its start (preopened directories).
 *
 * A guest finds its way by the longest name that fits. With "/" as working directory it gets "/", and each volume under
 * its own name. With another one, "." is that one, and since libraries take "/" and "." for the same, "/" is replaced
 * by each directory in it.
 *
 * The kernel enforces read-only mounts. But the engine has no error for a read-only file system and reports an
 * input/output error; so the engine is told to refuse writes to directories in which nothing can be written ("operation
 * not permitted").
 *
 * For a process with the guest's user. -ENOTDIR, -EACCES: the working directory cannot be entered. ret lies in the
 * arena.
 */
struct view_dirs_input {
    const char *root; /* the guest's "/", as this process calls it, without "/" at its end: "" */
    const char *cwd;
    bool readonly; /* the root is */
    const struct view_mount *mounts;
    size_t mounts_len;
};
int view_dirs(const struct view_dirs_input *in, struct arena *arena, const struct component_dir **ret, size_t *ret_len,
              struct err *err);

/* ---- confine.c: what the process gives up before a guest runs in it, in this order ---- */

/* Closes every descriptor but the standard streams and those in keep, where -1 is ignored. */
int confine_descriptors(const int *keep, size_t keep_len, struct err *err);
/* Returns a path to the same file on a read-only mount. A file that is opened by that path cannot be changed through
 * /proc/PID/fd or /proc/PID/map_files. The path is valid while the node's /proc is mounted. */
enum { CONFINE_PATH_BYTES = 32 };
int confine_readonly_path(const char *path, char ret[CONFINE_PATH_BYTES], struct err *err);
/* Reopens the standard streams that are the node's /dev/null, so that its owner and mode cannot be changed. */
int confine_null_streams(struct err *err);
/* Replaces the caller's session keyring with an empty one. */
int confine_keyring(struct err *err);
/* rlimits and umask of the guest, after its files are made, and before the capabilities go; no core dumps. */
int confine_limits(const struct oci_process *p, struct err *err);
/* The container's user, no capabilities, no_new_privs, not dumpable. */
int confine_user(const struct oci_user *u, struct err *err);
/* The system calls that a guest of this kind needs; no executable memory is made any more. The loaded code stays. */
int confine_calls(enum wasm_kind kind, struct err *err);

/*
 * ---- engine.c: runs a guest. One row a kind of engine ----
 *
 * load() maps compiled code and whatever else needs the node's files or executable memory. run() is called in the
 * guest's own confinement, and calls config->before right before the first instruction: the last step of confinement.
 */
struct engine_guest {
    enum wasm_kind kind;
    const char *function;             /* export to call; NULL: the usual one */
    const char *const *artifacts;     /* paths: one, or those of the components that are served together */
    struct component_config *configs; /* of each */
    size_t len;
    component_route_fn route;       /* NULL: to the first */
    struct component_socket socket; /* of an http handler */
    uint32_t idle_ms;               /* see struct component_serve_limits */
    bool has_stores;                /* load() tells: it wants files below "/.spin" */
};

struct engine {
    /* *ret lives as long as the process. */
    int (*load)(struct engine_guest *g, void **ret, struct err *err);
    /* 0 and how it ended; below 0: it was not run. */
    int (*run)(void *loaded, const struct engine_guest *g, struct component_end *end, struct err *err);
};
const struct engine *engine_for(enum wasm_kind kind);

/*
 * ---- doorkeeper.c: a handler that sleeps ----
 *
 * The process of the container keeps the listening socket, loaded code and files, and runs no guest. For whoever
 * connects it forks a child that serves until there was no request for a while. Who only connects, or asks as a
 * kubelet's probe does, is answered here: the child has fallen asleep healthy.
 *
 * Returns in each child, with the connections that woke it in socket; the process itself ends by SIGTERM, or as a
 * child that did not fall asleep. One thread, before the filter of system calls.
 */
void doorkeeper(struct component_socket *socket);

/*
 * ---- guest.c: the process of a container, from its birth in "create" to the guest's exit code ----
 *
 * In stages, each of which gives up what the next does not need (see README): it joins its group and namespaces and
 * loads the compiled code while it still sees the node; then its own view of the files, its user, no capabilities;
 * there it waits to be started; then the system call filter, and the guest's first instruction.
 */
struct guest_plan { /* all borrowed */
    const struct bundle *bundle;
    const char *artifact;
    enum wasm_kind kind;
    int tty_fd; /* becomes its terminal; -1: standard streams as they are */
};

/* Of a launch whose user is a plan. Does not return. */
void guest_main(struct launch *l);
