/* SPDX-License-Identifier: Apache-2.0 */
/* devices_private.h - plugins and their devices, grants, and the messages of both interfaces. */
#pragma once

#include "base/arena.h"
#include "base/grpc.h"
#include "base/grpc_server.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/protobuf.h"
#include "base/state_file.h"
#include "devices/devices.h"
#include "k8s/backoff.h"
#include "k8s/pod_status.h"
#include "k8s/rest.h"

/* ---- messages.c. Spec: k8s.io/kubelet, pkg/apis/deviceplugin/v1beta1 and pkg/apis/podresources/v1 ---- */

#define PLUGIN_OPTIONS_FIELDS(F)          \
    F(1, value, bool, pre_start_required) \
    F(2, value, bool, get_preferred_allocation_available)
PROTOBUF_STRUCT(plugin_options, PLUGIN_OPTIONS_FIELDS);

#define PLUGIN_REGISTER_REQUEST_FIELDS(F)    \
    F(1, value, const char *, version)       \
    F(2, value, const char *, endpoint)      \
    F(3, value, const char *, resource_name) \
    F(4, embed, plugin_options, options)
PROTOBUF_STRUCT(plugin_register_request, PLUGIN_REGISTER_REQUEST_FIELDS);

#define PLUGIN_NODE_FIELDS(F) F(1, value, int64_t, id)
PROTOBUF_STRUCT(plugin_node, PLUGIN_NODE_FIELDS);
#define PLUGIN_TOPOLOGY_FIELDS(F) F(1, objects, plugin_node, nodes)
PROTOBUF_STRUCT(plugin_topology, PLUGIN_TOPOLOGY_FIELDS);

#define PLUGIN_DEVICE_FIELDS(F)       \
    F(1, value, const char *, id)     \
    F(2, value, const char *, health) \
    F(3, embed, plugin_topology, topology)
PROTOBUF_STRUCT(plugin_device, PLUGIN_DEVICE_FIELDS);
#define PLUGIN_LIST_FIELDS(F) F(1, objects, plugin_device, devices)
PROTOBUF_STRUCT(plugin_list, PLUGIN_LIST_FIELDS);

#define PLUGIN_IDS_FIELDS(F) F(1, values, const char *, ids)
PROTOBUF_STRUCT(plugin_ids, PLUGIN_IDS_FIELDS); /* also: what a container starts with, and what is preferred for it */

#define PLUGIN_WISH_FIELDS(F)                \
    F(1, values, const char *, available)    \
    F(2, values, const char *, must_include) \
    F(3, value, int32_t, size)
PROTOBUF_STRUCT(plugin_wish, PLUGIN_WISH_FIELDS);
#define PLUGIN_PREFERRED_REQUEST_FIELDS(F) F(1, objects, plugin_wish, containers)
PROTOBUF_STRUCT(plugin_preferred_request, PLUGIN_PREFERRED_REQUEST_FIELDS);
#define PLUGIN_CONTAINERS_IDS_FIELDS(F) F(1, objects, plugin_ids, containers)
PROTOBUF_STRUCT(plugin_containers_ids, PLUGIN_CONTAINERS_IDS_FIELDS); /* the answer, and the request to allocate */

#define PLUGIN_MOUNT_FIELDS(F)                \
    F(1, value, const char *, container_path) \
    F(2, value, const char *, host_path)      \
    F(3, value, bool, read_only)
PROTOBUF_STRUCT(plugin_mount, PLUGIN_MOUNT_FIELDS);
#define PLUGIN_NODE_FILE_FIELDS(F)            \
    F(1, value, const char *, container_path) \
    F(2, value, const char *, host_path)      \
    F(3, value, const char *, permissions)
PROTOBUF_STRUCT(plugin_node_file, PLUGIN_NODE_FILE_FIELDS);
#define PLUGIN_CDI_DEVICE_FIELDS(F) F(1, value, const char *, name)
PROTOBUF_STRUCT(plugin_cdi_device, PLUGIN_CDI_DEVICE_FIELDS);

