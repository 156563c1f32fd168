/* SPDX-License-Identifier: Apache-2.0 */
/*
 * confirmation.h - which stored pods may start before the API server has confirmed that they still exist. Pure.
 *
 * While a node is off, its pods can be deleted by force and replaced on other nodes. Most programs tolerate a second
 * instance. One that writes to shared data or has a StatefulSet's identity does not.
 */
#pragma once

#include "decide/observed.h"

struct arena;
struct k8s_persistent_volume;

/* Where the data of one of the pod's volumes is. */
struct volume_origin {
    const struct k8s_persistent_volume *claimed; /* NULL if the volume is no claim, or if that is not known */
    bool has_remote_path;                        /* Its path on the node leads to a network file system. */
};

/* Returns true if the pod would start from scratch, from a stored object that the API server has not listed yet. */
bool pod_start_is_unconfirmed(const struct k8s_pod *pod, const struct pod_observed *observed);

/* Returns why a second instance of the pod would do harm, as a clause such as "it belongs to a StatefulSet". Returns
 * NULL if it would not, or if there cannot be one. origins has an element for each of spec.volumes. */
const char *pod_confirmation_reason(const struct k8s_pod *pod, const struct volume_origin *origins,
                                    struct arena *arena);
/* The same decision without the origins. Every claim that the pod can write to counts as shared. */
bool pod_tolerates_second_instance(const struct k8s_pod *pod);
