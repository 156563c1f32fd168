/* SPDX-License-Identifier: Apache-2.0 */
/* host.h - the parts of oarsman-wasm; bundle.h has its configuration. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "base/err.h"
#include "bundle.h"
#include "engine/component.h"
#include "init/init.h"

/* ---- main.c ---- */
char **program_arguments(void);

/* ---- create.c: the command "create"; init/init.h has the others ---- */
int command_create(const struct init_options *o, struct err *err);

/*
 * ---- module.c ----
 *
 * Finds the bundle's compiled code. An annotation may name it. Otherwise "oarsman wasm compile", which is installed
 * beside this program, compiles the file that the first argument names into the cache. An argument of the form
 * "module.wasm#function" also sets b->function.
 */
int module_find(struct bundle *b, const char *cache_dir, const char **ret_artifact, enum wasm_kind *ret_kind,
                struct err *err);
/* Returns the path of a program in the directory of this one. The caller frees it. */
char *program_beside_us(const char *name);

/* ---- listen.c ---- */
/* Opens an HTTP handler's listening socket. NULL and the wildcard addresses mean all IPv4 and IPv6 addresses. */
int listen_on(const char *address, uint16_t port, int *ret_fd, struct err *err);

/* ---- devices.c ---- */
/* Adds the default devices to the bundle's cgroup rules, if it has any. */
int default_devices_allow(struct bundle *b, struct err *err);
int default_devices_create(int dir_fd, struct err *err);

/*
 * ---- view.c: the guest's mount namespace ----
 *
 * view_prepare() opens all mounts in the node's mount namespace, and view_enter() attaches them in a new one. That is a
 * copy of the agent's empty mount namespace if there is one, because copying the mounts of a node with a thousand pods
 * would double the start time.
 */
enum { VIEW_MOUNTS_MAX = 256 };

struct view {
    int namespace_fd; /* the empty mount namespace; -1: the node's is copied */
    int root_fd;      /* detached mount */
    bool readonly;
    bool shows_root; /* The guest is not a Spin application. */
    bool has_devices;
    bool private_stores; /* "/.spin" is a tmpfs that only this container has. */
    const char *stage;   /* the directory to which the root is attached until it becomes "/" */
    struct view_mount {
        const char *destination;
        int tree_fd; /* detached mount */
        bool file;
        bool readonly;
        bool system; /* The pod has not requested it, so it is not preopened. */
    } mounts[VIEW_MOUNTS_MAX];
    size_t mounts_len;
};

/* Opens the bundle's mounts; view_enter(), or the end of the process, closes them. -EINVAL, -ENOENT:
 * err names the mount. With has_stores, "/.spin" is writable unless the bundle provides it. */
int view_prepare(const struct bundle *b, bool has_stores, struct view *ret, struct err *err);
struct view_dirs_input;
/* Makes the view the root directory of a single-threaded process, which then cannot reach the node's files. cwd is
 * created if it is missing. */
int view_enter(struct view *v, const struct view_dirs_input *in, struct err *err);
/* Opens the file that is mounted at destination for appending, with the permissions of user u. Returns -1 if no file is
 * mounted there, so no other file of that name is ever written to. */
int view_open_mounted(const struct view *v, const char *destination, const struct oci_user *u);

/*
 * view_dirs() - chooses the guest's preopened directories.
 *
 * A guest resolves a path through the preopened directory with the longest matching name. It gets "/", each volume
 * under its own name, and any other working directory as ".". wasi-libc treats "/" and "." as the same name; see
 * WASM_POD_PATHS. If that name is the working directory, each top-level directory is added.
 *
 * The kernel enforces read-only mounts, but the engine has no error for a read-only file system and reports an I/O
 * error. The engine is therefore configured to refuse writes to directories in which nothing can be written ("operation
 * not permitted").
 *
 * Call the function as the guest's user. It returns -ENOTDIR or -EACCES if the working directory cannot be entered. ret
 * is allocated in the arena.
 */
struct view_dirs_input {
    const char *root; /* this process's path to the guest's "/", without a trailing slash, so it can be "" */
    const char *cwd;
    const char *paths; /* the value of WASM_BUNDLE_PATHS, or NULL */
    bool has_devices;
    bool readonly; /* The root is read-only. */
    const struct view_mount *mounts;
    size_t mounts_len;
};
int view_dirs(const struct view_dirs_input *in, struct arena *arena, const struct component_dir **ret, size_t *ret_len,
              struct err *err);
/* A component of a Spin application gets its own files as "/", if it has any, and the volumes granted to it. */
int view_component_dirs(const struct view_dirs_input *in, const struct wasm_part *part, struct arena *arena,
                        const struct component_dir **ret, size_t *ret_len, struct err *err);

/* ---- confine.c: the steps that drop privileges before a guest runs, in this order ---- */

