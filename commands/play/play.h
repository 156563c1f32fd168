/* SPDX-License-Identifier: Apache-2.0 */
/* play.h - the parts of "oarsman play". Private to play/. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "k8s/quantity.h"
#include "manifest/workload.h"

struct arena;
struct err;
struct k8s_container_port;
struct k8s_container_status;
struct k8s_object;
struct k8s_pod;
struct k8s_pod_status;
struct k8s_service;
struct manifest;
struct pod_event;
struct pod_settings;
struct pods;
struct rt_runtime;
struct rt_services;

/* ---- machine.c: describes this machine as a node, and checks whether pods fit ---- */

enum { MACHINE_RESOURCES = 4 };

struct machine {
    const struct rt_runtime *runtime; /* borrowed */
    struct k8s_resource resources[MACHINE_RESOURCES];
    struct k8s_resource_list allocatable; /* This list points to resources. */
    struct machine_port {
        int fd; /* a socket that reserves a host port for pods */
        int number;
        bool udp, promised; /* A promised port is reserved for a pod that has not claimed it yet. */
    } * ports;
    size_t ports_len, ports_cap;
};

/* Pods may use the whole machine: nothing is reserved. m must outlive the settings. */
void machine_describe(struct machine *m, const struct rt_runtime *runtime, int64_t max_pods,
                      struct pod_settings *settings);
/* Returns why this machine cannot run the pod, as a scheduler would, or NULL if it can. The caller frees the text.
 * handler is the pod's RuntimeClass handler, or NULL. Reserves the pod's host ports against other programs and other
 * play processes. */
char *machine_lacks(struct machine *m, const struct k8s_pod *pod, const char *handler);
/* Reserves a port for a pod that claims it later. Returns false if the port is in use. m is a struct machine, for
 * which machine_describe() need not have been called yet. */
bool machine_promise_port(void *m, const struct k8s_container_port *port);
void machine_done(struct machine *m);
DEFINE_CLEANUP_DONE(struct machine, machine_done)

/* ---- claims.c: a volume for each claim, as a cluster's controllers would bind them ----
 *
 * A claim is bound to a matching hostPath or local PersistentVolume from the manifests. Otherwise it gets a directory
 * that outlives the pods. */

struct claims {
    struct k8s_object **volumes; /* PersistentVolumes, each bound to its claim; owned */
    size_t len;
    char **directories; /* the directories to create for claims, or NULL */
    char **notes;       /* notices for the user, or NULL */
};
void claims_done(struct claims *c);

/* Binds the claims of the given pods. Their directories are dir/NAMESPACE/CLAIM. Pure. */
int claims_bind(struct claims *c, const struct manifest *m, const char *dir, struct k8s_object *const *pods, size_t len,
                struct err *err);
int claims_create(const struct claims *c, struct err *err); /* Creates the directories. */
void claims_remove(const struct claims *c);                 /* Reports each directory that it cannot remove. */

/* ---- services.c: how pods find each other, and how this machine reaches them ----
 *
 * Each Service, and each pod that does not share its name with a Service, gets a virtual IP for the lifetime of the
 * process. The IPs come from the benchmarking range (198.18.0.0/15), which no real host uses. The names can therefore
 * be in /etc/hosts before any pod runs, without DNS. The nftables rules (network/services.h) track the pods.
 *
 * A NodePort or LoadBalancer Service becomes a host port of the first pod that it selects. The rules balance the
 * connections to that port across all its pods. */

struct play_services {
    struct play_name {
        char address[16];
        const struct k8s_service *service; /* borrowed; NULL for the name of a pod */
        char *namespace_, *name, *subdomain;
    } * names;
    size_t len;
    bool (*take_port)(void *user, const struct k8s_container_port *port); /* Returns false if the port is in use. */
    void *take_port_user;
    int last_node_port; /* the last automatically allocated node port */
    char **notes;       /* notices for the user, or NULL */
    /* The remaining members are set while pods run. */
    struct rt_services *rules; /* NULL: there are no names */
    const struct pods *pods;
};

/* Assigns the names and adds notices about unsupported fields. s must be zeroed except for take_port. A single pod
 * without Services gets no name. */
