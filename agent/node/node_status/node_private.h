/* SPDX-License-Identifier: Apache-2.0 */
/* node_private.h - what the files of node/ share: the pure parts by file, and the node, which node.c and publish.c
 * run. */
#pragma once

#include "base/arena.h"
#include "base/limits.h"
#include "base/mem.h"
#include "config/config.h"
#include "k8s/backoff.h"
#include "k8s/node_taint.h"
#include "k8s/scheduling.h"
#include "k8s/watch.h"
#include "k8s/writer.h"
#include "machine_info/energy.h"
#include "node_status/node.h"
#include "node_status/pressure.h"
#include "node_status/resources.h"

#define NODE_ARENA_BYTES (4 * MIB)

int node_by_name(const void *a, const void *b); /* for qsort(): of structs whose first member is a name */

/* ---- resources.c. Pure. ---- */

/*
 * capacity: cpu, memory, ephemeral-storage, pods. allocatable: less kubeReserved, systemReserved and the hard eviction
 * thresholds of memory and nodefs, less huge pages; never below zero. before_*: what the API has: resources
 * that are not ours (device plugins, administrators) are carried over. Lists are sorted by name and lie in the arena.
 */
void node_resources(const struct machine_facts *facts, const struct config *config,
                    const struct k8s_resource_list *before_capacity, const struct k8s_resource_list *before_allocatable,
                    struct arena *arena, struct k8s_resource_list *ret_capacity,
                    struct k8s_resource_list *ret_allocatable);

/* Returns the list with at most that many pods. A negative number is no limit. */
struct k8s_resource_list node_with_pods_max(const struct k8s_resource_list *list, int64_t pods_max,
                                            struct arena *arena);

/* Returns a copy of the list with that much more CPU and memory. */
struct k8s_resource_list node_with_offer(const struct k8s_resource_list *list, int64_t cpu_milli, int64_t memory_bytes,
                                         struct arena *arena);

/* Returns a copy of real with as much CPU and memory as stored has, if that is within the factor. */
struct k8s_resource_list node_with_stored_offer(const struct k8s_resource_list *real,
                                                const struct k8s_resource_list *stored, int64_t factor,
                                                struct arena *arena);

/* The list with what device plugins say of their resources, capacity or allocatable; those that have gone are left
 * out. */
struct k8s_resource_list node_with_devices(const struct k8s_resource_list *list, const struct device_resource *devices,
                                           size_t devices_len, bool allocatable, struct arena *arena);

/* ---- labels.c. Pure. ---- */

#define NODE_LABEL_RUNTIME "node.oarsman.dev/runtime-"
#define NODE_LABEL_ENGINE  "node.oarsman.dev/engine" /* the first of the handlers: what runs ordinary containers */
/*
 * The compatibility profile for manifests that were written for Krustlet (wasm.krustletCompatible): they select and
 * tolerate a node by its architecture, and some by its type. All else (Linux, all kinds of containers)
 * stays as it is.
 */
#define NODE_KRUSTLET_ARCH         "wasm32-wasi" /* label and taint */
#define NODE_KRUSTLET_ARCHITECTURE "wasm-wasi"   /* status.nodeInfo */
#define NODE_OS_LABEL              "kubernetes.io/os"
#define NODE_ARCH_LABEL            "kubernetes.io/arch"

/*
 * Returns the Node's labels, sorted. before has those of the stored Node, and is NULL for a new one. Strings are
 * borrowed from all arguments, or are in the arena.
 *
 * The labels of the OS, the architecture and the handlers are always corrected. is_first is set once for each Node and
 * start of the agent. It applies the defaults and then --node-labels, to an existing Node only the well-known ones.
 */
void node_labels(const struct machine_facts *facts, const struct config *config, const struct rt_handler *handlers,
                 size_t handlers_len, const struct json_map *before, bool is_first, struct arena *arena,
                 struct json_map *ret);
/* The taints with which a node registers: ours, unless the configuration disables it, or Krustlet's in its place,
 * and the administrator's, which win over those of the same key and effect. Returns how many; ret's strings are
 * borrowed from config. 0 with *ret NULL: the arena is full. */
size_t node_taints(const struct config *config, struct arena *arena, const struct k8s_taint **ret);

#define NODE_PROVIDED_IPS "alpha.kubernetes.io/provided-node-ip" /* an annotation: --node-ip, for cloud controllers */
const char *node_provided_ips(const struct config *config, struct arena *arena); /* its value, or NULL */

/* Annotations for schedulers (scheduler-hooks/table.h reads them). Values move in steps, so that a node seldom
 * writes. */
struct node_annotations {
    int64_t waiting_percent; /* -1: not known */
    uint64_t good, failed;   /* starts of containers */
    uint64_t joules;         /* that a second of a busy processor costs; 0: not known */
    uint64_t compiled;       /* a hash of the text below */
};
/* compiled: names of images whose WebAssembly has been compiled here, "a:1 b:2". Returns the annotations that before
 * lacks, or has with another value, sorted by key; in arena. */
