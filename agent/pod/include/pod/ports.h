/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ports.h - everything that running pods need of the outside.
 *
 * The cluster and what pods refer to are tables of functions: the agent plugs in the API client, `play` its terminal
 * and its manifests. The rest are plain functions, which the simulator replaces when it is linked
 * (tests/sim/world_ports.c). All are called on the loop and never block. A call with done() answers exactly once, on
 * the loop and never from within the call; err is NULL on success and borrowed during done().
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "decide/action.h"
#include "decide/health.h"
#include "decide/observed.h"
#include "environment/reference.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "rt/runtime.h"

struct loop;
struct arena;

typedef void (*pod_done_fn)(void *user, const struct err *err);

/* ---- the cluster ---- */

struct pod_cluster {
    const struct pod_cluster_ops *ops;
};
struct pod_cluster_ops {
    /* One event about a pod or one of its containers. Fire and forget; strings are borrowed. */
    void (*event)(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *event);
    /* The pod was refused: a Warning event with the refusal's own reason. */
    void (*refused)(struct pod_cluster *c, const struct k8s_pod *pod, const char *reason, const char *message);
    /*
     * Reports status, as the difference to before; both hold what is ours alone. At most one report a pod is under
     * way. pod, before and status stay alive until done(). -ENOENT: the object is gone, which is fine.
     */
    void (*status)(struct pod_cluster *c, struct k8s_object *pod, const struct k8s_pod_status *before,
                   const struct k8s_pod_status *status, pod_done_fn done, void *user);
    /* Deletes the object without grace, if it still has this UID. -ENOENT: gone already. */
    void (*remove)(struct pod_cluster *c, struct k8s_object *pod, pod_done_fn done, void *user);
    /* Where no server holds the objects, status and remove are NULL, and each new status comes here. */
    void (*news)(struct pod_cluster *c, const struct k8s_pod *pod, const struct k8s_pod_status *status);
};

/* ---- what pods refer to ---- */

struct pod_refs {
    const struct pod_refs_ops *ops;
};
struct pod_refs_ops {
    /* How much is known of what the pod refers to. From the first call on it is all watched, until release();
     * pods_refs_changed() says that more is known, or something else. */
    enum refs_known (*known)(struct pod_refs *r, struct k8s_object *pod);
    void (*release)(struct pod_refs *r, const char *uid);
    /* The objects as they are now, of what known() has said to be known. One that does not exist is left out (whoever
     * needs it says so); an error is one of access or of the network, or that no answer came. The caller ends ret. */
    int (*get)(struct pod_refs *r, struct k8s_object *pod, const struct references *want, struct fetched_set *ret,
               struct err *err);
    /* Reads the pod's PersistentVolumes again, because a node cannot watch them. It may be NULL. */
    void (*reread_claims)(struct pod_refs *r, const char *uid);
    /* Credentials for an image, those out of the pull secrets in set first; NULL: there are none anywhere. done comes
     * later, once; its error: a secret cannot be read, and the message says which and why. pod: alive until then. */
    struct rt_op *(*auths)(struct pod_refs *r, const struct k8s_pod *pod, const char *image,
                           const struct fetched_set *set,
                           void (*done)(void *user, const struct err *err, const struct rt_auths *auths), void *user);
};

/* ---- volumes (volume/manager.c) ---- */

struct pod_volumes;
struct pod_volume_part { /* of a volume, for one mount of one container (subPath) */
    const char *volume;  /* where the volume is on the host */
    const char *path;    /* relative, below it */
    const char *target;  /* where the part is to be found, below the pod's folder; NULL: there is no subPath */
    /* If the volume is a hostPath, it is checked first, because it may have been removed since the set-up. */
    const char *host_path, *host_path_type;
    const char *mount; /* name of the volume mount, for people */
    const char *container;
    bool external; /* see pod_volume_is_external() */
};
/* Makes the pod's volumes of the objects that they refer to, or brings them up to date. err->reason FailedMount. A
 * teardown or pod_volumes_cancel() ends it early with -ECANCELED. objects: taken over. tokens_follow: they are not
 * among the objects yet, and the volumes are made without. */
void pod_volumes_prepare(struct pod_volumes *v, struct k8s_object *pod, struct fetched_set *objects, bool tokens_follow,
                         pod_done_fn done, void *user);
/* Rewrites only the named volumes, which have content. It does not wait for the drivers or the external volumes of a
 * prepare. It takes objects and names. */
void pod_volumes_refresh(struct pod_volumes *v, struct k8s_object *pod, struct fetched_set *objects, char **names,
                         pod_done_fn done, void *user);