#define PLUGIN_ALLOCATED_FIELDS(F)            \
    F(1, value, struct json_map, envs)        \
    F(2, objects, plugin_mount, mounts)       \
    F(3, objects, plugin_node_file, devices)  \
    F(4, value, struct json_map, annotations) \
    F(5, objects, plugin_cdi_device, cdi_devices)
PROTOBUF_STRUCT(plugin_allocated, PLUGIN_ALLOCATED_FIELDS);
#define PLUGIN_ALLOCATE_RESPONSE_FIELDS(F) F(1, objects, plugin_allocated, containers)
PROTOBUF_STRUCT(plugin_allocate_response, PLUGIN_ALLOCATE_RESPONSE_FIELDS);

/* Spec: k8s.io/kubelet, pkg/apis/dra/v1 */
#define DRA_CLAIM_FIELDS(F)               \
    F(1, value, const char *, namespace_) \
    F(2, value, const char *, uid)        \
    F(3, value, const char *, name)
PROTOBUF_STRUCT(dra_claim, DRA_CLAIM_FIELDS);
#define DRA_CLAIMS_FIELDS(F) F(1, objects, dra_claim, claims)
PROTOBUF_STRUCT(dra_claims, DRA_CLAIMS_FIELDS);
#define DRA_DEVICE_FIELDS(F)             \
    F(1, values, const char *, requests) \
    F(2, value, const char *, pool)      \
    F(3, value, const char *, device)    \
    F(4, values, const char *, cdi)
PROTOBUF_STRUCT(dra_device, DRA_DEVICE_FIELDS);
#define DRA_ANSWER_FIELDS(F)           \
    F(1, objects, dra_device, devices) \
    F(2, value, const char *, error)
PROTOBUF_STRUCT(dra_answer, DRA_ANSWER_FIELDS);
#define DRA_ANSWER_OF_FIELDS(F)    \
    F(1, value, const char *, uid) \
    F(2, embed, dra_answer, answer)
PROTOBUF_STRUCT(dra_answer_of, DRA_ANSWER_OF_FIELDS);
#define DRA_ANSWERS_FIELDS(F) F(1, objects, dra_answer_of, claims)
PROTOBUF_STRUCT(dra_answers, DRA_ANSWERS_FIELDS);
#define DRA_END_FIELDS(F) F(1, value, const char *, error)
PROTOBUF_STRUCT(dra_end, DRA_END_FIELDS);
#define DRA_END_OF_FIELDS(F)       \
    F(1, value, const char *, uid) \
    F(2, embed, dra_end, end)
PROTOBUF_STRUCT(dra_end_of, DRA_END_OF_FIELDS);
#define DRA_ENDS_FIELDS(F) F(1, objects, dra_end_of, claims)
PROTOBUF_STRUCT(dra_ends, DRA_ENDS_FIELDS);

/* Spec: k8s.io/kubelet, pkg/apis/dra-health/v1 */
#define DRA_DEVICE_ID_FIELDS(F)     \
    F(1, value, const char *, pool) \
    F(2, value, const char *, device)
PROTOBUF_STRUCT(dra_device_id, DRA_DEVICE_ID_FIELDS);
#define DRA_HEALTH_FIELDS(F)       \
    F(1, embed, dra_device_id, of) \
    F(2, value, int32_t, health)   \
    F(4, value, int64_t, lasts_s)  \
    F(5, value, const char *, message)
PROTOBUF_STRUCT(dra_health, DRA_HEALTH_FIELDS);
#define DRA_REPORT_FIELDS(F) F(1, objects, dra_health, devices)
PROTOBUF_STRUCT(dra_report, DRA_REPORT_FIELDS); /* of all of a driver's devices */

#define LISTED_DEVICES_FIELDS(F)        \
    F(1, value, const char *, resource) \
    F(2, values, const char *, ids)     \
    F(3, object, plugin_topology, topology)
