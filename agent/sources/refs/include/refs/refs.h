/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refs.h - the objects that pods refer to: from the API server, or from manifests.
 *
 * From the API server: one watch a ConfigMap, Secret or RuntimeClass, shared by all pods that name it, for as long as
 * one of them is on this node (the Node authorizer grants no more); one watch of the Services; tokens by TokenRequest,
 * bound to the pod and asked for again after four fifths of their life.
 */
#pragma once

#include "base/cleanup.h"
#include "pod/refs.h"
#include "pod/store.h"

struct credentials;
struct k8s_client;
struct k8s_watch;
struct refs_api;
struct refs_static;

struct refs_events {
    /* An object that this pod refers to has come, gone or changed. On the loop, never from within a call. */
    void (*changed)(void *user, const char *uid);
    /* A Service has come, gone or got another selector. It may be NULL. */
    void (*selectors_changed)(void *user);
    /* Records a Warning event for the pod. */
    void (*warning)(void *user, const struct k8s_pod *pod, const char *reason, const char *message);
    /* Returns the UID of the Node object, or NULL before the node has registered. */
    const char *(*node_uid)(void *user);
    const char *node_name; /* It is borrowed until refs_api_free(). */
    void *user;
};

/* client, credentials: borrowed until refs_api_free() */
struct refs_api *refs_api_new(struct k8s_client *client, const struct refs_events *events,
                              struct credentials *credentials);
/* Keeps what pods are given in their folders, secrets (tokens, too) only if that is wanted, and gives it to them as
 * long as the API server has not answered since the start. */
void refs_api_keep(struct refs_api *r, struct pod_store *store, bool secrets);
/* Reads Services from a watch of k8s_service_brief that has just been started, instead of its own. */
void refs_api_share_services(struct refs_api *r, struct k8s_watch *services);
bool refs_api_has_services(const struct refs_api *r); /* They have been listed. */
/* Returns true if a Service selects the pod, or if the Services have not been listed. */
bool refs_api_service_may_select(const struct refs_api *r, const struct k8s_pod *pod);
/* Fetches under way are dropped without an answer. */
struct refs_api *refs_api_free(struct refs_api *r); /* NULL */
DEFINE_CLEANUP(struct refs_api *, refs_api_free)
struct pod_refs *refs_api_port(struct refs_api *r); /* borrowed */
void refs_api_write_metrics(const struct refs_api *r, struct buf *out);

/* objects: of what pods refer to, whatever is there; each is referenced. A RuntimeClass that is not there is taken to
 * be called like its handler. root_dir: where the node's own credentials for registries are; NULL: there are none. */
struct refs_static *refs_static_new(struct loop *loop, struct k8s_object *const *objects, size_t len,
                                    const char *root_dir);
void refs_static_add(struct refs_static *r, struct k8s_object *object);
struct refs_static *refs_static_free(struct refs_static *r); /* NULL */
DEFINE_CLEANUP(struct refs_static *, refs_static_free)
struct pod_refs *refs_static_port(struct refs_static *r);                             /* borrowed */
const char *refs_static_handler(const struct refs_static *r, const char *class_name); /* of a RuntimeClass; borrowed */
