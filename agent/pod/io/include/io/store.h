/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - the functions of the pod store for others than the pods themselves, which use pod/store.h. */
#pragma once

struct err;
struct pod_store;

/* Removes all stored Pod objects before a store is opened, so that a pod starts only if its source lists it. */
int pod_store_forget_objects(const char *record_dir, struct err *err);

/* Saves the objects that a pod refers to, as text. They are dropped if the pod no longer has a record. */
void pod_store_save_refs(struct pod_store *s, const char *uid, const char *text);
/* text is NULL if no objects were saved. */
typedef void (*pod_store_refs_fn)(void *user, const char *uid, const char *text);
void pod_store_read_refs(struct pod_store *s, const char *uid, pod_store_refs_fn done, void *user);
