/* SPDX-License-Identifier: Apache-2.0 */
/* world.h - the node, driver and cluster around agent/storage/csi. The model computes its own paths. */
#pragma once

#include "base/list.h"
#include "base/loop.h"
#include "csi/csi.h"
#include "sim.h"

#define ROOT        "/r"
#define PLUGIN_DIR  ROOT "/plugins/kubernetes.io/csi"
#define DRIVER_NAME "d"
/* A kubelet has left this directory without a record, and with a file in its target path. */
#define STRAY_POD  "stray"
#define STRAY_FILE ROOT "/pods/" STRAY_POD "/volumes/kubernetes.io~csi/old/mount/file"

enum { PODS = 6, PERSISTENT_VOLUMES = 3, VOLUMES = PERSISTENT_VOLUMES + PODS, POD_VOLUMES = 2, PATH_BYTES = 160 };

struct sim_path {
    char path[PATH_BYTES], record[PATH_BYTES]; /* The record is the file that names the volume. */
    bool is_active;                            /* The driver has staged or published the volume here. */
    unsigned mounts;
};

struct sim_volume { /* Volume PERSISTENT_VOLUMES + n is the inline volume of pod n. */
    char name[16], handle[80], attachment[80], unique_name[128];
    struct k8s_object *object;
    bool is_inline, is_block, is_exclusive, has_secret;
    struct sim_path staging, targets[PODS];
    bool is_busy; /* The driver is working on a call. */
    bool is_attached, is_in_use;
    unsigned attachments, staged_attachment; /* Each VolumeAttachment has the next number. */
    int64_t attached_ms;
    int64_t wanted_bytes, node_bytes, claim_bytes;
};

struct sim_pod {
    char uid[8], dir[32];
    struct k8s_object *object;
    struct sim_volume *volumes[POD_VOLUMES];
    size_t volumes_len;
    bool exists, was_created, is_running;
    int64_t stop_ms;
    /* The agent loses these when it dies. */
    enum { POD_IDLE, POD_SETS_UP, POD_TEARS_DOWN } request;
    bool is_ready;
    int64_t request_ms;
    struct loop_timer step;
};

struct world {
    struct loop *loop;
    struct csi *csi;
    bool is_dying; /* The agent has been killed. Nothing that it does has an effect any more. */
    bool is_tracing, has_failed;
    bool has_stray_pod, has_old_resizer;
    unsigned fault_per_mille;
    struct sim_volume volumes[VOLUMES];
    struct sim_pod pods[PODS];
    struct {
        bool stages, needs_attach, republishes, has_stats, expands, wants_token, has_usual_socket;
        bool is_up, is_registered;
        int64_t outage_end_ms; /* Until then its back end is away, and it refuses to stage and publish. */
    } driver;
};
extern struct world world;

enum counter {
    COUNT_DRIVER_CALLS,
    COUNT_FINAL_ERRORS,
    COUNT_TRANSIENT_ERRORS,
    COUNT_LATE_CALLS,
    COUNT_LEFT_MOUNTS,
    COUNT_API_ERRORS,
    COUNT_DISK_ERRORS,
    COUNT_DRIVER_RESTARTS,
    COUNT_KILLS,
    COUNT_POWER_CUTS,
    COUNT_DAMAGED_FILES,
    COUNT_FORCED_DETACHES,
    COUNT_TAKEOVERS,
    COUNT_CONTAINERS,
    COUNTERS,
};
extern uint64_t counts[COUNTERS];

/* ---- sim_csi_random.c ---- */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
void violation(const char *format, ...) __attribute__((format(printf, 1, 2)));
bool draw_fault(void);
bool draw_death(void); /* Call it before each effect. Returns true if the agent is dead. */
bool agent_is_alive(void);
struct k8s_object *object_from(const struct json_type *type, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
struct sim_path *find_path(const char *path, struct sim_volume **ret_volume); /* NULL: it is no volume's path. */
bool is_published_anywhere(const struct sim_volume *v);

/* ---- disk.c; these functions meet no faults ---- */
void disk_reset(void);
void disk_lose_power(void);
bool disk_has(const char *path);
bool disk_has_data(const char *path);
void disk_put_directory(const char *path);
void disk_put_file(const char *path, const char *text); /* It creates the parents, and does not sync the file. */
void disk_remove_tree(const char *path);
const char *disk_pick_record(void);   /* Returns a random file with data, or NULL. */
const char *disk_find_leftover(void); /* Returns anything that belongs to a pod or a volume, or NULL. */

/* ---- driver.c ---- */
void driver_reset(void);
void driver_crash(void);
void driver_register(void);
void driver_deregister(void);
bool driver_is_busy(void);
void driver_mount(struct sim_volume *v, struct sim_path *at);

/* ---- cluster.c ---- */
void cluster_start(void);
void cluster_stop(void);
void cluster_on_agent_start(void);
void cluster_on_status_outdated(void *user);
void cluster_reconcile_soon(void);
void cluster_force_detach(struct sim_volume *v);
extern const struct json_bytes volume_key; /* the value of the Secret */