struct json_map node_annotations_missing(const struct node_annotations *a, const struct config *config,
                                         const char *compiled, const struct json_map *before, struct arena *arena);
/* Returns true if a scheduler should learn of the change at once. Other changes are collected, because each update of
 * the Node is sent to all of its watchers. */
bool node_annotations_are_urgent(const struct node_annotations *published, const struct node_annotations *measured);
/* The percentage to publish: steps of ten; a small change keeps the published one. -1: none. */
int64_t node_percent_step(int64_t published, int64_t percent);
uint64_t node_number_step(uint64_t number); /* likewise: 1, 2, 3, 4, 6, 8, 12, 16 … */

/* ---- template.c: the Node that a virtual node creates in place of its manifest's ---- */

/* Adds the labels, annotations and taints of text, a Node in JSON, to node. text is NULL if there is no template. The
 * results are in the arena. It does no I/O, except that it logs each label that a node may not set. */
int node_template_apply(struct k8s_node *node, const char *text, struct arena *arena, struct err *err);
int node_template_load(struct k8s_node *node, struct arena *arena, struct err *err); /* the same, with the pod's file */

/* ---- status.c. Pure. Reasons, messages and events are the kubelet's: people, dashboards and controllers match on
 * them. ---- */

struct node_status_in { /* borrowed */
    const struct machine_facts *facts;
    const struct config *config;
    const char *kubernetes_version; /* NULL: KUBERNETES_VERSION */
    const char *runtime_name, *runtime_version;
    bool runtime_is_reconnecting; /* The runtime has been unreachable only briefly, so a ready node stays ready. */
    struct rt_health health;
    const char *stall; /* why the agent makes no progress; NULL: it does */
    const char *proxy_failure;
    bool shuts_down;     /* the machine is about to go */
    bool lacks_csi_node; /* or nobody has looked yet: the scheduler counts volumes by that object */
    const struct k8s_node_condition *network_policy; /* as in struct node_opts */
    const struct rt_handler *handlers;
    size_t handlers_len;
    const struct k8s_container_image *images;
    size_t images_len;
    const struct device_resource *devices; /* resources of device plugins */
    size_t devices_len;
    const char *const *declared_features; /* sorted, NULL-terminated; NULL: none */
    bool supplemental_groups_policy;
    const bool *pressures; /* indexed by enum node_pressure; NULL if there is no pressure */
    int64_t wall_ns;
    bool beat; /* heartbeat times are renewed; otherwise they stay, and an unchanged status is equal to before */
};
/*
 * before: the status as the API has it (all zero: a new node). What is not ours is carried over: other conditions,
 * resources, fields. Transition times change with a condition's status only. ret: strings borrowed from all
 * arguments, or in the arena; of facts, which may change, the name alone is borrowed.
 */
void node_status_build(const struct node_status_in *in, const struct k8s_node_status *before, struct arena *arena,
                       struct k8s_node_status *ret);
bool node_status_ready(const struct k8s_node_status *s);
/* Calls fn with the reason of each event that the step from before to after means ("NodeReady"). */
void node_status_events(const struct k8s_node_status *before, const struct k8s_node_status *after,
                        void (*fn)(void *user, const char *reason), void *user);

#define NODE_IMAGE_NAMES_MAX 5
/* The images that the status lists: the largest first, at most max of them (-1: all); where not all have a place, half
 * of the places are for the smallest, which are modules of Wasm. Each with at most five names, digests before tags;
 * copied into the arena. Images without a name are left out. */
void node_images_pick(const struct rt_image_list *list, int64_t max, struct arena *arena,
                      const struct k8s_container_image **ret_items, size_t *ret_len);

/*
 * ---- lease.c: the heartbeat, a Lease in kube-node-lease, renewed every quarter of its duration ----
 *
 * get → (create) → update → update …; a refusal goes back to get, soon. An update that only
 * changes the time is sent as a patch.
 */

struct node_lease {
    struct k8s_client *client;
    char *name;     /* of the node */
    char *node_uid; /* NULL: not registered, the lease has no owner yet */
    int64_t duration_s;
    struct k8s_call call;
    struct loop_timer timer;
    struct k8s_object *object; /* This is the last Lease that a response has contained, or NULL. */
    enum { LEASE_GET, LEASE_CREATE, LEASE_UPDATE } doing;
    unsigned patches; /* It counts the renewals since the whole Lease was written. */
    struct backoff backoff;
    bool failing;                           /* and logged */
    int64_t renewed_ms;                     /* 0: never */
    void (*on_lapse)(struct node_lease *l); /* It was renewed after it had expired. */
};
void node_lease_init(struct node_lease *l, struct k8s_client *client, const char *name, int64_t duration_s,
                     void (*on_lapse)(struct node_lease *l));