PROTOBUF_STRUCT(listed_devices, LISTED_DEVICES_FIELDS);
#define LISTED_CLAIMED_FIELDS(F)          \
    F(1, objects, plugin_cdi_device, cdi) \
    F(2, value, const char *, driver)     \
    F(3, value, const char *, pool)       \
    F(4, value, const char *, device)
PROTOBUF_STRUCT(listed_claimed, LISTED_CLAIMED_FIELDS);
#define LISTED_CLAIM_FIELDS(F)            \
    F(2, value, const char *, name)       \
    F(3, value, const char *, namespace_) \
    F(4, objects, listed_claimed, devices)
PROTOBUF_STRUCT(listed_claim, LISTED_CLAIM_FIELDS);
#define LISTED_CONTAINER_FIELDS(F)         \
    F(1, value, const char *, name)        \
    F(2, objects, listed_devices, devices) \
    F(5, objects, listed_claim, claims)
PROTOBUF_STRUCT(listed_container, LISTED_CONTAINER_FIELDS);
#define LISTED_POD_FIELDS(F)              \
    F(1, value, const char *, name)       \
    F(2, value, const char *, namespace_) \
    F(3, objects, listed_container, containers)
PROTOBUF_STRUCT(listed_pod, LISTED_POD_FIELDS);
#define LISTED_PODS_FIELDS(F) F(1, objects, listed_pod, pods)
PROTOBUF_STRUCT(listed_pods, LISTED_PODS_FIELDS);
#define LISTED_ONE_FIELDS(F) F(1, object, listed_pod, pod)
PROTOBUF_STRUCT(listed_one, LISTED_ONE_FIELDS);
#define LISTED_ALLOCATABLE_FIELDS(F) F(1, objects, listed_devices, devices)
PROTOBUF_STRUCT(listed_allocatable, LISTED_ALLOCATABLE_FIELDS);
#define LISTED_WANTED_FIELDS(F)     \
    F(1, value, const char *, name) \
    F(2, value, const char *, namespace_)
PROTOBUF_STRUCT(listed_wanted, LISTED_WANTED_FIELDS);

/* ---- plugins.c ---- */

struct device_plugin { /* one registration: a rolling update has two for a while, and the newer one counts */
    struct list node;
    struct devices *d;
    struct resource *resource;
    char *socket;
    struct plugin_options options;
    struct grpc_ask about, list;
};

struct resource {
    struct list node;
    char *name;
    struct device_plugin *plugin;     /* NULL: it is away */
    struct arena *arena;              /* of the list; NULL: the plugin has not said yet what there is */
    const struct plugin_list *listed; /* likewise */
    int64_t gone_boot_ms;             /* away for so long that the node has it no more from then on */
};

struct devices {
    struct loop *loop;
    struct devices_opts opts;
    char *root_dir, *path, *node_name;
    struct http_pool *pool;
    struct list plugins, resources;
    struct list grants;
    struct list asking; /* pods that wait for an answer, or have got a bad one */
    struct list claims, drivers;
    struct list leftovers; /* ResourceSlices that are to be deleted */
    struct list works;
    uint64_t changes, saving, saved; /* numbers: of the last one, being written (0: none is), on the disk */
    struct loop_timer forget;
    struct grpc_server *registration, *lister; /* NULL: the disk has not allowed creating the socket yet */
    struct write_retry sockets;
    struct device_resource *shown;
    pod_devices_fn fn;
    void *fn_user;
};

struct resource *resource_find(const struct devices *d, const char *name);
struct resource *resource_add(struct devices *d, const char *name);
bool device_is_healthy(const struct plugin_device *device);
/* Whoever waits for devices looks again. */
void devices_wake(struct devices *d, const char *uid);
int plugins_serve(struct devices *d, struct err *err);
void plugins_done(struct devices *d);

/* ---- grants.c: who has which devices ---- */

