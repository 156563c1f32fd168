/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - the stored record and object of each pod. pod/io/store.c provides them. */
#pragma once

#include "pod/callback.h"

struct pod_store;

/* A text is NULL if its file does not exist. */
typedef void (*pod_store_load_fn)(void *user, const char *uid, const char *pod_json, const char *record_json);
/* Calls fn for each stored pod. It blocks, so it is only for the agent's start. */
int pod_store_load(struct pod_store *s, pod_store_load_fn fn, void *user, struct err *err);

enum pod_store_file { POD_STORE_OBJECT, POD_STORE_RECORD };
/* The text of this file could not be decoded, and err says why. Returns 0 and clears err if the file was damaged and
 * has been set aside. A record of a newer format stays, and is an error. */
int pod_store_set_aside(struct pod_store *s, const char *uid, enum pod_store_file file, struct err *err);

/* The texts are copied. NULL leaves a file unchanged. done() is called once the files survive a crash of the agent. */
void pod_store_save(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                    pod_done_fn done, void *user);
/* The same, but done() is called once the record survives a power failure. */
void pod_store_save_synced(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                           pod_done_fn done, void *user);
void pod_store_remove(struct pod_store *s, const char *uid);
/* Removes the stored copy of the objects that the pod refers to. */
void pod_store_remove_refs(struct pod_store *s, const char *uid);
