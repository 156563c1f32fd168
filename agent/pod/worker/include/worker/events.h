/* SPDX-License-Identifier: Apache-2.0 */
/* events.h - Kubernetes events about a pod. An orphan has no object, so its events are dropped. */
#pragma once

#include "worker/worker.h"

void worker_send_events(struct pod_worker *w, const struct pod_events *events);
/* detail is the argument of the word's format, or NULL if it has none. */
void worker_event(struct pod_worker *w, enum pod_reason reason_id, const char *detail);
void worker_event_annotated(struct pod_worker *w, enum pod_reason reason_id, const char *detail,
                            const struct json_map *annotations);
/* The event is about the pod as a whole if container is NULL. */
void worker_container_event(struct pod_worker *w, const char *container, enum pod_reason reason_id, const char *detail);
/* Sends one event for each line. lines may be NULL. */
void worker_event_lines(struct pod_worker *w, enum pod_reason reason_id, const char *lines);

/* Returns false for NULL, and for the same message as in the last call with this member of w->warnings. */
bool worker_warning_is_new(uint64_t *last, const char *message);