void node_lease_done(struct node_lease *l);
/* From now on, with the node as owner. Again with another uid: the node was made anew. */
void node_lease_run(struct node_lease *l, const char *node_uid);

/* ---- version.c ---- */

struct node_version {
    struct k8s_call call;
    char text[24];    /* the version to report */
    int server_minor; /* -1: not known */
    int64_t requested_ms;
    int refusals;   /* This counts responses such as 403 since the last success. */
    bool attempted; /* A request has ended, with or without success. */
    bool stale;     /* The last request has failed, or the server may have been upgraded since. */
};
void node_version_init(struct node_version *v);
/* Requests the server's version if that is due. Returns false until the first request has ended. */
bool node_version_refresh(struct node *n);

/* ---- the node: node.c decides when, publish.c what ---- */

enum node_doing { NODE_CREATES, NODE_PATCHES_LABELS, NODE_PATCHES_STATUS, NODE_DOING_NR };

struct node {
    struct node_opts opts;
    const struct machine_facts *facts;
    const struct config *config;
    struct k8s_watch watch;
    struct k8s_object *object;   /* newest known; NULL: there is none, or not known */
    char *deleted_uid;           /* of the last object whose deletion the watch has shown */
    int64_t create_due_ms;       /* The object is not created before this time. */
    struct k8s_object *notified; /* what changed() was called for last */
    struct loop_timer timer;
    int64_t timer_due_ms;
    struct loop_defer reconcile_soon;
    struct k8s_call call;
    enum node_doing doing;
    struct k8s_writer writers[NODE_DOING_NR];
    struct node_version version;
    struct k8s_call read; /* of the object, when the watch may be behind */
    struct loop_timer read_again;
    struct backoff read_backoff;
    int64_t read_began_ns, read_boot_ns;
    struct backoff backoff;
    struct backoff labels_backoff; /* Failing label patches must leave room for the status. */
    int64_t labels_retry_ms;
    char *labelled_uid;     /* of the object whose labels are as they should be */
    uint64_t labelled_hash; /* of its enforced metadata at that time; 0 if the handlers have changed since */
    struct node_annotations annotations, annotations_sent;
    int64_t annotations_due_ms; /* Changes that are not urgent wait until this time. */
    struct machine_energy energy;
    bool was_ready; /* it was Ready once, and the API server knows */
    int64_t started_ms, report_due_ms;
    bool reports_change; /* The status that was sent last is more than a heartbeat, or the first one. */
    bool watch_is_broken, lease_has_lapsed;
    int64_t runtime_lost_ms; /* It is 0 while the default backend can be reached. */
    struct node_lease lease;
    struct arena *status_arena;
    struct k8s_node_status status; /* as sent or about to be sent last; parts lie in status_arena and in status_of */
    struct k8s_object *status_of;
    bool has_offer; /* See node_set_offer(). */
    int64_t offered_cpu_milli, offered_memory_bytes;
    struct k8s_resource_list real_allocatable; /* that of status without the offer, in the same arena */
    struct arena *allocatable_arena;
    struct k8s_resource_list allocatable;
    struct node_listing *listing; /* NULL: none is under way */
    bool shuts_down;
    char *stall, *proxy_failure;
    bool images_dirty;
    struct arena *images_arena, *status_images; /* the newest, and the ones that status names */
    const struct k8s_container_image *images;
    size_t images_len;
    char *compiled; /* names of those of them whose WebAssembly has been compiled here; NULL: to be asked */
    uint64_t compiled_version;
    bool ready, reboot_checked, failing;
    bool is_denied;      /* The last write got 401 or 403. */
    bool in_use_pending; /* A patch of volumesInUse has had no successful response, but may have been stored. */
};

/* Outlives the node, since an answer always comes. */
struct node_listing {
    struct node *node; /* NULL: gone */
};

static inline const struct k8s_node *node_of(struct k8s_object *o)
{
    return K8S_OBJECT_AS(o, k8s_node);
}

/* Returns a random time between those percentages of period_ms. */
int64_t node_jitter_ms(const char *name, int64_t period_ms, int first_percent, int last_percent);
void node_record(void *user, const char *type, const char *reason, const char *message); /* user: the node */
void node_record_status(void *user, const char *reason);                                 /* likewise */
void node_take_newer(struct node *n, struct k8s_object *o); /* answers and watch events cross: the newer one stays */
void node_object_is_gone(struct node *n);

void node_measure(struct node *n);
void node_list_images(struct node *n); /* if they have changed */
void node_build_status(struct node *n, bool beat);
/* These send one request at a time. True: it is under way, or a changed status waits for its turn. */
void node_create(struct node *n);
bool node_patch_labels(struct node *n, const struct k8s_node *now);
bool node_patch_status(struct node *n, const struct k8s_node *now);
void node_on_answer(struct k8s_call *c, const struct k8s_result *r);
