/* SPDX-License-Identifier: Apache-2.0 */
/* backend.h - the backend as its parts see it. */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "bundle/capability.h"
#include "bundle/mounts.h"
#include "cgroup/cgroup.h"
#include "container/manager.h"
#include "nri/messages.h"
#include "oci/oci.h"
#include "spec.h"

/* ---- discover.c: finds an OCI runtime and reads its version. Blocking ---- */

struct discovered {
    char *runtime;        /* absolute path */
    char *name;           /* "crun", "runc": what it calls itself */
    char *version;        /* "1.8.1" */
    bool seccomp_program; /* takes a compiled filter by annotation */
    bool gives_null_away; /* to a container's user, where that is its standard input */
    enum rt_cgroup_weights weights;
    bool id_mappings; /* needs the users of an existing user namespace in the specification */
};
void discovered_done(struct discovered *d);
DEFINE_CLEANUP_DONE(struct discovered, discovered_done)

/* runtime: a path or a name; NULL: crun, or else runc. -ENOENT: the message says what to install. */
int discover_installed(const char *runtime, char **ret_path, struct err *err);
/* Runs executable, which is the runtime at path or a mount of it. */
int discover(const char *path, const char *executable, struct discovered *ret, struct err *err);
/* Like discover_installed(), but the result is that of rt_find_program(). */
int discover_program(const char *runtime, char **ret_path, struct err *err);
/* The version in what `PROGRAM --version` prints, "" when there is none. Caller frees. Pure. */
char *discover_version(const char *text);
/* Whether a crun of this version has the annotation (0.17 and later). Pure. */
bool discover_takes_program(const char *name, const char *version);
bool discover_gives_null_away(const char *name, const char *version); /* until 1.24. Pure */
/* How a runtime of this version turns cpu.shares into cpu.weight. Pure. */
enum rt_cgroup_weights discover_weights(const char *name, const char *version);
/* A runc before 1.2 refuses to join a user namespace without. Pure. */
bool discover_wants_id_mappings(const char *name, const char *version);

/* ---- apparmor.c: the AppArmor profile of containers that ask for none of their own ----
 * It allows what containerd's default allows. It is loaded at the start, and again if it has been removed. */

#define APP_ARMOR_DEFAULT   "oarsman-default"
#define APP_ARMOR_SECCOMP   "oarsman-seccomp" /* the same for containers with the default seccomp profile */
#define APP_ARMOR_PARAMETER "/sys/module/apparmor/parameters/enabled"
#define APP_ARMOR_FS        "/sys/kernel/security/apparmor"
#define APP_ARMOR_PROFILES  APP_ARMOR_FS "/profiles"

extern const char app_armor_text[];

/* The profile that a container gets; NULL: none. -ENOTSUP: it asks for one, and there are none. Pure. */
int app_armor_choose(const struct rt_security *security, bool loaded, const char **ret, struct err *err);
/* parameter: the kernel's, Y where AppArmor is on. parser: apparmor_parser; NULL: not installed. Blocking. */
int app_armor_load(const char *parameter, const char *parser, const char *run_dir, bool *ret_loaded, struct err *err);
/* Loads the profiles if they are gone, for example after aa-remove-unknown. Blocking; it may run on any worker. */
int app_armor_reload(const char *parser, const char *run_dir, struct err *err);

/* ---- the backend ---- */

/* An OCI runtime of this node. The fields from path on are set once, by handlers_require_runtime(). */
struct oci_runtime {
    char *handler; /* NULL: this is the node's runtime */
    char *program; /* a name or a path; NULL: crun, or else runc */
    char *path;    /* the file that is executed; NULL: the runtime has not been probed yet */
    struct discovered found;
    int mount_ns_fd; /* as in struct rt_bundle */
    bool sandboxed;  /* The configuration requests a sandbox container. */
};

/* What a RuntimeClass handler selects. */
struct oci_target {
    enum rt_handler_kind kind;
    struct oci_runtime *runtime; /* It is used if the chosen method needs an OCI runtime. */
    bool writable_cgroup;
};

struct oci_hybrid { /* See handlers.c. Both descriptors are -1 until crun needs them. */
    int mount_ns_fd, tmpfs_fd;
};

