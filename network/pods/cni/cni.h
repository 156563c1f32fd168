/* SPDX-License-Identifier: Apache-2.0 */
/* cni.h - the parts of the cni mode. Spec: containernetworking/cni, SPEC.md 1.1.0. */
#pragma once

#include "base/arena.h"
#include "base/dir_watch.h"
#include "base/fiber_child.h"
#include "base/json.h"
#include "base/loop.h"
#include "base/proc.h"
#include "base/worker.h"
#include "pods/network_record.h"

/*
 * ---- cni/format.c. Pure ----
 *
 * A configuration is a list of plugins, or a single one, which counts as a list of one ("Section 1").
 */
#define CNI_INTERFACE "eth0" /* Plugins create it in the pod. The cluster uses no other interface. */

/* This is an unparsed JSON object with arbitrary keys and values. */
JSON_DICT(json_raw);
struct cni_object {
    const struct json_raw_entry *items;
    size_t len;
};

struct cni_plugin {
    const char *type;
    struct cni_object capabilities; /* A capability is enabled if its value is "true". */
    struct json_raw config;
};

struct cni_config {
    const char *name;
    const char *version; /* This static string is the highest version that both sides support. */
    const struct cni_plugin *plugins;
    size_t plugins_len;
    struct json_raw text; /* The record stores this compact copy of the whole configuration. */
};

/* Borrows text and allocates the result in arena. Fails with -EINVAL, -E2BIG, or -ENOTSUP for an unknown version. */
int cni_config_parse(const char *text, size_t len, struct arena *arena, struct cni_config *ret, struct err *err);
/* Returns the name of the subdirectory whose *.conf files add plugins to this list, or NULL if it has none. */
const char *cni_config_plugin_dir(const struct buf *list, struct arena *arena);
/* Writes the list with more plugins, each of them a JSON text, after its own. -EINVAL, -E2BIG. */
int cni_config_add_plugins(const struct buf *list, char *const *plugins, struct arena *arena, struct buf *ret,
                           struct err *err);
/* Compares two versions from cni_config_parse(), with a result like that of strcmp(). */
int cni_version_compare(const char *a, const char *b);

/* A plugin gets its configuration on stdin, the rest in the environment ("Section 2", "Section 3"). */
enum cni_command { CNI_ADD, CNI_DEL, CNI_STATUS };

struct cni_request {
    enum cni_command command;
    const struct cni_config *config;
    const struct network_record *pod;
    const char *netns_path;       /* It is "" if the namespace no longer exists. */
    const char *const *bin_dirs;  /* This array and inherited are NULL-terminated. */
    const char *const *inherited; /* Plugins inherit this process's whole environment. */
    struct json_raw prev_result;  /* Its text is NULL if there is no previous result. */
    bool may_await_calico;        /* Calico's agent reports when it has installed a pod's rules. */
};

/* Writes the configuration of plugin i, adding name, cniVersion, prevResult and runtimeConfig. Fails with -EINVAL or
 * -E2BIG. */
int cni_request_config(const struct cni_request *q, size_t i, struct arena *arena, struct buf *ret, struct err *err);
char **cni_request_env(const struct cni_request *q); /* caller owns, strv_free() */
/* Writes the capability arguments other than host ports, keyed by capability. The record stores them for DEL. */
void cni_request_capabilities(const struct rt_network_pod *pod, struct buf *ret);

/* Extracts the pod's addresses from a plugin's result ("Section 5"), in order and without prefix lengths. Returns
 * -EINVAL if the result is invalid or has no such address, and -E2BIG if it does not fit into the arena. */
int cni_result_addresses(const char *text, size_t len, struct arena *arena, struct rt_strings *ret, struct err *err);
/* The error of a failed plugin as one line: its JSON message and details, else its stderr, else its exit code. */
void cni_result_error(const char *out, size_t out_len, const char *error_out, int exit_code, struct err *ret);
/* Whether such an error of a DEL only says that there is nothing to delete. containerd matches the same texts. */
bool cni_error_means_deleted(const struct err *err, const char *netns_path);

