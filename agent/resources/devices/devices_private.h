/* SPDX-License-Identifier: Apache-2.0 */
/* devices_private.h - the state around the records of plan.h. Callbacks store a result and schedule a pass. */
#pragma once

#include "base/backoff.h"
#include "base/clock.h"
#include "base/fiber.h"
#include "base/grpc_server.h"
#include "base/list.h"
#include "base/log.h"
#include "base/pass.h"
#include "base/state_file.h"
#include "devices/devices.h"
#include "plan.h"

#define LOG_MODULE   "devices"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct device_socket {
    struct devices *d;
    char *dir;
    struct grpc_server *server; /* NULL: it is not open */
    int lock_fd;                /* The shared lock on dir distinguishes this server from a kubelet's. */
};
enum { SOCKET_OWN, SOCKET_STANDARD, SOCKET_POD_RESOURCES, SOCKETS };

struct devices {
    struct loop *loop;
    struct devices_opts opts;
    struct pod_devices_listener pods;
    struct http_pool *pool;
    struct pass pass;
    struct map resources, allocations; /* by name; by "POD-UID/CONTAINER/RESOURCE", oldest first */
    struct map claims, requests;       /* by "NAMESPACE/NAME"; by "POD-UID/NAME" */
    struct list endpoints, drivers;
    struct {
        char *path;
        uint64_t revision, synced; /* Each change has a revision. */
        uint32_t kubelet_checksum; /* identifies the kubelet's claim checkpoint that was imported last */
        struct pass_retry failure;
        struct fiber_group writer;
    } checkpoint;
    struct device_socket sockets[SOCKETS];
    struct write_retry sockets_retry;
    struct device_resource *shown;
};

/* ---- devices.c ---- */

enum { RETRY_FIRST_MS = 500, RETRY_MAX_MS = 2 * 60 * 1000 };
/* message is NULL if the request is empty. Any other call is a crash point. */
void devices_call(struct devices *d, struct grpc_client_call *call, const char *socket, const struct grpc_rpc *rpc,
                  const void *message, grpc_done_fn on_done);
/* Takes message, and logs it unless it is the same as the last one. */
void devices_record_failure(struct devices *d, struct pass_retry *f, const char *subject, char *message,
                            int64_t max_ms);

/* ---- checkpoint.c ---- */

int checkpoint_load(struct devices *d, struct err *err);
uint64_t checkpoint_change(struct devices *d); /* Returns the revision that will contain the change. */
void checkpoint_write(struct devices *d);      /* It does nothing unless a write is due. */

/* ---- endpoint.c ---- */

struct endpoint { /* a registered device plugin */
    struct list node;
    struct devices *d;
    struct plugin_resource *resource;
    char *socket;
    struct grpc_call *registration; /* the Register call that awaits the connection */
    const struct plugin *registry;  /* NULL unless it has registered in plugins_registry */
    int64_t dial_deadline, give_up_boot_ms;
    unsigned redials;
    struct grpc_client_call call;
    struct plugin_options options;
    struct arena *arena; /* holds the inventory; NULL until the first list */
    struct inventory inventory;
};
struct plugin_resource {
    struct endpoint *endpoint;       /* the newest that has listed its devices; NULL: there is none */
    size_t capacity;                 /* as last listed since the start */
    const struct allocation *caller; /* Its Allocate or GetPreferredAllocation is in flight. */
    int64_t expiry_deadline; /* Without an endpoint, the resource is removed from the Node then; 0: it has been. */
    uint64_t revision;
    char name[];
};
struct plugin_resource *plugin_resource_add(struct devices *d, const char *name); /* Finds or adds it. */
void endpoint_register(struct devices *d, const char *dir, struct grpc_call *call, const struct register_request *q);
void endpoints_reconcile(struct devices *d);
void endpoints_done(struct devices *d);

/* ---- allocate.c ---- */

struct allocation {
    struct devices *d;
    struct plugin_resource *resource;
    struct arena *arena;
    const struct allocation_record *record;
    uint64_t revision;
    size_t count; /* the number of devices requested; 0: the pod has made no request to this process yet */
    bool selected, refused;
    struct grpc_client_call call;
    struct pass_retry failure;
    enum allocation_step step; /* the step that the last pass chose */
    struct pre_start {
        const struct k8s_pod *pod; /* NULL: no PreStartContainer is in flight */
        const struct k8s_container *container;
        size_t next; /* for allocation_next() */
        pod_done_fn done;
        void *user;
    } pre_start;
};
struct allocation *allocation_add(struct devices *d, const struct allocation_record *record); /* Finds or adds it. */
/* Iterates over the allocations of a container, from *i = 0. */
struct allocation *allocation_next(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *c,
                                   size_t *i);
enum devices_result allocations_request(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                        const char **why);
bool resource_is_claim_backed(const struct k8s_pod *pod, const char *container, const char *resource);
void allocations_resource_changed(struct devices *d, const struct plugin_resource *resource);
void allocations_reconcile(struct devices *d);
void allocations_done(struct devices *d);

/* ---- dra_driver.c ---- */

/* Returns the newest reachable instance, or NULL. */
const struct dra_driver *dra_driver_find(const struct devices *d, const char *name);
void dra_driver_call(const struct dra_driver *v, struct grpc_client_call *call, struct grpc_rpc rpc,
                     const void *message, grpc_done_fn on_done);
struct k8s_resource_health dra_device_health(const struct devices *d, const struct claim_device *device); /* borrowed */
struct dra_driver *dra_driver_new(struct devices *d, const char *name); /* NULL stands for all that are absent. */
void dra_drivers_reconcile(struct devices *d);
void dra_drivers_done(struct devices *d);

/* ---- prepare.c ---- */

struct dra_claim_state {
    struct devices *d;
    struct arena *arena;
    const struct claim_record *record;
    uint64_t revision, join_revision; /* the revisions of the last change and of the last added pod */
    size_t responses;
    bool requested, unprepares, in_flight, ready;
    struct grpc_client_call call;
    struct pass_retry failure;
    char *why; /* the reason for the delay that was last reported to the claim's pods */
};
struct dra_claim_state *dra_claims_find(const struct devices *d, const char *namespace_, const char *name,
                                        const char *pod_uid); /* NULL unless the pod is in its record */
struct dra_claim_state *dra_claims_add(struct devices *d, const struct claim_record *record); /* Finds or adds it. */
bool dra_claims_request(struct devices *d, const struct k8s_pod *pod, const char **why);      /* true: all are ready */
/* Wakes the pods that use the driver. With retry, failed calls to it are repeated at once. */
void dra_claims_driver_changed(struct devices *d, const char *driver, bool retry);
void dra_claims_reconcile(struct devices *d);
void dra_claims_done(struct devices *d);

/* ---- container.c, pod_resources.c, sockets.c ---- */

/* Returns the claim's record with only the devices that the container uses. They are in the arena. */
struct claim_record container_claim(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *c,
                                    const struct claim_ref *ref, struct arena *arena);
struct grpc_server_opts pod_resources_service(struct devices *d);
int device_sockets_open(struct devices *d, struct err *err);
void device_sockets_close(struct devices *d);
