/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.h - this machine as a Node of the cluster: registered, kept alive, described truthfully.
 *
 * Works under the Node authorizer with NodeRestriction. It registers (or takes over an existing object of its name),
 * renews the lease, watches its own object, and patches what it owns: conditions, addresses, capacity, node info,
 * images, handlers. What others have put there (conditions, extended resources, labels, taints) stays. It goes on
 * trying for ever; nothing here ends the agent.
 */
#pragma once

#include <stdbool.h>

#include "base/cleanup.h"
#include "config/config.h"
#include "devices/devices.h"
#include "k8s/client.h"
#include "k8s/node.h"
#include "machine_info/facts.h"
#include "rt/runtime.h"

struct events;
struct node;

struct node_opts { /* all borrowed until node_free() */
    struct k8s_client *client;
    struct events *events;
    const struct config *config;
    const struct machine_facts *facts;
    void (*refresh)(void *user); /* before each status: brings the facts up to date. NULL: they stay */
    struct rt_runtime *runtime;
    struct devices *devices;              /* NULL: none */
    const char *const *declared_features; /* sorted, NULL-terminated; NULL: none */
    bool supplemental_groups_policy;      /* supported */
    /* How many containers have started, and failed to. NULL: it is not published. */
    void (*starts)(void *user, uint64_t *ret_good, uint64_t *ret_failed);
    /* Has the WebAssembly of this image been compiled here? NULL: likewise. */
    bool (*compiled)(void *user, const char *image);
    uint64_t (*compiled_version)(void *user); /* another one: compiled() may answer otherwise */
    /* Names of the volumes that must not be detached from here, borrowed: at most max, and how many there are. NULL:
     * others write them. */
    size_t (*volumes_in_use)(void *user, const char **ret, size_t max);
    void (*in_use_settled)(void *user); /* The last object of seen() shows all updates of that list. It may be NULL. */
    bool (*has_csi_node)(void *user);   /* NULL: it needs none */
    /* Returns how many pods the network has addresses for, or -1. It limits the scheduler, but not admission, which
     * also sees the pods that wait for a new address. It may be NULL. */
    int64_t (*pods_max)(void *user);
    /* The condition NetworkPolicyUnavailable, or NULL for none. While its status is NULL, the stored one stays. */
    const struct k8s_node_condition *network_policy;
    /* Each newer version of the object. Borrowed. NULL: not wanted. */
    void (*seen)(void *user, const struct k8s_node *node);
    /* Receives each list of images that is read for the status. It may be NULL. */
    void (*images_listed)(void *user, const struct rt_image_list *images);
    const bool *pressures; /* The conditions of agent/node/eviction, indexed by enum node_pressure. It may be NULL. */
    /* Labels, allocatable, addresses, podCIDR or "unschedulable" are known now, or have changed. NULL: not wanted. */
    void (*changed)(void *user);
    void *user;
};

struct node *node_new(const struct node_opts *opts);
/* The lease runs out, the object stays. */
struct node *node_free(struct node *n); /* NULL */
DEFINE_CLEANUP(struct node *, node_free)

/* For a change of what the status contains (health, images, handlers): it is computed again at once. */
void node_status_soon(struct node *n);
/* The status shows that much more allocatable CPU and memory. node_allocatable() does not. Until the first call, the
 * offer of an earlier agent in the same boot stays. */
void node_set_offer(struct node *n, int64_t cpu_milli, int64_t memory_bytes);
void node_set_shutdown(struct node *n, bool shuts_down); /* It is not ready during a shutdown. */
/* Returns whether the API server has the current status, as far as it stores it. */
bool node_status_is_stored(const struct node *n);
/* Returns whether the node has lost its permissions, or has no Node and may not create one. */
bool node_status_is_unwritable(const struct node *n);
/* The node is not ready, with this message, until the next call. message is copied; NULL: the stall is over. */
void node_set_stall(struct node *n, const char *message);
void node_set_proxy_failure(struct node *n, const char *message); /* the same for the rules of Services */
void node_runtime_changed(struct node *n);                        /* Its health, handlers or images may have changed. */
void node_images_changed(struct node *n); /* the list is read again with the next status, at its usual time */

/* Reads the object again, and calls changed() when it is here, even without a change. Tried until it succeeds; while
 * one is under way this does nothing. */
void node_read(struct node *n);
int64_t node_read_boot_ns(const struct node *n); /* when the last one that succeeded was begun; 0: none */

/* The object as of the last changed(); NULL: not known yet. Borrowed until the next round of the loop. */
const struct k8s_node *node_object(const struct node *n);
const struct k8s_node *node_latest_object(const struct node *n); /* the same, with its current conditions */
/* What admission measures pods against; computed here, also before registration. Borrowed, like the above. */
const struct k8s_resource_list *node_allocatable(const struct node *n);
/* The version that the node reports, such as "v1.34.0". It is not newer than the API server's, once that is known. */
const char *node_kubernetes_version(const struct node *n);
bool node_ready(const struct node *n); /* the Ready condition, as computed last */