struct oci {
    struct rt_runtime runtime; /* first */
    struct loop *loop;
    char *run_dir, *state_dir;
    char **cdi_dirs;
    bool gives_devices_to_user;
    char *oarsman_run; /* the read-only mount of oarsman-run; NULL: the node cannot run it */
    bool oarsman_run_is_default;
    int empty_ns_fd;                             /* for oarsman-run; -1: there is none */
    char *empty_ns;                              /* path by which it finds that */
    struct oci_runtime *runtimes, *node_runtime; /* node_runtime is the last of runtimes */
    size_t runtimes_len;
    struct oci_hybrid hybrid;
    pthread_mutex_t probe_lock; /* Workers hold it while they probe a runtime or use hybrid. */
    struct own_power own;
    struct rt_cgroups *cgroups; /* NULL: none */
    bool oom_group;
    bool app_armor;          /* the default profile is loaded */
    char *app_armor_parser;  /* NULL: it is not installed */
    char *app_armor_failure; /* why the parser could not load it; NULL: it did, or the node has no AppArmor */
    char **masked_paths;     /* those that depend on the machine */
    struct rt_container_manager *manager;
    struct rt_sandboxes *sandboxes;
    struct rt_network *network;
    struct rt_oci_image_source source;
    void (*warn)(void *user, const char *text);
    void *warn_user;
    unsigned warned; /* enum own_cut bits */
    bool warned_of_oarsman_run;
    struct rt_handler *handlers;
    struct oci_target *targets; /* one for each handler */
    size_t handlers_len;
};

__attribute__((format(printf, 2, 3))) void oci_warn(const struct oci *oci, const char *format, ...);

/* ---- handlers.c ---- */

int handlers_init(struct oci *oci, const struct rt_oci_config *config, struct err *err); /* Blocking */
void handlers_done(struct oci *oci); /* It must also be called after handlers_init() has failed. */
const struct oci_target *handlers_find(const struct oci *oci, const char *handler); /* NULL: there is no such handler */
/* Finds and probes the runtime at its first use. -ENOENT names the missing program. Blocking, thread-safe. */
int handlers_require_runtime(struct oci *oci, struct oci_runtime *runtime, struct err *err);
/* Removes the directory that crun has created in place of a v2 cgroup on a hybrid node. Blocking, thread-safe. */
void handlers_remove_hidden_cgroup(struct oci *oci, const char *cgroup_path);

/* ---- bundle.c: the functions of struct rt_bundler ---- */

int bundle_prepare(void *user, struct rt_bundle *b, struct err *err);
int bundle_inspect(struct rt_bundle *b, struct err *err);
int bundle_make(struct rt_bundle *b, struct err *err);
int bundle_attach(struct rt_bundle *b, struct err *err);
int bundle_finish(struct rt_bundle *b, const char *attached, struct err *err);
int bundle_adjust(struct rt_bundle *b, struct nri_container *spec, struct nri_adjustment *by, struct arena *arena,
                  struct err *err);
void bundle_free(void *user, struct rt_bundle *b);
int bundle_unmake(void *user, const struct rt_bundle *b, struct err *err);

/* ---- adjust.c ---- */

/* Adds the edits of the adjustment's CDI devices, and the rules for all of its devices. */
int adjust_devices(const struct oci *oci, struct nri_container *spec, struct nri_adjustment *by, struct arena *a,
                   struct err *err);
const struct rt_device_rule *adjust_device_rules(const struct nri_resources *r, struct arena *a); /* Pure */
/* Checks the adjustment's mounts, and applies them again at the paths that the bundle uses. */
int adjust_mounts(const struct rt_bundle *b, const struct mount_context *context, struct nri_container *spec,
                  const struct nri_adjustment *by, struct arena *a, struct err *err);
int adjust_seccomp(struct nri_container *spec, bool oarsman_run, struct arena *a, struct err *err);

/* ---- cdi.c ---- */

struct cdi_bind {
    struct rt_mount mount;
    const char *tmpfs_options; /* NULL: it binds mount.host_path */
};
struct cdi_parts { /* what devices bring, beside what a container has; strings in an arena */
    struct json_pair *envs;
    struct cdi_bind *mounts;
    struct spec_device *devices;
    struct spec_hook *hooks;
    int64_t *groups;
    size_t envs_len, mounts_len, devices_len, hooks_len, groups_len;
};
/* names: "vendor.com/class=name", looked for in the files *.json and *.yaml of dirs, of which the later ones count.
 * -ENOENT: one is in none. ret is to be ended in any case. Blocking. */
int cdi_find(const char *const *dirs, const struct rt_strings *names, struct arena *arena, struct cdi_parts *ret,
             struct err *err);
/* Adds the mounts to config; each replaces an earlier one at its path. A tmpfs is mounted in the bundle. Blocking. */
int cdi_add_mounts(const struct cdi_parts *p, const char *bundle_dir, bool has_user_ns, struct arena *arena,
                   struct rt_container_config *config, struct err *err);
size_t cdi_replace_devices(struct spec_device *devices,
                           size_t len); /* Keeps the last of each path; returns the count. */
void cdi_parts_done(struct cdi_parts *p);

/* The device nodes that a container gets beside the usual ones: those that the configuration names or, for a privileged
 * container, all of the node's. Strings in arena. -ENODEV: a named one is no device; -E2BIG. Blocking. */
int devices_find(const struct rt_container_config *config, struct arena *a, const struct spec_device **ret,
                 size_t *ret_len, struct err *err);
