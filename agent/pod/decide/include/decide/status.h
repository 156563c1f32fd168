/* SPDX-License-Identifier: Apache-2.0 */
/*
 * status.h - what is reported to the cluster about one pod. Pure.
 */
#pragma once

#include "decide/observed.h"

/* The message of a pod that was evicted for node pressure starts with this text. */
#define STATUS_NODE_PRESSURE_PREFIX "The node was low on resource: "

/* The whole status, in the arena and borrowed from pod and record; the record must be fresh
 * (record_observed_state()). Conditions of others are kept as the object has them.
 * NULL when the arena is full. */
struct k8s_pod_status *pod_status(const struct k8s_pod *pod, const struct pod_record *r,
                                  const struct pod_observed *observed, const struct pod_policy *policy,
                                  const struct now *now, struct arena *arena);
/* PodScheduled, Initialized, Ready …: those that the agent sets. */
bool condition_is_ours(const char *type);
/* s without what others write into a pod's status: their conditions, claims, nominations. A patch is made of the
 * difference of two of these, so that it never touches what is not ours. Shallow, in the arena; NULL: it is full. */
const struct k8s_pod_status *pod_status_ours(const struct k8s_pod_status *s, struct arena *arena);
/* Whether the object still says what was reported: phase and our conditions. */
bool pod_status_agrees(const struct k8s_pod_status *reported, const struct k8s_pod_status *object);
/* Returns true if the object also has the rest of what was reported, such as addresses and container states. */
bool pod_status_is_shown(const struct k8s_pod_status *reported, const struct k8s_pod_status *object);
/* Returns true if a container that the object shows as terminated is not terminated in the reported status. */
bool pod_status_takes_back_exit(const struct k8s_pod_status *reported, const struct k8s_pod_status *object);
/* Returns the status of a container of any kind, or NULL. s may be NULL. */
const struct k8s_container_status *pod_status_container(const struct k8s_pod_status *s, const char *name);
/* Returns a hash of the phase, the conditions' states, the addresses and the containers' states. */
uint64_t pod_status_summary_hash(const struct k8s_pod_status *s);
/* Returns a hash of the agent's own fields. It leaves out the transition times, which follow those in the object. */
uint64_t pod_status_own_hash(const struct k8s_pod_status *s, struct arena *arena);
/* Returns whether the object shows a terminal status to which this node has nothing to add. */
bool pod_status_is_final(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed);
/* How long b may wait for what comes next, when a was reported; 0: it says something that somebody waits for. */
int64_t pod_status_may_wait_ms(const struct pod_record *r, const struct k8s_pod_status *a,
                               const struct k8s_pod_status *b);
/* Returns the same for a pod that is being deleted. */
int64_t pod_status_deleted_may_wait_ms(const struct k8s_pod_status *a, const struct k8s_pod_status *b);
/* Returns the boot time until which the start of a container that a client will attach to is not reported, or 0. */
int64_t pod_status_attach_wait_boot_ns(const struct k8s_pod *pod, const struct pod_record *r);
/* Between two runs of a container what was reported stands until the next one runs, or has taken a second: boot
 * time; 0: it does not stand. */
int64_t pod_status_stands_until(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy,
                                const struct now *now);

/*
 * The first address of the node's own family, then the first of the other one, in their usual form; returns how many
 * there are. The API server refuses a pod with two addresses of one family.
 *
 * node_ip: the node's first address; NULL: none is known, and IPv4 comes first
 */
size_t pod_addresses(const char *const *given, size_t len, const char *node_ip, struct arena *arena,
                     const char *const **ret);
