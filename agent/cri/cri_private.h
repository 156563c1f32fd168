/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri_private.h - what the files of cri/ share.
 *
 * A method has the form of struct grpc_method.serve; user is the struct cri. Answers are made in the call's arena.
 */
#pragma once

#include "base/grpc_server.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/str.h"
#include "container/supervise.h"
#include "cri/cri.h"
#include "cri_api/messages.h"
#include "rt/runtime.h"
#include "sandbox/sandbox.h"

struct credentials;
struct server;

/* A look at the agent's things. An agent with another group around its pods makes a new one; the old ones stay, since
 * somebody may still speak with a container through them. */
struct cri_view {
    struct cri_view *before;
    char *cgroup_root;
    struct rt_cgroups *cgroups;
    struct rt_sandboxes *sandboxes;
    struct rt_supervisor *supervisor;
};

struct cri {
    struct loop *loop;
    struct cri_opts opts;
    struct grpc_server *grpc;
    bool agent_runs;
    struct cri_view *view;            /* the last one */
    struct rt_sandboxes *sandboxes;   /* its */
    struct rt_containers *containers; /* likewise */
    struct rt_network *network;       /* for its health; NULL: nobody has asked yet */
    struct rt_images *images;
    struct credentials *credentials;
    struct server *streams; /* cri_exec.c; NULL: nobody has asked for one yet */
    struct list tickets;
    struct list ends;       /* of sandboxes: cri_sandboxes.c */
    struct loop_timer rest; /* runs when nobody is connected */
};

int cri_look(struct cri *c, struct err *err); /* reads anew which sandboxes and containers there are */
/* The same, and one of them: by its id, or by so much of its beginning as no other has. NULL: -ENOENT, -EINVAL. */
const struct rt_container *cri_find_container(struct cri *c, const char *id, struct err *err);
const struct rt_sandbox *cri_find_sandbox(struct cri *c, const char *id, struct err *err);
/* Whether labels have all that a filter asks for. Pure. */
bool cri_labels_match(const struct json_map *labels, const struct json_map *selector);
bool cri_id_matches(const char *id, const char *wanted); /* "" and NULL match all. Pure */
/* An error of an operation, as a status: what is not there, and what has taken too long, have codes of their own. */
void cri_fail(struct grpc_call *call, const struct err *err);
/* {"info": text}: what verbose answers carry. text: of the arena. */
struct json_map cri_info(struct arena *arena, const char *key, const struct buf *text);

struct cri_pod_sandbox_metadata cri_sandbox_metadata(const struct rt_sandbox *s);

/* cri_sandboxes.c */
void cri_list_sandboxes(void *user, struct grpc_call *call, const void *request);
void cri_sandbox_status(void *user, struct grpc_call *call, const void *request);
void cri_stop_sandbox(void *user, struct grpc_call *call, const void *request);
void cri_remove_sandbox(void *user, struct grpc_call *call, const void *request);
/* cri_containers.c */
void cri_list_containers(void *user, struct grpc_call *call, const void *request);
void cri_container_status(void *user, struct grpc_call *call, const void *request);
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
