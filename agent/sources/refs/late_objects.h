/* SPDX-License-Identifier: Apache-2.0 */
/*
 * late_objects.h - which objects a new pod gives a moment to arrive. Pure.
 *
 * "kubectl apply" writes one object after another, in the order of its files. A kubelet needs half a second or more to
 * start a container, and most such commands have ended by then. This node can start one in between, and it would then
 * silently run without an optional ConfigMap, or with the old value of a Secret.
 *
 * Nothing tells a node that the command has ended. So it waits only where the pod or an object shows such a risk, and
 * only after it has first seen the pod's template. Further replicas start at once.
 */
#pragma once

#include "base/map.h"
#include "k8s/object.h"
#include "k8s/pod.h"

enum {
    LATE_CREATION_MS = 1000, /* This wait ends when the object arrives. */
    LATE_UPDATE_MS = 500,    /* This one usually passes without an update, so it is shorter. */
    RECENT_TEMPLATES_MAX = 256,
};

struct recent_template {
    uint64_t hash;
    int64_t first_boot_ms, last_boot_ms; /* when its first and its latest pod have arrived */
};

struct recent_templates { /* All zero: there are none. A new template replaces the oldest. */
    struct recent_template items[RECENT_TEMPLATES_MAX];
    size_t added;
};

/* Identifies the pod's controller and revision. Returns 0 if it has no controller. */
uint64_t template_hash(const struct k8s_pod *pod);
/* Records a new pod, and returns the time since the template came into use. has_pods: the node has others of it. */
int64_t template_age_ms(struct recent_templates *t, uint64_t hash, bool has_pods, int64_t now_boot_ms);

/* Returns true for a mutable ConfigMap or Secret that an earlier "kubectl apply" has created. */
bool object_may_be_reapplied(const struct k8s_object *object, const struct k8s_pod *pod);

/* Adds the name of each Service whose NAME_SERVICE_HOST or NAME_SERVICE_PORT a command or a variable mentions. */
void pod_find_named_services(const struct k8s_pod *pod, struct map *ret_names);
