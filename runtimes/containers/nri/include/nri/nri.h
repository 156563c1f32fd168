/* SPDX-License-Identifier: Apache-2.0 */
/* nri.h - the runtime's side of the Node Resource Interface. README.md has the design. */
#pragma once

#include "nri/merge.h"

#define NRI_USUAL_DIR "/var/run/nri"

struct loop;
struct nri;

/* The sandboxes and containers. Descriptions are deep copies in an unbounded arena, or NULL if the object is gone. */
struct nri_host {
    void *user;
    void (*list)(void *user, char ***pod_ids, char ***container_ids); /* Appends those that plugins should know. */
    struct nri_pod *(*pod)(void *user, const char *id, struct arena *arena);
    struct nri_container *(*container)(void *user, const char *id, struct arena *arena);
    bool (*is_running)(void *user, const char *container_id);
    /* These are operations as in rt/runtime.h, but r is borrowed until the end. An unknown container is no error. */
    void (*update)(void *user, const char *id, const struct nri_resources *r, const struct rt_call *call);
    void (*evict)(void *user, const char *id, const struct rt_call *call);
};

struct nri_config {             /* The strings are borrowed until nri_free(). */
    const char *socket;         /* NULL: plugins cannot connect. */
    const char *plugin_dir;     /* NULL: no plugins are launched. */
    bool plugin_dir_is_default; /* Its plugins then belong to the runtime that serves the socket. */
    const char *config_dir;
    const char *run_dir; /* A symbolic link in it records the socket's path. */
    int64_t registration_timeout_ms, request_timeout_ms;
    struct nri_policy policy;
    struct nri_host host;
};

/* Listens and launches the plugins. Failures are logged, because the node works without them. */
struct nri *nri_new(struct loop *loop, const struct nri_config *config);
/* Runs the loop for pending events and updates, for one request timeout at most. Launched plugins are killed. */
struct nri *nri_free(struct nri *nri);
/* Removes the socket that an agent has left behind, unless another runtime serves it now. Blocking. */
void nri_remove_socket(const char *run_dir);

/* ---- events ---- */

enum nri_event_type { /* with NRI's numbers */
                      NRI_RUN_POD = 1,
                      NRI_STOP_POD,
                      NRI_REMOVE_POD,
                      NRI_CREATE_CONTAINER,
                      NRI_POST_CREATE_CONTAINER,
                      NRI_START_CONTAINER,
                      NRI_POST_START_CONTAINER,
                      NRI_UPDATE_CONTAINER,
                      NRI_POST_UPDATE_CONTAINER,
                      NRI_STOP_CONTAINER,
                      NRI_REMOVE_CONTAINER,
                      NRI_UPDATE_POD,
                      NRI_POST_UPDATE_POD,
                      NRI_VALIDATE,
};

/* The events of a sandbox or container that were sent to plugins, or would have been if there were any. */
enum nri_phase { NRI_UNANNOUNCED, NRI_ANNOUNCED, NRI_STOPPED };

/* err is set if a plugin has refused a creation, a start or an update. Other errors are only logged. The
 * result lives as long as its arena. */
typedef void (*nri_done_fn)(void *user, const struct err *err, const struct nri_merge *result);

struct nri_event {
    enum nri_event_type type;
    struct arena *arena; /* It is unbounded and holds the members. The event takes a reference. */
    const struct nri_pod *pod;
    struct nri_container *container;
    struct nri_resources *resources; /* the new values in an update */
    enum nri_target target;          /* of a creation */
    nri_done_fn done;                /* It is called later, on the loop. It may be NULL. */
    void *user;
};

/* These return whether an event needs to be sent. nri may be NULL. */
bool nri_wants(const struct nri *nri, enum nri_event_type type);
bool nri_wants_creation(const struct nri *nri, const struct json_map *pod_annotations);
void nri_send(struct nri *nri, const struct nri_event *event);
