/* SPDX-License-Identifier: Apache-2.0 */
/* backend.h - private: the state of the CRI backend, and the functions that its files share. */
#pragma once

#include "base/grpc.h"
#include "base/map.h"
#include "base/rate_limit.h"
#include "cri/client.h"
#include "grants.h"
#include "operation/task.h"
#include "stream.h"
#include "translate.h"

enum {
    CRI_QUERY_MS = 20000,      /* A runtime that takes longer for a status or a list counts as hung. */
    CRI_OPERATION_MS = 120000, /* This is the kubelet's default runtimeRequestTimeout. */
    CRI_SANDBOX_MS = 240000,   /* RunPodSandbox may have to pull the pause image. */
    CRI_HANDLERS_MAX = 64,
    CRI_NAME_BYTES = 64,
};

#define CRI_RPC(service, name, request_stem, response_stem, ms)                                                    \
    (&(const struct grpc_rpc){ "/runtime.v1." service "/" name, &request_stem##_message, &response_stem##_message, \
                               (ms), NULL })
#define RUNTIME_RPC(...) CRI_RPC("RuntimeService", __VA_ARGS__)
#define IMAGE_RPC(...)   CRI_RPC("ImageService", __VA_ARGS__)

enum cri_kind { CRI_SANDBOX, CRI_CONTAINER, CRI_KIND_NR };

struct cri_entry { /* This is a sandbox or a container in the cache. */
    struct cri_client *client;
    enum cri_kind kind;
    char *id;

    struct arena *arena; /* It holds the view, and is NULL until the first status has arrived. */
    struct cri_view view;
    const struct rt_container *container; /* the counted copy of view.container */
    struct arena *resized_arena;
    const struct rt_resources *resized; /* It replaces the resources of the record, unless it is NULL. */
    struct rt_container_usage usage;

    struct grpc_client_call fetch;
    struct list fetch_node; /* in cri_cache.queued or .fetching */
    struct list waiters;    /* struct cri_task.wait_node */
    char *fetch_error;      /* It is NULL unless the last status request has failed. */
    bool fetch_is_verbose;
    unsigned missed_lists; /* the number of consecutive lists that lacked the entry */
};

struct cri_cache {
    struct map entries[CRI_KIND_NR]; /* ID → struct cri_entry */
    struct rt_by_pod by_pod[CRI_KIND_NR];
    struct list queued, fetching;
    struct buf listed[CRI_KIND_NR]; /* the arrays that list() returns */
    char *resources_dir;
};

struct cri_monitor {
    struct loop_timer tick;
    struct grpc_client_call events, cidr_update;
    unsigned idle_ticks;
    bool is_polling, is_due;
    bool is_identified; /* The version and the cgroup driver are those of the running process. */
    bool has_listed;    /* Both lists have arrived since the last failure. */
    bool is_current;    /* The statuses have arrived too, so the cache is complete. */
    bool is_subscribed, lacks_events, events_work;
    bool network_ready;
    char *failure, *network_message;
    char *pod_cidrs;
    bool cidrs_sent;
};

struct cri_stats_poller {
    struct loop_timer timer;
    struct grpc_client_call call;
    char *images_dir;
};

struct cri_client {
    struct rt_runtime runtime;
    struct rt_images images;
    struct rt_sandboxes sandboxes;
    struct rt_containers containers;
    struct rt_containers_ops containers_ops; /* This is a copy, because it has the runtime's name. */

    struct loop *loop;
    struct arena *arena; /* It holds the configuration. */
    struct rt_cri_config config;
    const char *socket, *cgroups_dir;
    char **masked_paths;
    struct http_pool *pool;
    rt_event_fn on_event;
    void *event_user;

    /* The agent keeps pointers to these, so they change in place. */
    char name[CRI_NAME_BYTES], version[CRI_NAME_BYTES];
    struct rt_handler handlers[CRI_HANDLERS_MAX];
    char handler_names[CRI_HANDLERS_MAX][CRI_NAME_BYTES];
    struct cri_runtime_features features;

    struct cri_cache cache;
    struct cri_monitor monitor;
    struct cri_stats_poller stats;
    struct cri_streams streams;
    struct cri_grants grants;
    struct rt_lane pull_lane;
    struct fair_queue pull_shares;
    struct rate_limit pull_rate;
    struct list tasks;
    struct map lanes;
    bool is_closing;
};

/* ---- client.c ---- */

void cri_client_emit(struct cri_client *client, const struct rt_event *event);
struct cri_target cri_client_target(const struct cri_client *client, const char *handler);
int cri_status_error(const struct grpc_status *status, struct err *err);

/* ---- task.c ---- */

struct cri_task;
/* Runs in the task's fiber. -ERESTART, which only the functions below produce, makes it start again after a pause. */
typedef int (*cri_task_fn)(struct cri_task *t, struct err *err);

struct cri_task_kind {
    size_t bytes;       /* of a struct that begins with struct cri_task; 0 means that struct alone */
    const char *reason; /* the default reason of an error */
    int64_t bound_ms;
    /* A task that is idempotent waits while the runtime is away, and starts again if it loses the connection. Other
     * tasks fail in both cases. */
    bool is_idempotent;
    bool skips_health_check; /* The task runs even while the runtime is away. */
    cri_task_fn run;
};

struct cri_task {
    struct rt_task task;
    const struct cri_task_kind *kind;
    struct cri_client *client;
    struct arena *arena; /* It holds the task, and has no maximum. */
    const char *id;
    struct err rejection;      /* If it is set before the start, the task fails with it and does not run. */
    struct grpc_status status; /* of the last call */
    unsigned retries;

