/* SPDX-License-Identifier: Apache-2.0 */
/* probes.h - probes and lifecycle hooks. agent/pod/probe provides them. */
#pragma once

#include "decide/health.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "pod/callback.h"

struct probes;
/* Called when the verdict of a probe changes (decide/health.h), but never from within probes_set(). */
typedef void (*pod_probed_fn)(void *user, const char *uid, const char *container, uint32_t attempt,
                              enum probe_kind kind, enum probe_verdict verdict);
/* It must precede the first probes_set(). fn may be NULL. */
void probes_listen(struct probes *p, pod_probed_fn fn, void *user);
/*
 * Sets the probes that run for a pod. A probe with the same container, attempt and kind as before keeps its schedule.
 * It is called after each pass over a pod with probes, so most calls change nothing. targets is borrowed during the
 * call. Its pointers, except for id and address, stay valid for as long as pod.
 */
void probes_set(struct probes *p, struct k8s_object *pod, const struct probe_target *targets, size_t len);
/* Called before the first of a pod's overlapping checks starts, and after the last has ended or was cancelled. */
typedef void (*pod_probing_fn)(void *user, const char *uid, bool is_probing);
/* fn gets the user of probes_listen(). It must not call the functions of this header. */
void probes_on_probing(struct probes *p, pod_probing_fn fn);
/* Called when a container is found to listen on the port of a probe that has not passed yet. That is often missed. */
typedef void (*pod_listening_fn)(void *user, const char *uid, const char *container);
void probes_on_listening(struct probes *p, pod_listening_fn fn); /* like probes_on_probing() */
/* Paused probes finish their checks, start no new ones, and keep their verdicts. It applies to those that are set. */
void probes_pause(struct probes *p, const char *uid, bool is_paused);
/* Returns true if the last check of one of the pod's probes has failed. */
bool probes_are_failing(const struct probes *p, const char *uid);

struct hooks;
struct pod_hook {                     /* postStart or preStop */
    const struct k8s_container *spec; /* borrowed from the pod */
    const struct k8s_lifecycle_handler *handler;
    const char *id;      /* the runtime's container ID; borrowed during hooks_run() */
    const char *address; /* the pod's address, or NULL; borrowed during hooks_run() */
};
/* Runs a hook without a time limit. The message of an error is the kubelet's. */
void hooks_run(struct hooks *h, struct k8s_object *pod, const struct pod_hook *hook, pod_done_fn done, void *user);
/* Cancels the hook that has this user. done() is still called, with -ECANCELED unless the hook had already ended. */
void hooks_cancel(struct hooks *h, void *user);
