/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - saves the objects that a pod refers to next to the pod's record. */
#pragma once

struct pod_store;

/* Saves the objects as text. They are dropped if the pod no longer has a record. */
void pod_store_save_refs(struct pod_store *s, const char *uid, const char *text);
/* text is NULL if no objects were saved. */
typedef void (*pod_store_refs_fn)(void *user, const char *uid, const char *text);
void pod_store_read_refs(struct pod_store *s, const char *uid, pod_store_refs_fn done, void *user);