void pod_volumes_cancel(struct pod_volumes *v, const char *uid);
/* For how long a prepare has been giving files to the pod's group; 0: it is not, or does something else first. */
int64_t pod_volumes_owning_ms(const struct pod_volumes *v, const char *uid);
/* Nothing of the volumes is left. By uid alone: the pod may be unknown. */
void pod_volumes_teardown(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user);
/* Mounts each part on its target, folders that are missing are made. parts: copied. */
void pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, pod_done_fn done,
                             void *user);
/* A file that a container has left in a volume, which lies at folder. text: borrowed; NULL: it cannot be read. */
void pod_volumes_read(struct pod_volumes *v, const char *folder, bool external, const char *path,
                      void (*done)(void *user, const char *text), void *user);
/* Where a prepared volume is on the host, in the arena; NULL: the pod has no such volume. Pure. */
const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena);
/* The first volume of a kind that cannot be had, as a path ("spec.volumes[2]"); NULL: none. Pure. */
const char *pod_volumes_unsupported(const struct k8s_pod *pod);

/* ---- device plugins and resource claims (agent/devices). d may be NULL: there are none ---- */

struct devices;
enum devices_answer {
    DEVICES_GRANTED,    /* The pod has all devices that it requests, or it requests none. */
    DEVICES_AWAITED,    /* It waits for a device plugin. */
    DEVICES_UNPREPARED, /* It waits for a resource claim. */
    DEVICES_REFUSED,    /* The allocation has failed. It is retried until the pod ends. */
};
enum pod_liveness {
    POD_ACTIVE,    /* A source lists the pod, and it is not being stopped. */
    POD_UNCERTAIN, /* It may use its devices, but it is being stopped or no source has listed it yet. */
    POD_ENDED,     /* Its containers and its sandbox have stopped, or there is no such pod. */
};
struct pod_devices_listener {
    enum pod_liveness (*liveness)(void *user, const char *uid);
    void (*wake)(void *user, const char *uid); /* A function below has a new result for this pod. */
    void *user;
};
/* listener is copied. Without one, nothing is allocated or released. */
void pod_devices_listen(struct devices *d, const struct pod_devices_listener *listener);
void pod_devices_changed(struct devices *d); /* The liveness of a pod has changed. */
/* Requests the pod's devices; they are released when it has ended. *why is NULL or in the arena. */
enum devices_answer pod_devices_ask(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                    const char **why);
/* Returns whether a resource claim may be prepared for the pod. *why is the claim's last error, borrowed, or NULL. */
bool pod_devices_has_claims(const struct devices *d, const char *uid, const char **why);
/* What a container gets with its devices. In the arena. */
struct pod_device_parts {
    struct json_map envs, annotations;
    const struct rt_mount *mounts;
    size_t mounts_len;
    const struct rt_device *devices;
    size_t devices_len;
    struct rt_strings cdi; /* "vendor.com/class=name" */
};
int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                   struct arena *arena, struct pod_device_parts *ret, struct err *err);
/* In the arena. */
const struct seen_devices *pod_devices_seen(const struct devices *d, const struct k8s_pod *pod, struct arena *arena);
/* Calls PreStartContainer where a plugin requires it. Returns 1 if done() will be called, 0 if no call is needed, or an
 * error. pod and container must stay alive until done(). */
int pod_devices_pre_start(struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                          pod_done_fn done, void *user, struct err *err);

/* ---- small files of the pod: hosts, resolv.conf, termination logs, links to logs (io/files.c) ---- */

struct pod_files;
struct pod_file { /* to be written: parents are made */
    const char *path;
    const char *text;
    uint32_t mode;
    bool only_if_absent; /* what a container may have written is kept */
};
/* files: copied. folder: made first, 0755 */
void pod_files_write(struct pod_files *f, const struct pod_file *files, size_t len, const char *folder,
                     pod_done_fn done, void *user);
int pod_files_link(const char *target, const char *path, struct err *err); /* replaces an existing link */
int pod_files_unlink(const char *path, struct err *err);                   /* A missing file is no error. */
/* Returns false only if the path is known to be absent. It must not lie in a volume. */
bool pod_files_may_exist(struct pod_files *f, const char *path);
void pod_files_remove_tree(struct pod_files *f, const char *path, pod_done_fn done, void *user);
/* The end of a file, at most max_bytes. Text is borrowed. It is NULL after a transient error. */
void pod_files_read_tail(struct pod_files *f, const char *path, size_t max_bytes,
                         void (*done)(void *user, const char *text), void *user);
/* The last lines that a container has written, of them at most max_bytes. path: of its log. Likewise. */
void pod_files_read_log(struct pod_files *f, const char *path, size_t max_lines, size_t max_bytes,
                        void (*done)(void *user, const char *text), void *user);
