/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bed.h - a world with the real agent/resources/devices, two device plugins, two DRA drivers and a scheduler.
 *
 * It checks these invariants:
 * - A container starts only with the devices that it requests, allocated or prepared since the boot.
 * - A device has one running container, or is prepared for one claim.
 * - A claim is unprepared only while no container uses it, and before its pod's phase becomes terminal.
 * - A plugin has one Allocate in flight, and a claim has one call in flight.
 * - The synced checkpoint allows each call to a DRA driver.
 */
#pragma once

#include "devices_private.h"
#include "world.h"

enum { GPU, NIC, PLUGINS };
enum { DRIVERS = 2, DRIVER_DEVICES = 2, BED_PODS = 16 };
enum { NO_DEVICE = -1 };

struct bed_plugin {
    const char *resource, *variable; /* The variable is a bit mask of the first 32 devices. */
    struct plugin_options options;
    size_t devices;
    bool up, deaf; /* A deaf plugin registers, but does not listen yet. */
    bool registering, advertised, fails_options;
    uint32_t unhealthy, allocated, pre_started; /* bit masks */
    unsigned allocations;
    struct grpc_client_call *streams[8];
    struct loop_timer send, registration;
    struct device_resource shown; /* in the Node's status */
};

struct bed_driver {
    struct plugin plugin;
    bool up, registered, fails_unprepare;
    const char *skips;               /* the operation in skipNodeOperations of its devices; NULL: none */
    char owners[DRIVER_DEVICES][16]; /* the UID of the claim that the device is prepared for */
    bool usable[DRIVER_DEVICES];     /* A reboot clears this, but not the owner. */
    unsigned prepares, unprepares;
    struct grpc_client_call *health; /* Only driver 0 serves this stream. */
    struct loop_timer registration;
};

struct bed_claim {
    char name[16], uid[16]; /* An empty name means that the pod has no claim. */
    int devices[DRIVERS];
};

struct bed_pod {
    const char *image, *policy; /* NULL: a server that is always restarted */
    unsigned counts[PLUGINS], init_gpus, sidecar_gpus;
    struct bed_claim claim;
    const char *uid;
    bool was_terminal;
};

struct bed {
    struct world world;
    struct bed_plugin plugins[PLUGINS];
    struct bed_driver drivers[DRIVERS];
    struct bed_pod pods[BED_PODS];
    size_t pods_len;
    struct map configs, running; /* by "SANDBOX/NAME#ATTEMPT": struct bed_container, which configs owns */
    bool may_refuse;             /* Something has happened that allows the agent to reject a pod. */
    size_t violations;
    char deleted_slices[256]; /* the query of the last deletion of ResourceSlices */
    /* The disk. */
    char *checkpoint, *synced_checkpoint;
    const char *kubelet_claims, *kubelet_resources;
    bool disk_full;
    char checkpoint_path[32]; /* Each agent has its own, so that a dead one cannot write. */
};
extern struct bed bed;

void bed_init(uint64_t seed); /* The agent has not started yet. */
size_t bed_done(void);        /* Returns the number of violations. */
void bed_violate(const char *format, ...) __attribute__((format(printf, 1, 2)));
const char *bed_create(const struct bed_pod *pod); /* Returns the UID. */
bool bed_holds(const struct bed_pod *pod);         /* The scheduler counts the pod's devices as in use. */
bool bed_claim_is_in_use(const char *claim_uid);   /* by a running container */
bool bed_is_prepared(const char *claim_uid);
void bed_check_released(void);

/* peers.c */
void peers_init(void);
void peers_on_agent_start(void);
void peers_on_agent_kill(void);
void peers_done(void);
void plugin_set_up(struct bed_plugin *p, bool up);
void plugin_set_unhealthy(struct bed_plugin *p, uint32_t mask);
void plugin_break_stream(struct bed_plugin *p);
void driver_set_up(struct bed_driver *v, bool up);
void driver_crash(struct bed_driver *v); /* Its registration socket stays. */
