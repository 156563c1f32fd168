/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_pods.h - the pods of a folder (or one file) and of a URL.
 *
 * A changed manifest is another pod with the same name: it starts when the old one has gone, also if that takes a
 * restart of the agent. If a manifest becomes unreadable or invalid, its pod stays as it is. If several define the same
 * name, the file whose name sorts last counts.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "pod/pods.h"

struct err;
struct loop;
struct static_pods;

struct static_pods_opts {
    const char *path; /* of the folder or file; NULL or "": none */
    int64_t file_check_ms;
    const char *url;                   /* NULL or "": none */
    const struct http_header *headers; /* of the request for it; borrowed, as all pointers */
    size_t headers_len;
    int64_t http_check_ms;
    const char *node_name;
    /* On the loop. Enumerates the node's pods as pods_next() does, with those of an earlier agent. */
    bool (*existing)(void *user, size_t *i, struct pod_view *ret);
    void (*set)(void *user, struct k8s_object *pod);
    void (*remove)(void *user, const char *uid); /* stops a pod; repeated until it has gone */
    void (*ready)(void *user);                   /* once: all sources were read */
    void *user;
};

/* Strings are borrowed until static_pods_free(). */
struct static_pods *static_pods_new(struct loop *loop, const struct static_pods_opts *opts);
struct static_pods *static_pods_free(struct static_pods *s); /* its pods run on. NULL */
DEFINE_CLEANUP(struct static_pods *, static_pods_free)

/* Call it when all existing pods are known. Before the first call nothing starts. */
void static_pods_reconcile(struct static_pods *s);
/* Call it when a pod of any kind has gone. A static pod of the same name may have waited for that. */
void static_pods_pod_gone(struct static_pods *s, const char *namespace_, const char *name);

/* ---- static_pod.c: one of them. Pure ----
 *
 * Its name ends with the node's, and its UID is a hash of the manifest and its place: another text is another pod,
 * unless an equivalent one is running. The API server has a copy, its mirror, with a UID of its own and the hash
 * in an annotation. */

struct static_origin {
    const char *source; /* "file" or "http" */
    const char *place;  /* path or URL */
    uint64_t text_hash; /* of the manifest */
    const char *node_name;
    int64_t seen_wall_ns;
};

/* read: as a manifest has it (sources/manifest.h). 0 and *ret, the caller's; -EINVAL: it needs objects of the API:
 * "static pods may not reference secrets"; -E2BIG. */
int static_pod_make(const struct k8s_object *read, const struct static_origin *origin, struct k8s_object **ret,
                    struct err *err);
/* Was it made from a manifest at that place, whatever its text? false if the manifest sets the UID. */
bool static_pod_is_of(const struct k8s_pod *pod, const struct static_origin *origin);
/* Are both made from that place, and equal except for the spelling of their manifests, such as the order of keys? */
bool static_pod_is_equivalent(const struct k8s_pod *running, const struct k8s_pod *pod,
                              const struct static_origin *origin);
/* A pod from the API server is never static, even if its annotations claim it: returns the object, or a copy with the
 * right annotation. Caller unrefs; NULL: it is too large. */
struct k8s_object *static_pod_deny(struct k8s_object *read);

bool pod_is_mirror(const struct k8s_pod *pod);
bool pod_is_mirror_of(const struct k8s_pod *mirror, const struct k8s_pod *pod); /* made from the same text */
/* The mirror of a static pod. Shallow, in the arena. NULL: it is full. */
const struct k8s_pod *pod_mirror(const struct k8s_pod *pod, const char *node_uid, struct arena *arena);
