/* SPDX-License-Identifier: Apache-2.0 */
/* csi_private.h - the declarations that the files of agent/storage/csi share. */
#pragma once

#include "plan.h"
#include "vol_data.h"

#include "base/arena.h"
#include "base/fiber.h"
#include "base/grpc.h"
#include "base/map.h"
#include "base/pass.h"
#include "csi/csi.h"
#include "k8s/backoff.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod.h"
#include "k8s/rest.h"
#include "k8s/storage.h"
#include "k8s/watch.h"
#include "k8s/writer.h"

#define CSI_LOG "kubernetes.io/csi: " /* the prefix of the kubelet's messages */

enum { CSI_TIMEOUT_MS = 120 * 1000 }; /* This limits each call to a driver. */

/* ---- drivers.c ---- */

struct csi_driver {
    struct list node;
    struct csi *csi;
    const struct plugin *plugin;
    uint64_t version; /* the highest that it supports */
    struct grpc_client_call get_info;
    struct loop_timer refresh; /* It repeats NodeGetInfo, if the CSIDriver has an update period. */
    struct arena *arena;       /* It holds the next two. */
    const char *node_id;       /* It is NULL until NodeGetInfo has succeeded. */
    struct json_map topology;  /* sorted */
    int64_t max_volumes;       /* 0: unknown */
    bool is_registered;        /* The API server has its NodeGetInfo result. */
    bool is_in_run;            /* The current run of node_info.c includes it. */
};
struct csi_driver *csi_driver_find(const struct csi *c, const char *name); /* NULL: no such driver is registered. */
/* Returns the defaults if there is no CSIDriver object. */
const struct k8s_csi_driver_spec *csi_driver_spec(const struct csi *c, const char *name);
void csi_driver_get_info(struct csi_driver *d);
void csi_driver_on_reported(struct csi_driver *d, const struct err *err); /* node_info.c reports its result. */

/* ---- node_info.c ---- */

struct csi_reporter {
    struct k8s_call call;
    enum k8s_verb verb;    /* the verb of the current call */
    enum k8s_kind_id kind; /* the kind of its object: Node or CSINode */
    bool known;            /* The CSINode exists. */
    bool wanted;           /* Another run is needed. */
    bool running;          /* A run is in progress. */
    bool replaces;         /* The run removes immutable entries, and then adds them again. */
    bool has_replaced;     /* This run has removed them. */
    bool fixed_limit;      /* The server has refused to change a driver's volume limit in this run. */
    char **removed;        /* the names of deregistered drivers */
    size_t removed_len;    /* the number of those names that this run removes */
    char *node_uid;        /* It is NULL until the node is registered. */
    struct backoff backoff;
    struct loop_timer retry;
    struct k8s_writer writer; /* limits how often a run starts */
};
void csi_report_init(struct csi *c);
void csi_report_done(struct csi *c);
void csi_report(struct csi *c); /* Starts a run, now or after the current one. */

/* ---- volumes.c ---- */

struct csi {
    struct csi_opts opts;
    struct http_pool *pool;
    struct list drivers;
    struct k8s_watch objects; /* CSIDriver */
    struct csi_reporter reporter;
    char **node_in_use, **node_attached;  /* These are NULL until the Node is known. */
    struct map volumes, pods;             /* by the name in volumesInUse, and by UID */
    struct csi_node_volume *unidentified; /* It has the paths whose volume is unknown. Its name is empty. */
    struct list mounts;
    struct loop_timer scan_retry;
    struct err scan_err;    /* While this is set, the records are unknown and nothing is changed. */
    struct err release_err; /* the error of the last failed teardown */
    int64_t registration_ms;
    bool pods_known, may_identify; /* The latter is set when there is news about unidentified paths. */
    bool is_stopped;
};
void csi_volumes_init(struct csi *c);
void csi_volumes_done(struct csi *c);
void csi_volumes_retry(struct csi *c, const char *driver); /* The driver has registered. */
void csi_wake(struct csi *c);                              /* Plans all volumes, and volumesInUse, again. */

struct csi_pod {
    struct csi *csi;
    char *uid;
    struct list targets;
    enum csi_goal goal; /* the goal of the pending request, or CSI_KEEP if there is none */
    csi_done_fn done;
    void *user;
    struct err err;
    bool is_detached; /* The pending set-up ends without waiting for its targets. */
    bool has_news;    /* A target has changed outside of a request, so the pod needs another set-up. */
    struct loop_defer check;
};

