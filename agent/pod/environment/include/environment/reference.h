/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reference.h - which other objects a pod speaks of, and those objects once fetched. Pure.
 *
 * What a pod refers to is worked out first, as data; whoever has an API server (or a file of manifests) knows the
 * objects; what is made of them is worked out from the set. So nothing here waits for anything.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"
#include "base/map.h"
#include "k8s/pod.h"

struct k8s_object;

enum reference_kind {
    REFERENCE_CONFIG_MAP,
    REFERENCE_SECRET,
    REFERENCE_TOKEN,           /* a service account token for this pod; name is the volume's and path's own */
    REFERENCE_SERVICES,        /* of the pod's namespace, and "kubernetes" of the namespace default */
    REFERENCE_RUNTIME_CLASS,   /* of no namespace */
    REFERENCE_CLAIM,           /* the PersistentVolume bound to a claim of this name */
    REFERENCE_OWN_CLAIM,       /* … to the claim that was made for the pod's volume of this name */
    REFERENCE_TRUST_BUNDLE,    /* A clusterTrustBundle source of the named volume. It yields a projected_pem. */
    REFERENCE_POD_CERTIFICATE, /* A podCertificate source of the named volume. It yields a projected_pem. */
    REFERENCE_KIND_NR,
};

/* Strings are borrowed from the pod. */
struct reference {
    enum reference_kind kind;
    const char *name;     /* NULL for services and tokens */
    bool optional;        /* its absence is fine for everybody who asks */
    bool best_effort;     /* An error counts as its absence too. */
    const char *audience; /* of a token; NULL: the API server's */
    int64_t expiration_s;
    const struct k8s_volume_projection *projection; /* of a trust bundle or a pod certificate */
    size_t source_index;                            /* the index of that projection in its volume */
};
/* Returns the same text for all references to one object. The caller frees it. */
char *reference_key(const struct reference *ref);

struct references {
    struct reference *items; /* heap, each object once */
    size_t len, cap;
    struct map index; /* private: the positions in items, counted from 1 */
};
void references_done(struct references *r);
DEFINE_CLEANUP_DONE(struct references, references_done)

void references_of_container(struct references *r, const struct k8s_pod *pod, const struct k8s_container *c);
void references_of_volume(struct references *r, const struct k8s_volume *v);
void references_of_volumes(struct references *r, const struct k8s_pod *pod); /* those that a container uses */
void references_of_pull_secrets(struct references *r, const struct k8s_pod *pod);
void references_of_sandbox(struct references *r, const struct k8s_pod *pod); /* its runtime class */
void references_of_pod(struct references *r, const struct k8s_pod *pod);     /* all of the above */

struct fetched {
    enum reference_kind kind;
    const char *name;
    const char *audience;
    int64_t expiration_s;
    size_t source_index;
    struct k8s_object *object; /* ConfigMap, Secret, RuntimeClass, PersistentVolume, or TokenRequest with its status */
    bool is_current;           /* It has come from the API server. This matters only in a set that is remembered. */
};
struct fetched_set { /* what is not there is not in it */
    const struct fetched *items;
    size_t len;
    struct k8s_object *const *services; /* Service */
    size_t services_len;
    bool remembered;          /* some are as this node knew them last: what a volume shows is as new */
    size_t cap, services_cap; /* of a set that was filled by the functions below; it holds its objects */
    struct map index;         /* private: the positions in items, counted from 1. A small set has none. */
    size_t indexed_len;
};
void fetched_add(struct fetched_set *set, const struct reference *ref, struct k8s_object *object);
void fetched_add_current(struct fetched_set *set, const struct reference *ref, struct k8s_object *object);
void fetched_add_service(struct fetched_set *set, struct k8s_object *service);
void fetched_done(struct fetched_set *set);
DEFINE_CLEANUP_DONE(struct fetched_set, fetched_done)
bool fetched_is_current(const struct fetched_set *set, const struct reference *ref);
/* NULL: absent. */
const struct fetched *fetched_find(const struct fetched_set *set, const struct reference *ref);
const struct k8s_object *fetched_get(const struct fetched_set *set, enum reference_kind kind, const char *name);
const struct k8s_object *fetched_projection(const struct fetched_set *set, enum reference_kind kind, const char *volume,
                                            size_t source_index);
struct k8s_object *fetched_persistent_volume(const struct fetched_set *set, const struct k8s_volume *claim);
const struct k8s_object *fetched_token(const struct fetched_set *set, const char *audience, int64_t expiration_s);