/*
 * ---- cni/chain.c: runs the plugins of a configuration one after the other, each a child with a deadline ----
 *
 * ADD runs the plugins in order and passes each one the previous result. ADD and STATUS stop at the first failure.
 * DEL runs all plugins in reverse order, even after a failure, and reports the first failure.
 */
struct cni_chain {
    struct cni_request request;
    int64_t timeout_ms;       /* It applies to each plugin. */
    const char *host_process; /* NULL: the plugins run in our own namespaces */
    struct arena *arena;      /* After ADD, it holds the chain's result, request.prev_result. */
    bool lacks_plugin;        /* A plugin is not installed. */
    /* The number of plugins at the end of the list that hold nothing, because they rejected the ADD or did not get
     * it. ADD sets it. For DEL the owner may set it, and these plugins may then reject the DEL, too. */
    size_t unused_plugins;
    unsigned busy_retries;
};
/* config and pod are borrowed. request.netns_path is "" until the caller sets it. */
struct cni_chain cni_chain_prepare(const struct rt_network *n, enum cni_command command,
                                   const struct cni_config *config, const struct network_record *pod);
/* For fibers. A cancellation kills the running plugin, and the network may have been freed by then. */
int cni_chain_run(struct cni_chain *c, struct err *err);
void cni_chain_done(struct cni_chain *c);
DEFINE_CLEANUP_DONE(struct cni_chain, cni_chain_done)

/* ---- cni/host.c: the plugins of a container's host. host_process is as in network/host_cni.h. ---- */

char *cni_host_path(const char *host_process, const char *path); /* The caller frees our path for that of the host. */
/* Works as program_find_in(). dirs and *ret_path are paths on the host. */
int cni_host_find_plugin(const char *host_process, const char *const *dirs, const char *type, char **ret_path,
                         struct err *err);
/* Starts the child in the host's namespaces. It sets the environment itself. */
int cni_host_start_plugin(const struct cni_chain *c, struct fiber_child *child, const struct proc_spec *spec,
                          const struct proc_opts *opts, struct err *err);

/* ---- cni/status.c: whether the plugins can serve an ADD ---- */

struct cni_status {
    struct err failure;      /* It is empty while the plugins are ready. */
    struct fiber_group poll; /* It has a fiber while the plugins run. */
    struct loop_timer timer;
};
int cni_status_start(struct rt_network *n, struct err *err); /* It waits briefly for the first result. */
void cni_status_refresh(struct rt_network *n);               /* The configuration has changed. */
void cni_status_stop(struct rt_network *n);                  /* It may run the loop. */

/*
 * ---- cni/watch.c: the active configuration, which is the first file of a directory in name order ----
 *
 * The directory is watched with inotify even before it exists, because a pod often writes the configuration long after
 * the node has started. All reads but the first run on a worker.
 */
struct cni_found {       /* immutable */
    struct arena *arena; /* It is NULL if no configuration was found. */
    struct cni_config *config;
    char message[ERR_MSG_MAX]; /* It explains a missing or invalid configuration, or is "". */
    bool incomplete;           /* A transient error has prevented a result. */
};

/* Returns a copy that stays valid when the watch replaces the original. */
struct cni_found cni_found_ref(const struct cni_found *found);
void cni_found_done(struct cni_found *found);
DEFINE_CLEANUP_DONE(struct cni_found, cni_found_done)

/* Blocking. Files are *.conflist, *.conf and *.json. */
void cni_find(const char *dir, struct cni_found *ret);

struct cni_watch;
typedef void (*cni_watch_fn)(struct cni_watch *w); /* found has changed */
struct cni_watch {
    struct loop *loop;
    char *dir;
    cni_watch_fn fn;
    struct cni_found found;
    struct dir_watch changes;
    struct worker_job job;
    struct cni_found next;     /* The worker fills it. */
    bool behind_dangling_link; /* The worker sets it. No event announces the target of such a link. */
    bool reading, stopped;
};

void cni_watch_start(struct cni_watch *w, struct loop *loop, const char *dir, cni_watch_fn fn);
void cni_watch_stop(struct cni_watch *w); /* Waits for a read in progress. */