struct csi_tokens {         /* the service account tokens that a driver gets for one target */
    char *json;             /* the members of the object that it gets; NULL: there are none yet */
    uint64_t requests_hash; /* of the CSIDriver's tokenRequests */
    int64_t renew_ms, expiry_ms;
};

struct csi_node_volume {
    struct csi_volume_state state;
    struct csi *csi;
    char *name, *driver, *id; /* The name is that in volumesInUse. */
    bool is_inline;
    bool is_reported; /* No update of volumesInUse that lacks it can still take effect. */
    bool is_ours;     /* An agent has staged or used it, and not only a kubelet. */
    struct k8s_object *attachment;
    struct json_map publish_context; /* It points into the attachment. */
    int64_t size_bytes;              /* the size of its file system on this node; 0: unknown */
    int64_t new_until_ms;            /* If attachRequired becomes false before then, it leaves volumesInUse for good. */
    struct csi_operation *operation;
    struct pass pass;
};

struct csi_mount { /* a staging path or a target path */
    struct csi_path path;
    struct list node;
    struct csi_node_volume *volume;
    struct arena *arena;
    struct csi_record record;
    /* A target has these. */
    struct csi_pod *owner;
    struct list pod_node;
    /* A target has these after its pod's first set-up. */
    struct k8s_object *pod, *persistent;
    const struct k8s_persistent_volume_spec *spec;  /* It is NULL for an inline volume. */
    struct k8s_csi_persistent_volume_source source; /* An inline volume's source is converted. */
    struct k8s_secret_reference inline_secret;
    char **names;             /* A pod can have several volumes with the same claim. */
    char **group_proofs;      /* those of struct csi_volume */
    struct err set_up_err;    /* the result of the last set-up */
    bool error_is_unreported; /* That set-up has failed after the end of its request. */
    bool is_read_only, needs_fs_group, has_stats;
    struct csi_publication publication;
    struct csi_tokens tokens;
    struct volume_room stats;
};
/* Finds a target by its path, or else by the name of a volume of the pod. */
struct csi_mount *csi_find_target(const struct csi *c, const char *uid, const char *path, const char *name);

/* ---- operation.c ---- */

struct csi_operation { /* It lies on the stack of its fiber. */
    struct csi_action action;
    struct csi_node_volume *volume;
    struct csi_mount *mount, *target; /* These contain the action's paths. */
    struct fiber *fiber;
    bool is_committed;        /* It may have had an effect, so it cannot be abandoned. */
    enum grpc_code code;      /* the status of the driver call */
    const char *driver_error; /* its text, in the arena; NULL after a success */
    struct err err;
    struct k8s_call request;
    struct grpc_client_call call;
    struct fiber_event has_response;
    const void *response; /* of the request or the call; borrowed until the next wait */
    struct arena *arena;
    struct csi_secret *secrets;
    size_t secrets_len;
};

void csi_operation_start(struct csi_node_volume *v, const struct csi_action *action);
/* The operation reports no outcome. It ends before this returns, unless it waits for a worker. */
void csi_operation_abandon(struct csi_operation *op);
void csi_volume_on_outcome(const struct csi_operation *op); /* volumes.c gets the result, before op ends. */

/* The functions from here on are for the operation's fiber, and their errors are in op->err. */

/* These return the result, which is borrowed until the next wait, or NULL if there is none. */
const struct k8s_result *csi_request(struct csi_operation *op, const struct k8s_request *request);
const struct k8s_result *csi_get(struct csi_operation *op, enum k8s_kind_id kind, const char *namespace,
                                 const char *name);
const struct k8s_result *csi_request_token(struct csi_operation *op, const struct k8s_token_want *want);
int csi_call(struct csi_operation *op, const char *method, const struct protobuf_type *type, const void *message);
int csi_get_secrets(struct csi_operation *op); /* Sets op->secrets. */
/* The result is valid until the next wait. */
const struct k8s_csi_driver_spec *csi_operation_driver(const struct csi_operation *op);
const char *csi_staging_path(const struct csi_node_volume *v); /* NULL: the driver does not stage. */
bool csi_has_access_mode(const struct csi_mount *target, const char *mode);
struct csi_volume_capability csi_capability_of(const struct csi_operation *op);

/* tokens.c. *ret has the members of a JSON object, in the arena, and is NULL if the driver requests no tokens. */
int csi_get_tokens(struct csi_operation *op, const char **ret);
int csi_expand(struct csi_operation *op); /* expand.c */