void services_init(struct play_services *s, const struct manifest *m, struct k8s_object *const *pods, size_t pods_len);
void services_done(struct play_services *s);
/* Adds the names to the pod's /etc/hosts. This function and the next stop early if the arena is full. */
void services_add_hosts(const struct play_services *s, struct k8s_pod *pod, const char *cluster_domain,
                        struct arena *arena);
/* Adds host ports to pod, a copy of pods[i]. */
void services_add_ports(struct play_services *s, const struct manifest *m, struct k8s_object *const *pods, size_t i,
                        struct k8s_pod *pod, struct arena *arena);
/* bridge is the interface of the client pods. pods is borrowed. */
void services_start(struct play_services *s, struct loop *loop, const char *bridge, const struct pods *pods);
void services_update(struct play_services *s); /* Updates the rules with the current endpoints. */
void services_stop(struct play_services *s);

/* ---- controllers.c: creates the pods for the objects in the manifests ----
 *
 * It sets the fields that controllers, the scheduler and storage would set: UID, node, RuntimeClass overhead, volumes
 * and host names. It omits service account tokens, which need an API server. */

struct play_job {
    struct workload work;
    struct job_run *runs;
    size_t *pods; /* for each run, the index of its pod in play_pods.items */
    size_t len;
    int64_t failed_boot_ns; /* the time of the last failed run, or 0 */
    enum job_state state;   /* JOB_RUNS until the job has ended */
};

struct play_pods_opts {
    const char *node_name, *cluster_domain;
    const char *claims_dir;
    int64_t replicas; /* pods per Deployment, ReplicaSet and StatefulSet; 0 means one */
};

struct play_pods {
    const struct manifest *manifest; /* borrowed, like the strings in opts */
    struct play_pods_opts opts;
    struct k8s_object **items; /* owned */
    size_t len;
    struct play_job *jobs;
    size_t jobs_len;
    struct play_services services;
    struct claims claims;
    char **notes; /* notices for the user, or NULL */
};

/* p must be zeroed except for services.take_port. Returns -EINVAL if the objects create no pod. */
int play_pods_create(struct play_pods *p, const struct manifest *m, const struct play_pods_opts *opts, struct err *err);
void play_pods_done(struct play_pods *p);
/* Starts the Job pods that are due. The timer wait is set to fire when a Job's back-off ends. */
void jobs_continue(struct play_pods *p, struct pods *pods, struct loop_timer *wait);
struct play_job *job_of_pod(const struct play_pods *p, size_t pod); /* Returns NULL if the pod has no Job. */

/* ---- report.c: prints events and logs for the user ----
 *
 * Each event is printed once, with advice. In a cluster, a missing ConfigMap or image may still appear, but the input
 * of "oarsman play" is fixed. So every reason that keeps a container from running is fatal, except the transient
 * ones: waiting for another container to start, and a back-off. */

struct reporter {
    struct map reported; /* the printed lines, and the runs whose exit was reported */
    struct map tries;    /* counts of possibly transient failures, by pod and reason */
    char *failure;       /* the full message of the last warning */
};
void reporter_done(struct reporter *r);

/* Both return whether the pod can no longer succeed. */
bool report_event(struct reporter *r, const struct k8s_pod *pod, const struct pod_event *e);
bool report_container(struct reporter *r, const struct k8s_pod *pod, const struct k8s_container_status *c);
void report_address(struct reporter *r, const struct k8s_pod *pod, const char *address);

/* Returns 0 for a pod that succeeded, otherwise its highest container exit code, or refused if that is 0. Pure. */
int pod_exit_code(const struct k8s_pod_status *status, int refused);

struct followers { /* Each run of a container has one log follower. */
    struct list all;
    unsigned started;
    struct loop *loop; /* NULL: there are none */
    struct pods *pods;
    void (*on_end)(void *user);
    void *user;
};
/* on_end is called when a log has been printed completely, or standard output is closed. */
void followers_init(struct followers *f, struct loop *loop, struct pods *pods, void (*on_end)(void *user), void *user);
void followers_done(struct followers *f);
/* Call this when the container's state has changed. It starts following the log once that exists. */
void followers_wake(struct followers *f, const struct k8s_pod *pod, const struct k8s_container_status *c);
bool followers_have_ended(const struct followers *f);