    /* private */
    struct list node, wait_node;
    struct grpc_client_call call;
    struct arena *response_arena;
    const void *response;
    bool is_waiting;
};

void *cri_task_new(struct cri_client *client, const struct cri_task_kind *kind, const char *id,
                   const struct rt_call *call); /* call may be NULL. */
/* Tasks with the same lane name are serialized; NULL means no lane. */
struct rt_op *cri_task_start(struct cri_task *t, const char *lane);
/* Copies a message deeply, into the task's arena. */
int cri_task_copy(struct cri_task *t, const struct protobuf_type *type, const void *message, void *ret,
                  struct err *err);
/* The cache ends the wait of cri_task_refresh() with this. status is NULL after a success. */
void cri_task_resume(struct cri_task *t, const struct grpc_status *status);
void cri_tasks_abandon(struct cri_client *client); /* Runs the loop until all have ended. */

/* The others are for a task's fiber. Closing the backend ends their waits even under FIBER_UNCANCELLABLE. */

/* ret_response is NULL or the address of a pointer. The response is valid until the task's next response arrives. */
int cri_call(struct cri_task *t, const struct grpc_rpc *rpc, const void *request, void *ret_response, struct err *err);
/* Waits until the cache has a status of t->id that is newer than this call. */
int cri_task_refresh(struct cri_task *t, enum cri_kind kind, struct err *err);
/* Does the same after a call that may have had an effect despite its error. That error takes precedence. */
int cri_task_refresh_after(struct cri_task *t, enum cri_kind kind, int call_result, struct err *err);
/* Returns the result of the last call, or -ERESTART if it has failed because an earlier one is still in progress. */
int cri_task_retry_if_busy(struct cri_task *t, int call_result);
/* Repeats run() while it returns -ERESTART. A task uses this to keep its earlier steps from being repeated too. */
int cri_task_repeat(struct cri_task *t, cri_task_fn run, struct err *err);

/* ---- cache.c ---- */

int cri_cache_init(struct cri_client *client, struct err *err);
void cri_cache_done(struct cri_client *client);
/* Returns NULL unless the object is ours and its status is known. */
struct cri_entry *cri_cache_find(struct cri_client *client, enum cri_kind kind, const char *id);
struct rt_of_pod cri_cache_of_pod(struct cri_client *client, enum cri_kind kind, const char *pod_uid);
/* Requests the status. The waiter may be NULL. */
void cri_cache_refresh(struct cri_client *client, enum cri_kind kind, const char *id, struct cri_task *waiter);
void cri_cache_forget(struct cri_client *client, enum cri_kind kind, const char *id);
int cri_cache_resize(struct cri_entry *entry, const struct rt_resources *change, struct err *err);
const struct rt_resources *cri_entry_resources(const struct cri_entry *entry);
/* A list is compared in three steps. The last two return true if they have found a change that was not expected. */
void cri_cache_list_begin(struct cri_client *client, enum cri_kind kind);
bool cri_cache_list_item(struct cri_client *client, enum cri_kind kind, const char *id, int32_t state);
bool cri_cache_list_end(struct cri_client *client, enum cri_kind kind);
/* Returns -EAGAIN while statuses are outstanding, and -EIO if an object exists whose status cannot be read. */
int cri_cache_check(struct cri_client *client, struct err *err);
void cri_cache_remove_orphans(struct cri_client *client);
struct rt_sandbox_list cri_cache_sandboxes(struct rt_sandboxes *s, const char *pod_uid);
struct rt_container_list cri_cache_containers(struct rt_containers *s, const char *pod_uid);
const char *cri_cache_next_pod(struct rt_containers *s, size_t *i);

/* ---- monitor.c ---- */

void cri_monitor_start(struct cri_client *client);
void cri_monitor_stop(struct cri_client *client);
void cri_monitor_check_cache(struct cri_client *client);
struct rt_health cri_monitor_health(struct rt_runtime *rt);
void cri_monitor_set_pod_cidrs(struct rt_runtime *rt, const char *cidrs);

/* ---- stats.c ---- */

void cri_stats_init(struct cri_client *client);
void cri_stats_poll_now(struct cri_client *client);
void cri_stats_stop(struct cri_client *client);
struct rt_op *cri_op_stats(struct rt_containers *s, const char *id, const struct rt_call *call);
struct rt_container_usage cri_op_usage(struct rt_containers *s, const char *id);

/* ---- exec.c ---- */

struct rt_op *cri_op_exec_sync(struct rt_containers *s, const char *id, const struct rt_strings *command,
                               const struct rt_call *call);
struct rt_op *cri_op_exec(struct rt_containers *s, const struct rt_exec_request *request, const struct rt_call *call);
struct rt_op *cri_op_attach(struct rt_containers *s, const char *id, bool with_input, const struct rt_call *call);
struct rt_op *cri_op_port_forward(struct rt_containers *s, const char *sandbox_id, uint16_t port,
                                  const struct rt_call *call);

/* ---- images.c, sandboxes.c and containers.c ---- */

extern const struct rt_images_ops cri_images_ops;
extern const struct rt_sandboxes_ops cri_sandboxes_ops;
extern const struct rt_containers_ops cri_containers_ops;
void cri_sandboxes_collect_cgroups(struct cri_client *client);
int cri_check_running(struct cri_task *t, struct err *err); /* -ENOENT unless the container t->id is running */

#define CLIENT_OF(pointer, member) container_of(pointer, struct cri_client, member)
