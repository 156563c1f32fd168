/* SPDX-License-Identifier: Apache-2.0 */
/*
 * manifest.h - reads objects from files, without an API server.
 *
 * The result is what an API server would store: without fields that only a server sets (status, uid,
 * deletionTimestamp), with generated names and defaults. All faults that it or kubectl would refuse are collected, in
 * their words, with file and line. Objects that only a cluster can use are named and left out.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
struct arena;
struct err;
struct k8s_object;
struct k8s_pod;

struct manifest {
    /* Set by the caller. As for a kubelet, unknown fields and the faults after the first pod's document are only notes.
     * So are objects other than pods. */
    bool for_static_pods;
    bool is_partial; /* A document with faults was skipped. */
    /* Pod, ConfigMap, Secret, Service, PersistentVolume and its claims, RuntimeClass, and what makes pods (workload.h),
     * in the order of the text; owned */
    struct k8s_object **objects;
    uint64_t *hashes; /* of each one's text: blanks, comments and our defaults do not count */
    size_t len;
    char **faults;   /* "FILE:14: Pod \"web\": spec.containers[0].image: Required value"; NULL: none */
    char **notes;    /* for the user: objects that may have been meant differently; NULL: none */
    char **left_out; /* "ServiceAccount web"; NULL: none */
};
void manifest_done(struct manifest *m);
DEFINE_CLEANUP_DONE(struct manifest, manifest_done)

/* Adds the objects of one text: YAML or JSON, several documents, lists unfolded. name: for messages. -EINVAL: it has a
 * fault (err has the first), or neither an object nor an empty list. Of two objects with one name, the last is kept,
 * but of two static pods the first. */
int manifest_parse(struct manifest *m, const char *name, const char *text, size_t len, struct err *err);
/* Of a file, of the files in a folder (*.yaml, *.yml, *.json), or of standard input ("-"). err: it cannot be read;
 * faults of the text are only in m. */
int manifest_load(struct manifest *m, const char *path, struct err *err);

/* The pod as the API server stores it: a shallow copy of pod with defaults. What is new lies in the arena. NULL:
 * the arena is full. Pure. */
struct k8s_pod *pod_with_defaults(const struct k8s_pod *pod, struct arena *arena);