/* What the node resolves names by, as it is now: content of the file at path. err, if not NULL: it cannot be read.
 * Both are borrowed. */
void pod_files_read_resolver(struct pod_files *f, const char *path,
                             void (*done)(void *user, const struct err *err, const char *text), void *user);
/* Removes what a container's run with this log, and the runs before it, have written, but for the newest max_bytes. */
void pod_files_prune_logs(struct pod_files *f, const char *path, int64_t max_bytes);
/* Renames a log that is larger than max_bytes and keeps max_files of it, older ones compressed. -EAGAIN: it is not
 * that large. */
void pod_files_rotate(struct pod_files *f, const char *path, int64_t max_bytes, int64_t max_files, pod_done_fn done,
                      void *user);

/* ---- whether containers are well (agent/probe) ---- */

struct probes;
/* A verdict has changed (decide/health.h). On the loop, never from within probes_set(). */
typedef void (*pod_probed_fn)(void *user, const char *uid, const char *container, uint32_t attempt,
                              enum probe_kind kind, enum probe_verdict verdict);
void probes_listen(struct probes *p, pod_probed_fn fn, void *user); /* before the first probes_set(); NULL: nobody */
/*
 * These are the probes of a pod to be asked from now on: what is new begins, what is missing ends, what is there
 * already (same container, attempt and kind) goes on undisturbed. Called after each pass over a pod that has any, so
 * calls that change nothing are many; with len 0 when there is none any more. targets are borrowed during the call:
 * what they point to lives as long as pod does, but for id and address.
 */
void probes_set(struct probes *p, struct k8s_object *pod, const struct probe_target *targets, size_t len);

/* One call of a hook: postStart or preStop. */
struct hooks;
struct pod_hook {
    const struct k8s_container *spec; /* the container; borrowed from the pod */
    const struct k8s_lifecycle_handler *handler;
    const char *id;      /* of the container, the runtime's; borrowed during hooks_run() */
    const char *address; /* where the pod is reached; NULL: nowhere; borrowed likewise */
};
/* done() when the handler has ended; err->msg says how it failed, in the kubelet's words. There is no time limit:
 * whoever waits no longer cancels. */
void hooks_run(struct hooks *h, struct k8s_object *pod, const struct pod_hook *hook, pod_done_fn done, void *user);
/* The one that was begun with user: done() still comes, with -ECANCELED unless it had ended. */
void hooks_cancel(struct hooks *h, void *user);

/* ---- records on disk (io/store.c) ---- */

struct pod_store;
typedef void (*pod_store_load_fn)(void *user, const char *uid, const char *pod_json, const char *record_json);
/* Calls fn for each pod on the disk; may block: at start only. NULL: that file is not there. */
int pod_store_load(struct pod_store *s, pod_store_load_fn fn, void *user, struct err *err);
/* A text that was read from this file could not be decoded, and err says why. Returns 0 and clears err if the file was
 * damaged and has been set aside. A record of a newer format stays, and is an error. */
enum pod_store_file { POD_STORE_OBJECT, POD_STORE_RECORD };
int pod_store_set_aside(struct pod_store *s, const char *uid, enum pod_store_file file, struct err *err);
/* Either text may be NULL: unchanged. done when a crash of the agent loses it no more. Texts are copied. */
void pod_store_save(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                    pod_done_fn done, void *user);
/* The same, but done() comes when a power cut no longer loses the record. */
void pod_store_save_synced(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                           pod_done_fn done, void *user);
void pod_store_remove(struct pod_store *s, const char *uid);
/* Removes the stored copy of the objects that the pod refers to. */
void pod_store_remove_refs(struct pod_store *s, const char *uid);

/* ---- the logs of deleted pods ---- */

struct pod_log_retention {
    /* Moves a pod's log directory away, or removes it if it cannot be retained. */
    void (*add)(struct pod_log_retention *r, const char *pod_dir, pod_done_fn done, void *user);
    void (*reclaim)(struct pod_log_retention *r); /* The node has disk pressure. */
};

/* ---- all of it ---- */

struct pod_ports {
    struct loop *loop;
    struct rt_runtime *runtime;
    struct pod_cluster *cluster;
    struct pod_cluster *mirrors; /* takes status and remove of static pods; NULL: the cluster does */
    struct pod_refs *refs;
    struct pod_volumes *volumes;
    struct pod_files *files;
    struct pod_log_retention *log_retention; /* NULL: logs are removed with their pod. */
    struct pod_store *store;
    struct probes *probes;
    struct hooks *hooks;
    struct devices *devices;     /* NULL: none */
    struct pod_pinning *pinning; /* NULL: no CPU, memory or topology policy is in force. */
};
