/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri_private.h - the declarations that the files of agent/server/cri_server share.
 *
 * Each method is a grpc_method.serve whose user is the struct cri. Responses are allocated in the call's arena.
 */
#pragma once

#include "base/fiber.h"
#include "base/grpc_server.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/str.h"
#include "container/manager.h"
#include "cri_api/messages.h"
#include "cri_server/cri.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"

struct credentials;
struct server;

/* A view observes the agent's sandboxes and containers. A new one is opened when the agent's cgroup root changes.
 * The old views stay, because streaming sessions may still use them. */
struct cri_view {
    struct cri_view *previous;
    char *cgroup_root;
    struct rt_cgroups *cgroups;
    struct rt_sandboxes *sandboxes;
    struct rt_container_manager *manager;
};

struct cri {
    struct loop *loop;
    struct cri_opts opts;
    struct grpc_server *grpc;
    bool agent_runs;
    struct cri_view *view;            /* the newest view */
    struct rt_sandboxes *sandboxes;   /* borrowed from view */
    struct rt_containers *containers; /* borrowed from view */
    struct rt_network *network;       /* reports the network's health; NULL until first used */
    struct rt_images *images;
    struct credentials *credentials;
    struct server *streams;    /* the streaming server (cri_exec.c); NULL until first used */
    struct cri_events *events; /* NULL until first used */
    struct map signalled;      /* the IDs of the running containers to which StopContainer has sent their stop signal */
    struct list tickets;
    struct fiber_group handlers;
    struct list teardowns;        /* the queue of struct cri_teardown */
    struct loop_timer idle_timer; /* runs while no client is connected */
};

/* A handler that waits. It responds as its last step, or else returns an error. */
typedef int (*cri_handler_fn)(struct cri *c, struct grpc_call *call, const void *request, struct err *err);
/* The fiber is cancelled when the client stops waiting. */
void cri_serve_in_fiber(struct cri *c, struct grpc_call *call, const void *request, cri_handler_fn handler);

int cri_refresh(struct cri *c, struct err *err); /* Reloads the lists of sandboxes and containers. */
/* These refresh the lists and find an entry by its ID or a unique prefix. They return NULL after an error, such as
 * -ENOENT or -EINVAL. */
const struct rt_container *cri_find_container(struct cri *c, const char *id, struct err *err);
const struct rt_sandbox *cri_find_sandbox(struct cri *c, const char *id, struct err *err);
/* Returns true if labels contains every entry of the selector. Pure. */
bool cri_labels_match(const struct json_map *labels, const struct json_map *selector);
bool cri_id_matches(const char *id, const char *wanted); /* "" and NULL match all. Pure */
/* Fails the call with the gRPC status that corresponds to the error, such as NOT_FOUND or DEADLINE_EXCEEDED. */
void cri_fail(struct grpc_call *call, const struct err *err);
/* Returns the map {key: text} for a verbose response. The text is copied into the arena. */
struct json_map cri_info(struct arena *arena, const char *key, const struct buf *text);

struct cri_pod_sandbox_metadata cri_sandbox_metadata(const struct rt_sandbox *s);
/* These borrow from the current lists, and allocate in the arena. */
struct cri_pod_sandbox_status cri_describe_sandbox(struct cri *c, const struct rt_sandbox *s, struct arena *arena);
/* If info is not NULL, it gets the verbose information. */
struct cri_container_status cri_describe_container(struct cri *c, const struct rt_container *x, struct arena *arena,
                                                   struct buf *info);

/* cri_sandboxes.c */
void cri_list_sandboxes(void *user, struct grpc_call *call, const void *request);
void cri_sandbox_status(void *user, struct grpc_call *call, const void *request);
void cri_stop_sandbox(void *user, struct grpc_call *call, const void *request);
void cri_remove_sandbox(void *user, struct grpc_call *call, const void *request);
/* cri_containers.c */
void cri_list_containers(void *user, struct grpc_call *call, const void *request);
void cri_container_status(void *user, struct grpc_call *call, const void *request);
/* cri_stop.c */
void cri_stop_container(void *user, struct grpc_call *call, const void *request);
/* cri_events.c */
extern const struct protobuf_type cri_full_event_message;
void cri_container_events(void *user, struct grpc_call *call, const void *request);
void cri_events_free(struct cri_events *e); /* The gRPC server and the images must have been closed. */
/* cri_stats.c */
void cri_container_stats(void *user, struct grpc_call *call, const void *request);
void cri_list_container_stats(void *user, struct grpc_call *call, const void *request);
void cri_sandbox_stats(void *user, struct grpc_call *call, const void *request);
void cri_list_sandbox_stats(void *user, struct grpc_call *call, const void *request);
void cri_image_fs_info(void *user, struct grpc_call *call, const void *request);
/* cri_exec.c */
void cri_exec_sync(void *user, struct grpc_call *call, const void *request);
void cri_exec(void *user, struct grpc_call *call, const void *request);
void cri_attach(void *user, struct grpc_call *call, const void *request);
void cri_port_forward(void *user, struct grpc_call *call, const void *request);
void cri_exec_sessions_done(struct cri *c);
/* cri_images.c */
void cri_list_images(void *user, struct grpc_call *call, const void *request);
void cri_image_status(void *user, struct grpc_call *call, const void *request);
void cri_pull_image(void *user, struct grpc_call *call, const void *request);
void cri_remove_image(void *user, struct grpc_call *call, const void *request);
