/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan.h - the checkpointed records, and the next step for each of them. Pure.
 *
 * Each step follows from the record, the pod's liveness and the plugin's state, so a restarted agent continues where
 * its predecessor stopped. Every call to a plugin or driver may be repeated.
 */
#pragma once

#include "base/map.h"
#include "base/str.h"
#include "k8s/resource_claim.h"
#include "messages.h"
#include "pod/devices.h"

/* ---- an allocation: the devices of one resource for one container ---- */

#define ALLOCATION_RECORD_FIELDS(F)                                                                \
    F(value, const char *, pod_uid, "podUID", JSON_REQUIRED)                                       \
    F(value, const char *, container, "container", JSON_REQUIRED)                                  \
    F(value, const char *, resource, "resource", JSON_REQUIRED)                                    \
    F(values, const char *, ids, "devices", 0)                                                     \
    F(value, bool, reusable, "passesOn", 0)  /* Later containers may reuse an init container's. */ \
    F(value, bool, allocated, "made", 0)     /* Allocate has succeeded since the boot. */          \
    F(value, bool, pre_start, "preStart", 0) /* The plugin required PreStartContainer then. */     \
    F(value, struct json_bytes, response, "answer", 0)
JSON_STRUCT(allocation_record, ALLOCATION_RECORD_FIELDS);

struct allocation_facts {
    enum pod_liveness pod;
    bool requested, selected; /* by the pod, and by this process */
    bool synced, in_flight, backs_off;
    bool has_plugin, has_turn;
};
enum allocation_step {
    ALLOCATION_WAIT,
    ALLOCATION_AWAIT_PLUGIN,
    ALLOCATION_BACK_OFF,
    ALLOCATION_SELECT,
    ALLOCATION_ALLOCATE,
    ALLOCATION_AWAIT_CHECKPOINT,
    ALLOCATION_READY,
    ALLOCATION_RELEASE,
};
enum allocation_step allocation_plan(const struct allocation_record *r, const struct allocation_facts *f);

struct inventory { /* a plugin's devices, each ID once */
    struct plugin_device *items;
    size_t len, healthy;
    struct map by_id;
};
static inline bool device_is_healthy(const struct plugin_device *device)
{
    return str_eq(device->health, "Healthy");
}
uint64_t device_numa_nodes(const struct plugin_device *device); /* one bit for each ID */

struct selection_input {
    const struct inventory *inventory;
    const struct allocation_holder {
        const struct allocation_record *record;
        enum pod_liveness pod;
    } * holders; /* all allocations of the resource, oldest first */
    size_t holders_len, self, count;
    const struct device_ids *preferred; /* NULL: GetPreferredAllocation has not been called */
    uint64_t affinity;                  /* the NUMA nodes that the topology manager has chosen; 0: any */
};
struct selection {
    struct json_strings ids, available, must_include;
    bool unchanged; /* These are the devices of the record. */
};
/* The result is in the arena. -EBUSY: pods that may be ending hold the devices. -ENODEV: there are too few. */
int allocation_select(const struct selection_input *in, struct arena *arena, struct selection *ret, struct err *err);

/* ---- a resource claim ---- */

#define CLAIM_DEVICE_FIELDS(F)                       \
    F(value, const char *, driver, "driver", 0)      \
    F(value, const char *, pool, "pool", 0)          \
    F(value, const char *, device, "device", 0)      \
    F(value, const char *, share_id, "shareID", 0)   \
    F(values, const char *, requests, "requests", 0) \
    F(values, const char *, cdi, "cdi", 0)
JSON_STRUCT(claim_device, CLAIM_DEVICE_FIELDS);

#define CLAIM_RECORD_FIELDS(F)                                                                                \
    F(value, const char *, namespace_, "namespace", JSON_REQUIRED)                                            \
    F(value, const char *, name, "name", JSON_REQUIRED)                                                       \
    F(value, const char *, uid, "uid", 0)                                                                     \
    F(values, const char *, pods, "pods", 0)                                                                  \
    F(values, const char *, drivers, "drivers", 0)                                                            \
    F(value, uint32_t, called, "asked", 0)                      /* This many drivers may have prepared it. */ \
    F(value, bool, prepared, "prepared", 0)                     /* All of them have, since the boot. */       \
    F(objects, k8s_allocated_device, results, "results", 0)     /* as the scheduler allocated them */         \
    F(objects, claim_device, devices, "devices", 0)             /* as the drivers returned them */            \
    F(values, const char *, skip_unprepare, "skipUnprepare", 0) /* These drivers are called only to prepare it. */
JSON_STRUCT(claim_record, CLAIM_RECORD_FIELDS);

struct claim_facts {
    size_t active, ended; /* These count the record's pods. */
    size_t responses;     /* This many drivers have prepared it in the current attempt. */
    bool requested, synced, in_flight, backs_off;
    bool has_driver; /* claim_next_driver() is reachable. */
};
enum claim_step {
    CLAIM_WAIT,
    CLAIM_AWAIT_DRIVER,
    CLAIM_AWAIT_CHECKPOINT,
    CLAIM_MARK_CALLED,
    CLAIM_CALL, /* Prepares the claim, or unprepares it if all of its pods have ended. */
    CLAIM_MARK_PREPARED,
    CLAIM_DETACH_ENDED_PODS,
    CLAIM_MARK_UNPREPARED,
    CLAIM_FORGET,
};
enum claim_step claim_plan(const struct claim_record *r, const struct claim_facts *f);
const char *claim_next_driver(const struct claim_record *r, const struct claim_facts *f); /* NULL: none */
/* Returns how many drivers are left up to the last one that still has to unprepare the claim. */
uint32_t claim_drivers_to_unprepare(const struct claim_record *r);

#define OPERATION_PREPARE   "NodePrepareResources"
#define OPERATION_UNPREPARE "NodeUnprepareResources"
bool operations_include(const char *const *operations, size_t len, const char *operation); /* "*" includes all. */
/* A driver skips an operation only if all of its devices in the claim have it in skipNodeOperations. */
bool claim_driver_skips(const struct k8s_device_allocation *devices, const char *driver, const char *operation);

/* Returns why the pod may not use the claim, or NULL. The caller frees the result. */
char *claim_refusal(const struct k8s_resource_claim_object *claim, const char *pod_uid, const char *pod_name,
                    bool generated);
/* Returns why r must be unprepared before a pod can be added to the claim, or NULL. The caller frees the result. */
char *claim_conflict(const struct k8s_resource_claim_object *claim, const struct claim_record *r,
                     const struct claim_facts *f);

struct claim_ref {
    const char *name;  /* "": none is needed; NULL: it has not been generated yet */
    const char *alias; /* its name in the pod's spec; NULL: it backs extended resources */
    bool generated;    /* from a template */
};
bool claim_ref_at(const struct k8s_pod *pod, size_t i, struct claim_ref *ret); /* false: there are no more */
bool claim_device_matches(const struct claim_device *device, const char *request);