struct grant {
    struct list node;
    char *uid, *container, *resource;
    char **ids;
    bool passes_on;  /* an init container's: the next ones of the pod may have the same */
    bool made;       /* the plugin has answered, since the boot */
    struct buf said; /* its answer, encoded */
};
struct grant *grant_add(struct devices *d, const char *uid, const char *container, const char *resource);
void grants_on_saved(struct devices *d); /* d->saved is another one */
void grants_done(struct devices *d);

/* ---- drivers.c ---- */

struct dra_driver {
    struct list node;
    struct devices *d;
    const struct plugin *plugin;
    struct grpc_ask health; /* a stream */
    bool watched;
    struct loop_timer health_due; /* to be asked again, or what it has said is too old */
    struct arena *arena;          /* of the report; NULL: it says nothing */
    const struct dra_report *report;
    int64_t told_boot_ms;
};
struct claim_device;
bool plugin_serves(const struct plugin *p, const char *service);
const struct plugin *dra_driver_find(const struct devices *d, const char *name); /* NULL: it is not here */
/* Without its resourceID; the message is borrowed. */
struct k8s_resource_health dra_health_of(const struct devices *d, const struct claim_device *device);
void drivers_begin(struct devices *d);
void drivers_done(struct devices *d);

/* ---- store.c ---- */

int grants_load(struct devices *d, struct err *err); /* and claims */
/* Writes all of it down, soon. Returns the number of this change: it is on the disk when d->saved has reached it. */
uint64_t devices_save(struct devices *d);
void store_done(struct devices *d);

/* ---- claims.c ---- */

#define CLAIM_DEVICE_FIELDS(F)                       \
    F(value, const char *, driver, "driver", 0)      \
    F(value, const char *, pool, "pool", 0)          \
    F(value, const char *, device, "device", 0)      \
    F(values, const char *, requests, "requests", 0) \
    F(values, const char *, cdi, "cdi", 0)
JSON_STRUCT(claim_device, CLAIM_DEVICE_FIELDS);
struct claim {
    struct list node;
    struct devices *d;
    char *namespace_, *name, *uid; /* uid NULL: the object has not been seen yet */
    char **pods;                   /* UIDs of those that may have it, and are here */
    char **drivers;                /* asked in this order */
    size_t driver;                 /* the one being asked */
    size_t asked;                  /* so many were asked to prepare it: they are asked to take it back */
    bool prepared;                 /* by all, since the boot */
    enum { CLAIM_IDLE, CLAIM_GETTING, CLAIM_RECORDING, CLAIM_PREPARING, CLAIM_UNPREPARING } doing;
    uint64_t saved_by;          /* it goes on when this change is on the disk; 0: it does not wait for that */
    char *asks_uid, *asks_name; /* the pod for which it is looked at */
    bool asks_generated;        /* the claim was made from its template */
    int64_t asks_since_ms;
    char *blocks; /* why that pod waits while the claim is taken back */
    struct k8s_call get;
    struct grpc_ask ask;
    struct arena *arena; /* of the devices */
    const struct claim_device *devices;
    size_t devices_len;
    char *why;               /* of the last failure */
    struct loop_timer again; /* runs: it has to wait after one */
    int64_t again_ms;
};
struct claim *claim_add(struct devices *d, const char *namespace_, const char *name);
void claim_free(struct claim *c);
void claims_try_again(struct devices *d);
void claims_on_saved(struct devices *d);
enum devices_answer claims_ask(struct devices *d, const struct k8s_pod *pod, struct arena *arena, const char **why);
void claims_release(struct devices *d, const char *uid);
bool claims_serve(const struct k8s_pod *pod, const char *container, const char *resource);
bool device_is_for(const struct claim_device *device, const char *request);
struct had_device {
    const struct claim *claim;
    const char *as; /* how the pod calls the claim; NULL: it serves extended resources */
    const struct claim_device *device;
};
/* What the container has of its pod's claims; in the arena. */
size_t claims_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                 struct arena *arena, const struct had_device **ret);

/* ---- pod_resources.c ---- */
int lister_serve(struct devices *d, struct err *err);