/* Closes every descriptor but the standard streams and those in keep, where -1 is ignored. */
int confine_descriptors(const int *keep, size_t keep_len, struct err *err);
/* Sets ret to a path to the same file on a read-only mount, and returns the mount's descriptor. A file that is opened
 * by that path cannot be changed through /proc/PID/fd or /proc/PID/map_files. The path needs the node's /proc. */
enum { CONFINE_PATH_BYTES = 32 };
int confine_readonly_path(const char *path, char ret[CONFINE_PATH_BYTES], struct err *err);
/* Works like confine_readonly_path(), and allows execution on that one file's mount, even if /var is noexec. */
int confine_code_path(const char *path, char ret[CONFINE_PATH_BYTES], struct err *err);
/* Reopens the standard streams that are the node's /dev/null on a read-only mount, so that its owner and mode cannot be
 * changed. The caller must not be in the container's cgroup yet, whose device rules may deny /dev/null.
 * *ret_mount_fd is the descriptor of that mount, or -1 if no stream is /dev/null. */
int confine_null_streams(int *ret_mount_fd, struct err *err);
/* Replaces the caller's session keyring with an empty one. */
int confine_keyring(struct err *err);
/* Sets the rlimits and the umask, and disables core dumps. Call it after creating files and before dropping
 * capabilities. */
int confine_limits(const struct oci_process *p, struct err *err);
/* Becomes the container's user, drops all capabilities, sets no_new_privs and clears the dumpable flag. */
int confine_user(const struct oci_user *u, struct err *err);
/* Loads the seccomp filter for this kind of guest. It forbids new executable memory; loaded code stays executable. */
int confine_calls(enum wasm_kind kind, struct err *err);

/*
 * ---- engine.c: runs a guest; its table has one row for each kind of engine ----
 *
 * load() maps the compiled code, and does all other work that needs the node's files or executable memory. run() is
 * called after the guest's process has been confined. It calls config->before, the last step of the confinement, just
 * before the guest's first instruction.
 */
struct engine_guest {
    enum wasm_kind kind;
    const char *function;             /* the export to call; NULL: the default entry point */
    const char *const *artifacts;     /* one path, or one for each component that is served */
    struct component_config *configs; /* one for each artifact, and at least one */
    size_t len;
    component_route_fn route;       /* NULL: all requests go to the first component */
    struct component_socket socket; /* the socket of an HTTP handler */
    const struct component_triggers *triggers;
    uint32_t idle_ms;      /* see struct component_serve_limits */
    uint32_t max_requests; /* likewise; 0: the default */
    bool chaining;         /* likewise */
    bool has_stores;       /* load() sets this if the guest needs files below "/.spin". */
};

struct engine {
    /* *ret lives as long as the process. */
    int (*load)(struct engine_guest *g, void **ret, struct err *err);
    /* Returns 0 and the guest's exit status, or a negative error if the guest was not run. */
    int (*run)(void *loaded, const struct engine_guest *g, struct component_end *end, struct err *err);
};
const struct engine *engine_for(enum wasm_kind kind);

/* ---- triggers.c: the triggers that a Spin application's server runs beside HTTP ---- */

bool triggers_needed(const struct bundle *b);
/* Returns NULL if the bundle's arena is full. */
const struct component_triggers *triggers_describe(const struct bundle *b);

/*
 * ---- databases.c: the clients for Redis, PostgreSQL and MySQL ----
 *
 * The relocated tables of the database clients are private memory in every process of a program that contains them.
 * Only oarsman-wasm-db does, and the two programs are otherwise the same. If a bundle needs the clients, oarsman-wasm
 * replaces itself with oarsman-wasm-db.
 */
int databases_enable(const struct bundle *b, struct err *err);

/*
 * ---- doorkeeper.c: an HTTP handler that sleeps while it is idle ----
 *
 * The init process holds the listening socket, the loaded code and the files, and runs no guest. When a client sends a
 * request, it forks a child that serves until it has been idle for a while. The init process itself answers TCP probes
 * and the kubelet's HTTP probes, because the child was healthy when it exited.
 *
 * The function returns in each child, with the pending connections in socket and SIGTERM blocked. The init process
 * exits on SIGTERM, or when a child exits for another reason than being idle. Call it with one thread, before the
 * seccomp filter is loaded.
 */
void doorkeeper(struct component_socket *socket);

/*
 * ---- guest.c: the init process, from "create" to the guest's exit ----
 *
 * The process drops privileges in stages (see README.md). It joins its cgroup and namespaces, and loads the compiled
 * code while it can still see the node's files. It then enters its own mount namespace, becomes the user, drops its
 * capabilities and waits for the start. Finally it loads the seccomp filter and runs the guest.
 */
struct guest_plan { /* all borrowed */
    const struct bundle *bundle;
    const char *artifact;
    enum wasm_kind kind;
    int tty_fd;        /* the controlling terminal; -1: keep the standard streams */
    int null_mount_fd; /* from confine_null_streams() */
};

/* Runs in the init process, whose user field points to a plan. Does not return. */
void guest_main(struct init_process *l);
